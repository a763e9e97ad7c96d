//! The shards of a collection.

use serde_json::{Value, json};
use vicinal_client::proto::{DescribeCollectionResponse, ShardDescription};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_terminal::scaling;
use vicinal_types::Replication;

/// Whose shards a description lists.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Reach {
    Node,
    Cluster,
}

pub(crate) fn shards_json(shards: &[ShardDescription]) -> Value {
    let shards = shards.iter().map(|of| {
        json!({
            "shard": of.shard, "first_slot": of.first_slot, "last_slot": of.last_slot,
            "rows": of.rows, "segments": of.segments, "file_bytes": of.file_bytes,
            "memory_bytes": of.memory_bytes, "log_bytes": of.log_bytes,
            "fully_indexed": of.fully_indexed, "problem": of.problem,
            "node_id": (of.node_id > 0).then_some(of.node_id),
            "splits_into": (of.splits_into > 0).then_some(of.splits_into),
        })
    });
    shards.collect()
}

/// Tells of the shard key, the replication and the splits, where they are not the default.
pub(super) fn scaling_lines(
    described: &DescribeCollectionResponse,
    reach: Reach,
) -> impl Iterator<Item = String> {
    let declared = described.scaling.clone().unwrap_or_default();
    let (of, (count, wanted)) = (scaling::settings(&declared), scaling::shard_counts(described));
    let lines = [
        scaling::shard_key(&declared).map(|key| format!("shard key  {key}")),
        (of.replication != Replication::Quorum)
            .then(|| format!("writes     {}", scaling::replication_text(of))),
        of.auto_split
            .then(|| format!("auto split above {} a shard", output::bytes(of.split_above_bytes))),
        (count < wanted && reach == Reach::Cluster)
            .then(|| format!("splitting  {count} of {wanted} shards are there")),
    ];
    lines.into_iter().flatten()
}

/// Prints a line for each shard, if there are several or one splits.
pub(super) fn print(shards: &[ShardDescription]) -> Result<(), Failure> {
    if shards.len() < 2 && shards.iter().all(|of| of.splits_into == 0) {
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
    ])
    .whole(&[]);
    for of in shards {
        let indexed = if of.fully_indexed { "fully indexed" } else { "being indexed" };
        let state = match of.splits_into {
            0 => indexed.to_owned(),
            new => format!("splits into {new}, {indexed}"),
        };
        grid.row([
            of.shard.to_string(),
            format!("{} to {}", of.first_slot, of.last_slot),
            output::count(of.rows),
            output::count(of.segments),
            output::bytes(of.file_bytes),
            output::bytes(of.memory_bytes),
            output::bytes(of.log_bytes),
            if of.problem.is_empty() { state } else { of.problem.clone() },
        ]);
    }
    grid.print()
}
