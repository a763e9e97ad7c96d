//! Tests which segments are merged, and that merging terminates.

use super::*;
use proptest::prelude::*;

const TARGET: SegmentTarget =
    SegmentTarget { rows: 262_144, bytes: 512 << 20, column_bytes: 1 << 40 };

/// Segments of 512 bytes a row, from their rows and deleted rows.
fn segments(rows: &[(u64, u64)]) -> Vec<SegmentFigures> {
    let figures = |(id, &(rows, deleted_rows)): (u64, &(u64, u64))| SegmentFigures {
        id: SegmentId(id),
        rows,
        deleted_rows,
        bytes: rows * 512,
        dropped_bytes: 0,
        has_other_forms: false,
        lacks_index: false,
        host: None,
        column_bytes: 0,
    };
    (1..).zip(rows).map(figures).collect()
}

fn check(rows: &[(u64, u64)], expected: Option<(&[u64], MergeReason)>) {
    check_when(Writes::Going, rows, expected);
}

fn check_when(writes: Writes, rows: &[(u64, u64)], expected: Option<(&[u64], MergeReason)>) {
    let chosen = choose_merge(&segments(rows), TARGET, writes);
    let chosen = chosen
        .map(|merge| (merge.segments.iter().map(|id| id.0).collect::<Vec<_>>(), merge.reason));
    assert_eq!(chosen, expected.map(|(ids, reason)| (ids.to_vec(), reason)), "{rows:?}");
}

#[test]
fn segments_with_many_deleted_rows_are_written_anew() {
    let check = |rows: &[(u64, u64)], expected| check_when(Writes::Quiet, rows, expected);
    let full = 262_144;
    check(&[(full, 0), (full, full / 5)], None);
    check(&[(full, 0), (full, full / 5 + 1)], Some((&[2], MergeReason::Deleted)));
    // The one with the most deleted rows first, large ones one by one.
    let half = full / 2;
    check(
        &[(full, half - 7), (full, half + 7), (full, half), (full, 0)],
        Some((&[2], MergeReason::Deleted)),
    );
    // Small segments go together, as long as the result stays small.
    check(&[(50_000, 10_001); 2], Some((&[1, 2], MergeReason::Deleted)));
    check(&[(50_000, 10_001); 4], Some((&[1, 2], MergeReason::Deleted)));
    check(&[(10, 9), (20, 10), (full, half)], Some((&[1, 2], MergeReason::Deleted)));
    // A segment whose only row is deleted is merged away.
    check(&[(1, 1)], Some((&[1], MergeReason::Deleted)));
    // The segment's size does not matter.
    check(&[(9 * full, 2 * full)], Some((&[1], MergeReason::Deleted)));
}

#[test]
fn beside_writes_a_rewrite_takes_smaller_segments_along() {
    let (heavy, rewrite) = ((80_000, 16_001), MergeReason::Deleted);
    check(&[heavy, (16_000, 0), (33, 0), (900, 800)], Some((&[1, 2, 3, 4], rewrite)));
    // They have fewer rows than the rewrite, and all fit into one segment.
    check(&[heavy, (40_000, 0), (30_000, 0)], Some((&[1, 3], rewrite)));
    check(&[(80_000, 0), (16_000, 4_000), (33, 0)], Some((&[2, 3], rewrite)));
    check(&[(480_000, 100_000), (20_000, 0)], Some((&[1], rewrite)));
    check_when(Writes::Quiet, &[heavy, (16_000, 0)], Some((&[1], rewrite)));
}

#[test]
fn the_rewrite_of_a_host_takes_all_its_successors_along() {
    let rows = [[(80_000, 30_000), (50_000, 0)].as_slice(), &[(1_000, 0); 30]].concat();
    let mut figures = segments(&rows);
    figures[2..].iter_mut().for_each(|of| of.host = Some(SegmentId(1)));
    figures[31].host = Some(SegmentId(2));
    for writes in [Writes::Going, Writes::Quiet] {
        let merged = choose_merge(&figures, TARGET, writes).expect("a rewrite").segments;
        let is_merged = |id| merged.contains(&SegmentId(id));
        assert!(is_merged(1) && (3..32).all(is_merged) && !is_merged(2), "{merged:?}");
    }
}

#[test]
fn a_segment_without_its_index_joins_only_a_rewrite() {
    let merged = |first, writes| {
        let mut segments = segments(&[first, (16_000, 0)]);
        segments[1].lacks_index = true;
        choose_merge(&segments, TARGET, writes).map(|merge| merge.segments.len())
    };
    assert_eq!(merged((80_000, 16_001), Writes::Going), Some(2));
    assert_eq!(merged((80_000, 0), Writes::Quiet), None);
}

#[test]
fn columns_of_texts_that_no_array_could_hold_stay_apart() {
    let figures = |gib: [u64; 4]| {
        (1..).zip(gib).map(|(id, gib)| SegmentFigures {
            id: SegmentId(id),
            rows: 10_000,
            deleted_rows: 0,
            bytes: 0,
            dropped_bytes: 0,
            has_other_forms: false,
            lacks_index: false,
            host: None,
            column_bytes: gib << 30,
        })
    };
    let check = |gib, expected: &[u64]| {
        let figures: Vec<_> = figures(gib).collect();
        let merge = choose_merge(&figures, TARGET, Writes::Going);
        let chosen = merge.map_or_else(Vec::new, |merge| merge.segments);
        assert_eq!(chosen, expected.iter().map(|id| SegmentId(*id)).collect::<Vec<_>>());
    };
    check([0, 0, 0, 0], &[1, 2, 3, 4]);
    check([0, 1, 0, 1], &[1, 2, 3]);
    check([1, 1, 1, 1], &[]);
}

#[test]
fn segments_of_which_much_is_dropped_are_written_anew_after_those_of_deleted_rows() {
    let check = |segments: &[(u64, u64, u64)], expected: Option<(&[u64], MergeReason)>| {
        let figures = |(id, &(rows, deleted_rows, dropped))| SegmentFigures {
            id: SegmentId(id),
            rows,
            deleted_rows,
            bytes: rows * 500,
            dropped_bytes: rows * dropped,
            has_other_forms: false,
            lacks_index: false,
            host: None,
            column_bytes: 0,
        };
        let figures: Vec<_> = (1..).zip(segments).map(figures).collect();
        let chosen = choose_merge(&figures, TARGET, Writes::Going);
        let chosen = chosen
            .map(|merge| (merge.segments.iter().map(|id| id.0).collect::<Vec<_>>(), merge.reason));
        assert_eq!(chosen, expected.map(|(ids, reason)| (ids.to_vec(), reason)), "{segments:?}");
    };
    let full = 262_144;
    check(&[(full, 0, 100), (full, 0, 0)], None);
    check(&[(full, 0, 100), (full, 0, 101)], Some((&[2], MergeReason::Dropped)));
    check(&[(full, 0, 499), (full, full / 4, 0)], Some((&[2], MergeReason::Deleted)));
    // Small ones together, large ones one by one.
    check(&[(20_000, 0, 400); 5], Some((&[1, 2, 3, 4], MergeReason::Dropped)));
    check(&[(full / 2, 0, 400); 4], Some((&[1], MergeReason::Dropped)));
    check(&[(full * 4, 0, 200), (full, 0, 200)], Some((&[1], MergeReason::Dropped)));
}

#[test]
fn small_segments_wait_for_others_of_their_size() {
    check(&[(10, 0), (4_000, 0), (1, 0)], None);
    check(&[(10, 0), (4_000, 0), (1, 0), (20, 0)], Some((&[1, 2, 3, 4], MergeReason::Small)));
    check(&[(60_000, 0), (17_000, 0), (10, 0), (5_000, 0)], None);
    let sixty = (60_000, 0);
    check(&[sixty, (10, 0), sixty, sixty, sixty], Some((&[1, 3, 4, 5], MergeReason::Small)));
    check(&[(262_144, 0); 9], None);
    check(&[(10, 0); 20], Some((&[1, 2, 3, 4, 5, 6, 7, 8], MergeReason::Small)));
    // Two that would be too large together stay apart.
    check(&[(200_000, 0); 4], None);
    let wide = |id| SegmentFigures {
        id,
        rows: 5_000,
        deleted_rows: 0,
        bytes: 500 << 20,
        dropped_bytes: 0,
        has_other_forms: false,
        lacks_index: false,
        host: None,
        column_bytes: 0,
    };
    assert_eq!(
        choose_merge(&[1, 2, 3, 4].map(|id| wide(SegmentId(id))), TARGET, Writes::Going),
        None
    );
    // Similar sizes are merged, with no fixed boundaries between size tiers.
    check(
        &[(60_000, 0), (65_000, 0), (70_000, 0), (90_000, 0)],
        Some((&[1, 2, 3, 4], MergeReason::Small)),
    );
}

#[test]
fn where_nobody_writes_all_that_fit_are_merged() {
    let check = |rows: &[u64], expected: &[u64]| {
        let rows: Vec<_> = rows.iter().map(|rows| (*rows, 0)).collect();
        let expected = (!expected.is_empty()).then_some((expected, MergeReason::Small));
        check_when(Writes::Quiet, &rows, expected);
    };
    check(&[10, 4_000], &[]);
    check(&[500, 4_000], &[1, 2]);
    check(&[100_000, 60_000, 20_000], &[1, 2, 3]);
    // The small segment is not worth copying the large one.
    check(&[200_000, 20_000], &[]);
    check(&[200_000, 20_000, 5_000], &[1, 2, 3]);
    check(&[200_000, 3_000, 5_000], &[2, 3]);
    // One of the target's size is left alone.
    check(&[262_144, 200_000], &[]);
    check(&[200_000, 150_000, 100_000], &[2, 3]);
    check(&[10], &[]);
}

proptest! {
    /// For any input, merging terminates and keeps every live row. It makes no segment larger than
    /// one and a half targets, and leaves few deleted rows and few small segments.
    #[test]
    fn merging_ends(
        rows in prop::collection::vec((1_u64..400_000, 0..100_u64), 0..60),
        is_quiet: bool,
    ) {
        let writes = if is_quiet { Writes::Quiet } else { Writes::Going };
        let rows: Vec<_> = rows.iter().map(|(rows, part)| (*rows, rows * part / 100)).collect();
        let mut all = segments(&rows);
        let live = |all: &[SegmentFigures]| all.iter().map(SegmentFigures::live_rows).sum::<u64>();
        let before = live(&all);
        let mut next = 1_000;
        while let Some(merge) = choose_merge(&all, TARGET, writes) {
            next += 1;
            prop_assert!(next < 1_200, "still merging: {all:?}");
            let of_merge = |segment: &SegmentFigures| merge.segments.contains(&segment.id);
            let rows: u64 = all.iter().filter(|s| of_merge(s)).map(|s| s.live_rows()).sum();
            prop_assert!(merge.segments.len() == 1 || rows <= 400_000, "{merge:?} has {rows} rows");
            all.retain(|segment| !of_merge(segment));
            if rows > 0 {
                let figures = SegmentFigures { id: SegmentId(next), rows, deleted_rows: 0, bytes: rows * 512, dropped_bytes: 0, has_other_forms: false, lacks_index: false, host: None, column_bytes: 0 };
                all.push(figures);
            }
        }
        prop_assert_eq!(live(&all), before);
        prop_assert!(!all.iter().any(SegmentFigures::is_heavy));
        let small = all.iter().filter(|segment| segment.live_rows() < 65_536).count();
        prop_assert!(small <= 3 * 3, "{small} small segments: {all:?}");
    }
}

#[test]
fn a_load_is_merged_at_its_end_or_when_no_more_fits() {
    let merged = |count, writes| {
        let merge = choose_loaded(&segments(&vec![(30_000, 0); count]), TARGET, writes);
        merge.map(|merge| merge.segments.len())
    };
    assert_eq!([1, 13, 14].map(|count| merged(count, Writes::Going)), [None, None, Some(13)]);
    assert_eq!([1, 2, 14].map(|count| merged(count, Writes::Quiet)), [None, Some(2), Some(13)]);
}
