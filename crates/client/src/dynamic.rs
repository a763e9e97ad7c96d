//! Calls of methods that are named at run time, for bindings to other languages.
//!
//! They share the connection, the credentials and the retries of the typed calls.

use crate::aim::Aim;
use crate::connect::Client;
use crate::error::Error;
use crate::failed::Failed;
use crate::link::Link;
use crate::renewal::Renewed;
use std::time::Duration;
use tonic::codec::Codec;
use tonic::codegen::http::uri::PathAndQuery;

/// A method of the API with the codec of its messages; made by [`Client::method`].
///
/// A call may be repeated, so a write must carry a [`request_id`](Client::request_id).
#[derive(Debug)]
pub struct Method<C> {
    client: Client,
    path: PathAndQuery,
    codec: C,
    aim: Aim,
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
    stream: Renewed<T>,
}

impl Client {
    /// Names a method by its path, such as `/vicinal.v1.Rows/Count`.
    pub fn method<C>(&self, path: PathAndQuery, codec: C) -> Method<C> {
        Method { client: self.clone(), path, codec, aim: Aim::default() }
    }
}

impl<C: Codec<Encode: Clone + Sync, Decode: Sync> + Clone> Method<C> {
    /// Prefers the nodes that suit this aim.
    #[must_use]
    pub fn aimed(self, aim: Aim) -> Self {
        Self { aim, ..self }
    }

    /// Calls a method that has one answer.
    ///
    /// # Errors
    /// Those of the method.
    pub async fn send(&self, message: C::Encode) -> Result<C::Decode, MethodError> {
        Ok(self.send_detailed(message).await?)
    }

    /// Like [`send`](Self::send), with all details of a failure.
    ///
    /// # Errors
    /// The same.
    pub async fn send_detailed(&self, message: C::Encode) -> Result<C::Decode, Failed> {
        let send = |link: Link, request| async move {
            link.dynamic().await?.unary(request, self.path.clone(), self.codec.clone()).await
        };
        let mut requests = self.client.requests(message);
        let send = |link, is_last| send(link, requests(is_last));
        self.client.repeat(self.aim.0.as_ref(), send).await
    }

    /// Calls a method that streams its answers.
    ///
    /// # Errors
    /// Those of the method.
    pub async fn stream(&self, message: C::Encode) -> Result<Answers<C::Decode>, MethodError> {
        let send = |link: Link, request| async move {
            let mut stub = link.clone().dynamic().await?;
            let answer =
                stub.server_streaming(request, self.path.clone(), self.codec.clone()).await?;
            let is_export = self.path.path() == "/vicinal.v1.Rows/Export";
            Ok(if is_export { Renewed::export(link, answer) } else { answer.map(Renewed::never) })
        };
        self.client.refresh_key().await;
        let mut requests = self.client.requests(message);
        let send = |link, is_last| send(link, requests(is_last));
        let stream = self.client.repeat(self.aim.0.as_ref(), send).await?;
        Ok(Answers { stream, client: self.client.clone() })
    }
}

impl From<Failed> for MethodError {
    fn from(failure: Failed) -> Self {
        Self { retry_after: failure.retry_after, error: failure.into() }
    }
}

impl From<MethodError> for Failed {
    fn from(MethodError { error, retry_after }: MethodError) -> Self {
        Self { retry_after, ..error.into() }
    }
}

impl<T> Answers<T> {
    /// Returns the next answer, or none after the last.
    ///
    /// # Errors
    /// Those of the method. The stream cannot be continued after an error.
    pub async fn next_answer(&mut self) -> Result<Option<T>, MethodError> {
        let answer = self.stream.message().await;
        answer.map_err(|status| Failed::new(&status, self.client.address()).into())
    }
}
