//! Compares the effort that an index's curve forecasts for each requested recall with the fastest
//! measured result.

use super::passes::{Searcher, Segment};
use super::report::Line;
use vicinal_index::{
    Calibration, Index, IndexParams, Progress, Scratch, SearchError, Vectors, calibrate, recall_of,
    truths,
};
use vicinal_planner::{BadAnswers, EffortUnit, Learned, SearchPlan};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{Among, Cancel, RecallCurve};

/// The curves that are measured.
const CALIBRATION: [Calibration; 3] = [
    Calibration { k: 10, among: Among::All, queries: 256 },
    Calibration { k: 100, among: Among::All, queries: 64 },
    Calibration { k: 1_000, among: Among::All, queries: 16 },
];

/// An index with its recall curves.
pub(super) struct RecallCurves<'a> {
    segment: &'a Segment,
    curves: Vec<RecallCurve>,
}

impl<'a> RecallCurves<'a> {
    /// Measures recall by effort, using both rows and simulated user queries.
    pub(super) fn measure(
        segment: &'a Segment,
        asked: &Vectors,
        pool: &rayon::ThreadPool,
    ) -> Result<Self, Failure> {
        let Segment { vectors, index, .. } = segment;
        let (never, failure) =
            (Cancel::never(), |error: SearchError| Failure::new(error.to_string()));
        let mut curves =
            calibrate(index, vectors, pool, &CALIBRATION, 1, &never).map_err(failure)?;
        if let Some(first) = curves.first() {
            let (mut scratch, mut learned) = (Scratch::default(), Learned::default());
            let truths = truths(vectors, asked.bytes(), first.k as usize, None, &never);
            let truths = truths.map_err(|stopped| failure(stopped.into()))?;
            for (query, truth) in (0..).zip(&truths) {
                let asked = (asked.row(query), &truth[..]);
                let recalls = recall_of(index, vectors, asked, None, first, &mut scratch, &never);
                learned.add(&recalls.map_err(failure)?);
            }
            if let Some(taught) = learned.curve(first) {
                curves[0] = taught;
            }
        }
        Ok(Self { segment, curves })
    }

    /// The one effort with which all queries should find `k` rows with a mean recall.
    pub(super) fn plan(&self, k: usize, min_recall: f32) -> SearchPlan {
        let curve = self.curves.iter().rfind(|curve| curve.k as usize <= k).or(self.curves.first());
        let unit = EffortUnit::of(&self.segment.index.params());
        let effort = match curve {
            Some(curve) => vicinal_planner::Calibration::of(curve).effort_for(min_recall, k, unit),
            None => (self.segment.index.params() != IndexParams::Flat).then_some(k),
        };
        effort.map_or(SearchPlan::Scan, |effort| SearchPlan::Index { effort })
    }
}

/// Searches a segment as planned. Returns the effort (0 for a scan) and the measurements.
pub(super) fn search(
    searched: &Searcher<'_>,
    k: usize,
    plan: SearchPlan,
    pool: &rayon::ThreadPool,
) -> Result<(usize, super::Measurement), Failure> {
    if let SearchPlan::Index { effort } = plan {
        return Ok((effort, searched.measure(k, effort, pool)?));
    }
    let Segment { vectors, allowed, .. } = &searched.segments[0];
    let flat = [Segment {
        vectors: vectors.clone(),
        allowed: allowed.clone(),
        known: None,
        index: flat(vectors, pool)?,
    }];
    let scanned = Searcher { segments: &flat, ..*searched };
    Ok((0, scanned.measure(k, k, pool)?))
}

fn flat(vectors: &Vectors, pool: &rayon::ThreadPool) -> Result<Index, Failure> {
    let built =
        Index::build(&IndexParams::Flat, vectors, pool, &Progress::default(), &Cancel::never());
    built.map_err(|error| Failure::new(error.to_string()))
}

/// Prints the choice for each recall beside the fastest result that reaches it.
pub(super) fn print(lines: &[Line]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("asked", Align::Right),
        ("index", Align::Left),
        ("effort", Align::Right),
        ("recall", Align::Right),
        (BadAnswers::HEADER, Align::Right),
        ("queries/s", Align::Right),
        ("of the fastest", Align::Right),
        ("which is", Align::Left),
    ]);
    for line in lines {
        let Some(asked) = line.min_recall else { continue };
        let fastest = fastest(lines, f64::from(asked));
        let name = |line: &Line| format!("{} {}", line.index, line.params).trim().to_owned();
        let effort =
            |line: &Line| line.ef.or(line.nprobe).map_or("scan".to_owned(), |of| of.to_string());
        grid.row(vec![
            format!("{asked:.2}"),
            name(line),
            effort(line),
            format!("{:.4}", line.recall),
            line.bad_answers.cell(),
            output::rate(line.qps),
            fastest.map_or("–".to_owned(), |of| format!("{:.0} %", 100.0 * line.qps / of.qps)),
            fastest.map_or(String::new(), |of| format!("{}, effort {}", name(of), effort(of))),
        ]);
    }
    grid.print()
}

/// The fastest measured result that reaches a recall.
fn fastest(lines: &[Line], recall: f64) -> Option<&Line> {
    lines.iter().filter(|line| line.recall >= recall).max_by(|a, b| a.qps.total_cmp(&b.qps))
}
