//! A replication slot, and the publication of the same name.

use super::changes::{Changes, Decoder, Spelling};
use super::connection::{Parameter, Postgres, oid, text};
use super::encoding::{self, UNCONVERTED};
use super::keys::Keys;
use super::needs;
use super::relation::Relation;
use super::shape::TREE;
use super::stream::{Replication, Stream};
use crate::error::{Error, Result};
use crate::pages::wait;
use futures_util::TryStreamExt as _;
use postgres_protocol::escape::{escape_identifier, escape_literal};
use std::sync::Arc;
use std::time::Duration;
use tokio_postgres::types::{PgLsn, Type};

/// Postgres ends a peek with the transaction that reaches so many messages. It decodes the log from
/// the slot's restart point for each batch, so small ones would cost more.
const MESSAGES_MAX: i32 = 50_000;

/// Names the publication if it has all changes of this table. Older releases lack the
/// columns for lists and filters.
const PUBLISHED: &str = "
    SELECT concat_ws(' ', p.xmin, r.oid) FROM pg_publication p JOIN pg_publication_rel r ON prpubid = p.oid
    WHERE pubname = $1 AND prrelid = $2 AND pubinsert AND pubupdate AND pubdelete
        AND coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NULL";

const POSITION: &str = "
    SELECT confirmed_flush_lsn FROM pg_replication_slots
    WHERE slot_name = $1 AND database = current_database() AND wal_status <> 'lost' AND confirmed_flush_lsn IS NOT NULL";

const PEEK: &str = "
    SELECT data FROM pg_logical_slot_peek_binary_changes($1::text::name, $2, $3, 'proto_version', '1', 'publication_names', $1)";

/// Whether all these transactions show. The log has 32 bits of an id, and the epoch is the nearest.
const SHOWN: &str = "
    SELECT NOT EXISTS (SELECT FROM unnest($1::int8[]) AS id, CAST(pg_snapshot_xmax(pg_current_snapshot())::text AS int8) AS now
        WHERE pg_xact_status((now + ((id - now) << 32 >> 32))::text::xid8) = 'in progress')";

const DROP: &str = "
    SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()";

const OURS: &str = "
    SELECT slot_name::text FROM pg_replication_slots WHERE slot_name ~ '^vicinal_' AND database = current_database() ORDER BY 1";

/// The slot of one table.
#[derive(Clone)]
pub struct Slot {
    /// Its name.
    pub name: String,
    /// Its connection.
    pub session: Arc<Postgres>,
}

/// Reads a slot.
pub struct Feed {
    slot: Slot,
    spelling: Spelling,
    /// Without one, it peeks by SQL.
    stream: Option<Stream>,
    /// The end of the last peek. A slot beyond it was advanced by somebody else.
    peeked: u64,
}

/// Whether a test has planted this bug, to see that it is caught.
fn is_planted(bug: &str) -> bool {
    cfg!(debug_assertions) && std::env::var("VICINAL_PLANTED").is_ok_and(|planted| planted == bug)
}

/// All calls fail as Postgres does.
impl Slot {
    /// The names of the database's slots that a sync has made.
    pub fn names(session: &Postgres) -> Result<Vec<String>> {
        Ok(session.all(OURS, &[])?.iter().map(|row| row.get(0)).collect())
    }

    /// Fails with all that Postgres lacks, and the statements that grant it. It changes nothing.
    pub fn check_needs(&self, relation: &Relation) -> Result<()> {
        needs::check(relation, &self.name, self.publishing(relation)?.as_deref())
    }

    /// Publishes the table unless that is done, and returns its [`publication`](Self::publication).
    pub fn publish(&self, relation: &Relation) -> Result<String> {
        if let Some(statements) = self.publishing(relation)? {
            // Only a wait of more than a second makes autovacuum give way. Reads and writes pass this lock.
            self.session.run(&format!("SET LOCAL lock_timeout = '3s'; {statements}"))?;
        }
        Ok(self.publication(relation)?.unwrap_or_default())
    }

    /// Drops the publication if, after a migration, it makes the application's updates fail. Says whether it did.
    pub fn withdraw_if_harmful(&self, relation: &Relation) -> Result<bool> {
        let blocks = self
            .session
            .holds(&format!("{TREE}{}", needs::BLOCKS_WRITES), &[oid(&relation.oid)])?;
        if !blocks || self.publication(relation)?.is_none() {
            return Ok(false);
        }
        let statement = format!("DROP PUBLICATION IF EXISTS {};", escape_identifier(&self.name));
        self.session.run(&statement).map(|()| true).map_err(|error| {
            let message = format!("our publication makes the updates and deletes of {} fail, since it has no fitting replica identity, and {error}; have an admin run: {statement}", relation.name);
            Error { message, ..error }
        })
    }

    /// It differs once the publication was changed, and so may have missed rows.
    pub fn publication(&self, relation: &Relation) -> Result<Option<String>> {
        let rows = self.session.all(PUBLISHED, &[text(&self.name), oid(&relation.oid)])?;
        Ok(rows.first().map(|row| row.get(0)))
    }

    fn publishing(&self, relation: &Relation) -> Result<Option<String>> {
        // From 18 on, an identity with a generated column that is not published fails all updates.
        let is_recent = self
            .session
            .holds("SELECT current_setting('server_version_num')::int >= 180000", &[])?;
        let options = if is_recent { " WITH (publish_generated_columns = stored)" } else { "" };
        let name = escape_identifier(&self.name);
        let table = &relation.name;
        Ok(self.publication(relation)?.is_none().then(|| {
            format!("DROP PUBLICATION IF EXISTS {name}; CREATE PUBLICATION {name} FOR TABLE {table}{options};")
        }))
    }

    /// Drops it and its publication. Returns whether there was either.
    pub fn remove(&self) -> Result<bool> {
        let had_slot = !self.session.all(DROP, &[text(&self.name)])?.is_empty();
        let published = "SELECT EXISTS (SELECT FROM pg_publication WHERE pubname = $1)";
        let had_publication = self.session.holds(published, &[text(&self.name)])?;
        let statement = format!("DROP PUBLICATION IF EXISTS {};", escape_identifier(&self.name));
        self.session.run(&statement).map_err(|error| {
            Error::new(format!("the slot is dropped, but {error}; have an admin run: {statement}"))
        })?;
        Ok(had_slot || had_publication)
    }

    /// Whether Postgres would fill its disk for a slot that nobody reads.
    pub fn is_unbounded(&self) -> Result<bool> {
        self.session.holds("SELECT current_setting('max_slot_wal_keep_size') = '-1'", &[])
    }

    /// The place in the log from which it has all changes. None if it is missing or lost.
    pub fn position(&self) -> Result<Option<u64>> {
        let rows = self.session.all(POSITION, &[text(&self.name)])?;
        Ok(rows.first().map(|row| row.get::<_, PgLsn>(0).into()))
    }

    /// Makes it anew, and returns its position. Afterwards each change is in it, or shows in a query. It waits
    /// for the transactions that are open.
    pub fn renew(&self) -> Result<u64> {
        self.session.all(DROP, &[text(&self.name)])?;
        self.session.run(&format!(
            "SET LOCAL lock_timeout = 0; SELECT FROM pg_create_logical_replication_slot({}, 'pgoutput')",
            escape_literal(&self.name)
        ))?;
        // A commit from before the slot may still wait for a synchronous standby.
        let now: String = self.session.one("SELECT pg_current_xact_id()::text", &[])?.get(0);
        self.wait_until("SELECT pg_snapshot_xmin(pg_current_snapshot()) > $1::xid8", text(&now))?;
        self.position()?.ok_or_else(|| Error::passing("the new slot is gone"))
    }

    /// Lets Postgres forget the changes before a place.
    pub fn advance(&self, position: u64) -> Result<()> {
        if self.position()?.is_some_and(|own| own < position) {
            let values = [text(&self.name), (&PgLsn::from(position), Type::PG_LSN)];
            self.session.all("SELECT FROM pg_replication_slot_advance($1::name, $2)", &values)?;
        }
        Ok(())
    }

    /// Begins to read it.
    pub fn feed(&self, keys: &Keys, replication: Option<Replication>) -> Result<Feed> {
        let query = format!("SELECT {}", encoding::bytes_of("$1"));
        let name = |name: &String| Ok(self.session.one(&query, &[text(name)])?.get(0));
        let spelling = Spelling {
            keys: keys.clone(),
            names: keys.parts.iter().map(|part| name(&part.name)).collect::<Result<_>>()?,
            is_utf8: self.session.holds("SELECT getdatabaseencoding() = 'UTF8'", &[])?,
        };
        let start = |replication: Replication| {
            replication.start(&self.name, Decoder::new(spelling.clone()))
        };
        Ok(Feed {
            slot: self.clone(),
            peeked: self.position()?.unwrap_or_default(),
            stream: replication.map(start).transpose()?,
            spelling,
        })
    }

    fn wait_until(&self, query: &str, value: Parameter<'_>) -> Result<()> {
        let values = [value];
        while !self.session.holds(query, &values)? {
            wait(async { tokio::time::sleep(Duration::from_millis(20)).await });
        }
        Ok(())
    }
}

/// All calls fail as Postgres does. The feed is then of no more use.
impl Feed {
    /// Whether it gives each change only once. Otherwise it repeats them until they are confirmed.
    pub fn is_streamed(&self) -> bool {
        self.stream.is_some()
    }

    /// The next changes, which a query sees.
    pub fn take(&mut self) -> Result<Changes> {
        let mut changes = match &mut self.stream {
            Some(stream) => stream.take()?,
            None => self.peek()?,
        };
        self.peeked = self.peeked.max(changes.end);
        let parts = Vec::from_iter(std::mem::take(&mut changes.unconverted).into_iter().flatten());
        let (keys, parts) = (&self.spelling.keys, encoding::texts(&self.slot.session, &parts)?);
        changes.keys.extend(parts.chunks(keys.parts.len()).map(|parts| keys.key(parts)));
        let transactions = Vec::from(std::mem::take(&mut changes.transactions));
        if !transactions.is_empty() && !is_planted("early-select") {
            self.slot.wait_until(SHOWN, (&transactions, Type::INT8_ARRAY))?;
        }
        Ok(changes)
    }

    /// Lets Postgres forget the changes before a place.
    pub fn confirm(&self, position: u64) -> Result<()> {
        let Some(stream) = &self.stream else { return self.slot.advance(position) };
        stream.confirm(position);
        Ok(())
    }

    /// Ends it once Postgres has taken the last confirmation.
    pub fn close(self) -> Result<()> {
        self.stream.map_or(Ok(()), Stream::close)
    }

    fn peek(&self) -> Result<Changes> {
        let session = &self.slot.session;
        let end = session.log_end()?;
        let position = self.slot.position()?.ok_or_else(|| Error::passing("the slot is lost"))?;
        let last = PgLsn::from(end);
        session.transaction(async |client| {
            let mut changes = Changes::default();
            changes.has_unlisted = position > self.peeked;
            let mut left = MESSAGES_MAX;
            if position < end {
                client.batch_execute(&format!("SET LOCAL {UNCONVERTED}")).await?;
                let values =
                    [text(&self.slot.name), (&last, Type::PG_LSN), (&MESSAGES_MAX, Type::INT4)];
                let mut rows = std::pin::pin!(client.query_typed_raw(PEEK, values).await?);
                let mut decoder = Decoder::new(self.spelling.clone());
                while let Some(row) = rows.try_next().await? {
                    left = left.saturating_sub(1);
                    if let Err(error) = decoder.decode(row.get(0), &mut changes) {
                        return Ok(Err(error));
                    }
                }
            }
            changes.end = changes.end.max(if left > 0 { end } else { 0 });
            Ok(Ok(changes))
        })?
    }
}
