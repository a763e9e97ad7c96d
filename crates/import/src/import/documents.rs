//! Keeps a collection in step with the text and Markdown files of some folders.
//!
//! The id of a chunk is a hash of its file's name and its text. So the ids and places of the stored chunks say
//! whether a file has changed, and the server embeds only the chunks that are new.

mod losses;
mod stored;

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use serde_json::json;
use vicinal_client::proto::DescribeCollectionResponse;
use vicinal_client::{
    Chunk, Chunker, Client, Code, Collection, CollectionSpec, ElementType, EmbedSpec, FlushUntil,
    IdType, Metric, ScalarType, TextSpec, VectorSpec, estimated_tokens,
};
use vicinal_files::{Choices, Document, Folder, read_text};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

use self::losses::Losses;
use self::stored::{Change, Places, Store, places_of};
use super::tiering::TierArgs;
use crate::file_flags::FileArgs;

const DOCUMENTS: &str = "Documents";

/// The flags for rows, which documents have no use for.
const OF_ROWS: [&str; 16] = [
    "id",
    "shard_key",
    "vector",
    "text",
    "embed_from",
    "sparse",
    "multi",
    "rename",
    "types",
    "columns",
    "append",
    "first_id",
    "upsert",
    "update",
    "limit",
    "format",
];

/// Small files share a write up to so many chunks.
const BATCH_CHUNKS: usize = 128;

/// The feature level of the writes that replace the chunks of a file.
const REPLACING_LEVEL: u32 = 16;

#[derive(Debug, clap::Args)]
pub(super) struct DocumentArgs {
    /// Take the Markdown and text files of the folders, also if there are others.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    documents: bool,

    /// The most tokens of a chunk, as estimated from its letters [default: 256].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(16..), help_heading = DOCUMENTS)]
    chunk_tokens: Option<u16>,

    /// Begin the paths of the rows with this name instead of the folder's own.
    #[arg(long, value_name = "NAME", value_parser = parse_prefix, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    prefix: Option<String>,

    /// Go on even if that deletes most of the rows that the folder has in the collection.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    delete_most: bool,
}

/// What the flags of the command say.
pub(super) struct Options<'a> {
    pub(super) files: &'a FileArgs,
    pub(super) own: &'a DocumentArgs,
    /// The declaration of a new collection, so far without columns.
    pub(super) spec: CollectionSpec,
    pub(super) tiering: &'a TierArgs,
    pub(super) skips_bad: bool,
    pub(super) waits_indexed: bool,
}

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
struct Survey<'a> {
    folder: &'a Folder,
    stored: BTreeMap<String, Places>,
    /// The names of the files that need no write.
    unchanged: BTreeSet<&'a str>,
}

/// With a slash in it, another folder could take these rows for its own.
fn parse_prefix(text: &str) -> Result<String, &'static str> {
    let name = text.trim_end_matches('/');
    if name.is_empty() || name.contains('/') {
        return Err("give one name without a slash, such as `web-docs`");
    }
    Ok(name.to_owned())
}

impl DocumentArgs {
    /// The folders, if the arguments are those of documents.
    pub(super) fn folders(&self, args: &FileArgs) -> Result<Option<Vec<Folder>>, Failure> {
        let is_asked = self.documents
            || self.chunk_tokens.is_some()
            || self.prefix.is_some()
            || self.delete_most;
        if self.prefix.is_some() && args.files.len() > 1 {
            return Err(Failure::new("--prefix names one folder; import each by itself"));
        }
        if !args.files.iter().all(|path| path.is_dir()) {
            return if is_asked {
                Err(Failure::new(
                    "documents are imported from folders; name the folder of the file",
                ))
            } else {
                Ok(None)
            };
        }
        let choices = args.choices();
        let is_of_rows = !choices.text.columns.is_empty()
            || choices.embed.is_some()
            || choices.id.is_some()
            || !choices.vectors.is_empty();
        let folders = args.files.iter().map(|path| {
            Folder::list(path, self.prefix.as_deref()).map_err(|error| Failure::file(path, error))
        });
        let folders = match folders.collect::<Result<Vec<_>, _>>() {
            Ok(folders) => folders,
            Err(failure) => return if is_asked { Err(failure) } else { Ok(None) },
        };
        let mut documents = folders.iter().flat_map(|folder| &folder.documents).peekable();
        // Files of words with their vectors end in `.txt` too.
        let are_prose = documents.peek().is_some()
            && (documents.any(|of| of.is_markdown) || args.open().is_err());
        if !is_asked && (is_of_rows || !are_prose || folders.iter().any(|folder| folder.has_tables))
        {
            if are_prose && !is_of_rows {
                output::note(
                    "the folder has files of rows, which are imported; --documents would take its Markdown and text files",
                );
            }
            return Ok(None);
        }
        if let Some((path, _)) =
            args.files.iter().zip(&folders).find(|(_, folder)| folder.documents.is_empty())
        {
            return Err(Failure::file(
                path,
                "it has no Markdown or text files, so nothing was changed",
            ));
        }
        if BTreeSet::from_iter(folders.iter().map(|folder| &folder.name)).len() < folders.len() {
            return Err(Failure::new(
                "two folders have the same name; import the folder that has both, or each with a --prefix of its own",
            ));
        }
        Ok(Some(folders))
    }
}

pub(super) fn run(
    folders: &[Folder],
    target: &Target,
    options: &Options<'_>,
    form: output::Form,
) -> Result<(), Failure> {
    block_on(async {
        let store = open(&target.connection.connect_for_load().await?, options).await?;
        let mut surveys = Vec::new();
        for folder in folders {
            surveys.push(survey(&store, folder, options).await?);
        }
        let mut counts = Counts::default();
        for survey in surveys {
            import(&store, survey, options, &mut counts).await?;
        }
        if options.waits_indexed {
            store.collection.flush(FlushUntil::Indexed).await?;
        }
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
            output::Form::Json => output::json(&json!(BTreeMap::from(all))),
            output::Form::Text => {
                output::line(all.map(|(name, count)| format!("{name} {count}")).join("  "))
            }
        }
    })
}

/// The collection, which is created if there is none.
async fn open(
    client: &Client,
    Options { files, spec, tiering, .. }: &Options<'_>,
) -> Result<Store, Failure> {
    let collection = client.collection(spec.name());
    match collection.describe().await {
        Err(error) if error.code() == Code::NotFound => {}
        described => return store_of(described?, collection, files),
    }
    // Only an admin may see the level. For others, the first write is refused.
    let level = client.cluster_status().await.ok().and_then(|status| status.level);
    if let Some(level) = level.filter(|level| level.is_held && level.in_force < REPLACING_LEVEL) {
        return Err(Failure::new(format!(
            "documents need feature level {REPLACING_LEVEL}, but the level is held at {}; raise it with `vicinal cluster upgrade`, which ends the way back to an earlier release",
            level.in_force
        )));
    }
    match client.create(tiering.declare(declaration(spec, files))?).await {
        // Another import has been first.
        Err(error) if error.code() == Code::AlreadyExists => {
            return store_of(collection.describe().await?, collection, files);
        }
        created => _ = created?,
    }
    output::note(format_args!(
        "collection `{}` is created, with a row for each chunk",
        collection.name()
    ));
    Ok(Store { collection, shard_key: String::new() })
}

/// A collection that exists, unless it differs from what the flags would declare.
fn store_of(
    described: DescribeCollectionResponse,
    collection: Collection,
    files: &FileArgs,
) -> Result<Store, Failure> {
    let Choices { text, .. } = files.choices();
    let has_model = |name: &String| {
        described.embeddings.iter().flat_map(|of| &of.embed).any(|embed| embed.model == *name)
    };
    let has_language = |name: &String| {
        described.texts.iter().flat_map(|of| &of.indexes).any(|index| index.language == *name)
    };
    let columns = described.spec.as_ref().map_or(&[][..], |spec| &spec.columns);
    let difference = if ["path", "folder", "heading", "text", "start"]
        .iter()
        .any(|name| columns.iter().all(|of| of.name != *name))
    {
        "without the columns of documents: path, folder, heading, text and start"
    } else if !files.column.embed.iter().all(has_model) || !text.language.iter().all(has_language) {
        "with another model or language than the flags say"
    } else {
        let shard_key = described.scaling.map(|of| of.shard_key).unwrap_or_default();
        return Ok(Store { collection, shard_key });
    };
    Err(Failure::new(format!(
        "collection `{}` exists {difference}; choose another name",
        collection.name()
    )))
}

fn declaration(spec: &CollectionSpec, files: &FileArgs) -> CollectionSpec {
    let Choices { text, metric, element, .. } = files.choices();
    let strings = ["path", "folder", "heading", "text"].into_iter();
    let spec = strings
        .fold(spec.clone().id(IdType::String), |spec, name| spec.column(name, ScalarType::String));
    let words = TextSpec::new("text")
        .weighted_column("heading", 2)
        .column("text")
        .language(text.language.unwrap_or_default());
    let mut spec = spec.column("start", ScalarType::Int64).text_index(words);
    if let Some(model) = &files.column.embed {
        let model = EmbedSpec::new(model, "heading").also_from("text");
        spec = spec.vector_column(VectorSpec::embedded(
            "vector",
            model,
            element.unwrap_or(ElementType::F32),
            metric.unwrap_or(Metric::Cosine),
        ));
    }
    spec
}

/// Compares a folder with its stored files, and refuses to delete most of their rows.
async fn survey<'a>(
    store: &Store,
    folder: &'a Folder,
    options: &Options<'_>,
) -> Result<Survey<'a>, Failure> {
    let stored = store.read(&folder.name).await?;
    let mut losses = Losses::default();
    let present = BTreeSet::from_iter(folder.documents.iter().map(|document| &document.name));
    for (name, places) in &stored {
        losses.stored.add(places.len());
        if !present.contains(name) {
            losses.gone.add(places.len());
        }
    }
    let bar = output::bar(folder.documents.len() as u64, "files compared");
    let mut unchanged = BTreeSet::new();
    for document in &folder.documents {
        bar.inc(1);
        let Some(known) = stored.get(&document.name) else {
            losses.new_files += 1;
            continue;
        };
        let places = match chunks_of(document, options) {
            // It keeps its rows, and the import names it.
            Err(_) if options.skips_bad => continue,
            chunks => places_of(&chunks?),
        };
        if places == *known {
            unchanged.insert(&*document.name);
        } else if places.is_empty() {
            losses.gone.add(known.len());
        } else if !places.keys().any(|id| known.contains_key(id)) {
            losses.rewritten.add(known.len());
        }
    }
    bar.finish_and_clear();
    if let Some(rows) = losses.most_rows().filter(|_| !options.own.delete_most) {
        return Err(Failure::new(format!(
            "nothing was changed, since that would delete {} of the {} rows of `{}/` in collection `{}` (files gone or empty: {}, with a wholly new text: {}); to keep them beside another folder's rows, give that a name of its own with --prefix NAME; to delete them, add --delete-most",
            output::count(rows),
            output::count(losses.stored.rows),
            folder.name,
            store.collection.name(),
            output::count(losses.gone.files),
            output::count(losses.rewritten.files),
        )));
    }
    Ok(Survey { folder, stored, unchanged })
}

async fn import(
    store: &Store,
    Survey { folder, mut stored, unchanged }: Survey<'_>,
    options: &Options<'_>,
    counts: &mut Counts,
) -> Result<(), Failure> {
    let bar = output::bar(folder.documents.len() as u64, "files");
    let mut batch = Vec::new();
    for document in &folder.documents {
        bar.inc(1);
        let known = stored.remove(&document.name).unwrap_or_default();
        if unchanged.contains(&*document.name) {
            counts.unchanged += 1;
            continue;
        }
        let chunks = match chunks_of(document, options) {
            Err(failure) if options.skips_bad => {
                counts.bad_files += 1;
                bar.suspend(|| output::note(failure));
                continue;
            }
            chunks => chunks?,
        };
        if known == places_of(&chunks) {
            counts.unchanged += 1;
            continue;
        }
        *if known.is_empty() { &mut counts.added } else { &mut counts.changed } += 1;
        counts.chunks += chunks.len() as u64;
        batch.push(Change { path: &document.name, chunks, stored: known });
        if batch.iter().map(|change| change.chunks.len().max(1)).sum::<usize>() >= BATCH_CHUNKS {
            store.write(&std::mem::take(&mut batch)).await?;
        }
    }
    counts.deleted += stored.len() as u64;
    let gone = stored.keys().map(|path| Change { path, chunks: Vec::new(), stored: Places::new() });
    batch.extend(gone);
    for some in batch.chunks(BATCH_CHUNKS) {
        store.write(some).await?;
    }
    bar.finish_and_clear();
    Ok(())
}

fn chunks_of(
    document: &Document,
    Options { files, own, .. }: &Options<'_>,
) -> Result<Vec<Chunk>, Failure> {
    let text = read_text(&document.path, files.encoding.as_deref())
        .map_err(|error| Failure::file(&document.path, error))?;
    let mut chunker = Chunker::new(own.chunk_tokens.unwrap_or(256).into());
    chunker.is_markdown = document.is_markdown;
    let Ok(chunks) =
        chunker.cut(&document.name, &text, |text| Ok::<_, Infallible>(estimated_tokens(text)));
    Ok(chunks)
}
