//! A replication slot, and the publication of the same name.
//!
//! The slot only says which keys have changed. It lacks large values that an update left alone, so
//! values are always selected from the table.

use super::columns::Column;
use super::connection::Postgres;
use super::needs;
use super::relation::{Key, Relation};
use crate::error::{Error, Result};
use crate::pages::wait;
use futures_util::TryStreamExt as _;
use pg_walstream::{LogicalReplicationMessage as Message, LogicalReplicationParser, TupleData};
use postgres_protocol::escape::escape_identifier;
use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;
use tokio_postgres::types::{PgLsn, ToSql};

/// Postgres ends a batch with the transaction that reaches so many messages. It decodes the log from
/// the slot's restart point for each batch, so small ones would cost more.
const MESSAGES_MAX: i32 = 50_000;

/// Beyond so many keys of a batch, which take 30 MB, all rows are compared instead.
const KEYS_MAX: usize = 250_000;

/// Names the publication if it has all changes of this table. Older releases lack the
/// columns for lists and filters.
const PUBLISHED: &str = "
    SELECT concat_ws(' ', p.xmin, r.oid) FROM pg_publication p JOIN pg_publication_rel r ON prpubid = p.oid
    WHERE pubname = $1 AND prrelid = $2 AND pubinsert AND pubupdate AND pubdelete
        AND coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NULL";

const POSITION: &str = "
    SELECT confirmed_flush_lsn, pg_current_wal_flush_lsn() FROM pg_replication_slots
    WHERE slot_name = $1 AND database = current_database() AND wal_status <> 'lost' AND confirmed_flush_lsn IS NOT NULL";

const PEEK: &str = "
    SELECT data FROM pg_logical_slot_peek_binary_changes($1::text::name, $2, $3, 'proto_version', '1', 'publication_names', $1)";

/// Whether all these transactions show. The log has 32 bits of an id, and the epoch is the nearest.
const SHOWN: &str = "
    SELECT NOT EXISTS (SELECT FROM unnest($1::int8[]) AS id, CAST(pg_snapshot_xmax(pg_current_snapshot())::text AS int8) AS now
        WHERE pg_xact_status((now + ((id - now) << 32 >> 32))::text::xid8) = 'in progress')";

const DROP: &str = "
    SELECT pg_drop_replication_slot(slot_name) FROM pg_replication_slots WHERE slot_name = $1 AND database = current_database()";

/// The slot of one table.
pub struct Slot {
    /// It differs once the publication was changed, and so may have missed rows.
    pub publication: String,
    name: String,
    relation: Arc<Relation>,
}

/// The next transactions of a slot. A query sees all of them.
#[derive(Default)]
pub struct Changes {
    /// The rows that they wrote or deleted.
    pub keys: BTreeSet<Key>,
    /// Whether these are all that were in the log.
    pub is_caught_up: bool,
    transactions: Vec<i64>,
    end: u64,
}

/// Whether a test has planted this bug, to see that it is caught.
fn is_planted(bug: &str) -> bool {
    cfg!(debug_assertions) && std::env::var("VICINAL_PLANTED").is_ok_and(|planted| planted == bug)
}

impl Slot {
    /// Checks what is needed, and publishes the table unless that is done.
    ///
    /// # Errors
    /// All that Postgres lacks, with the statements that grant it.
    pub fn open(relation: Arc<Relation>, name: &str) -> Result<Self> {
        relation.key_columns()?;
        let mut slot = Self { publication: String::new(), name: name.to_owned(), relation };
        let (Relation { session, name: table, .. }, name) =
            (&*slot.relation, escape_identifier(name));
        // From 18 on, an identity with a generated column that is not published fails all updates.
        let is_recent =
            session.one("SELECT current_setting('server_version_num')::int >= 180000", &[])?.get(0);
        let options = if is_recent { " WITH (publish_generated_columns = stored)" } else { "" };
        let publishing = format!(
            "DROP PUBLICATION IF EXISTS {name}; CREATE PUBLICATION {name} FOR TABLE {table}{options};"
        );
        let publishing = slot.published()?.is_none().then_some(&*publishing);
        needs::check(&slot.relation, publishing)?;
        publishing.map(|statements| session.run(statements)).transpose()?;
        slot.publication = slot.published()?.unwrap_or_default();
        Ok(slot)
    }

    /// Drops a slot and its publication.
    ///
    /// # Errors
    /// If the role may not, with the statement.
    pub fn remove(session: &Postgres, name: &str) -> Result<()> {
        session.all(DROP, &[&name])?;
        let statement = format!("DROP PUBLICATION IF EXISTS {};", escape_identifier(name));
        session.run(&statement).map_err(|error| {
            Error::new(format!("the slot is dropped, but {error}; have an admin run: {statement}"))
        })
    }

    /// Whether Postgres would fill its disk for a slot that nobody reads.
    ///
    /// # Errors
    /// Those of the connection.
    pub fn is_unbounded(&self) -> Result<bool> {
        Ok(self
            .relation
            .session
            .one("SELECT current_setting('max_slot_wal_keep_size') = '-1'", &[])?
            .get(0))
    }

    /// Makes the slot anew. Afterwards each change is in it, or shows in a query. It waits for the
    /// transactions that are open.
    ///
    /// # Errors
    /// Those of Postgres, such as too few slots.
    pub fn renew(&self) -> Result<()> {
        let session = &self.relation.session;
        session.all(DROP, &[&self.name])?;
        session
            .all("SELECT FROM pg_create_logical_replication_slot($1, 'pgoutput')", &[&self.name])?;
        // A commit from before the slot may still wait for a synchronous standby.
        let now: String = session.one("SELECT pg_current_xact_id()::text", &[])?.get(0);
        self.wait_until("SELECT pg_snapshot_xmin(pg_current_snapshot()) > $1::text::xid8", &now)
    }

    /// The next changes, which stay in the slot. None if it cannot tell them, as when it is lost.
    ///
    /// # Errors
    /// Those of Postgres.
    pub fn peek(&self) -> Result<Option<Changes>> {
        let Some(row) = self.relation.session.all(POSITION, &[&self.name])?.pop() else {
            return Ok(None);
        };
        let (done, end): (PgLsn, PgLsn) = (row.get(0), row.get(1));
        if self.published()?.as_ref() != Some(&self.publication) {
            return Ok(None);
        } else if done >= end {
            return Ok(Some(Changes { is_caught_up: true, ..Changes::default() }));
        }
        let Some(changes) = wait(self.decode(end))? else { return Ok(None) };
        if !is_planted("early-select") {
            self.wait_until(SHOWN, &changes.transactions)?;
        }
        if is_planted("early-advance") {
            self.advance(&changes)?;
        }
        Ok(Some(changes))
    }

    /// Lets Postgres forget these changes, and those of other tables among them.
    ///
    /// # Errors
    /// Those of Postgres.
    pub fn advance(&self, changes: &Changes) -> Result<()> {
        if changes.end > 0 {
            let end = PgLsn::from(changes.end);
            self.relation
                .session
                .all("SELECT FROM pg_replication_slot_advance($1, $2)", &[&self.name, &end])?;
        }
        Ok(())
    }

    fn published(&self) -> Result<Option<String>> {
        let Relation { session, oid, .. } = &*self.relation;
        Ok(session.all(PUBLISHED, &[&self.name, oid])?.first().map(|row| row.get(0)))
    }

    fn wait_until(&self, query: &str, value: &(dyn ToSql + Sync)) -> Result<()> {
        while !self.relation.session.one(query, &[value])?.get::<_, bool>(0) {
            wait(async { tokio::time::sleep(Duration::from_millis(20)).await });
        }
        Ok(())
    }

    async fn decode(&self, end: PgLsn) -> Result<Option<Changes>> {
        let values: [&(dyn ToSql + Sync); 3] = [&self.name, &end, &MESSAGES_MAX];
        let mut rows = std::pin::pin!(self.relation.session.client.query_raw(PEEK, values).await?);
        let (mut parser, key) =
            (LogicalReplicationParser::with_protocol_version(1), self.relation.key_columns()?);
        // Each partition has its own order of columns.
        let (mut changes, mut places, mut left) =
            (Changes::default(), HashMap::new(), MESSAGES_MAX);
        while let Some(row) = rows.try_next().await? {
            left = left.saturating_sub(1);
            #[expect(
                clippy::wildcard_enum_match_arm,
                reason = "a TRUNCATE changes the shape, and the others no row"
            )]
            let (table, tuples) =
                match parser.parse_wal_message(row.get(0)).map_err(Error::new)?.message {
                    Message::Insert { relation_id, tuple }
                    | Message::Delete { relation_id, old_tuple: tuple, .. } => {
                        (relation_id, [Some(tuple), None])
                    }
                    Message::Update { relation_id, old_tuple, new_tuple, .. } => {
                        (relation_id, [old_tuple, Some(new_tuple)])
                    }
                    Message::Relation { relation_id, columns, .. } => {
                        let place = |name: &str| {
                            columns.iter().position(|of| of.is_key() && *of.name == *name)
                        };
                        places.insert(
                            relation_id,
                            key.iter().map(|of| place(&of.field.name)).collect::<Option<Vec<_>>>(),
                        );
                        continue;
                    }
                    Message::Begin { xid, .. } => {
                        changes.transactions.push(xid.into());
                        continue;
                    }
                    Message::Commit { end_lsn, .. } => {
                        changes.end = end_lsn;
                        continue;
                    }
                    _ => continue,
                };
            let Some(Some(places)) = places.get(&table).filter(|_| changes.keys.len() < KEYS_MAX)
            else {
                return Ok(None);
            };
            changes.keys.extend(tuples.iter().flatten().filter_map(|of| key_of(of, places, &key)));
        }
        if left > 0 {
            (changes.is_caught_up, changes.end) = (true, changes.end.max(end.into()));
        }
        Ok(Some(changes))
    }
}

/// A key that is stored out of line and unchanged stands only in the old tuple.
fn key_of(tuple: &TupleData, places: &[usize], key: &[&Column]) -> Option<Key> {
    let parts = places.iter().zip(key).map(|(at, of)| {
        let text = tuple.get_column(*at).filter(|of| of.is_text())?.as_str()?;
        Some(if of.base == "bpchar" { text.trim_end_matches(' ') } else { &text }.to_owned())
    });
    parts.collect()
}
