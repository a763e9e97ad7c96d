//! Reading rows by id and walking over all of them.

mod order;

use crate::handle::CollectionHandle;
use crate::paging::cursor::{self, decode_name, encode_name};
use crate::paging::marks::{self, Mark, MergedPage, PageLimits};
use crate::paging::top_n::TopN;
use crate::reads::Reading;
use crate::request::{Count, Done, Get, Page, Scroll};
use crate::resources::far_pool::{lost_lines, without_lost};
use crate::resources::sights::only_key;
use order::Order;
use vicinal_segment::{AnswerRoom, SegmentView, Source, Stage, Wanted, ask_disk, fetch, source};
use vicinal_segment::{Brought, NameRef, RowName, RowNames, fetch_keys};
use vicinal_shard::validate;
use vicinal_tier::{Caching, Fetcher, Reach};
use vicinal_types::{Cancel, Error, Result, limits};

/// Rows visited between two checks of the deadline.
const ROWS_PER_LOOK: usize = 4_096;

/// Rough time for a walk to pass over a row, to hash the id of one, and to put one on a page.
const PASSED_NANOS: u64 = 4;
const HASHED_NANOS: u64 = 100;
const FOUND_NANOS: u64 = 500;

/// A row in the order of a walk: by the hash of its id, then by its name. The
/// order is the same in every view, so rows that stay are met exactly once.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Stop<'a> {
    hash: u64,
    name: NameRef<'a>,
    segment: usize,
    row: u32,
}

impl CollectionHandle {
    /// Reads rows by id, in the order of the ids. Ids without a row are left out. A partial answer
    /// also omits the rows of damaged segments, which [`missing_rows`](Self::missing_rows) names.
    ///
    /// # Errors
    /// `NotFound` if the collection was dropped, `Invalid` for ids or columns, `Corrupt` if part of
    /// the collection is damaged and partial answers are not allowed.
    pub fn get(&self, get: &Get, cancel: &Cancel) -> Result<Page> {
        let fetcher = self.engine.resources().far.fetcher(Reach::Store, cancel, get.partial_ok);
        without_lost(&fetcher, get.partial_ok, &mut |fetcher| self.get_with(get, fetcher, cancel))
    }

    /// Like [`get`](Self::get), but it waits for far values on the far pool. Without a miss it
    /// finishes before this returns.
    pub fn get_then(&self, get: Get, cancel: Cancel, done: Done<Page>) {
        let ticket = match self.live_part() {
            Ok(live) => self.engine.resources().far_ticket(&live, &cancel, get.partial_ok),
            Err(error) => return done(Err(error)),
        };
        let this = self.clone();
        self.engine
            .resources()
            .far
            .run(ticket, done, move |fetcher| this.get_with(&get, fetcher, &cancel));
    }

    fn get_with(
        &self,
        Get { ids, columns, partial_ok }: &Get,
        fetcher: &Fetcher,
        cancel: &Cancel,
    ) -> Result<Page> {
        let live = self.live_part()?;
        let schema = &live.info.spec.schema;
        validate::id_list(schema, ids, limits::FETCH_ROWS_MAX, "a get")?;
        let wanted = Wanted::new(schema, columns)?;
        cancel.check()?;
        let key = self.key_of_ids(None, "a get")?;
        let (view, places) = live.shards.locate(RowNames::new(ids, key.as_ref()), *partial_ok)?;
        let sources = places.iter().map(|place| source(&view, place.segment, place.row));
        let mut sources: Vec<_> = sources.collect();
        if let Some(living) = self.compile(&live, None, cancel)? {
            let places = Vec::from_iter(places.iter().map(|place| (place.segment, place.row)));
            let passing = living.passing_places(&view, &places, cancel)?;
            let living = (0..).zip(sources).filter(|(at, _)| passing.contains(*at));
            sources = living.map(|(_, source)| source).collect();
        }
        let brought;
        if view.has_far() {
            sources.retain(|(rows, _)| {
                rows.far.as_ref().is_none_or(|far| fetcher.loss(&far.pack).is_none())
            });
            brought = self.engine.resources().bring_all(&sources, &wanted, fetcher)?;
            sources = brought.sources(&sources);
        }
        ask_disk(&wanted, sources.iter().copied(), Stage::Places);
        let room = self.engine.resources().room();
        room.take(sources.iter().map(|source| wanted.size(*source)));
        let memory = room.check()?;
        ask_disk(&wanted, sources.iter().copied(), Stage::Contents);
        Ok(Page {
            rows: fetch(schema, &wanted, sources.iter().copied()),
            keys: None,
            versions: sources.iter().map(|(rows, row)| rows.versions.get(*row)).collect(),
            next: None,
            missing: lost_lines(&view, fetcher),
            memory,
        })
    }

    /// Counts the rows that pass a filter. A partial answer omits the rows of damaged segments,
    /// which [`missing_rows`](Self::missing_rows) names. A cheap request finishes before this
    /// returns. Others run on a pool.
    pub fn count(&self, Count { filter, partial_ok }: &Count, cancel: Cancel, done: Done<u64>) {
        let reading = match self.reading(filter.as_ref(), *partial_ok, &cancel) {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        self.engine.read(reading, 0, cancel, done, Reading::count);
    }

    /// Reads one page of the rows that pass a filter, optionally ordered by a column. The page
    /// starts at the cursor, which is empty for the first page. Despite concurrent writes, a row
    /// comes exactly once if it exists, passes and keeps its value in that column for the whole
    /// walk. A cheap request finishes before this returns. Others run on a pool.
    pub fn scroll(&self, scroll: Scroll, cancel: Cancel, done: Done<Page>) {
        let (limit, max) = (scroll.limit, limits::FETCH_ROWS_MAX);
        if limit == 0 || limit > max {
            return done(Err(Error::invalid(format!(
                "limit {limit} of a scroll is not between 1 and {max}"
            ))));
        }
        let reading = match self.reading(scroll.filter.as_ref(), scroll.partial_ok, &cancel) {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        let nanos = walk_nanos(&reading, &scroll);
        let bytes = self.page_bytes(scroll.bytes_max);
        let room = self.engine.resources().room().unbounded();
        self.engine.read_columns(
            reading,
            (nanos, scroll.partial_ok),
            cancel,
            done,
            move |reading, cancel| page(reading, &scroll, bytes, &room, cancel),
        );
    }

    /// Chooses the rows of a page from the pages that [parts](Self::part) gave for this scroll.
    /// `marks` has the `next` of each.
    ///
    /// # Errors
    /// `Internal` if they are no marks.
    pub fn merge_scrolled(&self, scroll: &Scroll, marks: &[&[u8]]) -> Result<MergedPage> {
        let limits =
            PageLimits { rows: scroll.limit, bytes: self.page_bytes(scroll.bytes_max).rows };
        match scroll.order_by {
            None => marks::merge(marks, &limits, |cursor| decode_cursor(cursor).ok()?, Ord::cmp),
            Some(_) => marks::merge(marks, &limits, order::decode, order::compare),
        }
    }

    fn page_bytes(&self, asked: Option<usize>) -> PageBytes {
        let answer = self.engine.options().answer_bytes_max;
        // Leave room for the names and the cursor.
        PageBytes { rows: asked.unwrap_or(answer).min(answer) / 4 * 3, marks: answer / 8 }
    }
}

/// The most bytes that a page's rows may have, and the marks of a part's page.
#[derive(Clone, Copy)]
struct PageBytes {
    rows: usize,
    marks: usize,
}

/// The rows of a page, and where it ended.
struct Stops {
    /// Segments and their rows.
    places: Vec<(usize, u32)>,
    next: Option<Vec<u8>>,
    /// The far values of these rows, and perhaps of some more.
    brought: Option<Brought>,
}

/// Estimated time to find a page and read its rows, not counting the filter.
fn walk_nanos(reading: &Reading, scroll: &Scroll) -> u64 {
    let limit = scroll.limit as u64;
    let passed = |segment: &SegmentView| match segment {
        SegmentView::Sealed(sealed) if scroll.order_by.is_none() => reading.rows_for(limit, sealed),
        SegmentView::Sealed(_) | SegmentView::Memory(_) => segment.live_count(),
    };
    let passed: u64 = reading.view.segments.iter().map(passed).sum();
    passed * PASSED_NANOS + limit * FOUND_NANOS
}

fn page(
    reading: &Reading,
    scroll: &Scroll,
    bytes_max: PageBytes,
    room: &AnswerRoom,
    cancel: &Cancel,
) -> Result<Page> {
    let schema = &reading.live.info.spec.schema;
    let wanted = Wanted::new(schema, &scroll.columns)?;
    let frame = Frame { reading, wanted: &wanted, rows_max: scroll.limit, bytes_max };
    let Stops { places, next, brought } = match &scroll.order_by {
        None => stops(&frame, &scroll.cursor, cancel)?,
        Some(order_by) => Order::new(schema, order_by)?.stops(&frame, &scroll.cursor, cancel)?,
    };
    let sources = frame.sources(&places, brought.as_ref());
    let sources = sources.iter().copied();
    room.take(sources.clone().map(|source| wanted.size(source)));
    let memory = room.check()?;
    ask_disk(&wanted, sources.clone(), Stage::Contents);
    let missing = reading.fetcher.iter().flat_map(|of| lost_lines(&reading.view, of)).collect();
    let key = schema.shard_key().filter(|_| only_key(reading.keys.as_deref()).is_none());
    let keys = key.map(|key| fetch_keys(key, sources.clone()));
    Ok(Page {
        rows: fetch(schema, &wanted, sources),
        keys,
        versions: Vec::new(),
        next,
        missing,
        memory,
    })
}

/// The source and the size limits of a page.
struct Frame<'a> {
    reading: &'a Reading,
    wanted: &'a Wanted<'a>,
    rows_max: usize,
    bytes_max: PageBytes,
}

impl Frame<'_> {
    /// Makes a page of the first of these (segment, row) pairs. `cursor` encodes the cursor of a
    /// page that ends with the pair at an index.
    fn cut(
        &self,
        mut places: Vec<(usize, u32)>,
        cursor: impl Fn(usize) -> Vec<u8>,
    ) -> Result<Stops> {
        let limit = (self.bytes_max.rows, Caching::Both);
        let brought = self.reading.bring(&self.sources(&places, None), self.wanted, limit)?;
        let sources = self.sources(&places, brought.as_ref());
        let mut fitting =
            self.fitting(&sources[..brought.as_ref().map_or(sources.len(), Brought::len)]);
        let next = if self.reading.live.shards.is_part() {
            let (mut marks, mut bytes) = (Vec::new(), 0);
            for (at, source) in sources.iter().enumerate().take(fitting + 1) {
                let row_bytes = self.wanted.size(*source).most();
                marks.push(Mark { row_bytes, cursor: cursor(at) });
                bytes += marks[at].cursor.len() + 2 * size_of::<u32>();
                if at > 0 && bytes > self.bytes_max.marks {
                    fitting = at;
                    break;
                }
            }
            Some(marks::encode(fitting, marks))
        } else {
            (places.len() > fitting).then(|| cursor(fitting - 1))
        };
        places.truncate(fitting);
        Ok(Stops { places, next, brought })
    }

    /// Where the columns of some (segment, row) pairs are.
    fn sources<'s>(
        &'s self,
        places: &[(usize, u32)],
        brought: Option<&'s Brought>,
    ) -> Vec<Source<'s>> {
        let copy = |at| brought.filter(|brought| at < brought.len())?.copy(at);
        let source = |(at, &(segment, row))| {
            copy(at).unwrap_or_else(|| source(&self.reading.view, segment, row))
        };
        places.iter().enumerate().map(source).collect()
    }

    /// How many of the given rows fit on the page. The first always fits, however large.
    fn fitting(&self, sources: &[Source<'_>]) -> usize {
        let sources = sources.iter().copied().take(self.rows_max);
        ask_disk(self.wanted, sources.clone(), Stage::Places);
        let mut bytes = 0_usize;
        let fits = |(at, source): &(usize, Source<'_>)| {
            bytes += self.wanted.size(*source).most();
            *at == 0 || bytes <= self.bytes_max.rows
        };
        sources.enumerate().take_while(fits).count()
    }
}

/// The page of a walk by hashes.
fn stops(frame: &Frame<'_>, cursor: &[u8], cancel: &Cancel) -> Result<Stops> {
    let after = decode_cursor(cursor)?;
    // One row more than asked for tells whether there is another page.
    let limit = frame.rows_max + 1;
    let stops = next_stops(
        frame.reading,
        after.as_ref().map(|(hash, name)| (*hash, name.borrowed())),
        limit,
        cancel,
    )?;
    let places = stops.iter().map(|stop| (stop.segment, stop.row)).collect();
    frame.cut(places, |at| encode_cursor(&stops[at]))
}

/// The first `limit` live rows behind `after` that pass, in the order of a walk.
fn next_stops<'a>(
    reading: &'a Reading,
    after: Option<(u64, NameRef<'a>)>,
    limit: usize,
    cancel: &Cancel,
) -> Result<Vec<Stop<'a>>> {
    let mut first = FirstStops { stops: TopN::new(limit), after };
    for (segment, segment_view) in reading.view.segments.iter().enumerate() {
        let passing = reading.passing(segment_view, cancel)?;
        let passes = |row| passing.rows.as_ref().is_none_or(|rows| rows.contains(row));
        if are_few(passing.count, segment_view, limit) {
            for (count, row) in passing.rows_in(0..segment_view.row_count()).enumerate() {
                if count % ROWS_PER_LOOK == 0 {
                    cancel.check()?;
                }
                let (rows, at) = source(&reading.view, segment, row);
                let name = rows.name(at);
                first.offer(Stop { hash: name.id.hash(), name, segment, row });
            }
            continue;
        }
        match segment_view {
            SegmentView::Sealed(sealed) => {
                let from = after.map_or(0, |(hash, _)| hash);
                for (count, (hash, row)) in sealed.file.by_hash_from(from).enumerate() {
                    if count % ROWS_PER_LOOK == 0 {
                        cancel.check()?;
                    }
                    if first.is_beyond(hash) {
                        break;
                    }
                    if passes(row) {
                        first.offer(Stop { hash, name: sealed.file.rows.name(row), segment, row });
                    }
                }
            }
            SegmentView::Memory(memory) => {
                for placed in &memory.chunks {
                    cancel.check()?;
                    for (row, &hash) in (placed.first_row..).zip(&placed.chunk.hashes) {
                        if !first.is_beyond(hash) && passes(row) {
                            let name = placed.chunk.rows.name(row - placed.first_row);
                            first.offer(Stop { hash, name, segment, row });
                        }
                    }
                }
            }
        }
    }
    Ok(first.stops.into_sorted())
}

/// Whether hashing the ids of the rows that pass is faster than a walk by the stored hashes. In memory that walk
/// passes all rows, and in a file as many as it takes to fill a page.
fn are_few(passing: u64, segment: &SegmentView, limit: usize) -> bool {
    let rows = u64::from(segment.row_count());
    let passed = match segment {
        SegmentView::Sealed(_) => rows.min(limit as u64 * rows / passing.max(1)),
        SegmentView::Memory(_) => rows,
    };
    passing * HASHED_NANOS < passed * PASSED_NANOS
}

/// Collects the first stops after a cursor.
struct FirstStops<'a> {
    stops: TopN<Stop<'a>>,
    after: Option<(u64, NameRef<'a>)>,
}

impl<'a> FirstStops<'a> {
    /// Whether a row with this hash comes too late to be kept.
    fn is_beyond(&self, hash: u64) -> bool {
        self.stops.end().is_some_and(|last| hash > last.hash)
    }

    fn offer(&mut self, stop: Stop<'a>) {
        if self.after.is_none_or(|after| (stop.hash, stop.name) > after) {
            self.stops.offer(stop);
        }
    }
}

/// Version (1), hash (8, little-endian), then the name.
fn encode_cursor(stop: &Stop<'_>) -> Vec<u8> {
    let mut cursor = vec![cursor::BY_HASH];
    cursor.extend_from_slice(&stop.hash.to_le_bytes());
    encode_name(stop.name, &mut cursor);
    cursor
}

fn decode_cursor(cursor: &[u8]) -> Result<Option<(u64, RowName)>> {
    let wrong = || {
        Error::invalid("the cursor is not one that a scroll returned; leave it empty to start over")
    };
    let Some((&cursor::BY_HASH, rest)) = cursor.split_first() else {
        return if cursor.is_empty() { Ok(None) } else { Err(wrong()) };
    };
    let (hash, rest) = rest.split_first_chunk().ok_or_else(wrong)?;
    Ok(Some((u64::from_le_bytes(*hash), decode_name(rest).ok_or_else(wrong)?)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{RowId, TenantKey};

    #[test]
    fn cursors_come_back_and_nonsense_is_refused() {
        let text = || RowId::Str("synset ü".into());
        let keyed = RowName::Keyed(text(), TenantKey::Int(7));
        for name in [RowName::Id(RowId::Int(-5)), RowName::Id(text()), keyed] {
            let bytes =
                encode_cursor(&Stop { hash: 42, name: name.borrowed(), segment: 0, row: 0 });
            assert_eq!(decode_cursor(&bytes).expect("a cursor"), Some((42, name)));
        }
        assert_eq!(decode_cursor(&[]).expect("the start"), None);
        for nonsense in [&[9][..], &[1, 2, 3], &[1, 0, 0, 0, 0, 0, 0, 0, 0, 7]] {
            assert!(decode_cursor(nonsense).is_err());
        }
    }
}
