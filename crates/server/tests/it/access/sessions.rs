//! What signs a cookie, and what ends it.

use super::{Guarded, fails, on};
use crate::cluster::TestCluster;
use crate::json::Web;
use crate::serving::TestServer;
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::Code;
use vicinal_client::proto::Right;
use vicinal_types::{SystemClock, TestClock};

pub(super) async fn sign_in(caller: &Web) -> String {
    let answer = caller.send("POST /v1/session", "").await;
    answer.ok();
    answer.header("set-cookie").unwrap().split_once("; ").unwrap().0.to_owned()
}

pub(super) async fn counts(server: &TestServer, cookie: &str) -> bool {
    let answer = server.web().with("cookie", cookie).send("GET /v1/session", "").await;
    assert!([200, 401].contains(&answer.status), "{}", answer.text());
    answer.status == 200
}

#[tokio::test]
async fn a_restored_copy_has_the_newest_users_and_makes_no_cookie_for_the_original() {
    let folder = tempfile::tempdir().unwrap();
    let store = folder.path().display().to_string();
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        config.snapshots.access = true;
        config.snapshots.store.clone_from(&store);
    })
    .await;
    let key = it.key("boss", &[on(Right::Admin, "*")]).await;
    let admin = it.server.web().key(&key);
    let original = sign_in(&admin).await;
    let take = async |web: &Web| {
        web.rpc("Snapshots/CreateSnapshot", json!({ "database": "*" })).await.last()["snapshot"]["id"].take()
    };
    take(&admin).await;
    let with_users = take(&admin).await;
    let of_manager = take(&it.web("manages", on(Right::Manage, "*")).await).await;

    let copy = TestServer::start_with(|config| config.snapshots.store = store).await;
    let restore = async |snapshot| {
        let request = json!({ "snapshot": snapshot, "access": true, "everything": true });
        copy.web().rpc("Snapshots/RestoreSnapshot", request).await
    };
    restore(of_manager.clone()).await.fails(400, with_users.as_str().unwrap());
    let restored = restore(json!("latest")).await.last()["restored"].take();
    assert_eq!(
        [&restored["snapshot"], &restored["access"]["snapshot"]],
        [&of_manager, &with_users]
    );
    let copied = sign_in(&copy.web().key(&key)).await;
    assert!(counts(&copy, &copied).await && counts(&it.server, &original).await);
    assert!(!counts(&it.server, &copied).await && !counts(&copy, &original).await);
}

#[tokio::test]
async fn cookies_outlive_the_daily_renewal_but_not_an_upgrade_or_the_end_of_all_sessions() {
    let clock = Arc::new(TestClock::default());
    let it = Guarded::start(clock.clone(), |_| ()).await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    admin.rpc("Cluster/HoldLevel", json!({ "level": 16 })).await.ok();
    let by_hash = sign_in(&admin).await;
    fails(it.admin.end_sessions().await, Code::InvalidArgument, "feature level 17");
    assert!(counts(&it.server, &by_hash).await);
    admin.rpc("Cluster/Upgrade", json!({})).await.ok();
    assert!(!counts(&it.server, &by_hash).await);

    sign_in(&admin).await;
    clock.advance(Duration::from_hours(23));
    let late = sign_in(&admin).await;
    clock.advance(Duration::from_hours(2));
    let renewed = sign_in(&admin).await;
    assert!(counts(&it.server, &late).await && counts(&it.server, &renewed).await);
    it.admin.end_sessions().await.unwrap();
    assert!(!counts(&it.server, &late).await && !counts(&it.server, &renewed).await);
    assert!(counts(&it.server, &sign_in(&admin).await).await);
}

async fn first_key(cluster: &TestCluster) -> String {
    let request = json!({ "name": "root", "roles": ["admin"] });
    cluster.node(0).web().rpc("Access/CreateKey", request).await.ok()["secret"]
        .as_str()
        .unwrap()
        .to_owned()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn simultaneous_first_sign_ins_count_on_all_nodes_until_one_ends_them() {
    let cluster = TestCluster::start(3).await;
    let key = first_key(&cluster).await;
    let webs = [0, 1, 2].map(|at| cluster.node(at).web().key(&key));
    let cookies: [String; 3] =
        tokio::join!(sign_in(&webs[0]), sign_in(&webs[1]), sign_in(&webs[2])).into();
    for is_valid in [true, false] {
        for cookie in &cookies {
            for at in 0..3 {
                assert_eq!(counts(cluster.node(at), cookie).await, is_valid, "node {at}");
            }
        }
        let end = async |at: usize| webs[at].rpc("Access/EndSessions", json!({})).await.ok();
        tokio::join!(end(0), end(1), end(1));
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_without_a_majority_still_signs_people_in() {
    let mut cluster = TestCluster::start(3).await;
    cluster.until_whole().await;
    let key = first_key(&cluster).await;
    cluster.stop(1).await;
    cluster.stop(2).await;
    let cookie = sign_in(&cluster.node(0).web().key(&key)).await;
    assert!(counts(cluster.node(0), &cookie).await);
}
