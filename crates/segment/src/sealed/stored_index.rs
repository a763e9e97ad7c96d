//! The form in which the parameters of an index are stored.

use serde::{Deserialize, Serialize};
use vicinal_types::{
    IndexCodes, IndexEngine, IndexKind, IndexLayout, IndexObjective, IndexSpec, RecallTarget,
};

/// The parameters of an index, by their stored names.
#[derive(Serialize, Deserialize)]
#[serde(remote = "IndexSpec", default = "IndexSpec::default")]
pub struct StoredIndex {
    kind: IndexKind,
    engine: IndexEngine,
    objective: IndexObjective,
    min_recall: RecallTarget,
    memory_budget: u64,
    codes: IndexCodes,
    layout: IndexLayout,
    m: u32,
    ef_construction: u32,
    lists: u32,
    pq_bits: u32,
    pq_subvectors: u32,
    flat_below_rows: u64,
    #[serde(skip_serializing_if = "is_zero")]
    dimensions: u32,
}

/// Documents that do not use a later parameter stay as earlier releases wrote them.
fn is_zero(number: &u32) -> bool {
    *number == 0
}
