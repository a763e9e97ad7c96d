//! The requests for one file.

use crate::cache::{is_commit, is_hash};
use crate::error::HubError;
use crate::variables::Variables;
use reqwest::header::{ACCEPT_ENCODING, RANGE};
use reqwest::{Client, Method, RequestBuilder, Response, Url, redirect};
use std::time::Duration;
use vicinal_access::Secret;

/// A renamed model leads to its new name, and from there to a cache on the same host.
const REDIRECTS_MAX: usize = 10;

/// The way to the hub.
pub(crate) struct Remote {
    /// It follows redirects within the hub's host. The one that leaves it describes the file.
    asking: Client,
    /// It follows all, and drops the token when the host changes.
    loading: Client,
    endpoint: Url,
    token: Option<Secret>,
    head_timeout: Duration,
}

/// A file on the hub.
#[derive(Clone, Copy)]
pub(crate) struct Place<'a> {
    pub(crate) repository: &'a str,
    pub(crate) revision: &'a str,
    pub(crate) name: &'a str,
}

/// What the hub says about a file.
pub(crate) struct Head {
    pub(crate) commit: String,
    /// SHA-256 for a large file, and Git's hash for a small one.
    pub(crate) hash: String,
    pub(crate) bytes: u64,
}

impl Remote {
    pub(crate) fn new(variables: &Variables) -> Result<Self, HubError> {
        let endpoint = Url::parse(variables.endpoint.trim())
            .ok()
            .filter(|url| ["http", "https"].contains(&url.scheme()))
            .ok_or_else(|| HubError::Variable("HF_ENDPOINT is no URL with https://".to_owned()))?;
        // There is one provider per process, and it may already be installed.
        #[expect(deprecated, reason = "see rustls in Cargo.toml")]
        let _installed = rustls::crypto::ring::default_provider().install_default();
        let client = |policy| {
            let client = Client::builder()
                .redirect(policy)
                .user_agent(format!("vicinal/{}", vicinal_types::release()))
                .read_timeout(variables.read_timeout);
            client.build().map_err(|error| {
                HubError::Variable(format!("TLS cannot be set up: {}", cause(error)))
            })
        };
        let origin = endpoint.origin();
        let within = redirect::Policy::custom(move |attempt| {
            if attempt.url().origin() == origin && attempt.previous().len() < REDIRECTS_MAX {
                attempt.follow()
            } else {
                attempt.stop()
            }
        });
        Ok(Self {
            asking: client(within)?,
            loading: client(redirect::Policy::limited(REDIRECTS_MAX))?,
            endpoint,
            token: variables.token.clone(),
            head_timeout: variables.head_timeout,
        })
    }

    pub(crate) async fn head(&self, place: Place<'_>) -> Result<Head, HubError> {
        let request = self.request(&self.asking, Method::HEAD, place).timeout(self.head_timeout);
        let response = answer(request, place).await?;
        let header = |names: &[&str]| {
            names.iter().find_map(|name| response.headers().get(*name)?.to_str().ok())
        };
        let lacking = |name: &str| place.unreached(format!("the hub's answer has no right {name}"));
        let commit = header(&["x-repo-commit"]).filter(|commit| is_commit(commit));
        let hash = header(&["x-linked-etag", "etag"])
            .map(|tag| tag.trim_start_matches("W/").trim_matches('"'))
            .filter(|tag| is_hash(tag));
        let bytes = header(&["x-linked-size", "content-length"]).and_then(|it| it.parse().ok());
        Ok(Head {
            commit: commit.ok_or_else(|| lacking("commit"))?.to_owned(),
            hash: hash.ok_or_else(|| lacking("hash"))?.to_owned(),
            bytes: bytes.ok_or_else(|| lacking("size"))?,
        })
    }

    /// Asks for a file from some byte on. Only an answer with the status 206 begins there.
    pub(crate) async fn get(&self, place: Place<'_>, start: u64) -> Result<Response, HubError> {
        let mut request = self.request(&self.loading, Method::GET, place);
        if start > 0 {
            request = request.header(RANGE, format!("bytes={start}-"));
        }
        answer(request, place).await
    }

    fn request(&self, client: &Client, method: Method, place: Place<'_>) -> RequestBuilder {
        let mut url = self.endpoint.clone();
        url.path_segments_mut()
            .expect("a URL of HTTP has a path")
            .pop_if_empty()
            .extend(place.repository.split('/'))
            .extend(["resolve", place.revision])
            .extend(place.name.split('/'));
        let request = client.request(method, url).header(ACCEPT_ENCODING, "identity");
        match &self.token {
            Some(token) => request.bearer_auth(token.expose()),
            None => request,
        }
    }
}

impl Place<'_> {
    pub(crate) fn unreached(self, cause: String) -> HubError {
        HubError::Unreached { what: self.to_string(), cause }
    }
}

impl std::fmt::Display for Place<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} of {}", self.name, self.repository)?;
        if self.revision == "main" || is_commit(self.revision) {
            return Ok(());
        }
        write!(f, "@{}", self.revision)
    }
}

async fn answer(request: RequestBuilder, place: Place<'_>) -> Result<Response, HubError> {
    let response = request.send().await;
    let response = response
        .map_err(|error| place.unreached(format!("the hub is not reached: {}", cause(error))))?;
    match response.status().as_u16() {
        ..=399 => Ok(response),
        status @ (401 | 403 | 404) => Err(HubError::Missing { what: place.to_string(), status }),
        status => Err(place.unreached(format!("the hub answers {status}"))),
    }
}

/// The deepest cause of an error. It has no URL, which may be signed.
pub(crate) fn cause(error: reqwest::Error) -> String {
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    cause.to_string()
}
