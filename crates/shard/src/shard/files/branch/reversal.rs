//! Finds the rows that some writes have changed, as they were before and as they are now.

use super::{Branch, NEVER};
use crate::shard::files::manifest::{ErasedUpTo, FileKind};
use crate::shard::write::read_notes;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Range, RangeInclusive};
use std::sync::Arc;
use vicinal_segment::{MemoryBudget, SegmentFile, Sought, Source};
use vicinal_types::{Result, Schema, SlotRange, TenantKey};

/// The log index of each write of an earlier undo, and the first index that it has taken back.
type Undos = BTreeMap<u64, u64>;

/// The writes to take back.
#[derive(Clone, Debug)]
pub enum Undone {
    /// Those at these log indexes.
    At(BTreeSet<u64>),
    /// All behind this one.
    Behind(u64),
}

/// What takes some writes back. Its files stay readable while it lives.
pub struct Reversal {
    files: Vec<Arc<SegmentFile>>,
    /// One for each name that they changed.
    pub steps: Vec<Step>,
}

/// What the writes did to one name. It has at least one of the rows.
#[derive(Clone, Copy, Debug)]
pub struct Step {
    earlier: Option<Place>,
    later: Option<Place>,
    /// Whether another write has changed it since the first of them, or its earlier row may be erased.
    pub is_overtaken: bool,
    /// The earlier row is the state from before this log index.
    pub undone: u64,
}

#[derive(Clone, Copy, Debug)]
struct Place {
    file: u32,
    row: u32,
}

struct Life {
    hash: u64,
    place: Place,
    indexes: Range<u64>,
}

impl Undone {
    /// The log index before all of them.
    pub fn start(&self) -> u64 {
        match self {
            Self::At(all) => all.first().map_or(NEVER, |first| first.saturating_sub(1)),
            Self::Behind(index) => *index,
        }
    }

    fn has(&self, index: u64) -> bool {
        match self {
            Self::At(all) => all.contains(&index),
            Self::Behind(start) => index > *start && index != NEVER,
        }
    }

    /// Whether one of them lies in a range.
    fn meets(&self, indexes: RangeInclusive<u64>) -> bool {
        match self {
            Self::At(all) => all.range(indexes).next().is_some(),
            Self::Behind(start) => start < indexes.end(),
        }
    }

    /// The step for the rows of one name, oldest first. Its rows up to `erased` may be missing.
    fn step(&self, lives: &[Life], undos: &Undos, erased: u64) -> Option<Step> {
        let all = lives.iter().flat_map(|of| [of.indexes.start, of.indexes.end]);
        let mut changes = Vec::from_iter(all.filter(|at| *at > self.start() && *at != NEVER));
        changes.dedup();
        let first = changes.iter().position(|at| self.has(*at))?;
        let is_overtaken = changes[first] <= erased || !self.are_last(&changes, first, undos);
        let last = *changes.iter().rfind(|at| !is_overtaken || self.has(**at))?;
        let earlier = lives.iter().find(|of| of.indexes.end == changes[first]).map(|of| of.place);
        let later = lives.iter().find(|of| of.indexes.start == last).map(|of| of.place);
        let undone = match self {
            Self::At(_) => changes[first],
            Self::Behind(start) => start + 1,
        };
        earlier.or(later).map(|_| Step { earlier, later, is_overtaken, undone })
    }

    /// Whether a name's state is that from before `changes[first]`, with only some of these writes on top.
    /// Another write and its undo cancel out.
    fn are_last(&self, changes: &[u64], first: usize, undos: &Undos) -> bool {
        // After n changes, the name has the state that it first had after `states[n]` of them.
        let mut states = vec![0];
        for (count, index) in changes.iter().enumerate() {
            let undone = undos.get(index).filter(|from| **from > self.start() && !self.has(*index));
            let earlier = undone.map(|from| changes[..count].partition_point(|at| at < from));
            states.push(earlier.map_or(count + 1, |earlier| states[earlier]));
        }
        let mut state = states[changes.len()];
        while state > 0 && self.has(changes[state - 1]) {
            state = states[state - 1];
            if state == states[first] {
                return true;
            }
        }
        false
    }
}

impl Branch {
    /// Compares the rows before and after some writes that are in reach.
    ///
    /// # Errors
    /// `Exhausted` if the list of the rows that changed since does not fit into memory. Those of the files.
    pub fn reversal(
        &self,
        undone: &Undone,
        slots: SlotRange,
        schema: &Schema,
        budget: &MemoryBudget,
    ) -> Result<Reversal> {
        let (start, mut lives) = (undone.start(), Vec::new());
        let mut reversal = Reversal { files: Vec::new(), steps: Vec::new() };
        for (file, block) in (0..).zip(self.blocks(start, schema)) {
            let block = block?;
            let changed =
                || block.lives(start, slots).filter(|(_, of)| of.start > start || of.end != NEVER);
            let bytes = (lives.len() + changed().count()) * (size_of::<Life>() + size_of::<Step>());
            budget.check_job("listing the rows that have changed", bytes as u64)?;
            let hash = |row| Sought::from(block.file.rows.name(row)).hash();
            lives.extend(changed().map(|(row, indexes)| Life {
                hash: hash(row),
                place: Place { file, row },
                indexes,
            }));
            reversal.files.push(block.file);
        }
        let name = |of: &Life| reversal.source(of.place).0.name(of.place.row);
        let order = |a: &Life, b: &Life| a.hash.cmp(&b.hash).then_with(|| name(a).cmp(&name(b)));
        lives.sort_unstable_by(|a, b| order(a, b).then(a.indexes.start.cmp(&b.indexes.start)));
        let undos = self.undos_after(start)?;
        let erased = ErasedUpTo::of(&self.past().erasures);
        let step = |own: &[Life]| undone.step(own, &undos, erased.index_of(name(&own[0])));
        let mut steps = Vec::from_iter(lives.chunk_by(|a, b| order(a, b).is_eq()).filter_map(step));
        // Deletes come first, since they make room. Values are read in the order in which they are stored.
        let stored = |of: Place| {
            reversal.source(of).0.far.as_ref().map_or(of.row, |far| far.position_of(of.row))
        };
        steps.sort_unstable_by_key(|step| match step.earlier {
            Some(earlier) => (true, step.undone, Some((earlier.file, stored(earlier)))),
            None => (false, step.undone, step.later.map(|of| (of.file, of.row))),
        });
        Ok(Reversal { steps, ..reversal })
    }

    /// The time of the last erasure that may have taken rows which these writes have ended. With `keys`,
    /// only the rows of these tenants count.
    pub fn erased_micros(&self, undone: &Undone, keys: Option<&[TenantKey]>) -> Option<u64> {
        let mut erasures = self.past().erasures.iter();
        let last = erasures.rfind(|of| undone.meets(of.first..=of.last) && of.scope.meets(keys));
        last.map(|erasure| erasure.micros)
    }

    fn undos_after(&self, start: u64) -> Result<Undos> {
        let mut undos = Undos::new();
        for of in self.past().notes.iter().filter(|of| of.has_undos && of.last > start) {
            let notes = read_notes(&*self.disk, &self.path(FileKind::Notes, of.file), of.file)?;
            undos.extend(notes.iter().filter_map(|note| Some((note.index, note.undone?.get()))));
        }
        Ok(undos)
    }
}

impl Reversal {
    /// The row that a name had before the writes.
    pub fn earlier(&self, step: &Step) -> Option<Source<'_>> {
        step.earlier.map(|place| self.source(place))
    }

    /// The row that they left it with.
    pub fn later(&self, step: &Step) -> Option<Source<'_>> {
        step.later.map(|place| self.source(place))
    }

    fn source(&self, Place { file, row }: Place) -> Source<'_> {
        (&self.files[file as usize].rows, row)
    }
}
