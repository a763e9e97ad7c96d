//! Writes and their outcomes.

use arrow_array::ArrayRef;
use vicinal_filter::RowFilter;
use vicinal_types::{Bitmap, ColumnId, Ids, RowBatch, ShardId, VectorInput};

/// A write to one collection.
#[derive(Clone, Debug)]
pub enum Write {
    /// Adds rows; those whose ids exist are left out and named in the outcome.
    Insert(RowBatch),
    /// Adds rows, replacing those of the same id.
    Upsert(RowBatch),
    /// The same, as far as a condition lets; rows that it does not are left out and named
    /// in the outcome.
    UpsertIf(RowBatch, UpsertCondition),
    /// Deletes rows by id.
    Delete(Ids),
    /// Deletes the rows that pass a filter when the write is applied.
    DeleteWhere(RowFilter),
    /// Sets columns of rows that are there.
    Update(Update),
}

/// Which rows of an upsert are written.
#[derive(Clone, Debug)]
pub struct UpsertCondition {
    /// What the row that is there must pass, as it is when the write is applied; none:
    /// any does.
    pub filter: Option<RowFilter>,
    /// What becomes of rows whose ids have none.
    pub missing: Missing,
}

/// What an upsert does with a row whose id has none yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missing {
    /// It is added.
    Insert,
    /// It is left out.
    LeaveOut,
}

/// New values of some columns; rows keep what is not given.
#[derive(Clone, Debug)]
pub struct Update {
    /// The rows.
    pub rows: Selection,
    /// Vector columns.
    pub vectors: Vec<(ColumnId, VectorInput)>,
    /// The rows that lose their vector, for those of `vectors` that have any.
    pub null_vectors: Vec<(ColumnId, Bitmap)>,
    /// Scalar columns in their [`ScalarType::arrow`](vicinal_types::ScalarType::arrow)
    /// types.
    pub scalars: Vec<(ColumnId, ArrayRef)>,
}

/// Rows to be changed.
#[derive(Clone, Debug)]
pub enum Selection {
    /// Those of the ids; columns have a value for each.
    Ids(Ids),
    /// Those of the ids that pass when the write is applied; columns have a value for
    /// each id.
    IdsIf(Ids, RowFilter),
    /// Those that pass when the write is applied; columns have one value for all.
    Where(RowFilter),
}

/// What a write did.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteOutcome {
    /// Rows that are new.
    pub inserted: u64,
    /// Rows that replaced one of the same id, or were updated.
    pub replaced: u64,
    /// Rows that are gone.
    pub deleted: u64,
    /// Places in the batch of rows that were left out: an insert's whose ids exist, an
    /// update's whose ids do not, and those that did not pass a condition.
    pub left_out: Vec<u32>,
    /// Where the write stands in the history of each shard it touched.
    pub positions: Vec<(ShardId, u64)>,
}
