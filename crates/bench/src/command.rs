//! `vicinal bench`: measuring an index in process, or a server under load.

use crate::{ann, filtered, gpu, load, plans, profile, recall, table};
use vicinal_terminal::failure::Failure;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal help bench ann
  vicinal help bench load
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
    which: Which,
}

#[derive(Debug, clap::Subcommand)]
enum Which {
    /// Build one index in process; recall and queries per second by effort.
    #[command(after_help = ann::EXAMPLES)]
    Ann(ann::Args),

    /// Put a server under load; latencies, recall, errors, CPU per query.
    #[command(after_help = load::EXAMPLES)]
    Load(load::Args),

    /// Put a server under load with one filter after another; recall and rate of each.
    #[command(after_help = filtered::EXAMPLES)]
    Filtered(filtered::Args),

    /// Hold a GPU's searches against the CPU's and time them.
    #[command(after_help = gpu::EXAMPLES)]
    Gpu(gpu::Args),

    /// Hold the recall that searches promise against what they find, in many cells.
    #[command(after_help = recall::EXAMPLES)]
    Recall(recall::Args),

    /// Hold the ways that searches take against all others, under random filters.
    #[command(after_help = plans::EXAMPLES)]
    Plans(plans::Args),

    /// Say what the vectors of a file are like: intrinsic dimension, contrast, code errors.
    #[command(after_help = profile::EXAMPLES)]
    Profile(profile::Args),

    /// Compare what `bench ann --json` and others measured, in one table.
    #[command(after_help = table::EXAMPLES)]
    Table(table::Args),
}

/// Runs the benchmark that the arguments name.
pub fn run(args: &Args, held: ann::HeldBytes) -> Result<(), Failure> {
    match &args.which {
        Which::Ann(args) => ann::run(args, held),
        Which::Load(args) => load::run(args),
        Which::Filtered(args) => filtered::run(args),
        Which::Gpu(args) => gpu::run(args),
        Which::Profile(args) => profile::run(args),
        Which::Plans(args) => plans::run(args),
        Which::Recall(args) => recall::run(args),
        Which::Table(args) => table::run(args),
    }
}
