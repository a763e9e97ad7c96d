//! The requests that replicas of a shard send to each other, beside the log.

use super::{Reply, Shard};
use crate::transfers::{self, Ask, FileRequest};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::sync::Arc;
use vicinal_types::{Error, NodeId, Result};

/// A request to a replica on another node.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) enum Request {
    Files(FileRequest),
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
