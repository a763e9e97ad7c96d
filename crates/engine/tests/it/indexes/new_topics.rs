//! The recall in a topic that a merge has brought into a graph.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, delete, flush, hit_ids, one_column, open, range, search};
use std::ops::Range;
use vicinal_engine::{Engine, Search, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, ColumnId, Effort, Ids, IndexKind, IndexSpec, Metric, RowBatch, VectorInput,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

const DIM: usize = 384;
const ROWS: i64 = 12_000;
const REPLACED: i64 = 2_600;
const QUERIES: usize = 500;

/// Vectors that are mixed from some directions, with noise in all others.
struct Topic {
    seed: u64,
    directions: Vec<Vec<f32>>,
    spread: f32,
}

fn noise(seed: u64, number: i64) -> impl Iterator<Item = f32> {
    let own = xxh3_64_with_seed(&number.to_le_bytes(), seed);
    let hash = move |at: usize| xxh3_64_with_seed(&at.to_le_bytes(), own);
    (0..DIM).map(move |at| (hash(at) % 2_001) as f32 / 1_000.0 - 1.0)
}

impl Topic {
    fn new(seed: u64, directions: i64, spread: f32) -> Self {
        let directions = (0..directions).map(|at| noise(seed << 40, at).collect()).collect();
        Self { seed, directions, spread }
    }

    fn vector(&self, number: i64) -> Vec<f32> {
        let mut sums = Vec::from_iter(noise(self.seed << 48, number).map(|own| self.spread * own));
        for (direction, weight) in self.directions.iter().zip(noise(self.seed << 56, number)) {
            sums.iter_mut().zip(direction).for_each(|(sum, value)| *sum += weight * value);
        }
        sums
    }

    fn vectors(&self, numbers: Range<i64>) -> VectorInput {
        VectorInput::Floats(numbers.flat_map(|number| self.vector(number)).collect())
    }

    fn insert(&self, engine: &Engine, ids: Range<i64>) {
        let vectors = vec![(ColumnId(1), self.vectors(ids.clone()))];
        let rows =
            RowBatch { ids: Ids::Int(range(ids)), vectors, scalars: vec![], null_vectors: vec![] };
        engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
        flush(engine);
    }
}

/// Both topics have about the same contrast, but the new one has more dimensions, and so is harder. Whether the
/// merged graph keeps the earlier ledger depends on the luck of a sample. It does with these seeds.
#[test]
fn the_earlier_rows_do_not_vouch_for_a_harder_topic() {
    let cases =
        [3, 11].map(|seed| after_merge(&Topic::new(seed, 8, 1.5), &Topic::new(seed + 1, 24, 0.0)));
    // An answer's recall varies by about 0.1, so this allows for two standard errors.
    assert!(
        cases.iter().all(|case| case.bound > 0.94 && case.recall + 0.009 >= case.bound),
        "{cases:?}"
    );
}

#[derive(Debug)]
struct Searched {
    recall: f64,
    bound: f64,
}

/// The first searches in a topic that has replaced some rows of an earlier one.
fn after_merge(earlier: &Topic, topic: &Topic) -> Searched {
    let engine = open(&SimDisk::new(1)).expect("an empty disk");
    let index = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
    engine
        .create_collection("", one_column(DIM, Metric::Cosine, index), None)
        .expect("a declaration");
    earlier.insert(&engine, 0..ROWS);
    topic.insert(&engine, ROWS..ROWS + REPLACED);
    delete(&engine, &range(0..REPLACED)).expect("a delete");
    engine.compact("", NAME, &Cancel::never()).expect("a merge");
    flush(&engine);

    // One request, so that no audit of these searches comes between them.
    let queries = || topic.vectors(2 * ROWS..2 * ROWS + i64::try_from(QUERIES).expect("few"));
    let found = search(&engine, Search::new(queries(), 10));
    let truth = search(&engine, Search { effort: Effort::Exact, ..Search::new(queries(), 10) });
    let right = |query| {
        let truth = hit_ids(&truth, query);
        hit_ids(&found, query).iter().filter(|id| truth.contains(id)).count()
    };
    let recall = (0..QUERIES).map(right).sum::<usize>() as f64 / (10 * QUERIES) as f64;
    let bound = f64::from(found.report.recall.expect("a report").at_least);
    engine.close();
    Searched { recall, bound }
}
