//! For an explained search, runs every way through each segment in turn.

use super::Explaining;
use crate::request::explanation::{ExplainedSegment, WayRun};
use crate::search::Plan;
use std::mem::replace;
use std::time::Duration;
use vicinal_planner::{Prediction, SearchPlan};
use vicinal_segment::{FarSearch, Passing, SegmentPlan, SegmentView};
use vicinal_types::Result;

/// No new round starts after this time. The first round always runs, however slow its ways are.
const ROUNDS_FOR: Duration = Duration::from_secs(1);

/// Warm-up searches for other rows before each timed search. On a server, earlier searches leave
/// commonly read data in the caches. Slow ways skip the warm-up, because they read more than the
/// caches hold.
const WARM_UPS: usize = 8;
const WARMED_NANOS_MAX: u64 = 1_000_000;

/// The time of each round of one way, and the keys that it found.
struct Runs {
    way: usize,
    nanos: Vec<u64>,
    keys: Vec<f32>,
}

impl Plan {
    /// Runs every way through every segment `rounds` times. The ways take turns, so a temporary
    /// disturbance affects them all. Each segment is searched as if it were the only one.
    pub(super) fn compare(
        &mut self,
        explaining: &Explaining,
        rounds: usize,
        segments: &mut [ExplainedSegment],
    ) -> Result<()> {
        let nanos_max = ROUNDS_FOR.as_nanos() / segments.len().max(1) as u128;
        for (at, segment) in segments.iter_mut().enumerate() {
            let ways = segment.ways.iter().enumerate();
            let ways = ways.filter(|(_, way)| way.predicted.is_some());
            let run = |(way, _)| Runs { way, nanos: Vec::new(), keys: Vec::new() };
            let mut runs: Vec<_> = ways.map(run).collect();
            let start = explaining.clock.now();
            for round in 0..rounds {
                if round > 0 && u128::from(explaining.since(start)) > nanos_max {
                    break;
                }
                for run in &mut runs {
                    self.run_way(explaining, at, segment, run)?;
                }
            }
            segment.runs = told(segment, runs);
        }
        Ok(())
    }

    /// Runs one way through a segment once.
    fn run_way(
        &mut self,
        explaining: &Explaining,
        at: usize,
        segment: &ExplainedSegment,
        run: &mut Runs,
    ) -> Result<()> {
        let Some(predicted) = &segment.ways[run.way].predicted else { return Ok(()) };
        let part = SegmentPlan::new(predicted, self.parts[at].passing.clone());
        if let Some(far) = self.far_search().filter(|_| self.is_far(at)) {
            let mut parts =
                vec![SegmentPlan::new(&Prediction::SKIPPED, Passing::default()); self.parts.len()];
            parts[at] = part;
            let (found, nanos) = explaining
                .timed(|| FarSearch { parts: &parts, ..far }.nearest(&self.queries, self.k));
            run.nanos.push(nanos);
            run.keys = found?.0.iter().flatten().map(|found| found.key).collect();
            return Ok(());
        }
        let planned = replace(&mut self.parts[at], part);
        let outcome = self.resources.scratches.with(|worker| {
            for other in self.others(at, run.nanos.len(), predicted.cost.nanos) {
                self.search_segment(other, at, self.k, worker)?;
                worker.candidates.clear();
            }
            let (outcome, nanos) =
                explaining.timed(|| self.search_segment(&self.queries, at, self.k, worker));
            run.nanos.push(nanos);
            run.keys.clear();
            run.keys.extend(worker.candidates.iter().map(|found| found.key));
            outcome
        });
        self.parts[at] = planned;
        Ok(outcome.map(drop)?)
    }

    /// Rows of a sealed segment to use as warm-up queries, different in each round. Empty for a
    /// slow way.
    fn others(&self, at: usize, round: usize, nanos: u64) -> impl Iterator<Item = &[u8]> {
        let vectors = match &self.view.segments[at] {
            SegmentView::Sealed(sealed) if nanos <= WARMED_NANOS_MAX => {
                let part = sealed.file.rows.vectors(self.column);
                part.map(|part| &part.vectors).filter(|vectors| !vectors.is_empty())
            }
            SegmentView::Sealed(_) | SegmentView::Memory(_) => None,
        };
        let numbers = round * WARM_UPS..(round + 1) * WARM_UPS;
        vectors.into_iter().flat_map(move |vectors| {
            numbers.clone().map(|number| {
                // Far from each other, whatever order rows came in.
                let row = (number as u64 + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15);
                let row = u32::try_from(row % u64::from(vectors.len())).unwrap_or(0);
                vectors.row(row)
            })
        })
    }
}

/// Summarises the runs of each way: the median time, and the recall compared with an exact way.
fn told(segment: &ExplainedSegment, runs: Vec<Runs>) -> Vec<Option<WayRun>> {
    let is_exact = |run: &&Runs| {
        let plan = segment.ways[run.way].predicted.map(|way| way.plan);
        matches!(plan, Some(SearchPlan::Scan | SearchPlan::Skip))
    };
    let exact = runs.iter().find(is_exact).map(|run| run.keys.clone()).unwrap_or_default();
    let farthest = exact.iter().copied().fold(f32::NEG_INFINITY, f32::max);
    let mut all = vec![None; segment.ways.len()];
    for Runs { way, mut nanos, keys } in runs {
        nanos.sort_unstable();
        let Some(&median) = nanos.get(nanos.len() / 2) else { continue };
        let right = keys.iter().filter(|key| **key <= farthest).count().min(exact.len());
        let recall = if exact.is_empty() { 1.0 } else { right as f32 / exact.len() as f32 };
        all[way] = Some(WayRun { nanos: median, rounds: nanos.len(), recall });
    }
    all
}
