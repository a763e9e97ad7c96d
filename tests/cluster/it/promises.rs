//! The things that a replica has told others. Its disk must still say them after any crash.
//!
//! A broken promise does harm only if a second accident follows at once. Checking the promises finds
//! such a bug at the first.

use vicinal_cluster::{Ballot, Body, GroupStatus, Message};
use vicinal_storage::Log;
use vicinal_types::{GroupId, ReplicaId};

/// One replica's promises.
#[derive(Default)]
pub(crate) struct Promises {
    term: u64,
    /// Its vote in that term.
    vote: Option<ReplicaId>,
    /// The index that it acknowledged in that term.
    appended: u64,
    /// The index of the members that it has put in force.
    members: u64,
    /// The commit index that it showed last, and the one that it showed before its last sync.
    commit_shown: u64,
    commit_synced: u64,
}

impl Promises {
    pub(crate) fn sent(&mut self, message: &Message) {
        let (vote, appended) = match message.body {
            Body::Vote { ballot: Ballot::Real, is_granted: true, .. } => (Some(message.to), 0),
            Body::VoteRequest { ballot: Ballot::Real | Ballot::Handover, .. }
            | Body::Beat { .. } => (Some(message.from), 0),
            Body::Appended { index, .. } => (None, index),
            Body::Append { .. }
            | Body::Rejected { .. }
            | Body::SeedWanted
            | Body::BeatAnswer { .. }
            | Body::VoteRequest { .. }
            | Body::Vote { .. }
            | Body::TakeOver
            | Body::ReadRequest { .. }
            | Body::ReadAnswer { .. }
            | Body::Seed { .. }
            | Body::Staging { .. }
            | Body::Inquiry
            | Body::Removed => return,
        };
        if message.term > self.term {
            (self.term, self.vote, self.appended) = (message.term, None, 0);
        }
        if message.term == self.term {
            let first = self.vote.or(vote);
            assert!(vote.is_none() || vote == first, "a replica voted twice in term {}", self.term);
            (self.vote, self.appended) = (first, self.appended.max(appended));
        }
    }

    /// Notes a sync of the node's log. The commit index goes into the log's next write.
    pub(crate) fn synced(&mut self) {
        self.commit_synced = self.commit_synced.max(self.commit_shown);
    }

    /// Notes a replica's status, and says whether it has new members.
    pub(crate) fn observe(&mut self, status: &GroupStatus) -> bool {
        let has_new_members = status.members.index > self.members;
        self.members = self.members.max(status.members.index);
        // Alone, a replica writes no commit index.
        let is_alone = status.members.replica_max == ReplicaId::FIRST;
        self.commit_shown = if is_alone { 0 } else { status.commit };
        has_new_members
    }

    /// Holds the promises against the log that a start finds, whose state has `applied` so far.
    pub(crate) fn check(&mut self, log: &Log, group: GroupId, applied: u64) {
        let stored = log.state(group).unwrap_or_default();
        assert!(stored.term >= self.term, "a restart forgot term {}", self.term);
        if stored.term == self.term {
            let vote = Some(ReplicaId(stored.vote));
            assert!(self.vote.is_none() || self.vote == vote, "a restart forgot a vote");
            assert!(log.last_index(group) >= self.appended, "a restart lost acknowledged entries");
        }
        let members = log.membership(group).map_or(0, |stored| stored.members.index);
        assert!(members >= self.members, "a restart forgot members that were in force");
        let purged = log.purged(group).index;
        let commit = stored.commit.max(members).max(applied).max(purged);
        assert!(commit >= self.commit_synced, "a restart forgot the commit index");
        self.commit_shown = 0;
        let terms = (purged..=log.last_index(group)).map(|index| log.term(group, index).unwrap());
        assert!(terms.is_sorted(), "the log holds entries of another history");
    }
}
