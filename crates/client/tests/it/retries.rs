//! The cases of `clients/retries.json`, which the Python and TypeScript clients pass too.

use crate::server::{self, Script};
use crate::{connect, quick, rows};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering::SeqCst};
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::time::Instant;
use tokio_stream::wrappers::TcpListenerStream;
use tonic::body::Body;
use tonic::codegen::{BoxFuture, Service, http};
use tonic::{Request, Response, Status};
use tonic_types::{ErrorDetails, StatusExt as _};
use vicinal_client::{Client, Code, Failed, Reason, Retry, WriterOptions, detailed, proto};

#[derive(Deserialize)]
struct Table {
    reasons: Vec<String>,
    codes: BTreeMap<String, Numbers>,
    refusals: BTreeMap<String, Refusal>,
    cases: Vec<Case>,
}

#[derive(Deserialize)]
struct Numbers {
    grpc: i32,
}

#[derive(Deserialize)]
struct Refusal {
    code: String,
    message: String,
    reason: Option<String>,
    #[serde(default)]
    may_be_applied: bool,
    retry_after_ms: Option<u64>,
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Case {
    name: String,
    answers: Vec<String>,
    calls: Option<usize>,
    attempts: usize,
    #[serde(default)]
    waits_ms: u64,
    error: Option<Fields>,
}

#[derive(Debug, PartialEq, Deserialize)]
struct Fields {
    reason: String,
    may_be_applied: bool,
    retry_after_ms: Option<u64>,
}

#[derive(Clone)]
enum Answer {
    Done,
    Cut,
    Refused(Status),
}

/// Gives its answers in turn, and the last one from then on.
#[derive(Clone)]
struct Mock {
    answers: Vec<Answer>,
    attempts: Arc<AtomicUsize>,
}

impl Table {
    fn read() -> Self {
        let text =
            std::fs::read(concat!(env!("CARGO_MANIFEST_DIR"), "/../../clients/retries.json"));
        let json = vicinal_types::parse_json(text.expect("the file")).expect("JSON");
        Self::deserialize(json).expect("the table")
    }

    fn answer(&self, name: &str) -> Answer {
        match name {
            "ok" => Answer::Done,
            "cut" => Answer::Cut,
            _ => Answer::Refused(self.status(name)),
        }
    }

    fn status(&self, name: &str) -> Status {
        let refusal = &self.refusals[name];
        let mut details = ErrorDetails::new();
        if let Some(millis) = refusal.retry_after_ms {
            details.set_retry_info(Some(Duration::from_millis(millis)));
        }
        if let Some(reason) = &refusal.reason {
            let metadata = [("may_be_applied".to_owned(), refusal.may_be_applied.to_string())];
            details.set_error_info(reason, "vicinal", metadata);
        }
        let code = Code::from(self.codes[&refusal.code].grpc);
        Status::with_error_details(code, &refusal.message, details)
    }
}

impl From<Failed> for Fields {
    fn from(failed: Failed) -> Self {
        let millis = |wait: Duration| u64::try_from(wait.as_millis()).expect("a short wait");
        Self {
            reason: failed.reason.name().to_owned(),
            may_be_applied: failed.may_be_applied,
            retry_after_ms: failed.retry_after.map(millis),
        }
    }
}

impl Service<http::Request<Body>> for Mock {
    type Response = http::Response<Body>;
    type Error = std::io::Error;
    type Future = BoxFuture<Self::Response, Self::Error>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        if request.uri().path() != "/vicinal.v1.Rows/Insert" {
            return Box::pin(async { Ok(Status::unimplemented("only inserts").into_http()) });
        }
        let turn = self.attempts.fetch_add(1, SeqCst).min(self.answers.len() - 1);
        let reply = match self.answers[turn].clone() {
            Answer::Done => Reply(None),
            Answer::Refused(status) => Reply(Some(status)),
            Answer::Cut => return Box::pin(async { Err(std::io::Error::other("cut")) }),
        };
        let mut grpc = tonic::server::Grpc::new(vicinal_api::SizedCodec::default());
        Box::pin(async move { Ok(grpc.unary(reply, request).await) })
    }
}

/// Answers an insert, with this refusal if there is one.
struct Reply(Option<Status>);

impl tonic::server::UnaryService<proto::InsertRequest> for Reply {
    type Response = proto::InsertResponse;
    type Future = std::future::Ready<Result<Response<Self::Response>, Status>>;

    fn call(&mut self, _: Request<proto::InsertRequest>) -> Self::Future {
        std::future::ready(match self.0.take() {
            Some(status) => Err(status),
            None => Ok(Response::new(proto::InsertResponse::default())),
        })
    }
}

async fn check(table: &Table, case: &Case) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let address = listener.local_addr().expect("bound").to_string();
    let attempts = Arc::new(AtomicUsize::new(0));
    let answers = case.answers.iter().map(|name| table.answer(name)).collect();
    let mock = Mock { answers, attempts: Arc::clone(&attempts) };
    let incoming = TcpListenerStream::new(listener);
    tokio::spawn(tonic::transport::Server::builder().serve_with_incoming(mock, incoming));
    let builder = Client::builder().retry(Retry { retries: 2, ..quick() });
    let collection = builder.connect(&address).await.expect("it listens").collection("c");
    let start = Instant::now();
    for _ in 0..case.calls.unwrap_or(1) {
        let outcome = detailed(collection.insert(rows(0..1))).await;
        assert_eq!(outcome.err().map(Fields::from), case.error, "{}", case.name);
    }
    assert_eq!(attempts.load(SeqCst), case.attempts, "{}", case.name);
    assert!(start.elapsed() >= Duration::from_millis(case.waits_ms), "{}", case.name);
}

#[tokio::test]
async fn retries_are_those_of_the_shared_table() {
    let table = Table::read();
    assert_eq!(table.reasons, Vec::from_iter(Reason::ALL.iter().map(|reason| reason.name())));
    for case in &table.cases {
        check(&table, case).await;
    }
}

#[tokio::test]
async fn the_fields_of_a_writers_batch_reach_its_caller() {
    let server = server::start(Script::fail(1, Table::read().status("partly over quota"))).await;
    let collection = connect(&server.address).await.collection("c");
    let mut writer = collection.writer(WriterOptions::default());
    writer.push(rows(0..1)).await.expect("it waits for more");
    let failed = detailed(writer.finish()).await.expect_err("refused");
    assert_eq!((failed.reason, failed.may_be_applied), (Reason::QuotaExceeded, true));
}
