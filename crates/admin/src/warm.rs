//! `vicinal warm`.

use serde_json::{Value, json};
use vicinal_client::proto::WarmedNode;
use vicinal_terminal::connection::{Target, block_on};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal warm -c words
  vicinal warm -c words --json

Every node with a replica loads the codes first, then the vectors and far columns, as far as
its caches have room. The exit code is 1 if a node could not.";

/// The arguments of `vicinal warm`.
#[derive(Debug, clap::Args)]
pub struct Args {
    #[command(flatten)]
    target: Target,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    block_on(async {
        let collection = args.target.connect().await?;
        let spinner = output::spinner("warming");
        let nodes = collection.warm().await;
        spinner.finish_and_clear();
        let nodes = nodes?;
        if args.json {
            let nodes: Value = nodes.iter().map(node_json).collect();
            output::json(&json!({ "collection": collection.name(), "nodes": nodes }))?;
        } else {
            print_table(&nodes)?;
        }
        let failed = nodes.iter().find(|node| !node.failure.is_empty());
        failed.map_or(Ok(()), |WarmedNode { node_id, failure, .. }| {
            Err(Failure::new(format!("node {node_id} was not warmed: {failure}")))
        })
    })
}

fn node_json(node: &WarmedNode) -> Value {
    json!({
        "node_id": node.node_id, "far_bytes": node.far_bytes, "cached_bytes": node.cached_bytes,
        "loaded_bytes": node.loaded_bytes, "failure": node.failure,
    })
}

fn print_table(nodes: &[WarmedNode]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("node", Align::Right),
        ("far", Align::Right),
        ("cached", Align::Right),
        ("loaded now", Align::Right),
        ("", Align::Left),
    ]);
    for node in nodes {
        let remark = if !node.failure.is_empty() {
            &node.failure
        } else if node.far_bytes == 0 {
            "no segment is far yet"
        } else if node.cached_bytes < node.far_bytes {
            "the caches have no room for more; see tiering.l2_bytes"
        } else {
            ""
        };
        let sizes = [node.far_bytes, node.cached_bytes, node.loaded_bytes].map(output::bytes);
        grid.row([node.node_id.to_string()].into_iter().chain(sizes).chain([remark.to_owned()]));
    }
    grid.print()
}
