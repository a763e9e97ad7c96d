//! Keeps a collection in step with the documents of some folders.
//!
//! The id of a chunk is a hash of its file's name and its text, so the server embeds only the chunks that are new.

mod flags;
mod inputs;

mod collection;
mod contents;
mod left_out;
mod losses;
mod reading;
mod stored;
mod window;

use std::collections::{BTreeMap, BTreeSet};

use serde_json::json;
use vicinal_client::FlushUntil;
use vicinal_documents::{Document, Folder, LeftOut};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

use self::contents::{Contents, StoredFile};
pub(super) use self::flags::{DocumentArgs, Options};
use self::inputs::Input;
pub(super) use self::inputs::with_advice;
use self::losses::Losses;
use self::reading::{Reader, Reading};
use self::stored::{Change, Store};
use self::window::Window;

/// Small files share a write up to so many chunks.
const BATCH_CHUNKS: usize = 128;

/// The files of each kind, and the chunks that were written.
#[derive(Default)]
struct Counts {
    added: u64,
    changed: u64,
    unchanged: u64,
    deleted: u64,
    bad_files: u64,
    chunks: u64,
}

/// A folder beside the chunks that the collection has of it.
struct Survey {
    input: Input,
    stored: BTreeMap<String, StoredFile>,
    /// The files that need no write, by name.
    settled: BTreeMap<String, Reading>,
}

pub(super) fn run(
    inputs: Vec<Input>,
    target: &Target,
    options: &Options<'_>,
    form: output::Form,
) -> Result<(), Failure> {
    block_on(async {
        let client = target.connection.connect_for_load().await?;
        let mut store = match collection::open(&client, options).await? {
            Some(store) => store,
            None => {
                inputs.iter().try_for_each(check_any)?;
                collection::create(&client, options).await?
            }
        };
        let is_full = store.is_full || options.own.upgrade;
        let described = store.collection.describe().await?;
        let window = Window::of(&client, store.collection.name(), &described).await?;
        // Without digests, other counts would replace the chunks that a basic collection has.
        let reader = Reader { options, is_full, window: window.as_ref().filter(|_| is_full) };
        reader.check_tokens()?;
        let mut surveys = Vec::new();
        let mut left_out = LeftOut::new();
        for input in inputs {
            let mut survey = survey(&store, input, reader).await?;
            for (reason, paths) in std::mem::take(&mut survey.input.folder.left_out) {
                left_out.entry(reason).or_default().extend(paths);
            }
            surveys.push(survey);
        }
        left_out::note(&left_out);
        if reader.is_full && !store.is_full {
            collection::upgrade(&mut store).await?;
        }
        let mut counts = Counts::default();
        for survey in surveys {
            import(&store, survey, reader, &mut counts).await?;
        }
        if options.waits_indexed {
            store.collection.flush(FlushUntil::Indexed).await?;
        }
        print(&counts, &left_out, form)
    })
}

fn print(counts: &Counts, left_out: &LeftOut, form: output::Form) -> Result<(), Failure> {
    let Counts { added, changed, unchanged, deleted, bad_files, chunks } = counts;
    let all = [
        ("added", added),
        ("changed", changed),
        ("unchanged", unchanged),
        ("deleted", deleted),
        ("bad_files", bad_files),
        ("chunks", chunks),
    ];
    match form {
        output::Form::Json => {
            let mut all = json!(BTreeMap::from(all));
            all["left_out"] = json!(left_out::counts(left_out));
            output::json(&all)
        }
        output::Form::Text => {
            output::line(all.map(|(name, count)| format!("{name} {count}")).join("  "))
        }
    }
}

/// A folder without documents is more likely a mistake than a wish to delete all rows.
fn check_any(Input { folder, path }: &Input) -> Result<(), Failure> {
    let Some(path) = path.as_ref().filter(|_| folder.documents.is_empty()) else { return Ok(()) };
    left_out::note(&folder.left_out);
    Err(Failure::file(path, "it has no documents to take, so nothing was changed"))
}

/// Compares a folder with its stored files, and refuses to delete most of their rows.
async fn survey(store: &Store, mut input: Input, reader: Reader<'_>) -> Result<Survey, Failure> {
    let own = reader.options.own;
    let mut stored = store.read(&input.folder.name).await?;
    let converted = input.folder.documents.iter().find(|it| it.kind.is_converted());
    if let Some(path) = &input.path {
        let tracked = BTreeSet::from_iter(stored.keys().cloned());
        input.folder =
            Folder::list(path, own.rules(&tracked, reader.is_full)).map_err(Failure::new)?;
    } else if let Some(document) = converted.filter(|_| !reader.is_full) {
        let cause = "this collection takes HTML, PDF and Word files only after --upgrade";
        return Err(Failure::file(&document.path, cause));
    }
    check_any(&input)?;
    let mut losses = Losses::default();
    stored.values().for_each(|file| losses.stored.add(file.places.len()));
    let present = BTreeSet::from_iter(input.folder.documents.iter().map(|it| &it.name));
    stored.retain(|name, _| input.path.is_some() || present.contains(name));
    for (_, file) in stored.iter().filter(|(name, _)| !present.contains(name)) {
        losses.gone.add(file.places.len());
    }
    let bar = output::bar(input.folder.documents.len() as u64, "files compared");
    let mut settled = BTreeMap::new();
    for document in &input.folder.documents {
        bar.inc(1);
        let Some(file) = stored.get(&document.name) else {
            losses.new_files += 1;
            continue;
        };
        match reader.read(document, file).await? {
            Reading::Changed(now) if now.chunks.is_empty() => losses.gone.add(file.places.len()),
            Reading::Changed(now) if now.keeps_any_of(file) => {}
            Reading::Changed(_) if only_gains_title(document, file, reader).await? => {}
            Reading::Changed(_) => losses.rewritten.add(file.places.len()),
            reading @ (Reading::Unchanged | Reading::Bad(_)) => {
                settled.insert(document.name.clone(), reading);
            }
        }
    }
    bar.finish_and_clear();
    if let Some(rows) = losses.most_rows().filter(|_| !own.delete_most) {
        return Err(Failure::new(format!(
            "nothing was changed, since that would delete {} of the {} rows of `{}/` in collection `{}` (files gone or empty: {}, with a wholly new text: {}); to keep them beside another folder's rows, give that a name of its own with --prefix NAME; to delete them, add --delete-most",
            output::count(rows),
            output::count(losses.stored.rows),
            input.folder.name,
            store.collection.name(),
            output::count(losses.gone.files),
            output::count(losses.rewritten.files),
        )));
    }
    Ok(Survey { input, stored, settled })
}

/// Whether a file's rows are from before an upgrade, and some of its text is the same.
async fn only_gains_title(
    document: &Document,
    stored: &StoredFile,
    reader: Reader<'_>,
) -> Result<bool, Failure> {
    if !reader.is_full || !stored.digests.contains(&None) {
        return Ok(false);
    }
    Ok(match (Reader { is_full: false, window: None, ..reader }).read(document, stored).await? {
        Reading::Changed(basic) => basic.keeps_any_of(stored),
        Reading::Unchanged | Reading::Bad(_) => true,
    })
}

async fn import(
    store: &Store,
    Survey { input, mut stored, mut settled }: Survey,
    reader: Reader<'_>,
    counts: &mut Counts,
) -> Result<(), Failure> {
    let bar = output::bar(input.folder.documents.len() as u64, "files");
    let mut batch = Vec::new();
    let mut without_text = Vec::new();
    for document in &input.folder.documents {
        bar.inc(1);
        let file = stored.remove(&document.name).unwrap_or_default();
        let reading = match settled.remove(&document.name) {
            Some(reading) => reading,
            None => reader.read(document, &file).await?,
        };
        let is_empty = match &reading {
            Reading::Unchanged => file.places.is_empty(),
            Reading::Changed(now) => now.chunks.is_empty(),
            Reading::Bad(_) => false,
        };
        without_text.extend(is_empty.then(|| document.path.clone()));
        match reading {
            Reading::Unchanged => counts.unchanged += 1,
            Reading::Bad(failure) => {
                counts.bad_files += 1;
                bar.suspend(|| output::note(format_args!("skipped {failure}")));
            }
            Reading::Changed(now) => {
                *if file.places.is_empty() { &mut counts.added } else { &mut counts.changed } += 1;
                counts.chunks += now.chunks.len() as u64;
                batch.push(Change { path: &document.name, now, stored: file.places });
            }
        }
        if batch.iter().map(|it| it.now.chunks.len().max(1)).sum::<usize>() >= BATCH_CHUNKS {
            store.write(&std::mem::take(&mut batch)).await?;
        }
    }
    counts.deleted += stored.len() as u64;
    let gone = |path| Change { path, now: Contents::default(), stored: BTreeMap::new() };
    batch.extend(stored.keys().map(|path| gone(path)));
    for some in batch.chunks(BATCH_CHUNKS) {
        store.write(some).await?;
    }
    bar.finish_and_clear();
    if !without_text.is_empty() {
        left_out::note_paths(&without_text, "without any text");
    }
    Ok(())
}
