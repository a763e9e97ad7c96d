//! Approximate nearest neighbours of every row, found within leaves.

use super::links::Links;
use super::sketch::Sketch;
use crate::neighbors::Ranked;
use multiversion::multiversion;
use parking_lot::Mutex;
use rayon::prelude::*;
use vicinal_distance::kernels;
use vicinal_types::{Cancel, Stopped};

/// Nearest rows of every row that a build looks at, where they are known.
pub(crate) const NEAR_ROWS: usize = 64;

/// Maximum neighbours that a row takes from one leaf, and from all leaves together.
pub(super) const CANDIDATES: Quota = Quota { from_leaf: 16, width: NEAR_ROWS };

/// Candidates considered per link slot.
pub(super) const CANDIDATES_PER_LINK: usize = 4;

/// A search of the draft expands about this many vertices per result it keeps. It visits
/// `ef_construction` vertices in total.
pub(super) const EXPANDED_PER_NEAREST: u32 = 3;

/// Rows whose lists one lock guards together.
const ROWS_PER_LOCK: usize = 64;

/// Rows of a leaf compared with all others at once.
const BLOCK_ROWS: usize = 64;

/// The columns of [`rough_bound`].
const COLUMNS: usize = 32;

/// How many candidates a row takes from each leaf, and how many it keeps of all.
#[derive(Clone, Copy)]
pub(super) struct Quota {
    pub(super) from_leaf: usize,
    pub(super) width: usize,
}

/// For every row, the `width` nearest rows found so far by weighted key.
pub(super) struct Candidates {
    /// The place of the leaves' row 0.
    first: u32,
    lists: Links,
}

impl Candidates {
    /// Compares all rows of each leaf with each other. Every row takes its nearest `from_leaf` from
    /// each leaf and keeps the nearest `width` overall.
    ///
    /// The result does not depend on the order of the leaves.
    pub(super) fn find(
        sketch: &Sketch,
        leaves: &[Vec<u32>],
        Quota { from_leaf, width }: Quota,
        cancel: &Cancel,
    ) -> Result<Self, Stopped> {
        let mut lists = Links::new(sketch.rows(), width);
        let parts: Vec<_> =
            lists.places().chunks_mut(ROWS_PER_LOCK * width).map(Mutex::new).collect();
        let offer = |row: u32, near: &[Ranked]| {
            let mut part = parts[row as usize / ROWS_PER_LOCK].lock();
            merge(near, &mut part[row as usize % ROWS_PER_LOCK * width..][..width]);
        };
        leaves.par_iter().try_for_each_init(Leaf::default, |leaf, rows| {
            cancel.check()?;
            leaf.compare(sketch, rows, from_leaf, offer);
            Ok(())
        })?;
        Ok(Self { first: 0, lists })
    }

    /// Chooses links among the candidates, in their memory.
    pub(super) fn into_links(
        self,
        sketch: &Sketch,
        degree: usize,
        cancel: &Cancel,
    ) -> Result<Links, Stopped> {
        let mut links = self.lists;
        let near = |place: u32, out: &mut Vec<Ranked>| {
            sketch.rank(place, out);
            Ok(())
        };
        links.choose(sketch, degree, near, cancel)?;
        Ok(links)
    }

    /// Numbers the rows of the leaves from place `first` on.
    pub(super) fn starting_at(self, first: u32) -> Self {
        Self { first, ..self }
    }

    /// The candidates of a place with their plain keys, nearest first.
    pub(super) fn of(&self, sketch: &Sketch, place: u32, out: &mut Vec<Ranked>) {
        let list = self.lists.of(place - self.first);
        out.clear();
        out.extend(list.iter().map(|other| Ranked::new(0.0, self.first + other.id())));
        sketch.rank(place, out);
    }
}

/// Merges `near`, sorted, into a row's list.
fn merge(near: &[Ranked], list: &mut [Ranked]) {
    let last = list.len() - 1;
    for &candidate in near {
        if candidate >= list[last] {
            break;
        }
        let at = list.partition_point(|other| *other < candidate);
        if list[at] != candidate {
            list.copy_within(at..last, at + 1);
            list[at] = candidate;
        }
    }
}

/// Memory of a comparing thread.
#[derive(Default)]
struct Leaf {
    codes: Vec<u8>,
    keys: Vec<f32>,
    near: Vec<Ranked>,
}

impl Leaf {
    /// Calls `offer` with every row and its nearest, at most `count`.
    fn compare(
        &mut self,
        sketch: &Sketch,
        rows: &[u32],
        count: usize,
        offer: impl Fn(u32, &[Ranked]),
    ) {
        let Self { codes, keys, near } = self;
        sketch.gather(rows.iter().copied(), codes);
        let weights = sketch.weights_of(rows);
        for (block, codes_of_block) in
            rows.chunks(BLOCK_ROWS).zip(codes.chunks(BLOCK_ROWS * sketch.row_bytes()))
        {
            keys.resize(block.len() * rows.len(), 0.0);
            sketch.keys_many(codes_of_block, codes, keys);
            for (&row, keys) in block.iter().zip(keys.chunks_exact_mut(rows.len())) {
                weigh(keys, &weights);
                nearest(row, rows, keys, count, near);
                offer(row, near);
            }
        }
    }
}

#[multiversion(targets("x86_64+avx2"))]
pub(super) fn weigh(keys: &mut [f32], weights: &[f32]) {
    keys.iter_mut().zip(weights).for_each(|(key, weight)| *key *= weight);
}

/// A key that more than `count` keys do not exceed, and not many more. The keys are dealt into columns, and it is
/// one of their least.
#[multiversion(targets("x86_64+avx2"))]
fn rough_bound(keys: &[f32], count: usize) -> f32 {
    let mut least = [f32::INFINITY; COLUMNS];
    for keys in keys.as_chunks::<COLUMNS>().0 {
        for (least, key) in least.iter_mut().zip(keys) {
            *least = if *key < *least { *key } else { *least };
        }
    }
    let mut bound = f32::INFINITY;
    for key in least {
        let not_above =
            least.iter().fold(0_u32, |sum, other| sum.wrapping_add((*other <= key).into()));
        bound = if not_above as usize > count && key < bound { key } else { bound };
    }
    bound
}

/// The `count` nearest of `rows` to `row`, sorted, without itself.
pub(super) fn nearest(row: u32, rows: &[u32], keys: &[f32], count: usize, near: &mut Vec<Ranked>) {
    let (kernels, mut threshold) = (kernels(), rough_bound(keys, count));
    near.clear();
    near.resize(count, Ranked::FARTHEST);
    for (keys, rows) in keys.chunks(32).zip(rows.chunks(32)) {
        let mut bits = [0];
        kernels.at_most(keys, threshold, &mut bits);
        let [mut bits] = bits;
        while bits != 0 {
            let at = bits.trailing_zeros() as usize;
            bits &= bits - 1;
            let ranked = Ranked::new(keys[at], rows[at]);
            if rows[at] != row && ranked < near[count - 1] {
                kernels.insert_sorted(Ranked::numbers(near), ranked.number());
            }
        }
        if near[count - 1] < Ranked::FARTHEST {
            threshold = near[count - 1].key();
        }
    }
    near.truncate(near.partition_point(|found| *found < Ranked::FARTHEST));
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;

    proptest! {
        #[test]
        fn the_nearest_are_those_of_a_sort(
            keys in vec(prop_oneof![-9.0_f32..9.0, Just(0.0), Just(f32::INFINITY)], 0..300),
            own in 0_u32..40,
            count in 1_usize..40,
        ) {
            let rows = Vec::from_iter((0..).take(keys.len()));
            let others = rows.iter().zip(&keys).filter(|(row, _)| **row != own);
            let mut expected = Vec::from_iter(others.map(|(row, key)| Ranked::new(*key, *row)));
            expected.sort_unstable();
            expected.truncate(count);
            let mut found = Vec::new();
            nearest(own, &rows, &keys, count, &mut found);
            prop_assert_eq!(found, expected);
        }
    }
}
