//! A shard's part of the feed: which rows were made and ended behind a place in its log.
//!
//! It reads the state first and the manifest's past afterwards, and holds up no flush or merge. A row
//! that one of these moves meanwhile is then found twice, and never missed.

mod listing;

pub use listing::{FeedMark, ListedChange, Listing};

use super::manifest::{FileKind, Past};
use super::{Files, Moment};
use crate::shard::write::{State, read_notes};
use listing::{Block, Gathering};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_segment::{MemoryBudget, SegmentView, read_tombstones};
use vicinal_storage::Bug;
use vicinal_types::{ErrorKind, Result, Schema, SegmentId, SlotRange};

/// The listings that a shard keeps, for readers at different places.
const LISTINGS_MAX: usize = 4;

/// A listing is kept if it has one in so many of the rows that it may have. A shorter one fits a page.
const KEPT_ONE_IN: usize = 256;

/// A shard as its reader knows it.
#[derive(Clone, Copy)]
pub struct ListingScope<'a> {
    /// Its slots.
    pub slots: SlotRange,
    /// The splits that they have been through.
    pub splits: u32,
    /// Its columns.
    pub schema: &'a Schema,
    /// A listing ends with the write in which it reaches about so many rows.
    pub rows_max: usize,
    /// The node's memory.
    pub budget: &'a MemoryBudget,
}

impl FeedMark {
    /// The mark behind the rows of a shard's state in a snapshot.
    ///
    /// # Errors
    /// If the state is malformed.
    pub fn of_state(state: &serde_json::Value) -> Result<Self> {
        let body = super::decode_state(state, Path::new("a snapshot"))?;
        Ok(Self { index: body.applied().index, micros: body.written_micros, row: None })
    }
}

impl Files {
    /// The mark at which a moment ends, or that of now. None if it is out of reach.
    ///
    /// # Errors
    /// As [`changes`](Self::changes).
    pub fn mark_at(
        &self,
        moment: Option<Moment>,
        scope: ListingScope<'_>,
    ) -> Result<Option<FeedMark>> {
        let state = self.base.state.read();
        let mut index =
            moment.and_then(|of| of.end_among(&state.notes)).unwrap_or(state.shared_index());
        drop(state);
        if let Some(moment) = moment {
            let past = self.past();
            if moment.micros < past.earliest_micros {
                return Ok(None);
            }
            let flushed =
                self.minding_damage(moment.end_in_files(&*self.disk, &self.dir, &past))?;
            index = flushed.map_or(index, |flushed| flushed.min(index));
        }
        let listing = self.changes(FeedMark { index, micros: 0, row: None }, scope)?;
        Ok(listing.map(|of| FeedMark { index, micros: of.micros_at(index), row: None }))
    }

    /// A listing with the first changes behind a mark. None if that is out of reach.
    ///
    /// # Errors
    /// `Unavailable` at the end of a split, `Exhausted` without memory, and those of the files.
    pub fn changes(&self, mark: FeedMark, scope: ListingScope<'_>) -> Result<Option<Arc<Listing>>> {
        let (after, now) = (mark.last_whole(), self.base.clock.now());
        let is_lost = || after < self.past_figures().feed_horizon;
        if is_lost() {
            return Ok(None);
        }
        if let Some((used, kept)) =
            self.listings.lock().iter_mut().find(|of| of.1.serves(after, scope.slots))
        {
            *used = now;
            return Ok(Some(Arc::clone(kept)));
        }
        let _no_erasure = self.listing.read();
        let listing = self.minding_damage(self.list(after, scope));
        // A part of the past may have gone while it was read.
        if is_lost() {
            return Ok(None);
        }
        let listing = Arc::new(listing?);
        if listing.behind(mark).len() * KEPT_ONE_IN > scope.rows_max {
            let mut kept = self.listings.lock();
            kept.push((now, Arc::clone(&listing)));
            kept.sort_by_key(|(used, _)| std::cmp::Reverse(*used));
            kept.truncate(LISTINGS_MAX);
        }
        Ok(Some(listing))
    }

    /// Lets go of the listings that were not used for so long, and of their files.
    pub(crate) fn forget_listings(&self, unused: Duration) {
        self.listings.lock().retain(|(used, _)| self.base.clock.now() < *used + unused);
    }

    fn past(&self) -> Past {
        self.manifest(|body| body.past_or_new(self.base.clock.unix_micros()))
    }

    fn minding_damage<T>(&self, outcome: Result<T>) -> Result<T> {
        if outcome.as_ref().is_err_and(|error| error.kind() == ErrorKind::Corrupt) {
            self.lose_damaged_past()?;
        }
        outcome
    }

    fn list(&self, after: u64, scope: ListingScope<'_>) -> Result<Listing> {
        let state = self.base.state.read();
        let (view, durable) = (state.view(), state.durable);
        self.base.check_all_rows(&view, scope.splits)?;
        let last_split = state
            .splits
            .last()
            .map_or(0, |of| of.index - u64::from(Bug::SplitReachesFeed.is_on(&*self.disk)));
        let mut found = Gathering::new(after..state.shared_index(), scope.rows_max);
        view.segments.into_iter().for_each(|segment| {
            found.add_block(match segment {
                SegmentView::Sealed(sealed) => Block::File(sealed.file),
                SegmentView::Memory(memory) => {
                    Block::Memory(vicinal_segment::MemoryView { graphs: Vec::new(), ..memory })
                }
            })
        });
        gather_state(&state, &mut found, scope.budget)?;
        let first_new = if after < durable { 0 } else { state.sealed.len() };
        drop(state);
        (first_new..found.block_count()).for_each(|block| found.add_made(block));
        if after < durable {
            self.gather_past(&mut found, scope)?;
        }
        Ok(found.finish(scope.slots, last_split))
    }

    fn gather_past(&self, found: &mut Gathering, scope: ListingScope<'_>) -> Result<()> {
        let past = self.past();
        for of in &past.segments {
            if !found.meets(of.made.0..=of.made.1) && !found.meets(of.first..=of.last) {
                continue;
            }
            let pack = of.pack.as_ref().map(|pack| pack.name.as_str());
            let file = self.open_rows(of.file, SegmentId(0), scope.schema, pack)?;
            let path = self.path(FileKind::Tombstones, of.tombstones);
            let mut ended = read_tombstones(&*self.disk, &path, of.tombstones, file.rows.len())?;
            ended.sort_unstable_by_key(|of| of.version.index);
            let block = found.block_count();
            found.add_block(Block::File(Arc::new(file)));
            found.add_ended(block, &ended, scope.budget)?;
            found.add_made(block);
        }
        for erasure in &past.erasures {
            if found.meets(0..=erasure.last) {
                found.add_erased(
                    erasure,
                    self.erased_rows(erasure, scope.schema)?,
                    scope.budget,
                )?;
            }
        }
        for of in &past.notes {
            // The first one that is read also has the time at the start.
            if found.meets(0..=of.last) {
                let notes = read_notes(&*self.disk, &self.path(FileKind::Notes, of.file), of.file)?;
                found.add_notes(of.previous_micros, &notes);
                if !found.meets(of.last + 1..=u64::MAX) {
                    break;
                }
            }
        }
        Ok(())
    }
}

/// Copies what the view lacks. The blocks are the state's segments.
fn gather_state(state: &State, found: &mut Gathering, budget: &MemoryBudget) -> Result<()> {
    for (block, sealed) in state.sealed.iter().enumerate() {
        found.add_ended(block, &sealed.tombstones, budget)?;
    }
    for (block, memory) in (state.sealed.len()..).zip(&state.memory) {
        found.add_ended(block, &memory.early_tombstones, budget)?;
        found.add_ended(block, &memory.late_tombstones, budget)?;
    }
    found.add_notes(state.flushed_write_micros, &state.notes);
    Ok(())
}
