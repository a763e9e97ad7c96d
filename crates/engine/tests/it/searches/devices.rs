//! Searches with devices that do a part of them, well or badly.

mod builds;
mod lists;

use crate::blocking::Blocking as _;
use crate::blocking::until;
use crate::fixture::{self, NAME, delete, flush, insert, options, range, spec, vector};
use parking_lot::{Condvar, Mutex};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, channel};
use std::time::{Duration, Instant};
use vicinal_engine::{
    DeviceOptions, Engine, EngineOptions, RowFilter, Search, SearchAnswer, Write,
};
use vicinal_filter::Expression;
use vicinal_index::{
    Accelerator, AcceleratorError, Batch, Candidates, Clustering, DeviceState, DeviceWorkError,
    Faults, IndexWork, Ivf, SimulatedAccelerator, Vectors,
};
use vicinal_planner::MachineProfile;
use vicinal_storage::SimDisk;
use vicinal_types::{
    Cancel, Clock, Effort, ErrorKind, Ids, IndexKind, IndexSpec, Metric, Result, SystemClock,
    VectorInput, VectorType,
};

const ROWS: i64 = 600;

/// A device that a test can block, and that records its calls.
struct Held {
    device: SimulatedAccelerator,
    /// Queries of each batch.
    batches: Mutex<Vec<usize>>,
    /// Centroids that it was asked for, and batches that went to lists.
    trained: AtomicUsize,
    listed: AtomicUsize,
    /// Whether a scan of all rows takes the device milliseconds.
    is_slow: AtomicBool,
    is_held: Mutex<bool>,
    changed: Condvar,
    is_broken: AtomicBool,
    /// When the engine's clock stops.
    last_moment: Mutex<Option<Instant>>,
}

impl Clock for Held {
    fn now(&self) -> Instant {
        let now = SystemClock.now();
        self.last_moment.lock().map_or(now, |last| last.min(now))
    }

    fn unix_micros(&self) -> u64 {
        SystemClock.unix_micros()
    }
}

impl Held {
    fn new(faults: Faults) -> Arc<Self> {
        Arc::new(Self {
            device: SimulatedAccelerator::new(1 << 20, faults),
            batches: Mutex::default(),
            trained: AtomicUsize::new(0),
            listed: AtomicUsize::new(0),
            is_slow: AtomicBool::new(false),
            is_held: Mutex::new(false),
            changed: Condvar::new(),
            is_broken: AtomicBool::new(false),
            last_moment: Mutex::default(),
        })
    }

    fn hold(&self, is_held: bool) {
        *self.is_held.lock() = is_held;
        self.changed.notify_all();
    }

    fn batches(&self) -> Vec<usize> {
        self.batches.lock().clone()
    }
}

impl Accelerator for Held {
    fn devices(&self) -> Vec<DeviceState> {
        self.device.devices()
    }

    fn takes(&self, vector: VectorType, k: usize) -> bool {
        self.device.takes(vector, k)
    }

    fn home(&self, rows: &Vectors) -> Option<usize> {
        self.device.home(rows)
    }

    fn bytes(&self, rows: &Vectors) -> u64 {
        self.device.bytes(rows)
    }

    fn load(&self, rows: &Vectors) -> Result<(), AcceleratorError> {
        self.device.load(rows)
    }

    fn evict(&self, rows: &Vectors) {
        self.device.evict(rows);
    }

    fn search(
        &self,
        rows: &Vectors,
        batch: &Batch<'_>,
    ) -> Result<Vec<Candidates>, AcceleratorError> {
        let found = self.device.search(rows, batch);
        if self.is_slow.load(Ordering::Relaxed) {
            std::thread::park_timeout(Duration::from_millis(5));
        }
        self.batches.lock().push(batch.queries.len() / rows.vector_type().row_bytes());
        let mut is_held = self.is_held.lock();
        while *is_held {
            self.changed.wait(&mut is_held);
        }
        assert!(!self.is_broken.load(Ordering::Relaxed), "a driver that lacks a call");
        found
    }
}

impl IndexWork for Held {
    fn train(&self, clustering: &Clustering, cancel: &Cancel) -> Result<Vec<f32>, DeviceWorkError> {
        self.trained.fetch_add(1, Ordering::Relaxed);
        let mut is_held = self.is_held.lock();
        while *is_held {
            self.changed.wait(&mut is_held);
        }
        drop(is_held);
        assert!(!self.is_broken.load(Ordering::Relaxed), "a driver that lacks a call");
        self.device.train(clustering, cancel)
    }

    fn load_lists(&self, rows: &Vectors, ivf: &Ivf) -> Result<(), AcceleratorError> {
        self.device.load_lists(rows, ivf)
    }

    fn search_lists(
        &self,
        rows: &Vectors,
        ivf: &Ivf,
        batch: &Batch<'_>,
        probes: usize,
    ) -> Result<Vec<Vec<u32>>, AcceleratorError> {
        self.listed.fetch_add(1, Ordering::Relaxed);
        self.device.search_lists(rows, ivf, batch, probes)
    }
}

/// An engine that believes its CPU is very slow, so that devices get all the work they can do.
fn engine(device: &Arc<Held>, devices: DeviceOptions) -> Engine {
    let mut machine = MachineProfile::TYPICAL;
    machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 100_000.0);
    let accelerator: Arc<dyn Accelerator> = device.clone();
    let options = EngineOptions {
        machine,
        clock: device.clone(),
        accelerator: Some(accelerator),
        devices,
        searches_waiting_max: Duration::from_secs(3_600),
        ..options(Arc::new(SimDisk::new(1)))
    };
    let engine = Engine::open(options).expect("an empty disk");
    engine.create_collection("", spec(Metric::L2), None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    flush(&engine);
    engine
}

/// An engine whose sealed rows are on the device.
fn resident(device: &Arc<Held>) -> Engine {
    let engine = engine(device, DeviceOptions::default());
    until("the rows are on the device", || {
        found(&engine, &search(1, 1));
        let state = &engine.stats().devices[0].state;
        // The rows are timed with one query and with many, twice each, before they are used.
        (state.resident == 1 || state.is_lost) && device.batches().len() > 4
    });
    device.batches.lock().clear();
    engine
}

/// A search of `queries` queries, each near the row of an id from `first` on.
fn search(first: i64, queries: i64) -> Search {
    let floats = (first..first + queries).flat_map(|id| vector(id, 1)).collect();
    Search::new(VectorInput::Floats(floats), 5)
}

/// Ids and scores of each query.
fn hits(answer: &SearchAnswer) -> Vec<(Ids, Vec<f32>)> {
    answer.results.iter().map(|hits| (hits.rows.ids.clone(), hits.scores.clone())).collect()
}

fn found(engine: &Engine, search: &Search) -> Vec<(Ids, Vec<f32>)> {
    let answer = engine.search_blocking("", NAME, search.clone(), Cancel::never());
    hits(&answer.expect("a search"))
}

/// Starts a search and does not wait for it.
fn start(engine: &Engine, search: Search, cancel: Cancel) -> Receiver<Result<SearchAnswer>> {
    let (sender, receiver) = channel();
    let done = move |answer| sender.send(answer).expect("the test waits");
    engine.collection("", NAME).expect("it is there").search(search, cancel, Box::new(done));
    receiver
}

fn soon(answer: &Receiver<Result<SearchAnswer>>) -> Result<SearchAnswer> {
    answer.recv_timeout(Duration::from_secs(60)).expect("an answer although the device is held")
}

#[test]
fn a_device_searches_the_segments_of_all_shards() {
    let device = Held::new(Faults { margin: 6, ..Faults::default() });
    let engine = engine(&device, DeviceOptions::default());
    let expected = found(&engine, &search(1, 7));
    engine.drop_collection("", NAME, None).expect("it is there");
    engine.create_collection("", fixture::sharded(3), None).expect("a right declaration");
    insert(&engine, &range(0..ROWS), 0).expect("rows");
    flush(&engine);
    until("one search goes to the device with three segments", || {
        device.batches.lock().clear();
        assert_eq!(found(&engine, &search(1, 7)), expected);
        device.batches() == [7; 3]
    });
    engine.close();
}

#[test]
fn answers_are_the_same_whatever_the_device_does() {
    let (_disk, alone) = fixture::engine();
    insert(&alone, &range(0..ROWS), 0).expect("rows");
    flush(&alone);
    let faults = [
        Faults { seed: 1, margin: 6, ..Faults::default() },
        Faults { seed: 2, unproven: 300, ..Faults::default() },
        Faults { seed: 3, failures: 100, unproven: 100, margin: 6, ..Faults::default() },
        Faults { seed: 9, losses: 30, margin: 6, ..Faults::default() },
    ];
    let engines: Vec<_> = faults.map(|faults| resident(&Held::new(faults))).into();
    let even = RowFilter::new(Expression::parse("number < 3000").expect("a condition"));
    let check = |first| {
        for queries in [1, 7] {
            let plain = search(first, queries);
            let filtered = Search { filter: Some(even.clone()), ..plain.clone() };
            let further = Search { offset: 3, ..plain.clone() };
            let within = Search { radius: Some(1.5), ..plain.clone() };
            for search in [plain, filtered, further, within] {
                let expected = found(&alone, &search);
                for (engine, faults) in engines.iter().zip(&faults) {
                    assert_eq!(found(engine, &search), expected, "{faults:?} {search:?}");
                }
            }
        }
    };
    (0..20).for_each(|first| check(first * 17));
    let all: Vec<_> = engines.iter().chain([&alone]).collect();
    for engine in &all {
        delete(engine, &range(100..200)).expect("a delete");
        insert(engine, &range(ROWS..ROWS + 50), 0).expect("rows in memory");
    }
    (0..20).for_each(|first| check(first * 31));
}

#[test]
fn a_device_answers_with_the_present_versions_of_updated_rows() {
    let device = Held::new(Faults::default());
    let engine = engine(&device, DeviceOptions::default());
    let (_disk, alone) = fixture::engine();
    engine.drop_collection("", NAME, None).expect("it is there");
    let mut indexed = spec(Metric::L2);
    indexed.indexes.insert("v".into(), IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() });
    engine.create_collection("", indexed, None).expect("a right declaration");
    for engine in [&engine, &alone] {
        insert(engine, &range(0..ROWS), 0).expect("rows");
        flush(engine);
        let mut rows = fixture::rows(&range(100..400), 0);
        let numbers = (100..400).map(|id| 6_000 - 10 * id);
        rows.scalars[1].1 = Arc::new(arrow_array::Int64Array::from_iter_values(numbers));
        engine.write_blocking("", NAME, Write::Upsert(rows), None).expect("new numbers");
    }
    for filter in [None, Some(fixture::filter("number < 3000"))] {
        let columns = vec!["number".to_owned()];
        let asked = Search { filter, columns, effort: Effort::Exact, k: 50, ..search(1, 7) };
        let rows = |engine| {
            let results = fixture::search(engine, asked.clone()).results.into_iter();
            Vec::from_iter(results.map(|hits| (hits.rows.ids, hits.rows.scalars)))
        };
        until("a search goes to the device", || {
            device.batches.lock().clear();
            assert_eq!(rows(&engine), rows(&alone));
            device.batches() == [7]
        });
    }
    engine.close();
}

#[test]
fn queries_of_different_requests_meet() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    device.hold(true);
    let first = start(&engine, search(0, 1), Cancel::never());
    until("the first runs", || device.batches() == [1]);
    let others: Vec<_> = (1..9).map(|id| start(&engine, search(id, 1), Cancel::never())).collect();
    device.hold(false);
    for (id, answer) in (0..).zip([first].iter().chain(&others)) {
        let alone = found(&engine, &search(id, 1));
        assert_eq!(hits(&soon(answer).expect("an answer")), alone);
    }
    let batches = device.batches();
    assert!(batches[1..].iter().any(|queries| *queries > 1), "{batches:?}");
}

#[test]
fn nobody_waits_for_a_device_that_hangs() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    let expected = found(&engine, &search(3, 4));
    device.hold(true);
    let answer = start(&engine, search(3, 4), Cancel::never());
    assert_eq!(hits(&soon(&answer).expect("the CPU's answer")), expected);
    device.hold(false);
}

#[test]
fn a_cancelled_search_does_not_wait_for_its_device() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    device.hold(true);
    // The device is never late by this clock, so the CPU cannot answer before the cancellation.
    *device.last_moment.lock() = Some(SystemClock.now() + Duration::from_millis(20));
    let cancel = Cancel::never();
    let answer = start(&engine, search(3, 4), cancel.clone());
    cancel.cancel();
    let error = soon(&answer).expect_err("nobody wants it");
    assert_eq!(error.kind(), ErrorKind::Cancelled);
    *device.last_moment.lock() = None;
    device.hold(false);
}

#[test]
fn deadlines_hold_while_a_device_runs() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    device.hold(true);
    let clock: Arc<dyn Clock> = Arc::new(SystemClock);
    let within = |time| Cancel::new(clock.clone(), Some(clock.now() + time));
    let whole = start(&engine, search(3, 4), within(Duration::from_millis(20)));
    let partial = Search { partial_ok: true, ..search(3, 4) };
    let partial = start(&engine, partial, within(Duration::from_millis(20)));
    assert_eq!(soon(&whole).expect_err("too late").kind(), ErrorKind::Deadline);
    let partial = soon(&partial).expect("what there is");
    assert!(partial.missing[0].contains("the deadline came before"), "{:?}", partial.missing);
    device.hold(false);
}

#[test]
fn a_driver_that_panics_fails_no_query() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    let expected = found(&engine, &search(3, 4));
    device.is_broken.store(true, Ordering::Relaxed);
    for _ in 0..3 {
        assert_eq!(found(&engine, &search(3, 4)), expected);
    }
    assert!(!device.batches().is_empty());
}

#[test]
fn what_is_dropped_leaves_the_device() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    engine.drop_collection("", NAME, None).expect("it is there");
    until("the device is empty", || engine.stats().devices[0].state.resident == 0);
}

#[test]
fn an_engine_closes_while_a_device_runs() {
    let device = Held::new(Faults::default());
    let engine = resident(&device);
    device.hold(true);
    let answer = start(&engine, search(3, 4), Cancel::never());
    until("it runs", || !device.batches().is_empty());
    let closing = engine.clone();
    let thread = std::thread::Builder::new().spawn(move || closing.close()).expect("a thread");
    soon(&answer).expect("the CPU's answer");
    device.hold(false);
    thread.join().expect("it closes");
}
