//! The rows that a model scores, and their new order.

use vicinal_types::Result;

use super::Rounds;
use crate::trees::forest::{Action, Checked};
use crate::trees::format::Row;

impl Rounds {
    /// The rows of a reranker's input with their new scores.
    pub(super) fn reranked(&self, stage: &Checked) -> Vec<Row> {
        let (input, rows) =
            (&self.forest.stages[stage.inputs[0]], &self.states[stage.inputs[0]].rows);
        let scored = |row: &Row| {
            let score = if let Action::Rerank(Some(scores)) = &stage.action {
                *scores.get(&row.id)?
            } else {
                input.merit(row.score())
            };
            Some(Row::new(row.id.clone(), score + 0.0, row.place))
        };
        rows.iter().filter_map(scored).collect()
    }

    /// The places of the rows to score in a search for groups. These are the rows that the answer would have
    /// without a model, and then the best others, up to `count`.
    pub(super) fn to_score(&self, top: usize, count: usize) -> Result<Vec<usize>> {
        let mut places = self.grouped(top, 0)?;
        places.sort_unstable();
        let others =
            (0..self.states[top].rows.len()).filter(|at| places.binary_search(at).is_err());
        let others = Vec::from_iter(others.take(count));
        places.extend(others);
        places.truncate(count);
        places.sort_unstable();
        Ok(places)
    }

    /// Whether the input of a reranker should hand up more rows in a search for groups. The first pass needs
    /// its groups, and the second the rows that the first has found.
    pub(super) fn reranker_lacks_rows(&self, at: usize) -> Result<bool> {
        let stage = &self.forest.stages[at];
        Ok(if let Action::Rerank(Some(scores)) = &stage.action {
            let rows = self.states[stage.inputs[0]].rows.iter();
            rows.filter(|row| scores.contains_key(&row.id)).count() < scores.len()
        } else {
            let count = self.forest.first_pass.map_or(0, |pass| pass.rows);
            super::groups::count(&self.states[at].rows)? < count.min(self.forest.common.k)
        })
    }
}
