//! Exports and snapshot jobs whose callers lose their credentials or rights, and renewed tokens.

use super::{audit, client, fails, new_key, on, write_file};
use crate::cluster::TestCluster;
use crate::serving::{TestServer, config, connect, docs, refused};
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use parking_lot::Mutex;
use prost::Message as _;
use ring::hmac;
use std::sync::Arc;
use std::time::Duration;
use vicinal_api::v1 as wire;
use vicinal_api::v1::access_client::AccessClient;
use vicinal_client::proto::{self as v1, Right};
use vicinal_client::{Client, ClientBuilder, Code, Export, Rows};
use vicinal_server::Server;
use vicinal_types::{Clock as _, TestClock, limits};

/// With 60 kB each, they are more than all buffers between a node and its client hold.
const ROWS: i64 = 700;

const SIGNING_KEY: [u8; 32] = [1; 32];
const PATIENCE: Duration = Duration::from_secs(60);

/// A server that takes tokens, with a large `docs` and the role `app` that reads it.
struct Rig {
    server: TestServer,
    clock: Arc<TestClock>,
    admin: Client,
}

impl Rig {
    async fn start() -> Self {
        let (directory, clock) = (tempfile::tempdir().unwrap(), Arc::new(TestClock::default()));
        let (mut config, keys) = (config(&directory), directory.path().join("jwks"));
        write_file(&keys, &format!(r#"{{"keys":[{{"kty":"oct","k":"{}"}}]}}"#, text(&SIGNING_KEY)));
        let jwt = &mut config.auth.jwt;
        (jwt.keys_file, jwt.issuer, jwt.audience) = (keys, "idp".into(), "db".into());
        config.snapshots.bytes_per_second = 65_536;
        let running = Server::start(config, clock.clone()).await.unwrap();
        let server = TestServer { channel: connect(running.grpc_addr()), running, directory };
        let admin = client(&server, Client::builder().key(token("root", "admin", u64::MAX))).await;
        fill(&admin, docs("docs")).await;
        let rig = Self { server, clock, admin };
        rig.grant("app", Right::Read, Some("year >= 0")).await;
        rig
    }

    async fn grant(&self, role: &str, right: Right, rule: Option<&str>) {
        let grant = Some(v1::Grant { rows: rule.map(Into::into), ..on(right, "docs") });
        self.admin.grant(v1::GrantRightRequest { role: role.into(), grant }).await.unwrap();
    }

    async fn revoke(&self, role: &str, right: Right) {
        let (role, right, scope) = (role.into(), right.into(), "docs".into());
        self.admin.revoke(v1::RevokeRightRequest { role, right, scope }).await.unwrap();
    }

    async fn key(&self, name: &str, lifetime_s: u64) -> ClientBuilder {
        let request = v1::CreateKeyRequest { lifetime_s, ..new_key(name, "app") };
        Client::builder().key(self.admin.create_key(request).await.unwrap())
    }

    fn token(&self, subject: &str, role: &str, lifetime_s: u64) -> String {
        token(subject, role, self.clock.unix_micros() / 1_000_000 + lifetime_s)
    }

    async fn export(&self, builder: ClientBuilder) -> Export {
        client(&self.server, builder).await.collection("docs").export().await.unwrap()
    }
}

fn text(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn token(subject: &str, role: &str, expires_s: u64) -> String {
    let payload = serde_json::json!({ "iss": "idp", "aud": "db", "exp": expires_s, "sub": subject, "roles": role });
    let signed =
        format!("{}.{}", text(br#"{"alg":"HS256"}"#), text(payload.to_string().as_bytes()));
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &SIGNING_KEY), signed.as_bytes());
    format!("{signed}.{}", text(signature.as_ref()))
}

fn signed<T>(message: T, token: &str) -> tonic::Request<T> {
    let mut request = tonic::Request::new(message);
    request.metadata_mut().insert("authorization", format!("Bearer {token}").parse().unwrap());
    request
}

async fn fill(admin: &Client, spec: wire::CollectionSpec) {
    let spec = v1::CollectionSpec::decode(&*spec.encode_to_vec()).unwrap();
    admin.create(spec.into()).await.unwrap();
    let word = "x".repeat(60_000);
    for first in (0..ROWS).step_by(100) {
        let ids: Vec<_> = (first..first + 100).collect();
        let rows = Rows::new(ids.clone()).vectors("v", &[0.0; 400]).column("year", ids);
        admin
            .collection("docs")
            .insert(rows.column("word", vec![word.as_str(); 100]))
            .await
            .unwrap();
    }
}

async fn drain(mut export: Export) -> vicinal_client::Result<()> {
    while export.next_page().await?.is_some() {}
    Ok(())
}

async fn until(mut is_so: impl AsyncFnMut() -> bool) {
    let wait = async {
        while !is_so().await {
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    };
    tokio::time::timeout(PATIENCE, wait).await.expect("it comes about");
}

#[tokio::test]
async fn an_export_ends_with_its_credentials() {
    let it = Rig::start().await;
    let (roles, password) = (vec!["app".into()], Some("long password".into()));
    let ada = v1::CreateUserRequest { name: "ada".into(), roles, password, ..Default::default() };
    it.admin.create_user(ada).await.unwrap();
    let mut exports = Vec::new();
    for (builder, expected) in [
        (it.key("dropped", 0).await, "dropped"),
        (it.key("expires", 100).await, "key has expired"),
        (it.key("rotated", 0).await, "was rotated"),
        (Client::builder().key(it.token("bob", "app", 100)), "token has expired"),
        (Client::builder().password("ada", "long password"), "no longer valid"),
    ] {
        exports.push((it.export(builder).await, expected));
    }
    let untouched = it.export(it.key("stays", 0).await).await;
    it.admin.drop_key("dropped").await.unwrap();
    it.admin.drop_user("ada").await.unwrap();
    let rotation = v1::RotateKeyRequest { name: "rotated".into(), overlap_s: 100 };
    it.admin.rotate_key(rotation).await.unwrap();
    it.clock.advance(Duration::from_secs(200));
    for (export, expected) in exports {
        fails(drain(export).await, Code::Unauthenticated, expected);
    }
    drain(untouched).await.unwrap();
    it.admin.drop_key("stays").await.unwrap();
    let lines = audit::lines(&it.server.directory.path().join("data/audit")).join("\n");
    let line = "key:dropped Rows.Export UNAUTHENTICATED default/docs ended while it ran";
    assert!(lines.contains(line), "{lines}");
}

#[tokio::test]
async fn an_export_ends_with_its_grant_or_rule_and_with_no_other() {
    let it = Rig::start().await;
    let key = it.key("k", 0).await;
    let export = it.export(key.clone()).await;
    it.grant("app", Right::Read, Some("year>=0")).await;
    it.grant("other", Right::Read, None).await;
    it.revoke("other", Right::Read).await;
    drain(export).await.unwrap();
    let export = it.export(key.clone()).await;
    it.grant("app", Right::Read, Some("year != 5")).await;
    fails(drain(export).await, Code::PermissionDenied, "row rule of key:k");
    let export = it.export(key).await;
    it.revoke("app", Right::Read).await;
    fails(drain(export).await, Code::PermissionDenied, "lacks the right `read`");
}

#[tokio::test]
async fn exports_that_nobody_reads_give_up_their_places_with_their_key() {
    let it = Rig::start().await;
    let (key, mut unread) = (it.key("leaked", 0).await, Vec::new());
    for _ in 0..limits::EXPORTS_MAX {
        unread.push(it.export(key.clone()).await);
    }
    // Another caller has a share of its own, which is half of the rest.
    let other = it.key("other", 0).await;
    for _ in 0..limits::EXPORTS_MAX / 2 {
        unread.push(it.export(other.clone()).await);
    }
    let docs = client(&it.server, other).await.collection("docs");
    fails(docs.export().await, Code::ResourceExhausted, "exports are running");
    it.admin.drop_key("leaked").await.unwrap();
    until(async || docs.export().await.is_ok()).await;
}

#[tokio::test]
async fn a_client_that_renews_its_token_goes_on() {
    let it = Rig::start().await;
    // The token, and how often it was fetched.
    let issued = Arc::new(Mutex::new((Ok(it.token("bob", "app", 100)), 0)));
    let shared = Arc::clone(&issued);
    let builder = Client::builder().key_from(move || {
        let mut issued = shared.lock();
        issued.1 += 1;
        std::future::ready::<Result<String, &str>>(issued.0.clone())
    });
    let docs = client(&it.server, builder).await.collection("docs");
    it.clock.advance(Duration::from_secs(200));
    fails(docs.count().await, Code::Unauthenticated, "has expired");
    *issued.lock() = (Ok(it.token("bob", "app", 100)), 0);
    let (first, second) = tokio::join!(docs.count(), docs.count());
    assert_eq!((first.unwrap(), second.unwrap(), issued.lock().1), (700, 700, 1));

    let export = docs.export().await.unwrap();
    *issued.lock() = (Ok(it.token("bob", "app", 1_000)), 0);
    // The second look for a new token comes after the renewal.
    until(async || issued.lock().1 >= 2).await;
    it.clock.advance(Duration::from_secs(200));
    drain(export).await.unwrap();

    issued.lock().0 = Err("the issuer is down");
    docs.count().await.expect("the token in use is still good");
    it.clock.advance(Duration::from_secs(1_000));
    fails(docs.count().await, Code::Unauthenticated, "the issuer is down");
}

#[tokio::test]
async fn only_its_own_caller_with_the_same_rows_renews_an_export() {
    let it = Rig::start().await;
    let message = wire::ExportRequest { collection: "docs".into(), ..Default::default() };
    let request = signed(message, &it.token("bob", "app", 100));
    // On a connection of its own, whose window it fills.
    let mut rows = wire::rows_client::RowsClient::new(connect(it.server.running.grpc_addr()));
    let export = rows.export(request).await.unwrap();
    let request_id = export.metadata().get("x-request-id").unwrap().to_str().unwrap();
    let renew = async |subject, role| {
        let message = wire::RenewExportRequest { request_id: request_id.into() };
        let request = signed(message, &it.token(subject, role, 1_000));
        AccessClient::new(it.server.channel.clone()).renew_export(request).await
    };
    refused(renew("eve", "app").await, Code::NotFound, "no running export");
    refused(renew("bob", "none").await, Code::PermissionDenied, "lacks the right");
    renew("bob", "app").await.unwrap();
}

#[tokio::test]
async fn a_snapshot_job_outlives_its_token_but_not_its_grant() {
    let it = Rig::start().await;
    it.grant("keeper", Right::Manage, None).await;
    let keeper = client(&it.server, Client::builder().key(it.token("bob", "keeper", 100))).await;
    let (progress, mut steps) = tokio::sync::mpsc::unbounded_channel();
    let request =
        v1::CreateSnapshotRequest { collections: vec!["docs".into()], ..Default::default() };
    let job = keeper.create_snapshot(request, |_| progress.send(()).unwrap());
    let withdraw = async {
        steps.recv().await;
        it.clock.advance(Duration::from_secs(200));
        it.revoke("keeper", Right::Manage).await;
    };
    let both = tokio::time::timeout(PATIENCE, async { tokio::join!(job, withdraw).0 });
    fails(both.await.unwrap(), Code::PermissionDenied, "lacks the right `manage`");
    assert!(it.admin.list_snapshots("").await.unwrap().is_empty());
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn an_export_from_several_nodes_ends_with_its_key() {
    let cluster = TestCluster::start(2).await;
    let open = client(cluster.node(0), Client::builder()).await;
    fill(&open, wire::CollectionSpec { shards: 2, replicas: 1, ..docs("docs") }).await;
    let root = open.create_key(new_key("root", "admin")).await.unwrap();
    let admin = client(cluster.node(0), Client::builder().key(root)).await;
    let key = admin.create_key(new_key("k", "reader")).await.unwrap();
    let docs = client(cluster.node(1), Client::builder().key(key)).await.collection("docs");
    drain(docs.export().await.unwrap()).await.unwrap();
    let export = docs.export().await.unwrap();
    admin.drop_key("k").await.unwrap();
    until(async || docs.count().await.is_err()).await;
    fails(drain(export).await, Code::Unauthenticated, "");
}

#[tokio::test]
async fn a_feed_has_the_rows_of_its_rule_and_ends_with_its_key() {
    use crate::feed::{after, ids_of};
    let it = Rig::start().await;
    let key = it.admin.create_key(new_key("reader", "app")).await.unwrap();
    let ask = async |cursor: &[u8], wait_ms| {
        let request = signed(wire::ChangesRequest { wait_ms, ..after(cursor) }, &key);
        let mut history = wire::history_client::HistoryClient::new(it.server.channel.clone());
        history.changes(request).await.map(tonic::Response::into_inner)
    };
    let write = async |ids: [i64; 2], years: [i64; 2]| {
        let rows = Rows::new(ids.to_vec()).vectors("v", &[0.0; 8]).column("year", years.to_vec());
        it.admin.collection("docs").upsert(rows).await.unwrap();
    };
    let start = ask(&[], 0).await.unwrap().cursor;
    // Row 1 leaves the rule, 801 enters it, and 800 never passes.
    write([800, 801], [-1, -1]).await;
    write([1, 801], [-1, 1]).await;
    write([1, 800], [-2, -2]).await;
    let page = ask(&start, 0).await.unwrap();
    assert_eq!(ids_of(&page), [[801], [1]]);
    let mut wait = Box::pin(ask(&page.cursor, 60_000));
    assert!(tokio::time::timeout(Duration::from_millis(200), &mut wait).await.is_err());
    it.admin.drop_key("reader").await.unwrap();
    write([2, 3], [1, 1]).await;
    refused(wait.await, tonic::Code::Unauthenticated, "dropped");
}
