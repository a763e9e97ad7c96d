//! Tests all operations on a collection in any order against a model. After a power failure,
//! unflushed writes are replayed from the log. Their rows may since have been changed, merged or
//! given other columns.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, options, vector};
use arrow_array::Int64Array;
use proptest::prelude::*;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster_tests::share_of;
use vicinal_engine::{
    Engine, EngineOptions, RowFilter, SegmentDescription, SegmentState, Selection, Update, Write,
    WriteOutcome,
};
use vicinal_filter::Expression;
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock as _, CollectionSpec, Column, ColumnId, ElementType, ErrorKind, IdType, Ids,
    Metric, Result, RowBatch, ScalarType, ScalarValue, Schema, SystemClock, TestClock, VectorInput,
    VectorType,
};

/// Ids that rows may have.
const IDS: i64 = 40;

#[derive(Clone, Debug)]
enum Step {
    Change(Change),
    Event(Event),
}

/// An operation by a user.
#[derive(Clone, Debug)]
enum Change {
    /// Inserts a range of ids, leaving out some columns.
    Insert(i64, i64, i64),
    Upsert(i64, i64, i64),
    Delete(i64, i64),
    DeleteWhere(Test),
    /// Sets a column of the rows that pass.
    UpdateWhere(Test, usize, i64),
    /// Sets a column of some rows from an id on.
    Update(i64, i64, usize, i64),
    Add(Option<i64>),
    Drop(usize),
}

/// Something that happens to the engine or its files.
#[derive(Clone, Copy, Debug)]
enum Event {
    /// The growing segment is frozen, but no segment gets its file for a while.
    Hold,
    /// The waiting segments get their files.
    Release,
    Flush,
    Compact,
    Restart,
    PowerFailure,
}

/// A test of one column for a value. `None` tests for null.
#[derive(Clone, Copy, Debug)]
struct Test(usize, Option<i64>);

/// Values are few, so that tests find rows.
fn value() -> impl Strategy<Value = i64> {
    0..4_i64
}

fn step() -> impl Strategy<Value = Step> {
    let rows = || (0..IDS, 1..12_i64);
    let test = || (0..9_usize, prop::option::weighted(0.8, value())).prop_map(|(a, b)| Test(a, b));
    let change = prop_oneof![
        5 => (rows(), any::<u8>()).prop_map(|((id, n), seed)| Change::Insert(id, n, seed.into())),
        4 => (rows(), any::<u8>()).prop_map(|((id, n), seed)| Change::Upsert(id, n, seed.into())),
        1 => rows().prop_map(|(id, n)| Change::Delete(id, n)),
        4 => test().prop_map(Change::DeleteWhere),
        3 => (test(), 0..9_usize, value()).prop_map(|(t, at, to)| Change::UpdateWhere(t, at, to)),
        2 => (rows(), 0..9_usize, value()).prop_map(|((id, n), at, to)| Change::Update(id, n, at, to)),
        3 => prop::option::weighted(0.7, value()).prop_map(Change::Add),
        3 => (0..9_usize).prop_map(Change::Drop),
    ];
    let event = prop_oneof![
        2 => Just(Event::Hold),
        2 => Just(Event::Release),
        1 => Just(Event::Flush),
        2 => Just(Event::Compact),
        1 => Just(Event::Restart),
        2 => Just(Event::PowerFailure),
    ];
    prop_oneof![25 => change.prop_map(Step::Change), 10 => event.prop_map(Step::Event)]
}

/// A value for each column.
type Row = Vec<Option<i64>>;

#[derive(Default)]
struct Model {
    /// Names and defaults.
    columns: Vec<(String, Option<i64>)>,
    /// By id.
    rows: BTreeMap<i64, Row>,
    next_name: usize,
}

/// The disk and the clock below an engine.
struct World {
    disk: SimDisk,
    clock: Arc<TestClock>,
}

impl World {
    fn open(&self) -> Engine {
        let options = options(Arc::new(self.disk.clone()));
        let clock = Arc::clone(&self.clock) as _;
        Engine::open(EngineOptions { clock, ..options }).expect("what is on disk opens")
    }

    /// Lets the disk accept segment files again. Refused flushes are retried later.
    fn release(&self) {
        self.disk.fill(None);
        self.clock.advance(Duration::from_secs(10));
    }

    /// Flushes or merges, retrying on errors left over from the full disk.
    fn release_and(&self, work: impl Fn(&Cancel) -> Result<u64>) {
        self.release();
        let end = SystemClock.now() + Duration::from_secs(600);
        let cancel = Cancel::new(Arc::new(SystemClock), Some(end));
        while let Err(error) = work(&cancel) {
            assert_eq!(error.kind(), ErrorKind::Unavailable, "{error}");
            std::thread::yield_now();
        }
    }

    /// Writes, first flushing older segments if the write is refused.
    fn write(&self, engine: &Engine, write: Write) -> WriteOutcome {
        loop {
            match engine.write_blocking("", NAME, write.clone(), None) {
                Err(error) if error.kind() == ErrorKind::Exhausted => {
                    self.release_and(|cancel| engine.flush("", NAME, true, cancel));
                }
                outcome => return outcome.expect("a right write"),
            }
        }
    }
}

impl World {
    /// Applies an event to an engine. Returns the engine to use afterwards.
    fn meet(&self, engine: Engine, event: Event) -> Engine {
        match event {
            Event::Hold => {
                self.disk.fill(Some("data/groups/1".as_ref()));
                let at_once = Cancel::new(Arc::new(SystemClock), Some(SystemClock.now()));
                // The deadline has passed, but the growing segment is still frozen.
                drop(engine.flush("", NAME, true, &at_once));
            }
            Event::Release => {
                let is_frozen = |of: &SegmentDescription| of.state == SegmentState::Frozen;
                let segments = || engine.describe("", NAME).expect("it is there").segments;
                while segments().iter().any(is_frozen) {
                    self.release();
                    // A write triggers flushes.
                    self.write(&engine, Write::Delete(Ids::Int(vec![IDS])));
                    std::thread::yield_now();
                }
            }
            Event::Flush => self.release_and(|cancel| engine.flush("", NAME, true, cancel)),
            Event::Compact => self.release_and(|cancel| engine.compact("", NAME, cancel)),
            Event::Restart | Event::PowerFailure => {
                if matches!(event, Event::PowerFailure) {
                    self.disk.power_off();
                }
                engine.close();
                drop(engine);
                self.disk.restart();
                return self.open();
            }
        }
        engine
    }
}

impl Model {
    fn column(&self, at: usize) -> Option<usize> {
        at.checked_rem(self.columns.len())
    }

    /// The rows that pass a test, and the matching filter. `None` if there is no column.
    fn passing(&self, Test(at, value): Test) -> Option<(Vec<i64>, RowFilter)> {
        let at = self.column(at)?;
        let name = &self.columns[at].0;
        let text = match value {
            Some(value) => format!("{name} = {value}"),
            None => format!("{name} is null"),
        };
        let rows = self.rows.iter().filter(|(_, row)| row[at] == value);
        let filter = RowFilter::new(Expression::parse(&text).expect("a filter"));
        Some((rows.map(|(id, _)| *id).collect(), filter))
    }

    /// A batch of rows from an id on, and the expected values of each row.
    fn batch(
        &self,
        engine: &Engine,
        (first, count): (i64, i64),
        seed: i64,
    ) -> (RowBatch, Vec<(i64, Row)>) {
        let ids: Vec<i64> = (first..(first + count).min(IDS)).collect();
        let mut rows: Vec<_> = ids.iter().map(|id| (*id, Vec::new())).collect();
        let mut scalars: Vec<(ColumnId, arrow_array::ArrayRef)> = Vec::new();
        for (at, (name, default)) in (0..).zip(&self.columns) {
            let values: Vec<_> = match (seed + at) % 3 {
                // Left out: the default, or null.
                0 => vec![*default; ids.len()],
                of => {
                    ids.iter().map(|id| Some((id + seed + of) % 5).filter(|it| *it < 4)).collect()
                }
            };
            rows.iter_mut().zip(&values).for_each(|((_, row), value)| row.push(*value));
            if (seed + at) % 3 != 0 {
                scalars.push((id_of(engine, name), Arc::new(Int64Array::from(values))));
            }
        }
        let floats = ids.iter().flat_map(|id| vector(*id, 0)).collect();
        let vectors = vec![(ColumnId(1), VectorInput::Floats(floats))];
        (RowBatch { ids: Ids::Int(ids), vectors, scalars, null_vectors: Vec::new() }, rows)
    }

    /// Applies a change to both the engine and the model.
    fn change(&mut self, world: &World, engine: &Engine, change: &Change) {
        let write = |write| world.write(engine, write);
        let set = |rows, at: usize, to| Update {
            rows,
            vectors: Vec::new(),
            scalars: vec![(id_of(engine, &self.columns[at].0), Arc::new(Int64Array::from(to)))],
            null_vectors: Vec::new(),
        };
        match *change {
            Change::Insert(first, count, seed) => {
                let (batch, rows) = self.batch(engine, (first, count), seed);
                write(Write::Insert(batch));
                rows.into_iter().for_each(|(id, row)| _ = self.rows.entry(id).or_insert(row));
            }
            Change::Upsert(first, count, seed) => {
                let (batch, rows) = self.batch(engine, (first, count), seed);
                write(Write::Upsert(batch));
                self.rows.extend(rows);
            }
            Change::Delete(first, count) => {
                let ids: Vec<_> = (first..first + count).collect();
                self.rows.retain(|id, _| !ids.contains(id));
                write(Write::Delete(Ids::Int(ids)));
            }
            Change::DeleteWhere(test) => {
                if let Some((ids, filter)) = self.passing(test) {
                    assert_eq!(write(Write::DeleteWhere(filter)).deleted, ids.len() as u64);
                    self.rows.retain(|id, _| !ids.contains(id));
                }
            }
            Change::UpdateWhere(test, at, to) => {
                if let (Some((ids, filter)), Some(at)) = (self.passing(test), self.column(at)) {
                    let update = set(Selection::Where(filter), at, vec![to]);
                    assert_eq!(write(Write::Update(update)).replaced, ids.len() as u64);
                    ids.iter().for_each(|id| self.set(*id, at, to));
                }
            }
            Change::Update(first, count, at, to) => {
                if let Some(at) = self.column(at) {
                    let ids: Vec<_> = (first..first + count).collect();
                    let rows = Selection::Ids(Ids::Int(ids.clone()));
                    write(Write::Update(set(rows, at, vec![to; ids.len()])));
                    ids.iter().for_each(|id| self.set(*id, at, to));
                }
            }
            Change::Add(default) => self.add(engine, default),
            Change::Drop(at) => {
                if let Some(at) = self.column(at) {
                    let (name, _) = self.columns.remove(at);
                    engine.drop_column("", NAME, &name, None).expect("dropped");
                    self.rows.values_mut().for_each(|row| _ = row.remove(at));
                }
            }
        }
    }

    fn set(&mut self, id: i64, at: usize, to: i64) {
        if let Some(row) = self.rows.get_mut(&id) {
            row[at] = Some(to);
        }
    }

    fn add(&mut self, engine: &Engine, default: Option<i64>) {
        let name = format!("c{}", self.next_name);
        self.next_name += 1;
        let column = Column::scalar(ColumnId::default(), &name, ScalarType::Int64, true);
        let column = Column { default: default.map(ScalarValue::Int), ..column };
        engine.add_column("", NAME, column, None).expect("added");
        self.columns.push((name, default));
        self.rows.values_mut().for_each(|row| row.push(default));
    }

    fn check(&self, engine: &Engine) {
        let ids = Ids::Int((0..IDS).collect());
        let columns: Vec<_> = self.columns.iter().map(|(name, _)| name.clone()).collect();
        let found = engine.get("", NAME, &ids, &columns, &Cancel::never()).expect("rows");
        assert_eq!(found.ids, Ids::Int(self.rows.keys().copied().collect()));
        for (at, (name, _)) in self.columns.iter().enumerate() {
            let id = id_of(engine, name);
            let (_, array) = found.scalars.iter().find(|(of, _)| *of == id).expect("asked for");
            let expected: Int64Array = self.rows.values().map(|row| row[at]).collect();
            assert_eq!(array.to_data(), expected.into(), "column {name}");
        }
        assert_eq!(engine.count("", NAME).expect("a count"), self.rows.len() as u64);
    }
}

fn id_of(engine: &Engine, name: &str) -> ColumnId {
    let collection = engine.collection("", NAME).expect("it is there");
    collection.spec.schema.column(name).expect("it was added").id
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: u32::try_from(share_of(ProptestConfig::default().cases.into())).expect("no more"),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn whatever_was_done_is_done_after_a_power_failure(
        steps in prop::collection::vec(step(), 1..60),
        max_rows in prop::sample::select(vec![10_u64, 30, 1_000]),
    ) {
        let world = World { disk: SimDisk::new(1), clock: Arc::default() };
        let mut engine = world.open();
        let kind = VectorType::new(4, ElementType::F32, Metric::L2).expect("a right type");
        let columns = vec![Column::vector(ColumnId(1), "v", kind)];
        let schema = Schema::new(IdType::Int64, columns).expect("a right schema");
        let mut spec = CollectionSpec::new(NAME, schema);
        // Segments are sealed while others write.
        spec.segments.max_rows = max_rows;
        engine.create_collection("", spec, None).expect("a right declaration");
        let mut model = Model::default();
        for step in steps.iter().chain(&[Step::Event(Event::PowerFailure)]) {
            match step {
                Step::Change(change) => model.change(&world, &engine, change),
                Step::Event(event) => engine = world.meet(engine, *event),
            }
            model.check(&engine);
        }
        engine.close();
    }
}
