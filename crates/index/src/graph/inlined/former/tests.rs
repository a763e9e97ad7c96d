//! Graphs built from earlier graphs hold every row and have the same recall as others.

use super::*;
use crate::{Index, Known, Progress, Scratch, Search, TopK, scan};
use proptest::prelude::*;
use std::collections::BTreeSet;
use vicinal_types::{ElementType, IndexParams, Metric, VectorType};

const DIM: u32 = 24;
const PARAMS: GraphParams = GraphParams::inlined(16, 64, 5);

/// The vector of a number: one of a few clusters, or equal to many others.
fn vector(number: u32, equal_in: u32) -> impl Iterator<Item = f32> {
    let number = u64::from(if number.is_multiple_of(equal_in) { number % 7 } else { number });
    (0..u64::from(DIM)).map(move |at| {
        let noise = crate::random::mix(number * u64::from(DIM) + at) >> 40;
        let center = if (number % 5 * 3 + at) % 11 < 4 { 2.0 } else { 0.0 };
        center + noise as f32 / (1 << 24) as f32
    })
}

fn vectors(numbers: &[u32], equal_in: u32) -> Vectors {
    let kind = VectorType::new(DIM, ElementType::F32, Metric::L2).expect("a right type");
    let values = numbers.iter().flat_map(|&number| vector(number, equal_in));
    let bytes: Vec<u8> = values.flat_map(f32::to_le_bytes).collect();
    Vectors::new(kind, bytes.into()).expect("whole rows")
}

fn pool() -> rayon::ThreadPool {
    rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("a pool")
}

fn build(vectors: &Vectors, known: Known<'_>) -> Index {
    let (params, never) = (IndexParams::Graph(PARAMS), Cancel::never());
    let built =
        Index::build_knowing(&params, (vectors, known), &pool(), &Progress::default(), &never);
    built.expect("right parameters")
}

fn grown(vectors: &Vectors, rows: u32) -> GrowingRecords {
    let graph = GrowingRecords::new(PARAMS, vectors, vectors.len()).expect("right parameters");
    (0..rows).for_each(|_| graph.insert_next(|row| vectors.row(row)).expect("there is memory"));
    graph
}

/// Describes a segment whose rows go into the new graph.
#[derive(Clone, Debug)]
struct Part {
    rows: u32,
    /// If set, the graph is a growing one that lacks this many rows.
    lacks: Option<u32>,
    has_graph: bool,
    /// The removed rows: those with these remainders modulo 8, and one whole cluster.
    gone: BTreeSet<u32>,
    cluster_gone: Option<u32>,
}

enum Of {
    Built(Index),
    Growing(Box<GrowingRecords>),
    None,
}

fn part() -> impl Strategy<Value = Part> {
    let gone = prop::collection::btree_set(0_u32..8, 0..7);
    let cluster = prop::option::of(0_u32..5);
    let of = (0_u32..500, prop::option::of(0_u32..40), any::<bool>(), gone, cluster);
    of.prop_map(|(rows, lacks, has_graph, gone, cluster_gone)| Part {
        rows,
        lacks,
        has_graph,
        gone,
        cluster_gone,
    })
}

/// Checks that the vertices are the rows but for copies, and all can be reached.
fn check_vertices(index: &Index, rows: &Vectors) {
    let Index::Graph(graph) = index else { panic!("a graph was asked for") };
    let order = graph.order.get();
    let vertices: BTreeSet<u32> = order.iter().copied().collect();
    let expected = (0..rows.len()).filter(|&row| !graph.duplicates.is_duplicate(row));
    assert_eq!(vertices.len(), order.len());
    assert!(vertices.into_iter().eq(expected));
    let whole = (0..rows.len()).collect::<Vec<_>>();
    let former = Former::of(index, RowMap::consecutive(&whole, 0)).expect("a graph");
    let mut seen: BTreeSet<u32> = (!order.is_empty()).then_some(0).into_iter().collect();
    let mut open: Vec<u32> = seen.iter().copied().collect();
    while let Some(vertex) = open.pop() {
        former.links(vertex, |next| {
            assert_ne!(next, vertex, "no vertex links to itself");
            if seen.insert(next) {
                open.push(next);
            }
        });
    }
    assert_eq!(seen.len(), order.len());
    assert_eq!(index.unreachable_rows(&mut || Ok(())).map(|lost| lost.count()), Ok(0));
}

fn recall(index: &Index, rows: &Vectors) -> f64 {
    let (never, mut scratch) = (Cancel::never(), Scratch::default());
    let queries = (0..rows.len()).step_by(rows.len() as usize / 200 + 1);
    let count = queries.len() as f64;
    let found = queries.map(|query| {
        let (mut top, query) = (TopK::new(10), rows.row(query));
        scan(rows, query, None, 0, &mut top, &mut Work::default(), &never).expect("not stopped");
        let exact = top.into_sorted();
        let search = Search::new(10, 32);
        let found = index.search(rows, query, &search, &mut scratch, &never).expect("not stopped");
        let last = exact.last().expect("there are rows").key;
        let near = found.neighbors.iter().filter(|near| near.key <= last).count();
        near as f64 / exact.len() as f64
    });
    found.sum::<f64>() / count
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 24, ..ProptestConfig::default() })]

    #[test]
    fn rows_of_any_graphs_make_a_new_one(
        parts in prop::collection::vec(part(), 1..5),
        equal_in in 2_u32..40,
    ) {
        let (mut first, mut new, mut graphs) = (0, Vec::new(), Vec::new());
        for part in &parts {
            let numbers: Vec<u32> = (first..first + part.rows).collect();
            first += part.rows / 2;
            let rows = vectors(&numbers, equal_in);
            let is_kept = |row: &u32| {
                let number = numbers[*row as usize];
                !part.gone.contains(&(row % 8)) && Some(number % 5) != part.cluster_gone
            };
            let kept: Vec<u32> = (0..part.rows).filter(is_kept).collect();
            let graph = match part.lacks {
                _ if !part.has_graph => Of::None,
                Some(lacks) => Of::Growing(Box::new(grown(&rows, part.rows.saturating_sub(lacks)))),
                None => Of::Built(build(&rows, Known::Nothing)),
            };
            let first_row = number(new.len());
            new.extend(kept.iter().map(|&row| numbers[row as usize]));
            graphs.push((graph, kept, first_row));
        }
        let formers = graphs.iter().filter_map(|(graph, kept, first_row)| match graph {
            Of::Built(index) => Former::of(index, RowMap::consecutive(kept, *first_row)),
            Of::Growing(graph) => Some(Former::growing(graph, RowMap::consecutive(kept, *first_row))),
            Of::None => None,
        });
        let (formers, rows) = (formers.collect::<Vec<_>>(), vectors(&new, equal_in));
        let index = build(&rows, Known::Formers(formers));
        check_vertices(&index, &rows);
    }
}

#[test]
fn a_graph_of_graphs_finds_as_much_as_one_built_anew() {
    let all: Vec<u32> = (0..4_000).collect();
    let gone = |row: &u32| row % 3 == 1 && row % 5 != 4;
    for (name, sizes, grown_rows, is_kept) in [
        ("two of one size", &[2_000, 2_000][..], 0, None),
        ("four", &[1_000; 4], 0, None),
        ("a small one", &[3_800, 200], 0, None),
        ("deleted rows, a cluster among them", &[4_000], 0, Some(&gone as &dyn Fn(&u32) -> bool)),
        ("a growing one that lacks some", &[0], 3_600, None),
        ("some rows in none", &[3_000], 0, None),
    ] {
        let kept: Vec<u32> =
            all.iter().copied().filter(|row| is_kept.is_none_or(|of| of(row))).collect();
        let rows = vectors(&kept, u32::MAX);
        let mut first = 0;
        let parts: Vec<_> = sizes
            .iter()
            .map(|size| {
                let numbers = &all[first as usize..][..*size];
                let rows: Vec<u32> = numbers
                    .iter()
                    .filter(|row| kept.contains(row))
                    .map(|row| row - first)
                    .collect();
                first += number(*size);
                (build(&vectors(numbers, u32::MAX), Known::Nothing), rows, first - number(*size))
            })
            .collect();
        let growing = grown(&vectors(&all, u32::MAX), grown_rows);
        let mut formers: Vec<_> = parts
            .iter()
            .filter(|of| !of.1.is_empty())
            .filter_map(|(index, kept, first)| Former::of(index, RowMap::consecutive(kept, *first)))
            .collect();
        formers.extend(
            (grown_rows > 0).then(|| Former::growing(&growing, RowMap::consecutive(&all, 0))),
        );
        assert!(Former::pay(&formers, PARAMS, rows.len()), "{name}");
        let found = recall(&build(&rows, Known::Formers(formers)), &rows);
        let anew = recall(&build(&rows, Known::Nothing), &rows);
        assert!(found >= anew - 0.02, "{name}: {found} instead of {anew}");
    }
}

#[test]
fn graphs_are_of_use_where_few_rows_must_be_searched_for() {
    let rows = vectors(&(0..400).collect::<Vec<_>>(), 1_000);
    let index = build(&rows, Known::Nothing);
    let kept: Vec<u32> = (0..400).collect();
    let formers = |count: u32| {
        (0..count)
            .filter_map(|at| Former::of(&index, RowMap::consecutive(&kept, 400 * at)))
            .collect()
    };
    let is_used = |count: u32, params: GraphParams, rows: u32| {
        !matches!(Known::of(formers(count), &IndexParams::Graph(params), rows), Known::Nothing)
    };
    assert!(is_used(1, PARAMS, 400) && is_used(4, PARAMS, 1_600));
    assert!(!is_used(0, PARAMS, 400), "of none");
    assert!(!is_used(6, PARAMS, 2_400), "each would be searched for in too many");
    assert!(is_used(1, PARAMS, 800) && !is_used(1, PARAMS, 801), "most rows are in none");
    assert!(!is_used(1, GraphParams { m: 32, ..PARAMS }, 400), "they have too few links");
    assert!(!is_used(1, GraphParams { ef_construction: 65, ..PARAMS }, 400));
    let hasty = GraphParams { ef_construction: 32, ..PARAMS };
    let growing = GrowingRecords::new(hasty, &rows, 400).expect("right parameters");
    (0..100).for_each(|_| growing.insert_next(|row| rows.row(row)).expect("there is room"));
    let mut with_growing: Vec<_> = formers(1);
    with_growing.push(Former::growing(&growing, RowMap::consecutive(&kept[..100], 400)));
    assert!(Former::pay(&with_growing, PARAMS, 500), "a small one may be worse");
    let flat = Known::of(formers(1), &IndexParams::Flat, 400);
    assert!(matches!(flat, Known::Nothing));
}

#[test]
fn the_landmarks_of_a_compact_graph_outlive_its_merge() {
    let params = GraphParams { codes: vicinal_types::GraphCodes::Compact, ..PARAMS };
    let landmarks = |index: &Index, numbers: &[u32]| {
        let Index::Graph(graph) = index else { panic!("a graph was asked for") };
        let vertices = Former::of(index, RowMap::consecutive(&[], 0)).unwrap().landmarks().iter();
        BTreeSet::from_iter(vertices.map(|of| numbers[graph.order.get()[*of as usize] as usize]))
    };
    let build = |numbers: &[u32], known| {
        let (rows, never) = (vectors(numbers, u32::MAX), Cancel::never());
        let params = IndexParams::Graph(params);
        Index::build_knowing(&params, (&rows, known), &pool(), &Progress::default(), &never)
            .unwrap()
    };
    let all = Vec::from_iter(0..4_000);
    let first = build(&all, Known::Nothing);
    let kept = Vec::from_iter((0..4_000).filter(|row| row % 7 != 3));
    let numbers = Vec::from_iter(kept.iter().copied().chain(4_000..4_600));
    let merged = build(
        &numbers,
        Known::Formers(vec![Former::of(&first, RowMap::consecutive(&kept, 0)).unwrap()]),
    );
    let (before, after) = (landmarks(&first, &all), landmarks(&merged, &numbers));
    let staying = before.intersection(&after).count();
    assert!(4 * staying >= 3 * before.len(), "{staying} of {}", before.len());
    assert!(
        after.iter().filter(|number| **number >= 4_000).count() >= 8,
        "new rows have their share"
    );
}
