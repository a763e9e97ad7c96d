//! The feature level that a command needs, with the name of the feature for messages.

use super::format;
use vicinal_types::{Error, Result};

/// A feature and its level. Of two needs, the greater has the higher level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Need {
    /// The feature level.
    pub level: u32,
    /// The feature, in the plural.
    pub feature: &'static str,
}

/// The features that each level brings to the commands of shards, from level 1 on.
const OF_ROWS: [&str; 5] = [
    "writes",
    "deletes by filter",
    "updates",
    "writes with a condition, a row rule or a ttl",
    "rows without a vector",
];

impl Need {
    /// The highest level that a command of a shard can need.
    #[expect(clippy::cast_possible_truncation, reason = "the list is short")]
    pub const ROWS_LEVEL_MAX: u32 = OF_ROWS.len() as u32;

    /// The need of a shard's command that this program has encoded.
    pub fn of_rows(command: &[u8]) -> Self {
        let level = format::level_of(command);
        Self { level, feature: OF_ROWS[level as usize - 1] }
    }

    /// Checks that the feature may be written at the level in force.
    ///
    /// # Errors
    /// `Invalid` naming the feature, both levels and the way out.
    pub fn check(self, in_force: u32) -> Result<()> {
        let Self { level, feature } = self;
        if level <= in_force {
            return Ok(());
        }
        Err(Error::invalid(format!(
            "{feature} need feature level {level}, but the level is held at {in_force}; raise it with `vicinal cluster upgrade`, which ends the way back to an earlier release"
        )))
    }
}
