//! Bulk writes, with several batches in flight.

use crate::collection::Collection;
use crate::error::{Error, Result};
use crate::failed::{Failed, detailed};
use crate::filter::Filter;
use crate::halving::{Answered, Halving};
use crate::proto::Copies;
use crate::rows::Rows;
use crate::upsert::NewIds;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tokio::task::{JoinError, JoinSet};
use vicinal_types::limits;

/// The default of [`Writer::send_after`]. A bulk load fills its batches much sooner.
const SEND_AFTER: Duration = Duration::from_secs(1);

/// How to handle a row whose id exists.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OnExisting {
    /// Keep the existing row, and count the new one in [`Written::already_there`].
    Keep,
    /// Replace the existing row.
    Replace,
}

/// How a [`Writer`] batches and sends rows.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriterOptions {
    /// Rows that make a batch; at most [`limits::WRITE_ROWS_MAX`].
    pub batch_rows: usize,
    /// Bytes that make a batch; well below [`limits::COMMAND_BYTES_MAX`].
    pub batch_bytes: usize,
    /// Batches on their way at the same time: while one is synced to disk, the
    /// next is on the wire.
    pub in_flight: usize,
    /// How to handle rows whose ids exist.
    pub on_existing: OnExisting,
}

/// Counts of the rows acknowledged so far. With `Replication::Async`, some may be
/// [pending](Self::pending).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Written {
    /// Rows in acknowledged batches.
    pub rows: u64,
    /// Rows that were new.
    pub inserted: u64,
    /// Rows that replaced an existing row.
    pub replaced: u64,
    /// Rows skipped because their ids exist.
    pub already_there: u64,
    /// Rows skipped because of [`Writer::replace_if`] or [`Writer::existing_only`].
    pub left_out: u64,
}

impl Written {
    /// Rows that were acknowledged before they were applied. They are only among `rows`.
    pub fn pending(&self) -> u64 {
        self.rows.saturating_sub(self.inserted + self.replaced + self.already_there + self.left_out)
    }
}

/// The answer to one request.
type Landed = (Written, Option<Copies>);

/// Gathers rows into batches and keeps several of them in flight.
///
/// A batch leaves when it is full, or [a while](Self::send_after) after its first row came. One that
/// is too large for a proxy or the server is sent again [in halves](Halving).
///
/// Batches that are in flight together may be applied in any order: do not put
/// two versions of one row into a writer.
#[derive(Debug)]
pub struct Writer {
    collection: Collection,
    options: WriterOptions,
    condition: Option<Filter>,
    new_ids: NewIds,
    send_after: Option<Duration>,
    /// A task for each batch, from its first row on. They are aborted before `open` is dropped,
    /// which would send its rows.
    flying: JoinSet<Result<Vec<Answered<Landed>>, Failed>>,
    halving: Halving,
    /// One permit for each batch that may be in flight.
    places: Arc<Semaphore>,
    open: Option<Open>,
    written: Written,
    copies: Option<Copies>,
}

/// The batch that takes further rows, unless its task has sent it.
#[derive(Debug)]
struct Open {
    rows: Arc<Waiting>,
    /// Ends the wait of the task, with its place or by being dropped.
    go: oneshot::Sender<OwnedSemaphorePermit>,
}

/// The lock guards the rows, which the task takes when it sends them.
#[derive(Debug)]
struct Waiting(Mutex<Option<Rows>>);

impl Waiting {
    fn lock(&self) -> MutexGuard<'_, Option<Rows>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Default for WriterOptions {
    fn default() -> Self {
        Self {
            batch_rows: 16_384,
            batch_bytes: 2 << 20,
            in_flight: 4,
            on_existing: OnExisting::Keep,
        }
    }
}

impl WriterOptions {
    /// Checks the bounds.
    fn check(self) -> Result<()> {
        let (rows, rows_max) = (self.batch_rows, limits::WRITE_ROWS_MAX);
        if rows == 0 || rows > rows_max {
            return Err(Error::Invalid(format!(
                "a batch of {rows} rows is not between 1 and {rows_max}"
            )));
        }
        if self.batch_bytes == 0 || self.in_flight == 0 {
            let reason = "batches need at least 1 byte and 1 of them in flight";
            return Err(Error::Invalid(reason.into()));
        }
        Ok(())
    }
}

impl Collection {
    /// Gathers rows into batches and keeps several of them in flight.
    pub fn writer(&self, options: WriterOptions) -> Writer {
        Writer::new(self.clone(), options)
    }
}

impl Writer {
    fn new(collection: Collection, options: WriterOptions) -> Self {
        Self {
            collection,
            options,
            condition: None,
            new_ids: NewIds::Inserted,
            send_after: Some(SEND_AFTER),
            flying: JoinSet::new(),
            halving: Halving::default(),
            places: Arc::new(Semaphore::new(options.in_flight.min(Semaphore::MAX_PERMITS))),
            open: None,
            written: Written::default(),
            copies: None,
        }
    }

    /// Sets how long rows wait for their batch to fill. Default: 1 s. After that time the batch is
    /// sent in the background, and a later call reports its outcome. `None` sends only full batches.
    #[must_use]
    pub fn send_after(mut self, wait: Option<Duration>) -> Self {
        self.send_after = wait;
        self
    }

    /// Replaces existing rows only if they pass the condition when the batch is applied. Rows with
    /// new ids are added. Overrides [`WriterOptions::on_existing`].
    #[must_use]
    pub fn replace_if(mut self, condition: impl Into<Filter>) -> Self {
        self.options.on_existing = OnExisting::Replace;
        self.condition = Some(condition.into());
        self
    }

    /// Replaces existing rows, and skips rows whose ids are new.
    #[must_use]
    pub fn existing_only(mut self) -> Self {
        self.options.on_existing = OnExisting::Replace;
        self.new_ids = NewIds::LeftOut;
        self
    }

    /// Adds rows, waiting while the maximum number of batches is in flight. All calls must use the
    /// same columns, and one call may pass at most one batch of rows.
    ///
    /// # Errors
    /// [`Error::Invalid`] for rows that do not fit, or the first failure of an earlier batch. Rows
    /// after a failed batch may or may not be written.
    pub async fn push(&mut self, rows: Rows) -> Result<()> {
        self.options.check()?;
        rows.check()?;
        let (count, limit) = (rows.len(), self.options.batch_rows);
        if count > limit {
            return Err(Error::Invalid(format!(
                "{count} rows at once are more than a batch of {limit}; hand them over in parts"
            )));
        }
        if let Some(rows) = self.add(rows)? {
            self.send_waiting().await?;
            self.begin(rows);
        }
        let is_full =
            |waiting: &Rows| waiting.len() >= limit || waiting.bytes() >= self.options.batch_bytes;
        if self.open.as_ref().is_some_and(|open| open.rows.lock().as_ref().is_some_and(is_full)) {
            self.send_waiting().await?;
        }
        Ok(())
    }

    /// Counts of the rows acknowledged so far.
    pub fn written(&self) -> Written {
        self.written
    }

    /// Sends what is left and waits for every acknowledgement.
    ///
    /// # Errors
    /// The first failure of a batch.
    pub async fn finish(self) -> Result<Written> {
        Ok(self.finish_with_copies().await?.0)
    }

    /// Like [`finish`](Self::finish), and also returns the [weakest](Copies::weakest) copies of all
    /// batches. There are none without a batch, or from an older server.
    ///
    /// # Errors
    /// The first failure of a batch.
    pub async fn finish_with_copies(mut self) -> Result<(Written, Option<Copies>)> {
        self.send_waiting().await?;
        while let Some(outcome) = self.flying.join_next().await {
            self.landed(outcome)?;
        }
        Ok((self.written, self.copies))
    }

    /// Adds rows to the open batch. Gives them back if there is none, or if they do not fit.
    fn add(&self, rows: Rows) -> Result<Option<Rows>> {
        let Some(open) = &self.open else { return Ok(Some(rows)) };
        let WriterOptions { batch_rows, batch_bytes, .. } = self.options;
        let has_room = |waiting: &&mut Rows| {
            waiting.len() + rows.len() <= batch_rows
                && waiting.bytes() + rows.bytes() <= batch_bytes
        };
        match open.rows.lock().as_mut().filter(has_room) {
            Some(waiting) => waiting.append(rows).map(|()| None),
            None => Ok(Some(rows)),
        }
    }

    /// Opens a batch, with the task that will send it.
    fn begin(&mut self, rows: Rows) {
        let (waiting, (go, told)) = (Arc::new(Waiting(Mutex::new(Some(rows)))), oneshot::channel());
        self.open = Some(Open { rows: Arc::clone(&waiting), go });
        let (collection, places) = (self.collection.clone(), Arc::clone(&self.places));
        let (on_existing, new_ids) = (self.options.on_existing, self.new_ids);
        let condition = self.condition.clone();
        let halving = self.halving.clone();
        let told = tokio::time::timeout(self.send_after.unwrap_or(Duration::MAX), told);
        self.flying.spawn(async move {
            let given = told.await.ok().and_then(Result::ok);
            let _place = match given {
                Some(place) => place,
                None => places.acquire_owned().await.expect("nothing closes it"),
            };
            let rows = waiting.lock().take().expect("only this task takes them");
            let send = |rows| async {
                match on_existing {
                    OnExisting::Keep => insert(&collection, rows).await,
                    OnExisting::Replace => {
                        upsert(&collection, rows, condition.clone(), new_ids).await
                    }
                }
            };
            detailed(halving.send(rows, send)).await
        });
    }

    /// Closes the open batch, as soon as there is room for it among those in flight.
    async fn send_waiting(&mut self) -> Result<()> {
        if self.open.is_none() {
            return Ok(());
        }
        while let Some(outcome) = self.flying.try_join_next() {
            self.landed(outcome)?;
        }
        while self.flying.len() > self.options.in_flight {
            if let Some(outcome) = self.flying.join_next().await {
                self.landed(outcome)?;
            }
        }
        // With its place in hand, no later batch can overtake it.
        let place = Arc::clone(&self.places).try_acquire_owned();
        if let (Some(open), Ok(place)) = (self.open.take(), place) {
            // A task whose time was over has found its own place.
            let _unneeded = open.go.send(place);
        }
        Ok(())
    }

    fn landed(
        &mut self,
        outcome: Result<Result<Vec<Answered<Landed>>, Failed>, JoinError>,
    ) -> Result<()> {
        let parts = match outcome {
            Ok(parts) => parts?,
            Err(error) => match error.try_into_panic() {
                Ok(panic) => std::panic::resume_unwind(panic),
                Err(_) => return Err(Error::Invalid("the runtime is shutting down".into())),
            },
        };
        for Answered { answer: (batch, copies), .. } in parts {
            self.copies = Copies::weakest(self.copies.into_iter().chain(copies));
            self.written.rows += batch.rows;
            self.written.inserted += batch.inserted;
            self.written.replaced += batch.replaced;
            self.written.already_there += batch.already_there;
            self.written.left_out += batch.left_out;
        }
        Ok(())
    }
}

async fn insert(collection: &Collection, rows: Rows) -> Result<Landed> {
    let count = rows.len() as u64;
    let answer = collection.insert(rows).await?;
    let already_there = answer.already_exists.len() as u64;
    let written =
        Written { rows: count, inserted: answer.inserted, already_there, ..Written::default() };
    Ok((written, answer.copies))
}

async fn upsert(
    collection: &Collection,
    rows: Rows,
    condition: Option<Filter>,
    new_ids: NewIds,
) -> Result<Landed> {
    let count = rows.len() as u64;
    let answer = collection.upsert_rows(rows, condition, new_ids).await?;
    let written = Written {
        rows: count,
        inserted: answer.inserted,
        replaced: answer.replaced,
        left_out: answer.left_out.len() as u64,
        ..Written::default()
    };
    Ok((written, answer.copies))
}
