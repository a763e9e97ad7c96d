//! Measuring which effort gives which recall.

mod row_queries;

pub use row_queries::RowQueries;

use crate::codes::floats;
use crate::graph::inlined::TWINS_MAX;
use crate::index::Without;
use crate::masks::{self, CLUMPS};
use crate::random::mix;
use crate::scan::{BLOCK_ROWS, meet};
use crate::search::Target;
use crate::{Found, Index, Neighbor, Scratch, Search, SearchError, TopK, Vectors, Work, scan_many};
use rayon::prelude::*;
use std::borrow::Cow;
use vicinal_types::{
    Among, Bitmap, Cancel, ElementType, FaissParams, Metric, RecallCurve, Stopped,
};

/// The efforts of a curve. Measuring stops at the first one that reaches [`RECALL_ENOUGH`].
const EFFORTS: [u32; 14] = [10, 16, 24, 32, 48, 64, 96, 128, 192, 256, 384, 512, 768, 1024];

/// Smaller efforts for a graph of records, if the first of the others reaches this recall.
const EASY_EFFORTS: [u32; 2] = [4, 7];
const RECALL_EASY: f32 = 0.96;

/// The efforts for a subset of the rows, where a search costs several times as much.
const EFFORTS_AMONG: [u32; 7] = [10, 16, 32, 64, 128, 256, 512];

/// The efforts for indexes of lists. They count lists probed, so smaller values suffice.
const LIST_EFFORTS: [u32; 16] = [1, 2, 4, 6, 8, 12, 16, 24, 32, 48, 64, 96, 128, 192, 256, 512];

/// The efforts for indexes of lists when searching a subset of the rows.
const LIST_EFFORTS_AMONG: [u32; 8] = [1, 4, 8, 16, 32, 64, 128, 256];

/// Below this share of the rows, a walk is not worthwhile.
const FEW: f64 = 0.1;

/// Above this recall, further measurements would only show sampling noise, since greater efforts
/// find at least as much. Those efforts stay on the curve, because queries that are unlike the rows
/// need them.
const RECALL_ENOUGH: f32 = 0.999;

/// A truncated index is measured up to the effort of one in this many rows. A scan is cheaper long
/// before that, and vectors that do not suit it would be measured for longer than they were indexed.
const ROWS_PER_CANDIDATE: u32 = 8;

/// One curve to be measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Calibration {
    /// Neighbours that are asked for.
    pub k: usize,
    /// Which rows count.
    pub among: Among,
    /// Maximum number of queries.
    pub queries: usize,
}

/// A query for measuring recall.
struct Query<'a> {
    /// As vectors are stored.
    stored: Cow<'a, [u8]>,
    /// The query's own row and vertex, if searches leave them out.
    own: Option<Own<'a>>,
}

#[derive(Clone, Copy)]
struct Own<'a> {
    row: u32,
    /// Other rows of its vertex, which are left out with it.
    copies: &'a [u32],
    /// The vertex in a graph of records. In other graphs it equals the row.
    vertex: u32,
}

/// Measures recall at increasing efforts, with stored rows as queries. Returns one curve per entry
/// of `wishes`.
///
/// A query's own row is removed from the ground truth and the graph, as if it had never been
/// inserted. If a graph cannot hide a vertex, its links would give the answer away. The query is
/// then the row's nearest neighbour mirrored at the row: a vector at a typical neighbour distance
/// that is not stored. A result counts if it is as near as the `k`-th true neighbour, so ties do
/// not matter. FLAT is exact and has no curve. For subsets below a tenth of the rows, only graphs
/// of records are measured, which scan their codes. Other indexes are not used there. A truncated
/// index is measured against the whole vectors.
///
/// # Errors
/// [`SearchError`] when `cancel` says so, or an engine fails.
pub fn calibrate(
    index: &Index,
    vectors: &Vectors,
    pool: &rayon::ThreadPool,
    wishes: &[Calibration],
    seed: u64,
    cancel: &Cancel,
) -> Result<Vec<RecallCurve>, SearchError> {
    calibrate_unless(index, vectors, pool, wishes, seed, &|_| false, cancel)
}

/// Tells from the efforts and recalls so far that a curve is known already.
type IsKnown<'a> = &'a (dyn Fn(&[(u32, f32)]) -> bool + Sync);

/// Like [`calibrate`], but it asks `is_known` after each effort. If so, that curve is left out, and its
/// higher efforts are not measured. Those take most of the time.
///
/// # Errors
/// As [`calibrate`].
pub fn calibrate_unless(
    index: &Index,
    vectors: &Vectors,
    pool: &rayon::ThreadPool,
    wishes: &[Calibration],
    seed: u64,
    is_known: IsKnown<'_>,
    cancel: &Cancel,
) -> Result<Vec<RecallCurve>, SearchError> {
    let Some((efforts, efforts_among)) = efforts(index) else { return Ok(Vec::new()) };
    let is_coded = matches!(index.inner(), Index::Graph(_));
    let can = |wish: &&Calibration| wish.k > 0 && (is_coded || wish.among.share() >= FEW);
    let wishes: Vec<_> = wishes.iter().filter(can).copied().collect();
    let sample = wishes.iter().map(|wish| wish.queries).max().unwrap_or(0);
    let rows = rows(index, vectors.len(), sample, seed);
    if rows.is_empty() {
        return Ok(Vec::new());
    }
    pool.install(|| {
        let queries = queries(index, vectors, &rows, cancel)?;
        let copies = queries.iter().filter_map(|query| query.own).flat_map(|own| own.copies);
        let left_out: Vec<u32> = rows.iter().chain(copies).copied().collect();
        let masks = masks_of(vectors, &wishes, &left_out, seed, cancel)?;
        let wanted = wishes.iter().zip(&masks).map(|(wish, mask)| Wanted {
            k: wish.k,
            queries: wish.queries.min(queries.len()),
            mask: mask.as_ref(),
        });
        let wanted: Vec<_> = wanted.collect();
        let truths = truth(vectors, &queries, &wanted, cancel)?;
        let measure =
            |((wish, wanted), truth): ((&Calibration, &Wanted<'_>), &Vec<Vec<Neighbor>>)| {
                let queries = &queries[..wanted.queries];
                let efforts = wanted.mask.map_or(efforts, |_| efforts_among);
                let of = |efforts: &[u32], is_known: IsKnown<'_>| {
                    let efforts = Efforts { all: efforts, is_known };
                    curve(index, vectors, queries, truth, wanted, efforts, cancel)
                };
                let (mut points, mut visits) = of(efforts, is_known)?;
                if is_known(&points) {
                    return Ok(None);
                }
                let is_plain = wanted.mask.is_none() && wish.k.is_multiple_of(EFFORTS[0] as usize);
                if is_plain && matches!(index, Index::Graph(_)) && points[0].1 >= RECALL_EASY {
                    let (easy, mut counted) = of(&EASY_EFFORTS, &|_| false)?;
                    // An effort that finds enough is the last one measured.
                    counted.resize(easy.len(), visits.first().copied().unwrap_or(0.0));
                    points.splice(..0, easy);
                    visits.splice(..0, counted.into_iter().filter(|visits| *visits > 0.0));
                }
                let queries = u32::try_from(queries.len()).unwrap_or(u32::MAX);
                let k = u32::try_from(wish.k).unwrap_or(u32::MAX);
                Ok(Some(RecallCurve { k, among: wish.among, queries, live: 0, points, visits }))
            };
        wishes.iter().zip(&wanted).zip(&truths).map(measure).filter_map(Result::transpose).collect()
    })
}

/// The mask for each of `wishes`, without the rows of the queries.
fn masks_of(
    vectors: &Vectors,
    wishes: &[Calibration],
    queries: &[u32],
    seed: u64,
    cancel: &Cancel,
) -> Result<Vec<Option<Bitmap>>, Stopped> {
    let heart = |clump: u8| {
        let row = mix(mix(seed).wrapping_sub(u64::from(clump))) % u64::from(vectors.len());
        vectors.row(u32::try_from(row).unwrap_or(0))
    };
    let mut clumps = Vec::new();
    if wishes.iter().any(|wish| matches!(wish.among, Among::Clumps(_))) {
        let hearts = (0..CLUMPS).flat_map(heart).copied().collect();
        let hearts = Vectors::new(vectors.vector_type(), hearts).expect("whole rows");
        clumps = masks::clumps(&hearts, (vectors.len(), &|row| vectors.row(row)), cancel)?;
    }
    let rows = (vectors.len(), &clumps[..]);
    Ok(wishes.iter().map(|wish| masks::mask(wish.among, rows, queries, seed)).collect())
}

/// The efforts to measure over all rows and over subsets. `None` for exact indexes.
fn efforts(index: &Index) -> Option<(&'static [u32], &'static [u32])> {
    match index {
        Index::Flat(_) | Index::FlatCoded(_) => None,
        Index::Ivf(_) => Some((&LIST_EFFORTS, &LIST_EFFORTS_AMONG)),
        Index::Truncated(of) => efforts(&of.inner).or(Some((&EFFORTS, &EFFORTS_AMONG))),
        Index::Graph(_) | Index::Hnsw(_) | Index::Paged(_) | Index::HnswRs(_) => {
            Some((&EFFORTS, &EFFORTS_AMONG))
        }
        Index::Faiss(faiss) => match faiss.params() {
            FaissParams::Flat => None,
            FaissParams::Hnsw(_) => Some((&EFFORTS, &EFFORTS_AMONG)),
            FaissParams::IvfPq(_) => Some((&LIST_EFFORTS, &LIST_EFFORTS_AMONG)),
        },
    }
}

/// The true neighbours of each of some contiguous queries among the allowed rows, by one pass
/// over the rows.
///
/// # Errors
/// [`Stopped`] when `cancel` says so.
pub fn truths(
    vectors: &Vectors,
    queries: &[u8],
    k: usize,
    allowed: Option<&Bitmap>,
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbor>>, Stopped> {
    let mut tops = vec![TopK::new(k); queries.len() / vectors.vector_type().row_bytes()];
    scan_many(vectors, queries, allowed, 0, &mut tops, &mut Work::default(), cancel)?;
    Ok(tops.into_iter().map(TopK::into_sorted).collect())
}

/// Measures one query, whose neighbours are `truth`, among the allowed rows. Returns
/// its recall at each effort of a curve.
///
/// # Errors
/// [`SearchError`] when `cancel` says so, or an engine fails.
pub fn recall_of(
    index: &Index,
    vectors: &Vectors,
    (query, truth): (&[u8], &[Neighbor]),
    allowed: Option<&Bitmap>,
    curve: &RecallCurve,
    scratch: &mut Scratch,
    cancel: &Cancel,
) -> Result<Vec<f32>, SearchError> {
    let (bound, count) = bound(truth);
    // Greater efforts find what smaller ones do.
    let mut recalls = vec![1.0; curve.points.len()];
    for (recall, (effort, _)) in recalls.iter_mut().zip(&curve.points) {
        let search = Search { allowed, ..Search::new(curve.k as usize, *effort as usize) };
        let Found { neighbors, .. } = index.search(vectors, query, &search, scratch, cancel)?;
        let right = neighbors.iter().filter(|neighbor| neighbor.key <= bound).count();
        scratch.give_back(neighbors);
        if right >= count {
            break;
        }
        *recall = right as f32 / count as f32;
    }
    Ok(recalls)
}

/// The visit count of a search: see [`RecallCurve::visits`].
pub fn visits_of(index: &Index, work: &Work) -> u64 {
    match index {
        Index::Graph(_) => work.expanded,
        Index::Ivf(_) if work.estimates > 0 => work.estimates,
        // faiss does not report its visits.
        Index::Faiss(_) => 0,
        Index::Truncated(of) => visits_of(&of.inner, work),
        Index::Flat(_)
        | Index::FlatCoded(_)
        | Index::Ivf(_)
        | Index::Hnsw(_)
        | Index::Paged(_)
        | Index::HnswRs(_) => work.distances,
    }
}

/// Recalls by effort, and the mean visits for the first few efforts.
type Measured = (Vec<(u32, f32)>, Vec<f32>);

/// The efforts of a curve, and what ends it early.
#[derive(Clone, Copy)]
struct Efforts<'a> {
    all: &'a [u32],
    is_known: IsKnown<'a>,
}

/// Measures recall and mean visits at increasing efforts, until recall is high enough.
fn curve(
    index: &Index,
    vectors: &Vectors,
    queries: &[Query<'_>],
    truth: &[Vec<Neighbor>],
    wanted: &Wanted<'_>,
    efforts: Efforts<'_>,
    cancel: &Cancel,
) -> Result<Measured, SearchError> {
    let bounds: Vec<_> = truth.iter().map(|truth| bound(truth)).collect();
    let (mut points, mut visits) = (Vec::new(), Vec::new());
    let known = wanted.mask.and_then(|mask| index.know(mask));
    let mut enough = None;
    for effort in scaled(efforts.all, index, wanted.k, vectors.len()) {
        if (efforts.is_known)(&points) {
            break;
        }
        if let Some(recall) = enough {
            points.push((effort, recall));
            continue;
        }
        let search = Search {
            allowed: wanted.mask,
            known: known.as_ref(),
            ..Search::new(wanted.k, effort as usize)
        };
        let found = |(query, &(bound, count)): (&Query<'_>, &(f32, usize)),
                     scratch: &mut Scratch| {
            let found = search_without(index, vectors, query, &search, scratch, cancel)?;
            let right = found.neighbors.iter().filter(|neighbor| neighbor.key <= bound).count();
            scratch.give_back(found.neighbors);
            Ok((right.min(count), count, visits_of(index, &found.work)))
        };
        let (right, count, visited) = queries
            .par_iter()
            .zip(&bounds)
            .with_min_len(16)
            .map_init(Scratch::default, |scratch, query| found(query, scratch))
            .try_reduce(
                || (0, 0, 0),
                |a, b| Ok::<_, SearchError>((a.0 + b.0, a.1 + b.1, a.2 + b.2)),
            )?;
        let recall = right as f32 / count.max(1) as f32;
        // If few rows pass, an index may switch to another method. Those searches are not counted.
        if visited > 0 && visits.len() == points.len() {
            visits.push(visited as f32 / queries.len() as f32);
        }
        points.push((effort, recall));
        enough = (recall >= RECALL_ENOUGH).then_some(recall);
    }
    Ok((points, visits))
}

/// The efforts for `k` neighbours among `rows` rows. Candidates grow with the neighbours.
fn scaled(efforts: &[u32], index: &Index, k: usize, rows: u32) -> Vec<u32> {
    let times = u32::try_from((k / EFFORTS[0] as usize).max(1)).unwrap_or(u32::MAX);
    let (times, most) = match index {
        Index::Truncated(of) if matches!(of.inner, Index::Ivf(_)) => (1, u32::MAX),
        Index::Truncated(_) => {
            let least = EFFORTS[EFFORTS.len() - 1].max(efforts[0].saturating_mul(times));
            (times, (rows / ROWS_PER_CANDIDATE).max(least))
        }
        Index::Graph(_) | Index::Hnsw(_) | Index::Paged(_) | Index::HnswRs(_) => (times, u32::MAX),
        Index::Flat(_) | Index::FlatCoded(_) | Index::Ivf(_) | Index::Faiss(_) => (1, u32::MAX),
    };
    let efforts = efforts.iter().map(|effort| effort.saturating_mul(times));
    efforts.take_while(|effort| *effort <= most).collect()
}

/// The neighbours of a query as if its own row were not there.
fn search_without(
    index: &Index,
    vectors: &Vectors,
    query: &Query<'_>,
    search: &Search<'_>,
    scratch: &mut Scratch,
    cancel: &Cancel,
) -> Result<Found, SearchError> {
    let stored: &[u8] = &query.stored;
    let Some(own) = query.own else {
        return index.search(vectors, stored, search, scratch, cancel);
    };
    if let Index::Graph(graph) = index {
        let scratch = &mut scratch.lend(|kinds| &mut kinds.graph);
        let target = Target { query: stored, without: Some(own.vertex) };
        return Ok(graph.search_without(vectors, target, search, scratch, cancel)?);
    }
    if let Index::Hnsw(hnsw) = index {
        let scratch = &mut scratch.lend(|kinds| &mut kinds.hnsw);
        let target = Target { query: stored, without: Some(own.row) };
        return Ok(hnsw.search_without(vectors, target, search, scratch, cancel)?);
    }
    if let Index::Truncated(of) = index {
        let without = Some(Without { row: own.row, vertex: own.vertex });
        return of.search(vectors, (stored, without), search, &mut scratch.lend(|all| all), cancel);
    }
    let search = Search { k: search.k + 1, ..*search };
    let mut found = index.search(vectors, stored, &search, scratch, cancel)?;
    found.neighbors.retain(|neighbor| neighbor.row != own.row);
    found.neighbors.truncate(search.k - 1);
    Ok(found)
}

/// The queries made of some rows.
fn queries<'a>(
    index: &'a Index,
    vectors: &'a Vectors,
    rows: &[u32],
    cancel: &Cancel,
) -> Result<Vec<Query<'a>>, Stopped> {
    let copies =
        |row| if let Index::Graph(graph) = index { graph.duplicates().of(row) } else { &[] };
    let own = |row, vertex| Query {
        stored: Cow::Borrowed(vectors.row(row)),
        own: Some(Own { row, copies: copies(row), vertex }),
    };
    // The copies in a truncated graph may differ further on, so they count like any other row.
    match index.inner() {
        Index::Graph(graph) => {
            let vertices = graph.vertices(rows);
            Ok(rows.iter().zip(vertices).map(|(&row, vertex)| own(row, vertex)).collect())
        }
        Index::Flat(_)
        | Index::FlatCoded(_)
        | Index::Ivf(_)
        | Index::Hnsw(_)
        | Index::Truncated(_) => Ok(rows.iter().map(|&row| own(row, row)).collect()),
        Index::Paged(_) | Index::HnswRs(_) | Index::Faiss(_) => {
            let queries: Vec<_> = rows.iter().map(|&row| own(row, row)).collect();
            let nearest = row_queries::true_others(vectors, &queries, 1, None, cancel)?;
            let mirrored = rows.iter().zip(nearest).map(|(&row, nearest)| {
                let other = nearest.first().map_or(row, |nearest| nearest.row);
                // The row is near such a query in its first dimensions too, unlike a true neighbour.
                let is_left_out = matches!(index, Index::Truncated(_));
                let own = is_left_out.then_some(Own { row, copies: &[], vertex: row });
                Query { stored: Cow::Owned(mirrored(vectors, row, other)), own }
            });
            Ok(mirrored.collect())
        }
    }
}

/// Mirrors `other` at `row`. With the row's nearest neighbour as `other`, this gives a query that
/// is not stored.
pub fn mirrored(vectors: &Vectors, row: u32, other: u32) -> Vec<u8> {
    let vector = vectors.vector_type();
    let (row, other) = (vectors.row(row), vectors.row(other));
    let mut stored = row.to_vec();
    if vector.element() == ElementType::Binary {
        // Flip the same number of bits, at other positions.
        let differing = row.iter().zip(other).map(|(a, b)| a ^ b).cycle().skip(1);
        stored.iter_mut().zip(differing).for_each(|(byte, other)| *byte ^= other);
        return stored;
    }
    let (mut values, mut others) = (vec![0.0; vector.dim()], vec![0.0; vector.dim()]);
    floats::decode(vector.element(), row, &mut values);
    floats::decode(vector.element(), other, &mut others);
    values.iter_mut().zip(&others).for_each(|(value, other)| *value += *value - other);
    if vector.metric() == Metric::Cosine {
        let length = values.iter().map(|value| value * value).sum::<f32>().sqrt();
        let length = if length > 0.0 { length } else { 1.0 };
        values.iter_mut().for_each(|value| *value /= length);
    }
    if values.iter().all(|value| value.is_finite()) {
        floats::encode(vector.element(), &values, &mut stored);
    }
    stored
}

/// Picks at most `sample` distinct rows, ascending. In graphs, copies share a vertex, so only rows
/// without copies are picked. A graph of records allows a few copies.
fn rows(index: &Index, rows: u32, sample: usize, seed: u64) -> Vec<u32> {
    let queries = if sample >= rows as usize {
        (0..rows).collect()
    } else {
        let numbers = (0..).map(|at: u64| mix(mix(seed).wrapping_add(at)));
        #[expect(
            clippy::cast_possible_truncation,
            reason = "the remainder is below a 32-bit number"
        )]
        numbers.map(|number| (number % u64::from(rows)) as u32).take(sample).collect()
    };
    fair_rows(index, rows, queries)
}

/// Those of some rows that can be hidden from a search. A copy gives way to the first of its equals.
fn fair_rows(index: &Index, rows: u32, mut queries: Vec<u32>) -> Vec<u32> {
    if let Index::Graph(graph) = index {
        let firsts = graph.duplicates().vertices_of_all(rows);
        queries.iter_mut().for_each(|row| *row = firsts[*row as usize]);
    }
    queries.sort_unstable();
    queries.dedup();
    if let Index::Hnsw(hnsw) = index {
        queries.retain(|&row| !hnsw.is_duplicated(row));
    } else if let Index::Graph(graph) = index {
        queries.retain(|&row| graph.duplicates().of(row).len() <= TWINS_MAX);
    } else if let Index::Paged(graph) = index {
        queries.retain(|&row| !graph.is_duplicated(row));
    }
    queries
}

/// The key of the last true neighbour, and how many there are.
fn bound(truth: &[Neighbor]) -> (f32, usize) {
    (truth.last().map_or(f32::NEG_INFINITY, |last| last.key), truth.len())
}

/// The true neighbours of the first queries among the rows of a mask.
struct Wanted<'a> {
    k: usize,
    queries: usize,
    mask: Option<&'a Bitmap>,
}

/// Finds the true neighbours in one pass over the rows, indexed by `wanted` entry and then by
/// query.
fn truth(
    vectors: &Vectors,
    queries: &[Query<'_>],
    wanted: &[Wanted<'_>],
    cancel: &Cancel,
) -> Result<Vec<Vec<Vec<Neighbor>>>, Stopped> {
    let stored: Vec<u8> = queries.iter().flat_map(|query| &*query.stored).copied().collect();
    let blocks = (vectors.len() as usize).div_ceil(BLOCK_ROWS);
    // Keep extra rows, because the query's own rows are found too.
    let nothing = || -> Vec<Vec<TopK>> {
        wanted
            .iter()
            .map(|wanted| vec![TopK::new(wanted.k + 1 + TWINS_MAX); wanted.queries])
            .collect()
    };
    let scan = |mut tops: Vec<Vec<TopK>>, block: usize| {
        cancel.check()?;
        #[expect(clippy::cast_possible_truncation, reason = "a segment's rows fit 32 bits")]
        let first = (block * BLOCK_ROWS) as u32;
        meet(vectors, &stored, first, &mut Vec::new(), |query, met| {
            for (wanted, tops) in wanted.iter().zip(&mut tops) {
                if let Some(top) = tops.get_mut(query) {
                    met.keep(wanted.mask, 0, None, top);
                }
            }
        });
        Ok(tops)
    };
    let merge = |mut all: Vec<Vec<TopK>>, more: Vec<Vec<TopK>>| {
        let pairs = all.iter_mut().flatten().zip(more.into_iter().flatten());
        pairs.for_each(|(top, other)| top.merge(other));
        Ok(all)
    };
    let tops = (0..blocks)
        .into_par_iter()
        .with_min_len(blocks.div_ceil(4 * rayon::current_num_threads()))
        .try_fold(nothing, scan)
        .try_reduce(nothing, merge)?;
    let others = |(query, top): (&Query<'_>, TopK), k: usize| {
        let mut nearest = top.into_sorted();
        nearest.retain(|near| {
            query.own.is_none_or(|own| own.row != near.row && !own.copies.contains(&near.row))
        });
        nearest.truncate(k);
        nearest
    };
    let truths = tops.into_iter().zip(wanted).map(|(tops, wanted)| {
        queries.iter().zip(tops).map(|of_query| others(of_query, wanted.k)).collect()
    });
    Ok(truths.collect())
}

#[cfg(test)]
mod tests;
