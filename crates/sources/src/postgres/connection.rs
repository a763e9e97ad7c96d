//! A session that leaves nothing behind: no setting, no prepared statement and no open transaction.
//! Behind a pooler, the application's queries come next on the same connection.

use super::dialing::{self, Dialed};
use crate::address::Address;
use crate::error::{Error, Result};
use crate::pages::wait;
use futures_util::future::join;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use tokio_postgres::error::SqlState;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Client, Row, Statement};

/// Values print alike whatever the role's settings are.
pub(super) const SPELLING: [&str; 5] = [
    "TimeZone = 'UTC'",
    "DateStyle = 'ISO'",
    "IntervalStyle = 'postgres'",
    "bytea_output = 'hex'",
    "extra_float_digits = 3",
];

/// A policy fails a query instead of hiding rows. We give up a wait for a lock before Postgres looks
/// for a deadlock, which might end the application's migration.
const CONDUCT: [&str; 6] = [
    "row_security = off",
    "jit = off",
    "max_parallel_workers_per_gather = 0",
    "statement_timeout = 0",
    "idle_in_transaction_session_timeout = 0",
    "lock_timeout = '400ms'",
];

/// Only newer releases have this setting.
const UNHURRIED: &str = "SELECT set_config('transaction_timeout', '0', true) WHERE current_setting('transaction_timeout', true) <> '0'";

/// A value of a statement.
pub(super) type Parameter<'a> = (&'a (dyn ToSql + Sync), Type);

pub(super) type Answer<T> = std::result::Result<T, tokio_postgres::Error>;

/// When the end of a transaction is sent.
#[derive(Clone, Copy)]
enum Commit {
    AfterAnswers,
    AtOnce,
}

/// A session.
pub struct Postgres {
    pub(super) dialed: Dialed,
    /// Set only on a direct connection.
    pub(super) shape: OnceLock<Statement>,
    /// Whether all statements belong to one transaction.
    has_snapshot: AtomicBool,
}

pub(super) fn text(value: &(impl ToSql + Sync)) -> Parameter<'_> {
    (value, Type::TEXT)
}

pub(super) fn oid(value: &u32) -> Parameter<'_> {
    (value, Type::OID)
}

impl Postgres {
    /// Connects and signs in.
    ///
    /// # Errors
    /// If the server cannot be reached, or refuses us.
    pub fn connect(address: &Address) -> Result<Arc<Self>> {
        let dialed = wait(dialing::session(address))?;
        Ok(Arc::new(Self { dialed, shape: OnceLock::new(), has_snapshot: AtomicBool::new(false) }))
    }

    /// The parts of the URL that were passed over.
    pub fn notes(&self) -> &[String] {
        &self.dialed.notes
    }

    /// Names the database and its cluster. A promoted standby has the same.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn origin(&self) -> Result<String> {
        let may_ask =
            self.holds("SELECT has_function_privilege('pg_control_system()', 'EXECUTE')", &[])?;
        let system = if may_ask { "(pg_control_system()).system_identifier" } else { "NULL" };
        Ok(self
            .one(&format!("SELECT concat_ws(' of system ', current_database(), {system})"), &[])?
            .get(0))
    }

    /// Whether a pooler stands in between. It announces a process id of its own making.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn is_pooled(&self) -> Result<bool> {
        Ok(self.dialed.announced_pid != Some(self.one("SELECT pg_backend_pid()", &[])?.get(0)))
    }

    /// The end of the log.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn log_end(&self) -> Result<u64> {
        let row = self.one("SELECT pg_current_wal_flush_lsn()", &[])?;
        Ok(row.get::<_, tokio_postgres::types::PgLsn>(0).into())
    }

    pub(super) fn client(&self) -> &Client {
        &self.dialed.client
    }

    /// Does some work in a transaction of its own, and again while somebody holds a lock.
    pub(super) fn transaction<T>(&self, work: impl AsyncFn(&Client) -> Answer<T>) -> Answer<T> {
        self.transact(Commit::AfterAnswers, work)
    }

    /// The same in one round trip. The work must send all its requests when it is first polled.
    pub(super) fn pipeline<T>(&self, work: impl AsyncFn(&Client) -> Answer<T>) -> Answer<T> {
        self.transact(Commit::AtOnce, work)
    }

    fn transact<T>(&self, commit: Commit, work: impl AsyncFn(&Client) -> Answer<T>) -> Answer<T> {
        let client = self.client();
        if self.has_snapshot.load(Ordering::Relaxed) {
            return wait(work(client));
        }
        let begin = format!("BEGIN ISOLATION LEVEL READ COMMITTED; {} {UNHURRIED}", settings());
        loop {
            let outcome = wait(async {
                // Requests leave in the order in which they are first polled.
                let working = join(client.batch_execute(&begin), work(client));
                let ending = client.batch_execute("COMMIT");
                let ((begun, done), ended) = match commit {
                    Commit::AfterAnswers => (working.await, ending.await),
                    Commit::AtOnce => join(working, ending).await,
                };
                begun.and(done).and_then(|value| ended.map(|()| value))
            });
            if !outcome
                .as_ref()
                .is_err_and(|error| error.code() == Some(&SqlState::LOCK_NOT_AVAILABLE))
            {
                return outcome;
            }
        }
    }

    /// Begins a snapshot, which all statements see until its end. `lock` comes before it.
    pub(super) fn begin_snapshot(&self, lock: &str) -> Result<()> {
        self.has_snapshot.store(true, Ordering::Relaxed);
        self.run(&format!(
            "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; {} SET LOCAL lock_timeout = 0; {lock}; {UNHURRIED}",
            settings()
        ))
    }

    pub(super) fn run(&self, statements: &str) -> Result<()> {
        Ok(self.transaction(async |client| client.batch_execute(statements).await)?)
    }

    /// The types of the answer must be built into Postgres, or the library prepares a statement to look them up.
    pub(super) fn all(&self, query: &str, values: &[Parameter<'_>]) -> Result<Vec<Row>> {
        Ok(self.pipeline(async |client| client.query_typed(query, values).await)?)
    }

    pub(super) fn one(&self, query: &str, values: &[Parameter<'_>]) -> Result<Row> {
        self.all(query, values)?.pop().ok_or_else(|| Error::passing("the table has just changed"))
    }

    pub(super) fn holds(&self, query: &str, values: &[Parameter<'_>]) -> Result<bool> {
        Ok(self.one(query, values)?.get(0))
    }
}

impl Drop for Postgres {
    /// Otherwise the rest of an answer that nobody reads would still be received.
    fn drop(&mut self) {
        self.dialed.task.abort();
    }
}

fn settings() -> String {
    SPELLING.iter().chain(&CONDUCT).map(|setting| format!("SET LOCAL {setting};")).collect()
}
