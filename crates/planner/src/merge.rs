//! Which sealed segments are merged into one.
//!
//! There are three reasons to merge. A segment with many deleted rows, or with many bytes in
//! dropped columns, is rewritten to reclaim space. Small segments are merged because every search
//! visits each one. While writes continue, small segments wait until there are several of similar
//! size. A row is then copied and indexed only once for each of a few size tiers. Once writes stop,
//! all segments that fit into one are merged, because searching one segment costs less than half as
//! much as searching four.
//!
//! While writes continue, a rewrite takes smaller segments along. Most hold the rows that replaced the
//! deleted ones. These go straight into the large graph, and get no index of their own first.
//!
//! A merge also takes the segments along whose updated rows have their place in the index of one of its own.
//!
//! The segments of a [load](crate::Load) have no index yet. All that fit are merged at once, so that
//! their rows are linked once.

use vicinal_types::{SegmentId, TenantKey, limits};

/// A segment is rewritten when more than one in this many rows is deleted. Files then take at most
/// 1.25 times the bytes of the live rows, and four rows are copied per row removed. At one in ten,
/// nine would be copied. At one in three, files would take 1.5 times the bytes.
pub const DELETED_ONE_IN: u64 = 5;

/// A segment is rewritten when more than one in this many bytes belongs to dropped columns. The
/// trade-off is the same as for deleted rows.
pub const DROPPED_ONE_IN: u64 = DELETED_ONE_IN;

/// Segments rewritten because of deletions are merged only up to this many live rows. A larger one
/// is rewritten alone. Removing rows from a graph takes a third of the time of joining it to
/// another, and the space is reclaimed before the next rewrite begins.
const REWRITTEN_ROWS: u64 = 1 << 16;

/// Minimum number of similar-sized segments in a merge. Each merge grows a segment by this factor,
/// so the number of times a row is copied is a logarithm to this base.
const SEGMENTS_MIN: usize = 4;

/// In a merge after writes have stopped, the largest segment has at most this many times the rows
/// of the others together. This bounds the rows copied for each of theirs.
const LARGEST_TO_OTHERS: u64 = 8;

/// Maximum number of segments in a merge, since all their graphs are read at the same time.
const SEGMENTS_MAX: usize = 8;

/// The same for segments without graphs. Searches visit each of them meanwhile.
const LOADED_SEGMENTS_MAX: usize = 64;

/// Segments with fewer live rows than this all count as one size. They have no substantial index,
/// and copying them costs almost nothing.
const SMALL_ROWS: u64 = 4_096;

/// The figures of a sealed segment that the merge policy uses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentFigures {
    /// The segment's id.
    pub id: SegmentId,
    /// Its rows, deleted ones included.
    pub rows: u64,
    /// Deleted rows that a merge may leave out.
    pub deleted_rows: u64,
    /// Bytes of its rows' file.
    pub bytes: u64,
    /// The part of `bytes` in dropped columns that a merge may leave out.
    pub dropped_bytes: u64,
    /// Whether its vectors were written for another metric, so that it should be written again.
    pub has_other_forms: bool,
    /// Whether it waits for an index. It is not merged for being small, because searches would be
    /// slow until that is done.
    pub lacks_index: bool,
    /// The segment in whose index most of its updated rows have their place.
    pub host: Option<SegmentId>,
    /// Bytes of the largest column of ids or scalars, as the next file would have it.
    pub column_bytes: u64,
}

/// How large a segment should be.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SegmentTarget {
    /// Rows.
    pub rows: u64,
    /// Bytes of the rows' file.
    pub bytes: u64,
    /// Bytes of one column of ids or scalars. A merge holds it in memory.
    pub column_bytes: u64,
}

/// Segments to be merged into one, or into nothing if none of their rows lives.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Merge {
    /// The segments to merge, oldest first.
    pub segments: Vec<SegmentId>,
    /// The reason for the merge.
    pub reason: MergeReason,
    /// If only the rows of this tenant are taken. The segments then stay.
    pub tenant: Option<TenantKey>,
}

/// Why segments are merged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MergeReason {
    /// Many of their rows are deleted.
    Deleted,
    /// Many of their bytes belong to dropped columns.
    Dropped,
    /// They are small.
    Small,
    /// They are to move to the store, or back from it.
    Tier,
    /// They have many rows of one tenant.
    Tenant,
}

/// Whether new rows are still being written.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Writes {
    /// More writes are expected.
    Going,
    /// There were no writes for a while, or a full merge was requested.
    Quiet,
}

/// The next merge, if any is worth its work.
///
/// Deleted rows have priority, starting with the segment that has the largest share of them. A
/// segment of the target size is left alone until its rows are deleted or its columns dropped.
pub fn choose_merge(
    segments: &[SegmentFigures],
    target: SegmentTarget,
    writes: Writes,
) -> Option<Merge> {
    let merge = deleted(segments, target, writes)
        .or_else(|| dropped(segments, target))
        .or_else(|| small(segments, target, writes))?;
    Some(with_successors(merge, segments, target))
}

/// Adds the segments whose rows have their place in the index of one that is merged, as far as they fit.
/// Those rows would else have to be linked anew.
pub fn with_successors(first: Merge, segments: &[SegmentFigures], target: SegmentTarget) -> Merge {
    let is_merged = |id: SegmentId| first.segments.contains(&id);
    let merged = segments.iter().filter(|of| is_merged(of.id));
    let others = segments.iter().filter(|of| !is_merged(of.id) && of.host.is_some_and(is_merged));
    let fitting = fitting_among(&Vec::from_iter(merged.chain(others)), target, LOADED_SEGMENTS_MAX);
    if fitting.len() > first.segments.len() { merge(fitting, first.reason) } else { first }
}

/// The first of some segments that are to change their tier, with those after it that fit.
pub fn choose_move(segments: &[SegmentFigures], target: SegmentTarget) -> Option<Merge> {
    let fitting = fitting(&segments.iter().collect::<Vec<_>>(), target);
    (!fitting.is_empty()).then(|| merge(fitting, MergeReason::Tier))
}

/// The merge of the oldest segments of a load. While writes go on, there is one only if no further
/// segment would fit into it.
pub fn choose_loaded(
    segments: &[SegmentFigures],
    target: SegmentTarget,
    writes: Writes,
) -> Option<Merge> {
    let all: Vec<_> = segments.iter().collect();
    let from = |first| (first, fitting_among(&all[first..], target, LOADED_SEGMENTS_MAX));
    let (first, fitting) = (0..all.len()).map(from).find(|(_, fitting)| fitting.len() > 1)?;
    let is_full = first + fitting.len() < all.len();
    (is_full || writes == Writes::Quiet).then(|| merge(fitting, MergeReason::Small))
}

/// The first of some runs of segments, with those after it that fit into one segment.
pub(crate) fn choose_part<'a>(
    runs: &[&'a SegmentFigures],
    target: SegmentTarget,
) -> Vec<&'a SegmentFigures> {
    fitting_among(runs, target, LOADED_SEGMENTS_MAX)
}

fn deleted(segments: &[SegmentFigures], target: SegmentTarget, writes: Writes) -> Option<Merge> {
    let mut heavy: Vec<_> = segments.iter().filter(|segment| segment.is_heavy()).collect();
    // Sort by the share of live rows, in millionths, because integers are totally ordered.
    heavy.sort_by_key(|segment| (segment.live_rows() * 1_000_000 / segment.rows, segment.id));
    let mut chosen = rewritten(&heavy, target);
    if writes == Writes::Going {
        chosen = with_smaller(chosen, segments, target);
    }
    (!chosen.is_empty()).then(|| merge(chosen, MergeReason::Deleted))
}

/// Adds the smallest other segments to a rewrite, as long as they have fewer rows in all.
fn with_smaller<'a>(
    mut chosen: Vec<&'a SegmentFigures>,
    segments: &'a [SegmentFigures],
    target: SegmentTarget,
) -> Vec<&'a SegmentFigures> {
    let mut others: Vec<_> = segments.iter().filter(|of| !chosen.contains(of)).collect();
    others.sort_by_key(|segment| (segment.live_rows(), segment.id));
    let mut room: u64 = chosen.iter().map(|of| of.live_rows()).sum();
    chosen.extend(others.into_iter().take_while(|of| {
        let fits = of.live_rows() < room;
        room = room.saturating_sub(of.live_rows());
        fits
    }));
    fitting(&chosen, target)
}

fn dropped(segments: &[SegmentFigures], target: SegmentTarget) -> Option<Merge> {
    let heavy: Vec<_> = segments
        .iter()
        .filter(|of| of.has_many_dropped() && !of.lacks_index || of.has_other_forms)
        .collect();
    let fitting = rewritten(&heavy, target);
    (!fitting.is_empty()).then(|| merge(fitting, MergeReason::Dropped))
}

/// The first segment to rewrite, together with others if they are small.
fn rewritten<'a>(heavy: &[&'a SegmentFigures], target: SegmentTarget) -> Vec<&'a SegmentFigures> {
    fitting(heavy, SegmentTarget { rows: target.rows.min(REWRITTEN_ROWS), ..target })
}

fn small(segments: &[SegmentFigures], target: SegmentTarget, writes: Writes) -> Option<Merge> {
    let is_small = |segment: &&SegmentFigures| {
        segment.live_rows() < target.rows
            && segment.live_bytes() < target.bytes
            && !segment.lacks_index
    };
    let mut small: Vec<_> = segments.iter().filter(is_small).collect();
    small.sort_by_key(|segment| (segment.live_rows(), segment.id));
    let chosen = match writes {
        Writes::Going => several_of_a_size(&small, target),
        Writes::Quiet => all_that_pay(&small, target),
    };
    (chosen.len() > 1).then(|| merge(chosen, MergeReason::Small))
}

/// The smallest group of several segments of similar size.
fn several_of_a_size<'a>(
    ascending: &[&'a SegmentFigures],
    target: SegmentTarget,
) -> Vec<&'a SegmentFigures> {
    let same = (0..ascending.len()).map(|first| {
        let largest = ascending[first].live_rows().max(SMALL_ROWS) * SEGMENTS_MIN as u64;
        let count = ascending[first..].partition_point(|of| of.live_rows() < largest);
        &ascending[first..first + count]
    });
    let several = same.filter(|same| same.len() >= SEGMENTS_MIN);
    several.map(|same| fitting(same, target)).find(|same| same.len() > 1).unwrap_or_default()
}

/// The smallest segments that fit into one, except any that are too large relative to the others.
fn all_that_pay<'a>(
    ascending: &[&'a SegmentFigures],
    target: SegmentTarget,
) -> Vec<&'a SegmentFigures> {
    let mut fitting = fitting(ascending, target);
    while let Some((largest, others)) = fitting.split_last() {
        let others: u64 = others.iter().map(|of| of.live_rows()).sum();
        if largest.live_rows() <= others * LARGEST_TO_OTHERS {
            break;
        }
        fitting.pop();
    }
    fitting
}

/// The longest prefix that fits into one and a half times the target, so that two slightly
/// oversized halves still fit together. It always includes the first segment.
fn fitting<'a>(segments: &[&'a SegmentFigures], target: SegmentTarget) -> Vec<&'a SegmentFigures> {
    fitting_among(segments, target, SEGMENTS_MAX)
}

fn fitting_among<'a>(
    segments: &[&'a SegmentFigures],
    target: SegmentTarget,
    count_max: usize,
) -> Vec<&'a SegmentFigures> {
    let (mut rows, mut bytes, mut column_bytes) = (0, 0, 0_u64);
    let mut fitting: Vec<&SegmentFigures> = Vec::new();
    for segment in segments.iter().take(count_max) {
        rows += segment.live_rows();
        bytes += segment.live_bytes();
        column_bytes = column_bytes.saturating_add(segment.column_bytes);
        let fits = rows <= target.rows + target.rows / 2
            && bytes <= target.bytes + target.bytes / 2
            && column_bytes
                <= (target.column_bytes + target.column_bytes / 2)
                    .min(limits::COLUMN_BYTES_MAX as u64);
        if !fits && !fitting.is_empty() {
            break;
        }
        fitting.push(segment);
    }
    fitting
}

fn merge(segments: Vec<&SegmentFigures>, reason: MergeReason) -> Merge {
    let mut segments: Vec<_> = segments.into_iter().map(|segment| segment.id).collect();
    segments.sort_unstable();
    Merge { segments, reason, tenant: None }
}

impl SegmentFigures {
    /// Rows that a merge would copy.
    pub fn live_rows(&self) -> u64 {
        self.rows.saturating_sub(self.deleted_rows)
    }

    /// Whether enough rows are deleted to rewrite the segment.
    pub fn is_heavy(&self) -> bool {
        self.deleted_rows * DELETED_ONE_IN > self.rows
    }

    /// Whether enough bytes belong to dropped columns to rewrite the segment.
    pub fn has_many_dropped(&self) -> bool {
        self.dropped_bytes * DROPPED_ONE_IN > self.bytes
    }

    /// Bytes of the live rows, assuming all rows have the same size.
    pub fn live_bytes(&self) -> u64 {
        let bytes = self.bytes.saturating_sub(self.dropped_bytes);
        let part = u128::from(bytes) * u128::from(self.live_rows());
        u64::try_from(part / u128::from(self.rows.max(1))).unwrap_or(u64::MAX)
    }
}

#[cfg(test)]
mod tests;
