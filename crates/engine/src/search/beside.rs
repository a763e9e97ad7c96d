//! Searches of which devices do a part, beside the CPU.
//!
//! A device gets a segment where it is predicted to be done sooner. What it finds is
//! compared by the CPU, and is the answer of a scan or none; or it is what lies in the lists
//! that the CPU would have looked through, where that ends sooner still. Where there is no
//! answer, and whenever the device fails, the CPU searches the segment as if there were none.

use super::placed::{Found, Placed, Unit};
use super::portions::Portion;
use super::{Part, Prepared};
use crate::request::{Done, SearchAnswer};
use std::ops::Range;
use std::slice::from_ref;
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::{Permit, Units};
use vicinal_index::{Candidates, Index, KeyRange, settle};
use vicinal_planner::SearchPlan;
use vicinal_segment::{Candidate, SealedView, SegmentView, VectorPart};
use vicinal_shard::{Devices, Job, Offer, Probes};

/// What takes the CPU less is not worth the way to a device.
const GIVEN_NANOS_MIN: u64 = 100_000;

/// The part of a search that devices do.
pub(super) struct Beside {
    devices: Arc<Devices>,
    /// Segments in ascending order, and who does them.
    shares: Vec<(usize, Offer)>,
    /// What is left to the CPU.
    rest_nanos: u64,
}

impl Prepared {
    /// What the CPU is predicted to take for its part.
    pub(super) fn pool_nanos(&self, beside: Option<&Beside>) -> u64 {
        beside.map_or(self.estimated_nanos, |beside| beside.rest_nanos)
    }

    /// The part that devices should be done with sooner than the CPU, if there is any.
    pub(super) fn beside(&self, devices: Option<&Arc<Devices>>) -> Option<Beside> {
        let devices = devices?;
        let is_plain =
            self.grouping.is_none() && self.paging.is_none() && self.keys == KeyRange::ALL;
        if !is_plain || self.estimated_nanos < GIVEN_NANOS_MIN || !devices.takes(self.kind, self.k)
        {
            return None;
        }
        let (count, threads) = (self.query_count(), self.pools.search_threads());
        let (queries, rounds) = (count as f64, count.div_ceil(threads) as f64);
        let all = (devices.cpu_nanos() + self.estimated_nanos as f64) / threads as f64;
        let mut rest_nanos = self.estimated_nanos;
        // What this search has given to each device so far.
        let mut given = vec![0.0; devices.count()];
        let mut shares = Vec::new();
        for (at, (segment, part)) in self.view.segments.iter().zip(&self.parts).enumerate() {
            let nanos = part.nanos.saturating_mul(count as u64);
            let Some((sealed, _)) = self.rows_of(segment, part) else { continue };
            if nanos < GIVEN_NANOS_MIN {
                continue;
            }
            let (place, allowed) = ((&sealed.file, self.column), part.passing.rows.as_ref());
            let probes = self.probes(sealed, part).filter(|of| devices.takes(self.kind, of.lists));
            let nanos_of_all = part.nanos as f64 * queries;
            let offer = devices.offer(place, (allowed, probes), count, nanos_of_all);
            // A query's way through a segment is not shared by threads.
            let by_cpu = all.max(part.nanos as f64 * rounds);
            if let Some(offer) = offer.filter(|offer| offer.nanos + given[offer.lane] < by_cpu) {
                given[offer.lane] += offer.pace.nanos(queries);
                rest_nanos = rest_nanos.saturating_sub(nanos);
                shares.push((at, offer));
            }
        }
        let devices = Arc::clone(devices);
        (!shares.is_empty()).then_some(Beside { devices, shares, rest_nanos })
    }

    /// The rows of a segment that a device may have: of a file that is searched.
    fn rows_of<'a>(
        &self,
        segment: &'a SegmentView,
        part: &Part,
    ) -> Option<(&'a SealedView, &'a VectorPart)> {
        let SegmentView::Sealed(sealed) = segment else { return None };
        let is_searched = part.k_of(self.k) > 0 && self.retained(sealed).is_none();
        let rows = sealed.file.rows.vectors(self.column).filter(|_| is_searched)?;
        Some((sealed, rows))
    }

    /// The lists that the CPU would look through. Under a filter it looks at what is in them
    /// before it ends, which a device does not.
    fn probes(&self, sealed: &SealedView, part: &Part) -> Option<Probes> {
        let SearchPlan::Index { effort: lists } = part.plan else { return None };
        let index = sealed.shared_index(self.column).filter(|_| self.filter.is_none())?;
        let is_listed = !index.is_interim && matches!(&*index.index(), Index::Ivf(_));
        is_listed.then(|| Probes { index: Arc::clone(index), lists })
    }

    /// Gives devices their part and does the rest here, or on the pool if `on_pool`; the
    /// last one to be done answers.
    pub(super) fn run_beside(
        self,
        beside: Beside,
        (permit, on_pool): (Permit, bool),
        done: Done<SearchAnswer>,
    ) {
        let given: Vec<_> = beside.shares.iter().map(|(segment, _)| *segment).collect();
        let (placed, homes) = Placed::new(self, &given, done);
        placed.keep(permit);
        let placed = Arc::new(placed);
        for (segment, offer) in beside.shares {
            placed.give(&beside.devices, segment, offer);
        }
        if on_pool {
            let pools = Arc::clone(&placed.prepared.pools);
            let units = Units::new(pools.node_count(), homes);
            pools.share_units(units, move |unit| placed.run_unit(unit));
        } else {
            (0..homes.len()).for_each(|unit| placed.run_unit(unit));
        }
    }
}

impl Placed {
    /// Has a device search a segment.
    fn give(self: &Arc<Self>, devices: &Devices, at: usize, offer: Offer) {
        let (prepared, part) = (&self.prepared, &self.prepared.parts[at]);
        let Some((_, rows)) = prepared.rows_of(&prepared.view.segments[at], part) else {
            return self.instead(at, from_ref(&(0..prepared.query_count())));
        };
        let (placed, is_listed) = (Arc::clone(self), offer.probes.is_some());
        let answer = move |found: Option<Vec<Candidates>>| {
            let pools = Arc::clone(&placed.prepared.pools);
            pools.spawn_search(move || placed.settle((at, is_listed), found));
        };
        let job = Job {
            rows: rows.vectors.clone(),
            allowed: part.passing.rows.clone(),
            probes: offer.probes,
            queries: prepared.queries.clone(),
            k: part.k_of(prepared.k),
            pace: offer.pace,
            cancel: prepared.cancel.clone(),
            answer: Box::new(answer),
        };
        devices.push(offer.lane, job);
    }

    /// Makes an answer of what a device found in a segment, or in lists of it, on a thread of
    /// the pool.
    fn settle(self: &Arc<Self>, (at, is_listed): (usize, bool), found: Option<Vec<Candidates>>) {
        if self.is_done() {
            return;
        }
        let prepared = &self.prepared;
        let (count, part) = (prepared.query_count(), &prepared.parts[at]);
        let rows = prepared.rows_of(&prepared.view.segments[at], part);
        let (Some(found), Some((_, rows))) = (found, rows) else {
            return self.instead(at, from_ref(&(0..count)));
        };
        let k = part.k_of(prepared.k);
        let mut settled: Found = (vec![Vec::new(); count], 0);
        let mut unproven: Vec<Range<usize>> = Vec::new();
        let order = |a, b| prepared.id_order(at, a, b);
        let compare = || {
            let queries = prepared.queries.chunks_exact(prepared.kind.row_bytes());
            for (query, (vector, found)) in queries.zip(&found).enumerate() {
                if let Some(nearest) = settle(&rows.vectors, vector, k, found, &order) {
                    let candidate = |found: vicinal_index::Neighbor| Candidate {
                        key: found.key,
                        segment: at,
                        row: found.row,
                    };
                    settled.0[query] = nearest.into_iter().map(candidate).collect();
                    settled.1 +=
                        if is_listed { found.rows.len() as u64 } else { part.passing.count };
                } else if let Some(last) = unproven.last_mut().filter(|last| last.end == query) {
                    last.end += 1;
                } else {
                    unproven.push(query..query + 1);
                }
            }
        };
        prepared.quotas.charged(&prepared.live.info, 1, compare);
        let unproven_count: u64 = unproven.iter().map(|queries| queries.len() as u64).sum();
        metrics::counter!("vicinal_gpu_unproven_queries_total").increment(unproven_count);
        if !unproven.is_empty() {
            self.expect(1);
            self.instead(at, &unproven);
        }
        self.add(&(0..count), Ok(settled));
    }

    /// Has the pool do for some queries what a device should have done; not refused, since
    /// the search was let in.
    fn instead(self: &Arc<Self>, at: usize, queries: &[Range<usize>]) {
        let pools = Arc::clone(&self.prepared.pools);
        let cut = |queries: &Range<usize>| {
            let Range { start, end } = *queries;
            let cuts = (start..end).step_by(self.chunk);
            cuts.map(move |from| from..(from + self.chunk).min(end)).collect::<Vec<_>>()
        };
        let units = queries.iter().flat_map(cut);
        let units: Vec<_> =
            units.map(|queries| Unit { portions: vec![Portion::whole(at)], queries }).collect();
        // They take the place of the device's.
        self.expect(units.len() - 1);
        let nanos = self.prepared.parts[at].nanos;
        let count = units.iter().map(|unit| unit.queries.len() as u64).sum::<u64>();
        self.raise(Duration::from_nanos(nanos.saturating_mul(count)));
        let home = self.prepared.home_of(&self.prepared.view.segments[at]);
        let shared = Units::new(pools.node_count(), units.iter().map(|_| home));
        let placed = Arc::clone(self);
        pools.spawn_search(move || {
            let pools = Arc::clone(&placed.prepared.pools);
            pools.share_units(shared, move |unit| placed.run(&units[unit]));
        });
    }
}
