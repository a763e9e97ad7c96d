//! The command that brings a schema into the log of a replicated shard.

use serde::{Deserialize, Serialize};
use vicinal_types::Schema;

/// A version of the collection's schema.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Fence {
    pub(crate) version: u32,
    pub(crate) schema: Schema,
}

impl Fence {
    /// The schema by which rows are read and stored behind this fence.
    ///
    /// Any vector column may be missing. Before its first fence a shard follows the catalogue, which
    /// may drop a column while that fence is on its way.
    pub(crate) fn schema(&self) -> Schema {
        self.schema.with_nullable_vectors()
    }
}
