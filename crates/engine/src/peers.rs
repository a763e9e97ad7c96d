//! The other nodes: which there are, how they are reached, and their latest reports.

mod calls;
mod clocks;
pub(crate) mod format;
mod links;
mod processes;
mod reports;
mod roster;

pub use calls::{CallLane, Calls, ClusterOptions};
pub(crate) use clocks::WallTime;
pub use links::{BrokenLink, LinkFault};
pub(crate) use processes::{AcceptedOnly, Bar, Processes, UNNUMBERED};
pub(crate) use reports::{Board, MembersReport, ReplicaReport, Report};
pub use roster::{Applicant, Contact, KnownNode, Standing, Welcome};
pub(crate) use roster::{NodeEntry, Roster};

use arc_swap::ArcSwap;
use bytes::Bytes;
use clocks::Clocks;
use format::Call;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use vicinal_cluster::Incarnation;
use vicinal_shard::Reply;
use vicinal_storage::Identity;
use vicinal_types::{Clock, Error, GroupId, NodeId, ReplicaId, Result};

/// The time limit of a request between two replicas. A chunk of a file may wait for a slow disk.
const ASK_TIMEOUT: Duration = Duration::from_secs(30);

/// Tells the Raft node whose frames it may take.
pub(crate) type OnRoster = Box<dyn Fn(BTreeMap<NodeId, Incarnation>) + Send + Sync>;

/// This node's knowledge of its cluster. A node without a peer port has one too, with nobody in it.
pub(crate) struct Peers {
    pub(crate) identity: Identity,
    pub(crate) options: Option<ClusterOptions>,
    pub(crate) board: Board,
    pub(crate) processes: Arc<Processes>,
    pub(crate) clocks: Clocks,
    /// The newest list that was seen, in the catalogue or in a report.
    roster: ArcSwap<Roster>,
    /// The same nodes, with the addresses of their latest reports.
    known: ArcSwap<Arc<[KnownNode]>>,
    /// Held while the two above are replaced. Rank: before the board.
    on_roster: Mutex<OnRoster>,
    /// Guards the addresses at which missing nodes were found, until they report. Rank: a leaf.
    found: Mutex<BTreeMap<NodeId, String>>,
    /// Guards the address from which each node reported before it moved. Rank: a leaf.
    former: Mutex<BTreeMap<NodeId, String>>,
    is_in_cluster: AtomicBool,
    /// Whether this node's own catalogue names it.
    is_named: AtomicBool,
    is_removed: AtomicBool,
    /// Guards the local replicas that gave up, with their reasons. Rank: a leaf.
    given_up: Mutex<BTreeMap<GroupId, (ReplicaId, String)>>,
}

impl Peers {
    pub(crate) fn new(
        (identity, processes): (Identity, Arc<Processes>),
        options: Option<ClusterOptions>,
        clock: Arc<dyn Clock>,
        on_roster: OnRoster,
    ) -> Self {
        let contact = options.as_ref().map(|it| it.contact.clone()).unwrap_or_default();
        let own = KnownNode { node: identity.node_id, incarnation: identity.incarnation, contact };
        Self {
            identity,
            options,
            processes,
            clocks: Clocks::new(identity.node_id, Arc::clone(&clock)),
            board: Board::new(identity.node_id, clock),
            found: Mutex::default(),
            former: Mutex::default(),
            roster: ArcSwap::default(),
            known: ArcSwap::from_pointee(Arc::from([own])),
            on_roster: Mutex::new(on_roster),
            is_in_cluster: AtomicBool::new(false),
            is_named: AtomicBool::new(false),
            is_removed: AtomicBool::new(false),
            given_up: Mutex::default(),
        }
    }

    pub(crate) fn own(&self) -> NodeId {
        self.identity.node_id
    }

    pub(crate) fn is_in_cluster(&self) -> bool {
        self.is_in_cluster.load(Ordering::Acquire)
    }

    pub(crate) fn standing(&self) -> Standing {
        if !self.is_in_cluster() {
            Standing::Alone
        } else if self.is_removed.load(Ordering::Acquire) {
            Standing::Removed
        } else if self.is_named.load(Ordering::Acquire) {
            Standing::Member
        } else {
            Standing::Joining
        }
    }

    pub(crate) fn roster(&self) -> Arc<Roster> {
        self.roster.load_full()
    }

    pub(crate) fn known(&self) -> Arc<[KnownNode]> {
        Arc::clone(&self.known.load())
    }

    /// The peer address at which a node is called.
    pub(crate) fn address_of(&self, node: NodeId) -> Option<String> {
        let known = self.known();
        known.iter().find(|it| it.node == node).map(|it| it.contact.peer_address.clone())
    }

    pub(crate) fn former_addresses(&self) -> Vec<String> {
        self.former.lock().values().cloned().collect()
    }

    /// Calls a node at another address, until it says itself where it is.
    pub(crate) fn look_at(&self, node: NodeId, address: String) {
        let _replacing = self.on_roster.lock();
        self.found.lock().insert(node, address);
        self.publish_contacts(&self.roster());
    }

    /// Whether this node's peer address differs from the one in its list of nodes.
    pub(crate) fn has_moved(&self) -> bool {
        let (roster, address) = (self.roster(), self.applicant().contact.peer_address);
        roster.nodes.get(&self.own()).is_some_and(|it| it.applicant.contact.peer_address != address)
    }

    /// This node as the catalogue should name it.
    pub(crate) fn applicant(&self) -> Applicant {
        let contact = self.options.as_ref().map(|it| it.contact.clone()).unwrap_or_default();
        Applicant::new(self.identity.incarnation, contact)
    }

    /// Takes the list of this node's own catalogue.
    pub(crate) fn follow_catalogue(&self, roster: &Roster) {
        if roster.nodes.contains_key(&self.own()) {
            self.is_named.store(true, Ordering::Release);
        }
        self.learn(roster);
    }

    /// Takes a list of nodes if it is newer. A node that was away needs this to know a leader that
    /// joined meanwhile.
    pub(crate) fn learn(&self, roster: &Roster) {
        let on_roster = self.on_roster.lock();
        if roster.version <= self.roster.load().version {
            return;
        }
        self.roster.store(Arc::new(roster.clone()));
        self.publish_contacts(roster);
        let others = roster.nodes.iter().filter(|(node, _)| **node != self.own());
        on_roster(others.map(|(node, entry)| (*node, entry.applicant.incarnation)).collect());
        let stays = |node: NodeId| roster.nodes.contains_key(&node);
        self.board.keep_only(stays);
        self.processes.keep_only(stays);
        self.clocks.keep_only(stays);
        for addresses in [&self.found, &self.former] {
            addresses.lock().retain(|node, _| stays(*node));
        }
        if roster.was_removed(self.own()) {
            self.note_removal();
        }
        self.is_in_cluster.store(true, Ordering::Release);
    }

    /// Takes another node's report.
    pub(crate) fn hear(&self, from: NodeId, mut report: Report) {
        report.roster.take().inspect(|roster| self.learn(roster));
        let known = self.known();
        let Some(known) = known.iter().find(|known| known.node == from) else { return };
        let has_moved = known.contact != report.applicant.contact;
        if let Some(earlier) = self.board.report(from).filter(|_| has_moved)
            && earlier.applicant.contact.peer_address != report.applicant.contact.peer_address
        {
            self.former.lock().insert(from, earlier.applicant.contact.peer_address.clone());
        }
        self.found.lock().remove(&from);
        self.board.post(from, report);
        if has_moved {
            let _replacing = self.on_roster.lock();
            self.publish_contacts(&self.roster());
        }
    }

    pub(crate) fn note_removal(&self) {
        if !self.is_removed.swap(true, Ordering::AcqRel) {
            tracing::error!("{}", self.removed(self.own()));
        }
    }

    pub(crate) fn removed(&self, node: NodeId) -> Error {
        Error::denied(format!(
            "node {node} was removed from its cluster; to bring the machine back, empty its data directory and let it join again"
        ))
    }

    /// Calls another node. `done` gets the answer's bytes, or the error of either side.
    pub(crate) fn call(&self, to: NodeId, call: &Call, timeout: Duration, done: Reply<Bytes>) {
        let Some(options) = &self.options else {
            return done(Err(Error::unavailable(format!(
                "node {to} cannot be called, since this node has no peer port; set cluster.address"
            ))));
        };
        if let Err(error) = self.check_call(to, call) {
            return done(Err(error));
        }
        let (lane, request) = format::encode_call(call);
        // `Denied` says that this node was removed. A client would take it for a missing right.
        let is_report = matches!(call, Call::Report(_));
        let for_clients = move |error: Error| match error.kind() == vicinal_types::ErrorKind::Denied
        {
            true if !is_report => Error::unavailable(format!("{error}; ask another node")),
            true | false => error,
        };
        let decode = move |answer: Result<Bytes, Error>| {
            done(answer.and_then(format::decode_answer).map_err(for_clients));
        };
        options.calls.call(to, lane, request, timeout, Box::new(decode));
    }

    /// Calls the replica of a group on another node.
    pub(crate) fn ask(&self, to: NodeId, call: &Call, done: Reply<Bytes>) {
        self.call(to, call, ASK_TIMEOUT, done);
    }

    pub(crate) fn give_up(&self, group: GroupId, replica: ReplicaId, reason: String) {
        let before = self.given_up.lock().insert(group, (replica, reason.clone()));
        if before.is_none_or(|(before, _)| before != replica) {
            tracing::error!(%group, %replica, "this replica gives up and will be replaced: {reason}");
        }
    }

    /// Why a local replica gave up, if it did.
    pub(crate) fn why_given_up(&self, group: GroupId, replica: ReplicaId) -> Option<String> {
        let given_up = self.given_up.lock();
        given_up.get(&group).filter(|(of, _)| *of == replica).map(|(_, reason)| reason.clone())
    }

    /// A process changes nothing on a node that has not accepted it.
    fn check_call(&self, to: NodeId, call: &Call) -> Result<()> {
        if matches!(call, Call::Report(_)) {
            return self.processes.check_unbarred();
        }
        let is_change = matches!(call, Call::Propose { .. } | Call::HandOver { .. });
        if !is_change || self.processes.may_speak_to(to) {
            return Ok(());
        }
        self.processes.check()?;
        Err(Error::unavailable(format!("node {to} has not heard of this node's start yet; retry")))
    }

    fn publish_contacts(&self, roster: &Roster) {
        let contact = |node: NodeId, entry: &NodeEntry| match self.board.report(node) {
            _ if node == self.own() => self.applicant().contact,
            Some(report) => report.applicant.contact.clone(),
            None => entry.applicant.contact.clone(),
        };
        let known = roster.nodes.iter().map(|(node, entry)| {
            let mut contact = contact(*node, entry);
            if let Some(address) = self.found.lock().get(node) {
                contact.peer_address.clone_from(address);
            }
            KnownNode { node: *node, incarnation: entry.applicant.incarnation, contact }
        });
        self.known.store(Arc::new(known.collect()));
    }
}

#[cfg(test)]
mod tests;
