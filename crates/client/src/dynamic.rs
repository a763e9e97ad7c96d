//! Calls of methods that are named at run time, for bindings to other languages.
//!
//! They share the connection, the credentials and the retries of the typed calls.

use crate::connect::Client;
use crate::error::Error;
use crate::retry::retry_hint;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use tonic::codec::{Codec, Streaming};
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Request, Response, Status};

/// A method of the API with the codec of its messages; made by [`Client::method`].
///
/// A call may be repeated, so a write must carry a [`request_id`](Client::request_id).
#[derive(Debug)]
pub struct Method<C> {
    client: Client,
    path: PathAndQuery,
    codec: C,
}

/// The failure of a [`Method`].
#[derive(Debug, thiserror::Error)]
#[error("{error}")]
pub struct MethodError {
    /// The failure of the last attempt.
    pub error: Error,
    /// When the call may succeed, if the server said so.
    pub retry_after: Option<Duration>,
}

/// The answers of a streaming [`Method`]. Dropping them ends the call.
#[derive(Debug)]
pub struct Answers<T> {
    client: Client,
    stream: Streaming<T>,
}

impl Client {
    /// Names a method by its path, such as `/vicinal.v1.Rows/Count`.
    pub fn method<C>(&self, path: PathAndQuery, codec: C) -> Method<C> {
        Method { client: self.clone(), path, codec }
    }
}

impl<C: Codec<Encode: Clone + Sync, Decode: Sync> + Clone> Method<C> {
    /// Calls a method that has one answer.
    ///
    /// # Errors
    /// Those of the method.
    pub async fn send(&self, message: C::Encode) -> Result<C::Decode, MethodError> {
        self.repeat(message, |request| async move {
            let mut stub = self.client.dynamic_stub().await?;
            stub.unary(request, self.path.clone(), self.codec.clone()).await
        })
        .await
    }

    /// Calls a method that streams its answers.
    ///
    /// # Errors
    /// Those of the method.
    pub async fn stream(&self, message: C::Encode) -> Result<Answers<C::Decode>, MethodError> {
        let stream = self.repeat(message, |request| async move {
            let mut stub = self.client.dynamic_stub().await?;
            stub.server_streaming(request, self.path.clone(), self.codec.clone()).await
        });
        Ok(Answers { stream: stream.await?, client: self.client.clone() })
    }

    async fn repeat<A, F: Future<Output = Result<Response<A>, Status>>>(
        &self,
        message: C::Encode,
        send: impl Fn(Request<C::Encode>) -> F,
    ) -> Result<A, MethodError> {
        let last_hint = Mutex::new(None);
        let hint = || last_hint.lock().unwrap_or_else(PoisonError::into_inner);
        let answer = self.client.call(message, |request| async {
            send(request).await.inspect_err(|status| *hint() = retry_hint(status))
        });
        answer.await.map_err(|error| MethodError { error, retry_after: *hint() })
    }
}

impl<T> Answers<T> {
    /// Returns the next answer, or none after the last.
    ///
    /// # Errors
    /// Those of the method. The stream cannot be continued after an error.
    pub async fn next_answer(&mut self) -> Result<Option<T>, MethodError> {
        self.stream.message().await.map_err(|status| MethodError {
            error: Error::from_status(&status, self.client.address()),
            retry_after: retry_hint(&status),
        })
    }
}
