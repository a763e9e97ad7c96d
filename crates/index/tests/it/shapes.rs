//! Graphs over vectors of awkward shapes: far from the origin, around hubs, nearly equal, of
//! different lengths.

use crate::data::{
    Random, build, build_as, clustered, exact, l2, mean_recall, open, pool, recall, search, store,
};
use vicinal_index::{
    Calibration, GrowingRecords, Index, IndexParams, Scratch, Search, Vectors, calibrate,
};
use vicinal_types::{Among, Bitmap, Cancel, ElementType, GraphParams, Metric, VectorType};

const ROWS: usize = 4_000;
const QUERIES: usize = 60;
const GRAPH: IndexParams = IndexParams::Graph(GraphParams::inlined(16, 128, 1));

/// The rows, and the last vectors as queries.
fn split(metric: Metric, dim: u32, values: &[f32]) -> (Vectors, Vectors) {
    let kind = VectorType::new(dim, ElementType::F32, metric).expect("a right type");
    let (rows, queries) = values.split_at(values.len() - QUERIES * kind.dim());
    (store(kind, rows), store(kind, queries))
}

/// A graph as it is after it was stored.
fn graph(rows: &Vectors) -> Index {
    open(&build_as(GRAPH, rows, 2).sections(), rows).expect("its own sections")
}

#[track_caller]
fn check(index: &Index, (rows, queries): &(Vectors, Vectors), effort: usize, least: f64) {
    let recall = mean_recall(index, rows, queries, 10, effort, None);
    let compared = search(index, rows, queries.row(0), 10, effort, None).work.distances;
    let kind = rows.vector_type();
    assert!(recall >= least && compared < ROWS as u64 / 2, "{kind:?}: {recall} by {compared} rows");
}

#[test]
fn rows_close_together_far_from_the_origin_are_found() {
    let town = (Metric::L2, 2, [52.52, 13.40], 0.03);
    let others = [
        (Metric::L2, 32, [1e3, -3e3], 1.0),
        (Metric::Cosine, 32, [100.0, 30.0], 1.0),
        (Metric::InnerProduct, 32, [1e3, 1e3], 1.0),
    ];
    for (metric, dim, centre, spread) in others.into_iter().chain([town]) {
        let mut random = Random(1);
        let values = (0..ROWS * dim as usize).map(|at| centre[at % 2] + spread * random.normal());
        let data = split(metric, dim, &values.collect::<Vec<f32>>());
        check(&graph(&data.0), &data, 64, 0.97);
    }
}

/// Groups of eight at unit length with a common direction. One row in twenty has little else.
fn around_hubs() -> (Vectors, Vectors) {
    let mut values = clustered(ROWS, 128, ROWS / 8, 2);
    for (row, values) in values.chunks_mut(128).enumerate() {
        let own = if row % 20 == 0 { 0.1 } else { 1.0 };
        values.iter_mut().for_each(|value| *value = 3.0 + own * *value);
    }
    split(Metric::Cosine, 128, &values)
}

#[test]
fn hubs_do_not_end_a_walk() {
    let data = around_hubs();
    check(&graph(&data.0), &data, 128, 0.97);
    check(&build(&data.0, 16, 128, 1), &data, 96, 0.9);
}

#[test]
fn inner_products_hold_for_rows_and_queries_of_any_length() {
    let (mut values, mut random) = (clustered(ROWS, 64, 1_000, 3), Random(4));
    for row in values.chunks_mut(64) {
        let length = (0.5 * random.normal()).exp();
        row.iter_mut().for_each(|value| *value *= length);
    }
    let data = split(Metric::InnerProduct, 64, &values);
    check(&build(&data.0, 16, 128, 1), &data, 64, 0.93);
    let graph = graph(&data.0);
    for times in [1.0, 1e-3, 1e2] {
        let scaled: Vec<f32> = values.iter().map(|value| value * times).collect();
        check(&graph, &(data.0.clone(), split(Metric::InnerProduct, 64, &scaled).1), 64, 0.95);
    }
}

#[test]
fn nearly_equal_rows_share_a_vertex_and_keep_their_own_keys() {
    let (texts, mut random) = (clustered(ROWS / 5, 64, 1, 5), Random(6));
    // Two of the five variants of a text are equal.
    let noise = |at: usize| if at < 2 * texts.len() { 0.0 } else { 0.002 };
    let values = (0..ROWS * 64).map(|at| texts[at % texts.len()] + noise(at) * random.normal());
    let rows = store(l2(64), &values.collect::<Vec<f32>>());
    let index = graph(&rows);
    assert!(index.bytes() < ROWS * 400, "a record for each row: {} bytes", index.bytes());
    let mut allowed = Bitmap::full(ROWS);
    (0..rows.len()).step_by(3).for_each(|row| _ = allowed.remove(row));
    for row in (0..rows.len()).step_by(41) {
        for allowed in [None, Some(&allowed)] {
            let found = search(&index, &rows, rows.row(row), 3, 24, allowed).neighbors;
            assert_eq!(found, exact(&rows, rows.row(row), 3, allowed), "row {row}");
        }
    }
    let wish = [Calibration { k: 10, among: Among::All, queries: 64 }];
    let curves = calibrate(&index, &rows, &pool(1), &wish, 1, &Cancel::never()).expect("a curve");
    let (first, last) = (curves[0].points[0].1, curves[0].points[6].1);
    assert!(
        first < 0.99 && last > 0.99,
        "twins of a query are neither hits nor missed: {curves:?}"
    );
}

#[test]
fn every_tight_cluster_is_found_though_there_are_more_than_landmarks() {
    let (texts, mut random) = (clustered(600, 32, 1, 7), Random(8));
    let values = (0..50 * texts.len()).map(|at| texts[at % texts.len()] + 0.02 * random.normal());
    let data = split(Metric::L2, 32, &values.collect::<Vec<f32>>());
    check(&graph(&data.0), &data, 32, 0.97);
}

#[test]
fn a_growing_graph_links_rows_past_the_hubs() {
    let (rows, queries) = around_hubs();
    let params = GraphParams::inlined(16, 64, 1);
    let graph = GrowingRecords::new(params, &rows, rows.len()).expect("room");
    let (row, search, never) = (|row| rows.row(row), Search::new(10, 128), Cancel::never());
    (0..rows.len()).for_each(|_| graph.insert_next(row).expect("room"));
    let each = (0..queries.len()).map(|query| queries.row(query)).map(|query| {
        let found = graph.search(row, rows.len(), query, &search, &mut Scratch::default(), &never);
        recall(&found.expect("not stopped").neighbors, &exact(&rows, query, 10, None), None)
    });
    let recall = each.sum::<f64>() / QUERIES as f64;
    assert!(recall > 0.98, "{recall}");
}

#[test]
fn a_layered_graph_finds_points_with_the_keys_of_a_scan() {
    for dim in [2, 3] {
        let (rows, queries) = split(Metric::L2, dim, &clustered(ROWS, dim as usize, 1, 9));
        let index = build(&rows, 16, 64, 1);
        for query in (0..queries.len()).map(|query| queries.row(query)) {
            let found = search(&index, &rows, query, 10, 32, None);
            assert_eq!(found.neighbors, exact(&rows, query, 10, None), "{dim} dimensions");
            assert!(found.work.distances < ROWS as u64 / 4, "{:?}", found.work);
        }
    }
}
