//! The answer after the last round: hits, the scores of their stages, and plans.

use std::cell::LazyCell;
use std::collections::HashMap;
use std::ops::Range;

use vicinal_segment::{AnswerMemory, RowName};
use vicinal_types::{Effort, Result, RowBatch};

use super::Rounds;
use crate::request::explanation::Placement;
use crate::request::trees::{
    FuseMethod, StagePlan, StageScores, TreeAnswer, TreeExplain, Verdict, WordPlan,
};
use crate::request::{QueryHits, SearchAnswer, SearchReport};
use crate::trees::cursor::Cursor;
use crate::trees::forest::Action;
use crate::trees::format::Row;
use crate::trees::sizes::{TEXT_COPIES, name_bytes};

/// The id and the score of a hit, or its rank and its score in one stage.
const SCORED_BYTES: usize = 12;

impl Rounds {
    /// The answer without columns, highlights and report. Those are in the answers of the parts.
    ///
    /// # Errors
    /// As [`ask`](Self::ask).
    pub fn finish(self) -> Result<TreeAnswer> {
        let mut answer = self.empty();
        for (nth, tree) in self.forest.trees.iter().enumerate() {
            let (hits, groups) = self.hits(tree.end - 1)?;
            let names: usize = hits.iter().map(|row| name_bytes(&row.id)).sum();
            self.memory.take(SCORED_BYTES * hits.len() * tree.len() + TEXT_COPIES * names)?;
            self.memory.check_time()?;
            let (ids, scores) = (
                self.forest.ids(hits.iter().copied()),
                hits.iter().map(|row| row.score()).collect(),
            );
            let rows = RowBatch {
                ids,
                vectors: Vec::new(),
                null_vectors: Vec::new(),
                scalars: Vec::new(),
            };
            let keys =
                self.forest.keys(hits.iter().copied()).filter(|_| self.forest.tenant.is_none());
            answer.found.results.push(QueryHits {
                rows,
                keys,
                scores,
                groups,
                next: self.next_cursor(),
            });
            answer.stages.push(self.stage_scores(tree, &hits));
            answer.matches.push(self.matches(nth)?);
            answer.ended_by_depth.push(self.is_ended_by_depth(nth)?);
        }
        if self.forest.explain.is_some() {
            for at in 0..self.states.len() {
                let plan = self.plan(at);
                let words: usize = plan.words.iter().map(|word| word.word.len()).sum();
                self.memory.take(TEXT_COPIES * (plan.target.len() + words))?;
                answer.plans.push(plan);
            }
        }
        Ok(answer)
    }

    pub(in crate::trees) fn empty(&self) -> TreeAnswer {
        let found = SearchAnswer {
            results: Vec::new(),
            nearer: self.forest.nearer(),
            report: SearchReport::default(),
            missing: Vec::new(),
            memory: AnswerMemory::default(),
        };
        let (stages, highlights, matches, ended_by_depth, plans, reply) = Default::default();
        TreeAnswer {
            found,
            stages,
            highlights,
            matches,
            ended_by_depth,
            plans,
            reply,
            placement: Placement::Inline,
        }
    }

    fn next_cursor(&self) -> Option<Vec<u8>> {
        let ((search, _), state) = (self.forest.paging.as_ref()?, &self.states[0]);
        let top = self.states.len() - 1;
        let [last, _] = self.states[top].rows.get(self.forest.common.k - 1..)? else { return None };
        let cursor = Cursor {
            statistics: state.statistics.clone(),
            score: last.score(),
            key: self.forest.stages[top].is_order().then(|| last.order_key().to_vec()),
            id: last.id.clone(),
        };
        Some(match self.forest.stages[0].text().and_then(|(_, text)| text.found_words()) {
            Some(is_found) => Cursor::with_found_words(is_found, cursor.encode(*search)),
            None => cursor.encode(*search),
        })
    }

    fn stage_scores(&self, tree: &Range<usize>, hits: &[&Row]) -> Vec<StageScores> {
        let places = LazyCell::new(|| {
            HashMap::<_, _>::from_iter(hits.iter().enumerate().map(|(at, hit)| (&hit.id, at)))
        });
        let of_stage = |at: usize| {
            let mut scores = vec![None; hits.len()];
            for (rank, row) in (1..).zip(&self.states[at].rows) {
                if let Some(&hit) = places.get(&row.id) {
                    scores[hit] = Some((rank, row.score()));
                }
            }
            StageScores { name: self.forest.stages[at].name.clone(), hits: scores }
        };
        tree.clone().filter(|at| self.forest.stages[*at].is_shown).map(of_stage).collect()
    }

    fn plan(&self, at: usize) -> StagePlan {
        let (stage, state) = (&self.forest.stages[at], &self.states[at]);
        let (kind, target) = match &stage.action {
            _ if stage.examples.is_some() => ("recommend", stage.target()),
            Action::Dense { .. } => ("nearest", stage.target()),
            Action::Sparse(..) => ("sparse", stage.target()),
            Action::Multi(..) => ("multi", stage.target()),
            Action::Text(..) => ("text", stage.target()),
            Action::Fuse(FuseMethod::Rrf(_)) => ("fuse", "RRF"),
            Action::Fuse(FuseMethod::MinMax) => ("fuse", "MIN_MAX"),
            Action::Fuse(FuseMethod::Dbsf) => ("fuse", "DBSF"),
            Action::Fuse(FuseMethod::Arctan) => ("fuse", "ARCTAN"),
            Action::Formula(formula) => ("formula", formula.written.expression.text()),
            Action::Diverse(diverse) => ("diverse", &diverse.column.name[..]),
            Action::Rerank(_) => ("rerank", ""),
            Action::Order(order) => (
                "order",
                &Vec::from_iter(order.written.iter().map(|key| key.expression.text())).join(", ")[..],
            ),
        };
        let words = stage.text().into_iter().flat_map(|(_, text)| text.query().words());
        let counts = state.statistics.word_rows.iter().zip(state.statistics.idfs());
        let words = words.zip(counts).enumerate().map(|(nth, ((word, _), (&rows, idf)))| {
            let summand = state.judged.summands.get(nth).copied().unwrap_or_default();
            WordPlan { word: word.to_owned(), rows, idf, summand }
        });
        let mut segments = state.segments.clone();
        segments.sort_by_key(|plan| (plan.shard, plan.segment));
        StagePlan {
            name: stage.name.clone(),
            kind,
            target: target.to_owned(),
            inputs: stage
                .inputs
                .iter()
                .map(|input| self.forest.stages[*input].name.clone())
                .collect(),
            depth: self.depth(at),
            weight: stage.weight,
            scope_rows: state.statistics.row_count,
            length_sum: state.statistics.length_sum,
            words: words.collect(),
            segments,
            nanos: state.nanos,
            found: state.rows.len(),
            verdict: if let Some(TreeExplain::Why(id)) = &self.forest.explain {
                Some(self.verdict(at, &self.forest.name_of(id)))
            } else {
                None
            },
        }
    }

    fn verdict(&self, at: usize, id: &RowName) -> Verdict {
        let (stage, state) = (&self.forest.stages[at], &self.states[at]);
        let find = |at: usize| (1..).zip(&self.states[at].rows).find(|(_, row)| row.id == *id);
        let terms = state.weighed.as_ref().map_or(&state.judged.terms, |(_, terms)| terms).clone();
        if let Some((rank, row)) = find(at) {
            return Verdict { score: Some(row.score()), rank: Ok(rank), terms };
        }
        let is_handed =
            stage.inputs.is_empty() || stage.inputs.iter().any(|at| find(*at).is_some());
        let scored = self.scored(at, id, is_handed);
        let is_cut = |row: &Row| {
            self.is_full(at) && state.rows.last().is_some_and(|last| stage.order(last, row).is_lt())
        };
        let inner = self.forest.common.inner_radius.filter(|_| stage.is_top);
        let is_inside = |score| inner.is_some_and(|inner| stage.merit(score) > stage.merit(inner));
        let reason = match (state.judged.passes, &scored, &stage.action) {
            (None, ..) => "there is no such row",
            _ if self.is_example(at, id) => "it is an example",
            (Some(false), ..) => "it does not pass the filter",
            _ if !is_handed => "no input stage has returned it",
            _ if state.queries.as_ref().is_some_and(|queries| queries.positive.is_empty()) => {
                "the positive examples are all missing"
            }
            (_, None, _) if stage.examples.is_some() && !terms.is_empty() => {
                "it is nearer to a negative example than to any positive one"
            }
            (_, None, Action::Text(..)) => "it does not have the words that the query needs",
            (_, None, Action::Sparse(..)) => "it shares no index with the query",
            (_, None, Action::Rerank(_)) => "the model has not scored it",
            (_, None, _) => "it has no vector in this column",
            (_, Some(row), _) if !stage.reaches(row.score()) => "its score is outside the radius",
            (_, Some(row), _) if is_inside(row.score()) => "its score is inside the inner radius",
            _ if stage.is_top && self.forest.grouping.is_some() => {
                "it is not among the best rows of the best groups"
            }
            (_, Some(row), _) if is_cut(row) => &format!(
                "it is not among the best {}; raise {}",
                self.depth(at),
                if stage.is_top { "k" } else { "depth" }
            ),
            (_, _, Action::Multi(..) | Action::Dense { .. }) => {
                "the index has missed it; raise min_recall"
            }
            (_, _, Action::Sparse(_, _, Effort::MinRecall(_))) => {
                "pruning has missed it; raise min_recall"
            }
            _ => "it was written during the search",
        };
        Verdict { score: scored.as_ref().map(Row::score), rank: Err(reason.to_owned()), terms }
    }

    /// A row with the score that a stage would give it.
    fn scored(&self, at: usize, id: &RowName, is_handed: bool) -> Option<Row> {
        let (stage, state) = (&self.forest.stages[at], &self.states[at]);
        match stage.action {
            Action::Formula(_) if !is_handed => None,
            Action::Fuse(method) => self.fused(stage, method).into_iter().find(|row| row.id == *id),
            Action::Rerank(_) => self.reranked(stage).into_iter().find(|row| row.id == *id),
            Action::Diverse(_) => state.weighed.as_ref().map(|(row, _)| row.clone()),
            Action::Dense { .. }
            | Action::Sparse(..)
            | Action::Multi(..)
            | Action::Text(..)
            | Action::Order(_)
            | Action::Formula(_) => state.judged.rows.first().cloned(),
        }
    }
}
