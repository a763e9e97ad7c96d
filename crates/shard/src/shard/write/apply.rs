//! Applies committed commands to a shard.

use super::far_values::Lacking;
use super::fence::Fence;
use super::live_rows::{Applied, Existing, existing, passing};
use super::notes::{WriteKind, WriteNote};
use super::requests::Digest;
use super::state::State;
use super::update::{apply_update, find};
use crate::command::format::{self, Envelope, Kind, Part};
use crate::command::{
    Guard, NeededLevel, NullVectors, Split, Updated, UpdatedRows, decode_filter, decode_guard,
    decode_ids, decode_rows, decode_text, decode_update,
};
use crate::shard::{Settings, Shard};
use crate::write::WriteOutcome;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use vicinal_cluster::Committed;

use vicinal_segment::{Chunk, ColumnSizes, CompiledFilter, MemorySegment, RowNames, Sought};
use vicinal_storage::LogPosition;
use vicinal_types::limits::{COLUMN_BYTES_MAX, SHORT_STRING_BYTES_MAX, UPDATED_BYTES_MAX};
use vicinal_types::{ErrorKind, Ids, Schema, Version};

/// A command, decoded before the state is locked.
pub(super) enum Write {
    Rows { kind: Kind, chunk: Box<Chunk>, nulls: NullVectors, guard: Guard },
    Delete { ids: Ids, guard: Guard },
    DeleteWhere(Box<CompiledFilter>),
    Update(Box<Updated>),
    Fence(Box<Fence>),
    Layout(Bytes),
    Split(Split),
}

impl Write {
    /// Whether it comes from a request, and not from the shard's leader.
    fn is_of_rows(&self) -> bool {
        !matches!(self, Self::Fence(_) | Self::Layout(_) | Self::Split(_))
    }

    /// Its note for the past, without the count of rows.
    fn note(&self, index: u64, micros: u64) -> Option<WriteNote> {
        let (kind, has_filter) = match self {
            Self::Rows { kind: Kind::Insert, .. } => (WriteKind::Insert, false),
            Self::Rows { guard, .. } => (WriteKind::Upsert, guard.replaced.is_some()),
            Self::Delete { .. } => (WriteKind::Delete, false),
            Self::DeleteWhere(_) => (WriteKind::Delete, true),
            Self::Update(update) => {
                (WriteKind::Update, matches!(update.rows, UpdatedRows::Where { .. }))
            }
            Self::Fence(_) | Self::Layout(_) | Self::Split(_) => return None,
        };
        Some(WriteNote { index, micros, ended: 0, kind, has_filter, undone: None })
    }

    /// The filters that decide which rows it changes.
    fn filters(&self) -> impl Iterator<Item = &CompiledFilter> {
        let (guard, filter) = match self {
            Self::Rows { guard, .. } | Self::Delete { guard, .. } => (Some(guard), None),
            Self::DeleteWhere(filter) => (None, Some(&**filter)),
            Self::Update(update) => match &update.rows {
                UpdatedRows::Ids { guard, .. } => (Some(guard), None),
                UpdatedRows::Where { filter, .. } => (None, Some(&**filter)),
            },
            Self::Fence(_) | Self::Layout(_) | Self::Split(_) => (None, None),
        };
        guard.into_iter().flat_map(Guard::filters).chain(filter)
    }
}

impl Shard {
    /// Applies commands in order; one outcome each. It stops before an update whose far values are
    /// not at hand, and [is waiting](Self::is_waiting) then. The rest must be offered again later.
    ///
    /// # Panics
    /// If an entry is not a command of this shard, which means a bug or another program's log. The
    /// group stops and reports it.
    pub fn apply(self: &Arc<Self>, commands: &[Committed]) -> Vec<Applied> {
        let mut outcomes = Vec::with_capacity(commands.len());
        if self.is_waiting() && self.keeps_waiting() {
            return outcomes;
        }
        let mut runs = commands.split_inclusive(|command| format::is_fence(&command.data));
        let lacking = runs.find_map(|run| self.apply_run(run, &mut outcomes));
        if self.fetching.is_waiting.swap(lacking.is_some(), Ordering::AcqRel)
            && !outcomes.is_empty()
        {
            self.fetching.fetch.lock().failure = None;
        }
        if let Some(lacking) = lacking {
            self.fetch_for(lacking, &commands[outcomes.len()..]);
        }
        self.indexes.request_links();
        outcomes
    }

    /// Applies commands that have one schema: only the last one may be a fence. Returns what the
    /// update lacks at which it has stopped.
    fn apply_run(
        self: &Arc<Self>,
        commands: &[Committed],
        outcomes: &mut Vec<Applied>,
    ) -> Option<Lacking> {
        let decoded: Vec<_> = commands.iter().map(|command| self.decode(command)).collect();
        let settings = self.settings();
        let limits = settings.segments;
        let (before, mut lacking) = (outcomes.len(), Lacking::default());
        let mut state = self.base.state.write();
        let successors_before = state.successors_written;
        for (command, (envelope, write)) in commands.iter().zip(decoded) {
            if state.all_growing().any(|growing| is_too_much(growing, &write, &settings)) {
                state.freeze();
            }
            let extended = NeededLevel::OF_LOG.iter().position(|of| of.level == envelope.level);
            if let Some(at) = extended {
                state.last_extended[at] = command.index;
            }
            // The higher level of its filter would hide a long text.
            let may_hide = extended.is_some()
                && envelope.kind != Kind::DeleteWhere
                && command.data.len() > SHORT_STRING_BYTES_MAX;
            if envelope.level == NeededLevel::LONG_TEXTS.level || may_hide {
                self.has_long_texts.store(true, Ordering::Release);
            }
            let position = LogPosition { index: command.index, term: command.term };
            let applied = if write.is_of_rows() && !self.admit_cut(&mut state, &command.data) {
                let positions = vec![(self.group, command.index)];
                Some(Ok(WriteOutcome { is_outdated: true, positions, ..WriteOutcome::default() }))
            } else {
                let command_of = (position, (&envelope, &command.data[..]), write);
                self.apply_one(&mut state, command_of, &settings, &mut lacking).transpose()
            };
            let Some(outcome) = applied else { break };
            outcomes.push(outcome);
            state.applied = position;
            self.applied_index.store(command.index, Ordering::Release);
            self.base.applied_micros.fetch_max(envelope.time.order_micros, Ordering::AcqRel);
            // A freeze must not be the reason for the next one.
            if envelope.kind != Kind::Layout {
                state.growing().command_bytes += command.data.len() as u64;
                state.first_change.get_or_insert_with(|| self.base.clock.now());
            }
            if state.is_full(limits) && self.base.peers().is_none() {
                state.freeze();
            }
        }
        self.base.publish(&mut state);
        let successors = state.successors_written - successors_before;
        drop(state);
        self.indexes.count_writes(outcomes[before..].iter().flatten(), successors);
        self.indexes.request_analysis();
        self.base.freeze_if_full();
        if self.has_files_to_write() {
            self.request_flush();
        }
        (outcomes.len() < before + commands.len()).then_some(lacking)
    }

    /// Records the applied position, which also covers entries without a command.
    pub fn applied(&self, position: LogPosition) {
        let mut state = self.base.state.write();
        state.applied = state.applied.max(position);
        drop(state);
        self.entrance.note_applied(position.term, position.index);
    }

    fn decode(&self, command: &Committed) -> (Envelope, Write) {
        let (index, collection) = (command.index, self.base.collection);
        let decoded = format::decode(&command.data).and_then(|(envelope, parts)| {
            let write = self.decode_write(&envelope, &parts, index)?;
            Ok((envelope, write))
        });
        match decoded {
            Ok((envelope, write)) if envelope.collection == collection => (envelope, write),
            Ok((envelope, _)) => {
                let found = envelope.collection;
                panic!("log entry {index} is of collection {found}, this shard holds {collection}")
            }
            Err(error) => {
                panic!("log entry {index} of collection {collection} cannot be applied: {error}")
            }
        }
    }

    pub(super) fn decode_write(
        &self,
        envelope: &Envelope,
        parts: &[Part],
        index: u64,
    ) -> Result<Write, format::CommandError> {
        let schema = &self.settings().schema;
        match envelope.kind {
            kind @ (Kind::Insert | Kind::Upsert) => {
                let rows = decode_rows(envelope, parts, schema, index)?;
                let guard = decode_guard(envelope, parts, schema)?;
                let nulls = NullVectors::decode(parts, schema, rows.len() as usize)?;
                Ok(Write::Rows { kind, chunk: Box::new(Chunk::new(rows)), nulls, guard })
            }
            Kind::Delete => {
                let guard = decode_guard(envelope, parts, schema)?;
                Ok(Write::Delete { ids: decode_ids(parts, schema)?, guard })
            }
            Kind::DeleteWhere => {
                Ok(Write::DeleteWhere(Box::new(decode_filter(envelope, parts, schema)?)))
            }
            Kind::Update => {
                let update = decode_update(envelope, parts, schema)?;
                let copies_dropped = !self.is_replicated();
                let copies_dropped = copies_dropped
                    || vicinal_storage::Bug::DroppedColumnCounts.is_on(&**self.files.disk());
                Ok(Write::Update(Box::new(Updated { copies_dropped, ..update })))
            }
            Kind::Fence => serde_json::from_slice(decode_text(parts)?)
                .map(Write::Fence)
                .map_err(|_| format::CommandError::Wrong("schema")),
            Kind::Layout => Ok(Write::Layout(Bytes::copy_from_slice(decode_text(parts)?))),
            Kind::Split => serde_json::from_slice(decode_text(parts)?)
                .map(Write::Split)
                .map_err(|_| format::CommandError::Wrong("split")),
            Kind::Catalogue => Err(format::CommandError::Wrong("kind, which is the catalogue's,")),
        }
    }

    /// Gives no outcome for an update that has to wait. `lacking` then says for what.
    fn apply_one(
        &self,
        state: &mut State,
        (position, (envelope, data), write): (LogPosition, (&Envelope, &[u8]), Write),
        settings: &Settings,
        lacking: &mut Lacking,
    ) -> Result<Option<WriteOutcome>, (ErrorKind, String)> {
        let (schema, index) = (&*settings.schema, position.index);
        let digest: Digest = format::digest_of(data);
        let repeated = envelope.request.and_then(|request| state.requests.get(request, index));
        if let Some((first, mut outcome)) = repeated {
            state.requests.check_digest(envelope.request, digest)?;
            outcome.positions = vec![(self.group, first)];
            outcome.first_slots =
                state.splits.iter().find(|of| of.index > first).map(|of| of.slots);
            return Ok(Some(outcome));
        }
        if self.is_replicated() && write.is_of_rows() {
            self.check_schema(envelope, &write, schema)?;
        }
        state.filtered(index, write.filters());
        let note = write.note(index, envelope.time.wall_micros);
        let mut outcome = match write {
            Write::Rows { kind, chunk, nulls, guard } => {
                let (outcome, kept) = apply_rows(state, index, kind, &chunk, &guard);
                append(state, *chunk, kept, &nulls, schema);
                outcome
            }
            Write::Delete { ids, guard } => apply_delete(state, index, &ids, &guard),
            Write::DeleteWhere(filter) => apply_delete_where(state, index, &filter),
            Write::Update(update) => {
                let targets = find(state, &update)?;
                *lacking = Lacking::default();
                lacking.add(state, &update, &targets.places);
                let Some(far) = self.far_values(index, lacking) else { return Ok(None) };
                let far = self.with_carried(far, (state, index), (&update, &targets.places));
                apply_update(state, index, (&update, targets, &far), settings)?
            }
            Write::Fence(fence) => {
                // Earlier rows followed the catalogue, so they must not share a file with later ones.
                if self.base.become_replicated() && state.first_change.is_some() {
                    state.freeze();
                }
                self.base.apply_fence((index, *fence), state.durable);
                WriteOutcome::default()
            }
            Write::Split(split) => self.apply_split(state, position, split),
            Write::Layout(text) => self.apply_layout(state, position, &text)?,
        };
        let ended = u32::try_from(outcome.replaced + outcome.deleted).unwrap_or(u32::MAX);
        let undone = format::undone_by(data);
        state.notes.extend(note.map(|note| WriteNote { ended, undone, ..note }));
        if let Some(request) = envelope.request {
            state.requests.forget(state.durable);
            state.requests.insert(index, (request, digest), &outcome);
        }
        outcome.positions = vec![(self.group, index)];
        Ok(Some(outcome))
    }

    /// Refuses a write that does not fit the schema of the last fence.
    fn check_schema(
        &self,
        envelope: &Envelope,
        write: &Write,
        schema: &Schema,
    ) -> Result<(), (ErrorKind, String)> {
        let (shard, version) = (self.group, envelope.schema_version);
        if version > self.base.fence_version() {
            let reason = format!("shard {shard} does not have version {version} of the schema yet");
            return Err((ErrorKind::Unavailable, format!("{reason}; retry")));
        }
        // Some replicas may still have the column's values, and others not.
        let mut read = write.filters().flat_map(CompiledFilter::reads);
        if read.any(|id| schema.columns().iter().all(|column| column.id != id)) {
            let reason = "the filter of the write reads a column that was dropped meanwhile";
            return Err((ErrorKind::Conflict, format!("{reason}; nothing was changed")));
        }
        // Its node did not know a model yet, which the column has got since.
        if let Write::Update(update) = write {
            let is_set = |id| update.vectors(id).is_some() || update.scalars(id).is_some();
            schema.check_embedded(is_set).map_err(|error| (error.kind(), error.to_string()))?;
        }
        Ok(())
    }
}

/// Whether the write would make a column of the growing segment too large for one file. Rows older
/// than a column count with its default.
fn is_too_much(growing: &MemorySegment, write: &Write, settings: &Settings) -> bool {
    let (brought, copied) = match write {
        Write::Rows { chunk, .. } => (ColumnSizes::of(&chunk.rows), 0),
        // The defaults and the other values that an update copies have a limit each.
        Write::Update(_) => (ColumnSizes::default(), 2 * UPDATED_BYTES_MAX as u64),
        Write::Delete { .. }
        | Write::DeleteWhere(_)
        | Write::Fence(_)
        | Write::Layout(_)
        | Write::Split(_) => {
            return false;
        }
    };
    let largest = ColumnSizes::largest(&[&growing.sizes, &brought], settings.scalars());
    growing.view.row_count > 0 && largest.saturating_add(copied) > COLUMN_BYTES_MAX as u64
}

/// Deletes the rows that a write replaces. Returns the outcome, and which of its rows are to be added.
fn apply_rows(
    state: &mut State,
    index: u64,
    kind: Kind,
    chunk: &Chunk,
    guard: &Guard,
) -> (WriteOutcome, Vec<u32>) {
    let mut outcome = WriteOutcome::default();
    let mut kept = Vec::with_capacity(chunk.len() as usize);
    let ids = (0..).zip(&chunk.hashes).map(|(row, &hash)| Sought::new(chunk.rows.name(row), hash));
    for (row, existing) in (0..).zip(existing(state, ids, guard)) {
        match (existing, kind) {
            (Existing::None, _) if !guard.existing_only => outcome.inserted += 1,
            (Existing::Expired(place), _) if !guard.existing_only => {
                state.delete(place, Version { index, ordinal: row });
                outcome.inserted += 1;
            }
            (Existing::Passing(place), Kind::Upsert) => {
                state.delete(place, Version { index, ordinal: row });
                outcome.replaced += 1;
            }
            (
                Existing::Passing(_) | Existing::None | Existing::Refused | Existing::Expired(_),
                _,
            ) => {
                outcome.left_out.push(row);
                continue;
            }
        }
        kept.push(row);
    }
    // The write's own rows are gone by now, and not added yet.
    let others = guard.replaced.as_ref().map(|filter| passing(state, filter)).unwrap_or_default();
    for (ordinal, place) in (chunk.len()..).zip(others) {
        state.remove(place, Version { index, ordinal });
        outcome.deleted += 1;
    }
    (outcome, kept)
}

/// Adds the kept rows of a write to the growing segments.
fn append(state: &mut State, chunk: Chunk, kept: Vec<u32>, nulls: &NullVectors, schema: &Schema) {
    if kept.len() == chunk.len() as usize && nulls.is_empty() {
        state.append(chunk, schema);
    } else {
        nulls.split(&chunk.rows, kept).for_each(|rows| state.append(Chunk::new(rows), schema));
    }
}

/// Deletes rows by id. Expired rows are removed too, but count as already gone.
fn apply_delete(state: &mut State, index: u64, ids: &Ids, guard: &Guard) -> WriteOutcome {
    let mut outcome = WriteOutcome::default();
    let ids = RowNames::new(ids, guard.key.as_ref()).iter().map(Sought::from);
    for (ordinal, existing) in (0..).zip(existing(state, ids, guard)) {
        if guard.versions.is_some() && existing == Existing::Refused {
            outcome.left_out.push(ordinal);
        }
        match existing {
            Existing::Passing(place) => {
                state.remove(place, Version { index, ordinal });
                outcome.deleted += 1;
            }
            Existing::Expired(place) => state.remove(place, Version { index, ordinal }),
            Existing::None | Existing::Refused => {}
        }
    }
    outcome
}

/// Deletes the rows that pass the filter. The result depends only on the state when the command is
/// applied.
fn apply_delete_where(state: &mut State, index: u64, filter: &CompiledFilter) -> WriteOutcome {
    let places = passing(state, filter);
    for (ordinal, place) in (0..).zip(&places) {
        state.remove(*place, Version { index, ordinal });
    }
    WriteOutcome { deleted: places.len() as u64, ..WriteOutcome::default() }
}
