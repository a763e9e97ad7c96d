//! A collection with three shards and its twin with one get the same random history. All outcomes
//! and answers must be equal.

mod answers;

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, filter, flush, options};
use answers::answers;
use arrow_array::{ArrayRef, Int64Array, StringArray};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use std::time::Duration;
use vicinal_engine::{
    CollectionHandle, Engine, EngineOptions, Missing, Selection, Terms, Update, UpsertCondition,
    Write, WriteOutcome,
};
use vicinal_storage::SimDisk;
use vicinal_types::{
    Bitmap, Cancel, Clock as _, CollectionSpec, Column, ColumnId, ElementType, IdType, Ids, Metric,
    RequestId, RowBatch, ScalarType, ScalarValue, Schema, TestClock, Ttl, VectorInput, VectorType,
};

const IDS: i64 = 120;

/// The rule of a caller that sees only some rows.
const RULE: &str = "team != 2";

/// One of the two collections, on a disk of its own.
struct Twin {
    disk: SimDisk,
    clock: Arc<TestClock>,
    engine: Engine,
}

/// Draws the writes of a history.
struct Writer {
    random: SmallRng,
    id_type: IdType,
    clock: Arc<TestClock>,
}

fn declared(id_type: IdType, shards: u32) -> CollectionSpec {
    let kind = |metric| VectorType::new(2, ElementType::F32, metric).expect("a right type");
    let columns = vec![
        Column::vector(ColumnId(1), "v", kind(Metric::L2)),
        Column::nullable_vector(ColumnId(2), "w", kind(Metric::Cosine)),
        Column::scalar(ColumnId(3), "word", ScalarType::String, true),
        Column::scalar(ColumnId(4), "team", ScalarType::Int64, false),
        Column::scalar(ColumnId(5), "until", ScalarType::Timestamp, true),
    ];
    let mut spec =
        CollectionSpec::new(NAME, Schema::new(id_type, columns).expect("a right schema"));
    spec.segments.max_rows = 40;
    CollectionSpec { shards, ttl: Some(Ttl { column: "until".into() }), ..spec }
}

fn ids(id_type: IdType, numbers: &[i64]) -> Ids {
    match id_type {
        IdType::Int64 => Ids::Int(numbers.to_vec()),
        IdType::String => Ids::Str(numbers.iter().map(|number| format!("id {number}")).collect()),
    }
}

impl Twin {
    fn open(disk: SimDisk, clock: Arc<TestClock>) -> Self {
        let options = EngineOptions { clock: clock.clone(), ..options(Arc::new(disk.clone())) };
        Self { engine: Engine::open(options).expect("a start"), disk, clock }
    }

    fn after_crash(self) -> Self {
        let Self { disk, clock, engine } = self;
        disk.power_off();
        engine.close();
        drop(engine);
        disk.restart();
        Self::open(disk, clock)
    }

    fn collection(&self, is_ruled: bool) -> CollectionHandle {
        let rule = is_ruled.then(|| Arc::new(filter(RULE)));
        let collection = self.engine.collection("", NAME).expect("there");
        collection.on_terms(Terms { rule, ..Terms::default() })
    }

    /// Sends a write twice with one request id. Returns the outcome without its positions.
    fn write(&self, write: &Write, step: u8, is_ruled: bool) -> Result<WriteOutcome, String> {
        let send = || {
            let request = Some(RequestId([step; 16]));
            let outcome = self.collection(is_ruled).write_blocking(write.clone(), request);
            outcome.map_err(|error| error.to_string())
        };
        let outcome = send();
        assert_eq!(send(), outcome, "a retry");
        outcome.map(|outcome| WriteOutcome { positions: Vec::new(), ..outcome })
    }

    /// Changes the files or the schema.
    fn change(self, kind: u32) -> Self {
        let engine = &self.engine;
        match kind {
            0 => drop(flush(engine)),
            1 => drop(engine.compact("", NAME, &Cancel::never()).expect("merges")),
            2 => return self.after_crash(),
            _ if self.collection(false).spec.schema.column("late").is_some() => {
                engine.drop_column("", NAME, "late", None).expect("it is there");
            }
            _ => {
                let late = Column::scalar(ColumnId(0), "late", ScalarType::Int64, false);
                let late = Column { default: Some(ScalarValue::Int(7)), ..late };
                engine.add_column("", NAME, late, None).expect("a new column");
            }
        }
        self
    }
}

impl Writer {
    fn ids(&mut self) -> Ids {
        let mut numbers: Vec<_> = (0..IDS).collect();
        numbers.shuffle(&mut self.random);
        ids(self.id_type, &numbers[..self.random.random_range(1..40)])
    }

    /// Rows with small whole numbers in their vectors, so that many tie.
    fn rows(&mut self, ids: Ids, is_ruled: bool) -> RowBatch {
        let (len, random) = (ids.len(), &mut self.random);
        let mut floats =
            || (0..2 * len).map(|_| f32::from(random.random_range(1..9_u8))).collect::<Vec<_>>();
        let vectors = [1, 2].map(|id| (ColumnId(id), VectorInput::Floats(floats())));
        let nulls = Bitmap::from_words(vec![random.random::<u64>() & random.random::<u64>()], len);
        let words = (0..len).map(|_| random.random_range(0..9_u8));
        let words: StringArray = words.map(|n| (n > 0).then(|| format!("word {n}"))).collect();
        // Now and then a caller with the rule sends a row that it may not write.
        let teams = if is_ruled && random.random_bool(0.8) { 2 } else { 3 };
        let teams: Int64Array = (0..len).map(|_| random.random_range(0..teams)).collect();
        let now = self.clock.unix_micros().cast_signed();
        let lives = (0..len).map(|_| random.random_range(0..20_i64));
        let until: Int64Array = lives.map(|n| (n < 8).then_some(now + n * 1_000_000_000)).collect();
        let scalars: [ArrayRef; 3] = [Arc::new(words), Arc::new(teams), Arc::new(until)];
        let scalars = (3..).map(ColumnId).zip(scalars).collect();
        RowBatch { ids, vectors: vectors.into(), null_vectors: vec![(ColumnId(2), nulls)], scalars }
    }

    fn write(&mut self, is_ruled: bool) -> Write {
        let condition =
            filter(&format!("word = 'word {}' or team = 7", self.random.random_range(1..9)));
        let (kind, ids) = (self.random.random_range(0..11), self.ids());
        let mut rows = self.rows(if kind == 10 { ids.take(&[0]) } else { ids.clone() }, is_ruled);
        let selection = match kind {
            0..=2 => return Write::Insert(rows),
            3 | 4 => return Write::Upsert(rows),
            5 => {
                let missing =
                    if self.random.random() { Missing::Insert } else { Missing::LeaveOut };
                let filter = Some(filter("word > 'word 4'"));
                return Write::UpsertIf(rows, UpsertCondition { filter, missing });
            }
            6 => return Write::Delete(ids),
            7 => return Write::DeleteWhere(condition),
            8 => Selection::Ids(ids),
            9 => Selection::IdsIf(ids, filter("team = 1")),
            _ => Selection::Where(condition),
        };
        rows.scalars.truncate(1);
        let (vectors, null_vectors) = (rows.vectors.split_off(1), rows.null_vectors);
        Write::Update(Update { rows: selection, vectors, null_vectors, scalars: rows.scalars })
    }
}

fn check_history(seed: u64, id_type: IdType) {
    let clock = Arc::new(TestClock::default());
    let mut twins = [1, 3].map(|shards| {
        let twin = Twin::open(SimDisk::new(seed), Arc::clone(&clock));
        twin.engine.create_collection("", declared(id_type, shards), None).expect("a declaration");
        twin
    });
    let mut writer = Writer { random: SmallRng::seed_from_u64(seed), id_type, clock };
    for step in 0..48 {
        let is_ruled = writer.random.random_bool(0.3);
        let write = writer.write(is_ruled);
        let [one, three] = twins.each_ref().map(|twin| twin.write(&write, step, is_ruled));
        assert_eq!(three, one, "seed {seed}, step {step}: {write:?}");
        writer.clock.advance(Duration::from_secs(400));
        // The engine also purges by itself, so the counts of the twins may differ.
        for twin in &twins {
            twin.collection(false).purge_expired().expect("a purge");
        }
        let [one, three] =
            twins.each_ref().map(|twin| twin.collection(false).describe().expect("there").rows);
        assert_eq!(three, one, "seed {seed}, step {step}: stored rows");
        if step % 4 == 3 {
            let kind = [0, 0, 1, 3, 3, 2][writer.random.random_range(0..6)];
            twins = twins.map(|twin| twin.change(kind));
            let [one, three] = twins.each_ref().map(|twin| answers(&twin.collection(is_ruled)));
            for (one, three) in one.iter().zip(&three) {
                assert_eq!(three, one, "seed {seed}, step {step}");
            }
            assert_eq!(three.len(), one.len());
        }
    }
    twins.iter().for_each(|twin| twin.engine.close());
}

#[test]
fn three_shards_with_integer_ids_answer_as_one() {
    (0..3).for_each(|seed| check_history(seed, IdType::Int64));
}

#[test]
fn three_shards_with_string_ids_answer_as_one() {
    (3..6).for_each(|seed| check_history(seed, IdType::String));
}
