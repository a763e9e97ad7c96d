//! Maps: their sample, their colours, and the queries on them.

use crate::cluster::TestCluster;
use crate::serving::{TestServer, docs, filter, ids, ints, nearest, packed, refused};
use tonic::{Code, Status};
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_client::proto::{self, Right};
use vicinal_client::{Client, Ids, Retry};

/// A request about `docs`, with these further fields.
macro_rules! of_docs {
    ($request:ident $(, $field:ident: $value:expr)*) => {
        v1::$request { collection: "docs".into(), $($field: $value,)* ..Default::default() }
    };
}

impl TestServer {
    async fn map(&self, request: v1::MapRequest) -> Result<v1::MapResponse, Status> {
        Ok(self.search().map(request).await?.into_inner())
    }

    async fn declare_for_maps(&self, spec: v1::CollectionSpec) {
        let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
        self.collections().create_collection(request).await.expect("a collection");
    }

    async fn client_for_maps(&self, key: Option<String>) -> Client {
        let builder = key.into_iter().fold(Client::builder(), |builder, key| builder.key(key));
        let address = self.running.grpc_addr().to_string();
        builder.retry(Retry::NEVER).connect(&address).await.expect("a connection")
    }
}

fn points(bytes: &[u8]) -> Vec<[f32; 2]> {
    let pairs = bytes.as_chunks::<4>().0.as_chunks::<2>().0;
    pairs.iter().map(|pair| pair.map(f32::from_le_bytes)).collect()
}

/// The index of the point that is nearest to `to`, among all but `except`.
fn beside(points: &[[f32; 2]], to: [f32; 2], except: Option<usize>) -> usize {
    let distance = |at: &usize| (points[*at][0] - to[0]).hypot(points[*at][1] - to[1]);
    let others = (0..points.len()).filter(|at| Some(*at) != except);
    others.min_by(|a, b| distance(a).total_cmp(&distance(b))).expect("another point")
}

/// Checks that rows which follow each other on the line of `docs` have points beside each other.
#[track_caller]
fn assert_line(map: &v1::MapResponse) {
    let (ids, points) = (ints(map.ids.clone()), points(&map.points));
    assert_eq!(map.points.len(), 8 * ids.len());
    let rank = |at: usize| ids.iter().filter(|id| **id < ids[at]).count();
    for (at, point) in points.iter().enumerate() {
        let other = beside(&points, *point, Some(at));
        assert!(rank(at).abs_diff(rank(other)) <= 8, "{} lies beside {}", ids[at], ids[other]);
    }
}

#[tokio::test]
async fn points_and_colours_belong_to_their_ids_over_several_pages() {
    // A page then has fewer than a hundred rows.
    let server = TestServer::start_with(|config| config.limits.message_bytes = 64 << 10).await;
    let mut spec = docs("docs");
    spec.vectors[0].dimension = 256;
    server.declare_for_maps(spec).await;
    for first in (0..300_i16).step_by(50) {
        let mut rows = crate::serving::batch((first..first + 50).map(i64::from));
        let floats = Vec::from_iter((first..first + 50).flat_map(|id| [f32::from(id); 256]));
        rows.columns[0].values = Some(Values::Vectors(packed(&floats)));
        server.rows().insert(of_docs!(InsertRequest, rows: Some(rows))).await.unwrap();
    }
    let map = server.map(of_docs!(MapRequest, rows: 290, colour_by: "word".into())).await.unwrap();
    assert_line(&map);
    assert_eq!((map.passing_rows, &*map.vector_column, map.query_points.len()), (300, "v", 0));
    let (ids, colours) = (ints(map.ids), map.colours.unwrap());
    assert_eq!(std::collections::BTreeSet::from_iter(&ids).len(), 290);
    let Some(Values::Strings(words)) = colours.values else { panic!("no words") };
    for (at, id) in ids.iter().enumerate() {
        let is_null = colours.nulls[at / 8] >> (at % 8) & 1 == 1;
        assert_eq!(is_null, id % 2 == 1);
        assert!(is_null || words.values[at] == format!("word {id}"));
    }
    let long = v1::StringValues { values: vec!["x".repeat(1_000)] };
    let mut word = v1::ColumnValues { name: "word".into(), ..Default::default() };
    word.values = Some(Values::Strings(long));
    let update = of_docs!(UpdateRequest, filter: filter("true"), columns: vec![word]);
    server.rows().update(update).await.unwrap();
    let outcome = server.map(of_docs!(MapRequest, colour_by: "word".into())).await;
    refused(outcome, Code::ResourceExhausted, "colour by a shorter column");
}

#[tokio::test]
async fn sample_is_spread_over_ids_and_is_the_same_on_any_shards_and_nodes() {
    let request = || of_docs!(MapRequest, rows: 200, colour_by: "year".into());
    let alone = TestServer::with_docs().await;
    alone.insert(0..600).await;
    alone.rows().flush(of_docs!(FlushRequest)).await.unwrap();
    alone.insert(600..1_000).await;
    let expected = alone.map(request()).await.unwrap();
    assert_eq!(expected.passing_rows, 1_000);
    for quarter in 0..4 {
        let count = ints(expected.ids.clone()).iter().filter(|id| *id / 250 == quarter).count();
        assert!((30..=70).contains(&count), "{count} of 200 rows are of quarter {quarter}");
    }
    let cluster = TestCluster::start(3).await;
    let spec = v1::CollectionSpec { shards: 6, replicas: 1, ..docs("docs") };
    cluster.node(0).declare_for_maps(spec).await;
    cluster.node(1).insert((0..1_000).rev()).await;
    for at in 0..3 {
        let map = cluster.node(at).map(request()).await.unwrap();
        assert_eq!(map.read_at.len(), 6);
        assert_eq!(v1::MapResponse { read_at: Vec::new(), ..map }, expected);
    }
    let map = cluster.node(2).map(of_docs!(MapRequest, filter: filter("year < 90"))).await.unwrap();
    assert_eq!((ints(map.ids).len(), map.passing_rows), (90, 90));
}

#[tokio::test]
async fn far_collection_has_the_map_of_a_near_one() {
    let store = tempfile::tempdir().unwrap();
    let path = store.path().display().to_string();
    let server = TestServer::start_with(|config| {
        config.tiering.store = path;
        config.tiering.l2_bytes = 32 << 20;
    });
    let server = server.await;
    let tier = v1::Tier::Far.into();
    server.declare_for_maps(v1::CollectionSpec { tier, ..docs("docs") }).await;
    server.insert(0..200).await;
    let near = server.map(of_docs!(MapRequest)).await.unwrap();
    server.rows().flush(of_docs!(FlushRequest, wait_indexed: true)).await.unwrap();
    crate::cluster::eventually("the vectors are far", async || {
        let stats = server.admin().stats(v1::StatsRequest {}).await.unwrap().into_inner();
        stats.collections[0].far_bytes > 0
    })
    .await;
    assert_eq!(server.map(of_docs!(MapRequest)).await.unwrap(), near);
}

#[tokio::test]
async fn rows_without_a_vector_are_left_out() {
    let server = TestServer::start().await;
    let mut spec = docs("docs");
    spec.vectors.push(v1::VectorColumn {
        name: "not".into(),
        nullable: true,
        ..spec.vectors[0].clone()
    });
    server.declare_for_maps(spec).await;
    server.insert(0..100).await;
    let request = |filter| of_docs!(MapRequest, vector_column: "not".into(), filter: filter);
    let empty = v1::MapResponse { vector_column: "not".into(), ..Default::default() };
    assert_eq!(server.map(request(None)).await.unwrap(), empty);
    let values = Some(Values::Vectors(packed(&[1.0; 12])));
    let columns = vec![v1::ColumnValues { name: "not".into(), values, nulls: Vec::new() }];
    let update = of_docs!(UpdateRequest, ids: ids([7, 50, 93]), columns: columns);
    server.rows().update(update).await.unwrap();
    let mut either = filter("year < {few} or year > 90");
    let few = v1::FilterValue { kind: Some(v1::filter_value::Kind::IntValue(10)) };
    either.as_mut().unwrap().parameters.insert("few".into(), few);
    for (filter, expected) in [(None, vec![7, 50, 93]), (either, vec![7, 93])] {
        let map = server.map(request(filter)).await.unwrap();
        let mut drawn = ints(map.ids);
        drawn.sort_unstable();
        assert_eq!((map.passing_rows, drawn), (expected.len() as u64, expected));
    }
    let wrong = || filter("year=1 or yaer=2");
    let of_count = server.rows().count(of_docs!(CountRequest, filter: wrong())).await.unwrap_err();
    refused(server.map(request(wrong())).await, Code::InvalidArgument, of_count.message());
}

#[tokio::test]
async fn rule_limits_the_rows_and_only_managers_see_queries() {
    let server = TestServer::with_docs().await;
    server.insert(0..100).await;
    for at in [20.1, 70.9] {
        server.search().search(nearest(at, 1)).await.unwrap();
    }
    let key = |name: &str| proto::CreateKeyRequest {
        name: name.into(),
        roles: vec![name.into()],
        ..Default::default()
    };
    let root = server.client_for_maps(None).await.create_key(key("admin")).await.unwrap();
    let admin = server.client_for_maps(Some(root)).await;
    let caller = async |name: &str, right: Right, rows: Option<&str>| {
        let (right, rows) = (right.into(), rows.map(Into::into));
        let grant = Some(proto::Grant { right, scope: "docs".into(), rows });
        admin.grant(proto::GrantRightRequest { role: name.into(), grant }).await.unwrap();
        let key = admin.create_key(key(name)).await.unwrap();
        server.client_for_maps(Some(key)).await.collection("docs")
    };
    let tenant = caller("tenant", Right::Read, Some("year >= 60")).await;
    let seen = tenant.map().filter("year < 80").colour_by("year").send().await.unwrap();
    let Ids::Int(drawn) = seen.rows.ids() else { panic!("no integers") };
    assert!(drawn.iter().all(|id| (60..80).contains(id)));
    assert_eq!((seen.points.len(), seen.passing_rows, seen.query_points.len()), (20, 20, 0));
    for lower in [tenant, caller("author", Right::Write, None).await] {
        let error = lower.map().with_queries().send().await.unwrap_err();
        assert!(error.code() == Code::PermissionDenied && error.to_string().contains("manage"));
    }
    let seen = caller("keeper", Right::Manage, None).await.map().with_queries().send().await;
    let seen = seen.unwrap();
    let Ids::Int(drawn) = seen.rows.ids() else { panic!("no integers") };
    assert_eq!(Vec::from_iter(seen.query_rows.iter().map(|row| drawn[*row as usize])), [20, 71]);
    for (point, id) in seen.query_points.iter().zip([20, 71]) {
        assert!(drawn[beside(&seen.points, *point, None)].abs_diff(id) <= 2);
    }
}

#[tokio::test]
async fn wrong_requests_are_refused_with_the_way_out() {
    let server = TestServer::with_docs().await;
    for (request, expected) in [
        (of_docs!(MapRequest, rows: 10_001), "more than the 10000 of a map"),
        (of_docs!(MapRequest, vector_column: "year".into()), "no vector column `year`"),
        (of_docs!(MapRequest, colour_by: "v".into()), "use one of `word`, `year`"),
        (of_docs!(MapRequest, colour_by: "*".into()), "no scalar column"),
        (of_docs!(MapRequest, filter: filter("size > 1")), "size"),
    ] {
        refused(server.map(request).await, Code::InvalidArgument, expected);
    }
    let request = v1::MapRequest { collection: "none".into(), ..Default::default() };
    refused(server.map(request).await, Code::NotFound, "none");
}

#[tokio::test]
async fn third_map_is_refused_and_abandoned_ones_give_their_places_back() {
    let server = TestServer::with_docs().await;
    server.insert(0..10_000).await;
    let whole = || server.map(of_docs!(MapRequest));
    // The two others take seconds, and are dropped.
    let first = tokio::select! { a = whole() => a, b = whole() => b, c = whole() => c };
    refused(first.map(drop), Code::ResourceExhausted, "2 maps are being drawn, which is the limit");
    let small = || server.map(of_docs!(MapRequest, rows: 20));
    let both = async || matches!(tokio::join!(small(), small()), (Ok(_), Ok(_)));
    crate::cluster::eventually("two places are free", both).await;
    let options = Some(v1::ReadOptions { timeout_ms: 100, ..Default::default() });
    let late = server.map(of_docs!(MapRequest, options: options)).await;
    refused(late.map(drop), Code::DeadlineExceeded, "");
}
