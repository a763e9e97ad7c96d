//! Who may use a model, where its key goes, and whom the server trusts.

use super::*;
use rustls::pki_types::PrivatePkcs8KeyDer;
use std::sync::Arc;
use tokio::net::{TcpListener, TcpStream};
use vicinal_storage::{FileDisk, replace_file};

#[tokio::test]
async fn a_model_is_only_for_its_collections_under_whatever_name_they_get() {
    let Rig { web, mock, server: _server } = Rig::start_with(|model| {
        model.scopes = ["docs", "shop/*"].map(|scope| scope.parse().unwrap()).into();
    })
    .await;
    let denied = "model `mini` is not for collection default/";
    web.try_to_declare("other", &declaration()).await.fails(403, denied);
    for (asked, count) in
        [(json!({}), 1), (json!({ "collection": "other" }), 0), (json!({ "database": "shop" }), 1)]
    {
        let listed = web.call("Collections/ListModels", asked).await;
        assert_eq!(listed.text().matches("\"Mini\"").count(), count);
        assert!(listed.status == 200 && !listed.text().contains("127.0.0.1"));
    }
    let mut whole = declaration();
    whole["vectors"][0]["embed"] = json!({
        "model": "mini", "from": "body", "own_name": "Mini", "query_prefix": "", "row_prefix": "",
    });
    web.declare("recorded", whole).await;
    let rename = json!({ "collection": "docs", "new_name": "renamed" });
    web.call("Collections/RenameCollection", rename).await.ok();
    web.call("Collections/SetAlias", json!({ "alias": "docs", "collection": "renamed" }))
        .await
        .ok();
    for name in ["recorded", "renamed", "docs"] {
        web.ask(&format!("{name}/insert"), rows(0, ["a"])).await.fails(403, denied);
        web.ask(&format!("{name}/search"), json!({ "about": "a" })).await.fails(403, denied);
        web.call("Rows/Embed", json!({ "collection": name })).await.fails(403, denied);
    }
    assert_eq!(mock.count(), 0);
}

#[tokio::test]
async fn rights_and_row_rules_come_before_the_model_and_tenants_share_no_cache() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    let row = |id, year| json!({ "id": id, "body": format!("text {id}"), "year": year });
    web.ok("docs/insert", json!({ "rows": [row(1, 1), row(2, 2)] })).await;
    web.ok("docs/update", json!({ "filter": "id > 0", "values": { "v": null } })).await;
    let new_key = async |by: &Web, name: &str| {
        let key = by.call("Access/CreateKey", json!({ "name": name, "roles": [name] })).await.ok();
        web.key(key["secret"].as_str().unwrap())
    };
    let admin = new_key(&web, "admin").await;
    let mut callers = Vec::new();
    for (name, right, year) in [("one", "RIGHT_WRITE", 1), ("two", "RIGHT_READ", 2)] {
        let grant = json!({ "right": right, "scope": "docs", "rows": format!("year = {year}") });
        admin.call("Access/GrantRight", json!({ "role": name, "grant": grant })).await.ok();
        callers.push(new_key(&admin, name).await);
    }
    let [writer, reader] = &callers[..] else { unreachable!() };
    mock.take();
    reader.ask("docs/insert", json!({ "rows": [row(3, 2)] })).await.fails(403, "write");
    writer.ask("docs/insert", json!({ "rows": [row(3, 2)] })).await.fails(403, "row rule");
    writer.ask("other/search", json!({ "about": "a" })).await.fails(403, "other");
    assert_eq!(mock.count(), 0);
    writer.call("Rows/Embed", json!({ "collection": "docs" })).await.ok();
    assert_eq!(mock.texts(), ["text 1"]);
    for (caller, hits, calls) in [(writer, 1, 1), (writer, 1, 0), (reader, 0, 1)] {
        let found = caller.ok("docs/search", json!({ "about": "secret" })).await;
        assert_eq!((found["hits"].as_array().unwrap().len(), mock.take().len()), (hits, calls));
    }
}

#[tokio::test]
async fn a_key_goes_into_its_header_alone_and_is_read_again_when_it_is_refused() {
    let folder = tempfile::tempdir().unwrap();
    let put =
        |key: &str| replace_file(&FileDisk, &folder.path().join("key"), key.as_bytes()).unwrap();
    put("sk-first-hush\n");
    let Rig { web, mock, server: _server } = Rig::start_with(|model| {
        (model.key_file, model.key_header) = (folder.path().join("key"), "api-key".into());
        model.attempts = 2;
    })
    .await;
    for status in ["200 OK", "400 Bad", "401 Who", "404 Where", "500 Oops\r\nretry-after: 0"] {
        mock.reply(move |seen| {
            Reply::raw(status, json!({ "data": seen.head, "error": { "message": seen.head } }))
        });
        let answer = web.ask("docs/insert", rows(0, ["a"])).await;
        assert!(
            answer.text().contains("model `mini`") && !answer.text().contains("hush"),
            "{}",
            answer.text()
        );
    }
    assert!(mock.take().iter().all(|seen| seen.head.contains("\r\napi-key: sk-first-hush\r\n")));
    mock.reply(|seen| match seen.head.contains("sk-second") {
        true => Reply::Right,
        false => Reply::raw("401 Unauthorized", ""),
    });
    put("sk-second");
    web.ok("docs/insert", rows(0, ["a"])).await;
}

#[tokio::test]
async fn an_endpoint_with_tls_must_have_a_certificate_of_the_authority() {
    let (folder, mock) = (tempfile::tempdir().unwrap(), Mock::start());
    let [own, other] =
        [(); 2].map(|()| rcgen::generate_simple_self_signed(["127.0.0.1".into()]).unwrap());
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let tls =
        rustls::ServerConfig::builder_with_provider(provider).with_safe_default_protocol_versions();
    let key = PrivatePkcs8KeyDer::from(own.signing_key.serialize_der()).into();
    let tls =
        tls.unwrap().with_no_client_auth().with_single_cert(vec![own.cert.der().clone()], key);
    let acceptor = tokio_rustls::TlsAcceptor::from(Arc::new(tls.unwrap()));
    let (listener, behind) = (TcpListener::bind("127.0.0.1:0").await.unwrap(), mock.address);
    let url = format!("https://{}/v1", listener.local_addr().unwrap());
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            if let Ok(mut stream) = acceptor.accept(stream).await {
                let mut plain = TcpStream::connect(behind).await.unwrap();
                drop(tokio::io::copy_bidirectional(&mut stream, &mut plain).await);
            }
        }
    });
    mock.settle();
    for (trusted, status, calls) in [(&other, 503, 0), (&own, 200, 1)] {
        let ca_file = folder.path().join("ca.pem");
        replace_file(&FileDisk, &ca_file, trusted.cert.pem().as_bytes()).unwrap();
        let rig =
            Rig::start_with(|model| (model.url, model.ca_file) = (url.clone(), ca_file)).await;
        let answer = rig.web.ask("docs/insert", rows(0, ["a"])).await;
        assert_eq!((answer.status, mock.count()), (status, calls), "{}", answer.text());
    }
}
