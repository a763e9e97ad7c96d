//! `vicinal cluster drain` and `remove`.

use super::flags::Args;
use super::naming::resolve;
use super::waiting::Patience;
use serde_json::json;
use std::io::IsTerminal as _;
use vicinal_client::proto::{NodeState, StatusResponse};
use vicinal_client::{Client, Removal};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const DRAIN_EXAMPLES: &str = "\
Examples:
  vicinal cluster drain 3 --wait      until node 3 can be removed
  vicinal cluster drain 3 --undo

The node serves on meanwhile. Its replicas need other nodes to go to, so add a new node first.";

pub(super) const REMOVE_EXAMPLES: &str = "\
Examples:
  vicinal cluster remove 3            after it has been drained
  vicinal cluster remove 3 --force    a node that will not come back

A removed node cannot return. With an empty directory it can join again, under a new number.";

#[derive(Debug, clap::Args)]
pub struct DrainArgs {
    /// The node's number or name, as `vicinal cluster status` shows them.
    node: String,

    /// Let the node hold replicas again.
    #[arg(long, conflicts_with = "wait")]
    undo: bool,

    /// Wait until it is drained.
    #[arg(long)]
    wait: bool,

    #[command(flatten)]
    patience: Patience,

    #[command(flatten)]
    common: Args,
}

#[derive(Debug, clap::Args)]
pub struct RemoveArgs {
    /// The node's number or name, as `vicinal cluster status` shows them.
    node: String,

    /// Remove it although it has replicas. They are made anew from the other replicas.
    #[arg(long)]
    force: bool,

    /// Do not ask on a terminal, although dropped collections are lost with it.
    #[arg(long, short = 'y')]
    yes: bool,

    #[command(flatten)]
    common: Args,
}

pub(super) async fn drain(args: &DrainArgs) -> Result<(), Failure> {
    let client = args.common.connection.connect().await?;
    let node = resolve(&client, &args.node).await?;
    let warnings = if args.undo { Vec::new() } else { client.drain_with_warnings(node).await? };
    warn(&warnings);
    let (state, text) = if args.undo {
        client.undrain(node).await?;
        ("up", "may hold replicas again".to_owned())
    } else if args.wait {
        args.patience.until(|| client.cluster_status(), |now| not_drained(now, node)).await?;
        ("drained", format!("is drained; `vicinal cluster remove {node}` takes it out"))
    } else {
        ("draining", "is being drained; `vicinal cluster status` shows the moves".to_owned())
    };
    if args.common.json {
        return output::json(&json!({ "node_id": node, "state": state, "warnings": warnings }));
    }
    output::line(format_args!("node {node} {text}"))
}

fn not_drained(status: &StatusResponse, node: u64) -> Option<String> {
    let found = status.nodes.iter().find(|of| of.node_id == node)?;
    let is_moving = status.moves.iter().any(|of| of.from_node == node);
    let hint = if is_moving { "" } else { ", and none is moving; is there a node to take them?" };
    (found.state() != NodeState::Drained)
        .then(|| format!("node {node} still has {} replicas{hint}", found.replicas))
}

pub(super) async fn remove(args: &RemoveArgs) -> Result<(), Failure> {
    let removal = if args.force { Removal::Forced } else { Removal::Drained };
    let client = args.common.connection.connect().await?;
    let node = resolve(&client, &args.node).await?;
    let is_attended = std::io::stdin().is_terminal() && std::io::stderr().is_terminal();
    if is_attended && !args.yes && !args.force && !may_lose_drops(&client, node).await? {
        return Err(Failure::new(format!("node {node} was not removed")));
    }
    let warnings = client.remove_node_with_warnings(node, removal).await?;
    warn(&warnings);
    if args.common.json {
        return output::json(&json!({ "node_id": node, "state": "removed", "warnings": warnings }));
    }
    output::line(format_args!(
        "node {node} is removed; stop it and erase its data, unless a new node has replaced it there"
    ))
}

/// Asks, if drops would be lost with a drained node. Draining it again names them, and changes nothing.
async fn may_lose_drops(client: &Client, node: u64) -> Result<bool, Failure> {
    let nodes = client.cluster_status().await?.nodes;
    let is_drained = nodes.iter().any(|of| of.node_id == node && of.state() == NodeState::Drained);
    let warnings = if is_drained { client.drain_with_warnings(node).await? } else { Vec::new() };
    if warnings.is_empty() {
        return Ok(true);
    }
    warn(&warnings);
    output::note(format_args!("remove node {node} all the same? Type `{node}`:"));
    let mut answer = String::new();
    let read = std::io::stdin().read_line(&mut answer);
    read.map_err(|error| Failure::new(format!("cannot read the answer: {error}")))?;
    Ok(answer.trim().parse() == Ok(node))
}

fn warn(warnings: &[String]) {
    for warning in warnings {
        output::note(format_args!("warning: {warning}"));
    }
}
