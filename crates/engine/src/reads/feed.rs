//! The feed: pages of the rows that were written and deleted after a cursor.
//!
//! A page is read in three steps. `marks` finds where each shard begins, and lists its changes from
//! there. `visibility` decides what this reader learns of each change. `pager` takes as many as fit.

mod marks;
mod pager;
mod visibility;

pub use visibility::FeedVersions;

use super::Reading;
use super::feed_cursor::{FeedCursor, redeclared};
use crate::catalogue::Member;
use crate::handle::CollectionHandle;
use crate::request::{Collection, Done};
use marks::{ShardMark, listing_after};
use pager::{Pager, ROW_BYTES_MIN, ShardRead};
use std::sync::Arc;
use vicinal_filter::RowFilter;
use vicinal_segment::{AnswerMemory, Wanted};
use vicinal_shard::{ListingScope, Shard};
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{Cancel, Error, Ids, Reason, Result, RowBatch, Schema, ShardId};
use visibility::Visibility;

/// Roughly how long a full page takes. It is enough to send the work to a pool.
const PAGE_NANOS: u64 = 4_000_000;

/// Where a feed begins.
#[derive(Clone, Debug)]
pub enum FeedStart {
    /// After every write so far. The page has only a cursor.
    Now,
    /// After a moment, in microseconds since 1970. The page has only a cursor.
    Since(u64),
    /// After a cursor.
    After(FeedCursor),
}

/// Asks for a page of the feed.
#[derive(Clone, Debug)]
pub struct Changes {
    /// Where it begins.
    pub start: FeedStart,
    /// Only rows that pass. One that stops passing comes as deleted.
    pub filter: Option<RowFilter>,
    /// Whether versions come that have ended since.
    pub versions: FeedVersions,
    /// None means all.
    pub columns: Vec<String>,
    /// The size of a page of the whole collection, unless one row is larger.
    pub bytes_max: usize,
}

/// A page of the feed.
#[derive(Debug)]
pub struct ChangesPage {
    /// The declaration that its rows have.
    pub collection: Arc<Collection>,
    /// The columns that were added since the cursor. None if no column has changed.
    pub added_columns: Option<Vec<String>>,
    /// Those of one shard are in order.
    pub changes: Vec<RowChange>,
    /// Where the shards that were read go on.
    pub cursor: FeedCursor,
    /// Whether it ends after all that they had applied when it began.
    pub is_caught_up: bool,
    /// The memory of the rows, to be kept until they are sent.
    pub memory: AnswerMemory,
}

/// What one write did, or a part of that.
#[derive(Debug)]
pub struct RowChange {
    /// The shard that has the rows now, and the write's index.
    pub position: (ShardId, u64),
    /// The write's time.
    pub micros: u64,
    /// Its rows.
    pub what: Changed,
}

/// The rows of a [`RowChange`].
#[derive(Debug)]
pub enum Changed {
    /// Whole rows.
    Written(RowBatch),
    /// Ids, and their tenants if there is a shard key.
    Deleted(Ids, Option<Ids>),
}

impl Changes {
    fn cursor(&self) -> Option<&FeedCursor> {
        match &self.start {
            FeedStart::After(cursor) => Some(cursor),
            FeedStart::Now | FeedStart::Since(_) => None,
        }
    }

    fn wanted<'a>(&self, schema: &'a Schema) -> Result<Wanted<'a>> {
        let mut names =
            if self.columns.is_empty() { vec!["**".into()] } else { self.columns.clone() };
        names.extend(schema.shard_key().map(|key| key.name.clone()));
        Ok(Wanted::new(schema, &names)?.lossless())
    }
}

impl CollectionHandle {
    /// Reads a page of the feed. Only a fresh replica may refuse a cursor for good, and another may have
    /// a longer past. Such a refusal has [`Error::earliest_micros`].
    pub fn changes(&self, asked: Changes, cancel: Cancel, done: Done<ChangesPage>) {
        let (reading, visibility) = match self.feed_reading(&asked, &cancel) {
            Ok(both) => both,
            Err(error) => return done(Err(error)),
        };
        let handle = self.clone();
        let read = move |reading: &Reading, cancel: &Cancel| {
            handle.read_changes(reading, &asked, &visibility, cancel)
        };
        self.engine.read_columns(reading, (PAGE_NANOS, false), cancel, done, read);
    }

    /// Calls a function when one of this node's replicas of a cursor's shards changes, if it still lives then.
    pub fn watch(&self, cursor: &FeedCursor, watcher: &Arc<dyn Fn() + Send + Sync>) {
        let Ok(live) = self.live() else { return watcher() };
        let members = live.shards.members().iter();
        let followed = members.filter(|member| cursor.mark(member.slots).is_some());
        followed.flat_map(|member| &member.opened).for_each(|shard| shard.watch(watcher));
    }

    /// Whether this node's replicas have moved on from a cursor. None if it lacks some, and the others have not.
    pub fn has_passed(&self, cursor: &FeedCursor) -> Option<bool> {
        let live = self.live().ok()?;
        let mut has_passed = Some(false);
        for member in live.shards.members() {
            match (cursor.mark(member.slots), &member.opened) {
                (Some(mark), Ok(shard)) if end_of(shard) > mark.last_whole() => return Some(true),
                (Some(_), Err(_)) => has_passed = None,
                (Some(_) | None, _) => {}
            }
        }
        (live.info.schema_version > cursor.schema_version).then_some(true).or(has_passed)
    }

    fn feed_reading(&self, asked: &Changes, cancel: &Cancel) -> Result<(Reading, Visibility)> {
        if self.engine.history_keep().is_zero() {
            return Err(Error::invalid(
                "the change feed is off because history.keep_s is 0; set it to the longest time for which a consumer may stop reading",
            )
            .because(Reason::HistoryOff));
        }
        let reading = self.reading(asked.filter.as_ref(), false, cancel)?;
        let visibility = Visibility::new(self, &reading, asked, cancel)?;
        Ok((reading.without_filter(), visibility))
    }

    fn read_changes(
        &self,
        reading: &Reading,
        asked: &Changes,
        visibility: &Visibility,
        cancel: &Cancel,
    ) -> Result<ChangesPage> {
        let info = &reading.live.info;
        let schema = &info.spec.schema;
        let cursor = asked.cursor();
        let mut marks = self.first_marks(reading, asked)?;
        // The shard that lags most goes first, so none starves.
        marks.sort_by_key(|shard| shard.mark.micros);

        // The past may have far rows of a collection that is near by now.
        let own = Fetcher::new(self.engine.background().tiers(), Reach::Store, cancel.clone());
        let shard_count =
            reading.keys.as_ref().map_or(usize::MAX, Vec::len).clamp(1, info.shard_count);
        let mut pager = Pager {
            schema,
            visibility,
            deleted_columns: Wanted::new(schema, &[])?,
            written_columns: asked.wanted(schema)?,
            fetcher: reading.fetcher.as_deref().unwrap_or(&own),
            room: self.resources().room().unbounded(),
            bytes_left: (asked.bytes_max * marks.len()).div_ceil(shard_count),
            changes: Vec::new(),
        };
        let mut is_caught_up = true;
        for ShardMark { member, mark } in &mut marks {
            let shard = reading.live.shards.shard(member)?;
            let end = end_of(shard);
            if cursor.is_some() && pager.bytes_left > 0 {
                cancel.check()?;
                let scope = self.listing_scope(schema, member, asked);
                let listing = listing_after(shard, *mark, scope, reading.keys.as_deref())?;
                *mark = pager.add(ShardRead { member, shard, end }, &listing, *mark)?;
            }
            is_caught_up &= mark.last_whole() >= end;
        }
        if reading.lacks_columns() {
            return Err(redeclared());
        }
        let marks = marks.into_iter().map(|shard| (shard.member.slots, shard.mark)).collect();
        Ok(ChangesPage {
            collection: Arc::clone(info),
            added_columns: added_columns(info, cursor),
            memory: pager.room.check()?,
            changes: pager.changes,
            cursor: FeedCursor::new(&self.engine, info, marks),
            is_caught_up,
        })
    }

    fn listing_scope<'a>(
        &'a self,
        schema: &'a Schema,
        member: &Member,
        asked: &Changes,
    ) -> ListingScope<'a> {
        ListingScope {
            slots: member.slots,
            splits: member.splits,
            schema,
            rows_max: asked.bytes_max / ROW_BYTES_MIN,
            budget: self.engine.background().budget(),
        }
    }
}

/// The value of [`ChangesPage::added_columns`].
fn added_columns(collection: &Collection, cursor: Option<&FeedCursor>) -> Option<Vec<String>> {
    let Some(cursor) = cursor else { return Some(Vec::new()) };
    let columns = collection.spec.schema.columns();
    let added = columns.iter().filter(|column| column.id > cursor.last_column);
    let has_changed = cursor.schema_version < collection.schema_version;
    has_changed.then(|| added.map(|column| column.name.clone()).collect())
}

/// The index up to which a shard shows its writes.
fn end_of(shard: &Shard) -> u64 {
    shard.view().ends[0].index
}
