//! A data directory of feature level 17: secrets for sessions, a grant with history, and drops that know
//! their database. It lives on the test clock, since a cookie ends after twelve hours.

use super::history::{drop_two_trials, drops};
use super::sessions::{counts, sign_in};
use super::{Guarded, on, write_file};
use crate::serving::{TestServer, config, connect};
use serde_json::json;
use std::path::Path;
use std::sync::Arc;
use vicinal_client::proto::{GrantRightRequest, Right};
use vicinal_server::Server;
use vicinal_storage::{Disk as _, FileDisk};
use vicinal_types::TestClock;

const GOLDEN: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/golden/level-17");

pub(super) fn copy(from: &Path, to: &Path) {
    if !from.is_dir() {
        std::fs::copy(from, to).unwrap();
        return;
    }
    FileDisk.create_dir_all(to).unwrap();
    for name in FileDisk.list(from).unwrap() {
        copy(&from.join(&name), &to.join(&name));
    }
}

async fn generate(golden: &Path) {
    let it = Guarded::start(Arc::new(TestClock::default()), |_| ()).await;
    let admin = it.web("boss", on(Right::Admin, "*")).await;
    drop_two_trials(&admin).await;
    admin.ok("docs/delete", json!({ "ids": [2] })).await;
    let app = it.web("app", on(Right::Manage, "trial/*")).await;
    let grant = GrantRightRequest { role: "app".into(), grant: Some(on(Right::Read, "docs")) };
    it.admin.grant_with_history(grant).await.unwrap();
    let cookies = [sign_in(&admin).await, sign_in(&app).await];
    it.server.running.shutdown().await;
    copy(&it.server.directory.path().join("data"), &golden.join("data"));
    write_file(&golden.join("cookies.txt"), &(cookies.join("\n") + "\n"));
}

#[tokio::test]
async fn what_level_17_stores_opens_whole() {
    let golden = Path::new(GOLDEN);
    if std::env::var_os("UPDATE").is_some() && !golden.exists() {
        generate(golden).await;
    }
    let directory = tempfile::tempdir().unwrap();
    copy(&golden.join("data"), &directory.path().join("data"));
    let running = Server::start(config(&directory), Arc::new(TestClock::default())).await.unwrap();
    let server = TestServer { channel: connect(running.grpc_addr()), running, directory };
    let cookies = std::fs::read_to_string(golden.join("cookies.txt")).unwrap();
    let (admin, app) = cookies.trim().split_once('\n').unwrap();
    assert!(counts(&server, admin).await);
    let [admin, app] = [admin, app].map(|cookie| server.web().with("cookie", cookie));
    assert_eq!([drops(&admin).await.len(), drops(&app).await.len()], [2, 1]);
    let changes = app.ok("docs/changes", json!({ "ago_ms": 3_600_000 })).await;
    assert!(changes.to_string().contains("word 2"), "{changes}");
}
