//! A stage that searches for a list of vectors.

use parking_lot::Mutex;
use vicinal_planner::Recall;
use vicinal_segment::{Candidate, MultiQuery, MultiQuestion, MultiSearch, Passing, by_distance};
use vicinal_types::{Effort, Result};

use super::{Job, PartSearch};
use crate::request::SearchReport;
use crate::request::trees::StageSegment;
use crate::trees::forest::{Action, Checked};
use crate::trees::format::{self, Reply};

/// The factor by which more rows are asked for while groups lack some.
const GROWTH: usize = 8;

/// The best rows of the segments so far, in order. Their keys are their negated scores.
#[derive(Default)]
struct Best {
    rows: Vec<Candidate>,
    segments: Vec<StageSegment>,
    /// The passing rows and the recall of each segment.
    recalls: Vec<(u64, Recall)>,
    report: SearchReport,
}

impl PartSearch {
    /// About the time of a stage, if it searches for a list of vectors.
    pub(super) fn multi_nanos(&self, stage: &Checked) -> u64 {
        let Action::Multi(query, effort) = &stage.action else { return 0 };
        let handed: usize = stage.inputs.iter().map(|at| self.forest.stages[*at].depth).sum();
        let effort = if handed > 0 { Effort::Exact } else { *effort };
        let question = self.multi_question(query, effort, stage.depth);
        let of_segment = |segment| {
            let plan = MultiSearch::new(segment, question, &Passing::live(segment)).plan();
            plan.ways().map(|(_, nanos)| nanos).fold(f64::MAX, f64::min)
        };
        let nanos: f64 = self.view.segments.iter().map(of_segment).sum();
        let share = if handed > 0 { handed as f64 / self.view.live_count() as f64 } else { 1.0 };
        #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
        let nanos = (nanos * share.min(1.0)) as u64;
        nanos
    }

    /// Pages are exact.
    fn multi_question<'a>(
        &'a self,
        query: &'a MultiQuery,
        effort: Effort,
        k: usize,
    ) -> MultiQuestion<'a> {
        MultiQuestion {
            query,
            k,
            effort: if self.forest.paging.is_some() { Effort::Exact } else { effort },
            score_min: f32::NEG_INFINITY,
            after: self.forest.cursor().map(|cursor| (cursor.score, cursor.id.borrowed())),
            cancel: &self.cancel,
        }
    }
}

impl Job<'_> {
    pub(super) fn search_multi(
        &self,
        query: &MultiQuery,
        effort: Effort,
        among: Option<&[Passing]>,
    ) -> Result<Reply> {
        let effort = if among.is_some() { Effort::Exact } else { effort };
        let question = MultiQuestion {
            score_min: self.radius().map_or(f32::NEG_INFINITY, f32::next_up),
            ..self.part.multi_question(query, effort, self.depth)
        };
        let Best { rows, segments, recalls, report } = if self.is_grouped() {
            self.best_groups_of_lists(question)?
        } else {
            self.best_lists(question, among)?
        };
        let recall = Some(Recall::of_segments(recalls.into_iter()));
        self.attempt.note(SearchReport { recall, ..report }, Vec::new());
        let mut rows =
            Vec::from_iter(rows.iter().map(|hit| self.row((hit.segment, hit.row), -hit.key)));
        if self.is_grouped() {
            self.give_keys(&mut rows)?;
        }
        Ok(Reply { rows, segments, ..Reply::default() })
    }

    fn best_groups_of_lists(&self, question: MultiQuestion<'_>) -> Result<Best> {
        let mut k = self.part.forest.grouping.as_ref().ok_or_else(format::unfit)?.first_rows();
        loop {
            let best = self.best_lists(MultiQuestion { k, ..question }, None)?;
            let (picks, are_full) =
                self.pick_groups(best.rows.iter().map(|row| (row.segment, row.row)))?;
            if are_full || best.rows.len() < k {
                return Ok(Best { rows: picks.iter().map(|at| best.rows[*at]).collect(), ..best });
            }
            k *= GROWTH;
        }
    }

    fn best_lists(&self, question: MultiQuestion<'_>, among: Option<&[Passing]>) -> Result<Best> {
        let best = Mutex::default();
        self.threads.map(self.view.segments.len(), |at| {
            self.in_time(at, || {
                let passing = among
                    .map_or_else(|| self.passing(self.filter(), at), |all| Ok(all[at].clone()))?;
                if passing.count == 0 || self.attempt.is_lost(self.view, at) {
                    return Ok(());
                }
                self.search_lists(at, &passing, question, &best)
            })
        })?;
        Ok(best.into_inner())
    }

    /// Adds the best rows of a segment. It looks only for those that reach the k-th score so far.
    fn search_lists(
        &self,
        at: usize,
        passing: &Passing,
        mut question: MultiQuestion<'_>,
        best: &Mutex<Best>,
    ) -> Result<()> {
        let segment = &self.view.segments[at];
        if let Some(last) = best.lock().rows.get(question.k - 1) {
            question.score_min = -last.key;
        }
        let search = MultiSearch::new(segment, question, passing);
        let plan = search.plan();
        let found =
            if self.is_only_planned() { search.foresee(&plan) } else { search.run(&plan)? };
        let best = &mut *best.lock();
        best.report.passing_rows += passing.count;
        best.report.distances += found.pairs;
        best.report.scanned_segments += u32::from(found.candidates.is_none());
        best.recalls
            .push((passing.count, found.candidates.map_or(Recall::EXACT, |chosen| chosen.1)));
        let hits = found.hits.iter();
        best.rows.extend(hits.map(|hit| Candidate { key: -hit.score, segment: at, row: hit.row }));
        best.rows.sort_by(by_distance(self.view));
        best.rows.truncate(question.k);
        if self.part.forest.explain.is_some() {
            let all = plan.chosen().map(|_| (passing.count, 1.0));
            let some = found.candidates.map(|(count, recall)| (count as u64, recall.expected));
            let ways = StageSegment::new(segment, passing.count, plan.ways());
            best.segments.push(StageSegment { candidates: some.or(all), ..ways });
        }
        Ok(())
    }
}
