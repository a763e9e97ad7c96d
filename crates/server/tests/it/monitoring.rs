//! Windows, the slow log and the doctor, on one node and in a cluster.

mod traces;

use crate::cluster::{TestCluster, eventually};
use crate::serving::{TestServer, docs, nearest, refused};
use std::time::Duration;
use tonic::Code;
use vicinal_api::v1;

/// A filter that reads every row, and whose values must be shown nowhere.
const SECRET_FILTER: &str = "word matches 'hush+' or year * 3 > -987654";

fn filtered(text: &str) -> v1::SearchRequest {
    let form = Some(v1::filter::Form::Text(text.to_owned()));
    v1::SearchRequest { filter: Some(v1::Filter { form, ..Default::default() }), ..nearest(1.0, 3) }
}

fn rpc(windows: &[v1::Window], name: &str) -> v1::RpcWindow {
    windows[0].rpcs.iter().find(|of| of.rpc == name).cloned().unwrap_or_default()
}

impl TestServer {
    async fn create_as(&self, spec: v1::CollectionSpec) {
        let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
        self.collections().create_collection(request).await.expect("a collection");
    }

    /// Inserts rows into `docs`, and seals them.
    async fn fill(&self, rows: i64) {
        for first in (0..rows).step_by(50_000) {
            self.insert(first..first + 50_000).await;
        }
        self.seal().await;
    }

    async fn seal(&self) {
        let request = v1::FlushRequest { collection: "docs".to_owned(), ..Default::default() };
        self.rows().flush(request).await.expect("a flush");
    }

    async fn last_minutes(&self) -> v1::WindowsResponse {
        let request = v1::WindowsRequest { span_s: 300, ..Default::default() };
        self.admin().windows(request).await.expect("windows").into_inner()
    }

    async fn diagnosis(&self) -> v1::FindingsResponse {
        self.admin().findings(v1::FindingsRequest::default()).await.expect("findings").into_inner()
    }

    /// Waits for a finding, with `work` before each look.
    async fn finding(&self, rule: &str, work: impl AsyncFn()) -> v1::Finding {
        let mut found = None;
        eventually(rule, async || {
            work().await;
            found = self.diagnosis().await.findings.into_iter().find(|of| of.rule == rule);
            found.is_some()
        })
        .await;
        found.expect("it was waited for")
    }
}

#[tokio::test]
async fn windows_and_metrics_count_what_clients_did_and_a_fresh_server_is_well() {
    let server = TestServer::with_docs().await;
    server.insert(0..50).await;
    for at in 0..7_u8 {
        server.search().search(nearest(at.into(), 3)).await.expect("hits");
    }
    server.search().search(nearest(0.0, 0)).await.expect_err("k is 0");
    let searches = async || rpc(&server.last_minutes().await.total, "Search.Search");
    eventually("all searches", async || searches().await.requests == 8).await;
    let (of, total) = (searches().await, server.last_minutes().await.total);
    assert_eq!((of.errors, of.items, of.recall_count, of.recall_sum), (1, 7, 7, 7.0));
    assert!([1, of.min_us, of.p50_us, of.p999_us, of.max_us].is_sorted(), "{of:?}");
    assert_eq!(rpc(&total, "Rows.Insert").items, 50);
    let used = total[0].resources.clone().expect("resources");
    assert!(used.received_bytes > 800 && used.sent_bytes > 0 && used.cpu_us > 0, "{used:?}");
    let text = server.http("/metrics").await.1;
    for line in [
        "vicinal_queries_total 7\n",
        "vicinal_rows_written_total 50\n",
        "vicinal_plans_total{way=\"scan\",index=\"growing\"} 7\n",
        "vicinal_recall_expected 1\n",
        "vicinal_request_phase_seconds_count{rpc=\"Rows.Insert\",phase=\"commit\"}",
    ] {
        assert!(text.contains(line), "{line}");
    }
    assert_eq!(server.diagnosis().await.findings, []);
    let other = v1::WindowsRequest { node_id: 9, ..Default::default() };
    refused(server.admin().windows(other).await, Code::NotFound, "the nodes are 1");
}

#[tokio::test]
async fn a_slow_search_has_its_plan_and_none_of_its_values() {
    let server = TestServer::start_with(|config| config.slow.threshold_ms = 1).await;
    server.create("docs").await;
    server.insert(0..60_000).await;
    server.search().search(filtered(SECRET_FILTER)).await.expect("hits");
    let slow = async || {
        server.admin().slow(v1::SlowRequest::default()).await.expect("entries").into_inner().entries
    };
    eventually("both are slow", async || slow().await.len() == 2).await;
    let entries = slow().await;
    let search = entries.iter().find(|of| of.rpc == "Search.Search").expect("the search");
    assert_eq!(search.filter, "word matches ? or year * ? > ?");
    assert_eq!((search.collection.as_str(), search.code.as_str()), ("docs", "OK"));
    assert_eq!(search.plan.iter().map(|segment| segment.rows).sum::<u64>(), 60_000);
    assert!(search.predicted_us > 0 && !search.plan[0].ways.is_empty(), "{search:?}");
    assert!(search.phases.iter().any(|of| of.phase == "filter"), "{search:?}");
    assert!(!format!("{entries:?}").contains("hush"), "{entries:?}");
}

#[tokio::test]
async fn the_doctor_names_the_index_that_a_filter_lacks() {
    let (server, mut spec) = (TestServer::start().await, docs("docs"));
    spec.columns[1].index = v1::ColumnIndex::None.into();
    spec.vectors[0].index =
        Some(v1::IndexSpec { kind: v1::IndexKind::Flat.into(), ..Default::default() });
    server.create_as(spec).await;
    server.fill(200_000).await;
    let count = std::cell::Cell::new(0);
    let search = async || {
        let values =
            (0..40).map(|at| format!("year in [-{at}7, -5, -{}9]", count.replace(count.get() + 1)));
        server
            .search()
            .search(filtered(&Vec::from_iter(values).join(" or year < -1 and ")))
            .await
            .expect("no hits");
    };
    let finding = server.finding("filter_without_index", search).await;
    assert_eq!((finding.subject.as_str(), finding.priority, finding.node_id), ("docs", 2, 1));
    assert!(finding.advice.contains("`index: auto` for `year`"), "{finding:?}");
    assert!(finding.gain.is_some_and(|gain| gain.after < gain.before));
}

#[tokio::test]
#[expect(clippy::disallowed_methods, reason = "it takes the one thread away from the server")]
async fn the_doctor_sees_a_wait_that_comes_before_any_record() {
    let server = TestServer::with_docs().await;
    let hold_up = async || {
        for _ in 0..25 {
            server.search().search(nearest(1.0, 1)).await.expect("no hits");
        }
        std::thread::sleep(Duration::from_millis(1_150));
    };
    let finding = server.finding("overloaded", hold_up).await;
    assert!(finding.figures["late_us"] >= 1e5, "{finding:?}");
}

#[tokio::test]
async fn the_doctor_finds_deleted_rows_and_a_wrong_limit_by_itself_and_in_the_directory() {
    let change = |config: &mut vicinal_config::Config| {
        (config.flush.compaction, config.memory.limit_bytes, config.doctor.interval_s) =
            (false, 1 << 45, 1);
    };
    let server = TestServer::start_with(change).await;
    server.create("docs").await;
    server.fill(50_000).await;
    let (collection, ids) = ("docs".to_owned(), crate::serving::ids(0..35_000));
    server
        .rows()
        .delete(v1::DeleteRequest { collection, ids, ..Default::default() })
        .await
        .expect("deleted");
    server.seal().await;
    let gain = server.finding("deleted_rows", async || {}).await.gain.expect("a gain");
    assert!((gain.after / gain.before - 0.3).abs() < 0.01, "{gain:?}");
    let line = "vicinal_findings{rule=\"memory_limit\",priority=\"1\"} 1\n";
    eventually("its own look", async || server.http("/metrics").await.1.contains(line)).await;
    let mut config = crate::serving::config(&server.directory);
    change(&mut config);
    assert!(vicinal_server::examine_stopped(&config).is_err(), "the server runs");
    server.running.shutdown().await;
    // A look that had begun holds the directory until it ends. A real process would be gone.
    eventually("the directory", async || vicinal_server::examine_stopped(&config).is_ok()).await;
    let findings = vicinal_server::examine_stopped(&config).expect("findings");
    assert_eq!(Vec::from_iter(findings.iter().map(|of| of.rule)), ["memory_limit", "deleted_rows"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn any_node_answers_for_all_counts_a_request_once_and_names_a_lost_node() {
    let mut cluster = TestCluster::start(3).await;
    cluster.node(0).create_as(v1::CollectionSpec { shards: 3, replicas: 1, ..docs("docs") }).await;
    cluster.node(0).insert(0..90).await;
    for at in [0, 1, 1] {
        cluster.node(at).search().search(nearest(1.0, 3)).await.expect("hits");
    }
    let searches = |windows: &[v1::Window]| rpc(windows, "Search.Search").requests;
    eventually("all searches", async || searches(&cluster.node(2).last_minutes().await.total) >= 3)
        .await;
    let answer = cluster.node(2).last_minutes().await;
    assert_eq!(Vec::from_iter(answer.nodes.iter().map(|of| searches(&of.windows))), [1, 2, 0]);
    assert_eq!(cluster.node(2).diagnosis().await.node_ids, [1, 2, 3]);
    let request = v1::ProfileRequest {
        node_id: 1,
        kind: v1::ProfileKind::Tasks.into(),
        ..Default::default()
    };
    let profile = cluster.node(2).admin().profile(request).await.expect("tasks").into_inner();
    assert_eq!(profile.node_id, 1);
    assert!(profile.tasks.expect("tasks").requests.iter().any(|of| of.rpc == "Admin.Profile"));

    for (stopped, rules) in
        [(0, &["node_away", "no_majority"][..]), (1, &["node_away", "node_away", "no_majority"])]
    {
        cluster.stop(stopped).await;
        let both =
            async { tokio::join!(cluster.node(2).last_minutes(), cluster.node(2).diagnosis()) };
        let (windows, findings) =
            tokio::time::timeout(Duration::from_secs(10), both).await.expect("answers");
        assert_eq!(windows.silent.last().map(|of| of.node_id), Some(stopped as u64 + 1));
        let urgent = findings.findings.iter().filter(|of| of.priority == 1);
        assert_eq!(Vec::from_iter(urgent.map(|of| of.rule.as_str())), rules);
    }
}
