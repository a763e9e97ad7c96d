//! One run: a node grows into a cluster, faults strike it, and it heals.

use super::errands::{Errand, try_errand};
use super::network::Millis;
use super::world::World;
use crate::crash::change::Change;
use crate::fixture::{NAME, range};
use crate::sim::draw::IDS;
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_cluster_tests::Trace;
use vicinal_types::NodeId;

/// How long faults strike.
const STORM: Millis = 16_000;

/// The longest wait for anything once the faults have ended.
const HEALING_MAX: Millis = 40_000;

/// An idle operator begins an errand in one of so many ticks.
const ERRAND_ONE_IN: u64 = 15;

#[derive(Clone, Copy)]
pub(super) enum Setting {
    /// The network and the machines work.
    Calm,
    Faults,
    /// Faults, and a bug on every node.
    Planted(vicinal_storage::Bug),
}

/// The world is locked for each tick, and free while a call of the operator waits.
pub(super) struct Run(pub(super) Arc<Mutex<World>>);

impl Run {
    /// A world with one node, which starts with the first tick.
    pub(super) fn new(seed: u64, setting: Setting) -> Self {
        Self(Arc::new_cyclic(|this| {
            let mut world = World::new(seed, setting, this.clone());
            let disk = world.new_disk();
            world.add_host(NodeId(1), disk);
            Mutex::new(world)
        }))
    }

    /// Plays a run, and panics at the first thing that is wrong.
    pub(super) fn play(seed: u64, setting: Setting, trace: &mut Trace) {
        let run = Self::new(seed, setting);
        let _listening = tracing::subscriber::set_default(run.0.lock().warnings.clone());
        run.begin();
        run.storm();
        run.end();
        std::mem::swap(trace, &mut run.0.lock().trace);
    }

    /// Goes on until something holds.
    pub(super) fn wait(&self, claim: &str, mut holds: impl FnMut(&mut World) -> bool) {
        let until = self.0.lock().now + HEALING_MAX;
        while !holds(&mut self.0.lock()) {
            let mut world = self.0.lock();
            assert!(world.now < until, "it never holds that {claim}: {}", world.describe());
            world.tick();
            drop(world);
            try_errand(&self.0);
        }
    }

    pub(super) fn wait_for_requests(&self) {
        self.wait("all errands are done", |world| world.operator.errands.is_empty());
        self.wait("all writes are answered", |world| world.clients.open.is_empty());
    }

    /// Half of the collections get their first rows while their node is alone. Some of those get
    /// their replicas amid the faults.
    fn begin(&self) {
        let mut world = self.0.lock();
        let joins = vec![Errand::Join; world.draw.pick(&[2, 2, 3, 3, 4])];
        let (early, late) = if world.draw.one_in(2) { (joins, vec![]) } else { (vec![], joins) };
        world.operator.errands.extend(early.into_iter().chain([Errand::Create(NAME)]));
        drop(world);
        self.wait_for_requests();
        self.0.lock().begin_write(Change::Insert(range(0..IDS / 3), 0));
        self.wait_for_requests();
        self.0.lock().operator.errands.extend(late);
    }

    fn storm(&self) {
        let mut world = self.0.lock();
        world.calm_at = world.now + STORM;
        world.draw_weather();
        drop(world);
        self.wait("the faults end", |world| {
            if world.operator.errands.is_empty() && world.draw.one_in(ERRAND_ONE_IN) {
                world.plan_errand();
            }
            world.now >= world.calm_at
        });
    }
}
