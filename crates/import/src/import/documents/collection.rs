//! Opens, creates and upgrades a collection of documents.
//!
//! A *full* collection has the [further columns](FURTHER). Only then do titles lead the headings, and only then
//! are files converted. So a *basic* one, as version 0.35.0 made it, keeps its chunks and their vectors.

use vicinal_client::proto::DescribeCollectionResponse;
use vicinal_client::{
    Client, Code, Collection, CollectionSpec, ColumnSpec, ElementType, EmbedSpec, IdType, Metric,
    ScalarType, TextSpec, VectorSpec,
};
use vicinal_files::Choices;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_text::Lexicon;

use super::flags::Options;
use super::stored::Store;
use crate::file_flags::FileArgs;

/// The feature level of the writes that replace the chunks of a file.
const REPLACING_LEVEL: u32 = 16;

/// An upgrade adds them in this order. Without the first, a column with another of these names is the user's.
const FURTHER: [(&str, ScalarType); 3] = [
    ("file_digest", ScalarType::String),
    ("front_matter", ScalarType::Json),
    ("page", ScalarType::Int64),
];

pub(super) fn has_document_columns(described: &DescribeCollectionResponse) -> bool {
    ["path", "folder", "heading", "text", "start"].iter().all(|name| has_column(described, name))
}

/// None if there is no such collection.
pub(super) async fn open(client: &Client, options: &Options<'_>) -> Result<Option<Store>, Failure> {
    let collection = client.collection(options.spec.name());
    match collection.describe().await {
        Err(error) if error.code() == Code::NotFound => Ok(None),
        described => store_of(described?, collection, options).map(Some),
    }
}

pub(super) async fn create(client: &Client, options: &Options<'_>) -> Result<Store, Failure> {
    let Options { files, spec, tiering, .. } = options;
    // Only an admin may see the level. For others, the first write is refused.
    let level = client.cluster_status().await.ok().and_then(|status| status.level);
    if let Some(level) = level.filter(|level| level.is_held && level.in_force < REPLACING_LEVEL) {
        return Err(Failure::new(format!(
            "documents need feature level {REPLACING_LEVEL}, but the level is held at {}; raise it with `vicinal cluster upgrade`, which ends the way back to an earlier release",
            level.in_force
        )));
    }
    let collection = client.collection(spec.name());
    match client.create(tiering.declare(declaration(spec, files))?).await {
        // Another import has been first.
        Err(error) if error.code() == Code::AlreadyExists => {
            return store_of(collection.describe().await?, collection, options);
        }
        created => _ = created?,
    }
    output::note(format_args!(
        "collection `{}` is created, with a row for each chunk",
        collection.name()
    ));
    Ok(Store { collection, shard_key: String::new(), is_full: true })
}

pub(super) async fn upgrade(store: &mut Store) -> Result<(), Failure> {
    for (name, scalar) in FURTHER {
        match store.collection.add_column(ColumnSpec::new(name, scalar).nullable()).await {
            // An upgrade was interrupted, or runs beside this one.
            Err(error) if error.code() == Code::AlreadyExists => {}
            added => added?,
        }
    }
    store.is_full = true;
    Ok(())
}

fn has_column(described: &DescribeCollectionResponse, name: &str) -> bool {
    described.spec.iter().flat_map(|spec| &spec.columns).any(|column| column.name == name)
}

/// A collection that exists, unless it differs from what the flags would declare.
fn store_of(
    described: DescribeCollectionResponse,
    collection: Collection,
    Options { files, own, .. }: &Options<'_>,
) -> Result<Store, Failure> {
    let Choices { text, .. } = files.choices();
    let has_model = |name: &String| {
        described.embeddings.iter().flat_map(|of| &of.embed).any(|embed| embed.model == *name)
    };
    let has_language = |name: &String| {
        described.texts.iter().flat_map(|of| &of.indexes).any(|index| index.language == *name)
    };
    let has_any_model =
        described.embeddings.iter().flat_map(|of| &of.embed).any(|embed| !embed.model.is_empty());
    if let Some(model) = &files.column.embed
        && !has_any_model
        && has_document_columns(&described)
    {
        let name = collection.name();
        return Err(Failure::new(format!(
            "collection `{name}` has no model; give it one with `vicinal embed -c {name} --column vector --model {model} --from heading,text`, or choose another name"
        )));
    }
    let further = FURTHER.map(|(name, _)| has_column(&described, name));
    let difference = if !has_document_columns(&described) {
        "without the columns of documents: path, folder, heading, text and start"
    } else if !files.column.embed.iter().all(has_model) || !text.language.iter().all(has_language) {
        "with another model or language than the flags say"
    } else if own.upgrade && !further[0] && further.contains(&true) {
        "with a column `front_matter` or `page` of your own, which --upgrade would overwrite"
    } else {
        let shard_key = described.scaling.map(|of| of.shard_key).unwrap_or_default();
        return Ok(Store { collection, shard_key, is_full: !further.contains(&false) });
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
    let language = text.language.unwrap_or_default();
    let mut words = TextSpec::new("text").weighted_column("heading", 2).column("text");
    // Otherwise `the` in a question would match most chunks.
    if Lexicon::knows_stop_words(&language) {
        words = words.stop_words(language.as_str(), &[]);
    }
    let words = words.language(language);
    let mut spec = spec.column("start", ScalarType::Int64).text_index(words);
    for (name, scalar) in FURTHER.into_iter().rev() {
        spec = spec.nullable_column(name, scalar);
    }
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
