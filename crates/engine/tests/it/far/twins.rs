//! A far and a near collection that get the same writes, and must give the same answers.

use crate::blocking::Blocking;
use crate::fixture::{filter, ids, options};
use arrow_array::{Int64Array, StringArray};
use std::ops::Range;
use std::sync::Arc;
use vicinal_engine::{
    ApplyMode, Engine, EngineOptions, FarWork, Search, SearchAnswer, Selection, Update, Write,
};
use vicinal_storage::{SimDisk, SimObjects, SimPieceCache};
use vicinal_types::{
    Cancel, CollectionSpec, Column, ColumnId, Effort, ElementType, IdType, Ids, IndexKind,
    IndexSpec, Metric, Result, RowBatch, ScalarType, Schema, Tier, VectorInput, VectorType,
};
use xxhash_rust::xxh3::xxh3_64;

pub(super) const DIM: usize = 64;

/// Enough rows for lists.
pub(super) const ROWS: i64 = 6_000;

pub(super) struct Twins {
    pub(super) engine: Engine,
    pub(super) disk: SimDisk,
    pub(super) store: SimObjects,
    pub(super) l2: SimPieceCache,
}

pub(super) fn spec(name: &str, metric: Metric, tier: Tier) -> CollectionSpec {
    let kind =
        VectorType::new(64, ElementType::F32, metric).expect("a healthy engine and right input");
    let columns = vec![
        Column::vector(ColumnId(1), "v", kind),
        Column { is_far: true, ..Column::scalar(ColumnId(2), "text", ScalarType::String, true) },
        Column::scalar(ColumnId(3), "number", ScalarType::Int64, false),
    ];
    let mut spec = CollectionSpec::new(
        name,
        Schema::new(IdType::Int64, columns).expect("a healthy engine and right input"),
    );
    spec.indexes.insert("v".into(), IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() });
    spec.tiering.tier = tier;
    spec
}

/// A vector near one of fifty centres.
pub(super) fn vector(id: i64) -> Vec<f32> {
    let draw =
        |of: i64, at: i64| (xxh3_64(&(of * 100 + at).to_le_bytes()) >> 48) as f32 / 65_536.0 - 0.5;
    (0..64)
        .map(|at| draw(-1 - id % 50, at) + draw(id, at) * if at < 12 { 1.0 } else { 0.2 })
        .collect()
}

pub(super) fn rows(ids: Range<i64>) -> RowBatch {
    let text = |id: i64| {
        (id % 7 != 0).then(|| {
            format!("row {id} ")
                .repeat(usize::try_from(id % 9).expect("a healthy engine and right input"))
        })
    };
    RowBatch {
        ids: Ids::Int(ids.clone().collect()),
        vectors: vec![(ColumnId(1), VectorInput::Floats(ids.clone().flat_map(vector).collect()))],
        scalars: vec![
            (ColumnId(2), Arc::new(ids.clone().map(text).collect::<StringArray>())),
            (ColumnId(3), Arc::new(ids.map(|id| id % 100).collect::<Int64Array>())),
        ],
        null_vectors: Vec::new(),
    }
}

/// An update that keeps the vector and the text.
pub(super) fn renumber(rows: &str, number: i64) -> Write {
    let scalars = vec![(ColumnId(3), Arc::new(Int64Array::from(vec![number])) as _)];
    Write::Update(Update {
        rows: Selection::Where(filter(rows)),
        vectors: Vec::new(),
        null_vectors: Vec::new(),
        scalars,
    })
}

/// A search with a vector that is not stored.
pub(super) fn query(number: i64, k: usize) -> Search {
    Search::new(VectorInput::Floats(vector(1_000_000 + number)), k)
}

pub(super) fn exact(number: i64, k: usize) -> Search {
    Search { effort: Effort::Exact, columns: vec!["**".into()], ..query(number, k) }
}

pub(super) fn assert_same(far: &RowBatch, near: &RowBatch) {
    assert_eq!(ids(far), ids(near));
    assert!(far.vectors == near.vectors, "other vectors");
    assert!(far.scalars == near.scalars, "other scalars");
    assert!(far.null_vectors == near.null_vectors, "other nulls");
}

/// Checks that two collections have the same rows with the same values.
pub(super) fn assert_same_rows(engine: &Engine) {
    let (mut cursor, all) = (Vec::new(), ["**".to_owned()]);
    loop {
        let page = |name| {
            engine
                .scroll("", name, &cursor, 1_500, &all, &Cancel::never())
                .expect("a healthy engine and right input")
        };
        let (far, near) = (page("far"), page("near"));
        assert_same(&far.rows, &near.rows);
        assert_eq!(far.next, near.next);
        let Some(next) = far.next else { return };
        cursor = next;
    }
}

/// The far segments of the collection `far`, and its sealed near ones.
pub(super) fn tiers_of(engine: &Engine) -> (usize, usize) {
    let search = Search { effort: Effort::Exact, ..query(0, 1) };
    let (sender, receiver) = std::sync::mpsc::channel();
    let done = Box::new(move |explained| {
        sender.send(explained).expect("a healthy engine and right input")
    });
    engine.collection("", "far").expect("a healthy engine and right input").explain(
        search,
        vicinal_engine::Explain::Plan,
        Cancel::never(),
        done,
    );
    let segments = receiver
        .recv()
        .expect("a healthy engine and right input")
        .expect("an answer with far segments")
        .segments;
    let sealed = segments.iter().filter(|of| of.state == vicinal_engine::SegmentState::Sealed);
    let far = sealed.clone().filter(|of| of.index.starts_with("FAR")).count();
    (far, sealed.count() - far)
}

impl Twins {
    /// Both collections with some rows in one segment each.
    pub(super) fn with(metric: Metric, count: i64) -> Self {
        let (disk, store, l2) = (SimDisk::new(1), SimObjects::new(1), SimPieceCache::new(64 << 20));
        let twins = Self { engine: open(&disk, &store, &l2, |_| ()), disk, store, l2 };
        twins
            .engine
            .create_collection("", spec("far", metric, Tier::Far), None)
            .expect("a healthy engine and right input");
        twins
            .engine
            .create_collection("", spec("near", metric, Tier::Near), None)
            .expect("a healthy engine and right input");
        twins.add(0..count);
        twins
    }

    pub(super) fn new() -> Self {
        Self::with(Metric::L2, ROWS)
    }

    /// Adds a segment to both.
    pub(super) fn add(&self, ids: Range<i64>) {
        self.write(&Write::Insert(rows(ids)));
        self.flush();
    }

    pub(super) fn flush(&self) {
        for name in ["far", "near"] {
            self.engine
                .flush("", name, true, &Cancel::never())
                .expect("a healthy engine and right input");
        }
    }

    pub(super) fn write(&self, write: &Write) {
        let outcome = |name| {
            let outcome = self
                .engine
                .write_blocking("", name, write.clone(), None)
                .expect("a healthy engine and right input");
            (outcome.inserted, outcome.replaced, outcome.deleted, outcome.left_out)
        };
        assert_eq!(outcome("far"), outcome("near"));
    }

    pub(super) fn declare(&self, edit: impl FnOnce(&mut CollectionSpec)) {
        let mut declared = spec("far", Metric::L2, Tier::Far);
        edit(&mut declared);
        self.engine
            .apply_collection("", declared, ApplyMode::default(), None)
            .expect("a healthy engine and right input");
    }

    pub(super) fn search(&self, name: &str, search: Search) -> Result<SearchAnswer> {
        self.engine.search_blocking("", name, search, Cancel::never())
    }

    /// What a search of the far collection reads.
    pub(super) fn work(&self, search: Search) -> FarWork {
        self.search("far", search)
            .expect("a healthy engine and right input")
            .report
            .far
            .expect("an answer with far segments")
    }

    /// Checks that both give the same answer. Returns the far one's.
    pub(super) fn assert_same_answer(&self, search: &Search) -> SearchAnswer {
        let [far, near] = ["far", "near"].map(|name| {
            self.search(name, search.clone()).expect("a healthy engine and right input")
        });
        assert_eq!(far.results.len(), near.results.len());
        for (far, near) in far.results.iter().zip(&near.results) {
            assert_same(&far.rows, &near.rows);
            assert!(far.scores.iter().zip(&near.scores).all(|(a, b)| (a - b).abs() < 1e-4));
        }
        far
    }

    /// Starts again with an empty L1.
    pub(super) fn restart(self, tune: impl FnOnce(&mut EngineOptions)) -> Self {
        let Self { engine, disk, store, l2 } = self;
        engine.close();
        drop(engine);
        Self { engine: open(&disk, &store, &l2, tune), disk, store, l2 }
    }

    /// Starts again with both caches empty.
    pub(super) fn cold(self) -> Self {
        Self { l2: SimPieceCache::new(64 << 20), ..self }.restart(|_| ())
    }
}

fn open(
    disk: &SimDisk,
    store: &SimObjects,
    l2: &SimPieceCache,
    tune: impl FnOnce(&mut EngineOptions),
) -> Engine {
    let mut options = options(Arc::new(disk.clone()));
    options.tiering.objects = Some(Arc::new(store.clone()));
    options.tiering.cache = Some(Arc::new(l2.clone()));
    options.tiering.warm_up.clear();
    tune(&mut options);
    Engine::open(options).expect("a healthy engine and right input")
}
