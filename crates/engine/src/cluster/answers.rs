//! Answers the calls of other nodes.

use super::Cluster;
use crate::peers::format::{Call, decode_call, to_json};
use bytes::Bytes;
use std::sync::Arc;
use vicinal_cluster::Freshness;
use vicinal_shard::Reply;
use vicinal_types::{Cancel, Error, GroupId, NodeId};

impl Cluster {
    /// `of_history` takes the calls that need the whole engine.
    pub(crate) fn answer(
        self: &Arc<Self>,
        from: NodeId,
        request: Bytes,
        done: Reply<Bytes>,
        of_history: impl FnOnce(&[u8], Cancel, Reply<Bytes>),
    ) {
        if self.peers.roster().was_removed(from) {
            return done(Err(self.peers.removed(from)));
        }
        match self.peers.processes.check_unbarred().and_then(|()| decode_call(request)) {
            Err(error) => done(Err(error)),
            Ok(Call::Report(report)) => self.receive_report(from, *report, done),
            Ok(Call::WhichProcess) => done(Ok(to_json(&self.peers.processes.own))),
            Ok(Call::Propose { group, within, is_relayed, command }) => {
                let cancel = within.map(|time| self.within(time));
                let done = |verdict| done(Ok(to_json(&verdict)));
                if is_relayed {
                    self.relay(group, command, cancel, done);
                } else {
                    self.lead(group, command, cancel, done);
                }
            }
            Ok(Call::Probe { .. }) => done(Ok(Bytes::new())),
            Ok(Call::AwaitCatalogue { index }) => {
                let groups = vec![(GroupId::CATALOGUE, Freshness::After(index))];
                let reply = |read: Result<(), Error>| done(read.map(|()| Bytes::new()));
                self.await_fresh(groups, self.patience(), Box::new(reply));
            }
            Ok(Call::AwaitLatest { group }) => self.answer_latest(group, done),
            // Its log may be an older one, until the other node has accepted this process.
            Ok(Call::CatalogueEnd) if !self.peers.processes.may_speak_to(from) => {
                done(Err(Error::unavailable("this process is not accepted yet; ask the leader")));
            }
            Ok(Call::CatalogueEnd) => done(self.catalogue_end().map(|end| to_json(&end))),
            Ok(Call::HandOver { group, to }) => {
                self.hand_over_to(group, to);
                done(Ok(Bytes::new()));
            }
            Ok(Call::Store { ask, within }) => self.answer_store(ask, self.within(within), done),
            Ok(Call::History { within, request }) => {
                of_history(&request, self.within(within), done)
            }
            Ok(Call::Shard { group, request, .. }) => {
                match self.catalogue.hosted().get(&group).and_then(|hosted| hosted.seeded()) {
                    Some(shard) => shard.answer(from, request, done),
                    None => done(Err(Error::unavailable(format!(
                        "node {} has no replica of shard {group} that could answer; ask another node",
                        self.peers.own()
                    )))),
                }
            }
        }
    }

    fn answer_latest(self: &Arc<Self>, group: GroupId, done: Reply<Bytes>) {
        let node = self.node.clone();
        let applied = move |()| {
            let gone = || Error::unavailable(format!("shard {group} has moved; retry"));
            Ok(to_json(&node.status(group).ok_or_else(gone)?.applied))
        };
        let reply = |read: Result<(), Error>| done(read.and_then(applied));
        self.await_fresh(vec![(group, Freshness::Latest)], self.patience(), Box::new(reply));
    }
}
