//! The settings of a connection: first the URL, then its service, then the variables.

use super::files;
use crate::address::{Address, Secrets, keywords};
use crate::error::{Error, Result};
use percent_encoding::percent_decode_str;
use std::collections::BTreeMap;
use std::hash::{BuildHasher as _, Hash, RandomState};
use std::path::PathBuf;
use std::time::Duration;

/// The values that we can honour.
const CHOICES: &[(&str, &[&str])] = &[
    ("sslmode", &["disable", "allow", "prefer", "require", "verify-ca", "verify-full"]),
    ("sslnegotiation", &["postgres", "direct"]),
    ("sslcertmode", &["disable", "allow", "require"]),
    ("ssl_min_protocol_version", &["tlsv1", "tlsv1.1", "tlsv1.2", "tlsv1.3"]),
    ("ssl_max_protocol_version", &["tlsv1.2", "tlsv1.3"]),
    ("channel_binding", &["disable", "prefer", "require"]),
    ("gssencmode", &["disable", "prefer"]),
    ("load_balance_hosts", &["disable", "random"]),
    ("min_protocol_version", &["3.0"]),
    ("max_protocol_version", &["3.0", "3.2", "latest"]),
    (
        "target_session_attrs",
        &["any", "read-write", "read-only", "primary", "standby", "prefer-standby"],
    ),
];
const NUMBERS: [&str; 6] = [
    "connect_timeout",
    "keepalives",
    "keepalives_idle",
    "keepalives_interval",
    "keepalives_count",
    "tcp_user_timeout",
];
const METHODS: [&str; 7] = ["none", "password", "md5", "scram-sha-256", "gss", "sspi", "oauth"];

/// Where the usual builds of psql look for a socket.
const SOCKET_FOLDERS: [&str; 2] = ["/var/run/postgresql", "/tmp"];

type Variables<'a> = &'a dyn Fn(&str) -> Option<String>;

/// Checked values, by the keywords of psql.
#[derive(Default)]
pub(super) struct Settings {
    values: BTreeMap<String, String>,
    home: Option<PathBuf>,
    saved_passwords: String,
    pub(super) user: String,
    pub(super) hosts: Vec<Host>,
    pub(super) secrets: Secrets,
    pub(super) notes: Vec<String>,
}

#[derive(Clone, Hash)]
pub(super) struct Host {
    /// A name, an address, or the folder of a socket.
    pub(super) name: String,
    pub(super) ip: Option<std::net::IpAddr>,
    pub(super) port: u16,
    /// Nobody named it, so a refusal does not end the search.
    pub(super) is_guessed: bool,
}

impl Settings {
    pub(super) fn read(address: &Address, variable: Variables<'_>) -> Result<Self> {
        let home = variable("HOME")
            .filter(|home| !home.is_empty())
            .map(PathBuf::from)
            .or_else(std::env::home_dir);
        let mut all = Self { home, secrets: address.secrets.clone(), ..Self::default() };
        all.take_address(address);
        all.take_parameters(address)?;
        all.take_service(variable)?;
        for (key, name) in keywords::variables() {
            all.fill(key, variable(name));
        }
        all.fill(
            "sslmode",
            variable("PGREQUIRESSL").filter(|of| of.starts_with('1')).map(|_| "require".to_owned()),
        );
        all.check_values()?;
        all.check_demands()?;
        let user = all.get("user").map(str::to_owned).or_else(|| whoami::username().ok());
        all.user = user.ok_or_else(|| Error::new("name a user in the URL, or by PGUSER"))?;
        all.hosts = all.list_hosts()?;
        if all.get("password").is_none()
            && let Some(path) = all.file("passfile", ".pgpass").filter(|path| path.exists())
        {
            match files::passwords(&path) {
                Ok(text) => all.saved_passwords = text,
                Err(error) => all.notes.push(error.message),
            }
        }
        Ok(all)
    }

    /// An empty value asks for the default.
    pub(super) fn get(&self, key: &str) -> Option<&str> {
        self.values.get(key).map(String::as_str).filter(|value| !value.is_empty())
    }

    pub(super) fn is(&self, key: &str, value: &str) -> bool {
        self.get(key) == Some(value)
    }

    pub(super) fn positive(&self, key: &str) -> Option<u32> {
        self.get(key)?.trim().parse().ok().filter(|number| *number > 0)
    }

    pub(super) fn seconds(&self, key: &str) -> Option<Duration> {
        Some(Duration::from_secs(self.positive(key)?.into()))
    }

    /// The file that is named, or else the usual one in the home folder if it exists.
    pub(super) fn file(&self, key: &str, usual: &str) -> Option<PathBuf> {
        self.get(key).map(PathBuf::from).or_else(|| self.at_home(usual))
    }

    /// The `sslmode` that holds.
    pub(super) fn mode(&self) -> &str {
        if self.secrets.ca.is_some() || self.is("sslrootcert", "system") {
            return "verify-full";
        }
        self.get("sslmode").unwrap_or("prefer")
    }

    pub(super) fn database(&self) -> &str {
        self.get("dbname").unwrap_or(&self.user)
    }

    pub(super) fn password(&self, host: &Host) -> Option<String> {
        let port = host.port.to_string();
        let saved = |name| {
            files::password(&self.saved_passwords, [name, &port, self.database(), &self.user])
        };
        let own = self.get("password").map(str::to_owned).or_else(|| saved(&host.name));
        own.or_else(|| saved("localhost").filter(|_| host.name.starts_with('/')))
    }

    /// Whether `require_auth` allows a method.
    pub(super) fn allows(&self, method: &str) -> bool {
        self.get("require_auth").is_none_or(|list| {
            list.split(',').any(|of| of.trim_start_matches('!') == method) != list.starts_with('!')
        })
    }

    pub(super) fn balance(&self, all: &mut [impl Hash]) {
        if self.is("load_balance_hosts", "random") {
            let order = RandomState::new();
            all.sort_by_key(|one| order.hash_one(one));
        }
    }

    fn at_home(&self, name: &str) -> Option<PathBuf> {
        Some(self.home.as_ref()?.join(name)).filter(|path| path.exists())
    }

    fn fill(&mut self, key: &str, value: Option<String>) {
        if let Some(value) = value {
            self.values.entry(key.to_owned()).or_insert(value);
        }
    }

    fn take_address(&mut self, address: &Address) {
        let mut names = Vec::new();
        let mut ports = Vec::new();
        for host in address.hosts.split(',') {
            let (name, port) =
                host.rsplit_once(':').filter(|_| !host.ends_with(']')).unwrap_or((host, ""));
            names.push(percent_decode_str(name.trim_matches(['[', ']'])).decode_utf8_lossy());
            ports.push(port);
        }
        for (key, value) in [
            ("host", names.join(",")),
            ("port", ports.join(",")),
            ("user", address.user.clone()),
            ("dbname", address.path.join("/")),
            ("password", address.secrets.key.clone().unwrap_or_default()),
        ] {
            self.fill(key, Some(value).filter(|value| !value.is_empty()));
        }
    }

    fn take_parameters(&mut self, address: &Address) -> Result<()> {
        for (key, value) in &address.parameters {
            let keyword = keywords::translated(key);
            if keywords::is_of_framework(key) || ["replication", "sslkeylogfile"].contains(&keyword)
            {
                let is_schema = ["schema", "currentSchema", "search_path"].contains(&keyword);
                let advice = if is_schema { "; name a schema by --table SCHEMA.TABLE" } else { "" };
                self.notes.push(format!("the parameter `{key}` is passed over{advice}"));
                continue;
            }
            if !keywords::is_of_psql(keyword) {
                return Err(Error::new(format!(
                    "the parameter `{key}` is unknown; remove it, or write it as for psql"
                )));
            }
            let value = match (&**key, &**value) {
                // The switches of other drivers never lower a demand.
                ("sslaccept", "strict" | "accept_invalid_certs") => continue,
                ("ssl" | "requiressl", "true" | "1" | "false" | "0") if self.demands_tls() => {
                    continue;
                }
                ("ssl", "true") if address.scheme.starts_with("jdbc:") => "verify-full",
                ("ssl" | "requiressl", "true" | "1") | ("sslmode", "no-verify") => "require",
                ("ssl" | "requiressl", "false" | "0") => "prefer",
                (_, value) => value,
            };
            self.values.insert(keyword.to_owned(), value.to_owned());
        }
        if address.parameters.iter().any(|(key, value)| key == "sslaccept" && value == "strict") {
            self.values.insert("sslmode".to_owned(), "verify-full".to_owned());
        }
        Ok(())
    }

    fn take_service(&mut self, variable: Variables<'_>) -> Result<()> {
        self.fill("service", variable("PGSERVICE"));
        let Some(name) = self.get("service") else { return Ok(()) };
        let own = variable("PGSERVICEFILE")
            .map(PathBuf::from)
            .or_else(|| self.at_home(".pg_service.conf"));
        let folder =
            variable("PGSYSCONFDIR").unwrap_or_else(|| "/etc/postgresql-common".to_owned());
        let shared =
            Some(PathBuf::from(folder).join("pg_service.conf")).filter(|path| path.exists());
        for path in own.into_iter().chain(shared) {
            if let Some(values) = files::service(&files::text(&path)?, name)? {
                values.into_iter().for_each(|(key, value)| self.fill(&key, Some(value)));
                return Ok(());
            }
        }
        Err(Error::new(format!(
            "the service `{name}` is not defined; name its file by PGSERVICEFILE"
        )))
    }

    fn demands_tls(&self) -> bool {
        !["disable", "allow", "prefer"].contains(&self.mode())
    }

    fn check_values(&mut self) -> Result<()> {
        for (key, choices) in CHOICES {
            let Some(value) = self.values.get_mut(*key) else { continue };
            value.make_ascii_lowercase();
            // An empty `sslmode` is more likely a lost value than a wish for the weak default.
            if !choices.contains(&value.as_str()) && (!value.is_empty() || *key == "sslmode") {
                let choices = choices.join(", ");
                let advice = if *key == "gssencmode" {
                    "; sslmode=verify-full encrypts without Kerberos"
                } else {
                    ""
                };
                return Err(Error::new(format!(
                    "this value of {key} is not supported; write one of {choices}{advice}"
                )));
            }
        }
        let is_wrong =
            |key: &&str| self.get(key).is_some_and(|of| of.trim().parse::<i32>().is_err());
        NUMBERS
            .into_iter()
            .find(is_wrong)
            .map_or(Ok(()), |key| Err(Error::new(format!("{key} must be a whole number"))))
    }

    fn check_demands(&self) -> Result<()> {
        if let Some(list) = self.get("require_auth") {
            let sign = if list.starts_with('!') { "!" } else { "" };
            if !list
                .split(',')
                .all(|of| of.strip_prefix(sign).is_some_and(|of| METHODS.contains(&of)))
            {
                let methods = METHODS.join(", ");
                return Err(Error::new(format!(
                    "require_auth takes some of {methods}, with a ! before each or before none"
                )));
            }
        }
        if self.is("sslnegotiation", "direct") && !self.demands_tls() {
            return Err(Error::new("sslnegotiation=direct needs sslmode=require or verify-full"));
        }
        if self.is("ssl_min_protocol_version", "tlsv1.3")
            && self.is("ssl_max_protocol_version", "tlsv1.2")
        {
            return Err(Error::new("ssl_min_protocol_version is above ssl_max_protocol_version"));
        }
        let key = ["scram_client_key", "scram_server_key"]
            .into_iter()
            .find(|key| self.get(key).is_some());
        key.map_or(Ok(()), |key| {
            Err(Error::new(format!("{key} is not supported; give the password by --from-key-file")))
        })
    }

    fn list_hosts(&self) -> Result<Vec<Host>> {
        let list = |key| self.get(key).map_or_else(Vec::new, |all| all.split(',').collect());
        let names = list("host");
        let ips = list("hostaddr");
        let ports = list("port");
        let count = names.len().max(ips.len()).max(1);
        if ![0, count].contains(&names.len())
            || ![0, count].contains(&ips.len())
            || ![0, 1, count].contains(&ports.len())
        {
            return Err(Error::new("host, hostaddr and port must list equally many values"));
        }
        let mut hosts = Vec::new();
        for at in 0..count {
            let port = ports.get(at).or(ports.first()).filter(|of| !of.is_empty());
            let port = port.map_or(Some(5432), |of| of.trim().parse().ok().filter(|of| *of > 0));
            let port = port.ok_or_else(|| Error::new("port must be from 1 to 65535"))?;
            let ip = ips.get(at).filter(|of| !of.is_empty());
            let name = names.get(at).filter(|of| !of.is_empty()).or(ip);
            let ip = ip
                .map(|of| of.parse())
                .transpose()
                .map_err(|_| Error::new("hostaddr must be an IP address; give a name as host"))?;
            let host =
                |of: &str| Host { name: of.to_owned(), ip, port, is_guessed: name.is_none() };
            if name.is_none() && self.get("requirepeer").is_some() {
                hosts.extend(SOCKET_FOLDERS.map(host));
                continue;
            }
            hosts.push(host(name.unwrap_or(&"localhost")));
            if name.is_none() {
                hosts
                    .extend(SOCKET_FOLDERS.into_iter().map(host).filter(|of| of.socket().exists()));
            }
        }
        self.balance(&mut hosts);
        Ok(hosts)
    }
}

impl Host {
    pub(super) fn socket(&self) -> PathBuf {
        format!("{}/.s.PGSQL.{}", self.name, self.port).into()
    }
}
