//! The settings of TLS, credentials and the audit log.
//!
//! Secrets are only ever named by their files, so a printed configuration holds none.

use super::{Config, ConfigError};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::{Path, PathBuf};
use vicinal_access::Scope;

/// The TLS of one port. All files are PEM.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TlsConfig {
    /// The server's certificate and its intermediates. Empty: no TLS.
    pub certificate: PathBuf,
    /// The file of its private key.
    pub key: PathBuf,
    /// The authorities of client certificates.
    pub client_ca: PathBuf,
    /// Whether clients are asked for certificates.
    pub clients: ClientCertificates,
}

/// Whether clients are asked for certificates.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ClientCertificates {
    /// They are not asked.
    #[default]
    None,
    /// They may show one.
    Optional,
    /// The handshake fails without one.
    Required,
}

/// Credentials.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AuthConfig {
    /// When requests need credentials.
    pub required: AuthRequired,
    /// Tokens of an identity provider.
    pub jwt: JwtConfig,
}

/// When requests need credentials.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AuthRequired {
    /// Once there is a user or a key, or tokens are configured.
    #[default]
    Auto,
    /// From the first start, which makes an admin key.
    Always,
}

/// Tokens of an identity provider.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct JwtConfig {
    /// A JWKS file. Empty: tokens are not accepted.
    pub keys_file: PathBuf,
    /// The required `iss`.
    pub issuer: String,
    /// The required `aud`.
    pub audience: String,
    /// The token's field that lists roles.
    pub roles_claim: String,
    /// For each claim of row rules, the token's field that holds it.
    pub claims: BTreeMap<String, String>,
}

/// The audit log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct AuditConfig {
    /// When it is written.
    pub enabled: AuditUse,
    /// Its folder. Empty: `audit` in the data directory.
    pub directory: PathBuf,
    /// Collections whose writes are logged, too.
    pub writes: Vec<Scope>,
    /// Collections whose reads are logged, too.
    pub reads: Vec<Scope>,
    /// The size from which a new file is started.
    pub file_bytes: u64,
    /// The number of files that are kept.
    pub max_files: usize,
}

/// When the audit log is written.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum AuditUse {
    /// Once requests need credentials.
    Auto,
    /// On an open server, too.
    Always,
    /// Never.
    Never,
}

impl Default for JwtConfig {
    fn default() -> Self {
        Self {
            keys_file: PathBuf::new(),
            issuer: String::new(),
            audience: String::new(),
            roles_claim: "roles".to_owned(),
            claims: BTreeMap::new(),
        }
    }
}

impl Default for AuditConfig {
    fn default() -> Self {
        Self {
            enabled: AuditUse::Auto,
            directory: PathBuf::new(),
            writes: Vec::new(),
            reads: Vec::new(),
            file_bytes: 100 * 1024 * 1024,
            max_files: 30,
        }
    }
}

impl AuditConfig {
    /// The default folder within the data directory.
    pub const FOLDER: &str = "audit";
}

impl TlsConfig {
    /// Whether the port speaks TLS.
    pub fn is_on(&self) -> bool {
        is_set(&self.certificate)
    }

    pub(super) fn check(&self, key: &'static str) -> Result<(), ConfigError> {
        let reason = if [&self.certificate, &self.key, &self.client_ca]
            .iter()
            .any(|path| is_content(path))
        {
            "has the content of a file; give the file's path"
        } else if self.is_on() != is_set(&self.key) || (is_set(&self.client_ca) && !self.is_on()) {
            "needs both `certificate` and `key`"
        } else if is_set(&self.client_ca) == (self.clients == ClientCertificates::None) {
            "needs `client_ca` together with `clients: optional` or `clients: required`"
        } else {
            return Ok(());
        };
        Err(ConfigError::Value { key, reason: reason.to_owned() })
    }
}

impl JwtConfig {
    /// Whether tokens are accepted.
    pub fn is_on(&self) -> bool {
        is_set(&self.keys_file)
    }

    pub(super) fn check(&self) -> Result<(), ConfigError> {
        let reason = if is_content(&self.keys_file) {
            "has the content of a file in `keys_file`; give the file's path"
        } else if [&self.issuer, &self.audience].iter().any(|text| text.is_empty() == self.is_on())
        {
            "needs all of `keys_file`, `issuer` and `audience`"
        } else {
            return Ok(());
        };
        Err(ConfigError::Value { key: "auth.jwt", reason: reason.to_owned() })
    }
}

impl Config {
    /// Says whether the settings alone make requests need credentials.
    pub fn needs_credentials(&self) -> bool {
        self.auth.required == AuthRequired::Always
            || self.auth.jwt.is_on()
            || self.cluster.has_secret()
    }

    /// The TLS of the HTTP port: its own, or that of gRPC.
    pub fn http_tls(&self) -> &TlsConfig {
        self.http.tls.as_ref().unwrap_or(&self.server.tls)
    }

    /// Lists the ports that other machines can reach: the setting, its value, and the TLS.
    pub fn exposed(&self) -> impl Iterator<Item = (&'static str, SocketAddr, &TlsConfig)> {
        let grpc = ("server.address", self.server.address, &self.server.tls);
        let http = ("http.address", self.http.address, self.http_tls());
        let milvus =
            self.milvus.address.map(|address| ("milvus.address", address, &self.server.tls));
        [grpc, http].into_iter().chain(milvus).filter(|(_, address, _)| !address.ip().is_loopback())
    }

    /// Checks that a server with no user and no key may start.
    pub fn check_without_users(&self) -> Result<(), ConfigError> {
        match self.exposed().next() {
            Some((key, address, _)) if !self.server.insecure && !self.needs_credentials() => {
                let reason = format!(
                    "is {address}, which others can reach, and there is no user or key; set auth.required: always (VICINAL_AUTH__REQUIRED=always) to get an admin key, use 127.0.0.1, or set server.insecure: true (VICINAL_SERVER__INSECURE=true) on a network you trust"
                );
                Err(ConfigError::Value { key, reason })
            }
            Some(_) | None => Ok(()),
        }
    }
}

/// Returns a URL without its user, password and query, for messages.
pub fn shown_url(url: &str) -> String {
    let Some((scheme, rest)) = url.split_once("://").filter(|(scheme, _)| *scheme != "file") else {
        return url.to_owned();
    };
    let rest = rest.split_once('?').map_or(rest.to_owned(), |(start, _)| format!("{start}?…"));
    match rest.rsplit_once('@').filter(|(user, _)| user.contains(':')) {
        Some((_, place)) => format!("{scheme}://{place}"),
        None => format!("{scheme}://{rest}"),
    }
}

fn is_set(path: &Path) -> bool {
    !path.as_os_str().is_empty()
}

/// Recognises PEM or JSON in the place of a path. An error about that "path" would print it.
fn is_content(path: &Path) -> bool {
    let text = path.to_string_lossy();
    text.contains("-----BEGIN") || text.contains('\n') || text.starts_with('{')
}
