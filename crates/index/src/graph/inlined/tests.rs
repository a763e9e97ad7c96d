//! Tests the invariants of a walk: every vertex is reachable, and estimates are close.

use super::records::{LANES, Outlook};
use super::*;
use crate::{Accelerator as _, Faults, Known, NearRows, Scratch, SimulatedAccelerator, TopK};
use vicinal_types::{ElementType, Metric, VectorType};

const ROWS: usize = 3_000;
const DIM: usize = 48;

/// Rows of a few clusters that do not touch, far from the origin.
fn data(metric: Metric) -> Vectors {
    let value = |row: usize, at: usize| {
        let noise = crate::random::mix((row * DIM + at) as u64) >> 40;
        let center = if (row % 7 * 5 + at) % 11 < 4 { 3.0 } else { 1.0 };
        center + noise as f32 / (1 << 24) as f32
    };
    let rows = (0..ROWS).flat_map(|row| (0..DIM).map(move |at| value(row, at)));
    let bytes: Vec<u8> = rows.flat_map(f32::to_le_bytes).collect();
    let dim = u32::try_from(DIM).expect("small");
    let kind = VectorType::new(dim, ElementType::F32, metric).expect("a right type");
    Vectors::new(kind, Bytes::from(bytes)).expect("whole rows")
}

fn build(vectors: &Vectors) -> Graph {
    build_with(vectors, 16)
}

/// A graph of `2 * m` links a vertex.
fn build_with(vectors: &Vectors, m: u32) -> Graph {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("a pool");
    let params = GraphParams::inlined(m, 32, 5);
    Graph::build(
        params,
        vectors,
        Known::Nothing.hints(),
        &pool,
        &Progress::default(),
        &Cancel::never(),
    )
    .expect("right parameters")
}

fn layout(graph: &Graph) -> &records::Layout {
    let Body::Inlined(inlined) = &graph.body else { panic!("inlined codes were asked for") };
    &inlined.layout
}

fn record(graph: &Graph, vertex: u32) -> &[u8] {
    &graph.records[vertex as usize * layout(graph).bytes..][..layout(graph).bytes]
}

#[test]
fn every_vertex_can_be_reached_from_the_root() {
    let mut graph = build(&data(Metric::L2));
    let lost = |graph: &Graph| graph.unreachable_rows(&mut || Ok(())).map(|lost| lost.count());
    assert_eq!(lost(&graph), Ok(0));
    let mut cut = Hot::zeroed(graph.records.len()).expect("memory");
    let root = layout(&graph).bytes;
    cut.bytes_mut()[root..].copy_from_slice(&graph.records[root..]);
    graph.records = cut.freeze();
    assert_eq!(lost(&graph), Ok(ROWS - 1), "the root has lost its links");
}

#[test]
fn estimates_are_near_and_not_to_one_side() {
    for metric in [Metric::L2, Metric::InnerProduct] {
        let vectors = data(metric);
        let graph = build(&vectors);
        let mut scratch = GraphScratch::default();
        let (mut bias, mut error, mut spread, mut count) = (0.0_f64, 0.0_f64, 0.0_f64, 0.0_f64);
        for query in (0..vectors.len()).step_by(301) {
            let stored = vectors.row(query);
            scratch.query.prepare(vectors.vector_type(), stored, &graph.origin);
            for vertex in (0..vectors.len()).step_by(97) {
                let order = graph.order.get();
                let base = vectors.key(stored, order[vertex as usize]);
                let mut lanes = short::Lanes::default();
                let block = layout(&graph).widened(record(&graph, vertex), 0, &mut lanes);
                let mut keys = [0.0; LANES];
                block.estimate(kernels(), &scratch.query, Outlook::at(base), &mut keys);
                let taken = |lane: &usize| block.adds[*lane] < f32::INFINITY;
                for lane in (0..LANES).filter(taken) {
                    let exact = vectors.key(stored, order[block.ids[lane] as usize]);
                    bias += f64::from(keys[lane] - exact);
                    error += f64::from(keys[lane] - exact).powi(2);
                    spread += f64::from(base - exact).powi(2);
                    count += 1.0;
                }
            }
        }
        let (bias, error, spread) = (bias / count, (error / count).sqrt(), (spread / count).sqrt());
        assert!(error < 0.5 * spread, "{metric}: off by {error}, keys differ by {spread}");
        assert!(bias.abs() < 0.1 * error, "{metric}: {bias} to one side of {error}");
    }
}

/// The part of the ten nearest rows that a graph finds with little effort.
fn recall(graph: &Graph, vectors: &Vectors) -> f64 {
    let (mut scratch, never) = (Scratch::default(), Cancel::never());
    let mut scratch = scratch.lend(|kinds| &mut kinds.graph);
    let (mut hits, mut all) = (0, 0);
    for row in (0..vectors.len()).step_by(17) {
        let query = vectors.row(row);
        let mut top = TopK::new(10);
        let mut work = Work::default();
        crate::scan(vectors, query, None, 0, &mut top, &mut work, &never).expect("not stopped");
        let exact = top.into_sorted();
        let search = Search::new(10, 12);
        let found =
            graph.search(vectors, Target { query, without: None }, &search, &mut scratch, &never);
        let found = found.expect("not stopped").neighbors;
        hits += found.iter().filter(|neighbor| exact.contains(neighbor)).count();
        all += exact.len();
    }
    f64::from(u32::try_from(hits).expect("small")) / f64::from(u32::try_from(all).expect("small"))
}

#[test]
fn nearest_rows_of_a_device_make_as_good_a_graph() {
    let pool = rayon::ThreadPoolBuilder::new().num_threads(2).build().expect("a pool");
    let params = GraphParams::inlined(16, 32, 5);
    let never = Cancel::never();
    let build_from = |vectors: &Vectors, near: NearRows| {
        Graph::build(
            params,
            vectors,
            Known::Near(near).hints(),
            &pool,
            &Progress::default(),
            &never,
        )
    };
    for metric in [Metric::L2, Metric::InnerProduct] {
        let vectors = data(metric);
        let device = SimulatedAccelerator::new(1 << 30, Faults::default());
        device.load(&vectors).expect("there is room");
        let near = NearRows::find(&device, &vectors, 48, &never).expect("a device that works");
        assert_eq!(near.len(), ROWS);
        let given = build_from(&vectors, near).expect("a graph");
        let (given, own) = (recall(&given, &vectors), recall(&build(&vectors), &vectors));
        assert!(given >= own - 0.005 && given > 0.9, "{metric}: {given} for {own}");
    }
    let vectors = data(Metric::L2);
    let refused = build_from(&vectors, NearRows::default());
    assert!(matches!(refused, Err(IndexError::NearRows { found: 0, .. })));
}

/// The mean number of vertices that a walk expands, for queries like the rows.
fn expanded(graph: &Graph, vectors: &Vectors) -> u64 {
    let (mut scratch, never) = (Scratch::default(), Cancel::never());
    let mut scratch = scratch.lend(|kinds| &mut kinds.graph);
    let rows = (0..vectors.len()).step_by(17);
    let count = rows.len() as u64;
    let search = Search::new(10, 16);
    let walks = rows.map(|row| {
        let target = Target { query: vectors.row(row), without: None };
        let found = graph.search(vectors, target, &search, &mut scratch, &never);
        found.expect("not stopped").work.distances
    });
    walks.sum::<u64>() / count
}

#[test]
fn more_links_do_not_lead_astray() {
    let vectors = data(Metric::L2);
    let [few, many] = [16, 64].map(|m| expanded(&build_with(&vectors, m), &vectors));
    assert!(many <= few, "{many} vertices expanded with four times the links, {few} without");
}
