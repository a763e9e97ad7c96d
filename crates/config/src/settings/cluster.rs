//! The settings of a node in a cluster.

use super::check::within;
use super::{Config, ConfigError};
use serde::{Deserialize, Serialize};
use std::net::{Ipv6Addr, SocketAddr};
use std::path::{Path, PathBuf};
use vicinal_storage::IDENTITY_FILE;

/// The default port of gRPC, which an address in `cluster.join` may leave out.
pub const GRPC_PORT: u16 = 7878;

/// The default peer port lies this far above that of gRPC.
const PEER_PORT_STEP: u16 = 2;

/// Zones travel in every copy of the catalogue.
const ZONE_BYTES_MAX: usize = 64;

/// The settings of a node in a cluster. The defaults are those of a server without peers.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ClusterConfig {
    /// Address and port of the peer port. Empty: none, unless this node has or seeks peers.
    pub address: String,
    /// The host, and maybe the port, at which other nodes reach the peer port.
    pub advertise: String,
    /// The host, and maybe the port, at which clients reach gRPC.
    pub advertise_client: String,
    /// Nodes that may let this one in, or know where the others are, by their gRPC or peer addresses.
    pub join: Vec<String>,
    /// The file with an invitation.
    pub token_file: PathBuf,
    /// The file with the secret that all nodes share.
    pub secret_file: PathBuf,
    /// Replicas of a shard are put into different zones where possible.
    pub zone: String,
    /// The shortest silence of a leader that starts an election.
    pub election_ms: u64,
    /// How long a node may be silent before its replicas are made anew elsewhere.
    pub replace_after_s: u64,
    /// How long a node that has started waits for groups without a leader before it is ready.
    pub ready_wait_s: u64,
    /// The rate at which this node fetches files from others; 0 for no limit.
    pub files_bytes_per_second: u64,
    /// How a read chooses among the replicas of a shard.
    pub balance: Balance,
    /// How many of 100 searches may be sent to a second replica when the first is slow.
    pub hedge_percent: u32,
    /// How old the state behind a bounded read may be.
    pub bounded_ms: u64,
}

/// How a read chooses among the replicas of a shard.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Balance {
    /// The one with the least work ahead.
    #[default]
    Least,
    /// Each in turn.
    RoundRobin,
    /// Always the same one for a collection and a filter.
    Hash,
}

impl Default for ClusterConfig {
    fn default() -> Self {
        Self {
            address: String::new(),
            advertise: String::new(),
            advertise_client: String::new(),
            join: Vec::new(),
            token_file: PathBuf::new(),
            secret_file: PathBuf::new(),
            zone: String::new(),
            election_ms: 600,
            replace_after_s: 900,
            ready_wait_s: 10,
            files_bytes_per_second: 0,
            balance: Balance::Least,
            hedge_percent: 5,
            bounded_ms: 1_000,
        }
    }
}

impl ClusterConfig {
    /// Whether the cluster's secret is given.
    pub fn has_secret(&self) -> bool {
        !self.secret_file.as_os_str().is_empty()
    }

    /// Whether an invitation is given.
    pub fn has_token(&self) -> bool {
        !self.token_file.as_os_str().is_empty()
    }

    /// Says whether the settings alone ask for a peer port.
    pub fn is_on(&self) -> bool {
        !self.address.is_empty() || !self.join.is_empty() || self.has_secret()
    }

    fn check_ways_in(&self, directory: &Path) -> Result<(), ConfigError> {
        let may_enter =
            || self.has_token() || self.has_secret() || directory.join(IDENTITY_FILE).exists();
        let (key, reason) = if self.has_token() && self.has_secret() {
            ("cluster.token_file", "is set, and so is cluster.secret_file; use one of them")
        } else if self.has_token() && self.join.is_empty() {
            ("cluster.token_file", "needs cluster.join (--join), the address of a node to ask")
        } else if !self.join.is_empty() && !may_enter() {
            (
                "cluster.join",
                "needs cluster.token_file (--token-file) with a token of `vicinal cluster invite`, or cluster.secret_file, while the data directory is empty",
            )
        } else {
            return Ok(());
        };
        Err(ConfigError::Value { key, reason: reason.to_owned() })
    }
}

impl Config {
    /// The address of the peer port, if this node has one.
    pub fn peer_address(&self) -> Result<SocketAddr, ConfigError> {
        let wrong = |reason| ConfigError::Value { key: "cluster.address", reason };
        let (given, grpc) = (&self.cluster.address, self.server.address);
        let address = match grpc.port().checked_add(PEER_PORT_STEP) {
            _ if !given.is_empty() => given.parse().map_err(|_| {
                wrong(format!(
                    "is {given:?}, which is no IP address with a port such as 0.0.0.0:7880; a host name belongs in cluster.advertise"
                ))
            })?,
            Some(port) if grpc.port() != 0 => SocketAddr::new(grpc.ip(), port),
            Some(_) | None => SocketAddr::new(grpc.ip(), 0),
        };
        let others = [("server.address", grpc), ("http.address", self.http.address)];
        match others.iter().find(|(_, other)| *other == address && address.port() != 0) {
            Some((key, _)) => Err(wrong(format!("is {address}, and so is {key}; use two ports"))),
            None => Ok(address),
        }
    }

    pub(super) fn check_cluster(&self) -> Result<(), ConfigError> {
        let cluster = &self.cluster;
        cluster.check_ways_in(&self.storage.directory)?;
        if cluster.is_on() {
            self.peer_address()?;
        }
        let advertised = [
            ("cluster.advertise", &cluster.advertise),
            ("cluster.advertise_client", &cluster.advertise_client),
        ];
        let advertised = advertised.into_iter().filter(|(_, text)| !text.is_empty());
        for (key, text) in advertised.chain(cluster.join.iter().map(|text| ("cluster.join", text)))
        {
            with_port(text, GRPC_PORT).map_err(|reason| ConfigError::Value { key, reason })?;
        }
        if cluster.zone.len() > ZONE_BYTES_MAX {
            let reason = format!("is longer than {ZONE_BYTES_MAX} bytes");
            return Err(ConfigError::Value { key: "cluster.zone", reason });
        }
        within("cluster.election_ms", cluster.election_ms, &(300..=60_000))?;
        within("cluster.replace_after_s", cluster.replace_after_s, &(1..=365 * 86_400))?;
        within("cluster.ready_wait_s", cluster.ready_wait_s, &(0..=3_600))?;
        within("cluster.hedge_percent", cluster.hedge_percent, &(0..=100))?;
        within("cluster.bounded_ms", cluster.bounded_ms, &(100..=3_600_000))?;
        match cluster.files_bytes_per_second {
            0 => Ok(()),
            rate => within("cluster.files_bytes_per_second", rate, &(65_536..=u64::MAX)),
        }
    }
}

/// Returns an address as `host:port`. It may be written with a scheme, and without its port.
pub fn with_port(text: &str, default_port: u16) -> Result<String, String> {
    let bare = text.split_once("://").map_or(text, |(_, rest)| rest).trim().trim_end_matches('/');
    if let Ok(ip) = bare.trim_matches(['[', ']']).parse::<Ipv6Addr>() {
        return Ok(SocketAddr::from((ip, default_port)).to_string());
    }
    let (host, port) = match bare.rsplit_once(':') {
        Some((host, port)) => (host, port.parse().ok().filter(|port| *port > 0)),
        None => (bare, Some(default_port)),
    };
    let is_name = |host: &str| {
        let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "-._".contains(letter);
        (1..=253).contains(&host.len()) && host.chars().all(is_allowed)
    };
    match port {
        Some(port) if is_name(host) || bare.parse::<SocketAddr>().is_ok() => {
            Ok(format!("{host}:{port}"))
        }
        Some(_) | None => Err(format!("has {text:?}, which is not of the form HOST or HOST:PORT")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn load(pairs: &[(&str, &str)]) -> Result<Config, ConfigError> {
        let named = |(key, value): &(&str, &str)| {
            (format!("VICINAL_CLUSTER__{}", key.to_uppercase()), (*value).to_owned())
        };
        Config::load(None, pairs.iter().map(named))
    }

    #[test]
    fn addresses_get_their_ports() {
        for (text, expected) in [
            ("db-1.example", "db-1.example:7"),
            ("https://db:9/", "db:9"),
            ("10.0.0.1", "10.0.0.1:7"),
            ("::1", "[::1]:7"),
            ("[::1]", "[::1]:7"),
            ("[::1]:9", "[::1]:9"),
        ] {
            assert_eq!(with_port(text, 7).as_deref(), Ok(expected));
        }
        for text in ["", ":9", "a:b", "a:0", "a:65536", "a b", "a,b", "a:1:2"] {
            assert!(with_port(text, 7).is_err(), "{text}");
        }
    }

    #[test]
    fn a_variable_lists_addresses_with_commas() {
        for list in ["a, b:1", r#"["a","b:1"]"#] {
            let config = load(&[("join", list), ("secret_file", "s")]).expect("settings");
            assert_eq!(config.cluster.join, ["a", "b:1"]);
            assert_eq!(config.peer_address().expect("a port").to_string(), "127.0.0.1:7880");
            assert!(config.needs_credentials());
        }
    }

    #[test]
    fn wrong_settings_name_the_way_out() {
        let check = |pairs: &[(&str, &str)], expected: &str| {
            let error = load(pairs).expect_err("a refusal").to_string();
            assert!(error.contains(expected), "{error}");
        };
        check(&[("join", "a")], "needs cluster.token_file");
        check(&[("token_file", "t")], "needs cluster.join");
        check(&[("join", "a"), ("token_file", "t"), ("secret_file", "s")], "use one of them");
        check(&[("join", "a:x"), ("token_file", "t")], "HOST:PORT");
        check(&[("address", "db:7880")], "belongs in cluster.advertise");
        check(&[("address", "127.0.0.1:7879")], "so is http.address");
        check(&[("election_ms", "5")], "not between 300 and 60000");
        check(&[("balance", "any")], "round_robin");
    }
}
