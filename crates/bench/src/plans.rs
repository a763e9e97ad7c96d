//! `vicinal bench plans`: random filters, and whether the planner does right by them.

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

Filters are made of the collection's columns and of values that its rows have: half of them
of a row near the query, so that they go with what vectors are about, half of any row. For
each one every way through every segment is run in turns (as by `vicinal explain --compare`),
and some queries are searched for and held against the exact answers.

Columns of timestamps and JSON take no part.";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,

    /// The queries: .npy of u8, f16 or f32.
    #[arg(long, value_name = "FILE")]
    query: PathBuf,

    /// Filters that are made.
    #[arg(long, default_value_t = 1_000, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    filters: u32,

    /// Other filters for another number.
    #[arg(long, default_value_t = 1, value_name = "N")]
    seed: u64,

    /// Rows wanted.
    #[arg(long, short, default_value_t = 10, value_parser = clap::value_parser!(u32).range(1..))]
    k: u32,

    /// Mean recall asked for.
    #[arg(long, default_value_t = 0.95, value_name = "RECALL")]
    min_recall: f32,

    /// The vector column, if there are several.
    #[arg(long, default_value = "", value_name = "NAME")]
    vector_column: String,

    /// How often each way is run.
    #[arg(long, default_value_t = 7, value_name = "N", value_parser = clap::value_parser!(u32).range(1..))]
    rounds: u32,

    /// Queries that are searched for with each filter.
    #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=100))]
    searches: u32,

    /// Print JSON: one line a filter.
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
