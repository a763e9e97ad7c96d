//! Updates by filter in parts.

use super::{count, update, years};
use crate::cluster::{TestCluster, eventually};
use crate::serving::{TestServer, batch, docs, filter, insert, refused};
use crate::tenants::{key, rows_of};
use tonic::{Code, Status};
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::history_client::HistoryClient;
use vicinal_types::{Clock as _, SystemClock};

fn words(word: &str) -> v1::ColumnValues {
    let values = Some(Values::Strings(v1::StringValues { values: vec![word.to_owned()] }));
    v1::ColumnValues { name: "word".to_owned(), values, nulls: Vec::new() }
}

fn in_parts(text: &str, column: v1::ColumnValues) -> v1::UpdateRequest {
    v1::UpdateRequest { filter: filter(text), in_parts: true, ..update(vec![column]) }
}

async fn send(
    server: &TestServer,
    request: &v1::UpdateRequest,
) -> Result<v1::UpdateResponse, Status> {
    server.rows().update(request.clone()).await.map(tonic::Response::into_inner)
}

/// Sends all parts, and gives their answers.
async fn finish(server: &TestServer, mut request: v1::UpdateRequest) -> Vec<v1::UpdateResponse> {
    let mut answers = Vec::new();
    loop {
        let answer = send(server, &request).await.expect("a part");
        request.cursor.clone_from(&answer.next);
        answers.push(answer);
        if request.cursor.is_empty() {
            return answers;
        }
    }
}

fn updated(answers: &[v1::UpdateResponse]) -> u64 {
    answers.iter().map(|answer| answer.updated).sum()
}

async fn declare(server: &TestServer, spec: v1::CollectionSpec) -> Result<(), Status> {
    let request = v1::ApplyCollectionRequest { spec: Some(spec), ..Default::default() };
    server.collections().apply_collection(request).await.map(drop)
}

/// `docs` without a vector index.
fn flat() -> v1::CollectionSpec {
    let mut spec = docs("docs");
    spec.vectors[0].index =
        Some(v1::IndexSpec { kind: v1::IndexKind::Flat.into(), ..Default::default() });
    spec
}

async fn load(server: &TestServer, spec: v1::CollectionSpec, rows: i64) {
    declare(server, spec).await.expect("a collection");
    for first in (0..rows).step_by(50_000) {
        server.insert(first..rows.min(first + 50_000)).await;
    }
}

async fn undo(server: &TestServer, answers: &[v1::UpdateResponse]) -> v1::UndoResponse {
    let positions = answers.iter().flat_map(|answer| answer.positions.clone()).collect();
    let request = v1::UndoRequest { collection: "docs".into(), positions, ..Default::default() };
    HistoryClient::new(server.channel.clone()).undo(request).await.expect("an undo").into_inner()
}

#[tokio::test]
async fn it_passes_the_limit_of_one_update_and_is_undone_as_a_whole() {
    let server = TestServer::start().await;
    load(&server, flat(), 70_000).await;
    let request = in_parts("year >= 10", years(vec![-1]));
    let at_once = v1::UpdateRequest { in_parts: false, ..request.clone() };
    refused(send(&server, &at_once).await, Code::ResourceExhausted, "`in_parts`");
    let answers = finish(&server, request.clone()).await;
    assert_eq!((answers[0].updated, updated(&answers)), (0, 69_990));
    assert!(answers.iter().all(|answer| answer.updated <= 8_192));
    assert_eq!(count(&server, "year = -1").await, 69_990);
    assert_eq!(updated(&finish(&server, request).await), 0);
    assert_eq!(undo(&server, &answers).await.restored, 69_990);
    assert_eq!(count(&server, "year = id").await, 70_000);
}

#[tokio::test]
async fn a_repeated_part_is_written_once() {
    let server = TestServer::start().await;
    load(&server, flat(), 20_000).await;
    // The rows go on passing the first filter, but not the second.
    for (text, word) in [("id >= 0", "a"), ("word = 'a'", "b")] {
        let mut request = in_parts(text, words(word));
        request.cursor = send(&server, &request).await.expect("a plan").next;
        let mut answers = Vec::new();
        while !request.cursor.is_empty() {
            let first = send(&server, &request).await.expect("a part");
            assert_eq!(send(&server, &request).await.expect("the same part"), first, "{text}");
            request.cursor.clone_from(&first.next);
            answers.push(first);
        }
        assert_eq!((answers.len(), updated(&answers)), (3, 20_000), "{text}");
    }
}

#[tokio::test]
async fn wrong_requests_are_refused_before_any_write() {
    let server = TestServer::with_docs().await;
    server.insert(0..10).await;
    let request = in_parts("id >= 0", years(vec![-1]));
    let cursor = send(&server, &request).await.expect("a plan").next;
    let next = v1::UpdateRequest { cursor: cursor.clone(), ..request.clone() };
    let cut = cursor[1..].to_vec();
    for (wrong, expected) in [
        (v1::UpdateRequest { in_parts: false, ..next.clone() }, "set `in_parts`"),
        (v1::UpdateRequest { cursor: cut, ..next.clone() }, "not one that an update returned"),
        (v1::UpdateRequest { filter: filter("id > 0"), ..next.clone() }, "belongs to an update"),
        (v1::UpdateRequest { columns: vec![years(vec![-2])], ..next }, "belongs to an update"),
        (v1::UpdateRequest { ids: batch([1]).ids, ..request.clone() }, "no ids"),
        (v1::UpdateRequest { filter: None, ..request }, "has a filter"),
        (in_parts("year = = 1", years(vec![1])), "column 8"),
        (in_parts("yaer = 1", years(vec![1])), "yaer"),
        (in_parts("id < 0", years(vec![1, 2])), "2 values for 1 rows"),
    ] {
        refused(send(&server, &wrong).await, Code::InvalidArgument, expected);
    }
    assert_eq!(count(&server, "year = id").await, 10);
}

#[tokio::test]
async fn rows_that_come_to_pass_meanwhile_do_not_displace_others() {
    let server = TestServer::start().await;
    load(&server, flat(), 60_000).await;
    let mut request = in_parts("year < 100", words("new"));
    request.cursor = send(&server, &request).await.expect("a plan").next;
    let more = v1::UpdateRequest { filter: filter("id >= 100"), ..update(vec![years(vec![0])]) };
    assert_eq!(send(&server, &more).await.expect("an update").updated, 59_900);
    assert_eq!(updated(&finish(&server, request).await), 60_000);
    assert_eq!(count(&server, "word = 'new'").await, 60_000);
}

#[tokio::test]
async fn now_is_the_time_of_the_first_call() {
    let server = TestServer::start().await;
    let mut spec = flat();
    let kind = v1::ScalarType::Timestamp.into();
    spec.columns.push(v1::ScalarColumn {
        name: "at".into(),
        r#type: kind,
        nullable: true,
        ..Default::default()
    });
    load(&server, spec, 2).await;
    let stamp = async |id: i64| {
        let values = vec![SystemClock.unix_micros().cast_signed()];
        let values = Some(Values::Timestamps(v1::IntValues { values }));
        let column = v1::ColumnValues { name: "at".to_owned(), values, nulls: Vec::new() };
        let request = v1::UpdateRequest { ids: batch([id]).ids, ..update(vec![column]) };
        send(&server, &request).await.expect("an update");
    };
    stamp(0).await;
    let mut request = in_parts("at <= now()", words("old"));
    request.cursor = send(&server, &request).await.expect("a plan").next;
    stamp(1).await;
    assert_eq!(updated(&finish(&server, request).await), 1);
    assert_eq!(count(&server, "word = 'old' and id = 0").await, 1);
}

#[tokio::test]
async fn a_part_with_too_many_bytes_is_halved() {
    let server = TestServer::start().await;
    load(&server, flat(), 5_000).await;
    let answers = finish(&server, in_parts("id >= 0", words(&"x".repeat(50_000)))).await;
    assert!(answers.iter().filter(|answer| answer.updated > 0).count() > 1);
    assert_eq!(updated(&answers), 5_000);
    assert_eq!(count(&server, "word like 'xx%'").await, 5_000);
}

#[tokio::test]
async fn tenants_with_the_same_ids_are_updated_once_each() {
    let server = TestServer::start().await;
    let scaling = Some(v1::Scaling { shard_key: "year".into(), ..Default::default() });
    declare(&server, v1::CollectionSpec { shards: 3, scaling, ..flat() }).await.expect("declared");
    let names = Vec::from_iter((0..30_000).map(|at| (at % 3_000, at / 3_000)));
    server.rows().insert(insert(rows_of(&names).expect("rows"))).await.expect("inserted");
    let one = v1::UpdateRequest { key: key(7), ..in_parts("id < 4", words("one")) };
    assert_eq!(updated(&finish(&server, one).await), 4);
    assert_eq!(count(&server, "word = 'one'").await, 4);
    let answers = finish(&server, in_parts("id != 5", words("all"))).await;
    assert_eq!((updated(&answers), count(&server, "word = 'all'").await), (27_000, 27_000));
    assert_eq!(undo(&server, &answers).await.restored, 27_000);
    assert_eq!(count(&server, "word = 'one'").await, 4);
}

#[tokio::test(flavor = "multi_thread")]
async fn no_row_is_missed_beside_a_writer_a_split_and_a_new_leader() {
    const ROWS: i64 = 300_000;
    let mut cluster = TestCluster::start(3).await;
    load(cluster.node(0), flat(), ROWS).await;
    cluster.until_whole().await;
    let mut request = in_parts("id >= 0", words("new"));
    let mut rows = 0;
    for part in 0.. {
        // Only nodes 0 and 1 ever stop, one after the other, so any leader among them is replaced.
        match part {
            5 => declare(cluster.node(2), v1::CollectionSpec { shards: 2, ..flat() })
                .await
                .expect("a split"),
            12 | 22 => cluster.stop(part / 10 - 1).await,
            17 | 27 => cluster.restart(part / 10 - 1).await,
            _ => {}
        }
        let server = cluster.node(2);
        let other = filter(&format!("id >= {} and id < {}", part * 7_000, part * 7_000 + 2_000));
        let other = v1::UpdateRequest { filter: other, ..update(vec![years(vec![-1])]) };
        let mut answer = None;
        eventually("a part is written", async || {
            answer = tokio::join!(send(server, &request), send(server, &other)).0.ok();
            answer.is_some()
        })
        .await;
        let answer = answer.expect("it was written");
        rows += answer.updated;
        request.cursor = answer.next;
        if request.cursor.is_empty() {
            assert!(part > 27, "it has met all changes");
            break;
        }
    }
    cluster.until_whole().await;
    assert_eq!((count(cluster.node(2), "word = 'new'").await, rows), (300_000, 300_000));
    assert!(count(cluster.node(2), "year = -1").await > 0);
}
