//! The shards of a collection.

use serde_json::{Value, json};
use vicinal_client::proto::ShardDescription;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

pub(crate) fn shards_json(shards: &[ShardDescription]) -> Value {
    let shards = shards.iter().map(|of| {
        json!({
            "shard": of.shard, "first_slot": of.first_slot, "last_slot": of.last_slot,
            "rows": of.rows, "segments": of.segments, "file_bytes": of.file_bytes,
            "memory_bytes": of.memory_bytes, "log_bytes": of.log_bytes,
            "fully_indexed": of.fully_indexed, "problem": of.problem,
            "node_id": (of.node_id > 0).then_some(of.node_id),
        })
    });
    shards.collect()
}

/// Prints a line for each shard, if there are several.
pub(super) fn print(shards: &[ShardDescription]) -> Result<(), Failure> {
    if shards.len() < 2 {
        return Ok(());
    }
    output::line("")?;
    let mut grid = Grid::new(&[
        ("shard", Align::Right),
        ("slots", Align::Left),
        ("rows", Align::Right),
        ("segments", Align::Right),
        ("files", Align::Right),
        ("memory", Align::Right),
        ("log", Align::Right),
        ("state", Align::Left),
    ]);
    for of in shards {
        let indexed = if of.fully_indexed { "fully indexed" } else { "being indexed" };
        grid.row([
            of.shard.to_string(),
            format!("{} to {}", of.first_slot, of.last_slot),
            output::count(of.rows),
            output::count(of.segments),
            output::bytes(of.file_bytes),
            output::bytes(of.memory_bytes),
            output::bytes(of.log_bytes),
            if of.problem.is_empty() { indexed } else { &of.problem }.to_owned(),
        ]);
    }
    grid.print()
}
