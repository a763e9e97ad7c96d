//! Stands in for the operating system's scheduler: a seed decides which thread takes each step.

use super::store::Store;
use parking_lot::Mutex;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::{Duration, Instant};
use vicinal_engine::EngineThread::{self, Apply, Job, Log, Ticker};
use vicinal_engine::{Engine, EngineOptions, JobKind};
use vicinal_storage::{DiskCall, SimDisk};
use vicinal_types::{Cancel, Clock, Result, TestClock};

pub(crate) const JOBS: [JobKind; 6] = [
    JobKind::Flush,
    JobKind::Build,
    JobKind::SideBuild,
    JobKind::Merge,
    JobKind::Grow,
    JobKind::ScalarBuild,
];

/// The time that passes before each round of the ticker, as in a server.
const TICK: Duration = Duration::from_millis(250);

/// Steps that a call waits before a full disk gets room again, and the store works.
const STEPS_UNTIL_ROOM: u32 = 40;

/// Steps after which a call counts as hanging. The longest waits take a few hundred.
const STEPS_MAX: u32 = 5_000;

/// Something that happened inside the engine.
#[derive(Debug)]
pub(crate) enum Event {
    /// A thread has taken a step.
    Step(EngineThread),
    /// Other threads take steps in the middle of a job.
    Overtaken(EngineThread),
    /// The power failed during a step.
    PowerLost(EngineThread),
    Call(DiskCall, PathBuf),
}

/// A clock that moves only when it is told to. Its wall time can also jump.
#[derive(Default)]
pub(crate) struct JumpingClock {
    pub(crate) even: TestClock,
    pub(crate) wall_offset_micros: AtomicI64,
}

impl Clock for JumpingClock {
    fn now(&self) -> Instant {
        self.even.now()
    }

    fn unix_micros(&self) -> u64 {
        let offset = self.wall_offset_micros.load(Ordering::Relaxed);
        self.even.unix_micros().saturating_add_signed(offset)
    }
}

/// Opens one engine after another, and takes the steps of their threads.
pub(crate) struct Scheduler {
    pub(crate) clock: Arc<JumpingClock>,
    /// Never held during a step.
    state: Mutex<State>,
}

struct State {
    rng: SmallRng,
    /// The disk of the engine that was opened last.
    disk: SimDisk,
    store: Option<Arc<Store>>,
    /// How likely each thread is to come next. Each start draws new weights, so that any thread may
    /// lag far behind the others.
    weights: Vec<(EngineThread, u32)>,
    /// The steps under way, outermost first.
    running: Vec<(EngineThread, Engine)>,
    /// The token of the current call, and the steps that it has waited.
    cancel: Cancel,
    waited: u32,
    /// How many engines were opened.
    starts: u128,
    /// The power fails so many calls after the next call of this thread.
    ambush: Option<(EngineThread, u64)>,
    events: Vec<Event>,
}

impl Scheduler {
    pub(crate) fn new(seed: u64) -> Arc<Self> {
        let state = Mutex::new(State {
            rng: SmallRng::seed_from_u64(seed),
            disk: SimDisk::new(seed),
            store: None,
            weights: Vec::new(),
            running: Vec::new(),
            cancel: Cancel::never(),
            waited: 0,
            starts: 0,
            ambush: None,
            events: Vec::new(),
        });
        Arc::new(Self { clock: Arc::default(), state })
    }

    /// Opens an engine whose steps this scheduler takes. The options must name the same disk and
    /// store.
    pub(crate) fn open(
        self: &Arc<Self>,
        (disk, store): (&SimDisk, Option<Arc<Store>>),
        options: EngineOptions,
    ) -> Result<Engine> {
        self.state.lock().start(disk, store);
        let watching = Arc::downgrade(self);
        disk.watch(move |call, path| {
            if let Some(scheduler) = watching.upgrade() {
                scheduler.before_call(call, path);
                let state = scheduler.state.lock();
                state.store.iter().filter(|_| !state.disk.is_off()).for_each(|it| it.take_image());
            }
        });
        let (clock, scheduler) = (self.clock.clone(), Arc::clone(self));
        let entropy = self.state.lock().next_entropy(options.entropy);
        Engine::open_by_hand(EngineOptions { clock, entropy, ..options }, move |engine| {
            scheduler.while_waiting(engine);
        })
    }

    /// Begins a call that may wait. Its token is cancelled if the power fails meanwhile.
    pub(crate) fn begin_call(&self) -> Cancel {
        let mut state = self.state.lock();
        (state.cancel, state.waited) = (Cancel::never(), 0);
        state.cancel.clone()
    }

    /// Takes a step for a call that waits.
    pub(crate) fn while_waiting(&self, engine: &Engine) {
        let mut state = self.state.lock();
        state.waited += 1;
        assert!(state.waited < STEPS_MAX, "a call still waits after {STEPS_MAX} steps");
        if state.waited == STEPS_UNTIL_ROOM {
            state.disk.set_capacity(None);
            state.store.iter().for_each(|store| store.heal());
        }
        if state.disk.is_off() {
            state.cancel.cancel();
        }
        drop(state);
        self.step(engine);
    }

    /// Takes one step. Threads are drawn until one has something to do.
    pub(crate) fn step(&self, engine: &Engine) {
        let mut threads = self.state.lock().free_threads();
        loop {
            let drawn = threads.choose_weighted(&mut self.state.lock().rng, |(_, weight)| *weight);
            let Ok(&(thread, _)) = drawn else { return };
            if self.step_of(engine, thread) {
                return;
            }
            threads.retain(|(other, _)| *other != thread);
        }
    }

    /// Takes steps until some time has passed.
    pub(crate) fn pass(&self, engine: &Engine, time: Duration) {
        let end = self.clock.now() + time;
        while self.clock.now() < end && !self.state.lock().disk.is_off() {
            self.step(engine);
        }
    }

    /// Runs the jobs of one kind until none is left.
    pub(crate) fn drain(&self, engine: &Engine, kind: JobKind) {
        while self.step_of(engine, Job(kind)) {}
    }

    /// Cuts the power `ahead` calls after a thread next uses the disk, unless the engine ends first.
    pub(crate) fn crash_during(&self, thread: EngineThread, ahead: u64) {
        self.state.lock().ambush = Some((thread, ahead));
    }

    /// The events since the last call.
    pub(crate) fn take_events(&self) -> Vec<Event> {
        std::mem::take(&mut self.state.lock().events)
    }

    fn step_of(&self, engine: &Engine, thread: EngineThread) -> bool {
        if thread == Ticker {
            self.clock.even.advance(TICK);
        }
        let mut state = self.state.lock();
        let was_off = state.disk.is_off();
        state.running.push((thread, engine.clone()));
        drop(state);
        let has_worked = engine.step(thread);
        let mut state = self.state.lock();
        state.running.pop();
        if has_worked {
            state.events.push(Event::Step(thread));
        }
        if !was_off && state.disk.is_off() {
            state.events.push(Event::PowerLost(thread));
        }
        has_worked
    }

    /// Notes a disk call. A job that begins a segment or index file may be overtaken here. It has
    /// read its inputs and not yet published its result, so this is where races happen.
    fn before_call(&self, call: DiskCall, path: &Path) {
        let mut state = self.state.lock();
        state.events.push(Event::Call(call, path.to_owned()));
        let caller = state.running.last().map(|(thread, _)| *thread);
        if let Some((_, ahead)) = state.ambush.take_if(|(thread, _)| Some(*thread) == caller) {
            state.disk.crash_at(1 + ahead);
        }
        let is_large = || [".rows", ".index"].iter().any(|of| path.to_string_lossy().contains(of));
        if call != DiskCall::Create || !is_large() || state.rng.random() {
            return;
        }
        let Some((job @ Job(_), engine)) = state.running.last().cloned() else { return };
        state.events.push(Event::Overtaken(job));
        let steps = state.rng.random_range(1..8);
        drop(state);
        (0..steps).for_each(|_| self.step(&engine));
    }
}

impl State {
    fn start(&mut self, disk: &SimDisk, store: Option<Arc<Store>>) {
        (self.disk, self.waited, self.ambush) = (disk.clone(), 0, None);
        let mut draw = |weights: [u32; 3]| weights[self.rng.random_range(0..weights.len())];
        self.weights = vec![(Ticker, 4), (Log, draw([4, 16, 64])), (Apply, draw([4, 16, 64]))];
        self.weights.extend(JOBS.map(|kind| (Job(kind), draw([1, 8, 64]))));
        self.weights.extend(store.iter().map(|_| (Job(JobKind::Store), draw([1, 8, 64]))));
        self.store = store;
    }

    /// A server has other entropy at each start. Without that, two starts at one time of the clock
    /// would give their packs the same ids.
    fn next_entropy(&mut self, first: [u8; 16]) -> [u8; 16] {
        let entropy = u128::from_le_bytes(first) ^ self.starts;
        self.starts += 1;
        entropy.to_le_bytes()
    }

    /// The threads that can take a step. During a flush that leaves out merges, which would wait
    /// for its lock.
    fn free_threads(&self) -> Vec<(EngineThread, u32)> {
        let is_running = |thread| self.running.iter().any(|(running, _)| *running == thread);
        let is_blocked = |thread| thread == Job(JobKind::Merge) && is_running(Job(JobKind::Flush));
        let all = self.weights.iter().copied();
        all.filter(|(thread, _)| !is_running(*thread) && !is_blocked(*thread)).collect()
    }
}

/// Steps the engine's threads until none has anything to do.
pub(crate) fn work(engine: &Engine) {
    let threads =
        || [EngineThread::Log, EngineThread::Apply].into_iter().chain(JOBS.map(EngineThread::Job));
    while threads().any(|thread| engine.step(thread)) {}
}
