//! The state machines behind the node's Raft groups.

use super::Catalogue;
use super::state::CatalogueOutcome;
use std::sync::Arc;
use vicinal_cluster::{Committed, Node, Seed, Staging, StateMachine};
use vicinal_shard::command::format;
use vicinal_shard::{Shard, ShardLog, WriteOutcome};
use vicinal_storage::LogPosition;
use vicinal_types::{ErrorKind, GroupId, Result};

/// The state that a group's commands build.
pub(crate) enum Group {
    Catalogue(Arc<Catalogue>),
    Shard(Arc<Shard>),
}

/// The result of a command.
pub(crate) enum Outcome {
    Catalogue(Result<CatalogueOutcome, (ErrorKind, String)>),
    Shard(Result<WriteOutcome, (ErrorKind, String)>),
}

impl StateMachine for Group {
    type Outcome = Outcome;

    fn check(&self, command: &Committed) -> Result<(), String> {
        format::check(&command.data).map(|_| ()).map_err(|error| error.to_string())
    }

    fn apply(&mut self, commands: &[Committed]) -> Vec<Outcome> {
        match self {
            Self::Catalogue(catalogue) => {
                catalogue.apply(commands).into_iter().map(Outcome::Catalogue).collect()
            }
            Self::Shard(shard) => shard.apply(commands).into_iter().map(Outcome::Shard).collect(),
        }
    }

    fn applied(&mut self, position: LogPosition) {
        match self {
            Self::Catalogue(catalogue) => catalogue.applied(position),
            Self::Shard(shard) => shard.applied(position),
        }
    }

    fn seed(&mut self, index_min: u64) -> Option<Seed> {
        match self {
            Self::Catalogue(catalogue) => catalogue.seed(index_min),
            Self::Shard(_) => None,
        }
    }

    fn stage(&mut self, seed: &Seed) -> Result<Staging, String> {
        match self {
            Self::Catalogue(catalogue) => catalogue.stage(seed).map_err(|error| error.to_string()),
            Self::Shard(_) => Err("shards take no seeds".to_owned()),
        }
    }

    fn adopt(&mut self, position: LogPosition) -> Result<(), String> {
        match self {
            Self::Catalogue(catalogue) => {
                catalogue.adopt(position).map_err(|error| error.to_string())
            }
            Self::Shard(_) => Err("shards take no seeds".to_owned()),
        }
    }
}

/// Purges the log of a shard's group as far as the shard is durable.
pub(super) fn shard_log(node: Node<Group>, group: GroupId) -> ShardLog {
    ShardLog {
        #[cfg(feature = "seeded-bugs")]
        is_purged: {
            let node = node.clone();
            Box::new(move |at| {
                let status = node.status(group);
                status.is_none_or(|status| status.stopped.is_some() || status.first > at.index)
            })
        },
        on_durable: Box::new(move |at| node.purge(group, at)),
    }
}
