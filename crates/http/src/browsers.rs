//! Keeps web pages of other origins out, and lets those of `http.origins` in.
//!
//! A page can make its browser call any address, with the cookies and the certificate that the browser
//! has. If it points its own name at that address, it can also read the answers.

use crate::reply::{Body, Response};
use http::header::{self, HeaderName};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, StatusCode};
use std::net::IpAddr;
use vicinal_config::Config;
use vicinal_types::{Error, Result};

const FETCH_SITE: HeaderName = HeaderName::from_static("sec-fetch-site");

/// The origins and the names that the settings allow.
pub struct Browsers {
    origins: Vec<String>,
    hosts: Vec<String>,
    is_on_loopback: bool,
}

/// Where a request comes from.
pub enum Sender {
    /// A program, or a page of this server.
    Own,
    /// A page of `http.origins`. It brings its own credentials: the console's cookie does not count.
    Listed(HeaderValue),
}

impl Browsers {
    /// Those of these settings.
    pub fn new(config: &Config) -> Self {
        let origin = |origin: &String| {
            let origin = origin.trim_end_matches('/').to_lowercase();
            // Browsers leave the default port out.
            let port = if origin.starts_with("https:") { ":443" } else { ":80" };
            origin.strip_suffix(port).unwrap_or(&origin).to_owned()
        };
        Self {
            origins: config.http.origins.iter().map(origin).collect(),
            hosts: config.http.hosts.iter().map(|host| host.to_lowercase()).collect(),
            is_on_loopback: config.http.address.ip().is_loopback(),
        }
    }

    /// Checks the name under which a server without users is called. Nobody can point an address,
    /// `localhost` or a name without a dot at this machine from the outside.
    ///
    /// # Errors
    /// `Denied` for any other name that `http.hosts` lacks.
    pub fn check_host(&self, headers: &HeaderMap) -> Result<()> {
        let host = headers.get(header::HOST).and_then(|of| Authority::try_from(of.as_bytes()).ok());
        let name =
            host.as_ref().map_or("", Authority::host).trim_matches(['[', ']']).to_lowercase();
        let is_local = name == "localhost" || name.ends_with(".localhost");
        let is_plain = !self.is_on_loopback && !name.is_empty() && !name.contains('.');
        if is_local || is_plain || name.parse::<IpAddr>().is_ok() || self.hosts.contains(&name) {
            return Ok(());
        }
        Err(Error::denied(format!(
            "a server without users does not answer under the name {name:?}; call it by its address, add the name to http.hosts, or create a user"
        )))
    }

    /// Finds out where a request comes from.
    ///
    /// # Errors
    /// `Denied` for a page of any other origin.
    pub fn sender(&self, headers: &HeaderMap) -> Result<Sender> {
        let site = headers.get(FETCH_SITE).map(HeaderValue::as_bytes);
        let Some(origin) = headers.get(header::ORIGIN) else {
            return match site {
                None | Some(b"none" | b"same-origin") => Ok(Sender::Own),
                Some(_) => Err(Error::denied(
                    "pages of other origins may not link to the API or embed it; type the address instead",
                )),
            };
        };
        let text = String::from_utf8_lossy(origin.as_bytes()).to_lowercase();
        // A proxy may change `Host`. But no page can set `Sec-Fetch-Site`.
        let is_own = match (site, text.split_once("://"), headers.get(header::HOST)) {
            (Some(site), ..) => site == b"same-origin",
            (None, Some((_, from)), Some(to)) => {
                to.as_bytes().eq_ignore_ascii_case(from.as_bytes())
            }
            (None, ..) => false,
        };
        if is_own {
            return Ok(Sender::Own);
        }
        if self.origins.contains(&text) {
            return Ok(Sender::Listed(origin.clone()));
        }
        Err(Error::denied(format!(
            "pages of the origin {text:?} may not call this server; add it to http.origins"
        )))
    }
}

impl Sender {
    /// Lets the page read the answer.
    pub fn allow(&self, headers: &mut HeaderMap) {
        if let Self::Listed(origin) = self {
            let shown = HeaderValue::from_static("retry-after, x-request-id");
            headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin.clone());
            headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, shown);
        }
    }
}

/// Answers a browser that asks whether it may send a request.
pub fn preflight(asked: &HeaderMap) -> Response {
    let mut response = Response::new(Body::empty());
    *response.status_mut() = StatusCode::NO_CONTENT;
    let headers = response.headers_mut();
    let methods = HeaderValue::from_static("GET, POST, PUT, DELETE");
    headers.insert(header::ACCESS_CONTROL_ALLOW_METHODS, methods);
    headers.insert(header::ACCESS_CONTROL_MAX_AGE, 600.into());
    if let Some(names) = asked.get(header::ACCESS_CONTROL_REQUEST_HEADERS) {
        headers.insert(header::ACCESS_CONTROL_ALLOW_HEADERS, names.clone());
    }
    response
}

/// Whether only a browser would have sent these headers. A page cannot take them away.
pub fn is_from_browser(headers: &HeaderMap) -> bool {
    [header::ORIGIN, header::ACCEPT_LANGUAGE, FETCH_SITE].iter().any(|of| headers.contains_key(of))
}
