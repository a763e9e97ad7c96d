//! The state machines behind the node's Raft groups.

use super::Catalogue;
use super::state::CatalogueOutcome;
use bytes::Bytes;
use std::sync::{Arc, Weak};
use vicinal_cluster::{Committed, Node, Seed, Staging, StateMachine};
use vicinal_shard::command::format;
use vicinal_shard::{Entered, Shard, ShardLog, WriteOutcome};
use vicinal_storage::LogPosition;
use vicinal_types::{Cancel, Error, ErrorKind, GroupId, Result};

/// The state that a group's commands build.
pub(crate) enum Group {
    Catalogue(Arc<Catalogue>),
    /// A shard, and the catalogue that shows it to requests. A seed replaces the shard in both.
    Shard(Arc<Shard>, Weak<Catalogue>),
}

/// The result of a command.
pub(crate) enum Outcome {
    Catalogue(Result<CatalogueOutcome, (ErrorKind, String)>),
    Shard(Result<WriteOutcome, (ErrorKind, String)>),
}

impl StateMachine for Group {
    type Outcome = Outcome;

    fn check(&self, command: &Committed) -> Result<(), String> {
        if let Self::Shard(shard, _) = self {
            shard.check_replica().map_err(|error| error.to_string())?;
        }
        format::check(&command.data).map(|_| ()).map_err(|error| error.to_string())
    }

    fn apply(&mut self, commands: &[Committed]) -> Vec<Outcome> {
        match self {
            Self::Catalogue(catalogue) => {
                catalogue.apply(commands).into_iter().map(Outcome::Catalogue).collect()
            }
            Self::Shard(shard, _) => {
                shard.apply(commands).into_iter().map(Outcome::Shard).collect()
            }
        }
    }

    fn is_barrier(command: &[u8]) -> bool {
        format::is_barrier(command)
    }

    fn is_waiting(&self) -> bool {
        matches!(self, Self::Shard(shard, _) if shard.is_waiting())
    }

    fn applied(&mut self, position: LogPosition) {
        match self {
            Self::Catalogue(catalogue) => catalogue.applied(position),
            Self::Shard(shard, _) => shard.applied(position),
        }
    }

    fn seed(&mut self, index_min: u64) -> Option<Seed> {
        match self {
            Self::Catalogue(catalogue) => catalogue.seed(index_min),
            Self::Shard(shard, _) => shard.seed(index_min),
        }
    }

    fn stage(&mut self, seed: &Seed) -> Result<Staging, String> {
        let staging = match self {
            Self::Catalogue(catalogue) => catalogue.stage(seed),
            Self::Shard(shard, _) => shard.stage(seed),
        };
        staging.map_err(|error| error.to_string())
    }

    fn adopt(&mut self, position: LogPosition) -> Result<(), String> {
        let adopted = match self {
            Self::Catalogue(catalogue) => catalogue.adopt(position),
            Self::Shard(shard, catalogue) => adopt_shard(shard, catalogue, position),
        };
        adopted.map_err(|error| error.to_string())
    }
}

fn adopt_shard(
    shard: &mut Arc<Shard>,
    catalogue: &Weak<Catalogue>,
    position: LogPosition,
) -> Result<()> {
    let group = shard.group;
    let gone = || Error::unavailable(format!("shard {group} has left this node"));
    let catalogue = catalogue.upgrade().ok_or_else(gone)?;
    let (replica, options) = catalogue.shard_options(group).ok_or_else(gone)?;
    *shard = shard.adopt(position, options)?;
    catalogue.replace_shard(&replica, Arc::clone(shard));
    Ok(())
}

impl Catalogue {
    /// Calls `then` when a command may be proposed: see [`Shard::before_proposing`].
    pub(crate) fn before_proposing(
        &self,
        group: GroupId,
        command: Bytes,
        cancel: Option<Cancel>,
        then: impl FnOnce(Result<(Bytes, Entered)>) + Send + 'static,
    ) {
        let open = || self.shards.read().get(&group)?.opened.clone().ok();
        match open() {
            Some(shard) => {
                shard.before_proposing((command, self.level_in_force()), cancel, Box::new(then))
            }
            None => then(Ok((command, Entered::default()))),
        }
    }
}

/// Purges the log of a shard's group as far as the shard is durable.
pub(super) fn shard_log(node: Node<Group>, group: GroupId) -> ShardLog {
    ShardLog {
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
