//! A network that loses, delays and repeats frames and calls.
//!
//! A packet goes to the address that its sender knows, whoever listens there.

use crate::sim::draw::Draw;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster_tests::Trace;
use vicinal_engine::{CallLane, Calls, Contact, Done, KnownNode, Lane, Transport};
use vicinal_types::{Error, NodeId, Result};

pub(super) const EVENTS: &[&str] = &[
    "packet lost",
    "packet stopped by a partition",
    "large packet lost",
    "packet repeated",
    "packet seconds late",
    "call for files",
];

/// The longest packet that passes a narrow link.
const SMALL_BYTES_MAX: usize = 1_400;

/// Milliseconds since the run began.
pub(super) type Millis = u64;

/// The place of a host among all hosts of the run. Two hosts may have the same node's directory.
pub(super) type Machine = usize;

/// Where a host listens.
pub(super) type Address = u64;

#[derive(Clone)]
pub(super) struct Packet {
    pub(super) from: NodeId,
    pub(super) to: NodeId,
    pub(super) sender: Machine,
    pub(super) target: Target,
    pub(super) kind: Kind,
    pub(super) bytes: Bytes,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Target {
    Address(Address),
    /// An answer goes back over the connection of its request.
    Caller(Machine),
}

/// A request and its answer carry the number of their call.
#[derive(Clone, Copy)]
pub(super) enum Kind {
    Frame,
    Request(u64, CallLane),
    /// Asks whichever node is at an address where the others are.
    Whereabouts(u64),
    Answer(u64),
}

/// The faults of the moment. Each share is in thousandths.
#[derive(Default)]
pub(super) struct Weather {
    /// Pairs of a sender and a receiver that are cut off.
    pub(super) partition: BTreeSet<(NodeId, NodeId)>,
    /// Pairs between which only small packets pass.
    pub(super) narrow: BTreeSet<(NodeId, NodeId)>,
    pub(super) lost: u64,
    pub(super) repeated: u64,
    pub(super) late: u64,
    pub(super) delay_max: Millis,
}

/// The links between all nodes. It is never locked while an engine runs.
#[derive(Default)]
pub(super) struct Network {
    pub(super) weather: Weather,
    now: Millis,
    /// Numbers packets and calls.
    count: u64,
    /// Packets whose fate is not decided yet.
    sent: Vec<Packet>,
    flying: BTreeMap<(Millis, u64), Packet>,
    calls: BTreeMap<u64, OpenCall>,
    /// The addresses that each machine has for the other nodes.
    books: BTreeMap<Machine, Arc<[KnownNode]>>,
    /// The node that last started at each address. A partition goes by it.
    pub(super) residents: BTreeMap<Address, NodeId>,
}

struct OpenCall {
    from: Machine,
    deadline: Millis,
    done: Done<Bytes>,
}

/// One node's way into the network.
#[derive(Clone)]
pub(super) struct Port {
    pub(super) node: NodeId,
    pub(super) machine: Machine,
    pub(super) network: Arc<Mutex<Network>>,
}

impl Transport for Port {
    fn send(&self, to: NodeId, _: Lane, bytes: Bytes) -> bool {
        self.network.lock().post(self, to, Kind::Frame, bytes)
    }
}

impl Calls for Port {
    fn call(&self, to: NodeId, lane: CallLane, bytes: Bytes, timeout: Duration, done: Done<Bytes>) {
        let network = &mut *self.network.lock();
        network.count += 1;
        let call = network.count;
        let is_sent = network.post(self, to, Kind::Request(call, lane), bytes);
        let timeout = Millis::try_from(timeout.as_millis()).expect("a short time");
        let deadline = network.now + if is_sent { timeout } else { 0 };
        network.calls.insert(call, OpenCall { from: self.machine, deadline, done });
    }

    fn ask_whereabouts(&self, address: &str, done: Done<Bytes>) {
        let network = &mut *self.network.lock();
        network.count += 1;
        let (call, deadline) = (network.count, network.now + 2_000);
        network.calls.insert(call, OpenCall { from: self.machine, deadline, done });
        network.sent.push(Packet {
            from: self.node,
            to: network.residents.get(&parse(address)).copied().unwrap_or_default(),
            sender: self.machine,
            target: Target::Address(parse(address)),
            kind: Kind::Whereabouts(call),
            bytes: Bytes::new(),
        });
    }
}

impl Port {
    /// Sends the answer to another node's call.
    pub(super) fn answer(&self, (to, caller): (NodeId, Machine), call: u64, bytes: Bytes) {
        let (target, kind) = (Target::Caller(caller), Kind::Answer(call));
        let packet = Packet { from: self.node, to, sender: self.machine, target, kind, bytes };
        self.network.lock().sent.push(packet);
    }
}

impl Network {
    /// Decides the fate of the packets that were sent, and returns those that arrive by now.
    pub(super) fn advance(
        &mut self,
        now: Millis,
        draw: &mut Draw,
        trace: &mut Trace,
    ) -> Vec<Packet> {
        self.now = now;
        for packet in std::mem::take(&mut self.sent) {
            trace.absorb(&packet.bytes);
            if matches!(packet.kind, Kind::Request(_, CallLane::Files)) {
                trace.count("call for files");
            }
            self.send_off(packet, draw, trace);
        }
        let later = self.flying.split_off(&(now + 1, 0));
        std::mem::replace(&mut self.flying, later).into_values().collect()
    }

    /// Takes the addresses that a machine's engine knows now.
    pub(super) fn follow(&mut self, machine: Machine, nodes: Arc<[KnownNode]>) {
        self.books.insert(machine, nodes);
    }

    /// Drops the packets that a machine has sent and that have not arrived.
    pub(super) fn silence(&mut self, machine: Machine) {
        self.sent.retain(|packet| packet.sender != machine);
        self.flying.retain(|_, packet| packet.sender != machine);
    }

    /// Lets a packet arrive after a delay.
    pub(super) fn delay(&mut self, packet: Packet, delay: Millis) {
        self.count += 1;
        self.flying.insert((self.now + delay, self.count), packet);
    }

    /// A packet that is lost takes its connection with it, so the caller soon hears of it.
    pub(super) fn lose(&mut self, packet: &Packet, noticed_after: Millis) {
        let (Kind::Request(call, _) | Kind::Whereabouts(call) | Kind::Answer(call)) = packet.kind
        else {
            return;
        };
        if let Some(open) = self.calls.get_mut(&call) {
            open.deadline = open.deadline.min(self.now + noticed_after);
        }
    }

    /// The callback of a call, unless it has had an answer.
    pub(super) fn take_call(&mut self, call: u64) -> Option<Done<Bytes>> {
        self.calls.remove(&call).map(|open| open.done)
    }

    /// The callbacks of the calls whose time is up, and of those that a machine made before it ended.
    pub(super) fn take_failed(&mut self, ended: Option<Machine>) -> Vec<Done<Bytes>> {
        let now = self.now;
        let has_failed = |_: &u64, it: &mut OpenCall| it.deadline <= now || Some(it.from) == ended;
        self.calls.extract_if(.., has_failed).map(|(_, open)| open.done).collect()
    }

    /// Says whether the sender has an address of the receiver.
    fn post(&mut self, port: &Port, to: NodeId, kind: Kind, bytes: Bytes) -> bool {
        let book = self.books.get(&port.machine);
        let Some(known) = book.and_then(|book| book.iter().find(|it| it.node == to)) else {
            return false;
        };
        let target = Target::Address(parse(&known.contact.peer_address));
        self.sent.push(Packet { from: port.node, to, sender: port.machine, target, kind, bytes });
        true
    }

    fn send_off(&mut self, packet: Packet, draw: &mut Draw, trace: &mut Trace) {
        let Weather { ref partition, ref narrow, lost, repeated, late, delay_max } = self.weather;
        if partition.contains(&(packet.from, packet.to)) {
            trace.count("packet stopped by a partition");
            return self.lose(&packet, draw.within(0..3_000));
        }
        // Reports go through, as they do while they are short.
        let is_report = matches!(packet.kind, Kind::Request(_, CallLane::Beat));
        if narrow.contains(&(packet.from, packet.to))
            && packet.bytes.len() > SMALL_BYTES_MAX
            && !is_report
        {
            return trace.count("large packet lost");
        }
        let mut strikes = |share, event, draw: &mut Draw| {
            (draw.within(0..1_000) < share).then(|| trace.count(event)).is_some()
        };
        if strikes(lost, "packet lost", draw) {
            return self.lose(&packet, draw.within(0..1_000));
        }
        for _ in 0..1 + u8::from(strikes(repeated, "packet repeated", draw)) {
            let is_late = strikes(late, "packet seconds late", draw);
            let delay = draw.within(if is_late { 500..4_000 } else { 0..delay_max + 1 });
            self.delay(packet.clone(), delay);
        }
    }
}

pub(super) fn contact_at(address: Address) -> Contact {
    Contact { peer_address: address.to_string(), ..Contact::default() }
}

fn parse(address: &str) -> Address {
    address.parse().expect("an address is a number")
}

/// The outcome of a call without an answer.
pub(super) fn unreached() -> Result<Bytes> {
    Err(Error::unavailable("the other node does not answer"))
}
