//! `vicinal rename`.

use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal rename -c words terms
  vicinal rename -c words words --to-database archive        move it";

/// The arguments of `vicinal rename`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// The collection's new name.
    new_name: String,

    /// Move it to this database, which is made if it is missing.
    #[arg(long, value_name = "NAME")]
    to_database: Option<String>,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let Args { target, new_name, to_database } = args;
        let database = to_database.as_deref().unwrap_or(target.connection.database());
        target.connect().await?.move_to(database, new_name).await?;
        let name = &target.collection;
        output::note(format_args!("`{name}` is now `{new_name}` in database `{database}`"));
        Ok(())
    })
}
