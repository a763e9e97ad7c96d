//! `vicinal undrop`.

use vicinal_client::Moment;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::parse_moment;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal undrop -c docs                       the latest drop of that name
  vicinal undrop -c docs --id 7 --into old     one that `vicinal history` lists

A dropped column comes back in a copy of the collection as it was then, so it needs --into.";

/// The arguments of `vicinal undrop`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The number of the drop. Default: the latest of that name.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    id: Option<u64>,

    /// The name that it gets. Default: the one that it had.
    #[arg(long, value_name = "NAME")]
    into: Option<String>,

    /// Take the rows as they were then: 20min, 2h or 1d ago, or at a time. Without a zone it is UTC.
    #[arg(long, value_name = "TIME", value_parser = parse_moment)]
    at: Option<Moment>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let cloning = args.target.connect().await?.undrop().drop_id(args.id.unwrap_or(0));
        let cloning = cloning.named(args.into.as_deref().unwrap_or_default());
        crate::clone::send(cloning, args.at, args.json.into()).await
    })
}

/// Prints the command that brings dropped columns back.
pub(crate) fn offer_columns(target: &Target, id: u64) {
    let into = output::shell_word(&format!("{}_before", target.collection));
    let command = target.command("undrop", &format!("--id {id} --into {into}"));
    output::note(format_args!("to get it back in a copy: {command}"));
}
