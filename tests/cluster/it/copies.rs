//! Holds the answers' counts of copies against the disks, and finds the early answers that were lost.

use crate::registers::{Outcome, Write};
use crate::world::World;
use rand::RngExt as _;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use vicinal_cluster::{Ack, Acked};
use vicinal_storage::{Log, LogOptions, LogPosition, Member, Survivors};
use vicinal_types::{GroupId, NodeId};

pub(crate) const EVENTS: &[&str] = &[
    "copies: looked up on the disks",
    "all: answered with every copy",
    "all: answered with fewer copies",
    "own: answered before the commit",
    "own: answered by a majority instead",
    "own: an answered write is lost",
    "own: an answered write outlives its leader",
];

/// The share of the answers for which the disks are read. Reading them for all would take as long as
/// the rest of the run.
const LOOKED_UP_SHARE: f64 = 0.02;

/// How an attempt was proposed.
#[derive(Clone, Copy)]
pub(crate) struct Proposed {
    pub(crate) write: Write,
    pub(crate) ack: Ack,
    pub(crate) node: NodeId,
    /// The index of that node's members.
    pub(crate) members: u64,
}

/// A write that was answered before its commit.
pub(crate) struct Early {
    write: Write,
    position: LogPosition,
    checked_at: u64,
    /// The leader's voters at that moment.
    voters: Vec<Member>,
}

impl World<'_> {
    /// Checks that an answer names no more copies than there are.
    pub(crate) fn check_copies(&mut self, id: GroupId, proposed: Proposed, acked: &Acked<Outcome>) {
        let Proposed { write, ack, node, members } = proposed;
        let group = self.groups.get_mut(&id).unwrap();
        let (ledger, index) = (&group.ledger, acked.index);
        let (led_term, led_voters) = ledger.last_lead(node);
        let term = if acked.outcome.is_some() { ledger.term_of(index, write) } else { led_term };
        let (position, copies) = (LogPosition { index, term }, acked.copies as usize);
        let explains = |voters: &Vec<Member>| {
            voters.len() == acked.voters as usize && ledger.holders(voters, position) >= copies
        };
        let is_explained = ledger.members_since(members).any(|it| explains(&it.voters));
        assert!(is_explained, "{acked:?} names more copies than there are");
        match (ack, acked.outcome) {
            (Ack::Quorum, Some(_)) => {}
            (Ack::All { .. }, Some(_)) => self.trace.count(match acked.copies == acked.voters {
                true => "all: answered with every copy",
                false => "all: answered with fewer copies",
            }),
            (Ack::Own { .. }, Some(_)) => self.trace.count("own: answered by a majority instead"),
            (Ack::Own { checked_at }, None) => {
                self.trace.count("own: answered before the commit");
                assert!(copies >= 1, "{acked:?} is not on the leader's disk");
                group.early.push(Early {
                    write,
                    position,
                    checked_at,
                    voters: led_voters.to_vec(),
                });
            }
            (Ack::Quorum | Ack::All { .. }, None) => panic!("{ack:?} has no outcome"),
        }
        if ledger.members().index != members {
            return;
        }
        assert!(acked.outcome.is_none() || 2 * acked.copies > acked.voters, "{acked:?} is too few");
        let voters = ledger.members().voters.clone();
        if self.rng.random_bool(LOOKED_UP_SHARE) {
            self.trace.count("copies: looked up on the disks");
            let found = voters.iter().filter(|voter| self.would_keep(voter.node, id, position));
            assert!(found.count() >= copies, "{acked:?} is on fewer disks than it says");
        }
    }

    /// The attempts that were answered early and are not in the final log.
    ///
    /// Such a write may be lost only if no majority of its leader's voters ever synced it in that
    /// term. One that is kept has no barrier and no earlier term behind the index of its check.
    pub(crate) fn lost_writes(&mut self, id: GroupId) -> BTreeSet<u64> {
        let (group, mut lost) = (&self.groups[&id], BTreeSet::new());
        for Early { write, position, checked_at, voters } in &group.early {
            let is_safe = 2 * group.ledger.holders(voters, *position) > voters.len();
            let mut since = group.ledger.commands(checked_at + 1..=position.index).rev();
            if since.next() != Some((*position, *write)) {
                assert!(!is_safe, "{write:?} is lost, although a majority had it");
                self.trace.count("own: an answered write is lost");
                lost.insert(write.attempt);
                continue;
            }
            let barrier = since.find(|(at, other)| at.term != position.term || other.is_barrier());
            assert_eq!(barrier, None, "{write:?} was answered early across a barrier");
            if !is_safe {
                self.trace.count("own: an answered write outlives its leader");
            }
        }
        lost
    }

    /// Whether a node would have an entry if its power failed now. A lost disk cannot be asked.
    fn would_keep(&self, node: NodeId, group: GroupId, position: LogPosition) -> bool {
        let host = self.host(node);
        let disk = host.disk.fork(0);
        disk.crash_leaving(Survivors::Nothing);
        disk.set_capacity(None);
        let (log, _) = Log::open(Arc::new(disk), Path::new("log"), LogOptions::default()).unwrap();
        host.is_lost
            || log.purged(group).index >= position.index
            || log.term(group, position.index).unwrap() == Some(position.term)
    }
}
