//! The sections `http` and `mcp`.

use super::{ConfigError, TlsConfig};
use serde::{Deserialize, Serialize};
use std::net::{Ipv4Addr, SocketAddr};

/// Where JSON, the console, metrics and health are served.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct HttpConfig {
    /// Address and port.
    pub address: SocketAddr,
    /// Connections at once for metrics, health and profiles.
    pub max_connections: usize,
    /// The TLS of this port; none: that of gRPC.
    pub tls: Option<TlsConfig>,
    /// The origins of the web pages that may call the API, such as `https://app.example.org`.
    pub origins: Vec<String>,
    /// Further names under which a server without users answers.
    pub hosts: Vec<String>,
}

/// The endpoint for agents.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct McpConfig {
    /// Whether `/mcp` is served.
    pub enabled: bool,
    /// Whether it has the tools `upsert` and `delete`.
    pub writes: bool,
}

impl Default for HttpConfig {
    fn default() -> Self {
        Self {
            address: SocketAddr::from((Ipv4Addr::LOCALHOST, 7879)),
            max_connections: 64,
            tls: None,
            origins: Vec::new(),
            hosts: Vec::new(),
        }
    }
}

impl HttpConfig {
    pub(super) fn check_names(&self) -> Result<(), ConfigError> {
        let is_name = |name: &str, signs: &str| {
            let is_known = |letter: char| letter.is_ascii_alphanumeric() || signs.contains(letter);
            !name.is_empty() && name.chars().all(is_known)
        };
        let is_origin = |origin: &str| {
            let parts = origin.strip_suffix('/').unwrap_or(origin).split_once("://");
            parts.is_some_and(|(scheme, host)| is_name(scheme, "+-.") && is_name(host, "-._:[]"))
        };
        if let Some(origin) = self.origins.iter().find(|origin| !is_origin(origin)) {
            let reason = format!(
                "has {origin:?}; write each origin like https://app.example.org or http://localhost:5173, without a path or `*`"
            );
            return Err(ConfigError::Value { key: "http.origins", reason });
        }
        if let Some(host) = self.hosts.iter().find(|host| !is_name(host, "-._")) {
            let reason = format!(
                "has {host:?}; write each name like vicinal.example.org, without a port or `*`"
            );
            return Err(ConfigError::Value { key: "http.hosts", reason });
        }
        Ok(())
    }
}
