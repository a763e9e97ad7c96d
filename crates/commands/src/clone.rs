//! `vicinal clone`.

use serde_json::json;
use vicinal_client::{Cloning, Moment};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_moment, session_text};
use vicinal_terminal::output::{self, Form};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal clone -c docs --into trial
  vicinal clone -c docs --into before --at 20min
  vicinal clone -c docs --into before --at '2027-01-05 10:30+01:00'";

/// The arguments of `vicinal clone`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The name of the copy, in the same database.
    #[arg(long, value_name = "NAME")]
    into: String,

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
        send(args.target.connect().await?.clone_as(&args.into), args.at, args.json.into()).await
    })
}

/// Makes a copy, and tells of it.
pub(crate) async fn send(cloning: Cloning, at: Option<Moment>, form: Form) -> Result<(), Failure> {
    let made =
        output::spinning("copying", at.into_iter().fold(cloning, Cloning::at).send()).await?;
    if form == Form::Json {
        return output::json(&json!({
            "collection": made.collection, "rows": made.rows, "aliases": made.aliases,
            "positions": session_text(&made.positions), "warnings": made.warnings,
        }));
    }
    output::note(format_args!(
        "`{}` is there with {} rows",
        made.collection,
        output::count(made.rows)
    ));
    made.aliases.iter().for_each(|alias| output::note(format_args!("alias `{alias}` is back")));
    made.warnings.iter().for_each(|text| output::note(format_args!("warning: {text}")));
    Ok(())
}
