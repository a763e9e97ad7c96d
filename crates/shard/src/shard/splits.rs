//! A shard's part of a split: the command, the fork, and the deletion of the other half.
//!
//! From the command on, the shard refuses writes that were cut for its old slots. Its rows then stand
//! still until the catalogue has the child, so it keeps both halves until it learns of that.
//! `docs/internals/splits.md` has all steps.

use super::Shard;
use super::base::Base;
use super::files::{ChildState, Layout};
use super::write::{LiveRow, PastSplit, SealedState, State};
use crate::command::Split;
use crate::command::format::{self, Kind};
use crate::write::WriteOutcome;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_segment::{SegmentView, Tombstone, slots_of};
use vicinal_storage::{Bug, LogPosition};
use vicinal_types::{GroupId, Result, Schema, SegmentId, SlotRange, Version};

/// A split by size must give each side at least one row in so many.
const SIDE_ONE_IN: u64 = 10;

/// A durable fork whose split waits for its end in the catalogue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Fork {
    /// The new shard.
    pub child: GroupId,
    /// The entry of the split. The child's log begins behind it.
    pub position: LogPosition,
}

/// How far a replica is with the fork of one split.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Forking {
    /// It will write the fork, unless that is there from an earlier run.
    Ahead,
    /// It is writing the fork.
    Now,
    /// It has written the fork, or never will.
    Over,
}

/// The applied splits that lack their fork or their end, oldest first. Only a replica that is behind
/// has several.
#[derive(Debug, Default)]
pub(super) struct OpenSplits {
    /// Rank: a leaf.
    all: Mutex<Vec<Open>>,
    is_forking: AtomicBool,
}

#[derive(Clone, Copy, Debug)]
struct Open {
    split: Split,
    position: LogPosition,
    /// The segment that began to grow behind it.
    growing: SegmentId,
    is_forked: bool,
    has_ended: bool,
}

impl OpenSplits {
    pub(super) fn is_open(&self) -> bool {
        !self.all.lock().is_empty()
    }

    pub(super) fn lacks_fork(&self) -> bool {
        self.all.lock().iter().any(|open| !open.is_forked)
    }

    /// Whether the oldest has its fork, so that only the catalogue is waited for.
    pub(super) fn awaits_end(&self) -> bool {
        self.all.lock().first().is_some_and(|open| open.is_forked)
    }

    /// Whether the files must not reach this index yet.
    pub(super) fn holds_back(&self, index: u64) -> bool {
        self.all.lock().first().is_some_and(|open| open.position.index <= index)
    }

    /// Whether the files hold every write before the oldest, and its fork is missing.
    pub(super) fn has_due_fork(&self, base: &Base) -> bool {
        let Some(open) = self.all.lock().first().copied() else { return false };
        let frozen_at = base.state.read().memory[0].frozen_at;
        !open.is_forked && frozen_at.is_none_or(|at| at.index >= open.position.index)
    }

    fn change(&self, index: u64, change: impl Fn(&mut Open)) {
        let mut all = self.all.lock();
        all.iter_mut().filter(|open| open.position.index == index).for_each(change);
        all.retain(|open| !(open.is_forked && open.has_ended));
    }
}

impl Shard {
    /// The command that gives the slots from `slot` on to a child, if the shard has this split count.
    pub fn split_command(
        &self,
        (splits, slots): (u32, SlotRange),
        slot: u16,
        child: GroupId,
    ) -> Bytes {
        let text = serde_json::to_string(&Split { splits, slots, slot, child });
        self.base.encode_own((Kind::Split, 1), text.expect("numbers are always JSON"))
    }

    /// Whether it has applied a split that is not over here.
    pub fn is_splitting(&self) -> bool {
        self.splits.is_open()
    }

    /// The fork that waits for the end of its split.
    pub fn fork(&self) -> Option<Fork> {
        let open = self.splits.all.lock().iter().copied().find(|open| open.is_forked)?;
        Some(Fork { child: open.split.child, position: open.position })
    }

    /// Whether a split for this child is open here.
    pub fn splits_into(&self, child: GroupId) -> bool {
        self.splits.all.lock().iter().any(|open| open.split.child == child)
    }

    /// How far it is with the fork of the split at a log index.
    pub fn forking(&self, index: u64) -> Forking {
        // A split is open before it counts as applied.
        let is_applied = self.applied_index() >= index;
        let lacks = |open: &Open| open.position.index == index && !open.is_forked;
        match self.splits.all.lock().iter().any(lacks) {
            true if self.splits.is_forking.load(Ordering::Acquire) => Forking::Now,
            false if is_applied => Forking::Over,
            true | false => Forking::Ahead,
        }
    }

    /// The bytes of its live rows and their indexes, near or far.
    pub fn live_bytes(&self) -> u64 {
        let of_segment = |segment: &SegmentView| {
            let bytes = match segment {
                SegmentView::Memory(memory) => memory.row_bytes() as u64,
                SegmentView::Sealed(sealed) => sealed.file_bytes() + sealed.far_bytes(),
            };
            bytes / u64::from(segment.row_count()).max(1) * segment.live_count()
        };
        self.view().segments.iter().map(of_segment).sum()
    }

    /// The bytes of its files and of its packs that hold rows which splits have given to other shards.
    pub(super) fn given_bytes(&self) -> (u64, u64) {
        let state = self.base.state.read();
        let of_segment = |(near, far): (u64, u64), sealed: &SealedState| {
            let up_to = |index| sealed.tombstones_up_to(index).len() as u64;
            let given: u64 =
                state.splits.iter().map(|of| up_to(of.index) - up_to(of.index - 1)).sum();
            let share = |bytes: u64| bytes / u64::from(sealed.view.file.rows.len()).max(1) * given;
            match given {
                0 => (near, far),
                _ => (near + share(sealed.view.file_bytes()), far + share(sealed.view.far_bytes())),
            }
        };
        state.sealed.iter().fold((0, 0), of_segment)
    }

    /// The slot from which half of its live rows lie. `None` if one side would get few.
    pub fn middle_slot(&self) -> Option<u16> {
        let (view, schema) = (self.view(), &self.settings().schema);
        let mut counts = vec![0_u64; SlotRange::ALL.count() as usize];
        for segment in &view.segments {
            live_slots(segment, schema).for_each(|(_, slot)| counts[usize::from(slot)] += 1);
        }
        let (all, mut below) = (view.live_count(), 0);
        let sides = (1_u16..).zip(counts).map(|(slot, count)| {
            below += count;
            (below.min(all - below), slot)
        });
        let (smaller, slot) = sides.max()?;
        (smaller > 0 && smaller * SIDE_ONE_IN >= all).then_some(slot)
    }

    pub(super) fn apply_split(
        &self,
        state: &mut State,
        position: LogPosition,
        split: Split,
    ) -> WriteOutcome {
        if split.splits != state.split_count() {
            return WriteOutcome::default();
        }
        self.drop_other_half(state);
        if state.first_change.is_some() && !Bug::SplitForgetsTail.is(state.bug) {
            state.freeze();
        }
        self.merges.cancel_unpacked(position.index);
        state.splits.push(PastSplit {
            index: position.index,
            slots: split.slots,
            slot: Some(split.slot),
        });
        state.has_both_halves = true;
        let growing = state.first_growing();
        let open = Open { split, position, growing, is_forked: false, has_ended: false };
        self.splits.all.lock().push(open);
        if self.has_declared_end() {
            self.drop_other_half(state);
        }
        WriteOutcome::default()
    }

    /// Whether a write was cut for the shard as it is. One that was shows that the last split has ended.
    #[inline]
    pub(super) fn admit_cut(&self, state: &mut State, command: &[u8]) -> bool {
        let fits = format::is_cut_for(command, state.split_count());
        if fits && state.has_both_halves {
            self.drop_other_half(state);
        }
        fits
    }

    /// Deletes the other half, if the catalogue has given it to the child.
    pub(super) fn follow_declared_slots(&self) {
        if self.has_declared_end() {
            let mut state = self.base.state.write();
            // A later split may have been applied meanwhile.
            if self.has_declared_end() {
                self.drop_other_half(&mut state);
                self.base.publish(&mut state);
            }
        }
    }

    fn has_declared_end(&self) -> bool {
        let last = self.splits.all.lock().last().copied().filter(|open| !open.has_ended);
        last.is_some_and(|open| self.declared().slots.last() < open.split.slot)
    }

    /// No write lies between a split and this, so the deletions have the split's version.
    fn drop_other_half(&self, state: &mut State) {
        if !std::mem::take(&mut state.has_both_halves) {
            return;
        }
        let open = *self.splits.all.lock().last().expect("a split without its end is open");
        let (index, schema) = (open.position.index, &self.settings().schema);
        let sealed = state.sealed.len();
        let given_away = |(at, segment): (usize, &SegmentView)| {
            let rows = live_slots(segment, schema).filter(|(_, slot)| *slot >= open.split.slot);
            (at, Vec::from_iter(rows.map(|(row, _)| row)))
        };
        let gone = Vec::from_iter(state.view().segments.iter().enumerate().map(given_away));
        for (at, rows) in gone {
            for row in rows {
                let in_memory = at.checked_sub(sealed).map(|at| LiveRow::Memory(at, row));
                state.delete(
                    in_memory.unwrap_or(LiveRow::Sealed(at, row)),
                    Version { index, ordinal: 0 },
                );
            }
        }
        self.splits.change(index, |open| open.has_ended = true);
    }

    /// Writes the fork of the oldest open split. The files hold every write before it, and none behind.
    pub(super) fn write_fork(&self) -> Result<()> {
        let _sealing = self.files.lock_sealing();
        self.view().check_whole()?;
        self.base.cancel.check()?;
        self.files.check_manifest()?;
        let Some(open) = self.splits.all.lock().first().copied() else { return Ok(()) };
        self.splits.is_forking.store(true, Ordering::Release);
        let written = self.files.write_fork(open.split.child, || self.child_state(open));
        if written.is_ok() {
            self.splits.change(open.position.index, |open| open.is_forked = true);
        }
        self.splits.is_forking.store(false, Ordering::Release);
        written
    }

    fn child_state(&self, Open { split, position, growing, .. }: Open) -> ChildState {
        let (index, schema) = (position.index, &self.settings().schema);
        let state = self.base.state.read();
        let splits = state.splits.iter().copied().filter(|of| of.index <= index).collect();
        let sealed = state.sealed.iter();
        let sealed = sealed.map(|of| {
            (of.view.file.clone(), of.tombstones_up_to(index - 1).to_vec(), of.moved.clone())
        });
        let sealed = Vec::from_iter(sealed);
        drop(state);
        let mut tombstones = BTreeMap::new();
        for (file, deleted, moved) in sealed {
            let mut slots = slots_of(&file.rows, schema);
            // Rows that are gone already need no further tombstone.
            let gone = deleted.iter().map(|of| of.row).chain(moved.into_iter().flatten());
            gone.for_each(|row| slots[row as usize] = split.slot);
            let lower = (0..).zip(slots).filter(|(_, slot)| *slot < split.slot);
            let lower =
                lower.map(|(row, _)| Tombstone { row, version: Version { index, ordinal: 0 } });
            tombstones.insert(file.id, deleted.into_iter().chain(lower).collect());
        }
        let mut merges = self.merges.layout(growing).merges;
        merges.retain(|step| step.as_of < index);
        let layout = Layout { growing, last_merge: index, merges };
        ChildState { position, splits, layout, tombstones }
    }
}

/// The live rows of a segment, each with its slot.
fn live_slots<'a>(
    segment: &'a SegmentView,
    schema: &'a Schema,
) -> impl Iterator<Item = (u32, u16)> + 'a {
    let all = segment.shelves().flat_map(|(first, _, rows)| (first..).zip(slots_of(rows, schema)));
    all.filter(move |(row, _)| match segment {
        SegmentView::Memory(memory) => memory.is_live(*row),
        SegmentView::Sealed(sealed) => sealed.is_live(*row),
    })
}
