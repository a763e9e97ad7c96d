//! `vicinal delete`.

use crate::past::Past;
use serde_json::json;
use vicinal_terminal::connection::{Target, block_on, parse_ids};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::flags::split_ids;
use vicinal_terminal::output;
use vicinal_terminal::scaling::{copies_json, written_text};
use vicinal_terminal::tenant::KeyArgs;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal delete -c words 42 43
  vicinal delete -c docs --key acme 42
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
    key: KeyArgs,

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
        let past = Past::warn_if_small(&collection).await;
        let answer = if args.ids.is_empty() {
            let filter = args.filter.within(args.key.ask(&collection).await?.as_ref())?;
            collection.delete_where(filter.expect("the flags require ids or a filter")).await?
        } else {
            let described = collection.describe().await?;
            let tenant = args.key.of(&described)?;
            let spec = described.spec.unwrap_or_default();
            let ids = parse_ids(&split_ids(&args.ids, &spec), &spec)?;
            match tenant {
                Some(tenant) => collection.tenant(tenant.key).delete(ids).await?,
                None => collection.delete(ids).await?,
            }
        };
        let rows = answer.deleted;
        if args.json {
            let (session, copies) = (session_text(&answer.positions), copies_json(answer.copies));
            return output::json(&json!({ "deleted": rows, "session": session, "copies": copies }));
        }
        output::note(written_text("deleted", rows, answer.copies));
        past.offer(&args.target, &answer.positions, rows, answer.copies).await;
        Ok(())
    })
}
