//! `vicinal apply`.

use crate::undrop::offer_columns;
use serde_json::json;
use std::path::PathBuf;
use vicinal_client::Apply;
use vicinal_client::proto::{ApplyCollectionResponse, Change};
use vicinal_terminal::collection_file::CollectionFile;
use vicinal_terminal::connection::{Connection, Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::{indexing, scaling};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal apply -f configs/collection.yaml
  vicinal apply -f configs/collection.yaml --dry-run       only show the difference
  vicinal apply -f configs/collection.yaml --drop-columns  drop columns that are not in it
  vicinal apply -f configs/collection.yaml --wait          until shards are split and re-indexed";

/// The arguments of `vicinal apply`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    connection: Connection,

    /// The file that declares the collection.
    #[arg(long, short = 'f', value_name = "FILE")]
    file: PathBuf,

    /// Only show what would change.
    #[arg(long)]
    dry_run: bool,

    /// Drop columns that are missing from the file. `vicinal undrop` brings them back in a copy.
    #[arg(long)]
    drop_columns: bool,

    /// Wait with a progress bar until shards are split and live segments are re-indexed. This is the
    /// default on a terminal. With the flag, it also waits until they have moved to a new tier.
    #[arg(long, conflicts_with = "no_wait")]
    wait: bool,

    /// Do not wait for splits and re-indexing. This is the default when the output is not a terminal.
    #[arg(long)]
    no_wait: bool,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let file = CollectionFile::read(&args.file)?;
    let spec = file.spec();
    block_on(async {
        let mut client = args.connection.connect().await?;
        if let Some(database) = &file.database {
            client = client.with_database(database);
        }
        let apply = match (args.dry_run, args.drop_columns) {
            (true, _) => Apply::DryRun,
            (false, true) => Apply::DroppingColumns,
            (false, false) => Apply::Now,
        };
        let is_dropping = apply == Apply::DroppingColumns && !args.json;
        let earlier = if is_dropping { latest_drop(&client, &file.collection).await } else { None };
        let applied = client.apply(spec, apply).await?;
        if args.json {
            print_json(args, &file.collection, &applied)?;
        } else {
            print_table(args, &file.collection, &applied)?;
        }
        if is_dropping
            && let Some(id) = latest_drop(&client, &file.collection).await
            && Some(id) != earlier
        {
            let mut connection = args.connection.clone();
            connection.database = file.database.clone().or(connection.database);
            offer_columns(&Target { connection, collection: file.collection.clone() }, id);
        }
        let waits = args.wait || (output::is_terminal() && !args.no_wait);
        if !args.dry_run && !applied.created && (args.wait || waits && splits(&applied)) {
            let count = scaling::wait_for_splits(&client.collection(&file.collection)).await?;
            if !args.json && splits(&applied) {
                output::line(format_args!("the splits are done: there are {count} shards"))?;
            }
        }
        let is_tier =
            |change: &Change| ["tier", "far_above_bytes"].contains(&change.field.as_str());
        // An earlier apply may have begun the move. Without one under way the wait ends at once.
        let is_moving = args.wait
            && !applied.created
            && (applied.changes.iter().any(is_tier)
                || is_tiered(&client.collection(&file.collection)).await?);
        if !args.dry_run && (is_moving || waits && applied.segments_to_reindex > 0) {
            indexing::wait(&client.collection(&file.collection)).await?;
            if !args.json {
                output::line("every segment has its new index")?;
            }
        }
        Ok(())
    })
}

/// The answer of an apply names no drop. An older server has no history, which is no failure here.
async fn latest_drop(client: &vicinal_client::Client, name: &str) -> Option<u64> {
    Some(client.history(Some(name)).await.ok()?.drops.first()?.id)
}

/// Whether a collection is far, or has far segments.
async fn is_tiered(collection: &vicinal_client::Collection) -> Result<bool, Failure> {
    let described = collection.describe().await?;
    let is_far =
        described.tiering.as_ref().is_some_and(|of| of.tier() == vicinal_client::proto::Tier::Far);
    Ok(is_far || described.segments.iter().any(|segment| segment.far_bytes > 0))
}

fn splits(applied: &ApplyCollectionResponse) -> bool {
    applied.changes.iter().any(|change| change.field == "shards")
}

fn print_json(args: &Args, name: &str, applied: &ApplyCollectionResponse) -> Result<(), Failure> {
    let changes = applied.changes.iter();
    let changes = changes
        .map(|change| json!({ "field": change.field, "from": change.from, "to": change.to }));
    output::json(&json!({
        "collection": name,
        "dry_run": args.dry_run,
        "created": applied.created,
        "changes": changes.collect::<Vec<_>>(),
        "segments_to_reindex": applied.segments_to_reindex,
    }))
}

fn print_table(args: &Args, name: &str, applied: &ApplyCollectionResponse) -> Result<(), Failure> {
    let would = if args.dry_run { "would be " } else { "" };
    if applied.created {
        return output::line(format_args!("collection `{name}` {would}created"));
    }
    if applied.changes.is_empty() {
        return output::line(format_args!("collection `{name}` is as declared"));
    }
    let columns = [("field", Align::Left), ("from", Align::Right), ("to", Align::Right)];
    let mut grid = Grid::new(&columns);
    for change in &applied.changes {
        grid.row([change.field.clone(), change.from.clone(), change.to.clone()]);
    }
    grid.print()?;
    let segments = applied.segments_to_reindex;
    let split = match (splits(applied), args.dry_run) {
        (false, _) => "",
        (true, true) => "shards would be split, and ",
        (true, false) => "shards split in the background, and ",
    };
    output::line(format_args!(
        "collection `{name}` {would}changed; {split}{segments} segments {would}indexed anew"
    ))
}
