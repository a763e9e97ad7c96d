//! The hosts and the network, and the tick that moves them all on.

use super::clients::Clients;
use super::columns::{Columns, with_expiry};
use super::errands::Operator;
use super::far::Store;
use super::feed::FeedCopy;
use super::history::History;
use super::host::{Host, TICK};
use super::network::{Address, Kind, Machine, Millis, Network, Packet, Port, unreached};
use super::rivals::try_rival;
use super::run::Setting;
use super::tenants::with_shard_key;
use crate::crash::step::Stop;
use crate::fixture::NAME;
use crate::sim::draw::Draw;
use crate::sim::warnings::Warnings;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt::Arguments;
use std::sync::{Arc, Weak};
use std::time::Duration;
use vicinal_cluster_tests::Trace;
use vicinal_engine::{CollectionHandle, Engine, EngineOptions, JobKind};
use vicinal_storage::SimDisk;
use vicinal_types::{CollectionId, CollectionSpec, NodeId, SegmentId, ShardId};

pub(super) const EVENTS: &[&str] =
    &["flush job", "merge job", "build job", "digests compared", "packet reaches another node"];

/// A run that takes longer hangs. Both halves of a split may inherit 64 open merges of two jobs each,
/// and a job takes 800 ms at the slowest pace.
const RUN_MAX: Millis = 200_000 + 2 * 64 * 2 * 800;

pub(super) struct World {
    /// Calls that wait in an engine come back through this, and move the time on.
    this: Weak<Mutex<Self>>,
    pub(super) setting: Setting,
    pub(super) now: Millis,
    pub(super) trace: Trace,
    pub(super) draw: Draw,
    pub(super) options: EngineOptions,
    pub(super) spec: CollectionSpec,
    /// The id of the clients' collection.
    pub(super) collection_id: Option<CollectionId>,
    pub(super) store: Option<Store>,
    pub(super) network: Arc<Mutex<Network>>,
    pub(super) hosts: BTreeMap<NodeId, Host>,
    /// Processes that do not belong to the cluster, such as copies of its nodes.
    pub(super) strays: Vec<Host>,
    /// Earlier copies of the nodes' disks.
    pub(super) backups: BTreeMap<NodeId, SimDisk>,
    /// The id of the first node's cluster.
    pub(super) cluster: Option<[u8; 16]>,
    machines: Machine,
    addresses: Address,
    /// The nodes on which calls of the operator wait. Their processes cannot end meanwhile.
    pub(super) busy: Vec<NodeId>,
    /// While this holds, faults neither strike nor end by themselves.
    pub(super) is_lull: bool,
    /// Faults strike and clients begin requests until then.
    pub(super) calm_at: Millis,
    pub(super) partition_until: Millis,
    /// The shards of the clients' collection when no split was under way for the last time.
    pub(super) settled_shards: usize,
    /// A write begins in one of so many ticks.
    pub(super) write_one_in: u64,
    pub(super) clients: Clients,
    pub(super) columns: Columns,
    pub(super) history: History,
    /// None in runs that rewrite the history.
    pub(super) feed: Option<FeedCopy>,
    pub(super) operator: Operator,
    pub(super) warnings: Warnings,
    /// Is called between two ticks of a call that waits.
    pub(super) meanwhile: Option<Arc<dyn Fn() + Send + Sync>>,
    /// The digest of each segment, and the first node that had it.
    pub(super) digests: BTreeMap<(ShardId, SegmentId), (u64, NodeId)>,
}

impl World {
    pub(super) fn new(mut draw: Draw, setting: Setting, this: Weak<Mutex<Self>>) -> Self {
        let driver = draw.driver();
        let (mut options, mut spec) = (driver.options, driver.spec);
        let store = driver.store.map(|store| Store::new(store.objects()));
        options.tiering.objects = store.as_ref().map(|store| Arc::new(store.objects.clone()) as _);
        options.log_file_bytes = 32 << 10;
        options.log_max_bytes = draw.pick(&[128 << 10, 1 << 30]);
        options.log_waits_for_room = true;
        spec.name = NAME.to_owned();
        spec.shards = draw.pick(&[1, 2]);
        spec.replicas = draw.pick(&[None, None, None, None, Some(3), Some(1)]);
        spec.readers = draw.pick(&[0, 0, 1]);
        spec.segments.max_interval_s = draw.pick(&[3, 1_000_000]);
        if draw.one_in(3) {
            spec = with_expiry(spec);
        }
        if draw.one_in(4) {
            spec = with_shard_key(spec);
        }
        Self {
            this,
            setting,
            now: 0,
            trace: Trace::default(),
            draw,
            options,
            spec,
            collection_id: None,
            store,
            network: Arc::default(),
            hosts: BTreeMap::new(),
            strays: Vec::new(),
            backups: BTreeMap::new(),
            cluster: None,
            machines: 0,
            addresses: 0,
            busy: Vec::new(),
            is_lull: false,
            calm_at: 0,
            partition_until: 0,
            settled_shards: 0,
            write_one_in: 4,
            clients: Clients::default(),
            columns: Columns::default(),
            history: History::default(),
            feed: None,
            operator: Operator::default(),
            warnings: Warnings::default(),
            meanwhile: None,
            digests: BTreeMap::new(),
        }
    }

    pub(super) fn note(&mut self, line: Arguments<'_>) {
        self.trace.note(format_args!("{:>6} {line}", self.now));
    }

    /// Counts an event, and notes where it happened.
    pub(super) fn happen(&mut self, event: &'static str, node: NodeId) {
        self.trace.count(event);
        self.note(format_args!("node {node}: {event}"));
    }

    pub(super) fn host(&mut self, node: NodeId) -> &mut Host {
        self.hosts.get_mut(&node).expect("hosts are never forgotten")
    }

    pub(super) fn members(&self) -> Vec<NodeId> {
        self.hosts.values().filter(|host| host.is_member).map(Host::node).collect()
    }

    /// Any node that takes requests, with its engine.
    pub(super) fn any_serving(&mut self) -> Option<(NodeId, Engine)> {
        let of_host = |host: &Host| Some((host.node(), host.serving(self.now)?.clone()));
        let serving: Vec<_> = self.hosts.values().filter_map(of_host).collect();
        (!serving.is_empty()).then(|| self.draw.pick(&serving))
    }

    pub(super) fn collection(&self, node: NodeId) -> Option<CollectionHandle> {
        self.hosts[&node].serving(self.now)?.collection("", NAME).ok()
    }

    pub(super) fn new_disk(&mut self) -> SimDisk {
        let disk = SimDisk::new(self.draw.within(0..u64::MAX));
        if let Setting::Planted(bug) = self.setting {
            disk.plant(bug);
        }
        disk
    }

    /// An address that nobody has had.
    pub(super) fn new_address(&mut self) -> Address {
        self.addresses += 1;
        self.addresses
    }

    /// Adds a machine, whose engine starts with the next tick.
    pub(super) fn add_host(&mut self, node: NodeId, address: Address, disk: SimDisk) {
        let host = self.new_host(node, address, disk);
        assert!(self.hosts.insert(node, host).is_none(), "number {node} is given twice");
    }

    /// Starts a process that the cluster should do without. It is told to join the strays before it.
    pub(super) fn add_stray(&mut self, node: NodeId, address: Address, disk: SimDisk) {
        let mut host = self.new_host(node, address, disk);
        host.join = self.strays.iter().map(|it| it.address).collect();
        let waits = || panic!("nobody makes a call that waits on a stray");
        host.start(&self.options, &mut self.draw, waits).expect("a sound directory");
        self.note(format_args!("a stray node {node} starts at address {address}"));
        self.strays.push(host);
    }

    pub(super) fn end_strays(&mut self) {
        for mut host in std::mem::take(&mut self.strays) {
            Stop::Kill.end(&host.disk, host.engine.take());
            let failed = self.network.lock().take_failed(Some(host.port.machine));
            failed.into_iter().for_each(|done| done(unreached()));
        }
        self.warnings.take();
    }

    /// Ends a node's process. It starts again after a while, unless it is gone.
    pub(super) fn end_process(&mut self, node: NodeId, stop: Stop, down: Millis) {
        let now = self.now;
        let host = self.host(node);
        stop.end(&host.disk, host.engine.take());
        if matches!(stop, Stop::Clean) {
            host.disk.kill();
        }
        (host.until.down, host.until.paused, host.is_troubled) = (now + down, 0, false);
        let machine = host.port.machine;
        let failed = self.network.lock().take_failed(Some(machine));
        failed.into_iter().for_each(|done| done(unreached()));
        // Work that was under way has complained about the lost disk.
        self.warnings.take();
    }

    pub(super) fn tick(&mut self) {
        self.now += TICK;
        assert!(self.now < RUN_MAX, "a call still waits, on node {:?}", self.busy);
        self.machines().for_each(|host| host.clock.even.advance(Duration::from_millis(TICK)));
        self.tick_faults();
        self.tick_store();
        let arrivals = self.network.lock().advance(self.now, &mut self.draw, &mut self.trace);
        arrivals.into_iter().for_each(|packet| self.deliver(packet));
        let failed = self.network.lock().take_failed(None);
        failed.into_iter().for_each(|done| done(unreached()));
        for node in self.hosts.keys().copied().collect::<Vec<_>>() {
            self.tick_host(node);
        }
        self.tick_strays();
        self.check_store(false);
        self.tick_clients();
    }

    fn machines(&self) -> impl Iterator<Item = &Host> {
        self.hosts.values().chain(&self.strays)
    }

    fn new_host(&mut self, node: NodeId, address: Address, disk: SimDisk) -> Host {
        self.machines += 1;
        let port = Port { node, machine: self.machines, network: Arc::clone(&self.network) };
        let host = Host::new(port, address, disk);
        host.clock.even.advance(Duration::from_millis(self.now));
        host
    }

    fn deliver(&mut self, packet: Packet) {
        let host = self.hosts.values().chain(&self.strays).find(|it| it.listens_at(packet.target));
        let Some((host, engine)) = host.and_then(|host| Some((host, host.engine.as_ref()?))) else {
            return self.network.lock().lose(&packet, self.draw.pick(&[0, 0, 2_000]));
        };
        if self.now < host.until.paused {
            return self.network.lock().delay(packet, host.until.paused - self.now);
        }
        // The server's handshake ends such a connection. Frames name both of their ends as well.
        let is_meant = host.node() == packet.to || matches!(packet.kind, Kind::Whereabouts(_));
        if !is_meant || Some(engine.identity().cluster_id) != self.cluster {
            let is_taken = matches!(packet.kind, Kind::Frame)
                && engine.receive_frame(packet.from, packet.bytes.clone()).is_ok();
            assert!(!is_taken, "address {} takes a frame for node {}", host.address, packet.to);
            self.trace.count("packet reaches another node");
            return self.network.lock().lose(&packet, 0);
        }
        let Packet { from, sender, kind, bytes, .. } = packet;
        match kind {
            // Frames of nodes that it does not know, or no longer knows, are refused.
            Kind::Frame => drop(engine.receive_frame(from, bytes)),
            Kind::Request(call, _) => {
                let port = host.port.clone();
                let done = move |answer: vicinal_types::Result<_>| {
                    let answer = answer.expect("errors travel inside the answer");
                    port.answer((from, sender), call, answer);
                };
                engine.answer(from, bytes, Box::new(done));
            }
            Kind::Whereabouts(call) => match engine.whereabouts() {
                Ok(answer) => host.port.answer((from, sender), call, answer),
                Err(error) => {
                    let done = self.network.lock().take_call(call);
                    if let Some(done) = done {
                        done(Err(error));
                    }
                }
            },
            Kind::Answer(call) => {
                let done = self.network.lock().take_call(call);
                done.into_iter().for_each(|done| done(Ok(bytes.clone())));
            }
        }
    }

    fn tick_strays(&mut self) {
        for at in 0..self.strays.len() {
            self.strays[at].step(self.now, &mut self.draw);
            let node = self.strays[at].node();
            for text in self.warnings.take() {
                self.note(format_args!("the stray node {node} logs: {text}"));
            }
        }
    }

    fn tick_host(&mut self, node: NodeId) {
        let host = &self.hosts[&node];
        let is_gone = host.gone_at.is_some_and(|at| at <= self.now);
        if host.engine.is_none() {
            if is_gone || self.now < host.until.down {
                return;
            }
            self.start(node);
        }
        let host = &self.hosts[&node];
        let jobs = host.step(self.now, &mut self.draw);
        let is_outdated = host.engine.as_ref().is_some_and(Engine::is_outdated);
        let is_wronged = is_outdated && !host.is_put_back;
        // Sweeps do not ask a removed node, so it may miss objects.
        let has_cause = host.is_troubled || host.is_put_back || host.gone_at.is_some();
        let is_off = host.disk.is_off();
        for text in self.warnings.take() {
            self.note(format_args!("node {node} logs: {text}"));
            // Another replica would take its place, and so hide the fault.
            assert!(has_cause || !text.contains("gives up"), "node {node} logs: {text}");
        }
        assert!(!is_wronged, "node {node} takes its directory for an old one");
        for (kind, event) in [
            (JobKind::Flush, "flush job"),
            (JobKind::Merge, "merge job"),
            (JobKind::Build, "build job"),
        ] {
            if jobs.contains(&kind) {
                self.happen(event, node);
                self.compare_digests(node);
            }
        }
        if jobs.contains(&JobKind::Store) {
            self.trace.count("store job");
        }
        if jobs.contains(&JobKind::Merge) {
            self.check_store(true);
        }
        if (is_off || is_gone) && !self.busy.contains(&node) {
            let (crash, down) = (self.draw.crash(), self.downtime());
            self.note(format_args!("node {node} is off"));
            self.end_process(node, crash, down);
        }
    }

    fn start(&mut self, node: NodeId) {
        let this = Weak::clone(&self.this);
        let tick = move || {
            let world = this.upgrade().expect("engines end with their world");
            world.try_lock().expect("no step of an engine waits").tick();
            try_rival(&world);
            let meanwhile = world.lock().meanwhile.clone();
            meanwhile.inspect(|meanwhile| meanwhile());
        };
        let join = self.hosts.values().filter(|it| it.is_member).map(|it| it.address).collect();
        let host = self.hosts.get_mut(&node).expect("hosts are never forgotten");
        (host.join, host.started_at) = (join, self.now);
        match host.start(&self.options, &mut self.draw, tick) {
            Ok(()) => {
                let (address, engine) = (host.address, host.engine.as_ref().expect("it started"));
                self.cluster.get_or_insert(engine.identity().cluster_id);
                self.note(format_args!("node {node} starts at address {address}"));
            }
            Err(error) => {
                let has_cause = host.is_troubled || host.until.disk_full != 0;
                assert!(has_cause, "node {node} does not start: {error}");
                self.note(format_args!("node {node} does not start: {error}"));
                self.end_process(node, Stop::Kill, 500);
            }
        }
    }

    /// A segment must have the same rows and versions, in the same order, on every node.
    pub(super) fn compare_digests(&mut self, node: NodeId) {
        let Some(Ok(described)) = self.collection(node).map(|it| it.describe()) else { return };
        for of in described.segments {
            let (shard, segment, Some(digest)) = (of.shard, of.segment, of.digest) else {
                continue;
            };
            let (first, other) = *self.digests.entry((shard, segment)).or_insert((digest, node));
            assert_eq!(digest, first, "segment {segment} of shard {shard} on {node} and {other}");
            if node != other {
                self.trace.count("digests compared");
            }
        }
    }
}

impl Drop for World {
    /// Callbacks in the network hold parts of engines, which hold the network.
    fn drop(&mut self) {
        self.machines().for_each(|host| host.disk.power_off());
        self.hosts.clear();
        self.strays.clear();
        let network = std::mem::take(&mut *self.network.lock());
        drop(network);
    }
}
