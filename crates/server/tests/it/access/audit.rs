//! The views of a request's record: audit lines and phase times.

use super::{Guarded, client, new_key, on, write_file};
use crate::serving::nearest;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use vicinal_client::Client;
use vicinal_client::proto::{self as v1, Right};
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::SystemClock;

pub(super) fn lines(folder: &Path) -> Vec<String> {
    let mut names = FileDisk.list(folder).unwrap();
    names.retain(|name| name.ends_with(".jsonl"));
    names.sort();
    let text: String =
        names.iter().map(|name| std::fs::read_to_string(folder.join(name)).unwrap()).collect();
    let short = |line| {
        let line: Value = serde_json::from_str(line).unwrap();
        let fields =
            ["caller", "claimed", "action", "outcome", "object", "detail", "rows", "trace_id"];
        let values = fields.iter().filter_map(|name| line.get(name)).map(Value::to_string);
        values.collect::<Vec<_>>().join(" ").replace('"', "")
    };
    // A last line without its end is being written.
    text.split_inclusive('\n').filter(|line| line.ends_with('\n')).map(short).collect()
}

#[tokio::test]
async fn changes_refusals_and_chosen_collections_are_on_disk_before_a_change_is_answered() {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        config.audit.writes = vec!["docs".parse().unwrap()];
        config.audit.reads = vec!["others".parse().unwrap()];
    })
    .await;
    let app = it.with_key(&it.key("app", &[on(Right::Write, "docs")]).await).await;
    let keys = it.admin.keys().await.unwrap();
    app.collection("docs").delete([1, 2, 77]).await.unwrap();
    app.collection("docs").count().await.unwrap();
    app.collection("others").count().await.unwrap_err();
    app.collection("a\nb").count().await.unwrap_err();
    it.admin.collection("others").get([1], &[]).await.unwrap();
    let mut traced = tonic::Request::new(nearest(0.0, 1));
    let parent = "00-0123456789abcdef0123456789abcdef-0123456789abcdef-01";
    traced.metadata_mut().insert("traceparent", parent.parse().unwrap());
    it.server.search().search(traced).await.unwrap_err();
    let absent =
        v1::CreateSnapshotRequest { collections: vec!["absent".into()], ..Default::default() };
    it.admin.create_snapshot(absent, |_| {}).await.unwrap_err();
    it.admin.collection("docs").drop_column("word").await.unwrap();
    let [app_id, root_id] = [0, 1].map(|at| &keys[at].id);
    let expected = [
        "anybody Rows.Insert OK default/docs 10",
        &format!("anybody Access.CreateKey OK key root: roles [admin], claims [], id {root_id}"),
        "key:root Access.GrantRight OK role app: write on default/docs, all rows",
        &format!("key:root Access.CreateKey OK key app: roles [app], claims [], id {app_id}"),
        "key:app Rows.Delete OK default/docs 2",
        "key:app Rows.Count PERMISSION_DENIED default/others",
        "key:app Rows.Count PERMISSION_DENIED default/?",
        "key:root Rows.Get OK default/others 0",
        "Search.Search UNAUTHENTICATED missing 0123456789abcdef0123456789abcdef",
        "key:root Snapshots.CreateSnapshot NOT_FOUND default/*",
        "key:root Collections.DropColumn OK default/docs column word",
    ];
    assert_eq!(lines(&it.server.directory.path().join("data/audit")), expected);
}

#[tokio::test]
async fn lines_say_who_was_tried_which_rows_were_opened_and_what_was_meant() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    for rule in ["year = {claim_year}", "year < 3"] {
        it.grant("t", v1::Grant { rows: Some(rule.into()), ..on(Right::Read, "docs") }).await;
    }
    let year = v1::FilterValue { kind: Some(v1::filter_value::Kind::IntValue(7)) };
    let request =
        v1::CreateKeyRequest { claims: [("year".into(), year)].into(), ..new_key("k", "t") };
    let key = it.admin.create_key(request).await.unwrap();
    let (tenant, id) = (it.with_key(&key).await, &key[3..15]);
    let password = Some("long password".to_owned());
    let ada = v1::CreateUserRequest { name: "ada".into(), password, ..Default::default() };
    tenant.create_user(ada.clone()).await.unwrap_err();
    it.admin.create_user(ada).await.unwrap();
    for user in ["ada", "misplaced-password"] {
        let guesser = client(&it.server, Client::builder().password(user, "a wrong guess")).await;
        guesser.list().await.unwrap_err();
    }
    it.admin.drop_key("k").await.unwrap();
    tenant.list().await.unwrap_err();
    it.admin.drop_key(&key).await.unwrap_err();
    it.admin.drop_role("absent").await.unwrap_err();
    let expected = [
        "key:root Access.GrantRight OK role t: read on default/docs, rows where year = {claim_year}",
        "key:root Access.GrantRight OK role t: read on default/docs, rows where year < 3; before: rows where year = {claim_year}",
        &format!("key:root Access.CreateKey OK key k: roles [t], claims [year=7], id {id}"),
        "key:k Access.CreateUser PERMISSION_DENIED user ada",
        "key:root Access.CreateUser OK user ada: roles [], claims [], certificates []",
        "user:ada Collections.ListCollections UNAUTHENTICATED password",
        "Collections.ListCollections UNAUTHENTICATED password",
        &format!("key:root Access.DropKey OK key k: id {id}"),
        &format!("key-id:{id} Collections.ListCollections UNAUTHENTICATED key"),
        "key:root Access.DropKey INVALID_ARGUMENT key ?",
        "key:root Access.DropRole NOT_FOUND role absent",
    ];
    assert_eq!(lines(&it.server.directory.path().join("data/audit"))[1..], expected);
}

#[tokio::test]
async fn changes_of_the_level_are_logged() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    it.admin.hold_level(Some(1)).await.unwrap_err();
    it.admin.hold_level(Some(5)).await.unwrap();
    it.admin.cluster_status().await.unwrap();
    it.admin.upgrade_cluster().await.unwrap();
    let expected = [
        "key:root Cluster.HoldLevel INVALID_ARGUMENT level 1".to_owned(),
        "key:root Cluster.HoldLevel OK level 5".to_owned(),
        format!("key:root Cluster.Upgrade OK level 5 to {}", vicinal_engine::FEATURE_LEVEL),
    ];
    assert_eq!(lines(&it.server.directory.path().join("data/audit"))[1..], expected);
}

#[tokio::test]
async fn a_log_that_cannot_be_written_stops_no_admin_and_says_later_what_it_lost() {
    let it = Guarded::start(Arc::new(SystemClock), |config| {
        FileDisk.create_dir_all(&config.storage.directory).unwrap();
        write_file(&config.storage.directory.join("audit"), "a file in the folder's place");
    })
    .await;
    let folder = it.server.directory.path().join("data/audit");
    FileDisk.remove(&folder).unwrap();
    it.key("next", &[]).await;
    let lines = lines(&folder);
    assert!(lines.len() == 2 && lines.concat().contains("1 lines were not written"), "{lines:?}");
}

#[tokio::test]
async fn searches_report_all_their_phases() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    let search = it.admin.collection("docs").search(&[0.0; 4]).filter("year > 2");
    search.clone().group_by("year", 1).send().await.unwrap();
    search.send().await.unwrap();
    // The others belong to clusters, writes and models.
    let names = vicinal_types::Phase::ALL.map(|(_, name)| name).into_iter();
    for phase in names.filter(|name| !["fresh", "forward", "commit", "model"].contains(name)) {
        let series = format!(
            "vicinal_request_phase_seconds_count{{rpc=\"Search.Search\",phase=\"{phase}\"}}"
        );
        // A record ends a moment after its answer.
        let appears = async { while !it.server.http("/metrics").await.1.contains(&series) {} };
        tokio::time::timeout(std::time::Duration::from_secs(30), appears).await.expect(phase);
    }
}
