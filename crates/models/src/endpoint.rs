//! One call over HTTP.

use crate::answer::{Answer, ENVELOPE_BYTES_MAX, Shape, retry_delay, sentence};
use crate::key::Key;
use parking_lot::Mutex;
use reqwest::header::{CONTENT_TYPE, HeaderMap, HeaderName};
use reqwest::{Certificate, Client, Proxy, Response, StatusCode, Url, redirect};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::{Duration, UNIX_EPOCH};
use vicinal_config::{ConfigError, ModelConfig};
use vicinal_types::Clock;

/// A longer answer is read on the blocking pool, since the runtime's threads also run cheap searches.
const INLINE_BYTES_MAX: usize = 64 * 1024;

/// llama.cpp says this with the status 500, about a text of too many tokens.
const TOO_LARGE: &str = "too large to process";

/// OpenAI answers 429 also to a call that is above the limit of a minute, and without credit.
const ABOVE_LIMIT: &str = "Request too large";
const NO_CREDIT: &[u8] = b"insufficient_quota";

/// Whether a failure may repeat the endpoint's words. They may quote a text of the call.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Quoting {
    Words,
    /// For a call with the texts of several callers.
    StatusOnly,
}

/// The way to a model.
pub(crate) struct Endpoint {
    client: Client,
    url: Url,
    key_header: HeaderName,
    key_file: PathBuf,
    /// Guards the key that was read last. Rank: a leaf.
    key: Mutex<Arc<Key>>,
    clock: Arc<dyn Clock>,
}

/// Why a call gave no vectors. Each text continues "model `name` …", and holds no part of the key.
#[derive(Debug)]
pub(crate) enum Failure {
    /// These texts are not taken, or not so many.
    Refused(String),
    /// The rate is limited, perhaps for a known time.
    Limited(String, Option<Duration>),
    /// Another attempt may succeed, perhaps after a known time.
    Down(String, Option<Duration>),
    /// Another attempt would end alike.
    Wrong(String),
}

impl Endpoint {
    /// Reads the files that the settings name. It connects to nobody yet.
    pub(crate) fn new(config: &ModelConfig, clock: Arc<dyn Clock>) -> Result<Self, ConfigError> {
        let wrong = |key, reason| ConfigError::Value { key, reason };
        let url = config.address()?;
        let key = Key::read(&config.key_file).map_err(|reason| wrong("key_file", reason))?;
        let key_header = HeaderName::try_from(&config.key_header)
            .map_err(|_| wrong("key_header", "is no name of a header".to_owned()))?;
        // There is one provider per process, and it may already be installed.
        #[expect(deprecated, reason = "see rustls in Cargo.toml")]
        let _installed = rustls::crypto::ring::default_provider().install_default();
        let mut client = Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .user_agent(format!("vicinal/{}", vicinal_types::release()));
        if !config.proxy.is_empty() {
            let proxy =
                Proxy::all(&config.proxy).map_err(|_| wrong("proxy", "is no URL".to_owned()))?;
            client = client.proxy(proxy);
        }
        if !config.ca_file.as_os_str().is_empty() {
            let pem = std::fs::read(&config.ca_file)
                .map_err(|error| wrong("ca_file", format!("cannot be read: {error}")))?;
            let all = Certificate::from_pem_bundle(&pem).ok().filter(|all| !all.is_empty());
            let all =
                all.ok_or_else(|| wrong("ca_file", "has no certificate in PEM".to_owned()))?;
            client = client.tls_certs_only(all);
        } else if url.scheme() == "http" && !config.proxy.starts_with("https") {
            // Otherwise the system must have authorities, which a small image lacks.
            client = client.tls_certs_only([]);
        }
        let client = client
            .build()
            .map_err(|error| wrong("url", format!("has no usable TLS: {}", cause(error))))?;
        let (key_file, key) = (config.key_file.clone(), Mutex::new(Arc::new(key)));
        Ok(Self { client, url, key_header, key_file, key, clock })
    }

    /// Sends JSON, and reads the vectors. The caller limits the time.
    pub(crate) async fn call(
        &self,
        body: Vec<u8>,
        shape: Shape,
        quoting: Quoting,
    ) -> Result<Answer, Failure> {
        let key = self.key();
        let mut request =
            self.client.post(self.url.clone()).header(CONTENT_TYPE, "application/json").body(body);
        if let Some(value) = key.header(&self.key_header) {
            request = request.header(&self.key_header, value);
        }
        let broken = |what: &str, error| {
            Failure::Down(format!("{what}: {}", key.quote(&cause(error))), None)
        };
        let response = request.send().await.map_err(|error| broken("is not reached", error))?;
        if !response.status().is_success() {
            return Err(self.failure(response, &key, quoting).await);
        }
        let max = shape.bytes_max();
        let body = start_of(response, max).await.map_err(|error| broken("broke off", error))?;
        let answer = match body.len() {
            len if len > max => Err(format!("more than {max} bytes")),
            len if len > INLINE_BYTES_MAX => tokio::task::spawn_blocking(move || shape.read(&body))
                .await
                .map_err(|_| Failure::Down("has an answer that was not read".to_owned(), None))?,
            _ => shape.read(&body),
        };
        answer.map_err(|what| Failure::Wrong(format!("answered with {what}")))
    }

    /// The key that calls get now.
    pub(crate) fn key(&self) -> Arc<Key> {
        Arc::clone(&self.key.lock())
    }

    async fn failure(&self, response: Response, key: &Key, quoting: Quoting) -> Failure {
        let (status, wait) = (response.status(), self.wait_of(response.headers()));
        if status.is_redirection() {
            return Failure::Wrong(format!(
                "answered {status}, and no redirect is followed; correct its url"
            ));
        }
        // Providers repeat the ends of a key that they refuse, so their words are not quoted.
        if [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN].contains(&status) {
            let reason = format!("answered {status}; check its key_file");
            let is_worth_retry = self.renew_key(key).await;
            return if is_worth_retry {
                Failure::Down(reason, None)
            } else {
                Failure::Wrong(reason)
            };
        }
        // The status says enough if the body breaks off.
        let body = start_of(response, ENVELOPE_BYTES_MAX).await.unwrap_or_default();
        let said = key.quote(&sentence(&body));
        let reason = match quoting == Quoting::StatusOnly || said.is_empty() {
            true => format!("answered {status}"),
            false => format!("answered {status}: {said}"),
        };
        let wait = wait.or_else(|| retry_delay(&body));
        match status.as_u16() {
            400 | 413 | 422 => Failure::Refused(reason),
            500 if said.contains(TOO_LARGE) => Failure::Refused(reason),
            429 if said.starts_with(ABOVE_LIMIT) => Failure::Refused(reason),
            429 if body.windows(NO_CREDIT.len()).any(|of| of == NO_CREDIT) => {
                Failure::Wrong(reason)
            }
            429 => Failure::Limited(reason, wait),
            // text-embeddings-inference answers 424 when its backend fails.
            408 | 424 | 500.. => Failure::Down(reason, wait),
            _ => Failure::Wrong(reason),
        }
    }

    /// Reads the key's file again, and says whether it has another key than the refused one.
    pub(crate) async fn renew_key(&self, refused: &Key) -> bool {
        let path = self.key_file.clone();
        match tokio::task::spawn_blocking(move || Key::read(&path)).await {
            Ok(Ok(key)) if key != *refused => {
                *self.key.lock() = Arc::new(key);
                true
            }
            Ok(Err(reason)) => {
                tracing::warn!("the key_file of a model {reason}");
                false
            }
            Ok(Ok(_)) | Err(_) => false,
        }
    }

    /// How long the endpoint asks to be left alone.
    fn wait_of(&self, headers: &HeaderMap) -> Option<Duration> {
        let text = |name: &str| Some(headers.get(name)?.to_str().ok()?.trim());
        let seconds = |name, unit: f64| {
            Duration::try_from_secs_f64(text(name)?.parse::<f64>().ok()? * unit).ok()
        };
        let until_date = || {
            let date = httpdate::parse_http_date(text("retry-after")?).ok()?;
            let now = Duration::from_micros(self.clock.unix_micros());
            Some(date.duration_since(UNIX_EPOCH).ok()?.saturating_sub(now))
        };
        seconds("retry-after-ms", 1e-3).or_else(|| seconds("retry-after", 1.0)).or_else(until_date)
    }
}

/// Reads a body to its end, or until it has more than `bytes_max`.
async fn start_of(mut response: Response, bytes_max: usize) -> reqwest::Result<Vec<u8>> {
    let mut body = Vec::new();
    while body.len() <= bytes_max
        && let Some(chunk) = response.chunk().await?
    {
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// The deepest cause of an error. It has no URL, which clients must not learn.
fn cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    cause.to_string()
}
