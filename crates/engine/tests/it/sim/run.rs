//! One run of the simulator: a client that sends requests while faults strike its node.

use super::draw::{Draw, IDS, NAMES};
use super::events::{happen, of_step, record};
use super::model::{Answer, Fit, Model, Request};
use super::reads::Reads;
use super::warnings::{Expected, Warnings};
use crate::blocking::Blocking as _;
use crate::crash::change::Change;
use crate::crash::check::is_sound;
use crate::crash::driver::Driver;
use crate::crash::scheduler::Scheduler;
use crate::crash::snapshots::Snapshots;
use crate::crash::step::{Step, Stop};
use crate::crash::world::World;
use crate::fixture::range;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::mpsc::{self, TryRecvError};
use vicinal_cluster_tests::Trace;
use vicinal_engine::{Engine, JobKind};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{Error, ErrorKind, RequestId, Result};

/// Actions of a run.
const ACTIONS: u32 = 120;

/// Requests that may be open at once. The model's work grows with the square of this.
const OPEN_MAX: usize = 5;

const SNAPSHOT: &str = "snapshot";

pub(super) struct Run<'a> {
    pub(super) trace: &'a mut Trace,
    pub(super) draw: Draw,
    pub(super) disk: SimDisk,
    pub(super) driver: Driver,
    pub(super) scheduler: Arc<Scheduler>,
    /// None only during a restart.
    pub(super) engine: Option<Engine>,
    pub(super) model: Model,
    /// Whether a fault was planted since the last start. Only then may requests fail.
    pub(super) is_troubled: bool,
    /// The last failed disk call that was counted.
    pub(super) struck: Option<(DiskCall, PathBuf)>,
    pub(super) warnings: Warnings,
    /// The warnings whose causes have happened.
    pub(super) expected: BTreeSet<Expected>,
    /// The warnings of sweeps that have met a shard without a leader since the start.
    pub(super) leaderless: BTreeSet<String>,
    /// Whether the answers of a clean stop are being collected.
    pub(super) is_stopping: bool,
    /// The requests and removals of the store when it was last checked.
    pub(super) store_seen: (u64, usize),
    /// The latest wall time so far, and the one up to which an erasure or a full disk may have cost the past.
    pub(super) latest_micros: u64,
    pub(super) lost_micros: u64,
    /// Whether the disk was made full since the last start.
    pub(super) has_full_disk: bool,
    snapshots: Snapshots,
    snapshot: Snapshot,
}

/// How far the snapshot has come.
#[derive(Clone, Copy)]
enum Snapshot {
    Missing,
    Held,
    Kept,
}

impl<'a> Run<'a> {
    pub(super) fn new((seed, mut draw): (u64, Draw), disk: SimDisk, trace: &'a mut Trace) -> Self {
        let scheduler = Scheduler::new(seed);
        let driver = Driver { scheduler: Some(Arc::clone(&scheduler)), ..draw.driver() };
        Self {
            trace,
            draw,
            disk,
            driver,
            scheduler,
            engine: None,
            model: Model::default(),
            is_troubled: false,
            struck: None,
            warnings: Warnings::default(),
            expected: [Expected::PoorIndex].into(),
            leaderless: BTreeSet::new(),
            is_stopping: false,
            store_seen: (0, 0),
            latest_micros: 0,
            lost_micros: 0,
            has_full_disk: false,
            snapshots: Snapshots::default(),
            snapshot: Snapshot::Missing,
        }
    }

    /// Plays the run, and panics at the first thing that is wrong.
    pub(super) fn play(mut self) {
        let _listening = tracing::subscriber::set_default(self.warnings.clone());
        self.start();
        self.call(Step::Create(NAMES[0]));
        let change = Change::Insert(range(0..IDS * 2 / 3), 0);
        self.write(Step::Write { to: NAMES[0], change, request: None });
        for _ in 0..ACTIONS {
            self.remember();
            self.act();
            self.collect();
            if self.disk.is_off() {
                let crash = self.draw.crash();
                self.restart(crash);
            } else if self.model.is_in_doubt() && self.draw.one_in(3) {
                self.restart_somehow();
            }
        }
        self.finish();
    }

    fn act(&mut self) {
        // A client in doubt sends no more changes until the next start has cleared things up.
        let may_change = !self.model.is_in_doubt();
        let name = self.draw.collection(&self.model.shape);
        match (self.draw.within(0..100), name) {
            (0..36, Some(name)) if may_change && self.model.open.len() < OPEN_MAX => {
                let write = self.draw.write(&self.model.shape, name);
                self.write(write);
            }
            (0..36, None) | (36..42, _) if may_change => {
                let change = self.draw.change(&self.model.shape);
                self.call(change);
            }
            (42..45 | 67..77, name) if self.draw.has_store => self.act_on_store(name),
            (42..45, Some(name)) if may_change => self.advance_snapshot(name),
            (45..47, Some(name)) if may_change => self.call(Step::Flush(name)),
            (47..49, Some(name)) if may_change => self.call(Step::Compact(name)),
            (49..52, _) if may_change => self.repeat(),
            (52..56, _) => self.check_reads(),
            (56..62, _) => self.plant_fault(),
            (62..64, _) => self.restart_somehow(),
            (64..67, _) => self.move_clock(),
            (97.., Some(name)) if may_change => self.act_on_past(name),
            _ => {
                let (steps, engine) = (self.draw.within(1..6), self.engine());
                (0..steps).for_each(|_| self.scheduler.step(&engine));
            }
        }
    }

    /// Without further faults all work must get done, and leave only files that are named.
    fn finish(&mut self) {
        self.restart_for_good();
        for name in NAMES {
            if self.model.shape.collections.contains_key(name) {
                self.call(Step::Compact(name));
            }
        }
        if crate::crash::past::check_feeds(&self.engine(), &self.model.settled) > 0 {
            self.happen("feed compared");
        }
        self.remember();
        self.clone_a_moment();
        self.wait_for_tidy_store();
        self.check_reads();
        self.end(Stop::Clean);
        is_sound(&self.disk).unwrap_or_else(|error| panic!("at the end: {error}"));
    }

    pub(super) fn engine(&self) -> Engine {
        self.engine.clone().expect("the node runs")
    }

    pub(super) fn happen(&mut self, event: &'static str) {
        record(&self.scheduler, self.trace);
        happen(self.trace, event);
    }

    /// Panics unless an error has a cause. A write may also be refused while flushes lag behind.
    pub(super) fn excuse(&mut self, error: &Error) {
        self.trace.note(format_args!("{error}"));
        // The engine takes a file that it cannot map for a damaged one.
        let is_unread =
            self.disk.is_off() || matches!(self.disk.struck(), Some((DiskCall::Map, _)));
        let is_damage = error.kind() == ErrorKind::Corrupt && !is_unread;
        let is_grave = is_damage || error.kind() == ErrorKind::Internal;
        // A stop does not wait for an update that waits for the store, nor for the writes behind it.
        let is_cut_off =
            self.draw.has_store && self.is_stopping && error.kind() == ErrorKind::Unavailable;
        let has_cause = self.is_troubled || is_cut_off || error.retry_hint().is_some();
        assert!(
            has_cause && !is_grave,
            "{:?} without a cause: {error}; it logs {:?}",
            error.kind(),
            self.warnings.take()
        );
    }

    pub(super) fn write(&mut self, step: Step) {
        self.happen(of_step(&step));
        let Some(answer) = self.send(&step) else { return };
        let may_be_refused = self.may_be_refused_late(&step);
        self.model.open.push_back(Request { step, answer });
        if self.model.awaited() > 2 {
            self.happen("several writes under way");
        }
        if may_be_refused {
            self.wait_for_writes();
        }
    }

    /// Sends a write without waiting. None if it is refused at once, which must leave no effect.
    pub(super) fn send(&mut self, step: &Step) -> Option<Answer> {
        let Step::Write { to, change, request } = step else { panic!("{step:?} is no write") };
        self.trace.note(format_args!("{step:?}"));
        let (engine, (sender, receiver)) = (self.engine(), mpsc::channel());
        let write = change.write(&engine, to).expect("the model has the collection");
        // The receiver is gone if the node has crashed.
        let done = Box::new(move |outcome| drop(sender.send(outcome)));
        let collection = engine.collection("", to).expect("the model has the collection");
        collection.write(write, request.map(|number| RequestId([number; 16])), done);
        // The model knows no write that overtakes an update while its far values are fetched.
        if self.fetches_first(step) {
            self.scheduler.drain(&engine, JobKind::Store);
        }
        let Ok(at_once) = receiver.try_recv() else { return Some(Answer::Awaited(receiver)) };
        self.excuse(&at_once.expect_err("no thread has taken a step"));
        self.happen("write refused");
        None
    }

    /// Takes the answers that have arrived.
    pub(super) fn collect(&mut self) {
        record(&self.scheduler, self.trace);
        self.count_struck();
        self.check_store();
        let mut logged = self.warnings.take_unexpected(&self.expected);
        // A shard that was just opened has no leader until its next log round. A sweep may meet it once.
        logged.retain(|text| {
            !text.contains("knows no leader") || !self.leaderless.insert(text.clone())
        });
        assert!(self.is_troubled || logged.is_empty(), "without a cause, it logs {logged:?}");
        for at in 0..self.model.open.len() {
            let Answer::Awaited(receiver) = &self.model.open[at].answer else { continue };
            self.model.open[at].answer = match receiver.try_recv() {
                Err(TryRecvError::Empty) => continue,
                Err(TryRecvError::Disconnected) => panic!("a write is dropped without an answer"),
                Ok(Ok(outcome)) => {
                    self.trace.note(format_args!("{outcome:?}"));
                    if outcome.positions.len() > 1 {
                        self.happen("write cut over shards");
                    }
                    Answer::Given(outcome)
                }
                Ok(Err(error)) => {
                    self.excuse(&error);
                    self.happen("write failed");
                    Answer::Lost
                }
            };
        }
        self.model.settle();
    }

    /// Takes steps until every write has its answer.
    pub(super) fn wait_for_writes(&mut self) {
        self.scheduler.begin_call();
        while self.model.awaited() > 0 {
            self.scheduler.while_waiting(&self.engine());
            self.collect();
        }
    }

    /// Makes a call that waits. Writes may be under way meanwhile.
    pub(super) fn call(&mut self, step: Step) {
        self.try_call(step);
    }

    /// Like [`call`](Self::call), and says whether it succeeded.
    fn try_call(&mut self, step: Step) -> bool {
        self.happen(of_step(&step));
        self.trace.note(format_args!("{step:?}"));
        if matches!(step, Step::DropColumn(..)) {
            self.expected.insert(Expected::MergeGivesWay);
        }
        let outcome = step.run(&self.driver, &self.engine(), &mut self.snapshots);
        let changes_model = step.is_needed() && !matches!(step, Step::Keep(_));
        match &outcome {
            Ok(()) if changes_model => self.model.acknowledge(step),
            Ok(()) => {}
            Err(error) => {
                self.excuse(error);
                if changes_model && !matches!(step, Step::Pin(..)) {
                    self.happen("catalogue change in doubt");
                    self.model.open.push_back(Request { step, answer: Answer::Lost });
                }
            }
        }
        self.collect();
        outcome.is_ok()
    }

    /// Takes a snapshot, copies its files, or restores it: whichever comes next.
    fn advance_snapshot(&mut self, of: &'static str) {
        let is_free = |name: &&str| !self.model.shape.collections.contains_key(*name);
        match (self.snapshot, NAMES.into_iter().find(is_free)) {
            (Snapshot::Missing, _) => {
                // The model must know which writes the snapshot has.
                self.wait_for_writes();
                if self.model.open.is_empty() && self.try_call(Step::Pin(of, SNAPSHOT)) {
                    self.snapshot = Snapshot::Held;
                }
            }
            (Snapshot::Held, _) => {
                assert!(self.try_call(Step::Keep(SNAPSHOT)), "pinned files stay readable");
                self.snapshot = Snapshot::Kept;
            }
            (Snapshot::Kept, Some(free)) => {
                self.call(Step::Restore(SNAPSHOT, free));
                self.snapshot = Snapshot::Missing;
            }
            (Snapshot::Kept, None) => self.call(Step::Drop(NAMES[1])),
        }
    }

    /// Sends an acknowledged write again. It must get its first outcome, and change nothing.
    fn repeat(&mut self) {
        if self.model.repeatable.is_empty() {
            return;
        }
        let (step, first) = self.draw.pick(&self.model.repeatable);
        let Step::Write { to, change, request } = &step else { return };
        // Its column may have been dropped since.
        let Ok(write) = change.write(&self.engine(), to) else { return };
        self.happen("write repeated");
        self.scheduler.begin_call();
        let request = request.map(|number| RequestId([number; 16]));
        match self.engine().write_blocking("", to, write, request) {
            Ok(outcome) => assert_eq!(outcome, first, "the repetition of {step:?}"),
            Err(error) => self.excuse(&error),
        }
    }

    pub(super) fn check_reads(&mut self) {
        match self.read() {
            Ok(_) => self.happen("reads checked"),
            Err(error) => self.excuse(&error),
        }
    }

    /// Reads everything, compares it with the model, and tries the other kinds of reads on it.
    pub(super) fn read(&mut self) -> Result<World> {
        let engine = &self.engine();
        let found = World::read(engine)?;
        if self.model.check(&found) == Fit::Uneven {
            self.happen("some shards are further than others");
        }
        for (name, contents) in &found.collections {
            let report = Reads { engine, name, contents }.check(&mut self.draw)?;
            self.trace.note(format_args!("{} rows in {name}, {report:?}", contents.rows.len()));
            if report.scanned_segments < report.segments {
                self.happen("graph walked");
            }
        }
        Ok(found)
    }
}

impl Drop for Run<'_> {
    /// Completes the trace, also of a run that panics.
    fn drop(&mut self) {
        record(&self.scheduler, self.trace);
    }
}
