//! `vicinal cluster`.

mod changes;
mod flags;
mod fork;
mod founding;
mod recover;
mod restart;
mod shards;
mod status;
mod waiting;

pub(crate) use status::{lack, print_tables};
pub(crate) use waiting::Patience;

use crate::connection::block_on;
use crate::failure::Failure;
use crate::output;
use flags::Args;
use serde_json::json;
use vicinal_client::proto::{FeatureLevel, UpgradeResponse};

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal cluster status
  vicinal cluster invite        a token for one more node
  vicinal cluster drain 3       before you remove node 3
  vicinal cluster hold          before you install a new release
  vicinal cluster upgrade       once you know that you will not go back

A server without peers is a cluster of one node. The feature level decides which forms of data may
be written. While it is held, a release with that level can still open the data.";

const HOLD_EXAMPLES: &str = "\
Examples:
  vicinal cluster hold          at the level in force, before you install a new release
  vicinal cluster hold 5        so that a release with level 5 can still open the data

Requests that need a higher level are refused until `vicinal cluster upgrade`.";

const UPGRADE_EXAMPLES: &str = "\
Examples:
  vicinal cluster upgrade
  vicinal cluster upgrade --json

The level cannot be lowered again. It stays held, so the next release needs an upgrade too.";

#[derive(Debug, clap::Subcommand)]
pub(crate) enum Command {
    /// Show nodes, shards, leaders, lag, moves and the feature level.
    #[command(after_help = status::EXAMPLES)]
    Status(status::StatusArgs),

    /// Print a token with which one node can join.
    #[command(after_help = founding::INVITE_EXAMPLES)]
    Invite(Args),

    /// Print a new secret for nodes that start together.
    #[command(after_help = founding::SECRET_EXAMPLES)]
    Secret,

    /// Found the cluster of nodes that wait with a secret file, and save its first admin key.
    #[command(after_help = founding::INIT_EXAMPLES)]
    Init(founding::InitArgs),

    /// Move all replicas off a node.
    #[command(after_help = changes::DRAIN_EXAMPLES)]
    Drain(changes::DrainArgs),

    /// Take a node out of the cluster for good.
    #[command(after_help = changes::REMOVE_EXAMPLES)]
    Remove(changes::RemoveArgs),

    /// Move a shard's replica to another node.
    #[command(after_help = shards::MOVE_EXAMPLES)]
    Move(shards::MoveArgs),

    /// Let a shard's replicas stay where they were before a move.
    #[command(after_help = shards::CANCEL_EXAMPLES)]
    CancelMove(shards::CancelArgs),

    /// Replace a shard whose nodes are lost by an empty one.
    #[command(after_help = shards::GIVE_UP_EXAMPLES)]
    GiveUp(shards::GiveUpArgs),

    /// Check whether a node can stop now.
    #[command(after_help = restart::EXAMPLES)]
    RestartCheck(restart::RestartArgs),

    /// Let stopped nodes go on after a majority is lost for good.
    #[command(after_help = recover::EXAMPLES)]
    Recover(recover::RecoverArgs),

    /// Make a cluster of its own from copies of data directories.
    #[command(after_help = fork::EXAMPLES)]
    Fork(fork::ForkArgs),

    /// Hold the feature level, so that you can go back to an earlier release.
    #[command(after_help = HOLD_EXAMPLES)]
    Hold {
        /// The level to hold [default: the one in force].
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        level: Option<u32>,

        #[command(flatten)]
        args: Args,
    },

    /// Raise a held feature level to the highest one that all nodes have.
    #[command(after_help = UPGRADE_EXAMPLES)]
    Upgrade(Args),
}

pub(crate) fn run(command: &Command) -> Result<(), Failure> {
    match command {
        Command::Status(args) => block_on(status::run(args)),
        Command::Invite(args) => block_on(founding::invite(args)),
        Command::Secret => founding::secret(),
        Command::Init(args) => founding::init(args),
        Command::Drain(args) => block_on(changes::drain(args)),
        Command::Remove(args) => block_on(changes::remove(args)),
        Command::Move(args) => block_on(shards::move_replica(args)),
        Command::CancelMove(args) => block_on(shards::cancel_move(args)),
        Command::GiveUp(args) => block_on(shards::give_up(args)),
        Command::RestartCheck(args) => block_on(restart::run(args)),
        Command::Recover(args) => recover::run(args),
        Command::Fork(args) => fork::run(args),
        Command::Hold { level, args } => block_on(hold(*level, args)),
        Command::Upgrade(args) => block_on(upgrade(args)),
    }
}

async fn hold(level: Option<u32>, args: &Args) -> Result<(), Failure> {
    let client = args.connection.connect().await?;
    let FeatureLevel { in_force, is_held } = client.hold_level(level).await?;
    if args.json {
        return output::json(&json!({ "level": in_force, "is_held": is_held }));
    }
    output::line(format_args!("feature level {in_force} is held until `vicinal cluster upgrade`"))
}

async fn upgrade(args: &Args) -> Result<(), Failure> {
    let client = args.connection.connect().await?;
    let UpgradeResponse { level, previous } = client.upgrade_cluster().await?;
    let FeatureLevel { in_force, is_held } = level.unwrap_or_default();
    if args.json {
        return output::json(
            &json!({ "level": in_force, "is_held": is_held, "previous": previous }),
        );
    }
    if previous == in_force {
        return output::line(format_args!("feature level {in_force} is the highest already"));
    }
    output::line(format_args!("feature level raised from {previous} to {in_force}"))
}
