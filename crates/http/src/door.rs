//! Checks where a request comes from, and finds what answers it.

use crate::browsers::{Browsers, Sender, preflight};
use crate::failure::{failed, refusal, refused};
use crate::handlers::Handlers;
use crate::json::{shown, unknown};
use crate::mcp::Mcp;
use crate::passage::Passage;
use crate::reply::{self, Body, Response};
use crate::sample::{Sample, Samples};
use crate::short::{Route, Target};
use crate::{console, content, openapi, session};
use http::header::{self, HeaderName};
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode};
use std::sync::Arc;
use tonic::Status;
use vicinal_config::{ClientCertificates, Config};
use vicinal_gate::{Gate, Rpc};
use vicinal_service::{Boxed, Service};
use vicinal_transport::Remote;
use vicinal_types::{Error, Result};

/// What every answer says, unless it says otherwise.
const GUARDS: [(HeaderName, &str); 4] = [
    (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (HeaderName::from_static("cross-origin-resource-policy"), "same-origin"),
    (header::CACHE_CONTROL, "no-store"),
    (header::VARY, "origin, accept-encoding"),
];

/// The most that the header `grpc-timeout` holds: more than a day.
const TIMEOUT_MS_MAX: u64 = 99_999_999;

/// Serves JSON, the console and MCP on the HTTP port.
pub struct HttpDoor {
    passage: Arc<Passage>,
    browsers: Browsers,
    mcp: Option<Arc<Mcp>>,
    samples: Arc<Samples>,
    has_tls: bool,
    /// Whether gRPC needs one. This port is no way around that, whatever its own TLS.
    needs_certificate: bool,
}

/// What a path of the API leads to.
#[derive(Clone, Copy)]
enum Way<'a> {
    Short(&'static Route, &'a str),
    Call(Rpc),
    Description,
    Session,
    Sample,
    Mcp,
}

impl HttpDoor {
    /// A door in front of the service's handlers.
    pub fn new(
        gate: Arc<Gate>,
        service: Arc<Service>,
        config: &Config,
        sample: Option<Sample>,
    ) -> Self {
        let (handlers, message_bytes) = (Handlers::new(service), config.limits.message_bytes);
        let passage = Arc::new(Passage { gate, handlers: Arc::new(handlers), message_bytes });
        let mcp = || Arc::new(Mcp::new(Arc::clone(&passage), config.mcp.writes));
        Self {
            mcp: config.mcp.enabled.then(mcp),
            passage,
            browsers: Browsers::new(config),
            samples: Arc::new(Samples::new(sample)),
            has_tls: config.http_tls().is_on(),
            needs_certificate: config.server.tls.clients == ClientCertificates::Required,
        }
    }

    /// Whether a path is this door's, even if there is nothing under it.
    pub fn serves(path: &str) -> bool {
        let first = path.split('/').nth(1).unwrap_or("*");
        path == "/"
            || matches!(first, "console" | "v1" | "openapi.json" | "mcp")
            || first.starts_with("vicinal.v1.")
    }

    /// Answers a request. Failures also become responses.
    pub fn answer(&self, request: Request<Body>, remote: Arc<Remote>) -> Boxed<'_, Response> {
        Box::pin(async move {
            let mut response =
                self.checked(request, remote).await.unwrap_or_else(|error| refusal(&error));
            for (name, value) in GUARDS {
                response.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
            }
            response
        })
    }

    async fn checked(&self, mut request: Request<Body>, remote: Arc<Remote>) -> Result<Response> {
        if remote.skips_tls {
            return Err(Error::invalid("this port needs TLS; use https://"));
        }
        if self.needs_certificate && remote.certificate.is_none() {
            return Err(Error::denied(
                "server.tls.clients is `required`, so the API needs a client certificate on this port too; show one, and let http.tls ask for it",
            ));
        }
        if self.passage.handlers.service.auth().is_open()? {
            self.browsers.check_host(request.headers())?;
        }
        // Any page may link to the console. Its files hold no data.
        if matches!(*request.method(), Method::GET | Method::HEAD)
            && let Some(page) = console::page(request.uri().path(), request.headers())
        {
            return Ok(page);
        }
        // Nor does the description. A link sends no origin, unlike a script that would read it.
        let is_link = request.uri().path() == "/openapi.json"
            && !request.headers().contains_key(header::ORIGIN);
        let sender = if is_link { Sender::Own } else { self.browsers.sender(request.headers())? };
        if matches!(sender, Sender::Own) {
            session::use_cookie(request.headers_mut());
        }
        let mut response = match sender {
            Sender::Listed(_) if request.method() == Method::OPTIONS => {
                preflight(request.headers())
            }
            Sender::Listed(_) | Sender::Own => {
                self.routed(request, remote).await.unwrap_or_else(|error| refusal(&error))
            }
        };
        sender.allow(response.headers_mut());
        Ok(response)
    }

    async fn routed(&self, mut request: Request<Body>, remote: Arc<Remote>) -> Result<Response> {
        let (uri, method) = (request.uri().clone(), request.method().clone());
        let method = if method == Method::HEAD { Method::GET } else { method };
        let ways = self.ways(uri.path());
        let Some((_, way)) = ways.iter().find(|(known, _)| *known == method.as_str()) else {
            return Ok(no_way(uri.path(), &ways));
        };
        let takes_rows = matches!(way, Way::Short(route, _) if route.takes_rows());
        if let Err(error) = content::check(&request, takes_rows) {
            return Ok(refused(StatusCode::UNSUPPORTED_MEDIA_TYPE, &error));
        }
        pass_timeout(request.headers_mut())?;
        let passage = &self.passage;
        let errand = match (*way, &self.mcp) {
            (Way::Short(route, name), _) => {
                let target = Target::of(route, name, uri.query().unwrap_or_default())?;
                route.errand(passage, target, request.headers())?
            }
            (Way::Call(rpc), _) => passage.call(rpc, request.headers())?,
            (Way::Description, _) => {
                let accepts_gzip = reply::accepts_gzip(request.headers());
                let text = reply::aside(usize::MAX, openapi::text);
                return Ok(reply::compressed("application/json", text, accepts_gzip));
            }
            (Way::Session, _) if method == Method::DELETE => {
                return Ok(session::end(passage, request, remote, self.has_tls).await);
            }
            (Way::Session, _) => session::errand(passage, &request, self.has_tls),
            (Way::Sample, _) => self.samples.errand(),
            (Way::Mcp, Some(mcp)) => return Ok(mcp.answer(request, remote).await),
            (Way::Mcp, None) => unreachable!("the way is there only with the endpoint"),
        };
        Ok(passage.pass(errand, request, remote).await)
    }

    /// The methods that a path takes.
    fn ways<'a>(&self, path: &'a str) -> Vec<(&'static str, Way<'a>)> {
        match path.strip_suffix('/').unwrap_or(path) {
            "/openapi.json" => vec![("GET", Way::Description)],
            session::PATH => ["GET", "POST", "DELETE"].map(|of| (of, Way::Session)).into(),
            "/v1/sample" => vec![("GET", Way::Sample)],
            "/mcp" => self.mcp.iter().map(|_| ("POST", Way::Mcp)).collect(),
            path if path.starts_with("/v1/") => Route::at(path)
                .map(|(route, name)| (route.method, Way::Short(route, name)))
                .collect(),
            path => {
                let rpc = Some(Rpc::of(path)).filter(|rpc| rpc.is_ours());
                rpc.map(|rpc| ("POST", Way::Call(rpc))).into_iter().collect()
            }
        }
    }
}

fn no_way(path: &str, ways: &[(&str, Way<'_>)]) -> Response {
    if ways.is_empty() {
        let verb = path.strip_prefix("/v1/collections/").and_then(|rest| rest.split_once('/'));
        return failed(&Status::unimplemented(match verb {
            Some(("", _)) => {
                "the collection's name is empty; the path is /v1/collections/NAME/VERB".into()
            }
            Some((_, verb)) => unknown("verb", verb, &Route::verbs().collect::<Vec<_>>()),
            None if path.starts_with("/mcp") => {
                "MCP is served at /mcp if mcp.enabled is set".into()
            }
            None => format!("there is no path {:?}; /openapi.json lists them", shown(path)),
        }));
    }
    let methods = ways.iter().map(|(method, _)| *method).collect::<Vec<_>>().join(", ");
    let error = Error::invalid(format!("this path takes only {methods}"));
    let mut response = refused(StatusCode::METHOD_NOT_ALLOWED, &error);
    let methods = HeaderValue::try_from(methods).expect("names of methods");
    response.headers_mut().insert(header::ALLOW, methods);
    response
}

/// Gives the gate the deadline of the Connect protocol.
fn pass_timeout(headers: &mut HeaderMap) -> Result<()> {
    let Some(given) = headers.get("connect-timeout-ms") else { return Ok(()) };
    let ms = given.to_str().ok().and_then(|digits| digits.parse::<u64>().ok());
    let ms =
        ms.ok_or_else(|| Error::invalid("the header Connect-Timeout-Ms is no whole number"))?;
    let timeout = HeaderValue::try_from(format!("{}m", ms.min(TIMEOUT_MS_MAX)));
    headers.insert("grpc-timeout", timeout.expect("digits fit a header"));
    Ok(())
}
