//! One group's true history, and the things that must hold after every step.

use crate::registers::{State, Write};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_cluster::{Committed, GroupStatus};
use vicinal_cluster_tests::Trace;
use vicinal_storage::{LogPosition, Member, Members};

pub(crate) const EVENTS: &[&str] = &[
    "leader: elected",
    "leader: steps down as a learner",
    "members: a learner is added",
    "members: a learner is removed",
    "members: joint",
    "members: more voters",
    "members: fewer voters",
    "members: a voter is replaced",
];

/// The first replica to get somewhere writes the ledger. All others are held against it.
pub(crate) struct Ledger {
    /// The committed commands by index, with their terms.
    commands: BTreeMap<u64, (u64, Bytes)>,
    /// The highest index that any replica has applied.
    pub(crate) applied: u64,
    /// States by the index of their last command.
    states: BTreeMap<u64, State>,
    leaders: BTreeMap<u64, Member>,
    /// The terms whose leader became a learner.
    demoted: BTreeSet<u64>,
    /// All members that were ever in force, by their index.
    members: BTreeMap<u64, Members>,
    /// The latest members that one of their own voters has on disk.
    pub(crate) confirmed: Members,
}

impl Ledger {
    pub(crate) fn new(founders: Members) -> Self {
        Self {
            commands: BTreeMap::new(),
            applied: 0,
            states: [(0, State::default())].into(),
            leaders: BTreeMap::new(),
            demoted: BTreeSet::new(),
            members: [(0, founders.clone())].into(),
            confirmed: founders,
        }
    }

    /// The latest members that are in force anywhere.
    pub(crate) fn members(&self) -> &Members {
        self.members.values().next_back().unwrap()
    }

    /// The committed writes in their order, with their indexes.
    pub(crate) fn writes(&self) -> impl Iterator<Item = (u64, Write)> {
        self.commands.iter().map(|(index, (_, data))| (*index, Write::from_bytes(data)))
    }

    /// Committed entries never change, and equal entries give equal states.
    pub(crate) fn reached(
        &mut self,
        position: LogPosition,
        commands: Vec<Committed>,
        state: State,
    ) {
        for Committed { index, term, data } in commands {
            if index > self.applied {
                self.commands.insert(index, (term, data));
            } else {
                let known = self.commands.get(&index);
                assert_eq!(
                    known,
                    Some(&(term, data)),
                    "two replicas applied different entries {index}"
                );
            }
        }
        self.applied = self.applied.max(position.index);
        let last =
            self.commands.range(..=position.index).next_back().map_or(0, |(index, _)| *index);
        let known = self.states.entry(last).or_insert_with(|| state.clone());
        assert_eq!(*known, state, "two replicas have different states at {}", position.index);
    }

    /// A term has one leader, which is a voter, and an index has one set of members.
    pub(crate) fn observe(&mut self, own: Member, status: &GroupStatus, trace: &mut Trace) {
        let GroupStatus { term, members, .. } = status;
        if status.is_leader {
            let leader = self.leaders.entry(*term).or_insert_with(|| {
                trace.count("leader: elected");
                own
            });
            assert_eq!(*leader, own, "term {term} has two leaders");
        }
        let votes = members.voters.contains(&own) || members.outgoing.contains(&own);
        if !votes && self.leaders.get(term) == Some(&own) {
            assert!(!status.is_leader, "{own:?} leads without a vote in {members:?}");
            if members.learners.contains(&own) && self.demoted.insert(*term) {
                trace.count("leader: steps down as a learner");
            }
        }
        if members.voters.is_empty() {
            return;
        }
        if let Some(known) = self.members.get(&members.index) {
            assert_eq!(known, members, "two replicas have different members");
        } else {
            trace.note(format_args!("members {members:?}"));
            check_succession(self.members(), members, trace);
            self.members.insert(members.index, members.clone());
        }
        if members.index > self.confirmed.index && members.voters.contains(&own) {
            self.confirmed = members.clone();
        }
    }
}

/// Every majority of some members meets every majority of the next, because both need a majority
/// of the same voters.
fn check_succession(last: &Members, next: &Members, trace: &mut Trace) {
    let shared = if next.is_joint() { &next.outgoing } else { &next.voters };
    assert!(
        next.index > last.index && *shared == last.voters && !(last.is_joint() && next.is_joint()),
        "the majorities of {last:?} and {next:?} need not meet"
    );
    if next.learners.iter().any(|learner| !last.learners.contains(learner)) {
        trace.count("members: a learner is added");
    }
    if last.learners.iter().any(|learner| next.get(learner.replica).is_none()) {
        trace.count("members: a learner is removed");
    }
    if next.is_joint() {
        trace.count("members: joint");
    }
    if last.is_joint() {
        trace.count(match next.voters.len().cmp(&last.outgoing.len()) {
            std::cmp::Ordering::Greater => "members: more voters",
            std::cmp::Ordering::Less => "members: fewer voters",
            std::cmp::Ordering::Equal => "members: a voter is replaced",
        });
    }
}
