//! Two replicas of a shard, by hand and without Raft. The test is their log.

use crate::fixture::{rows, spec};
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;
use vicinal_cluster::{Committed, Seed, Staging};
use vicinal_exec::Pools;
use vicinal_planner::MachineProfile;
use vicinal_segment::{MemoryBudget, MemoryOptions, source};
use vicinal_shard::command::format::Kind;
use vicinal_shard::command::{self, CommandTime, Header};
use vicinal_shard::{
    Applied, Background, BackgroundOptions, DiskRoom, JobKind, Replicas, Reply, Settings, Shard,
    ShardLog, ShardOptions, validate,
};
use vicinal_storage::{Disk, LogPosition, Member, SimDisk};
use vicinal_types::{
    CollectionId, ColumnId, DatabaseId, GroupId, Ids, Metric, NodeId, ReplicaId, RequestId,
    SlotRange, TestClock, Threads, Version,
};

pub(super) const DIR: &str = "shard";

const COLLECTION: CollectionId = CollectionId(1);

pub(super) struct Pair {
    pub(super) leader: Replica,
    pub(super) follower: Replica,
    pub(super) wire: Arc<Wire>,
    log: Vec<Committed>,
}

pub(super) struct Replica {
    pub(super) disk: SimDisk,
    pub(super) shard: Arc<Shard>,
    pub(super) applied: u64,
    background: Arc<Background>,
    end: Arc<End>,
}

/// Everything between the two replicas.
#[derive(Default)]
pub(super) struct Wire {
    pub(super) clock: Arc<TestClock>,
    pub(super) is_only_voter: AtomicBool,
    pub(super) given_up: Mutex<Vec<u64>>,
    /// The file of each chunk that was asked for.
    pub(super) fetched: Mutex<Vec<String>>,
    proposed: Mutex<Vec<(Bytes, Reply<()>)>>,
    asked: Mutex<Vec<(NodeId, Bytes, Reply<Bytes>)>>,
}

struct End {
    own: u64,
    wire: Arc<Wire>,
}

fn member(number: u64) -> Member {
    Member { replica: ReplicaId(number), node: NodeId(number) }
}

impl Replicas for End {
    fn own(&self) -> ReplicaId {
        ReplicaId(self.own)
    }

    fn began_shared(&self) -> bool {
        true
    }

    fn is_shared(&self) -> bool {
        true
    }

    fn leader(&self) -> Option<Member> {
        Some(member(1))
    }

    fn term(&self) -> u64 {
        1
    }

    fn members(&self) -> Vec<(Member, bool)> {
        vec![(member(1), true), (member(2), true)]
    }

    fn has_other_voter(&self) -> bool {
        !self.wire.is_only_voter.load(Ordering::Relaxed)
    }

    fn propose(&self, command: Bytes, done: Reply<()>) {
        self.wire.proposed.lock().push((command, done));
    }

    fn ask(&self, to: NodeId, _: bool, request: Bytes, done: Reply<Bytes>) {
        let text: serde_json::Value = serde_json::from_slice(&request).expect("JSON");
        let name = text.pointer("/Files/Chunk/name").and_then(|name| name.as_str());
        self.wire.fetched.lock().extend(name.map(str::to_owned));
        self.wire.asked.lock().push((to, request, done));
    }

    fn give_up(&self, _: String) {
        self.wire.given_up.lock().push(self.own);
    }
}

impl Pair {
    pub(super) fn new() -> Self {
        let wire = Arc::new(Wire::default());
        let [leader, follower] = [1, 2].map(|own| Replica::open(SimDisk::new(own), own, &wire));
        let mut pair = Self { leader, follower, wire, log: Vec::new() };
        // The leader proposes the first fence.
        pair.round();
        pair
    }

    /// Starts a replica anew, on this disk.
    pub(super) fn restart(&mut self, number: u64, disk: SimDisk) {
        let replica = if number == 1 { &mut self.leader } else { &mut self.follower };
        *replica = Replica::open(disk, number, &self.wire);
    }

    pub(super) fn last_index(&self) -> u64 {
        self.log.len() as u64
    }

    /// Upserts rows on the leader, under a request id that the form decides.
    pub(super) fn upsert(&mut self, ids: &[i64], form: u8) -> Applied {
        let header = Header {
            database: DatabaseId(1),
            collection: COLLECTION,
            schema_version: 1,
            request: Some(RequestId([form; 16])),
            time: CommandTime { wall_micros: 1, order_micros: self.last_index() + 1 },
        };
        let rows = validate::rows(&spec(Metric::L2).schema, &rows(ids, form.into()));
        self.commit(command::encode_rows(&header, Kind::Upsert, &rows.expect("rows"), Vec::new()))
    }

    /// Lets the follower apply the rest of the log. Returns the outcomes.
    pub(super) fn follow(&mut self) -> Vec<Applied> {
        let applied = std::mem::replace(&mut self.follower.applied, self.log.len() as u64);
        self.follower.shard.apply(&self.log[usize::try_from(applied).expect("a short log")..])
    }

    /// Lets 100 ms pass, in which every message arrives and every job is done.
    pub(super) fn round(&mut self) {
        self.wire.clock.advance(Duration::from_millis(100));
        self.leader.shard.tend();
        self.follower.shard.tend();
        loop {
            let has_worked = self.leader.work() | self.follower.work();
            let asked = std::mem::take(&mut *self.wire.asked.lock());
            let proposed = std::mem::take(&mut *self.wire.proposed.lock());
            if !has_worked && asked.is_empty() && proposed.is_empty() {
                return;
            }
            for (to, request, done) in asked {
                let replica = if to == NodeId(1) { &self.leader } else { &self.follower };
                replica.shard.answer(NodeId(3 - to.0), request, done);
            }
            for (command, done) in proposed {
                drop(self.commit(command));
                done(Ok(()));
            }
        }
    }

    /// A seed with the whole log so far.
    pub(super) fn seed(&mut self) -> Seed {
        let index = self.last_index();
        self.until(|pair| pair.leader.shard.seed(index))
    }

    pub(super) fn stage(&mut self, seed: &Seed) {
        let staging = |pair: &Self| pair.follower.shard.stage(seed).expect("a right seed");
        self.until(|pair| (staging(pair) == Staging::Done).then_some(()));
    }

    /// Returns the shard that was replaced.
    pub(super) fn adopt(&mut self, position: LogPosition) -> Arc<Shard> {
        let Replica { disk, shard, applied, background, end } = &mut self.follower;
        let adopted = shard.adopt(position, options(disk, background, end));
        *applied = position.index;
        std::mem::replace(shard, adopted.expect("it is staged"))
    }

    /// Makes a seed and lets the follower take it.
    pub(super) fn pass_seed(&mut self) {
        let seed = self.seed();
        self.stage(&seed);
        self.adopt(seed.position);
    }

    fn until<T>(&mut self, look: impl Fn(&Self) -> Option<T>) -> T {
        for _ in 0..100 {
            match look(self) {
                Some(found) => return found,
                None => self.round(),
            }
        }
        panic!("ten seconds have passed");
    }

    fn commit(&mut self, data: Bytes) -> Applied {
        let command = Committed { index: self.last_index() + 1, term: 1, data };
        self.log.push(command.clone());
        self.leader.shard.apply(&[command]).remove(0)
    }
}

impl Replica {
    fn open(disk: SimDisk, own: u64, wire: &Arc<Wire>) -> Self {
        let background = Background::new(BackgroundOptions {
            tiers: crate::fixture::no_tiers(),
            threads: Threads::ByHand,
            flush_workers: 1,
            build_workers: 1,
            jobs_waiting_max: 64,
            hot_index_bytes: 0,
            partial_index_bytes: 0,
            machine: MachineProfile::TYPICAL,
            pools: Arc::new(Pools::by_hand().expect("pools")),
            budget: Arc::new(MemoryBudget::new(&MemoryOptions::default())),
            disk_room: DiskRoom::new(Arc::new(disk.clone()), DIR.into(), 0),
            devices: None,
        });
        let background = Arc::new(background.expect("no threads"));
        let end = Arc::new(End { own, wire: Arc::clone(wire) });
        let (shard, durable) = Shard::open(options(&disk, &background, &end)).expect("it opens");
        Self { disk, shard, applied: durable.index, background, end }
    }

    /// The versions of its rows, in the order of their ids.
    pub(super) fn versions(&self) -> Vec<Version> {
        let (view, places) = self.shard.locate(&Ids::Int((0..100).collect()));
        assert_eq!(view.damage(), None);
        let sources = places.iter().map(|place| source(&view, place.segment, place.row));
        sources.map(|(rows, row)| rows.versions.get(row)).collect()
    }

    /// The names in its folder, without manifests.
    pub(super) fn files(&self) -> Vec<String> {
        let mut names = self.disk.list(DIR.as_ref()).expect("a folder");
        names.retain(|name| !name.starts_with("MANIFEST"));
        names
    }

    /// The names that its manifest has, sorted.
    pub(super) fn named_files(&self) -> Vec<String> {
        // A branch has the past too, and a pin the outcomes of requests.
        let _branch = self.shard.files().branch("branch".into()).expect("all files are there");
        let pinned = self
            .shard
            .files()
            .pin()
            .expect("all files open")
            .files
            .into_iter()
            .map(|(name, _)| name);
        let linked = self.disk.list("branch".as_ref()).expect("a folder");
        std::collections::BTreeSet::from_iter(pinned.chain(linked)).into_iter().collect()
    }

    fn work(&self) -> bool {
        self.background.step(JobKind::Flush) | self.background.step(JobKind::Transfer)
    }
}

impl Drop for Replica {
    fn drop(&mut self) {
        self.shard.stop();
        self.background.stop();
    }
}

fn options(disk: &SimDisk, background: &Arc<Background>, end: &Arc<End>) -> ShardOptions {
    let spec = spec(Metric::L2);
    ShardOptions {
        replicas: Some(end.clone()),
        group: GroupId(1),
        collection: COLLECTION,
        settings: Settings {
            tiering: Default::default(),
            indexes: BTreeMap::from([(ColumnId(1), spec.index("v"))]),
            schema: Arc::new(spec.schema),
            schema_version: 1,
            dropped: Vec::new(),
            segments: spec.segments,
            slots: SlotRange::ALL,
        },
        disk: Arc::new(disk.clone()),
        dir: PathBuf::from(DIR),
        clock: end.wire.clock.clone(),
        background: Arc::downgrade(background),
        log: ShardLog { on_durable: Box::new(|_| {}), is_purged: Box::new(|_| true) },
    }
}
