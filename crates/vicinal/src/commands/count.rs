//! `vicinal count`.

use crate::connection::{Target, block_on};
use crate::failure::Failure;
use crate::filter::FilterArgs;
use crate::output;
use crate::reading::{ReadArgs, print_missing};
use serde_json::json;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal count -c words
  vicinal count -c words --json
  vicinal count -c words --filter 'relations >= 10'";

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    target: Target,

    #[command(flatten)]
    filter: FilterArgs,

    #[command(flatten)]
    read: ReadArgs,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.read.connect(&args.target).await?;
        let filter = args.filter.filter()?;
        let counted = collection.count_with(filter, args.read.options()).await?;
        let rows = counted.value;
        if args.json {
            output::json(&json!({ "rows": rows }))?
        } else {
            output::line(rows)?
        }
        print_missing(&counted.missing_rows, args.json.into())
    })
}
