//! Walks over shared codes among rows of very different lengths.

use crate::compact::{COMPACT, golden};
use crate::data::{Random, build_as, clustered, exact, l2, open, recall, search, store};
use bytes::Bytes;
use vicinal_index::{Index, IndexError, Scratch, Search, Section, Vectors, section};
use vicinal_types::{Bitmap, Cancel};

const QUERIES: u32 = 100;

/// Rows and queries like the words of a model: each is about two topics. One row in 16 is short.
fn words(count: usize, dim: u32) -> (Vectors, Vectors) {
    let (mut random, mut values) = (Random(7), Vec::new());
    for at in 0..count + QUERIES as usize {
        let mut row: Vec<f32> = (0..dim).map(|_| 0.6 * random.normal()).collect();
        for weight in [1.0, 0.6] {
            let mut topic = Random(random.below(count as u64 / 6) << 32);
            row.iter_mut().for_each(|value| *value += weight * topic.normal());
        }
        let is_short = at >= QUERIES as usize && at % 16 == 0;
        let length = if is_short { 0.3 + 0.02 * random.below(10) as f32 } else { 1.0 };
        values.extend(row.iter().map(|value| value * length));
    }
    let all = store(l2(dim), &values);
    (all.some(QUERIES..all.len()), all.some(0..QUERIES))
}

fn has_handicap(sections: &[Section]) -> bool {
    sections.iter().any(|of| of.0 == section::GRAPH_HANDICAP)
}

/// The part of the neighbours that is missed, and the estimates of all queries.
fn measure(
    index: &Index,
    (rows, queries): &(Vectors, Vectors),
    effort: usize,
    allowed: Option<&Bitmap>,
) -> (f64, u64) {
    (0..QUERIES).map(|query| queries.row(query)).fold((0.0, 0), |(missed, estimates), query| {
        let found = search(index, rows, query, 10, effort, allowed);
        for near in &found.neighbors {
            let key = rows.comparer().key(query, rows.row(near.row));
            assert_eq!(near.key, key, "results have their true keys");
        }
        let recall = recall(&found.neighbors, &exact(rows, query, 10, allowed), allowed);
        (missed + (1.0 - recall) / f64::from(QUERIES), estimates + found.work.estimates)
    })
}

#[test]
fn a_handicap_for_hubs_finds_more_for_less() {
    let data = words(8_000, 128);
    let mut sections = build_as(COMPACT, &data.0, 2).sections();
    assert!(has_handicap(&sections));
    let with = open(&sections, &data.0).expect("its own sections");
    sections.retain(|of| of.0 != section::GRAPH_HANDICAP);
    let without = open(&sections, &data.0).expect("the handicap may be absent");
    let mut most = Bitmap::full(data.0.len() as usize);
    (0..data.0.len()).step_by(3).for_each(|row| _ = most.remove(row));
    for allowed in [None, Some(&most)] {
        let (with, without) =
            (measure(&with, &data, 16, allowed), measure(&without, &data, 48, allowed));
        assert!(with.0 < without.0 && with.1 < without.1, "{with:?}, {without:?}");
    }
}

#[test]
fn another_segment_does_not_end_a_walk_under_a_handicap() {
    let (rows, queries) = words(8_000, 128);
    let segments = [0..4_000, 4_000..8_000].map(|some| rows.some(some));
    let [first, second] = segments.each_ref().map(|rows| build_as(COMPACT, rows, 2));
    assert!(second.has_handicap());
    let (mut scratch, never) = (Scratch::default(), Cancel::never());
    let competing = Search { competes: true, ..Search::new(10, 24) };
    for query in (0..QUERIES).map(|query| queries.row(query)) {
        scratch.forget_rivals();
        first.search(&segments[0], query, &competing, &mut scratch, &never).expect("not stopped");
        let found = second.search(&segments[1], query, &competing, &mut scratch, &never);
        let alone = search(&second, &segments[1], query, 10, 24, None);
        assert_eq!(found.expect("not stopped").neighbors, alone.neighbors);
    }
}

#[test]
fn rows_without_hubs_get_no_handicap() {
    let rows = store(l2(32), &clustered(5_000, 32, 20, 1));
    assert!(!has_handicap(&build_as(COMPACT, &rows, 2).sections()));
}

#[test]
fn a_stored_handicap_opens_and_a_wrong_one_is_refused() {
    let data = words(2_048, 64);
    let mut sections = golden(("handicap", 3), COMPACT, &data.0);
    assert!(has_handicap(&sections));
    let (missed, _) = measure(&open(&sections, &data.0).expect("golden sections"), &data, 40, None);
    assert!(missed < 0.05, "{missed}");
    for wrong in [f32::NAN, -0.5, 2.0] {
        sections.retain(|of| of.0 != section::GRAPH_HANDICAP);
        sections.push((section::GRAPH_HANDICAP, 3, Bytes::from(wrong.to_le_bytes().to_vec())));
        assert!(matches!(open(&sections, &data.0), Err(IndexError::Damaged { .. })), "{wrong}");
    }
}
