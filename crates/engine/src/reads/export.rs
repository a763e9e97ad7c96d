//! Reading all rows of one view, page by page, in the order in which they are stored.

use crate::catalogue::Moments;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::Reading;
use crate::reads::feed_cursor::FeedCursor;
use crate::request::{Collection, Count, Done};
use std::sync::Arc;
use vicinal_segment::{AnswerMemory, AnswerRoom, FarColumns, Passing, Wanted, fetch, source};
use vicinal_shard::FeedMark;
use vicinal_tier::Caching;
use vicinal_types::{Cancel, Result, RowBatch, limits};

/// Most gRPC libraries take messages of this size without being told.
const PAGE_BYTES_MAX: usize = 4 << 20;

/// As JSON, every row repeats the names of its columns. Those of one page take at most so much.
const PAGE_NAME_BYTES_MAX: usize = 8 << 20;

/// Roughly how long copying a page takes. It is enough to send the work to a pool.
const PAGE_NANOS: u64 = 4_000_000;

/// A collection at one moment. It keeps its segments, whatever is written, merged or dropped later.
pub struct Export {
    engine: Engine,
    reading: Reading,
    /// The rows to export, for each segment of the view.
    passing: Arc<[Passing]>,
    /// The feed goes on from exactly these rows with it. It has no shard if that cannot be promised.
    pub cursor: FeedCursor,
}

/// Where a page begins. The default is the start.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExportPlace {
    segment: usize,
    /// The position in the order in which the segment's values are stored.
    position: u32,
}

/// Some rows of an export.
#[derive(Debug)]
pub struct ExportPage {
    /// At least one row, with all columns.
    pub rows: RowBatch,
    /// Where the next page begins.
    pub next: ExportPlace,
    /// The memory of the rows, to be kept until they are sent.
    pub memory: AnswerMemory,
}

impl CollectionHandle {
    /// Begins an export of the rows that [`count`](Self::count) would count now.
    pub fn export(&self, rows: &Count, cancel: Cancel, done: Done<Export>) {
        let reading = match self.settled_reading(rows, &cancel) {
            Ok(reading) => reading,
            Err(error) => return done(Err(error)),
        };
        let (engine, cursor) = (self.engine.clone(), self.cursor_behind(&reading));
        self.engine.read(reading, 0, cancel, done, move |reading, cancel| {
            let passing =
                reading.view.segments.iter().map(|segment| reading.passing(segment, cancel));
            Ok(Export {
                engine,
                cursor,
                passing: passing.collect::<Result<_>>()?,
                reading: reading.without_filter(),
            })
        });
    }

    fn cursor_behind(&self, reading: &Reading) -> FeedCursor {
        let (info, is_exact) =
            (&reading.live.info, reading.view.damaged.is_empty() && !reading.lacks_columns());
        let marks =
            reading.live.shards.members().iter().filter(|_| is_exact).filter_map(|member| {
                let end = reading.view.ends.iter().find(|of| of.shard == member.group)?;
                Some((
                    member.slots,
                    FeedMark { index: end.index, micros: end.written_micros, row: None },
                ))
            });
        FeedCursor::new(&self.engine, info, marks.collect())
    }

    /// A reading whose declaration and shards are of the same moment.
    fn settled_reading(&self, rows: &Count, cancel: &Cancel) -> Result<Reading> {
        loop {
            let mut reading = self.reading(rows.filter.as_ref(), rows.partial_ok, cancel)?;
            reading.view = match &reading.keys {
                Some(keys) => reading.live.shards.view_of(keys, Moments::One, rows.partial_ok)?,
                None => reading.live.shards.view_at_once(rows.partial_ok)?,
            };
            if Arc::ptr_eq(&reading.live.info, &self.live()?.info) {
                return Ok(reading);
            }
            cancel.check()?;
        }
    }
}

impl Export {
    /// The collection as it was declared when the export began.
    pub fn collection(&self) -> &Collection {
        &self.reading.live.info
    }

    /// How many rows all pages have together.
    pub fn row_count(&self) -> u64 {
        self.passing.iter().map(|passing| passing.count).sum()
    }

    /// Reads a page on a pool, or none after the last row. A refused page can be asked for again.
    pub fn page(&self, from: ExportPlace, cancel: Cancel, done: Done<Option<ExportPage>>) {
        if let Err(error) = self.reading.quotas.admit_cpu(self.collection()) {
            return done(Err(error));
        }
        // A quarter is left for the names of the columns and their null flags.
        let bytes_max = self.engine.options().answer_bytes_max.min(PAGE_BYTES_MAX) / 4 * 3;
        let room = self.engine.resources().room().unbounded();
        let pager = Pager { passing: Arc::clone(&self.passing), room, bytes_max };
        let read = move |reading: &Reading, _: &Cancel| pager.page(reading, from);
        self.engine.read_columns(
            self.reading.without_filter(),
            (PAGE_NANOS, false),
            cancel,
            done,
            read,
        );
    }
}

/// The rows and the limits from which a page is made.
struct Pager {
    passing: Arc<[Passing]>,
    room: AnswerRoom,
    bytes_max: usize,
}

impl Pager {
    fn page(&self, reading: &Reading, from: ExportPlace) -> Result<Option<ExportPage>> {
        let schema = &reading.live.info.spec.schema;
        let wanted = Wanted::exported(schema);
        // The sizes of far values are known only when they have come.
        let far: Vec<_> = reading.view.segments.iter().map(|segment| segment.far()).collect();
        let usual: Vec<_> =
            far.iter().map(|far| far.map_or(0, FarColumns::usual_scalar_bytes)).collect();
        let name_bytes: usize = schema.columns().iter().map(|column| column.name.len()).sum();
        let rows_max = limits::FETCH_ROWS_MAX.min(PAGE_NAME_BYTES_MAX / name_bytes.max(1));
        let rows = self.places(reading, from).take(rows_max);
        let rows = rows.map(|(place, row)| (place, source(&reading.view, place.segment, row)));
        let rows = self
            .fitting(rows, |(place, source)| wanted.size(*source).most() + usual[place.segment]);
        let (places, mut sources): (Vec<_>, Vec<_>) = rows.into_iter().unzip();
        let is_long =
            far.iter().flatten().map(|far| far.pack.bytes()).sum::<u64>() > Caching::LONG_BYTES;
        let caching = if is_long { Caching::Neither } else { Caching::Both };
        let brought = reading.bring(&sources, &wanted, (self.bytes_max, caching))?;
        if let Some(brought) = &brought {
            sources = self.fitting(brought.sources(&sources).into_iter(), |source| {
                wanted.size(*source).most()
            });
        }
        let Some(last) = sources.len().checked_sub(1).map(|last| places[last]) else {
            return Ok(None);
        };
        let next = ExportPlace { position: last.position + 1, ..last };
        self.room.take(sources.iter().map(|source| wanted.size(*source)));
        let memory = self.room.check()?;
        Ok(Some(ExportPage { rows: fetch(schema, &wanted, sources.iter().copied()), next, memory }))
    }

    /// The first rows that fit on a page, and at least one.
    fn fitting<T>(&self, rows: impl Iterator<Item = T>, size: impl Fn(&T) -> usize) -> Vec<T> {
        let mut bytes = 0;
        let fits = |(at, row): &(usize, T)| {
            bytes += size(row);
            *at == 0 || bytes <= self.bytes_max
        };
        rows.enumerate().take_while(fits).map(|(_, row)| row).collect()
    }

    /// The rows that are still to be exported.
    fn places(
        &self,
        reading: &Reading,
        from: ExportPlace,
    ) -> impl Iterator<Item = (ExportPlace, u32)> {
        let segments = (from.segment..self.passing.len()).filter(|at| self.passing[*at].count > 0);
        segments.flat_map(move |segment| {
            let first = if segment == from.segment { from.position } else { 0 };
            let of = &reading.view.segments[segment];
            let passing = &self.passing[segment];
            let positions = first..of.row_count();
            let place = move |position| ExportPlace { segment, position };
            // A pack has its rows in another order, and is read in that.
            let (near, far) =
                if of.far().is_some() { (0..0, positions) } else { (positions, 0..0) };
            let far = far.filter_map(move |position| {
                Some((place(position), of.far()?.stored_row(position)))
            });
            let passes = move |row| passing.rows.as_ref().is_none_or(|rows| rows.contains(row));
            let near = passing.rows_in(near).map(move |row| (place(row), row));
            near.chain(far.filter(move |(_, row)| passes(*row)))
        })
    }
}
