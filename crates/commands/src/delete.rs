//! `vicinal delete`.

use serde_json::json;
use vicinal_terminal::connection::{Target, block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::flags::split_ids;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal delete -c words 42 43
  vicinal delete -c words --filter 'relations < {least}' --param least=2";

/// The arguments of `vicinal delete`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Ids of the rows to delete. Give either ids or --filter.
    #[arg(
        value_name = "ID",
        allow_negative_numbers = true,
        required_unless_present = "filter",
        conflicts_with = "filter"
    )]
    ids: Vec<String>,

    #[command(flatten)]
    filter: FilterArgs,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        let answer = match args.filter.filter()? {
            Some(filter) => collection.delete_where(filter).await?,
            None => {
                let spec = collection.describe().await?.spec.unwrap_or_default();
                collection.delete(parse_ids(&split_ids(&args.ids, &spec), &spec)?).await?
            }
        };
        let rows = answer.deleted;
        if args.json {
            let session = session_text(&answer.positions);
            return output::json(&json!({ "deleted": rows, "session": session }));
        }
        output::note(format_args!("deleted {} rows", output::count(rows)));
        Ok(())
    })
}
