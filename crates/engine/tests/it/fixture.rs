//! A small collection and the calls that every test makes.

use crate::blocking::Blocking as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{
    Compaction, Engine, EngineOptions, RowFilter, Search, SearchAnswer, SegmentIndexDescription,
    Write, WriteOutcome,
};
use vicinal_filter::Expression;
use vicinal_planner::MachineProfile;
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::{
    Cancel, Clock, CollectionSpec, Column, ColumnId, ColumnIndex, ColumnType, ElementType,
    ErrorKind, IdType, Ids, IndexKind, IndexSpec, Metric, Result, RowBatch, ScalarType, Schema,
    SystemClock, VectorInput, VectorType,
};

pub(crate) const DIM: usize = 4;
pub(crate) const NAME: &str = "points";

pub(crate) fn options(disk: Arc<dyn Disk>) -> EngineOptions {
    EngineOptions {
        search_threads: 1,
        build_threads: 1,
        flush_workers: 1,
        // Tests count segments, so only the compaction tests ask for merges.
        compaction: Compaction::OnRequest,
        pin_threads: false,
        searches_come_first: false,
        disk_reserve_bytes: 0,
        machine: slow_at_comparing(),
        ..EngineOptions::new(disk, PathBuf::from("data"), Arc::new(SystemClock))
    }
}

/// A machine on which scanning a thousand rows takes longer than a walk. This makes tests use
/// indexes despite their few rows and dimensions.
pub(crate) fn slow_at_comparing() -> MachineProfile {
    let mut machine = MachineProfile::TYPICAL;
    machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 25.0);
    machine
}

pub(crate) fn open(disk: &SimDisk) -> Result<Engine> {
    Engine::open(options(Arc::new(disk.clone())))
}

/// An engine on a simulated disk with the collection in it.
pub(crate) fn engine() -> (SimDisk, Engine) {
    let disk = SimDisk::new(1);
    let engine = open(&disk).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    (disk, engine)
}

/// Vectors of four floats, a nullable string and an integer.
pub(crate) fn spec(metric: Metric) -> CollectionSpec {
    let kind = VectorType::new(4, ElementType::F32, metric).expect("a right type");
    let scalar = |scalar, nullable| ColumnType::Scalar { scalar, nullable };
    let columns = [
        ("v", ColumnType::Vector(kind)),
        ("word", scalar(ScalarType::String, true)),
        ("number", scalar(ScalarType::Int64, false)),
    ];
    let columns = (1..).zip(columns).map(|(id, (name, kind))| Column {
        is_far: false,
        is_shard_key: false,
        embed: None,
        sparse: None,
        multi: None,
        id: ColumnId(id),
        name: name.into(),
        kind,
        default: None,
        index: ColumnIndex::Auto,
        vector: vicinal_types::VectorOptions::default(),
    });
    let schema = Schema::new(IdType::Int64, columns.collect()).expect("a right schema");
    let mut spec = CollectionSpec::new(NAME, schema);
    spec.indexes.insert("v".into(), IndexSpec { kind: IndexKind::Flat, ..IndexSpec::default() });
    spec
}

/// The collection with L2 distances and a number of shards.
pub(crate) fn sharded(shards: u32) -> CollectionSpec {
    CollectionSpec { shards, ..spec(Metric::L2) }
}

/// The vector and the other columns of an id in its n-th form.
pub(crate) fn vector(id: i64, form: i64) -> [f32; DIM] {
    let mix = |salt: i64| {
        // The finaliser of splitmix64: neighbouring inputs give unrelated bits.
        let mut bits =
            (id * 1_000 + form * 10 + salt).cast_unsigned().wrapping_mul(0x9e37_79b9_7f4a_7c15);
        bits = (bits ^ bits >> 30).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        bits = (bits ^ bits >> 27).wrapping_mul(0x94d0_49bb_1331_11eb);
        f32::from(u16::try_from(bits >> 48).expect("sixteen bits")) / 4_096.0 + 0.5
    };
    [mix(1), mix(2), mix(3), mix(4)]
}

pub(crate) fn rows(ids: &[i64], form: i64) -> RowBatch {
    let floats = ids.iter().flat_map(|id| vector(*id, form)).collect();
    let words: Vec<_> =
        ids.iter().map(|id| (id % 3 != 0).then(|| format!("word {id}.{form}"))).collect();
    let numbers: Vec<_> = ids.iter().map(|id| id * 10 + form).collect();
    RowBatch {
        ids: Ids::Int(ids.to_vec()),
        vectors: vec![(ColumnId(1), VectorInput::Floats(floats))],
        scalars: vec![
            (ColumnId(2), Arc::new(arrow_array::StringArray::from(words))),
            (ColumnId(3), Arc::new(arrow_array::Int64Array::from(numbers))),
        ],
        null_vectors: Vec::new(),
    }
}

pub(crate) fn insert(engine: &Engine, ids: &[i64], form: i64) -> Result<WriteOutcome> {
    engine.write_blocking("", NAME, Write::Insert(rows(ids, form)), None)
}

pub(crate) fn upsert(engine: &Engine, ids: &[i64], form: i64) -> Result<WriteOutcome> {
    engine.write_blocking("", NAME, Write::Upsert(rows(ids, form)), None)
}

pub(crate) fn delete(engine: &Engine, ids: &[i64]) -> Result<WriteOutcome> {
    engine.write_blocking("", NAME, Write::Delete(Ids::Int(ids.to_vec())), None)
}

pub(crate) fn flush(engine: &Engine) -> u64 {
    flush_collection(engine, NAME)
}

pub(crate) fn flush_collection(engine: &Engine, name: &str) -> u64 {
    let timeout = SystemClock.now() + Duration::from_secs(600);
    let cancel = Cancel::new(Arc::new(SystemClock), Some(timeout));
    engine.flush("", name, true, &cancel).expect("a flush")
}

/// Every row as (id, form), read by `scroll`, in the order of ids; checks that
/// all columns of a row are of one form.
pub(crate) fn contents(engine: &Engine) -> Vec<(i64, i64)> {
    let mut all = Vec::new();
    let mut cursor = Vec::new();
    loop {
        let columns = ["**".to_owned()];
        let page = engine.scroll("", NAME, &cursor, 7, &columns, &Cancel::never()).expect("a page");
        all.extend(forms(&page.rows));
        match page.next {
            Some(next) => cursor = next,
            None => break,
        }
    }
    all.sort_unstable();
    let count = engine.count("", NAME).expect("a count");
    assert_eq!(all.len() as u64, count, "scroll and count agree");
    all
}

/// The (id, form) of each row.
pub(crate) fn forms(rows: &RowBatch) -> Vec<(i64, i64)> {
    let Ids::Int(ids) = &rows.ids else { panic!("integer ids") };
    let numbers = arrow_array::cast::AsArray::as_primitive::<arrow_array::types::Int64Type>(
        &rows.scalars[1].1,
    );
    let words = arrow_array::cast::AsArray::as_string::<i32>(&rows.scalars[0].1);
    let VectorInput::Packed { bytes, .. } = &rows.vectors[0].1 else { panic!("packed vectors") };
    let vectors: Vec<f32> = bytes.as_chunks().0.iter().map(|x| f32::from_le_bytes(*x)).collect();
    let form_of = |(at, &id): (usize, &i64)| {
        let form = numbers.value(at) - id * 10;
        let word = (id % 3 != 0).then(|| format!("word {id}.{form}"));
        let is_null = arrow_array::Array::is_null(words, at);
        assert_eq!(
            (!is_null).then(|| words.value(at).to_owned()),
            word,
            "the word of {id} is of its form"
        );
        assert_eq!(
            vectors[at * DIM..][..DIM],
            vector(id, form),
            "the vector of {id} is of its form"
        );
        (id, form)
    };
    ids.iter().enumerate().map(form_of).collect()
}

/// The ids of the k nearest rows to the vector of an id and form.
pub(crate) fn nearest(engine: &Engine, id: i64, form: i64, k: usize) -> Vec<i64> {
    let search = Search::new(VectorInput::Floats(vector(id, form).to_vec()), k);
    let answer = engine.search_blocking("", NAME, search, Cancel::never()).expect("a search");
    hit_ids(&answer, 0)
}

pub(crate) fn range(ids: std::ops::Range<i64>) -> Vec<i64> {
    ids.collect()
}

/// The tiers of a node without a store.
pub(crate) fn no_tiers() -> Arc<vicinal_tier::Tiers> {
    let around = vicinal_tier::Surroundings {
        disk: Arc::new(vicinal_storage::SimDisk::new(0)),
        directory: "data".into(),
        clock: Arc::new(vicinal_types::SystemClock),
        threads: vicinal_types::Threads::ByHand,
        cluster: String::new(),
        memory_bytes: 0,
        entropy: Vec::new(),
    };
    vicinal_tier::Tiers::new(Default::default(), around)
}

pub(crate) fn filter(text: &str) -> RowFilter {
    RowFilter::new(Expression::parse(text).expect("a filter"))
}

pub(crate) fn search(engine: &Engine, search: Search) -> SearchAnswer {
    engine.search_blocking("", NAME, search, Cancel::never()).expect("a search")
}

pub(crate) fn ids(rows: &RowBatch) -> Vec<i64> {
    let Ids::Int(ids) = &rows.ids else { panic!("integer ids") };
    ids.clone()
}

pub(crate) fn after_crash(disk: &SimDisk, engine: Engine) -> Engine {
    disk.power_off();
    engine.close();
    drop(engine);
    disk.restart();
    open(disk).expect("it recovers")
}

/// The index of the first segment, once everything is indexed.
pub(crate) fn index(engine: &Engine) -> SegmentIndexDescription {
    let described = engine.describe("", NAME).expect("there");
    assert!(described.fully_indexed);
    described.segments[0].indexes[0].clone()
}

#[track_caller]
pub(crate) fn refused<T>(outcome: Result<T>, expected: &str) {
    let error = outcome.map(drop).expect_err(expected);
    assert!(error.kind() == ErrorKind::Invalid && error.to_string().contains(expected), "{error}");
}

pub(crate) fn hit_ids(answer: &SearchAnswer, query: usize) -> Vec<i64> {
    ids(&answer.results[query].rows)
}

pub(crate) fn one_column(dim: usize, metric: Metric, index: IndexSpec) -> CollectionSpec {
    let kind = VectorType::new(dim.try_into().expect("few"), ElementType::F32, metric);
    let columns = vec![Column::vector(ColumnId(1), "v", kind.expect("a right type"))];
    let mut spec = CollectionSpec::new(NAME, Schema::new(IdType::Int64, columns).expect("right"));
    spec.indexes.insert("v".into(), index);
    spec
}

/// A time of the system's clock that lies after every write so far, and before all later ones.
pub(crate) fn moment() -> u64 {
    let now = SystemClock.unix_micros();
    while SystemClock.unix_micros() == now {}
    now
}

/// Options under which files and packs go as soon as no segment needs them.
pub(crate) fn options_without_past(disk: Arc<dyn Disk>) -> EngineOptions {
    let mut options = options(disk);
    options.history.keep = Duration::ZERO;
    options
}
