//! Rows stored by column, for writes and reads.

mod multi;
mod scalars;
mod sparse;
mod value;

pub use scalars::Scalars;
pub use sparse::SparseVector;
pub use value::Value;

use crate::convert;
use crate::error::{Error, Result};
use crate::unfrozen::vectors::Data;
use crate::{proto, unfrozen};
use bytes::{Bytes, BytesMut};
use half::{bf16, f16};
use multi::Lists;
use std::ops::Range;
use vicinal_api::v1;
use vicinal_types::{ElementType, Ids, TenantKey};

/// Rows, built column by column; every column has one value for each id.
///
/// ```
/// use vicinal_client::Rows;
///
/// let rows = Rows::new([1, 2])
///     .vectors("vector", &[0.1, 0.2, 0.3, 0.4][..])
///     .column("word", vec!["near".to_owned(), "far".to_owned()])
///     .column("gloss", vec![Some("not far".to_owned()), None]);
/// assert_eq!(rows.len(), 2);
/// ```
#[derive(Clone, Debug, PartialEq)]
pub struct Rows {
    ids: Ids,
    vectors: Columns<Vectors>,
    scalars: Columns<Scalars>,
    /// In an answer across tenants, the scalar column that names them.
    key_column: Option<String>,
}

/// Columns by name, in the order in which they were added.
pub type Columns<T> = Vec<(String, T)>;

/// Vectors of one column or of a batch of queries, one after another.
#[derive(Clone, Debug, PartialEq)]
pub struct Vectors {
    /// `None` means the column's type.
    element: Option<ElementType>,
    bytes: Bytes,
    /// Sparse vectors, in place of `element` and `bytes`.
    sparse: Option<Vec<SparseVector>>,
    /// Set if each row has a list of the vectors in `bytes`.
    lists: Option<Lists>,
    /// One flag a row, or nothing if every row has a vector.
    nulls: Vec<bool>,
}

impl Vectors {
    /// Vectors in the wire format: little-endian elements of one type, without gaps.
    pub fn packed(element: ElementType, bytes: impl Into<Bytes>) -> Self {
        Self::dense(Some(element), bytes.into())
    }

    fn dense(element: Option<ElementType>, bytes: Bytes) -> Self {
        Self { element, bytes, sparse: None, lists: None, nulls: Vec::new() }
    }

    /// Sparse vectors, one for each row or query. `None` is a row without one.
    pub fn sparse<V: Into<Option<SparseVector>>>(vectors: impl IntoIterator<Item = V>) -> Self {
        let vectors = vectors.into_iter().map(Into::into);
        let (nulls, sparse) = vectors.map(|of| (of.is_none(), of.unwrap_or_default())).unzip();
        Self { sparse: Some(sparse), ..Self::dense(None, Bytes::new()) }.with_nulls(nulls)
    }

    /// Marks the rows without a vector, one flag a row. The column must be nullable, or have a
    /// model, which then makes these vectors. Such a row keeps its place among the elements, which
    /// are ignored there.
    #[must_use]
    pub fn with_nulls(self, nulls: Vec<bool>) -> Self {
        Self { nulls: if nulls.contains(&true) { nulls } else { Vec::new() }, ..self }
    }

    /// Whether a row has no vector.
    pub fn is_null(&self, row: usize) -> bool {
        self.nulls.get(row) == Some(&true)
    }

    /// The type of the elements; none if the server did not say.
    pub fn element(&self) -> Option<ElementType> {
        self.element
    }

    /// The elements as they went over the wire.
    pub fn bytes(&self) -> &Bytes {
        &self.bytes
    }

    /// The elements as floats, bits as 0 and 1; none if their type is unknown.
    pub fn to_f32(&self) -> Option<Vec<f32>> {
        self.element.map(|element| decode(element, &self.bytes))
    }

    /// The vectors, if they are sparse. They then have no [elements](Self::bytes).
    pub fn as_sparse(&self) -> Option<&[SparseVector]> {
        self.sparse.as_deref()
    }

    fn wire_bytes(&self) -> usize {
        let sparse: usize = self.sparse.iter().flatten().map(SparseVector::bytes).sum();
        self.bytes.len() + sparse + self.counts().map_or(0, |counts| 2 * counts.len())
    }

    pub(crate) fn into_message(self) -> unfrozen::Vectors {
        let element = self.element.map(v1::ElementType::from).unwrap_or_default();
        let lists = self.lists.as_ref().map(|lists| self.lists_message(lists));
        let data = match (self.sparse, lists) {
            (Some(vectors), _) => Data::Sparse(sparse::into_message(vectors, &self.nulls)),
            (None, Some(lists)) => Data::Multi(lists),
            (None, None) => Data::Packed(self.bytes),
        };
        unfrozen::Vectors { data: Some(data), element: element.into() }
    }

    fn from_message(message: unfrozen::Vectors) -> Result<Self, String> {
        let element = v1::ElementType::read(message.element).ok().flatten();
        Ok(match message.data.unwrap_or(Data::Packed(Bytes::new())) {
            Data::Packed(bytes) => Self::dense(element, bytes),
            Data::Multi(lists) if lists.floats.is_empty() => {
                Self::multi(lists.counts, Self::dense(element, lists.packed))
            }
            Data::Multi(lists) => Self::multi(lists.counts, lists.floats),
            Data::Floats(floats) => Self::from(floats.values),
            Data::Sparse(vectors) => Self::sparse(sparse::from_message(vectors)?),
        })
    }

    /// The elements of one of so many rows.
    fn row_bytes(&self, row: usize, row_count: usize) -> &[u8] {
        let width = self.bytes.len() / row_count;
        self.list_bytes(row).unwrap_or_else(|| &self.bytes[row * width..][..width])
    }

    fn take(&self, places: &[u32], row_count: usize) -> Self {
        let parts = Vec::from_iter(places.iter().map(|at| self.row_bytes(*at as usize, row_count)));
        let mut taken = Self::dense(self.element, parts.concat().into());
        taken.sparse = self.sparse.as_ref().map(|all| pick(all, places));
        if let Some(counts) = self.counts() {
            taken = Self::multi(pick(counts, places), taken);
        }
        taken.with_nulls(pick(&self.nulls, places))
    }

    /// Adds vectors behind these. `rows` is where they end up.
    fn append(&mut self, other: Self, rows: &Range<usize>) {
        if !self.nulls.is_empty() || !other.nulls.is_empty() {
            self.nulls.resize(rows.start, false);
            self.nulls.extend(&other.nulls);
            self.nulls.resize(rows.end, false);
        }
        if let Some((vectors, more)) = self.sparse.as_mut().zip(other.sparse) {
            vectors.extend(more);
        }
        if let Some((lists, more)) = self.lists.as_mut().zip(other.lists) {
            lists.extend(more.counts);
        }
        let mut bytes = std::mem::take(&mut self.bytes)
            .try_into_mut()
            .unwrap_or_else(|shared| BytesMut::from(&shared[..]));
        bytes.extend_from_slice(&other.bytes);
        self.bytes = bytes.freeze();
    }
}

impl From<&[f32]> for Vectors {
    fn from(values: &[f32]) -> Self {
        let mut bytes = vec![0; values.len() * 4];
        let (elements, _) = bytes.as_chunks_mut::<4>();
        for (element, value) in elements.iter_mut().zip(values) {
            *element = value.to_le_bytes();
        }
        Self::packed(ElementType::F32, bytes)
    }
}

impl<const N: usize> From<&[f32; N]> for Vectors {
    fn from(values: &[f32; N]) -> Self {
        Self::from(&values[..])
    }
}

impl From<&Vec<f32>> for Vectors {
    fn from(values: &Vec<f32>) -> Self {
        Self::from(&values[..])
    }
}

impl From<Vec<f32>> for Vectors {
    fn from(values: Vec<f32>) -> Self {
        Self::from(&values[..])
    }
}

impl From<SparseVector> for Vectors {
    fn from(vector: SparseVector) -> Self {
        Self::sparse([vector])
    }
}

impl Rows {
    /// Rows of these ids, without any column yet.
    pub fn new(ids: impl Into<Ids>) -> Self {
        Self { ids: ids.into(), vectors: Vec::new(), scalars: Vec::new(), key_column: None }
    }

    /// Adds a vector column: the rows' vectors one after another.
    #[must_use]
    pub fn vectors(mut self, name: impl Into<String>, vectors: impl Into<Vectors>) -> Self {
        self.vectors.push((name.into(), vectors.into()));
        self
    }

    /// Adds a scalar column; a `Vec<Option<T>>` has nulls in it.
    #[must_use]
    pub fn column(mut self, name: impl Into<String>, values: impl Into<Scalars>) -> Self {
        self.scalars.push((name.into(), values.into()));
        self
    }

    /// How many rows there are.
    pub fn len(&self) -> usize {
        self.ids.len()
    }

    /// Whether there is none.
    pub fn is_empty(&self) -> bool {
        self.ids.is_empty()
    }

    /// The primary ids, in row order.
    pub fn ids(&self) -> &Ids {
        &self.ids
    }

    /// The shard key, if these are the hits, the page or the map of a read across tenants. That
    /// column comes with the rows even if it was not asked for, since their ids may repeat.
    pub fn key_column(&self) -> Option<&str> {
        self.key_column.as_deref()
    }

    /// The tenant of a row, if there is a [`key_column`](Self::key_column).
    pub fn key(&self, row: usize) -> Option<TenantKey> {
        self.key_in(self.key_column()?, row)
    }

    /// The value of a row in a column of strings or integers, as the key of a tenant.
    pub fn key_in(&self, column: &str, row: usize) -> Option<TenantKey> {
        self.scalar_column(column)?.value(row)?.into_key()
    }

    /// The names of the columns, vectors first.
    pub fn column_names(&self) -> impl Iterator<Item = &str> {
        let vectors = self.vectors.iter().map(|(name, _)| name.as_str());
        vectors.chain(self.scalars.iter().map(|(name, _)| name.as_str()))
    }

    /// The vectors of a column; none if it is not there.
    pub fn vector_column(&self, name: &str) -> Option<&Vectors> {
        self.vectors.iter().find(|(known, _)| known == name).map(|(_, vectors)| vectors)
    }

    /// The values of a scalar column; none if it is not there.
    pub fn scalar_column(&self, name: &str) -> Option<&Scalars> {
        self.scalars.iter().find(|(known, _)| known == name).map(|(_, values)| values)
    }

    /// The vector of a row; none if it is null, its type unknown, or there is no such column with
    /// one dense vector a row.
    pub fn vector(&self, name: &str, row: usize) -> Option<Vec<f32>> {
        let vectors =
            self.vector_column(name).filter(|of| !of.is_null(row) && of.lists.is_none())?;
        let row_bytes = vectors.bytes.len() / self.len().max(1);
        let bytes = vectors.bytes.get(row * row_bytes..(row + 1) * row_bytes)?;
        vectors.element.map(|element| decode(element, bytes))
    }

    /// The elements of a row's vector or list as they went over the wire; none if it is null or sparse.
    pub fn vector_bytes(&self, name: &str, row: usize) -> Option<&[u8]> {
        let vectors =
            self.vector_column(name).filter(|of| !of.is_null(row) && of.sparse.is_none())?;
        (row < self.len()).then(|| vectors.row_bytes(row, self.len()))
    }

    /// The rows at some places, in the order of the places.
    ///
    /// # Panics
    /// If a place is not below [`len`](Self::len), or a column is shorter.
    #[must_use]
    pub fn take(&self, places: &[u32]) -> Self {
        let vectors = |(name, of): &(String, Vectors)| (name.clone(), of.take(places, self.len()));
        let scalars =
            self.scalars.iter().map(|(name, of)| (name.clone(), of.take(places))).collect();
        let (ids, key_column) = (self.ids.take(places), self.key_column.clone());
        Self { ids, vectors: self.vectors.iter().map(vectors).collect(), scalars, key_column }
    }

    /// The sparse vector of a row; none if it is null, or there is no such sparse column.
    pub fn sparse(&self, name: &str, row: usize) -> Option<&SparseVector> {
        self.vector_column(name).filter(|vectors| !vectors.is_null(row))?.as_sparse()?.get(row)
    }

    /// The vectors of a row; none if it is null, or there is no such column with several a row.
    pub fn multi(&self, name: &str, row: usize) -> Option<Vec<Vec<f32>>> {
        self.vector_column(name).filter(|vectors| !vectors.is_null(row))?.list(row)
    }

    /// The value of a row in any column; none if there is no such column or row. A sparse vector
    /// is an array of `[index, value]`, and a list of vectors an array of them.
    pub fn value(&self, name: &str, row: usize) -> Option<Value<'_>> {
        match self.scalar_column(name) {
            Some(scalars) => scalars.value(row),
            None if self.vector_column(name)?.is_null(row) => Some(Value::Null),
            None => self
                .vector(name, row)
                .map(Value::Vector)
                .or_else(|| self.sparse(name, row).map(SparseVector::to_value))
                .or_else(|| {
                    let list = self.multi(name, row)?.into_iter();
                    Some(Value::Array(list.map(Value::Vector).collect()))
                }),
        }
    }

    /// The text of a row in a string or JSON column; none if it is null or not there.
    pub fn text(&self, name: &str, row: usize) -> Option<&str> {
        match self.scalar_column(name)?.value(row)? {
            Value::Text(text) | Value::Json(text) => Some(text),
            Value::Null
            | Value::Bool(_)
            | Value::Int(_)
            | Value::Float32(_)
            | Value::Float(_)
            | Value::Timestamp(_)
            | Value::Vector(_)
            | Value::Array(_) => None,
        }
    }

    /// The ids, the vector columns and the scalar columns, to build other rows from.
    pub fn into_parts(self) -> (Ids, Columns<Vectors>, Columns<Scalars>) {
        (self.ids, self.vectors, self.scalars)
    }

    /// The approximate size of the rows on the wire, in bytes.
    pub fn bytes(&self) -> usize {
        let ids = match &self.ids {
            Ids::Int(ids) => ids.len() * 8,
            Ids::Str(ids) => ids.iter().map(|id| id.len() + 2).sum(),
        };
        let vectors: usize = self.vectors.iter().map(|(_, vectors)| vectors.wire_bytes()).sum();
        let scalars: usize = self.scalars.iter().map(|(_, scalars)| scalars.bytes()).sum();
        ids + vectors + scalars
    }

    /// Checks that every column has a value for each id.
    ///
    /// # Errors
    /// [`Error::Invalid`] naming the column and both numbers.
    pub fn check(&self) -> Result<()> {
        let rows = self.len();
        if rows == 0 {
            return Err(Error::Invalid("there are no rows to write; give at least one id".into()));
        }
        for (name, scalars) in &self.scalars {
            let len = scalars.len();
            if len != rows {
                return Err(Error::Invalid(format!(
                    "column `{name}` has {len} values for {rows} ids; give one for each"
                )));
            }
        }
        for (name, vectors) in &self.vectors {
            let flags = vectors.nulls.len();
            if flags != 0 && flags != rows {
                return Err(Error::Invalid(format!(
                    "vectors of `{name}` have {flags} null flags for {rows} ids; give one for each"
                )));
            }
            if let Some(len) = vectors.sparse.as_ref().map(Vec::len).filter(|len| *len != rows) {
                return Err(Error::Invalid(format!(
                    "column `{name}` has {len} sparse vectors for {rows} ids; give one for each"
                )));
            }
            if let Some(fault) = vectors.list_fault(rows) {
                return Err(Error::Invalid(format!("column `{name}` has {fault}")));
            }
            let bytes = vectors.bytes.len();
            if vectors.sparse.is_none()
                && vectors.lists.is_none()
                && (bytes == 0 || bytes % rows != 0)
            {
                return Err(Error::Invalid(format!(
                    "vectors of `{name}` are {bytes} bytes, which {rows} rows do not share evenly; give one vector for each id"
                )));
            }
        }
        Ok(())
    }

    /// Appends rows that have the same columns in the same order.
    ///
    /// # Errors
    /// [`Error::Invalid`] if ids or columns differ in name or type. The rows are then unchanged.
    pub fn append(&mut self, other: Self) -> Result<()> {
        self.check_same_columns(&other)?;
        let rows = self.len()..self.len() + other.len();
        match (&mut self.ids, other.ids) {
            (Ids::Int(ids), Ids::Int(more)) => ids.extend(more),
            (Ids::Str(ids), Ids::Str(more)) => ids.extend(more),
            (Ids::Int(_) | Ids::Str(_), _) => {}
        }
        for ((_, vectors), (_, more)) in self.vectors.iter_mut().zip(other.vectors) {
            vectors.append(more, &rows);
        }
        for ((_, scalars), (_, more)) in self.scalars.iter_mut().zip(other.scalars) {
            scalars.append(more);
        }
        Ok(())
    }

    fn check_same_columns(&self, other: &Self) -> Result<()> {
        let ids = matches!(
            (&self.ids, &other.ids),
            (Ids::Int(_), Ids::Int(_)) | (Ids::Str(_), Ids::Str(_))
        );
        let vectors = self.vectors.len() == other.vectors.len()
            && self.vectors.iter().zip(&other.vectors).all(|((name, vectors), (other, more))| {
                name == other
                    && vectors.element == more.element
                    && vectors.sparse.is_some() == more.sparse.is_some()
                    && vectors.lists.is_some() == more.lists.is_some()
                    && vectors.listed_bytes().zip(more.listed_bytes()).is_none_or(|(a, b)| a == b)
            });
        let scalars = self.scalars.len() == other.scalars.len()
            && self
                .scalars
                .iter()
                .zip(&other.scalars)
                .all(|((name, values), (other, more))| name == other && values.is_like(more));
        if ids && vectors && scalars {
            return Ok(());
        }
        let names = |rows: &Self| rows.column_names().collect::<Vec<_>>().join("`, `");
        let (mine, theirs) = (names(self), names(other));
        Err(Error::Invalid(format!(
            "rows with the columns `{theirs}` cannot follow rows with `{mine}`: ids and columns must have one type and order"
        )))
    }

    pub(crate) fn into_message(self) -> unfrozen::RowBatch {
        use unfrozen::column_values::Values;
        let vectors = self.vectors.into_iter().map(|(name, vectors)| unfrozen::ColumnValues {
            name,
            nulls: scalars::pack(&vectors.nulls),
            values: Some(Values::Vectors(vectors.into_message())),
        });
        let scalars = self.scalars.into_iter().map(|(name, scalars)| scalars.into_message(name));
        unfrozen::RowBatch {
            columns: vectors.chain(scalars).collect(),
            ids: Some(convert::ids(self.ids)),
        }
    }

    /// Adds the keys of an answer as the first scalar column.
    pub(crate) fn with_keys(
        mut self,
        keys: Option<unfrozen::ColumnValues>,
    ) -> Result<Self, String> {
        let Some(keys) = keys else { return Ok(self) };
        let name = keys.name.clone();
        let keys = Scalars::from_message(keys)?;
        if keys.len() != self.len() {
            return Err(format!("{} keys came with {} ids", keys.len(), self.len()));
        }
        self.scalars.retain(|(known, _)| *known != name);
        self.scalars.insert(0, (name.clone(), keys));
        Ok(Self { key_column: Some(name), ..self })
    }

    /// Rows of an answer.
    pub(crate) fn from_parts(
        ids: Option<proto::Ids>,
        columns: Vec<unfrozen::ColumnValues>,
    ) -> Result<Self, String> {
        use unfrozen::column_values::Values;
        let mut rows = Self::new(convert::ids_back(ids));
        for column in columns {
            let name = column.name.clone();
            match column.values {
                Some(Values::Vectors(vectors)) => {
                    let nulls = scalars::unpack(&column.nulls, rows.len());
                    rows.vectors.push((name, Vectors::from_message(vectors)?.with_nulls(nulls)));
                }
                _ => rows.scalars.push((name, Scalars::from_message(column)?)),
            }
        }
        if rows.is_empty() {
            return Ok(rows);
        }
        rows.check().map_err(|error| error.to_string())?;
        Ok(rows)
    }
}

/// The values at some places. An empty list, as that of no nulls, stays empty.
fn pick<T: Clone>(all: &[T], places: &[u32]) -> Vec<T> {
    places.iter().filter(|_| !all.is_empty()).map(|at| all[*at as usize].clone()).collect()
}

/// Stored elements as floats; bits as 0 and 1.
fn decode(element: ElementType, bytes: &[u8]) -> Vec<f32> {
    let pairs = || bytes.as_chunks::<2>().0.iter().copied();
    match element {
        ElementType::F32 => {
            bytes.as_chunks::<4>().0.iter().map(|bytes| f32::from_le_bytes(*bytes)).collect()
        }
        ElementType::F16 => pairs().map(|bytes| f16::from_le_bytes(bytes).to_f32()).collect(),
        ElementType::Bf16 => pairs().map(|bytes| bf16::from_le_bytes(bytes).to_f32()).collect(),
        ElementType::I8 => bytes.iter().map(|byte| f32::from(byte.cast_signed())).collect(),
        ElementType::U8 => bytes.iter().map(|byte| f32::from(*byte)).collect(),
        ElementType::Binary => {
            let bits = |byte: &u8| {
                let byte = *byte;
                (0..8).map(move |bit| f32::from((byte >> bit) & 1))
            };
            bytes.iter().flat_map(bits).collect()
        }
    }
}

#[cfg(test)]
mod tests;
