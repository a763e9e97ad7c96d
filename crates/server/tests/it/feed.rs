//! The feed of changes, through the API.

use crate::cluster::TestCluster;
use crate::serving::{TestServer, batch, docs, filter, insert, ints, refused};
use crate::tenants::{change, fill, key, keys};
use prost::Message as _;
use std::time::Duration;
use tonic::{Code, Status};
use vicinal_api::v1::history_client::HistoryClient;
use vicinal_api::v1::row_change::What;
use vicinal_api::v1::{self, ChangesRequest, ChangesResponse};

pub(crate) fn after(cursor: &[u8]) -> ChangesRequest {
    ChangesRequest { collection: "docs".into(), cursor: cursor.to_vec(), ..Default::default() }
}

/// The ids that a page writes, and those that it deletes.
pub(crate) fn ids_of(page: &ChangesResponse) -> [Vec<i64>; 2] {
    let mut all = [vec![], vec![]];
    for change in &page.changes {
        match change.what.clone().expect("rows") {
            What::Written(rows) => all[0].extend(ints(rows.ids)),
            What::Deleted(rows) => all[1].extend(ints(rows.ids)),
        }
    }
    all.iter_mut().for_each(|ids| ids.sort_unstable());
    all
}

async fn ask(server: &TestServer, request: ChangesRequest) -> Result<ChangesResponse, Status> {
    Ok(HistoryClient::new(server.channel.clone()).changes(request).await?.into_inner())
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn any_node_goes_on_from_an_export_also_after_an_erasure() {
    let cluster = TestCluster::start(3).await;
    fill(cluster.node(0), "docs", 3, 1).await;
    cluster.until_whole().await;
    let export = v1::ExportRequest { collection: "docs".into(), ..Default::default() };
    let mut export = cluster.node(0).rows().export(export).await.unwrap().into_inner();
    let start = export.message().await.unwrap().unwrap().cursor;
    while export.message().await.unwrap().is_some() {}
    let waiting = ChangesRequest { key: key(5), wait_ms: 60_000, ..after(&start) };
    let (own, ()) = tokio::join!(ask(cluster.node(2), waiting), change(cluster.node(1)));
    let mut own = own.unwrap();
    let Some(What::Deleted(rows)) = own.changes.remove(0).what else { panic!("a delete") };
    assert_eq!((ints(rows.ids), keys(rows.keys), own.changes), (vec![0, 1], vec![5, 5], vec![]));
    refused(ask(cluster.node(0), after(&own.cursor)).await, Code::InvalidArgument, "lacks a shard");

    let page = ask(cluster.node(1), after(&start)).await.unwrap();
    assert_eq!(ids_of(&page), [vec![2], vec![0, 0, 1, 1, 2, 3, 4, 5, 6, 7]]);
    assert!(page.is_caught_up && page.declaration.is_none());
    let filtered = ChangesRequest {
        filter: filter("word = 'word 2' and year = 6"),
        ago_us: Some(u64::MAX),
        ..after(&[])
    };
    let filtered = ask(cluster.node(2), filtered).await.unwrap();
    assert_eq!((ids_of(&filtered), filtered.declaration.is_some()), ([vec![2], vec![2]], true));

    let erase = v1::EraseRequest { collection: "docs".into(), ..Default::default() };
    HistoryClient::new(cluster.node(0).channel.clone()).erase(erase).await.unwrap();
    for node in (0..3).map(|at| cluster.node(at)) {
        check_erased(node, &start, &page.cursor).await;
    }
}

/// The rows that were deleted between two cursors are erased.
async fn check_erased(node: &TestServer, early: &[u8], late: &[u8]) {
    let page = ask(node, after(early)).await.expect("a page");
    assert_eq!(ids_of(&page), [vec![2], vec![0, 0, 1, 1, 2, 3, 4, 5, 6, 7]]);
    let told = ask(node, after(late)).await.expect("a page");
    assert_eq!((told.changes.len(), told.erasures.len()), (0, 1));
    assert_eq!(ask(node, after(&told.cursor)).await.expect("a page").erasures, []);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn large_rows_of_several_nodes_come_once_in_pages_that_fit() {
    let cluster = TestCluster::start(3).await;
    let mut spec = v1::CollectionSpec { shards: 3, replicas: 1, ..docs("docs") };
    spec.columns.extend(
        (0..30)
            .map(|at| v1::ScalarColumn { name: format!("w{at}"), ..docs("").columns[0].clone() }),
    );
    let create = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
    cluster.node(0).collections().create_collection(create).await.unwrap();
    let mut page = ask(cluster.node(0), after(&[])).await.unwrap();
    for id in 0..8 {
        let values = Some(v1::column_values::Values::Strings(v1::StringValues {
            values: vec!["x".repeat(50_000)],
        }));
        let mut rows = batch([id]);
        rows.columns.extend((0..30).map(|at| v1::ColumnValues {
            name: format!("w{at}"),
            values: values.clone(),
            nulls: vec![],
        }));
        cluster.node(1).rows().insert(insert(rows)).await.unwrap();
    }
    let mut written = Vec::new();
    while written.is_empty() || !page.is_caught_up {
        page = ask(cluster.node(written.len() % 3), after(&page.cursor)).await.unwrap();
        assert!(page.encoded_len() < 4 << 20 && !page.changes.is_empty());
        written.extend(ids_of(&page).concat());
    }
    written.sort_unstable();
    assert_eq!(written, Vec::from_iter(0..8));
}

#[tokio::test]
async fn wrong_requests_are_refused_and_a_wait_holds_up_no_stop() {
    let server = TestServer::start().await;
    fill(&server, "docs", 1, 0).await;
    server.create("other").await;
    let cursor = ask(&server, after(&[])).await.unwrap().cursor;
    for (request, expected) in [
        (after(&cursor[..cursor.len() - 1]), "is damaged"),
        (ChangesRequest { collection: "other".into(), ..after(&cursor) }, "of another collection"),
        (ChangesRequest { ago_us: Some(1), ..after(&cursor) }, "leave out one"),
        (ChangesRequest { wait_ms: 60_001, ..after(&cursor) }, "the limit is 60000"),
        (ChangesRequest { columns: vec!["x".into()], ..after(&cursor) }, "no column `x`"),
        (
            ChangesRequest { filter: filter("has_any_word(word, 'a')"), ..after(&cursor) },
            "cannot use full-text functions",
        ),
    ] {
        refused(ask(&server, request).await, Code::InvalidArgument, expected);
    }
    let mut history = HistoryClient::new(server.channel.clone());
    let mut wait = Box::pin(history.changes(ChangesRequest { wait_ms: 60_000, ..after(&cursor) }));
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut wait).await.is_err());
    let (page, ()) = tokio::join!(wait, server.running.shutdown());
    assert_eq!(page.unwrap().into_inner().cursor, cursor);
}
