//! Reads how far the replicas of a stopped node have come. Nothing is changed.

use crate::catalogue::{State, folder_of};
use crate::offline::verify::read_catalogue;
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use vicinal_cluster::Incarnation;
use vicinal_shard::{Findings, Lineage, LoggedSchema, fork_folder, last_schema};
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
    /// None in the survey of a release that does not look at splits.
    pub(super) forks: Option<Vec<ForkSurvey>>,
}

/// The first files of a split's child, which has no replica on this node yet.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ForkSurvey {
    pub(super) child: GroupId,
    /// The replica whose folder has them already, or has some of them.
    pub(super) replica: Option<ReplicaId>,
    pub(super) lineage: Lineage,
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
    #[serde(default)]
    pub(super) lineage: Lineage,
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
        let (mut replicas, groups) = (vec![own], directory.join(GROUPS_DIRECTORY));
        for group in log.groups().into_iter().filter(|group| *group != GroupId::CATALOGUE) {
            let Some(mut replica) = ReplicaSurvey::of(&log, group, node)? else { continue };
            let folder = groups.join(folder_of(group, replica.replica));
            // A recovery may write the log of a child before that has its files.
            let Some(lineage) = Lineage::of_replica(disk, &folder, &log, group)? else { continue };
            (replica.schema, replica.lineage) = (last_schema(disk, &folder, &log, group)?, lineage);
            replicas.push(replica);
        }
        let has_replica = |child| replicas.iter().any(|of| of.group == child);
        let forks = Some(ForkSurvey::all(disk, &groups, &log, has_replica)?);
        let catalogue = String::from_utf8_lossy(&state.encode()).into_owned();
        Ok(Self { cluster, node, incarnation, catalogue, replicas, forks })
    }

    pub(super) fn state(&self) -> Result<State> {
        State::decode(
            self.catalogue.as_bytes(),
            Path::new(&format!("the survey of node {}", self.node)),
        )
    }

    /// Whether this is the node of an earlier survey and has not run since. Its catalogue may have
    /// been moved to `recovered`, and the logs of its shards may have got the splits that were `added`.
    pub(super) fn continues(
        &self,
        earlier: &Self,
        recovered: LogPosition,
        added: impl Fn(GroupId, LogPosition) -> bool,
    ) -> bool {
        let place = |of: &ReplicaSurvey| (of.group, of.replica, of.term, of.index);
        let is_same = |(now, then): (&ReplicaSurvey, &ReplicaSurvey)| {
            let is_recovered = (now.term, now.index) == (recovered.term, recovered.index);
            let last = LogPosition { index: now.index, term: now.term };
            place(now) == place(then)
                || (now.group == GroupId::CATALOGUE && is_recovered)
                || ((now.group, now.replica) == (then.group, then.replica)
                    && added(now.group, last))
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

impl ForkSurvey {
    fn all(
        disk: &Arc<dyn Disk>,
        groups: &Path,
        log: &LogInspection,
        has_replica: impl Fn(GroupId) -> bool,
    ) -> Result<Vec<Self>> {
        let names = Findings { disk: Arc::clone(disk), files: Vec::new() }.names(groups)?;
        let replica_of = |name: &str| {
            let (group, replica) = name.split_once('.').unwrap_or((name, "1"));
            Some((GroupId(group.parse().ok()?), ReplicaId(replica.parse().ok()?)))
        };
        let folders = Vec::from_iter(names.iter().filter_map(|name| replica_of(name)));
        let forked = names.iter().filter_map(|name| name.strip_prefix("fork-")?.parse().ok());
        let children = folders.iter().map(|(group, _)| *group).chain(forked.map(GroupId));
        let mut forks = Vec::new();
        for child in BTreeSet::from_iter(children) {
            if child == GroupId::CATALOGUE || has_replica(child) {
                continue;
            }
            let awaits_seed = log.membership(child).is_some_and(|it| it.members.voters.is_empty());
            let own = folders.iter().filter(|of| of.0 == child).map(|(_, replica)| *replica).max();
            let read = |name: String| Lineage::of_folder(disk, &groups.join(name));
            let taken = own.map(|replica| read(folder_of(child, replica))).transpose()?.flatten();
            // Such a folder never takes a fork.
            let is_empty = awaits_seed || taken.as_ref().is_some_and(|it| it.splits.is_empty());
            let lineage = match taken.filter(|_| !is_empty) {
                Some(taken) => Some(taken),
                None => read(fork_folder(child))?,
            };
            let replica = own.filter(|_| !is_empty);
            forks.extend(lineage.map(|lineage| Self { child, replica, lineage }));
        }
        Ok(forks)
    }
}

impl ReplicaSurvey {
    /// The first replica of a child, which begins with the last split of a lineage.
    pub(super) fn of_child(
        group: GroupId,
        Member { replica, node }: Member,
        lineage: Lineage,
    ) -> Self {
        Self {
            group,
            node,
            term: lineage.term,
            index: lineage.index,
            voters: vec![node],
            learners: Vec::new(),
            replica,
            replica_max: replica,
            vote_term: lineage.term,
            electorates: Vec::new(),
            schema: None,
            lineage,
        }
    }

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
            lineage: Lineage::default(),
        }))
    }

    /// Whether these replicas are a majority of every set of voters that this one knows.
    pub(super) fn has_majority_among(&self, survivors: &[Self]) -> bool {
        self.electorates.iter().all(|voters| {
            2 * survivors.iter().filter(|of| voters.contains(&of.replica)).count() > voters.len()
        })
    }
}
