//! `vicinal eval`.

mod measures;
mod queries;
mod report;

use crate::reading::ReadArgs;
use crate::search::stages;
use crate::search::vectors::Stored;
use queries::Labelled;
use report::Run;
use serde_json::{Value, json};
use std::path::{Path, PathBuf};
use std::time::Instant;
use vicinal_client::{Collection, Ranked, RowId};
use vicinal_terminal::collection_file::read_yaml;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::EffortArgs;
use vicinal_terminal::output;
use vicinal_terminal::tenant::KeyArgs;

/// What stands in a tree for the text and the vector of a query.
const TEXT: &str = "$text";
const VECTOR: &str = "$vector";

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal eval -c docs queries.jsonl                        words, vectors and each fusion
  vicinal eval -c docs queries.jsonl --rerank marco         and a reranker
  vicinal eval -c docs queries.jsonl --group-by path        the labels name files, not chunks
  vicinal eval -c docs queries.jsonl --tree a.yaml --tree b.yaml
  vicinal eval -c docs queries.jsonl --against docs2        or HOST:PORT, or HOST:PORT/docs2

A line of the file is like {\"text\": \"how to undo\", \"relevant\": [7, 12]}. It may have a
`vector`, and grades as in \"relevant\": {\"7\": 2, \"12\": 1}. --against needs no labels.";

/// The arguments of `vicinal eval`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The queries, as JSON Lines, JSON, CSV, Parquet or another format of `import`.
    #[arg(value_name = "FILE")]
    queries: PathBuf,

    /// Number of hits of each query that are evaluated.
    #[arg(short, long, default_value_t = 10)]
    k: u32,

    /// Also try this reranker of the server. May be repeated.
    #[arg(long, value_name = "MODEL", conflicts_with = "tree")]
    rerank: Vec<String>,

    /// Try this tree of stages in the place of the usual ways. `$text` and `$vector` stand for those of a
    /// query. May be repeated.
    #[arg(long, value_name = "FILE")]
    tree: Vec<PathBuf>,

    /// Let the words have typos.
    #[arg(long, conflicts_with = "tree")]
    typos: bool,

    /// The labels are values of this column, such as the paths of chunks.
    #[arg(long, value_name = "COLUMN")]
    group_by: Option<String>,

    /// Compare each way with the same in another collection, or on another server.
    #[arg(long, value_name = "NAME|HOST:PORT[/NAME]")]
    against: Option<String>,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,

    #[command(flatten)]
    how: EffortArgs,

    #[command(flatten)]
    read: ReadArgs,

    /// Print JSON, one line per way.
    #[arg(long)]
    json: bool,
}

/// A tree with placeholders.
struct Way {
    name: String,
    tree: Value,
    /// Where its files are.
    folder: PathBuf,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let queries = queries::read(&args.queries, args.against.is_none())?;
    block_on(async {
        let mut sides = vec![args.read.connect(&args.target).await?];
        if let Some(other) = &args.against {
            sides.push(args.read.connect(&other_target(&args.target, other)).await?);
        }
        let ways = args.ways(&sides[0], &queries).await?;
        let mut tenants = Vec::new();
        for collection in &sides {
            tenants.push(args.key.ask(collection).await?);
        }
        let bar = output::bar((ways.len() * sides.len() * queries.len()) as u64, "searches");
        let names = ways.iter().flat_map(|way| sides.iter().map(|_| way.name.clone()));
        let mut runs = Vec::from_iter(names.map(|name| Run { name, ..Run::default() }));
        // All ways take turns, so that a slow minute slows all alike.
        for query in &queries {
            for (at, run) in runs.iter_mut().enumerate() {
                let (way, side) = (&ways[at / sides.len()], at % sides.len());
                let stored = Stored {
                    collection: &sides[side],
                    tenant: tenants[side].as_ref(),
                    read: &args.read,
                };
                let failed = |reason| {
                    Failure::file(
                        &args.queries,
                        format!("line {}, by {}: {reason}", query.line, way.name),
                    )
                };
                args.search(way, query, stored, run).await.map_err(failed)?;
                bar.inc(1);
            }
        }
        bar.finish_and_clear();
        report::print(&runs, &queries, args.k as usize, args.against.as_deref(), args.json.into())
    })
}

fn other_target(own: &Target, against: &str) -> Target {
    let mut other = own.clone();
    match against.rsplit_once('/').filter(|(address, _)| !address.ends_with('/')) {
        Some((address, name)) => {
            (other.connection.address, other.collection) = (address.to_owned(), name.to_owned())
        }
        None if against.contains(':') => against.clone_into(&mut other.connection.address),
        None => against.clone_into(&mut other.collection),
    }
    other
}

impl Args {
    /// The first is the one that the others are compared with: what a search does by default.
    async fn ways(
        &self,
        collection: &Collection,
        queries: &[Labelled],
    ) -> Result<Vec<Way>, Failure> {
        let of_file = |path: &PathBuf| {
            let folder = path.parent().unwrap_or(Path::new("")).to_owned();
            Ok(Way { name: path.display().to_string(), tree: read_yaml(path)?, folder })
        };
        if !self.tree.is_empty() {
            return self.tree.iter().map(of_file).collect();
        }
        let (described, have_texts) =
            (collection.describe().await?, queries.iter().all(|query| query.text.is_some()));
        let has_words =
            have_texts && described.texts.is_some_and(|texts| !texts.indexes.is_empty());
        let words = has_words.then(|| json!({ "text": TEXT, "typos": self.typos }));
        let meaning =
            (have_texts && !described.embeddings.is_empty()).then(|| json!({ "about": TEXT }));
        let vectors = queries
            .iter()
            .all(|query| query.vector.is_some())
            .then(|| json!({ "vector": VECTOR }))
            .or(meaning);
        let fusions =
            ["rrf", "min_max", "dbsf"].into_iter().filter(|_| has_words && vectors.is_some());
        let mut trees = Vec::from_iter(fusions.map(|method| {
            (method.to_owned(), json!({ "fuse": method, "inputs": [vectors, words] }))
        }));
        trees.extend(
            [("words", words), ("vectors", vectors)]
                .into_iter()
                .filter_map(|(name, tree)| Some((name.to_owned(), tree?))),
        );
        let Some((first, input)) = trees.first().cloned() else {
            return Err(Failure::new(
                "nothing can be searched: give each query a `vector`, or a `text` for a collection with a text index or a model",
            ));
        };
        let reranked = |model: &String| {
            (
                format!("{first} + {model}"),
                json!({ "rerank": TEXT, "model": model, "inputs": [input] }),
            )
        };
        trees.extend(self.rerank.iter().map(reranked));
        Ok(trees
            .into_iter()
            .map(|(name, tree)| Way { name, tree, folder: PathBuf::new() })
            .collect())
    }

    /// Adds the answer to one query.
    #[expect(clippy::disallowed_methods, reason = "it times a search as its user would")]
    async fn search(
        &self,
        way: &Way,
        query: &Labelled,
        stored: Stored<'_>,
        run: &mut Run,
    ) -> Result<(), Failure> {
        let tree = serde_json::from_value(filled(&way.tree, query)?).map_err(Failure::new)?;
        let search =
            stored.collection.query(stages::message(&tree, &way.folder, stored).await?.into());
        let mut search = search.k(self.k).effort(self.how.effort()).options(self.read.options());
        if let Some(filter) = self.filter.within(stored.tenant)? {
            search = search.filter(filter);
        }
        if let Some(column) = &self.group_by {
            search = search.group_by(column, 1);
        }
        let began = Instant::now();
        let found = search.send().await?;
        run.millis.push(began.elapsed().as_secs_f64() * 1e3);
        run.answers.push(labels_of(&found.hits));
        found
            .missing_rows
            .first()
            .map_or(Ok(()), |line| Err(Failure::new(format!("the answer is incomplete: {line}"))))
    }
}

/// A tree with the text and the vector of a query.
fn filled(tree: &Value, query: &Labelled) -> Result<Value, Failure> {
    let lacks = |key| Failure::new(format!("the query has no `{key}`"));
    Ok(match tree {
        Value::String(name) if name == TEXT => {
            query.text.clone().ok_or_else(|| lacks("text"))?.into()
        }
        Value::String(name) if name == VECTOR => {
            query.vector.clone().ok_or_else(|| lacks("vector"))?
        }
        Value::Array(items) => {
            items.iter().map(|item| filled(item, query)).collect::<Result<_, _>>()?
        }
        Value::Object(keys) => Value::Object(
            keys.iter()
                .map(|(key, value)| Ok((key.clone(), filled(value, query)?)))
                .collect::<Result<_, Failure>>()?,
        ),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => tree.clone(),
    })
}

fn labels_of(hits: &Ranked) -> Vec<String> {
    let id = |row| match hits.rows.ids().get(row) {
        RowId::Int(id) => id.to_string(),
        RowId::Str(id) => id,
    };
    match &hits.groups[..] {
        [] => (0..hits.rows.len()).map(id).collect(),
        groups => groups.iter().map(|group| group.key().to_string()).collect(),
    }
}
