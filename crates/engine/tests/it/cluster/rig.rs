//! Engines with threads of their own, on simulated disks, that call each other directly.

use crate::blocking::Blocking as _;
use crate::fixture::{NAME, contents, options};
use bytes::Bytes;
use parking_lot::{Mutex, RwLock};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError, Sender};
use std::sync::{Arc, Weak};
use std::time::{Duration, Instant};
use vicinal_engine::{
    Applicant, CallLane, Calls, ClusterOptions, Contact, Engine, EngineOptions, Lane, Standing,
    Transport, join,
};
use vicinal_shard::Reply;
use vicinal_storage::SimDisk;
use vicinal_types::{Clock as _, Error, NodeId, Result, SystemClock};

/// How long a condition may take on a busy machine.
const PATIENCE: Duration = Duration::from_secs(90);

/// The nodes of a test. Their numbers count from 1.
pub(crate) struct Cluster {
    net: Arc<Net>,
    disks: BTreeMap<u64, SimDisk>,
    tune: Box<dyn Fn(&mut EngineOptions)>,
}

/// The links between all nodes.
struct Net {
    engines: RwLock<BTreeMap<NodeId, Engine>>,
    cut_off: RwLock<BTreeSet<NodeId>>,
    /// Calls and answers go through a thread, so that none arrives on its sender's stack.
    courier: Sender<Box<dyn FnOnce() + Send>>,
    /// The calls without an answer, with their deadlines.
    open: Mutex<BTreeMap<u64, (Instant, Reply<Bytes>)>>,
    calls: AtomicU64,
    file_bytes: AtomicU64,
}

/// One node's end of the net.
struct Port {
    own: NodeId,
    net: Weak<Net>,
}

/// Waits for a condition.
#[track_caller]
pub(crate) fn until(what: &str, mut holds: impl FnMut() -> bool) {
    let deadline = SystemClock.now() + PATIENCE;
    while !holds() {
        assert!(SystemClock.now() < deadline, "waited in vain until {what}");
        std::thread::park_timeout(Duration::from_millis(10));
    }
}

impl Cluster {
    /// A cluster whose nodes have all joined.
    pub(crate) fn of(nodes: u64) -> Self {
        Self::with(nodes, |_| ())
    }

    /// Like [`of`](Self::of). `tune` changes the options at every start of a node.
    pub(crate) fn with(nodes: u64, tune: impl Fn(&mut EngineOptions) + 'static) -> Self {
        let disks = BTreeMap::from([(1, SimDisk::new(1))]);
        let mut cluster = Self { net: Net::start(), disks, tune: Box::new(tune) };
        cluster.start(1);
        for _ in 1..nodes {
            cluster.add();
        }
        cluster.wait_whole();
        cluster
    }

    /// Lets a new node join, and returns its number.
    pub(crate) fn add(&mut self) -> u64 {
        let number = self.disks.len() as u64 + 1;
        let applicant = Applicant::new(entropy(number), contact(number));
        let mut welcome = None;
        until("a node is admitted", || {
            welcome = self.any().admit(applicant.clone()).ok();
            welcome.is_some()
        });
        let welcome = welcome.expect("it was admitted");
        let (number, disk) = (welcome.node.0, SimDisk::new(number));
        join(&disk, Path::new("data"), &welcome).expect("an empty disk");
        self.disks.insert(number, disk);
        let engine = self.start(number);
        until("the new node has the catalogue", || engine.standing() == Standing::Member);
        number
    }

    /// Starts a node that is stopped.
    pub(crate) fn start(&self, node: u64) -> Engine {
        let port = Arc::new(Port { own: NodeId(node), net: Arc::downgrade(&self.net) });
        let mut options = options(Arc::new(self.disk(node).clone()));
        options.cluster = Some(ClusterOptions::new(port.clone(), port, contact(node)));
        (options.entropy, options.random_seed) = (entropy(node), node);
        (self.tune)(&mut options);
        let engine = Engine::open(options).expect("a node starts");
        self.net.engines.write().insert(NodeId(node), engine.clone());
        engine
    }

    /// Stops a node cleanly. A test must not keep its engine, which holds the directory's lock.
    pub(crate) fn stop(&self, node: u64) {
        let engine = self.net.engines.write().remove(&NodeId(node));
        engine.expect("it runs").close();
    }

    /// Cuts a node's power, so that its disk loses whatever was not synced.
    pub(crate) fn crash(&self, node: u64) {
        let engine = self.net.engines.write().remove(&NodeId(node)).expect("it runs");
        self.disk(node).power_off();
        engine.close();
        drop(engine);
        self.disk(node).restart();
    }

    /// Drops everything that a node sends or is sent, until [`heal`](Self::heal).
    pub(crate) fn cut_off(&self, node: u64) {
        self.net.cut_off.write().insert(NodeId(node));
    }

    pub(crate) fn heal(&self) {
        self.net.cut_off.write().clear();
    }

    /// The engine of a running node.
    pub(crate) fn node(&self, node: u64) -> Engine {
        self.net.engines.read()[&NodeId(node)].clone()
    }

    /// The engine of the first node that runs and is reached.
    pub(crate) fn any(&self) -> Engine {
        let (engines, cut_off) = (self.net.engines.read(), self.net.cut_off.read());
        engines.iter().find(|(node, _)| !cut_off.contains(node)).expect("one runs").1.clone()
    }

    pub(crate) fn disk(&self, node: u64) -> &SimDisk {
        &self.disks[&node]
    }

    /// Gives a stopped node another disk.
    pub(crate) fn replace_disk(&mut self, node: u64, disk: SimDisk) {
        self.disks.insert(node, disk);
    }

    /// Bytes of all answers on the lane for files so far.
    pub(crate) fn file_bytes(&self) -> u64 {
        self.net.file_bytes.load(Ordering::Relaxed)
    }

    /// Waits until every shard has the replicas that it should have.
    #[track_caller]
    pub(crate) fn wait_whole(&self) {
        until("the cluster is whole", || self.any().cluster_status().is_whole);
    }

    /// Waits until a node's own replicas of the fixture's collection have these ids and forms.
    #[track_caller]
    pub(crate) fn wait_rows(&self, node: u64, expected: &[(i64, i64)]) {
        let engine = self.node(node);
        until(&format!("node {node} has all rows"), || {
            let count = engine.count("", NAME);
            count.is_ok_and(|count| count == expected.len() as u64) && contents(&engine) == expected
        });
    }
}

impl Drop for Cluster {
    #[expect(clippy::print_stderr, reason = "the state of a failed test")]
    fn drop(&mut self) {
        let engines = std::mem::take(&mut *self.net.engines.write());
        if std::thread::panicking() {
            engines.values().for_each(|engine| eprintln!("{:?}", engine.cluster_status()));
        }
        engines.values().for_each(Engine::close);
    }
}

fn entropy(node: u64) -> [u8; 16] {
    u128::from(node).to_le_bytes()
}

fn contact(node: u64) -> Contact {
    Contact { peer_address: format!("node-{node}:1"), ..Contact::default() }
}

impl Net {
    fn start() -> Arc<Self> {
        let (courier, errands) = mpsc::channel::<Box<dyn FnOnce() + Send>>();
        let (engines, cut_off, open, calls, file_bytes) = Default::default();
        let net = Arc::new(Self { engines, cut_off, courier, open, calls, file_bytes });
        let weak = Arc::downgrade(&net);
        let run = move || {
            loop {
                match errands.recv_timeout(Duration::from_millis(20)) {
                    Ok(errand) => errand(),
                    Err(RecvTimeoutError::Timeout) => {}
                    Err(RecvTimeoutError::Disconnected) => return,
                }
                weak.upgrade().inspect(|net| net.end_late_calls());
            }
        };
        std::thread::Builder::new().name("courier".into()).spawn(run).expect("a thread");
        net
    }

    /// The engine of `to`, if `from` reaches it.
    fn reach(&self, from: NodeId, to: NodeId) -> Option<Engine> {
        let is_cut = [from, to].iter().any(|node| self.cut_off.read().contains(node));
        self.engines.read().get(&to).filter(|_| !is_cut).cloned()
    }

    fn later(self: &Arc<Self>, errand: impl FnOnce(&Arc<Self>) + Send + 'static) {
        let net = Arc::downgrade(self);
        let errand = move || net.upgrade().map_or((), |net| errand(&net));
        self.courier.send(Box::new(errand)).expect("the courier outlives the net");
    }

    fn end(&self, call: u64, answer: Result<Bytes>) {
        let open = self.open.lock().remove(&call);
        if let Some((_, done)) = open {
            done(answer);
        }
    }

    fn end_late_calls(&self) {
        let now = SystemClock.now();
        let late: Vec<_> = self.open.lock().extract_if(.., |_, (end, _)| *end <= now).collect();
        late.into_iter().for_each(|(_, (_, done))| done(Err(Error::deadline("no answer came"))));
    }
}

impl Transport for Port {
    fn send(&self, to: NodeId, _: Lane, frame: Bytes) -> bool {
        let engine = self.net.upgrade().and_then(|net| net.reach(self.own, to));
        engine.is_some_and(|engine| engine.receive_frame(self.own, frame).is_ok())
    }
}

impl Calls for Port {
    fn call(&self, to: NodeId, lane: CallLane, request: Bytes, wait: Duration, done: Reply<Bytes>) {
        let away = move || Error::unavailable(format!("node {to} is not reached"));
        let (from, Some(net)) = (self.own, self.net.upgrade()) else { return done(Err(away())) };
        let call = net.calls.fetch_add(1, Ordering::Relaxed);
        net.open.lock().insert(call, (SystemClock.now() + wait, done));
        net.later(move |net| {
            let Some(engine) = net.reach(from, to) else { return net.end(call, Err(away())) };
            let net = Arc::downgrade(net);
            let answered = move |answer: Result<Bytes>| {
                let Some(net) = net.upgrade() else { return };
                if let (CallLane::Files, Ok(bytes)) = (lane, &answer) {
                    net.file_bytes.fetch_add(bytes.len() as u64, Ordering::Relaxed);
                }
                net.later(move |net| {
                    net.end(call, net.reach(from, to).map_or(Err(away()), |_| answer))
                });
            };
            engine.answer(from, request, Box::new(answered));
        });
    }
}
