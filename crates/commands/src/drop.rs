//! `vicinal drop`.

use crate::confirmation::confirmed;
use crate::past::Past;
use crate::{erase, undrop};
use vicinal_client::Code;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Form};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal drop -c words
  vicinal drop -c words --yes        do not ask
  vicinal drop -c words --column gloss
  vicinal drop -c words --erase      for good

`vicinal undrop` brings it back within `history.keep_s`, by default a day.";

/// The arguments of `vicinal drop`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Drop only this column.
    #[arg(long, value_name = "NAME")]
    column: Option<String>,

    /// Also erase the dropped data permanently, together with the collection's history and earlier dropped collections of the same name.
    #[arg(long)]
    erase: bool,

    /// Do not ask for confirmation.
    #[arg(long, short = 'y')]
    yes: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let client = args.target.connection.connect().await?;
        let collection = client.collection(&args.target.collection);
        let name = collection.name().to_owned();
        let rows = match collection.count_partial(None).await {
            Ok(counted) => output::count(counted.value),
            Err(error) if error.code() == Code::NotFound => return Err(error.into()),
            // It can be dropped, however damaged it is.
            Err(_) => "all".to_owned(),
        };
        let what = match &args.column {
            Some(column) => format!("column `{column}` of `{name}`"),
            None => format!("`{name}` with {rows} rows"),
        };
        let more = if args.erase { ", and erase the collection's past for good" } else { "" };
        if !args.erase {
            Past::warn_if_small(&collection).await;
        }
        if !args.yes && !confirmed(&format!("drop {what}{more}"), &name)? {
            output::note("nothing was dropped");
            return Ok(());
        }
        let kept = match &args.column {
            Some(column) => output::spinning("dropping", collection.drop_column_kept(column)).await,
            None => output::spinning("dropping", collection.drop_collection_kept()).await,
        }?;
        output::note(format_args!("dropped {what}"));
        if args.erase {
            let (erased, flags) = match args.column {
                Some(_) => (erase::with_progress(collection.erase()).await, "-y"),
                None => (erase::with_progress(collection.erase_dropped()).await, "--dropped -y"),
            };
            let again = args.target.command("erase", flags);
            let failed = |error| Failure::new(format!("not erased: {error}; to go on: {again}"));
            return erase::report(&client, erased.map_err(failed)?, Form::Text).await;
        }
        if !kept.not_kept.is_empty() {
            output::note(format_args!("warning: {}", kept.not_kept));
        }
        match kept.drop_id {
            0 => output::note("nothing was kept, so it cannot be brought back"),
            id if args.column.is_some() => undrop::offer_columns(&args.target, id),
            id => {
                let command = args.target.command("undrop", &format!("--id {id}"));
                output::note(format_args!("to take it back: {command}"));
            }
        }
        Ok(())
    })
}
