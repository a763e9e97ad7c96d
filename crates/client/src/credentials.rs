//! TLS and credentials of a connection.

use crate::error::{Error, Result, root};
use crate::key_source::{KeySource, header_value};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use std::net::IpAddr;
use std::sync::Arc;
use std::time::Duration;
use tonic::metadata::AsciiMetadataValue;
use tonic::service::Interceptor;
use tonic::transport::{Certificate, ClientTlsConfig, Endpoint, Identity, Uri};
use tonic::{Request, Status};

/// The settings of a builder that concern TLS and signing in.
#[derive(Clone, Default)]
pub(crate) struct Credentials {
    header: Option<String>,
    /// It takes the place of `header`.
    pub(crate) source: Option<Arc<KeySource>>,
    pub(crate) authority: Option<Certificate>,
    pub(crate) identity: Option<Identity>,
    pub(crate) allows_plaintext: bool,
}

/// Adds the header `authorization` to every request.
#[derive(Clone)]
pub(crate) enum Authorization {
    Fixed(Option<AsciiMetadataValue>),
    Changing(Arc<KeySource>),
}

impl Credentials {
    pub(crate) fn set_key(&mut self, key: &str) {
        self.source = None;
        self.header = Some(format!("Bearer {}", key.trim()));
    }

    pub(crate) fn set_password(&mut self, user: &str, password: &str) {
        self.source = None;
        self.header = Some(format!("Basic {}", STANDARD.encode(format!("{user}:{password}"))));
    }

    pub(crate) fn needs_tls(&self) -> bool {
        self.authority.is_some() || self.identity.is_some()
    }

    /// Adds TLS to an endpoint whose scheme is `https`.
    pub(crate) fn secure(&self, endpoint: Endpoint, timeout: Duration) -> Result<Endpoint> {
        if !is_https(endpoint.uri()) {
            return Ok(endpoint);
        }
        let tls = ClientTlsConfig::new().domain_name(host(endpoint.uri())).timeout(timeout);
        let mut tls = match self.authority.clone() {
            Some(authority) => tls.ca_certificate(authority),
            None => tls.with_native_roots(),
        };
        if let Some(identity) = self.identity.clone() {
            tls = tls.identity(identity);
        }
        endpoint.tls_config(tls).map_err(|error| {
            Error::Invalid(format!(
                "TLS cannot be set up: {}; the authority, the certificate and its key must be PEM, without a passphrase",
                root(&error)
            ))
        })
    }

    /// Makes the header, unless others could read it on its way to that server.
    pub(crate) fn authorization(&self, server: &Uri) -> Result<Authorization> {
        if self.header.is_none() && self.source.is_none() {
            return Ok(Authorization::Fixed(None));
        }
        let host = host(server);
        let is_loopback = host.eq_ignore_ascii_case("localhost")
            || host.parse().is_ok_and(|ip: IpAddr| ip.is_loopback());
        if !is_https(server) && !is_loopback && !self.allows_plaintext {
            return Err(Error::Invalid(format!(
                "credentials are not sent to {host} without TLS; connect to https://, or allow plain text on a network you trust (--allow-plaintext)"
            )));
        }
        Ok(match &self.source {
            Some(source) => Authorization::Changing(Arc::clone(source)),
            None => Authorization::Fixed(self.header.as_deref().map(header_value).transpose()?),
        })
    }
}

impl std::fmt::Debug for Credentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

impl Interceptor for Authorization {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let value = match self {
            Self::Fixed(value) => value.clone(),
            Self::Changing(source) => source.header(),
        };
        if let Some(value) = value {
            request.metadata_mut().insert("authorization", value);
        }
        Ok(request)
    }
}

fn is_https(uri: &Uri) -> bool {
    uri.scheme_str() == Some("https")
}

fn host(uri: &Uri) -> &str {
    uri.host().unwrap_or_default().trim_matches(['[', ']'])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn credentials_leave_the_machine_only_under_tls_or_when_allowed() {
        let mut credentials = Credentials::default();
        let is_sent = |credentials: &Credentials, url| {
            credentials.authorization(&Uri::from_static(url)).is_ok()
        };
        assert!(is_sent(&credentials, "http://db.invalid:1"), "there is nothing to protect");
        credentials.set_key("vk_planted\r\n");
        for url in
            ["http://127.0.0.1:1", "http://[::1]:1", "http://localhost:1", "https://db.invalid:1"]
        {
            assert!(is_sent(&credentials, url), "{url}");
        }
        assert!(!is_sent(&credentials, "http://localhost.invalid:1"));
        credentials.allows_plaintext = true;
        assert!(is_sent(&credentials, "http://db.invalid:1"));
        assert!(!format!("{credentials:?}").contains("planted"));
    }
}
