//! Exports that go on with each new key of their client.

use crate::key_source::KeySource;
use crate::link::Link;
use crate::proto;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::task::AbortHandle;
use tonic::codec::Streaming;
use tonic::{Code, Request, Response, Status};

/// The time between two looks for a new key. A server accepts a token for 30 s after its end, so
/// even one that is replaced only then arrives in time.
const PAUSE: Duration = Duration::from_secs(2);

/// The time for the server's answer to a renewal.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);

/// Why the last renewal failed. The lock guards only that text.
type LastFailure = Arc<Mutex<Option<String>>>;

/// The answers of a stream. Dropping them ends its renewals.
#[derive(Debug)]
pub(crate) struct Renewed<T> {
    stream: Streaming<T>,
    task: Option<AbortHandle>,
    failure: LastFailure,
}

impl<T> Renewed<T> {
    /// Renews an export over the link on which it began, if the client's key can change.
    pub(crate) fn export(link: Link, answer: Response<Streaming<T>>) -> Response<Self> {
        let id = answer.metadata().get("x-request-id").and_then(|id| id.to_str().ok());
        let failure = LastFailure::default();
        let task = id.zip(link.key_source()).map(|(id, source)| {
            let request = proto::RenewExportRequest { request_id: id.to_owned() };
            tokio::spawn(keep_renewing(link, source, request, Arc::clone(&failure))).abort_handle()
        });
        answer.map(|stream| Self { stream, task, failure })
    }

    /// Wraps a stream that needs no renewals.
    pub(crate) fn never(stream: Streaming<T>) -> Self {
        Self { stream, task: None, failure: LastFailure::default() }
    }

    pub(crate) async fn message(&mut self) -> Result<Option<T>, Status> {
        let answer = self.stream.message().await;
        if !matches!(answer, Ok(Some(_))) {
            self.task.iter().for_each(AbortHandle::abort);
        }
        answer.map_err(|status| {
            let failure = self.failure.lock().unwrap_or_else(PoisonError::into_inner).take();
            match failure.filter(|_| status.code() == Code::Unauthenticated) {
                Some(reason) => Status::unauthenticated(format!(
                    "{}; the renewal failed: {reason}",
                    status.message()
                )),
                None => status,
            }
        })
    }
}

impl<T> Drop for Renewed<T> {
    fn drop(&mut self) {
        self.task.iter().for_each(AbortHandle::abort);
    }
}

async fn keep_renewing(
    link: Link,
    source: Arc<KeySource>,
    message: proto::RenewExportRequest,
    failure: LastFailure,
) {
    let note = |reason| *failure.lock().unwrap_or_else(PoisonError::into_inner) = reason;
    // Another request may have brought a new key while the export began, so the first is always sent.
    let mut answered = None;
    loop {
        tokio::time::sleep(PAUSE).await;
        let unfetched = source.refresh().await.err().map(|error| error.to_string());
        let version = Some(source.version());
        if version == answered {
            if unfetched.is_some() {
                note(unfetched);
            }
            continue;
        }
        let mut request = Request::new(message.clone());
        request.set_timeout(ANSWER_TIMEOUT);
        let outcome = link.clone().access().renew_export(request).await;
        match outcome.as_ref().map_err(Status::code) {
            // An older server lets exports run to their end.
            Err(Code::Unimplemented) => return,
            Ok(_) | Err(Code::Unauthenticated | Code::PermissionDenied | Code::NotFound) => {
                answered = version;
            }
            Err(_) => {}
        }
        note(outcome.err().map(|status| status.message().to_owned()).or(unfetched));
    }
}
