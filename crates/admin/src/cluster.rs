//! The commands of `vicinal cluster` that talk to a running cluster.
//!
//! They come in three groups, because the program's help has its own commands between them.

mod changes;
mod collections;
mod flags;
mod invite;
mod level;
mod naming;
mod restart;
mod shards;
mod status;
mod waiting;

pub use status::{lack, print_tables};
pub use waiting::Patience;

use flags::Args;
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;

/// The commands that show a cluster, or the way into it.
#[derive(Debug, clap::Subcommand)]
pub enum Overview {
    /// Show nodes, shards, leaders, lag, moves and the feature level.
    #[command(after_help = status::EXAMPLES)]
    Status(status::StatusArgs),

    /// Print a token with which one node can join.
    #[command(after_help = invite::EXAMPLES)]
    Invite(Args),
}

impl Overview {
    /// Runs the command.
    pub fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Status(args) => block_on(status::run(args)),
            Self::Invite(args) => block_on(invite::run(args)),
        }
    }
}

/// The commands for nodes and the places of replicas.
#[derive(Debug, clap::Subcommand)]
pub enum Placement {
    /// Move all replicas off a node.
    #[command(after_help = changes::DRAIN_EXAMPLES)]
    Drain(changes::DrainArgs),

    /// Take a node out of the cluster for good.
    #[command(after_help = changes::REMOVE_EXAMPLES)]
    Remove(changes::RemoveArgs),

    /// Move a shard's replica to another node.
    #[command(after_help = shards::MOVE_EXAMPLES)]
    Move(shards::MoveArgs),

    /// Cancel the move of a shard's replica, and keep the old replica.
    #[command(after_help = shards::CANCEL_EXAMPLES)]
    CancelMove(shards::CancelArgs),

    /// Replace a shard whose nodes are lost by an empty one.
    #[command(after_help = shards::GIVE_UP_EXAMPLES)]
    GiveUp(shards::GiveUpArgs),

    /// Check whether a node can stop now.
    #[command(after_help = restart::EXAMPLES)]
    RestartCheck(restart::RestartArgs),
}

impl Placement {
    /// Runs the command.
    pub fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Drain(args) => block_on(changes::drain(args)),
            Self::Remove(args) => block_on(changes::remove(args)),
            Self::Move(args) => block_on(shards::move_replica(args)),
            Self::CancelMove(args) => block_on(shards::cancel_move(args)),
            Self::GiveUp(args) => block_on(shards::give_up(args)),
            Self::RestartCheck(args) => block_on(restart::run(args)),
        }
    }
}

/// The commands for the feature level.
#[derive(Debug, clap::Subcommand)]
pub enum Level {
    /// Hold the feature level, so that you can go back to an earlier release.
    #[command(after_help = level::HOLD_EXAMPLES)]
    Hold {
        /// The level to hold [default: the one in force].
        #[arg(value_parser = clap::value_parser!(u32).range(1..))]
        level: Option<u32>,

        /// The server and the form of the output.
        #[command(flatten)]
        args: Args,
    },

    /// Raise a held feature level to the highest one that all nodes have.
    #[command(after_help = level::UPGRADE_EXAMPLES)]
    Upgrade(Args),
}

impl Level {
    /// Runs the command.
    pub fn run(&self) -> Result<(), Failure> {
        match self {
            Self::Hold { level, args } => block_on(level::hold(*level, args)),
            Self::Upgrade(args) => block_on(level::upgrade(args)),
        }
    }
}
