//! The rows that a scenario writes, and their ids.

use crate::made::Maker;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use std::sync::Arc;
use vicinal_client::proto::{DescribeCollectionResponse, IdType};
use vicinal_client::{
    ArrayItem, Collection, Error, Ids, Rows, ScalarType, Scalars, SparseVector, Vectors,
    scalar_type, vector_type,
};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::scaling::shard_key;

/// The size of a batch while a run is prepared or cleaned up.
const BATCH_BYTES: usize = 1 << 20;
const BATCH_ROWS_MAX: usize = 4_096;

/// The start of the year 2100, so that no row expires during a run.
const FAR_FUTURE_US: i64 = 4_102_444_800_000_000;

/// Ids that follow each other. A collection with string ids gets their digits.
#[derive(Clone, Copy, Debug)]
pub(super) struct IdRange {
    pub(super) first: i64,
    pub(super) count: u64,
    /// The run has added these rows.
    pub(super) is_ours: bool,
}

/// Makes rows with the searched vector column, and with every other column that needs a value.
pub(super) struct Writes {
    has_string_ids: bool,
    vectors: Vec<(String, Arc<Maker>)>,
    sparse: Vec<String>,
    scalars: Vec<(String, ScalarType)>,
    /// With a shard key, all rows have one tenant, so that their ids name them.
    shard_key: Option<String>,
    batch_rows: usize,
}

impl IdRange {
    /// Starts at one of 2^61 places, far from counted ids and from those of other runs.
    pub(super) fn fresh(count: u32, random: &mut SmallRng) -> Self {
        Self { first: random.random_range(1 << 62..3 << 61), count: count.into(), is_ours: true }
    }

    pub(super) fn id(self, at: u64) -> i64 {
        self.first + at.cast_signed()
    }

    pub(super) fn all(self) -> Vec<i64> {
        (self.first..self.id(self.count)).collect()
    }
}

impl std::fmt::Display for IdRange {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{} to {}", self.first, self.id(self.count) - 1)
    }
}

impl Writes {
    /// `maker` is for the column `searched`.
    pub(super) fn new(
        described: &DescribeCollectionResponse,
        searched: &str,
        maker: &Arc<Maker>,
    ) -> Result<Self, Failure> {
        let spec = described.spec.clone().unwrap_or_default();
        let sparse = described.sparse.iter().flat_map(|sparse| &sparse.columns);
        let sparse = sparse.filter(|of| !of.nullable).map(|of| of.name.clone()).collect();
        let (mut vectors, mut row_bytes) = (Vec::new(), 1);
        for column in spec.vectors.iter().filter(|of| of.name == searched || !of.nullable) {
            let (kind, is_searched) = (vector_type(column)?, column.name == searched);
            let maker = if is_searched { Arc::clone(maker) } else { Arc::new(Maker::new(kind)) };
            vectors.push((column.name.clone(), maker));
            row_bytes += kind.row_bytes();
        }
        let mut scalars = Vec::new();
        for column in spec.columns.iter().filter(|of| !of.nullable && of.default_value.is_none()) {
            let name = &column.name;
            let unknown = || Failure::new(format!("column `{name}` needs a newer program"));
            scalars.push((name.clone(), scalar_type(column).ok_or_else(unknown)?));
        }
        let batch_rows = (BATCH_BYTES / row_bytes).clamp(1, BATCH_ROWS_MAX);
        Ok(Self {
            has_string_ids: spec.id_type() == IdType::String,
            vectors,
            sparse,
            scalars,
            shard_key: described.scaling.as_ref().and_then(shard_key).map(str::to_owned),
            batch_rows,
        })
    }

    pub(super) fn batches(&self, ids: IdRange) -> impl Iterator<Item = IdRange> + use<> {
        let most = self.batch_rows as u64;
        let from = move |at| IdRange { first: ids.id(at), count: most.min(ids.count - at), ..ids };
        (0..ids.count).step_by(self.batch_rows).map(from)
    }

    pub(super) async fn delete(&self, from: &Collection, ids: IdRange) -> Result<(), Error> {
        let column = self.scalars.iter().find(|(name, _)| self.shard_key.as_ref() == Some(name));
        let key = column.and_then(|(name, kind)| {
            Rows::new([0]).column(name, values(*kind, &[0])).key_in(name, 0)
        });
        match key {
            Some(key) => from.tenant(key).delete(self.ids(ids.all())).await.map(drop),
            None => from.delete(self.ids(ids.all())).await.map(drop),
        }
    }

    fn ids(&self, ids: Vec<i64>) -> Ids {
        if self.has_string_ids {
            Ids::Str(ids.iter().map(i64::to_string).collect())
        } else {
            Ids::Int(ids)
        }
    }

    pub(super) fn rows(&self, ids: Vec<i64>, random: &mut SmallRng) -> Rows {
        let count = ids.len();
        let mut rows = Rows::new(self.ids(ids));
        for (name, maker) in &self.vectors {
            rows = rows.vectors(name, maker.vectors(count, random));
        }
        for name in &self.sparse {
            let vector = |_| SparseVector::from([(random.random_range(0..100), 1.0)]);
            rows = rows.vectors(name, Vectors::sparse((0..count).map(vector)));
        }
        for (name, kind) in &self.scalars {
            let end = if self.shard_key.as_ref() == Some(name) { 1 } else { 100 };
            let numbers: Vec<_> = (0..count).map(|_| random.random_range(0..end)).collect();
            rows = rows.column(name, values(*kind, &numbers));
        }
        rows
    }
}

/// A value for each number. Arrays are empty.
fn values(kind: ScalarType, numbers: &[i8]) -> Scalars {
    fn each<T>(numbers: &[i8], value: impl Fn(i8) -> T) -> Vec<Option<T>> {
        numbers.iter().map(|number| Some(value(*number))).collect()
    }
    fn empty<T>(numbers: &[i8]) -> Vec<Option<Vec<T>>> {
        each(numbers, |_| Vec::new())
    }
    match kind {
        ScalarType::Bool => each(numbers, |number| number % 2 == 0).into(),
        ScalarType::Int8 | ScalarType::Int16 | ScalarType::Int32 | ScalarType::Int64 => {
            each(numbers, i64::from).into()
        }
        ScalarType::Float32 => each(numbers, f32::from).into(),
        ScalarType::Float64 => each(numbers, f64::from).into(),
        ScalarType::String => each(numbers, |number| format!("load {number}")).into(),
        ScalarType::Timestamp => Scalars::timestamps(each(numbers, |_| FAR_FUTURE_US)),
        ScalarType::Json => Scalars::json(each(numbers, |number| format!("{{\"load\":{number}}}"))),
        ScalarType::Array(ArrayItem::Bool) => empty::<bool>(numbers).into(),
        ScalarType::Array(
            ArrayItem::Int8 | ArrayItem::Int16 | ArrayItem::Int32 | ArrayItem::Int64,
        ) => empty::<i64>(numbers).into(),
        ScalarType::Array(ArrayItem::Float32) => empty::<f32>(numbers).into(),
        ScalarType::Array(ArrayItem::Float64) => empty::<f64>(numbers).into(),
        ScalarType::Array(ArrayItem::String) => empty::<String>(numbers).into(),
        ScalarType::Array(ArrayItem::Timestamp) => Scalars::timestamp_arrays(empty(numbers)),
    }
}
