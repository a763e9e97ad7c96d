//! The feed: pages of the rows that were written and deleted behind a cursor.

mod visibility;

pub use visibility::FeedVersions;

use super::Reading;
use super::feed_cursor::{FeedCursor, redeclared};
use super::past::time_text;
use crate::catalogue::Member;
use crate::handle::CollectionHandle;
use crate::request::{Collection, Done};
use std::sync::Arc;
use vicinal_filter::RowFilter;
use vicinal_segment::{AnswerMemory, AnswerRoom, Size, Source, Wanted, bring, fetch, fetch_keys};
use vicinal_shard::{FeedMark, ListedChange, Listing, ListingScope, Moment, Shard};
use vicinal_tier::{Caching, Fetcher, Reach};
use vicinal_types::{
    Cancel, Error, Ids, Reason, Result, RowBatch, Schema, ShardId, SlotRange, TenantKey, limits,
};
use visibility::{Liveness, Shown, Visibility};

/// Roughly how long a full page takes. It is enough to send the work to a pool.
const PAGE_NANOS: u64 = 4_000_000;

/// The most bytes of a change beside its rows, and of each of its columns beside the name.
const CHANGE_BYTES: usize = 48;
const COLUMN_BYTES: usize = 24;

/// A row takes at least this much of a page, also one that does not pass. That bounds the page's work.
const ROW_BYTES_MIN: usize = 12;

/// Changes that are filtered at once.
const STEP: usize = 256;

/// Where a feed begins.
#[derive(Clone, Debug)]
pub enum FeedStart {
    /// Behind every write so far. The page has only a cursor.
    Now,
    /// Behind a moment, in microseconds since 1970. The page has only a cursor.
    Since(u64),
    /// Behind a cursor.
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
    /// Whether it ends behind all that they had applied when it began.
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

/// A page while it is filled.
struct Pager<'a> {
    collection: &'a Collection,
    visibility: &'a Visibility,
    deleted_columns: Wanted<'a>,
    written_columns: Wanted<'a>,
    fetcher: &'a Fetcher,
    room: AnswerRoom,
    bytes_left: usize,
    changes: Vec<RowChange>,
}

/// A change as this reader sees it.
#[derive(Clone, Copy)]
struct Seen<'a> {
    /// Its place among the changes behind the mark.
    at: usize,
    /// The log index of its write.
    index: u64,
    is_written: bool,
    source: Source<'a>,
}

/// A shard while a page reads it.
#[derive(Clone, Copy)]
struct ShardRead<'a> {
    member: &'a Member,
    shard: &'a Shard,
    /// The index up to which it showed its writes when the read began.
    end: u64,
}

impl Seen<'_> {
    /// Whether two neighbours go into one [`RowChange`].
    fn joins(&self, next: &Self) -> bool {
        self.index == next.index && self.is_written == next.is_written
    }
}

impl Changes {
    fn wanted<'a>(&self, schema: &'a Schema) -> Result<Wanted<'a>> {
        let mut names =
            if self.columns.is_empty() { vec!["**".into()] } else { self.columns.clone() };
        names.extend(schema.shard_key().map(|of| of.name.clone()));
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
        let members = live.shards.members().iter().filter(|of| cursor.mark(of.slots).is_some());
        members.flat_map(|of| &of.opened).for_each(|shard| shard.watch(watcher));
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
                "the feed needs the past, and history.keep_s is 0; set it to the longest pause of a reader",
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
        let (info, shards) = (&reading.live.info, &reading.live.shards);
        let schema = &info.spec.schema;
        let mut marks = self.first_marks(reading, asked)?;
        // The shard that is furthest behind goes first, so none starves.
        marks.sort_by_key(|(_, mark)| mark.micros);

        // The past may have far rows of a collection that is near by now.
        let own = Fetcher::new(self.engine.background().tiers(), Reach::Store, cancel.clone());
        let shard_count =
            reading.keys.as_ref().map_or(usize::MAX, Vec::len).clamp(1, info.shard_count);
        let mut pager = Pager {
            collection: info,
            visibility,
            deleted_columns: Wanted::new(schema, &[])?,
            written_columns: asked.wanted(schema)?,
            fetcher: reading.fetcher.as_deref().unwrap_or(&own),
            room: self.resources().room().unbounded(),
            bytes_left: (asked.bytes_max * marks.len()).div_ceil(shard_count),
            changes: Vec::new(),
        };
        let cursor = if let FeedStart::After(cursor) = &asked.start { Some(cursor) } else { None };
        let mut is_caught_up = true;
        for (member, mark) in &mut marks {
            let shard = shards.shard(member)?;
            let end = end_of(shard);
            if cursor.is_some() && pager.bytes_left > 0 {
                cancel.check()?;
                let scope = self.scope(info, member, asked);
                let listing = listing_after(shard, *mark, scope, reading.keys.as_deref())?;
                *mark = pager.add(ShardRead { member, shard, end }, &listing, *mark)?;
            }
            is_caught_up &= mark.last_whole() >= end;
        }
        if reading.lacks_columns() {
            return Err(redeclared());
        }
        let is_added = |id| cursor.is_some_and(|of| id > of.last_column);
        let added = schema.columns().iter().filter(|of| is_added(of.id)).map(|of| of.name.clone());
        let marks = marks.into_iter().map(|(member, mark)| (member.slots, mark)).collect();
        Ok(ChangesPage {
            collection: Arc::clone(info),
            added_columns: cursor
                .is_none_or(|of| of.schema_version < info.schema_version)
                .then(|| added.collect()),
            memory: pager.room.check()?,
            changes: pager.changes,
            cursor: FeedCursor::new(&self.engine, info, marks),
            is_caught_up,
        })
    }

    /// The shards that the filter reaches, and where each begins.
    fn first_marks<'a>(
        &self,
        reading: &'a Reading,
        asked: &Changes,
    ) -> Result<Vec<(&'a Member, FeedMark)>> {
        let (info, shards) = (&reading.live.info, &reading.live.shards);
        let is_reached = |member: &&Member| {
            reading.keys.as_ref().is_none_or(|keys| {
                keys.iter().any(|key| member.slots.contains(SlotRange::slot_of(key.hash())))
            })
        };
        let first = |member: &'a Member| {
            let shard = shards.shard(member)?;
            let at = |moment: Option<Moment>| {
                shard.files().mark_at(moment, self.scope(info, member, asked))
            };
            let (mark, cause) = match &asked.start {
                FeedStart::Now => (at(None)?, "the past has just ended"),
                FeedStart::Since(micros) => {
                    // No write is passed over for its time, since a gap is worse than an early start.
                    let moment = Moment { now_micros: u64::MAX, ..self.engine.moment(*micros)? };
                    (at(Some(moment))?, "the moment is out of reach")
                }
                FeedStart::After(of)
                    if of.origin != (self.engine.identity().cluster_id, info.id) =>
                {
                    (None, "the cursor is of another collection or cluster")
                }
                FeedStart::After(of) if of.schema_version > info.schema_version => {
                    (None, OTHER_HISTORY)
                }
                FeedStart::After(of) => (
                    of.mark(member.slots),
                    "the cursor lacks a shard, as does one for other tenants or from a partial export",
                ),
            };
            Ok((member, mark.ok_or_else(|| refusal(shard, cause))?))
        };
        shards.members().iter().filter(is_reached).map(first).collect()
    }

    fn scope<'a>(
        &'a self,
        info: &'a Collection,
        member: &Member,
        asked: &Changes,
    ) -> ListingScope<'a> {
        let (schema, budget) = (&info.spec.schema, self.engine.background().budget());
        ListingScope {
            slots: member.slots,
            splits: member.splits,
            schema,
            rows_max: asked.bytes_max / ROW_BYTES_MIN,
            budget,
        }
    }
}

impl<'a> Pager<'a> {
    /// Adds as many changes behind a mark as fit, and returns the mark behind them.
    fn add(&mut self, read: ShardRead<'_>, listing: &Listing, mark: FeedMark) -> Result<FeedMark> {
        let all = listing.behind(mark);
        let some = &all
            [..all.len().min(self.bytes_left.div_ceil(ROW_BYTES_MIN)).min(limits::WRITE_ROWS_MAX)];
        let is_to_end = listing.advance(mark, all.len()).index >= read.end;
        let liveness = if is_to_end && some.len() == all.len() {
            Liveness::after(listing, all)
        } else {
            Liveness::OfShard { shard: read.shard, splits: read.member.splits }
        };
        let (mut seen, mut count) = self.see(listing, some, &liveness)?;
        // The sizes of far values are known only when they have come.
        let sources = Vec::from_iter(seen.iter().filter(|of| of.is_written).map(|of| of.source));
        let brought = bring(
            &sources,
            &|id| self.written_columns.has(id),
            self.bytes_left,
            (self.fetcher, Caching::Both),
        )?;
        let (mut copies, mut bytes) = (brought.sources(&sources).into_iter(), 0);
        for at in 0..seen.len() {
            let source = if seen[at].is_written { copies.next() } else { Some(seen[at].source) };
            seen[at].source = source.unwrap_or(seen[at].source);
            let more = bytes + self.size(&seen[..=at]);
            if source.is_none() || more > self.bytes_left && (at > 0 || !self.changes.is_empty()) {
                count = seen[at].at;
                seen.truncate(at);
                break;
            }
            bytes = more;
        }
        self.bytes_left = if count < all.len() {
            0
        } else {
            self.bytes_left.saturating_sub(bytes.max(count * ROW_BYTES_MIN))
        };
        if self.room.take([Size::of_bytes(bytes)].into_iter()) {
            for same in seen.chunk_by(Seen::joins) {
                let index = same[0].index;
                self.changes.push(RowChange {
                    position: (read.member.group, index),
                    micros: listing.micros_at(index),
                    what: self.fetch(same),
                });
            }
        }
        Ok(if count == 0 && !all.is_empty() { mark } else { listing.advance(mark, count) })
    }

    /// Filters the first changes until they fill the page. Also returns how many it has looked at.
    fn see<'l>(
        &self,
        listing: &'l Listing,
        changes: &[ListedChange],
        liveness: &Liveness<'_>,
    ) -> Result<(Vec<Seen<'l>>, usize)> {
        let (mut seen, mut bytes) = (Vec::new(), 0);
        for (first, step) in (0..).step_by(STEP).zip(changes.chunks(STEP)) {
            let shown = self.visibility.show(listing, step, liveness)?;
            for (at, (change, shown)) in step.iter().zip(shown).enumerate() {
                let Some(Shown { source, is_written }) = shown else { continue };
                seen.push(Seen { at: first + at, index: change.index, is_written, source });
                bytes += self.size(&seen);
                if bytes > self.bytes_left {
                    return Ok((seen, first + at + 1));
                }
            }
        }
        Ok((seen, changes.len()))
    }

    /// What the last of some changes adds to the page.
    fn size(&self, seen: &[Seen<'_>]) -> usize {
        let (last, before) = seen.split_last().expect("there is one");
        let wanted = self.wanted(last);
        let columns = self.collection.spec.schema.columns();
        let bytes = wanted.size(last.source).most();
        if before.last().is_some_and(|previous| previous.joins(last)) {
            return bytes;
        }
        let named = columns.iter().filter(|of| of.is_shard_key || wanted.has(of.id));
        bytes + CHANGE_BYTES + named.map(|of| of.name.len() + COLUMN_BYTES).sum::<usize>()
    }

    fn wanted(&self, seen: &Seen<'_>) -> &Wanted<'a> {
        if seen.is_written { &self.written_columns } else { &self.deleted_columns }
    }

    fn fetch(&self, same: &[Seen<'_>]) -> Changed {
        let (schema, sources) = (&self.collection.spec.schema, same.iter().map(|of| of.source));
        let rows = fetch(schema, self.wanted(&same[0]), sources.clone());
        match same[0].is_written {
            true => Changed::Written(rows),
            false => {
                Changed::Deleted(rows.ids, schema.shard_key().map(|key| fetch_keys(key, sources)))
            }
        }
    }
}

const OUT_OF_REACH: &str = "the cursor is out of reach";

const OTHER_HISTORY: &str =
    "the cursor is of another history, as after a recovery that has lost writes";

/// The changes after a mark, unless some are missing that a reader of these tenants needs.
fn listing_after(
    shard: &Shard,
    mark: FeedMark,
    scope: ListingScope<'_>,
    keys: Option<&[TenantKey]>,
) -> Result<Arc<Listing>> {
    let listing = shard.files().changes(mark, scope)?;
    let listing = listing.ok_or_else(|| refusal(shard, OUT_OF_REACH))?;
    if !listing.knows(mark) {
        return Err(refusal(shard, OTHER_HISTORY));
    }
    let cause = "their ids were kept only in memory, since history.store_erased_ids is false";
    listing.gap_micros(mark, keys).map_or(Ok(listing), |micros| Err(erased_since(micros, cause)))
}

/// Refuses a cursor whose reader cannot be told of the deletes of erased rows.
fn erased_since(micros: u64, cause: &str) -> Error {
    Error::invalid(format!(
        "{OUT_OF_REACH}: rows up to {} are erased, and {cause}; export the rows, and go on from the export's cursor",
        time_text(micros)
    ))
    .reaching_back_to(micros)
}

/// The index up to which a shard shows its writes.
fn end_of(shard: &Shard) -> u64 {
    shard.view().ends[0].index
}

fn refusal(shard: &Shard, cause: &str) -> Error {
    let earliest = shard.files().past_figures().feed_earliest_micros;
    let reach = if earliest == 0 { "its first write".to_owned() } else { time_text(earliest) };
    Error::invalid(format!("{cause}, and the collection's past goes back to {reach}; export the rows, and go on from the export's cursor"))
        .reaching_back_to(earliest)
}
