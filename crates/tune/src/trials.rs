//! Builds indexes and measures each one interleaved with the declared index.

use super::settings::Settings;
use std::rc::Rc;
use vicinal_bench::Dataset;
use vicinal_bench::{BadAnswers, Measurement, Searcher, Segment};
use vicinal_bench::{Curve, Point};
use vicinal_index::{Index, IndexError, IndexParams, Progress};
use vicinal_planner::{EffortUnit, Figures, choose_index};
use vicinal_terminal::failure::Failure;
use vicinal_types::{Cancel, Clock as _, IndexSpec, SystemClock};

/// Graph efforts for ten neighbours. They scale up for more neighbours.
const CANDIDATES: [usize; 11] = [10, 16, 24, 32, 48, 64, 96, 128, 200, 320, 512];

/// Lists probed.
const LISTS: [usize; 9] = [1, 2, 4, 8, 16, 32, 64, 128, 256];

/// A curve stops once it exceeds both this recall and the requested one.
const RECALL_ENOUGH: f64 = 0.99;

/// Passes over all queries at each effort; the median counts.
const ROUNDS: usize = 3;

/// The seed of all builds.
const SEED: u64 = 1;

/// An index as it was measured.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct Trial {
    pub(super) spec: IndexSpec,
    pub(super) params: IndexParams,
    pub(super) build_s: f64,
    /// Size of the index and the rows.
    pub(super) bytes: u64,
    /// By ascending effort.
    pub(super) points: Vec<TrialPoint>,
}

/// The measurements at one effort.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) struct TrialPoint {
    pub(super) effort: usize,
    pub(super) recall: f64,
    pub(super) bad_answers: BadAnswers,
    /// The query rate divided by the reference's rate during the same period.
    pub(super) speed: f64,
}

/// Measures indexes on one sample.
pub(super) struct Bench<'a> {
    data: &'a Dataset,
    settings: &'a Settings,
    build_pool: rayon::ThreadPool,
    search_pool: rayon::ThreadPool,
    reference: Option<Reference>,
}

/// The index that is measured interleaved with each other one, so that background load slows both
/// equally.
struct Reference {
    segment: Rc<[Segment; 1]>,
    effort: usize,
    /// Queries per second in each pass.
    rates: Vec<f64>,
}

impl<'a> Bench<'a> {
    pub(super) fn new(
        data: &'a Dataset,
        settings: &'a Settings,
        build_pool: rayon::ThreadPool,
        search_threads: usize,
    ) -> Result<Self, Failure> {
        let search_pool = pool(search_threads)?;
        Ok(Self { data, settings, build_pool, search_pool, reference: None })
    }

    /// The index that a segment of the sample's rows would get.
    pub(super) fn resolve(&self, spec: &IndexSpec) -> IndexParams {
        let (rows, kind) = (u64::from(self.data.vectors.len()), self.data.vectors.vector_type());
        choose_index(rows, kind, spec).params.with_seed(SEED)
    }

    /// Builds and measures an index; none if `cancel` stopped the build. The first one
    /// becomes the reference.
    pub(super) fn measure(
        &mut self,
        spec: IndexSpec,
        cancel: &Cancel,
    ) -> Result<Option<Trial>, Failure> {
        let params = self.resolve(&spec);
        let vectors = self.data.vectors.clone();
        let started = SystemClock.now();
        let progress = Progress::default();
        let index = match Index::build(&params, &vectors, &self.build_pool, &progress, cancel) {
            Ok(index) => index,
            Err(IndexError::Stopped(_)) => return Ok(None),
            Err(error) => return Err(Failure::new(format!("{params}: {error}"))),
        };
        let build_s = SystemClock.now().saturating_duration_since(started).as_secs_f64();
        let bytes = (index.bytes() + vectors.bytes().len()) as u64;
        let segment = Rc::new([Segment { vectors, allowed: None, known: None, index }]);
        if self.reference.is_none() {
            let effort = self.effort_for_recall(&*segment, &params)?;
            let segment = Rc::clone(&segment);
            self.reference = Some(Reference { segment, effort, rates: Vec::new() });
        }
        let points = self.curve(&*segment, &params)?;
        Ok(Some(Trial { spec, params, build_s, bytes, points }))
    }

    /// The smallest effort that reaches the requested recall, or else the largest effort.
    fn effort_for_recall(
        &self,
        segment: &[Segment],
        params: &IndexParams,
    ) -> Result<usize, Failure> {
        let mut last = self.settings.k;
        for effort in self.efforts(params) {
            last = effort;
            if self.pass(segment, effort)?.recall >= self.settings.min_recall() {
                break;
            }
        }
        Ok(last)
    }

    /// Recall and speed at growing efforts.
    fn curve(
        &mut self,
        segment: &[Segment],
        params: &IndexParams,
    ) -> Result<Vec<TrialPoint>, Failure> {
        let enough = self.settings.min_recall().max(RECALL_ENOUGH);
        let mut points = Vec::new();
        for effort in self.efforts(params) {
            let mut speeds = Vec::new();
            let mut last = None;
            for _ in 0..ROUNDS {
                let reference = self.reference.as_ref().expect("the first index is one");
                let theirs = self.pass(&*reference.segment, reference.effort)?.qps;
                let own = self.pass(segment, effort)?;
                last = Some(own);
                speeds.push(own.qps / theirs);
                self.reference.as_mut().expect("it was there").rates.push(theirs);
            }
            let Measurement { recall, bad_answers, .. } = last.expect("there are rounds");
            points.push(TrialPoint { effort, recall, bad_answers, speed: median(&mut speeds) });
            if recall >= enough {
                break;
            }
        }
        Ok(points)
    }

    /// Recall and queries a second of one pass over all queries.
    fn pass(&self, segments: &[Segment], effort: usize) -> Result<Measurement, Failure> {
        let searched = Searcher { segments, apart: false, data: self.data, passes: 1, batch: 1 };
        searched.measure(self.settings.k, effort, &self.search_pool)
    }

    fn efforts(&self, params: &IndexParams) -> Vec<usize> {
        let k = self.settings.k;
        match EffortUnit::of(params) {
            EffortUnit::Nothing => vec![k],
            EffortUnit::Candidates => {
                CANDIDATES.iter().map(|effort| (effort * k.max(10)).div_ceil(10)).collect()
            }
            EffortUnit::Lists(lists) => {
                let fewer = LISTS.into_iter().filter(|effort| *effort < lists as usize);
                fewer.chain([lists as usize]).collect()
            }
        }
    }

    /// The queries per second that correspond to a speed of 1: the median of all passes.
    pub(super) fn rate(&self) -> f64 {
        let rates = self.reference.as_ref().map(|reference| reference.rates.clone());
        rates.map_or(0.0, |mut rates| median(&mut rates))
    }
}

impl Trial {
    /// Recall and queries a second by effort; a speed of 1 is `rate`.
    pub(super) fn curve(&self, rate: f64) -> Curve {
        let text = self.params.to_string();
        let (name, params) = text.split_once(' ').unwrap_or((&text, ""));
        let point = |point: &TrialPoint| Point { recall: point.recall, qps: point.speed * rate };
        Curve {
            name: name.to_owned(),
            params: params.to_owned(),
            is_ours: true,
            build_s: Some(self.build_s),
            points: self.points.iter().map(point).collect(),
            ..Curve::default()
        }
    }

    /// The trial's figures at every effort.
    pub(super) fn figures(&self, rate: f64) -> Vec<Figures> {
        let (bytes, build_s) = (self.bytes, self.build_s);
        let figures = |point: &TrialPoint| Figures {
            recall: point.recall,
            rate: point.speed * rate,
            bytes,
            build_s,
        };
        self.points.iter().map(figures).collect()
    }

    /// The trial's figures at a recall, read off its curve. Falls back to its highest recall.
    pub(super) fn figures_at(&self, recall: f64, rate: f64) -> Figures {
        let (bytes, build_s) = (self.bytes, self.build_s);
        if let Some(qps) = self.curve(rate).qps_at(recall) {
            return Figures { recall, rate: qps, bytes, build_s };
        }
        let mut all = self.figures(rate);
        all.sort_by(|a, b| a.recall.total_cmp(&b.recall));
        all.pop().unwrap_or(Figures { recall: 0.0, rate: 0.0, bytes, build_s })
    }
}

/// Threads for builds, or for searches side by side; 0: one for each core.
pub(super) fn pool(threads: usize) -> Result<rayon::ThreadPool, Failure> {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(threads).build();
    pool.map_err(|error| Failure::new(format!("cannot start threads: {error}")))
}

fn median(values: &mut [f64]) -> f64 {
    values.sort_by(f64::total_cmp);
    values.get(values.len() / 2).copied().unwrap_or(0.0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use bytes::Bytes;
    use vicinal_index::Vectors;
    use vicinal_types::{ElementType, IndexKind, Metric, VectorType};

    #[test]
    fn a_build_that_is_stopped_is_no_trial_and_no_error() {
        let kind = VectorType::new(1, ElementType::U8, Metric::L2).expect("a right type");
        let rows = Vectors::new(kind, Bytes::from_iter(0..=255)).expect("whole rows");
        let settings = Settings::read(None).expect("the defaults are right");
        let threads = || pool(1).expect("it starts");
        let data = Dataset::new(rows.clone(), rows, 10, &threads());
        let mut bench = Bench::new(&data, &settings, threads(), 1).expect("it starts");
        let graph = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
        let stopped = Cancel::never();
        stopped.cancel();
        assert_eq!(bench.measure(graph, &stopped).expect("no error"), None);
        let trial = bench.measure(graph, &Cancel::never()).expect("no error");
        assert_eq!(trial.map(|trial| trial.spec), Some(graph));
    }
}
