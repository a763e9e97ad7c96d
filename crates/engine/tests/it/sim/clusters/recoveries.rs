//! Recoveries and forks of a cluster at every step of two rounds of splits.

use super::run::{Run, Setting};
use super::splits::ROWS;
use crate::crash::say;
use crate::fixture::{contents, range, upsert};
use crate::sim::draw::Draw;
use serde_json::Value;
use std::path::Path;
use std::sync::Arc;
use vicinal_engine::{Fate, JobKind, Recovery, Survey, fork};
use vicinal_storage::{Disk, SimDisk};
use vicinal_types::NodeId;

const SHARDS: usize = 4;

/// What keeps node 3 behind the others.
#[derive(Clone, Copy, Debug)]
enum Lag {
    None,
    /// It writes no fork.
    Flushes,
    /// It only logs.
    Apply,
}

/// A stopped node, and the catalogue that it is taken to have.
#[derive(Clone)]
struct Survivor {
    node: NodeId,
    disk: SimDisk,
    catalogue: Option<Value>,
}

impl Survivor {
    fn survey(&self) -> Value {
        let disk: Arc<dyn Disk> = Arc::new(self.disk.clone());
        let survey = Survey::of(&disk, Path::new("data")).expect("a survey");
        let mut survey = serde_json::to_value(survey).expect("JSON");
        self.catalogue.iter().for_each(|catalogue| survey["catalogue"] = catalogue.clone());
        survey
    }

    fn copy(&self) -> Self {
        Self { disk: self.disk.fork(1), ..self.clone() }
    }

    fn with_catalogue_of(&self, other: &Self) -> Self {
        Self { catalogue: Some(other.survey()["catalogue"].clone()), ..self.clone() }
    }
}

/// The nodes 2 and 3 after a power failure: before the splits, and after each tick in which either has synced.
fn steps(lag: Lag) -> Vec<[Survivor; 2]> {
    let run = Run::filled(1);
    let stopped = |node: u64| {
        let disk = run.0.lock().host(NodeId(node)).disk.fork(node);
        disk.power_off();
        disk.restart();
        Survivor { node: NodeId(node), disk, catalogue: None }
    };
    let syncs = || [2, 3].map(|node| run.0.lock().host(NodeId(node)).disk.syncs());
    let mut steps = vec![[2, 3].map(stopped)];
    run.declare_shards(SHARDS.try_into().expect("few"));
    match lag {
        Lag::None => {}
        Lag::Flushes => {
            run.0.lock().host(NodeId(3)).paces.retain(|(kind, _)| *kind != JobKind::Flush)
        }
        Lag::Apply => run.0.lock().host(NodeId(3)).until.apply_hangs = u64::MAX,
    }
    let (mut last, mut ticks_left) = (syncs(), 20);
    while ticks_left > 0 {
        ticks_left -= u32::from(run.has_shards(2, SHARDS));
        run.0.lock().tick();
        if std::mem::replace(&mut last, syncs()) != last {
            steps.push([2, 3].map(stopped));
        }
    }
    steps
}

fn plan(survivors: &[Survivor]) -> Recovery {
    let surveys = survivors.iter().map(|it| serde_json::from_value(it.survey()).expect("a survey"));
    Recovery::plan(surveys.collect()).expect("a plan")
}

/// Recovers and starts some nodes. The first try loses its power at a disk call.
fn check(survivors: &[Survivor], call: u64, case: &str) {
    let mut survivors = Vec::from_iter(survivors.iter().map(Survivor::copy));
    let apply = |recovery: &Recovery, of: &Survivor| {
        recovery.apply(&(Arc::new(of.disk.clone()) as _), Path::new("data"))
    };
    let mut recovery = plan(&survivors);
    let emptied =
        recovery.groups.iter().filter(|of| matches!(of.fate, Fate::Emptied | Fate::Unknown));
    assert_eq!(emptied.count(), 0, "{case}: {:?}", recovery.groups);
    survivors[0].disk.crash_at(call);
    let _is_done = apply(&recovery, &survivors[0]);
    survivors[0].disk.power_off();
    survivors[0].disk.restart();
    if call.is_multiple_of(2) {
        survivors[0].catalogue = None;
        recovery = plan(&survivors);
    }
    survivors.iter().try_for_each(|of| apply(&recovery, of)).expect(case);
    check_start(&survivors, case);
}

/// Starts some nodes, which must end their splits and have every row once.
fn check_start(survivors: &[Survivor], case: &str) {
    let run = Run::with(Draw::new(1), Setting::Calm);
    let mut world = run.0.lock();
    world.hosts.clear();
    world.calm_at = u64::MAX;
    survivors.iter().for_each(|of| world.add_host(of.node, of.node.0, of.disk.clone()));
    world.tick();
    drop(world);
    run.hurry();
    let node = survivors[0].node.0;
    run.wait("it has caught up", |world| world.is_ready(NodeId(node)));
    let declared = run.engine(node).collection("", crate::fixture::NAME).expect(case).spec.shards;
    run.wait_for_shards(node, declared as usize);
    let rows = |form| Vec::from_iter((0..ROWS).map(|id| (id, form)));
    assert!(contents(&run.engine(node)) == rows(0), "{case}: rows are lost or doubled");
    let outcome = upsert(&run.engine(node), &range(0..ROWS), 1).expect(case);
    assert_eq!((outcome.inserted, outcome.replaced), (0, ROWS.cast_unsigned()), "{case}");
}

fn sweep(lag: Lag, cases: impl Fn(&[[Survivor; 2]], usize) -> Vec<Vec<Survivor>>) {
    let (steps, mut count) = (steps(lag), 0_u64);
    assert!(steps.len() > 8, "the splits have only {} steps", steps.len());
    for step in 0..steps.len() {
        for (at, survivors) in cases(&steps, step).iter().enumerate() {
            count += 1;
            check(survivors, 1 + count * 7 % 60, &format!("{lag:?}, step {step}, case {at}"));
        }
    }
    say(&format!("lag {lag:?}: {count} recoveries in {} steps", steps.len()));
}

#[test]
fn a_survivor_keeps_every_row_at_any_step_of_the_splits() {
    for lag in [Lag::None, Lag::Flushes, Lag::Apply] {
        sweep(lag, |steps, at| vec![vec![steps[at][1].clone()]]);
    }
}

#[test]
fn two_survivors_at_different_steps_keep_every_row() {
    sweep(Lag::Flushes, |steps, at| {
        vec![steps[at].to_vec(), vec![steps[at][0].clone(), steps[at / 2][1].clone()]]
    });
}

#[test]
fn a_survivor_whose_catalogue_is_ahead_of_its_shards_keeps_every_row() {
    sweep(Lag::None, |steps, at| {
        let ahead =
            |by: usize| steps[at][1].with_catalogue_of(&steps[(at + by).min(steps.len() - 1)][1]);
        vec![vec![ahead(5)], vec![ahead(steps.len())]]
    });
}

/// A child gets its folder only from a saved catalogue, so the node must be one that starts none.
#[test]
fn a_survivor_whose_catalogue_lacks_the_splits_keeps_every_row() {
    for lag in [Lag::None, Lag::Flushes] {
        sweep(lag, |steps, at| {
            let has_child =
                steps[at][1].disk.paths().iter().any(|path| path.starts_with("data/groups/2.3"));
            Vec::from_iter((!has_child).then(|| vec![steps[at][1].with_catalogue_of(&steps[0][1])]))
        });
    }
}

#[test]
fn a_fork_of_a_majority_keeps_every_row_at_any_step_of_the_splits() {
    for (step, copies) in steps(Lag::None).iter().enumerate() {
        for of in copies {
            fork(&of.disk, Path::new("data"), "test").expect("a stopped node");
        }
        check_start(copies, &format!("step {step}"));
    }
}
