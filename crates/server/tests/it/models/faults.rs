//! A model that is slow, down, limits its rate or answers nonsense.

use super::*;
use std::time::Duration;
use tokio::time::Instant;

#[tokio::test]
async fn a_failure_in_any_call_writes_nothing() {
    let Rig { web, mock, server: _server } = Rig::start_with(|model| model.batch_texts = 2).await;
    let mut declared = declaration();
    declared["shards"] = json!(3);
    web.declare("docs3", declared).await;
    web.ok("docs3/insert", rows(0, ["a", "b"])).await;
    let (before, elsewhere) = (web.all("docs3").await, Mock::start());
    let one = |embedding: &str| {
        Reply::raw("200 OK", format!(r#"{{"data":[{{"embedding":{embedding}}}]}}"#))
    };
    let moved = format!("307 Temporary Redirect\r\nlocation: {}/embeddings", elsewhere.url());
    for (reply, status, expected) in [
        (Reply::Nothing, 503, "is not reached"),
        (Reply::raw("503 Service Unavailable", "loading"), 503, "503 Service Unavailable: loading"),
        (Reply::raw("404 Not Found", r#"{"error":"no such model"}"#), 503, "no such model"),
        (Reply::raw("429 Too Many Requests", ""), 429, "429 Too Many Requests"),
        (Reply::raw(&moved, ""), 503, "no redirect is followed"),
        (Reply::raw("200 OK", "<html>"), 503, "no JSON"),
        (Reply::raw("200 OK", r#"{"data":[]}"#), 503, "0 vectors for 1 texts"),
        (one("[1,2,3]"), 503, "3 dimensions for a column of 4"),
        (one("[1,2,3,null]"), 503, "neither finite numbers"),
        (one("\"AACAPwAAgD8AAIA/AADAfw==\""), 503, "NaN"),
        (one("[0,0,0,0]"), 503, "zeros"),
        (Reply::raw("200 OK", " ".repeat(100_000)), 503, "more than 66304 bytes"),
        (Reply::Endless, 503, "more than 66304 bytes"),
        (Reply::raw("413 Payload Too Large", "too long"), 400, "too long"),
        (Reply::raw("500 Error", "input is too large to process"), 400, "too large"),
    ] {
        mock.reply(move |seen| if seen.texts() == ["last"] { reply.clone() } else { Reply::Right });
        let texts = ["c", "d", "e", "f", "last"];
        for verb in ["docs3/insert", "docs3/upsert", "docs3/update"] {
            web.ask(verb, rows(0, texts)).await.fails(status, expected);
        }
        let refusal = web.ask("docs3/search", json!({ "about": "last" })).await;
        refusal.fails(status, expected);
        assert_eq!(refusal.text().contains("MODEL_FAILED"), status != 400, "{expected}");
        assert_eq!(web.all("docs3").await, before, "{expected}");
    }
    assert_eq!(elsewhere.count(), 0);
    mock.reply(|_| Reply::Right);
    web.ok("docs3/upsert", rows(0, ["c", "d", "last"])).await;
    assert_eq!(web.check_vectors("docs3", "v").await, 3);
}

#[tokio::test]
async fn a_refused_call_is_halved_until_it_is_taken_or_names_its_row() {
    let Rig { web, mock, server: _server } = Rig::start().await;
    mock.reply(|seen| match seen.texts().len() {
        0..=3 => Reply::Right,
        _ => Reply::raw("413 Payload Too Large", "at most 3"),
    });
    web.ok("docs/insert", rows(0, (0..20).map(|at| at.to_string()))).await;
    assert_eq!(web.check_vectors("docs", "v").await, 20);
    mock.reply(Reply::refusing("long"));
    let refused = web.ask("docs/upsert", rows(0, ["a", "", "b", "long", "c"])).await;
    refused.fails(
        400,
        "4 bytes of `body` in row 3 were refused: model `mini` answered 400 Bad Request: too long",
    );
}

#[tokio::test]
async fn failures_are_tried_again_and_a_pause_is_kept_by_all() {
    let Rig { web, mock, server: _server } = Rig::start_with(|model| {
        (model.attempts, model.patience_ms) = (3, 20_000);
    })
    .await;
    let limited = |header: &str| Reply::raw(&format!("429 Too Many Requests\r\n{header}"), "");
    let mut replies = vec![limited("retry-after-ms: 500\r\nretry-after: 50"), Reply::Nothing];
    mock.reply(move |_| replies.pop().unwrap_or(Reply::Right));
    let start = Instant::now();
    web.ok("docs/insert", rows(0, ["a"])).await;
    assert!(start.elapsed() >= Duration::from_millis(600));
    assert_eq!((mock.take().len(), web.check_vectors("docs", "v").await), (3, 1));

    mock.reply(|_| Reply::raw("502 Bad Gateway\r\nretry-after: 0", ""));
    web.ask("docs/insert", rows(1, ["b"])).await.fails(503, "502");
    assert_eq!(mock.take().len(), 3);

    mock.reply(move |_| limited("retry-after: Fri, 01 Jan 2500 00:00:00 GMT"));
    let refusal = web.ask("docs/insert", rows(1, ["b"])).await;
    refusal.fails(429, "429");
    assert_eq!(refusal.header("retry-after"), Some("61"), "a minute, rounded up");
    web.ask("docs/insert", rows(2, ["c"])).await.fails(429, "has asked for a pause");
    assert_eq!(mock.take().len(), 1);
    mock.reply(|_| Reply::Right);
    web.ok("docs/search", json!({ "about": "b" })).await;
}

/// The server has one thread for requests, and one for searches.
#[tokio::test]
async fn a_model_that_hangs_holds_no_thread_and_no_other_request() {
    let Rig { web, mock, server: _server } =
        Rig::start_with(|model| (model.max_calls, model.max_query_calls) = (2, 2)).await;
    web.ok("docs/insert", rows(0, ["a"])).await;
    mock.take();
    mock.reply(|seen| if seen.texts() == ["quick"] { Reply::Right } else { Reply::Held });
    let ask = |verb: &'static str, body: Value| {
        let web = web.clone();
        tokio::spawn(async move { web.ask(verb, body).await })
    };
    let mut waiting = Vec::from_iter((1..9).map(|id| ask("docs/insert", rows(id, ["slow"]))));
    eventually("two calls hang", async || mock.count() == 2).await;
    web.ok("docs/search", json!({ "about": "quick" })).await;
    // Searches that come together would share a call.
    for at in 0..8 {
        waiting.push(ask("docs/search", json!({ "about": format!("slow {at}") })));
        eventually("two more hang", async || mock.count() == 4 + at.min(1)).await;
    }
    web.ok("docs/search", json!({ "vector": [1, 1, 1, 1], "exact": true })).await;
    web.ok("docs/search", json!({ "about": "quick" })).await;
    web.ok("docs/insert", json!({ "rows": [{ "id": 20, "body": "own", "v": vector("own") }] }))
        .await;
    let hurried = web.with("connect-timeout-ms", "50");
    let late = json!({ "collection": "docs", "k": 1, "query": { "nearest": { "text": "late" } } });
    hurried.call("Search/Search", late).await.fails(504, "waited for a model");
    assert_eq!((mock.count(), web.all("docs").await.len()), (5, 2));
    mock.reply(|_| Reply::Right);
    mock.release();
    for request in waiting {
        request.await.unwrap().ok();
    }
    assert_eq!(web.check_vectors("docs", "v").await, 10);
}

#[tokio::test]
async fn a_call_ends_with_its_timeout() {
    let Rig { web, mock, server: _server } =
        Rig::start_with(|model| (model.timeout_ms, model.query_timeout_ms) = (60, 50)).await;
    mock.reply(|_| Reply::Held);
    web.ask("docs/insert", rows(0, ["a"])).await.fails(503, "did not answer in 60 ms");
    web.ask("docs/search", json!({ "about": "a" })).await.fails(503, "did not answer in 50 ms");
    mock.release();
    assert_eq!(web.all("docs").await.len(), 0);
}

#[tokio::test]
async fn rows_wait_for_longer_than_a_timeout_while_the_model_answers() {
    let Rig { web, mock, server: _server } =
        Rig::start_with(|model| (model.max_calls, model.timeout_ms) = (1, 1_500)).await;
    mock.reply(|_| Reply::Held);
    let insert = |id| {
        let web = web.clone();
        tokio::spawn(async move { web.ask("docs/insert", rows(id, ["a"])).await })
    };
    let inserts = Vec::from_iter((0..10).map(insert));
    for count in 1..=10 {
        eventually("the next call comes", async || mock.count() == count).await;
        tokio::time::sleep(Duration::from_millis(200)).await;
        mock.release();
    }
    for insert in inserts {
        insert.await.unwrap().ok();
    }
}
