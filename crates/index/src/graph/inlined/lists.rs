//! Lists of near rows, for filters that some percent of a large graph's rows pass.
//!
//! There a walk takes hundreds of steps, and the codes of all passing rows take as many waits for
//! memory. So an inlined graph also has an [`Ivf`] with 1-bit codes, which is a thirtieth of its size.
//! A search reads the nearest lists in order, and tests only the rows that their codes leave in.

use super::body::Body;
use super::{Graph, GraphScratch, rehearsal};
use crate::codes::floats;
use crate::ivf::Ivf;
use crate::kmeans::coarse::{Coarse, CoarseScratch};
use crate::pools::Memory;
use crate::{Clustering, Found, IndexError, Progress, Search, Vectors, kmeans};
use vicinal_types::{Cancel, IvfCodes, IvfParams, Metric, Stopped};

/// In a smaller graph, the codes of all passing rows stay in the cache.
pub(super) const ROWS_MIN: u32 = 1 << 17;

/// Training rows per centroid.
const ROWS_PER_CENTROID: u32 = 32;

/// Lists are made if the nearest sixteenth of them holds this part of a row's neighbours.
const JUDGED_ONE_IN: usize = 16;
const HELD_MIN: f64 = 0.95;

/// Makes a graph's lists on the pool it is called in, unless they would be of no use.
pub(super) fn build(
    graph: &Graph,
    vectors: &Vectors,
    cancel: &Cancel,
) -> Result<Option<Ivf>, IndexError> {
    if matches!(graph.body, Body::Shared(_)) {
        return Ok(None);
    }
    let (lists, seed) = (vectors.len().isqrt(), graph.params.seed);
    let rows = decoded(vectors, floats::sample(vectors, ROWS_PER_CENTROID * lists));
    let dim = vectors.vector_type().dim();
    let centroids = Clustering { rows, dim, count: lists as usize, seed }.train(cancel)?;
    if held(graph, vectors, &centroids, cancel)? < HELD_MIN {
        return Ok(None);
    }
    let params = IvfParams { lists, codes: IvfCodes::Rabitq { bits: 1 }, seed };
    Ivf::around(params, vectors, centroids, &Progress::default(), cancel).map(Some)
}

/// The part of some rows' neighbours that would lie in the nearest few lists.
fn held(
    graph: &Graph,
    vectors: &Vectors,
    centroids: &[f32],
    cancel: &Cancel,
) -> Result<f64, Stopped> {
    let kind = vectors.vector_type();
    let [coarse, homes] = [kmeans::probing_metric(kind), Metric::L2]
        .map(|metric| Coarse::new(kmeans::vectors(centroids, kind.dim(), metric)));
    let count = (centroids.len() / kind.dim()).div_ceil(JUDGED_ONE_IN);
    let (mut held, mut all, mut scratch) = (0, 0, CoarseScratch::default());
    for (row, neighbors) in rehearsal::neighborhoods(graph, vectors, cancel)? {
        let probed = coarse.nearest(&decoded(vectors, [row]), count, &mut scratch).to_vec();
        homes.nearest_of_many(&decoded(vectors, neighbors), &mut scratch, |_, home| {
            held += u32::from(probed.iter().any(|list| list.id() == home.id()));
            all += 1;
        });
    }
    Ok(f64::from(held) / f64::from(all.max(1)))
}

fn decoded(vectors: &Vectors, rows: impl IntoIterator<Item = u32>) -> Vec<f32> {
    let (kind, mut values) = (vectors.vector_type(), Vec::new());
    for row in rows {
        let start = values.len();
        values.resize(start + kind.dim(), 0.0);
        floats::decode(kind.element(), vectors.row(row), &mut values[start..]);
    }
    values
}

impl Graph {
    /// The nearest allowed rows by the lists, if it has some and they suit the search.
    pub(super) fn listed(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Option<Found>, Stopped> {
        let Some(lists) = &self.lists else { return Ok(None) };
        let masked = search.masked(self.rows, search.passing(self.rows));
        let Some(count) = masked.probed(lists.list_count() as u64) else {
            return Ok(None);
        };
        let (search, scratch) =
            (Search { effort: count, ..*search }, &mut scratch.part(|own| &mut own.lists));
        lists.search_strewn(vectors, query, &search, scratch, cancel)
    }
}

#[cfg(test)]
mod tests;
