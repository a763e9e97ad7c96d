//! Measures the recall of far lists with the two steps of a search. The queries are stored rows,
//! each left out of its own answer.

use super::{BuiltLists, RowSource};
use crate::far::{Allowed, Estimates, K_MIN, ListPiece};
use crate::masks::{self, CLUMPS};
use crate::neighbors::TopK;
use crate::random::mix;
use crate::scan::many::meet;
use rayon::prelude::*;
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{Among, Bitmap, Cancel, RecallCurve, Stopped};

/// Neighbours, rows that count, and queries of each curve.
const CURVES: [(u32, Among, usize); 9] = [
    (10, Among::All, 256),
    (100, Among::All, 64),
    (1_000, Among::All, 16),
    (10, Among::Strewn(50), 128),
    (10, Among::Strewn(12), 128),
    (10, Among::Strewn(3), 128),
    (10, Among::Clumps(50), 128),
    (10, Among::Clumps(12), 128),
    (10, Among::Clumps(3), 128),
];

/// Efforts count lists. Beyond all lists they only compare more rows.
const EFFORTS: [u32; 14] = [2, 4, 8, 12, 16, 24, 32, 48, 64, 96, 128, 256, 512, 2_048];

/// From this recall on, greater efforts are not measured.
const RECALL_ENOUGH: f32 = 0.999;

/// The depths that are tried, and the recall that the first must have if many lists are read.
const DEPTHS: [u32; 8] = [5, 7, 10, 14, 20, 32, 50, 80];
const DEPTH_RECALL: f32 = 0.985;

/// Rows that are compared with the queries at once.
const BLOCK_ROWS: u32 = 512;

/// One curve while it is measured.
struct Wanted {
    k: usize,
    mask: Option<(Bitmap, u64)>,
    /// The row of each query, and the keys of its true neighbours in order.
    queries: Vec<(u32, Vec<f32>)>,
}

/// Sets the depth of the lists, and their curves.
pub(super) fn measure(
    built: &mut BuiltLists,
    source: RowSource<'_>,
    seed: u64,
    cancel: &Cancel,
) -> Result<(), Stopped> {
    let wanted = wanted(source, seed, cancel)?;
    let many = built.lists.list_count().min(64);
    built.lists.depth = DEPTHS[DEPTHS.len() - 1];
    let of_lists = recall(built, source, &wanted[0], many, cancel)?;
    for depth in DEPTHS {
        built.lists.depth = depth;
        if recall(built, source, &wanted[0], many, cancel)? >= DEPTH_RECALL * of_lists {
            break;
        }
    }
    for ((k, among, _), wanted) in CURVES.into_iter().zip(&wanted) {
        let mut points: Vec<(u32, f32)> = Vec::new();
        for effort in EFFORTS {
            let enough = points.last().map(|last| last.1).filter(|last| *last >= RECALL_ENOUGH);
            points.push((
                effort,
                enough.map_or_else(|| recall(built, source, wanted, effort, cancel), Ok)?,
            ));
        }
        let queries = u32::try_from(wanted.queries.len()).expect("some hundreds");
        built.curves.push(RecallCurve { k, among, queries, live: 0, points, visits: Vec::new() });
    }
    Ok(())
}

/// The queries of each curve, with their true neighbours.
fn wanted(source: RowSource<'_>, seed: u64, cancel: &Cancel) -> Result<Vec<Wanted>, Stopped> {
    let mut rows = source.sample(CURVES[0].2, mix(seed));
    rows.sort_by_key(|row| mix((*row).into()));
    let hearts = source.gather(source.sample(CLUMPS.into(), !seed).into_iter());
    let clumps = masks::clumps(&hearts, (source.count, source.row), cancel)?;
    let mask =
        |(_, among, _): (_, Among, _)| masks::mask(among, (source.count, &clumps), &rows, seed);
    let masks = CURVES.map(mask);
    let queries = source.gather(rows.iter().copied());
    let nothing =
        || CURVES.map(|(k, _, count)| vec![TopK::new(k as usize + 1); count.min(rows.len())]);
    let scan = |mut tops: [Vec<TopK>; 9], block: u32| {
        let first = block * BLOCK_ROWS;
        let vectors = source.gather(first..source.count.min(first + BLOCK_ROWS));
        meet(&vectors, queries.bytes(), 0, &mut Vec::new(), |query, met| {
            for (mask, tops) in masks.iter().zip(&mut tops) {
                tops.get_mut(query)
                    .into_iter()
                    .for_each(|top| met.keep(mask.as_ref(), first, None, top));
            }
        });
        cancel.check().map(|()| tops)
    };
    let merge = |mut all: [Vec<TopK>; 9], more: [Vec<TopK>; 9]| {
        all.iter_mut().flatten().zip(more.into_iter().flatten()).for_each(|(a, b)| a.merge(b));
        Ok(all)
    };
    let blocks = source.count.div_ceil(BLOCK_ROWS);
    let least = (blocks as usize).div_ceil(4 * rayon::current_num_threads());
    let tops = (0..blocks).into_par_iter().with_min_len(least).try_fold(nothing, scan);
    let tops = tops.try_reduce(nothing, merge)?;
    let of_curve = |(((k, ..), mask), tops): (((u32, _, _), Option<Bitmap>), Vec<TopK>)| {
        let truth = |(own, top): (&u32, TopK)| {
            let others = top.into_sorted().into_iter().filter(|near| near.row != *own);
            let comparer = queries.comparer();
            // The second step may sum in another order than the scan did.
            let key = |row| comparer.key((source.row)(*own), (source.row)(row));
            (*own, others.take(k as usize).map(|near| key(near.row)).collect())
        };
        let mask = mask.map(|mask| (mask.count() as u64, mask)).map(|(count, mask)| (mask, count));
        Wanted { k: k as usize, mask, queries: rows.iter().zip(tops).map(truth).collect() }
    };
    Ok(CURVES.into_iter().zip(masks).zip(tops).map(of_curve).collect())
}

/// The share of the true neighbours that searches with an effort find.
fn recall(
    BuiltLists { lists, rows, codes, .. }: &BuiltLists,
    source: RowSource<'_>,
    wanted: &Wanted,
    effort: u32,
    cancel: &Cancel,
) -> Result<f32, Stopped> {
    let allowed = Allowed { mask: wanted.mask.as_ref().map(|(mask, count)| (mask, *count)), rows };
    let (k, effort) = (wanted.k.max(K_MIN), effort as usize);
    let comparer = Comparer::new(source.kind, kernels());
    let found = |(own, truth): &(u32, Vec<f32>)| {
        let query = (source.row)(*own);
        let (probe, mut best) = (
            lists.probe(query, (k, effort), allowed),
            Estimates::new(k, lists.compared(k, effort)),
        );
        for &(list, term) in &probe.lists {
            let piece =
                ListPiece { codes: &codes[list as usize], places: lists.places(list), segment: 0 };
            assert!(
                lists.estimate((&probe, term), piece, allowed, &mut best),
                "the codes were just made"
            );
        }
        let bound = truth.iter().copied().fold(f32::NEG_INFINITY, f32::max);
        let others =
            best.into_places().map(|(_, place)| rows[place as usize]).filter(|row| row != own);
        let right = others.filter(|row| comparer.key(query, (source.row)(*row)) <= bound).count();
        cancel.check().map(|()| (right.min(truth.len()), truth.len()))
    };
    let sums = wanted.queries.par_iter().with_min_len(8).map(found);
    let (right, all) = sums.try_reduce(|| (0, 0), |a, b| Ok((a.0 + b.0, a.1 + b.1)))?;
    Ok(if all == 0 { 1.0 } else { right as f32 / all as f32 })
}
