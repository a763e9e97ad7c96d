//! `vicinal bench`: measuring an index in process, or a server under load.

use crate::{ann, filtered, gpu, ingest, load, plans, profile, recall, table};
use vicinal_terminal::failure::Failure;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal help bench ann
  vicinal help bench load
  vicinal help bench ingest
  vicinal help bench filtered
  vicinal help bench gpu
  vicinal help bench plans
  vicinal help bench profile
  vicinal help bench recall
  vicinal help bench table";

/// The arguments of `vicinal bench`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(subcommand)]
    which: Benchmark,
}

#[derive(Debug, clap::Subcommand)]
enum Benchmark {
    /// Build an index in process; measure recall and queries per second by effort.
    #[command(after_help = ann::EXAMPLES)]
    Ann(ann::Args),

    /// Load-test a server; measure latency, recall, errors and CPU, or run a scenario.
    #[command(after_help = load::EXAMPLES)]
    Load(load::Args),

    /// Write rows to a server; measure rate, latency, CPU and memory by batch size and workers.
    #[command(after_help = ingest::EXAMPLES)]
    Ingest(ingest::Args),

    /// Load-test a server with each of several filters; measure recall and rate.
    #[command(after_help = filtered::EXAMPLES)]
    Filtered(filtered::Args),

    /// Check a GPU's searches against the CPU's, and time them.
    #[command(after_help = gpu::EXAMPLES)]
    Gpu(gpu::Args),

    /// Compare promised and measured recall across many search settings.
    #[command(after_help = recall::EXAMPLES)]
    Recall(recall::Args),

    /// Compare the planner's choices with all alternatives, on random filters.
    #[command(after_help = plans::EXAMPLES)]
    Plans(plans::Args),

    /// Profile a file of vectors: intrinsic dimension, contrast, code errors.
    #[command(after_help = profile::EXAMPLES)]
    Profile(profile::Args),

    /// Compare results from `bench ann --json` and other tools in one table.
    #[command(after_help = table::EXAMPLES)]
    Table(table::Args),
}

/// Runs the benchmark that the arguments name.
pub fn run(args: &Args, held: ann::HeldBytes) -> Result<(), Failure> {
    match &args.which {
        Benchmark::Ann(args) => ann::run(args, held),
        Benchmark::Load(args) => load::run(args),
        Benchmark::Ingest(args) => ingest::run(args),
        Benchmark::Filtered(args) => filtered::run(args),
        Benchmark::Gpu(args) => gpu::run(args),
        Benchmark::Profile(args) => profile::run(args),
        Benchmark::Plans(args) => plans::run(args),
        Benchmark::Recall(args) => recall::run(args),
        Benchmark::Table(args) => table::run(args),
    }
}
