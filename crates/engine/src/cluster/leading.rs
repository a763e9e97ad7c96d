//! The leader's side of a command: the checks that only it can make, and the proposal.

use super::{Cluster, title};
use crate::catalogue::{CatalogueOutcome, Outcome};
use crate::peers::format::Failure;
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster::{Ack, Acked, GroupStatus, ProposeError};
use vicinal_planner::ShardFacts;
use vicinal_shard::WriteOutcome;
use vicinal_shard::command::format::{self, Kind};
use vicinal_shard::{Copies, Entered, Shard};
use vicinal_types::{
    Cancel, Error, ErrorKind, GroupId, NodeId, Replication, Result, Scaling, ShardId, SlotRange,
};

/// The outcome of a command that was applied.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(crate) enum Applied {
    /// With an index at or after the command's.
    Catalogue(CatalogueOutcome, u64),
    Shard(#[serde(with = "SentOutcome")] WriteOutcome),
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "WriteOutcome")]
struct SentOutcome {
    inserted: u64,
    replaced: u64,
    deleted: u64,
    left_out: Vec<u32>,
    positions: Vec<(ShardId, u64)>,
    #[serde(default)]
    copies: Option<Copies>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_outdated: bool,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    first_slots: Option<SlotRange>,
}

/// A node's answer to a command.
#[derive(Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub(super) enum Verdict {
    Applied(Applied),
    /// The group's state machine refused it. Another leader would do the same.
    Failed(Failure),
    /// It did not get into the log, and its caller has to wait or ask for less.
    Refused(Failure),
    /// It did not get into the log, but may shortly. The node names the leader if it knows one.
    Later(Failure, Option<NodeId>),
    /// It may be applied or not.
    Unknown(Failure),
}

impl Cluster {
    /// Proposes a command if this node leads its group. `cancel` ends the trial of its filter.
    pub(super) fn lead(
        self: &Arc<Self>,
        group: GroupId,
        command: Bytes,
        cancel: Option<Cancel>,
        done: impl FnOnce(Verdict) + Send + 'static,
    ) {
        let status = self.node.status(group).filter(|status| status.stopped.is_none());
        let Some(status) = status.as_ref().filter(|status| status.is_leader) else {
            let leader = status.and_then(|status| status.leader);
            return done(verdict_of(ProposeError::NotLeader { group, leader }));
        };
        if let Err(error) = self.check_voters(group, status) {
            return done(Verdict::Refused(error.into()));
        }
        if let Err(error) = self.admit(group, &command) {
            let is_passing =
                error.kind() == ErrorKind::Unavailable || self.will_hand_over(group, status);
            let failure = error.into();
            return done(if is_passing {
                Verdict::Later(failure, None)
            } else {
                Verdict::Refused(failure)
            });
        }
        let this = Arc::clone(self);
        self.catalogue.before_proposing(group, command, cancel, move |ready| match ready {
            Ok(ready) => this.propose(group, ready, done),
            Err(error) => done(Verdict::Refused(error.into())),
        });
    }

    fn propose(
        &self,
        group: GroupId,
        (command, entered): (Bytes, Entered),
        done: impl FnOnce(Verdict) + Send + 'static,
    ) {
        let (ack, is_strict) = self.ack_of(group, &command);
        let node = self.node.clone();
        let reply = move |acked: Result<Acked<Outcome>, ProposeError>| {
            let Acked { outcome, index, copies: synced, voters } = match acked {
                Ok(acked) => acked,
                Err(error) => return done(verdict_of(error)),
            };
            if outcome.is_none() {
                entered.until_applied(index);
            } else {
                drop(entered);
            }
            let copies = Some(Copies { synced, voters, is_pending: outcome.is_none() });
            let pending = || WriteOutcome { positions: vec![(group, index)], ..Default::default() };
            done(match outcome.unwrap_or_else(|| Outcome::Shard(Ok(pending()))) {
                Outcome::Shard(Ok(outcome)) if is_strict && synced < voters && !outcome.is_outdated => {
                    Verdict::Failed(Error::unavailable(format!(
                        "the write is applied, but only {synced} of the {voters} voters of shard {group} have it, and `sync_strict` asks for all; repeat it with the same request id"
                    )).in_doubt().into())
                }
                Outcome::Shard(Ok(outcome)) => {
                    Verdict::Applied(Applied::Shard(WriteOutcome { copies, ..outcome }))
                }
                Outcome::Catalogue(Ok(outcome)) => {
                    let applied = node.status(group).map_or(0, |status| status.applied);
                    Verdict::Applied(Applied::Catalogue(outcome, applied))
                }
                Outcome::Shard(Err((kind, why))) | Outcome::Catalogue(Err((kind, why))) => {
                    Verdict::Failed(Error::new(kind, why).into())
                }
            });
        };
        self.node.propose_with(group, command, ack, Box::new(reply));
    }

    /// The settings of a shard's collection, and the shard.
    fn scaling_of(&self, group: GroupId) -> Option<(Scaling, Arc<Shard>)> {
        let shard = Arc::clone(self.catalogue.hosted().get(&group)?.seeded()?);
        Some((self.catalogue.names().numbered(shard.collection())?.info.spec.scaling, shard))
    }

    /// When a command is answered, and whether it then fails unless all voters have it.
    fn ack_of(&self, group: GroupId, command: &[u8]) -> (Ack, bool) {
        let Some((scaling, shard)) = self.scaling_of(group) else { return (Ack::Quorum, false) };
        if scaling.replication == Replication::Sync {
            let wait = Duration::from_millis(scaling.sync_wait_ms.into());
            return (Ack::All { wait }, scaling.sync_strict);
        }
        // The index is read first, so that the shard has applied all before it.
        let status = (scaling.replication == Replication::Async).then(|| self.node.status(group));
        let status = status.flatten().filter(|_| shard.is_sure_of(command));
        (status.map_or(Ack::Quorum, |status| Ack::Own { checked_at: status.applied }), false)
    }

    /// Refuses a write that must reach all voters while one of them is away.
    fn check_voters(&self, group: GroupId, status: &GroupStatus) -> Result<()> {
        let is_strict =
            |(of, _): (Scaling, _)| of.sync_strict && of.replication == Replication::Sync;
        if !self.scaling_of(group).is_some_and(is_strict) {
            return Ok(());
        }
        let (has, due) = (status.members.voters.len(), self.voters_due(group));
        if has < due {
            return Err(Error::unavailable(format!(
                "`sync_strict` asks for {due} voters of shard {group}, and it has {has} while the others are copied; wait until `vicinal cluster status` shows no moves"
            )));
        }
        let nodes = status.members.voters.iter().map(|voter| voter.node);
        match Vec::from_iter(nodes.filter(|node| !self.peers.board.is_alive(*node)))[..] {
            [] => Ok(()),
            ref away => Err(Error::unavailable(format!(
                "`sync_strict` asks for all voters of shard {group}, and nothing is heard from {}; bring them back, or declare `sync_strict: false`",
                super::named(away)
            ))),
        }
    }

    /// The declared voters of a shard, as far as the nodes allow. A restored shard begins with one.
    fn voters_due(&self, group: GroupId) -> usize {
        let (hosted, names, roster) =
            (self.catalogue.hosted(), self.catalogue.names(), self.peers.roster());
        let live = hosted.get(&group).and_then(|hosted| names.numbered(hosted.collection));
        let staying = roster.nodes.values().filter(|node| !node.is_draining).count().max(1);
        let facts = ShardFacts {
            replicas_declared: live.and_then(|live| live.info.spec.replicas),
            ..ShardFacts::default()
        };
        (facts.voters_asked().min(staying) - 1) | 1
    }

    /// A command that this program cannot apply would stop the group on every replica.
    fn admit(&self, group: GroupId, command: &Bytes) -> Result<()> {
        let (envelope, _) = format::decode(command).map_err(|error| {
            Error::invalid(format!("a command for {} cannot be read", title(group)))
                .caused_by(error)
        })?;
        if group == GroupId::CATALOGUE {
            return Ok(());
        }
        let (hosted, names) = (self.catalogue.hosted(), self.catalogue.names());
        let shard = hosted.get(&group).and_then(|hosted| hosted.seeded());
        let known = names.numbered(envelope.collection).map(|live| live.info.schema_version);
        let Some(shard) = shard.filter(|_| known >= Some(envelope.schema_version)) else {
            let own = self.peers.own();
            return Err(Error::unavailable(format!(
                "node {own} leads shard {group} and does not know its latest declaration yet; retry"
            )));
        };
        self.check_clock(envelope.collection)?;
        shard.check_writable()?;
        if !matches!(envelope.kind, Kind::Delete | Kind::DeleteWhere) {
            self.background.disk_room().check_write()?;
            self.background.budget().check_write()?;
        }
        shard.prepare(command)?;
        self.background.budget().add(command.len() as u64);
        self.background.disk_room().admit(command.len() as u64);
        Ok(())
    }

    fn will_hand_over(&self, group: GroupId, status: &GroupStatus) -> bool {
        self.should_not_lead(group) && self.successor(group, status).is_some()
    }
}

fn verdict_of(error: ProposeError) -> Verdict {
    let failure = Error::from(error.clone()).into();
    match error {
        ProposeError::NotLeader { leader, .. } => Verdict::Later(failure, leader),
        ProposeError::Deposed { .. }
        | ProposeError::UnknownGroup { .. }
        | ProposeError::GroupRemoved { .. }
        | ProposeError::GroupStopped { .. }
        | ProposeError::LogFailed { .. }
        | ProposeError::Stopping => Verdict::Unknown(failure),
        ProposeError::Full { .. }
        | ProposeError::FullBytes { .. }
        | ProposeError::TooLarge { .. }
        | ProposeError::Empty { .. }
        | ProposeError::ReadsFull { .. }
        | ProposeError::NotFresh { .. }
        | ProposeError::ChangeRefused { .. } => Verdict::Refused(failure),
    }
}
