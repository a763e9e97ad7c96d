//! Keys, passwords and tokens over the wire, and the limits of keys.

use super::{Guarded, client, fails, new_key, write_file};
use crate::serving::TestServer;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use ring::hmac;
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::proto as v1;
use vicinal_client::{Client, Code};
use vicinal_types::{SystemClock, TestClock};

#[tokio::test]
async fn the_first_key_closes_the_server_and_the_last_admin_stays() {
    let server = TestServer::start().await;
    let anybody = client(&server, Client::builder()).await;
    fails(anybody.create_key(new_key("a", "reader")).await, Code::InvalidArgument, "role `admin`");
    let key = anybody.create_key(new_key("a", "admin")).await.unwrap();
    fails(anybody.list().await, Code::Unauthenticated, "VICINAL_KEY");
    let admin = client(&server, Client::builder().key(key)).await;
    fails(admin.drop_key("a").await, Code::InvalidArgument, "without an admin");
    admin.create_key(new_key("b", "admin")).await.unwrap();
    admin.drop_key("a").await.unwrap();
    fails(admin.list().await, Code::Unauthenticated, "dropped");
}

#[tokio::test]
async fn rates_of_a_key_are_named_and_leave_other_keys_alone() {
    let clock = Arc::new(TestClock::default());
    let it = Guarded::start(clock.clone(), |_| {}).await;
    for (name, limits) in [
        ("requests_per_s", v1::KeyLimits { requests_per_s: Some(1.0), ..Default::default() }),
        ("bytes_per_s", v1::KeyLimits { bytes_per_s: Some(1.0), ..Default::default() }),
    ] {
        let request = v1::CreateKeyRequest {
            limits: Some(limits),
            lifetime_s: 100,
            ..new_key(name, "reader")
        };
        let docs =
            it.with_key(&it.admin.create_key(request).await.unwrap()).await.collection("docs");
        for _ in 0..2 {
            docs.count().await.unwrap();
            let expected = format!("key `{name}` has used up its quota {name} 1; come again in");
            fails(docs.count().await, Code::ResourceExhausted, &expected);
            it.admin.collection("docs").count().await.unwrap();
            clock.advance(Duration::from_secs(50));
        }
        fails(docs.count().await, Code::Unauthenticated, "expired");
    }
}

#[tokio::test]
async fn a_cpu_share_holds_until_it_is_removed() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    let share = |share| Some(v1::KeyLimits { cpu_share: Some(share), ..Default::default() });
    let request = v1::CreateKeyRequest { limits: share(1e-12), ..new_key("k", "reader") };
    let docs = it.with_key(&it.admin.create_key(request).await.unwrap()).await.collection("docs");
    docs.search(&[0.0; 4]).send().await.unwrap();
    fails(docs.search(&[0.0; 4]).send().await, Code::ResourceExhausted, "quota cpu_share");
    fails(docs.count().await, Code::ResourceExhausted, "key `k`");
    it.admin.collection("docs").search(&[0.0; 4]).send().await.unwrap();
    let request =
        v1::UpdateKeyRequest { name: "k".into(), limits: share(0.0), ..Default::default() };
    it.admin.update_key(request).await.unwrap();
    docs.search(&[0.0; 4]).send().await.unwrap();
}

#[tokio::test]
async fn two_hundred_wrong_passwords_cost_a_dozen_hashes_and_stop_no_signed_in_user() {
    let clock = Arc::new(TestClock::default());
    let it = Guarded::start(clock.clone(), |_| {}).await;
    let (roles, password) = (vec!["reader".into()], Some("pass: wörd".into()));
    let request =
        v1::CreateUserRequest { name: "ada".into(), roles, password, ..Default::default() };
    it.admin.create_user(request).await.unwrap();
    let sign_in = |password| client(&it.server, Client::builder().password("ada", password));
    let (ada, wrong) = (sign_in("pass: wörd").await, sign_in("other password").await);
    assert_eq!(ada.who_am_i().await.unwrap().caller, "user:ada");
    let attempts = vec![wrong; 200]
        .into_iter()
        .map(|wrong| async move { wrong.list().await.unwrap_err().code() });
    let codes = attempts.collect::<tokio::task::JoinSet<_>>().join_all().await;
    let count = |wanted| codes.iter().filter(|code| **code == wanted).count();
    assert!(
        [(10, 190), (11, 189)]
            .contains(&(count(Code::Unauthenticated), count(Code::ResourceExhausted))),
        "{codes:?}"
    );
    ada.change_password("other password").await.unwrap();
    clock.advance(Duration::from_secs(100));
    fails(ada.list().await, Code::Unauthenticated, "password is wrong");
    sign_in("other password").await.list().await.unwrap();
}

#[tokio::test]
async fn tokens_follow_their_key_file() {
    let folder = tempfile::tempdir().unwrap();
    let (path, text) =
        (folder.path().join("jwks.json"), |bytes: &[u8]| URL_SAFE_NO_PAD.encode(bytes));
    let publish = |byte| {
        write_file(&path, &format!(r#"{{"keys":[{{"kty":"oct","k":"{}"}}]}}"#, text(&[byte; 32])))
    };
    publish(1);
    let server = TestServer::start_with(|config| {
        let jwt = &mut config.auth.jwt;
        (jwt.keys_file, jwt.issuer, jwt.audience) = (path.clone(), "idp".into(), "db".into());
        jwt.claims.insert("owner".into(), "sub".into());
    })
    .await;
    let payload = br#"{"iss":"idp","aud":"db","exp":99999999999,"sub":"ada","roles":"reader x"}"#;
    let signed = format!("{}.{}", text(br#"{"alg":"HS256"}"#), text(payload));
    let holder = |byte| {
        let signature =
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &[byte; 32]), signed.as_bytes());
        client(&server, Client::builder().key(format!("{signed}.{}", text(signature.as_ref()))))
    };
    let (old, new) = (holder(1).await, holder(2).await);
    fails(client(&server, Client::builder()).await.list().await, Code::Unauthenticated, "needs");
    let me = old.who_am_i().await.unwrap();
    assert_eq!((me.caller.as_str(), me.roles.len(), me.claims.len()), ("token:ada", 1, 1));
    fails(old.keys().await, Code::PermissionDenied, "`admin`");
    write_file(&path, "{");
    server.running.reload().await;
    old.list().await.expect("the old keys stay");
    publish(2);
    server.running.reload().await;
    fails(old.list().await, Code::Unauthenticated, "not signed");
    new.list().await.unwrap();
}
