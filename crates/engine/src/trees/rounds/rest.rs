//! Lets the other matches of a tree follow its ranked rows, so that its pages go on to the total.
//!
//! First come the rows that stages have found and not handed to the top, and then the further matches of each
//! text by its scores. Neither order depends on the page, so pages fit together. With groups, such rows only
//! make new groups.

use std::collections::{HashMap, HashSet};

use vicinal_types::Result;
use vicinal_types::limits::K_MAX;

use super::Rounds;
use super::depth::GROWTH;
use crate::search::GroupKey;
use crate::trees::forest::Action;
use crate::trees::format::{Row, Work};

/// How far the rows that follow are known.
#[derive(Clone, Copy)]
pub(super) struct Rest {
    /// The number of ranked rows.
    ranked: usize,
    /// The first matches of each text that are asked for.
    pub(super) text_rows: usize,
    /// Whether a text has more matches than these.
    pub(super) is_cut: bool,
    step: Step,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Step {
    Finding,
    Grouping,
    Done,
}

impl Rounds {
    /// Takes the next step in each tree whose ranked rows end before its page does. Says whether there was any.
    pub(super) fn add_rests(&mut self) -> Result<bool> {
        if !self.forest.rules.has_rest || self.forest.first_pass.is_some() {
            return Ok(false);
        }
        let mut has_stepped = false;
        for tree in 0..self.forest.trees.len() {
            let top = self.forest.trees[tree].end - 1;
            if self.forest.sources[tree].ranking.first() != Some(&top) {
                continue;
            }
            match self.states[top].rest {
                None if self.fills_page(top)? => continue,
                None => {
                    let common = &self.forest.common;
                    let size = common.group_by.as_ref().map_or(1, |groups| groups.size);
                    let ranked = self.states[top].rows.len();
                    self.ask_for_rest(tree, ranked, (common.k + common.offset) * size);
                }
                Some(rest @ Rest { step: Step::Finding, .. }) => self.list_rest(tree, rest),
                Some(rest @ Rest { step: Step::Grouping, .. }) => self.append_rest(tree, rest)?,
                Some(Rest { step: Step::Done, .. }) => continue,
            }
            self.recount(top)?;
            has_stepped = true;
        }
        Ok(has_stepped)
    }

    fn ask_for_rest(&mut self, tree: usize, ranked: usize, text_rows: usize) {
        for &text in &self.forest.sources[tree].texts {
            if self.is_full(text) && text_rows > self.depth(text) {
                self.states[text].due = Some(Work::Rest);
            }
        }
        let top = &mut self.states[self.forest.trees[tree].end - 1];
        top.rows.truncate(ranked);
        top.rest = Some(Rest { ranked, text_rows, is_cut: false, step: Step::Finding });
    }

    /// Takes the first matches of a text from all parts.
    pub(super) fn take_rest(&mut self, at: usize, mut rows: Vec<Row>) {
        rows.sort_unstable_by(|a, b| self.forest.stages[at].order(a, b));
        rows.truncate(self.asked_depth(at, Work::Rest, 0));
        let state = &mut self.states[at];
        (state.beyond, state.due) = (rows, None);
    }

    /// Lists the rows that follow, each once.
    fn list_rest(&mut self, tree: usize, mut rest: Rest) {
        let sources = &self.forest.sources[tree];
        let top = self.forest.trees[tree].end - 1;
        let mut lists = Vec::new();
        for at in &sources.ranking[1..] {
            lists.extend([&self.states[*at].rows, &self.states[*at].beyond]);
        }
        lists.extend(sources.texts.iter().chain(&sources.handed).map(|at| &self.states[*at].rows));
        for text in sources.texts.iter().filter(|text| self.is_full(**text)) {
            let further = &self.states[*text].beyond;
            lists.push(further);
            // The matches of the next text come only behind all of this one.
            rest.is_cut = further.is_empty() || further.len() >= rest.text_rows;
            if rest.is_cut {
                break;
            }
        }
        let ranked = &self.states[top].rows;
        // A fusion gives 0 for what none of its inputs has.
        let is_fused = matches!(self.forest.stages[top].action, Action::Fuse(_));
        let is_least = ranked.last().is_none_or(|last| last.score() >= 0.0);
        let score = if is_fused && is_least { 0.0 } else { f32::MIN };
        let mut seen = HashSet::<_>::from_iter(ranked.iter().map(|row| &row.id));
        let unseen = lists.into_iter().flatten().filter(|row| seen.insert(&row.id));
        let rows = Vec::from_iter(unseen.map(|row| Row::new(row.id.clone(), score, row.place)));
        let state = &mut self.states[top];
        if self.forest.grouping.is_some() && !rows.is_empty() {
            (state.beyond, state.due) = (rows, Some(Work::GroupRest));
        } else {
            state.rows.extend(rows);
        }
        let step = if self.forest.grouping.is_some() { Step::Grouping } else { Step::Done };
        state.rest = Some(Rest { step, ..rest });
    }

    /// Gives the rows that follow their groups. Those that are gone are left out.
    pub(super) fn take_groups_of_rest(&mut self, top: usize, rows: Vec<Row>) {
        let mut keys = HashMap::<_, _>::from_iter(rows.into_iter().map(|row| (row.id, row.key)));
        let state = &mut self.states[top];
        state.beyond.retain_mut(|row| keys.remove(&row.id).map(|key| row.key = key).is_some());
        state.due = None;
    }

    /// Appends the rows of new groups, and asks the texts for more if these are too few.
    fn append_rest(&mut self, tree: usize, rest: Rest) -> Result<()> {
        let top = self.forest.trees[tree].end - 1;
        let state = &mut self.states[top];
        let known = state.rows.iter().map(|row| GroupKey::of(row.key.as_ref()));
        let known: HashSet<_> = known.collect::<Result<_>>()?;
        let mut new = Vec::new();
        for row in std::mem::take(&mut state.beyond) {
            if !known.contains(&GroupKey::of(row.key.as_ref())?) {
                new.push(row);
            }
        }
        state.rows.append(&mut new);
        state.rest = Some(Rest { step: Step::Done, ..rest });
        if rest.is_cut && rest.text_rows < K_MAX && !self.fills_page(top)? {
            self.ask_for_rest(tree, rest.ranked, (GROWTH * rest.text_rows).min(K_MAX));
        }
        Ok(())
    }
}
