//! Splits and modes of replication in a run, and power failures at every step of a split.

use super::errands::Errand;
use super::run::{Run, Setting};
use super::world::World;
use crate::crash::change::Change;
use crate::crash::say;
use crate::fixture::{NAME, range};
use crate::sim::draw::IDS;
use vicinal_cluster_tests::{Trace, find_planted};
use vicinal_engine::WriteOutcome;
use vicinal_storage::Bug;
use vicinal_types::{NodeId, Replication, Scaling};

#[rustfmt::skip]
pub(super) const EVENTS: &[&str] = &[
    "declare shards and replication", "split", "split with a shard key", "fault in a split",
    "write answered before and after a split", "write on all voters", "write acknowledged early",
    "early write lost", "strict write",
];

/// More shards would only make runs longer.
const SHARDS_MAX: u32 = 4;

/// While a shard splits, another fault strikes in one of so many ticks.
const FAULT_ONE_IN: u64 = 60;

/// CI cuts the power at one in so many disk calls of a split. `make sim SEEDS=` cuts it at each.
const CALL_ONE_IN: usize = 7;

impl World {
    pub(super) fn plan_scaling(&mut self) -> Errand {
        let shards = SHARDS_MAX.min(self.spec.shards + self.draw.pick(&[0, 0, 1, 1, 2]));
        let modes = [Replication::Quorum, Replication::Sync, Replication::Async];
        let (replication, sync_strict) = (self.draw.pick(&modes), self.draw.one_in(4));
        let scaling = Scaling { replication, sync_strict, sync_wait_ms: 300, ..Scaling::default() };
        Errand::Scale(shards, scaling, self.columns.in_order())
    }

    /// A split may end before the operator's call for it is answered.
    pub(super) fn asked_shards(&self) -> u32 {
        let Some(Errand::Scale(shards, ..)) = self.operator.errands.front() else {
            return self.spec.shards;
        };
        self.spec.shards.max(*shards)
    }

    pub(super) fn is_splitting(&self, node: NodeId) -> bool {
        self.collection(node).is_some_and(|it| it.shard_count < self.spec.shards as usize)
    }

    /// Learns of new shards, and makes the most of a split that is under way.
    pub(super) fn watch_splits(&mut self) {
        if self.history.slots.is_empty() {
            return;
        }
        let all = Vec::from_iter(self.hosts.keys().filter_map(|node| self.collection(*node)));
        let known = self.history.shards().len();
        if let Some(routes) =
            all.iter().find(|of| of.shard_count > known).and_then(|of| of.routes().ok())
        {
            self.history.learn(&routes);
            let voters = &mut self.clients.voters;
            let fewest = voters.values().copied().min().expect("the first shards are known");
            routes.iter().for_each(|route| _ = voters.entry(route.shard).or_insert(fewest));
            self.trace.count("split");
            self.spec.schema.shard_key().inspect(|_| self.trace.count("split with a shard key"));
            if self.now < self.calm_at {
                (0..3).for_each(|_| self.repeat_a_write());
            }
        }
        let may_strike = self.has_faults() && !self.is_lull && self.now < self.calm_at;
        if may_strike && all.iter().any(|of| of.is_splitting()) && self.draw.one_in(FAULT_ONE_IN) {
            drop(all);
            self.trace.count("fault in a split");
            self.strike();
        }
    }

    /// Now and then cuts a leader off just as it takes a write that it may acknowledge alone. By chance
    /// that would not happen once in a hundred seeds.
    pub(super) fn endanger_early_write(&mut self, leader: NodeId) {
        let may_strike = self.has_faults() && !self.is_lull && self.now < self.calm_at;
        if may_strike && self.spec.scaling.replication == Replication::Async && self.draw.one_in(10)
        {
            let ways = self.hosts.keys().flat_map(|other| [(leader, *other), (*other, leader)]);
            self.cut_ways(ways.collect(), false, self.now + 3_000);
        }
    }

    /// Whether every node that runs has the collection with `sync_strict`.
    pub(super) fn is_strict_everywhere(&self) -> bool {
        let is_strict = |of: Scaling| of.sync_strict && of.replication == Replication::Sync;
        let mut engines = self.hosts.values().filter_map(|host| host.engine.as_ref());
        is_strict(self.spec.scaling)
            && engines.all(|it| it.collection("", NAME).is_ok_and(|it| is_strict(it.spec.scaling)))
    }

    pub(super) fn check_copies(&mut self, outcome: &WriteOutcome, is_strict: bool) {
        let Some(copies) = outcome.copies else { return };
        if is_strict {
            assert!(copies.synced == copies.voters && !copies.is_pending, "strict: {outcome:?}");
            self.trace.count("strict write");
        }
        // A write right behind a change of voters may be committed by the earlier ones.
        // A child begins with the voters of its parent.
        let known = &mut self.clients.voters;
        let fewest = known.values().copied().min().expect("the first shards are known");
        let earlier =
            outcome.positions.iter().map(|(shard, _)| known.get(shard).copied().unwrap_or(fewest));
        let voters = earlier.fold(copies.voters, u32::min);
        let least = if copies.is_pending { 1 } else { voters / 2 + 1 };
        assert!((least..=copies.voters).contains(&copies.synced), "{outcome:?}");
        if copies.synced > copies.voters / 2 {
            known.extend(outcome.positions.iter().map(|(shard, _)| (*shard, copies.voters)));
        }
        if copies.synced == copies.voters && self.spec.scaling.replication == Replication::Sync {
            self.trace.count("write on all voters");
        }
    }
}

impl Run {
    /// Ends `sync_strict`, which rightly stops all writes while a voter is of no use.
    pub(super) fn allow_missing_voters(&self) {
        let world = self.0.lock();
        let scaling = Scaling { sync_strict: false, ..world.spec.scaling };
        let errand = Errand::Scale(world.spec.shards, scaling, world.columns.in_order());
        let is_strict = world.spec.scaling.sync_strict;
        drop(world);
        if is_strict {
            self.carry_out([errand]);
            self.settle();
        }
    }

    /// Asks for the outcomes of the writes that have none. One that was lost is applied now.
    pub(super) fn resolve_early_writes(&self) {
        let world = self.0.lock();
        let errand = Errand::Scale(world.spec.shards, Scaling::default(), world.columns.in_order());
        let is_plain = world.spec.scaling.is_plain();
        drop(world);
        self.carry_out((!is_plain).then_some(errand));
        self.wait("no write is answered early", |world| {
            world.repeat_early_writes();
            world.clients.open.is_empty()
        });
    }

    /// A calm run whose one shard has rows in files and in its log, on one node or on three.
    fn before_a_split(joins: usize) -> Self {
        let run = Self::new(3, Setting::Calm);
        let mut world = run.0.lock();
        (world.spec.shards, world.spec.replicas, world.spec.readers) = (1, None, 0);
        world.spec.segments.max_rows = 40;
        let joins = Vec::from_iter((0..joins).map(|_| Errand::Join(world.new_address())));
        drop(world);
        run.carry_out(joins.into_iter().chain([Errand::Create]));
        run.0.lock().begin_write(Change::Insert(range(0..IDS / 3), 0));
        run.settle();
        run
    }

    /// Splits under load, while a node loses its power at a disk call. Says whether that was in time.
    fn split_until(&self, node: NodeId, call: u64) -> bool {
        let _listening = tracing::subscriber::set_default(self.0.lock().warnings.clone());
        let mut world = self.0.lock();
        world.calm_at = u64::MAX;
        world.operator.errands.push_back(Errand::Scale(2, Scaling::default(), Vec::new()));
        let (host, mut has_failed) = (world.host(node), false);
        host.is_troubled = true;
        host.disk.crash_at(call);
        drop(world);
        let mut ended_at = None;
        self.wait("the split ends", |world| {
            has_failed |= !world.hosts[&node].is_troubled;
            let is_split = world.spec.shards == 2 && !world.is_splitting(node);
            // The parent's first flush behind the split is a step too.
            is_split && world.now >= *ended_at.get_or_insert(world.now) + 400
        });
        self.0.lock().host(node).is_troubled &= has_failed;
        self.0.lock().host(node).disk.crash_at(u64::MAX);
        self.end();
        has_failed
    }
}

#[test]
fn a_split_survives_a_power_failure_at_every_disk_call() {
    let is_asked = std::env::var("VICINAL_SIM_SEEDS").is_ok_and(|seeds| !seeds.is_empty());
    for (joins, node) in [(0, 1), (2, 1), (2, 2)] {
        let step = if is_asked { 1 } else { CALL_ONE_IN * (1 + joins) };
        let is_hit = |call: &u64| Run::before_a_split(joins).split_until(NodeId(node), *call);
        let calls = (1..).step_by(step).take_while(is_hit).count() * step;
        assert!(calls > 40, "a split has only {calls} calls on node {node}");
        say(&format!("a split among {} nodes: {calls} disk calls of node {node}", joins + 1));
    }
}

#[test]
fn the_simulator_finds_planted_bugs_of_splits() {
    for bug in Bug::OF_SPLITS {
        let planted = |seed, is_on: bool, trace: &mut Trace| {
            Run::play(seed, Setting::Planted(is_on.then_some(bug)), trace)
        };
        let (seed, how) = find_planted("cluster of engines", bug, 0..100, planted);
        say(&format!("{bug:?}, seed {seed}: {how:.200}"));
    }
}
