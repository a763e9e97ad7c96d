//! `vicinal list`.

use serde_json::json;
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal list
  vicinal list --address 127.0.0.1:7878 --json";

/// The arguments of `vicinal list`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    connection: Connection,

    /// Print JSON, one line per collection.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.connection.connect().await?;
        let collections = client.list().await?;
        let aliases = client.aliases().await?;
        let aliases_of = |name: &str| {
            let here = aliases.iter().filter(|alias| alias.collection == name);
            here.map(|alias| alias.alias.clone()).collect::<Vec<_>>()
        };
        if args.json {
            for collection in &collections {
                output::json(&json!({
                    "collection": collection.name,
                    "collection_id": collection.collection_id,
                    "rows": collection.rows,
                    "aliases": aliases_of(&collection.name),
                }))?;
            }
            return Ok(());
        }
        if collections.is_empty() {
            output::note("no collections yet: `vicinal import` or `vicinal apply` makes one");
            return Ok(());
        }
        let columns =
            [("collection", Align::Left), ("rows", Align::Right), ("aliases", Align::Left)];
        let mut grid = Grid::new(&columns);
        for collection in &collections {
            let aliases = aliases_of(&collection.name).join(" ");
            grid.row([collection.name.clone(), output::count(collection.rows), aliases]);
        }
        grid.print()
    })
}
