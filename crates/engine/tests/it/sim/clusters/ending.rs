//! The checks after the faults have ended.

use super::network::{Millis, contact_at};
use super::run::{HEALING_MAX, Run};
use super::world::World;
use crate::crash::check::is_sound;
use crate::crash::step::Stop;
use crate::fixture::NAME;
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::time::Duration;
use vicinal_engine::{ClusterStatus, Contact, Engine, SegmentState};
use vicinal_types::{Cancel, Clock as _, NodeId, ReplicaId, Result, SegmentId, ShardId};

/// A new replica may have to fetch the indexes of dozens of segments, with a second for each job.
const FLUSH_MAX: Duration = Duration::from_secs(120);

/// The pause of a shard after a merge has failed, and a round of the ticker.
const MERGE_PAUSE: Millis = 5_300;

/// A segment with its rows, its deleted rows and its digest.
type Layout = Vec<(SegmentId, u64, u64, Option<u64>)>;

/// A seed asks for one file after the other, nine a second at the slowest pace. A shard's hundred
/// flushes and merges leave three files of the past each.
const PAST_COPY_MAX: Millis = 100 * 3 * 1_000 / 9;

impl Run {
    pub(super) fn end(&self) {
        self.settle();
        self.resolve_early_writes();
        self.flush();
        let replicas = self.0.lock().replicas();
        for (shard, node) in replicas {
            while self.0.lock().follow_feed(node, shard) {}
        }
        self.clone_a_moment();
        self.erase();
        self.wait_for_tidy_store();
        // A replica with slow jobs may still have all merges of a compaction before it.
        let is_even = |world: &mut World| world.is_whole() && world.is_even();
        self.wait_within(3 * HEALING_MAX, "replicas have the same segments", is_even);
        let mut world = self.0.lock();
        for (shard, node) in world.replicas() {
            let latest = world.history.seen_by(world.now, shard);
            let index = world.read_replica(node, shard).expect("a whole cluster reads");
            assert!(index >= latest, "node {node} is at {index} of shard {shard}, not at {latest}");
        }
        world.history.check();
        for node in world.members() {
            world.end_process(node, Stop::Clean, 0);
            world.check_files(node);
        }
    }

    /// Ends the faults and the clients' requests, and waits until the cluster has healed.
    pub(super) fn settle(&self) {
        let mut world = self.0.lock();
        (world.calm_at, world.is_lull) = (world.now, false);
        world.tick();
        drop(world);
        self.wait_for_requests();
        self.wait_within(HEALING_MAX + PAST_COPY_MAX, "the cluster is whole", World::is_whole);
        let mut world = self.0.lock();
        world.check_voters();
        world.settled_shards = world.spec.shards as usize;
    }

    /// Seals the rest, so that the digests cover every row and its version. Some shards are
    /// compacted too, which must end now that nobody writes.
    fn flush(&self) {
        let replicas: BTreeMap<_, _> = self.0.lock().replicas().into_iter().collect();
        for (shard, node) in replicas {
            let mut world = self.0.lock();
            let compacts = world.draw.one_in(4);
            if compacts {
                world.happen("compact", node);
            }
            let before = world.serving_replica(node, shard);
            drop(world);
            let mut outcome = self.seal(node, shard, compacts);
            let has_moved =
                || before.is_none() || self.0.lock().serving_replica(node, shard) != before;
            // A merge that met one of the last faults is tried again after a pause.
            if outcome.is_err() && compacts && !has_moved() {
                self.pass(MERGE_PAUSE);
                outcome = self.seal(node, shard, compacts);
            }
            if let Err(error) = outcome {
                assert!(has_moved(), "node {node} cannot flush shard {shard}: {error}");
                self.wait("the cluster is whole again", World::is_whole);
                return self.flush();
            }
        }
    }

    fn seal(&self, node: NodeId, shard: ShardId, compacts: bool) -> Result<()> {
        let world = self.0.lock();
        let (collection, clock) = (world.collection(node), world.hosts[&node].clock.clone());
        drop(world);
        let cancel = Cancel::new(clock.clone(), Some(clock.now() + FLUSH_MAX));
        let part = collection.expect("a whole cluster has it").part(&[shard]);
        if compacts { part.compact(&cancel) } else { part.flush(true, &cancel) }.map(drop)
    }
}

impl World {
    /// The state of the cluster, for a finding.
    pub(super) fn describe(&self) -> String {
        let mut text =
            format!("errands {:?}, writes {:?}", self.operator.errands, self.clients.open);
        for node in self.members() {
            let readiness = self.hosts[&node].engine.as_ref().map(Engine::check_ready);
            write!(text, "\nnode {node} is ready: {readiness:?}").expect("a string");
            let Some(status) = self.status(node) else { continue };
            let nodes: Vec<_> = status.nodes.iter().map(|it| (it.node.0, it.state)).collect();
            write!(text, "\nnode {node} sees {nodes:?}, {:?}", status.moves).expect("a string");
            for of in &status.shards {
                let (shard, layout) = (of.shard, self.layout(node, of.shard));
                write!(text, "\n  {shard}, led by {:?}: {layout:?}", of.leader).expect("a string");
                of.replicas.iter().for_each(|it| write!(text, "\n    {it:?}").expect("a string"));
            }
        }
        text
    }

    pub(super) fn status(&self, node: NodeId) -> Option<ClusterStatus> {
        Some(self.hosts[&node].serving(self.now)?.cluster_status())
    }

    /// Whether every node says so. Asking is costly, so it is done only now and then.
    pub(super) fn is_whole(&mut self) -> bool {
        let members = self.members();
        let is_whole = |status: ClusterStatus| {
            let mut replicas = status.shards.iter().flat_map(|shard| &shard.replicas);
            status.is_whole
                && status.nodes.iter().all(|it| self.is_at(it.node, &it.contact))
                && status.nodes.iter().map(|it| it.node).eq(members.iter().copied())
                && replicas.all(|replica| replica.lag == 0)
        };
        self.now.is_multiple_of(200)
            && members.iter().all(|node| self.is_ready(*node) && !self.is_splitting(*node))
            && members.iter().all(|node| self.status(*node).is_some_and(is_whole))
    }

    pub(super) fn is_ready(&self, node: NodeId) -> bool {
        self.hosts[&node].serving(self.now).is_some_and(|engine| engine.check_ready().is_ok())
    }

    pub(super) fn is_at(&self, node: NodeId, contact: &Contact) -> bool {
        self.hosts.get(&node).is_some_and(|host| *contact == contact_at(host.address))
    }

    /// The replica of a shard that a node has open, by its own catalogue.
    fn serving_replica(&self, node: NodeId, shard: ShardId) -> Option<ReplicaId> {
        self.collection(node)?.part(&[shard]).describe().ok()?;
        let of_shard = self.status(node)?.shards.into_iter().find(|of| of.shard == shard)?;
        of_shard.replicas.iter().rfind(|it| it.node == node).map(|it| it.replica)
    }

    /// The replicas of the clients' collection.
    fn replicas(&self) -> Vec<(ShardId, NodeId)> {
        let status = self.status(self.members()[0]).expect("all members serve");
        let shards = status.shards.iter().filter(|shard| shard.collection == NAME);
        shards.flat_map(|of| of.replicas.iter().map(|it| (of.shard, it.node))).collect()
    }

    /// The segments of a replica. None while some rows are not in files.
    fn layout(&self, node: NodeId, shard: ShardId) -> Option<Layout> {
        let segments = self.collection(node)?.part(&[shard]).describe().ok()?.segments;
        let is_sealed = |it: &_| !matches!(it, SegmentState::Growing | SegmentState::Frozen);
        let layout = segments.iter().map(|it| {
            is_sealed(&it.state).then_some((it.segment, it.rows, it.deleted_rows, it.digest))
        });
        let mut layout: Layout = layout.collect::<Option<_>>()?;
        layout.sort_unstable();
        Some(layout)
    }

    /// Whether all replicas of each shard have the same segments.
    fn is_even(&mut self) -> bool {
        let mut firsts = BTreeMap::new();
        self.replicas().into_iter().all(|(shard, node)| {
            self.compare_digests(node);
            let layout = self.layout(node, shard);
            layout.is_some() && *firsts.entry(shard).or_insert_with(|| layout.clone()) == layout
        })
    }

    /// A cluster must not call itself whole with fewer copies than were declared.
    fn check_voters(&self) {
        let members = self.members();
        for of in self.status(members[0]).expect("all members serve").shards {
            let voters = of.replicas.iter().filter(|it| it.votes).count();
            let expected = match of.collection.as_str() {
                "" => (members.len() - 1) | 1,
                _ => members.len().min(self.spec.replicas.unwrap_or(3) as usize),
            };
            assert_eq!(voters, expected, "the voters of {of:?}");
        }
    }

    /// A start removes the files of work that the stop cut short. All others must be named and sound.
    fn check_files(&mut self, node: NodeId) {
        let host = self.hosts.get_mut(&node).expect("hosts are never forgotten");
        host.start(&self.options, &mut self.draw, || ()).expect("a start without faults");
        self.end_process(node, Stop::Clean, 0);
        is_sound(&self.hosts[&node].disk).unwrap_or_else(|error| panic!("node {node}: {error}"));
    }
}
