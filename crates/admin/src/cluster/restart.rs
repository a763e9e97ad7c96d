//! `vicinal cluster restart-check`.

use super::flags::Args;
use super::waiting::Patience;
use serde_json::json;
use vicinal_client::proto::RestartCheckResponse;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const EXAMPLES: &str = "\
Examples:
  vicinal cluster restart-check 2
  vicinal cluster restart-check 2 --wait --timeout 10min
  vicinal cluster restart-check 2 --wait --accept-outage    with collections of `replicas: 1`

The exit code is 0 if every shard keeps a majority without that node, and 1 if not. If the node has
a shard's only voter and no further voter is being added, --wait fails at once.";

#[derive(Debug, clap::Args)]
pub struct RestartArgs {
    /// The node's number [default: the node at --address].
    #[arg(value_parser = clap::value_parser!(u64).range(1..))]
    node: Option<u64>,

    /// Wait until the node can stop.
    #[arg(long)]
    wait: bool,

    /// Accept that shards with their only voter on the node are out of service while it is down.
    #[arg(long)]
    accept_outage: bool,

    #[command(flatten)]
    patience: Patience,

    #[command(flatten)]
    common: Args,
}

pub(super) async fn run(args: &RestartArgs) -> Result<(), Failure> {
    let connection = &args.common.connection;
    if args.node.is_none() && connection.address.contains(',') {
        return Err(Failure::new("there are several addresses; name the node by its number"));
    }
    let client = connection.connect().await?;
    let is_hopeless =
        |checked: &RestartCheckResponse| !args.accept_outage && !checked.outages.is_empty();
    let passing = |checked: &RestartCheckResponse| {
        checked.obstacles.iter().find(|it| !checked.outages.contains(it)).cloned()
    };
    let checked = if args.wait {
        let awaited =
            |checked: &RestartCheckResponse| passing(checked).filter(|_| !is_hopeless(checked));
        args.patience.until(|| client.restart_check(args.node), awaited).await?
    } else {
        client.restart_check(args.node).await?
    };
    let can_stop = !is_hopeless(&checked) && passing(&checked).is_none();
    let RestartCheckResponse { node_id, obstacles, outages } = &checked;
    if args.common.json {
        output::json(&json!({
            "node_id": node_id, "can_stop": can_stop, "obstacles": obstacles, "outages": outages,
        }))?;
    } else {
        obstacles.iter().try_for_each(output::line)?;
    }
    if is_hopeless(&checked) {
        return Err(Failure::new(format!(
            "node {node_id} should not stop now, and waiting does not help; give those shards more replicas or move them, or add --accept-outage"
        )));
    }
    if !can_stop {
        return Err(Failure::new(format!("node {node_id} should not stop now")));
    }
    if args.common.json {
        return Ok(());
    }
    let cost =
        if outages.is_empty() { "" } else { "; those shards are out of service until it is back" };
    output::line(format_args!("node {node_id} can stop now{cost}"))
}
