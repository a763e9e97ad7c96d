//! Fills a page of the feed, from the listing of one shard after another.
//!
//! # Invariants
//! * A shard's mark never moves back, and never beyond a visible change that the page lacks.
//! * A page takes its first change however large that is, so a reader always advances.

use super::visibility::{Liveness, Shown, Visibility};
use super::{Changed, RowChange};
use crate::catalogue::Member;
use vicinal_segment::{AnswerRoom, Size, Source, Wanted, bring, fetch, fetch_keys};
use vicinal_shard::{FeedMark, ListedChange, Listing, Shard};
use vicinal_tier::{Caching, Fetcher};
use vicinal_types::{Result, Schema, limits};

/// A row takes at least this much of a page, also one that the filter leaves out. That bounds the page's work.
pub(super) const ROW_BYTES_MIN: usize = 12;

/// The most bytes of a [`RowChange`] beside its rows, and of each of its columns beside the name.
const CHANGE_BYTES: usize = 48;
const COLUMN_BYTES: usize = 24;

/// Changes that are filtered at once.
const BATCH_CHANGES: usize = 256;

/// A page while it is filled.
pub(super) struct Pager<'a> {
    pub(super) schema: &'a Schema,
    pub(super) visibility: &'a Visibility,
    pub(super) deleted_columns: Wanted<'a>,
    pub(super) written_columns: Wanted<'a>,
    pub(super) fetcher: &'a Fetcher,
    pub(super) room: AnswerRoom,
    /// At 0 the page is full.
    pub(super) bytes_left: usize,
    pub(super) changes: Vec<RowChange>,
}

/// A shard while a page reads it.
#[derive(Clone, Copy)]
pub(super) struct ShardRead<'a> {
    pub(super) member: &'a Member,
    pub(super) shard: &'a Shard,
    /// The index up to which it showed its writes when the read began.
    pub(super) end: u64,
}

/// A change as this reader sees it.
#[derive(Clone, Copy)]
struct Visible<'a> {
    /// Its place among all changes after the mark.
    place: usize,
    /// The log index of its write.
    index: u64,
    is_written: bool,
    source: Source<'a>,
}

/// What a page takes of the changes after a mark.
#[derive(Default)]
struct Selection<'a> {
    visible: Vec<Visible<'a>>,
    /// How many changes it covers, together with those that the reader does not see.
    covered: usize,
    bytes: usize,
}

impl Visible<'_> {
    /// Whether two neighbours go into one [`RowChange`].
    fn joins(&self, next: &Self) -> bool {
        self.index == next.index && self.is_written == next.is_written
    }
}

impl<'a> Pager<'a> {
    /// Adds as many changes after a mark as fit, and returns the mark after them.
    pub(super) fn add(
        &mut self,
        read: ShardRead<'_>,
        listing: &Listing,
        mark: FeedMark,
    ) -> Result<FeedMark> {
        assert!(self.bytes_left > 0, "a full page reads no further shard");
        let pending = listing.behind(mark);
        let rows_max = self.bytes_left.div_ceil(ROW_BYTES_MIN).min(limits::WRITE_ROWS_MAX);
        let candidates = &pending[..pending.len().min(rows_max)];
        let reaches_end = listing.advance(mark, pending.len()).index >= read.end;
        let liveness = if reaches_end && candidates.len() == pending.len() {
            Liveness::after(listing, pending)
        } else {
            Liveness::OfShard { shard: read.shard, splits: read.member.splits }
        };
        let estimated = self.select(listing, candidates, &liveness)?;

        // The sizes of far values are known only when they have come.
        let written = estimated.visible.iter().filter(|change| change.is_written);
        let sources = Vec::from_iter(written.map(|change| change.source));
        let is_wanted = |column| self.written_columns.has(column);
        let brought = bring(&sources, &is_wanted, self.bytes_left, (self.fetcher, Caching::Both))?;
        let Selection { visible, covered, bytes } = self.fit(estimated, brought.sources(&sources));
        assert!(
            visible.last().is_none_or(|last| last.place < covered),
            "the next page would repeat a change"
        );

        self.bytes_left = if covered < pending.len() {
            0
        } else {
            self.bytes_left.saturating_sub(bytes.max(covered * ROW_BYTES_MIN))
        };
        // Without room, the whole page fails at its end.
        if self.room.take([Size::of_bytes(bytes)].into_iter()) {
            for run in visible.chunk_by(Visible::joins) {
                let index = run[0].index;
                self.changes.push(RowChange {
                    position: (read.member.group, index),
                    micros: listing.micros_at(index),
                    what: self.fetch(run),
                });
            }
        }
        let is_stuck = covered == 0 && !pending.is_empty();
        let next = if is_stuck { mark } else { listing.advance(mark, covered) };
        assert!(next.index >= mark.index, "a mark never moves back");
        Ok(next)
    }

    /// Filters the first changes, until the sizes of their near values overflow the page.
    fn select<'l>(
        &self,
        listing: &'l Listing,
        changes: &[ListedChange],
        liveness: &Liveness<'_>,
    ) -> Result<Selection<'l>> {
        let mut selection = Selection::default();
        for batch in changes.chunks(BATCH_CHANGES) {
            let shown = self.visibility.show(listing, batch, liveness)?;
            assert_eq!(shown.len(), batch.len(), "each change is shown or hidden");
            for (change, shown) in batch.iter().zip(shown) {
                let place = selection.covered;
                selection.covered += 1;
                let Some(Shown { source, is_written }) = shown else { continue };
                let change = Visible { place, index: change.index, is_written, source };
                selection.bytes += self.size(&change, selection.visible.last());
                selection.visible.push(change);
                if selection.bytes > self.bytes_left {
                    return Ok(selection);
                }
            }
        }
        Ok(selection)
    }

    /// Cuts a selection to the page by its true sizes. `whole_rows` are its first written rows, with their far values.
    fn fit<'l>(&self, estimated: Selection<'l>, whole_rows: Vec<Source<'l>>) -> Selection<'l> {
        let mut whole_rows = whole_rows.into_iter();
        let mut fitted = Selection { covered: estimated.covered, ..Selection::default() };
        for mut change in estimated.visible {
            if change.is_written {
                let Some(whole) = whole_rows.next() else {
                    return Selection { covered: change.place, ..fitted };
                };
                change.source = whole;
            }
            let bytes = fitted.bytes + self.size(&change, fitted.visible.last());
            let is_first_of_page = fitted.visible.is_empty() && self.changes.is_empty();
            if bytes > self.bytes_left && !is_first_of_page {
                return Selection { covered: change.place, ..fitted };
            }
            fitted.bytes = bytes;
            fitted.visible.push(change);
        }
        fitted
    }

    /// The bytes that a change adds to the page after another.
    fn size(&self, change: &Visible<'_>, previous: Option<&Visible<'_>>) -> usize {
        let wanted = self.wanted(change);
        let row_bytes = wanted.size(change.source).most();
        if previous.is_some_and(|previous| previous.joins(change)) {
            return row_bytes;
        }
        let columns = self.schema.columns().iter();
        let named = columns.filter(|column| column.is_shard_key || wanted.has(column.id));
        let names_bytes: usize = named.map(|column| column.name.len() + COLUMN_BYTES).sum();
        row_bytes + CHANGE_BYTES + names_bytes
    }

    fn wanted(&self, change: &Visible<'_>) -> &Wanted<'a> {
        if change.is_written { &self.written_columns } else { &self.deleted_columns }
    }

    /// Reads the rows of neighbours that join.
    fn fetch(&self, run: &[Visible<'_>]) -> Changed {
        let sources = run.iter().map(|change| change.source);
        let rows = fetch(self.schema, self.wanted(&run[0]), sources.clone());
        if run[0].is_written {
            return Changed::Written(rows);
        }
        Changed::Deleted(rows.ids, self.schema.shard_key().map(|key| fetch_keys(key, sources)))
    }
}
