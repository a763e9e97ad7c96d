//! A requested change of a group's members, and the rules that it must keep.

use std::collections::BTreeSet;
use vicinal_storage::{Member, Members};
use vicinal_types::limits;

/// The members that a group should have.
///
/// A replica begins as a learner, with a higher number than any before it. It may then become a
/// voter, a learner again, and it may be left out. It never comes back, and never moves to another node.
///
/// A node runs one replica of a group. A new learner may still share the node of a voter that is
/// broken and no longer runs, to take its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MemberChange {
    /// The [index](Members::index) of the members that this change is based on. It is refused if
    /// they have changed since.
    pub after: u64,
    /// The voters: 1, 3, 5 or 7. An even number would need more of them for a majority and survive
    /// no more failures.
    pub voters: Vec<Member>,
    /// The learners.
    pub learners: Vec<Member>,
}

impl MemberChange {
    /// The members that follow `now`, without their index. If the voters differ, these are joint.
    pub(crate) fn next(mut self, now: &Members) -> Result<Members, String> {
        if self.after != now.index || now.is_joint() {
            return Err("its members have changed meanwhile; read them again".to_owned());
        }
        self.voters.sort_unstable();
        self.learners.sort_unstable();
        check_shape(&self.voters, &self.learners)?;
        let is_member = |member: &Member| now.all().any(|known| known == *member);
        if let Some(new) = self.voters.iter().find(|voter| !is_member(voter)) {
            let Member { replica, node } = new;
            return Err(format!(
                "replica {replica} on node {node} is no member; add it as a learner first"
            ));
        }
        for learner @ Member { replica, .. } in &self.learners {
            if !is_member(learner) && *replica <= now.replica_max {
                let max = now.replica_max;
                return Err(format!(
                    "replica {replica} cannot become a learner; give it a number above {max}"
                ));
            }
        }
        let numbers = self.learners.iter().map(|learner| learner.replica);
        let is_same_vote = self.voters.len() == now.voters.len()
            && self.voters.iter().all(|voter| now.voters.contains(voter));
        Ok(Members {
            index: 0,
            replica_max: numbers.fold(now.replica_max, Ord::max),
            outgoing: if is_same_vote { Vec::new() } else { now.voters.clone() },
            voters: self.voters,
            learners: self.learners,
        })
    }
}

/// Checks the number of members, and that no replica or node comes twice.
pub(crate) fn check_shape(voters: &[Member], learners: &[Member]) -> Result<(), String> {
    let (count, max) = (voters.len(), limits::VOTERS_MAX);
    if count.is_multiple_of(2) || count > max {
        return Err(format!("{count} voters are not an odd number from 1 to {max}"));
    }
    let (count, max) = (count + learners.len(), limits::NODES_MAX);
    if count > max {
        return Err(format!("{count} replicas are more than the limit of {max}"));
    }
    let (mut replicas, mut nodes) = (BTreeSet::new(), BTreeSet::new());
    for member @ Member { replica, node } in voters.iter().chain(learners) {
        if replica.0 == 0 || !replicas.insert(replica) {
            return Err(format!("the replica number {replica} is zero or comes twice"));
        }
        let succeeds = |voter: &Member| voter.node == *node && voter.replica < *replica;
        let is_successor = learners.contains(member) && voters.iter().any(succeeds);
        if !nodes.insert((node, is_successor)) {
            return Err(format!("node {node} would hold two replicas; choose another node"));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::{NodeId, ReplicaId};

    fn members(numbers: &[(u64, u64)]) -> Vec<Member> {
        let member = |&(replica, node)| Member { replica: ReplicaId(replica), node: NodeId(node) };
        numbers.iter().map(member).collect()
    }

    #[test]
    fn changes_keep_the_rules_or_say_which_they_break() {
        let three = [(1, 1), (2, 2), (3, 3)];
        let (voters, learners) = (members(&three), members(&[(5, 4)]));
        let now =
            Members { index: 9, replica_max: ReplicaId(5), voters, learners, outgoing: vec![] };
        let next = |after, voters: &[_], learners: &[_]| {
            MemberChange { after, voters: members(voters), learners: members(learners) }.next(&now)
        };
        let refused = |outcome: Result<Members, String>, reason: &str| {
            assert!(outcome.as_ref().is_err_and(|text| text.contains(reason)), "{outcome:?}");
        };
        refused(next(8, &three, &[]), "changed meanwhile");
        refused(next(9, &three[..2], &[]), "2 voters");
        refused(next(9, &[(1, 1), (2, 2), (6, 5)], &[]), "as a learner first");
        refused(next(9, &[(1, 1), (2, 2), (5, 5)], &[]), "replica 5 on node 5 is no member");
        refused(next(9, &[(1, 1)], &[(2, 4)]), "a number above 5");
        refused(next(9, &three, &[(4, 6)]), "a number above 5");
        refused(next(9, &three, &[(5, 4), (6, 4)]), "node 4 would hold two");
        refused(next(9, &three, &[(6, 3), (7, 3)]), "node 3 would hold two");
        refused(next(9, &three, &[(6, 5), (6, 6)]), "comes twice");

        let added = next(9, &[(3, 3), (2, 2), (1, 1)], &[(5, 4), (7, 5)]).expect("a new learner");
        assert_eq!((added.is_joint(), added.replica_max), (false, ReplicaId(7)));
        next(9, &three, &[(6, 3)]).expect("the successor of a broken voter");
        assert!(next(9, &[(1, 1)], &[(2, 2)]).expect("a voter steps back").is_joint());
        let replaced = next(9, &[(1, 1), (2, 2), (5, 4)], &[]).expect("a replacement");
        assert_eq!(replaced.outgoing, now.voters);
    }
}
