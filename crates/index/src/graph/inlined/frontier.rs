//! All open candidates of a walk.
//!
//! A walk meets about twenty vertices for each one that it expands. Sorting them all would be wasted, and one
//! that was dropped would be missed when the beam widens. So the candidates of each step stay together as an unsorted *run*,
//! and only the nearest of each run is known. Nothing here branches on a key.

use super::lanes::{first_lanes, lanes};
use crate::neighbors::Ranked;
use vicinal_distance::Kernels;

/// All candidates that were not taken yet.
#[derive(Debug, Default)]
pub(super) struct Frontier {
    /// The candidates of all runs, the taken ones too.
    entries: Vec<Ranked>,
    runs: Vec<Run>,
    /// For each run, the key of its next candidate with the number of the run.
    heads: Vec<Ranked>,
    /// The least of the heads, unless all runs are used up.
    least: Option<Ranked>,
}

/// The candidates that came together. They are taken in ascending order.
#[derive(Clone, Copy, Debug)]
struct Run {
    start: usize,
    end: usize,
    next: Ranked,
}

impl Frontier {
    pub(super) fn clear(&mut self) {
        self.entries.clear();
        self.runs.clear();
        self.heads.clear();
        self.least = None;
    }

    /// Adds some lanes of 1 to 32 vertices with their keys.
    #[inline]
    pub(super) fn add(&mut self, vertices: &[u32], keys: &[f32], wanted: u32) {
        let start = self.entries.len();
        if wanted == first_lanes(keys.len()) {
            self.entries.extend(keys.iter().zip(vertices).map(|(key, of)| Ranked::new(*key, *of)));
        } else {
            self.entries.extend(lanes(wanted).map(|at| Ranked::new(keys[at], vertices[at])));
        }
        let Some(&next) = self.entries[start..].iter().min() else { return };
        let head = next.with_id(u32::try_from(self.runs.len()).expect("a run has a vertex"));
        self.runs.push(Run { start, end: self.entries.len(), next });
        self.heads.push(head);
        self.least = Some(head.min(self.least.unwrap_or(Ranked::FARTHEST)));
    }

    /// The nearest candidate.
    #[inline]
    pub(super) fn next(&self) -> Option<Ranked> {
        Some(self.runs[self.least?.id() as usize].next)
    }

    /// Removes the nearest candidate.
    #[inline]
    pub(super) fn advance(&mut self, kernels: &Kernels) {
        let Some(least) = self.least else { return };
        let run = &mut self.runs[least.id() as usize];
        let entries = Ranked::numbers(&mut self.entries[run.start..run.end]);
        run.next = Ranked::from_number(kernels.least_from(entries, run.next.number() + 1));
        self.heads[least.id() as usize] = run.next.with_id(least.id());
        let least = Ranked::from_number(kernels.least_from(Ranked::numbers(&mut self.heads), 0));
        self.least = Some(least).filter(|least| *least < Ranked::FARTHEST.with_id(0));
    }

    /// The nearest few candidates, nearest first. Places that stay free are [`Ranked::FARTHEST`].
    pub(super) fn nearest<const COUNT: usize>(&self, kernels: &Kernels) -> [Ranked; COUNT] {
        let keep = |nearest: &mut [Ranked; COUNT], one: Ranked| {
            if one < nearest[COUNT - 1] {
                kernels.insert_sorted(Ranked::numbers(nearest), one.number());
            }
        };
        let mut heads = [Ranked::FARTHEST; COUNT];
        self.heads.iter().for_each(|head| keep(&mut heads, *head));
        let mut nearest = [Ranked::FARTHEST; COUNT];
        for run in heads.iter().filter_map(|head| self.runs.get(head.id() as usize)) {
            let left = self.entries[run.start..run.end].iter().filter(|entry| **entry >= run.next);
            left.for_each(|entry| keep(&mut nearest, *entry));
        }
        nearest
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::collection::vec;
    use proptest::prelude::*;
    use std::collections::BTreeSet;

    fn key() -> impl Strategy<Value = f32> {
        prop_oneof![8 => -9.0_f32..9.0, 3 => Just(1.0), 1 => Just(f32::INFINITY)]
    }

    proptest! {
        #[test]
        fn candidates_come_in_the_order_of_their_keys(
            steps in vec((vec(key(), 1..=32), prop_oneof![Just(u32::MAX), any::<u32>()], 0..40), 1..30),
        ) {
            for kernels in vicinal_distance::available() {
                let mut frontier = Frontier::default();
                let mut left = BTreeSet::new();
                for (first, (keys, wanted, taken)) in (0..).step_by(32).zip(&steps) {
                    let vertices = Vec::from_iter((first..).take(keys.len()));
                    let wanted = wanted & first_lanes(keys.len());
                    frontier.add(&vertices, keys, wanted);
                    left.extend(lanes(wanted).map(|at| Ranked::new(keys[at], vertices[at])));
                    for _ in 0..*taken {
                        let nearest = frontier.nearest::<8>(kernels);
                        let nearest = nearest.iter().take_while(|of| **of < Ranked::FARTHEST);
                        prop_assert!(nearest.eq(left.iter().take(8)));
                        prop_assert_eq!(frontier.next(), left.pop_first());
                        frontier.advance(kernels);
                    }
                }
            }
        }
    }
}
