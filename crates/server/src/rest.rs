//! The way of Milvus' REST API through the gate, with the guards of the door for HTTP.
//!
//! Milvus' clients send JSON under any content type. So only its origin keeps a web page out, and the
//! console's cookie does not count.

use http::header::{ALLOW, CONTENT_TYPE, HOST, X_CONTENT_TYPE_OPTIONS};
use http::{HeaderValue, Method, Request, StatusCode};
use std::sync::Arc;
use tonic::Status;
use vicinal_config::{ClientCertificates, Config};
use vicinal_gate::{Auth, Gate};
use vicinal_http::{Body, Browsers, Response, Sender, preflight, receive_json};
use vicinal_milvus::{MilvusDoor, RestCall, rest_refusal};
use vicinal_transport::Remote;
use vicinal_transport::status::status;
use vicinal_types::{Error, Result};

/// Serves the gRPC port, as Milvus does, and the HTTP port.
pub(crate) struct RestDoor {
    gate: Arc<Gate>,
    auth: Arc<Auth>,
    milvus: MilvusDoor,
    browsers: Browsers,
    message_bytes: usize,
    needs_certificate: bool,
}

impl RestDoor {
    pub(crate) fn new(
        gate: Arc<Gate>,
        auth: Arc<Auth>,
        milvus: MilvusDoor,
        config: &Config,
    ) -> Self {
        // Other machines call it by its name if any of its ports is open to them.
        let mut widest = config.clone();
        let mut addresses = config.milvus.address.into_iter().chain([config.server.address]);
        widest.http.address =
            addresses.find(|address| !address.ip().is_loopback()).unwrap_or(config.http.address);
        Self {
            gate,
            auth,
            milvus,
            browsers: Browsers::new(&widest),
            message_bytes: config.limits.message_bytes,
            needs_certificate: config.server.tls.clients == ClientCertificates::Required,
        }
    }

    pub(crate) fn serves(path: &str) -> bool {
        path.starts_with(RestCall::PREFIX)
    }

    pub(crate) fn refusal(error: &Error) -> Response {
        refused(&status(error), None)
    }

    /// Answers a request. Failures also become responses.
    pub(crate) async fn answer(&self, mut request: Request<Body>, remote: Arc<Remote>) -> Response {
        // HTTP/2 has it in the address.
        if let Some(Ok(host)) =
            request.uri().authority().map(|host| HeaderValue::from_str(host.as_str()))
        {
            request.headers_mut().insert(HOST, host);
        }
        let sender = match self.check(&request, &remote) {
            Ok(sender) => sender,
            Err(error) => return Self::refusal(&error),
        };
        let mut response = match sender {
            Sender::Listed(_) if request.method() == Method::OPTIONS => {
                preflight(request.headers())
            }
            Sender::Listed(_) | Sender::Own => self.pass(request, remote).await,
        };
        sender.allow(response.headers_mut());
        response.headers_mut().insert(X_CONTENT_TYPE_OPTIONS, HeaderValue::from_static("nosniff"));
        response
    }

    fn check(&self, request: &Request<Body>, remote: &Remote) -> Result<Sender> {
        if remote.skips_tls {
            return Err(Error::invalid("this port needs TLS; use https://"));
        }
        if self.needs_certificate && remote.certificate.is_none() {
            return Err(Error::denied(
                "server.tls.clients is `required`; show a client certificate, on the gRPC port",
            ));
        }
        if self.auth.is_open()? {
            self.browsers.check_host(request.headers())?;
        }
        self.browsers.sender(request.headers())
    }

    async fn pass(&self, mut request: Request<Body>, remote: Arc<Remote>) -> Response {
        let uri = request.uri().clone();
        let asked = match RestCall::new(uri.path(), request.headers_mut()) {
            Ok(asked) => asked,
            Err(status) => return refused(&status, None),
        };
        if request.method() != Method::POST {
            let mut response = refused(
                &Status::invalid_argument("this path takes only POST"),
                Some(StatusCode::METHOD_NOT_ALLOWED),
            );
            response.headers_mut().insert(ALLOW, HeaderValue::from_static("POST"));
            return response;
        }
        let (milvus, bytes_max) = (self.milvus.clone(), self.message_bytes);
        let held = self.gate.answer(asked.rpc(), request, remote, move |request| {
            Box::pin(async move {
                Ok(match receive_json(request, bytes_max).await {
                    Ok((call, body)) => milvus.answer_rest(asked, call, body).await.map(Body::new),
                    Err((status, code)) => refused(&status, code),
                })
            })
        });
        let held = held.await;
        // The gate's own refusals are those of gRPC.
        let is_json =
            held.headers().get(CONTENT_TYPE).is_some_and(|kind| kind == "application/json");
        let Some(status) = held.extensions().get().filter(|_| !is_json) else {
            return held.map(Body::new);
        };
        let mut response = refused(status, None);
        if let Some(id) = held.headers().get("x-request-id") {
            response.headers_mut().insert("x-request-id", id.clone());
        }
        response
    }
}

fn refused(status: &Status, code: Option<StatusCode>) -> Response {
    let mut response = rest_refusal(status).map(Body::new);
    *response.status_mut() = code.unwrap_or(response.status());
    response.extensions_mut().insert(status.clone());
    response
}
