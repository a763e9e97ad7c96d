//! What becomes of calls, whatever happens to their stream.

use crate::echo::{CALLS_MAX, Echo, GET, call, framed, long, request};
use bytes::Bytes;
use http_body_util::{BodyExt as _, Full};
use rand::{RngExt as _, SeedableRng as _, rngs::StdRng};
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;
use tokio::task::JoinSet;
use tonic::{Code, Status};
use vicinal_multiplex::{Answered, Answerer, Asked, Begun, Limits, Multiplexed, PART_BYTES_MAX};

#[tokio::test]
async fn each_call_has_its_own_path_headers_and_outcome() {
    let (echo, channel) = Echo::with_stream().await;
    let count = "/vicinal.v1.Rows/Count";
    let calls =
        [(GET, Some("a")), (GET, Some("a")), (count, Some("b")), (count, None), (GET, None)];
    for (path, key) in calls {
        let mut request = request(path, "hello");
        request
            .headers_mut()
            .extend(key.map(|key| (http::header::AUTHORIZATION, key.parse().unwrap())));
        assert_eq!(call(channel.clone(), request).await.unwrap(), "hello");
        let seen = echo.seen.lock().pop().unwrap();
        let sent = seen.headers.get("authorization").map(|key| key.to_str().unwrap());
        assert_eq!((seen.is_carried, seen.path.as_str(), sent), (true, path, key));
    }
    let failed = Status::from_error(call(channel.clone(), request(GET, "fail")).await.unwrap_err());
    assert_eq!((failed.code(), failed.message()), (Code::NotFound, "so it says"));
    assert_eq!(call(channel.clone(), request(GET, "")).await.unwrap(), "");
    assert_eq!(call(channel, request(GET, "long")).await.unwrap(), long());
}

#[tokio::test]
async fn a_prepared_refusal_reaches_its_own_call() {
    let (_, channel) = Echo::with_stream().await;
    let send = |message| call(channel.clone(), request(GET, message));
    let (first, excess, last) = tokio::join!(send("a"), send("excess"), send("b"));
    assert_eq!([first, last].map(|answer| answer.expect("an answer")), ["a", "b"]);
    let refusal = tonic::Status::from_error(excess.expect_err("a refusal"));
    assert_eq!((refusal.code(), refusal.message()), (tonic::Code::ResourceExhausted, "too many"));
}

#[tokio::test]
async fn large_requests_and_other_methods_are_plain_calls() {
    let (echo, channel) = Echo::with_stream().await;
    let mut noted = request(GET, "long headers");
    noted.headers_mut().insert("note", "n".repeat(10_000).parse().unwrap());
    let flush = request("/vicinal.v1.Rows/Flush", "");
    for request in
        [request(GET, [1; PART_BYTES_MAX]), request(GET, [1; PART_BYTES_MAX + 1]), flush, noted]
    {
        call(channel.clone(), request).await.unwrap();
    }
    assert_eq!(
        Vec::from_iter(echo.seen.lock().iter().map(|seen| seen.is_carried)),
        [true, false, false, false]
    );
}

#[tokio::test]
async fn without_a_stream_all_calls_are_plain() {
    let wraps: [fn(_) -> _; 2] = [Multiplexed::new, Multiplexed::never];
    for (knows_streams, wrap) in [false, true].into_iter().zip(wraps) {
        let (echo, channel) = Echo::start(knows_streams).await;
        let channel = wrap(channel);
        for _ in 0..50 {
            assert_eq!(call(channel.clone(), request(GET, "a")).await.unwrap(), "a");
        }
        assert!(echo.seen.lock().iter().all(|seen| !seen.is_carried));
    }
}

#[tokio::test]
async fn a_call_that_is_late_or_dropped_ends_on_the_server_and_harms_no_other() {
    let (echo, channel) = Echo::with_stream().await;
    let [kept, dropped] =
        [(); 2].map(|()| tokio::spawn(call(channel.clone(), request(GET, "hold"))));
    echo.await_running(2).await;
    let mut timed = request(GET, "hold");
    timed.headers_mut().insert("grpc-timeout", "20m".parse().unwrap());
    assert!(call(channel.clone(), timed).await.unwrap_err().is::<tonic::TimeoutExpired>());
    dropped.abort();
    call(channel, request(GET, "behind the cancellations")).await.unwrap();
    echo.await_running(1).await;
    echo.release.add_permits(1);
    assert_eq!(kept.await.unwrap().unwrap(), "hold");
}

#[tokio::test]
async fn calls_beyond_the_limit_wait_in_the_client() {
    let (echo, channel) = Echo::with_stream().await;
    let calls =
        JoinSet::from_iter((0..3 * CALLS_MAX).map(|_| call(channel.clone(), request(GET, "hold"))));
    echo.await_running(CALLS_MAX).await;
    echo.release.add_permits(3 * CALLS_MAX);
    assert!(calls.join_all().await.iter().all(Result::is_ok));
    assert!(echo.seen.lock().iter().all(|seen| seen.is_carried));
}

#[tokio::test]
async fn a_broken_connection_fails_the_open_calls_and_the_next_ones_get_a_new_stream() {
    let (echo, channel) = Echo::with_stream().await;
    let open = tokio::spawn(call(channel.clone(), request(GET, "hold")));
    echo.await_running(1).await;
    echo.connections.lock().abort_all();
    let broken = Status::from_error(open.await.unwrap().unwrap_err());
    assert!(std::error::Error::source(&broken).is_some(), "it is no answer of the server");
    echo.await_running(0).await;
    assert_eq!(echo.seen.lock().drain(..).count(), 1, "it was not sent again");
    while call(channel.clone(), request(GET, "again")).await.is_err() {}
    echo.await_stream(&channel).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn while_streams_close_every_call_is_begun_once_and_gets_its_own_answer() {
    let (echo, channel) = Echo::with_stream().await;
    let caller = |seed| {
        let (echo, channel, mut random) =
            (Arc::clone(&echo), channel.clone(), StdRng::seed_from_u64(seed));
        async move {
            for number in 0..200 {
                if random.random_ratio(1, 100) {
                    echo.closing.send_replace(());
                }
                let message =
                    format!("{seed} {number} {}", "x".repeat(random.random_range(0..3_000)));
                assert_eq!(call(channel.clone(), request(GET, &message)).await.unwrap(), message);
            }
        }
    };
    JoinSet::from_iter((0..12).map(caller)).join_all().await;
    let seen = echo.seen.lock();
    let messages: HashSet<_> = seen.iter().map(|seen| &seen.message).collect();
    assert_eq!((seen.len(), messages.len()), (2_400, 2_400));
    assert!(seen.iter().any(|seen| seen.is_carried) && seen.iter().any(|seen| !seen.is_carried));
}

/// The replies to these encoded calls. The first is answered at length.
fn replies(calls: &[&[u8]], answerer: &Answerer) -> http::Response<tonic::body::Body> {
    let body = calls.iter().flat_map(|call| framed(call).into_inner().expect("bytes"));
    let mut answers = [long(), Bytes::from("the small one")].into_iter();
    let begin = move |_: Asked<'_>| {
        let message = answers.next().unwrap_or_default();
        Begun::Work(Box::pin(std::future::ready(Answered { headers: None, message })))
    };
    answerer.open(Full::new(Bytes::from_iter(body)), std::future::pending(), begin)
}

fn answerer() -> Answerer {
    Answerer::new(Limits { calls_max: 2, header_bytes_max: 100, idle: Duration::from_secs(3_600) })
}

#[tokio::test]
async fn a_small_answer_passes_a_large_one() {
    let sent = replies(&[&[8, 1], &[8, 2]], &answerer()).collect().await.unwrap().to_bytes();
    let at = sent.windows(13).position(|bytes| bytes == b"the small one").unwrap();
    assert!(at < 2 * PART_BYTES_MAX && sent.len() > long().len(), "{at}");
}

#[tokio::test]
async fn a_caller_that_breaks_the_rules_is_told_which() {
    let headers = [&[8, 1, 26, 104, 10, 102, 10, 100][..], &[b'a'; 100]].concat();
    let faults: [(&[&[u8]], _); 5] = [
        (&[&[8, 2], &[8, 2]], "not above"),
        (&[&[8, 1], &[8, 2], &[8, 3]], "more than 2 calls"),
        (&[&[8]], "failed to decode"),
        (&[&headers], "more than 100 bytes"),
        (&[&[0; 70_000]], "the limit is 65536"),
    ];
    for (calls, expected) in faults {
        let body = replies(calls, &answerer()).collect().await.unwrap();
        let status = Status::from_header_map(body.trailers().unwrap()).unwrap();
        assert!(
            status.code() == Code::InvalidArgument && status.message().contains(expected),
            "{status}"
        );
    }
    let answerer = answerer();
    let streams = Vec::from_iter((0..17).map(|_| replies(&[], &answerer)));
    assert_eq!(streams.iter().filter(|of| of.headers().contains_key("grpc-status")).count(), 1);
}
