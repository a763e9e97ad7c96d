//! The last pass: rows in the types of the collection, chunk by chunk.

use crate::error::{BadRow, Place, Result};
use crate::layout::{Layout, MultiColumn, ScalarColumn, SparseColumn, VectorColumn};
use crate::options::Side;
use crate::repeats::{Repeats, RowName};
use crate::source::Source;
use crate::values::cell::{Cell, ROW_BYTES_MAX};
use crate::values::{multi, scalar, scalars, sparse, vector};
use std::collections::{BTreeMap, HashSet};
use vicinal_client::{Rows, SparseVector, Vectors};
use vicinal_types::{IdType, Ids, RowId, ScalarValue, TenantKey};

/// Converts the rows of a source.
pub struct Reader {
    source: Source,
    layout: Layout,
    repeats: Repeats,
    /// The ids so far among those that may repeat.
    seen: HashSet<RowName>,
    /// A pipe cannot be searched for repeats beforehand, so all ids of a chunk are kept.
    seen_in_chunk: Option<HashSet<RowName>>,
    /// The number of columns that the layout has considered.
    known_columns: usize,
    /// The columns in which a value that does not fit becomes a null.
    lenient: Vec<String>,
    row: Row,
}

/// A chunk ends when it reaches one of these.
#[derive(Clone, Copy, Debug)]
pub struct ChunkSize {
    /// Rows, bad ones included.
    pub rows: usize,
    /// Bytes, about.
    pub bytes: usize,
}

/// Rows that follow each other in the files.
#[derive(Debug, Default)]
pub struct Chunk {
    /// The good ones. Only an update has several batches: one for each tenant and set of columns.
    pub batches: Vec<Batch>,
    /// The others.
    pub bad: Vec<BadRow>,
    /// The values that the good ones lack.
    pub gaps: Vec<Gap>,
}

/// A value that does not fit, in a row that is kept without it.
#[derive(Debug)]
pub struct Gap {
    /// Where the row stands.
    pub place: Place,
    /// The fault, with the column that has it.
    pub reason: String,
}

/// Rows for one request.
#[derive(Debug)]
pub struct Batch {
    /// At least one.
    pub rows: Rows,
    /// Where each of them stands.
    pub places: Vec<Place>,
    /// The tenant of an update's rows. Other rows have theirs as a column.
    pub key: Option<TenantKey>,
}

/// The converted values of the current row.
#[derive(Default)]
struct Row {
    /// The columns of the files that it does not set. Only an update has any.
    unset: Vec<usize>,
    /// Empty where the row has no vector.
    vectors: Vec<Vec<f32>>,
    sparse: Vec<Option<SparseVector>>,
    multi: Vec<Option<multi::List>>,
    scalars: Vec<Option<ScalarValue>>,
    scalar_bytes: usize,
    gaps: Vec<Fault>,
}

/// A batch in the making.
struct Builder {
    ids: Ids,
    places: Vec<Place>,
    vectors: Vec<Vec<u8>>,
    /// For each nullable vector column, a flag for each row.
    null_vectors: Vec<Vec<bool>>,
    sparse: Vec<Vec<Option<SparseVector>>>,
    multi: Vec<Vec<Option<multi::List>>>,
    scalars: Vec<Vec<Option<ScalarValue>>>,
}

/// A value that does not fit.
pub(crate) struct Fault {
    column: usize,
    reason: String,
}

impl Reader {
    /// Begins at the first row. Of rows with the same id, all but the first good one are bad.
    pub fn new(mut source: Source, layout: Layout, repeats: Repeats) -> Self {
        let vectors = layout.vectors.iter().flat_map(|vector| vector.from.iter().copied());
        let vectors = vectors.chain(layout.sparse.iter().map(|sparse| sparse.from));
        let vectors = vectors.chain(layout.multi.iter().map(|multi| multi.from));
        let scalars = layout.scalars.iter().map(|scalar| scalar.from);
        let scalars = scalars.chain(layout.key.as_ref().map(|key| key.at));
        source.begin_last_pass(
            &vectors.chain(scalars).chain(layout.ids.column()).collect::<Vec<_>>(),
        );
        let row = Row { vectors: vec![Vec::new(); layout.vectors.len()], ..Row::default() };
        let seen_in_chunk = source.has_pipe().then(HashSet::new);
        let known_columns = source.columns.all.len();
        Self {
            source,
            layout,
            repeats,
            seen: HashSet::new(),
            seen_in_chunk,
            known_columns,
            lenient: Vec::new(),
            row,
        }
    }

    /// Keeps a row without a value that does not fit one of these nullable columns.
    #[must_use]
    pub fn lenient_in(self, columns: Vec<String>) -> Self {
        Self { lenient: columns, ..self }
    }

    /// The files.
    pub fn source(&self) -> &Source {
        &self.source
    }

    /// The next rows; none at the end.
    ///
    /// # Errors
    /// A file that is damaged or cut off.
    pub fn next_chunk(&mut self, size: ChunkSize) -> Result<Option<Chunk>> {
        let (mut builders, mut bad) = (BTreeMap::new(), Vec::new());
        let (mut rows, mut bytes, vector_bytes) = (0, 0, self.layout.vector_bytes());
        let mut gaps = Vec::new();
        self.seen_in_chunk.iter_mut().for_each(HashSet::clear);
        while rows < size.rows && bytes < size.bytes && self.source.advance()? {
            rows += 1;
            match self.convert() {
                Ok((key, id)) => {
                    gaps.extend(self.row.gaps.iter().map(|fault| Gap {
                        place: self.source.place(Side::Main),
                        reason: fault.told(&self.source),
                    }));
                    if self.row.multi.iter().flatten().any(|list| list.padding > 0) {
                        self.source.note(multi::PADDING);
                    }
                    let id_bytes = if let RowId::Str(id) = &id { id.len() } else { 8 };
                    bytes += id_bytes + vector_bytes + self.row.scalar_bytes;
                    bytes +=
                        self.row.sparse.iter().flatten().map(SparseVector::bytes).sum::<usize>();
                    bytes +=
                        self.row.multi.iter().flatten().map(|of| of.bytes.len()).sum::<usize>();
                    let builder = builders
                        .entry((key.filter(|_| self.layout.is_update), self.row.unset.clone()))
                        .or_insert_with(|| Builder::new(&self.layout));
                    builder.places.push(self.source.place(Side::Main));
                    builder.push(id, &mut self.row, &self.layout);
                }
                Err(row) => {
                    bytes += row.content.len() + row.reason.len();
                    bad.push(row);
                }
            }
        }
        let batches = builders
            .into_iter()
            .map(|((key, unset), builder)| builder.finish(key, &unset, &self.layout));
        Ok((rows > 0).then(|| Chunk { batches: batches.collect(), bad, gaps }))
    }

    fn convert(&mut self) -> Result<RowName, BadRow> {
        if let Some(row) = self.source.malformed() {
            return Err(row);
        }
        let side = self.source.scalar_side();
        let id = self
            .layout
            .ids
            .read(&self.source)
            .map_err(|reason| self.source.bad_row(side, None, reason))?;
        if let Err(fault) = self.convert_values() {
            return Err(fault.bad_row(&self.source, Some(id)));
        }
        let name = match self.layout.key.as_ref().map(|key| key.read(&self.source)).transpose() {
            Ok(key) => (key, id),
            Err(reason) => return Err(self.source.bad_row(side, Some(id), reason)),
        };
        let seen = if self.repeats.may_repeat(&name) {
            Some(&mut self.seen)
        } else {
            self.seen_in_chunk.as_mut()
        };
        let reason = if self.row.unset.len() == self.layout.column_names().count() {
            "it has no column to set"
        } else if seen.is_some_and(|seen| !seen.insert(name.clone())) {
            "an earlier row has the same id"
        } else {
            return Ok(name);
        };
        Err(self.source.bad_row(side, Some(name.1), reason.to_owned()))
    }

    fn convert_values(&mut self) -> Result<(), Fault> {
        let Self { source, layout, row, lenient, .. } = self;
        row.gaps.clear();
        let mut forgive = |name: &String, fault| {
            if !lenient.contains(name) {
                return Err(fault);
            }
            row.gaps.push(fault);
            Ok(())
        };
        row.unset.clear();
        row.scalars.clear();
        let mut is_set = |column: usize| {
            let is_unset = layout.is_update && source.cell(column) == Cell::Absent;
            row.unset.extend(is_unset.then_some(column));
            !is_unset
        };
        for (column, floats) in layout.vectors.iter().zip(&mut row.vectors) {
            floats.clear();
            let is_null =
                column.is_nullable && column.from.iter().all(|at| source.cell(*at).is_missing());
            if is_set(column.from[0])
                && !is_null
                && let Err(fault) = read_vector(source, column, floats)
            {
                floats.clear();
                forgive(&column.name, fault)?;
            }
        }
        let mut unfit = |name, column, reason| forgive(name, Fault { column, reason });
        row.sparse.clear();
        for column in &layout.sparse {
            let vector = if is_set(column.from) { read_sparse(source, column) } else { Ok(None) };
            row.sparse
                .push(vector.or_else(|why| unfit(&column.name, column.from, why).map(|()| None))?);
        }
        row.multi.clear();
        for column in &layout.multi {
            let list = if is_set(column.from) { read_multi(source, column) } else { Ok(None) };
            row.multi
                .push(list.or_else(|why| unfit(&column.name, column.from, why).map(|()| None))?);
        }
        row.scalar_bytes = 0;
        for column in &layout.scalars {
            let fault = |reason| Fault { column: column.from, reason };
            let value = if is_set(column.from) { read_scalar(source, column) } else { Ok(None) };
            let value =
                value.or_else(|why| unfit(&column.name, column.from, why).map(|()| None))?;
            row.scalar_bytes += value.as_ref().map_or(8, value_bytes);
            if row.scalar_bytes > ROW_BYTES_MAX {
                return Err(fault(format!("the row has more than {} MiB", ROW_BYTES_MAX >> 20)));
            }
            row.scalars.push(value);
        }
        self.check_new_columns()
    }

    fn check_new_columns(&self) -> Result<(), Fault> {
        let source = &self.source;
        match (self.known_columns..source.columns.all.len()).find(|at| !source.cell(*at).is_null())
        {
            None => Ok(()),
            Some(column) => {
                let reason = if source.is_database() {
                    "no row had it when the import began; pause the writers of the source"
                } else {
                    "the first rows of the pipe did not have it; name it with --type or --leave-out"
                };
                Err(Fault { column, reason: reason.to_owned() })
            }
        }
    }
}

/// Replaces the contents of `floats` by the checked vector of the current row.
pub(crate) fn read_vector(
    source: &Source,
    column: &VectorColumn,
    floats: &mut Vec<f32>,
) -> Result<(), Fault> {
    let fault = |column| move |reason| Fault { column, reason };
    if let [only] = column.from[..] {
        let cell = source.cell(only);
        let several =
            |_| "it has several vectors, where one is wanted; --multi imports such lists".into();
        let reason = |own| multi::glance(&cell).map_or(own, several);
        vector::floats(&cell, column.packed, column.is_base64, floats)
            .map_err(reason)
            .map_err(fault(only))?;
    } else {
        floats.clear();
        for at in &column.from {
            floats.push(scalar::float32(&source.cell(*at)).map_err(fault(*at))?);
        }
    }
    vector::check(floats, column.kind).map_err(fault(column.from[0]))
}

fn read_sparse(source: &Source, column: &SparseColumn) -> Result<Option<SparseVector>, String> {
    let cell = source.cell(column.from);
    if cell.is_missing() && !column.is_nullable {
        return Err("the vector is missing, and the column takes no nulls".to_owned());
    }
    (!cell.is_missing()).then(|| sparse::of_cell(&cell, column.element)).transpose()
}

fn read_multi(source: &Source, column: &MultiColumn) -> Result<Option<multi::List>, String> {
    let cell = source.cell(column.from);
    if cell.is_missing() && !column.is_nullable {
        return Err(
            "the vectors are missing, and the column takes no nulls; `[]` is none".to_owned()
        );
    }
    // An export has the rows as they were stored.
    let keeps_zeros = source.declaration().is_some();
    (!cell.is_missing()).then(|| multi::of_cell(&cell, column.kind, keeps_zeros)).transpose()
}

fn read_scalar(source: &Source, column: &ScalarColumn) -> Result<Option<ScalarValue>, String> {
    let cell = source.cell(column.from);
    let value = if cell == Cell::Absent {
        column.default.clone()
    } else {
        scalar::value(&cell, column.scalar, column.date_order)?
    };
    if value.is_none() && !column.is_nullable {
        return Err("the value is missing, and the column takes no nulls".to_owned());
    }
    Ok(value)
}

fn value_bytes(value: &ScalarValue) -> usize {
    match value {
        ScalarValue::Bool(_) | ScalarValue::Int(_) | ScalarValue::Float(_) => 8,
        ScalarValue::Text(text) => 4 + text.len(),
        ScalarValue::Array(items) => 4 + items.iter().map(value_bytes).sum::<usize>(),
    }
}

impl Fault {
    pub(crate) fn bad_row(self, source: &Source, id: Option<RowId>) -> BadRow {
        source.bad_row(source.columns.all[self.column].side, id, self.told(source))
    }

    fn told(&self, source: &Source) -> String {
        format!("column `{}`: {}", source.columns.all[self.column].field.name, self.reason)
    }
}

impl Builder {
    fn new(layout: &Layout) -> Self {
        Self {
            ids: match layout.ids.id_type() {
                IdType::Int64 => Ids::Int(Vec::new()),
                IdType::String => Ids::Str(Vec::new()),
            },
            places: Vec::new(),
            vectors: vec![Vec::new(); layout.vectors.len()],
            null_vectors: vec![Vec::new(); layout.vectors.len()],
            sparse: vec![Vec::new(); layout.sparse.len()],
            multi: layout.multi.iter().map(|_| Vec::new()).collect(),
            scalars: vec![Vec::new(); layout.scalars.len()],
        }
    }

    fn push(&mut self, id: RowId, row: &mut Row, layout: &Layout) {
        match (&mut self.ids, id) {
            (Ids::Int(ids), RowId::Int(id)) => ids.push(id),
            (Ids::Str(ids), RowId::Str(id)) => ids.push(id),
            (_, id) => unreachable!("id {id} was not read in the layout's type"),
        }
        for (at, (floats, column)) in row.vectors.iter().zip(&layout.vectors).enumerate() {
            let bytes = &mut self.vectors[at];
            if floats.is_empty() {
                bytes.resize(bytes.len() + column.sent.row_bytes(column.kind.dim()), 0);
            } else {
                vector::encode(floats, column.sent, bytes);
            }
            self.null_vectors[at].extend(column.is_nullable.then_some(floats.is_empty()));
        }
        for (vectors, vector) in self.sparse.iter_mut().zip(row.sparse.drain(..)) {
            vectors.push(vector);
        }
        for (lists, list) in self.multi.iter_mut().zip(row.multi.drain(..)) {
            lists.push(list);
        }
        for (values, value) in self.scalars.iter_mut().zip(row.scalars.drain(..)) {
            values.push(value);
        }
    }

    fn finish(self, key: Option<TenantKey>, unset: &[usize], layout: &Layout) -> Batch {
        let mut rows = Rows::new(self.ids);
        for ((column, bytes), nulls) in
            layout.vectors.iter().zip(self.vectors).zip(self.null_vectors)
        {
            if !unset.contains(&column.from[0]) {
                rows = rows
                    .vectors(&column.name, Vectors::packed(column.sent, bytes).with_nulls(nulls));
            }
        }
        for (column, vectors) in layout.sparse.iter().zip(self.sparse) {
            if !unset.contains(&column.from) {
                rows = rows.vectors(&column.name, Vectors::sparse(vectors));
            }
        }
        for (column, lists) in layout.multi.iter().zip(self.multi) {
            if !unset.contains(&column.from) {
                let counts = lists.iter().map(|list| list.as_ref().map_or(0, |of| of.count));
                let bytes = Vec::from_iter(lists.iter().flatten().map(|of| &of.bytes[..])).concat();
                let all =
                    Vectors::multi(counts.collect(), Vectors::packed(column.kind.element(), bytes));
                let nulls = lists.iter().filter(|_| column.is_nullable).map(Option::is_none);
                rows = rows.vectors(&column.name, all.with_nulls(nulls.collect()));
            }
        }
        for (column, values) in layout.scalars.iter().zip(self.scalars) {
            if !unset.contains(&column.from) {
                rows = rows.column(&column.name, scalars(column.scalar, values));
            }
        }
        Batch { rows, places: self.places, key }
    }
}
