//! Reads how far the replicas of a stopped node have come. Nothing is changed.

use crate::catalogue::{State, folder_of};
use crate::offline::verify::read_catalogue;
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use serde::{Deserialize, Serialize};
use std::path::Path;
use std::sync::Arc;
use vicinal_cluster::Incarnation;
use vicinal_shard::{LoggedSchema, last_schema};
use vicinal_storage::{Disk, Identity, LogInspection, LogPosition, Member, Members};
use vicinal_types::{Error, GroupId, NodeId, ReplicaId, Result};

/// The state of a stopped node. It holds the catalogue, with the cluster's secrets.
#[derive(Clone, Serialize, Deserialize)]
pub struct Survey {
    pub(super) cluster: [u8; 16],
    node: NodeId,
    pub(super) incarnation: Incarnation,
    /// The catalogue's document, with all entries of the log applied.
    catalogue: String,
    /// The catalogue's replica comes first. Replicas that still wait for their seed are left out.
    pub(super) replicas: Vec<ReplicaSurvey>,
}

/// The state of one replica on a stopped node.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ReplicaSurvey {
    /// Its group.
    pub group: GroupId,
    /// Its node.
    pub node: NodeId,
    /// The term of its last entry.
    pub term: u64,
    /// The index of its last entry.
    pub index: u64,
    /// The nodes that vote, as far as it knows.
    pub voters: Vec<NodeId>,
    /// The nodes that follow without voting.
    pub learners: Vec<NodeId>,
    pub(super) replica: ReplicaId,
    pub(super) replica_max: ReplicaId,
    pub(super) vote_term: u64,
    /// The sets of voters that are in force, or that later entries of its log would put in force.
    electorates: Vec<Vec<ReplicaId>>,
    pub(super) schema: Option<LoggedSchema>,
}

impl Survey {
    /// Surveys the data directory of a stopped node.
    ///
    /// # Errors
    /// `Unavailable` if a server uses it, `Corrupt` if its log or catalogue is damaged, `Invalid` if it
    /// has no catalogue of a cluster.
    pub fn of(disk: &Arc<dyn Disk>, directory: &Path) -> Result<Self> {
        check_directory(&**disk, directory)?;
        let _lock = disk.lock(directory)?;
        Self::of_locked(disk, directory)
    }

    /// The node that was surveyed.
    pub fn node(&self) -> NodeId {
        self.node
    }

    pub(super) fn of_locked(disk: &Arc<dyn Disk>, directory: &Path) -> Result<Self> {
        let Identity { cluster_id: cluster, node_id: node, incarnation } =
            Identity::read(&**disk, directory)?;
        let (log, state) = read_catalogue(disk, directory)?;
        let own = ReplicaSurvey::of(&log, GroupId::CATALOGUE, node)?;
        let Some(mut own) = own.filter(|_| state.roster.nodes.contains_key(&node)) else {
            return Err(Error::invalid(format!(
                "{} is no member of a cluster: it was always alone, had not finished joining, or was removed; leave it out",
                directory.display()
            )));
        };
        // An interrupted recovery leaves the documents ahead of the log.
        let applied = state.applied();
        (own.term, own.index) = (own.term, own.index).max((applied.term, applied.index));
        let mut replicas = vec![own];
        for group in log.groups().into_iter().filter(|group| *group != GroupId::CATALOGUE) {
            let Some(mut replica) = ReplicaSurvey::of(&log, group, node)? else { continue };
            let folder = directory.join(GROUPS_DIRECTORY).join(folder_of(group, replica.replica));
            replica.schema = last_schema(disk, &folder, &log, group)?;
            replicas.push(replica);
        }
        let catalogue = String::from_utf8_lossy(&state.encode()).into_owned();
        Ok(Self { cluster, node, incarnation, catalogue, replicas })
    }

    pub(super) fn state(&self) -> Result<State> {
        State::decode(
            self.catalogue.as_bytes(),
            Path::new(&format!("the survey of node {}", self.node)),
        )
    }

    /// Whether this is the node of an earlier survey and has not run since. Its catalogue may have
    /// been moved to `recovered`.
    pub(super) fn continues(&self, earlier: &Self, recovered: LogPosition) -> bool {
        let place = |of: &ReplicaSurvey| (of.group, of.replica, of.term, of.index);
        let is_same = |(now, then): (&ReplicaSurvey, &ReplicaSurvey)| {
            let is_recovered = (now.term, now.index) == (recovered.term, recovered.index);
            place(now) == place(then) || (now.group == GroupId::CATALOGUE && is_recovered)
        };
        (self.incarnation, self.replicas.len()) == (earlier.incarnation, earlier.replicas.len())
            && self.replicas.iter().zip(&earlier.replicas).all(is_same)
    }
}

impl std::fmt::Debug for Survey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { node, replicas, .. } = self;
        f.debug_struct("Survey")
            .field("node", node)
            .field("replicas", replicas)
            .finish_non_exhaustive()
    }
}

impl ReplicaSurvey {
    /// Returns `None` for a replica that still waits for its seed.
    fn of(log: &LogInspection, group: GroupId, node: NodeId) -> Result<Option<Self>> {
        let (replica, members) = match log.membership(group) {
            Some(membership) => (membership.own, membership.members.clone()),
            None => (
                ReplicaId::FIRST,
                Members::founders(vec![Member { replica: ReplicaId::FIRST, node }]),
            ),
        };
        if members.voters.is_empty() {
            return Ok(None);
        }
        let nodes = |members: &[Member]| members.iter().map(|member| member.node).collect();
        let (voters, learners) = (nodes(&members.voters), nodes(&members.learners));
        let (mut last, in_force) = (log.purged(group), members.index);
        let mut all = vec![members];
        for entry in log.entries_after(group, 0) {
            let entry = entry?;
            last = LogPosition { index: entry.index, term: entry.term };
            // Entries of other kinds than commands hold members.
            if entry.kind != 0 && entry.index > in_force {
                all.extend(Members::from_bytes(&entry.data));
            }
        }
        let sets =
            all.iter().flat_map(|of| [&of.voters, &of.outgoing]).filter(|set| !set.is_empty());
        Ok(Some(Self {
            group,
            node,
            term: last.term,
            index: last.index,
            voters,
            learners,
            replica,
            replica_max: all.iter().map(|of| of.replica_max).fold(replica, Ord::max),
            vote_term: log.state(group).map_or(0, |state| state.term),
            electorates: sets
                .map(|set| set.iter().map(|member| member.replica).collect())
                .collect(),
            schema: None,
        }))
    }

    /// Whether these replicas are a majority of every set of voters that this one knows.
    pub(super) fn has_majority_among(&self, survivors: &[Self]) -> bool {
        self.electorates.iter().all(|voters| {
            2 * survivors.iter().filter(|of| voters.contains(&of.replica)).count() > voters.len()
        })
    }
}
