//! Writes and their outcomes.

use arrow_array::ArrayRef;
use vicinal_filter::RowFilter;
use vicinal_types::{
    Bitmap, ColumnId, Error, ErrorKind, Ids, RowBatch, ShardId, SlotRange, VectorInput,
};

/// Why a write is refused whose request id has come with another digest.
pub(crate) const REUSED_ID: &str = "the request id or Idempotency-Key was used for another write before, so this one is refused; use a new one for each write";

/// Whether a write was refused because another one had its request id. A refusal comes from the shard's
/// leader as a kind and a text, also from earlier releases.
pub fn is_reused_id(error: &Error) -> bool {
    error.kind() == ErrorKind::Invalid && error.message().contains(REUSED_ID)
}

/// A write to one collection.
#[derive(Clone, Debug)]
pub enum Write {
    /// Adds rows; those whose ids exist are left out and named in the outcome.
    Insert(RowBatch),
    /// Adds rows, replacing those of the same id.
    Upsert(RowBatch),
    /// Upserts the rows that meet a condition. The others are left out and named in the outcome.
    UpsertIf(RowBatch, UpsertCondition),
    /// Deletes rows by id.
    Delete(Ids),
    /// Deletes the rows that pass a filter when the write is applied.
    DeleteWhere(RowFilter),
    /// Sets columns of existing rows.
    Update(Update),
}

/// Which rows of an upsert are written.
#[derive(Clone, Debug)]
pub struct UpsertCondition {
    /// A filter that the existing row must pass when the write is applied. `None` accepts any row.
    pub filter: Option<RowFilter>,
    /// How to treat rows whose ids do not exist yet.
    pub missing: Missing,
}

/// How an upsert treats a row whose id does not exist yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Missing {
    /// It is added.
    Insert,
    /// It is left out.
    LeaveOut,
}

/// New values for some columns. The other columns keep their values.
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
    /// The rows with these ids. Each column has one value per id.
    Ids(Ids),
    /// The rows with these ids that pass the filter when the write is applied. Each column has one
    /// value per id.
    IdsIf(Ids, RowFilter),
    /// The rows that pass the filter when the write is applied. Each column has one value for all
    /// rows.
    Where(RowFilter),
}

/// The result of a write.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WriteOutcome {
    /// Rows that are new.
    pub inserted: u64,
    /// Rows that replaced one of the same id, or were updated.
    pub replaced: u64,
    /// Rows that were deleted.
    pub deleted: u64,
    /// Batch positions of the rows that were left out: existing ids in an insert, missing ids in an
    /// update, and rows that failed a condition.
    pub left_out: Vec<u32>,
    /// The write's position in the history of each shard it touched.
    pub positions: Vec<(ShardId, u64)>,
    /// How safe it is. `None` on a node that is alone.
    pub copies: Option<Copies>,
    /// Nothing was done, because the shard has split. The write must be cut again.
    pub is_outdated: bool,
    /// For a retry whose first attempt came before a split: the slots that the shard had then. Every
    /// shard with some of them gives this same outcome.
    pub first_slots: Option<SlotRange>,
}

/// The copies of a write at the time of its answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Copies {
    /// The voters that are known to have synced it.
    pub synced: u32,
    /// The voters of its shard.
    pub voters: u32,
    /// Whether it is not applied yet, so that the outcome lacks its counts.
    pub is_pending: bool,
}
