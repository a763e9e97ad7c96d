//! Models as providers run them: swapped, limited, paid by the text, and down.

use super::*;
use mock::FIXED_TEXT;
use std::sync::Arc;
use std::time::Duration;
use vicinal_client::{Client, Rows};
use vicinal_server::Server;
use vicinal_types::{Clock as _, TestClock};

#[tokio::test]
async fn another_model_at_the_same_address_is_refused() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    web.ok("docs/insert", rows(0, ["a"])).await;
    mock.reply(|_| Reply::Nothing);
    web.ask("docs/insert", rows(1, ["b"])).await.fails(503, "is not reached");
    mock.restart();
    mock.reply(|seen| Reply::raw("200 OK", seen.answer(|_| json!([1, -9, 2, -7]))));
    let other = "is not the one that made the vectors of this column";
    web.ask("docs/insert", rows(1, ["b"])).await.fails(503, other);
    web.ask("docs/search", json!({ "about": "c" })).await.fails(503, other);
    mock.restart();
    mock.reply(|_| Reply::Right);
    web.ok("docs/insert", rows(1, ["b"])).await;
    assert_eq!(web.check_vectors("docs", "v").await, 2);
}

#[tokio::test]
async fn an_unchanged_text_keeps_its_vector() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    web.ok("docs/insert", rows(0, ["a", "b"])).await;
    mock.take();
    web.ok("docs/upsert", rows(0, ["a", "c", "d"])).await;
    web.ok("docs/update", rows(0, ["a", "c", "e"])).await;
    web.ok("docs/insert", rows(0, ["has", "its", "row"])).await;
    assert_eq!(mock.texts(), ["c", "d", "e"]);
    assert_eq!(web.check_vectors("docs", "v").await, 3);
}

#[tokio::test]
async fn the_words_answer_while_the_model_is_down() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    let mut declared = declaration();
    declared["texts"] = json!([{ "name": "text", "columns": ["body"] }]);
    web.declare("both", declared).await;
    web.ok("both/insert", rows(0, ["red lamp", "oak desk"])).await;
    mock.reply(|_| Reply::Nothing);
    let asked = |partial_ok| json!({ "about": "desk", "text": "desk", "partial_ok": partial_ok });
    web.ask("both/search", asked(false)).await.fails(503, "is not reached");
    let found = web.ok("both/search", asked(true)).await;
    assert_eq!(crate::json::ids(&found["hits"]), ["1"]);
    assert!(found["missing_rows"].to_string().contains("model `mini`"), "{found}");
}

#[tokio::test]
async fn waiting_searches_share_a_call() {
    let Rig { web, mock, server: _server } =
        Rig::start_with(|model| model.max_query_calls = 1).await;
    web.ok("docs/insert", rows(0, ["a"])).await;
    let search = |text: String| {
        let web = web.clone();
        async move { web.ask("docs/search", json!({ "about": text })).await }
    };
    let mut all = vec![held(&mock, search("first".into())).await];
    all.extend((0..20).map(|at| tokio::spawn(search(format!("text {at}")))));
    // Nothing shows that a search waits, so they get time. Two that share a call are enough.
    tokio::time::sleep(Duration::from_millis(300)).await;
    mock.release();
    for answer in all {
        answer.await.unwrap().ok();
    }
    let calls = mock.take();
    assert_eq!(calls.iter().map(|call| call.texts().len()).sum::<usize>(), 21);
    assert!(calls.len() < 21);
}

#[tokio::test]
async fn a_load_through_a_hundred_texts_a_minute_ends_and_pays_once() {
    let (mock, clock, directory) =
        (Mock::start(), Arc::new(TestClock::default()), tempfile::tempdir().unwrap());
    let mut config = crate::serving::config(&directory);
    config.models = [("mini".into(), ModelConfig { batch_texts: 32, ..settings(&mock) })].into();
    let running = Server::start(config, clock.clone()).await.unwrap();
    let (address, web) = (running.grpc_addr().to_string(), Web::of(running.http_addr()));
    web.declare("docs", declaration()).await;

    let (paid, began, time) =
        (Arc::new(std::sync::Mutex::new(Vec::new())), clock.now(), clock.clone());
    let (bill, mut window) = (Arc::clone(&paid), (0, 0));
    mock.reply(move |seen| {
        let (seconds, texts) = ((time.now() - began).as_secs(), seen.texts());
        let used = if window.0 == seconds / 60 { window.1 } else { 0 } + texts.len();
        if used > 100 {
            return Reply::raw(
                &format!("429 Too Many Requests\r\nretry-after: {}", 60 - seconds % 60),
                "",
            );
        }
        window = (seconds / 60, used);
        bill.lock().unwrap().extend(texts.into_iter().filter(|text| text != FIXED_TEXT));
        Reply::Right
    });
    let time = clock.clone();
    let client = Client::builder().wait_for_models(move |_, asked| {
        time.advance(asked);
        Duration::ZERO
    });
    let docs = client.connect(&address).await.unwrap().collection("docs");
    for start in (0..900).step_by(300) {
        let ids = Vec::from_iter(start..start + 300_i64);
        let texts = Vec::from_iter(ids.iter().map(|id| format!("text {id}")));
        docs.insert(Rows::new(ids).column("body", texts)).await.unwrap();
    }
    assert_eq!((web.check_vectors("docs", "v").await, paid.lock().unwrap().len()), (900, 900));
    let minutes = (clock.now() - began).as_secs() / 60;
    assert!((8..=12).contains(&minutes), "{minutes}");
}
