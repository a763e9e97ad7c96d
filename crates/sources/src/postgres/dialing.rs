//! Finds a server and signs in, as psql does.
//!
//! Sessions and replication share one way in, so that both obey the same demands. `tokio-postgres`
//! gets a stream that is signed in already.

mod files;
mod settings;

mod certificates;
mod link;
mod socket;
mod tls;

mod handover;
mod login;

#[cfg(test)]
mod tests;

pub(super) use link::Link;

use crate::address::Address;
use crate::error::{Error, Result};
use crate::pages::{CONNECT_TIMEOUT, RUNTIME};
use settings::{Host, Settings};
use socket::Place;
use std::sync::Arc;
use tokio_postgres::{Client, SimpleQueryMessage};

/// A session in which nothing is set or prepared.
pub(super) struct Dialed {
    pub(super) client: Client,
    pub(super) task: tokio::task::AbortHandle,
    pub(super) target: Target,
    pub(super) notes: Vec<String>,
    /// A pooler announces another number than `pg_backend_pid()` gives.
    pub(super) announced_pid: Option<i32>,
}

/// The one server that was chosen, with all settings. Its name is not looked up again.
#[derive(Clone)]
pub(super) struct Target {
    settings: Arc<Settings>,
    host: Host,
    place: Place,
    has_tls: bool,
}

/// A message of the server, without its length.
pub(super) struct Frame {
    pub(super) tag: u8,
    pub(super) body: bytes::Bytes,
}

/// A failed attempt.
struct Miss {
    error: Error,
    next: Next,
}

/// What psql tries after a failure.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Next {
    Host,
    /// The same host with TLS or without it, if `sslmode` allows both.
    Encryption,
    Nothing,
}

type Attempt<T> = std::result::Result<T, Miss>;

/// Connects to the first host that fits.
pub(super) async fn session(address: &Address) -> Result<Dialed> {
    let settings = Arc::new(Settings::read(address, &|name| std::env::var(name).ok())?);
    let mut errors = Vec::new();
    let rounds = match settings.get("target_session_attrs").unwrap_or("any") {
        "prefer-standby" => vec!["standby", "any"],
        kind => vec![kind],
    };
    'rounds: for kind in rounds {
        errors.clear();
        for host in &settings.hosts {
            let Miss { mut error, next } = match dial(&settings, host, kind).await {
                Ok(dialed) => return Ok(dialed),
                Err(miss) => miss,
            };
            if settings.hosts.len() > 1 || address.hosts.is_empty() {
                error.message = format!("{}:{}: {error}", host.name, host.port);
            }
            errors.push(error);
            if next != Next::Host && !host.is_guessed {
                break 'rounds;
            }
        }
    }
    let Error { message, is_passing, .. } = joined(&errors);
    let advice = match &message {
        told if told.contains("password missing") || told.contains("authentication failed") => {
            "; give it by --from-key-file, PGPASSWORD or ~/.pgpass"
        }
        told if told.contains("UnknownIssuer") => "; name its authority with --from-ca",
        _ => "",
    };
    let notes = String::from_iter(settings.notes.iter().map(|note| format!("; {note}")));
    Err(Error {
        message: format!("{address}: {message}{advice}{notes}"),
        is_passing,
        is_mendable: true,
    })
}

impl Target {
    /// Signs in for logical replication, with further settings of the session.
    pub(super) async fn replication(&self, settings: &[(&str, &str)]) -> Result<Link> {
        let startup = [&[("replication", "database")], settings].concat();
        let linking = async {
            let mut link = self.open().await?.ok_or_else(lacks_tls)?;
            login::sign_in(&mut link, self, &startup).await?;
            Ok(link)
        };
        in_time(&self.settings, linking).await.map_err(|miss| miss.error)
    }

    /// Returns nothing if the server declines TLS.
    async fn open(&self) -> Attempt<Option<Link>> {
        let stream = self.place.connect(&self.settings).await?;
        if !self.has_tls {
            return Ok(Some(Link::new(stream)));
        }
        tls::secure(stream, &self.settings, &self.host.name)
            .await
            .map_err(|error| Miss { error, next: Next::Encryption })
    }

    /// Tries it with TLS and without, in the order of `sslmode`.
    async fn negotiate(mut self, kind: &str) -> Attempt<Dialed> {
        let ways: &[bool] = match (&self.place, self.settings.mode()) {
            (Place::Unix(_), _) | (Place::Tcp(_), "disable") => &[false],
            (Place::Tcp(_), "allow") => &[false, true],
            (Place::Tcp(_), "prefer") => &[true, false],
            (Place::Tcp(_), _) => &[true],
        };
        let mut errors = Vec::new();
        for has_tls in ways {
            self.has_tls = *has_tls;
            match self.enter(kind).await {
                Ok(Some(mut dialed)) => {
                    let failure = errors.first().filter(|_| !has_tls);
                    dialed.notes.extend(failure.map(|error| format!("the connection is not encrypted, which sslmode=require would forbid; {error}")));
                    return Ok(dialed);
                }
                Ok(None) => {}
                Err(Miss { error, next }) => {
                    errors.push(error);
                    if next != Next::Encryption {
                        return Err(Miss { error: joined(&errors), next });
                    }
                }
            }
        }
        Err(if errors.is_empty() { lacks_tls() } else { joined(&errors) }.into())
    }

    async fn enter(&self, kind: &str) -> Attempt<Option<Dialed>> {
        let Some(mut link) = self.open().await? else { return Ok(None) };
        let announced_pid = login::sign_in(&mut link, self, &[]).await?;
        let (client, connection) = handover::adopt(link).await?;
        // Until the server is chosen, giving up must also end the task.
        let mut tasks = tokio::task::JoinSet::new();
        let task = tasks.spawn_on(connection, RUNTIME.handle());
        check_kind(&client, kind).await?;
        tasks.detach_all();
        let notes = self.settings.notes.clone();
        Ok(Some(Dialed { client, task, target: self.clone(), notes, announced_pid }))
    }
}

impl From<Error> for Miss {
    fn from(error: Error) -> Self {
        Self { next: if error.is_passing { Next::Host } else { Next::Nothing }, error }
    }
}

/// Tries each address of a host.
async fn dial(settings: &Arc<Settings>, host: &Host, kind: &str) -> Attempt<Dialed> {
    let mut places = in_time(settings, async { Ok(Place::all_of(host).await?) }).await?;
    settings.balance(&mut places);
    let mut errors = Vec::new();
    for place in places {
        let target =
            Target { settings: Arc::clone(settings), host: host.clone(), place, has_tls: false };
        match in_time(settings, target.negotiate(kind)).await {
            Err(Miss { error, next: Next::Host }) => errors.push(error),
            outcome => return outcome,
        }
    }
    Err(Miss { error: joined(&errors), next: Next::Host })
}

async fn in_time<T>(settings: &Settings, work: impl Future<Output = Attempt<T>>) -> Attempt<T> {
    let limit = settings.seconds("connect_timeout").unwrap_or(3 * CONNECT_TIMEOUT);
    tokio::time::timeout(limit, work).await.map_err(|_| socket::silence())?
}

async fn check_kind(client: &Client, kind: &str) -> Result<()> {
    let query = match kind {
        "primary" => "SELECT NOT pg_catalog.pg_is_in_recovery()",
        "standby" => "SELECT pg_catalog.pg_is_in_recovery()",
        "read-write" => "SELECT pg_catalog.current_setting('transaction_read_only') = 'off'",
        "read-only" => "SELECT pg_catalog.current_setting('transaction_read_only') = 'on'",
        _ => return Ok(()),
    };
    let answer = client.simple_query(query).await?;
    if answer.iter().any(|part| matches!(part, SimpleQueryMessage::Row(row) if matches!(row.try_get(0), Ok(Some("t"))))) {
        return Ok(());
    }
    Err(Error::passing(format!("the server does not fit target_session_attrs={kind}")))
}

fn lacks_tls() -> Error {
    Error::new("the server does not support TLS; turn on its setting `ssl`, or lower sslmode")
}

/// Another round is worthwhile if any way in may open by itself.
fn joined(errors: &[Error]) -> Error {
    let mut messages = Vec::from_iter(errors.iter().map(|error| &*error.message));
    messages.dedup();
    Error {
        is_passing: errors.iter().any(|error| error.is_passing),
        ..Error::new(messages.join("; "))
    }
}
