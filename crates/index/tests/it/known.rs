//! Builds that start from results computed on a device.

use crate::data::{clustered, l2, mean_recall, pool, store};
use crate::ivf::{build, ivf};
use vicinal_index::{
    Accelerator, AcceleratorError, DeviceWorkError, Faults, Index, IndexError, IndexParams, Known,
    Progress, Question, SimulatedAccelerator, Vectors,
};
use vicinal_types::{
    Cancel, ElementType, GraphParams, HnswCodes, HnswParams, IvfCodes, Metric, VectorType,
};

const GRAPH: IndexParams = IndexParams::Graph(GraphParams::inlined(16, 64, 3));

fn question(params: &IndexParams, rows: &Vectors) -> Option<Question> {
    Question::of(params, rows, &pool(2)).expect("right parameters")
}

fn build_knowing(params: &IndexParams, rows: &Vectors, known: Known) -> Result<Index, IndexError> {
    let (progress, never) = (Progress::default(), Cancel::never());
    Index::build_knowing(params, (rows, known), &pool(2), &progress, &never)
}

/// Asks a device that has room for `budget_bytes`.
fn ask(
    budget_bytes: u64,
    params: &IndexParams,
    rows: &Vectors,
) -> Result<Known<'static>, DeviceWorkError> {
    let device = SimulatedAccelerator::new(budget_bytes, Faults::default());
    let known = question(params, rows).expect("a device helps").ask(&device, &Cancel::never());
    assert_eq!(device.devices()[0].resident, 0, "its room is free again");
    known
}

#[test]
fn known_centroids_make_the_same_lists() {
    let rows = store(l2(12), &clustered(3_000, 12, 9, 4));
    for lists in [60, 600] {
        let params = ivf(lists, IvfCodes::Rabitq { bits: 1 });
        let known = ask(1 << 20, &params, &rows).expect("a device that works");
        let given = build_knowing(&params, &rows, known).expect("right centroids");
        assert!(given.sections() == build(params, &rows, 2).sections());
        let refused = build_knowing(&params, &rows, Known::Centroids(vec![0.0; 5]));
        let expected = lists as usize * 12;
        assert!(
            matches!(refused, Err(IndexError::Centroids { found: 5, expected: floats }) if floats == expected),
            "{refused:?}"
        );
    }
}

#[test]
fn known_neighbours_make_as_good_a_graph() {
    let all = clustered(4_050, 24, 10, 5);
    let (rows, queries) = all.split_at(4_000 * 24);
    let (rows, queries) = (store(l2(24), rows), store(l2(24), queries));
    let known = ask(1 << 20, &GRAPH, &rows).expect("a device that works");
    let graph = build_knowing(&GRAPH, &rows, known).expect("right neighbours");
    let recall = mean_recall(&graph, &rows, &queries, 10, 100, None);
    assert!(recall > 0.95, "{recall}");
    let refused = ask(rows.bytes().len() as u64 - 1, &GRAPH, &rows);
    let no_room = DeviceWorkError::Device(AcceleratorError::OutOfMemory {
        wanted_bytes: 384_000,
        budget_bytes: 383_999,
    });
    assert!(matches!(refused, Err(error) if error == no_room));
}

#[test]
fn nobody_asks_where_no_answer_helps() {
    let rows = store(l2(4), &clustered(10, 4, 1, 1));
    let none = store(l2(4), &[]);
    let binary = VectorType::new(8, ElementType::Binary, Metric::Hamming).expect("a right type");
    let bits = store(binary, &clustered(10, 8, 1, 1));
    let codes = HnswCodes::None;
    let hnsw = IndexParams::Hnsw(HnswParams { m: 8, ef_construction: 32, seed: 1, codes });
    assert!(question(&GRAPH, &rows).is_some());
    for (params, rows) in
        [(IndexParams::Flat, &rows), (hnsw, &rows), (GRAPH, &none), (GRAPH, &bits)]
    {
        assert!(question(&params, rows).is_none(), "{params}");
    }
}
