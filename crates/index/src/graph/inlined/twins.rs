//! Rows that are nearly equal share a vertex, as equal ones do.
//!
//! Otherwise each would take a slot in its neighbours' records and a step of every walk, without
//! leading anywhere new. Twins are a few rows that are far nearer to each other than to any other
//! row. Once a search finds their vertex, it compares each of them with the query.

use super::candidates::{Candidates, Quota};
use super::partition;
use super::probes::Probes;
use super::sketch::Sketch;
use crate::duplicates::Duplicates;
use crate::neighbors::Ranked;
use crate::{Neighbor, Vectors};
use rayon::prelude::*;
use vicinal_types::{Cancel, Stopped};

/// Maximum number of copies that may differ from their vertex. If there are more, all equal the
/// vertex.
pub(crate) const TWINS_MAX: usize = 15;

/// Minimum ratio of the next row's squared distance to the farthest twin's.
const GAP: f32 = 400.0;

/// Looking for twins takes a fifth of a build, so it is done only if this fraction of the rows has
/// twins.
const WORTH_PART: f32 = 0.1;

/// Finds equal rows and twins, on the pool it is called in.
pub(super) fn find(
    vectors: &Vectors,
    sketch: &Sketch,
    probes: &Probes,
    seed: u64,
    cancel: &Cancel,
) -> Result<Duplicates, Stopped> {
    let (equal, rows) = (Duplicates::find(vectors), vectors.len());
    let has_twins = |row: u32, near: &[Neighbor]| {
        let near = near.iter().filter(|near| !equal.is_duplicate(near.row));
        let mut near: Vec<_> =
            near.map(|to| Ranked::new(sketch.key(row, to.row), to.row)).collect();
        near.sort_unstable();
        // The first is the row itself.
        twins(sketch, &near).len() > 1
    };
    if !sketch.is_l2() || probes.part(has_twins) < WORTH_PART {
        return Ok(equal);
    }
    let members = (0..rows).filter(|&row| !equal.is_duplicate(row)).collect();
    let leaves = partition::leaves(sketch, members, seed, cancel)?;
    let candidates = Candidates::find(
        sketch,
        &leaves,
        Quota { from_leaf: TWINS_MAX + 1, width: TWINS_MAX + 1 },
        cancel,
    )?;
    let lowest = |near: &mut Vec<Ranked>, row: u32| {
        candidates.of(sketch, row, near);
        twins(sketch, near).iter().map(|twin| twin.id()).fold(row, u32::min)
    };
    let lowest: Vec<u32> = (0..rows).into_par_iter().map_init(Vec::new, lowest).collect();
    let mut counts: Vec<usize> = (0..rows).map(|row| equal.of(row).len()).collect();
    let mut pairs = Vec::new();
    for (row, &first) in (0..).zip(&lowest) {
        let together = counts[first as usize] + 1 + counts[row as usize];
        if first != row && lowest[first as usize] == first && together <= TWINS_MAX {
            counts[first as usize] = together;
            pairs.extend(equal.with_copies(row).map(|copy| (first, copy)));
        } else {
            pairs.extend(equal.of(row).iter().map(|&copy| (row, copy)));
        }
    }
    Ok(Duplicates::of_pairs(pairs, rows))
}

/// The nearest neighbours of a row that come before a gap.
fn twins<'a>(sketch: &Sketch, near: &'a [Ranked]) -> &'a [Ranked] {
    let is_gap = |pair: &[Ranked]| pair[0].key().max(sketch.rounding()) * GAP < pair[1].key();
    &near[..near.windows(2).take(TWINS_MAX).rposition(is_gap).map_or(0, |last| last + 1)]
}
