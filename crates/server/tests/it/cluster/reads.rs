//! Reads on any node, wherever their shards are.

use super::{TestCluster, eventually};
use crate::serving::{TestServer, docs, ids, ints, nearest, packed, refused};
use tonic::{Code, Status};
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_api::v1::trials_client::TrialsClient;
use vicinal_api::v1::{self, Consistency};
use vicinal_client::{Client, Filter, proto};

const ROWS: i64 = 90;

/// A request about `docs`, with these further fields.
macro_rules! of_docs {
    ($request:ident $(, $field:ident: $value:expr)*) => {
        v1::$request { collection: "docs".into(), $($field: $value,)* ..Default::default() }
    };
}

impl TestServer {
    async fn declare_docs(&self, shards: u32, replicas: u32) {
        let spec = Some(v1::CollectionSpec { shards, replicas, ..docs("docs") });
        let request = v1::CreateCollectionRequest { spec, ..Default::default() };
        self.collections().create_collection(request).await.expect("a collection");
    }

    async fn route(&self) -> v1::RouteResponse {
        let route = ClusterClient::new(self.channel.clone()).route(of_docs!(RouteRequest)).await;
        route.expect("a route").into_inner()
    }

    async fn count_with(&self, options: v1::ReadOptions) -> Result<v1::CountResponse, Status> {
        Ok(self.rows().count(of_docs!(CountRequest, options: Some(options))).await?.into_inner())
    }

    async fn found(&self, request: v1::SearchRequest) -> v1::SearchResponse {
        self.search().search(request).await.expect("hits").into_inner()
    }

    async fn metric(&self, name: &str) -> u64 {
        let text = self.http("/metrics").await.1;
        let value = text.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(' '));
        value.and_then(|value| value.parse().ok()).expect("the metric is there")
    }

    /// The answers to reads of every kind, without the fields that tell of nodes.
    async fn answers(&self) -> Vec<String> {
        let (columns, mut all) = (|| vec!["**".to_owned()], Vec::new());
        let plain = v1::SearchRequest { columns: columns(), offset: 2, ..nearest(40.2, 9) };
        let grouped =
            v1::SearchRequest { group_by: "word".into(), group_size: 4, ..nearest(40.2, 3) };
        for request in [plain, grouped] {
            all.push(format!("{:?}", self.found(request).await.hits));
        }
        let mut cursor = Vec::new();
        for _ in 0..3 {
            let page =
                self.found(v1::SearchRequest { cursor: Some(cursor), ..nearest(7.3, 5) }).await;
            all.push(format!("{:?}", page.hits));
            cursor = page.next;
        }
        let vectors = Some(packed(&[1.2, 0.0, 0.0, 0.0, 80.7, 0.0, 0.0, 0.0]));
        let batch = of_docs!(SearchBatchRequest, vectors: vectors, k: 4);
        let batch = self.search().search_batch(batch).await.expect("hits").into_inner();
        all.push(format!("{:?}", batch.results));
        for asked in [ids([5, 1_000, 77, 2, 31]), ids([8])] {
            let get = self.rows().get(of_docs!(GetRequest, ids: asked, columns: columns())).await;
            all.push(format!("{:?}", get.expect("rows").into_inner().rows));
        }
        all.push(self.count_with(level(Consistency::Strong)).await.expect("rows").rows.to_string());
        let mean = v1::Figure { function: v1::Function::Avg.into(), column: "year".into() };
        let aggregate =
            self.rows().aggregate(of_docs!(AggregateRequest, figures: vec![mean])).await;
        all.push(format!("{:?}", aggregate.expect("groups").into_inner().groups));
        all.push(format!("{:?}", self.scrolled().await));
        all.push(format!("{:?}", self.exported().await));
        let list = self.collections().list_collections(v1::ListCollectionsRequest::default()).await;
        all.push(format!("{:?}", list.expect("a list").into_inner().collections));
        let stats = self.admin().stats(v1::StatsRequest {}).await.expect("stats").into_inner();
        all.extend(stats.collections.iter().map(|of| format!("{} {}", of.rows, of.shards.len())));
        let shards = self.description().await.shards;
        all.extend(shards.iter().map(|of| format!("{} {}", of.first_slot, of.rows)));
        all
    }

    async fn description(&self) -> v1::DescribeCollectionResponse {
        let request = of_docs!(DescribeCollectionRequest);
        self.collections().describe_collection(request).await.expect("there").into_inner()
    }

    /// The ids of all pages.
    async fn scrolled(&self) -> Vec<Vec<i64>> {
        let (mut pages, mut cursor) = (Vec::new(), Vec::new());
        while pages.is_empty() || !cursor.is_empty() {
            let page = self.rows().scroll(of_docs!(ScrollRequest, limit: 40, cursor: cursor)).await;
            let page = page.expect("a page").into_inner();
            pages.push(ints(page.rows.expect("rows").ids));
            cursor = page.next;
        }
        pages
    }

    /// The announced number of rows, and the sorted ids.
    async fn exported(&self) -> (u64, Vec<i64>) {
        let export = self.rows().export(of_docs!(ExportRequest)).await;
        let (mut export, mut all) = (export.expect("an export").into_inner(), Vec::new());
        let head = export.message().await.expect("it begins").expect("a head");
        while let Some(page) = export.message().await.expect("it goes on") {
            all.extend(ints(page.rows.expect("rows").ids));
        }
        all.sort_unstable();
        (head.row_count, all)
    }
}

fn level(consistency: Consistency) -> v1::ReadOptions {
    v1::ReadOptions { consistency: consistency.into(), ..Default::default() }
}

fn placed(consistency: Consistency) -> v1::ReadOptions {
    v1::ReadOptions { placed: true, ..level(consistency) }
}

/// Three nodes with the rows of `docs`.
async fn cluster(shards: u32, replicas: u32) -> TestCluster {
    let cluster = TestCluster::start_with(3, |config| config.cache.result_bytes = 1 << 20).await;
    with_docs(cluster, shards, replicas).await
}

async fn with_docs(cluster: TestCluster, shards: u32, replicas: u32) -> TestCluster {
    cluster.node(0).declare_docs(shards, replicas).await;
    cluster.until_whole().await;
    cluster.node(1).insert(0..ROWS).await;
    for at in 0..3 {
        let has_all = |shard: &v1::ShardRoute| shard.nodes.len() == replicas as usize;
        let is_known = async || cluster.node(at).route().await.shards.iter().all(has_all);
        eventually("every node knows all replicas", is_known).await;
    }
    cluster
}

fn index_of(node: u64) -> usize {
    usize::try_from(node - 1).expect("few nodes")
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shards_on_three_nodes_answer_like_one_node() {
    let (cluster, lone) = (cluster(3, 1).await, TestServer::start().await);
    lone.declare_docs(3, 1).await;
    lone.insert(0..ROWS).await;
    let (expected, route) = (lone.answers().await, cluster.node(2).route().await);
    assert_eq!(route.nodes.len(), 3, "the shards are on different nodes");
    assert_eq!(
        (lone.route().await.nodes, lone.found(nearest(1.0, 1)).await.read_at),
        (vec![], vec![])
    );
    for at in 0..3 {
        assert_eq!(cluster.node(at).answers().await, expected, "node {at}");
    }
    let entry = cluster.node(0);
    let found = entry.found(nearest(1.0, 1)).await;
    assert_eq!((found.report.expect("a report").nodes, found.read_at.len()), (vec![1, 2, 3], 3));
    let flushed = entry.rows().flush(of_docs!(FlushRequest, wait_indexed: true)).await;
    assert_eq!(flushed.expect("sealed").into_inner().sealed_segments, 3);
    assert_eq!(cluster.node(2).answers().await, expected);
    let local = entry
        .collections()
        .describe_collection(of_docs!(DescribeCollectionRequest, local: true))
        .await;
    let nodes = local.expect("there").into_inner().shards.into_iter().map(|of| of.node_id);
    assert_eq!(nodes.collect::<Vec<_>>(), [1]);

    let explain = v1::ExplainRequest { search: Some(nearest(1.0, 3)), ..Default::default() };
    let plan = entry.search().explain(explain).await.expect("a plan").into_inner();
    for (node, plan) in (1..).zip(&plan.nodes) {
        let shards = route.shards.iter().filter(|of| of.nodes == [node]).map(|of| of.shard);
        assert_eq!((plan.node_id, &plan.shards), (node, &shards.collect()));
        assert_eq!(plan.network_us > 0.0, node != 1, "{plan:?}");
    }
    assert!(plan.nodes.len() == 3 && plan.predicted_latency_us > plan.predicted_network_us);
    refused(entry.search().search(nearest(1.0, 0)).await, Code::InvalidArgument, "k 0");

    let trials = |at| TrialsClient::new(cluster.node(at).channel.clone());
    refused(trials(1).get_trial(of_docs!(GetTrialRequest)).await, Code::NotFound, "no index");
    let index = Some(v1::IndexSpec { kind: v1::IndexKind::Hnsw.into(), ..Default::default() });
    let trial = of_docs!(StartTrialRequest, column: "v".into(), index: index);
    trials(0).start_trial(trial).await.expect("a trial");
    for at in 0..3 {
        trials(at).get_trial(of_docs!(GetTrialRequest)).await.expect("every node finds it");
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_missing_shard_is_named_with_its_slots_rows_and_node() {
    let mut cluster = cluster(3, 1).await;
    let shards = cluster.node(0).description().await.shards;
    let lost = shards.iter().find(|of| of.node_id == 3).expect("each node has a shard");
    let is_reported = async || {
        let status = cluster.status(0).await;
        status.shards.iter().any(|of| of.shard == lost.shard && of.rows == lost.rows)
    };
    eventually("the rows are reported", is_reported).await;
    let address = cluster.node(2).running.grpc_addr();
    cluster.stop(2).await;
    let (entry, partial) =
        (cluster.node(0), v1::ReadOptions { partial_ok: true, ..Default::default() });
    let v1::ShardDescription { shard, first_slot, last_slot, rows, .. } = lost;
    let line = format!(
        "shard {shard}, with slots {first_slot} to {last_slot} and {rows} rows, is missing"
    );
    let error = refused(entry.search().search(nearest(1.0, 3)).await, Code::Unavailable, &line);
    assert!(error.message().contains(&format!("node 3 at {address}")), "{error}");
    let count = entry.count_with(partial.clone()).await.expect("the other shards");
    assert_eq!((count.rows + rows, count.read_at.len()), (ROWS as u64, 2));
    assert!(matches!(&count.missing_rows[..], [only] if only.starts_with(&line)), "{count:?}");
    let found = entry.found(v1::SearchRequest { options: Some(partial), ..nearest(1.0, 99) }).await;
    let hits = ints(found.hits.expect("hits").ids);
    assert_eq!((hits.len() as u64, found.missing_rows.len()), (count.rows, 1));
    assert_eq!(found.report.expect("a report").recall, None);
    let get = entry.rows().get(of_docs!(GetRequest, ids: ids(hits))).await;
    assert_eq!(get.expect("only the shards of the ids are needed").into_inner().read_at.len(), 2);
    let described = entry.description().await;
    let problems = described.shards.iter().filter(|of| !of.problem.is_empty());
    assert_eq!(problems.map(|of| of.shard).collect::<Vec<_>>(), [*shard]);
    let list = entry.collections().list_collections(v1::ListCollectionsRequest::default()).await;
    assert_eq!(list.expect("a list").into_inner().collections[0].rows, ROWS as u64);
    assert!(entry.metric("vicinal_missing_shards_total").await >= 3);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn searches_spread_evenly_unless_they_are_hashed_or_placed() {
    let cluster = cluster(2, 3).await;
    let entry = cluster.node(0);
    let counts = async |options: v1::ReadOptions, searches| {
        let mut counts = [0_u64; 3];
        for _ in 0..searches {
            let request = v1::SearchRequest { options: Some(options.clone()), ..nearest(3.0, 2) };
            let [node] = entry.found(request).await.report.expect("a report").nodes[..] else {
                panic!("one node has all shards");
            };
            counts[index_of(node)] += 1;
        }
        counts
    };
    let by =
        |balance: v1::Balance| v1::ReadOptions { balance: balance.into(), ..Default::default() };
    for balance in [v1::Balance::Unspecified, v1::Balance::RoundRobin] {
        let counts = counts(by(balance), 400).await;
        assert!(counts.iter().all(|count| (120..=148).contains(count)), "{balance:?}: {counts:?}");
    }
    let mut answered = 0;
    for at in 0..3 {
        answered += cluster.node(at).metric("vicinal_searches_answered_total").await;
    }
    let hedged = entry.metric("vicinal_searches_hedged_total").await;
    assert!(hedged <= 40 && (800..=800 + hedged).contains(&answered), "{answered}, {hedged}");
    let hashed = counts(by(v1::Balance::Hash), 40).await;
    assert!(hashed.iter().any(|count| *count >= 28), "only hedges go elsewhere: {hashed:?}");
    let forwarded = entry.metric("vicinal_reads_forwarded_total").await;
    assert_eq!(counts(placed(Consistency::Eventual), 20).await, [20, 0, 0]);
    assert_eq!(entry.metric("vicinal_reads_forwarded_total").await, forwarded);
    let unknown = v1::ReadOptions { balance: 9, ..Default::default() };
    refused(entry.count_with(unknown).await, Code::InvalidArgument, "9 is no Balance");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_client_and_a_server_hash_a_filter_to_the_same_replica() {
    let cluster = TestCluster::start_with(3, |config| config.cluster.hedge_percent = 0).await;
    let cluster = with_docs(cluster, 1, 3).await;
    let hashing = async |addresses: Vec<String>| {
        let builder = Client::builder().balance(proto::Balance::Hash);
        builder.connect(&addresses.join(",")).await.expect("a client")
    };
    // With one address, a client leaves the choice to that node.
    let choosing = hashing(cluster.addresses(0..3)).await;
    let asking = hashing(cluster.addresses(0..1)).await;
    let chosen = async |client: &Client| {
        let mut nodes = Vec::new();
        for year in 0..20 {
            let filter = Filter::new("year >= {least} and year < {most}");
            let filter = filter.parameter("least", year).parameter("most", 3_000);
            let search = client.collection("docs").search(vec![0.0_f32; 4]);
            let search = if year == 0 { search } else { search.filter(filter) };
            nodes.extend(search.send().await.expect("hits").report.nodes);
        }
        nodes
    };
    let forwarded = async || {
        let mut count = 0;
        for at in 0..3 {
            count += cluster.node(at).metric("vicinal_reads_forwarded_total").await;
        }
        count
    };
    let agree = async || {
        let before = forwarded().await;
        let by_client = chosen(&choosing).await;
        // Until the client knows the route, it does not choose by itself.
        let has_chosen = forwarded().await == before;
        let is_spread = (1..=3).all(|node| by_client.contains(&node));
        has_chosen && is_spread && by_client == chosen(&asking).await
    };
    eventually("both choose the same replicas", agree).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_replica_sees_a_write_at_once_also_through_the_cache() {
    let cluster = cluster(1, 3).await;
    let params = Some(v1::SearchParams { allow_cached: true, ..Default::default() });
    for (id, round) in (ROWS..).zip(0..24) {
        let reader = cluster.node(round % 3);
        let search =
            |options| v1::SearchRequest { params, options: Some(options), ..nearest(1e3, 1) };
        // A new view between two searches, as after a flush, leaves the second without an answer.
        let is_cached = async || {
            let found = reader.found(search(placed(Consistency::Strong))).await;
            found.report.expect("a report").from_cache
        };
        eventually("the answer is cached", is_cached).await;
        let session = cluster.node((round + 1) % 3).insert([id]).await.positions;
        let options = match round % 2 {
            0 => placed(Consistency::Strong),
            _ => v1::ReadOptions { session: session.clone(), ..placed(Consistency::Session) },
        };
        let found = reader.found(search(options)).await;
        assert_eq!(ints(found.hits.expect("hits").ids), [id]);
        assert!(
            found.read_at[0].shard == session[0].shard
                && found.read_at[0].index >= session[0].index
        );
    }
    let shard = cluster.node(0).route().await.shards[0].shard;
    let session = vec![v1::Position { shard, index: 1 << 40 }];
    let ahead = v1::ReadOptions { session, ..level(Consistency::Session) };
    refused(cluster.node(0).count_with(ahead).await, Code::InvalidArgument, "has no position");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn strong_reads_outlast_a_leader_and_are_refused_without_a_majority() {
    let mut cluster = cluster(1, 3).await;
    let leader = index_of(cluster.node(0).route().await.shards[0].leader);
    let (other, last) = ((leader + 1) % 3, (leader + 2) % 3);
    let mut client = cluster.node(last).search();
    let (stop, mut stopped) = tokio::sync::oneshot::channel::<()>();
    let searching = tokio::spawn(async move {
        while stopped.try_recv().is_err() {
            client.search(nearest(3.0, 2)).await.expect("no search fails");
        }
    });
    cluster.stop(leader).await;
    let written = cluster.node(last).insert([ROWS]).await.positions;
    for _ in 0..3 {
        let count = cluster.node(last).count_with(level(Consistency::Bounded)).await;
        assert!(count.expect("a majority is left").rows >= ROWS as u64);
    }
    stop.send(()).expect("it still searches");
    searching.await.expect("no search failed");
    let count = cluster.node(last).count_with(placed(Consistency::Strong)).await;
    assert_eq!(count.expect("fresh").rows, ROWS as u64 + 1);

    cluster.stop(other).await;
    let entry = cluster.node(last);
    let strong =
        refused(entry.count_with(level(Consistency::Strong)).await, Code::Unavailable, "away:");
    for gone in [leader, other] {
        assert!(strong.message().contains(&format!("node {} at", gone + 1)), "{strong}");
    }
    let other_name = v1::CountRequest { collection: "new".into(), ..Default::default() };
    let mut rows = entry.rows();
    let (bounded, unknown) =
        tokio::join!(entry.count_with(level(Consistency::Bounded)), rows.count(other_name));
    refused(bounded, Code::Unavailable, "is missing");
    assert_eq!(unknown.expect_err("it may exist by now").code(), Code::Unavailable);
    let session = v1::ReadOptions { session: written, ..level(Consistency::Session) };
    for options in [level(Consistency::Eventual), session] {
        assert_eq!(entry.count_with(options).await.expect("its own rows").rows, ROWS as u64 + 1);
    }
    assert_eq!(entry.description().await.rows, ROWS as u64 + 1);
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_does_not_go_by_its_old_names() {
    let mut cluster = cluster(1, 3).await;
    let point = async |server: &TestServer, collection: &str| {
        let (alias, collection) = ("live".to_owned(), collection.to_owned());
        let request = v1::SetAliasRequest { alias, collection, ..Default::default() };
        server.collections().set_alias(request).await.expect("an alias");
    };
    point(cluster.node(0), "docs").await;
    cluster.stop(2).await;
    cluster.node(0).create("next").await;
    point(cluster.node(0), "next").await;
    // Without a majority the node starts with the names that it had.
    cluster.stop(0).await;
    cluster.stop(1).await;
    cluster.restart(2).await;
    let count = |name: &str| v1::CountRequest { collection: name.into(), ..Default::default() };
    let (rows, batch) = (cluster.node(2).rows(), Some(crate::serving::batch([500])));
    let insert = v1::InsertRequest { collection: "live".into(), rows: batch, ..Default::default() };
    let mut asked = tokio::task::JoinSet::new();
    for request in [Ok(count("live")), Ok(count("next")), Err(insert)] {
        let rows = rows.clone();
        asked.spawn(async move {
            loop {
                let answer = match request.clone() {
                    Ok(count) => rows.clone().count(count).await.map(|of| of.into_inner().rows),
                    Err(insert) => rows.clone().insert(insert).await.map(|_| 0),
                };
                if !answer.as_ref().is_err_and(|status| status.code() == Code::Unavailable) {
                    return answer.expect("an answer");
                }
            }
        });
    }
    cluster.restart(0).await;
    cluster.restart(1).await;
    assert!(asked.join_all().await.iter().all(|rows| *rows <= 1), "one read the old collection");
    for (name, expected) in [("docs", ROWS as u64), ("next", 1)] {
        assert_eq!(
            rows.clone().count(count(name)).await.expect("rows").into_inner().rows,
            expected
        );
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_catches_up_does_not_deny_a_collection_that_exists() {
    let mut cluster = TestCluster::start_with(3, |config| config.cluster.election_ms = 300).await;
    cluster.node(0).declare_docs(2, 3).await;
    cluster.stop(2).await;
    for _ in 0..25 {
        let request = of_docs!(DropCollectionRequest);
        cluster.node(0).collections().drop_collection(request).await.expect("it is there");
        cluster.node(0).declare_docs(4, 3).await;
    }
    cluster.node(0).insert(0..3).await;
    cluster.restart(2).await;
    let (entry, mut asked) = (cluster.node(2), tokio::task::JoinSet::new());
    // The reads begin at different points of the node's way through its log.
    let check = |count: Result<tonic::Response<v1::CountResponse>, Status>| {
        let count = count.map(|count| count.into_inner().rows).map_err(|status| status.code());
        assert!([Ok(3), Err(Code::Unavailable)].contains(&count), "{count:?}");
        count.is_ok()
    };
    let is_counted = async || {
        let mut rows = entry.rows();
        asked.spawn(async move { rows.count(of_docs!(CountRequest)).await });
        let Some(ended) = asked.try_join_next() else { return false };
        check(ended.expect("no panic"))
    };
    eventually("the node counts the rows", is_counted).await;
    for count in asked.join_all().await {
        check(count);
    }
}
