//! Makes a working cluster of stopped nodes whose other nodes are lost for good.
//!
//! Each survivor is surveyed. The plan depends on nothing but the surveys, so every machine can work
//! it out and apply its own share.
//!
//! All survivors get the same catalogue: the newest one, without the lost nodes. It stands behind
//! every entry that any of them has. A shard without a majority goes on from its newest replica
//! alone. The catalogue no longer names its other replicas, so a start drops them before they can
//! vote. The steward then makes new ones.

mod splits;
mod survey;

pub use survey::{ReplicaSurvey, Survey};

use crate::catalogue::{Keeper, Place, State};
use crate::peers::format::from_json;
use crate::start::opening::{GROUPS_DIRECTORY, check_directory};
use crate::start::outdated;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;
use vicinal_storage::{
    Disk, Log, LogEntry, LogOptions, LogPosition, ManifestStore, Member, Members, Membership,
    VoteState,
};
use vicinal_types::{Error, GroupId, NodeId, ReplicaId, Result};

/// The most voters of the catalogue.
const CATALOGUE_VOTERS_MAX: usize = 5;

/// The plan by which some nodes go on without all others.
#[derive(Debug)]
pub struct Recovery {
    /// The nodes that go on.
    pub survivors: Vec<NodeId>,
    /// The nodes that are given up. They are refused from then on.
    pub lost_nodes: Vec<NodeId>,
    /// The catalogue, then the shards.
    pub groups: Vec<GroupRecovery>,
    /// The peer addresses of all nodes, as the catalogue has them.
    pub addresses: Vec<String>,
    surveys: Vec<Survey>,
    /// The catalogue that all survivors get.
    state: State,
}

/// The plan for one Raft group.
#[derive(Clone, Debug)]
pub struct GroupRecovery {
    /// The group.
    pub group: GroupId,
    /// The database and name of its collection. None for the catalogue, and for unknown shards.
    pub collection: Option<(String, String)>,
    /// Its replicas on the survivors, the newest first.
    pub replicas: Vec<ReplicaSurvey>,
    /// How it goes on.
    pub fate: Fate,
    /// Its replica is the child of a split, which has yet to take its fork.
    is_unborn: bool,
    /// The splits that the log of its replica gets.
    added: Vec<LogEntry>,
}

/// How a group goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, serde::Serialize)]
#[serde(rename_all = "snake_case")]
pub enum Fate {
    /// A majority survives, and with it every acknowledged write.
    Intact,
    /// It goes on from its newest replica. Later writes are lost, if there were any.
    CutBack,
    /// No replica survives. The shard begins again without rows.
    Emptied,
    /// The surviving catalogue does not know its collection, so its rows are removed.
    Unknown,
}

impl Recovery {
    /// Plans how the surveyed nodes go on. All other nodes of their cluster are given up.
    ///
    /// # Errors
    /// `Invalid` unless the surveys are of different nodes of one cluster.
    pub fn plan(mut surveys: Vec<Survey>) -> Result<Self> {
        surveys.sort_by_key(Survey::node);
        let catalogues = replicas_of(&surveys, GroupId::CATALOGUE, |_| true);
        let newest =
            catalogues.first().and_then(|first| surveys.iter().find(|of| of.node() == first.node));
        let newest =
            newest.ok_or_else(|| Error::invalid("there is no survivor; name a data directory"))?;
        let mut state = newest.state()?;
        check_survivors(&surveys, newest, &state)?;
        let survivors: Vec<_> = surveys.iter().map(Survey::node).collect();
        let mut lost_nodes: Vec<_> = state.roster.nodes.keys().copied().collect();
        lost_nodes.retain(|node| !survivors.contains(node));
        let contacts = state.roster.nodes.values().map(|entry| &entry.applicant.contact);
        let addresses = contacts.map(|contact| contact.peer_address.clone()).collect();
        let is_intact = catalogues[0].has_majority_among(&catalogues);
        let position = LogPosition {
            index: catalogues.iter().map(|of| of.index).max().unwrap_or(0) + 1,
            term: catalogues.iter().map(|of| of.vote_term.max(of.term)).max().unwrap_or(0) + 1,
        };
        let fate = if is_intact { Fate::Intact } else { Fate::CutBack };
        let mut groups = vec![GroupRecovery::new(GroupId::CATALOGUE, None, catalogues, fate)];
        groups.extend(plan_shards(&surveys, &state));
        state.go_on_at(position, &survivors);
        if !is_intact {
            let seen =
                groups.iter().map(|of| of.group).fold(splits::last_child(&surveys), Ord::max);
            state.skip_unknown_numbers(seen);
        }
        for collection in Vec::from_iter(state.collections().map(|(id, _)| id)) {
            let (surveys, groups) = (&surveys[..], &mut groups);
            splits::Ending { surveys, state: &mut state, groups, collection }.run(fate);
        }
        for (turn, of) in groups[1..].iter().enumerate() {
            of.replicas
                .iter()
                .filter_map(|it| it.schema.as_ref())
                .for_each(|schema| state.catch_up_with(of.group, schema));
            match of.fate {
                Fate::Intact | Fate::Unknown => {}
                Fate::CutBack => state.keep_only(of.group, of.keeper()),
                Fate::Emptied => state.begin_anew(of.group, survivors[turn % survivors.len()]),
            }
        }
        state.resume_declared_splits();
        Ok(Self { survivors, lost_nodes, groups, addresses, surveys, state })
    }

    /// The id of the cluster, and the server's [secrets](crate::Engine::cluster_secrets).
    pub fn credentials(&self) -> ([u8; 16], &str) {
        (self.surveys[0].cluster, self.state.secrets_text())
    }

    /// Checks the [whereabouts](crate::Engine::whereabouts) that the node at an address has told.
    ///
    /// # Errors
    /// `Invalid` if it is or hears a node that would be given up.
    pub fn check_unheard(&self, address: &str, whereabouts: &[u8]) -> Result<()> {
        let heard: BTreeMap<NodeId, String> = from_json(whereabouts)?;
        let Some((node, at)) = heard.iter().find(|(node, _)| !self.survivors.contains(node)) else {
            return Ok(());
        };
        Err(Error::invalid(format!(
            "node {node} would be given up, and it runs at {at}, as the node at {address} says; stop it and name it as a survivor, or run `vicinal cluster fork` first if these directories are copies"
        )))
    }

    /// Changes the data directory of one survivor. It is safe to repeat, and must be repeated if it
    /// is interrupted.
    ///
    /// # Errors
    /// `Invalid` if the directory is no survivor's, or has changed since its survey. `Unavailable` if
    /// a server uses it or it cannot be written.
    pub fn apply(&self, disk: &Arc<dyn Disk>, directory: &Path) -> Result<()> {
        check_directory(&**disk, directory)?;
        let _lock = disk.lock(directory)?;
        let now = Survey::of_locked(disk, directory)?;
        let (node, position) = (now.node(), self.state.applied());
        let added = |group: GroupId, last: LogPosition| {
            let entries =
                self.groups.iter().filter(|of| of.group == group).flat_map(|of| &of.added);
            entries.map(|entry| (entry.index, entry.term)).any(|of| of == (last.index, last.term))
        };
        if !self.surveys.iter().any(|earlier| now.continues(earlier, position, added)) {
            return Err(Error::invalid(format!(
                "no survey fits node {node} as it is in {}; if it has run since its survey, survey all survivors again",
                directory.display()
            )));
        }
        let (mut log, _) =
            Log::open(Arc::clone(disk), &directory.join("log"), LogOptions::default())?;
        let cut_back = self.groups[1..].iter().filter(|of| of.fate == Fate::CutBack);
        let own = Vec::from_iter(cut_back.filter(|of| of.replicas[0].node == node));
        for of in own.iter().filter(|of| !of.is_unborn) {
            log.set_membership(of.group, of.membership())?;
        }
        log.sync()?;
        // From here until its log has moved, a start finds the catalogue ahead of that and refuses.
        let folder = directory.join(GROUPS_DIRECTORY).join(GroupId::CATALOGUE.to_string());
        ManifestStore::open(Arc::clone(disk), &folder)?.0.commit(&self.state.encode())?;
        own.iter().try_for_each(|of| of.add_splits(&mut log))?;
        log.sync()?;
        let membership = Membership { own: ReplicaId(node.0), members: self.catalogue_members() };
        log.adopt(GroupId::CATALOGUE, position, membership)?;
        log.set_vote(
            GroupId::CATALOGUE,
            VoteState { term: position.term, vote: 0, commit: position.index },
        )?;
        log.close()?;
        // The survivors agree on what they have, so nobody counts on what this one had.
        outdated::unmark(&**disk, directory)
    }

    fn catalogue_members(&self) -> Members {
        let member = |node: &NodeId| Member { replica: ReplicaId(node.0), node: *node };
        let mut voters: Vec<_> = self.survivors.iter().map(member).collect();
        let count = voters.len().min(CATALOGUE_VOTERS_MAX);
        let learners = voters.split_off(if count.is_multiple_of(2) { count - 1 } else { count });
        let (index, replica_max) =
            (self.state.applied().index, ReplicaId(self.state.roster.last.0));
        Members { index, replica_max, voters, outgoing: Vec::new(), learners }
    }
}

impl GroupRecovery {
    fn new(
        group: GroupId,
        collection: Option<(String, String)>,
        replicas: Vec<ReplicaSurvey>,
        fate: Fate,
    ) -> Self {
        Self { group, collection, replicas, fate, is_unborn: false, added: Vec::new() }
    }

    /// Says in a sentence which data may be lost.
    pub fn loss(&self) -> String {
        let things = match self.group {
            GroupId::CATALOGUE => "changes of collections, users and keys",
            _ => "writes",
        };
        match (self.fate, self.replicas.first()) {
            (Fate::Intact, _) => "nothing: a majority survives".to_owned(),
            (Fate::CutBack, Some(ReplicaSurvey { index, node, .. })) => {
                format!("any {things} after entry {index} of node {node}")
            }
            (Fate::CutBack | Fate::Emptied, _) => "all its rows: no replica survives".to_owned(),
            (Fate::Unknown, _) => "all its rows: the catalogue lacks its collection".to_owned(),
        }
    }

    /// Entries up to the members' index count as committed, and cannot change them again.
    fn membership(&self) -> Membership {
        let (Keeper { member, replica_max }, index) = (self.keeper(), self.replicas[0].index);
        let members = Members { index, replica_max, ..Members::founders(vec![member]) };
        Membership { own: member.replica, members }
    }

    /// Writes the splits that the catalogue has, and the log lacks.
    fn add_splits(&self, log: &mut Log) -> Result<()> {
        let (group, ReplicaSurvey { index, term, .. }) = (self.group, &self.replicas[0]);
        if self.is_unborn {
            log.forget(group)?;
        }
        let Some(last) = self.added.last() else { return Ok(()) };
        if self.is_unborn {
            log.adopt(group, LogPosition { index: *index, term: *term }, self.membership())?;
        }
        if log.state(group).is_none_or(|vote| vote.term < last.term) {
            log.set_vote(group, VoteState { term: last.term, vote: 0, commit: *index })?;
        }
        Ok(log.append(group, &self.added)?)
    }

    fn keeper(&self) -> Keeper {
        let ReplicaSurvey { replica, node, .. } = self.replicas[0];
        let replica_max = self.replicas.iter().map(|of| of.replica_max).max().unwrap_or(replica);
        Keeper { member: Member { replica, node }, replica_max }
    }
}

fn check_survivors(surveys: &[Survey], newest: &Survey, state: &State) -> Result<()> {
    let first = newest.node();
    for (at, survey) in surveys.iter().enumerate() {
        let node = survey.node();
        let known = state.roster.nodes.get(&node).map(|entry| entry.applicant.incarnation);
        let problem = if survey.cluster != newest.cluster {
            format!("nodes {first} and {node} belong to different clusters")
        } else if at > 0 && surveys[at - 1].node() == node {
            format!("node {node} is named twice")
        } else if survey.forks.is_none() {
            return Err(Error::invalid(format!(
                "the survey of node {node} is of an earlier release, which overlooks splits; write it again with this one"
            )));
        } else if known != Some(survey.incarnation) {
            format!(
                "node {node} was removed from the cluster, as the catalogue of node {first} says"
            )
        } else {
            continue;
        };
        return Err(Error::invalid(format!("{problem}; leave one out")));
    }
    Ok(())
}

/// The plans for the catalogue's shards, and for those that were made after its last entry.
fn plan_shards(surveys: &[Survey], state: &State) -> Vec<GroupRecovery> {
    let mut groups = Vec::new();
    for (_, entry) in state.collections() {
        let collection = Some((entry.database.clone(), entry.spec.name.clone()));
        for Place { group, copies, .. } in entry.places.iter() {
            let is_named =
                |of: &ReplicaSurvey| copies.on(of.node).is_some_and(|it| it.replica == of.replica);
            // An earlier replica that the catalogue does not name may have lost its folder already.
            let replicas =
                replicas_of(surveys, *group, |of| is_named(of) || of.replica > copies.last);
            let is_known = replicas.iter().all(|of| of.replica_max <= copies.last);
            let fate = match replicas.first() {
                None => Fate::Emptied,
                Some(newest) if is_known && newest.has_majority_among(&replicas) => Fate::Intact,
                Some(_) => Fate::CutBack,
            };
            groups.push(GroupRecovery::new(*group, collection.clone(), replicas, fate));
        }
    }
    let all = surveys.iter().flat_map(|survey| &survey.replicas).map(|of| of.group);
    for group in all.filter(|group| state.is_later(*group)).collect::<BTreeSet<_>>() {
        let replicas = replicas_of(surveys, group, |_| true);
        groups.push(GroupRecovery::new(group, None, replicas, Fate::Unknown));
    }
    groups
}

/// The replicas of a group that count, the newest first. They compare as in an election.
fn replicas_of(
    surveys: &[Survey],
    group: GroupId,
    counts: impl Fn(&ReplicaSurvey) -> bool,
) -> Vec<ReplicaSurvey> {
    let all = surveys.iter().flat_map(|survey| &survey.replicas);
    let mut replicas: Vec<_> = all.filter(|of| of.group == group && counts(of)).cloned().collect();
    replicas.sort_by_key(|of| std::cmp::Reverse((of.term, of.index)));
    replicas
}
