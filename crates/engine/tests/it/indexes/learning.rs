//! Tests what searches learn from users' queries, and that learning survives disruptions.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, flush, options, range, rows, spec, vector};
use crate::searches::explain::{explain, filtered};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use vicinal_engine::{Engine, EngineOptions, Search, SearchPlan, Way, Write};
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
        let is_learning = thread.name().is_some_and(|name| name.starts_with("grow"));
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

/// Each query is new, and so is its filter.
#[test]
fn searches_that_are_alike_get_the_effort_that_they_need_also_after_a_restart() {
    let disk = SimDisk::new(6);
    let engine = two_columns(&disk, Arc::default());
    let kinds: [&dyn Fn(i64) -> Search; 2] =
        [&|id| Search::new(VectorInput::Floats(vector(id, 5).to_vec()), 1), &|id| Search {
            k: 1,
            ..filtered(10_000 + id, &format!("id != {}", id % 3_000))
        }];
    for search in kinds {
        let search =
            |id| Search { vector_column: "v".into(), effort: Effort::MinRecall(0.9), ..search(id) };
        let planned = |id| {
            let ways = explain(&engine, search(id), false).segments.remove(0).ways;
            let way = ways.into_iter().find(|of| of.way == Way::Index).expect("there is a graph");
            (way.reason, way.predicted.expect("it finds so much"))
        };
        assert!(matches!(planned(0).1.plan, SearchPlan::Index { effort: 10.. }));
        let end = SystemClock.now() + Duration::from_secs(600);
        let learned = (1..).find_map(|round: i64| {
            assert!(SystemClock.now() < end, "nothing was learned");
            for id in 17 * round + 1..17 * (round + 1) {
                engine.search_blocking("", NAME, search(id), Cancel::never()).expect("a search");
            }
            std::thread::park_timeout(Duration::from_millis(50));
            Some(planned(17 * round)).filter(|(reason, _)| reason.ends_with("like this one"))
        });
        let (_, learned) = learned.expect("the rounds do not end");
        assert!(matches!(learned.plan, SearchPlan::Index { effort: ..10 }), "{learned:?}");
        assert!(learned.recall.at_least >= 0.899, "{learned:?}");
    }
    engine.close();
    drop(engine);
    let engine = crate::fixture::open(&disk).expect("a restart");
    let search =
        Search { vector_column: "v".into(), effort: Effort::MinRecall(0.9), ..kinds[0](0) };
    let ways = explain(&engine, search, false).segments.remove(0).ways;
    assert!(ways.iter().any(|way| way.reason.ends_with("like this one")), "{ways:?}");
    engine.close();
}
