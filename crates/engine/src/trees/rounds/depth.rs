//! What the depth of a stage cuts off: groups, and rows that tie with its last one.

use std::collections::HashSet;

use vicinal_types::Result;
use vicinal_types::limits::{HITS_MAX, K_MAX};

use super::Rounds;
use crate::trees::forest::Checked;
use crate::trees::format::{Row, Work};

/// The factor by which depths grow while groups are missing.
const GROWTH: usize = 4;

/// Whether a fusion may lack rows of a search that tie with the last of its `depth`. A text has found one
/// row more. An index is tuned for the depth itself, so there a tie shows only within it.
pub(super) fn cuts_tie(stage: &Checked, rows: &[Row], depth: usize) -> bool {
    let end = if stage.text().is_some() { depth + 1 } else { depth };
    stage.is_fused
        && stage.inputs.is_empty()
        && end > 1
        && rows.len() >= end
        && rows[end - 2].ties(&rows[end - 1])
}

impl Rounds {
    /// The rows that a stage hands up now.
    pub(super) fn depth(&self, at: usize) -> usize {
        let stage = &self.forest.stages[at];
        if stage.grows {
            (stage.depth * self.factors[self.forest.tree_of(at)]).min(K_MAX)
        } else {
            stage.depth
        }
    }

    /// The rows that each part is to find in a task about `given` rows.
    pub(super) fn asked_depth(&self, at: usize, work: Work, given: usize) -> usize {
        let stage = &self.forest.stages[at];
        match work {
            Work::Order => self.depth(at) + self.rows_to_order(at).len(),
            Work::Find => self.depth(at) + usize::from(stage.is_fused && stage.text().is_some()),
            Work::Tie => given,
            Work::Score if stage.is_top && self.forest.grouping.is_some() => given.max(stage.depth),
            Work::Look
            | Work::Count
            | Work::Refill
            | Work::Score
            | Work::Vectors
            | Work::Group
            | Work::Fetch
            | Work::Judge
            | Work::Tally
            | Work::TallyRows => self.depth(at),
        }
    }

    pub(super) fn is_full(&self, at: usize) -> bool {
        self.states[at].rows.len() >= self.depth(at)
    }

    /// The stages of a tree whose depth has kept it from having k hits.
    pub(super) fn too_shallow(&self, tree: usize) -> Result<Vec<usize>> {
        let (stages, is_grouped) = (&self.forest.trees[tree], self.forest.grouping.is_some());
        let (top, mut all) = (stages.end - 1, Vec::from_iter(stages.start..stages.end - 1));
        if self.forest.stages[top].is_order() {
            all = self.forest.sources[tree]
                .handed
                .iter()
                .copied()
                .chain(is_grouped.then_some(top))
                .collect();
        }
        all.retain(|at| self.is_full(*at));
        let has_all = all.is_empty() || {
            let (hits, groups) = self.hits(top)?;
            self.forest.common.k == if is_grouped { groups.len() } else { hits.len() }
        };
        Ok(if has_all { Vec::new() } else { all })
    }

    /// Begins the trees anew with greater depths that lack groups. Says whether there are any.
    pub(super) fn deepen(&mut self) -> Result<bool> {
        if self.forest.grouping.is_none() {
            return Ok(false);
        }
        let (mut rows, mut has_begun) =
            ((0..self.states.len()).map(|at| self.depth(at)).sum::<usize>(), false);
        for tree in 0..self.factors.len() {
            self.memory.check_time()?;
            let can_grow = |at: &usize| self.forest.stages[*at].grows && self.depth(*at) < K_MAX;
            let more: usize = self.forest.trees[tree]
                .clone()
                .filter(can_grow)
                .map(|at| (GROWTH - 1) * self.depth(at))
                .sum();
            if rows + more <= HITS_MAX && self.too_shallow(tree)?.iter().any(can_grow) {
                self.factors[tree] *= GROWTH;
                self.begin_again(tree);
                (rows, has_begun) = (rows + more, true);
            }
        }
        Ok(has_begun)
    }

    /// Has the inputs of a fusion whose ties are cut score the rows of the others. Says whether any do.
    pub(super) fn ask_for_ties(&mut self, fusion: &Checked) -> bool {
        let before = self.asked.len();
        for &input in &fusion.inputs {
            if std::mem::take(&mut self.states[input].has_cut_tie)
                && !self.rows_of_siblings(input).is_empty()
            {
                self.states[input].due = Some(Work::Tie);
                self.asked.push((input, Work::Tie));
            }
        }
        self.asked.len() > before
    }

    /// The rows that only the other inputs of its fusion have.
    pub(super) fn rows_of_siblings(&self, at: usize) -> Vec<Row> {
        let mut seen = HashSet::<_>::from_iter(self.states[at].rows.iter().map(|row| &row.id));
        let fusion = self.forest.stages[at..].iter().find(|stage| stage.inputs.contains(&at));
        let rows = fusion
            .iter()
            .flat_map(|fusion| &fusion.inputs)
            .flat_map(|input| &self.states[*input].rows);
        rows.filter(|row| seen.insert(&row.id)).cloned().collect()
    }

    /// Adds those of them that tie with the stage's last row.
    pub(super) fn add_ties(&mut self, at: usize, mut rows: Vec<Row>) {
        let state = &mut self.states[at];
        rows.retain(|row| state.rows.last().is_some_and(|last| last.ties(row)));
        state.rows.append(&mut rows);
        state.rows.sort_by(|a, b| self.forest.stages[at].order(a, b));
        state.due = None;
    }
}
