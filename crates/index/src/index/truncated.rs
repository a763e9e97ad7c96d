//! An index over the first dimensions of the rows, whose whole vectors decide.
//!
//! Any of our indexes is built over a copy of the rows' first dimensions, which are normalised anew
//! under cosine. The copy is then dropped. Where that index compares rows, it reads their beginnings
//! in place. A search asks it for a shortlist, and compares these rows by their whole vectors.

mod format;

use super::Index;
use crate::codes::floats;
use crate::pools::Memory;
use crate::scratch::Kinds;
use crate::search::Target;
use crate::{Found, IndexError, Known, Neighbor, Progress, Search, SearchError, Vectors, scan};
use bytes::Bytes;
use rayon::prelude::*;
use vicinal_distance::{kernels, prefetch};
use vicinal_types::{Cancel, Metric, Stopped, TruncatedParams, VectorType};

/// Rows that are copied or compared between two deadline checks.
const ROWS_PER_CHECK: usize = 1_024;

/// An index over the first dimensions of the rows.
#[derive(Clone, Debug)]
pub struct Truncated {
    params: TruncatedParams,
    pub(crate) inner: Index,
    /// The first dimensions of the rows, in place.
    pub(crate) prefixes: Vectors,
}

/// A row that a search leaves out, as if it had never been inserted.
#[derive(Clone, Copy)]
pub(crate) struct Without {
    pub(crate) row: u32,
    /// Its vertex in a graph of records.
    pub(crate) vertex: u32,
}

impl Truncated {
    pub(super) fn build(
        params: TruncatedParams,
        (vectors, known): (&Vectors, Known<'_>),
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        let prefixes = vectors.prefixes(params.dimensions)?;
        let copy = pool.install(|| copy(&prefixes, cancel))?;
        let inner = Index::build_knowing(&params.inner(), (&copy, known), pool, progress, cancel)?;
        Ok(Self { params, inner, prefixes })
    }

    pub(crate) fn params(&self) -> TruncatedParams {
        self.params
    }

    /// The same with another inner index, which is over these vectors.
    pub(super) fn with_inner(&self, inner: Index, vectors: &Vectors) -> Result<Self, IndexError> {
        Ok(Self { params: self.params, inner, prefixes: vectors.prefixes(self.params.dimensions)? })
    }

    pub(super) fn hot_copy(&self, copied: &dyn Fn(Bytes)) -> Option<Self> {
        let (inner, prefixes) = (self.inner.hot_copy(copied)?, self.prefixes.clone());
        Some(Self { params: self.params, inner, prefixes })
    }

    /// The nearest rows of a shortlist. It ignores rivals, whose keys are of whole vectors.
    pub(crate) fn search(
        &self,
        vectors: &Vectors,
        (query, without): (&[u8], Option<Without>),
        search: &Search<'_>,
        memory: &mut Memory<'_, Kinds>,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        let kind = self.prefixes.vector_type();
        let mut values = memory.pools.vector(kind.dim());
        let mut prefix = std::mem::take(&mut memory.own.prefix);
        prefix.resize(kind.row_bytes(), 0);
        let is_telling = shorten(kind, query, &mut values, &mut prefix);
        memory.pools.put_vector(values);
        let found = is_telling.then(|| self.shortlist(&prefix, without, search, memory, cancel));
        memory.own.prefix = prefix;
        let mut found = match found {
            Some(found) => found?,
            None => {
                let k = search.k.saturating_add(without.iter().len());
                let (search, work) = (Search { k, ..*search }, Default::default());
                scan::exact(vectors, query, &search, memory.pools, work, cancel)?
            }
        };
        if let Some(Without { row, .. }) = without {
            found.neighbors.retain(|found| found.row != row);
        }
        let ended = rescore(vectors, query, &mut found, cancel);
        search.cut(ended, &mut found.work)?;
        keep_nearest(&mut found.neighbors, search.k);
        Ok(found)
    }

    /// The candidates for a query, in any order. Their keys mean nothing.
    fn shortlist(
        &self,
        query: &[u8],
        without: Option<Without>,
        search: &Search<'_>,
        memory: &mut Memory<'_, Kinds>,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        let (rows, k) = (&self.prefixes, self.params.candidates(search.effort, search.k));
        let k = if search.k == 0 { 0 } else { k.min(rows.len() as usize) };
        let search =
            Search { k, within: f32::INFINITY, competes: false, is_shortlist: true, ..*search };
        // A vertex stays if other rows begin with the same values.
        match (&self.inner, without) {
            (Index::Graph(graph), Some(own)) if !graph.is_duplicated(own.row) => {
                let memory = &mut memory.part(|kinds| &mut kinds.graph);
                let target = Target { query, without: Some(own.vertex) };
                Ok(graph.search_without(rows, target, &search, memory, cancel)?)
            }
            (Index::Hnsw(hnsw), Some(own)) if !hnsw.is_duplicated(own.row) => {
                let memory = &mut memory.part(|kinds| &mut kinds.hnsw);
                let target = Target { query, without: Some(own.row) };
                Ok(hnsw.search_without(rows, target, &search, memory, cancel)?)
            }
            (inner, without) => {
                let search = Search { k: k + without.iter().len(), ..search };
                inner.search_kind(rows, query, &search, memory, cancel)
            }
        }
    }
}

/// Writes the first dimensions of a stored vector as one of type `kind`. Returns whether they tell
/// rows apart: zeros have the same product with all. `values` has room for a float a dimension.
fn shorten(kind: VectorType, stored: &[u8], values: &mut [f32], out: &mut [u8]) -> bool {
    out.copy_from_slice(&stored[..out.len()]);
    if kind.metric() == Metric::L2 {
        return true;
    }
    floats::decode(kind.element(), out, values);
    let length = kernels().dot_f32(values, values).sqrt();
    if kind.metric() == Metric::Cosine && length > 0.0 {
        values.iter_mut().for_each(|value| *value /= length);
        floats::encode(kind.element(), values, out);
    }
    length > 0.0
}

/// The prefixes as rows of their own, on the pool that it is called in.
fn copy(prefixes: &Vectors, cancel: &Cancel) -> Result<Vectors, IndexError> {
    let kind = prefixes.vector_type();
    let mut bytes = vec![0; prefixes.len() as usize * kind.row_bytes()];
    let firsts = (0..prefixes.len()).into_par_iter().step_by(ROWS_PER_CHECK);
    let blocks = bytes.par_chunks_mut(ROWS_PER_CHECK * kind.row_bytes()).zip(firsts);
    blocks.try_for_each(|(block, first)| {
        let mut values = vec![0.0; kind.dim()];
        prefixes.ask_disk_in_order(first, ROWS_PER_CHECK);
        for (out, row) in block.chunks_exact_mut(kind.row_bytes()).zip(first..) {
            shorten(kind, prefixes.row(row), &mut values, out);
        }
        cancel.check()
    })?;
    Vectors::new(kind, bytes.into())
}

/// Gives candidates the keys of their whole vectors. If it is stopped, only those with such keys
/// are left.
fn rescore(
    vectors: &Vectors,
    query: &[u8],
    Found { neighbors, work }: &mut Found,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    let ahead = vectors.rows_ahead();
    for first in (0..neighbors.len()).step_by(ROWS_PER_CHECK) {
        if first > 0 {
            cancel.check().inspect_err(|_| neighbors.truncate(first))?;
        }
        let end = neighbors.len().min(first + ROWS_PER_CHECK);
        let some = &mut neighbors[first..end];
        vectors.ask_disk(some.iter().map(|found| found.row));
        some.iter().take(ahead).for_each(|found| prefetch(vectors.row(found.row)));
        for at in 0..some.len() {
            if let Some(later) = some.get(at + ahead) {
                prefetch(vectors.row(later.row));
            }
            some[at].key = vectors.key(query, some[at].row);
        }
        work.distances += some.len() as u64;
    }
    Ok(())
}

/// Leaves the `k` nearest, in order.
fn keep_nearest(neighbors: &mut Vec<Neighbor>, k: usize) {
    let nearer = |a: &Neighbor, b: &Neighbor| a.key.total_cmp(&b.key).then(a.row.cmp(&b.row));
    if neighbors.len() > k {
        neighbors.select_nth_unstable_by(k, nearer);
        neighbors.truncate(k);
    }
    neighbors.sort_unstable_by(nearer);
}
