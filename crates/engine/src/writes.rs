//! Writes on their way to the log: checked, counted against quotas, proposed.

use crate::catalogue::{LiveCollection, Outcome};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::quotas::{Coming, Holding, Replaced, Share};
use crate::request::{Collection, Done};
use crate::row_rule::RowRule;
use crate::upkeep::{holding, purge_command};
use bytes::Bytes;
use std::sync::mpsc;
use vicinal_shard::command::format::Kind;
use vicinal_shard::command::{self, Header};
use vicinal_shard::{Missing, UpsertCondition, Write, WriteOutcome, validate};
use vicinal_types::{CollectionSpec, Error, GroupId, RequestId, Result, limits};

/// A write that may be proposed.
pub(crate) struct Proposal {
    pub(crate) group: GroupId,
    pub(crate) command: Bytes,
    /// The quota share reserved until the write has an outcome. `None` if no quota limits it.
    pub(crate) share: Option<Share>,
}

impl CollectionHandle {
    /// Writes to the collection. `done` gets the outcome once the write is durable and visible.
    /// Never waits for the disk.
    pub fn write(&self, write: Write, request: Option<RequestId>, done: Done<WriteOutcome>) {
        match self.proposal(&write, request) {
            Err(error) => done(Err(error)),
            Ok(proposal) => self.engine.propose(proposal, done),
        }
    }

    /// Like [`write`](Self::write), but waits for the outcome.
    ///
    /// # Errors
    /// The error in the write's outcome.
    pub fn write_blocking(&self, write: Write, request: Option<RequestId>) -> Result<WriteOutcome> {
        let (sender, receiver) = mpsc::sync_channel(1);
        let done = move |outcome| {
            // The receiver is there until it has the outcome.
            let _ = sender.send(outcome);
        };
        self.write(write, request, Box::new(done));
        receiver.recv().unwrap_or_else(|_| {
            Err(Error::unavailable("the node stopped before the write was done"))
        })
    }

    pub(crate) fn proposal(&self, write: &Write, request: Option<RequestId>) -> Result<Proposal> {
        let live = self.live()?;
        let shard = live.shard()?;
        shard.check_writable()?;
        let makes_room = matches!(write, Write::Delete(_) | Write::DeleteWhere(_));
        let budget = self.engine.background().budget();
        if !makes_room {
            self.engine.background().disk_room().check_write()?;
            budget.check_write()?;
        }
        let header = Header {
            database: live.database,
            collection: live.info.id,
            schema_version: live.info.schema_version,
            request,
            time: self.engine.command_time(shard.applied_micros()),
        };
        let rule = self.rule_for(&live)?;
        let ruled = rule.as_ref().map(|rule| rule.restrict(write.clone())).transpose()?;
        let write = ruled.as_ref().unwrap_or(write);
        let (command, copied_bytes) = encode(&header, &live.info.spec, write, rule.as_ref())?;
        let (len, max) = (command.len(), limits::COMMAND_BYTES_MAX);
        if len > max {
            return Err(Error::exhausted(format!(
                "the write has {len} bytes, the limit is {max}; split the batch"
            )));
        }
        let bytes = len as u64 + copied_bytes;
        let share = if makes_room { None } else { self.engine.share_of(&live, write, bytes)? };
        budget.add(bytes);
        Ok(Proposal { group: shard.group, command, share })
    }

    /// Deletes the rows that expired at least an hour ago, if the wall clock has not jumped since.
    /// Returns how many. This also runs automatically once a minute.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped, and the errors of a write.
    pub fn purge_expired(&self) -> Result<u64> {
        let live = self.live()?;
        let shard = live.shard()?;
        shard.check_writable()?;
        let upkeep = self.engine.upkeep();
        let Some(long_past) = upkeep.long_past.look() else { return Ok(0) };
        let command = purge_command(&live, long_past, &upkeep.times)?;
        let Some(command) = command else { return Ok(0) };
        let (sender, receiver) = std::sync::mpsc::sync_channel(1);
        let done = move |outcome| {
            // The receiver is there until it has the outcome.
            let _ = sender.send(outcome);
        };
        let proposal = Proposal { group: shard.group, command, share: None };
        self.engine.propose(proposal, Box::new(done));
        let stopped = || Error::unavailable("the node stopped before expired rows were deleted");
        Ok(receiver.recv().map_err(|_| stopped())??.deleted)
    }
}

/// Checks and encodes a write. Also returns the bytes that it copies from existing rows.
fn encode(
    header: &Header,
    spec: &CollectionSpec,
    write: &Write,
    rule: Option<&RowRule<'_>>,
) -> Result<(Bytes, u64)> {
    let mut guard = command::living_parts(header, spec)?;
    let schema = &spec.schema;
    let checked = |rows| {
        let rows = validate::rows(schema, rows)?;
        rule.map_or(Ok(()), |rule| rule.check_new(&rows)).map(|()| rows)
    };
    let command = match write {
        Write::Insert(rows) => {
            let rows = checked(rows)?;
            command::encode_rows(header, Kind::Insert, &rows, guard)
        }
        Write::Upsert(rows) => {
            let rows = checked(rows)?;
            command::encode_rows(header, Kind::Upsert, &rows, guard)
        }
        Write::UpsertIf(rows, condition) => {
            let rows = checked(rows)?;
            guard.extend(command::guard_parts(header, schema, condition)?);
            command::encode_rows(header, Kind::Upsert, &rows, guard)
        }
        Write::Delete(ids) => {
            validate::ids(schema, ids)?;
            if let Some(rule) = rule {
                guard.extend(command::guard_parts(header, schema, &rule.condition())?);
            }
            command::encode_delete(header, ids, guard)
        }
        Write::DeleteWhere(filter) => command::encode_delete_where(header, schema, filter, guard)?,
        Write::Update(update) => {
            let checked = validate::update(schema, update)?;
            let command = command::encode_update(header, schema, &update.rows, &checked, guard)?;
            return Ok((command, checked.copied_bytes));
        }
    };
    Ok((command, 0))
}

impl Engine {
    /// Proposes a command to a shard.
    pub(crate) fn propose(&self, proposal: Proposal, done: Done<WriteOutcome>) {
        let Proposal { group, command, share } = proposal;
        let done = move |outcome| {
            // Release the share before the caller gets the outcome and sends its next write.
            drop(share);
            done(match outcome {
                Ok(Outcome::Shard(outcome)) => {
                    outcome.map_err(|(kind, reason)| Error::new(kind, reason))
                }
                Ok(Outcome::Catalogue(_)) => {
                    Err(Error::internal("a shard answered as the catalogue"))
                }
                Err(error) => Err(Error::from(error)),
            });
        };
        self.node().propose(group, command, Box::new(done));
    }

    /// Reserves a write of `bytes` bytes in the quotas of its collection and database. `None` if
    /// they do not limit storage.
    fn share_of(&self, live: &LiveCollection, write: &Write, bytes: u64) -> Result<Option<Share>> {
        if !self.quotas().limits_growth(&live.info) {
            return Ok(None);
        }
        let (rows, replaced) = match write {
            Write::UpsertIf(_, UpsertCondition { missing: Missing::LeaveOut, .. }) => {
                (0, Replaced::default())
            }
            Write::Insert(rows) | Write::Upsert(rows) | Write::UpsertIf(rows, _) => {
                let shard = live.shard()?;
                // With this order, a row that is deleted in between counts as gone.
                let before = shard.deletions().count();
                let there = shard.locate(&rows.ids).1.len() as u64;
                let replaced = Replaced::new(there, shard.deletions().clone(), before);
                (rows.ids.len() as u64 - there, replaced)
            }
            Write::Delete(_) | Write::DeleteWhere(_) | Write::Update(_) => (0, Replaced::default()),
        };
        let adds = Holding { rows, memory_bytes: bytes, disk_bytes: bytes };
        self.share(&live.info, Coming { adds, replaced }).map(Some)
    }

    /// Reserves pending growth in the quotas of a collection and its database, until the data is
    /// stored or the operation fails.
    ///
    /// # Errors
    /// `Exhausted`, naming the quota, its usage and its limit.
    pub(crate) fn share(&self, collection: &Collection, coming: Coming) -> Result<Share> {
        let (quotas, names) = (self.quotas(), || self.catalogue().names());
        let mut share = Share::new(coming);
        if let Some(meter) = quotas.own(collection) {
            let own = || names().numbered(collection.id).map(|live| holding(live));
            share.take(meter, || own().unwrap_or_default())?;
        }
        if let Some(meter) = quotas.database(collection) {
            share.take(meter, || {
                names().list(&collection.database).into_iter().map(|live| holding(live)).sum()
            })?;
        }
        Ok(share)
    }
}
