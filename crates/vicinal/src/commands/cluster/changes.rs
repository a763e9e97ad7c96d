//! `vicinal cluster drain`, `remove`, `move` and `restart-check`.

use super::flags::Args;
use super::waiting::Patience;
use crate::failure::Failure;
use crate::output;
use serde_json::json;
use vicinal_client::Removal;
use vicinal_client::proto::{
    MoveRequest, NodeState, ReplicaRole, RestartCheckResponse, StatusResponse,
};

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

pub(super) const MOVE_EXAMPLES: &str = "\
Examples:
  vicinal cluster move --shard 1 --from 2 --to 4
  vicinal cluster move --shard 1 --from 2 --to 4 --wait

The new replica is complete before the old one goes. Reads and writes go on meanwhile.";

pub(super) const RESTART_EXAMPLES: &str = "\
Examples:
  vicinal cluster restart-check 2
  vicinal cluster restart-check 2 --wait --timeout 10min

The exit code is 0 if every shard keeps a majority without that node, and 1 if not.";

#[derive(Debug, clap::Args)]
pub(crate) struct DrainArgs {
    /// The node's number, as `vicinal cluster status` shows it.
    node: u64,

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
pub(crate) struct RemoveArgs {
    /// The node's number, as `vicinal cluster status` shows it.
    node: u64,

    /// Remove it although it has replicas. They are made anew from the other replicas.
    #[arg(long)]
    force: bool,

    #[command(flatten)]
    common: Args,
}

#[derive(Debug, clap::Args)]
pub(crate) struct MoveArgs {
    /// The shard's number, as `vicinal cluster status` shows it.
    #[arg(long, value_name = "NUMBER")]
    shard: u64,

    /// The node that has the replica.
    #[arg(long, value_name = "NODE")]
    from: u64,

    /// The node that gets it.
    #[arg(long, value_name = "NODE")]
    to: u64,

    /// Wait until it has moved.
    #[arg(long)]
    wait: bool,

    #[command(flatten)]
    patience: Patience,

    #[command(flatten)]
    common: Args,
}

#[derive(Debug, clap::Args)]
pub(crate) struct RestartArgs {
    /// The node's number [default: the node at --address].
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,

    /// Wait until the node can stop.
    #[arg(long)]
    wait: bool,

    #[command(flatten)]
    patience: Patience,

    #[command(flatten)]
    common: Args,
}

pub(super) async fn drain(args: &DrainArgs) -> Result<(), Failure> {
    let (client, node) = (args.common.connection.connect().await?, args.node);
    let (state, text) = if args.undo {
        client.undrain(node).await?;
        ("up", "may hold replicas again".to_owned())
    } else if args.wait {
        client.drain(node).await?;
        args.patience.until(|| client.cluster_status(), |now| not_drained(now, node)).await?;
        ("drained", format!("is drained; `vicinal cluster remove {node}` takes it out"))
    } else {
        client.drain(node).await?;
        ("draining", "is being drained; `vicinal cluster status` shows the moves".to_owned())
    };
    if args.common.json {
        return output::json(&json!({ "node_id": node, "state": state }));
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
    args.common.connection.connect().await?.remove_node(args.node, removal).await?;
    if args.common.json {
        return output::json(&json!({ "node_id": args.node, "state": "removed" }));
    }
    output::line(format_args!("node {} is removed; stop it and delete its directory", args.node))
}

pub(super) async fn move_replica(args: &MoveArgs) -> Result<(), Failure> {
    let (client, &MoveArgs { shard, from, to, wait, .. }) =
        (args.common.connection.connect().await?, args);
    client.move_replica(MoveRequest { shard, from_node: from, to_node: to }).await?;
    if wait {
        let obstacle = |status: &StatusResponse| {
            let replicas = &status.shards.iter().find(|of| of.shard == shard)?.replicas;
            let role = |node| replicas.iter().find(|of| of.node_id == node).map(|of| of.role());
            let is_there = matches!(role(to), Some(ReplicaRole::Voter | ReplicaRole::Reader));
            (!is_there || role(from).is_some()).then(|| format!("shard {shard} is still moving"))
        };
        args.patience.until(|| client.cluster_status(), obstacle).await?;
    }
    if args.common.json {
        return output::json(&json!({ "shard": shard, "from": from, "to": to, "is_done": wait }));
    }
    let verb = if wait { "has moved" } else { "is moving" };
    output::line(format_args!("shard {shard} {verb} from node {from} to node {to}"))
}

pub(super) async fn restart_check(args: &RestartArgs) -> Result<(), Failure> {
    let connection = &args.common.connection;
    if args.node.is_none() && connection.address.contains(',') {
        return Err(Failure::new("there are several addresses; name the node by its number"));
    }
    let client = connection.connect().await?;
    let RestartCheckResponse { node_id, obstacles } = if args.wait {
        let first = |checked: &RestartCheckResponse| checked.obstacles.first().cloned();
        args.patience.until(|| client.restart_check(args.node), first).await?
    } else {
        client.restart_check(args.node).await?
    };
    let can_stop = obstacles.is_empty();
    if args.common.json {
        output::json(&json!({ "node_id": node_id, "can_stop": can_stop, "obstacles": obstacles }))?;
    } else if can_stop {
        output::line(format_args!("node {node_id} can stop now"))?;
    } else {
        obstacles.iter().try_for_each(output::line)?;
    }
    if can_stop { Ok(()) } else { Err(Failure::new(format!("node {node_id} should not stop now"))) }
}
