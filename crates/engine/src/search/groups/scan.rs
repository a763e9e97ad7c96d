//! Comparing with all rows that can still count: the nearest groups, then their rows.
//!
//! The scan takes two passes, so it only ever holds a few groups or their rows, never all groups.

use super::found::Gathered;
use crate::search::Plan;
use crate::search::ranking::{GroupKey, keep_nearest};
use crate::search::threads::Threads;
use std::collections::HashMap;
use std::collections::hash_map::Entry;
use vicinal_segment::{Candidate, View, by_distance, source};
use vicinal_types::Result;

/// Extra entries kept beyond the wanted ones, so that trimming is rare.
const SPARE: usize = 64;

impl Plan {
    /// The nearest row of each of the nearest groups, and the distances computed.
    pub(super) fn scan_for_groups(
        &self,
        query: &[u8],
        gathered: &Gathered<'_>,
        threads: Threads,
    ) -> Result<(Vec<Candidate>, u64)> {
        let (grouping, wanted) = (gathered.grouping, gathered.grouping.wanted);
        let (found, distances) = threads.gather(self.parts.len(), |at| {
            let mut nearest = NearestGroups::new(&self.view, wanted);
            let distances = self.each_row(query, at, |candidate, source| {
                if candidate.key <= nearest.farthest
                    && let key = grouping.key(source)
                    && gathered.admits(&key)
                {
                    nearest.offer(candidate, key);
                }
            })?;
            Result::<_>::Ok((nearest.into_rows(), distances))
        })?;
        // Keep one row per group, not one per group and segment. Other rows of the group may lie
        // between those.
        let mut nearest = NearestGroups::new(&self.view, wanted);
        for candidate in found {
            let source = source(&self.view, candidate.segment, candidate.row);
            grouping.check_time(source, &self.cancel)?;
            nearest.offer(candidate, grouping.key(source));
        }
        Ok((nearest.into_rows(), distances))
    }

    /// The nearest rows of the groups that are not full, and the distances computed.
    pub(super) fn scan_for_rows(
        &self,
        query: &[u8],
        gathered: &Gathered<'_>,
        threads: Threads,
    ) -> Result<(Vec<Candidate>, u64)> {
        let size = gathered.grouping.size;
        threads.gather(self.parts.len(), |at| {
            let mut groups: HashMap<GroupKey<'_>, Vec<Candidate>> = HashMap::new();
            groups.extend(gathered.open().map(|key| (key, Vec::new())));
            let distances = self.each_row(query, at, |candidate, source| {
                if let Some(rows) = groups.get_mut(&gathered.grouping.key(source)) {
                    rows.push(candidate);
                    if rows.len() >= 2 * size + SPARE {
                        keep_nearest(rows, size, by_distance(&self.view));
                    }
                }
            })?;
            groups.values_mut().for_each(|rows| keep_nearest(rows, size, by_distance(&self.view)));
            Ok((groups.into_values().flatten().collect(), distances))
        })
    }
}

/// The nearest row of each group that could be among the nearest groups.
struct NearestGroups<'a> {
    view: &'a View,
    best: HashMap<GroupKey<'a>, Candidate>,
    wanted: usize,
    /// A row farther than this cannot put its group among the nearest.
    farthest: f32,
}

impl<'a> NearestGroups<'a> {
    fn new(view: &'a View, wanted: usize) -> Self {
        Self { view, best: HashMap::new(), wanted, farthest: f32::INFINITY }
    }

    fn into_rows(mut self) -> Vec<Candidate> {
        self.prune();
        self.best.into_values().collect()
    }

    fn offer(&mut self, candidate: Candidate, key: GroupKey<'a>) {
        match self.best.entry(key) {
            Entry::Occupied(mut there) => {
                if by_distance(self.view)(&candidate, there.get()).is_lt() {
                    there.insert(candidate);
                }
            }
            Entry::Vacant(place) => {
                place.insert(candidate);
            }
        }
        if self.best.len() >= 2 * self.wanted + SPARE {
            self.prune();
        }
    }

    fn prune(&mut self) {
        if self.best.len() <= self.wanted {
            return;
        }
        let mut all: Vec<_> = self.best.drain().collect();
        let order = by_distance(self.view);
        keep_nearest(&mut all, self.wanted, |(_, a), (_, b)| order(a, b));
        self.farthest = all.last().map_or(f32::NEG_INFINITY, |(_, last)| last.key);
        self.best.extend(all);
    }
}
