//! `vicinal demo`: an end-to-end tour with real data, in half a minute.

mod cluster;
mod measure;
mod nodes;
mod sample;
mod tier;
mod words;

pub(super) use sample::sample;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use tempfile::TempDir;
use vicinal_client::{Client, Collection, Metric, OneTree, RowId, Search, Tier};
use vicinal_config::Config;
use vicinal_files::{Choices, ReadOptions, Source, TextChoice};
use vicinal_import::plain::{Loaded, load_indexed};
use vicinal_server::Server;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::SystemClock;
use words::Words;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal demo
  vicinal demo --cluster                   three nodes; the leader is killed under load
  vicinal demo --tier                      a far collection; searches from the store, L2 and L1
  vicinal demo --keep                      leave the data directory behind
  vicinal demo --data my.parquet           a file of yours with id, vector, word and gloss";

/// 10,000 WordNet 3.0 synsets, embedded by all-MiniLM-L6-v2; LICENSE.wordnet
/// stands beside the file.
const WORDNET: &[u8] = include_bytes!("../../../../tests/data/wordnet10k.parquet");

/// The collection's name.
const COLLECTION: &str = "words";

/// A question that is answered by its words.
const QUESTION: &str = "which wind brings heavy rain?";

/// Words to search for, if they are in the data.
const SEARCHED: [&str; 4] = ["hospital", "bicycle", "Paris", "love"];

/// Words that are fused with the vector of the first of these.
const FUSED: &str = "surgery";

/// Neighbours shown for each word.
const SHOWN: u32 = 6;

/// Columns that scores and words take beside the glosses.
const WORD_WIDTH: usize = 40;

/// Free space that the log must leave, low enough for a small disk.
const RESERVE_BYTES: u64 = 64 * 1024 * 1024;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Start three nodes, and kill the leader in the middle of writes and searches.
    #[arg(long, conflicts_with_all = ["keep", "data"])]
    cluster: bool,

    /// Keep the vectors on object storage, and run one search from there, from the disk cache and from the memory cache.
    #[arg(long, conflicts_with_all = ["cluster", "keep"])]
    tier: bool,

    /// Keep the data directory, so that you can serve it again.
    #[arg(long)]
    keep: bool,

    /// Load this file instead of the built-in one.
    #[arg(long, value_name = "FILE")]
    data: Option<PathBuf>,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let data = args.data.as_deref();
    let words = Words::read(open(data)?)?;
    let directory = TempDir::with_prefix("vicinal-demo-")
        .map_err(|error| Failure::new(format!("cannot make a directory for the data: {error}")))?;
    let told = if args.cluster {
        block_on(cluster::tell(directory.path(), &words))
    } else if args.tier {
        block_on(tier::tell(directory.path(), data, &words))
    } else {
        block_on(tell(directory.path(), data, &words))
    };
    if args.keep {
        let kept = directory.keep();
        output::note(format_args!(
            "the data stays; serve it: VICINAL_STORAGE__DIRECTORY={} vicinal serve",
            kept.display()
        ));
    } else if let Err(error) = directory.close() {
        output::note(format_args!("the demo's data could not be removed: {error}"));
    }
    told
}

/// Starts a server, runs the demo and stops the server.
async fn tell(directory: &Path, data: Option<&Path>, words: &Words) -> Result<(), Failure> {
    let server = Server::start(config(directory)?, Arc::new(SystemClock))
        .await
        .map_err(|error| Failure::new(error.to_string()))?;
    let address = server.grpc_addr().to_string();
    output::line(format_args!(
        "A server runs at {address} with its data in {}.",
        directory.display()
    ))?;
    let told = show(&address, data, words).await;
    server.shutdown().await;
    told?;
    output::line("The server has stopped.\n")?;
    output::line(NEXT)
}

const NEXT: &str = "\
Try next:
  vicinal serve                                     a server of your own
  vicinal import -c docs --text COLUMN FILE         Parquet, CSV, JSON and others
  vicinal search -c docs --text 'your question'
  vicinal search -c docs --id 1                     if the file has vectors
  vicinal describe -c docs
  vicinal help";

fn config(directory: &Path) -> Result<Config, Failure> {
    let any_port = "127.0.0.1:0".parse();
    let any_port =
        any_port.map_err(|error| Failure::new(format!("no loopback address: {error}")))?;
    let mut config = Config::default();
    config.server.address = any_port;
    config.http.address = any_port;
    config.storage.directory = directory.to_owned();
    config.storage.disk_reserve_bytes = RESERVE_BYTES;
    // Profiling the machine would compete with the demo.
    config.search.profile_machine = false;
    Ok(config)
}

fn open(data: Option<&Path>) -> Result<Source, Failure> {
    Ok(match data {
        Some(path) => Source::open(&[path.to_owned()], ReadOptions::default())?,
        None => Source::of_stream(
            Path::new("wordnet10k.parquet"),
            Box::new(WORDNET),
            ReadOptions::default(),
        )?,
    })
}

async fn show(address: &str, data: Option<&Path>, words: &Words) -> Result<(), Failure> {
    let client = Client::connect(address).await?;
    let collection = load(&client, data, Tier::Near).await?;
    output::line(format_args!("\nBy the words of \"{QUESTION}\":\n"))?;
    print_hits(collection.search_text(QUESTION).k(SHOWN), None).await?;
    let rows = words.pick(&SEARCHED);
    for row in &rows {
        print_neighbors(&collection, words, *row).await?;
    }
    if let Some(&row) = rows.first() {
        output::line(format_args!(
            "\nBoth at once, near \"{}\" and by \"{FUSED}\":\n",
            words.word(row)
        ))?;
        print_hits(collection.search(words.vector(row)).text(FUSED).k(SHOWN), None).await?;
    }
    print_measured(&collection, words).await
}

/// Loads the words, and waits until they are indexed.
async fn load(client: &Client, data: Option<&Path>, tier: Tier) -> Result<Collection, Failure> {
    let columns = vec![("word".to_owned(), 2), ("gloss".to_owned(), 1)];
    let text = TextChoice { columns, language: Some("english".to_owned()) };
    let choices = Choices { metric: Some(Metric::Cosine), text, ..Choices::default() };
    print_loaded(&load_indexed(client, COLLECTION, open(data)?, (choices, tier)).await?)?;
    Ok(client.collection(COLLECTION))
}

fn print_loaded(loaded: &Loaded) -> Result<(), Failure> {
    let (rows, seconds) = (output::count(loaded.rows), loaded.seconds);
    let rate = loaded.rows_per_s();
    output::line(format_args!(
        "Loaded {rows} rows in {seconds:.2} s: {rate:.0} rows/s, each batch on stable storage before its answer."
    ))?;
    match loaded.indexed_s {
        Some(indexed) => {
            output::line(format_args!("Sealed and indexed {indexed:.2} s after the start."))
        }
        None => Ok(()),
    }
}

/// Prints a word's row and its neighbours.
async fn print_neighbors(
    collection: &Collection,
    words: &Words,
    row: usize,
) -> Result<(), Failure> {
    let gloss = output::cut(words.gloss(row), WORD_WIDTH);
    output::line(format_args!("\nNear \"{}\" ({gloss}):\n", words.word(row)))?;
    let search = collection.search(words.vector(row)).k(SHOWN + 1);
    // The nearest row of all is the word itself.
    print_hits(search.into(), Some(words.id(row))).await
}

async fn print_hits(search: Search<OneTree>, left_out: Option<RowId>) -> Result<(), Failure> {
    let hits = search.columns(["word", "gloss"]).send().await?.hits;
    let columns = [("score", Align::Right), ("word", Align::Left), ("gloss", Align::Left)];
    let mut grid = Grid::new(&columns);
    for (at, score) in hits.scores.iter().enumerate() {
        if Some(hits.rows.ids().get(at)) == left_out {
            continue;
        }
        let text = |column: &str| hits.rows.text(column, at).unwrap_or_default();
        let gloss = output::cut(text("gloss"), WORD_WIDTH);
        grid.row([format!("{score:.3}"), text("word").replace('_', " "), gloss]);
    }
    grid.print()
}

async fn print_measured(collection: &Collection, words: &Words) -> Result<(), Failure> {
    let measured = measure::measure(collection, words).await?;
    let queries = measured.queries;
    let recall = measured.recalls.mean();
    output::line(format_args!(
        "\nrecall@10 of {queries} rows as queries, against the exact answers: {recall:.4}  (0.95 was asked for)"
    ))?;
    output::line(measured.recalls.bad_answers())?;
    let latency = measured.latency;
    output::line(format_args!(
        "latency of {} searches, one after another: p50 {:.0} µs  p95 {:.0} µs  p99 {:.0} µs",
        measured.searches, latency.p50_us, latency.p95_us, latency.p99_us
    ))?;
    if cfg!(debug_assertions) {
        output::line(format_args!(
            "This build compiles fast and searches slowly. `make build` makes the fast one."
        ))?;
    }
    Ok(())
}
