//! A collection with a shard key, through the API.

use crate::serving::{TestServer, batch, filter, ids, ints, nearest, refused, worded_docs};
use tonic::Code;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;

/// The tenants of [`fill`]. Tenant `key` has the ids 0 to `key`.
pub(crate) const TENANTS: i64 = 12;

pub(crate) fn key(key: i64) -> Option<v1::Value> {
    Some(v1::Value { kind: Some(v1::value::Kind::IntValue(key)) })
}

pub(crate) fn keys(keys: Option<v1::ColumnValues>) -> Vec<i64> {
    match keys.and_then(|keys| keys.values) {
        Some(Values::Ints(ints)) => ints.values,
        other => panic!("{other:?} are no keys"),
    }
}

/// Rows with the shard key `year`, from pairs of key and id.
pub(crate) fn rows_of(names: &[(i64, i64)]) -> Option<v1::RowBatch> {
    let mut rows = batch(names.iter().map(|(_, id)| *id));
    let values = names.iter().map(|(key, _)| *key).collect();
    rows.columns[2].values = Some(Values::Ints(v1::IntValues { values }));
    Some(rows)
}

/// Makes the collection `name`, whose shard key is `year`, and fills it with one batch.
pub(crate) async fn fill(server: &TestServer, name: &str, shards: u32, replicas: u32) {
    let scaling = Some(v1::Scaling { shard_key: "year".into(), ..Default::default() });
    let spec = v1::CollectionSpec { name: name.into(), shards, replicas, scaling, ..worded_docs() };
    let request = v1::CreateCollectionRequest { spec: Some(spec), ..Default::default() };
    server.collections().create_collection(request).await.expect("a collection");
    let names: Vec<_> =
        (0..TENANTS).flat_map(|id| (id..TENANTS).map(move |key| (key, id))).collect();
    let rows = rows_of(&names);
    let request = v1::InsertRequest { collection: name.into(), rows, ..Default::default() };
    let answer = server.rows().insert(request).await.expect("inserted").into_inner();
    assert_eq!(answer.inserted, names.len() as u64);
}

/// Returns each tenant's key and rows, read in pages of five.
pub(crate) async fn listed(server: &TestServer) -> Vec<(i64, u64)> {
    let (mut all, mut after) = (Vec::new(), None);
    loop {
        let collection = "docs".into();
        let request = v1::ListTenantsRequest { collection, limit: 5, after, ..Default::default() };
        let page = server.rows().list_tenants(request).await.expect("a page").into_inner();
        after = page.tenants.last().and_then(|last| last.key.clone());
        for tenant in page.tenants {
            let Some(v1::value::Kind::IntValue(key)) = tenant.key.and_then(|key| key.kind) else {
                panic!("a key is no integer");
            };
            assert!(tenant.bytes >= 16 * tenant.rows);
            all.push((key, tenant.rows));
        }
        if !page.has_more {
            return all;
        }
    }
}

/// Returns the id and key of every row, read in pages of seven.
pub(crate) async fn scrolled(server: &TestServer) -> Vec<(i64, i64)> {
    let (mut all, mut cursor) = (Vec::new(), Vec::new());
    loop {
        let collection = "docs".into();
        let request = v1::ScrollRequest { collection, limit: 7, cursor, ..Default::default() };
        let page = server.rows().scroll(request).await.expect("a page").into_inner();
        all.extend(ints(page.rows.and_then(|rows| rows.ids)).into_iter().zip(keys(page.keys)));
        cursor = page.next;
        if cursor.is_empty() {
            return all;
        }
    }
}

/// Returns the id and key of the twenty rows nearest to the origin, read in pages of four.
pub(crate) async fn searched(server: &TestServer) -> Vec<(i64, i64)> {
    let (mut all, mut cursor) = (Vec::new(), Some(Vec::new()));
    for _ in 0..5 {
        let request = v1::SearchRequest { cursor, ..nearest(0.0, 4) };
        let page = server.search().search(request).await.expect("a page").into_inner();
        let hits = page.hits.expect("hits");
        all.extend(ints(hits.ids).into_iter().zip(keys(hits.keys)));
        cursor = Some(page.next);
    }
    all
}

pub(crate) fn get(of: Option<v1::Value>) -> v1::GetRequest {
    v1::GetRequest { collection: "docs".into(), ids: ids(0..20), key: of, ..Default::default() }
}

pub(crate) fn delete(of: Option<v1::Value>) -> v1::DeleteRequest {
    v1::DeleteRequest { collection: "docs".into(), ids: ids([0, 1]), key: of, ..Default::default() }
}

pub(crate) fn update(of: Option<v1::Value>) -> v1::UpdateRequest {
    let columns = vec![batch([8]).columns.swap_remove(1)];
    let collection = "docs".into();
    v1::UpdateRequest { collection, ids: ids([2]), columns, key: of, ..Default::default() }
}

pub(crate) fn drop_tenant(of: i64) -> v1::DropTenantRequest {
    v1::DropTenantRequest { collection: "docs".into(), key: key(of), ..Default::default() }
}

/// Changes three tenants of [`fill`], and checks that the others stay as they were.
pub(crate) async fn change(server: &TestServer) {
    let mut rows = server.rows();
    assert_eq!(rows.delete(delete(key(5))).await.expect("deleted").into_inner().deleted, 2);
    assert_eq!(rows.update(update(key(6))).await.expect("updated").into_inner().updated, 1);
    for deleted in [8, 0] {
        let answer = rows.drop_tenant(drop_tenant(7)).await.expect("dropped").into_inner();
        assert_eq!(answer.deleted, deleted);
    }
    let found = rows.get(get(key(5))).await.expect("rows").into_inner().rows.expect("rows");
    assert_eq!(ints(found.ids), [2, 3, 4, 5]);
    let filter = filter("id = 2 and word = 'word 8'");
    let count = v1::CountRequest { collection: "docs".into(), filter, ..Default::default() };
    assert_eq!(rows.count(count).await.expect("a count").into_inner().rows, 1);
}

#[tokio::test]
async fn rows_are_named_by_key_and_id() {
    let server = TestServer::start().await;
    fill(&server, "docs", 3, 0).await;
    let mut names: Vec<_> =
        (0..TENANTS).flat_map(|id| (id..TENANTS).map(move |key| (id, key))).collect();
    assert_eq!(searched(&server).await, names[..20]);
    change(&server).await;
    names.retain(|&(id, key)| key != 7 && !(key == 5 && id < 2));
    let mut walked = scrolled(&server).await;
    walked.sort_unstable();
    assert_eq!(walked, names);
    let size = |of| (of, names.iter().filter(|(_, key)| *key == of).count() as u64);
    assert_eq!(listed(&server).await, Vec::from_iter((0..TENANTS).filter(|of| *of != 7).map(size)));

    let map = v1::MapRequest { collection: "docs".into(), ..Default::default() };
    let map = server.search().map(map).await.expect("a map").into_inner();
    let mut drawn: Vec<_> = ints(map.ids).into_iter().zip(keys(map.keys)).collect();
    drawn.sort_unstable();
    assert_eq!(drawn, names);

    let own = v1::SearchRequest { filter: filter("year = 3"), ..nearest(9.0, 9) };
    let hits = server.search().search(own.clone()).await.unwrap().into_inner().hits.unwrap();
    assert_eq!((ints(hits.ids), hits.keys), (vec![3, 2, 1, 0], None));
    let explain = v1::ExplainRequest { search: Some(own), ..Default::default() };
    let plan = server.search().explain(explain).await.unwrap().into_inner();
    assert_eq!(Vec::from_iter(plan.segments.iter().map(|of| of.passing_rows)), [4]);
}

#[tokio::test]
async fn the_cache_of_results_keeps_tenants_apart() {
    let server = TestServer::start_with(|config| config.cache.result_bytes = 1 << 20).await;
    fill(&server, "docs", 1, 0).await;
    let params = Some(v1::SearchParams { effort_kind: None, allow_cached: true });
    for tenant in [2, 4, 2, 4] {
        let filter = filter(&format!("year = {tenant}"));
        let request = v1::SearchRequest { filter, params, ..nearest(9.0, 1) };
        let hits = server.search().search(request).await.unwrap().into_inner().hits.unwrap();
        assert_eq!(ints(hits.ids), [tenant]);
        let request = v1::SearchRequest { params, ..nearest(0.0, 2) };
        let hits = server.search().search(request).await.unwrap().into_inner().hits.unwrap();
        assert_eq!(keys(hits.keys), [0, 1]);
    }
}

#[tokio::test]
async fn a_missing_or_needless_key_is_refused() {
    let server = TestServer::start().await;
    fill(&server, "docs", 1, 0).await;
    let mut rows = server.rows();
    refused(rows.get(get(None)).await, Code::InvalidArgument, "shard key");
    refused(rows.delete(delete(None)).await, Code::InvalidArgument, "shard key");
    refused(rows.update(update(None)).await, Code::InvalidArgument, "shard key");
    let text = Some(v1::Value { kind: Some(v1::value::Kind::StringValue("3".into())) });
    refused(rows.get(get(text)).await, Code::InvalidArgument, "key");
    let nameless = v1::DropTenantRequest { key: None, ..drop_tenant(0) };
    refused(rows.drop_tenant(nameless).await, Code::InvalidArgument, "key");

    let server = TestServer::with_docs().await;
    let mut rows = server.rows();
    refused(rows.get(get(key(1))).await, Code::InvalidArgument, "no shard key");
    refused(rows.delete(delete(key(1))).await, Code::InvalidArgument, "no shard key");
    refused(rows.update(update(key(1))).await, Code::InvalidArgument, "no shard key");
    refused(rows.drop_tenant(drop_tenant(1)).await, Code::InvalidArgument, "no shard key");
    let list = v1::ListTenantsRequest { collection: "docs".into(), ..Default::default() };
    refused(rows.list_tenants(list).await, Code::InvalidArgument, "no shard key");
}
