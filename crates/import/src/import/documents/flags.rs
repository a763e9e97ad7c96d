//! The flags of an import of documents.

use vicinal_client::CollectionSpec;

use crate::file_flags::FileArgs;
use crate::import::tiering::TierArgs;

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

#[derive(Debug, clap::Args)]
pub(in crate::import) struct DocumentArgs {
    /// Import the Markdown, text, HTML, PDF and Word files as documents, even if the files could be read as rows.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    documents: bool,

    /// The most tokens of a chunk. A model that the server runs counts them, and otherwise they are estimated [default: 256, or the model's limit].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(16..), help_heading = DOCUMENTS)]
    pub(super) chunk_tokens: Option<u16>,

    /// Begin the paths of the rows with this name instead of the folder's own.
    #[arg(long, value_name = "NAME", value_parser = parse_prefix, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) prefix: Option<String>,

    /// Leave out what this pattern names, and delete its rows. It is written as in .gitignore, and can be repeated.
    #[arg(long, value_name = "PATTERN", conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) exclude: Vec<String>,

    /// Also take the files that a .gitignore names.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) no_ignore: bool,

    /// Skip an HTML, PDF or Word file that takes more CPU time than this [default: 60].
    #[arg(long, value_name = "SECONDS", value_parser = clap::value_parser!(u32).range(1..), conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) read_seconds: Option<u32>,

    /// Give a collection of an earlier release titles, front matter, and HTML, PDF and Word files. Its chunks are embedded again.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) upgrade: bool,

    /// Go on even if that deletes most of the rows that the folder has in the collection.
    #[arg(long, conflicts_with_all = OF_ROWS, help_heading = DOCUMENTS)]
    pub(super) delete_most: bool,
}

/// What all flags of the command say.
pub(in crate::import) struct Options<'a> {
    pub(in crate::import) files: &'a FileArgs,
    pub(in crate::import) own: &'a DocumentArgs,
    /// The declaration of a new collection, so far without columns.
    pub(in crate::import) spec: CollectionSpec,
    pub(in crate::import) tiering: &'a TierArgs,
    pub(in crate::import) skips_bad: bool,
    pub(in crate::import) waits_indexed: bool,
}

impl DocumentArgs {
    pub(super) fn is_any_given(&self) -> bool {
        self.documents
            || self.chunk_tokens.is_some()
            || self.prefix.is_some()
            || !self.exclude.is_empty()
            || self.no_ignore
            || self.read_seconds.is_some()
            || self.upgrade
            || self.delete_most
    }
}

/// With a slash in it, another folder could take these rows for its own.
fn parse_prefix(text: &str) -> Result<String, &'static str> {
    let name = text.trim_end_matches('/');
    if name.is_empty() || name.contains('/') {
        return Err("give one name without a slash, such as `web-docs`");
    }
    Ok(name.to_owned())
}
