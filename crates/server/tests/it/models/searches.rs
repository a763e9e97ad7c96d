//! Searches by texts.

use super::*;
use crate::cluster::TestCluster;
use crate::json::ids;

fn texts(count: usize) -> impl Iterator<Item = String> {
    (0..count).map(|at| format!("text {at}"))
}

#[tokio::test]
async fn a_text_finds_what_its_vector_finds_and_is_embedded_once() {
    let Rig { web, mock, server } = Rig::start().await;
    web.ok("docs/insert", rows(0, texts(40))).await;
    mock.take();
    let by_vector = web.ok("docs/search", json!({ "vector": vector("text 7") })).await;
    assert_eq!(ids(&by_vector["hits"])[0], "7");
    let explained = async || {
        let search =
            json!({ "collection": "docs", "k": 1, "query": { "nearest": { "text": "text 7" } } });
        web.call("Search/Explain", json!({ "search": search })).await.ok()["models"][0].take()
    };
    let (first, second) = (explained().await, explained().await);
    assert_eq!(
        (&first["model"], &first["column"], &first["texts"]),
        (&json!("mini"), &json!("v"), &json!(1))
    );
    assert!(first["cached"] != 1 && second["cached"] == 1 && first["us"].as_f64() > Some(0.0));
    assert_eq!(
        web.ok("docs/search", json!({ "about": "text 7" })).await["hits"],
        by_vector["hits"]
    );
    let batch = json!({ "abouts": ["text 9", "text 7", "text 3", "text 9"], "k": 1 });
    let results = web.ok("docs/search_batch", batch).await["results"].take();
    let firsts = results.as_array().unwrap().iter().map(|of| ids(&of["hits"])[0]);
    assert_eq!(Vec::from_iter(firsts), ["9", "7", "3", "9"]);
    let tree = json!({ "fuse": "rrf", "inputs": [{ "about": "text 3" }, { "about": "text 3" }] });
    assert_eq!(ids(&web.ok("docs/search", json!({ "query": tree })).await["hits"])[0], "3");
    assert_eq!(mock.texts(), ["text 3", "text 7", "text 9"]);

    for (text, expected) in
        [(" ".to_owned(), "is blank"), ("a".repeat(65_537), "the limit is 65536")]
    {
        web.ask("docs/search", json!({ "about": text })).await.fails(400, expected);
    }
    let metrics = server.http("/metrics").await.1;
    for name in ["calls_total{", "cache_hits_total{", "tokens_total{", "call_seconds_count{"] {
        assert!(metrics.contains(&format!("vicinal_model_{name}model=\"mini\"")), "{name}");
    }
    assert!(metrics.contains("rpc=\"Rows.Insert\",phase=\"model\""));
}

#[tokio::test]
async fn pages_keep_the_vector_of_the_first() {
    let Rig { web, mock, server: _server } = Rig::start_with(|model| model.cache_bytes = 0).await;
    web.ok("docs/insert", rows(0, texts(9))).await;
    let all = web.ok("docs/search", json!({ "about": "a", "k": 9 })).await;
    mock.take();
    let (mut cursor, mut found) = (json!(""), Vec::new());
    while cursor.is_string() && found.len() < 9 {
        let mut page =
            web.ok("docs/search", json!({ "about": "a", "k": 3, "cursor": cursor })).await;
        found.extend(ids(&page["hits"]).into_iter().map(str::to_owned));
        cursor = page["next"].take();
        if found.len() == 3 {
            let other = json!({ "about": "b", "k": 3, "cursor": cursor });
            web.ask("docs/search", other).await.fails(400, "not of a search for this text");
        }
    }
    assert_eq!(found, ids(&all["hits"]));
    assert_eq!(mock.texts(), ["a"]);
}

#[tokio::test]
async fn an_alias_that_moves_to_another_model_is_not_searched_by_the_old_one() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    let mut declared = declaration();
    declared["vectors"][0]["embed"]["query_prefix"] = json!("new ");
    web.declare("later", declared).await;
    web.ok("later/insert", rows(0, ["a", "new a"])).await;
    let point = |to| web.call("Collections/SetAlias", json!({ "alias": "now", "collection": to }));
    point("docs").await.ok();
    let asking = web.clone();
    let search = async move { asking.ask("now/search", json!({ "about": "a" })).await };
    let search = held(&mock, search).await;
    point("later").await.ok();
    mock.release();
    assert_eq!(ids(&search.await.unwrap().ok()["hits"]), ["1", "0"]);
}

#[tokio::test]
async fn in_a_cluster_only_the_node_that_is_asked_calls_the_model() {
    let mock = Mock::start();
    let (model, started) = (settings(&mock), std::sync::atomic::AtomicUsize::new(0));
    let cluster = TestCluster::start_with(3, move |config| {
        let node = started.fetch_add(1, std::sync::atomic::Ordering::Relaxed);
        let own_name = if node == 2 { "Maxi" } else { "Mini" }.to_owned();
        config.models = [("mini".into(), ModelConfig { model: own_name, ..model.clone() })].into();
    })
    .await;
    let [first, second, odd] = [0, 1, 2].map(|at| cluster.node(at).web());
    for (name, replicas) in [("docs", 1), ("copied", 3)] {
        let mut declared = declaration();
        (declared["shards"], declared["replicas"]) = (json!(3), json!(replicas));
        first.declare(name, declared).await;
        second.ok(&format!("{name}/insert"), rows(0, texts(30))).await;
        let hits = first.ok(&format!("{name}/search"), json!({ "about": "text 7" })).await;
        assert_eq!((ids(&hits["hits"])[0], mock.texts().len()), ("7", 31));
        assert_eq!(odd.check_vectors(name, "v").await, 30);
        super::filling::check_race([&first, &second], name, &mock).await;
        mock.take();
    }
    let other = "is \"Maxi\" in this server's configuration";
    odd.ask("docs/insert", rows(50, ["a"])).await.fails(400, other);
    odd.ask("docs/search", json!({ "about": "a" })).await.fails(400, other);
    odd.ok("docs/search", json!({ "vector": [1, 1, 1, 1] })).await;
    assert_eq!(mock.count(), 0);
    mock.reply(|_| Reply::Nothing);
    first.ask("copied/upsert", rows(0, ["a", "b", "c"])).await.fails(503, "model `mini`");
    assert_eq!(odd.all("copied").await[0]["body"], "changed");
}

#[tokio::test]
async fn issue_97_a_page_before_anything_is_typed_calls_no_model() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    web.ok("docs/insert", rows(0, texts(12))).await;
    let texts = json!([{ "name": "words", "columns": ["body"] }]);
    let mut declaration = declaration();
    declaration["texts"] = texts;
    web.declare("docs", declaration).await;
    mock.take();
    let page = json!({ "total": true, "k": 0, "filter": " ", "parameters": { "unused": 1 } });
    for sought in
        [json!({}), json!({ "about": "" }), json!({ "about": " ", "text": "", "radius": 0.5 })]
    {
        let mut body = page.clone();
        body.as_object_mut().unwrap().extend(sought.as_object().unwrap().clone());
        let found = web.ok("docs/search", body).await;
        assert_eq!((&found["total"], &found["hits"]), (&json!(12), &json!([])), "{sought}");
    }
    for (sought, total) in [
        (json!({ "text": "", "formula": "score + 1" }), 12),
        (json!({ "text": "", "diverse": true }), 12),
        (json!({ "text": "7", "about": "" }), 1),
    ] {
        let mut body = sought.clone();
        body["total"] = json!(true);
        assert_eq!(web.ok("docs/search", body).await["total"], total, "{sought}");
    }
    assert_eq!(mock.texts(), [""; 0]);
    web.ask("docs/delete", json!({ "filter": "" })).await.fails(400, "filter");
}
