//! What the depth of a stage cuts off: groups, and rows that tie with its last one.

use std::collections::HashSet;

use vicinal_types::Result;
use vicinal_types::limits::{HITS_MAX, K_MAX};

use super::{Rounds, groups};
use crate::trees::forest::{Action, Checked};
use crate::trees::format::{Row, Work};

/// The factor by which depths grow while groups are missing.
pub(super) const GROWTH: usize = 4;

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
        if stage.grows { (stage.depth * self.factors[at]).min(K_MAX) } else { stage.depth }
    }

    /// The rows that each part is to find in a task about `given` rows.
    pub(super) fn asked_depth(&self, at: usize, work: Work, given: usize) -> usize {
        let stage = &self.forest.stages[at];
        match work {
            Work::Order => self.depth(at) + self.rows_to_order(at).len(),
            Work::Find => self.depth(at) + usize::from(stage.is_fused && stage.text().is_some()),
            Work::Tie => given,
            Work::Rest => {
                let top = self.forest.trees[self.forest.tree_of(at)].end - 1;
                self.states[top].rest.map_or(0, |rest| rest.text_rows)
            }
            Work::Score if stage.is_top && self.forest.grouping.is_some() => given.max(stage.depth),
            Work::Look
            | Work::Spell
            | Work::Sift
            | Work::GroupRest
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
        self.unsifted(at).len() >= self.depth(at)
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
        Ok(if all.is_empty() || self.fills_page(top)? { Vec::new() } else { all })
    }

    /// Whether a top stage has all hits or groups that are asked for.
    pub(super) fn fills_page(&self, top: usize) -> Result<bool> {
        let common = &self.forest.common;
        if self.forest.first_pass.is_some() || !self.forest.has_hits() {
            return Ok(true);
        }
        let (hits, groups) = self.hits(top)?;
        Ok(common.k == if common.group_by.is_some() { groups.len() } else { hits.len() })
    }

    /// Whether more rows might match or be found, and the page is short for that.
    pub(super) fn is_ended_by_depth(&self, tree: usize) -> Result<bool> {
        let top = self.forest.trees[tree].end - 1;
        let Some(rest) = self.states[top].rest else {
            return Ok(!self.too_shallow(tree)?.is_empty());
        };
        let is_bounded = self.forest.sources[tree].handed.iter().any(|at| self.is_full(*at));
        Ok((rest.is_cut || is_bounded) && !self.fills_page(top)?)
    }

    /// Begins the trees anew with greater depths that lack groups. Says whether there are any.
    pub(super) fn deepen(&mut self) -> Result<bool> {
        if self.forest.grouping.is_none() {
            return Ok(false);
        }
        let mut rows: usize = (0..self.states.len()).map(|at| self.depth(at)).sum();
        let mut has_begun = false;
        for tree in 0..self.forest.trees.len() {
            self.memory.check_time()?;
            let growing = self.growing(tree)?;
            let more: usize = growing.iter().map(|at| (GROWTH - 1) * self.depth(*at)).sum();
            if !growing.is_empty() && rows + more <= HITS_MAX {
                growing.into_iter().for_each(|at| self.factors[at] *= GROWTH);
                self.begin_again(tree);
                (rows, has_begun) = (rows + more, true);
            }
        }
        Ok(has_begun)
    }

    /// The stages of a tree that are to hand up more rows. Those that serve a lower stage grow first, so that
    /// what it finds does not depend on the stages above it.
    fn growing(&self, tree: usize) -> Result<Vec<usize>> {
        let stages = self.forest.trees[tree].clone();
        if self.states[stages.end - 1].rest.is_some() {
            return Ok(Vec::new());
        }
        for served in stages.clone().map(Some).chain([None]) {
            let can_grow = |at: &usize| {
                let stage = &self.forest.stages[*at];
                stage.grows && stage.grows_for == served && self.depth(*at) < K_MAX
            };
            let own = Vec::from_iter(stages.clone().filter(can_grow));
            if !own.iter().any(|at| self.is_full(*at)) {
                continue;
            }
            let lacks_groups = match served {
                Some(at) => self.lacks_groups(at)?,
                None => self.hits_lack_groups(tree, &own)?,
            };
            if lacks_groups {
                return Ok(own);
            }
        }
        Ok(Vec::new())
    }

    /// Whether a sifted stage or a reranker has too few groups.
    fn lacks_groups(&self, at: usize) -> Result<bool> {
        let stage = &self.forest.stages[at];
        let common = &self.forest.common;
        if matches!(stage.action, Action::Rerank(_)) {
            return self.reranker_lacks_rows(at);
        }
        let skipped = if stage.is_top { common.offset } else { 0 };
        Ok(groups::count(self.unsifted(at))? < common.k + skipped)
    }

    /// Whether the hits lack groups that some stages might bring. A counted ranking has only its first page
    /// filled so, and is the same on every page.
    fn hits_lack_groups(&self, tree: usize, stages: &[usize]) -> Result<bool> {
        let top = self.forest.trees[tree].end - 1;
        let rules = self.forest.rules;
        if rules.is_whole && rules.is_counted && !self.forest.stages[top].is_order() {
            return Ok(groups::count(&self.states[top].rows)? < self.forest.common.k);
        }
        Ok(self.too_shallow(tree)?.iter().any(|at| stages.contains(at)))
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
