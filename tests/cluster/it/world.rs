//! One run: its machines, the order of their steps, and its end.

use crate::check::History;
use crate::clients::{Client, Reply};
use crate::copies::Early;
use crate::faults::Mix;
use crate::host::{Duty, Host, Process, Settings};
use crate::ledger::Ledger;
use crate::network::{Network, Way};
use crate::time::{Agenda, MILLI, Micros, SECOND, millis};
use bytes::Bytes;
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::seq::{IndexedRandom as _, SliceRandom as _};
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_cluster::{Incarnation, MemberChange, NodeThread, Origin};
use vicinal_cluster_tests::Trace;
use vicinal_storage::{LogPosition, Member, Members, SimDisk};
use vicinal_types::{GroupId, NodeId, ReplicaId};

mod steps;

pub(crate) use steps::EVENTS;

/// How long faults strike.
const FAULTY: Micros = 20 * SECOND;

/// How long the cluster may take to be whole again afterwards.
const HEALING_MAX: Micros = 30 * SECOND;

/// How long a seed may stay pinned. A leader waits 30 s for a lost follower, by a clock that may be
/// slow.
const PINNED_MAX: Micros = 40 * SECOND;

/// One run in so many has only slow syncs, and must keep its first leaders.
const CALM_RUNS: u32 = 20;

/// When the faults of such a run begin. Its groups have leaders by then.
const CALM_START: Micros = 3 * SECOND;

const CLIENTS_PER_GROUP: usize = 3;

pub(crate) enum Event {
    Start {
        node: NodeId,
        life: u64,
    },
    Step {
        node: NodeId,
        life: u64,
        thread: NodeThread,
    },
    /// A tick of the node's own clock.
    Timer {
        node: NodeId,
        life: u64,
    },
    Arrival(Way, Bytes),
    Client {
        at: usize,
        turn: u64,
    },
    Steward,
    Fault,
    /// Ends a planted fault of the disk. That outlasts a clean stop, so any later process is hit.
    PowerLoss {
        node: NodeId,
    },
    /// A partition ends.
    Reunion,
    /// A full disk has room again.
    Room {
        node: NodeId,
    },
    Heal,
    /// Looks whether the cluster is whole again.
    Look,
}

/// All that the simulation knows of a group.
pub(crate) struct Group {
    pub(crate) ledger: Ledger,
    pub(crate) history: History,
    pub(crate) early: Vec<Early>,
    /// The changes of members that were asked for.
    pub(crate) wishes: Vec<MemberChange>,
    pub(crate) last_replica: ReplicaId,
}

pub(crate) struct World<'a> {
    pub(crate) rng: SmallRng,
    pub(crate) trace: &'a mut Trace,
    pub(crate) agenda: Agenda<Event>,
    pub(crate) network: Arc<Mutex<Network>>,
    pub(crate) hosts: Vec<Host>,
    pub(crate) groups: BTreeMap<GroupId, Group>,
    /// The last replica of each group that a node was given.
    pub(crate) placed: BTreeMap<(GroupId, NodeId), ReplicaId>,
    pub(crate) clients: Vec<Client>,
    pub(crate) replies: Arc<Mutex<Vec<Reply>>>,
    pub(crate) attempts: u64,
    pub(crate) mix: Mix,
    /// The probability that a turn of the steward changes a group.
    pub(crate) change_share: f64,
    pub(crate) is_healed: bool,
    is_calm: bool,
    settings: Settings,
    /// The incarnations with which the nodes joined.
    peers: BTreeMap<NodeId, Incarnation>,
    /// Plants a bug on a new disk.
    prepare: &'a dyn Fn(&SimDisk),
}

impl<'a> World<'a> {
    /// Runs one seed, and panics if it finds something.
    pub(crate) fn run(seed: u64, trace: &'a mut Trace, prepare: &'a dyn Fn(&SimDisk)) {
        let mut rng = SmallRng::seed_from_u64(seed);
        let is_calm = rng.random_ratio(1, CALM_RUNS);
        let mut world = Self {
            trace,
            agenda: Agenda::new(),
            network: Arc::default(),
            hosts: Vec::new(),
            groups: BTreeMap::new(),
            placed: BTreeMap::new(),
            clients: Vec::new(),
            replies: Arc::default(),
            attempts: 0,
            mix: if is_calm { Mix::calm() } else { Mix::draw(&mut rng) },
            is_calm,
            change_share: if is_calm { 0.0 } else { [0.0, 0.3, 1.0, 1.0][rng.random_range(0..4)] },
            is_healed: false,
            settings: Settings::draw(&mut rng),
            peers: BTreeMap::new(),
            prepare,
            rng,
        };
        world.found();
        while let Some(event) = world.agenda.next() {
            if matches!(event, Event::Look) && world.is_whole() {
                break;
            }
            world.handle(event);
            let replies = std::mem::take(&mut *world.replies.lock());
            replies.into_iter().for_each(|reply| world.take_reply(reply));
        }
        for id in world.groups.keys().copied().collect::<Vec<_>>() {
            let (lost, group) = (world.lost_writes(id), &world.groups[&id]);
            let log = group.ledger.commands(0..=u64::MAX).map(|(at, write)| (at.index, write));
            group.history.check(log, &lost);
        }
        world
            .hosts
            .iter()
            .for_each(|host| world.trace.absorb(&host.disk.fingerprint().to_le_bytes()));
    }

    pub(crate) fn host(&self, node: NodeId) -> &Host {
        &self.hosts[place(node)]
    }

    pub(crate) fn host_mut(&mut self, node: NodeId) -> &mut Host {
        &mut self.hosts[place(node)]
    }

    pub(crate) fn nodes(&self) -> Vec<NodeId> {
        self.hosts.iter().map(|host| host.id).collect()
    }

    pub(crate) fn any_node(&mut self) -> NodeId {
        self.hosts.choose(&mut self.rng).unwrap().id
    }

    /// One of the nodes that believe to lead a group.
    pub(crate) fn any_leader(&mut self, group: GroupId) -> Option<NodeId> {
        let leads = |process: &Process| process.node.status(group).is_some_and(|it| it.is_leader);
        let leaders = self.hosts.iter().filter(|host| host.process.as_ref().is_some_and(leads));
        leaders.map(|host| host.id).collect::<Vec<_>>().choose(&mut self.rng).copied()
    }

    pub(crate) fn new_disk(&mut self) -> SimDisk {
        let disk = SimDisk::new(self.rng.random());
        (self.prepare)(&disk);
        disk
    }

    pub(crate) fn add_host(&mut self) {
        let (node, disk) = (NodeId(self.hosts.len() as u64 + 1), self.new_disk());
        let host = Host::new(node, disk, &mut self.rng);
        self.peers.insert(node, host.incarnation);
        self.network.lock().nodes.insert(node);
        self.hosts.push(host);
        let processes = self.hosts.iter().filter_map(|host| host.process.as_ref());
        processes.for_each(|process| process.node.set_peers(self.peers.clone()));
        self.agenda.after(millis(&mut self.rng, 0..100), Event::Start { node, life: 0 });
    }

    /// Three to seven nodes, and one or two groups. A group begins with several voters, or alone.
    fn found(&mut self) {
        let node_count = *[3, 3, 4, 4, 4, 5, 5, 6, 7].choose(&mut self.rng).unwrap();
        (0..node_count).for_each(|_| self.add_host());
        for id in (1..=*[1, 1, 1, 2].choose(&mut self.rng).unwrap()).map(GroupId) {
            let count = *[1, 3, 3, 3, 5, 7].choose(&mut self.rng).unwrap();
            let count = if count > node_count { 3 } else { count };
            self.found_group(id, count);
            self.clients.extend((0..CLIENTS_PER_GROUP).map(|_| Client::new(id)));
        }
        (0..self.clients.len())
            .for_each(|at| self.agenda.after(500 * MILLI, Event::Client { at, turn: 0 }));
        self.agenda.after(500 * MILLI, Event::Steward);
        if self.is_calm {
            self.trace.count("run: only slow syncs, and no election");
        }
        let first_fault = if self.is_calm { CALM_START } else { millis(&mut self.rng, 0..2_000) };
        self.agenda.after(first_fault, Event::Fault);
        self.agenda.after(FAULTY, Event::Heal);
        self.agenda.after(FAULTY + SECOND / 2, Event::Look);
    }

    /// A third of the groups begin as the child of a split does: at a position, with any numbers,
    /// and with some voters that lack the state.
    fn found_group(&mut self, id: GroupId, count: usize) {
        let is_child = self.rng.random_ratio(1, 3);
        let (mut numbers, mut begins_at): (Vec<_>, _) = ((1..=9).collect(), LogPosition::default());
        if is_child {
            self.trace.count("group: begins at a position");
            numbers.shuffle(&mut self.rng);
            begins_at = LogPosition {
                index: self.rng.random_range(1..100),
                term: self.rng.random_range(1..5),
            };
        }
        let nodes = self.nodes();
        let nodes = nodes.sample(&mut self.rng, count);
        let voter =
            |(number, node): (u64, &NodeId)| Member { replica: ReplicaId(number), node: *node };
        let voters: Vec<_> = numbers.into_iter().zip(nodes).map(voter).collect();
        let is_alone = count == 1 && !is_child;
        let origin = if is_alone { Origin::Alone } else { Origin::Founder(voters.clone()) };
        let holder = *voters.choose(&mut self.rng).unwrap();
        for voter @ &Member { replica, node } in &voters {
            let duty = if is_child && *voter != holder && self.rng.random_bool(0.4) {
                self.trace.count("group: a first voter lacks the state");
                Duty::joiner(replica)
            } else {
                Duty { replica, origin: origin.clone(), begins_at }
            };
            self.host_mut(node).assign(id, Some(duty));
            self.placed.insert((id, node), replica);
        }
        let founders = Members::founders(voters);
        let (last_replica, ledger) = (founders.replica_max, Ledger::new(founders, begins_at));
        let (history, early, wishes) = Default::default();
        self.groups.insert(id, Group { ledger, history, early, wishes, last_replica });
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Start { node, life }
            | Event::Step { node, life, .. }
            | Event::Timer { node, life }
                if life != self.host(node).life => {}
            Event::Start { node, .. } => self.start(node),
            Event::Step { node, thread, .. } => self.step(node, thread),
            Event::Timer { node, .. } => self.timer(node),
            Event::PowerLoss { node } => self.cut_power(node),
            Event::Arrival(way, frame) => self.arrive(way, frame),
            Event::Client { at, turn } => self.client_turn(at, turn),
            Event::Steward => self.steward_turn(),
            Event::Fault => self.fault_turn(),
            Event::Reunion => self.network.lock().weather.partition.clear(),
            Event::Room { node } => self.host(node).disk.set_capacity(None),
            Event::Heal => self.heal(),
            Event::Look => self.agenda.after(SECOND / 4, Event::Look),
        }
    }

    /// Panics if the cluster is still not whole when its time is up.
    fn is_whole(&self) -> bool {
        let mut flaws = self.groups.iter().filter_map(|(id, group)| self.flaw(*id, group));
        let is_waiting = self.clients.iter().any(|client| client.writing.is_some());
        let flaw = flaws.next().or(is_waiting.then(|| "a write has no answer".to_owned()));
        let is_late = self.agenda.now > FAULTY + HEALING_MAX;
        if let Some(flaw) = flaw {
            assert!(!is_late, "the cluster does not heal: {flaw}");
            return false;
        }
        let processes = self.hosts.iter().filter_map(|host| host.process.as_ref());
        let mut replicas = processes.flat_map(|process| process.replicas.values());
        let is_pinned = replicas.any(|replica| !replica.shown.lock().pins.is_empty());
        assert!(!is_pinned || self.agenda.now <= FAULTY + PINNED_MAX, "a seed stays pinned");
        !is_pinned
    }

    /// A group is whole when it has a leader, no change is half done, all its members have applied
    /// everything, and no other replica is left.
    fn flaw(&self, id: GroupId, group: &Group) -> Option<String> {
        let (members, mut has_leader) = (group.ledger.members(), false);
        for host in self.hosts.iter().filter(|host| !host.is_lost) {
            let member = members.all().find(|member| member.node == host.id);
            let Some(process) = &host.process else {
                return Some(format!("node {} does not start", host.id));
            };
            let (running, status) = (process.replicas.get(&id), process.node.status(id));
            let is_level = status.as_ref().is_none_or(|status| {
                (status.applied, status.last) == (group.ledger.applied, group.ledger.applied)
                    && status.members == *members
            });
            if running.map(|running| running.own) != member || !is_level {
                let (node, applied) = (host.id, group.ledger.applied);
                return Some(format!(
                    "group {id} is at {applied} with {members:?}, node {node} has {status:?}"
                ));
            }
            has_leader |= status.is_some_and(|status| status.is_leader);
        }
        (!has_leader || members.is_joint()).then(|| format!("group {id} has no leader or is joint"))
    }
}

fn place(node: NodeId) -> usize {
    usize::try_from(node.0).unwrap() - 1
}
