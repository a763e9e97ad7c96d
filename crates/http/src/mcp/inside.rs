//! The requests that a tool makes. They pass the gate with the credentials of its caller.

use crate::failure::Failure;
use crate::passage::{Errand, Passage};
use crate::reply::Body;
use crate::short::{Route, Target};
use bytes::Bytes;
use http::{HeaderMap, Request};
use http_body_util::{BodyExt as _, Full};
use serde_json::{Value, json};
use std::sync::Arc;
use tonic::Status;
use vicinal_gate::{Rpc, Sequel};
use vicinal_transport::Remote;
use vicinal_transport::status::status;
use vicinal_types::Error;

/// The headers that a tool's requests take over.
const PASSED: [&str; 4] = ["authorization", "grpc-timeout", "traceparent", "tracestate"];

/// The text of an answer, or the failure.
pub(super) type Outcome = Result<Bytes, ToolError>;

/// Why a tool has failed.
pub(super) struct ToolError {
    /// The sentence for the model.
    pub(super) message: String,
    /// The code and the facts for the program around it, under the names that HTTP has for them.
    pub(super) fields: Value,
}

pub(super) struct Inside {
    passage: Arc<Passage>,
    headers: HeaderMap,
    remote: Arc<Remote>,
    sequel: Sequel,
}

impl Inside {
    pub(super) fn new(passage: Arc<Passage>, given: &HeaderMap, remote: Arc<Remote>) -> Self {
        let passed = given.iter().filter(|(name, _)| PASSED.contains(&name.as_str()));
        let headers = passed.map(|(name, value)| (name.clone(), value.clone())).collect();
        Self { passage, headers, remote, sequel: Sequel::default() }
    }

    /// Asks a short path.
    pub(super) async fn ask(&self, route: &str, target: &Target, body: Vec<u8>) -> Outcome {
        self.pass(Route::named(route).errand(&self.passage, target.clone(), &self.headers), body)
            .await
    }

    /// Makes a call with an empty message.
    pub(super) async fn call(&self, rpc: &str) -> Outcome {
        let rpc = Rpc::named(rpc).expect("an RPC of the gate's table");
        self.pass(self.passage.call(rpc, &self.headers), Vec::new()).await
    }

    async fn pass(&self, errand: vicinal_types::Result<Errand>, body: Vec<u8>) -> Outcome {
        let errand = errand?;
        let mut request = Request::new(Body::new(Full::new(Bytes::from(body))));
        request.headers_mut().clone_from(&self.headers);
        request.extensions_mut().insert(self.sequel.clone());
        let response = self.passage.pass(errand, request, Arc::clone(&self.remote)).await;
        if !response.status().is_success() {
            return Err(ToolError::read(response.into_body()).await);
        }
        text_of(response.into_body()).await
    }
}

impl ToolError {
    /// Reads the body of a failure.
    pub(super) async fn read(body: Body) -> Self {
        match text_of(body).await {
            Ok(text) => Self::from_json(serde_json::from_slice(&text).expect("this door wrote it")),
            Err(error) => error,
        }
    }

    fn from_status(status: &Status) -> Self {
        Self::from_json(json!(Failure::of(status)))
    }

    fn from_json(mut fields: Value) -> Self {
        let message = fields["message"].as_str().unwrap_or_default().to_owned();
        let entries = fields.as_object_mut().expect("a failure is an object");
        entries.retain(|key, _| key != "message" && key != "details");
        Self { message, fields }
    }
}

impl From<Error> for ToolError {
    fn from(error: Error) -> Self {
        Self { message: error.message().to_owned(), ..Self::from_status(&status(&error)) }
    }
}

/// The tool's own checks refuse its arguments with a sentence.
impl From<String> for ToolError {
    fn from(message: String) -> Self {
        Error::invalid(message).into()
    }
}

async fn text_of(body: Body) -> Outcome {
    Ok(body.collect().await.map_err(|status| ToolError::from_status(&status))?.to_bytes())
}
