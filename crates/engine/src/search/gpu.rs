//! Searches that devices and the CPU share.
//!
//! A device gets a segment if it is predicted to finish sooner. The CPU rechecks the device's
//! candidates, which gives either the same answer as a scan or no answer. If it is faster, the
//! device searches only the lists that the CPU would have probed. If there is no answer or the
//! device fails, the CPU searches the segment as usual.

use super::Plan;
use super::shared_run::SharedRun;
use super::threads::Threads;
use crate::request::{Done, SearchAnswer};
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::Permit;
use vicinal_index::{Candidates, Index, Neighbor, settle};
use vicinal_planner::{Recall, SearchPlan};
use vicinal_segment::{Candidate, Portion, SealedView, SegmentPlan, SegmentView, VectorPart};
use vicinal_shard::{Bid, Devices, Job, Probes};

/// Work that takes the CPU less than this is not worth sending to a device.
const GIVEN_NANOS_MIN: u64 = 100_000;

/// The part of a search that devices do.
pub(super) struct GpuShare {
    devices: Arc<Devices>,
    /// Segments in ascending order, each with the device that searches it.
    shares: Vec<(usize, Bid)>,
    /// Predicted time of the work left to the CPU.
    rest_nanos: u64,
}

impl Plan {
    /// Predicted time of the CPU's part.
    pub(super) fn pool_nanos(&self, share: Option<&GpuShare>) -> u64 {
        share.map_or(self.estimated_nanos, |share| share.rest_nanos)
    }

    /// The part of the search that devices are predicted to finish sooner than the CPU, if any.
    pub(super) fn gpu_share(&self, devices: Option<&Arc<Devices>>) -> Option<GpuShare> {
        let devices = devices?;
        if !self.is_top_k()
            || self.estimated_nanos < GIVEN_NANOS_MIN
            || !devices.takes(self.vector, self.k)
        {
            return None;
        }
        let (count, threads) = (self.query_count(), self.resources.pools.search_threads());
        let (queries, rounds) = (count as f64, count.div_ceil(threads) as f64);
        let all = (devices.cpu_nanos() + self.estimated_nanos as f64) / threads as f64;
        let mut rest_nanos = self.estimated_nanos;
        // The predicted time that this search has given to each device so far.
        let mut given = vec![0.0; devices.count()];
        let mut shares = Vec::new();
        for (at, (segment, part)) in self.view.segments.iter().zip(&self.parts).enumerate() {
            let nanos = part.nanos.saturating_mul(count as u64);
            let Some((sealed, _)) = self.rows_of(segment, part) else { continue };
            if nanos < GIVEN_NANOS_MIN {
                continue;
            }
            let allowed = part.passing.rows.as_ref();
            let probes = self
                .probes(sealed, part)
                .filter(|of| devices.takes(self.vector, of.lists.max(self.device_k(part, true))));
            let nanos_of_all = part.nanos as f64 * queries;
            let bid = devices.bid(&sealed.file, self.column, allowed, probes, count, nanos_of_all);
            // One query's search of a segment is not split among threads.
            let by_cpu = all.max(part.nanos as f64 * rounds);
            if let Some(bid) = bid.filter(|bid| bid.nanos + given[bid.device] < by_cpu) {
                given[bid.device] += bid.pace.nanos(queries);
                rest_nanos = rest_nanos.saturating_sub(nanos);
                shares.push((at, bid));
            }
        }
        let devices = Arc::clone(devices);
        (!shares.is_empty()).then_some(GpuShare { devices, shares, rest_nanos })
    }

    /// The rows of a segment that a device could hold. Only a segment whose file is searched has
    /// any.
    fn rows_of<'a>(
        &self,
        segment: &'a SegmentView,
        part: &SegmentPlan,
    ) -> Option<(&'a SealedView, &'a VectorPart)> {
        let SegmentView::Sealed(sealed) = segment else { return None };
        let is_searched =
            part.k_of(self.k) > 0 && !sealed.file.is_window() && self.retained(sealed).is_none();
        let rows = sealed.file.rows.vectors(self.column).filter(|_| is_searched)?;
        Some((sealed, rows))
    }

    /// The lists that the CPU would probe. `None` with a filter: the CPU then decides when to stop
    /// from the lists' contents, which a device does not do.
    fn probes(&self, sealed: &SealedView, part: &SegmentPlan) -> Option<Probes> {
        let SearchPlan::Index { effort: lists } = part.plan else { return None };
        let index = sealed.shared_index(self.column).filter(|_| self.filter.is_none())?;
        let is_listed = !index.is_interim && matches!(&*index.index(), Index::Ivf(_));
        is_listed.then(|| Probes { index: Arc::clone(index), lists })
    }

    /// The rows that a device looks for. In lists, it looks for as many as their audits do.
    fn device_k(&self, part: &SegmentPlan, is_listed: bool) -> usize {
        part.k_of(
            part.climb.filter(|_| is_listed).map_or(self.k, |climb| climb.ladder.group.wanted()),
        )
    }

    /// Whether the rows that a device has found for a query have the recall that was asked for.
    fn takes_from_device(
        &self,
        sealed: &SealedView,
        part: &SegmentPlan,
        query: &[u8],
        found: &[Neighbor],
        is_listed: bool,
    ) -> bool {
        if !is_listed {
            self.note_scan(part, Recall::EXACT);
            return true;
        }
        let scratches = &self.resources.scratches;
        scratches
            .with(|worker| self.ends_with(sealed, part, query, found, &mut worker.buffers.scratch))
    }

    /// Gives the devices their segments, and searches the others on `threads`.
    pub(super) fn run_with_gpus(
        self,
        share: GpuShare,
        threads: Threads,
        permit: Permit,
        done: Done<SearchAnswer>,
    ) {
        let given: Vec<_> = share.shares.iter().map(|(segment, _)| *segment).collect();
        let (run, units) = SharedRun::new(self, &given, Some(permit), done);
        for (segment, bid) in share.shares {
            run.give(&share.devices, segment, bid);
        }
        match threads {
            Threads::One => units.iter().for_each(|unit| run.run(unit)),
            Threads::Pool => run.share(units),
        }
    }
}

/// The result of a device for one segment.
#[derive(Default)]
struct DeviceResult {
    /// The candidates of each query. Empty if the device failed.
    found: Vec<Candidates>,
    /// Whether it looked through lists instead of all rows.
    is_listed: bool,
}

impl SharedRun {
    /// Sends the search of a segment to a device.
    fn give(self: &Arc<Self>, devices: &Devices, at: usize, bid: Bid) {
        let (plan, part) = (&self.plan, &self.plan.parts[at]);
        let Some((_, rows)) = plan.rows_of(&plan.view.segments[at], part) else {
            return self.settle(at, &DeviceResult::default());
        };
        let (run, is_listed) = (Arc::clone(self), bid.probes.is_some());
        let answer = move |found: Option<Vec<Candidates>>| {
            let pools = Arc::clone(&run.plan.resources.pools);
            let result = DeviceResult { found: found.unwrap_or_default(), is_listed };
            pools.spawn_search(move || run.settle(at, &result));
        };
        let job = Job {
            rows: rows.vectors.clone(),
            allowed: part.passing.rows.clone(),
            probes: bid.probes,
            queries: plan.queries.clone(),
            k: plan.device_k(part, is_listed),
            pace: bid.pace,
            cancel: plan.cancel.clone(),
            answer: Box::new(answer),
        };
        devices.push(bid.device, job);
    }

    /// Compares a device's candidates exactly. The CPU searches again for the queries whose nearest
    /// rows are not proven to be among them.
    fn settle(self: &Arc<Self>, at: usize, result: &DeviceResult) {
        self.contribute(|output| {
            let plan = &self.plan;
            let (segment, part) = (&plan.view.segments[at], &plan.parts[at]);
            let (rows, order) = (plan.rows_of(segment, part), |a, b| segment.id_order(a, b));
            let (mut unproven, mut distances) = (Vec::new(), 0);
            for (query, vector) in plan.queries.chunks_exact(plan.vector.row_bytes()).enumerate() {
                if let (Some(found), Some((sealed, rows))) = (result.found.get(query), rows)
                    && let Some(nearest) = settle(
                        &rows.vectors,
                        vector,
                        plan.device_k(part, result.is_listed),
                        found,
                        &order,
                    )
                    && plan.takes_from_device(sealed, part, vector, &nearest, result.is_listed)
                {
                    let candidate = |Neighbor { key, row }| {
                        plan.view.present(Candidate { key, segment: at, row })
                    };
                    self.deliver(
                        query,
                        &Vec::from_iter(nearest.into_iter().map(candidate)),
                        output,
                    );
                    distances +=
                        if result.is_listed { found.rows.len() as u64 } else { part.passing.count };
                } else {
                    unproven.push(query);
                }
            }
            if !result.found.is_empty() {
                metrics::counter!("vicinal_gpu_unproven_queries_total")
                    .increment(unproven.len() as u64);
            }
            if !unproven.is_empty() {
                self.search_on_cpu(at, &unproven);
                unproven.iter().for_each(|query| self.deliver(*query, &[], output));
            }
            Ok(distances)
        });
    }

    /// Has the pool search a segment for some queries, given in ascending order. This skips the
    /// queue, because the search was already admitted.
    fn search_on_cpu(self: &Arc<Self>, at: usize, queries: &[usize]) {
        let ranges = queries.chunk_by(|a, b| a + 1 == *b).map(|of| of[0]..of[0] + of.len());
        let units = ranges.flat_map(|range| self.add_units(&[Portion::whole(at)], range)).collect();
        let nanos = self.plan.parts[at].nanos.saturating_mul(queries.len() as u64);
        self.raise(Duration::from_nanos(nanos));
        let run = Arc::clone(self);
        self.plan.resources.pools.spawn_search(move || run.share(units));
    }
}
