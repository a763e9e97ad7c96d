//! Accelerator devices: the rows that they hold and the batches that run on them.
//!
//! Each device has a thread that runs its batches in turn, and one that hands back queries that
//! should wait no longer. Another thread copies rows to the devices. Search threads never wait for
//! a device. Index builds use devices for the steps that are faster there.

mod builds;
mod lists;
mod queue;
mod residence;

pub use lists::Probes;
pub use queue::{Answer, Job};

use parking_lot::{Condvar, Mutex, MutexGuard};
use queue::{DeviceQueue, Gathered, Returned, nanos};
use residence::{Held, Residence};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::thread::JoinHandle;
use std::time::Duration;
use vicinal_exec::Admission;
use vicinal_index::{Accelerator, AcceleratorError, Batch, Candidates, DeviceState, Vectors};
use vicinal_planner::Line;
use vicinal_segment::SegmentFile;
use vicinal_types::{Bitmap, Clock, ColumnId, Error, Result, VectorType, limits};

/// Pause between two checks of which rows should be on a device.
const ROUND: Duration = Duration::from_millis(250);

/// Queries in the trial batch that is timed after rows are loaded. A single query is timed, too.
const TRIED_QUERIES: usize = 64;

/// How long closing waits for a running batch. A device that hangs is abandoned.
const CLOSE_MAX: Duration = Duration::from_secs(5);

/// How searches share devices.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DeviceOptions {
    /// How long the first query of a batch waits for others over the same rows.
    pub gather: Duration,
    /// Maximum queries per batch, unless a single request has more.
    pub batch_queries_max: usize,
    /// Maximum queries waiting for one device. Further queries run on the CPU.
    pub queries_waiting_max: usize,
}

/// A device and its queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeviceFigures {
    /// The device's description and contents.
    pub state: DeviceState,
    /// Queries waiting for the device.
    pub queries_waiting: u64,
}

/// The device that could run a search, and when it would finish.
#[derive(Clone, Debug)]
pub struct Bid {
    /// The number of the device.
    pub device: usize,
    /// The predicted time by the number of queries.
    pub pace: Line,
    /// The lists that the device would probe. `None` means all rows.
    pub probes: Option<Probes>,
    /// Predicted time from now until the search finishes.
    pub nanos: f64,
}

/// The devices of a node.
pub struct Devices {
    accelerator: Arc<dyn Accelerator>,
    clock: Arc<dyn Clock>,
    /// Admission control for searches on the CPU.
    admission: Admission,
    /// One for each device.
    queues: Vec<DeviceQueue>,
    residence: Residence,
    /// Whether a device has kept a build waiting too long. If so, builds no longer use any device.
    hangs: AtomicBool,
    /// Guards the stop flag. Rank: a leaf.
    is_stopping: Mutex<bool>,
    stopped: Condvar,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

impl Default for DeviceOptions {
    fn default() -> Self {
        Self {
            gather: Duration::from_micros(limits::DEVICE_GATHER_US),
            batch_queries_max: limits::DEVICE_BATCH_QUERIES,
            queries_waiting_max: limits::QUERIES_MAX,
        }
    }
}

impl Devices {
    /// Starts the threads.
    ///
    /// # Errors
    /// `Exhausted` if the operating system cannot start a thread.
    pub fn start(
        accelerator: Arc<dyn Accelerator>,
        options: DeviceOptions,
        clock: Arc<dyn Clock>,
        admission: Admission,
    ) -> Result<Arc<Self>> {
        let count = accelerator.devices().len();
        let devices = Arc::new(Self {
            accelerator,
            queues: (0..count).map(|_| DeviceQueue::new(options, Arc::clone(&clock))).collect(),
            clock,
            admission,
            residence: Residence::default(),
            hangs: AtomicBool::new(false),
            is_stopping: Mutex::new(false),
            stopped: Condvar::new(),
            threads: Mutex::default(),
        });
        let started = (0..count).try_for_each(|device| {
            devices.spawn(format!("gpu-{device}"), move |devices| devices.run(device))?;
            devices
                .spawn(format!("gpu-watch-{device}"), move |devices| devices.queues[device].watch())
        });
        started.and_then(|()| devices.spawn("gpu-load".to_owned(), Self::load)).map_err(
            |error| {
                devices.stop();
                Error::exhausted("no thread could be started for a device").caused_by(error)
            },
        )?;
        Ok(devices)
    }

    fn spawn(
        self: &Arc<Self>,
        name: String,
        run: impl FnOnce(&Self) + Send + 'static,
    ) -> std::io::Result<()> {
        let devices = Arc::clone(self);
        let thread = std::thread::Builder::new().name(name).spawn(move || run(&devices))?;
        self.threads.lock().push(thread);
        Ok(())
    }

    /// Hands back the waiting jobs and ends the threads, except a thread whose device hangs.
    pub fn stop(&self) {
        *self.is_stopping.lock() = true;
        self.stopped.notify_all();
        self.queues.iter().for_each(DeviceQueue::close);
        let latest = self.clock.now() + CLOSE_MAX;
        for thread in self.threads.lock().drain(..) {
            while !thread.is_finished() && self.clock.now() < latest {
                std::thread::park_timeout(Duration::from_millis(1));
            }
            if !thread.is_finished() {
                tracing::error!("a device does not answer: its thread is left behind");
            } else if thread.join().is_err() {
                tracing::error!("a thread of a device ended with a panic");
            }
        }
    }

    /// The number of devices.
    pub fn count(&self) -> usize {
        self.queues.len()
    }

    /// The state and queue length of each device.
    pub fn figures(&self) -> Vec<DeviceFigures> {
        let states = self.accelerator.devices().into_iter();
        let waiting = self.queues.iter().map(|queue| queue.queries_waiting() as u64);
        let figures = states.zip(waiting);
        figures.map(|(state, queries_waiting)| DeviceFigures { state, queries_waiting }).collect()
    }

    /// Whether the devices can search this vector type for `k` neighbours.
    pub fn takes(&self, vector: VectorType, k: usize) -> bool {
        self.accelerator.takes(vector, k)
    }

    /// Predicted time of the searches that wait for the CPU or run on it.
    pub fn cpu_nanos(&self) -> f64 {
        self.admission.stats().nanos as f64
    }

    /// Predicts when a device would finish `queries` queries over a column, which would take the
    /// CPU `cpu_nanos`. The device searches the lists that the CPU would probe, or all rows.
    /// Returns `None` if no device holds the rows. Rows that are requested often enough are copied
    /// to a device in the background.
    pub fn bid(
        &self,
        file: &Arc<SegmentFile>,
        column: ColumnId,
        allowed: Option<&Arc<Bitmap>>,
        probes: Option<Probes>,
        queries: usize,
        cpu_nanos: f64,
    ) -> Option<Bid> {
        let bytes = |rows: &Vectors| self.accelerator.bytes(rows);
        let held = self.residence.ask(file, column, cpu_nanos, probes.as_ref(), bytes)?;
        let (pace, probes) = held.soonest(probes, queries);
        let (rows, device) = (&held.rows, held.device);
        let nanos =
            self.queues[device].nanos_until_done((rows, allowed, probes.as_ref()), pace, queries);
        Some(Bid { device, pace, probes, nanos })
    }

    /// Queues a job on a device. Hands it back at once if the queue is full.
    pub fn push(&self, device: usize, job: Job) {
        self.queues[device].push(job);
    }

    /// Runs the batches of a device.
    fn run(&self, device: usize) {
        let queue = &self.queues[device];
        while let Some(gathered) = queue.next() {
            let found = self.search(&gathered);
            let jobs = queue.end();
            match found {
                Ok(found) => {
                    let mut found = found.into_iter();
                    for (job, count) in jobs.into_iter().zip(gathered.counts()) {
                        let of_job = found.by_ref().take(count).collect();
                        if let Some(job) = job {
                            (job.answer)(Some(of_job));
                        }
                    }
                }
                Err(error) => {
                    // The rows may have been evicted for others meanwhile.
                    if error != AcceleratorError::NotResident {
                        metrics::counter!("vicinal_gpu_failures_total").increment(1);
                        tracing::error!(%error, "the CPU searches instead");
                    }
                    self.residence.distrust(&gathered.rows);
                    self.accelerator.evict(&gathered.rows);
                    jobs.into_iter().flatten().for_each(|job| job.give_back(Returned::Failed));
                }
            }
        }
    }

    fn search(&self, gathered: &Gathered) -> Result<Vec<Candidates>, AcceleratorError> {
        let (queries, allowed) = (gathered.queries(), gathered.allowed.as_deref());
        let count = queries.len() / gathered.rows.vector_type().row_bytes();
        let batch = Batch { queries: &queries, k: gathered.k, allowed };
        let (began, gpu) = (self.clock.now(), self.accelerator.home(&gathered.rows));
        let found = guarded(|| match &gathered.probes {
            None => self.accelerator.search(&gathered.rows, &batch),
            Some(probes) => self.search_lists(&gathered.rows, &batch, probes),
        })?;
        if let Some(gpu) = gpu {
            metrics::histogram!("vicinal_gpu_batch_seconds", "gpu" => gpu.to_string())
                .record(self.clock.now().saturating_duration_since(began));
        }
        if found.len() != count {
            let reason = format!("{} answers to {count} queries", found.len());
            return Err(AcceleratorError::Failed { device: "of the node".to_owned(), reason });
        }
        metrics::counter!("vicinal_gpu_batches_total").increment(1);
        metrics::counter!("vicinal_gpu_queries_total").increment(count as u64);
        let listed = if gathered.probes.is_some() { count as u64 } else { 0 };
        metrics::counter!("vicinal_gpu_list_queries_total").increment(listed);
        Ok(found)
    }

    /// Copies rows to devices and evicts them, in rounds.
    fn load(&self) {
        let mut is_stopping = self.is_stopping.lock();
        while !*is_stopping {
            if self.stopped.wait_for(&mut is_stopping, ROUND).timed_out() {
                MutexGuard::unlocked(&mut is_stopping, || {
                    self.round();
                    self.round_of_lists();
                });
            }
        }
    }

    fn round(&self) {
        let gone = self.residence.round(|rows| self.accelerator.home(rows));
        gone.iter().for_each(|rows| self.accelerator.evict(rows));
        while !*self.is_stopping.lock() {
            let free = self.accelerator.devices().into_iter().map(|device| {
                let free = device.budget_bytes.saturating_sub(device.used_bytes);
                (!device.is_lost).then_some(free)
            });
            let free: Vec<_> = free.collect();
            let Some((key, rows, given_up)) = self.residence.next(&free) else { return };
            given_up.iter().for_each(|rows| self.accelerator.evict(rows));
            let held = guarded(|| self.hold(&rows)).inspect_err(|error| {
                metrics::counter!("vicinal_gpu_failures_total").increment(1);
                tracing::warn!(%error, "rows stay off the devices for now");
                self.accelerator.evict(&rows);
            });
            self.residence.loaded(key, held.ok());
        }
    }

    /// Copies index lists to the devices that hold their rows, while there is room.
    fn round_of_lists(&self) {
        while !*self.is_stopping.lock() {
            let Some((key, rows, index)) = self.residence.next_lists() else { return };
            match guarded(|| self.hold_lists(&rows, &index)) {
                Ok(pace) => self.residence.listed(key, &index, pace),
                Err(error) => tracing::debug!(%error, "lists stay off the devices"),
            }
        }
    }

    /// Copies rows to a device and runs trial searches. This compiles the kernels before a request
    /// needs them, and measures the time of a batch.
    fn hold(&self, rows: &Vectors) -> Result<Held, AcceleratorError> {
        self.accelerator.load(rows)?;
        let device = self.accelerator.home(rows).ok_or(AcceleratorError::NotResident)?;
        let row_bytes = rows.vector_type().row_bytes();
        let timed = |queries: usize| {
            let queries = &rows.bytes()[..queries * row_bytes];
            let batch = Batch { queries, k: 10, allowed: None };
            self.timed(|| self.accelerator.search(rows, &batch).map(drop))
        };
        let many = TRIED_QUERIES.min(rows.len() as usize);
        let (one, all) = (timed(1.min(many))?, timed(many)?);
        let unit_nanos = (all - one).max(0.0) / many.max(2) as f64;
        let pace = Line { base_nanos: (one - unit_nanos).max(0.0), unit_nanos };
        tracing::debug!(lane = device, rows = rows.len(), ?pace, "rows are on a device");
        Ok(Held { rows: rows.clone(), device, pace, lists: None })
    }

    /// Runs a search twice and returns the time of the second run.
    fn timed(
        &self,
        search: impl Fn() -> Result<(), AcceleratorError>,
    ) -> Result<f64, AcceleratorError> {
        search()?;
        let start = self.clock.now();
        search()?;
        Ok(nanos(self.clock.now().saturating_duration_since(start)))
    }
}

/// Turns a panic into an error, because a driver's library may lack a function.
fn guarded<T, E: From<AcceleratorError>>(work: impl FnOnce() -> Result<T, E>) -> Result<T, E> {
    catch_unwind(AssertUnwindSafe(work)).unwrap_or_else(|_| {
        let (device, reason) = ("of the node".to_owned(), "its driver panicked".to_owned());
        Err(AcceleratorError::Failed { device, reason }.into())
    })
}
