//! How large segments and their indexes may get on a node.

use crate::index::declaration::declared;
use crate::{SegmentTarget, estimate_build_bytes};
use vicinal_types::{IndexSpec, VectorType, limits};

/// Percent of the memory shared by all indexes that declare no budget.
pub const INDEX_MEMORY_PERCENT: u64 = 60;

/// One index build takes at most all memory divided by this.
pub const BUILD_PART: u64 = 2;

/// The target of a far segment. Every search pays for each one, and its lists need little memory.
pub const FAR_TARGET: SegmentTarget =
    SegmentTarget { rows: 8 << 20, bytes: 64 << 30, column_bytes: 64 << 30 };

/// However little memory there is, a target has this many rows or bytes of vectors. Many small graphs
/// are slower than one smaller index.
const ROWS_MIN: u64 = 1 << 20;
const BYTES_MIN: u64 = 512 << 20;

/// A column of scalars takes at most all memory divided by this.
const COLUMN_PART: u64 = 16;

/// The target of near segments with these vector columns. A merge may exceed a target by half, and
/// its builds still have their memory.
pub fn near_target(
    memory: u64,
    columns: impl IntoIterator<Item = (VectorType, IndexSpec)>,
) -> SegmentTarget {
    let (mut row_bytes, mut build_bytes) = (0, 0);
    for (vector, spec) in columns {
        let params = declared(ROWS_MIN, vector, &spec).0;
        build_bytes += estimate_build_bytes(ROWS_MIN, vector, &params).div_ceil(ROWS_MIN);
        row_bytes += vector.row_bytes() as u64;
    }
    // A scan builds nothing, and gains nothing from larger segments.
    let most = (memory / BUILD_PART).checked_div(build_bytes).unwrap_or(0);
    let least = ROWS_MIN.min(BYTES_MIN / row_bytes.max(1));
    let rows = (most.min(limits::SEGMENT_ROWS_MAX as u64) / 3 * 2).max(least);
    let column_bytes = (memory / COLUMN_PART).max(BYTES_MIN);
    SegmentTarget { rows, bytes: rows * row_bytes + column_bytes, column_bytes }
}
