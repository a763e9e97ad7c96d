//! Index parameters, with the fields that released programs name one by one.

use serde::{Deserialize, Serialize};
use std::fmt;
use vicinal_types::{
    IndexCodes, IndexEngine, IndexKind, IndexLayout, IndexObjective, RecallTarget, VectorType,
};

/// Index parameters of a vector column. Parameters that belong to other kinds are kept, but have no
/// effect. [`VectorSpec`](crate::VectorSpec) has methods for the later ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct IndexSpec {
    /// Which index.
    pub kind: IndexKind,
    /// The implementation that builds and searches the index.
    pub engine: IndexEngine,
    /// The goal by which an AUTO index and AUTO parameters are chosen.
    pub objective: IndexObjective,
    /// The default recall target of searches. AUTO chooses the index for it.
    pub min_recall: RecallTarget,
    /// AUTO: limit in bytes on the working set of searches in the column's sealed segments. 0 means
    /// 60 % of the server's memory, minus the share of all other indexes.
    pub memory_budget: u64,
    /// FLAT and HNSW: the codes that are compared before the full vectors.
    pub codes: IndexCodes,
    /// HNSW: how the graph is laid out.
    pub layout: IndexLayout,
    /// HNSW: links of a vertex above the ground layer; twice as many on it.
    pub m: u32,
    /// HNSW: candidates kept while a vertex is linked.
    pub ef_construction: u32,
    /// IVF and SCANN: number of lists. 0 derives it from the row count.
    pub lists: u32,
    /// IVF_PQ: bits per product code, 4 or 8 (0 means 4). IVF_RABITQ: bits per dimension, 1 to 8 (0
    /// means 1).
    pub pq_bits: u32,
    /// IVF_PQ and SCANN: product codes per row. 0 derives it from the dimension.
    pub pq_subvectors: u32,
    /// AUTO: segments with fewer rows stay FLAT.
    pub flat_below_rows: u64,
}

/// Copies the released fields into `Self`.
macro_rules! released {
    ($from:ident $(, $later:ident: $value:expr)*) => {
        Self {
            kind: $from.kind, engine: $from.engine, objective: $from.objective,
            min_recall: $from.min_recall, memory_budget: $from.memory_budget, codes: $from.codes,
            layout: $from.layout, m: $from.m, ef_construction: $from.ef_construction,
            lists: $from.lists, pq_bits: $from.pq_bits, pq_subvectors: $from.pq_subvectors,
            flat_below_rows: $from.flat_below_rows, $($later: $value),*
        }
    };
}

impl IndexSpec {
    /// Checks the parameters against each other and against the vectors that they are for.
    ///
    /// # Errors
    /// An error that names the parameter, its value and the valid values.
    pub fn check(&self, vector: VectorType) -> vicinal_types::Result<()> {
        vicinal_types::IndexSpec::from(*self).check(vector)
    }

    /// Every parameter by its name in YAML, in the order of the documentation.
    pub fn fields(&self) -> [(&'static str, String); 13] {
        let [released @ .., _dimensions] = vicinal_types::IndexSpec::from(*self).fields();
        released
    }

    /// Whether a parameter has an effect on the declared kind.
    pub fn has_effect(&self, name: &str) -> bool {
        vicinal_types::IndexSpec::from(*self).has_effect(name)
    }

    pub(crate) fn message(self) -> vicinal_api::v1::IndexSpec {
        vicinal_types::IndexSpec::from(self).into()
    }
}

impl Default for IndexSpec {
    fn default() -> Self {
        vicinal_types::IndexSpec::default().into()
    }
}

/// Leaves out the later parameters.
impl From<vicinal_types::IndexSpec> for IndexSpec {
    fn from(index: vicinal_types::IndexSpec) -> Self {
        released!(index)
    }
}

impl From<IndexSpec> for vicinal_types::IndexSpec {
    fn from(index: IndexSpec) -> Self {
        released!(index, dimensions: 0)
    }
}

/// Shows the kind and the parameters that affect it.
impl fmt::Display for IndexSpec {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        vicinal_types::IndexSpec::from(*self).fmt(f)
    }
}
