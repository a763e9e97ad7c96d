//! The section `models`.

use super::check::within;
use super::{Config, ConfigError};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::path::PathBuf;
use url::Url;
use vicinal_access::Scope;
use vicinal_types::{check_object_name, limits};

const RERANK: &str = "/rerank";

/// A model that the server runs, or one behind an endpoint that speaks OpenAI's protocol for embeddings or
/// Cohere's for reranking.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ModelConfig {
    /// For a model that the server runs: a folder, or a name on the Hugging Face hub with an optional `@REVISION`.
    pub source: String,
    /// Its graph; empty: `onnx/model.onnx` or `model.onnx`.
    pub file: String,
    /// The hash that its files must have; empty: any.
    pub sha256: String,
    /// Its threads for searches, and as many for rows; 0: `search.threads` and `flush.build_threads`.
    pub threads: usize,
    /// The most memory of its process; 0: the server's limit.
    pub memory_bytes: u64,
    /// The tokens that are read of a text, if its files allow more; 0: as they say.
    pub max_tokens: usize,
    /// The endpoint, with or without `/embeddings`. That of a reranker ends in `/rerank`.
    pub url: String,
    /// The name that the model has there.
    pub model: String,
    /// A file with the key; empty: none.
    pub key_file: PathBuf,
    /// The header of the key. In `authorization` it follows `Bearer`.
    pub key_header: String,
    /// The authority of the endpoint's certificate; empty: those of the system.
    pub ca_file: PathBuf,
    /// A proxy through which it is reached, as a URL; empty: none.
    pub proxy: String,
    /// The collections that may use it.
    #[serde(rename = "for")]
    pub scopes: Vec<Scope>,
    /// What a column that is declared now puts before the text of a search.
    pub query_prefix: String,
    /// Likewise, before the text of a row.
    pub row_prefix: String,
    /// More members of the JSON of every call.
    pub fields: Map<String, Value>,
    /// More members for the texts of searches.
    pub query_fields: Map<String, Value>,
    /// More members for the texts of rows.
    pub row_fields: Map<String, Value>,
    /// A longer text is cut to this many bytes; 0: none is.
    pub cut_bytes: usize,
    /// Texts of one call; 0: as many as suit its protocol.
    pub batch_texts: usize,
    /// Bytes of the texts of one call; 0: as many as suit its protocol. A longer text goes alone.
    pub batch_bytes: usize,
    /// Calls at once for rows.
    pub max_calls: usize,
    /// Calls at once for searches; 0: eight times `max_calls`.
    pub max_query_calls: usize,
    /// How long one call for rows may take.
    pub timeout_ms: u64,
    /// How long one call for searches may take.
    pub query_timeout_ms: u64,
    /// How often a call is made before its failure counts.
    pub attempts: u32,
    /// How long after its first attempt a call may still be repeated.
    pub patience_ms: u64,
    /// Memory for the vectors of recent searches; 0: no cache.
    pub cache_bytes: u64,
}

impl Default for ModelConfig {
    fn default() -> Self {
        Self {
            source: String::new(),
            file: String::new(),
            sha256: String::new(),
            threads: 0,
            memory_bytes: 0,
            max_tokens: 0,
            url: String::new(),
            model: String::new(),
            key_file: PathBuf::new(),
            key_header: "authorization".to_owned(),
            ca_file: PathBuf::new(),
            proxy: String::new(),
            scopes: vec![Scope::Everything],
            query_prefix: String::new(),
            row_prefix: String::new(),
            fields: Map::new(),
            query_fields: Map::new(),
            row_fields: Map::new(),
            cut_bytes: 0,
            batch_texts: 0,
            batch_bytes: 0,
            max_calls: 4,
            max_query_calls: 0,
            // A model on a busy CPU needs a second for each text.
            timeout_ms: 180_000,
            query_timeout_ms: 10_000,
            attempts: 4,
            patience_ms: 60_000,
            cache_bytes: 16 << 20,
        }
    }
}

impl ModelConfig {
    /// The address of the calls.
    ///
    /// # Errors
    /// [`ConfigError::Value`], which does not quote the URL.
    pub fn address(&self) -> Result<Url, ConfigError> {
        let wrong = |reason: &str| ConfigError::Value {
            key: "url",
            reason: format!("{reason}; write it as http://127.0.0.1:8080/v1 or https://HOST/v1"),
        };
        let mut url = Url::parse(self.url.trim()).map_err(|_| wrong("is no URL"))?;
        if !["http", "https"].contains(&url.scheme()) {
            return Err(wrong("has neither http:// nor https://"));
        }
        if !url.username().is_empty() || url.password().is_some() {
            return Err(wrong("has a user or a password, and a key belongs into key_file"));
        }
        if url.path().trim_end_matches('/').ends_with(RERANK) {
            return Ok(url);
        }
        let path = url.path().trim_end_matches('/');
        let path = format!("{}/embeddings", path.strip_suffix("/embeddings").unwrap_or(path));
        url.set_path(&path);
        Ok(url)
    }

    /// Whether the server runs it.
    pub fn is_local(&self) -> bool {
        !self.source.is_empty()
    }

    /// Whether it is an endpoint that scores texts for a question, and embeds none.
    pub fn is_reranker(&self) -> bool {
        self.address().is_ok_and(|url| url.path().trim_end_matches('/').ends_with(RERANK))
    }

    fn check_local(&self) -> Result<(), ConfigError> {
        let of_endpoints = [
            ("url", !self.url.is_empty()),
            ("key_file", !self.key_file.as_os_str().is_empty()),
            ("ca_file", !self.ca_file.as_os_str().is_empty()),
            ("proxy", !self.proxy.is_empty()),
            ("fields", !self.fields.is_empty()),
            ("query_fields", !self.query_fields.is_empty()),
            ("row_fields", !self.row_fields.is_empty()),
        ];
        if let Some((key, _)) = of_endpoints.into_iter().find(|(_, is_set)| *is_set) {
            return wrong(key, "is for an endpoint, and `source` makes the server run the model");
        }
        let is_hash =
            |hash: &str| hash.len() == 64 && hash.chars().all(|it| it.is_ascii_hexdigit());
        if !self.pinned_hash().is_none_or(is_hash) {
            return wrong("sha256", "is not the 64 digits that the server logs for the model");
        }
        if self.max_tokens > 0 {
            within("max_tokens", self.max_tokens, &(32..=1 << 20))?;
        }
        within("threads", self.threads, &(0..=1_024))
    }

    /// The setting `sha256`, without the prefix that it has in the log.
    pub fn pinned_hash(&self) -> Option<&str> {
        (!self.sha256.is_empty())
            .then(|| self.sha256.strip_prefix("sha256:").unwrap_or(&self.sha256))
    }

    fn check_endpoint(&self) -> Result<(), ConfigError> {
        let of_local = [
            ("file", !self.file.is_empty()),
            ("sha256", !self.sha256.is_empty()),
            ("threads", self.threads > 0),
            ("memory_bytes", self.memory_bytes > 0),
            ("max_tokens", self.max_tokens > 0),
        ];
        if let Some((key, _)) = of_local.into_iter().find(|(_, is_set)| *is_set) {
            return wrong(key, "is for a model that the server runs, and `source` names none");
        }
        if self.url.is_empty() {
            return wrong(
                "url",
                "is no URL; name an endpoint, or a model to run by `source` (variables name a model in lower case)",
            );
        }
        if self.address()?.scheme() == "http" && !self.ca_file.as_os_str().is_empty() {
            return wrong("url", "has no TLS, and ca_file is set");
        }
        let is_plain = |url: Url| {
            ["http", "https"].contains(&url.scheme())
                && url.username().is_empty()
                && url.password().is_none()
        };
        if !self.proxy.is_empty() && !Url::parse(&self.proxy).is_ok_and(is_plain) {
            return wrong("proxy", "is no URL without a user, such as http://proxy:3128");
        }
        if self.model.is_empty() {
            return wrong("model", "is empty; give the name that the model has at its endpoint");
        }
        Ok(())
    }

    fn check(&self) -> Result<(), ConfigError> {
        const HOUR_MS: u64 = 3_600_000;
        if self.is_local() {
            self.check_local()?;
        } else {
            self.check_endpoint()?;
        }
        let max = limits::MODEL_TEXT_BYTES_MAX;
        within("model, in bytes,", self.model.len(), &(0..=max))?;
        within("query_prefix, in bytes,", self.query_prefix.len(), &(0..=max))?;
        within("row_prefix, in bytes,", self.row_prefix.len(), &(0..=max))?;
        let Self { fields, query_fields, row_fields, .. } = self;
        for (key, all) in
            [("fields", fields), ("query_fields", query_fields), ("row_fields", row_fields)]
        {
            if all.contains_key("input") || all.contains_key("model") {
                return wrong(key, "has `input` or `model`, which the server sets");
            }
        }
        if self.cut_bytes > 0 {
            within("cut_bytes", self.cut_bytes, &(16..=limits::STRING_BYTES_MAX))?;
        }
        within("batch_texts", self.batch_texts, &(0..=2_048))?;
        within("batch_bytes", self.batch_bytes, &(0..=limits::MESSAGE_BYTES_MAX))?;
        within("max_calls", self.max_calls, &(1..=1_024))?;
        within("max_query_calls", self.max_query_calls, &(0..=8_192))?;
        within("timeout_ms", self.timeout_ms, &(1..=HOUR_MS))?;
        within("query_timeout_ms", self.query_timeout_ms, &(1..=HOUR_MS))?;
        within("attempts", self.attempts, &(1..=100))?;
        within("patience_ms", self.patience_ms, &(1..=HOUR_MS))?;
        within("cache_bytes", self.cache_bytes, &(0..=64 << 30))
    }
}

fn wrong(key: &'static str, reason: &str) -> Result<(), ConfigError> {
    Err(ConfigError::Value { key, reason: reason.to_owned() })
}

impl ConfigError {
    /// The same error, as one about a setting of a model.
    #[must_use]
    pub fn of_model(self, name: &str) -> Self {
        let Self::Value { key, reason } = self else { return self };
        Self::Value { key: "models", reason: format!("has `{name}`, whose {key} {reason}") }
    }
}

impl Config {
    pub(super) fn check_models(&self) -> Result<(), ConfigError> {
        for (name, model) in &self.models {
            check_object_name("model", name).map_err(|error| ConfigError::Value {
                key: "models",
                reason: format!("has a wrong name: {error}"),
            })?;
            model.check().map_err(|error| error.of_model(name))?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Loaded;

    fn parsed(settings: &str) -> Result<Config, String> {
        let config = Config::parse(&format!("models:\n  mini: {{ {settings} }}\n"))?;
        config.check().map(|()| config).map_err(|error| error.to_string())
    }

    #[test]
    fn a_url_ends_in_embeddings_once_and_keeps_its_query() {
        for (url, expected) in [
            ("http://h/v1", "http://h/v1/embeddings"),
            ("http://h:81", "http://h:81/embeddings"),
            ("https://h/v1/embeddings/", "https://h/v1/embeddings"),
            ("https://h/d/x?api-version=1", "https://h/d/x/embeddings?api-version=1"),
        ] {
            let config = parsed(&format!("url: '{url}', model: m")).expect(url);
            assert_eq!(config.models["mini"].address().expect(url).as_str(), expected);
        }
    }

    #[test]
    fn wrong_models_are_refused_without_their_secrets() {
        for (settings, expected) in [
            ("model: m", "models has `mini`, whose url is no URL"),
            ("source: a/b, url: 'http://h'", "whose url is for an endpoint"),
            ("url: 'http://h', model: m, threads: 2", "whose threads is for a model that the"),
            ("source: a/b, sha256: abc", "not the 64 digits"),
            ("url: 'file:///x', model: m", "neither http"),
            ("url: 'http://u:secret@h', model: m", "a user or a password"),
            ("url: 'http://h'", "whose model is empty"),
            ("url: 'http://h', model: m, key: secret", "key"),
            ("url: 'http://h', model: m, for: ['a/b/c']", "a scope is"),
            ("url: 'http://h', model: m, max_calls: 0", "max_calls is 0"),
            ("url: 'http://h', model: m, row_fields: { input: x }", "which the server sets"),
        ] {
            let error = parsed(settings).expect_err(settings);
            assert!(error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn variables_declare_a_model_and_the_query_of_its_url_is_not_shown() {
        let variables = [("URL", "http://h/v1?code=secret"), ("MODEL", "M"), ("FOR", "[\"a/*\"]")];
        let variables =
            variables.map(|(key, to)| (format!("VICINAL_MODELS__MINI__{key}"), to.to_owned()));
        let loaded = Loaded::read(None, variables).expect("right variables");
        assert_eq!(loaded.config.models["mini"].model, "M");
        assert_eq!(loaded.config.models["mini"].scopes, [Scope::Database("a".into())]);
        assert!(loaded.yaml().contains("http://h/v1?") && !loaded.yaml().contains("=secret"));
    }
}
