//! `vicinal history`.

use serde_json::{Value, json};
use std::cmp::Reverse;
use vicinal_client::proto::{CollectionHistory, KeptDrop, PastWrite};
use vicinal_terminal::connection::{Connection, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::session_text;
use vicinal_terminal::output::Align::{Left, Right};
use vicinal_terminal::output::{self, Grid};

/// About a screen.
const WRITES_SHOWN: usize = 20;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal history
  vicinal history -c docs --json

It lists the writes that had a filter, or that deleted or replaced 100 rows of a shard.";

/// The arguments of `vicinal history`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    connection: Connection,

    /// Only this collection, which may be a dropped one.
    #[arg(long, short = 'c', value_name = "NAME")]
    collection: Option<String>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let name = args.collection.as_deref();
    let past = block_on(async { Ok(args.connection.connect().await?.history(name).await?) })?;
    if args.json {
        return output::json(&json!({
            "collections": Value::from_iter(past.collections.iter().map(collection_json)),
            "drops": Value::from_iter(past.drops.iter().map(drop_json)),
            "keep_s": past.keep_s, "warnings": past.warnings,
        }));
    }
    let mut grid = Grid::new(&[("collection", Left), ("back to", Left), ("past", Right)]);
    for of in &past.collections {
        // Rounded up, so that the time that is shown is in reach.
        let reach = (of.earliest_us != 0).then(|| time(of.earliest_us.saturating_add(999_999)));
        let reach = reach.unwrap_or_else(|| "its creation".to_owned());
        grid.row([of.collection.clone(), reach, output::bytes(of.bytes)]);
    }
    if past.collections.is_empty() { output::line("no live collection") } else { grid.print() }?;
    print_writes(&past.collections)?;
    print_drops(&past.drops)?;
    if past.keep_s == 0 {
        output::note("this server keeps no past: `history.keep_s` is 0");
    }
    past.warnings.iter().for_each(|text| output::note(format_args!("warning: {text}")));
    Ok(())
}

fn print_writes(collections: &[CollectionHistory]) -> Result<(), Failure> {
    let all = collections.iter().flat_map(|of| of.writes.iter().map(|it| (&of.collection, it)));
    let mut all = Vec::from_iter(all);
    if all.is_empty() {
        return Ok(());
    }
    all.sort_by_key(|(_, write)| Reverse(write.time_us));
    let heads = [("time", Right), ("in", Left), ("kind", Left), ("ended", Right), ("write", Right)];
    let mut grid = Grid::new(&heads);
    for (name, it) in all.iter().take(WRITES_SHOWN) {
        // A list that the terminal cuts is of no use, so a long one goes on in further lines.
        let mut cells =
            [time(it.time_us), name.to_string(), it.kind.clone(), output::count(it.ended)];
        let text = session_text(&it.positions);
        for part in Vec::from_iter(text.split_inclusive(',')).chunks(2) {
            grid.row(std::mem::take(&mut cells).into_iter().chain([part.concat()]));
        }
    }
    output::line("")?;
    grid.print()?;
    let more = if all.len() > WRITES_SHOWN { "; --json lists more" } else { "" };
    output::note(format_args!("to take one back: vicinal undo -c NAME --write WRITE{more}"));
    Ok(())
}

fn print_drops(drops: &[KeptDrop]) -> Result<(), Failure> {
    if drops.is_empty() {
        return Ok(());
    }
    let heads =
        [("time", Right), ("dropped", Left), ("id", Right), ("rows", Right), ("size", Right)];
    let mut grid = Grid::new(&heads);
    for of in drops {
        let dot = if of.columns.is_empty() { "" } else { "." };
        let name = format!("{}{dot}{}", of.collection, of.columns.join(","));
        let size = if of.is_whole { output::bytes(of.bytes) } else { "not whole".to_owned() };
        grid.row([time(of.time_us), name, of.id.to_string(), output::count(of.rows), size]);
    }
    output::line("")?;
    grid.print()?;
    output::note("to bring one back: vicinal undrop -c NAME --id ID");
    Ok(())
}

/// Rounds down to the second, so that a write's time names a moment before it.
fn time(micros: i64) -> String {
    output::text(&vicinal_client::Value::Timestamp(micros - micros % 1_000_000))
}

fn collection_json(of: &CollectionHistory) -> Value {
    let write = |it: &PastWrite| {
        json!({
            "time_us": it.time_us, "kind": it.kind, "has_filter": it.has_filter,
            "ended": it.ended, "write": session_text(&it.positions),
        })
    };
    json!({
        "collection": of.collection, "earliest_us": of.earliest_us, "bytes": of.bytes,
        "writes": Value::from_iter(of.writes.iter().map(write)),
    })
}

fn drop_json(of: &KeptDrop) -> Value {
    json!({
        "id": of.id, "collection": of.collection, "columns": of.columns, "time_us": of.time_us,
        "rows": of.rows, "bytes": of.bytes, "is_whole": of.is_whole,
    })
}
