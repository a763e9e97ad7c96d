//! The parameters of foreign engines' indexes.

use super::IndexKind;
use serde::{Deserialize, Serialize};
use std::fmt;

/// The parameters of a graph built by a foreign engine. The engine picks its own seed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ForeignGraph {
    /// Links of a vertex above the ground layer; twice as many on it. 2 to 255.
    pub m: u32,
    /// Candidates kept while a vertex is linked. 4 to 4096.
    pub ef_construction: u32,
}

/// The parameters of an index that faiss builds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaissParams {
    /// Compare with every row.
    Flat,
    /// A navigable small-world graph.
    Hnsw(ForeignGraph),
    /// Lists of product codes. The best candidates are rescored with full vectors.
    IvfPq(FaissIvfPq),
}

/// The parameters of a faiss index of product codes in lists.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaissIvfPq {
    /// Number of lists, 1 to 65536. It is reduced if there are too few rows to train them.
    pub lists: u32,
    /// Product codes per row. Must divide the dimension.
    pub subvectors: u32,
    /// Bits per product code, 8 or 4. Codes of 4 bits are compared many at once.
    pub bits: u32,
}

impl FaissParams {
    /// The kind of index.
    pub fn kind(self) -> IndexKind {
        match self {
            Self::Flat => IndexKind::Flat,
            Self::Hnsw(_) => IndexKind::Hnsw,
            Self::IvfPq(_) => IndexKind::IvfPq,
        }
    }
}

impl fmt::Display for ForeignGraph {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "m={} ef_construction={}", self.m, self.ef_construction)
    }
}

impl fmt::Display for FaissParams {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Flat => f.write_str("FLAT"),
            Self::Hnsw(graph) => write!(f, "HNSW {graph}"),
            Self::IvfPq(FaissIvfPq { lists, subvectors, bits }) => {
                write!(f, "IVF_PQ lists={lists} pq_subvectors={subvectors} pq_bits={bits}")
            }
        }
    }
}
