//! The requests that a tool makes. They pass the gate with the credentials of its caller.

use crate::passage::{Errand, Passage};
use crate::reply::Body;
use crate::short::{Route, Target};
use bytes::Bytes;
use http::{HeaderMap, Request};
use http_body_util::{BodyExt as _, Full};
use serde_json::Value;
use std::sync::Arc;
use vicinal_gate::Rpc;
use vicinal_transport::Remote;

/// The headers that a tool's requests take over.
const PASSED: [&str; 4] = ["authorization", "grpc-timeout", "traceparent", "tracestate"];

/// The text of an answer, or the sentence of a failure.
pub(super) type Outcome = Result<Bytes, String>;

pub(super) struct Inside {
    passage: Arc<Passage>,
    headers: HeaderMap,
    remote: Arc<Remote>,
}

impl Inside {
    pub(super) fn new(passage: Arc<Passage>, given: &HeaderMap, remote: Arc<Remote>) -> Self {
        let passed = given.iter().filter(|(name, _)| PASSED.contains(&name.as_str()));
        let headers = passed.map(|(name, value)| (name.clone(), value.clone())).collect();
        Self { passage, headers, remote }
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
        let errand = errand.map_err(|error| error.message().to_owned())?;
        let mut request = Request::new(Body::new(Full::new(Bytes::from(body))));
        request.headers_mut().clone_from(&self.headers);
        let response = self.passage.pass(errand, request, Arc::clone(&self.remote)).await;
        if !response.status().is_success() {
            return Err(message_of(response.into_body()).await);
        }
        text_of(response.into_body()).await
    }
}

async fn text_of(body: Body) -> Outcome {
    Ok(body.collect().await.map_err(|status| status.message().to_owned())?.to_bytes())
}

/// The sentence of a failure's body.
pub(super) async fn message_of(body: Body) -> String {
    let message = |text: Bytes| {
        let failure: Value = serde_json::from_slice(&text).expect("this door wrote it");
        failure["message"].as_str().unwrap_or_default().to_owned()
    };
    text_of(body).await.map_or_else(|reason| reason, message)
}
