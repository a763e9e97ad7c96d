//! The nearest rows of each vector, found by comparing it with all.

use crate::space::{Floats, Space};
use rayon::prelude::*;
use std::ops::Range;
use vicinal_types::{Cancel, Stopped};

/// Vectors of one task, and the rows that they meet at once. Both fit the second cache.
const TASK_VECTORS: usize = 64;
const BLOCK_ROWS: usize = 96;

/// A row near some vector.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Neighbour {
    pub(crate) row: usize,
    pub(crate) key: f32,
    /// Decides between equal keys. By row number, a few of many equal rows would get all links.
    lot: u64,
}

/// The `count` nearest other rows of each row, nearest first.
pub(crate) fn of_rows(
    space: &Space,
    count: usize,
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbour>>, Stopped> {
    Search { space, from: &space.rows, count, skips_own_row: true }.run(cancel)
}

/// The `count` nearest rows of each query, nearest first.
pub(crate) fn of_queries(
    space: &Space,
    count: usize,
    cancel: &Cancel,
) -> Result<Vec<Vec<Neighbour>>, Stopped> {
    Search { space, from: &space.queries, count, skips_own_row: false }.run(cancel)
}

struct Search<'a> {
    space: &'a Space,
    from: &'a Floats,
    count: usize,
    skips_own_row: bool,
}

impl Search<'_> {
    fn run(&self, cancel: &Cancel) -> Result<Vec<Vec<Neighbour>>, Stopped> {
        let mut nearest = vec![Vec::new(); self.from.len()];
        nearest.par_chunks_mut(TASK_VECTORS).enumerate().try_for_each(|(task, nearest)| {
            let own = task * TASK_VECTORS..task * TASK_VECTORS + nearest.len();
            let (row_count, mut keys) = (self.space.rows.len(), Vec::new());
            for first in (0..row_count).step_by(BLOCK_ROWS) {
                cancel.check()?;
                let rows = first..row_count.min(first + BLOCK_ROWS);
                self.space.keys((self.from, own.clone()), rows.clone(), &mut keys);
                let each = own.clone().zip(keys.chunks_exact(rows.len())).zip(&mut *nearest);
                each.for_each(|((own, keys), kept)| self.offer(own, (rows.clone(), keys), kept));
            }
            Ok(())
        })?;
        Ok(nearest)
    }

    fn offer(&self, own: usize, (rows, keys): (Range<usize>, &[f32]), kept: &mut Vec<Neighbour>) {
        let last = |kept: &[Neighbour]| {
            kept.get(self.count - 1).map_or((f32::INFINITY, u64::MAX), |last| (last.key, last.lot))
        };
        let mut bound = last(kept);
        for (row, &key) in rows.zip(keys) {
            if key > bound.0 || self.skips_own_row && row == own {
                continue;
            }
            let lot = lot(own, row);
            if (key, lot) < bound {
                kept.truncate(self.count - 1);
                let at = kept.partition_point(|other| (other.key, other.lot) < (key, lot));
                kept.insert(at, Neighbour { row, key, lot });
                bound = last(kept);
            }
        }
    }
}

/// A hash of a pair of numbers.
fn lot(own: usize, row: usize) -> u64 {
    // 2^64 over the golden ratio spreads numbers evenly.
    let stir = |bits: u64| (bits ^ bits >> 32).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    stir(stir((own as u64) << 32 | row as u64))
}
