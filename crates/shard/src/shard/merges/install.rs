//! Replaces the inputs of a merge with the merged segment.

use super::Merges;
use super::allowance::paced;
use super::input::Input;
use super::output::Output;
use super::priorities::Lag;
use super::successors::kept_proxies;
use crate::shard::files::Addition;
use crate::shard::files::{
    Body, FarLedger, FileKind, IdRange, IndexEntry, MergeStep, MovedRun, SegmentEntry,
    TombstonesEntry,
};
use crate::shard::indexes::Relinked;
use crate::shard::write::{SealedState, State};
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_segment::{Proxy, SealedView, Tombstone};
use vicinal_types::{Error, Result, SegmentId};

impl Merges {
    /// Replaces the inputs in the manifest with the output, if any row is live. Then publishes the
    /// change to searches and removes the inputs' files. Files written are added to `files`.
    /// `step` is the merge if the log has decided it. Returns the bytes of the output.
    pub(super) fn install_merge(
        &self,
        (inputs, step): (&[Input], Option<&MergeStep>),
        output: Option<Output>,
        files: &mut Vec<PathBuf>,
    ) -> Result<u64> {
        let mut past = Addition::default();
        let added = inputs.iter().try_for_each(|input| self.write_ended(input, &mut past));
        files.extend(past.paths.iter().cloned());
        added?;
        let relinked = self.relink(inputs, output.as_ref());
        let _sealing = self.files.lock_sealing();
        if step.is_none() {
            self.check_undecided()?;
        }
        if output.as_ref().is_some_and(|output| output.leaves_columns) && !self.may_drop_columns() {
            return Err(Error::conflict(
                "rows were deleted by a filter while segments were merged without the columns that were dropped",
            ));
        }
        let (carried, durable) = {
            let state = self.base.state.read();
            output.iter().for_each(|output| inherit_lessons(&state, inputs, output));
            (carry(&state, inputs, output.as_ref())?, state.durable)
        };
        let rows = inputs.iter().map(Input::kept_count).sum::<usize>() as u64;
        let lag = Lag { rows, deleted: carried.len() as u64 };
        let carried: Vec<_> =
            carried.into_iter().filter(|tombstone| tombstone.version.index <= durable).collect();
        let carried = self.files.miscarry(carried);
        let tombstones = self.write_carried(&carried, files)?;
        let entry = output.as_ref().map(|output| entry(output, tombstones));
        let written = output.as_ref().map_or(0, Output::bytes);
        let obsolete = self.name_merge(inputs, step, entry, &past)?;
        let far = output.as_ref().and_then(|output| output.sealed.rows.far.clone());
        let heir = output.as_ref().map(|output| output.sealed.id);
        let replaced = self.show_merge(inputs, output, &relinked);
        let gone = Vec::from_iter(replaced.iter().map(|of| of.view.file.id));
        let mut queue = self.queue.lock();
        queue.priorities.note_end(&gone, heir, lag);
        queue.note_cost(&Vec::from_iter(inputs.iter().map(Input::id)));
        drop(queue);
        if let Some((far, tiers)) = far.zip(self.base.tiers()) {
            tiers.note_merged(self.base.collection, &far.pack);
        }
        // The next flush must not store the step as open.
        step.inspect(|step| self.forget_merge(&step.inputs));
        self.files.retire(&replaced);
        drop(replaced);
        self.files.remove_unless_named(obsolete);
        let read = inputs.iter().map(Input::bytes).sum();
        metrics::counter!("vicinal_compaction_read_bytes_total").increment(read);
        metrics::counter!("vicinal_compaction_written_bytes_total").increment(written);
        Ok(written)
    }

    /// Links the rows in memory to the output's graphs, as far as they extend those of the inputs.
    fn relink(&self, inputs: &[Input], output: Option<&Output>) -> Relinked {
        let replaced = Vec::from_iter(inputs.iter().filter(|of| of.is_replaced()).map(Input::id));
        let heirs = output.iter().flat_map(|output| &output.indexes).map(|(_, heir)| &**heir);
        self.indexes.relink(&replaced, &Vec::from_iter(heirs), &paced(&self.base.cancel))
    }

    fn write_carried(
        &self,
        carried: &[Tombstone],
        files: &mut Vec<PathBuf>,
    ) -> Result<Option<TombstonesEntry>> {
        if carried.is_empty() {
            return Ok(None);
        }
        let entry = self.files.write_tombstones(carried)?;
        files.push(self.files.path(FileKind::Tombstones, entry.file));
        Ok(Some(entry))
    }

    /// Records the merge in one manifest edit. Returns the files that are now obsolete.
    fn name_merge(
        &self,
        inputs: &[Input],
        step: Option<&MergeStep>,
        entry: Option<SegmentEntry>,
        past: &Addition,
    ) -> Result<Vec<PathBuf>> {
        let moved = moved_runs(&self.base.state.read(), inputs);
        // Index builds may have added files since, so change only this merge's entries.
        self.files.commit_past(past, |body| {
            let is_input = |id: SegmentId| replaces(inputs, id);
            let replaced = body.segments.iter().filter(|entry| is_input(entry.id));
            let obsolete = replaced
                .flat_map(SegmentEntry::files)
                .map(|(kind, file)| self.files.path(kind, file))
                .collect();
            let old = body.segments.clone();
            body.queries = self.indexes.queries();
            replace(body, is_input, entry);
            for (segment, run) in moved {
                body.segment(segment).into_iter().for_each(|entry| entry.moved.push(run.clone()));
            }
            if let Some(layout) = &mut body.layout {
                *layout = self.layout(layout.growing);
                layout.merges.retain(|open| Some(open) != step);
            }
            self.files.misreplace(body, old, is_input);
            obsolete
        })
    }

    /// Publishes the output to searches. Returns the replaced segments.
    fn show_merge(
        &self,
        inputs: &[Input],
        output: Option<Output>,
        relinked: &Relinked,
    ) -> Vec<SealedState> {
        let mut state = self.base.state.write();
        let tombstones = carry(&state, inputs, output.as_ref())
            .expect("only merges take segments away, in turn");
        let tombstones = self.files.miscarry(tombstones);
        let places = output.as_ref().map_or_else(Arc::default, |output| Arc::clone(&output.places));
        let is_near = output.as_ref().is_some_and(|output| output.pack.is_none());
        let host = output.as_ref().filter(|of| !of.indexes.is_empty()).map(|of| of.sealed.id);
        let proxies = (is_near && host.is_none()).then(|| kept_proxies(&state, inputs, &places));
        for (segment, MovedRun { rows, .. }) in moved_runs(&state, inputs) {
            let at = state.sealed_at(segment).expect("its rows were just carried");
            state.sealed[at].view.hide(rows.clone());
            state.sealed[at].moved.push(rows);
        }
        let is_input = |of: &SealedState| replaces(inputs, of.view.file.id);
        let place = state.sealed.iter().position(is_input).unwrap_or(state.sealed.len());
        let all = std::mem::take(&mut state.sealed);
        let (replaced, mut left): (Vec<_>, Vec<_>) = all.into_iter().partition(is_input);
        if let Some(Output { sealed, digest, choices, indexes, scalar_indexes, .. }) = output {
            let mut view = SealedView {
                file: sealed,
                indexes: indexes.into_iter().map(|(_, index)| index).collect(),
                scalar_indexes: scalar_indexes.map(|(_, indexes)| indexes).unwrap_or_default(),
                choices: choices.into(),
                live: None,
                deleted_count: 0,
                retained: None,
                succession: None,
            };
            tombstones.iter().for_each(|tombstone| _ = view.delete(tombstone.row));
            view.set_proxies(proxies.unwrap_or_default());
            left.insert(place, SealedState { view, tombstones, digest, moved: Vec::new() });
        }
        state.sealed = left;
        state.settle_proxies(|proxy| {
            let at = inputs.iter().position(|input| input.id() == proxy.segment)?;
            Some(Proxy { segment: host?, row: places[at].get(proxy.row)? })
        });
        relinked.install(&mut state);
        self.base.publish(&mut state);
        drop(state);
        self.indexes.forget_builds(|segment| replaces(inputs, segment));
        replaced
    }
}

/// Whether a segment goes away with a merge.
fn replaces(inputs: &[Input], segment: SegmentId) -> bool {
    inputs.iter().any(|input| input.id() == segment && input.is_replaced())
}

/// Hands on what queries have taught the input from which most rows of the output come.
fn inherit_lessons(state: &State, inputs: &[Input], output: &Output) {
    let replaced = inputs.iter().zip(&*output.places).filter(|(input, _)| input.is_replaced());
    let largest =
        replaced.max_by_key(|(input, places)| (places.count(), input.view.has_built_index()));
    let Some((largest, places)) = largest else { return };
    let Some(at) = state.sealed_at(largest.id()) else { return };
    let times = output.sealed.rows.len() as f32 / places.count().max(1) as f32;
    for (_, heir) in &output.indexes {
        state.sealed[at].view.index(heir.column).inspect(|former| heir.inherit(former, times));
    }
    for heir in &output.sealed.far_auditors {
        if let Some(former) = state.sealed[at].view.file.far_auditor(heir.column) {
            let inherited = former.auditor.ledger().grown(times);
            heir.auditor.amend(|ledger| *ledger = inherited);
        }
    }
}

/// The runs that leave the inputs of a tenant's move.
fn moved_runs(state: &State, inputs: &[Input]) -> Vec<(SegmentId, MovedRun)> {
    let of_input = |input: &Input| {
        let (rows, of) = (input.run.clone()?, &state.sealed[state.sealed_at(input.id())?]);
        Some((input.id(), MovedRun { live: of.view.live_in(rows.clone()), rows }))
    };
    inputs.iter().filter_map(of_input).collect()
}

/// The tombstones of rows that were copied to the output, with the output's row numbers, in version
/// order.
///
/// # Errors
/// `Internal` if an input is gone, or if its live row count does not match the kept rows.
fn carry(state: &State, inputs: &[Input], output: Option<&Output>) -> Result<Vec<Tombstone>> {
    let mut carried = Vec::new();
    let (mut first_row, mut live) = (0, 0);
    for input in inputs {
        let id = input.id();
        let gone = || Error::internal(format!("segment {id} went away while it was merged"));
        let of = &state.sealed[state.sealed_at(id).ok_or_else(gone)?];
        live += input.run.clone().map_or(of.view.live_count(), |run| of.view.live_in(run).into());
        let moved = of.tombstones.iter().filter_map(|tombstone| {
            let row = first_row + input.place(tombstone.row)?;
            let row = u32::try_from(row).expect("a segment's rows have 32-bit offsets");
            Some(Tombstone { row: output.map_or(row, |of| of.order.place(row)), ..*tombstone })
        });
        carried.extend(moved);
        first_row += input.kept_count();
    }
    if first_row as u64 != live + carried.len() as u64 {
        let carried = carried.len();
        return Err(Error::internal(format!(
            "a merged segment has {first_row} rows, of which {carried} were deleted since, instead of {live} that live; those it was made of are kept"
        )));
    }
    carried.sort_by_key(|tombstone| tombstone.version);
    Ok(carried)
}

fn entry(output: &Output, tombstones: Option<TombstonesEntry>) -> SegmentEntry {
    let index =
        |(file, index): &(u64, Arc<vicinal_segment::BuiltIndex>)| IndexEntry::new(*file, index);
    SegmentEntry {
        ids: IdRange::of(&output.sealed.rows.ids),
        digest: output.digest,
        pack: output.pack.clone(),
        tombstones,
        indexes: output.indexes.iter().map(index).collect(),
        scalar_indexes: output.scalar_indexes.as_ref().map(|(file, _)| *file),
        far_ledgers: FarLedger::all(&output.sealed),
        choices: output.choices.clone(),
        postings: output.postings.clone(),
        ..SegmentEntry::new(output.sealed.id, output.file, output.sealed.rows.len())
    }
}

/// Puts the entry at the position of the first segment that it replaces.
fn replace(body: &mut Body, is_input: impl Fn(SegmentId) -> bool, entry: Option<SegmentEntry>) {
    let place = body.segments.iter().position(|entry| is_input(entry.id));
    body.segments.retain(|entry| !is_input(entry.id));
    if let Some(entry) = entry {
        body.next_segment = body.next_segment.max(SegmentId(entry.id.0 + 1));
        body.segments.insert(place.unwrap_or(body.segments.len()), entry);
    }
}
