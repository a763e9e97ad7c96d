//! Gives the rows of a formula the scores that it reads.

use std::collections::{HashMap, HashSet};

use super::Rounds;
use crate::trees::forest::Formula;
use crate::trees::format::{Load, Row};

impl Rounds {
    /// The same rows, each once.
    pub(super) fn with_scores(&self, formula: &Formula, mut rows: Vec<Row>) -> Vec<Row> {
        let mut seen = HashSet::with_capacity(rows.len());
        rows.retain(|row| seen.insert(row.id.clone()));
        let of_name = |name: &usize| -> HashMap<_, _> {
            let rows = self.states[formula.stages[*name]].rows.iter();
            rows.filter(|row| !row.is_null()).map(|row| (&row.id, row.score().to_bits())).collect()
        };
        let read = Vec::from_iter(formula.checked.scores().iter().map(of_name));
        for row in &mut rows {
            let scores = read.iter().map(|scores| scores.get(&row.id).copied()).collect();
            row.load = Some(Box::new(Load::Scores(scores)));
        }
        rows
    }
}
