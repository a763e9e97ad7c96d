//! Sends the writes of one request, in order.
//!
//! Milvus' writes have no request id, so a client that repeats an insert doubles rows with automatic
//! keys. The node therefore repeats by itself, under an id of its own.

use super::batch::{Batch, Keys};
use super::cells::Column;
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::notes::KEY_COLUMN;
use crate::proto::schema::DataType;
use crate::view::View;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_service::{Boxed, Native};
use vicinal_types::{Error, ErrorKind, Result, limits};

/// How long a write is repeated. It covers several elections.
const PATIENCE: Duration = Duration::from_secs(30);

/// The wait before a write is repeated, unless its error names one.
const PAUSE: Duration = Duration::from_millis(100);

/// The vectors that one update copies. Our limit is twice that, and also counts texts.
const UPDATE_BYTES_MAX: usize = 96 << 20;

/// The longest wait before rows that others have changed are read again. It is drawn, and its bound
/// doubles with each round up to this.
const CONFLICT_PAUSE_MAX_US: u64 = 64_000;

/// The most automatic keys that are passed over at once, because rows have brought some of them.
const SKIPPED_KEYS_MAX: usize = 1 << 24;

/// A key that has no row to read, and cannot be added so many times, is hidden by a row rule.
pub(super) const HIDDEN_ROUNDS: u32 = 3;

/// Rows, and the version that each must still have. Without versions any will do.
pub(super) struct Expecting {
    pub(super) batch: Batch,
    pub(super) versions: Vec<String>,
}

pub(super) struct Writer<'a> {
    cx: &'a Context,
    view: &'a View,
    /// Whether the whole request can be sent again without harm.
    is_repeatable: bool,
    rows_written: usize,
    began_micros: u64,
}

type Handler<Q, A> = fn(&Native, Q) -> Boxed<'static, Result<A>>;

impl<'a> Writer<'a> {
    pub(super) fn repeatable(cx: &'a Context, view: &'a View) -> Self {
        Self { cx, view, is_repeatable: true, rows_written: 0, began_micros: cx.unix_micros() }
    }

    /// For a request that must not be applied twice.
    pub(super) fn once(cx: &'a Context, view: &'a View) -> Self {
        Self { is_repeatable: false, ..Self::repeatable(cx, view) }
    }

    /// Automatic keys. It passes over those that rows have brought along.
    pub(super) async fn new_keys(&self, count: usize) -> Outcome<Keys> {
        let mut skipped = 0;
        loop {
            let keys = self.take_keys(skipped, count).await?;
            if !self.view.takes_keys() || self.stored(&keys, &[], false).await?.is_empty() {
                return Ok(keys);
            }
            skipped = SKIPPED_KEYS_MAX.min(16 * skipped + count);
        }
    }

    /// Some columns of the rows that have these keys, in parts. With a shard key, a key alone has no row.
    pub(super) async fn stored(
        &self,
        keys: &Keys,
        columns: &[String],
        with_versions: bool,
    ) -> Outcome<Vec<Expecting>> {
        let mut found = Vec::new();
        if self.view.collection.spec.schema.shard_key().is_some() {
            return Ok(found);
        }
        let batch = Batch { keys: keys.possible(), columns: Vec::new() };
        for v1::RowBatch { ids, .. } in batch.parts(limits::FETCH_ROWS_MAX) {
            let ((database, collection, _), columns) = (self.target(), columns.to_vec());
            let request = v1::GetRequest {
                database,
                collection,
                ids,
                columns,
                with_versions,
                ..Default::default()
            };
            let v1::GetResponse { rows, versions, .. } = self.send(request, Native::get).await?;
            let rows = rows.unwrap_or_default();
            if count(rows.ids.as_ref()) > 0 {
                let columns = rows.columns.into_iter().filter_map(Column::of_answer).collect();
                let batch = Batch { keys: Keys::of_message(rows.ids), columns };
                found.push(Expecting { batch, versions });
            }
        }
        Ok(found)
    }

    async fn take_keys(&self, skipped: usize, count: usize) -> Outcome<Keys> {
        let count = u32::try_from(skipped + count).expect("a message has far fewer rows");
        let end = self.cx.unix_micros() + micros(PATIENCE);
        let ids = loop {
            match self.cx.native.take_ids(&self.view.collection, count).await {
                Ok(ids) => break ids.skip(skipped),
                Err(error) if self.waits_after(&error, end).await => {}
                Err(error) => return Err(error.into()),
            }
        };
        Ok(match self.view.key().data_type == DataType::Int64 {
            true => Keys::Ints(ids.collect()),
            false => Keys::Strings(ids.map(|id| id.to_string()).collect()),
        })
    }

    /// Adds rows with new keys.
    pub(super) async fn insert(&mut self, mut batch: Batch) -> Outcome<()> {
        batch.columns.retain(|column| column.name != KEY_COLUMN);
        for rows in batch.parts(limits::WRITE_ROWS_MAX) {
            let (count, (database, collection, options)) =
                (count(rows.ids.as_ref()), self.target());
            let request = v1::InsertRequest { database, collection, rows: Some(rows), options };
            let taken = self.send(request, Native::insert).await?.already_exists.len();
            self.note_written(
                count,
                taken,
                "rows that brought their own keys have these automatic ones",
            )?;
        }
        Ok(())
    }

    /// Adds rows, and replaces those of this partition.
    pub(super) async fn upsert(&mut self, batch: Batch, partition: i32) -> Outcome<()> {
        let filter =
            |tree| v1::Filter { form: Some(v1::filter::Form::Tree(tree)), ..Default::default() };
        let within = self.view.within(&[partition]).map(filter);
        for rows in batch.parts(limits::WRITE_ROWS_MAX) {
            let (count, (database, collection, options)) =
                (count(rows.ids.as_ref()), self.target());
            let (rows, condition) = (Some(rows), within.clone());
            let request = v1::UpsertRequest {
                database,
                collection,
                rows,
                options,
                condition,
                ..Default::default()
            };
            let hidden = self.send(request, Native::upsert).await?.left_out.len();
            self.rows_written += count - hidden;
            match within {
                None => self.check_none_hidden(hidden)?,
                Some(_) => self.note_written(
                    hidden,
                    hidden,
                    "their keys belong to rows in another partition, or that your row rule hides",
                )?,
            }
        }
        Ok(())
    }

    /// Adds the rows whose keys have none. Returns the places of the others.
    pub(super) async fn add(&mut self, batch: Batch) -> Outcome<Vec<usize>> {
        // Unlike an insert, this tells its outcome in every mode of replication.
        let has_versions = self.cx.native.has_versions(&self.view.collection);
        let versions = vec![String::new(); if has_versions { batch.keys.len() } else { 0 }];
        self.put(Expecting { batch, versions }).await
    }

    /// Writes whole rows. Returns the places of those that have not the expected version, or are hidden.
    pub(super) async fn put(
        &mut self,
        Expecting { batch, versions }: Expecting,
    ) -> Outcome<Vec<usize>> {
        let (mut taken, mut first) = (Vec::new(), 0);
        for rows in batch.parts(limits::WRITE_ROWS_MAX) {
            let (count, (database, collection, options)) =
                (count(rows.ids.as_ref()), self.target());
            let (rows, versions) =
                (Some(rows), versions.get(first..first + count).unwrap_or_default().to_vec());
            let request = v1::UpsertRequest {
                database,
                collection,
                rows,
                options,
                versions,
                ..Default::default()
            };
            let left_out = self.send(request, Native::upsert).await?.left_out;
            self.rows_written += count - left_out.len();
            taken.extend(left_out.into_iter().map(|at| first + at as usize));
            first += count;
        }
        Ok(taken)
    }

    /// Sets columns. Returns the places of the rows that have not the expected version. Without versions,
    /// a row that was deleted meanwhile stays deleted.
    pub(super) async fn update(
        &mut self,
        Expecting { batch, versions }: Expecting,
    ) -> Outcome<Vec<usize>> {
        let row_bytes: usize =
            self.view.fields.iter().map(|field| field.dim * size_of::<f32>()).sum();
        let rows_max = (UPDATE_BYTES_MAX / row_bytes.max(1)).clamp(1, limits::WRITE_ROWS_MAX);
        let (mut changed, mut first) = (Vec::new(), 0);
        for v1::RowBatch { ids, columns } in batch.parts(rows_max) {
            let (count, (database, collection, options)) = (count(ids.as_ref()), self.target());
            let versions = versions.get(first..first + count).unwrap_or_default().to_vec();
            let is_expecting = !versions.is_empty();
            let request = v1::UpdateRequest {
                database,
                collection,
                ids,
                columns,
                options,
                versions,
                ..Default::default()
            };
            let mut missing = self.send(request, Native::update).await?.missing;
            missing.retain(|_| is_expecting);
            self.rows_written += count - missing.len();
            changed.extend(missing.into_iter().map(|at| first + at as usize));
            first += count;
        }
        Ok(changed)
    }

    /// Waits before rows are tried again that other writers have changed first.
    pub(super) async fn pause_after_conflict(&self, round: u32, rows: usize) -> Outcome<()> {
        if self.cx.unix_micros() > self.began_micros + micros(PATIENCE) {
            let seconds = PATIENCE.as_secs();
            let reason =
                format!("other writers have kept changing {rows} of the rows for {seconds} s");
            return Err(self.failed(Error::unavailable(reason).into()));
        }
        let drawn = self.cx.native.call().record().id.rotate_left(7 * round);
        let most_us = CONFLICT_PAUSE_MAX_US.min(1_000 << round.min(16));
        tokio::time::sleep(Duration::from_micros(drawn % most_us)).await;
        Ok(())
    }

    pub(super) fn check_none_hidden(&mut self, hidden: usize) -> Outcome<()> {
        self.note_written(hidden, hidden, "their keys belong to rows that your row rule hides")
    }

    /// Deletes by keys, and returns how many rows there were.
    pub(super) async fn delete(&mut self, keys: &Keys) -> Outcome<u64> {
        let (batch, mut deleted) = (Batch { keys: keys.possible(), columns: Vec::new() }, 0);
        for v1::RowBatch { ids, .. } in batch.parts(limits::WRITE_ROWS_MAX) {
            let (count, (database, collection, options)) = (count(ids.as_ref()), self.target());
            let request =
                v1::DeleteRequest { database, collection, ids, options, ..Default::default() };
            deleted += self.send(request, Native::delete).await?.deleted;
            self.rows_written += count;
        }
        Ok(deleted)
    }

    pub(super) async fn delete_where(&mut self, filter: v1::Filter) -> Outcome<u64> {
        let ((database, collection, options), filter) = (self.target(), Some(filter));
        let request =
            v1::DeleteRequest { database, collection, filter, options, ..Default::default() };
        Ok(self.send(request, Native::delete).await?.deleted)
    }

    /// The names, and a new request id. The gate's id of a request is random.
    fn target(&self) -> (String, String, Option<v1::WriteOptions>) {
        let halves = [self.cx.native.call().record().id, self.cx.timestamp()];
        let request_id = halves.into_iter().flat_map(u64::to_le_bytes).collect();
        let options = v1::WriteOptions { request_id, timeout_ms: 0 };
        (self.view.database().to_owned(), self.view.name().to_owned(), Some(options))
    }

    async fn send<Q: Clone, A>(&self, request: Q, handler: Handler<Q, A>) -> Outcome<A> {
        let (native, collection) = (&self.cx.native, &self.view.collection);
        // One shard on one node applies a write or refuses it, so it need not be copied.
        if native.is_alone() && collection.shard_count == 1 && !collection.is_splitting() {
            return handler(native, request).await.map_err(|error| self.failed(error.into()));
        }
        let end = self.cx.unix_micros() + micros(PATIENCE);
        let mut is_in_doubt = false;
        loop {
            let error = match handler(native, request.clone()).await {
                Ok(answer) => return Ok(answer),
                Err(error) if is_in_doubt => error.in_doubt(),
                Err(error) => error,
            };
            is_in_doubt = error.may_be_applied();
            if !self.waits_after(&error, end).await {
                let failure = if self.is_repeatable { error.into() } else { unknown(error) };
                return Err(self.failed(failure));
            }
        }
    }

    /// Says whether another attempt may succeed, and waits for its time.
    async fn waits_after(&self, error: &Error, end_micros: u64) -> bool {
        let pause = match (error.kind(), error.retry_hint()) {
            (ErrorKind::Unavailable, hint) => hint.unwrap_or(PAUSE),
            (ErrorKind::Exhausted, Some(hint)) if !self.is_repeatable => hint,
            _ => return false,
        };
        let has_time = self.cx.unix_micros().saturating_add(micros(pause)) < end_micros;
        if has_time {
            tokio::time::sleep(pause).await;
        }
        has_time
    }

    fn note_written(&mut self, count: usize, left_out: usize, why: &str) -> Outcome<()> {
        self.rows_written += count - left_out;
        if left_out == 0 {
            return Ok(());
        }
        Err(self.failed(Failure::new(
            Code::Unexpected,
            format!("{left_out} rows were left out: {why}"),
        )))
    }

    pub(super) fn failed(&self, failure: Failure) -> Failure {
        let written = self.rows_written;
        if written == 0 {
            return failure;
        }
        let failure = failure
            .in_doubt()
            .reworded(|reason| format!("{written} rows were written, then: {reason}"));
        if self.is_repeatable { failure } else { failure.for_good() }
    }
}

/// The failure of a write that some shards may have applied.
fn unknown(error: Error) -> Failure {
    use ErrorKind::{Deadline, Exhausted, Unavailable};
    if !matches!(error.kind(), Unavailable | Exhausted | Deadline) {
        return error.into();
    }
    let reword = |reason: &str| format!("some of the rows may have been written: {reason}");
    Failure::from(error).in_doubt().for_good().reworded(reword)
}

fn count(ids: Option<&v1::Ids>) -> usize {
    match ids.and_then(|ids| ids.kind.as_ref()) {
        Some(v1::ids::Kind::Ints(list)) => list.values.len(),
        Some(v1::ids::Kind::Strings(list)) => list.values.len(),
        None => 0,
    }
}

fn micros(duration: Duration) -> u64 {
    u64::try_from(duration.as_micros()).unwrap_or(u64::MAX)
}
