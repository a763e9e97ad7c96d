//! The members of a group.

use vicinal_types::{NodeId, ReplicaId};

/// A replica and the node that holds it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Member {
    /// Its number within the group.
    pub replica: ReplicaId,
    /// Its node. The log names it, so that a group finds its replicas without the catalogue.
    pub node: NodeId,
}

/// The replicas of a group. The default has none: a new replica starts with it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Members {
    /// The index of the entry that set them; 0 for the founders.
    pub index: u64,
    /// The highest replica number that the group ever had.
    pub replica_max: ReplicaId,
    /// A majority of these decides.
    pub voters: Vec<Member>,
    /// While the voters change, the earlier ones. A majority of them must agree, too.
    pub outgoing: Vec<Member>,
    /// These follow the log and do not count for majorities.
    pub learners: Vec<Member>,
}

/// The members as one replica knows them.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The replica that this log belongs to. A group may leave a node and return as another.
    pub own: ReplicaId,
    /// The group's members.
    pub members: Members,
}

impl Members {
    /// The members of a group that begins with these voters.
    #[must_use]
    pub fn founders(voters: Vec<Member>) -> Self {
        let replica_max = voters.iter().map(|voter| voter.replica).max().unwrap_or_default();
        Self { replica_max, voters, ..Self::default() }
    }

    /// Every member. A voter that stays during a change comes twice.
    pub fn all(&self) -> impl Iterator<Item = Member> + '_ {
        self.voters.iter().chain(&self.outgoing).chain(&self.learners).copied()
    }

    /// The member with this number.
    #[must_use]
    pub fn get(&self, replica: ReplicaId) -> Option<Member> {
        self.all().find(|member| member.replica == replica)
    }

    /// Whether the voters are changing.
    #[must_use]
    pub fn is_joint(&self) -> bool {
        !self.outgoing.is_empty()
    }
}
