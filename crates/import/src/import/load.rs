//! The course of an import: one thread reads ahead while batches are sent.

use super::bad_rows::BadRows;
use super::ids::Existing;
use super::options::{CHUNK, Mode, Options};
use super::preparation::{create, existing, lay_out, survey};
use super::text_index;
use super::writing::{Destination, Loaded, Writing};
use indicatif::ProgressBar;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use tokio::sync::mpsc;
use vicinal_client::{Client, Collection, FlushUntil, vector_type};
use vicinal_files::{Batch, Chunk, ChunkSize, FileError, Layout, Reader, Source};
use vicinal_terminal::connection::Target;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{indexing, output, way_back::WayBack};
use vicinal_types::{Clock as _, SystemClock, limits};

/// Chunks that the reader is ahead of the writer.
const READ_AHEAD: usize = 2;

/// Rows of a batch that a model embeds. It must be done within the time of a request.
const EMBEDDED_ROWS: usize = 256;

/// The good rows of the files, from the thread that reads them.
struct Feed {
    chunks: mpsc::Receiver<Result<Chunk, FileError>>,
    thread: std::thread::JoinHandle<Vec<String>>,
    waiting: Vec<Batch>,
    bad: BadRows,
}

/// Loads files into a collection, which is created if it is not there.
pub(crate) async fn load(
    client: &Client,
    name: &str,
    source: Source,
    options: &Options,
) -> Result<Loaded, Failure> {
    let started = SystemClock.now();
    let loaded = send(client, name, source, options, started).await?;
    finish(&client.collection(name), loaded, options, started).await
}

/// Like [`load`]. If that may change existing rows, it prints the command that takes it back, also
/// after a failure.
pub(super) async fn load_undoably(
    client: &Client,
    target: &Target,
    source: Source,
    options: &Options,
) -> Result<Loaded, Failure> {
    let name = &target.collection;
    if options.mode == Mode::Insert {
        return load(client, name, source, options).await;
    }
    // A new collection has no feed, nor has a server without a past. The load reports other failures.
    let before = client.collection(name).changes().next_page().await.ok();
    let way_back = WayBack::ask(&client.collection(name)).await;
    client.record_writes();
    let loaded = load(client, name, source, options).await;
    let positions = client.take_recorded_writes();
    let Some(before) = before else { return loaded };
    let advice = way_back.short(target, &positions, before.time_us);
    let Some(advice) = advice else { return loaded };
    let loaded = loaded.map_err(|failure| Failure::new(format!("{failure}; {advice}")))?;
    if loaded.rows + loaded.replaced + loaded.updated + loaded.pending > 0 {
        output::note(advice);
    }
    Ok(loaded)
}

/// Waits for the indexes, if the options ask for that.
pub(super) async fn finish(
    collection: &Collection,
    mut loaded: Loaded,
    options: &Options,
    started: Instant,
) -> Result<Loaded, Failure> {
    if options.wait_indexed {
        collection.flush(FlushUntil::Sealed).await?;
        indexing::wait(collection).await?;
        loaded.indexed_s = Some(seconds_since(started));
    }
    Ok(loaded)
}

async fn send(
    client: &Client,
    name: &str,
    mut source: Source,
    options: &Options,
    started: Instant,
) -> Result<Loaded, Failure> {
    let bad = BadRows::new(&options.on_bad_row, &source)?;
    let existing = existing(client, name, &source, options).await?;
    let bar = show_progress(&mut source);
    survey(&mut source, existing.as_ref()).inspect_err(|_| bar.finish_and_clear())?;
    if let Some(existing) = existing.as_ref().filter(|_| source.is_empty()) {
        bar.finish_and_clear();
        text_index::add(existing, &options.choices.text).await?;
        output::note("there are no rows to import");
        return Ok(Loaded { seconds: seconds_since(started), ..Loaded::default() });
    }
    let laid_out = lay_out(&mut source, existing.as_ref(), options).await;
    bar.finish_and_clear();
    let (layout, repeats) = laid_out?;
    let (notes, total, size) =
        (source.notes(), source.rows(), chunk_size(existing.as_ref(), &layout, options)?);
    options.is_last_pass.store(true, Ordering::SeqCst);
    let mut feed = Feed::start(Reader::new(source, layout.clone(), repeats), size, bad)?;
    // Files that fail in their first rows leave no collection behind.
    feed.check_any_good().await?;
    notes.iter().chain(&layout.notes).for_each(output::note);
    match &existing {
        Some(existing) => text_index::add(existing, &layout.text).await?,
        None => create(client, layout.spec(name), options).await?,
    }
    let (collection, rows) =
        (client.collection(name), existing.as_ref().map_or(0, |existing| existing.rows));
    let writing = Writing::new(Destination { collection, rows, size }, &layout, options);
    let bar = output::rows_bar(total, "importing");
    let written = write(&mut feed, writing, &bar, options.rate).await;
    bar.finish_and_clear();
    let mut loaded = written.map_err(|failure| match existing {
        Some(_) => failure,
        None => Failure::new(format!(
            "{failure}; collection `{name}` was made, drop it before an attempt with other columns"
        )),
    })?;
    check_none_hidden(&loaded, options)?;
    let later_notes = feed
        .thread
        .join()
        .map_err(|_| Failure::new("reading stopped before the end of the files"))?;
    later_notes.iter().filter(|note| !notes.contains(note)).for_each(output::note);
    (loaded.bad_rows, loaded.seconds) = (feed.bad.finish(), seconds_since(started));
    Ok(loaded)
}

/// Fails if an upsert left out rows without being asked to. Only a row rule causes that.
fn check_none_hidden(loaded: &Loaded, options: &Options) -> Result<(), Failure> {
    let is_plain = options.mode == Mode::Upsert { existing_only: false };
    if !is_plain || options.condition.is_some() || loaded.left_out == 0 {
        return Ok(());
    }
    Err(Failure::new(format!(
        "{} rows were not written, since their ids belong to rows that your row rule hides; use random ids; {} rows were added and {} replaced",
        loaded.left_out, loaded.rows, loaded.replaced
    )))
}

/// A bar that follows the passes over the files.
pub(crate) fn show_progress(source: &mut Source) -> ProgressBar {
    let bar = output::rows_bar(source.rows(), "reading");
    let shown = bar.clone();
    source.report_to(Box::new(move |rows| {
        if !shown.is_finished() {
            shown.set_position(rows);
        }
    }));
    bar
}

pub(super) fn seconds_since(started: Instant) -> f64 {
    SystemClock.now().saturating_duration_since(started).as_secs_f64()
}

pub(crate) fn chunk_size(
    existing: Option<&Existing>,
    layout: &Layout,
    options: &Options,
) -> Result<ChunkSize, Failure> {
    // A number of rows that the user gives is only cut to what one command of the log may hold.
    let usual =
        if layout.leaves_to_model() { ChunkSize { rows: EMBEDDED_ROWS, ..CHUNK } } else { CHUNK };
    let mut size = options
        .batch_rows
        .map_or(usual, |rows| ChunkSize { rows, bytes: limits::COMMAND_BYTES_MAX / 2 });
    if let Some(existing) = existing.filter(|_| options.mode == Mode::Update) {
        // The server writes updated rows anew, with all their vectors.
        let row_bytes = existing
            .spec
            .vectors
            .iter()
            .map(|column| vector_type(column).map(|kind| kind.row_bytes()));
        let row_bytes = row_bytes.sum::<Result<usize, _>>()?;
        size.rows = size.rows.min((4 * size.bytes).div_ceil(row_bytes.max(1)));
    }
    Ok(size)
}

/// Sends all rows. The outcome has no times yet.
async fn write(
    feed: &mut Feed,
    mut writing: Writing,
    bar: &ProgressBar,
    rate: Option<u32>,
) -> Result<Loaded, Failure> {
    let (mut began, mut sent, mut paced) = (None, 0, 0);
    loop {
        if let Err(failure) = feed.has_more().await {
            writing.finish().await?;
            return Err(Failure::new(format!(
                "{failure}; the first {} rows are done",
                output::count(sent)
            )));
        }
        let Some(batch) = feed.waiting.pop() else { return writing.finish().await };
        let count = batch.rows.len() as u64;
        // Rows that are there already are passed over at full speed.
        if let Some(rate) = rate.filter(|_| !writing.is_resuming()) {
            let began = *began.get_or_insert_with(|| SystemClock.now());
            let due = began + Duration::from_secs_f64(paced as f64 / f64::from(rate));
            tokio::time::sleep_until(due.into()).await;
            paced += count;
        }
        writing.push(batch).await?;
        sent += count;
        bar.set_position(sent + feed.bad.count());
    }
}

impl Feed {
    /// The thread is none of the runtime's, so a failed import does not wait for an idle pipe.
    fn start(mut reader: Reader, size: ChunkSize, bad: BadRows) -> Result<Self, Failure> {
        let (sender, chunks) = mpsc::channel(READ_AHEAD);
        let read = move || {
            while let Some(chunk) = reader.next_chunk(size).transpose() {
                let is_last = chunk.is_err();
                if sender.blocking_send(chunk).is_err() || is_last {
                    break;
                }
            }
            reader.source().notes()
        };
        let thread = std::thread::Builder::new().name("reader".to_owned()).spawn(read);
        let thread =
            thread.map_err(|error| Failure::new(format!("cannot start threads: {error}")))?;
        Ok(Self { chunks, thread, waiting: Vec::new(), bad })
    }

    /// Fails if there are bad rows and no others.
    async fn check_any_good(&mut self) -> Result<(), Failure> {
        if !self.has_more().await?
            && let Some(row) = self.bad.first()
        {
            return Err(Failure::new(format!(
                "all {} rows are bad; the first is {row}",
                self.bad.count()
            )));
        }
        Ok(())
    }

    /// Waits until a batch is waiting; false at the end.
    async fn has_more(&mut self) -> Result<bool, Failure> {
        while self.waiting.is_empty()
            && let Some(chunk) = self.chunks.recv().await
        {
            let chunk = chunk?;
            self.bad.add(chunk.bad)?;
            self.waiting = chunk.batches;
        }
        Ok(!self.waiting.is_empty())
    }
}
