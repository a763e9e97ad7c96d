//! Reading all rows of one view, page by page, in the order in which they are stored.

use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::reads::Reading;
use crate::request::{Collection, Count, Done};
use std::sync::Arc;
use vicinal_segment::{AnswerMemory, AnswerRoom, Passing, SegmentView, Wanted, fetch, source};
use vicinal_types::{Cancel, Result, RowBatch, limits};

/// Most gRPC libraries take messages of this size without being told.
const PAGE_BYTES_MAX: usize = 4 << 20;

/// Roughly how long copying a page takes. It is enough to send the work to a pool.
const PAGE_NANOS: u64 = 4_000_000;

/// A collection at one moment. It keeps its segments, whatever is written, merged or dropped later.
pub struct Export {
    engine: Engine,
    reading: Reading,
    /// The rows to export, for each segment of the view.
    passing: Arc<[Passing]>,
}

/// Where a page begins. The default is the start.
#[derive(Clone, Copy, Debug, Default)]
pub struct ExportPlace {
    segment: usize,
    row: u32,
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
        let engine = self.engine.clone();
        self.engine.read(reading, 0, cancel, done, move |reading, cancel| {
            let passing =
                reading.view.segments.iter().map(|segment| reading.passing(segment, cancel));
            Ok(Export {
                engine,
                passing: passing.collect::<Result<_>>()?,
                reading: reading.without_filter(),
            })
        });
    }

    /// A reading whose declaration and shards are of the same moment.
    fn settled_reading(&self, rows: &Count, cancel: &Cancel) -> Result<Reading> {
        loop {
            let mut reading = self.reading(rows.filter.as_ref(), rows.partial_ok)?;
            reading.view = reading.live.shards.view_at_once(rows.partial_ok)?;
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
        self.engine.read(self.reading.without_filter(), PAGE_NANOS, cancel, done, read);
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
        let (mut sources, mut bytes, mut next) = (Vec::new(), 0, from);
        for place in self.places(reading, from).take(limits::FETCH_ROWS_MAX) {
            let source = source(&reading.view, place.segment, place.row);
            bytes += wanted.size(source).most();
            if bytes > self.bytes_max && !sources.is_empty() {
                break;
            }
            sources.push(source);
            next = ExportPlace { row: place.row + 1, ..place };
        }
        if sources.is_empty() {
            return Ok(None);
        }
        self.room.take(sources.iter().map(|source| wanted.size(*source)));
        let memory = self.room.check()?;
        Ok(Some(ExportPage { rows: fetch(schema, &wanted, sources.iter().copied()), next, memory }))
    }

    /// The rows that are still to be exported.
    fn places(&self, reading: &Reading, from: ExportPlace) -> impl Iterator<Item = ExportPlace> {
        let segments = (from.segment..self.passing.len()).filter(|at| self.passing[*at].count > 0);
        segments.flat_map(move |segment| {
            let first = if segment == from.segment { from.row } else { 0 };
            let end = match &reading.view.segments[segment] {
                SegmentView::Memory(memory) => memory.row_count,
                SegmentView::Sealed(sealed) => sealed.file.rows.len(),
            };
            let passing = self.passing[segment].rows.as_deref();
            let rows =
                (first..end).filter(move |row| passing.is_none_or(|rows| rows.contains(*row)));
            rows.map(move |row| ExportPlace { segment, row })
        })
    }
}
