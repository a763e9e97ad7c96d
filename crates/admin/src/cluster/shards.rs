//! `vicinal cluster move`, `cancel-move` and `give-up`.

use super::flags::Args;
use super::status::{owner, progress};
use super::waiting::Patience;
use serde_json::json;
use vicinal_client::proto::{MoveRequest, ReplicaRole, ShardStatus, StatusResponse};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

pub(super) const MOVE_EXAMPLES: &str = "\
Examples:
  vicinal cluster move --shard 1 --from 2 --to 4
  vicinal cluster move --shard 1 --from 2 --to 4 --wait

The new replica is complete before the old one goes. Reads and writes go on meanwhile.";

pub(super) const CANCEL_EXAMPLES: &str = "\
Examples:
  vicinal cluster cancel-move --shard 1

The new replica is dropped. A move that the cluster needs, such as one off a draining node, is not
cancelled.";

pub(super) const GIVE_UP_EXAMPLES: &str = "\
Examples:
  vicinal cluster give-up --shard 4                  shows what would be lost
  vicinal cluster give-up --shard 4 --accept-loss

The shard's rows are lost for good, even if its node returns. The collection's other shards keep theirs.";

#[derive(Debug, clap::Args)]
pub struct MoveArgs {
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
pub struct CancelArgs {
    /// The shard's number, as `vicinal cluster status` shows it.
    #[arg(long, value_name = "NUMBER")]
    shard: u64,

    #[command(flatten)]
    common: Args,
}

#[derive(Debug, clap::Args)]
pub struct GiveUpArgs {
    /// The shard's number, as `vicinal cluster status` shows it.
    #[arg(long, value_name = "NUMBER")]
    shard: u64,

    /// Give it up. Without this flag nothing is changed.
    #[arg(long)]
    accept_loss: bool,

    #[command(flatten)]
    common: Args,
}

pub(super) async fn move_replica(args: &MoveArgs) -> Result<(), Failure> {
    let (client, &MoveArgs { shard, from, to, wait, .. }) =
        (args.common.connection.connect().await?, args);
    client.move_replica(MoveRequest { shard, from_node: from, to_node: to }).await?;
    if wait {
        let role = |status: &StatusResponse, node: u64| {
            let replicas = &status.shards.iter().find(|of| of.shard == shard)?.replicas;
            replicas.iter().rfind(|of| of.node_id == node).map(|of| of.role())
        };
        let is_off =
            |status: &StatusResponse| matches!(role(status, to), None | Some(ReplicaRole::Leaving));
        let obstacle = |status: &StatusResponse| {
            let is_moving = role(status, to) == Some(ReplicaRole::Joining)
                || role(status, from) == Some(ReplicaRole::Leaving);
            let step = status.moves.iter().find(|of| (of.shard, of.to_node) == (shard, to));
            let copied =
                step.and_then(progress).map(|text| format!(", {text}")).unwrap_or_default();
            (is_moving && !is_off(status)).then(|| format!("shard {shard} is still moving{copied}"))
        };
        if is_off(&args.patience.until(|| client.cluster_status(), obstacle).await?) {
            return Err(Failure::new(format!(
                "shard {shard} no longer moves to node {to}: the move was cancelled or replaced, or the shard is gone"
            )));
        }
    }
    if args.common.json {
        return output::json(&json!({ "shard": shard, "from": from, "to": to, "is_done": wait }));
    }
    let verb = if wait { "has moved" } else { "is moving" };
    output::line(format_args!("shard {shard} {verb} from node {from} to node {to}"))
}

pub(super) async fn cancel_move(args: &CancelArgs) -> Result<(), Failure> {
    let shard = args.shard;
    let nodes = args.common.connection.connect().await?.cancel_move(shard).await?;
    if args.common.json {
        return output::json(&json!({ "shard": shard, "nodes": nodes }));
    }
    let numbers: Vec<_> = nodes.iter().map(u64::to_string).collect();
    let (plural, numbers) = (if nodes.len() == 1 { "" } else { "s" }, numbers.join(", "));
    output::line(format_args!(
        "the move is cancelled; shard {shard} stays on node{plural} {numbers}"
    ))
}

pub(super) async fn give_up(args: &GiveUpArgs) -> Result<(), Failure> {
    let client = args.common.connection.connect().await?;
    let (lost, new_shard) = if args.accept_loss {
        let given_up = client.give_up_shard(args.shard).await?;
        (given_up.lost.unwrap_or_default(), Some(given_up.new_shard))
    } else {
        (client.lost_shard(args.shard).await?, None)
    };
    let ShardStatus { shard, database, collection, first_slot, last_slot, .. } = &lost;
    let rows = (!lost.are_rows_unknown).then_some(lost.rows);
    if args.common.json {
        return output::json(&json!({
            "shard": shard, "database": database, "collection": collection, "rows": rows,
            "first_slot": first_slot, "last_slot": last_slot, "new_shard": new_shard,
        }));
    }
    let rows = rows.map_or("an unknown number of".to_owned(), output::count);
    let owner = owner(&lost);
    output::line(format_args!(
        "shard {shard} ({owner}) had the slots {first_slot} to {last_slot}, with {rows} rows"
    ))?;
    match new_shard {
        Some(new) => {
            output::line(format_args!("it is given up; the empty shard {new} has its slots"))
        }
        None => {
            output::line("nothing was changed; with --accept-loss these rows are lost for good")
        }
    }
}
