//! Tests searches by lists against exact ones, and their stored form.

use super::*;
use crate::format::section;
use crate::random::mix;
use crate::search::Target;
use crate::{Index, Known, Scratch, Section, truths};
use vicinal_types::{Bitmap, GraphCodes, GraphParams};

const ROWS: u32 = 40_000;
const DIM: u32 = 64;

/// Rows and then queries that spread in `spread` of their dimensions.
fn data(rows: u32, spread: u32) -> Vectors {
    let value =
        |at: u32| (mix(u64::from(at / DIM * spread + at % DIM % spread)) >> 40) as f32 / 1e6;
    kmeans::vectors(&Vec::from_iter((0..rows * DIM).map(value)), DIM as usize, Metric::L2)
}

fn graph(vectors: &Vectors, codes: GraphCodes) -> Graph {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("a pool");
    let (params, never) =
        (GraphParams { codes, ..GraphParams::inlined(16, 32, 5) }, Cancel::never());
    let graph =
        Graph::build(params, vectors, Known::Nothing.hints(), &pool, &Progress::default(), &never);
    let graph = graph.expect("right parameters");
    Graph { lists: super::build(&graph, vectors, &never).expect("not stopped"), ..graph }
}

/// The recall of a hundred searches and how many went by lists, among the rows that pass.
fn search(graph: &Graph, vectors: &Vectors, passes: impl Fn(u32) -> bool) -> (f64, u64) {
    let (mut scratch, never, mut allowed) =
        (Scratch::default(), Cancel::never(), Bitmap::new(ROWS as usize));
    (0..ROWS).filter(|row| passes(*row)).for_each(|row| _ = allowed.insert(row));
    let (search, mut right, mut listed) =
        (Search { allowed: Some(&allowed), ..Search::new(10, 10) }, 0, 0);
    for query in (1..ROWS).step_by(400).map(|row| vectors.row(row)) {
        let (target, scratch) =
            (Target { query, without: None }, &mut scratch.lend(|of| &mut of.graph));
        let Found { neighbors, work } =
            graph.search(vectors, target, &search, scratch, &never).expect("found");
        let truth = truths(vectors, query, 10, Some(&allowed), &never).expect("found").concat();
        assert!(neighbors.len() == 10 && neighbors.iter().all(|found| passes(found.row)));
        right +=
            neighbors.iter().filter(|found| truth.iter().any(|of| of.row == found.row)).count();
        listed += u64::from(work.lists > 0);
    }
    (right as f64 / 1e3, listed)
}

fn open(sections: &[Section], vectors: &Vectors) -> Result<Index, IndexError> {
    let mut read =
        |kind| Ok(sections.iter().find(|of| of.0 == kind).map(|of| (of.1, of.2.clone())));
    Index::open(&mut read, vectors)
}

#[test]
fn lists_find_as_much_and_leave_clumps_alone() {
    let vectors = data(ROWS, 5);
    let sections = graph(&vectors, GraphCodes::Inlined).sections();
    let Ok(Index::Graph(graph)) = open(&sections, &vectors) else { panic!("it opens") };
    let plain = Graph { lists: None, ..Graph::clone(&graph) };
    let both =
        |passes: &dyn Fn(u32) -> bool| [&*graph, &plain].map(|of| search(of, &vectors, passes));
    let [with, without] = both(&|row| row % 20 == 0);
    assert!(with.0 >= without.0 - 0.01 && with.0 > 0.95, "{with:?} {without:?}");
    assert!(with.1 >= 95 && without.1 == 0, "{with:?} {without:?}");
    let [with, without] = both(&|row| f32::from_le_bytes(vectors.row(row).as_chunks().0[0]) < 0.8);
    assert!(with.0 >= without.0 - 0.01 && with.1 < 30, "{with:?} {without:?}");
    assert_eq!([2, 1_000].map(|one_in| both(&|row| row % one_in == 0)[0].1), [0; 2]);
}

#[test]
fn a_scan_beside_lists_compares_more_rows() {
    let vectors = data(4_000, 2);
    let graph = graph(&vectors, GraphCodes::Inlined);
    let allowed = Bitmap::of_range(0..1_000, 4_000);
    let compared = |graph: &Graph| {
        let search = Search { allowed: Some(&allowed), ..Search::new(10, 40) };
        let (target, mut scratch) =
            (Target { query: vectors.row(0), without: None }, Scratch::default());
        let found = graph.search(
            &vectors,
            target,
            &search,
            &mut scratch.lend(|of| &mut of.graph),
            &Cancel::never(),
        );
        found.expect("found").work.distances
    };
    assert_eq!([&graph, &Graph { lists: None, ..graph.clone() }].map(compared), [360, 120]);
}

#[test]
fn only_inlined_graphs_over_rows_with_clusters_get_lists() {
    let has_lists = |spread, codes| graph(&data(4_000, spread), codes).has_lists();
    assert!(has_lists(2, GraphCodes::Inlined));
    assert!(!has_lists(DIM, GraphCodes::Inlined) && !has_lists(2, GraphCodes::Compact));
}

#[test]
fn lists_are_stored_as_an_ivf_under_a_header_of_their_own() {
    let vectors = data(4_000, 2);
    let graph = graph(&vectors, GraphCodes::Inlined);
    let sections = graph.sections();
    for (kind, _, bytes) in graph.lists.as_ref().expect("it has some").sections() {
        let kind = if kind == section::HEADER { 18 } else { kind };
        assert!(sections.iter().any(|of| of.0 == kind && of.2 == bytes), "{kind}");
    }
    let without = |kind| {
        let rest: Vec<_> = sections.iter().filter(|of| of.0 != kind).cloned().collect();
        open(&rest, &vectors).ok().map(|index| index.has_lists())
    };
    assert_eq!(
        [0, section::GRAPH_LISTS, section::IVF_BLOCKS].map(without),
        [Some(true), Some(false), None]
    );
}
