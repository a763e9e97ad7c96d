//! Keeps a collection in step with the text and Markdown files of some folders.
//!
//! The id of a chunk is a hash of its file's name and its text. So the ids and places of the stored chunks say
//! whether a file has changed, and the server embeds only the chunks that are new.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;

use serde_json::json;
use vicinal_client::{
    Chunk, Chunker, Client, Code, Collection, CollectionSpec, ElementType, EmbedSpec, Filter,
    FlushUntil, IdType, Metric, RowId, Rows, ScalarType, TextSpec, Value, VectorSpec,
    estimated_tokens,
};
use vicinal_files::{Choices, Document, Folder, read_text};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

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

/// The id and the start of each chunk of a file.
type Places = BTreeSet<(String, i64)>;

#[derive(Debug, clap::Args)]
pub(super) struct DocumentArgs {
    /// Take the Markdown and text files of the folders, also if there are others.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    documents: bool,

    /// The most tokens of a chunk, as estimated from its letters [default: 256].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(16..), help_heading = DOCUMENTS)]
    chunk_tokens: Option<u16>,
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

impl DocumentArgs {
    /// The folders, if the arguments are those of documents.
    pub(super) fn folders(&self, args: &FileArgs) -> Result<Option<Vec<Folder>>, Failure> {
        let is_asked = self.documents || self.chunk_tokens.is_some();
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
        let folders = args
            .files
            .iter()
            .map(|path| Folder::list(path).map_err(|error| Failure::file(path, error)));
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
                "two folders have the same name; import the folder that has both",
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
        let collection = open(&target.connection.connect_for_load().await?, options).await?;
        let mut counts = Counts::default();
        for folder in folders {
            import(&collection, folder, options, &mut counts).await?;
        }
        if options.waits_indexed {
            collection.flush(FlushUntil::Indexed).await?;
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
) -> Result<Collection, Failure> {
    let (collection, Choices { text, .. }) = (client.collection(spec.name()), files.choices());
    match collection.describe().await {
        Err(error) if error.code() == Code::NotFound => {}
        described => {
            let described = described?;
            let has_model = |name: &String| {
                described
                    .embeddings
                    .iter()
                    .flat_map(|of| &of.embed)
                    .any(|embed| embed.model == *name)
            };
            let has_language = |name: &String| {
                described
                    .texts
                    .iter()
                    .flat_map(|of| &of.indexes)
                    .any(|index| index.language == *name)
            };
            let columns = described.spec.as_ref().map_or(&[][..], |spec| &spec.columns);
            let difference = if ["path", "folder", "heading", "text", "start"]
                .iter()
                .any(|name| columns.iter().all(|of| of.name != *name))
            {
                "without the columns of documents: path, folder, heading, text and start"
            } else if !files.column.embed.iter().all(has_model)
                || !text.language.iter().all(has_language)
            {
                "with another model or language than the flags say"
            } else {
                return Ok(collection);
            };
            return Err(Failure::new(format!(
                "collection `{}` exists {difference}; choose another name",
                spec.name()
            )));
        }
    }
    // Only an admin may see the level. For others, the first write is refused.
    let level = client.cluster_status().await.ok().and_then(|status| status.level);
    if let Some(level) = level.filter(|level| level.is_held && level.in_force < REPLACING_LEVEL) {
        return Err(Failure::new(format!(
            "documents need feature level {REPLACING_LEVEL}, but the level is held at {}; raise it with `vicinal cluster upgrade`, which ends the way back to an earlier release",
            level.in_force
        )));
    }
    client.create(tiering.declare(declaration(spec, files))?).await?;
    output::note(format_args!(
        "collection `{}` is created, with a row for each chunk",
        collection.name()
    ));
    Ok(collection)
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

async fn import(
    collection: &Collection,
    folder: &Folder,
    options: &Options<'_>,
    counts: &mut Counts,
) -> Result<(), Failure> {
    let (mut stored, bar) =
        (stored(collection, folder).await?, output::bar(folder.documents.len() as u64, "files"));
    let mut batch = Vec::new();
    for document in &folder.documents {
        bar.inc(1);
        let known = stored.remove(&document.name);
        let chunks = match chunks_of(document, options) {
            Err(failure) if options.skips_bad => {
                counts.bad_files += 1;
                bar.suspend(|| output::note(failure));
                continue;
            }
            chunks => chunks?,
        };
        let places =
            Places::from_iter(chunks.iter().map(|chunk| (chunk.id.clone(), start_of(chunk))));
        if *known.as_ref().unwrap_or(&Places::new()) == places {
            counts.unchanged += 1;
            continue;
        }
        *if known.is_some() { &mut counts.changed } else { &mut counts.added } += 1;
        counts.chunks += chunks.len() as u64;
        batch.push((&*document.name, chunks));
        if batch.iter().map(|(_, chunks)| chunks.len().max(1)).sum::<usize>() >= BATCH_CHUNKS {
            replace(collection, &std::mem::take(&mut batch)).await?;
        }
    }
    counts.deleted += stored.len() as u64;
    batch.extend(stored.keys().map(|name| (&**name, Vec::new())));
    for some in batch.chunks(BATCH_CHUNKS) {
        replace(collection, some).await?;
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

fn start_of(chunk: &Chunk) -> i64 {
    i64::try_from(chunk.start).expect("a file is shorter")
}

/// The chunks that the collection has of a folder, by file.
async fn stored(
    collection: &Collection,
    folder: &Folder,
) -> Result<BTreeMap<String, Places>, Failure> {
    // `0` follows the slash.
    let filter = Filter::new("path > {first} and path < {end}");
    let filter = filter
        .parameter("first", format!("{}/", folder.name))
        .parameter("end", format!("{}0", folder.name));
    let (mut pages, mut all) = (
        collection.scroll().filter(filter).columns(["path", "start"]),
        BTreeMap::<_, Places>::new(),
    );
    while let Some(rows) = pages.next_page().await? {
        for row in 0..rows.len() {
            let (RowId::Str(id), Some(path), Some(Value::Int(start))) =
                (rows.ids().get(row), rows.text("path", row), rows.value("start", row))
            else {
                return Err(Failure::new(format!(
                    "collection `{}` has other types than documents need; choose another name",
                    collection.name()
                )));
            };
            all.entry(path.to_owned()).or_default().insert((id, start));
        }
    }
    Ok(all)
}

/// Puts the chunks of some files in the place of all that they had.
async fn replace(collection: &Collection, files: &[(&str, Vec<Chunk>)]) -> Result<(), Failure> {
    let all =
        || files.iter().flat_map(|(path, chunks)| chunks.iter().map(move |chunk| (*path, chunk)));
    let rows = Rows::new(Vec::from_iter(all().map(|(_, chunk)| chunk.id.clone())))
        .column("path", Vec::from_iter(all().map(|(path, _)| path)))
        .column(
            "folder",
            Vec::from_iter(all().map(|(path, _)| path.rsplit_once('/').unwrap_or_default().0)),
        )
        .column("heading", Vec::from_iter(all().map(|(_, chunk)| &*chunk.heading)))
        .column("text", Vec::from_iter(all().map(|(_, chunk)| &*chunk.text)))
        .column("start", Vec::from_iter(all().map(|(_, chunk)| start_of(chunk))));
    let filter = Filter::new("path in {paths}")
        .parameter("paths", Vec::from_iter(files.iter().map(|(path, _)| *path)));
    collection.replace(filter, rows).await?;
    Ok(())
}
