//! Looks for nodes that do not answer at their known addresses.
//!
//! A node that has moved tells the others its new address, if it reaches them. This is for nodes
//! that have all moved, and so reach nobody.

use super::Cluster;
use crate::peers::Peers;
use crate::peers::format::{from_json, to_json};
use bytes::Bytes;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{NodeId, Result};

/// A node is looked for once it has been silent for this long.
const MISSED_AFTER: Duration = Duration::from_secs(1);

/// Pause between two rounds of questions.
const PERIOD: Duration = Duration::from_secs(2);

/// The addresses that one round asks. Each costs a handshake. The next round goes on behind them.
const ASKED_MAX: usize = 8;

/// The peer addresses of a node and of those that it reaches.
pub(super) type Whereabouts = BTreeMap<NodeId, String>;

pub(super) struct Seeker {
    next_round: Instant,
    asked: usize,
}

impl Seeker {
    pub(super) fn new(now: Instant) -> Self {
        Self { next_round: now, asked: 0 }
    }

    pub(super) fn round(&mut self, peers: &Arc<Peers>, now: Instant) {
        let Some(options) = peers.options.as_ref().filter(|_| now >= self.next_round) else {
            return;
        };
        let known = peers.known();
        if peers.processes.check().is_err() || !known.iter().any(|it| is_missed(peers, it.node)) {
            return;
        }
        self.next_round = now + PERIOD;
        let (roster, former) = (peers.roster(), peers.former_addresses());
        let stored = roster.nodes.values().map(|entry| &entry.applicant.contact.peer_address);
        let addresses = known.iter().map(|it| &it.contact.peer_address).chain(stored);
        let mut addresses: BTreeSet<_> = addresses.chain(&former).chain(&options.join).collect();
        addresses.remove(&options.contact.peer_address);
        let (first, count) = (self.asked % addresses.len().max(1), addresses.len().min(ASKED_MAX));
        self.asked = first + count;
        for address in addresses.iter().cycle().skip(first).take(count) {
            let peers = Arc::clone(peers);
            let reply = move |answer: Result<Bytes>| match answer.and_then(|it| from_json(&it)) {
                Ok(whereabouts) => follow(&peers, whereabouts),
                Err(error) => tracing::debug!("{error}"),
            };
            options.calls.ask_whereabouts(address, Box::new(reply));
        }
    }
}

impl Cluster {
    pub(crate) fn whereabouts(&self) -> Result<Bytes> {
        self.peers.processes.check()?;
        let known = self.peers.known();
        let reached = known.iter().filter(|it| self.peers.board.is_alive(it.node));
        let all: Whereabouts =
            reached.map(|it| (it.node, it.contact.peer_address.clone())).collect();
        Ok(to_json(&all))
    }
}

fn is_missed(peers: &Peers, node: NodeId) -> bool {
    !peers.board.is_alive(node) && peers.board.silence(node) >= MISSED_AFTER
}

fn follow(peers: &Peers, whereabouts: Whereabouts) {
    for (node, address) in whereabouts {
        if is_missed(peers, node) && peers.address_of(node).is_some_and(|known| known != address) {
            tracing::info!("node {node} was found at {address}");
            peers.look_at(node, address);
        }
    }
}
