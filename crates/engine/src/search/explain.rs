//! Searches that say how they go: every way through every segment with its predicted cost,
//! and of a search that is run what it really took.

use super::pooled::{Pool, UNKNOWN_NANOS_MIN};
use super::portions::Portion;
use super::{Asked, Part, Prepared, Wish};
use crate::explanation::{
    Analysis, Explain, ExplainedSegment, Explanation, Placement, SegmentAnalysis,
};
use crate::handle::CollectionHandle;
use crate::request::{Done, Search, SegmentState};
use rayon::prelude::*;
use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_distance::{Comparer, kernels};
use vicinal_index::Work;
use vicinal_planner::Cost;
use vicinal_segment::{Candidate, SegmentView, Wanted, Worker};
use vicinal_storage::pages_read_by_thread;
use vicinal_types::{Cancel, Clock, Error, Result, SegmentId, ShardId, Stopped};

/// What a search is explained with.
pub(super) struct Explaining {
    pub(super) clock: Arc<dyn Clock>,
    /// What it takes a thread of the pool to begin.
    hand_off_nanos: u64,
    /// What a search may take that runs where it is asked for.
    inline_nanos_max: u64,
    explain: Explain,
}

/// What one thread did of a search, and when.
struct Measured {
    segment: usize,
    time: Range<Instant>,
    work: Work,
    /// Pages read from the disk.
    pages: u64,
    found: u64,
    thread: String,
}

impl Explaining {
    /// What is done, and how long it took.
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

impl CollectionHandle {
    /// Says how a search goes, and how it went if it is to be run. The filter is evaluated in
    /// any case, since plans go by the rows that pass.
    pub fn explain(
        &self,
        search: Search,
        explain: Explain,
        cancel: Cancel,
        done: Done<Explanation>,
    ) {
        let mut asked = match self.ask_explained(search, cancel) {
            Ok(asked) => asked,
            Err(error) => return done(Err(error)),
        };
        if let Explain::Batch(queries) = explain
            && asked.grouping.is_none()
        {
            asked.cost.queries = queries.clamp(1, asked.together_max) as f64;
        }
        let engine = &self.engine;
        let (clock, machine) = (Arc::clone(&engine.options().clock), engine.machine_profile());
        #[expect(
            clippy::cast_possible_truncation,
            clippy::cast_sign_loss,
            reason = "some microseconds"
        )]
        let hand_off_nanos = machine.hand_off_nanos as u64;
        let inline_nanos_max = engine.inline_nanos_max();
        let explaining = Explaining { clock, hand_off_nanos, inline_nanos_max, explain };
        let (quotas, live) = (Arc::clone(&asked.quotas), Arc::clone(&asked.live));
        let nanos = asked.evaluation_nanos().max(UNKNOWN_NANOS_MIN);
        let place = (&*live.info, nanos, Pool::Search(None));
        let info = Arc::clone(&live.info);
        let cancel = asked.cancel.clone();
        engine.on_pool(place, &cancel, done, move |permit, done| {
            let explained = quotas.charged(&info, 1, || asked.explain(&explaining));
            drop(permit);
            done(explained);
        });
    }

    fn ask_explained(&self, search: Search, cancel: Cancel) -> Result<Asked> {
        if search.cursor.is_some() {
            return Err(Error::invalid(
                "a walk in pages cannot be explained; leave out `cursor` and ask for the rows of a page",
            ));
        }
        let asked = self.ask(search, cancel)?;
        let (count, row_bytes) = (asked.queries.len(), asked.kind.row_bytes());
        if count > row_bytes {
            let queries = count / row_bytes;
            return Err(Error::invalid(format!(
                "{queries} queries cannot be explained; ask for one"
            )));
        }
        Ok(asked)
    }
}

impl Asked {
    fn explain(self, explaining: &Explaining) -> Result<Explanation> {
        let start = explaining.clock.now();
        let mut analysis = Analysis::default();
        let evaluation_nanos = self.evaluation_nanos();
        let (mut segments, mut parts) = (Vec::new(), Vec::new());
        for segment in &self.view.segments {
            self.cancel.check()?;
            let filter_remembered = self.remembers(segment);
            let (passing, nanos) = explaining.timed(|| self.passing(segment));
            let passing = passing?;
            analysis.filter_nanos += nanos;
            let (ways, nanos) = explaining.timed(|| self.candidates(segment, &passing));
            analysis.plan_nanos += nanos;
            let (shard, state, index) = self.named(segment)?;
            segments.push(ExplainedSegment {
                shard,
                segment: segment_id(segment),
                state,
                rows: segment.live_count(),
                passing: passing.count,
                filter_remembered,
                index,
                ways: ways.all().to_vec(),
                chosen: ways.best_at(),
                runs: Vec::new(),
                analysis: None,
            });
            parts.push((ways.best(), passing));
        }
        let mut predicted = Cost::NOTHING;
        parts.iter().for_each(|(way, _)| predicted += way.cost);
        let slowest = parts.iter().map(|(way, _)| way.cost.latency_nanos).max().unwrap_or(0);
        let columns_nanos = self.columns_nanos();
        let nanos = (predicted.latency_nanos.saturating_add(columns_nanos), predicted.nanos);
        let placement = self.placement(evaluation_nanos, nanos, explaining.inline_nanos_max);
        let searched = latency(placement, predicted, slowest, explaining.hand_off_nanos);
        let latency_nanos = searched.saturating_add(evaluation_nanos).saturating_add(columns_nanos);
        let vector_column = self.column_name();
        let parts = parts.iter().map(|(way, passing)| Part::new(way, passing.clone())).collect();
        let mut prepared =
            Prepared { estimated_nanos: predicted.latency_nanos, parts, asked: self };
        let mut explanation = Explanation {
            vector_column,
            k: prepared.k,
            effort: prepared.search.effort,
            segments,
            predicted,
            latency_nanos,
            filter_nanos: evaluation_nanos,
            placement,
            recall: prepared.recall(),
            analysis: None,
        };
        if let Explain::Analyze | Explain::Compare(_) = explaining.explain {
            prepared.run_explained(explaining, start, analysis, &mut explanation)?;
        }
        Ok(explanation)
    }

    fn column_name(&self) -> String {
        let mut vectors = self.live.info.spec.schema.vectors();
        let found = vectors.find(|(column, _)| column.id == self.column);
        found.map(|(column, _)| column.name.clone()).unwrap_or_default()
    }

    /// Whether what passes the filter is known before it is evaluated.
    fn remembers(&self, segment: &SegmentView) -> bool {
        match (&self.filter, segment) {
            (Some(filter), SegmentView::Sealed(sealed)) => filter.remembers(sealed),
            (Some(_) | None, SegmentView::Memory(_)) | (None, SegmentView::Sealed(_)) => false,
        }
    }

    /// The shard of a segment, where the segment stands, and its index.
    fn named(&self, segment: &SegmentView) -> Result<(ShardId, SegmentState, String)> {
        let shard = self.live.shard()?.group;
        let (state, index) = match segment {
            SegmentView::Memory(memory) => {
                let has_graph = memory.graph(self.column).is_some();
                let index = if has_graph { "HNSW in memory, as far as it is" } else { "FLAT" };
                let state =
                    if memory.is_frozen { SegmentState::Frozen } else { SegmentState::Growing };
                (state, index.to_owned())
            }
            SegmentView::Sealed(sealed) if self.retained(sealed).is_some() => {
                (SegmentState::Sealed, "HNSW in memory, until its own is built".to_owned())
            }
            SegmentView::Sealed(sealed) => (SegmentState::Sealed, sealed.index_name(self.column)),
        };
        Ok((shard, state, index))
    }
}

/// From the start to the answer: a spread search is as long as its largest part at least.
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

fn segment_id(segment: &SegmentView) -> SegmentId {
    match segment {
        SegmentView::Memory(memory) => memory.id,
        SegmentView::Sealed(sealed) => sealed.file.id,
    }
}

impl Prepared {
    /// Runs what is to be run, and keeps what that took since the start.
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
        explanation.analysis = Some(analysis);
        if let Explain::Compare(rounds) = explaining.explain
            && self.grouping.is_none()
        {
            self.compare(explaining, rounds.max(1), &mut explanation.segments)?;
        }
        Ok(())
    }

    /// Runs the search, as one that is not explained, and keeps what each part took.
    fn analyze(
        &self,
        explaining: &Explaining,
        explanation: &mut Explanation,
        analysis: &mut Analysis,
    ) -> Result<()> {
        let schema = &self.live.info.spec.schema;
        let wish = Wish {
            wanted: Wanted::new(schema, &self.search.columns)?,
            comparer: Comparer::new(self.kind, kernels()),
        };
        let spread = matches!(explanation.placement, Placement::Spread(_));
        let query = &self.queries[..];
        if self.grouping.is_some() {
            let (found, nanos) = explaining.timed(|| self.run_query(query, &wish, spread));
            let (hits, distances) = found?;
            self.room.check()?;
            analysis.search_nanos = nanos;
            analysis.distances = distances;
            analysis.hits = hits.scores.len() as u64;
            return Ok(());
        }
        let (found, nanos) = explaining.timed(|| self.measured(query, explaining, spread));
        analysis.search_nanos = nanos;
        let (mut candidates, parts) = found?;
        let (_, nanos) = explaining.timed(|| self.keep_nearest(&mut candidates));
        analysis.merge_nanos = nanos;
        let (hits, nanos) = explaining.timed(|| self.hits(&wish, &candidates));
        self.room.check()?;
        analysis.columns_nanos = nanos;
        analysis.hits = hits.scores.len() as u64;
        analysis.distances = parts.iter().map(|part| part.work.distances).sum();
        for of_segment in parts.chunk_by(|a, b| a.segment == b.segment) {
            let at = of_segment[0].segment;
            explanation.segments[at].analysis = Some(self.together(at, of_segment));
        }
        Ok(())
    }

    /// What searching a segment took of which these are the portions.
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

    /// What all segments have, in no order, and what searching each took: portion by portion
    /// if they are searched so.
    fn measured(
        &self,
        query: &[u8],
        explaining: &Explaining,
        spread: bool,
    ) -> Result<(Vec<Candidate>, Vec<Measured>), Stopped> {
        if spread {
            let run = |portion: &Portion| {
                self.scratches.with(|worker| {
                    let (_, part) = self.measured_portion(query, portion, explaining, worker)?;
                    Ok((worker.candidates.clone(), part))
                })
            };
            let portions: Vec<_> =
                (0..self.parts.len()).flat_map(|at| self.portions(at, 1)).collect();
            let found = portions.par_iter().map(run).collect::<Result<Vec<_>, Stopped>>()?;
            let (candidates, parts): (Vec<_>, Vec<_>) = found.into_iter().unzip();
            return Ok((candidates.concat(), parts));
        }
        self.scratches.with(|worker| {
            let mut parts = Vec::with_capacity(self.parts.len());
            self.each_segment_in_turn(worker, |at, worker| {
                let portion = Portion::whole(at);
                let (distances, part) =
                    self.measured_portion(query, &portion, explaining, worker)?;
                parts.push(part);
                Ok(distances)
            })?;
            Ok((worker.candidates.clone(), parts))
        })
    }

    fn measured_portion(
        &self,
        query: &[u8],
        portion: &Portion,
        explaining: &Explaining,
        worker: &mut Worker,
    ) -> Result<(u64, Measured), Stopped> {
        let before = worker.candidates.len();
        worker.work = Work::default();
        let (start, pages) = (explaining.clock.now(), pages_read_by_thread());
        let distances = self.run_portion(query, portion, self.k, worker)?;
        let part = Measured {
            segment: portion.segment,
            time: start..explaining.clock.now(),
            work: worker.work,
            pages: pages_read_by_thread() - pages,
            found: (worker.candidates.len() - before) as u64,
            thread: std::thread::current().name().unwrap_or_default().to_owned(),
        };
        Ok((distances, part))
    }
}
