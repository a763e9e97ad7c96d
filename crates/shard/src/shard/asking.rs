//! The requests that replicas of a shard send to each other, beside the log.

use super::{Reply, Shard};
use crate::transfers::{self, Ask, FileRequest};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_types::{Error, NodeId, Result, SegmentId};

/// A request to a replica on another node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Files(FileRequest),
    /// Asks the leader to freeze this segment.
    Freeze(SegmentId),
    /// Asks the leader for all merges that pay off, with the follower's applied index. The answer
    /// says whether any are still to come.
    Merges(u64),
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
        self.on_worker(move || {
            let request = transfers::decode(&format!("the request of node {from}"), &request);
            done.send(request.and_then(|request| shard.answer_now(from, request)));
        });
    }

    fn answer_now(self: &Arc<Self>, _from: NodeId, request: Request) -> Result<Bytes> {
        match request {
            Request::Files(request) => self.lend(request),
            Request::Freeze(segment) => self.freeze_for_follower(segment).map(|()| Bytes::new()),
            Request::Merges(applied) => Ok(transfers::encode(&self.merge_for_follower(applied)?)),
            Request::Digests => Ok(transfers::encode(&self.digests())),
            Request::Offer(segment) => Ok(transfers::encode(&self.offer(segment)?)),
        }
    }

    /// Runs a job on a worker for transfers, or drops it if there is no room. Says which.
    pub(crate) fn on_worker(&self, job: impl FnOnce() + Send + 'static) -> bool {
        self.background.upgrade().is_some_and(|all| all.transfers().submit(job).is_ok())
    }

    /// The way to the files of the replica on a node.
    pub(crate) fn files_of(&self, node: NodeId) -> Ask {
        let replicas = self.replicas.clone();
        Arc::new(move |request, done| match &replicas {
            Some(replicas) => replicas.ask(node, true, Request::Files(request).encode(), done),
            None => done(Err(Error::unavailable("this node has no peers; set cluster.address"))),
        })
    }
}
