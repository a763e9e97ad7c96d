//! The profile that a merged segment takes from an input, instead of measuring its own.

use vicinal_segment::{ColumnChoice, SealedView, SegmentFile};
use vicinal_types::{ColumnId, SegmentId};

/// A profile is measured anew whenever the numbers of a shard's segments pass a multiple of this. A
/// rewrite takes two numbers with its flush, so a profile serves at most eight. Unlike a count of
/// merges, the numbers are stored already, and equal on all replicas.
const SEGMENTS_PER_PROFILE: u64 = 16;

/// A segment that a merge replaces.
#[derive(Clone, Copy)]
pub(crate) struct Replaced<'a> {
    pub(crate) view: &'a SealedView,
    /// The number of its rows in the new segment.
    pub(crate) kept_count: u64,
}

/// The choice of the input whose profile still describes a column of the output, if there is one.
pub(super) fn inherited<'a>(
    inputs: &[Replaced<'a>],
    output: &SegmentFile,
    column: ColumnId,
) -> Option<&'a ColumnChoice> {
    let rows = u64::from(output.rows.len());
    let main = inputs.iter().find(|input| is_most(input.kept_count, rows))?;
    let choice = main.view.choice(column)?;
    // The sample's size and the hardness depend on the number of rows.
    let profiled = u64::from(choice.profile.rows);
    let is_alike = is_most(profiled, rows) && is_most(rows, profiled);
    (is_alike && period(main.view.file.id) == period(output.id)).then_some(choice)
}

/// Whether a part is at least two thirds of the whole.
fn is_most(part: u64, whole: u64) -> bool {
    3 * part >= 2 * whole
}

fn period(segment: SegmentId) -> u64 {
    segment.0 / SEGMENTS_PER_PROFILE
}
