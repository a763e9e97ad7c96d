//! Effort against recall, measured.
//!
//! Layered graphs are built on one thread. On two, the rows are inserted in another order each time,
//! and the recall of graphs with so few links then differs by up to 0.2.

use crate::data::{build, build_as, clustered, l2, mean_recall, pool, recall_curve, store};
use std::sync::atomic::{AtomicU32, Ordering};
use vicinal_index::{Calibration, Index, IndexParams, Progress, calibrate, calibrate_unless};
use vicinal_types::{
    Among, Bitmap, Cancel, ForeignGraph, GraphParams, HnswCodes, HnswParams, IvfCodes, IvfParams,
};

#[test]
fn the_curve_predicts_the_recall_of_other_queries() {
    let all = clustered(8_100, 16, 20, 6);
    let (base, queries) = all.split_at(8_000 * 16);
    let (vectors, queries) = (store(l2(16), base), store(l2(16), queries));
    let index = build(&vectors, 6, 24, 1);
    let curve = recall_curve(&index, &vectors, 2, 200);
    assert!(curve.len() >= 3, "{curve:?}");
    assert!(curve.is_sorted_by(|a, b| a.0 < b.0), "{curve:?}");
    for point in &curve {
        let real = mean_recall(&index, &vectors, &queries, 10, point.0 as usize, None);
        assert!((real - f64::from(point.1)).abs() < 0.06, "{point:?}, measured {real}");
    }
    let again = recall_curve(&index, &vectors, 1, 200);
    assert_eq!(curve, again, "one seed is one curve");
}

/// If a stored row cannot be left out of the graph, its own links would overstate the recall of
/// other queries.
#[test]
fn the_curve_of_a_graph_that_keeps_all_vertices_promises_no_more() {
    let all = clustered(8_200, 16, 20, 6);
    let (base, queries) = all.split_at(8_000 * 16);
    let (vectors, queries) = (store(l2(16), base), store(l2(16), queries));
    let paged = HnswParams { m: 4, ef_construction: 16, seed: 42, codes: HnswCodes::Sq8 };
    let foreign = ForeignGraph { m: 4, ef_construction: 16 };
    for params in [IndexParams::HnswRs(foreign), IndexParams::Paged(paged)] {
        let index = build_as(params, &vectors, 1);
        let curve = recall_curve(&index, &vectors, 2, 400);
        for point in curve.iter().take(4) {
            let real = mean_recall(&index, &vectors, &queries, 10, point.0 as usize, None);
            let promised = f64::from(point.1);
            assert!(promised < real + 0.03, "{params}: {point:?}, measured {real}");
            assert!(promised > real - 0.15, "{params}: {point:?}, measured {real}");
        }
    }
}

#[test]
fn flat_and_nothing_have_no_curve() {
    let vectors = store(l2(4), &clustered(100, 4, 2, 1));
    let flat = Index::build(
        &IndexParams::Flat,
        &vectors,
        &pool(1),
        &Progress::default(),
        &Cancel::never(),
    );
    let curve = recall_curve(&flat.expect("FLAT takes anything"), &vectors, 1, 10);
    assert_eq!(curve, []);
    let nothing = store(l2(4), &[]);
    let curve = recall_curve(&build(&nothing, 8, 32, 1), &nothing, 1, 10);
    assert_eq!(curve, []);
}

#[test]
fn more_queries_than_rows_and_copies_only_are_measured() {
    let mut values = clustered(60, 4, 2, 1);
    values.extend_from_slice(&[2.0; 40]);
    let vectors = store(l2(4), &values);
    let curve = recall_curve(&build(&vectors, 8, 32, 1), &vectors, 1, 1_000);
    assert!(curve.last().is_some_and(|last| last.1 >= 0.999), "{curve:?}");
}

/// Curves over subsets of the rows predict filtered searches, and searches for many neighbours.
#[test]
fn curves_among_some_rows_predict_searches_under_masks() {
    let all = clustered(8_100, 16, 20, 6);
    let (base, queries) = all.split_at(8_000 * 16);
    let (vectors, queries) = (store(l2(16), base), store(l2(16), queries));
    let params = IndexParams::Graph(GraphParams::inlined(16, 32, 42));
    let index = build_as(params, &vectors, 2);
    let wish = |k, among, queries| Calibration { k, among, queries };
    let wishes = [
        wish(10, Among::Strewn(50), 200),
        wish(10, Among::Clumps(50), 100),
        wish(100, Among::All, 50),
        wish(0, Among::All, 50),
    ];
    let curves = calibrate(&index, &vectors, &pool(2), &wishes, 7, &Cancel::never());
    let curves = curves.expect("not stopped");
    assert_eq!(curves.len(), 3, "none of no neighbours: {curves:?}");
    for (curve, wish) in curves.iter().zip(&wishes) {
        assert_eq!((curve.k as usize, curve.among), (wish.k, wish.among));
        assert!((1..=wish.queries).contains(&(curve.queries as usize)), "{curve:?}");
        assert!(5 * curve.points[0].0 >= 2 * curve.k, "{curve:?}");
    }
    let mut mask = Bitmap::new(8_000);
    for row in (0..8_000).filter(|row| row % 2 == 1) {
        mask.insert(row);
    }
    let (strewn, many) = (&curves[0], &curves[2]);
    for (curve, k, mask) in [(strewn, 10, Some(&mask)), (many, 100, None)] {
        for &(effort, recall) in &curve.points {
            let real = mean_recall(&index, &vectors, &queries, k, effort as usize, mask);
            let off = (real - f64::from(recall)).abs();
            assert!(off < 0.05, "{curve:?}: effort {effort}, measured {real}");
        }
    }
    let again = calibrate(&index, &vectors, &pool(1), &wishes, 7, &Cancel::never());
    assert_eq!(again.expect("not stopped"), curves, "one seed is one curve");
}

#[test]
fn a_curve_that_is_known_is_measured_no_further() {
    let vectors = store(l2(16), &clustered(2_000, 16, 20, 6));
    let index = build(&vectors, 4, 16, 1);
    let wish = [Calibration { k: 10, among: Among::All, queries: 50 }];
    let measure = |known_at: u32| {
        let highest = AtomicU32::new(0);
        let is_known = |points: &[(u32, f32)]| {
            let effort = points.last().map_or(0, |last| last.0);
            highest.fetch_max(effort, Ordering::Relaxed);
            effort == known_at
        };
        let curves =
            calibrate_unless(&index, &vectors, &pool(1), &wish, 7, &is_known, &Cancel::never());
        (curves.expect("not stopped"), highest.into_inner())
    };
    assert_eq!(measure(24), (Vec::new(), 24));
    let whole = calibrate(&index, &vectors, &pool(1), &wish, 7, &Cancel::never());
    assert_eq!(measure(25), (whole.expect("not stopped"), 1_024));
}

#[test]
fn every_index_is_measured_among_some_of_its_rows() {
    let all = clustered(8_200, 16, 20, 6);
    let (base, queries) = all.split_at(8_000 * 16);
    let (vectors, queries) = (store(l2(16), base), store(l2(16), queries));
    let graph = |codes| HnswParams { m: 4, ef_construction: 16, seed: 42, codes };
    let mut mask = Bitmap::new(8_000);
    // Half of each cluster, of which there are 20.
    for row in (0..8_000).filter(|row| row / 20 % 2 == 1) {
        mask.insert(row);
    }
    for params in [
        IndexParams::Ivf(IvfParams { lists: 60, codes: IvfCodes::None, seed: 42 }),
        IndexParams::Hnsw(graph(HnswCodes::None)),
        IndexParams::Hnsw(graph(HnswCodes::Sq8)),
        IndexParams::Paged(graph(HnswCodes::Sq8)),
        IndexParams::HnswRs(ForeignGraph { m: 4, ef_construction: 16 }),
    ] {
        let index = build_as(params, &vectors, 1);
        let wish = Calibration { k: 10, among: Among::Strewn(50), queries: 300 };
        let curves = calibrate(&index, &vectors, &pool(2), &[wish], 7, &Cancel::never());
        let curves = curves.expect("not stopped");
        assert!(curves[0].points[0].1 < 0.95, "{params}: nothing is missed: {curves:?}");
        for &(effort, recall) in curves[0].points.iter().take(4) {
            let real = mean_recall(&index, &vectors, &queries, 10, effort as usize, Some(&mask));
            // Lists and links are built around the rows, so rows as queries miss less.
            let (least, most) = (real - 0.15, real + 0.03 + (1.0 - real) / 3.0);
            let is_near = (least..most).contains(&f64::from(recall));
            assert!(is_near, "{params}: {recall} for effort {effort}, measured {real}");
        }
    }
}

#[test]
fn a_tiny_graph_reaches_full_recall_38() {
    let graph = IndexParams::Graph(GraphParams::inlined(16, 32, 42));
    for rows in (2..20).chain([40, 70, 130]) {
        let vectors = store(l2(8), &clustered(rows, 8, 1, 3));
        for index in [build_as(graph, &vectors, 1), build(&vectors, 16, 32, 1)] {
            let curve = recall_curve(&index, &vectors, 1, 256);
            assert!(curve.last().is_some_and(|last| last.1 > 0.995), "{rows} rows: {curve:?}");
        }
    }
}
