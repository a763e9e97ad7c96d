//! Queries that are unlike the rows get more effort.

use crate::data::{Random, build_as, exact, open, recall, store};
use bytes::Bytes;
use vicinal_index::{
    Found, GrowingRecords, Index, IndexError, IndexParams, Scratch, Search, Vectors, section,
};
use vicinal_types::{Bitmap, Cancel, ElementType, GraphParams, Metric, VectorType};

const DIM: usize = 96;
const ROWS: usize = 6_000;
const QUERIES: usize = 100;
const TOPICS: u64 = 400;
const PARAMS: GraphParams = GraphParams::inlined(16, 64, 3);

/// Vectors like those of texts: each is about one topic, and less about some more.
fn texts(metric: Metric, count: usize, weights: &[f32], seed: u64) -> Vectors {
    let (mut random, mut values) = (Random(seed), Vec::new());
    for _ in 0..count {
        let mut row: Vec<f32> = (0..DIM).map(|_| 0.3 * random.normal()).collect();
        for weight in weights {
            let mut topic = Random(random.below(TOPICS) << 32);
            row.iter_mut().for_each(|value| *value += weight * topic.normal());
        }
        let length = row.iter().map(|value| value * value).sum::<f32>().sqrt();
        values.extend(row.iter().map(|value| value / length));
    }
    let dim = u32::try_from(DIM).expect("small");
    store(VectorType::new(dim, ElementType::F32, metric).expect("a right type"), &values)
}

fn usual(metric: Metric, count: usize, seed: u64) -> Vectors {
    texts(metric, count, &[1.0, 0.5], seed)
}

fn strangers(metric: Metric) -> Vectors {
    texts(metric, QUERIES, &[0.3; 8], 3)
}

/// A graph as it is stored now, and as earlier releases stored it.
fn graphs(vectors: &Vectors) -> [Index; 2] {
    let mut sections = build_as(IndexParams::Graph(PARAMS), vectors, 2).sections();
    let judging = open(&sections, vectors).expect("its own sections");
    sections.retain(|section| section.0 != section::GRAPH_CONTRAST);
    [judging, open(&sections, vectors).expect("the contrast may be absent")]
}

/// The mean recall and the mean number of vertices expanded.
fn measure(
    rows: &Vectors,
    queries: &Vectors,
    allowed: Option<&Bitmap>,
    mut find: impl FnMut(&[u8], &Search<'_>, &mut Scratch) -> Found,
) -> (f64, f64) {
    let (mut scratch, mut recalls, mut expanded) = (Scratch::default(), 0.0, 0.0);
    for query in (0..queries.len()).map(|query| queries.row(query)) {
        let found = find(query, &Search { allowed, ..Search::new(10, 16) }, &mut scratch);
        recalls += recall(&found.neighbors, &exact(rows, query, 10, allowed), allowed);
        expanded += found.work.expanded as f64;
    }
    (recalls / f64::from(queries.len()), expanded / f64::from(queries.len()))
}

fn of_index(index: &Index, rows: &Vectors, queries: &Vectors, mask: Option<&Bitmap>) -> (f64, f64) {
    measure(rows, queries, mask, |query, search, scratch| {
        index.search(rows, query, search, scratch, &Cancel::never()).expect("not stopped")
    })
}

#[test]
fn strangers_miss_less_and_usual_queries_pay_little() {
    let mut most = Bitmap::full(ROWS);
    (0..).take(ROWS).step_by(5).for_each(|row| _ = most.remove(row));
    for metric in [Metric::L2, Metric::InnerProduct, Metric::Cosine] {
        let rows = usual(metric, ROWS, 1);
        let graphs = graphs(&rows);
        for mask in [None, Some(&most)] {
            let both =
                |queries| graphs.each_ref().map(|graph| of_index(graph, &rows, queries, mask));
            let (strangers, usual) = (strangers(metric), usual(metric, QUERIES, 2));
            let [(now, _), (before, _)] = both(&strangers);
            assert!(1.0 - now < 0.5 * (1.0 - before), "{metric}: {now} after {before}");
            let [now, before] = both(&usual);
            assert!(now.0 >= before.0 && now.1 < 1.25 * before.1, "{metric}: {now:?}, {before:?}");
        }
    }
}

#[test]
fn a_growing_graph_learns_the_contrast_of_its_rows() {
    let rows = usual(Metric::L2, ROWS, 1);
    let graph = GrowingRecords::new(PARAMS, &rows, rows.len()).expect("right parameters");
    for _ in 0..ROWS {
        graph.insert_next(|row| rows.row(row)).expect("there is memory");
    }
    let [(_, usual), (_, strange)] =
        [usual(Metric::L2, QUERIES, 2), strangers(Metric::L2)].map(|queries| {
            measure(&rows, &queries, None, |query, search, scratch| {
                let (row, never) = (|row| rows.row(row), Cancel::never());
                graph.search(row, rows.len(), query, search, scratch, &never).expect("not stopped")
            })
        });
    assert!(strange > 2.5 * usual, "{strange} vertices for strangers, {usual} for others");
}

#[test]
fn a_query_is_hard_only_if_no_segment_so_far_suited_it() {
    let metric = Metric::Cosine;
    let (first, second) = (usual(metric, ROWS, 1), usual(metric, ROWS, 4));
    let strange_rows = texts(metric, ROWS, &[0.3; 8], 5);
    let [of_first, of_second, of_strange] = [&first, &second, &strange_rows].map(graphs);
    // The vertices that strangers expand in the second segment after a search of another.
    let expanded = |(earlier, rows): (&Index, &Vectors), index: &Index| {
        let (_, expanded) = measure(&second, &strangers(metric), None, |query, search, scratch| {
            let (search, never) = (Search { competes: true, ..*search }, Cancel::never());
            scratch.forget_rivals();
            earlier.search(rows, query, &search, scratch, &never).expect("not stopped");
            let found = index.search(&second, query, &search, scratch, &never);
            Found { neighbors: exact(&second, query, 10, None), ..found.expect("not stopped") }
        });
        expanded
    };
    let before = expanded((&of_first[1], &first), &of_second[1]);
    let hard = expanded((&of_first[0], &first), &of_second[0]);
    assert!(hard > 1.4 * before, "rivals do not cut a hard query short: {hard} for {before}");
    let at_home = expanded((&of_strange[0], &strange_rows), &of_second[0]);
    assert!(at_home < 1.15 * before, "{at_home} after a segment of such rows, for {before}");
}

#[test]
fn a_contrast_that_is_no_number_is_refused() {
    let rows = usual(Metric::L2, 500, 1);
    let mut sections = build_as(IndexParams::Graph(PARAMS), &rows, 1).sections();
    let stored = sections.iter_mut().find(|section| section.0 == section::GRAPH_CONTRAST);
    stored.expect("it is stored").2 = Bytes::from([f32::NAN.to_le_bytes(); 2].concat());
    let error = open(&sections, &rows).err();
    assert!(matches!(error, Some(IndexError::Damaged { .. })), "{error:?}");
}
