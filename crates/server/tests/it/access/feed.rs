//! The feed of changes for callers who may only read.

use super::{Guarded, fails, on};
use crate::cluster::eventually;
use crate::json::Web;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::task::JoinSet;
use vicinal_client::Code;
use vicinal_client::proto::{Grant, GrantRightRequest, Right};
use vicinal_types::SystemClock;

/// A copy of the rows of `c` that a caller keeps by the feed.
struct Cache {
    web: Web,
    /// The keys of its requests that select rows.
    selection: Value,
    cursor: Value,
    /// The texts by tenant and id.
    rows: BTreeMap<String, Value>,
}

fn name_of(row: &Value) -> String {
    format!("{} {}", row["org"], row["id"])
}

impl Cache {
    async fn new(web: &Web, selection: Value) -> Self {
        let cursor = web.ok("c/changes", selection.clone()).await["cursor"].take();
        Self { web: web.clone(), selection, cursor, rows: BTreeMap::new() }
    }

    /// The rows that the same caller reads now.
    async fn source(&self) -> BTreeMap<String, Value> {
        let mut request = self.selection.clone();
        request["limit"] = json!(1_000);
        request["columns"] = json!(["org", "t"]);
        let page = self.web.ok("c/scroll", request).await;
        page["rows"]
            .as_array()
            .unwrap()
            .iter()
            .map(|row| (name_of(row), row["t"].clone()))
            .collect()
    }

    /// Reads a page, and says whether it was the last.
    async fn follow(&mut self) -> bool {
        let source = self.source().await;
        let mut request = self.selection.clone();
        request["cursor"] = self.cursor.clone();
        let answer = self.web.ask("c/changes", request).await;
        // A shard is ending its split.
        if answer.status == 503 {
            return false;
        }
        let page = answer.ok();
        for change in page["changes"].as_array().unwrap() {
            for row in change["rows"].as_array().unwrap() {
                let name = name_of(row);
                assert!(self.selection.get("key").is_none_or(|key| *key == row["org"]), "{row}");
                if change["is_deleted"] == false {
                    assert_eq!(source.get(&name), Some(&row["t"]), "{name} is not live");
                    self.rows.insert(name, row["t"].clone());
                } else {
                    self.rows.remove(&name);
                }
            }
        }
        self.cursor = page["cursor"].clone();
        let is_last = page["is_caught_up"].as_bool().unwrap();
        assert!(!is_last || self.rows == source, "{}", self.selection);
        is_last
    }
}

async fn declare(admin: &Web, shards: u32) {
    let columns = ["org", "team", "t"].map(|name| json!({ "name": name, "type": "string" }));
    let vectors = json!([{ "name": "v", "dimension": 1, "metric": "l2" }]);
    let declaration =
        json!({ "vectors": vectors, "columns": columns, "shard_key": "org", "shards": shards });
    admin.declare("c", declaration).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn caches_of_readers_get_only_live_rows_and_end_up_equal() {
    // A page then looks at fewer changes than a slow cache has before it.
    let it =
        Guarded::start(Arc::new(SystemClock), |config| config.limits.message_bytes = 65_536).await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    declare(&admin, 1).await;
    let rule = Grant { rows: Some("team = '0'".into()), ..on(Right::Read, "c") };
    let mut caches = Vec::new();
    for web in [it.web("plain", on(Right::Read, "c")).await, it.web("ruled", rule).await] {
        for selection in [json!({}), json!({ "filter": "t < '5'" }), json!({ "key": "1" })] {
            caches.push(Cache::new(&web, selection.clone()).await);
            caches.push(Cache::new(&web, selection).await);
        }
    }
    let mut random = SmallRng::seed_from_u64(90);
    let mut below = |end: u32| random.random_range(0..end);
    for step in 0..120 {
        let org = below(4).to_string();
        // The lowest ids are left alone after the start, so the first pages have live rows too.
        let first = step / 4 + below(20);
        let row = |id| json!({ "id": id, "org": org, "team": below(2).to_string(), "t": below(100_000).to_string(), "v": [0] });
        let rows = Vec::from_iter((first..first + 80).map(row));
        admin.ok("c/upsert", json!({ "rows": rows })).await;
        admin.ok("c/delete", json!({ "key": org, "ids": [below(130)] })).await;
        if step == 60 {
            declare(&admin, 2).await;
        } else if step % 25 == 24 {
            admin.ok("c/flush", json!({})).await;
        }
        // Half of the caches begin late, and then read while the writes go on.
        let at = below(12) as usize;
        if at.is_multiple_of(2) || step > 100 {
            caches[at].follow().await;
        }
    }
    for cache in &mut caches {
        eventually("the end of the feed", async || cache.follow().await).await;
        assert!(cache.rows.len() > 20, "{}", cache.selection);
    }
}

async fn overwrite_a_secret(it: &Guarded) -> Web {
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    for word in ["secret", "public"] {
        admin.ok("docs/update", json!({ "rows": [{ "id": 1, "word": word }] })).await;
    }
    admin
}

#[tokio::test]
async fn a_filter_tells_a_reader_nothing_about_old_values() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    let admin = overwrite_a_secret(&it).await;
    let guess = async |web: &Web, start: &str| {
        let request = json!({ "ago_ms": 3_600_000, "filter": format!("word like '{start}%'") });
        web.ok("docs/changes", request).await["changes"].take()
    };
    let reader = it.web("app", on(Right::Read, "docs")).await;
    assert_eq!(guess(&reader, "sec").await, guess(&reader, "wrong").await);
    assert_ne!(guess(&admin, "sec").await, guess(&admin, "wrong").await);
}

#[tokio::test]
async fn every_version_comes_to_a_manager_and_under_a_grant_with_history() {
    let it = Guarded::start(Arc::new(SystemClock), |_| ()).await;
    overwrite_a_secret(&it).await;
    let sees = async |web: &Web| {
        web.ok("docs/changes", json!({ "ago_ms": 3_600_000 })).await.to_string().contains("secret")
    };
    assert!(sees(&it.web("manages", on(Right::Manage, "docs")).await).await);
    assert!(!sees(&it.web("writes", on(Right::Write, "docs")).await).await);
    let app = it.web("app", on(Right::Read, "docs")).await;
    let grant = |grant| {
        it.admin.grant_with_history(GrantRightRequest { role: "app".into(), grant: Some(grant) })
    };
    grant(on(Right::Read, "others")).await.unwrap();
    assert!(!sees(&app).await);
    grant(on(Right::Read, "docs")).await.unwrap();
    assert!(sees(&app).await);
    it.grant("app", on(Right::Read, "docs")).await;
    assert!(!sees(&app).await);
    let ruled = Grant { rows: Some("year = 1".into()), ..on(Right::Read, "docs") };
    fails(grant(ruled).await, Code::InvalidArgument, "cannot have both `history` and a row rule");
}

#[tokio::test]
async fn a_caller_with_all_its_waits_leaves_places_to_others() {
    let it = Guarded::start(Arc::new(SystemClock), |config| config.limits.max_requests = 64).await;
    let greedy = it.web("greedy", on(Right::Read, "docs")).await;
    let mut waits = JoinSet::new();
    for _ in 0..17 {
        let web = greedy.clone();
        waits.spawn(async move { web.ask("docs/changes", json!({ "wait_ms": 60_000 })).await });
    }
    waits.join_next().await.unwrap().unwrap().fails(429, "wait for changes");
    let other = it.web("other", on(Right::Read, "others")).await;
    other.ok("others/changes", json!({ "wait_ms": 200 })).await;
}
