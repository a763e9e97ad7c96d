//! Tests which requests a flood keeps out, and for how long.

use super::*;
use crate::peeked::Peeked;
use bytes::{BufMut as _, Bytes};
use http::header::AUTHORIZATION;
use http_body::Body as _;
use http_body_util::{BodyExt as _, Full};
use prost::Message as _;
use vicinal_api::v1;
use vicinal_multiplex::whole_message;
use vicinal_types::TestClock;

fn calm() -> (Floods, Arc<TestClock>) {
    let clock = Arc::new(TestClock::default());
    (Floods::new(clock.clone()), clock)
}

fn remote() -> Remote {
    Remote {
        address: ([127, 0, 0, 1], 1).into(),
        skips_tls: false,
        certificate: None,
        last_password: vicinal_access::PasswordMemo::default(),
        node: None,
        has_caller: false.into(),
        hold: Default::default(),
    }
}

fn search(database: &str, collection: &str, timeout_ms: u32) -> Vec<u8> {
    let (database, collection) = (database.to_owned(), collection.to_owned());
    let options = Some(v1::ReadOptions { timeout_ms, ..Default::default() });
    let message = v1::SearchRequest { database, collection, options, ..Default::default() };
    let mut body = vec![0];
    body.put_u32(u32::try_from(message.encoded_len()).expect("short"));
    [body, message.encode_to_vec()].concat()
}

fn enter<'a>(floods: &'a Floods, key: &'static str, body: &[u8]) -> Option<Member<'a>> {
    let headers = HeaderMap::from_iter([(AUTHORIZATION, http::HeaderValue::from_static(key))]);
    floods
        .enter(Rpc::named("Search.Search").expect("ours"), &remote(), &headers, || {
            whole_message(body)
        })
        .ok()
}

fn refusal() -> Refusal {
    let headers = HeaderMap::new();
    Refusal {
        carried: Prepared::new(&headers),
        headers,
        counters: [(); 3].map(|()| Counter::noop()),
    }
}

/// A queue has refused the sixth search in flight.
fn flooded<'a>(floods: &'a Floods, clock: &TestClock) -> Vec<Member<'a>> {
    let enter = || enter(floods, "a", &search("shop", "docs", 200)).expect("no limit yet");
    enter().refused(refusal);
    let members = Vec::from_iter((0..5).map(|_| enter()));
    enter().refused(refusal);
    clock.advance(PAUSE);
    members
}

#[test]
fn only_requests_like_the_refused_one_are_kept_out() {
    let (floods, clock) = calm();
    let _members = flooded(&floods, &clock);
    let passes = |key, body: &[u8]| enter(&floods, key, body).is_some();
    let same = search("shop", "docs", 200);
    assert!(!passes("a", &same) && !passes("a", &search("shop", "docs", 199)));
    assert!(passes("b", &same), "another key");
    assert!(passes("a", &search("", "docs", 200)), "another database");
    assert!(passes("a", &search("shop", "notes", 200)), "another collection");
    assert!(passes("a", &search("shop", "docs", 1_000)), "more time");
    assert!(passes("a", &same[..same.len() - 1]), "the message is not whole yet");
    assert!(passes("a", &[&[1], &same[1..]].concat()), "it is compressed");
}

#[test]
fn the_limit_rises_with_answers_and_ends_with_the_refusals() {
    let ((floods, clock), body) = (calm(), search("shop", "docs", 200));
    let mut members = flooded(&floods, &clock);
    for answers in 1..=2 * ANSWERS_PER_RISE {
        members.pop().expect("in flight").answered();
        members.extend(std::iter::from_fn(|| enter(&floods, "a", &body)).take(100));
        assert_eq!(members.len(), 5 + answers / ANSWERS_PER_RISE);
    }
    clock.advance(KEPT_FOR + Duration::from_millis(1));
    members.extend((0..100).map(|_| enter(&floods, "a", &body).expect("it is calm")));
    assert!(!floods.is_alert.load(Ordering::Relaxed));
}

#[test]
fn a_flood_with_nothing_in_flight_asks_a_full_queue_only_now_and_then() {
    let ((floods, clock), body) = (calm(), search("shop", "docs", 200));
    drop(flooded(&floods, &clock));
    let mut asked = 0;
    for _ in 0..100 {
        if let Some(member) = enter(&floods, "a", &body) {
            asked += 1;
            member.refused(refusal);
        }
        clock.advance(PAUSE / 10);
    }
    assert_eq!(asked, 10);
}

#[tokio::test]
async fn a_body_is_the_same_after_a_peek() {
    let mut body = Peeked::new(Full::new(Bytes::from_static(b"message")));
    assert_eq!(body.peek(), Some(&b"message"[..]));
    assert!(!body.is_end_stream());
    assert_eq!(body.collect().await.expect("no error").to_bytes(), "message");
}

#[test]
fn searches_and_writes_can_flood_and_the_calls_of_operators_cannot() {
    let likeness = Likeness::new();
    let knows = |name| likeness.knows(Rpc::named(name).expect("ours"));
    for name in ["Search.Search", "Search.SearchBatch", "Rows.Get", "Rows.Upsert", "Rows.Delete"] {
        assert!(knows(name), "{name}");
    }
    assert!(!knows("Admin.Stats") && !likeness.knows(Rpc::READYZ));
}

#[test]
fn a_write_is_refused_before_its_rows_arrive_and_holds_its_connection_back() {
    let (floods, clock) = calm();
    let rpc = Rpc::named("Rows.Upsert").expect("ours");
    let sender = remote();
    let mut headers = HeaderMap::new();
    headers.insert("grpc-timeout", http::HeaderValue::from_static("200m"));
    let enter = |collection: &str| {
        let column = v1::ColumnValues { name: "x".repeat(1_000), ..Default::default() };
        let rows = Some(v1::RowBatch { columns: vec![column], ..Default::default() });
        let message =
            v1::UpsertRequest { collection: collection.into(), rows, ..Default::default() };
        let frame = [&[0, 0, 0, 4, 0], &message.encode_to_vec()[..100]].concat();
        floods.enter(rpc, &sender, &headers, || arrived(rpc, Some(&frame))).ok()
    };
    (0..2).for_each(|_| enter("docs").expect("no limit yet").refused(refusal));
    clock.advance(PAUSE);
    let _members = [(); LIMIT_MIN].map(|()| enter("docs").expect("within the limit"));
    assert!(enter("other").is_some() && sender.hold.take().is_none());
    assert!(enter("docs").is_none());
    assert_eq!(sender.hold.take(), Some(Duration::from_millis(200) / HOLD_ONE_IN));
}
