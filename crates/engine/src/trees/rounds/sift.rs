//! Applies the filters of the facets to the rows that a stage has [found without them](crate::trees::forest::Ticks).

use vicinal_types::Result;

use super::Rounds;
use crate::trees::format::{Row, Work};

/// How far a sifted stage is, once it has found its rows.
#[derive(Default)]
pub(super) enum Sifting {
    #[default]
    Due,
    /// Its rows get their groups first.
    Grouping,
    /// These are all rows that it has found. The facets count them.
    Done(Vec<Row>),
}

impl Sifting {
    pub(super) fn unsifted(&self) -> Option<&[Row]> {
        if let Self::Done(rows) = self { Some(rows) } else { None }
    }
}

impl Rounds {
    /// Takes the next step with a sifted stage that waits for nothing.
    pub(super) fn sift(&mut self, at: usize) -> Result<()> {
        let stage = &self.forest.stages[at];
        let state = &mut self.states[at];
        let has_rows = !state.rows.is_empty();
        match state.sifting {
            Sifting::Due if has_rows && self.forest.grouping.is_some() => {
                (state.sifting, state.due) = (Sifting::Grouping, Some(Work::Group));
            }
            Sifting::Due | Sifting::Grouping => {
                state.sifting = Sifting::Done(state.rows.clone());
                state.due = (has_rows && stage.filter != stage.loose).then_some(Work::Sift);
            }
            Sifting::Done(_) => return Ok(()),
        }
        self.recount(at)
    }

    /// Takes the stage's rows with their groups, or those of them that pass.
    pub(super) fn take_sifted(&mut self, at: usize, mut rows: Vec<Row>) {
        rows.sort_unstable_by(|a, b| self.forest.stages[at].order(a, b));
        let state = &mut self.states[at];
        (state.rows, state.due) = (rows, None);
    }

    /// The rows of a stage before they are sifted.
    pub(super) fn unsifted(&self, at: usize) -> &[Row] {
        let state = &self.states[at];
        state.sifting.unsifted().unwrap_or(&state.rows)
    }
}
