//! The bug that a test planted. A release build has none, at no cost.

use vicinal_storage::{Bug, Log};

/// The bug that is planted on a node's disk, if any.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Planted {
    bug: Option<Bug>,
}

impl Planted {
    pub(crate) fn of(log: &Log) -> Self {
        Self { bug: log.bug() }
    }

    pub(crate) fn is(self, bug: Bug) -> bool {
        bug.is(self.bug)
    }
}
