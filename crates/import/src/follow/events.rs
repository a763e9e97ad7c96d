//! What a sync tells its caller.

use std::sync::Arc;
use vicinal_terminal::failure::Failure;

/// A change of its status.
pub enum Event {
    /// The collection has all commits before this time, in microseconds since 1970.
    InStep(u64),
    /// Something cannot be done now, or can again.
    Waiting {
        /// What, in a word or two.
        subject: String,
        /// Why.
        failure: Option<Failure>,
    },
    /// It begins or ends waiting for another sync. Meanwhile it has no lag.
    Spare(bool),
    /// The counts have changed.
    Flawed(Flawed),
}

/// The rows that are not as in the table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Flawed {
    /// Those that the collection lacks.
    pub left_out: usize,
    /// Those that it has without some value.
    pub incomplete: usize,
    /// Those whose text the model refuses.
    pub refused: usize,
}

pub(super) type Report = Arc<dyn Fn(Event) + Send + Sync>;

impl Flawed {
    /// The counts that are not 0, each behind a comma.
    pub fn clauses(self) -> String {
        let clause = |count, state| match count {
            0 => String::new(),
            1 => format!(", 1 row {state}"),
            _ => format!(", {count} rows {state}"),
        };
        clause(self.left_out, "left out")
            + &clause(self.incomplete, "without a value")
            + &clause(self.refused, "without an embedding")
    }
}
