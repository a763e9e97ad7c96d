//! Tests what searches learn from users' queries, and that learning survives disruptions.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, options, range, rows, spec, vector};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_engine::{Engine, EngineOptions, Search, Write};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock, Column, ColumnId, Effort, IdType, IndexKind, IndexSpec, Metric, Schema,
    SystemClock, VectorInput,
};

/// Once armed, this clock panics the first time that a learning thread reads it.
#[derive(Default)]
struct Stumbling {
    is_armed: AtomicBool,
}

impl Clock for Stumbling {
    fn now(&self) -> Instant {
        let thread = std::thread::current();
        let is_learning = thread.name().is_some_and(|name| name.starts_with("audit"));
        assert!(!(is_learning && self.is_armed.swap(false, Ordering::SeqCst)), "it stumbled");
        SystemClock.now()
    }

    fn unix_micros(&self) -> u64 {
        SystemClock.unix_micros()
    }
}

/// Rows of two vector columns, each with a graph.
fn two_columns(disk: &SimDisk, clock: Arc<Stumbling>) -> Engine {
    let options = EngineOptions { clock, ..options(Arc::new(disk.clone())) };
    let engine = Engine::open(options).expect("an empty disk");
    let mut declared = spec(Metric::L2);
    let mut columns = declared.schema.columns().to_vec();
    columns.push(Column { id: ColumnId(4), name: "w".into(), ..columns[0].clone() });
    declared.schema = Schema::new(IdType::Int64, columns).expect("a right schema");
    for column in ["v", "w"] {
        let index = IndexSpec { kind: IndexKind::Hnsw, m: 8, ..IndexSpec::default() };
        declared.indexes.insert(column.into(), index);
    }
    engine.create_collection("", declared, None).expect("a right declaration");
    let ids = range(0..3_000);
    let mut rows = rows(&ids, 0);
    let others = ids.iter().flat_map(|id| vector(*id, 1)).collect();
    rows.vectors.push((ColumnId(4), VectorInput::Floats(others)));
    engine.write_blocking("", NAME, Write::Insert(rows), None).expect("an insert");
    flush(&engine);
    engine
}

#[test]
fn the_drift_of_each_vector_column_is_told_though_learning_met_a_panic() {
    let clock = Arc::new(Stumbling::default());
    let engine = two_columns(&SimDisk::new(6), clock.clone());
    clock.is_armed.store(true, Ordering::SeqCst);
    for (id, column) in (0..100).flat_map(|id| [(id, "v"), (id, "w")]) {
        let query = VectorInput::Floats(vector(id, 5).to_vec());
        let search = Search {
            vector_column: column.into(),
            effort: Effort::MinRecall(0.9),
            ..Search::new(query, 10)
        };
        engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    }
    let end = SystemClock.now() + Duration::from_secs(600);
    loop {
        let stats = engine.stats();
        let drifts = &stats.collections[0].drifts;
        let columns: Vec<_> = drifts.iter().map(|of| of.column.as_str()).collect();
        if columns == ["v", "w"] {
            assert!(drifts.iter().all(|of| of.drift.abs() < 1.0), "{drifts:?}");
            break;
        }
        assert!(SystemClock.now() < end, "{drifts:?}");
        std::thread::park_timeout(Duration::from_millis(5));
    }
    assert!(!clock.is_armed.load(Ordering::SeqCst), "it did stumble");
    engine.close();
}
