//! Finds the rows that some writes have changed, as they were before and as they are now.

use super::{Branch, NEVER};
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use vicinal_segment::{MemoryBudget, SegmentFile, Sought, Source};
use vicinal_types::{Result, Schema, SlotRange};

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
    /// Whether another write has changed it since the first of them.
    pub is_overtaken: bool,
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

    /// The step for the rows of one name, oldest first.
    fn step(&self, lives: &[Life]) -> Option<Step> {
        let changes = || lives.iter().flat_map(|of| [of.indexes.start, of.indexes.end]);
        let (first, last) =
            (changes().find(|at| self.has(*at))?, changes().rfind(|at| self.has(*at))?);
        let earlier = lives.iter().find(|of| of.indexes.end == first).map(|of| of.place);
        let later = lives.iter().find(|of| of.indexes.start == last).map(|of| of.place);
        let is_overtaken = changes().any(|at| at > first && at != NEVER && !self.has(at));
        earlier.or(later).map(|_| Step { earlier, later, is_overtaken })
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
        let mut steps = Vec::from_iter(
            lives.chunk_by(|a, b| order(a, b).is_eq()).filter_map(|of| undone.step(of)),
        );
        // Deletes come first, since they make room. Values are read in the order in which they are stored.
        let stored = |of: Place| {
            reversal.source(of).0.far.as_ref().map_or(of.row, |far| far.position_of(of.row))
        };
        steps.sort_unstable_by_key(|step| match step.earlier {
            Some(earlier) => (true, Some((earlier.file, stored(earlier)))),
            None => (false, step.later.map(|of| (of.file, of.row))),
        });
        Ok(Reversal { steps, ..reversal })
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
