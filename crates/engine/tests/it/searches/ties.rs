//! Equally near rows: which of them an exact search finds, and in which order.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, options, spec};
use std::sync::Arc;
use vicinal_engine::{Engine, EngineOptions, GroupHits, RowFilter, Search, Topology, Write};
use vicinal_filter::Expression;
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Column, ColumnType, Effort, ElementType, IdType, Ids, Metric, RowBatch, Schema,
    VectorInput, VectorType,
};

const ROWS: i64 = 6_000;

/// Sixteen bits of which only five vary, so thousands of rows tie.
fn bits(id: i64) -> [u8; 2] {
    [u8::try_from(id * 2_357 % 32).expect("five bits"), 0]
}

fn vectors(ids: &[i64]) -> VectorInput {
    let bytes: Vec<u8> = ids.iter().copied().flat_map(bits).collect();
    VectorInput::Packed { element: ElementType::Binary, bytes: bytes.into() }
}

fn ids_of(id_type: IdType, ids: &[i64]) -> Ids {
    match id_type {
        IdType::Int64 => Ids::Int(ids.to_vec()),
        IdType::String => Ids::Str(ids.iter().map(i64::to_string).collect()),
    }
}

/// Rows in no order of their ids, in three segments and in memory.
fn filled(options: EngineOptions, id_type: IdType) -> Engine {
    let engine = Engine::open(options).expect("an empty disk");
    let mut declared = spec(Metric::L2);
    let kind = VectorType::new(16, ElementType::Binary, Metric::Hamming).expect("a right type");
    let vector = Column { kind: ColumnType::Vector(kind), ..declared.schema.columns()[0].clone() };
    let number = declared.schema.columns()[2].clone();
    let number_id = number.id;
    declared.schema = Schema::new(id_type, vec![vector, number]).expect("a right schema");
    engine.create_collection("", declared, None).expect("a right declaration");
    let ids: Vec<i64> = (0..ROWS).map(|at| (ROWS - at) * 7_919 % ROWS).collect();
    for (at, ids) in ids.chunks(ids.len() / 4).enumerate() {
        let numbers = Arc::new(arrow_array::Int64Array::from(ids.to_vec()));
        let rows = RowBatch {
            ids: ids_of(id_type, ids),
            vectors: vec![(vicinal_types::ColumnId(1), vectors(ids))],
            scalars: vec![(number_id, numbers)],
            null_vectors: Vec::new(),
        };
        engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
        if at < 3 {
            flush(&engine);
        }
    }
    engine
}

/// The ids that pass, by distance and then as ids are ordered.
fn expected(id_type: IdType, query: i64, passes: impl Fn(i64) -> bool) -> Vec<i64> {
    let distance = |id: i64| (bits(id)[0] ^ bits(query)[0]).count_ones();
    let mut ids: Vec<i64> = (0..ROWS).filter(|id| passes(*id)).collect();
    match id_type {
        IdType::Int64 => ids.sort_by_key(|id| (distance(*id), *id)),
        IdType::String => ids.sort_by_key(|id| (distance(*id), id.to_string())),
    }
    ids
}

/// Checks pages by offset: with one query and with three, with and without a filter, ungrouped and
/// in groups of one row.
fn check(options: EngineOptions, id_type: IdType) {
    let engine = filled(options, id_type);
    let some = || RowFilter::new(Expression::parse("number % 5 = 0").expect("a filter"));
    let group = || Some(GroupHits { column: "number".into(), size: 1 });
    let cases = [
        (1, None, None),
        (3, None, None),
        (1, Some(some()), None),
        (3, Some(some()), None),
        (1, None, group()),
    ];
    for (queries, filter, group_by) in cases {
        let queries: Vec<i64> = (0..queries).collect();
        let passes = |id: i64| filter.is_none() || id % 5 == 0;
        let expected: Vec<_> =
            queries.iter().map(|query| expected(id_type, *query, passes)).collect();
        for (offset, k) in [(0, 10), (10, 10), (20, 700), (720, 3)] {
            let search = Search::new(vectors(&queries), k);
            let (filter, group_by) = (filter.clone(), group_by.clone());
            let search = Search { offset, effort: Effort::Exact, filter, group_by, ..search };
            let answer = engine.search_blocking("", NAME, search, Cancel::never());
            for (hits, expected) in answer.expect("a search").results.iter().zip(&expected) {
                let expected = ids_of(id_type, &expected[offset..offset + k]);
                assert_eq!(hits.rows.ids, expected, "{k} behind {offset}, {queries:?}");
            }
        }
    }
    engine.close();
}

#[test]
fn the_lower_ids_of_equally_near_rows_are_found() {
    for id_type in [IdType::Int64, IdType::String] {
        check(options(Arc::new(SimDisk::new(1))), id_type);
    }
}

#[test]
fn they_are_found_in_whatever_portions_the_rows_are_scanned() {
    let mut options = options(Arc::new(SimDisk::new(1)));
    // Make comparisons expensive enough for the rows to be split among threads.
    options.machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 25_000.0);
    check(EngineOptions { search_threads: 3, ..options.clone() }, IdType::Int64);
    let topology = Topology::from_synthetic("node:2 core:1 pu:1").expect("hwloc knows it");
    let disk = Arc::new(SimDisk::new(2));
    check(EngineOptions { search_threads: 2, topology, disk, ..options }, IdType::Int64);
}
