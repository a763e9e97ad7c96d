//! The URL of a database, with its secrets set apart.

use crate::error::{Error, Result};
use percent_encoding::percent_decode_str;

/// A database that can be read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum System {
    /// PostgreSQL, with or without pgvector.
    Postgres,
    /// Qdrant's REST API.
    Qdrant,
    /// Version 2 of Chroma's API.
    Chroma,
    /// Milvus' gRPC API.
    Milvus,
}

/// How to sign in at a database.
#[derive(Clone, Default)]
pub struct Secrets {
    /// A password, an API key or a token.
    pub key: Option<String>,
    /// The authority of its certificate, in PEM.
    pub ca: Option<String>,
    /// Our certificate and its private key, in PEM.
    pub identity: Option<String>,
}

/// Where a database is. It prints without its user and its parameters.
#[derive(Clone)]
pub struct Address {
    /// Which kind it is.
    pub system: System,
    /// Whether the URL itself had a password.
    pub has_password: bool,
    scheme: String,
    pub(crate) user: String,
    pub(crate) hosts: String,
    pub(crate) path: Vec<String>,
    pub(crate) parameters: Vec<(String, String)>,
    pub(crate) secrets: Secrets,
}

impl System {
    /// The system that a URL's scheme names. SQLAlchemy and JDBC add a word to it.
    pub fn of(url: &str) -> Option<Self> {
        let scheme = url.trim().split_once("://")?.0.to_ascii_lowercase();
        match scheme.trim_start_matches("jdbc:").split('+').next()? {
            "postgres" | "postgresql" => Some(Self::Postgres),
            "qdrant" => Some(Self::Qdrant),
            "chroma" => Some(Self::Chroma),
            "milvus" => Some(Self::Milvus),
            _ => None,
        }
    }
}

impl Address {
    /// Takes a URL apart. The crate `url` cannot, since one of Postgres may have no host or several.
    ///
    /// # Errors
    /// If it is not clear where a password ends. No error shows the URL.
    pub fn parse(url: &str, mut secrets: Secrets) -> Result<Self> {
        let known = System::of(url).zip(url.trim().split_once("://"));
        let (system, (scheme, rest)) = known.ok_or_else(|| {
            Error::new(
                "the URL of a database begins with postgres://, qdrant://, chroma:// or milvus://",
            )
        })?;
        let (login, rest) = rest.rsplit_once('@').unwrap_or(("", rest));
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, path) = rest.split_once('/').unwrap_or((rest, ""));
        let mut ports =
            hosts.split(',').filter_map(|host| host.rsplit(']').next()?.split_once(':'));
        if login.contains(['/', '?']) || ports.any(|(_, port)| port.parse::<u16>().is_err()) {
            return Err(Error::new(
                "the URL is not like SCHEME://USER@HOST:PORT/NAME; give a password by --from-key-file or VICINAL_FROM_KEY, and write any other @ as %40",
            ));
        }
        let plain = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        let mut parameters = Vec::from_iter(pairs.map(|(key, value)| (plain(key), plain(value))));
        let given = parameters.extract_if(.., |(key, _)| key == "password").last().map(|of| of.1);
        let (user, password) =
            login.split_once(':').map_or((login, given), |of| (of.0, Some(plain(of.1))));
        let has_password = password.is_some();
        secrets.key = password.or(secrets.key);
        let path = path.split('/').filter(|part| !part.is_empty()).map(plain).collect();
        let (scheme, user, hosts) = (scheme.to_ascii_lowercase(), plain(user), hosts.to_owned());
        Ok(Self { system, has_password, scheme, user, hosts, path, parameters, secrets })
    }

    pub(crate) fn has_tls(&self) -> bool {
        self.scheme.ends_with("+https")
            || self.secrets.ca.is_some()
            || self.secrets.identity.is_some()
    }

    /// The URL of the server. Without a port, it has this one, or 443 under TLS.
    pub(crate) fn origin(&self, port: u16) -> String {
        let has_port = self.hosts.rsplit(']').next().is_some_and(|end| end.contains(':'));
        let port = if has_port || self.has_tls() { String::new() } else { format!(":{port}") };
        format!("http{}://{}{port}", if self.has_tls() { "s" } else { "" }, self.hosts)
    }

    /// The parts of the path. Those in front of the collection may be left out.
    pub(crate) fn names<const N: usize>(
        &self,
        defaults: [&str; N],
        form: &str,
    ) -> Result<[String; N]> {
        if !(1..=N).contains(&self.path.len()) || !self.parameters.is_empty() {
            let scheme = &self.scheme;
            return Err(Error::new(format!(
                "write {scheme}://HOST:PORT/{form}, and give a key by --from-key-file"
            )));
        }
        let mut names = defaults.map(str::to_owned);
        names[N - self.path.len()..].clone_from_slice(&self.path);
        Ok(names)
    }

    /// A server's answer may repeat what it was sent.
    pub(crate) fn without_key(&self, text: &str) -> String {
        let key = self.secrets.key.as_ref().filter(|key| !key.is_empty());
        key.map_or_else(|| text.to_owned(), |key| text.replace(key, "…"))
    }
}

impl std::fmt::Display for Address {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}://{}/{}", self.scheme, self.hosts, self.path.join("/"))
    }
}
