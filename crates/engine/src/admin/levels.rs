//! Reading, holding and raising the feature level that may be written.

use crate::catalogue::CatalogueCommand;
use crate::engine::Engine;
use vicinal_shard::command::NeededLevel;
use vicinal_shard::command::format::FEATURE_LEVEL;
use vicinal_types::{Error, NodeId, Result};

/// The feature level that may be written, and where it comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Level {
    /// Requests that need more are refused.
    pub in_force: u32,
    /// The level that the catalogue holds. Without one, the program's level is in force.
    pub held: Option<u32>,
    /// The highest level that this program can apply.
    pub program: u32,
}

impl Engine {
    /// Returns this node's number within its cluster.
    pub fn node_id(&self) -> NodeId {
        self.node().id()
    }

    /// Returns the feature level that may be written.
    pub fn level(&self) -> Level {
        self.catalogue().read(|state| Level {
            in_force: state.level_in_force(),
            held: state.held_level(),
            program: FEATURE_LEVEL,
        })
    }

    /// Holds the level, also over restarts and upgrades. Once this returns, a release of that level
    /// can open the data directory.
    ///
    /// # Errors
    /// `Invalid` if a node lacks the level, or if more may have been written. Those of a write.
    pub fn hold_level(&self, level: u32) -> Result<Level> {
        let max = self.level_of_nodes();
        if level == 0 || level > max {
            return Err(Error::invalid(format!(
                "level {level} is not between 1 and {max}, the highest that all nodes have; a higher one needs a later release on every node"
            )));
        }
        if self.level().held != Some(level) {
            let shards = self.catalogue().shards();
            let of_rows = shards
                .iter()
                .map(|shard| shard.level_of_rows())
                .fold(NeededLevel::ROWS_LEVEL_MAX, u32::max);
            self.change(CatalogueCommand::HoldLevel { level, of_rows }, None)?;
        }
        // An earlier release cannot replay this command, so the documents must have it.
        self.catalogue().save().map_err(|error| {
            let reason = format!(
                "level {level} is held, but an earlier release cannot start until the catalogue is saved; repeat the request"
            );
            Error::unavailable(reason).caused_by(error)
        })?;
        Ok(self.level())
    }

    /// Raises a held level to the highest that all nodes have, and holds it there. Changes nothing
    /// if no level is held.
    ///
    /// # Errors
    /// Those of a write.
    pub fn raise_level(&self) -> Result<Level> {
        let (level, max) = (self.level(), self.level_of_nodes());
        if level.held.is_some_and(|held| held < max) { self.hold_level(max) } else { Ok(level) }
    }

    /// The highest level that every node can apply.
    pub(super) fn level_of_nodes(&self) -> u32 {
        let roster = self.cluster().peers.roster();
        roster.nodes.values().map(|entry| entry.applicant.level).fold(FEATURE_LEVEL, u32::min)
    }
}
