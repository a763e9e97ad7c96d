//! The search for one dense vector, as a stage of a tree.

use std::sync::Arc;

use vicinal_planner::Way;
use vicinal_segment::{Candidate, Passing, SegmentPlan};
use vicinal_tier::Fetcher;
use vicinal_types::Result;

use super::threads::Threads;
use super::{Kind, Plan, Request};
use crate::request::trees::StageSegment;
use crate::request::{QueryHits, SearchReport};

/// A planned search, and the distances that it has computed.
pub(crate) struct DenseStage(Plan, u64);

impl Request {
    /// About its time on a search thread if all rows pass. It waits for the store elsewhere.
    pub(crate) fn unfiltered_nanos(&self) -> u64 {
        let segments = self.view.segments.iter().filter(|of| of.has_vectors(self.column));
        let plans = segments.map(|of| {
            SegmentPlan::new(
                &self.candidates(of, &Passing::searched(of)).best(),
                Passing::default(),
            )
        });
        let has_far = self.view.has_far();
        plans.map(|plan| if has_far { plan.computing_nanos } else { plan.nanos }).sum()
    }
}

impl DenseStage {
    /// Plans a search among the rows that pass its filter, or for so many of these rows of each
    /// segment.
    pub(crate) fn new(
        mut request: Request,
        among: Option<(Vec<Passing>, usize)>,
        fetcher: Option<&Arc<Fetcher>>,
        threads: Threads,
    ) -> Result<Self> {
        let mut plan = match among {
            None => {
                request.keep_sample();
                request.plan(threads)?
            }
            Some((among, k)) => {
                (request.is_derived, request.question.k) = (true, k);
                let segments = &request.view.segments;
                let among =
                    segments.iter().zip(among).map(|(of, rows)| request.comparable(of, rows));
                let mut among = Vec::from_iter(among);
                request.view.pass_to_proxies(&mut among);
                let parts = segments.iter().zip(among).map(|(segment, rows)| {
                    SegmentPlan::new(&request.candidates(segment, &rows).best(), rows)
                });
                Plan { parts: parts.collect(), request, estimated_nanos: 0 }
            }
        };
        fetcher.into_iter().for_each(|fetcher| plan.begin_attempt(fetcher));
        Ok(Self(plan, 0))
    }

    /// The nearest rows in order, with their scores.
    pub(crate) fn nearest(&mut self, threads: Threads) -> Result<Vec<(Candidate, f32)>> {
        let Self(plan, distances) = self;
        let threads =
            if threads == Threads::Pool { Threads::for_work(plan.shared_nanos()) } else { threads };
        let (output, found);
        (output, (found, *distances)) = (plan.output()?, plan.nearest(&plan.queries, threads)?);
        Ok(found.into_iter().map(|row| (row, output.comparer.score(row.key))).collect())
    }

    /// The nearest groups, if the search has groups.
    pub(crate) fn groups(&mut self, threads: Threads) -> Result<Option<QueryHits>> {
        let Self(plan, distances) = self;
        let Kind::Groups(grouping) = &plan.kind else { return Ok(None) };
        let hits;
        (hits, *distances) = plan.run_grouped(0, grouping, &plan.output()?, threads)?;
        plan.room.check().map(|_| Some(hits))
    }

    /// Its figures, and the lines about what it has left out.
    pub(crate) fn report(&self) -> (SearchReport, Vec<String>) {
        (self.0.report(self.1), self.0.missing())
    }

    /// The ways through the segments in which rows pass.
    pub(crate) fn segments(&self) -> Vec<StageSegment> {
        let all = self.0.view.segments.iter().zip(&self.0.parts);
        let describe = |(segment, part): (_, &SegmentPlan)| {
            let candidates = self.0.candidates(segment, &part.passing);
            let ways = candidates
                .all()
                .iter()
                .filter_map(|of| Some((name(of.way), of.predicted?.cost.latency_nanos as f64)));
            let described = StageSegment::new(segment, part.passing.count, ways);
            StageSegment { rows: segment.searched_count(), ..described }
        };
        all.filter(|(_, part)| part.passing.count > 0).map(describe).collect()
    }
}

fn name(way: Way) -> &'static str {
    match way {
        Way::Skip => "SKIP",
        Way::Index => "INDEX",
        Way::PartialIndex => "PARTIAL_INDEX",
        Way::Codes | Way::FarCodes => "CODES",
        Way::Survivors | Way::FarRows => "SURVIVORS",
        Way::Scan => "SCAN",
    }
}
