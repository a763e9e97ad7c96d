//! The scripts. Each is a run of the database that stresses one of its parts.

use super::change::{Change, Filter};
use super::driver::Driver;
use super::scheduler::Scheduler;
use super::snapshots::Snapshots;
use super::step::{Step, Stop};
use super::world::World;
use crate::fixture::range;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use vicinal_engine::Engine;
use vicinal_storage::{SimDisk, SimObjects, StoreFaults, Survivors};
use vicinal_types::{IndexKind, Result, Tier};

/// Disk calls that a script makes at least.
pub(crate) const CALLS_MIN: u64 = 300;

thread_local! {
    /// The time after each step of the script that this thread has played last.
    pub(super) static MOMENTS: std::cell::RefCell<Vec<u64>> = Default::default();
}

/// A named list of steps.
pub(crate) struct Script {
    pub(crate) name: &'static str,
    pub(crate) steps: Vec<Step>,
    pub(crate) driver: Driver,
}

/// How far a script came.
pub(crate) struct Played {
    pub(crate) engine: Option<Engine>,
    pub(crate) snapshots: Snapshots,
    /// Steps done.
    pub(crate) done: usize,
    /// The error of the next step, if it failed and later steps depend on it.
    pub(crate) failed: Option<String>,
    /// Failures of steps that did not end the script.
    pub(crate) said: Vec<String>,
}

impl Script {
    pub(crate) fn new(name: &'static str, steps: Vec<Step>) -> Self {
        Self { name, steps, driver: Driver::default() }
    }

    /// The scripts that need no store.
    pub(crate) fn all() -> Vec<Self> {
        vec![
            Self::log(),
            Self::seal(),
            Self::index(),
            Self::compaction(),
            Self::catalogue(),
            Self::recovery(),
            Self::requests(),
            Self::snapshot(),
        ]
    }

    /// The word before the colon of its name.
    pub(crate) fn word(&self) -> &'static str {
        self.name.split(':').next().unwrap_or_default()
    }

    /// The world after each number of steps.
    pub(crate) fn worlds(&self) -> Vec<World> {
        let (mut worlds, mut snapshots) = (vec![World::default()], BTreeMap::new());
        for step in &self.steps {
            let mut world = worlds.last().cloned().unwrap_or_default();
            world.apply(step, &mut snapshots);
            worlds.push(world);
        }
        worlds
    }

    /// Runs the script until a step that others depend on fails. The counter is twice the steps
    /// done, plus one while a step is running.
    pub(crate) fn play(&self, disk: &SimDisk, counter: &Arc<AtomicU64>) -> Played {
        let (engine, snapshots) = (None, Snapshots::default());
        let mut played = Played { engine, snapshots, done: 0, failed: None, said: Vec::new() };
        self.driver.store.iter().for_each(|store| store.replace(SimObjects::new(1)));
        MOMENTS.take();
        // After a failure at start the disk is good again.
        for _ in 0..2 {
            match self.driver.open(disk) {
                Ok(engine) => played.engine = Some(engine),
                Err(error) => played.said.push(error.to_string()),
            }
            if played.engine.is_some() {
                break;
            }
        }
        for step in &self.steps {
            counter.fetch_add(1, Ordering::SeqCst);
            let mut outcome = self.run(step, disk, &mut played);
            if let Err(error) = &outcome
                && !step.is_needed()
            {
                played.said.push(error.to_string());
                if played.engine.is_none() {
                    outcome = self.driver.open(disk).map(|engine| played.engine = Some(engine));
                } else {
                    outcome = Ok(());
                }
            }
            if let Err(error) = outcome {
                played.failed = Some(error.to_string());
                return played;
            }
            MOMENTS.with_borrow_mut(|all| all.push(self.driver.moment()));
            played.done += 1;
            counter.fetch_add(1, Ordering::SeqCst);
        }
        played
    }

    /// Does a step. A restart that fails leaves no engine.
    fn run(&self, step: &Step, disk: &SimDisk, played: &mut Played) -> Result<()> {
        if let Step::Restart(stop) = step {
            stop.end(disk, played.engine.take());
            played.engine = Some(self.driver.open(disk)?);
            return Ok(());
        }
        let engine = played.engine.as_ref().expect("scripts go on with an engine");
        step.run(&self.driver, engine, &mut played.snapshots)
    }
}

fn write(to: &'static str, change: Change) -> Step {
    Step::Write { to, change, request: None }
}

fn insert(to: &'static str, ids: std::ops::Range<i64>, form: i64) -> Step {
    write(to, Change::Insert(range(ids), form))
}

fn upsert(to: &'static str, ids: &[i64], form: i64) -> Step {
    write(to, Change::Upsert(ids.to_vec(), form))
}

fn delete(to: &'static str, ids: &[i64]) -> Step {
    write(to, Change::Delete(ids.to_vec()))
}

impl Script {
    /// Stresses the log with many small writes to two collections, one of which is sealed now and
    /// then. Log files are created and removed, and the other collection's entries are moved.
    pub(crate) fn log() -> Self {
        let mut steps = vec![Step::Create("often"), Step::Create("rarely")];
        for round in 0..45 {
            steps.push(insert("often", round * 3..round * 3 + 3, 0));
            if round % 3 == 1 {
                steps.push(upsert("often", &[round * 3, round], round));
                steps.push(delete("often", &[round * 2]));
            }
            if round % 12 == 5 {
                steps.push(insert("rarely", round..round + 1, round));
            }
            if round % 9 == 8 {
                steps.push(Step::Flush("often"));
            }
        }
        Self::new("log: append, rotate, move, purge", steps)
    }

    /// Segments: sealed while rows are replaced and deleted, in files and in memory.
    pub(crate) fn seal() -> Self {
        let mut steps = vec![Step::Create("points")];
        for round in 0..10 {
            let base = round * 16;
            steps.push(insert("points", base..base + 16, 0));
            steps.push(upsert("points", &[base, base + 3, (base + 9) / 2], round + 1));
            steps.push(delete("points", &[base + 7, (base + 5) / 2]));
            steps.push(insert("points", base + 7..base + 8, 9));
            if round % 2 == 0 {
                steps.push(Step::Flush("points"));
            }
        }
        steps.push(Step::Restart(Stop::Clean));
        steps.push(delete("points", &range(0..40)));
        steps.push(Step::Flush("points"));
        Self::new("seal: rows, tombstones, manifest", steps)
    }

    /// Indexes: built, replaced by others, taken away.
    pub(crate) fn index() -> Self {
        let mut steps = vec![Step::Create("points")];
        let kinds = [IndexKind::Hnsw, IndexKind::IvfFlat, IndexKind::Flat, IndexKind::Hnsw];
        for (round, kind) in (0..).zip(kinds) {
            let base = round * 24;
            steps.push(insert("points", base..base + 24, 0));
            steps.push(Step::Flush("points"));
            steps.push(delete("points", &[base + 1, base / 2]));
            steps.push(upsert("points", &[base + 2], 5));
            steps.push(Step::Reindex("points", kind));
        }
        Self::new("index: build, replace, manifest", steps)
    }

    /// Merges of small segments, of segments with many deleted rows, and of almost empty ones.
    pub(crate) fn compaction() -> Self {
        let mut steps = vec![Step::Create("points")];
        for round in 0..3 {
            let base = round * 60;
            for part in 0..4 {
                let first = base + part * 15;
                steps.push(insert("points", first..first + 15, round));
                steps.push(delete("points", &[first + 1, base / 2]));
                steps.push(Step::Flush("points"));
            }
            steps.push(upsert("points", &[base + 3, base + 18], round + 40));
            steps.push(Step::Compact("points"));
            steps.push(delete("points", &range(base + 5..base + 45)));
            steps.push(insert("points", base + 10..base + 20, 7));
            steps.push(Step::Compact("points"));
        }
        steps.push(Step::Restart(Stop::Kill));
        steps.push(delete("points", &range(0..200)));
        steps.push(Step::Compact("points"));
        Self::new("compaction: merge, replace, remove", steps)
    }

    /// The catalogue: collections, columns and aliases come and go.
    pub(crate) fn catalogue() -> Self {
        let mut steps = vec![Step::Create("stays"), insert("stays", 0..12, 0)];
        steps.push(Step::SetAlias("alias", "stays"));
        for round in 0..4 {
            let base = 100 * (round + 1);
            steps.push(Step::Create("goes"));
            steps.push(insert("goes", 0..10, round));
            steps.push(Step::AddColumn("stays", "first", round * 11));
            steps.push(insert("stays", base..base + 8, round));
            steps.push(Step::SetAlias("other", "goes"));
            steps.push(Step::Flush("stays"));
            steps.push(Step::AddColumn("stays", "second", 5));
            steps.push(upsert("stays", &[base, base + 1, 3], round + 20));
            if round % 2 == 1 {
                steps.push(Step::Flush("goes"));
                steps.push(Step::Restart(Stop::Clean));
            }
            steps.push(Step::DropColumn("stays", "first"));
            steps.push(delete("stays", &[base + 2]));
            steps.push(Step::Drop("goes"));
            steps.push(Step::DropColumn("stays", "second"));
        }
        steps.push(Step::SetAlias("more", "stays"));
        steps.push(Step::DropAlias("alias"));
        Self::new("catalogue: columns, aliases, drop", steps)
    }

    /// Restarts after every kind of stop, with writes in between. This covers the disk calls of
    /// opening.
    pub(crate) fn recovery() -> Self {
        let ends = [
            Stop::Kill,
            Stop::Power(Survivors::Nothing),
            Stop::MidWrite,
            Stop::Clean,
            Stop::Power(Survivors::Torn),
            Stop::Power(Survivors::Everything),
            Stop::Power(Survivors::Bytes),
            Stop::Power(Survivors::Names),
            Stop::MidWrite,
            Stop::MidWrite,
            Stop::MidWrite,
            Stop::MidWrite,
        ];
        let mut steps = vec![Step::Create("points"), Step::Create("other")];
        for (round, stop) in (0..).zip(ends) {
            let base = round * 10;
            steps.push(insert("points", base..base + 10, round));
            steps.push(insert("other", round..round + 1, 0));
            steps.push(delete("points", &[base + 4, base / 2]));
            if round % 2 == 0 {
                steps.push(Step::Flush("points"));
            }
            steps.push(upsert("points", &[base + 1], round + 30));
            steps.push(Step::Restart(stop));
        }
        Self::new("recovery: opening after every end", steps)
    }

    /// Writes with request ids, each resubmitted later.
    pub(crate) fn requests() -> Self {
        let mut steps = vec![Step::Create("points")];
        let mut requested = Vec::new();
        for round in 0..12_u8 {
            let base = i64::from(round) * 8;
            for (at, change) in (0..).zip([
                Change::Insert(range(base..base + 8), 0),
                Change::Delete(vec![base + 2, base / 2]),
                Change::Upsert(vec![base + 3], i64::from(round)),
            ]) {
                requested.push((Some(round * 3 + at + 1), change));
            }
        }
        for (at, (request, change)) in requested.into_iter().enumerate() {
            steps.push(Step::Write { to: "points", change, request });
            match at % 9 {
                4 => steps.push(Step::Flush("points")),
                8 => steps.push(Step::Restart(Stop::Kill)),
                _ => {}
            }
        }
        Self::new("requests: exactly once", steps)
    }

    /// Far segments are packed, updated, merged, brought back and swept, while the store comes and
    /// goes. The seed decides the order of steps.
    pub(crate) fn far(seed: u64) -> Self {
        let sound = StoreFaults::default();
        let (full, away) =
            (StoreFaults { is_full: true, ..sound }, StoreFaults { is_away: true, ..sound });
        let mut steps = vec![Step::Create("points"), Step::AddColumn("points", "first", 3)];
        for (round, faults) in (0..).zip([full, away, StoreFaults { one_in: 2, ..sound }]) {
            let base = round * 30;
            let filter = Filter { ids: base / 2..base + 9, is_odd: false };
            steps.push(insert("points", base..base + 45, 2 * round));
            steps.push(Step::Pass(2, faults));
            steps.push(Step::Flush("points"));
            steps.push(write("points", Change::UpdateWhere(filter, "first".into(), round)));
            steps.push(write("points", Change::ClearWord(vec![3, base + 12, 999])));
            steps.push(delete("points", &[base + 20, base / 3]));
            steps.push(if round == 1 {
                Step::Restart(Stop::Kill)
            } else {
                Step::Compact("points")
            });
        }
        steps.extend([Step::Retier("points", Tier::Near), Step::Pass(4, sound)]);
        steps.extend([Step::Retier("points", Tier::Far), Step::Flush("points")]);
        steps.extend([
            Step::Drop("points"),
            Step::Pass(3, sound),
            Step::Undrop("points"),
            Step::Erase("points"),
        ]);
        let scheduler = Some(Scheduler::new(seed));
        let mut driver = Driver { scheduler, ..Driver::default() }.with_store(seed);
        driver.options.tiering.pack_after = Duration::ZERO;
        Self { name: "far: pack, update, bring back, sweep", steps, driver }
    }

    /// Clones, drops and erasures, between writes that end rows in memory and in files.
    pub(crate) fn history() -> Self {
        let mut steps = vec![Step::Create("points")];
        for (round, copy) in (0..).zip(["copy-1", "copy-2"]) {
            let base = round * 20;
            steps.extend([
                insert("points", base..base + 20, 0),
                upsert("points", &[base, 1], round + 1),
                Step::Flush("points"),
            ]);
            steps.extend([
                delete("points", &range(base + 2..base + 9)),
                Step::Clone("points", copy),
                delete(copy, &[base]),
            ]);
            steps.extend([
                Step::Compact("points"),
                upsert("points", &[base + 9], 5),
                Step::Drop("points"),
            ]);
            steps.extend([
                Step::Restart(Stop::Power(Survivors::Nothing)),
                Step::Undrop("points"),
                delete("points", &[base + 10]),
            ]);
            steps.extend([upsert("points", &[base + 11], 6), Step::Erase("points")]);
        }
        Self::new("history: clone, drop, undrop, erase", steps)
    }

    /// Holds snapshots while their files are merged away, their collection is dropped and the node
    /// stops. Restores them next to the collection and in its place.
    pub(crate) fn snapshot() -> Self {
        let mut steps = vec![Step::Create("points"), Step::SetAlias("alias", "points")];
        let rounds = [("copy-1", Stop::Kill), ("copy-2", Stop::Clean), ("copy-3", Stop::MidWrite)];
        for (round, (copy, stop)) in (0..).zip(rounds) {
            let base = round * 20;
            steps.push(insert("points", base..base + 12, round));
            steps.push(Step::Flush("points"));
            steps.push(upsert("points", &[base + 1, base + 13, base / 2], round + 20));
            steps.push(delete("points", &[base + 2, base / 3]));
            steps.push(Step::Pin("points", "snapshot"));
            steps.push(upsert("points", &[base + 3], round + 30));
            steps.push(delete("points", &range(base + 4..base + 9)));
            steps.push(Step::Compact("points"));
            if round == 1 {
                steps.push(Step::AddColumn("points", "first", 3));
                steps.push(Step::Restart(Stop::Kill));
            }
            steps.push(Step::Keep("snapshot"));
            steps.push(Step::Restore("snapshot", copy));
            steps.push(upsert(copy, &[base + 1, base + 500], round + 40));
            steps.push(delete(copy, &range(base + 5..base + 10)));
            steps.push(Step::Restart(stop));
            steps.push(Step::Compact(copy));
        }
        steps.push(Step::Drop("copy-1"));
        steps.push(Step::Pin("points", "last"));
        steps.push(Step::Drop("points"));
        steps.push(Step::Restore("snapshot", "copy-1"));
        steps.push(Step::Restart(Stop::Power(Survivors::Nothing)));
        steps.push(Step::Keep("last"));
        steps.push(Step::Restore("last", "points"));
        steps.push(insert("points", 600..605, 0));
        steps.push(Step::Flush("points"));
        Self::new("snapshot: hold, merge, drop, restore", steps)
    }
}
