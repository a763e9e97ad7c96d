//! Callers whose reads go on to other nodes.

use super::tls::Authority;
use super::{client, fails, new_key, on};
use crate::cluster::TestCluster;
use crate::serving::{docs, refused};
use base64::Engine as _;
use base64::engine::general_purpose::{STANDARD_NO_PAD, URL_SAFE_NO_PAD};
use ring::hmac;
use std::sync::{Arc, OnceLock};
use vicinal_api::v1 as wire;
use vicinal_client::proto::{self as v1, Right};
use vicinal_client::{Client, Code};
use vicinal_config::ClientCertificates;

const SIGNING_KEY: [u8; 32] = [1; 32];

/// Two nodes with a shard of `docs` each, and a third that also takes tokens and certificates.
async fn cluster() -> (TestCluster, Arc<OnceLock<Authority>>) {
    let authority = Arc::new(OnceLock::<Authority>::new());
    let for_third = Arc::clone(&authority);
    let mut cluster = TestCluster::start_with(2, move |config| {
        let Some(authority) = for_third.get() else { return };
        authority.configure(config, ClientCertificates::Optional);
        let keys = format!(r#"{{"keys":[{{"kty":"oct","k":"{}"}}]}}"#, text(&SIGNING_KEY));
        let jwt = &mut config.auth.jwt;
        (jwt.keys_file, jwt.issuer, jwt.audience) =
            (authority.put("jwks", &keys), "idp".into(), "db".into());
        jwt.claims.insert("below".into(), "below".into());
    })
    .await;
    let spec = Some(wire::CollectionSpec { shards: 2, replicas: 1, ..docs("docs") });
    let request = wire::CreateCollectionRequest { spec, ..Default::default() };
    cluster.node(0).collections().create_collection(request).await.unwrap();
    cluster.node(0).insert(0..60).await;
    authority.get_or_init(|| Authority::new("ours"));
    cluster.add().await;
    (cluster, authority)
}

fn text(bytes: &[u8]) -> String {
    URL_SAFE_NO_PAD.encode(bytes)
}

fn token(payload: &str) -> String {
    let signed = format!("{}.{}", text(br#"{"alg":"HS256"}"#), text(payload.as_bytes()));
    let signature = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &SIGNING_KEY), signed.as_bytes());
    format!("{signed}.{}", text(signature.as_ref()))
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn every_kind_of_caller_keeps_its_row_rule_on_other_nodes() {
    let (cluster, authority) = cluster().await;
    let (authority, entry) = (authority.get().unwrap(), cluster.node(2));
    let open = client(cluster.node(0), Client::builder()).await;
    let root = open.create_key(new_key("root", "admin")).await.unwrap();
    let admin = client(cluster.node(1), Client::builder().key(root)).await;
    for (role, rule) in [("fixed", "id < 20"), ("claimed", "id < {claim_below}")] {
        let grant = Some(v1::Grant { rows: Some(rule.into()), ..on(Right::Read, "docs") });
        admin.grant(v1::GrantRightRequest { role: role.into(), grant }).await.unwrap();
    }
    let key = admin.create_key(new_key("k", "fixed")).await.unwrap();
    let user = v1::CreateUserRequest {
        name: "ada".into(),
        roles: vec!["fixed".into()],
        password: Some("long password".into()),
        certificate_names: vec!["ada.test".into()],
        ..Default::default()
    };
    admin.create_user(user).await.unwrap();
    let token = token(r#"{"iss":"idp","aud":"db","exp":99999999999,"roles":"claimed","below":20}"#);
    for builder in [
        authority.trusting().key(key.clone()),
        authority.trusting().password("ada", "long password"),
        authority.showing(authority, "ada.test"),
        authority.trusting().key(token),
    ] {
        let caller = client(entry, builder).await;
        assert_eq!(caller.collection("docs").count().await.unwrap(), 20);
        assert_eq!(caller.list().await.unwrap()[0].rows, 20);
        let described = caller.collection("docs").describe().await.unwrap();
        assert_eq!((described.rows, described.segments.len(), described.shards.len()), (20, 0, 0));
    }
    admin.drop_key("k").await.unwrap();
    let dropped = client(entry, authority.trusting().key(key)).await;
    fails(dropped.collection("docs").count().await, Code::Unauthenticated, "dropped");

    let described = admin.collection("docs").describe().await.unwrap();
    let errand = serde_json::json!({
        "caller": {"user": "ada"}, "database": "", "name": "docs", "schema_version": 1,
        "collection": described.collection_id, "shards": [], "is_part": false,
        "wait": {"secs": 1, "nanos": 0}, "is_lenient": false,
    });
    let mut request =
        tonic::Request::new(wire::CountRequest { collection: "docs".into(), ..Default::default() });
    let header = STANDARD_NO_PAD.encode(errand.to_string()).try_into().unwrap();
    request.metadata_mut().insert("vicinal-errand", header);
    let on_public_port = cluster.node(0).rows().count(request).await;
    refused(on_public_port, Code::Unauthenticated, "needs credentials");
}

/// Repeats a call on a task of its own while it is unavailable, and gives its code.
macro_rules! settled {
    ($client:ident, $call:expr) => {{
        let $client = $client.clone();
        tokio::spawn(async move {
            loop {
                match $call.await.map_or_else(|error| error.code(), |_| Code::Ok) {
                    Code::Unavailable => tokio::task::yield_now().await,
                    code => return (stringify!($call), code),
                }
            }
        })
    }};
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_node_that_was_away_changes_nothing_by_its_old_rights() {
    let mut cluster = TestCluster::start(3).await;
    cluster.node(0).create("docs").await;
    cluster.node(0).insert(0..60).await;
    let open = client(cluster.node(0), Client::builder()).await;
    let root = open.create_key(new_key("root", "admin")).await.unwrap();
    let admin = client(cluster.node(0), Client::builder().key(&root)).await;
    let grant = |role: &str, rows: Option<&str>| {
        let grant = Some(v1::Grant { rows: rows.map(Into::into), ..on(Right::Write, "docs") });
        admin.grant(v1::GrantRightRequest { role: role.into(), grant })
    };
    grant("narrowed", None).await.unwrap();
    grant("ruled", None).await.unwrap();
    let mut keys = Vec::new();
    for (name, role) in [("dropped", "admin"), ("narrowed", "narrowed"), ("ruled", "ruled")] {
        keys.push(admin.create_key(new_key(name, role)).await.unwrap());
    }
    cluster.stop(2).await;
    admin.drop_key("dropped").await.unwrap();
    let (role, scope) = ("narrowed".into(), "docs".into());
    admin.revoke(v1::RevokeRightRequest { role, right: Right::Write.into(), scope }).await.unwrap();
    grant("ruled", Some("id < 20")).await.unwrap();
    // Without a majority the node starts with the rights that it had.
    cluster.stop(0).await;
    cluster.stop(1).await;
    cluster.restart(2).await;
    let signed = |key: &String| client(cluster.node(2), Client::builder().key(key));
    let (dropped, narrowed) = (signed(&keys[0]).await, signed(&keys[1]).await);
    let (ruled, admin) = (signed(&keys[2]).await, signed(&root).await);
    let snapshot = v1::CreateSnapshotRequest::default;
    let unknown = [
        settled!(dropped, dropped.collection("docs").delete(vec![50])),
        settled!(dropped, dropped.collection("docs").drop_column("year")),
        settled!(dropped, dropped.create_snapshot(snapshot(), |_| ())),
        settled!(dropped, dropped.create_key(new_key("heir", "admin"))),
        settled!(dropped, dropped.invite()),
        settled!(dropped, dropped.undrain(1)),
    ];
    let denied = settled!(narrowed, narrowed.collection("docs").delete(vec![51]));
    let allowed = settled!(ruled, ruled.collection("docs").delete_where("id < 40"));
    cluster.restart(0).await;
    cluster.restart(1).await;
    let mut wrong = Vec::new();
    let expected = unknown.into_iter().map(|call| (call, Code::Unauthenticated));
    for (call, code) in expected.chain([(denied, Code::PermissionDenied), (allowed, Code::Ok)]) {
        wrong.extend(Some(call.await.unwrap()).filter(|(_, got)| *got != code));
    }
    settled!(admin, admin.collection("docs").count()).await.unwrap();
    assert_eq!((wrong, admin.collection("docs").count().await.unwrap()), (vec![], 40));
}
