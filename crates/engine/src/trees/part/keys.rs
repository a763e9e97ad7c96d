//! A stage that searches postings, for a text or a sparse vector.

use parking_lot::Mutex;
use vicinal_filter::RowFilter;
use vicinal_planner::{PostingsWay, Recall};
use vicinal_postings::{Asked, Statistics, TextQuery};
use vicinal_segment::{Candidate, Keys, KeysQuestion, Passing, Recipe, Slices, by_distance};
use vicinal_storage::Bug;
use vicinal_types::{Cancel, Effort, Result};

use super::{Job, PartSearch};

use crate::request::SearchReport;
use crate::request::trees::StageSegment;
use crate::trees::forest::{Action, Checked, Text};
use crate::trees::format::{self, Reply, Work};

/// The factor by which more rows are asked for while groups lack some.
const GROWTH: usize = 16;

/// About the time to join the lists of a prefix or a typo: for each segment, and for each of its rows.
const PATTERN_NANOS: u64 = 50_000;
const PATTERN_ROW_NANOS: u64 = 2;

/// The best rows of the segments so far, in order. Their keys are their negated scores.
#[derive(Default)]
struct Best {
    rows: Vec<Candidate>,
    segments: Vec<StageSegment>,
    /// The rows that pass in each segment, and its recall.
    recalls: Vec<(u64, Recall)>,
}

/// The keys of a stage, unless it searches no postings.
fn keys_of<'a>(stage: &'a Checked, statistics: &'a Statistics) -> Option<(&'a Recipe, Keys<'a>)> {
    match &stage.action {
        Action::Sparse(recipe, vector, _) => Some((recipe, Keys::Sparse(vector))),
        Action::Text(recipe, text) => {
            let Text { bm25, words_min, .. } = **text;
            Some((
                recipe,
                Keys::Text(TextQuery { query: text.query(), statistics, bm25, words_min }),
            ))
        }
        Action::Dense { .. }
        | Action::Multi(..)
        | Action::Fuse(_)
        | Action::Formula(_)
        | Action::Rerank(_)
        | Action::Order(_)
        | Action::Diverse(_) => None,
    }
}

impl PartSearch {
    /// About the time of a stage, if it searches postings.
    pub(super) fn keys_nanos(&self, stage: &Checked) -> Result<u64> {
        let unknown = Statistics::default();
        let Some((recipe, keys)) = keys_of(stage, &unknown) else { return Ok(0) };
        let pattern_count = stage.text().map_or(0, |(_, text)| {
            text.query().patterns().filter(|(_, pattern)| pattern.is_open()).count() as u64
        });
        let mut nanos = 0.0;
        for segment in &self.view.segments {
            let waiting = segment.waiting_bytes(recipe);
            nanos += if waiting > 0 {
                (Recipe::BYTE_NANOS * waiting) as f64
            } else if stage.text().is_some_and(|(_, text)| text.query().patterns().len() > 0) {
                // The lengths of their lists are known only when most of the work is done.
                let rows = u64::from(segment.row_count());
                (pattern_count * PATTERN_NANOS + pattern_count.max(1) * PATTERN_ROW_NANOS * rows)
                    as f64
            } else {
                let slices = Slices::of(segment, (recipe, keys.asked()), &Cancel::never())?;
                PostingsWay::cheapest(slices.costs(keys, segment.live_count(), stage.depth)).1
            };
        }
        #[expect(clippy::cast_possible_truncation, reason = "it saturates")]
        Ok(nanos as u64)
    }
}

/// What each segment is searched for.
struct Sought<'a> {
    recipe: &'a Recipe,
    question: KeysQuestion<'a>,
    min_recall: Option<f32>,
}

impl Job<'_> {
    /// Counts the stage's words in its scope.
    pub(super) fn count(&self) -> Result<Reply> {
        let (part, (recipe, text)) = (self.part, self.stage.text().ok_or_else(format::unfit)?);
        let exact =
            (self.task.work == Work::Spell).then(|| text.exact_query(recipe)).transpose()?;
        let query = exact.as_ref().unwrap_or(text.query());
        let filters = part.rule.as_deref().into_iter().chain(&part.forest.filters[text.scope]);
        let name =
            xxhash_rust::xxh3::xxh3_64(String::from_iter(filters.map(RowFilter::key)).as_bytes());
        let mut statistics =
            Statistics { word_rows: vec![0; query.words().len()], ..Statistics::default() };
        for (at, segment) in self.view.segments.iter().enumerate() {
            self.in_time(at, || {
                let mut scope = self.passing(text.scope, at)?;
                scope.rows.take_if(|_| {
                    Bug::DeletedRowsCounted.is(part.forest.bug)
                        && part.filters[text.scope].is_none()
                });
                if scope.count > 0 {
                    Slices::of(segment, (recipe, Asked::Words(query)), &part.cancel)?.count(
                        query,
                        (name, &scope),
                        &mut statistics,
                    );
                }
                Ok(())
            })?;
        }
        Ok(Reply { statistics, ..Reply::default() })
    }

    pub(super) fn search_keys(&self, among: Option<&[Passing]>) -> Result<Reply> {
        let Best { rows, segments, recalls } =
            if self.is_grouped() { self.best_groups()? } else { self.best(self.depth, among)? };
        let passing_rows = recalls.iter().map(|(passing, _)| passing).sum();
        let recall = Some(Recall::of_segments(recalls.into_iter()));
        let report = SearchReport { passing_rows, recall, ..SearchReport::default() };
        self.attempt.note(report, Vec::new());
        let mut rows =
            Vec::from_iter(rows.iter().map(|hit| self.row((hit.segment, hit.row), -hit.key)));
        if self.is_grouped() {
            self.give_keys(&mut rows)?;
        }
        Ok(Reply { rows, segments, ..Reply::default() })
    }

    /// For each word, its count in the task's row and its summand.
    pub(super) fn summands(&self) -> Result<Vec<(u32, f64)>> {
        let place = self.task.rows.first().and_then(|row| row.place);
        let (Ok((recipe, Keys::Text(text))), Some((at, row))) = (self.keys(), place) else {
            return Ok(Vec::new());
        };
        Ok(Slices::of(
            &self.view.segments[at],
            (recipe, Asked::Words(text.query)),
            &self.part.cancel,
        )?
        .summands(&text, row))
    }

    fn keys(&self) -> Result<(&Recipe, Keys<'_>)> {
        let word_count = self.stage.text().map_or(0, |(_, text)| text.query().words().len());
        let fits = self.task.statistics.word_rows.len() == word_count;
        keys_of(self.stage, &self.task.statistics).filter(|_| fits).ok_or_else(format::unfit)
    }

    /// The recall for which a sparse search may be pruned. Curves are of plain searches, and would tell
    /// a caller with a row rule of other rows.
    fn pruned_recall(&self) -> Option<f32> {
        let Action::Sparse(_, _, Effort::MinRecall(recall)) = self.stage.action else {
            return None;
        };
        let is_plain =
            !self.is_grouped() && self.radius().is_none() && self.part.forest.paging.is_none();
        (is_plain && recall < 1.0 && self.part.rule.is_none()).then_some(recall)
    }

    fn best(&self, k: usize, among: Option<&[Passing]>) -> Result<Best> {
        let ((recipe, keys), best) = (self.keys()?, Mutex::default());
        let min_recall = self.pruned_recall().filter(|_| among.is_none());
        let question = KeysQuestion {
            keys,
            k,
            score_min: self.radius().map_or(f32::NEG_INFINITY, f32::next_up),
            after: self.part.forest.cursor().map(|cursor| (cursor.score, cursor.id.borrowed())),
            cancel: &self.part.cancel,
        };
        self.threads.map(self.view.segments.len(), |at| {
            self.in_time(at, || {
                let passing = among
                    .map_or_else(|| self.passing(self.filter(), at), |all| Ok(all[at].clone()))?;
                if passing.count == 0 || self.attempt.is_lost(self.view, at) {
                    return Ok(());
                }
                self.search_segment(at, &passing, Sought { recipe, question, min_recall }, &best)
            })
        })?;
        Ok(best.into_inner())
    }

    /// Adds the best rows of a segment. It looks only for those that reach the k-th score so far.
    fn search_segment(
        &self,
        at: usize,
        passing: &Passing,
        Sought { recipe, mut question, min_recall }: Sought<'_>,
        best: &Mutex<Best>,
    ) -> Result<()> {
        let (segment, k) = (&self.view.segments[at], question.k);
        let slices = Slices::of(segment, (recipe, question.keys.asked()), question.cancel)?;
        let keys = question.keys;
        let costs = || slices.costs(keys, passing.count, k);
        let pruned = min_recall.and_then(|recall| slices.plan_pruned(&question, passing, recall));
        if min_recall.is_some() && self.part.forest.explain.is_none() {
            slices.offer_lesson(&question, passing);
        }
        if let Some(last) = best.lock().rows.get(k - 1) {
            question.score_min =
                -last.key / if Bug::BoundTooLow.is(self.part.forest.bug) { 0.9 } else { 1.0 };
        }
        // Prices take a look at the dictionary for each word.
        let has_one_way =
            passing.rows.is_none() && matches!(keys, Keys::Text(text) if text.needs_a_word());
        let search = || match &pruned {
            Some(plan) => slices.search_pruned(&question, passing, plan),
            None if has_one_way => slices.search(&question, passing, PostingsWay::MaxScore),
            None => slices.search(&question, passing, PostingsWay::cheapest(costs()).0),
        };
        let found = (!self.is_only_planned()).then(search).transpose()?.unwrap_or_default();
        let mut best = best.lock();
        best.recalls
            .push((passing.count, pruned.as_ref().map_or(Recall::EXACT, |plan| plan.recall)));
        best.rows.extend(found.hits.iter().map(|hit| Candidate {
            key: -hit.score,
            segment: at,
            row: hit.row,
        }));
        best.rows.sort_by(by_distance(self.view));
        best.rows.truncate(k);
        if self.part.forest.explain.is_some() {
            let ways = PostingsWay::ALL.map(PostingsWay::name).into_iter().zip(costs());
            let ways = ways.chain(pruned.as_ref().map(|plan| ("PRUNED", plan.nanos)));
            let candidates = pruned.map(|plan| (plan.candidates as u64, plan.recall.expected));
            let blocks = (found.blocks_read, found.blocks_skipped);
            let segment = StageSegment::new(segment, passing.count, ways);
            best.segments.push(StageSegment { blocks, candidates, ..segment });
        }
        Ok(())
    }

    /// The best rows of the best groups, or of the task's groups.
    fn best_groups(&self) -> Result<Best> {
        let mut k = self.part.forest.grouping.as_ref().ok_or_else(format::unfit)?.first_rows();
        loop {
            let best = self.best(k, None)?;
            let (picks, are_full) =
                self.pick_groups(best.rows.iter().map(|row| (row.segment, row.row)))?;
            if are_full || best.rows.len() < k {
                return Ok(Best { rows: picks.iter().map(|at| best.rows[*at]).collect(), ..best });
            }
            k *= GROWTH;
        }
    }
}
