//! `vicinal bench plans`: checks the planner's choices on random filters.

mod filters;
mod measure;
mod statistics;
mod summary;

use std::path::PathBuf;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench plans -c words --query query.npy
  vicinal bench plans -c words --query query.npy --filters 1000 --seed 7 --min-recall 0.99 --json

The filters are made from the collection's columns and values. Half of them take their values
from a row near the query, and half from any row. Timestamp and JSON columns are not used.

For each filter, every way to search each segment is run in turns, as `vicinal explain
--compare` does. Some queries are also compared with their exact answers.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,

    /// The file of queries, in any format that `vicinal import` reads.
    #[arg(long, value_name = "FILE")]
    query: PathBuf,

    /// Number of filters to generate.
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    filters: u32,

    /// Seed for generating the filters.
    #[arg(long, default_value_t = 1, value_name = "N")]
    seed: u64,

    /// Number of rows to find per query.
    #[arg(long, short, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    k: u32,

    /// Target mean recall.
    #[arg(long, default_value_t = 0.95, value_name = "RECALL")]
    min_recall: f32,

    /// The vector column, if there are several.
    #[arg(long, default_value = "", hide_default_value = true, value_name = "NAME")]
    vector_column: String,

    /// How many times each plan is run.
    #[arg(long, default_value_t = 7, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,

    /// Number of queries per filter.
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100))]
    searches: u32,

    /// Print JSON, one line per filter.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let lines = block_on(measure::measure(args))?;
    if args.json {
        lines.iter().try_for_each(output::json)?;
        summary::said(&lines, args.min_recall).iter().for_each(output::note);
        return Ok(());
    }
    summary::print_bands(&lines, args.min_recall)?;
    output::line("")?;
    summary::said(&lines, args.min_recall).iter().try_for_each(output::line)
}
