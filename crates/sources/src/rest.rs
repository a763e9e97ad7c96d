//! Requests of JSON over HTTP.

use crate::address::Address;
use crate::error::{Error, Result, root};
use crate::pages::{CONNECT_TIMEOUT, PAGE_TIMEOUT, RUNTIME};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use reqwest::{Certificate, Client, Identity};
use serde::de::DeserializeOwned;
use serde_json::Value;

#[derive(Clone)]
pub(crate) struct Rest {
    client: Client,
    address: Address,
    port: u16,
    key_header: &'static str,
}

/// A name as a part of a path.
pub(crate) fn escaped(name: &str) -> String {
    const SET: &percent_encoding::AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');
    utf8_percent_encode(name, SET).to_string()
}

impl Rest {
    pub(crate) fn new(address: &Address, port: u16, key_header: &'static str) -> Result<Self> {
        let _inside = RUNTIME.enter();
        let failed =
            |error: reqwest::Error| Error::new(format!("cannot use TLS: {}", root(&error)));
        // A redirect would carry the key to another host.
        let mut client = Client::builder().redirect(reqwest::redirect::Policy::none());
        if let Some(ca) = &address.secrets.ca {
            client =
                client.tls_certs_only(Certificate::from_pem_bundle(ca.as_bytes()).map_err(failed)?);
        } else if !address.has_tls() {
            // Otherwise the system must have authorities, which a small image lacks.
            client = client.tls_certs_only([]).no_proxy();
        }
        if let Some(identity) = &address.secrets.identity {
            client = client.identity(Identity::from_pem(identity.as_bytes()).map_err(failed)?);
        }
        let client = client.connect_timeout(CONNECT_TIMEOUT).timeout(PAGE_TIMEOUT).build();
        Ok(Self { client: client.map_err(failed)?, address: address.clone(), port, key_header })
    }

    /// Returns the answer and its bytes. A null as the body makes it a GET.
    pub(crate) async fn call<T: DeserializeOwned>(
        &self,
        path: &str,
        body: &Value,
    ) -> Result<(T, usize)> {
        let (origin, system) = (self.address.origin(self.port), self.address.system);
        let url = format!("{origin}{path}");
        let mut request = if body.is_null() {
            self.client.get(url)
        } else {
            self.client.post(url).body(body.to_string())
        };
        if let Some(key) = &self.address.secrets.key {
            request = request.header(self.key_header, key).bearer_auth(key);
        }
        let advice = format!(
            "check the address: the HTTP port of {system:?} is usually {}, and adding +https to the URL's scheme turns on TLS",
            self.port
        );
        let failed =
            |error| Error::passing(format!("cannot reach {origin}: {}; {advice}", root(&error)));
        let answer =
            request.header("content-type", "application/json").send().await.map_err(failed)?;
        let (status, bytes) = (answer.status(), answer.bytes().await.map_err(failed)?);
        if status.is_success() {
            let wrong =
                |_| Error::new(format!("{origin} does not answer like {system:?}; {advice}"));
            return Ok((serde_json::from_slice(&bytes).map_err(wrong)?, bytes.len()));
        }
        let json = vicinal_types::parse_json(&bytes).unwrap_or_default();
        let text = String::from_utf8_lossy(&bytes);
        let told = json["status"]["error"].as_str().or(json["message"].as_str()).unwrap_or(&text);
        let told = self.address.without_key(told);
        let advice = match status.as_u16() {
            401 | 403 => "; give its key by --from-key-file or VICINAL_FROM_KEY",
            _ => "",
        };
        let message = format!("{system:?} answers {status}: {told:.300}{advice}");
        Err(Error {
            is_passing: matches!(status.as_u16(), 408 | 429 | 500..),
            ..Error::new(message)
        })
    }
}
