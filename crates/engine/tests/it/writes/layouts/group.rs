//! The replicas of one shard, without nodes around them. The test is their log and their network.

use super::commands::{COLLECTION, Declared};
use super::replica::{JOBS, background};
use crate::sim::warnings::Warnings;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use tracing::subscriber::DefaultGuard;
use vicinal_cluster::{Committed, Staging};
use vicinal_planner::Writes;
use vicinal_segment::{SealedView, SegmentView};
use vicinal_shard::command::{CommandClock, CommandTime};
use vicinal_shard::{
    Background, DiskRoom, JobKind, Replicas, Reply, Shard, ShardLog, ShardOptions,
};
use vicinal_storage::{Disk, LogPosition, Member, SimDisk};
use vicinal_types::{Error, GroupId, NodeId, ReplicaId, SegmentId, TestClock};

/// The time of one round.
const TICK: Duration = Duration::from_millis(100);

/// The log and the network. A replica is known by its place, counted from zero.
#[derive(Default)]
pub(super) struct Between {
    log: Vec<Committed>,
    pub(super) leader: Option<usize>,
    member_count: usize,
    /// Replicas that take no steps, and are known to be away.
    pub(super) away: BTreeSet<usize>,
    /// Whether each replica takes all others for away, although they are not.
    pub(super) lacks_reports: bool,
    /// The proposals that wait until their replica has applied them.
    proposals: Vec<(usize, u64, Reply<()>)>,
    /// The requests on their way: receiver, text, and the way back.
    mail: Vec<(usize, Bytes, Reply<Bytes>)>,
    /// Whether requests for files fail.
    pub(super) refuses_files: bool,
    pub(super) given_up: BTreeMap<usize, String>,
}

struct Link {
    own: usize,
    began_shared: bool,
    between: Arc<Mutex<Between>>,
}

pub(super) struct Node {
    pub(super) disk: SimDisk,
    pub(super) background: Arc<Background>,
    pub(super) shard: Arc<Shard>,
    pub(super) applied: u64,
    /// The kinds of jobs that do not run.
    pub(super) stuck: Vec<JobKind>,
}

pub(super) struct Group {
    pub(super) between: Arc<Mutex<Between>>,
    pub(super) nodes: Vec<Node>,
    pub(super) declared: Declared,
    pub(super) clock: Arc<TestClock>,
    max_rows: u64,
    founder_count: usize,
    times: CommandClock,
    pub(super) warnings: Warnings,
    _listening: DefaultGuard,
}

fn member(at: usize) -> Member {
    Member { replica: ReplicaId(at as u64 + 1), node: NodeId(at as u64 + 1) }
}

impl Replicas for Link {
    fn own(&self) -> ReplicaId {
        member(self.own).replica
    }

    fn began_shared(&self) -> bool {
        self.began_shared
    }

    fn is_shared(&self) -> bool {
        self.between.lock().member_count > 1
    }

    fn leader(&self) -> Option<Member> {
        self.between.lock().leader.map(member)
    }

    fn term(&self) -> u64 {
        1
    }

    fn members(&self) -> Vec<(Member, bool)> {
        let between = self.between.lock();
        let is_heard = |at: usize| at == self.own || !between.lacks_reports;
        let is_alive = |at: usize| is_heard(at) && !between.away.contains(&at);
        (0..between.member_count).map(|at| (member(at), is_alive(at))).collect()
    }

    fn has_other_voter(&self) -> bool {
        self.is_shared()
    }

    fn propose(&self, command: Bytes, done: Reply<()>) {
        let mut between = self.between.lock();
        if between.leader != Some(self.own) {
            drop(between);
            return done(Err(Error::unavailable("another replica leads")));
        }
        let index = between.append(command);
        between.proposals.push((self.own, index, done));
    }

    fn ask(&self, to: NodeId, is_bulk: bool, request: Bytes, done: Reply<Bytes>) {
        if is_bulk && self.between.lock().refuses_files {
            return done(Err(Error::unavailable("no files")));
        }
        let to = usize::try_from(to.0 - 1).expect("few nodes");
        self.between.lock().mail.push((to, request, done));
    }

    fn give_up(&self, reason: String) {
        self.between.lock().given_up.insert(self.own, reason);
    }
}

impl Between {
    fn append(&mut self, data: Bytes) -> u64 {
        let index = self.log.len() as u64 + 1;
        self.log.push(Committed { index, term: 1, data });
        index
    }
}

impl Node {
    pub(super) fn sealed(&self) -> Vec<SealedView> {
        let sealed = |segment: &SegmentView| match segment {
            SegmentView::Sealed(sealed) => Some(sealed.clone()),
            SegmentView::Memory(_) => None,
        };
        self.shard.view().segments.iter().filter_map(sealed).collect()
    }

    /// The number, digest and row count of each sealed segment, in order.
    pub(super) fn layout(&self) -> Vec<(SegmentId, Option<u64>, u32)> {
        let of = |of: &SealedView| (of.file.id, self.shard.digest(of.file.id), of.file.rows.len());
        self.sealed().iter().map(of).collect()
    }

    /// Whether it has nothing to freeze, flush or index.
    pub(super) fn is_settled(&self) -> bool {
        let is_indexed = self.sealed().iter().all(|sealed| self.shard.indexes().is_indexed(sealed));
        matches!(self.shard.is_freezing(), Ok(false)) && !self.shard.has_frozen() && is_indexed
    }

    fn stop(&self) {
        self.shard.stop();
        self.background.stop();
    }
}

impl Group {
    /// Founders, of which the first leads. A single one is not replicated yet.
    pub(super) fn new(seed: u64, founder_count: usize, declared: Declared, max_rows: u64) -> Self {
        let between =
            Between { leader: Some(0), member_count: founder_count, ..Between::default() };
        let (between, clock) = (Arc::new(Mutex::new(between)), Arc::new(TestClock::default()));
        let warnings = Warnings::default();
        let mut group = Self {
            between,
            nodes: Vec::new(),
            declared,
            times: CommandClock::new(clock.clone()),
            clock,
            max_rows,
            founder_count,
            _listening: tracing::subscriber::set_default(warnings.clone()),
            warnings,
        };
        for at in 0..founder_count {
            group.nodes.push(group.open(at, SimDisk::new(seed * 8 + at as u64)));
        }
        group
    }

    fn options(&self, at: usize, disk: &SimDisk, background: &Arc<Background>) -> ShardOptions {
        let began_shared = at > 0 || self.founder_count > 1;
        let link = Link { own: at, began_shared, between: Arc::clone(&self.between) };
        ShardOptions {
            group: GroupId(1),
            collection: COLLECTION,
            settings: self.declared.settings(self.max_rows),
            disk: Arc::new(disk.clone()),
            dir: PathBuf::from("shard"),
            clock: self.clock.clone(),
            background: Arc::downgrade(background),
            log: ShardLog { on_durable: Box::new(|_| {}), is_purged: Box::new(|_| true) },
            replicas: Some(Arc::new(link)),
        }
    }

    fn open(&self, at: usize, disk: SimDisk) -> Node {
        let files: Arc<dyn Disk> = Arc::new(disk.clone());
        let background = background(DiskRoom::new(files, PathBuf::from("shard"), 0));
        let opened = Shard::open(self.options(at, &disk, &background));
        let (shard, durable) = opened.expect("what is on disk opens");
        Node { disk, background, shard, applied: durable.index, stuck: Vec::new() }
    }

    /// Cuts a replica's power and starts it again. It has not applied the rest of the log yet.
    pub(super) fn restart(&mut self, at: usize) {
        let disk = self.nodes[at].disk.clone();
        disk.power_off();
        self.nodes[at].stop();
        disk.restart();
        self.between.lock().proposals.retain(|(of, ..)| *of != at);
        self.nodes[at] = self.open(at, disk);
    }

    /// Adds a replica, and gives it a seed of the leader.
    pub(super) fn join(&mut self) {
        let at = self.nodes.len();
        self.between.lock().member_count += 1;
        self.between.lock().away.insert(at);
        self.nodes.push(self.open(at, SimDisk::new(at as u64)));
        self.seed(at);
        self.between.lock().away.remove(&at);
    }

    /// Replaces a replica's state with a seed of the leader.
    pub(super) fn seed(&mut self, at: usize) {
        let (leader, mut seed) = (self.leader(), None);
        self.between.lock().away.insert(at);
        let index_min = self.nodes[at].applied + 1;
        self.until("a seed is staged", |group| {
            seed = seed.take().or_else(|| group.nodes[leader].shard.seed(index_min));
            while group.nodes[at].background.step(JobKind::Transfer) {}
            group.nodes[at].background.transfers().tick();
            let stage = |seed| group.nodes[at].shard.stage(seed).expect("a right seed");
            seed.as_ref().map(stage) == Some(Staging::Done)
        });
        let (node, position) = (&self.nodes[at], seed.expect("it is staged").position);
        let shard = node.shard.adopt(position, self.options(at, &node.disk, &node.background));
        (self.nodes[at].shard, self.nodes[at].applied) = (shard.expect("a seed"), position.index);
        self.between.lock().away.remove(&at);
    }

    pub(super) fn leader(&self) -> usize {
        self.between.lock().leader.expect("there is a leader")
    }

    pub(super) fn log_len(&self) -> u64 {
        self.between.lock().log.len() as u64
    }

    /// Tells all replicas of the declaration.
    pub(super) fn declare(&self) {
        for node in &self.nodes {
            node.shard.set_settings(self.declared.settings(self.max_rows));
        }
    }

    /// Puts a command into the log, behind the fence that it needs.
    pub(super) fn write(&mut self, make: impl FnOnce(&Declared, CommandTime) -> Bytes) {
        let leader = self.leader();
        let time = self.times.next(self.nodes[leader].shard.applied_micros());
        let command = make(&self.declared, time);
        while self.nodes[leader].shard.prepare(&command).is_err() {
            self.apply(leader, usize::MAX);
        }
        self.between.lock().append(command);
    }

    /// Lets a replica apply up to `count` entries, in one batch.
    pub(super) fn apply(&mut self, at: usize, count: usize) {
        let node = &mut self.nodes[at];
        let between = self.between.lock();
        let rest = between.log.iter().filter(|entry| entry.index > node.applied);
        let commands: Vec<_> = rest.take(count).cloned().collect();
        drop(between);
        let Some(last) = commands.last() else { return };
        node.shard.apply(&commands);
        node.applied = last.index;
        node.shard.applied(LogPosition { index: last.index, term: last.term });
        let is_done = |(of, index, _): &mut (usize, u64, _)| *of == at && *index <= last.index;
        let done: Vec<_> = self.between.lock().proposals.extract_if(.., is_done).collect();
        done.into_iter().for_each(|(_, _, done)| done(Ok(())));
    }

    /// Delivers the requests on their way, or loses them.
    pub(super) fn deliver(&self, mut is_lost: impl FnMut() -> bool) {
        let mail = std::mem::take(&mut self.between.lock().mail);
        for (to, request, done) in mail {
            if self.between.lock().away.contains(&to) || is_lost() {
                done(Err(Error::unavailable("the node is not reached")));
            } else {
                self.nodes[to].shard.answer(NodeId(0), request, done);
            }
        }
    }

    /// The periodic work of a replica, and one job of each kind.
    pub(super) fn work(&self, at: usize) {
        let Node { shard, background, stuck, .. } = &self.nodes[at];
        shard.tend();
        if shard.has_frozen() {
            shard.request_flush();
        }
        shard.indexes().request_builds();
        shard.request_growth();
        background.transfers().tick();
        for kind in JOBS.into_iter().filter(|kind| !stuck.contains(kind)) {
            background.step(kind);
        }
        while background.step(JobKind::Transfer) {}
    }

    /// Lets time pass while all living replicas apply and work, until something holds.
    pub(super) fn until(&mut self, what: &str, mut holds: impl FnMut(&Self) -> bool) {
        for _ in 0..10_000 {
            if holds(self) {
                return;
            }
            self.clock.advance(TICK);
            for at in self.living() {
                self.apply(at, usize::MAX);
                self.work(at);
            }
            self.deliver(|| false);
        }
        let (given_up, mut warnings) = (self.between.lock().given_up.clone(), self.warnings.take());
        warnings.dedup();
        warnings.truncate(10);
        let of_node = |node: &Node| (node.applied, node.shard.is_freezing(), node.layout());
        let nodes: Vec<_> = self.nodes.iter().map(of_node).collect();
        panic!("it never happens that {what}: {given_up:?}, {warnings:#?}, {nodes:?}");
    }

    pub(super) fn living(&self) -> Vec<usize> {
        let between = self.between.lock();
        (0..self.nodes.len()).filter(|at| !between.away.contains(at)).collect()
    }

    fn all_living(&self, holds: impl Fn(&Node) -> bool) -> bool {
        let is_there = |node: &Node| node.applied == self.log_len() && holds(node);
        self.living().into_iter().all(|at| is_there(&self.nodes[at]))
    }

    /// Flushes at the wish of one replica, until all living ones have their indexes.
    pub(super) fn flush(&mut self, at: usize) {
        self.apply(at, usize::MAX);
        self.nodes[at].shard.freeze();
        self.until("all rows are indexed", |group| group.all_living(Node::is_settled));
    }

    /// Merges at the wish of one replica, until all living ones are done.
    pub(super) fn compact(&mut self, at: usize) {
        self.flush(at);
        self.until("all is merged", |group| {
            group.nodes[at].shard.request_merges(Writes::Quiet);
            group.all_living(|node| {
                node.is_settled() && !node.shard.merges().are_due().expect("room for merges")
            })
        });
    }
}

impl Drop for Group {
    fn drop(&mut self) {
        self.nodes.iter().for_each(Node::stop);
        // The callbacks hold the shards, which hold the log.
        let left = std::mem::take(&mut *self.between.lock());
        drop(left);
    }
}
