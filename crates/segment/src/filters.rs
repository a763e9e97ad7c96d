//! Filters over the rows of segments, compiled once per request and evaluated once per segment.

mod cache;
mod cache_key;
mod compared;
mod ids;
mod indexed;
mod keys;
mod leading;
mod missing;
mod passing;
mod places;
mod words;

pub use cache::FilterCache;
pub use cache_key::FilterKey;
pub use compared::ComparedEntry;
pub use keys::{filter_of_keys, fixed_keys, without_keys};
pub use leading::{AgainstCursor, OrderedPage};
pub use passing::{Known, Passing};

use crate::columns;
use crate::fetch::{Source, by_block, fetch_scalars};
use crate::memory::{MemoryView, PlacedChunk};
use crate::rows::Rows;
use crate::sealed::SealedView;
use crate::view::{SegmentView, View};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef, BooleanArray};
use cache::{Kept, Part};
use indexed::IndexedRows;
use places::Placed;
use std::cell::Cell;
use std::fmt;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use vicinal_filter::{
    Begun, Circle, Circled, ColumnRef, Columns, EvaluateError, Filter, Indexes, Leaf, Lookup,
    Places, RowFilter, watched,
};
use vicinal_types::{
    Bitmap, Cancel, Column, ColumnId, ColumnType, Error, Result, ScalarType, Schema, TenantKey,
};

/// Bytes of a text or document up to which the estimates of a filter hold.
const USUAL_TEXT_BYTES: usize = 1_024;

/// Minimum rows of a chunk for its filter result to be cached. Smaller chunks are evaluated in
/// microseconds.
const CACHED_CHUNK_ROWS: u32 = 2_048;

/// A result that takes longer is cached at once. Others are cached when their filter comes again,
/// since most filters never do, and keeping one costs more than an index's answer.
const SLOW_NANOS: u64 = 250_000;

/// A filter checked against a schema. The schema also supplies the values for rows that lack a
/// column.
pub struct CompiledFilter {
    filter: Filter,
    /// The columns that it reads.
    columns: Vec<Column>,
    /// Its tests for words.
    words: Vec<Arc<words::Words>>,
    /// Another filter that rows must also pass.
    also: Option<Box<Self>>,
    /// The cache and key for the results, if they are cached.
    cached: Option<(Arc<FilterCache>, FilterKey)>,
    /// Whether the same filter came a short while ago.
    is_repeated: bool,
    /// The keys that its rows can have, if it fixes them.
    keys: Option<Vec<TenantKey>>,
    /// Whether it has built its one piece of an index of places.
    has_built: AtomicBool,
}

impl fmt::Debug for CompiledFilter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("CompiledFilter").finish_non_exhaustive()
    }
}

impl CompiledFilter {
    /// Checks a filter against a schema. `now_micros` is the value of `now()`.
    ///
    /// # Errors
    /// `Invalid` with the place in the filter's text.
    pub fn new(schema: &Schema, filter: &RowFilter, now_micros: u64) -> Result<Self> {
        Self::until(schema, filter, now_micros, &Cancel::never())
    }

    /// Like [`new`](Self::new). The analysis of long tests for words ends when `cancel` says so.
    pub fn until(
        schema: &Schema,
        filter: &RowFilter,
        micros: u64,
        cancel: &Cancel,
    ) -> Result<Self> {
        let now = i64::try_from(micros).unwrap_or(i64::MAX);
        let checked = Filter::new(&filter.expression, schema, &filter.parameters, now)?;
        Self::of(schema, filter, checked, cancel)
    }

    /// Like [`new`](Self::new), for a filter of the log. Nothing bounds its cost.
    ///
    /// # Errors
    /// As [`new`](Self::new).
    pub fn of_log(schema: &Schema, filter: &RowFilter, now_micros: u64) -> Result<Self> {
        let now = i64::try_from(now_micros).unwrap_or(i64::MAX);
        Self::of(schema, filter, Filter::of_log(filter, schema, now)?, &Cancel::never())
    }

    fn of(schema: &Schema, written: &RowFilter, filter: Filter, cancel: &Cancel) -> Result<Self> {
        let keys = fixed_keys(schema, written);
        let is_read = |column: &&Column| filter.columns().contains(&ColumnRef::Column(column.id));
        let columns = schema.columns().iter().filter(is_read).cloned().collect();
        let words = words::Words::of_tests(schema, filter.words(), cancel)?;
        let has_built = AtomicBool::new(false);
        Ok(Self {
            filter,
            columns,
            words,
            also: None,
            cached: None,
            is_repeated: false,
            keys,
            has_built,
        })
    }

    /// Makes the filter cache its results for later requests with the same filter.
    pub fn cached(self, cache: Arc<FilterCache>, asked: FilterKey) -> Self {
        Self { is_repeated: cache.is_repeated(&asked), cached: Some((cache, asked)), ..self }
    }

    /// A filter for the rows that pass both filters. The result of each is cached separately.
    pub fn and(self, other: Self) -> Self {
        Self { also: Some(Box::new(other)), ..self }
    }

    /// Whether both filters select the same rows, now and later.
    pub fn is_same(&self, other: &Self) -> bool {
        let both = self.cached.as_ref().zip(other.cached.as_ref());
        both.is_some_and(|((_, own), (_, other))| own == other)
    }

    /// Whether both filters select the same rows at this moment.
    pub fn passes_the_same(&self, other: &Self) -> bool {
        let is_same_besides = match (&self.also, &other.also) {
            (None, None) => true,
            (Some(own), Some(other)) => own.passes_the_same(other),
            (Some(_), None) | (None, Some(_)) => false,
        };
        is_same_besides && self.is_same(other)
    }

    /// A hash of its text and its parameters, or 0 if its results are not cached.
    pub(crate) fn fingerprint(&self) -> u64 {
        let own = self.cached.as_ref().map_or(0, |(_, asked)| asked.fingerprint);
        own ^ self.also.as_ref().map_or(0, |also| also.fingerprint().rotate_left(1))
    }

    /// Where the rows are kept that searches of a column compare in a view, if that pays.
    pub fn compared_entry<'a>(
        &'a self,
        view: &'a Arc<View>,
        column: ColumnId,
    ) -> Option<ComparedEntry<'a>> {
        let all = || std::iter::successors(Some(self), |filter| filter.also.as_deref());
        let shard = view.segments.iter().find(|segment| segment.proxy_count() > 0)?.shard();
        if !all().all(|filter| filter.is_repeated) {
            return None;
        }
        let filters = all().map(|filter| Some(filter.cached.as_ref()?.1.clone()));
        let asked = compared::Asked { filters: filters.collect::<Option<_>>()?, shard, column };
        Some(self.cached.as_ref()?.0.compared.of(asked, view))
    }

    /// The keys that its rows can have, if it fixes them.
    pub fn keys(&self) -> Option<&[TenantKey]> {
        self.keys.as_deref()
    }

    /// The cache for the rows of a sealed segment. A window has the number of another segment.
    fn cache_of(&self, sealed: &SealedView) -> Option<&(Arc<FilterCache>, FilterKey)> {
        self.cached.as_ref().filter(|_| !sealed.file.is_window())
    }

    /// The columns that it reads.
    pub fn reads(&self) -> impl Iterator<Item = ColumnId> {
        let also = self.also.iter().flat_map(|also| &also.columns);
        self.columns.iter().chain(also).map(|column| column.id)
    }

    /// The JSON paths whose rows in a segment come from indexes, like `meta $.year`.
    pub fn indexed_paths(&self, segment: &SegmentView) -> Vec<String> {
        let is_indexed = |lookup: &&Lookup| match segment {
            SegmentView::Sealed(sealed) => IndexedRows::Sealed(sealed).looks_up(lookup),
            SegmentView::Memory(memory) => {
                memory.chunks.iter().any(|placed| self.indexed(placed).looks_up(lookup))
            }
        };
        let text = |lookup: &Lookup| {
            let column =
                self.columns.iter().find(|of| ColumnRef::Column(of.id) == lookup.column)?;
            Some(format!("{} {}", column.name, lookup.path_text()))
        };
        let mut paths: Vec<_> =
            self.filter.lookups().iter().filter(is_indexed).filter_map(text).collect();
        paths.sort_unstable();
        paths.dedup();
        paths
    }

    /// Estimated time to evaluate the filter on all segments.
    pub fn estimated_nanos(&self, view: &View) -> u64 {
        let nanos = |segment: &SegmentView| match segment {
            SegmentView::Memory(memory) if memory.masked.is_some() => {
                let all: u64 = memory.chunks.iter().map(|of| self.nanos(self.indexed(of))).sum();
                all / u64::from(memory.row_count) * memory.live_count()
            }
            SegmentView::Memory(memory) => {
                let of_chunk = |placed: &PlacedChunk| match self.nanos(self.indexed(placed)) {
                    nanos if self.keeps(nanos) && self.is_kept(part_of(memory, placed)) => 0,
                    nanos => nanos,
                };
                memory.chunks.iter().map(of_chunk).sum()
            }
            SegmentView::Sealed(sealed) if self.remembers(sealed) => 0,
            SegmentView::Sealed(sealed) => self.nanos(IndexedRows::Sealed(sealed)),
        };
        let nanos: u64 = view.segments.iter().map(nanos).sum();
        nanos.saturating_add(self.also.as_ref().map_or(0, |also| also.estimated_nanos(view)))
    }

    /// Estimated time to evaluate the filter on some rows, with the indexes that they have now.
    fn nanos(&self, of: IndexedRows<'_>) -> u64 {
        let reads_values = Cell::new(self.filter.lookups().is_empty());
        let values_read = |lookup: &Lookup| {
            let read = of.values_read(lookup);
            reads_values.set(reads_values.get() || read != Some(0));
            read
        };
        let is_answered = |leaf: &Leaf| {
            let is_answered = of.is_answered(leaf);
            reads_values.set(reads_values.get() || !is_answered);
            is_answered
        };
        let has_index = |places: &Places| self.has_index(of, places);
        let nanos =
            self.filter.nanos(of.rows().len().into(), &is_answered, &values_read, &has_index);
        let nanos = nanos + words::Words::nanos_of_all(&self.words, of);
        nanos + if reads_values.get() { self.long_text_nanos(of.rows()) } else { 0 }
    }

    /// Whether some places of the rows have an index.
    fn has_index(&self, of: IndexedRows<'_>, places: &Places) -> bool {
        let IndexedRows::Sealed(sealed) = of else { return false };
        let part = (sealed.file.shard, sealed.file.id);
        self.cache_of(sealed).is_some_and(|(cache, _)| cache.places.has(part, places))
    }

    /// The answer of the index of places, which reads build in sealed segments.
    fn circled(&self, of: IndexedRows<'_>, columns: &Columns, circle: &Circle) -> Option<Circled> {
        let IndexedRows::Sealed(sealed) = of else { return None };
        let (part, row_count) = ((sealed.file.shard, sealed.file.id), of.rows().ids.len());
        // Rows that are older than a column take its value from the schema, which the index outlives.
        let mut are_stored = true;
        circle.places.columns(&mut |column| {
            are_stored &=
                matches!(column, ColumnRef::Column(id) if of.rows().scalars(id).is_some());
        });
        let rows = Placed { part, columns, row_count, has_built: &self.has_built };
        self.cache_of(sealed).filter(|_| are_stored)?.0.places.answer(&rows, circle)
    }

    /// Whether a result that takes so long is cached.
    fn keeps(&self, nanos: u64) -> bool {
        self.is_repeated || nanos > SLOW_NANOS
    }

    fn indexed<'a>(&'a self, placed: &'a PlacedChunk) -> IndexedRows<'a> {
        IndexedRows::Chunk(&placed.chunk, self.cached.as_ref().map(|_| &self.columns[..]))
    }

    /// The time for text that the costs of a row do not cover, at a nanosecond a byte.
    fn long_text_nanos(&self, rows: &Rows) -> u64 {
        let columns = self.columns.iter().filter_map(|column| rows.scalars(column.id));
        let texts = columns.filter_map(|values| values.as_string_opt::<i32>());
        let beyond = texts.map(|texts| {
            let offsets = texts.value_offsets();
            let bytes = offsets[texts.len()].abs_diff(offsets[0]) as usize;
            bytes.saturating_sub(texts.len() * USUAL_TEXT_BYTES) as u64
        });
        beyond.sum()
    }

    /// Whether the result for a sealed segment is cached.
    pub fn remembers(&self, sealed: &SealedView) -> bool {
        !sealed.file.is_window() && self.is_kept(whole(sealed))
    }

    /// How many rows of a sealed segment pass, including deleted ones, if the result is cached.
    pub fn kept_count(&self, sealed: &SealedView) -> Option<u64> {
        let (cache, asked) = self.cache_of(sealed).filter(|_| self.also.is_none())?;
        cache.count(asked, whole(sealed))
    }

    fn is_kept(&self, part: Part) -> bool {
        self.cached.as_ref().is_some_and(|(cache, asked)| cache.has(asked, part))
    }

    /// The live rows of a segment that pass.
    ///
    /// # Errors
    /// `Deadline` or `Cancelled` when `cancel` says so.
    pub fn passing(&self, segment: &SegmentView, cancel: &Cancel) -> Result<Passing> {
        if self.filter.constant() == Some(true) && self.also.is_none() {
            return Ok(Passing::live(segment));
        }
        let (rows, found) = match segment {
            SegmentView::Memory(memory) => {
                (self.of_memory(memory, cancel).map_err(unanswered)?, None)
            }
            SegmentView::Sealed(sealed) => self.passing_of_sealed(sealed, cancel)?,
        };
        let passing = Passing::some(rows, found);
        // If all rows pass, act as if there were no filter. Searching without a bitmap is faster.
        let is_all = passing.count == segment.live_count();
        Ok(if is_all { Passing::live(segment) } else { passing })
    }

    /// The live rows of a sealed segment that pass, and the statistics of searches among them.
    pub fn passing_of_sealed(&self, sealed: &SealedView, cancel: &Cancel) -> Result<Known> {
        self.known_of_sealed(sealed, cancel).map_err(unanswered)
    }

    /// About its memory, without the key of its results.
    pub fn memory_bytes(&self) -> usize {
        let words = self.words.iter().map(|test| test.memory_bytes() / Arc::strong_count(test));
        let also = self.also.iter().map(|also| also.memory_bytes());
        let own = size_of::<Self>() + size_of_val(&self.columns[..]) + self.filter.memory_bytes();
        own + words.chain(also).sum::<usize>()
    }

    /// Whether it tests words, which depend on an analyser.
    pub fn tests_words(&self) -> bool {
        !self.words.is_empty()
    }

    /// Which of some live rows of a view pass, by position in `places`. A place is a segment and a row.
    pub fn passing_places(
        &self,
        view: &View,
        places: &[(usize, u32)],
        cancel: &Cancel,
    ) -> Result<Bitmap> {
        if !self.tests_words() && !places.is_empty() {
            let sources = places.iter().map(|(segment, row)| view.segments[*segment].locate(*row));
            let sources = Vec::from_iter(sources);
            return watched(cancel, || self.of_sources(&sources))?.map_err(unanswered);
        }
        let (mut found, mut known) = (Bitmap::new(places.len()), vec![None; view.segments.len()]);
        for (at, &(segment, row)) in (0..).zip(places) {
            let rows = match &mut known[segment] {
                Some(rows) => rows,
                unknown => unknown.insert(self.passing(&view.segments[segment], cancel)?.rows),
            };
            if rows.as_ref().is_none_or(|rows| rows.contains(row)) {
                found.insert(at);
            }
        }
        Ok(found)
    }

    /// How many live rows of a view pass.
    pub fn count(&self, view: &View, cancel: &Cancel) -> Result<u64> {
        let count = |segment| {
            cancel.check()?;
            Ok(self.passing(segment, cancel)?.count)
        };
        view.segments.iter().map(count).sum()
    }

    /// The live rows of a sealed segment that pass.
    pub fn of_sealed(
        &self,
        sealed: &SealedView,
        cancel: &Cancel,
    ) -> Result<Arc<Bitmap>, EvaluateError> {
        Ok(self.known_of_sealed(sealed, cancel)?.0)
    }

    fn known_of_sealed(
        &self,
        sealed: &SealedView,
        cancel: &Cancel,
    ) -> Result<Known, EvaluateError> {
        let (mut passing, found) = self.own_of_sealed(sealed, cancel)?;
        if let Some(also) = &self.also {
            Arc::make_mut(&mut passing).intersect(&*also.of_sealed(sealed, cancel)?);
        }
        Ok((passing, found))
    }

    fn own_of_sealed(&self, sealed: &SealedView, cancel: &Cancel) -> Result<Known, EvaluateError> {
        let (live, of) = (sealed.live.as_deref(), IndexedRows::Sealed(sealed));
        let once = || Ok((Arc::new(self.evaluate(of, live, cancel, &mut Begun::default())?), None));
        let Some((cache, asked)) = self.cache_of(sealed) else { return once() };
        let kept = match cache.get(asked, whole(sealed)) {
            Some(kept) => kept,
            None if self.is_repeated || self.keeps(self.nanos(of)) => {
                cache.keep(asked, whole(sealed), cancel, |begun| {
                    self.evaluate(of, None, cancel, begun)
                })?
            }
            None => return once(),
        };
        let Kept { rows: mut passing, found } = kept;
        if let Some(live) = live {
            Arc::make_mut(&mut passing).intersect(live);
        }
        Ok((passing, Some(found)))
    }

    /// The live rows of a segment in memory that pass.
    pub fn of_memory(
        &self,
        memory: &MemoryView,
        cancel: &Cancel,
    ) -> Result<Arc<Bitmap>, EvaluateError> {
        let mut all = Bitmap::new(memory.row_count as usize);
        for placed in &memory.chunks {
            cancel.check()?;
            let (of, part) = (self.indexed(placed), part_of(memory, placed));
            let evaluate = |begun: &mut Begun| self.evaluate(of, None, cancel, begun);
            let is_kept = || self.is_repeated || self.keeps(self.nanos(of));
            match &self.cached {
                // The chunks of a tenant's view have other numbers, and mostly rows of others.
                _ if memory.masked.is_some() => {
                    let own =
                        memory.live.as_ref().map(|of| of.cut(placed.first_row, placed.chunk.len()));
                    let rows = self.evaluate(of, own.as_ref(), cancel, &mut Begun::default())?;
                    all.insert_from(placed.first_row, &rows);
                }
                Some((cache, asked)) if placed.chunk.len() >= CACHED_CHUNK_ROWS && is_kept() => {
                    let keep = || cache.keep(asked, part, cancel, evaluate);
                    let kept = cache.get(asked, part).map_or_else(keep, Ok)?;
                    all.insert_from(placed.first_row, &kept.rows);
                }
                Some(_) | None => {
                    all.insert_from(placed.first_row, &evaluate(&mut Begun::default())?)
                }
            }
        }
        if let Some(live) = &memory.live {
            all.intersect(live);
        }
        if let Some(also) = &self.also {
            all.intersect(&*also.of_memory(memory, cancel)?);
        }
        Ok(Arc::new(all))
    }

    /// Which of the given rows pass, by position in `sources`.
    pub fn of_sources(&self, sources: &[Source<'_>]) -> Result<Bitmap, EvaluateError> {
        let (blocks, places) = by_block(sources);
        let mut columns = Columns::new(sources.len());
        for &column in self.filter.columns() {
            let array = match column {
                ColumnRef::Words(_) => return Err(EvaluateError::Missing(column)),
                ColumnRef::Id => {
                    let ids: Vec<_> = blocks.iter().map(|rows| &rows.ids).collect();
                    columns::interleave(&ids, &places)
                }
                ColumnRef::Column(id) if self.is_vector(id) => {
                    presence(id, sources.iter().map(|(rows, _)| *rows))
                }
                ColumnRef::Column(id) => {
                    let (own, scalar) = self.column(id).ok_or(EvaluateError::Missing(column))?;
                    fetch_scalars(own, scalar, &blocks, &places)
                }
            };
            columns.insert(column, array)?;
        }
        let mut passing = self.filter.evaluate(&columns, None, &mut |_| None)?;
        if let Some(also) = &self.also {
            passing.intersect(&also.of_sources(sources)?);
        }
        Ok(passing)
    }

    /// The rows that pass. Indexes are used where possible.
    fn evaluate(
        &self,
        of: IndexedRows<'_>,
        within: Option<&Bitmap>,
        cancel: &Cancel,
        begun: &mut Begun,
    ) -> Result<Bitmap, EvaluateError> {
        let rows = of.rows();
        let mut columns = Columns::new(rows.ids.len());
        let tested =
            self.words.iter().map(|test| test.rows(of, cancel)).collect::<Result<Vec<_>, _>>()?;
        for &column in self.filter.columns() {
            let array = match column {
                ColumnRef::Id => Some(&rows.ids),
                ColumnRef::Words(at) => Some(&words::as_column(&tested[at])),
                ColumnRef::Column(id) if self.is_vector(id) => {
                    columns.insert_repeated(column, presence(id, std::iter::once(rows)))?;
                    continue;
                }
                ColumnRef::Column(id) => rows.scalars(id),
            };
            match array {
                Some(array) => columns.insert(column, array.clone())?,
                // The rows are older than the column.
                None => columns.insert_repeated(column, self.default(column)?)?,
            }
        }
        let indexes = Indexes {
            of_leaf: &mut |leaf| match leaf.column {
                ColumnRef::Words(at) => Some(tested[at].clone()),
                ColumnRef::Id | ColumnRef::Column(_) => of.answer(leaf),
            },
            of_lookup: &|lookup| of.look_up(lookup, cancel),
            of_circle: &|circle| self.circled(of, &columns, circle),
        };
        self.filter.evaluate_until((cancel, begun), &columns, within, indexes)
    }

    /// The value of a column for rows that lack it.
    fn default(&self, column: ColumnRef) -> Result<ArrayRef, EvaluateError> {
        let own = match column {
            ColumnRef::Id | ColumnRef::Words(_) => None,
            ColumnRef::Column(id) => self.column(id),
        };
        let (own, scalar) = own.ok_or(EvaluateError::Missing(column))?;
        Ok(columns::constant(scalar, own.default.as_ref(), 1))
    }

    fn is_vector(&self, id: ColumnId) -> bool {
        self.columns.iter().any(|column| column.id == id && column.vector.nullable)
    }

    /// A scalar column that it reads.
    fn column(&self, id: ColumnId) -> Option<(&Column, ScalarType)> {
        let column = self.columns.iter().find(|column| column.id == id)?;
        match column.kind {
            ColumnType::Scalar { scalar, .. } => Some((column, scalar)),
            ColumnType::Vector(_) => None,
        }
    }
}

/// A vector column as a filter reads it: null for each block without vectors.
fn presence<'a>(column: ColumnId, blocks: impl Iterator<Item = &'a Rows>) -> ArrayRef {
    Arc::new(blocks.map(|rows| rows.has_vectors(column).then_some(true)).collect::<BooleanArray>())
}

/// Converts an evaluation failure to the caller's error.
fn unanswered(error: EvaluateError) -> Error {
    match error {
        EvaluateError::Stopped(stopped) => stopped.into(),
        EvaluateError::Unready(reason) => Error::unavailable(reason),
        EvaluateError::Missing(_) | EvaluateError::Type { .. } | EvaluateError::Rows { .. } => {
            Error::internal("the filter fits the schema and not the rows").caused_by(error)
        }
    }
}

fn part_of(memory: &MemoryView, placed: &PlacedChunk) -> Part {
    Part::Chunk(memory.shard, memory.id, placed.first_row, placed.chunk.len())
}

fn whole(sealed: &SealedView) -> Part {
    Part::Sealed(sealed.file.shard, sealed.file.id)
}
