//! `vicinal undo`.

use serde_json::json;
use std::time::Duration;
use vicinal_client::proto::{Copies, Position, UndoResponse};
use vicinal_client::{Collection, Moment, Reason, Value};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::{parse_moment, parse_position, session_text};
use vicinal_terminal::output;
use vicinal_terminal::tenant::KeyArgs;

/// So many positions make a command of about three lines.
const POSITIONS_SHOWN_MAX: usize = 24;

/// How long a finished write waits to hear whether there is a past.
const PATIENCE: Duration = Duration::from_secs(5);

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal undo -c docs --write 4:1093          as `delete`, `update` or `history` printed it
  vicinal undo -c docs --since 20min --dry-run
  vicinal undo -c docs --since '2027-01-05 10:30' --key acme --filter 'year < 2020'

An undo is not atomic. If it is interrupted, run it again.";

/// The arguments of `vicinal undo`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("writes").required(true))]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Take back the writes at these positions. Rows that were changed since stay as they are.
    #[arg(long, group = "writes", value_name = "SHARD:INDEX,…", value_delimiter = ',', value_parser = parse_position)]
    write: Vec<Position>,

    /// Take back all writes of the last 20min, 2h or 1d, or after a time. Without a zone it is UTC.
    #[arg(long, group = "writes", value_name = "TIME", value_parser = parse_moment)]
    since: Option<Moment>,

    #[command(flatten)]
    key: KeyArgs,

    #[command(flatten)]
    filter: FilterArgs,

    /// Only count the rows.
    #[arg(long)]
    dry_run: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let done = block_on(async {
        let collection = args.target.connect().await?;
        let since = args.since.map(|moment| collection.undo_since(moment));
        let mut undo = since.unwrap_or_else(|| collection.undo(&args.write));
        if let Some(filter) = args.filter.filter()? {
            undo = undo.filter(filter);
        }
        if let Some(tenant) = args.key.ask(&collection).await? {
            undo = undo.key(tenant.key);
        }
        let (what, undo) =
            if args.dry_run { ("counting", undo.dry_run()) } else { ("undoing", undo) };
        Ok(output::spinning(what, undo.send()).await?)
    })?;
    let UndoResponse { restored, removed, skipped, positions, began_us, .. } = done;
    if args.json {
        return output::json(&json!({
            "restored": restored, "removed": removed, "skipped": skipped, "dry_run": args.dry_run,
            "session": session_text(&positions), "began_us": began_us,
        }));
    }
    let [old, new, later] = [restored, removed, skipped].map(output::count);
    let would = if args.dry_run { "would be " } else { "" };
    output::note(format_args!(
        "{old} rows {would}restored, {new} removed, {later} skipped as changed since"
    ));
    if positions.len() <= POSITIONS_SHOWN_MAX {
        if restored + removed > 0 {
            print_command(&args.target, &positions);
        }
    } else {
        let since = format!("--since {}", output::text(&Value::Timestamp(began_us)));
        let command = args.target.command("undo", &since);
        output::note(format_args!("to take it back, with all other writes since: {command}"));
    }
    Ok(())
}

/// Prints the command that takes a write back, if it may have changed a row and there is a past.
pub(crate) async fn offer(
    target: &Target,
    collection: &Collection,
    positions: &[Position],
    rows: u64,
    copies: Option<Copies>,
) {
    if (rows > 0 || copies.is_some_and(|of| of.pending)) && !keeps_no_past(collection).await {
        print_command(target, positions);
    }
}

/// Asks for an empty page of the feed. `DescribeHistory` needs a right that writers lack.
async fn keeps_no_past(collection: &Collection) -> bool {
    let page = tokio::time::timeout(PATIENCE, collection.changes().next_page()).await;
    matches!(page, Ok(Err(failed)) if failed.reason == Reason::HistoryOff)
}

fn print_command(target: &Target, positions: &[Position]) {
    if !positions.is_empty() {
        let command = target.command("undo", &format!("--write {}", session_text(positions)));
        output::note(format_args!("to take it back: {command}"));
    }
}
