//! Cuts a write again that a splitting shard has refused.
//!
//! All its parts are made anew. Those that were applied find their request id.

use super::Proposal;
use crate::catalogue::{LiveCollection, Place};
use crate::cluster::Outdated;
use crate::handle::CollectionHandle;
use crate::request::Done;
use std::sync::Arc;
use vicinal_shard::{Write, WriteOutcome};
use vicinal_types::{Error, RequestId, Result};

/// How a write was cut.
pub(super) struct Cut {
    pub(super) live: Arc<LiveCollection>,
    pub(super) request: Option<RequestId>,
    /// The bytes of its commands.
    pub(super) bytes: usize,
}

impl CollectionHandle {
    /// Proposes a write, and keeps it until its outcome if it may meet a split.
    pub(super) fn propose(&self, write: Write, mut proposal: Proposal, done: Done<WriteOutcome>) {
        let kept = proposal.cut.take().map(|cut| Box::new((self.clone(), write, cut)));
        let done = move |outcome: Result<WriteOutcome>| match (outcome, kept) {
            (Ok(outcome), Some(kept)) if outcome.is_outdated => {
                let (handle, write, cut) = *kept;
                handle.write_after_split((write, cut), &outcome, done);
            }
            (Ok(outcome), None) if outcome.is_outdated => {
                let error = Error::unavailable(
                    "a shard began to split during the write, and other shards may have their parts; retry with the same request id",
                );
                done(Err(error.in_doubt()));
            }
            (outcome, _) => done(outcome),
        };
        self.engine.propose(proposal, Box::new(done));
    }

    fn write_after_split(
        self,
        (write, cut): (Write, Cut),
        refusal: &WriteOutcome,
        done: Done<WriteOutcome>,
    ) {
        let is_it = |place: &&Place| refusal.positions.iter().any(|(of, _)| *of == place.group);
        let place = cut.live.places().iter().find(is_it).expect("a refusal names its shard");
        let (group, splits, bytes) = (place.group, place.splits, cut.bytes);
        let (cluster, collection) = (Arc::clone(self.engine.cluster()), self.id);
        // Other shards may have their parts, whatever becomes of the second attempt.
        let done: Done<WriteOutcome> =
            Box::new(move |outcome: Result<WriteOutcome>| done(outcome.map_err(Error::in_doubt)));
        let then = move |ended: Result<()>| {
            // Its other parts may have waited in vain already, and would do so once more.
            let ended = ended.and_then(|()| self.engine.check_reaches_majority());
            // It keeps its columns, since some parts may be applied and a column dropped since.
            let live = ended.and_then(|()| self.live()).map(|live| live.declared_as(&cut.live));
            match live.and_then(|live| self.proposal(Arc::new(live), &write, cut.request)) {
                Ok(proposal) => self.propose(write, proposal, done),
                Err(error) => done(Err(error)),
            }
        };
        cluster.await_split(Outdated { collection, group, splits, bytes, then: Box::new(then) });
    }
}
