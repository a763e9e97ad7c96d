//! A session, found by the URL, the variables and the password file of psql.

use super::tls;
use crate::address::{Address, Secrets};
use crate::error::{Error, Result};
use crate::pages::{CONNECT_TIMEOUT, RUNTIME, wait};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio_postgres::config::Host;
use tokio_postgres::types::ToSql;
use tokio_postgres::{Client, Config, Row};

/// Values print alike whatever the role's settings are. A policy fails a query instead of hiding rows.
const SETTINGS: &str = "
    SELECT set_config(name, value, false) FROM pg_settings JOIN (VALUES
        ('TimeZone', 'UTC'), ('DateStyle', 'ISO'), ('IntervalStyle', 'postgres'), ('bytea_output', 'hex'),
        ('extra_float_digits', '3'), ('row_security', 'off'), ('jit', 'off'), ('statement_timeout', '0'),
        ('transaction_timeout', '0'), ('idle_in_transaction_session_timeout', '0'),
        ('default_transaction_isolation', 'read committed')
    ) AS wanted (name, value) USING (name)";

/// A session.
pub struct Postgres {
    pub(super) client: Client,
    task: tokio::task::AbortHandle,
}

impl Postgres {
    /// Connects and signs in.
    ///
    /// # Errors
    /// If the server cannot be reached, or refuses us.
    pub fn connect(address: &Address) -> Result<Arc<Self>> {
        let (config, connector) = configure(address)?;
        // The library's own limit covers only the socket.
        let connecting = wait(async {
            tokio::time::timeout(3 * CONNECT_TIMEOUT, config.connect(connector)).await
        });
        let connected =
            connecting.map_err(|_| Error::passing(format!("{address} does not answer")))?;
        let (client, connection) = connected.map_err(|error| {
            let Error { message, is_passing } = error.into();
            let advice = match &message {
                told if told.contains("password") => {
                    "; give it by --from-key-file, PGPASSWORD or ~/.pgpass"
                }
                told if told.contains("UnknownIssuer") => "; name its authority with --from-ca",
                _ => "",
            };
            Error { message: format!("{address}: {message}{advice}"), is_passing }
        })?;
        let session = Self { client, task: RUNTIME.spawn(connection).abort_handle() };
        session.run(SETTINGS)?;
        Ok(Arc::new(session))
    }

    /// Names the database and its cluster. A promoted standby has the same.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn origin(&self) -> Result<String> {
        let may_ask = self
            .one("SELECT has_function_privilege('pg_control_system()', 'EXECUTE')", &[])?
            .get(0);
        let system = if may_ask { "(pg_control_system()).system_identifier" } else { "NULL" };
        Ok(self
            .one(&format!("SELECT concat_ws(' of system ', current_database(), {system})"), &[])?
            .get(0))
    }

    pub(super) fn run(&self, statements: &str) -> Result<()> {
        Ok(wait(self.client.batch_execute(statements))?)
    }

    pub(super) fn all(&self, query: &str, values: &[&(dyn ToSql + Sync)]) -> Result<Vec<Row>> {
        Ok(wait(self.client.query(query, values))?)
    }

    pub(super) fn one(&self, query: &str, values: &[&(dyn ToSql + Sync)]) -> Result<Row> {
        Ok(wait(self.client.query_one(query, values))?)
    }
}

impl Drop for Postgres {
    /// Otherwise the rest of an answer that nobody reads would still be received.
    fn drop(&mut self) {
        self.task.abort();
    }
}

fn configure(address: &Address) -> Result<(Config, tokio_postgres_rustls::MakeRustlsConnect)> {
    let variable = |name: &str| std::env::var(format!("PG{}", name.to_uppercase())).ok();
    let usual = [
        ("application_name", "vicinal"),
        ("connect_timeout", "10"),
        ("keepalives_idle", "30"),
        ("keepalives_interval", "10"),
    ];
    let mut all = BTreeMap::from(usual.map(|(key, value)| (key, value.to_owned())));
    let mut keys = vec!["user", "sslmode", "sslrootcert", "sslcert", "sslkey"];
    if address.hosts.is_empty() {
        all.insert("host", "localhost".to_owned());
        keys.extend(["host", "port"]);
    }
    all.extend(keys.into_iter().filter_map(|key| Some((key, variable(key)?))));
    all.extend(Some(("user", address.user.clone())).filter(|of| !of.1.is_empty()));
    let database = Some(address.path.join("/")).filter(|name| !name.is_empty());
    all.extend(database.or_else(|| variable("database")).map(|name| ("dbname", name)));
    all.extend(address.parameters.iter().map(|(key, value)| (&**key, value.clone())));

    let Secrets { key, ca, identity } = address.secrets.clone();
    let trusts_system = all.get("sslrootcert").is_some_and(|path| path == "system");
    let mode = all.remove("sslmode").filter(|_| ca.is_none() && !trusts_system);
    let mode = mode.unwrap_or_else(|| {
        if ca.is_some() || trusts_system { "verify-full" } else { "prefer" }.to_owned()
    });
    let mut file = |key| {
        let read = |path| {
            std::fs::read_to_string(&path)
                .map_err(|error| Error::new(format!("{key} {path}: {error}")))
        };
        all.remove(key).filter(|path| path != "system").map(read).transpose()
    };
    let identity =
        identity.or(file("sslcert")?.zip(file("sslkey")?).map(|(own, key)| own + "\n" + &key));
    let connector =
        tls::connector(&mode, &Secrets { key: None, ca: ca.or(file("sslrootcert")?), identity })?;
    let is_verified = ["verify-ca", "verify-full"].contains(&&*mode);
    all.insert(
        "sslmode",
        if is_verified { "require".to_owned() } else { mode.replace("allow", "prefer") },
    );

    let pairs = all
        .iter()
        .map(|(key, value)| format!("{key}={}", utf8_percent_encode(value, NON_ALPHANUMERIC)));
    let mut config: Config =
        format!("postgres://{}?{}", address.hosts, Vec::from_iter(pairs).join("&")).parse()?;
    if let Some(password) = key.or_else(|| variable("password")).or_else(|| saved_password(&config))
    {
        config.password(password);
    }
    // Keepalives notice a broken network only while nothing is being sent.
    config.tcp_user_timeout(config.get_tcp_user_timeout().map_or(6 * CONNECT_TIMEOUT, |own| *own));
    Ok((config, connector))
}

/// The password of the first line `host:port:database:user:password` that fits.
fn saved_password(config: &Config) -> Option<String> {
    let path = std::env::var_os("PGPASSFILE").map(Into::into);
    let text =
        std::fs::read_to_string(path.or_else(|| Some(std::env::home_dir()?.join(".pgpass")))?)
            .ok()?;
    let host =
        if let Some(Host::Tcp(host)) = config.get_hosts().first() { host } else { "localhost" };
    let user = config.get_user().map(str::to_owned).or_else(|| std::env::var("USER").ok())?;
    let port = config.get_ports().first().unwrap_or(&5432).to_string();
    let wanted = [host, &port, config.get_dbname().unwrap_or(&user), &user];
    text.lines().find_map(|line| {
        let password = wanted.iter().try_fold(line, |rest, field| {
            let field = field.replace('\\', r"\\").replace(':', r"\:") + ":";
            rest.strip_prefix("*:").or_else(|| rest.strip_prefix(&field))
        })?;
        Some(Vec::from_iter(password.split(r"\\").map(|part| part.replace('\\', ""))).join("\\"))
    })
}
