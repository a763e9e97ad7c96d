//! Compares the digests of a replica's segments with those of the others.

use crate::shard::Shard;
use crate::shard::asking::Request;
use crate::shard::files::digest;
use crate::shard::replica::Replicas;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use vicinal_storage::Member;
use vicinal_types::{ReplicaId, SegmentId};

/// The pause between two comparisons. Replicas whose segments are known to be equal are not asked.
const PAUSE: Duration = Duration::from_secs(1);

pub(super) type Digests = BTreeMap<SegmentId, u64>;

/// The digests that the other replicas have told.
#[derive(Debug, Default)]
pub(super) struct Agreement {
    compared_at: Option<Instant>,
    heard: BTreeMap<ReplicaId, Digests>,
    /// The replicas whose answers are awaited.
    asked: BTreeSet<ReplicaId>,
    /// The differences that are counted already.
    counted: BTreeSet<(ReplicaId, SegmentId)>,
}

impl Shard {
    /// The digests of all sealed segments.
    pub(crate) fn digests(&self) -> Digests {
        self.base.state.read().digests().collect()
    }

    /// Queues the digests of segments from before the shard was replicated. The next flush stores
    /// them.
    pub(super) fn request_digests(self: &Arc<Self>) {
        let state = self.base.state.read();
        let lacking = state.sealed.iter().filter(|of| of.digest.is_none());
        let files: Vec<_> = lacking.map(|of| Arc::clone(&of.view.file)).collect();
        drop(state);
        let Some(background) = self.base.background.upgrade().filter(|_| !files.is_empty()) else {
            return;
        };
        if self.comparing.is_digesting.swap(true, Ordering::AcqRel) {
            return;
        }
        let shard = Arc::clone(self);
        let submitted = background.scalar_builders().submit(move || {
            for file in files.iter().take_while(|_| shard.base.cancel.check().is_ok()) {
                let (digest, mut state) = (digest(&file.rows), shard.base.state.write());
                if let Some(at) = state.sealed_at(file.id) {
                    state.sealed[at].digest = Some(digest);
                }
            }
            shard.comparing.is_digesting.store(false, Ordering::Release);
        });
        if submitted.is_err() {
            self.comparing.is_digesting.store(false, Ordering::Release);
        }
    }

    /// Judges the answers so far, and asks each living replica whose last answer is not equal.
    pub(super) fn compare_digests(self: &Arc<Self>, peers: &dyn Replicas) {
        let now = self.base.clock.now();
        if self.comparing.agreement.lock().compared_at.is_some_and(|at| now < at + PAUSE) {
            return;
        }
        let (own, members, me) = (self.digests(), peers.members(), peers.own());
        let leader = peers.leader().map(|leader| leader.replica);
        let is_member = |replica: &ReplicaId| members.iter().any(|(of, _)| of.replica == *replica);
        let mut agreement = self.comparing.agreement.lock();
        agreement.compared_at = Some(now);
        agreement.heard.retain(|replica, _| is_member(replica));
        agreement.counted.retain(|(replica, of)| is_member(replica) && own.contains_key(of));
        self.count_differences(&mut agreement, &own);
        let outvoted = agreement.outvoted(&own, members.len(), leader);
        let living = members.iter().filter(|(of, is_alive)| *is_alive && of.replica != me);
        let is_due = |member: &Member| {
            let is_equal = agreement.heard.get(&member.replica) == Some(&own);
            !is_equal && !own.is_empty() && agreement.asked.insert(member.replica)
        };
        let due: Vec<_> = living.map(|(member, _)| *member).filter(is_due).collect();
        drop(agreement);
        if let Some(segment) = outvoted {
            self.base.leave_layout(&format!(
                "its segment {segment} has other rows than that of the other replicas"
            ));
        }
        for Member { replica, node } in due {
            let shard = Arc::downgrade(self);
            let hear = move |answer: vicinal_types::Result<bytes::Bytes>| {
                let Some(shard) = shard.upgrade() else { return };
                let digests = answer.ok().and_then(|bytes| serde_json::from_slice(&bytes).ok());
                let mut agreement = shard.comparing.agreement.lock();
                agreement.asked.remove(&replica);
                agreement.heard.extend(digests.map(|digests| (replica, digests)));
            };
            peers.ask(node, false, Request::Digests.encode(), Box::new(hear));
        }
    }

    fn count_differences(&self, agreement: &mut Agreement, own: &Digests) {
        for (replica, digests) in &agreement.heard {
            for (segment, there) in digests {
                if let Some(here) = own.get(segment).filter(|here| *here != there)
                    && agreement.counted.insert((*replica, *segment))
                {
                    self.base.background.upgrade().inspect(|of| of.count_digest_mismatch());
                    tracing::error!(group = %self.group, %segment, "replicas differ: the digest is {here:016x} here, and {there:016x} on replica {replica}");
                }
            }
        }
    }
}

impl Agreement {
    /// A segment for which most members agree on another digest. Of two members, the leader wins.
    fn outvoted(
        &self,
        own: &Digests,
        member_count: usize,
        leader: Option<ReplicaId>,
    ) -> Option<SegmentId> {
        let is_outvoted = |segment: &SegmentId, here: &u64| {
            let told = || self.heard.iter().filter_map(|(of, all)| Some((*of, all.get(segment)?)));
            told().filter(|(_, there)| *there != here).any(|(replica, there)| {
                let agreeing = told().filter(|(_, other)| *other == there).count();
                2 * agreeing > member_count || (member_count == 2 && Some(replica) == leader)
            })
        };
        own.iter().find(|(segment, here)| is_outvoted(segment, here)).map(|(segment, _)| *segment)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_replica_that_most_others_contradict_gives_up() {
        let check = |others: &[u64], member_count, leader, expected| {
            let of = |digest: u64| Digests::from([(SegmentId(4), digest)]);
            let heard = (2..).zip(others).map(|(at, digest)| (ReplicaId(at), of(*digest)));
            let agreement = Agreement { heard: heard.collect(), ..Agreement::default() };
            let outvoted = agreement.outvoted(&of(1), member_count, Some(ReplicaId(leader)));
            assert_eq!(outvoted.is_some(), expected, "{others:?} of {member_count}");
        };
        check(&[1, 1], 3, 2, false);
        check(&[7, 1], 3, 2, false);
        check(&[7], 3, 2, false);
        check(&[7, 8], 3, 2, false);
        check(&[7, 7], 3, 1, true);
        check(&[7, 7], 5, 2, false);
        check(&[7, 7, 1, 7], 5, 2, true);
        check(&[7], 2, 2, true);
        check(&[7], 2, 1, false);
    }
}
