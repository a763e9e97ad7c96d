//! `vicinal bench recall`: whether searches find what they promise.

mod cells;
mod data;
mod forms;
mod summary;

use cells::Cell;
use data::Data;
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

A cell is a file of queries, a number of neighbours, a share of the rows that pass a filter
and a recall asked for; rows within a radius, those of groups and pages have cells of their own. Filters leave rows strewn over all, or whole clumps of rows near each
other. The rows go into a collection made for this on the server, which is dropped at the
end; what is true is asked of the same server, by exact searches.

A server learns from some of the queries, when it has time. With several files of these it learns
of all of them together: measure those of another kind by a call of their own.

A bound holds in a cell if the mean recall of all its queries is not below it.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    connection: Connection,

    /// The collection that is made; there must be none of this name.
    #[arg(long, short, default_value = "bench_recall", value_name = "NAME")]
    collection: String,

    /// Leave the collection behind; its columns `strewn` and `clump` are 0 to 9999.
    #[arg(long)]
    keep: bool,

    /// The rows: .npy, .fvecs, .bvecs or .parquet.
    #[arg(long, value_name = "FILE")]
    base: PathBuf,

    /// Only the first rows of it, so many.
    #[arg(long, value_name = "ROWS")]
    limit: Option<usize>,

    /// Queries: .npy of u8, f16 or f32; may be given several times.
    #[arg(long, value_name = "FILE")]
    query: Vec<PathBuf>,

    /// Take so many rows out of the base as queries, always the same ones.
    #[arg(long, value_name = "N", required_unless_present = "query")]
    hold_out: Option<usize>,

    /// Queries of each file, at most.
    #[arg(long, default_value_t = 1_000, value_name = "N")]
    queries_max: usize,

    /// Ask the queries of each file for so long first, so that the server learns from them.
    #[arg(long, default_value_t = 0.0, value_name = "S")]
    teach: f64,

    /// How vectors are compared.
    #[arg(long, value_parser = parse_metric, value_name = "l2|ip|cosine|hamming|jaccard")]
    metric: Metric,

    /// What vectors are stored as.
    #[arg(long, value_parser = parse_element, default_value = "f32", value_name = "f32|f16|bf16|u8")]
    element: ElementType,

    /// Neighbours wanted.
    #[arg(long, short, value_delimiter = ',', default_value = "10,100,1000", value_name = "K,…")]
    k: Vec<u32>,

    /// How rows are asked for.
    #[arg(long, value_delimiter = ',', default_value = "nearest", value_name = "FORM,…")]
    form: Vec<Form>,

    /// Mean recalls asked for.
    #[arg(long, value_delimiter = ',', default_value = "0.9,0.95,0.99", value_name = "RECALL,…")]
    min_recall: Vec<f32>,

    /// Shares of the rows that pass, each strewn and in clumps; without a filter besides.
    #[arg(long, value_delimiter = ',', value_parser = parse_share, default_value = "0.5,0.2,0.05,0.01", value_name = "SHARE,…")]
    share: Vec<f64>,

    /// Count cells in that an earlier run printed with --json; may be given several times.
    #[arg(long, value_name = "FILE")]
    with: Vec<PathBuf>,

    /// Print JSON: one line a cell.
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
    let data = Data::read(args)?;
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

/// Makes the collection, measures, and drops it whatever came of that.
async fn measured(args: &Args, data: &Data) -> Result<Vec<Cell>, Failure> {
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
