//! A local shard's view of its group and of the other nodes.

use super::groups::{Group, Outcome};
use crate::peers::Peers;
use crate::peers::format::Call;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_cluster::{Node, ProposeError};
use vicinal_shard::{Replicas, Reply};
use vicinal_storage::Member;
use vicinal_types::{Error, GroupId, NodeId, ReplicaId};

pub(crate) struct Fellows {
    pub(super) group: GroupId,
    pub(crate) replica: ReplicaId,
    pub(super) began_shared: bool,
    pub(super) is_shared: AtomicBool,
    /// A joiner holds nothing until it has adopted a seed, so reads must not see it.
    pub(super) awaits_seed: AtomicBool,
    pub(super) node: Node<Group>,
    pub(super) peers: Arc<Peers>,
}

impl Replicas for Fellows {
    fn own(&self) -> ReplicaId {
        self.replica
    }

    fn began_shared(&self) -> bool {
        self.began_shared
    }

    fn is_shared(&self) -> bool {
        self.is_shared.load(Ordering::Acquire)
    }

    fn leader(&self) -> Option<Member> {
        let status = self.node.status(self.group)?;
        status.members.all().filter(|member| Some(member.node) == status.leader).min()
    }

    fn term(&self) -> u64 {
        self.node.status(self.group).map_or(0, |status| status.term)
    }

    fn members(&self) -> Vec<(Member, bool)> {
        let members = self.node.status(self.group).map(|status| status.members).unwrap_or_default();
        let mut all: Vec<_> = members.all().collect();
        all.sort_unstable();
        all.dedup();
        let is_alive = |member: &Member| {
            if member.node == self.peers.own() {
                return member.replica == self.replica;
            }
            let report = self.peers.board.live_report(member.node);
            let of_group = report.as_ref().and_then(|report| report.replicas.get(&self.group));
            of_group.is_some_and(|it| it.replica == member.replica && it.is_serving)
        };
        all.into_iter().map(|member| (member, is_alive(&member))).collect()
    }

    fn has_other_voter(&self) -> bool {
        let members = self.node.status(self.group).map(|status| status.members).unwrap_or_default();
        members.voters.iter().any(|voter| voter.replica != self.replica)
    }

    fn propose(&self, command: Bytes, done: Reply<()>) {
        let reply = move |outcome: Result<Outcome, ProposeError>| {
            done(match outcome {
                Ok(Outcome::Shard(Err((kind, reason)))) => Err(Error::new(kind, reason)),
                Ok(Outcome::Shard(Ok(_)) | Outcome::Catalogue(_)) => Ok(()),
                Err(error) => Err(error.into()),
            });
        };
        self.node.propose(self.group, command, Box::new(reply));
    }

    fn ask(&self, to: NodeId, is_bulk: bool, request: Bytes, done: Reply<Bytes>) {
        self.peers.ask(to, &Call::Shard { group: self.group, is_bulk, request }, done);
    }

    fn give_up(&self, reason: String) {
        self.peers.give_up(self.group, self.replica, reason);
    }
}
