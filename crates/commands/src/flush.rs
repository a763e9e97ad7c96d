//! `vicinal flush`.

use vicinal_client::FlushUntil;
use vicinal_client::proto::SegmentState;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::{indexing, output};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal flush -c words
  vicinal flush -c words --wait-indexed";

/// The arguments of `vicinal flush`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Return only when every sealed segment has its index, and is in its tier.
    #[arg(long)]
    wait_indexed: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        let mut segments = collection.flush(FlushUntil::Sealed).await?;
        if args.wait_indexed {
            indexing::wait(&collection).await?;
            // The segments of a load have been merged meanwhile.
            let described = collection.describe().await?.segments;
            let sealed = described.iter().filter(|of| of.state() == SegmentState::Sealed).count();
            // Row rules hide the segments.
            segments = if described.is_empty() { segments } else { sealed as u64 };
        }
        let plural = if segments == 1 { "" } else { "s" };
        output::line(format_args!("`{}` has {segments} sealed segment{plural}", collection.name()))
    })
}
