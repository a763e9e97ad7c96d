//! Tries an index next to the live one. It is built over the largest segments, compared with their
//! indexes on recent user queries, and declared if it wins.
//!
//! A trial's state is only in memory. A restart forgets it and removes its files.

mod replay;

use crate::catalogue::check_engines;
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::request::ApplyMode;
use parking_lot::Mutex;
use replay::{Queries, Replay};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use vicinal_index::Progress;
use vicinal_planner::{BadAnswers, Figures, Wishes};
use vicinal_segment::{SealedView, SegmentView};
use vicinal_shard::{Shadow, Shard, params_of};
use vicinal_types::{
    Cancel, ColumnId, Error, IndexObjective, IndexParams, IndexSpec, Result, VectorType,
};

/// Maximum number of segments that an index is tried on.
const SEGMENTS_MAX: usize = 4;

/// The index to try, and the recall that it must reach.
#[derive(Clone, Debug, PartialEq)]
pub struct TrialRequest {
    /// A vector column.
    pub column: String,
    /// The index. Its objective is the measure by which it must be better.
    pub index: IndexSpec,
    /// The share of the true neighbours that the index must find.
    pub min_recall: f32,
}

/// A trial. Other threads can inspect it while it runs.
pub struct Trial {
    request: TrialRequest,
    collection: CollectionHandle,
    column: ColumnId,
    kind: VectorType,
    /// The shards that the handle reads. There is at least one.
    shards: Vec<Arc<Shard>>,
    /// Cancelled when the shards stop, or on its own.
    cancel: Cancel,
    /// Guards the results so far. Rank: a leaf.
    report: Mutex<TrialReport>,
    /// The progress of the current build. Rank: a leaf.
    building: Mutex<Arc<Progress>>,
}

/// The stage of a trial.
#[derive(Clone, Debug, PartialEq, Eq, Default)]
pub enum TrialState {
    /// Indexes are being built.
    #[default]
    Building,
    /// Queries are being run on both indexes.
    Replaying,
    /// The new index won and is declared; segments get it in the background.
    Won,
    /// The live index stays.
    Lost,
    /// It was cancelled or failed, and left nothing behind.
    Failed(String),
}

/// The progress and results of a trial.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct TrialReport {
    /// The current stage.
    pub state: TrialState,
    /// Segments that it is tried on.
    pub segments: u32,
    /// Segments that have the new index next to the old one.
    pub built_segments: u32,
    /// The progress of the current build, 0 to 1.
    pub progress: f64,
    /// Rows in the trial's segments.
    pub rows: u64,
    /// Queries of users that were rerun.
    pub recorded_queries: u32,
    /// Queries generated from rows, because too few were recorded.
    pub made_queries: u32,
    /// Neighbours per query.
    pub k: u32,
    /// The results of the live indexes. `None` until the queries were run.
    pub live: Option<TrialFigures>,
    /// The results of the new indexes.
    pub tried: Option<TrialFigures>,
}

/// The results of an index over the segments of a trial.
#[derive(Clone, Debug, PartialEq, Default)]
pub struct TrialFigures {
    /// The name of the index in the largest segment.
    pub index: String,
    /// The part of the true neighbours found.
    pub recall: f32,
    /// The shares of a segment's answers that lack many of them.
    pub bad_answers: BadAnswers,
    /// Time for one query to search the trial's segments in sequence.
    pub query_us: f64,
    /// Bytes of indexes and vectors.
    pub bytes: u64,
}

impl Trial {
    /// The collection of the trial.
    pub fn collection(&self) -> &CollectionHandle {
        &self.collection
    }

    /// The request that started the trial.
    pub fn request(&self) -> &TrialRequest {
        &self.request
    }

    /// The current progress and results.
    pub fn report(&self) -> TrialReport {
        let mut report = self.report.lock().clone();
        if report.state == TrialState::Building {
            let building = Arc::clone(&self.building.lock());
            report.progress = building.done() as f64 / building.total().max(1) as f64;
        }
        report
    }

    /// Asks it to stop; it does so within a moment, and leaves nothing behind.
    pub fn cancel(&self) {
        self.cancel.cancel();
    }

    /// Whether it is over.
    pub fn is_over(&self) -> bool {
        match self.report.lock().state {
            TrialState::Building | TrialState::Replaying => false,
            TrialState::Won | TrialState::Lost | TrialState::Failed(_) => true,
        }
    }

    fn note(&self, change: impl FnOnce(&mut TrialReport)) {
        change(&mut self.report.lock());
    }

    fn shard_of(&self, segment: &SealedView) -> &Arc<Shard> {
        let shard = self.shards.iter().find(|shard| shard.group == segment.file.shard);
        shard.expect("the segments are those of the trial's shards")
    }

    /// The largest sealed segments that have the column, enough of them to cover half of all sealed
    /// rows.
    fn largest_segments(&self) -> Vec<SealedView> {
        let views: Vec<_> = self.shards.iter().map(|shard| shard.view()).collect();
        let segments = views.iter().flat_map(|view| &view.segments);
        let sealed = segments.filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => segment.has_vectors(self.column).then(|| sealed.clone()),
            SegmentView::Memory(_) => None,
        });
        let mut sealed: Vec<_> = sealed.collect();
        sealed.sort_by_key(|view| std::cmp::Reverse(view.live_count()));
        let half = sealed.iter().map(SealedView::live_count).sum::<u64>().div_ceil(2);
        let (mut count, mut rows) = (0, 0);
        while rows < half && count < SEGMENTS_MAX.min(sealed.len()) {
            rows += sealed[count].live_count();
            count += 1;
        }
        sealed.truncate(count);
        sealed
    }

    /// The index that the segment would get.
    fn choice(&self, segment: &SealedView) -> IndexParams {
        self.shard_of(segment).indexes().would_have(
            segment,
            self.column,
            self.kind,
            &self.request.index,
        )
    }

    /// Builds the new index of each segment, or `None` for a segment that would be scanned.
    fn build(&self, segments: &[SealedView]) -> Result<Vec<Option<Shadow>>> {
        let mut shadows = Vec::new();
        for segment in segments {
            let params = self.choice(segment);
            let progress = Arc::new(Progress::default());
            *self.building.lock() = Arc::clone(&progress);
            let is_scanned = params == IndexParams::Flat;
            let shadow = if is_scanned {
                None
            } else {
                self.shard_of(segment).indexes().build_shadow(
                    segment,
                    self.column,
                    self.kind,
                    &params,
                    &progress,
                    &self.cancel,
                )?
            };
            shadows.push(shadow);
            self.note(|report| report.built_segments += 1);
        }
        Ok(shadows)
    }
}

impl CollectionHandle {
    /// Prepares a trial; [`run_trial`](Engine::run_trial) runs it.
    ///
    /// # Errors
    /// `NotFound` for the column or if the collection was dropped. `Invalid` for the index, or if
    /// no segment's index would change.
    pub fn prepare_trial(&self, request: TrialRequest) -> Result<Trial> {
        let live = self.live_part()?;
        let mut spec = live.info.spec.clone();
        let mut vectors = spec.schema.vectors();
        let found = vectors.find(|(column, _)| column.name == request.column);
        let (column, kind) =
            found.map(|(column, kind)| (column.search_id(), kind)).ok_or_else(|| {
                let (name, column) = (&live.info.spec.name, &request.column);
                Error::not_found(format!("collection `{name}` has no vector column `{column}`"))
            })?;
        drop(vectors);
        spec.indexes.insert(request.column.clone(), request.index);
        spec.check()?;
        check_engines(&spec)?;
        if !(request.min_recall > 0.0 && request.min_recall <= 1.0) {
            let recall = request.min_recall;
            return Err(Error::invalid(format!(
                "min_recall {recall} is not above 0, and at most 1"
            )));
        }
        let shards: Vec<_> = live.shards.all()?.cloned().collect();
        let trial = Trial {
            collection: self.clone(),
            column,
            kind,
            cancel: shards[0].part_of_life(),
            shards,
            request,
            report: Mutex::default(),
            building: Mutex::default(),
        };
        let segments = trial.largest_segments();
        let is_new =
            |segment: &SealedView| trial.choice(segment) != params_of(segment.index(column));
        if !segments.iter().any(is_new) {
            let (name, index) = (&live.info.spec.name, trial.request.index);
            return Err(Error::invalid(format!(
                "no large sealed segment of collection `{name}` would get another index by {index}; flush it if it has none yet, or try other parameters"
            )));
        }
        Ok(trial)
    }
}

impl Engine {
    /// Runs a trial to its end: builds, replays, and declares the index if it won. The outcome is
    /// in the trial's report.
    pub fn run_trial(&self, trial: &Trial) {
        // A panic would leave it "running" for ever.
        let run = AssertUnwindSafe(|| self.try_index(trial));
        let outcome = catch_unwind(run)
            .unwrap_or_else(|_| Err(Error::internal("the trial of an index ended with a panic")));
        let state = outcome.unwrap_or_else(|error| TrialState::Failed(error.to_string()));
        let (collection, index) = (&trial.collection.spec.name, trial.request.index);
        tracing::info!(collection, ?state, "tried {index}");
        trial.note(|report| report.state = state);
    }

    fn try_index(&self, trial: &Trial) -> Result<TrialState> {
        let segments = trial.largest_segments();
        let rows = segments.iter().map(SealedView::live_count).sum();
        trial.note(|report| {
            report.segments = u32::try_from(segments.len()).unwrap_or(u32::MAX);
            report.rows = rows;
        });
        let shadows = trial.build(&segments)?;
        trial.note(|report| report.state = TrialState::Replaying);
        let (column, kind, pool) = (trial.column, trial.kind, self.pools().build());
        // Every shard records the same queries.
        let queries = Queries::new(&trial.shards[0], column, kind, &segments, pool, &trial.cancel)?;
        trial.note(|report| {
            report.recorded_queries = queries.recorded;
            report.made_queries = queries.made;
            report.k = u32::try_from(queries.k).unwrap_or(u32::MAX);
        });
        let replay = Replay {
            column: trial.column,
            queries: &queries,
            min_recall: f64::from(trial.request.min_recall),
            pool,
            clock: &*self.options().clock,
            cancel: &trial.cancel,
        };
        let [live, tried] = replay.compare(&segments, &shadows)?;
        trial.note(|report| {
            (report.live, report.tried) = (Some(live.clone()), Some(tried.clone()));
        });
        if !is_better(&trial.request, &tried, &live) {
            return Ok(TrialState::Lost);
        }
        trial.cancel.check()?;
        self.promote(trial)?;
        for shadow in shadows.into_iter().flatten() {
            if let Err(error) = shadow.adopt() {
                tracing::warn!("an index that was tried is built again: {error}");
            }
        }
        Ok(TrialState::Won)
    }

    /// Declares the index, as `apply` does.
    fn promote(&self, trial: &Trial) -> Result<()> {
        let TrialRequest { column, index, .. } = &trial.request;
        let live = trial.collection.live()?;
        let mut spec = live.info.spec.clone();
        spec.indexes.insert(column.clone(), *index);
        let mode = ApplyMode { dry_run: false, drop_columns: false };
        self.apply_collection(&live.info.database, spec, mode, None).map(drop)
    }
}

/// Whether the new index is clearly better by its objective.
fn is_better(request: &TrialRequest, tried: &TrialFigures, live: &TrialFigures) -> bool {
    let figures = |of: &TrialFigures| Figures {
        recall: f64::from(of.recall),
        rate: 1e6 / of.query_us.max(1e-3),
        bytes: of.bytes,
        build_s: 0.0,
    };
    let (tried, live) = (figures(tried), figures(live));
    // Require a minimum speed, because otherwise a slow scan without any index would be smallest.
    let min_rate = match request.index.objective {
        IndexObjective::Memory => live.rate / 2.0,
        IndexObjective::Latency | IndexObjective::Throughput => 0.0,
    };
    let wishes = Wishes {
        objective: request.index.objective,
        min_recall: f64::from(request.min_recall),
        min_rate,
        max_bytes: None,
        max_build_s: None,
    };
    wishes.prefer(&tried, &live)
}
