//! One run: a node grows into a cluster, faults strike it, its operator has a mishap, faults strike
//! again, and it heals.

use super::errands::{Errand, try_errand};
use super::mishaps::Mishap;
use super::network::Millis;
use super::world::World;
use crate::crash::change::Change;
use crate::fixture::range;
use crate::sim::draw::{Draw, IDS};
use parking_lot::Mutex;
use std::sync::Arc;
use vicinal_cluster_tests::Trace;
use vicinal_types::NodeId;

/// How long faults strike before the mishap, and after it.
const STORMS: [Millis; 2] = [11_000, 4_000];

/// The longest wait for anything once the faults have ended.
pub(super) const HEALING_MAX: Millis = 40_000;

/// An idle operator begins an errand in one of so many ticks.
const ERRAND_ONE_IN: u64 = 15;

#[derive(Clone, Copy)]
pub(super) enum Setting {
    /// The network and the machines work.
    Calm,
    Faults,
    /// Faults without a mishap, and perhaps a bug on every node.
    Planted(Option<vicinal_storage::Bug>),
}

/// The world is locked for each tick, and free while a call of the operator waits.
pub(super) struct Run(pub(super) Arc<Mutex<World>>);

impl Run {
    /// A world with one node, which starts with the first tick.
    pub(super) fn new(seed: u64, setting: Setting) -> Self {
        Self::with(Draw::new(seed), setting)
    }

    pub(super) fn with(draw: Draw, setting: Setting) -> Self {
        Self(Arc::new_cyclic(|this| {
            let mut world = World::new(draw, setting, this.clone());
            let (address, disk) = (world.new_address(), world.new_disk());
            world.add_host(NodeId(1), address, disk);
            Mutex::new(world)
        }))
    }

    /// Plays a run, and panics at the first thing that is wrong.
    pub(super) fn play(seed: u64, setting: Setting, trace: &mut Trace) {
        Self::new(seed, setting).play_through(trace);
    }

    pub(super) fn play_through(self, trace: &mut Trace) {
        let _listening = tracing::subscriber::set_default(self.0.lock().warnings.clone());
        self.0.lock().feed = Some(Default::default());
        self.begin();
        self.storm(STORMS[0]);
        if matches!(self.0.lock().setting, Setting::Faults) {
            self.settle();
            let mishap = self.0.lock().draw_mishap();
            self.suffer(mishap);
        }
        self.storm(STORMS[1]);
        self.end();
        std::mem::swap(trace, &mut self.0.lock().trace);
    }

    /// Plays a run whose only fault is one mishap.
    pub(super) fn play_only(seed: u64, mishap: Mishap) {
        let run = Self::new(seed, Setting::Calm);
        let _listening = tracing::subscriber::set_default(run.0.lock().warnings.clone());
        run.0.lock().prepare_for(mishap);
        run.begin();
        run.settle();
        run.suffer(mishap);
        run.end();
    }

    /// Goes on until something holds.
    pub(super) fn wait(&self, claim: &str, holds: impl FnMut(&mut World) -> bool) {
        self.wait_within(HEALING_MAX, claim, holds);
    }

    pub(super) fn wait_within(
        &self,
        time: Millis,
        claim: &str,
        mut holds: impl FnMut(&mut World) -> bool,
    ) {
        let until = self.0.lock().now + time;
        while !holds(&mut self.0.lock()) {
            let mut world = self.0.lock();
            assert!(world.now < until, "it never holds that {claim}: {}", world.describe());
            world.tick();
            drop(world);
            try_errand(&self.0);
        }
    }

    pub(super) fn pass(&self, time: Millis) {
        let until = self.0.lock().now + time;
        self.wait("time passes", |world| world.now >= until);
    }

    /// Gives the operator some errands, and waits until all are done.
    pub(super) fn carry_out(&self, errands: impl IntoIterator<Item = Errand>) {
        self.0.lock().operator.errands.extend(errands);
        self.wait("all errands are done", |world| world.operator.errands.is_empty());
    }

    pub(super) fn wait_for_requests(&self) {
        self.carry_out([]);
        self.wait("all writes are answered", |world| world.clients.open.is_empty());
    }

    /// Half of the collections get their first rows while their node is alone. Some of those get
    /// their replicas amid the faults.
    fn begin(&self) {
        let mut world = self.0.lock();
        let count = world.draw.pick(&[2, 2, 3, 3, 4]);
        let joins: Vec<_> = (0..count).map(|_| Errand::Join(world.new_address())).collect();
        let (early, late) = if world.draw.one_in(2) { (joins, vec![]) } else { (vec![], joins) };
        let expired = world.spec.ttl.is_some().then_some(Errand::WriteExpired);
        drop(world);
        self.carry_out(early.into_iter().chain([Errand::Create]).chain(expired));
        self.0.lock().begin_write(Change::Insert(range(0..IDS / 3), 0));
        self.wait_for_requests();
        self.0.lock().operator.errands.extend(late);
    }

    fn storm(&self, time: Millis) {
        let mut world = self.0.lock();
        (world.calm_at, world.is_lull) = (world.now + time, false);
        world.draw_weather();
        drop(world);
        self.wait("the faults end", |world| {
            if world.operator.errands.is_empty() && world.draw.one_in(ERRAND_ONE_IN) {
                world.plan_errand();
            }
            world.back_up_now_and_then();
            world.now >= world.calm_at
        });
    }
}
