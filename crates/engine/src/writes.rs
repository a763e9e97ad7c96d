//! Writes on their way to the log: checked, cut by shard, counted against quotas, proposed.
//!
//! Everything that can refuse a write as a whole comes before its first part is proposed.

mod checked;
mod embedded;
mod outcomes;
mod splits;

use crate::catalogue::{LiveCollection, Member, Outcome};
use crate::cluster::Applied;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::handle::row_rule::RowRule;
use crate::journal::Journal;
use crate::request::{Collection, Done};
use crate::resources::quotas::{Coming, Holding, Replaced, Share};
use crate::upkeep::{holding, purge_command};
use bytes::Bytes;
use checked::{Checked, names_of};
use outcomes::{Outcomes, Part};
use splits::Cut;
use std::num::NonZeroU32;
use std::sync::{Arc, OnceLock};
use vicinal_cluster::ProposeError;
use vicinal_filter::RowFilter;
use vicinal_shard::command::{Header, NeededLevel};
use vicinal_shard::{Missing, Shard, UpsertCondition, Write, WriteOutcome};
use vicinal_types::{
    Cancel, CollectionId, Error, GroupId, RequestId, Result, RowBatch, SlotRange, Version, limits,
};

/// A write that may be proposed.
pub(crate) struct Proposal {
    pub(crate) commands: Commands,
    /// The quota share reserved until the write has an outcome. `None` if no quota limits it.
    share: Option<Share>,
    sending: Sending,
    /// `None` if it cannot meet a split.
    cut: Option<Cut>,
}

/// What all commands of a write take along.
#[derive(Clone, Default)]
struct Sending {
    /// The collection, if the commands go to their leaders on any node.
    forwarded: Option<CollectionId>,
    journal: Option<Arc<Journal>>,
    cancel: Option<Cancel>,
    partial: Option<Arc<OnceLock<WriteOutcome>>>,
}

/// The commands of a write.
pub(crate) enum Commands {
    /// For the only shard of a collection.
    One(GroupId, Bytes),
    /// For each shard that the write bears on, in the order of slots. There is at least one.
    Cut(Vec<WritePart>),
}

/// The part of a write that goes to one shard.
pub(crate) struct WritePart {
    group: GroupId,
    slots: SlotRange,
    command: Bytes,
    /// The places of its rows in the request. Empty for a write by filter.
    places: Vec<u32>,
}

impl CollectionHandle {
    /// Writes to the collection. `done` gets the outcome once the write is durable and visible.
    /// Never waits for the disk.
    pub fn write(&self, write: Write, request: Option<RequestId>, done: Done<WriteOutcome>) {
        match self.live().and_then(|live| self.proposal(live, &write, request)) {
            Err(error) => done(Err(error)),
            Ok(proposal) => self.propose(write, proposal, done),
        }
    }

    /// The same handle, whose writes stop trying their filters when `cancel` says so.
    #[must_use]
    pub fn writing_until(mut self, cancel: Cancel) -> Self {
        self.terms.write_cancel = Some(cancel);
        self
    }

    /// The same handle, whose writes by id leave out each row that has not this version when they are
    /// applied. [`Version::NO_ROW`] expects no row. They always wait for their outcome.
    #[must_use]
    pub fn expecting(mut self, versions: Option<Arc<[Version]>>) -> Self {
        self.terms.versions = versions;
        self
    }

    /// The same handle, whose writes are refused if their request id has come with another digest.
    #[must_use]
    pub fn with_digest(mut self, digest: Option<NonZeroU32>) -> Self {
        self.terms.digest = digest;
        self
    }

    /// The same handle, whose next write leaves the outcome of the shards that have applied it there, if others
    /// fail.
    #[must_use]
    pub fn keeping_partial(mut self, partial: Option<Arc<OnceLock<WriteOutcome>>>) -> Self {
        self.terms.partial = partial;
        self
    }

    /// The same handle, whose upserts also delete the other rows that pass a filter.
    #[must_use]
    pub fn replacing(mut self, filter: Option<RowFilter>) -> Self {
        self.terms.replaced = filter.map(Arc::new);
        self
    }

    /// That filter, within the caller's rows.
    fn replaced(&self, write: &Write, rule: Option<&RowRule<'_>>) -> Result<Option<RowFilter>> {
        let Some(filter) = self.terms.replaced.as_deref() else { return Ok(None) };
        if !matches!(write, Write::Upsert(_)) || self.terms.versions.is_some() {
            return Err(Error::invalid(
                "`replace` goes with no condition, `existing_only` or versions",
            ));
        }
        rule.map_or_else(|| Ok(filter.clone()), |rule| rule.and(Some(filter))).map(Some)
    }

    /// Makes sure that versions of rows can be used.
    ///
    /// # Errors
    /// `Invalid` below their feature level.
    pub fn check_versions(&self) -> Result<()> {
        NeededLevel::VERSIONS.check(self.engine.catalogue().level_in_force())
    }

    /// Like [`write`](Self::write), but waits for the outcome.
    ///
    /// # Errors
    /// The error in the write's outcome.
    pub fn write_blocking(&self, write: Write, request: Option<RequestId>) -> Result<WriteOutcome> {
        self.engine.wait_for(|done| self.write(write, request, done))
    }

    pub(crate) fn proposal(
        &self,
        live: Arc<LiveCollection>,
        write: &Write,
        request: Option<RequestId>,
    ) -> Result<Proposal> {
        let (proposal, [memory_bytes, disk_bytes]) =
            self.uncounted_proposal(live, write, request)?;
        self.engine.background().budget().add(memory_bytes);
        if proposal.sending.forwarded.is_none() {
            self.engine.background().disk_room().admit(disk_bytes);
        }
        Ok(proposal)
    }

    /// Also returns the bytes that it will take of this node's memory, and of a disk.
    fn uncounted_proposal(
        &self,
        live: Arc<LiveCollection>,
        write: &Write,
        request: Option<RequestId>,
    ) -> Result<(Proposal, [u64; 2])> {
        // In a cluster each leader checks its shard and its own room.
        let cluster = self.engine.cluster();
        let forwarded = cluster.peers.is_in_cluster().then_some(live.info.id);
        let is_local = forwarded.is_none();
        // A write may go to a second leader or meet a split, and must not be doubled then.
        let may_repeat = !is_local || live.info.is_splitting();
        let request = request.or_else(|| may_repeat.then(|| cluster.new_request_id()));
        if let Some(only) = live.shards.only().filter(|_| is_local) {
            live.shards.shard(only)?.check_writable()?;
        }
        let makes_room = matches!(write, Write::Delete(_) | Write::DeleteWhere(_));
        if !makes_room && is_local {
            self.engine.background().disk_room().check_write()?;
            self.engine.background().budget().check_write()?;
        }
        // All parts get one time, so that `now()` and expiry are the same in every shard.
        let applied_micros = live.shards.open().map(|shard| shard.applied_micros()).max();
        let header = Header {
            database: live.database,
            collection: live.info.id,
            schema_version: live.info.schema_version,
            request,
            time: self.engine.command_time(applied_micros.unwrap_or_default()),
        };
        let (rule, key, within) =
            (self.rule_for(&live)?, self.key_of_write(write)?, self.within_key(write)?);
        let write = within.as_ref().unwrap_or(write);
        let ruled = rule.as_ref().map(|rule| rule.restrict(write.clone())).transpose()?;
        let (write, replaced) =
            (ruled.as_ref().unwrap_or(write), self.replaced(write, rule.as_ref())?);
        let checked = Checked::new(&header, &live.info.spec, (write, key.as_ref()), rule.as_ref())?;
        let checked = if self.reaches_expired { checked.reaching_expired() } else { checked };
        self.check_texts(&live.info.spec.schema, write)?;
        let (copied_bytes, checked) = (checked.copied_bytes(), checked.filling_from(&self.sources));
        let schema = &live.info.spec.schema;
        let checked =
            checked.on_terms(schema, &self.terms)?.replacing(&header, schema, replaced.as_ref())?;
        let commands = match live.shards.only() {
            Some(only) => Commands::One(only.group, checked.encode(&header, schema)?),
            None => {
                let check =
                    |of: &Member| if is_local { writable(&live, of).map(drop) } else { Ok(()) };
                Commands::Cut(cut(&live, &header, checked, check)?)
            }
        };
        let len = self.engine.check_commands(&commands)?;
        let bytes = len as u64 + copied_bytes;
        let share = if makes_room { None } else { self.engine.share_of(&live, write, bytes)? };
        let cut = may_repeat.then(|| Cut { live: Arc::clone(&live), request, bytes: len });
        let (journal, cancel) = (self.terms.journal.clone(), self.terms.write_cancel.clone());
        let sending = Sending { forwarded, journal, cancel, partial: self.terms.partial.clone() };
        let taken = [if is_local { bytes } else { copied_bytes }, bytes];
        Ok((Proposal { commands, share, sending, cut }, taken))
    }

    /// Deletes the rows that expired at least an hour ago, if the wall clock has not jumped since.
    /// Returns how many. In a cluster it takes the shards that this node leads. This also runs automatically once a minute.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped, and the errors of a write.
    pub fn purge_expired(&self) -> Result<u64> {
        let live = self.live()?;
        let mut parts = Vec::new();
        let upkeep = self.engine.upkeep();
        let long_past = upkeep.long_past.look();
        let is_local = !self.engine.cluster().peers.is_in_cluster();
        for member in live.shards.members().iter().filter(|of| is_local || of.opened.is_ok()) {
            let shard = writable(&live, member)?;
            let Some(long_past) = long_past else { continue };
            let part = |command| WritePart {
                group: member.group,
                slots: member.slots,
                command,
                places: Vec::new(),
            };
            parts.extend(purge_command(&live, shard, long_past, upkeep)?.map(part));
        }
        let commands = match (live.shards.only(), parts.first()) {
            (_, None) => return Ok(0),
            (Some(_), Some(only)) => Commands::One(only.group, only.command.clone()),
            (None, Some(_)) => Commands::Cut(parts),
        };
        let proposal = Proposal { commands, share: None, sending: Sending::default(), cut: None };
        Ok(self.engine.wait_for(|done| self.engine.propose(proposal, done))?.deleted)
    }
}

/// Makes a command for each shard that owns some of the ids, or for all that its filter can reach.
fn cut(
    live: &LiveCollection,
    header: &Header,
    checked: Checked<'_>,
    check: impl Fn(&Member) -> Result<()>,
) -> Result<Vec<WritePart>> {
    let schema = &live.info.spec.schema;
    let part = |member: &Member, command, places| {
        let Member { group, slots, splits, .. } = *member;
        let command = vicinal_shard::command::format::cut_for(command, splits);
        check(member).map(|()| WritePart { group, slots, command, places })
    };
    let reached = |checked: Checked<'_>| {
        let members = match checked.fixed_keys(schema) {
            Some(keys) => live.shards.reached_by(&keys),
            None => live.shards.members().iter().collect(),
        };
        let command = checked.encode(header, schema)?;
        members
            .into_iter()
            .map(|of| part(of, command.clone(), Vec::new()))
            .collect::<Result<Vec<_>>>()
    };
    let Some(names) = checked.names(schema) else { return reached(checked) };
    let of_shard = |(member, places): (_, Vec<u32>)| {
        part(member, checked.take(&places).encode(header, schema)?, places)
    };
    let mut parts = live.shards.cut(names).into_iter().map(of_shard).collect::<Result<Vec<_>>>()?;
    if let Some(deleting) = checked.only_deleting() {
        parts.extend(reached(deleting)?);
        // The sort is stable, so the part with rows stays.
        parts.sort_by_key(|part| part.slots.first());
        parts.dedup_by_key(|part| part.group);
    }
    Ok(parts)
}

/// The shard of a member, if it is open and takes writes.
fn writable<'a>(live: &LiveCollection, member: &'a Member) -> Result<&'a Arc<Shard>> {
    let shard = live.shards.shard(member)?;
    match shard.check_writable() {
        Err(error) if live.shards.only().is_none() => {
            let reason =
                format!("the whole write is refused, since shard {} says: {error}", member.group);
            Err(error.reworded(reason))
        }
        checked => checked.map(|()| shard),
    }
}

/// The outcome of a shard's command.
fn outcome_of(outcome: Result<Outcome, ProposeError>) -> Result<WriteOutcome> {
    match outcome? {
        Outcome::Shard(outcome) => outcome.map_err(|(kind, reason)| Error::new(kind, reason)),
        Outcome::Catalogue(_) => Err(Error::internal("a shard answered as the catalogue")),
    }
}

/// Counts the ids that have a row in their shard, with one entry for each shard on this node.
fn replaced(live: &LiveCollection, rows: &RowBatch) -> Vec<Replaced> {
    let names = names_of(&live.info.spec.schema, &rows.ids, &rows.scalars);
    let count = |member: &Member, places: &mut dyn Iterator<Item = usize>| {
        let shard = member.opened.as_ref().ok()?;
        // With this order, a row that is deleted in between counts as gone.
        let before = shard.deletions().count();
        let there = shard.locate_among(names, places).1.len() as u64;
        Some(Replaced::new(there, shard.deletions().clone(), before))
    };
    if let Some(only) = live.shards.only() {
        return count(only, &mut (0..rows.ids.len())).into_iter().collect();
    }
    let parts = live.shards.cut(names).into_iter();
    parts
        .filter_map(|(member, places)| count(member, &mut places.iter().map(|at| *at as usize)))
        .collect()
}

impl Engine {
    /// Proposes the commands of a write to their shards.
    fn propose(&self, proposal: Proposal, done: Done<WriteOutcome>) {
        let Proposal { commands, share, sending, .. } = proposal;
        let done = move |outcome| {
            // Release the share before the caller gets the outcome and sends its next write.
            drop(share);
            done(outcome);
        };
        match commands {
            Commands::One(group, command) => self.send(sending, group, command, done),
            Commands::Cut(parts) => {
                let apart = |WritePart { group, slots, command, places }| {
                    (Part { group, slots, places }, (group, command))
                };
                let (parts, commands): (_, Vec<_>) = parts.into_iter().map(apart).unzip();
                let outcomes = Outcomes::new(parts, sending.partial.clone(), Box::new(done));
                for (at, (group, command)) in commands.into_iter().enumerate() {
                    let outcomes = Arc::clone(&outcomes);
                    let deliver = move |outcome| outcomes.deliver(at, outcome);
                    self.send(sending.clone(), group, command, deliver);
                }
            }
        }
    }

    /// Proposes a command here, or has it taken to its leader.
    fn send(
        &self,
        Sending { forwarded, journal, cancel, .. }: Sending,
        group: GroupId,
        command: Bytes,
        done: impl FnOnce(Result<WriteOutcome>) + Send + 'static,
    ) {
        let noted = journal.clone();
        let done = move |outcome| {
            noted.inspect(|journal| journal.note_outcome(group));
            done(outcome);
        };
        let Some(collection) = forwarded else {
            journal.inspect(|journal| journal.note_attempt(group, self.node_id()));
            let node = self.node().clone();
            return self.catalogue().before_proposing(group, command, cancel, move |ready| {
                match ready {
                    Ok((proposed, entered)) => {
                        let reply = |outcome| {
                            drop(entered);
                            done(outcome_of(outcome));
                        };
                        node.propose(group, proposed, Box::new(reply));
                    }
                    Err(error) => done(Err(error)),
                }
            });
        };
        let reply = |applied: Result<Applied>| {
            done(applied.and_then(|applied| match applied {
                Applied::Shard(outcome) => Ok(outcome),
                Applied::Catalogue(..) => Err(Error::internal("a shard answered as the catalogue")),
            }));
        };
        self.cluster().submit_for((collection, group), command, (journal, cancel), Box::new(reply));
    }

    /// The collection's rows and bytes. Shards on other nodes count as they were last reported.
    pub(crate) fn holding_anywhere(&self, live: &LiveCollection) -> Holding {
        let places = live.shards.members().iter().zip(live.places());
        let elsewhere =
            places.filter(|(member, _)| member.opened.is_err()).filter_map(|(_, place)| {
                let reports = place
                    .copies
                    .running()
                    .filter_map(|it| self.cluster().report_of(place.group, it));
                let it = reports.max_by_key(|report| report.applied)?;
                Some(Holding {
                    rows: it.rows,
                    memory_bytes: it.memory_bytes,
                    disk_bytes: it.disk_bytes + it.far_bytes,
                })
            });
        elsewhere.chain([holding(live)]).sum()
    }

    /// Checks the sizes and the feature level of a write's commands. Returns their bytes.
    fn check_commands(&self, commands: &Commands) -> Result<usize> {
        let check = |command: &Bytes| {
            let (len, max) = (command.len(), limits::COMMAND_BYTES_MAX);
            if len > max {
                return Err(Error::exhausted(format!(
                    "the write has {len} bytes, the limit is {max}; split the batch"
                )));
            }
            self.catalogue().check_level(command).map(|()| len)
        };
        let parts = match commands {
            Commands::One(_, command) => return check(command),
            Commands::Cut(parts) => parts,
        };
        let len = parts.iter().map(|part| check(&part.command)).sum::<Result<usize>>()?;
        // Such a write could never be in the log's queue as a whole.
        let (count, max) = (parts.len(), self.options().write_bytes_waiting_max);
        if len > max {
            return Err(Error::exhausted(format!(
                "the write has {len} bytes for its {count} shards, and {max} may wait for the log; split the batch or shorten the filter"
            )));
        }
        Ok(len)
    }

    /// Reserves a write of `bytes` bytes in the quotas of its collection and database. `None` if
    /// they do not limit storage.
    fn share_of(&self, live: &LiveCollection, write: &Write, bytes: u64) -> Result<Option<Share>> {
        if !self.quotas().limits_growth(&live.info) {
            return Ok(None);
        }
        let (rows, replaced) = match write {
            Write::UpsertIf(_, UpsertCondition { missing: Missing::LeaveOut, .. })
            | Write::Delete(_)
            | Write::DeleteWhere(_)
            | Write::Update(_) => (0, Vec::new()),
            Write::Insert(rows) | Write::Upsert(rows) | Write::UpsertIf(rows, _) => {
                let replaced = replaced(live, rows);
                let there: u64 = replaced.iter().map(|of| of.rows).sum();
                (rows.ids.len() as u64 - there, replaced)
            }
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
            let own = || names().numbered(collection.id).map(|live| self.holding_anywhere(live));
            share.take(meter, || own().unwrap_or_default())?;
        }
        if let Some(meter) = quotas.database(collection) {
            share.take(meter, || {
                names()
                    .list(&collection.database)
                    .into_iter()
                    .map(|live| self.holding_anywhere(live))
                    .sum()
            })?;
        }
        Ok(share)
    }
}
