//! Partitions rows into overlapping leaves of nearby rows.
//!
//! Random rows become leaders, and every row joins the groups of its nearest few leaders. Groups
//! that are still large are split again. A row shares a leaf with its true neighbours often enough.
//! Leaves are small enough to compare all pairs of their rows, which needs no random access. This
//! is the partitioning of PiPNN (Rubel et al., 2026).

use super::candidates::{nearest, weigh};
use super::sketch::Sketch;
use crate::random::mix;
use rayon::prelude::*;
use vicinal_types::{Cancel, Stopped};

/// Rows of a leaf at most.
pub(super) const LEAF_ROWS_MAX: usize = 1_024;

/// Leaders of the first cut at most: every row is compared with each.
const LEADERS_MAX: usize = 1_000;

/// Groups that a row joins at the first cut, the second and all others.
const FANOUT: [usize; 3] = [3, 2, 1];

/// Rows assigned by a thread at once.
const BLOCK_ROWS: usize = 512;

struct Group {
    rows: Vec<u32>,
    depth: usize,
    seed: u64,
}

/// The leaves; every row is in at least one.
pub(super) fn leaves(
    sketch: &Sketch,
    rows: Vec<u32>,
    seed: u64,
    cancel: &Cancel,
) -> Result<Vec<Vec<u32>>, Stopped> {
    let mut leaves = Vec::new();
    let mut open = vec![Group { rows, depth: 0, seed }];
    while !open.is_empty() {
        cancel.check()?;
        let (small, large): (Vec<_>, Vec<_>) =
            open.into_iter().partition(|group| group.rows.len() <= LEAF_ROWS_MAX);
        leaves.extend(small.into_iter().map(|group| group.rows));
        let cut = large.into_par_iter().map(|group| cut(sketch, &group));
        open = cut.flatten_iter().collect();
    }
    Ok(leaves)
}

/// Cuts a group around random leaders.
fn cut(sketch: &Sketch, group: &Group) -> Vec<Group> {
    let fanout = FANOUT[group.depth.min(FANOUT.len() - 1)];
    let wanted = (group.rows.len() * fanout).div_ceil(LEAF_ROWS_MAX / 2);
    let leaders = leaders(group, wanted.clamp(2, LEADERS_MAX));
    let fanout = fanout.min(leaders.len() / 2).max(1);
    let mut codes = Vec::new();
    sketch.gather(leaders.iter().copied(), &mut codes);
    let weights = sketch.weights_of(&leaders);
    let nearest: Vec<u32> = group
        .rows
        .par_chunks(BLOCK_ROWS)
        .flat_map_iter(|rows| nearest_leaders(sketch, &codes, &weights, rows, fanout))
        .collect();
    let mut groups: Vec<Vec<u32>> = vec![Vec::new(); leaders.len()];
    for (row, nearest) in group.rows.iter().zip(nearest.chunks_exact(fanout)) {
        nearest.iter().for_each(|&leader| groups[leader as usize].push(*row));
    }
    join_small(groups, group)
}

/// Different rows of the group, chosen at random.
fn leaders(group: &Group, count: usize) -> Vec<u32> {
    let mut leaders: Vec<u32> = (0..count as u64)
        .map(|at| {
            let number = mix(mix(group.seed).wrapping_add(at)) % group.rows.len() as u64;
            #[expect(clippy::cast_possible_truncation, reason = "below the number of rows")]
            group.rows[number as usize]
        })
        .collect();
    leaders.sort_unstable();
    leaders.dedup();
    leaders
}

/// The numbers of the `fanout` nearest leaders of every row.
fn nearest_leaders(
    sketch: &Sketch,
    leaders: &[u8],
    weights: &[f32],
    rows: &[u32],
    fanout: usize,
) -> Vec<u32> {
    let mut codes = Vec::new();
    sketch.gather(rows.iter().copied(), &mut codes);
    let count = weights.len();
    let mut keys = vec![0.0; rows.len() * count];
    sketch.keys_many(&codes, leaders, &mut keys);
    let mut chosen = Vec::with_capacity(rows.len() * fanout);
    let (numbers, mut near): (Vec<u32>, _) = ((0..).take(count).collect(), Vec::new());
    for keys in keys.chunks_exact_mut(count) {
        weigh(keys, weights);
        nearest(u32::MAX, &numbers, keys, fanout, &mut near);
        chosen.extend(near.iter().map(|leader| leader.id()));
    }
    chosen
}

/// Groups to cut further or to keep as leaves. Small ones join their successor.
fn join_small(groups: Vec<Vec<u32>>, parent: &Group) -> Vec<Group> {
    let mut joined: Vec<Group> = Vec::new();
    let mut waiting: Vec<u32> = Vec::new();
    let mut next = |rows: Vec<u32>| {
        // Rows that no leader tells apart would be cut for ever.
        let is_stuck = rows.len() * 8 > parent.rows.len() * 7;
        let seed = mix(parent.seed.wrapping_add(joined.len() as u64 + 1));
        if is_stuck {
            let chunks = rows.chunks(LEAF_ROWS_MAX);
            joined.extend(chunks.map(|rows| Group { rows: rows.to_vec(), depth: 0, seed }));
        } else {
            joined.push(Group { rows, depth: parent.depth + 1, seed });
        }
    };
    for mut rows in groups {
        waiting.append(&mut rows);
        if waiting.len() >= LEAF_ROWS_MAX / 8 {
            waiting.sort_unstable();
            waiting.dedup();
            next(std::mem::take(&mut waiting));
        }
    }
    if !waiting.is_empty() {
        waiting.sort_unstable();
        waiting.dedup();
        next(waiting);
    }
    joined
}
