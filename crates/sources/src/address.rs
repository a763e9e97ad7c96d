//! The URL of a database, with its secrets set apart.

pub(crate) mod keywords;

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
    /// Empty for a string of keywords, which has only parameters.
    pub(crate) scheme: String,
    pub(crate) user: String,
    pub(crate) hosts: String,
    pub(crate) path: Vec<String>,
    pub(crate) parameters: Vec<(String, String)>,
    pub(crate) secrets: Secrets,
}

impl System {
    /// The system that a URL's scheme names. SQLAlchemy and JDBC add a word to it. Postgres also has
    /// strings like `host=db dbname=shop`, unless a file has that name.
    pub fn of(url: &str) -> Option<Self> {
        if keywords::is_connection(url) {
            return Some(Self::Postgres);
        }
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
        if keywords::is_connection(url) {
            return Self::of_keywords(url, secrets);
        }
        let known = System::of(url).zip(url.trim().split_once("://"));
        let (system, (scheme, rest)) = known.ok_or_else(|| {
            Error::new(
                "the URL of a database begins with postgres://, qdrant://, chroma:// or milvus://",
            )
        })?;
        let (login, rest) = login_end(rest).map_or(("", rest), |at| (&rest[..at], &rest[at + 1..]));
        let (rest, query) = rest.split_once('?').unwrap_or((rest, ""));
        let (hosts, path) = rest.split_once('/').unwrap_or((rest, ""));
        let mut ports =
            hosts.split(',').filter_map(|host| host.rsplit(']').next()?.split_once(':'));
        let is_port = |port: &str| {
            port.parse::<u16>().is_ok() || port.is_empty() && system == System::Postgres
        };
        if login.contains(['/', '?']) || !ports.all(|(_, port)| is_port(port)) {
            return Err(Error::new(
                "the URL is not like SCHEME://USER@HOST:PORT/NAME; give a password by --from-key-file or VICINAL_FROM_KEY, and write any other @ as %40",
            ));
        }
        let plain = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
        let mut parameters = Vec::from_iter(pairs.map(|(key, value)| (plain(key), plain(value))));
        let given = keywords::take_password(&mut parameters)?;
        let (user, password) =
            login.split_once(':').map_or((login, None), |of| (of.0, Some(plain(of.1))));
        let password = given.or(password);
        let has_password = password.is_some();
        secrets.key = password.or(secrets.key);
        let path = path.split('/').filter(|part| !part.is_empty()).map(plain).collect();
        let (scheme, user, hosts) = (scheme.to_ascii_lowercase(), plain(user), hosts.to_owned());
        Ok(Self { system, has_password, scheme, user, hosts, path, parameters, secrets })
    }

    fn of_keywords(text: &str, mut secrets: Secrets) -> Result<Self> {
        let mut parameters = keywords::parse(text).ok_or_else(|| Error::new("the connection is not like host=HOST dbname=NAME; put a value with spaces in single quotes"))?;
        let password = keywords::take_password(&mut parameters)?;
        let has_password = password.is_some();
        secrets.key = password.or(secrets.key);
        Ok(Self {
            system: System::Postgres,
            has_password,
            scheme: String::new(),
            user: String::new(),
            hosts: String::new(),
            path: Vec::new(),
            parameters,
            secrets,
        })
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
        if self.scheme.is_empty() {
            let shown = ["service", "host", "hostaddr", "port", "dbname"];
            // After `dbname= password=…`, the name of the database is the rest.
            let mut all = self
                .parameters
                .iter()
                .filter(|(key, value)| shown.contains(&&**key) && !value.contains(['=', '@']));
            f.write_str("postgres")?;
            return all.try_for_each(|(key, value)| write!(f, " {key}={value}"));
        }
        write!(f, "{}://{}/{}", self.scheme, self.hosts, self.path.join("/"))
    }
}

/// The last `@`, unless it is plainly in a parameter, as in `db/shop?user=app@example.com`.
fn login_end(rest: &str) -> Option<usize> {
    let is_plain = |pair: &str| {
        !pair.contains('@') || pair.split_once('=').is_some_and(|of| keywords::is_of_psql(of.0))
    };
    let parts = rest
        .split_once('?')
        .filter(|(front, query)| front.contains('/') && query.split('&').all(is_plain));
    parts.map_or(rest, |(front, _)| front).rfind('@')
}
