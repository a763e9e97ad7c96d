//! A declaration that changes, and random commands of every kind for it.

use crate::fixture::{DIM, rows, spec, vector};
use arrow_array::{ArrayRef, Int64Array};
use bytes::Bytes;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use std::sync::Arc;
use vicinal_filter::{Expression, RowFilter};
use vicinal_shard::command::format::{Kind, Part};
use vicinal_shard::command::{self, CommandTime, Header};
use vicinal_shard::{Missing, Selection, Settings, Update, UpsertCondition, validate};
use vicinal_types::{
    Bitmap, CollectionId, CollectionSpec, Column, ColumnId, ColumnIndex, DatabaseId, ElementType,
    Ids, IndexSpec, Metric, RequestId, RowBatch, ScalarType, ScalarValue, Schema, SegmentLimits,
    SlotRange, TestClock, Ttl, VectorInput, VectorType,
};

pub(super) const COLLECTION: CollectionId = CollectionId(1);

/// Ids that rows may have.
pub(super) const IDS: i64 = 48;

pub(super) const KINDS: [Kind; 5] =
    [Kind::Insert, Kind::Upsert, Kind::Delete, Kind::DeleteWhere, Kind::Update];

/// A vector column with nulls. Rows with and without it lie in different segments.
const SPARSE: ColumnId = ColumnId(4);
const UNTIL: ColumnId = ColumnId(5);

/// The collection of the other tests, with two more fixed columns and some that come and go.
pub(super) struct Declared {
    spec: CollectionSpec,
    dropped: Vec<Column>,
    next_column: u32,
    version: u32,
}

impl Declared {
    pub(super) fn new() -> Self {
        let ttl = Some(Ttl { column: "until".to_owned() });
        let spec = CollectionSpec { ttl, ..spec(Metric::Cosine) };
        let mut declared = Self { spec, dropped: Vec::new(), next_column: SPARSE.0, version: 0 };
        let kind = VectorType::new(4, ElementType::F32, Metric::L2).expect("a right type");
        declared.add(Column::nullable_vector(SPARSE, "sparse", kind));
        declared.add(Column::scalar(UNTIL, "until", ScalarType::Timestamp, true));
        declared
    }

    pub(super) fn settings(&self, max_rows: u64) -> Settings {
        let Self { spec, dropped, .. } = self;
        Settings {
            tiering: Default::default(),
            schema: Arc::new(spec.schema.clone()),
            schema_version: self.version,
            dropped: dropped.clone(),
            segments: SegmentLimits { max_rows, ..SegmentLimits::default() },
            indexes: spec
                .schema
                .vectors()
                .map(|(column, _)| (column.id, spec.index("v")))
                .collect(),
            slots: SlotRange::ALL,
        }
    }

    /// Adds a column under the next number.
    pub(super) fn add(&mut self, column: Column) {
        let mut columns = self.spec.schema.columns().to_vec();
        columns.push(Column { id: ColumnId(self.next_column), ..column });
        self.next_column += 1;
        self.set_columns(columns);
    }

    /// Declares the index of the vector columns.
    pub(super) fn set_index(&mut self, index: IndexSpec) {
        self.spec.indexes.insert("v".into(), index);
    }

    /// Drops a scalar column.
    pub(super) fn remove(&mut self, name: &str) {
        let (dropped, kept): (Vec<_>, _) =
            self.spec.schema.columns().iter().cloned().partition(|column| column.name == name);
        self.dropped.extend(dropped);
        self.set_columns(kept);
    }

    /// Adds or drops a column of integers.
    pub(super) fn change(&mut self, random: &mut SmallRng) {
        let name = self.added().choose(random).map(|column| column.name.clone());
        if let Some(name) = name.filter(|_| random.random_ratio(1, 3)) {
            return self.remove(&name);
        }
        let name = format!("c{}", self.next_column);
        let index = [ColumnIndex::None, ColumnIndex::Bitmap, ColumnIndex::Sorted];
        self.add(Column {
            default: value(random).map(ScalarValue::Int),
            index: index[random.random_range(0..3)],
            ..Column::scalar(ColumnId::default(), name, ScalarType::Int64, true)
        });
    }

    /// A command of any kind. Some have the request id of an earlier one.
    pub(super) fn command(&self, time: CommandTime, random: &mut SmallRng) -> Bytes {
        let request =
            random.random_ratio(1, 3).then(|| RequestId([random.random_range(0..40); 16]));
        let header = Header { request, ..self.header(time) };
        let (schema, ids) = (&self.spec.schema, ids(random));
        let mut guard = self.living(&header);
        let choice = random.random_range(0..20);
        if matches!(choice, 7..=8 | 10) {
            let missing = if random.random() { Missing::Insert } else { Missing::LeaveOut };
            let condition = UpsertCondition { filter: Some(self.filter(random)), missing };
            guard.extend(command::guard_parts(&header, schema, &condition).expect("a condition"));
        }
        let selection = match choice {
            0..=8 => {
                let kind = if choice < 4 { Kind::Insert } else { Kind::Upsert };
                let rows = validate::rows(schema, &self.batch(&ids, random)).expect("right rows");
                return command::encode_rows(&header, kind, &rows, guard);
            }
            9 | 10 => return command::encode_delete(&header, &Ids::Int(ids), guard),
            11 => {
                let filter = self.filter(random);
                return command::encode_delete_where(&header, schema, &filter, guard)
                    .expect("a filter");
            }
            12 => {
                let expired = command::expired(&self.spec, time.wall_micros).expect("a ttl");
                return command::encode_delete_where(&header, schema, &expired, Vec::new())
                    .expect("a filter");
            }
            13 => Selection::Ids(Ids::Int(ids.clone())),
            14 => Selection::IdsIf(Ids::Int(ids.clone()), self.filter(random)),
            _ => Selection::Where(self.filter(random)),
        };
        let given = if matches!(selection, Selection::Where(_)) { &ids[..1] } else { &ids[..] };
        let RowBatch { mut vectors, null_vectors, mut scalars, .. } = self.batch(given, random);
        scalars.shuffle(random);
        scalars.truncate(1);
        vectors.retain(|_| random.random_ratio(1, 3));
        let update = Update { rows: selection, vectors, null_vectors, scalars };
        let mut checked = validate::update(schema, &update).expect("a right update");
        // As if the rows were large, so that some updates are refused.
        checked.rows_max = random.random_range(4..60);
        command::encode_update(&header, schema, &update.rows, &checked, guard).expect("a filter")
    }

    pub(super) fn upsert(&self, time: CommandTime, rows: &RowBatch) -> Bytes {
        let header = self.header(time);
        let rows = validate::rows(&self.spec.schema, rows).expect("right rows");
        command::encode_rows(&header, Kind::Upsert, &rows, self.living(&header))
    }

    pub(super) fn update(&self, time: CommandTime, update: &Update) -> Bytes {
        let (header, schema) = (self.header(time), &self.spec.schema);
        let checked = validate::update(schema, update).expect("a right update");
        let guard = self.living(&header);
        command::encode_update(&header, schema, &update.rows, &checked, guard).expect("a filter")
    }

    fn set_columns(&mut self, columns: Vec<Column>) {
        self.spec.schema =
            Schema::new(self.spec.schema.id_type(), columns).expect("a right schema");
        self.version += 1;
    }

    fn added(&self) -> Vec<&Column> {
        self.spec.schema.columns().iter().filter(|column| column.id > UNTIL).collect()
    }

    fn header(&self, time: CommandTime) -> Header {
        let (database, schema_version) = (DatabaseId(1), self.version);
        Header { database, collection: COLLECTION, schema_version, request: None, time }
    }

    fn living(&self, header: &Header) -> Vec<Part> {
        command::living_parts(header, &self.spec).expect("the ttl fits")
    }

    fn batch(&self, ids: &[i64], random: &mut SmallRng) -> RowBatch {
        let form = random.random_range(0..10);
        let mut batch = rows(ids, form);
        let floats: Vec<[f32; DIM]> = ids.iter().map(|id| vector(*id, form + 1)).collect();
        batch.vectors.push((SPARSE, VectorInput::Floats(floats.concat())));
        let nulls = random.random::<u64>() & random.random::<u64>();
        batch.null_vectors.push((SPARSE, Bitmap::from_words(vec![nulls], ids.len())));
        let mut column = |value: &dyn Fn(&mut SmallRng) -> Option<i64>| -> ArrayRef {
            Arc::new(ids.iter().map(|_| value(random)).collect::<Int64Array>())
        };
        batch.scalars.push((UNTIL, column(&expiry)));
        batch.scalars.extend(self.added().iter().map(|added| (added.id, column(&value))));
        batch
    }

    fn filter(&self, random: &mut SmallRng) -> RowFilter {
        let (id, small) = (random.random_range(0..IDS), random.random_range(0..3));
        let mut texts = vec![
            format!("id >= {id} and id < {}", id + 12),
            format!("number > {}", id * 10),
            format!("word like '%{small}'"),
            "word is null".to_owned(),
            "until > now()".to_owned(),
        ];
        for Column { name, .. } in self.added() {
            texts.extend([format!("{name} = {small}"), format!("{name} is null")]);
        }
        let text = texts.choose(random).expect("there are some");
        RowFilter::new(Expression::parse(text).expect("a filter"))
    }
}

/// Some distinct ids, in any order.
fn ids(random: &mut SmallRng) -> Vec<i64> {
    let mut ids: Vec<_> = (0..IDS).collect();
    ids.shuffle(random);
    ids.truncate(random.random_range(1..16));
    ids
}

/// Values are few, so that filters find rows.
fn value(random: &mut SmallRng) -> Option<i64> {
    Some(random.random_range(0..4)).filter(|value| *value < 3)
}

/// Every other row expires, within the time that a replica runs.
fn expiry(random: &mut SmallRng) -> Option<i64> {
    let seconds = random.random_range(0..80);
    (seconds < 40).then(|| TestClock::EPOCH_MICROS.cast_signed() + seconds * 1_000_000)
}
