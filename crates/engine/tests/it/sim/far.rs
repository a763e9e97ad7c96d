//! What a run with a store has beside the others: its faults, changes of tier, and its checks.

use super::draw::Draw;
use super::events::EXPECTED;
use super::run::Run;
use super::warnings::Expected;
use crate::crash::change::Change;
use crate::crash::say;
use crate::crash::step::Step;
use crate::crash::store::{Named, check_named, check_tidy, tiers_of};
use std::time::Duration;
use vicinal_cluster_tests::{Trace, check_repeats, find_planted, sweep};
use vicinal_storage::{Bug, SimDisk};

#[rustfmt::skip]
pub(super) const EVENTS: &[&str] = &[
    "store job", "declared far", "declared near", "update that copies", "far segment",
    "store fails now and then", "store is away", "store is full", "bits of L2 flipped",
    "object removed",
];

/// A run with a store takes no snapshots, and builds too few graphs for a crash to hit one.
const LEFT_OUT: [&str; 4] = ["pin", "keep", "restore", "power lost in a build"];

/// Seconds in which all segments must reach their tier and the sweeps remove the rest.
const TIDY_S_MAX: u32 = 60;

impl Run<'_> {
    /// Does something that only a run with a store does.
    pub(super) fn act_on_store(&mut self, name: Option<&'static str>) {
        let store = self.driver.store.clone().expect("the run has a store");
        match (self.draw.within(0..10), name) {
            (0..2, _) => self.plant_store_fault(),
            (2..4, _) => store.heal(),
            (4, _) => {
                store.cache().flip_bits(self.draw.within(0..u64::MAX));
                self.expected.insert(Expected::DamagedPiece);
                self.happen("bits of L2 flipped");
            }
            (5..7, Some(name)) if !self.model.is_in_doubt() => {
                let tier = self.draw.tier();
                self.call(Step::Retier(name, tier));
            }
            _ => self.scheduler.pass(&self.engine(), Duration::from_secs(1)),
        }
    }

    /// Whether a write may wait for the store before it is proposed.
    pub(super) fn fetches_first(&self, step: &Step) -> bool {
        use Change::{ClearWord, Update, UpdateWhere};
        self.draw.has_store
            && matches!(
                step,
                Step::Write { change: Update(..) | ClearWord(_) | UpdateWhere(..), .. }
            )
    }

    /// Whether one shard may refuse a write while the others take it. No write may follow before
    /// its answer, or that shard would have a gap that the model does not know.
    pub(super) fn may_be_refused_late(&self, step: &Step) -> bool {
        self.is_troubled && self.fetches_first(step)
    }

    pub(super) fn plant_store_fault(&mut self) {
        let Some(store) = &self.driver.store else { return };
        let (event, faults) = self.draw.store_fault();
        store.objects().set_faults(faults);
        self.is_troubled = true;
        self.happen(event);
    }

    /// Holds the store against the manifests, if either may have changed.
    pub(super) fn check_store(&mut self) {
        let Some((store, engine)) = self.driver.store.as_ref().zip(self.engine.as_ref()) else {
            return;
        };
        let objects = store.objects();
        let seen = (objects.requests(), objects.removed().len());
        let before = std::mem::replace(&mut self.store_seen, seen);
        if seen == before {
            return;
        }
        let named = Named::on(&self.disk, &tiers_of(engine));
        check_named(&named, &objects).unwrap_or_else(|error| panic!("{error}"));
        if named.iter().flat_map(|of| of.segments.values()).any(Option::is_some) {
            self.happen("far segment");
        }
        (before.1..seen.1).for_each(|_| self.happen("object removed"));
    }

    /// Waits until the store has one pack for each far segment, and no other.
    pub(super) fn wait_for_tidy_store(&mut self) {
        let Some(store) = self.driver.store.clone() else { return };
        crate::crash::past::erase_all(&self.engine(), &self.driver.begin_call())
            .expect("nothing fails");
        for seconds in 0.. {
            let tiers = tiers_of(&self.engine());
            let named = Named::on(&self.disk, &tiers);
            let Err(error) = check_tidy(&named, &tiers, &store.objects()) else { return };
            assert!(seconds < TIDY_S_MAX, "after {seconds} s without faults, {error}");
            self.scheduler.pass(&self.engine(), Duration::from_secs(1));
            self.collect();
        }
    }
}

fn run_with(bug: Option<Bug>, seed: u64, trace: &mut Trace) {
    let disk = SimDisk::new(seed);
    disk.plant(bug);
    Run::new((seed, Draw::far(seed)), disk, trace).play();
}

fn run(seed: u64, trace: &mut Trace) {
    run_with(None, seed, trace);
}

#[test]
fn far_seeds_find_nothing() {
    let mut expected = [EXPECTED, EVENTS].concat();
    expected.retain(|event| !LEFT_OUT.contains(event));
    sweep("engine with a store", 20, &expected, run);
}

#[test]
fn far_seeds_run_twice_leave_equal_traces() {
    check_repeats(0..3, run);
}

#[test]
fn the_simulator_finds_planted_bugs_of_tiers() {
    for bug in Bug::OF_TIERS {
        let planted =
            |seed, is_on: bool, trace: &mut Trace| run_with(is_on.then_some(bug), seed, trace);
        let (seed, how) = find_planted("engine with a store", bug, 0..100, planted);
        say(&format!("{bug:?}, seed {seed}: {how:.150}"));
    }
}
