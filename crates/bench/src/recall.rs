//! `vicinal bench recall`: checks that searches reach the recall they promise.

mod cases;
mod cells;
mod data;
mod forms;
mod summary;

use cases::Case;
use cells::Cell;
use data::RecallData;
use forms::Form;
use std::path::{Path, PathBuf};
use vicinal_client::{ElementType, Metric};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_element, parse_metric};
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench recall --base words.parquet --hold-out 500 --metric cosine
  vicinal bench recall --base base.npy --limit 50000 --query query.npy --query others.npy --metric l2 --json
  vicinal bench recall --base base.npy --query query.npy --metric l2 --with cells.jsonl
  vicinal bench recall --base base.npy --query query.npy --metric l2 --k 10,100 --form radius,groups,pages
  vicinal bench recall --made-up chunks --metric cosine -k 10
  vicinal bench recall --made-up outliers --metric cosine -k 1

A cell combines a file of queries, a number of neighbours, a share of rows that pass a filter
and a requested recall. Searches by radius, in groups and in pages have their own cells. A
bound holds in a cell if the mean recall of its queries reaches it. Beside the mean stand the
shares of answers with a recall below 0.8 and below 0.5. A report without a bound counts as a
bound of 0, and the share of such reports is shown too.

The rows go into a temporary collection on the server. Filters select scattered rows, or clumps
of nearby rows. Exact searches on the same server give the true neighbours.

An idle server learns from the queries of all files together. So measure queries of another
kind in a separate run.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    connection: Connection,

    /// Name of the collection to create. It must not exist yet.
    #[arg(long, short, default_value = "bench_recall", value_name = "NAME")]
    collection: String,

    /// Keep the collection afterwards. Its columns `strewn` and `clump` range from 0 to 9999.
    #[arg(long)]
    keep: bool,

    /// The file of rows, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE", required_unless_present = "made_up")]
    base: Option<PathBuf>,

    /// Make up 20,000 rows and 200 hard queries, in place of files.
    #[arg(long, value_name = "CASE", conflicts_with_all = ["base", "query", "hold_out"])]
    made_up: Option<Case>,

    /// Use only this many rows from the start of the base, or make up only so many.
    #[arg(long, value_name = "ROWS")]
    limit: Option<usize>,

    /// A file of queries; may be given several times.
    #[arg(long, value_name = "FILE")]
    query: Vec<PathBuf>,

    /// Remove N rows from the base and use them as queries. Every run picks the same rows.
    #[arg(long, value_name = "N", required_unless_present_any = ["query", "made_up"])]
    hold_out: Option<usize>,

    /// Maximum number of queries per file.
    #[arg(long, default_value_t = 1_000, value_name = "N")]
    queries_max: usize,

    /// First send each file's queries for this many seconds, so that the server learns from them.
    #[arg(long, default_value_t = 0.0, value_name = "S")]
    teach: f64,

    /// How vectors are compared.
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Metric,

    /// The element type in which vectors are stored.
    #[arg(long, value_parser = parse_element, default_value = "f32", value_name = "f32|f16|bf16|i8|u8")]
    element: ElementType,

    /// Numbers of neighbours to find.
    #[arg(long, short, value_delimiter = ',', default_value = "10,100,1000", value_name = "K,…")]
    k: Vec<u32>,

    /// The kinds of search to measure.
    #[arg(
        long,
        value_delimiter = ',',
        ignore_case = true,
        default_value = "nearest",
        value_name = "FORM,…"
    )]
    form: Vec<Form>,

    /// Target mean recalls.
    #[arg(long, value_delimiter = ',', default_value = "0.9,0.95,0.99", value_name = "RECALL,…")]
    min_recall: Vec<f32>,

    /// Fractions of rows that pass the filter, each measured with scattered and with clumped rows.
    /// Unfiltered searches are always measured too.
    #[arg(long, value_delimiter = ',', value_parser = parse_share, default_value = "0.5,0.2,0.05,0.01", value_name = "SHARE,…")]
    share: Vec<f64>,

    /// Include results that an earlier run printed with --json. May be given several times.
    #[arg(long, value_name = "FILE")]
    with: Vec<PathBuf>,

    /// Print JSON, one line per cell (combination of settings).
    #[arg(long)]
    json: bool,
}

fn parse_share(text: &str) -> Result<f64, String> {
    let share = text.parse().ok().filter(|share| (0.0001..1.0).contains(share));
    share.ok_or_else(|| "it is at least 0.0001 and below 1".to_owned())
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let mut earlier = Vec::new();
    for path in &args.with {
        earlier.extend(read(path)?);
    }
    let data = RecallData::read(args)?;
    let cells = block_on(measured(args, &data))?;
    if args.json {
        cells.iter().try_for_each(output::json)?;
    } else {
        summary::print_cells(&cells)?;
    }
    earlier.extend(cells);
    let summary = summary::of(&earlier);
    if args.json {
        summary.iter().for_each(output::note)
    } else {
        print_lines(&summary)?
    }
    Ok(())
}

fn print_lines(lines: &[String]) -> Result<(), Failure> {
    output::line("")?;
    lines.iter().try_for_each(output::line)
}

/// Cells that were printed as JSON.
fn read(path: &Path) -> Result<Vec<Cell>, Failure> {
    let text = std::fs::read_to_string(path).map_err(|error| Failure::file(path, error))?;
    let cell = |(number, line): (usize, &str)| {
        let cell = serde_json::from_str(line);
        cell.map_err(|error| Failure::file(path, format!("line {number} is no cell: {error}")))
    };
    (1..).zip(text.lines()).filter(|(_, line)| !line.trim().is_empty()).map(cell).collect()
}

/// Creates the collection and measures. Unless --keep is given, drops it afterwards, even after a
/// failure.
async fn measured(args: &Args, data: &RecallData) -> Result<Vec<Cell>, Failure> {
    let client = args.connection.connect().await?;
    let collection = data.load(&client, &args.collection).await?;
    let cells = cells::measure(args, data, &collection).await;
    if args.keep {
        output::note(format_args!("collection `{}` stays", args.collection));
    } else {
        collection.drop_collection().await?;
    }
    cells
}
