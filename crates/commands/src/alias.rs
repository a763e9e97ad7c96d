//! `vicinal alias`.

use serde_json::json;
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal alias set shop products_v2        `shop` now means `products_v2`
  vicinal alias list
  vicinal alias drop shop                   the collection stays";

/// The commands of `vicinal alias`.
#[derive(Debug, clap::Subcommand)]
pub enum Command {
    /// Point an alias at a collection. An alias that exists moves in one step.
    #[command(after_help = EXAMPLES)]
    Set {
        /// The second name.
        alias: String,
        /// The collection that it means.
        collection: String,
        /// The server and the form of the output.
        #[command(flatten)]
        flags: Flags,
    },

    /// List the aliases of a database with their collections.
    #[command(after_help = EXAMPLES)]
    List(Flags),

    /// Remove an alias. Its collection stays.
    #[command(after_help = EXAMPLES)]
    Drop {
        /// The alias.
        alias: String,
        /// The server and the form of the output.
        #[command(flatten)]
        flags: Flags,
    },
}

/// The flags that all commands of `vicinal alias` share.
#[derive(Debug, clap::Args)]
pub struct Flags {
    #[command(flatten)]
    connection: Connection,

    /// Print JSON, one line per alias.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(command: &Command) -> Result<(), Failure> {
    block_on(async {
        match command {
            Command::Set { alias, collection, flags } => set(alias, collection, flags).await,
            Command::List(flags) => list(flags).await,
            Command::Drop { alias, flags } => {
                flags.connection.connect().await?.drop_alias(alias).await?;
                output::note(format_args!("dropped the alias `{alias}`"));
                if flags.json { output::json(&json!({ "alias": alias })) } else { Ok(()) }
            }
        }
    })
}

async fn set(alias: &str, collection: &str, flags: &Flags) -> Result<(), Failure> {
    let previous = flags.connection.connect().await?.set_alias(alias, collection).await?;
    if flags.json {
        return output::json(
            &json!({ "alias": alias, "collection": collection, "previous": previous }),
        );
    }
    let moved = previous.filter(|previous| previous != collection);
    let before = moved.map(|previous| format!(", no longer `{previous}`")).unwrap_or_default();
    output::line(format_args!("`{alias}` means `{collection}`{before}"))
}

async fn list(flags: &Flags) -> Result<(), Failure> {
    let aliases = flags.connection.connect().await?.aliases().await?;
    if flags.json {
        let mut lines =
            aliases.iter().map(|it| json!({ "alias": it.alias, "collection": it.collection }));
        return lines.try_for_each(|line| output::json(&line));
    }
    if aliases.is_empty() {
        output::note("no aliases yet: `vicinal alias set ALIAS COLLECTION` makes one");
        return Ok(());
    }
    let mut grid = Grid::new(&[("alias", Align::Left), ("collection", Align::Left)]);
    aliases.into_iter().for_each(|it| grid.row([it.alias, it.collection]));
    grid.print()
}
