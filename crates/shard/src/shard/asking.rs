//! The requests that replicas of a shard send to each other, beside the log.

use super::{Reply, Shard};
use crate::transfers::{self, FileRequest};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_planner::Writes;
use vicinal_types::{NodeId, Result, SegmentId};

/// A request to a replica on another node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Files(FileRequest),
    /// Asks the leader to freeze this segment.
    Freeze(SegmentId),
    /// Asks the leader for all merges that pay off, with the follower's applied index. The answer
    /// says whether any are still to come.
    Merges(u64),
    /// Asks the leader to move all segments to their tier now. The answer is empty, or says why
    /// that fails.
    Moves,
    /// Asks for the digests of all sealed segments.
    Digests,
    /// Asks for the vector indexes of a segment.
    Offer(SegmentId),
}

impl Request {
    pub(crate) fn encode(&self) -> Bytes {
        transfers::encode(self)
    }
}

impl Shard {
    /// Answers the request of another node. It never waits: the work is done by a worker.
    pub fn answer(self: &Arc<Self>, from: NodeId, request: Bytes, done: Reply<Bytes>) {
        let (shard, done) = (Arc::clone(self), transfers::Reply::new(done));
        self.base.on_worker(move || {
            let request = transfers::decode(&format!("the request of node {from}"), &request);
            done.send(request.and_then(|request| shard.answer_now(from, request)));
        });
    }

    fn answer_now(self: &Arc<Self>, _from: NodeId, request: Request) -> Result<Bytes> {
        match request {
            Request::Files(request) => self.files.lend(request, |index| self.pin_from(index)),
            Request::Freeze(segment) => {
                self.base.freeze_for_follower(segment).map(|()| Bytes::new())
            }
            Request::Merges(applied) => {
                self.base.check_leads()?;
                self.request_merges(Writes::Quiet);
                Ok(transfers::encode(&self.merges.are_coming_for(applied)?))
            }
            Request::Moves => {
                self.base.check_leads()?;
                self.merges.forget_unawaited_failure();
                Ok(self
                    .merges
                    .hurry_moves()
                    .err()
                    .map(|error| error.to_string())
                    .unwrap_or_default()
                    .into())
            }
            Request::Digests => Ok(transfers::encode(&self.digests())),
            Request::Offer(segment) => Ok(transfers::encode(&self.indexes.offer(segment)?)),
        }
    }
}

#[cfg(test)]
mod tests;
