//! The hosts and the network, and the tick that moves them all on.

use super::clients::Clients;
use super::columns::Columns;
use super::errands::Operator;
use super::history::History;
use super::host::{Host, TICK};
use super::network::{Kind, Millis, Network, Packet, Port, unreached};
use super::run::Setting;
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
use vicinal_types::{CollectionSpec, NodeId, SegmentId, ShardId};

pub(super) const EVENTS: &[&str] = &["flush job", "merge job", "build job", "digests compared"];

/// A run that takes longer hangs.
const RUN_MAX: Millis = 200_000;

pub(super) struct World {
    /// Calls that wait in an engine come back through this, and move the time on.
    this: Weak<Mutex<Self>>,
    pub(super) setting: Setting,
    pub(super) now: Millis,
    pub(super) trace: Trace,
    pub(super) draw: Draw,
    pub(super) options: EngineOptions,
    pub(super) spec: CollectionSpec,
    pub(super) network: Arc<Mutex<Network>>,
    pub(super) hosts: BTreeMap<NodeId, Host>,
    /// The node on which the operator's call waits. Its process cannot end meanwhile.
    pub(super) busy: Option<NodeId>,
    /// Faults strike and clients begin requests until then.
    pub(super) calm_at: Millis,
    pub(super) partition_until: Millis,
    pub(super) clients: Clients,
    pub(super) columns: Columns,
    pub(super) history: History,
    pub(super) operator: Operator,
    pub(super) warnings: Warnings,
    /// The digest of each segment, and the first node that had it.
    digests: BTreeMap<(ShardId, SegmentId), (u64, NodeId)>,
}

impl World {
    pub(super) fn new(seed: u64, setting: Setting, this: Weak<Mutex<Self>>) -> Self {
        let mut draw = Draw::new(seed);
        let driver = draw.driver();
        let (mut options, mut spec) = (driver.options, driver.spec);
        options.log_file_bytes = 32 << 10;
        options.log_max_bytes = draw.pick(&[128 << 10, 1 << 30]);
        options.log_waits_for_room = true;
        spec.name = NAME.to_owned();
        spec.shards = draw.pick(&[1, 2]);
        spec.replicas = draw.pick(&[None, None, None, None, Some(3), Some(1)]);
        spec.readers = draw.pick(&[0, 0, 1]);
        spec.segments.max_interval_s = draw.pick(&[3, 1_000_000]);
        Self {
            this,
            setting,
            now: 0,
            trace: Trace::default(),
            draw,
            options,
            spec,
            network: Arc::default(),
            hosts: BTreeMap::new(),
            busy: None,
            calm_at: 0,
            partition_until: 0,
            clients: Clients::default(),
            columns: Columns::default(),
            history: History::default(),
            operator: Operator::default(),
            warnings: Warnings::default(),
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
            disk.plant(Some(bug));
        }
        disk
    }

    /// Adds a machine, whose engine starts with the next tick.
    pub(super) fn add_host(&mut self, node: NodeId, disk: SimDisk) {
        let host = Host::new(Port { node, network: Arc::clone(&self.network) }, disk);
        host.clock.even.advance(Duration::from_millis(self.now));
        assert!(self.hosts.insert(node, host).is_none(), "number {node} is given twice");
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
        let failed = self.network.lock().take_failed(Some(node));
        failed.into_iter().for_each(|done| done(unreached()));
        // Work that was under way has complained about the lost disk.
        self.warnings.take();
    }

    pub(super) fn tick(&mut self) {
        self.now += TICK;
        assert!(self.now < RUN_MAX, "a call still waits, on node {:?}", self.busy);
        self.hosts.values().for_each(|host| host.clock.even.advance(Duration::from_millis(TICK)));
        self.tick_faults();
        let arrivals = self.network.lock().advance(self.now, &mut self.draw, &mut self.trace);
        arrivals.into_iter().for_each(|packet| self.deliver(packet));
        let failed = self.network.lock().take_failed(None);
        failed.into_iter().for_each(|done| done(unreached()));
        for node in self.hosts.keys().copied().collect::<Vec<_>>() {
            self.tick_host(node);
        }
        self.tick_clients();
    }

    fn deliver(&mut self, packet: Packet) {
        let host = self.hosts.get(&packet.to).filter(|host| !host.disk.is_off());
        let Some((host, engine)) = host.and_then(|host| Some((host, host.engine.as_ref()?))) else {
            return self.network.lock().lose(&packet, self.draw.pick(&[0, 0, 2_000]));
        };
        if self.now < host.until.paused {
            return self.network.lock().delay(packet, host.until.paused - self.now);
        }
        let Packet { from, kind, bytes, .. } = packet;
        match kind {
            // Frames of nodes that it does not know, or no longer knows, are refused.
            Kind::Frame => drop(engine.receive_frame(from, bytes)),
            Kind::Request(call, _) => {
                let port = host.port.clone();
                let done = move |answer: vicinal_types::Result<_>| {
                    port.answer(from, call, answer.expect("errors travel inside the answer"));
                };
                engine.answer(from, bytes, Box::new(done));
            }
            Kind::Answer(call) => {
                let done = self.network.lock().take_call(call);
                done.into_iter().for_each(|done| done(Ok(bytes.clone())));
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
        let (is_off, is_troubled) = (host.disk.is_off(), host.is_troubled);
        for text in self.warnings.take() {
            self.note(format_args!("node {node} logs: {text}"));
            // Another replica would take its place, and so hide the fault.
            assert!(is_troubled || !text.contains("gives up"), "node {node} logs: {text}");
        }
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
        if (is_off || is_gone) && self.busy != Some(node) {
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
        };
        let host = self.hosts.get_mut(&node).expect("hosts are never forgotten");
        match host.start(&self.options, &mut self.draw, tick) {
            Ok(()) => self.note(format_args!("node {node} starts")),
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
        self.hosts.values().for_each(|host| host.disk.power_off());
        self.hosts.clear();
        let network = std::mem::take(&mut *self.network.lock());
        drop(network);
    }
}
