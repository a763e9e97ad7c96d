//! What the parts are told for one work on one stage.

use vicinal_types::Result;

use super::Rounds;
use crate::request::trees::TreeExplain;
use crate::trees::forest::{Action, Ticks};
use crate::trees::format::{FoundWords, Row, Task, Work};

impl Rounds {
    pub(super) fn task(&self, stage: usize, work: Work) -> Result<Task> {
        let state = &self.states[stage];
        let checked = &self.forest.stages[stage];
        let mut rows = self.rows_of_task(stage, work)?;
        let mut now = None;
        let is_scored = !matches!(
            work.sent(),
            Work::Group | Work::Sift | Work::Fetch | Work::Tally | Work::TallyRows
        );
        let is_loose = is_scored && checked.ticks != Ticks::Hold && work != Work::Judge;
        if is_scored && let Action::Formula(formula) = &checked.action {
            rows = self.with_scores(formula, rows);
            now = formula.written.expression.uses_now().then_some(self.forest.now);
        }
        let queries = state.queries.as_ref().filter(|_| is_scored).cloned();
        let mut statistics = &state.statistics;
        if let Action::Order(order) = &checked.action {
            statistics = &self.states[checked.inputs[0]].statistics;
            now = order
                .written
                .iter()
                .any(|key| key.expression.uses_now())
                .then_some(self.forest.now);
        }
        let depth = Some(self.asked_depth(stage, work, rows.len()))
            .filter(|depth| is_loose || *depth != checked.depth);
        Ok(Task {
            stage,
            work: work.sent(),
            statistics: statistics.clone(),
            rows,
            now,
            queries,
            depth,
            words: None,
            is_loose,
            found_words: self.found_words(stage),
        })
    }

    /// The rows that a task is about.
    fn rows_of_task(&self, stage: usize, work: Work) -> Result<Vec<Row>> {
        let state = &self.states[stage];
        let checked = &self.forest.stages[stage];
        Ok(match (work, &self.forest.explain) {
            (Work::Judge, Some(TreeExplain::Why(id))) => {
                vec![Row::new(self.forest.name_of(id), 0.0, None)]
            }
            (
                Work::Spell
                | Work::Count
                | Work::Find
                | Work::Rest
                | Work::Judge
                | Work::Order
                | Work::Tally,
                _,
            ) => Vec::new(),
            (Work::Tie, _) => self.rows_of_siblings(stage),
            (Work::TallyRows, _) => self.unsifted_matches(stage).cloned().collect(),
            (Work::Score, _) if checked.is_order() => self.rows_to_order(stage),
            (Work::Look, _) => {
                let names = checked.examples.iter().flat_map(|examples| examples.rows());
                names.map(|name| Row::new(name.clone(), 0.0, None)).collect()
            }
            (Work::Score | Work::Vectors, _) => {
                let inputs = checked.inputs.iter();
                inputs.flat_map(|input| &self.states[*input].rows).cloned().collect()
            }
            (Work::Group | Work::Sift, _) => state.rows.clone(),
            (Work::GroupRest, _) => state.beyond.clone(),
            // The ranks of a stage that is shown count the rows before the offset too.
            (Work::Refill, _) if checked.is_shown => {
                self.grouped(stage, 0)?.into_iter().map(|at| state.rows[at].clone()).collect()
            }
            (Work::Refill | Work::Fetch, _) => self.hits(stage)?.0.into_iter().cloned().collect(),
        })
    }

    /// For the texts in the tree of a stage whose words are spared typos.
    fn found_words(&self, stage: usize) -> Vec<FoundWords> {
        let of_text = |stage: usize| {
            let is_found = self.forest.stages[stage].text()?.1.found_words()?.to_vec();
            Some(FoundWords { stage, is_found })
        };
        self.forest.trees[self.forest.tree_of(stage)].clone().filter_map(of_text).collect()
    }
}
