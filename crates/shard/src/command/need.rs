//! The feature level that a command needs, with the name of the feature for messages.

use super::format;
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef};
use vicinal_types::limits::SHORT_STRING_BYTES_MAX;
use vicinal_types::{ColumnId, Error, Result};

/// A feature and its level. Of two needs, the greater has the higher level.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct NeededLevel {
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

impl NeededLevel {
    /// Values that exceed [`SHORT_STRING_BYTES_MAX`]. A shard records whether it has had any.
    pub const LONG_TEXTS: Self = Self { level: 9, feature: "texts of more than 64 KiB" };

    /// Filters that [are extended](vicinal_filter::Expression::is_extended).
    pub const EXTENDED_FILTERS: Self =
        Self { level: 13, feature: "filters with items, bits, whole arrays or arithmetic on JSON" };

    /// Filters that have [the second extension](vicinal_filter::Expression::has_second_extension).
    pub const FILTER_FUNCTIONS: Self = Self {
        level: 14,
        feature: "filters with `any_item`, `ilike`, or functions of numbers, places or letters",
    };

    /// Writes on the condition of a row's version. Updates carry far values from this level on.
    pub const VERSIONS: Self = Self { level: 15, feature: "versions of rows" };

    /// Upserts that delete the other rows of a filter.
    pub const REPLACING: Self =
        Self { level: 16, feature: "writes that replace the rows of a filter" };

    /// What a write may need only while it is in the log, ascending. A shard records the last of each.
    pub const OF_LOG: [Self; 4] =
        [Self::EXTENDED_FILTERS, Self::FILTER_FUNCTIONS, Self::VERSIONS, Self::REPLACING];

    /// The highest level that a write can need without a record of it in its shard.
    #[expect(clippy::cast_possible_truncation, reason = "the list is short")]
    pub const ROWS_LEVEL_MAX: u32 = OF_ROWS.len() as u32;

    /// The need of a shard's command that this program has encoded.
    pub fn of_rows(command: &[u8]) -> Self {
        let level = format::level_of(command);
        if let Some(need) = Self::OF_LOG.into_iter().find(|need| need.level == level) {
            return need;
        }
        if level > Self::LONG_TEXTS.level {
            return Self { level, feature: "shard keys and splits" };
        }
        OF_ROWS.get(level as usize - 1).map_or(Self::LONG_TEXTS, |&feature| Self { level, feature })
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

/// The feature level that the values of a write need.
pub(super) fn level_of_values(scalars: &[(ColumnId, ArrayRef)]) -> u32 {
    let has_long_text = |values: &ArrayRef| {
        let values = values.as_list_opt::<i32>().map_or(values, |lists| lists.values());
        values.as_string_opt::<i32>().is_some_and(|texts| {
            let is_long = |(row, len)| len > SHORT_STRING_BYTES_MAX && texts.is_valid(row);
            texts.value_data().len() > SHORT_STRING_BYTES_MAX
                && texts.offsets().lengths().enumerate().any(is_long)
        })
    };
    if scalars.iter().any(|(_, values)| has_long_text(values)) {
        NeededLevel::LONG_TEXTS.level
    } else {
        1
    }
}
