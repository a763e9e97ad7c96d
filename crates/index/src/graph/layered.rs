//! A hierarchical navigable small-world graph (Malkov and Yashunin, 2016).
//!
//! Every row is a vertex of the ground layer, one in `m` of them of the layer
//! above, and so on. A search walks greedily from the entry vertex down to the
//! ground and there keeps the `effort` nearest vertices seen, always following
//! the links of the nearest one not yet followed.
//!
//! Rows whose vectors are equal byte for byte share one vertex: copies would
//! link to each other only and be cut off from the rest.
//!
//! With codes, the graph is built and walked on the codes, and the best vertices are reranked by
//! their rows.

mod build;
mod format;
mod growing;
mod head;
mod layers;
mod linker;
mod points;
mod repair;
mod search;
mod select;
mod walk;

use super::codes::{self, Codes, QueryScratch};
use super::reach::{Rest, Vertices};
use super::rows::Rows;
use crate::duplicates::Duplicates;
use crate::error::check_parameter;
use crate::neighbors::Ranked;
use crate::words::Words;
use crate::{IndexError, Progress, Section, TopK, Vectors};
use vicinal_types::{Bitmap, Cancel, Stopped, VectorType, limits};

pub use growing::GrowingHnsw;
pub(crate) use head::Head;
pub(crate) use layers::{Links, NONE, Tower, UpperLayer};
pub(crate) use search::{Layered, Settled};
pub use vicinal_types::HnswParams;
pub(crate) use walk::WalkScratch;

/// A graph as it is stored and searched.
#[derive(Clone, Debug)]
pub struct Hnsw {
    pub(crate) params: HnswParams,
    pub(crate) rows: u32,
    /// [`HnswParams::ground_degree`] words a row, [`layers::NONE`] at the end.
    pub(crate) ground: Words,
    pub(crate) tower: Tower,
    pub(crate) duplicates: Duplicates,
    /// The codes that searches walk on, or `None` to use the vectors.
    pub(crate) codes: Option<Codes>,
    /// The number of rows that a search prefetches, if it was measured.
    pub(crate) ahead: Option<usize>,
}

/// Memory of searches, used again by the next.
#[derive(Debug, Default)]
pub(crate) struct HnswScratch {
    pub(crate) walk: WalkScratch,
    pub(crate) query: QueryScratch,
    /// The vertices found with their exact keys.
    pub(crate) ranked: Vec<Ranked>,
    top: TopK,
}

/// Refuses parameters out of their bounds, and codes that the vectors cannot have.
fn check(params: HnswParams, vector: VectorType) -> Result<(), IndexError> {
    check_parameter("m", params.m, 2, limits::GRAPH_M_MAX)?;
    check_parameter("ef_construction", params.ef_construction, 4, limits::EF_CONSTRUCTION_MAX)?;
    codes::check(params.codes, vector.element())
}

impl Hnsw {
    pub(crate) fn build(
        params: HnswParams,
        vectors: &Vectors,
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        check(params, vectors.vector_type())?;
        build::build(params, vectors, pool, progress, cancel)
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        format::encode(self)
    }

    pub(crate) fn open(
        header: &[u8],
        read: &mut dyn FnMut(u32) -> Result<bytes::Bytes, IndexError>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        format::decode(header, read, vectors)
    }

    pub(crate) fn bytes(&self) -> usize {
        let codes = self.codes.as_ref().map_or(0, Codes::bytes);
        codes + self.ground.bytes().len() + self.tower.words.bytes().len() + self.duplicates.bytes()
    }

    pub(crate) fn params(&self) -> HnswParams {
        self.params
    }

    /// The number of rows that a search on `vectors` prefetches, and whether it was measured.
    pub(crate) fn ahead(&self, vectors: &Vectors) -> (usize, bool) {
        let by_bytes = match &self.codes {
            None => vectors.ahead(),
            Some(Codes::Scalar(codes)) => codes.ahead(),
            Some(Codes::Bits(codes)) => codes.ahead(),
            Some(Codes::Rows(rows)) => rows.ahead(),
        };
        (self.ahead.unwrap_or(by_bytes), self.ahead.is_some())
    }

    pub(crate) fn unreachable_rows(&self, rest: Rest<'_>) -> Result<Bitmap, Stopped> {
        let (root, ground) = (self.tower.ground_entry(), self.ground());
        let vertices =
            Vertices { rows: self.rows, root, row_of: None, duplicates: &self.duplicates };
        vertices.unreachable(|vertex, out| out.extend(ground.neighbors(vertex)), rest)
    }

    /// Whether a row shares its vertex with another.
    pub(crate) fn is_duplicated(&self, row: u32) -> bool {
        self.duplicates.is_duplicate(row) || !self.duplicates.of(row).is_empty()
    }
}

#[cfg(test)]
mod tests;
