//! Reading ahead, sending batches, skipping what is there.

use super::comparison::Stored;
use super::declare::{Before, Mapping, describe, prepare};
use super::ids;
use super::insertion::{Added, Insertion};
use super::options::{Options, Upsert};
use crate::failure::Failure;
use crate::{indexing, output};
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use vicinal_client::{Client, Collection, FlushUntil, OnExisting, Rows, Writer, WriterOptions};
use vicinal_files::Source;
use vicinal_types::{Clock as _, SystemClock, limits};

/// Bytes of a batch: large enough that the log's sync is shared by thousands of
/// rows, small enough that several fit into the windows of a connection.
const BATCH_BYTES: usize = 2 << 20;

/// Chunks that the reader is ahead of the writer.
const READ_AHEAD: usize = 2;

/// What was loaded, and how long it took.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Loaded {
    /// Rows that are new.
    pub(crate) rows: u64,
    /// Rows whose ids existed.
    pub(crate) already_there: u64,
    /// Of these, rows that have other vectors there.
    pub(crate) other_vectors: u64,
    /// Rows that replaced others.
    pub(crate) replaced: u64,
    /// Rows that an upsert's condition left out, or that were new to it.
    pub(crate) left_out: u64,
    /// From the first byte read to the last acknowledgement.
    pub(crate) seconds: f64,
    /// From the same start until everything was indexed, if that was waited for.
    pub(crate) indexed_s: Option<f64>,
}

impl Loaded {
    pub(crate) fn rows_per_s(&self) -> f64 {
        self.rows as f64 / self.seconds.max(1e-9)
    }
}

/// Loads a file into a collection, which is made if it is not there.
pub(crate) async fn load(
    client: &Client,
    name: &str,
    mut source: Source,
    options: Options,
) -> Result<Loaded, Failure> {
    let wanted = (options.metric, options.element);
    let collection = client.collection(name);
    let described = describe(client, name).await?;
    ids::choose(&mut source, &collection, described.as_ref(), &options).await?;
    let layout = source.layout().without(&options.leave_out).map_err(|name| {
        Failure::new(format!("the file has no column `{name}` that could be left out"))
    })?;
    let (mapping, before) = prepare(client, (name, described), &layout, wanted).await?;
    source.read_only(mapping.columns.clone());
    let started = SystemClock.now();
    let wait_indexed = options.wait_indexed;
    let written = write(&collection, source, mapping, before == Before::Rows, options).await;
    let mut loaded = written.map_err(|failure| match failure {
        Failure::Message(message) if before == Before::Nothing => Failure::new(format!(
            "{message}; collection `{name}` was made, drop it before an attempt with other columns"
        )),
        failure @ (Failure::Message(_) | Failure::NoDevice(_) | Failure::OutputClosed) => failure,
    })?;
    loaded.seconds = seconds_since(started);
    if wait_indexed {
        collection.flush(FlushUntil::Sealed).await?;
        indexing::wait(&collection).await?;
        loaded.indexed_s = Some(seconds_since(started));
    }
    Ok(loaded)
}

fn seconds_since(started: Instant) -> f64 {
    SystemClock.now().saturating_duration_since(started).as_secs_f64()
}

/// Rows on their way: only new ones, or also such as replace others.
enum Writing {
    Insert(Insertion),
    Upsert(Box<Writer>),
}

impl Writing {
    fn is_resuming(&self) -> bool {
        match self {
            Self::Insert(insertion) => insertion.is_resuming(),
            Self::Upsert(_) => false,
        }
    }

    async fn push(&mut self, first: u64, rows: Rows) -> Result<(), Failure> {
        match self {
            Self::Insert(insertion) => insertion.push(first, rows).await,
            Self::Upsert(writer) => Ok(writer.push(rows).await?),
        }
    }

    fn rows(&self) -> u64 {
        match self {
            Self::Insert(insertion) => insertion.rows(),
            Self::Upsert(writer) => writer.written().rows,
        }
    }

    /// Waits for every answer; the outcome has no times yet.
    async fn finish(self) -> Result<Loaded, Failure> {
        match self {
            Self::Insert(insertion) => {
                let added = insertion.finish().await?;
                if let Some(others) = added.others_kept() {
                    output::note(others);
                }
                let Added { inserted: rows, already_there, others: other_vectors, .. } = added;
                Ok(Loaded { rows, already_there, other_vectors, ..Loaded::default() })
            }
            Self::Upsert(writer) => {
                let written = writer.finish().await?;
                let (rows, already_there) = (written.inserted, written.already_there);
                let (replaced, left_out) = (written.replaced, written.left_out);
                Ok(Loaded { rows, already_there, replaced, left_out, ..Loaded::default() })
            }
        }
    }
}

/// Sends every row that is not there; the outcome has no times yet.
async fn write(
    collection: &Collection,
    source: Source,
    mapping: Mapping,
    may_hold_rows: bool,
    options: Options,
) -> Result<Loaded, Failure> {
    let total = source.layout().rows.min(options.rows_max.unwrap_or(u64::MAX));
    let batch_rows = options.batch_rows.unwrap_or_else(|| batch_rows(&mapping));
    let is_numbered = source.layout().id_column.is_none();
    let mut writing = if let Some(upsert) = options.upsert {
        if is_numbered {
            output::note("ids are row numbers, from 0: rows are replaced that have these numbers");
        }
        // Who asks for rows gets them, up to what a command of the log may hold.
        let asked = options.batch_rows.map(|_| limits::COMMAND_BYTES_MAX / 2);
        let batch = (batch_rows, asked.unwrap_or(BATCH_BYTES));
        Writing::Upsert(Box::new(writer(collection, batch, options.in_flight, upsert)))
    } else {
        let (collection, columns) = (collection.clone(), mapping.stored());
        let stored = Stored { collection, columns, rows_max: self::batch_rows(&mapping) };
        let numbered = is_numbered.then(|| source.path().to_owned());
        Writing::Insert(Insertion::new(stored, numbered, may_hold_rows, options.in_flight))
    };
    let bar = output::bar(total, "importing");
    let (sender, mut chunks) = mpsc::channel(READ_AHEAD);
    let reader =
        tokio::task::spawn_blocking(move || read(source, &mapping, batch_rows, total, &sender));

    let (mut began, mut read_rows, mut paced) = (None, 0_u64, 0_u64);
    while let Some(chunk) = chunks.recv().await {
        let rows: Rows = chunk;
        let (first, count) = (read_rows, rows.len() as u64);
        read_rows += count;
        // What is there already is passed over as fast as it goes.
        if let Some(rate) = options.rate.filter(|_| !writing.is_resuming()) {
            let began = *began.get_or_insert_with(|| SystemClock.now());
            let due = began + Duration::from_secs_f64(paced as f64 / f64::from(rate));
            tokio::time::sleep_until(due.into()).await;
            paced += count;
        }
        writing.push(first, rows).await?;
        bar.set_position(writing.rows());
    }
    let read = reader.await.map_err(|error| Failure::new(format!("reading stopped: {error}")))?;
    let written = writing.finish().await?;
    read?;
    bar.finish_and_clear();
    Ok(written)
}

fn writer(
    collection: &Collection,
    (batch_rows, batch_bytes): (usize, usize),
    in_flight: usize,
    upsert: Upsert,
) -> Writer {
    let on_existing = OnExisting::Replace;
    let options = WriterOptions { batch_rows, batch_bytes, in_flight, on_existing };
    let mut writer = collection.writer(options);
    if let Some(condition) = upsert.condition {
        writer = writer.replace_if(condition);
    }
    if upsert.existing_only { writer.existing_only() } else { writer }
}

/// Reads chunk after chunk until the end, an error, or nobody listens any more.
fn read(
    mut source: Source,
    mapping: &Mapping,
    chunk_rows: usize,
    total: u64,
    sender: &mpsc::Sender<Rows>,
) -> Result<(), Failure> {
    let mut left = total;
    while left > 0 {
        let wanted = usize::try_from(left).unwrap_or(usize::MAX).min(chunk_rows);
        let Some(rows) = source.next_rows(wanted)? else {
            break;
        };
        left -= rows.len() as u64;
        if sender.blocking_send(mapping.map(rows)?).is_err() {
            break;
        }
    }
    Ok(())
}

/// Rows whose vectors and ids make a batch; at most what one get may ask for.
fn batch_rows(mapping: &Mapping) -> usize {
    let row_bytes = mapping.row_bytes() + 8;
    BATCH_BYTES.div_ceil(row_bytes).clamp(1, limits::FETCH_ROWS_MAX)
}
