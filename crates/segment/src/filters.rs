//! Filters over the rows of segments, compiled once per request and evaluated once per segment.

mod cache;

pub use cache::{FilterCache, FilterKey};

use crate::columns;
use crate::fetch::{Source, by_block, fetch_scalars};
use crate::memory::{MemoryView, PlacedChunk};
use crate::rows::Rows;
use crate::sealed::{FilterHistory, PartialIndex, SealedView};
use crate::view::{SegmentView, View};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef, BooleanArray};
use cache::{Kept, Part};
use std::fmt;
use std::sync::Arc;
use vicinal_filter::{Begun, ColumnRef, Columns, EvaluateError, Filter, Leaf, RowFilter, Test};
use vicinal_types::{
    Bitmap, Cancel, Column, ColumnId, ColumnType, Density, Error, Result, ScalarType, Schema,
};

/// Bytes of a text or document up to which the estimates of a filter hold.
const USUAL_TEXT_BYTES: usize = 1_024;

/// Minimum rows of a chunk for its filter result to be cached. Smaller chunks are evaluated in
/// microseconds.
const CACHED_CHUNK_ROWS: u32 = 2_048;

/// A filter checked against a schema. The schema also supplies the values for rows that lack a
/// column.
pub struct CompiledFilter {
    filter: Filter,
    /// The columns that it reads.
    columns: Vec<Column>,
    /// Another filter that rows must also pass.
    also: Option<Box<Self>>,
    /// The cache and key for the results, if they are cached.
    cached: Option<(Arc<FilterCache>, FilterKey)>,
}

/// The rows of a segment that may be found: not deleted, and passing the filter.
#[derive(Clone, Debug, Default)]
pub struct Passing {
    /// `None` means all rows. The bitmap may be longer than the segment.
    pub rows: Option<Arc<Bitmap>>,
    /// How many they are.
    pub count: u64,
    /// How they stand.
    pub density: Density,
    /// Statistics of searches among these rows, if the filter result is cached.
    pub found: Option<Arc<FilterHistory>>,
    /// An index of only these rows, to be searched instead of the segment's.
    pub partial: Option<Arc<PartialIndex>>,
}

/// The rows that pass, and the statistics of searches among them.
pub type Known = (Arc<Bitmap>, Option<Arc<FilterHistory>>);

impl Passing {
    /// All rows that are not deleted.
    pub fn live(segment: &SegmentView) -> Self {
        let (live, rows) = match segment {
            SegmentView::Memory(memory) => (&memory.live, memory.row_count),
            SegmentView::Sealed(sealed) => (&sealed.live, sealed.file.rows.len()),
        };
        let density = Density::strewn(segment.live_count(), rows.into());
        Self { rows: live.clone(), count: density.count, density, found: None, partial: None }
    }

    /// The rows of a set.
    pub fn some(rows: Arc<Bitmap>, found: Option<Arc<FilterHistory>>) -> Self {
        let density = match &found {
            Some(found) => found.density_of(&rows),
            None => rows.density(),
        };
        Self { rows: Some(rows), count: density.count, density, found, partial: None }
    }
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
        let now = i64::try_from(now_micros).unwrap_or(i64::MAX);
        let filter = Filter::new(&filter.expression, schema, &filter.parameters, now)?;
        let is_read = |column: &&Column| filter.columns().contains(&ColumnRef::Column(column.id));
        let columns = schema.columns().iter().filter(is_read).cloned().collect();
        Ok(Self { filter, columns, also: None, cached: None })
    }

    /// Makes the filter cache its results for later requests with the same filter.
    pub fn cached(self, cache: Arc<FilterCache>, asked: FilterKey) -> Self {
        Self { cached: Some((cache, asked)), ..self }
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

    /// The columns that it reads.
    pub fn reads(&self) -> impl Iterator<Item = ColumnId> {
        let also = self.also.iter().flat_map(|also| &also.columns);
        self.columns.iter().chain(also).map(|column| column.id)
    }

    /// Estimated time to evaluate the filter on all segments.
    pub fn estimated_nanos(&self, view: &View) -> u64 {
        let nanos = |segment: &SegmentView| match segment {
            SegmentView::Memory(memory) => {
                let parts =
                    memory.chunks.iter().filter(|placed| !self.is_kept(part_of(memory, placed)));
                let (rows, of_texts) = parts.fold((0, 0), |(count, nanos), placed| {
                    let rows = &placed.chunk.rows;
                    (count + u64::from(rows.len()), nanos + self.long_text_nanos(rows))
                });
                self.filter.nanos(rows, &|_| false) + of_texts
            }
            SegmentView::Sealed(sealed) if self.is_kept(whole(sealed)) => 0,
            SegmentView::Sealed(sealed) => {
                let rows = &sealed.file.rows;
                let of_rows =
                    self.filter.nanos(rows.len().into(), &|leaf| is_answered(sealed, leaf));
                of_rows + self.long_text_nanos(rows)
            }
        };
        let nanos: u64 = view.segments.iter().map(nanos).sum();
        nanos.saturating_add(self.also.as_ref().map_or(0, |also| also.estimated_nanos(view)))
    }

    /// The time for text that the costs of a row do not cover, at a nanosecond a byte.
    fn long_text_nanos(&self, rows: &Rows) -> u64 {
        let columns = self.columns.iter().filter_map(|column| rows.scalars(column.id));
        let texts = columns.filter_map(|values| values.as_string_opt::<i32>());
        let beyond = texts.map(|texts| {
            texts.value_data().len().saturating_sub(texts.len() * USUAL_TEXT_BYTES) as u64
        });
        beyond.sum()
    }

    /// Whether the result for a sealed segment is cached.
    pub fn remembers(&self, sealed: &SealedView) -> bool {
        self.is_kept(whole(sealed))
    }

    /// How many rows of a sealed segment pass, including deleted ones, if the result is cached.
    pub fn kept_count(&self, sealed: &SealedView) -> Option<u64> {
        let (cache, asked) = self.cached.as_ref().filter(|_| self.also.is_none())?;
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

    /// Which of the given live rows pass, by position in `sources`.
    pub fn passing_sources(&self, sources: &[Source<'_>]) -> Result<Bitmap> {
        if sources.is_empty() {
            return Ok(Bitmap::new(0));
        }
        self.of_sources(sources).map_err(unanswered)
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
        let live = sealed.live.as_deref();
        let evaluate = |within, begun: &mut Begun| {
            self.evaluate(&sealed.file.rows, within, cancel, begun, |leaf| match leaf.column {
                ColumnRef::Id => None,
                ColumnRef::Column(id) => sealed.scalar_index(id)?.answer(leaf),
            })
        };
        let Some((cache, asked)) = &self.cached else {
            return Ok((Arc::new(evaluate(live, &mut Begun::default())?), None));
        };
        let part = whole(sealed);
        let kept = cache.get(asked, part, cancel, |begun| evaluate(None, begun))?;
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
            let evaluate = |begun: &mut Begun| {
                self.evaluate(&placed.chunk.rows, None, cancel, begun, |_| None)
            };
            match &self.cached {
                Some((cache, asked)) if placed.chunk.len() >= CACHED_CHUNK_ROWS => {
                    let kept = cache.get(asked, part_of(memory, placed), cancel, evaluate)?;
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
        rows: &Rows,
        within: Option<&Bitmap>,
        cancel: &Cancel,
        begun: &mut Begun,
        mut index: impl FnMut(&Leaf) -> Option<Bitmap>,
    ) -> Result<Bitmap, EvaluateError> {
        let row_count = rows.ids.len();
        let mut columns = Columns::new(row_count);
        for &column in self.filter.columns() {
            let array = match column {
                ColumnRef::Id => Some(&rows.ids),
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
        self.filter.evaluate_until((cancel, begun), &columns, within, &mut index)
    }

    /// The value of a column for rows that lack it.
    fn default(&self, column: ColumnRef) -> Result<ArrayRef, EvaluateError> {
        let own = match column {
            ColumnRef::Id => None,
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

/// Whether an index finds the rows of a test without looking at many values.
fn is_answered(sealed: &SealedView, leaf: &Leaf) -> bool {
    let ColumnRef::Column(column) = leaf.column else { return false };
    let looks_at_many = matches!(leaf.test, Test::Like(_) | Test::Matches(_));
    let is_of_items = matches!(leaf.test, Test::ContainsAny(_) | Test::ContainsAll(_));
    let index = sealed.scalar_index(column).filter(|_| !looks_at_many);
    index.is_some_and(|index| is_of_items || index.count(leaf).is_some())
}

/// Converts an evaluation failure to the caller's error.
fn unanswered(error: EvaluateError) -> Error {
    match error {
        EvaluateError::Stopped(stopped) => stopped.into(),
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
