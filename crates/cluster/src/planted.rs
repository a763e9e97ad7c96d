//! The bug that a test planted. Without the feature `seeded-bugs` there is none, at no cost.

use vicinal_storage::Log;

/// The bug that is planted on a node's disk, if any.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Planted {
    #[cfg(feature = "seeded-bugs")]
    pub(crate) bug: Option<vicinal_storage::Bug>,
}

impl Planted {
    #[cfg(feature = "seeded-bugs")]
    pub(crate) fn of(log: &Log) -> Self {
        Self { bug: log.bug() }
    }

    #[cfg(not(feature = "seeded-bugs"))]
    pub(crate) fn of(_: &Log) -> Self {
        Self {}
    }
}

/// Whether the named bug is the planted one. A function could not name it without the feature.
macro_rules! is_planted {
    ($planted:expr, $bug:ident) => {{
        let _planted: $crate::planted::Planted = $planted;
        #[cfg(feature = "seeded-bugs")]
        let is_on = _planted.bug == Some(vicinal_storage::Bug::$bug);
        #[cfg(not(feature = "seeded-bugs"))]
        let is_on = false;
        is_on
    }};
}

pub(crate) use is_planted;
