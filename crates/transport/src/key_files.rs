//! The files that a running server reads again: certificates and the keys of tokens.

use crate::tls::Tls;
use crate::watched::Watched;
use std::sync::Arc;
use std::time::Duration;
use vicinal_access::{Secret, TokenRules, TokenVerifier};
use vicinal_config::{Config, ConfigError, JwtConfig};
use vicinal_types::Clock;

/// The time between two looks at the files.
const INTERVAL: Duration = Duration::from_secs(10);

/// Clones are handles of the same files.
#[derive(Clone)]
pub struct KeyFiles {
    /// The TLS of the gRPC port, if it has any.
    pub grpc: Option<Arc<Watched<Tls>>>,
    /// The TLS of the HTTP port, if it has any.
    pub http: Option<Arc<Watched<Tls>>>,
    /// The keys of tokens, if any are accepted.
    pub tokens: Option<Arc<Watched<TokenVerifier>>>,
    clock: Arc<dyn Clock>,
}

impl KeyFiles {
    /// Reads the files for the first time.
    pub fn read(config: &Config, clock: Arc<dyn Clock>) -> Result<Self, ConfigError> {
        let jwt = &config.auth.jwt;
        Ok(Self {
            grpc: Tls::watch("server.tls", &config.server.tls, &[b"h2", b"http/1.1"])?
                .map(Arc::new),
            http: Tls::watch("http.tls", config.http_tls(), &[b"http/1.1"])?.map(Arc::new),
            tokens: jwt.is_on().then(|| watch_tokens(jwt)).transpose()?.map(Arc::new),
            clock,
        })
    }

    /// The setting of each port's certificate, with the seconds until it ends.
    pub fn seconds_left(&self) -> Vec<(&'static str, i64)> {
        let left = |tls: &Watched<Tls>| {
            (tls.get().expires_us / 1_000_000).cast_signed()
                - (self.clock.unix_micros() / 1_000_000).cast_signed()
        };
        let ports = [("server.tls", &self.grpc), ("http.tls", &self.http)];
        ports
            .into_iter()
            .filter_map(|(setting, tls)| Some((setting, left(tls.as_ref()?))))
            .collect()
    }

    /// Reloads at intervals until the task is aborted.
    pub async fn keep_fresh(self) {
        while self.grpc.is_some() || self.http.is_some() || self.tokens.is_some() {
            self.reload().await;
            tokio::time::sleep(INTERVAL).await;
        }
    }

    /// Reads them again, and notes when the certificates expire.
    pub async fn reload(&self) {
        let Self { grpc, http, tokens, clock } = self.clone();
        let reload = move || {
            for (port, tls) in [("grpc", grpc), ("http", http)] {
                let Some(tls) = tls else { continue };
                tls.reload();
                let left_us = tls.get().expires_us as f64 - clock.unix_micros() as f64;
                metrics::gauge!("vicinal_tls_certificate_left_seconds", "port" => port)
                    .set((left_us / 1e6).floor());
            }
            if let Some(tokens) = tokens {
                tokens.reload();
            }
        };
        if let Err(error) = tokio::task::spawn_blocking(reload).await {
            tracing::error!(%error, "certificates and keys were not reloaded");
        }
    }
}

fn watch_tokens(config: &JwtConfig) -> Result<Watched<TokenVerifier>, ConfigError> {
    let JwtConfig { keys_file, issuer, audience, roles_claim, claims } = config.clone();
    let rules = TokenRules { issuer, audience, roles_claim, claims };
    let build = move |texts: &[Secret]| {
        let verifier =
            TokenVerifier::new(&texts[0], rules.clone()).map_err(|error| error.to_string())?;
        for reason in verifier.skipped() {
            tracing::warn!("a key of auth.jwt.keys_file is skipped: {reason}");
        }
        Ok(verifier)
    };
    Watched::new("auth.jwt.keys_file", vec![keys_file], Box::new(build))
}
