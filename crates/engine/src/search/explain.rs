//! Explains searches: the predicted cost of every way through every segment and, if the search is
//! run, its measured cost.

mod comparison;

use super::threads::Threads;
use super::{Kind, Plan, Request};
use crate::request::explanation::{
    Analysis, Explain, ExplainedSegment, Explanation, Placement, SegmentAnalysis,
};
use crate::request::{Done, SegmentState};
use crate::resources::queues::Queues;
use std::collections::BTreeSet;
use std::ops::Range;
use std::slice::from_mut;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_index::Work;
use vicinal_planner::{Cost, Recall};
use vicinal_segment::{Candidate, Passing, Portion, SegmentPlan, SegmentView, Worker};
use vicinal_storage::pages_read_by_thread;
use vicinal_tier::Fetcher;
use vicinal_types::{Clock, Error, Result, Stopped};

/// Why a segment is skipped although some of its rows pass.
const BY_PROXIES: &str = "its rows were updated and kept their vectors, so they are found in the index of their earlier versions";

/// The settings for explaining a search.
pub(super) struct Explaining {
    pub(super) clock: Arc<dyn Clock>,
    /// Time to hand work to a thread of the pool.
    hand_off_nanos: u64,

    explain: Explain,
}

/// One thread's work in a search, and when it ran.
struct Measured {
    segment: usize,
    time: Range<Instant>,
    work: Work,
    /// Pages read from the disk.
    pages: u64,
    found: u64,
    thread: String,
    /// How a search for a recall has ended.
    ending: Option<&'static str>,
    ending_recall: Option<Recall>,
}

impl Explaining {
    /// Runs `work` and returns its result and duration.
    pub(super) fn timed<T>(&self, work: impl FnOnce() -> T) -> (T, u64) {
        let start = self.clock.now();
        let done = work();
        (done, self.since(start))
    }

    pub(super) fn since(&self, start: Instant) -> u64 {
        nanos(self.clock.now().saturating_duration_since(start))
    }
}

fn nanos(time: Duration) -> u64 {
    u64::try_from(time.as_nanos()).unwrap_or(u64::MAX)
}

impl Request {
    /// Explains the search on the pool.
    pub(crate) fn submit_explained(
        mut self,
        explain: Explain,
        queues: &Queues,
        done: Done<Explanation>,
    ) {
        if let queries @ 2.. = self.query_count() {
            return done(Err(Error::invalid(format!(
                "{queries} queries cannot be explained; ask for one"
            ))));
        }
        let (resources, collection) = (Arc::clone(&self.resources), Arc::clone(&self.live.info));
        if let (Explain::Batch(queries), Kind::Nearest) = (explain, &self.kind) {
            self.question.cost.queries = queries.clamp(1, resources.together_max) as f64;
        }
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "some microseconds"
        )]
        let hand_off_nanos = resources.profiler.profile().hand_off_nanos as u64;
        let explaining =
            Explaining { clock: Arc::clone(&resources.clock), hand_off_nanos, explain };
        queues.submit(self.unplanned_ticket(self.evaluation_nanos()), done, move |permit, done| {
            let start = explaining.clock.now();
            let planned = resources.quotas.charged(&collection, 1, || self.explain(&explaining));
            let (mut plan, explanation, analysis) = match planned {
                Ok(planned) => planned,
                Err(error) => return done(Err(error)),
            };
            let is_run = matches!(explain, Explain::Analyze | Explain::Compare(_));
            let far = (is_run && plan.view.has_far())
                .then(|| resources.far_ticket(&plan.live, &plan.cancel, false));
            let (quotas, mut permit) = (Arc::clone(&resources.quotas), Some(permit));
            let mut run = move |fetcher: Option<&Arc<Fetcher>>| {
                let (mut explanation, _permit) = (explanation.clone(), permit.take());
                fetcher.into_iter().for_each(|fetcher| plan.begin_attempt(fetcher));
                let run = || plan.run_explained(&explaining, start, analysis, &mut explanation);
                is_run.then(|| quotas.charged(&collection, 1, run)).transpose().map(|_| explanation)
            };
            match far {
                Some(ticket) => resources.far.run(ticket, done, move |fetcher| run(Some(fetcher))),
                None => done(run(None)),
            }
        });
    }

    /// Plans the search. Also returns the time of that.
    fn explain(self, explaining: &Explaining) -> Result<(Plan, Explanation, Analysis)> {
        let mut analysis = Analysis::default();
        let evaluation_nanos = self.evaluation_nanos();
        let (mut segments, mut parts) = (Vec::new(), Vec::new());
        let mut compared = Vec::new();
        for segment in &self.view.segments {
            self.cancel.check()?;
            let filter_remembered = self.remembers(segment);
            let (passing, nanos) = explaining.timed(|| self.passing(segment));
            let passing = passing?;
            analysis.filter_nanos += nanos;
            segments
                .push(ExplainedSegment { filter_remembered, ..self.unplanned(segment, &passing) });
            compared.push(passing);
        }
        analysis.filter_nanos += explaining.timed(|| self.compared(&self.view, &mut compared)).1;
        for ((segment, passing), told) in self.view.segments.iter().zip(compared).zip(&mut segments)
        {
            let (ways, nanos) = explaining.timed(|| self.candidates(segment, &passing));
            analysis.plan_nanos += nanos;
            told.ways = ways.all().to_vec();
            told.chosen = ways.best_at();
            if passing.count == 0 && told.passing > 0 {
                told.ways[told.chosen].reason = BY_PROXIES;
            }
            parts.push((ways.best(), passing));
        }
        let mut predicted = Cost::NOTHING;
        parts.iter().for_each(|(way, _)| predicted += way.cost);
        let slowest = parts.iter().map(|(way, _)| way.cost.latency_nanos).max().unwrap_or(0);
        let columns_nanos = self.columns_nanos();
        let estimated_nanos = predicted.latency_nanos.saturating_add(columns_nanos);
        let parts = parts.into_iter().map(|(way, passing)| SegmentPlan::new(&way, passing));
        let plan = Plan { estimated_nanos, parts: parts.collect(), request: self };
        let placement = plan.placement(evaluation_nanos);
        let searched = latency(placement, predicted, slowest, explaining.hand_off_nanos);
        let latency_nanos = searched.saturating_add(evaluation_nanos).saturating_add(columns_nanos);

        let far = plan.far_forecast(&plan.output()?);
        let trips = far.map_or(0, |far| far.trips * nanos(plan.resources.far.tiers().trip()));
        let explanation = Explanation {
            far,
            vector_column: plan.column_name(),
            k: plan.k,
            effort: plan.search.effort,
            segments,
            predicted,
            latency_nanos: latency_nanos.saturating_add(trips),
            filter_nanos: evaluation_nanos,
            placement,
            recall: plan.recall(),
            analysis: None,
        };
        Ok((plan, explanation, analysis))
    }

    /// A segment with the live rows that pass, and no ways yet.
    fn unplanned(&self, segment: &SegmentView, passing: &Passing) -> ExplainedSegment {
        let (state, index) = self.named(segment);
        ExplainedSegment {
            shard: segment.shard(),
            segment: segment.id(),
            state,
            rows: segment.live_count(),
            passing: passing.count,
            filter_remembered: false,
            indexed_paths: self
                .filter
                .as_ref()
                .map_or_else(Vec::new, |of| of.indexed_paths(segment)),
            index,
            ways: Vec::new(),
            chosen: 0,
            runs: Vec::new(),
            analysis: None,
        }
    }

    fn column_name(&self) -> String {
        let mut vectors = self.live.info.spec.schema.vectors();
        let found = vectors.find(|(column, _)| column.search_id() == self.column);
        found.map(|(column, _)| column.name.clone()).unwrap_or_default()
    }

    /// Whether the filter's result for a segment is already cached.
    fn remembers(&self, segment: &SegmentView) -> bool {
        match (&self.filter, segment) {
            (Some(filter), SegmentView::Sealed(sealed)) => filter.remembers(sealed),
            (Some(_) | None, SegmentView::Memory(_)) | (None, SegmentView::Sealed(_)) => false,
        }
    }

    /// The state and index name of a segment.
    fn named(&self, segment: &SegmentView) -> (SegmentState, String) {
        match segment {
            SegmentView::Memory(memory) => {
                let index = match memory.graph(self.column) {
                    Some(graph) if graph.is_extension() => {
                        "HNSW in memory, linked to the graph of a sealed segment"
                    }
                    Some(_) => "HNSW in memory",
                    None => "FLAT",
                };
                let state =
                    if memory.is_frozen { SegmentState::Frozen } else { SegmentState::Growing };
                (state, index.to_owned())
            }
            SegmentView::Sealed(sealed) if self.retained(sealed).is_some() => {
                (SegmentState::Sealed, "HNSW in memory, until its own is built".to_owned())
            }
            SegmentView::Sealed(sealed) => (SegmentState::Sealed, sealed.index_name(self.column)),
        }
    }
}

/// Time from start to answer. A spread search takes at least as long as its largest part.
fn latency(placement: Placement, all: Cost, slowest: u64, hand_off_nanos: u64) -> u64 {
    match placement {
        Placement::Inline => all.latency_nanos,
        Placement::Pool => all.latency_nanos.saturating_add(hand_off_nanos),
        Placement::Spread(threads) => {
            let shared = all.latency_nanos / threads.max(1) as u64;
            shared.max(slowest).saturating_add(hand_off_nanos)
        }
    }
}

impl Plan {
    /// Does the runs that were requested, and records the time since `start`.
    fn run_explained(
        &mut self,
        explaining: &Explaining,
        start: Instant,
        mut analysis: Analysis,
        explanation: &mut Explanation,
    ) -> Result<()> {
        self.analyze(explaining, explanation, &mut analysis)?;
        analysis.total_nanos = explaining.since(start);
        explanation.recall = self.recall();
        analysis.far = self.fetcher.as_ref().map(|fetcher| fetcher.work());
        explanation.analysis = Some(analysis);
        if let Explain::Compare(rounds) = explaining.explain
            && let Kind::Nearest = self.kind
        {
            self.compare(explaining, rounds.max(1), &mut explanation.segments)?;
        }
        Ok(())
    }

    /// Runs the search as usual, and records the time of each part.
    fn analyze(
        &self,
        explaining: &Explaining,
        explanation: &mut Explanation,
        analysis: &mut Analysis,
    ) -> Result<()> {
        let output = self.output()?;
        let threads = match explanation.placement {
            Placement::Spread(_) if self.fetcher.is_none() => Threads::Pool,
            Placement::Inline | Placement::Pool | Placement::Spread(_) => Threads::One,
        };
        let query = &self.queries[..];
        if let Kind::Groups(grouping) = &self.kind {
            let (found, nanos) =
                explaining.timed(|| self.run_grouped(0, grouping, &output, threads));
            let (hits, distances) = found?;
            self.room.check()?;
            analysis.search_nanos = nanos;
            analysis.distances = distances;
            analysis.hits = hits.scores.len() as u64;
            return Ok(());
        }
        let (found, nanos) = explaining.timed(|| self.measured(query, explaining, threads));
        analysis.search_nanos = nanos;
        let (mut candidates, parts) = found?;
        let (far, nanos) =
            explaining.timed(|| self.far_search().map(|far| far.nearest(query, self.k)));
        let (far, of_far) = far.transpose()?.unwrap_or_default();
        candidates.extend(far.into_iter().flatten());
        analysis.search_nanos += nanos;
        let (_, nanos) = explaining.timed(|| self.keep_nearest(&mut candidates));
        analysis.merge_nanos = nanos;
        let (hits, nanos) = explaining.timed(|| self.any_hits(&output, &candidates));
        let hits = hits?;
        self.room.check()?;
        analysis.columns_nanos = nanos;
        analysis.hits = hits.scores.len() as u64;
        analysis.distances = of_far + parts.iter().map(|part| part.work.distances).sum::<u64>();
        for (at, ExplainedSegment { ways, chosen, .. }) in
            explanation.segments.iter_mut().enumerate()
        {
            if self.is_far(at) && self.parts[at].climb.is_some() {
                ways[*chosen].reason = self.shortfall.far_ending().unwrap_or(ways[*chosen].reason);
            }
        }
        // Far segments are searched together, so none has figures of its own.
        for of_segment in
            parts.chunk_by(|a, b| a.segment == b.segment).filter(|of| !self.is_far(of[0].segment))
        {
            let at = of_segment[0].segment;
            let ExplainedSegment { analysis, ways, chosen, .. } = &mut explanation.segments[at];
            *analysis = Some(self.together(at, of_segment));
            ways[*chosen].reason = of_segment[0].ending.unwrap_or(ways[*chosen].reason);
            if let Some(predicted) = &mut ways[*chosen].predicted {
                predicted.recall = of_segment[0].ending_recall.unwrap_or(predicted.recall);
            }
        }
        Ok(())
    }

    /// Combines the measurements of a segment's portions.
    fn together(&self, segment: usize, portions: &[Measured]) -> SegmentAnalysis {
        let first = &portions[0];
        let (mut time, mut work) = (first.time.clone(), Work::default());
        let (mut pages, mut found) = (0, 0);
        for portion in portions {
            time = time.start.min(portion.time.start)..time.end.max(portion.time.end);
            work += portion.work;
            pages += portion.pages;
            found += portion.found;
        }
        let threads: BTreeSet<_> = portions.iter().map(|portion| &portion.thread).collect();
        SegmentAnalysis {
            nanos: nanos(time.end.saturating_duration_since(time.start)),
            work,
            pages,
            found: found.min(self.parts[segment].k_of(self.k) as u64),
            thread: match threads.len() {
                1 => first.thread.clone(),
                count => format!("{count} threads"),
            },
        }
    }

    /// The candidates of all segments, unordered, with a measurement for each segment. A segment
    /// searched in portions has one per portion.
    fn measured(
        &self,
        query: &[u8],
        explaining: &Explaining,
        threads: Threads,
    ) -> Result<(Vec<Candidate>, Vec<Measured>), Stopped> {
        let run = |portions: &[Portion]| {
            self.resources.scratches.with(|worker| {
                self.begin_query(portions, &mut worker.buffers);
                let measure = |portion| self.measured_portion(query, portion, explaining, worker);
                let parts = portions.iter().map(measure).collect::<Result<Vec<_>, Stopped>>()?;
                Ok((worker.candidates.clone(), parts))
            })
        };
        if threads == Threads::One {
            let mut segments = Vec::new();
            self.list_segments(&mut segments);
            return run(&segments);
        }
        let portions = self.all_portions();
        let found = threads.map(portions.len(), |at| run(&portions[at..=at]))?;
        let (candidates, parts): (Vec<_>, Vec<_>) = found.into_iter().unzip();
        Ok((candidates.concat(), parts.into_iter().flatten().collect()))
    }

    fn measured_portion(
        &self,
        query: &[u8],
        portion: &Portion,
        explaining: &Explaining,
        worker: &mut Worker,
    ) -> Result<Measured, Stopped> {
        let before = worker.candidates.len();
        worker.buffers.work = Work::default();
        worker.buffers.ending = None;
        worker.buffers.ending_recall = None;
        let (start, pages) = (explaining.clock.now(), pages_read_by_thread());
        let found = from_mut(&mut worker.candidates);
        self.search_portion(self.target(portion), query, found, &mut worker.buffers)?;
        Ok(Measured {
            segment: portion.segment,
            time: start..explaining.clock.now(),
            work: worker.buffers.work,
            ending: worker.buffers.ending,
            ending_recall: worker.buffers.ending_recall,
            pages: pages_read_by_thread() - pages,
            found: (worker.candidates.len() - before) as u64,
            thread: std::thread::current().name().unwrap_or_default().to_owned(),
        })
    }
}
