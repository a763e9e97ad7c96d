//! `vicinal undo`.

use crate::confirmation::{confirmed, is_attended};
use clap::builder::NonEmptyStringValueParser;
use serde_json::json;
use vicinal_client::proto::UndoResponse;
use vicinal_client::{Collection, Moment, Undo, Value, embedding};
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::FilterArgs;
use vicinal_terminal::flags::{Writes, parse_moment, parse_writes, session_text};
use vicinal_terminal::tenant::KeyArgs;
use vicinal_terminal::{output, way_back::WayBack};

/// The earliest moment that a server takes, in 1973.
const MOMENT_MIN_US: i64 = 100_000_000_000_000;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal undo -c docs --write 4:1093          as `delete`, `update` or `history` printed it
  vicinal undo -c docs --since 20min --dry-run
  vicinal undo -c docs --since '2027-01-05 10:30' --key acme --filter 'year < 2020'

An undo is not atomic. If it is interrupted, run it again, with the time that it has printed in
place of a span. On a terminal, --since shows the counts and asks first.";

/// The arguments of `vicinal undo`.
#[derive(Debug, clap::Args)]
#[command(group = clap::ArgGroup::new("writes").required(true))]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Take back the writes at these positions, or in a range like 4:1093-1120. Rows that were changed since stay as they are.
    #[arg(long, group = "writes", value_name = "SHARD:INDEX,…", value_delimiter = ',', value_parser = parse_writes)]
    write: Vec<Writes>,

    /// Run only if the server's cluster id begins with ID. In another cluster, such as a standby, the same positions name different writes.
    #[arg(long, value_name = "ID", value_parser = NonEmptyStringValueParser::new())]
    cluster: Option<String>,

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

    /// Do not ask for confirmation.
    #[arg(long, short = 'y')]
    yes: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        if let Some(expected) = &args.cluster {
            check_cluster(&collection, expected).await?;
        }
        let positions = Vec::from_iter(args.write.iter().flat_map(Writes::positions));
        let filter = args.filter.filter()?;
        let key = args.key.ask(&collection).await?.map(|tenant| tenant.key);
        let request = |since: Option<Moment>| {
            let since = since.map(|moment| collection.undo_since(moment));
            let undo = since.unwrap_or_else(|| collection.undo(&positions));
            let undo = filter.iter().cloned().fold(undo, Undo::filter);
            key.iter().cloned().fold(undo, Undo::key)
        };
        let mut since = args.since;
        let asks = since.is_some() && !args.yes && is_attended();
        if args.dry_run || asks || matches!(since, Some(Moment::Ago(_))) {
            let counted = output::spinning("counting", request(since).dry_run().send()).await?;
            since = since.map(|moment| fix(moment, counted.began_us));
            if args.dry_run {
                return print(&counted, since, args);
            }
            if asks && !agrees(&counted, collection.name())? {
                output::note("nothing was undone");
                return Ok(());
            }
        }
        let done = output::spinning("undoing", request(since).send()).await?;
        print(&done, since, args)?;
        if done.restored > 0
            && let Err(error) = name_missing_vectors(&args.target, &collection).await
        {
            output::note(format_args!(
                "warning: the rows may lack the vectors of a model: {error}"
            ));
        }
        if !args.json && done.restored + done.removed > 0 {
            let way_back = WayBack::ask(&collection).await;
            let advice = way_back.short(&args.target, &done.positions, done.began_us);
            advice.into_iter().for_each(output::note);
        }
        Ok(())
    })
}

async fn check_cluster(collection: &Collection, expected: &str) -> Result<(), Failure> {
    let id = collection.cluster_id().await?;
    if id.starts_with(&expected.to_ascii_lowercase()) {
        return Ok(());
    }
    Err(Failure::new(format!(
        "this server belongs to cluster {id}, and the write was made in cluster {expected}, as before a fail-over; find it here by `vicinal history`, or undo --since a time"
    )))
}

/// Turns a span into a time, and says so. By a second run, the span may have moved past the slip, and
/// would take back the first run.
fn fix(moment: Moment, now_us: i64) -> Moment {
    let Moment::Ago(span) = moment else { return moment };
    let span_us = i64::try_from(span.as_micros()).unwrap_or(i64::MAX);
    let since_us = now_us.saturating_sub(span_us).max(MOMENT_MIN_US);
    let time = output::text(&Value::Timestamp(since_us));
    output::note(format_args!("to repeat this undo, give --since {time}"));
    Moment::At(since_us)
}

fn agrees(counted: &UndoResponse, name: &str) -> Result<bool, Failure> {
    let [old, new] = [counted.restored, counted.removed].map(output::count);
    let action = format!("restore {old} rows of `{name}`, and remove {new}");
    Ok(counted.restored + counted.removed == 0 || confirmed(&action, name)?)
}

fn print(done: &UndoResponse, since: Option<Moment>, args: &Args) -> Result<(), Failure> {
    let UndoResponse { restored, removed, skipped, positions, began_us, warnings, .. } = done;
    if args.json {
        let since_us = if let Some(Moment::At(micros)) = since { Some(micros) } else { None };
        return output::json(&json!({
            "restored": restored, "removed": removed, "skipped": skipped, "dry_run": args.dry_run,
            "session": session_text(positions), "began_us": began_us, "since_us": since_us,
            "warnings": warnings,
        }));
    }
    let [old, new, later] = [*restored, *removed, *skipped].map(output::count);
    let would = if args.dry_run { "would be " } else { "" };
    output::note(format_args!(
        "{old} rows {would}restored, {new} removed, {later} skipped as changed since"
    ));
    warnings.iter().for_each(|text| output::note(format_args!("warning: {text}")));
    Ok(())
}

/// An undo calls no model, so rows that are older than a column come back without its vectors.
async fn name_missing_vectors(target: &Target, collection: &Collection) -> Result<(), Failure> {
    let described = collection.describe().await?;
    for column in described.spec.unwrap_or_default().vectors {
        let name = &column.name;
        if !column.nullable || embedding(&described.embeddings, name).is_none() {
            continue;
        }
        let rows = collection.count_where(format!("`{name}` is null").as_str()).await?;
        if rows > 0 {
            let command =
                target.command("embed", &format!("--column {}", output::shell_word(name)));
            output::note(format_args!(
                "warning: {} rows have no vector in `{name}`; to let searches find them: {command}",
                output::count(rows)
            ));
        }
    }
    Ok(())
}
