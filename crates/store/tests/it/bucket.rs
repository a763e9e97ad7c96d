//! A bucket as the store: a scripted server on loopback, and the real one of `tests/s3.sh`.

mod credentials;
mod google;
mod scripted;

use crate::{content, refused};
use scripted::{Scripted, http, options};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use vicinal_storage::{ObjectRange, Objects, check_objects};
use vicinal_store::{ObjectsOptions, PART_BYTES, StoreObjects};
use vicinal_types::{Cancel, Clock as _, ErrorKind, SystemClock};

fn within(ms: u64) -> Cancel {
    Cancel::new(Arc::new(SystemClock), Some(SystemClock.now() + Duration::from_millis(ms)))
}

const BEGUN: &str =
    "<InitiateMultipartUploadResult><UploadId>u</UploadId></InitiateMultipartUploadResult>";
const DONE: &str = "<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>";

#[test]
fn a_read_is_one_request_and_its_answer_decides_the_kind() {
    for (answer, kind) in [
        (http(503, "SlowDown"), ErrorKind::Unavailable),
        (http(404, "NoSuchKey"), ErrorKind::NotFound),
        (http(404, "NoSuchBucket"), ErrorKind::Denied),
        (http(403, "AccessDenied"), ErrorKind::Denied),
        (http(301, "PermanentRedirect"), ErrorKind::Denied),
        (http(200, "a cut body").map(|answer| answer.replace(" body", "")), ErrorKind::Unavailable),
    ] {
        let server = Scripted::start(move |_| answer.clone());
        refused(server.open().get("objects/a", &Cancel::never()), kind, "objects/a");
        assert_eq!(server.count("GET /test/prefix/objects/a "), 1);
    }
}

#[test]
fn requests_wait_their_turn_and_end_with_their_caller() {
    let mut server = Scripted::start(|_| None);
    server.options.requests = 3;
    let (objects, cancel) = (server.open(), Cancel::never());
    let ranges = vec![ObjectRange { name: "a", bytes: 0..1 }; 10];
    std::thread::scope(|scope| {
        let read = scope.spawn(|| objects.read(&ranges, &cancel));
        assert!(server.sees_soon("GET", 3));
        refused(objects.get("b", &within(100)), ErrorKind::Deadline, "deadline");
        assert_eq!(server.count("GET"), 3);
        cancel.cancel();
        let outcomes = read.join().expect("no panic");
        outcomes.into_iter().for_each(|of| refused(of, ErrorKind::Cancelled, "cancelled"));
    });
    assert!(server.sees_soon("closed", server.count("GET").max(3)), "{:?}", server.seen.lock());
}

#[test]
fn a_store_that_hangs_times_out() {
    let mut server = Scripted::start(|_| None);
    server.options.patience = Duration::from_millis(50);
    let (objects, never, silent) = (server.open(), Cancel::never(), "has not answered");
    refused(objects.get("a", &never), ErrorKind::Unavailable, silent);
    refused(objects.list("a", &never), ErrorKind::Unavailable, silent);
    refused(objects.create("a", content(1, 1), &never), ErrorKind::Unavailable, silent);
    refused(objects.put("a", 0, &mut std::iter::empty(), &never), ErrorKind::Unavailable, silent);
}

#[test]
fn a_part_is_sent_again_and_a_failed_upload_is_aborted() {
    for status in [503, 403] {
        let has_failed = AtomicBool::new(false);
        let server = Scripted::start(move |line| {
            if line.contains("partNumber=2") && !has_failed.swap(true, Ordering::Relaxed) {
                return http(status, "no");
            }
            http(200, if line.contains("?uploads") { BEGUN } else { DONE })
        });
        let mut parts = [Ok(content(1, PART_BYTES + 1))].into_iter();
        let objects = server.open();
        let put = objects.put("a", 0, &mut parts, &Cancel::never());
        if status == 503 {
            put.expect("the second attempt succeeds");
            assert_eq!((server.count("partNumber=2"), server.count("DELETE")), (2, 0));
        } else {
            refused(put, ErrorKind::Denied, "cannot write a");
            assert!(server.sees_soon("DELETE /test/prefix/a?uploadId=u", 1));
        }
    }
}

#[test]
fn an_upload_takes_only_a_few_parts_ahead_of_the_store() {
    let server = Scripted::start(|line| http(200, BEGUN).filter(|_| !line.starts_with("PUT")));
    let (objects, cancel, part) = (server.open(), Cancel::never(), content(1, PART_BYTES));
    let mut taken = 0;
    std::thread::scope(|scope| {
        let mut parts = std::iter::repeat_with(|| Ok(part.clone())).inspect(|_| taken += 1);
        scope.spawn(|| {
            server.sees_soon("PUT", 3);
            cancel.cancel();
        });
        refused(objects.put("a", 0, &mut parts, &cancel), ErrorKind::Cancelled, "cancelled");
    });
    assert!(taken <= 4 && server.count("PUT") == 3, "{taken} parts");
    assert!(server.sees_soon("DELETE", 1));
}

#[test]
fn wrong_settings_fail_the_calls_and_not_the_start() {
    let mut server = Scripted::start(|_| None);
    server.options.variables.push(("AWS_SESSION_TOKEN".to_owned(), "dummy\n".to_owned()));
    refused(server.open().get("a", &Cancel::never()), ErrorKind::Denied, "AWS_SESSION_TOKEN");
    assert_eq!(server.count(""), 0);
}

#[test]
fn a_read_that_lags_is_sent_again() {
    let is_first = AtomicBool::new(true);
    let server = Scripted::start(move |_| {
        let answer =
            http(206, "x").map(|it| it.replace("etag", "content-range: bytes 0-0/1\r\netag"));
        answer.filter(|_| !is_first.swap(false, Ordering::Relaxed))
    });
    let ranges = vec![ObjectRange { name: "a", bytes: 0..1 }; 20];
    let outcomes = server.open().read(&ranges, &within(30_000));
    assert!(outcomes.iter().all(|of| of.as_ref().is_ok_and(|bytes| bytes == "x")), "{outcomes:?}");
    assert!(server.sees_soon("closed", 1), "the silent request is given up");
}

#[test]
fn an_error_has_nothing_of_the_answer_but_its_code() {
    let body = "<Error><Code>AccessDenied</Code><Message>arn:aws:iam::123456789012:user/ada</Message><Token-0>hush</Token-0></Error>";
    let server = Scripted::start(move |_| http(403, body));
    let error = server.open().get("a", &Cancel::never()).expect_err("it is refused").to_string();
    assert!(error.contains("AccessDenied"), "{error}");
    assert!(["123456789012", "hush", "127.0.0.1"].iter().all(|it| !error.contains(it)), "{error}");
}

/// Runs only under `tests/clouds.sh`, which starts the emulators and gives a URL and its variables.
#[test]
fn emulated_clouds_keep_the_contract() {
    let Ok(words) = std::env::var("VICINAL_TEST_CLOUD") else {
        return vicinal_tests::skip("it needs the emulators that tests/clouds.sh starts");
    };
    let mut words = words.split_whitespace();
    let options = ObjectsOptions::new(words.next().expect("a URL"));
    let pairs = words.filter_map(|word| word.split_once('='));
    let variables = pairs.map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    let objects = StoreObjects::open(&ObjectsOptions { variables, ..options }).expect("a store");
    check_objects(&objects, PART_BYTES * 2 + 5);
}

/// Runs only under `make test-s3`, which starts the server.
#[test]
fn real_s3_keeps_the_contract() {
    let Ok(endpoint) = std::env::var("VICINAL_TEST_S3") else {
        return vicinal_tests::skip("it needs the S3 server that `make test-s3` starts");
    };
    let open = |url, secret| StoreObjects::open(&options(&endpoint, url, secret)).expect("a store");
    let (objects, never) = (open("s3://test/contract", "testtest"), Cancel::never());
    assert_eq!(objects.requests_max(), 128);
    check_objects(&objects, PART_BYTES * 2 + 5);
    let stranger = open("s3://test/contract", "wrong");
    refused(stranger.get("ranges/a", &never), ErrorKind::Denied, "SignatureDoesNotMatch");
    refused(stranger.list("ranges", &never), ErrorKind::Denied, "SignatureDoesNotMatch");
    refused(open("s3://none/a", "testtest").get("a", &never), ErrorKind::Denied, "NoSuchBucket");
}

#[test]
fn a_connection_string_of_azure_signs_requests() {
    let mut server = Scripted::serving(|request| {
        let has_key = request.header("authorization").is_some_and(|it| it.contains("SharedKey a:"));
        let is_signed = has_key || request.line.contains("sig=s");
        http(if is_signed { 404 } else { 403 }, "").map(String::into_bytes)
    });
    for secret in ["AccountName=a;AccountKey=aw==", "SharedAccessSignature=sv=1&sig=s"] {
        let text = format!("BlobEndpoint={}/a;{secret}", server.endpoint);
        let variables = scripted::owned(&[
            ("AZURE_STORAGE_CONNECTION_STRING", &text),
            ("AZURE_MSI_ENDPOINT", &server.endpoint),
            ("AZURE_ALLOW_HTTP", "true"),
        ]);
        server.options = ObjectsOptions { variables, ..ObjectsOptions::new("az://test/prefix") };
        refused(server.open().get("none", &Cancel::never()), ErrorKind::NotFound, "");
    }
}
