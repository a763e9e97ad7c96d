//! The machine's speed profile, which is used to plan searches.

use crate::options::EngineOptions;
use crate::start::opening::check_directory;
use arc_swap::ArcSwap;
use parking_lot::Mutex;
use std::path::Path;
use std::sync::Arc;
use vicinal_exec::{PoolOptions, Pools, Topology, Workers};
use vicinal_machine::{
    Loaded, MACHINE_FILE, Machine, Measured, Setup, load, measure, store, working_bytes,
};
use vicinal_planner::MachineProfile;
use vicinal_shard::{Background, WorkBytes};
use vicinal_storage::Disk;
use vicinal_types::{Cancel, Clock, Error, Result};

/// The nice value of the thread that measures: requests go first.
const NICE: i32 = 19;

/// The figures in use, and the thread that measures them.
pub(crate) struct Profiler {
    profile: ArcSwap<MachineProfile>,
    cancel: Cancel,
    /// Guards the thread, if there is one. Rank: a leaf.
    worker: Mutex<Option<Workers>>,
}

impl Profiler {
    pub(crate) fn new(machine: MachineProfile) -> Arc<Self> {
        Arc::new(Self {
            profile: ArcSwap::from_pointee(machine),
            cancel: Cancel::never(),
            worker: Mutex::default(),
        })
    }

    /// The figures in use.
    pub(crate) fn profile(&self) -> Arc<MachineProfile> {
        self.profile.load_full()
    }

    /// Uses the stored figures, and measures in the background if they are missing or disturbed.
    pub(crate) fn load_or_measure(
        self: &Arc<Self>,
        options: &EngineOptions,
        background: &Arc<Background>,
    ) -> Result<()> {
        let EngineOptions { disk, directory, .. } = options;
        let known = match read(&**disk, directory)? {
            Loaded::Measured(measured) => {
                let profile = Arc::new(measured.figures());
                background.set_machine(Arc::clone(&profile));
                self.profile.store(profile);
                if !measured.is_disturbed() {
                    return Ok(());
                }
                tracing::info!("the machine was busy when it was measured: measuring it again");
                Some(measured)
            }
            Loaded::Missing => None,
            Loaded::Unusable(reason) => {
                tracing::warn!("{MACHINE_FILE}: {reason}: measuring this machine");
                None
            }
        };
        self.start(known, options, background)
    }

    /// Stops any running measurement.
    pub(crate) fn stop(&self) {
        self.cancel.cancel();
        if let Some(worker) = self.worker.lock().take() {
            worker.stop();
        }
    }

    /// Measures in the background and saves the result, unless `known` was measured with less
    /// disturbance.
    fn start(
        self: &Arc<Self>,
        known: Option<Box<Measured>>,
        options: &EngineOptions,
        background: &Arc<Background>,
    ) -> Result<()> {
        let worker = Workers::nice("profile", NICE, 1, 1).map_err(|error| {
            Error::exhausted("no thread could be started to measure the machine").caused_by(error)
        })?;
        let (profiler, options) = (Arc::clone(self), options.clone());
        let background = Arc::clone(background);
        worker.submit(move || {
            let needed = WorkBytes::of_memory(working_bytes(&Machine::detect()));
            let Some(_share) = background.work().take(needed) else {
                tracing::info!("no memory is free to measure the machine: the next start tries again");
                return;
            };
            if let Err(error) = profiler.run(known, &options, background.pools()) {
                tracing::warn!(%error, "searches are planned with other figures than this machine's");
            }
            background.set_machine(profiler.profile.load_full());
        })?;
        *self.worker.lock() = Some(worker);
        Ok(())
    }

    fn run(
        &self,
        known: Option<Box<Measured>>,
        options: &EngineOptions,
        pools: &Pools,
    ) -> Result<()> {
        let EngineOptions { disk, directory, clock, .. } = options;
        let setup = Setup { disk: &**disk, directory, clock: Arc::clone(clock), pools };
        let measured = match measure(&setup, &self.cancel) {
            Err(_) if self.cancel.check().is_err() => return Ok(()),
            outcome => outcome.map_err(unmeasured)?,
        };
        tracing::info!("measured the machine in {} ms: {}", measured.took_millis, measured.machine);
        if known.is_some_and(|known| !measured.is_quieter_than(&known)) {
            return Ok(());
        }
        self.profile.store(Arc::new(measured.figures()));
        store(&**disk, directory, &measured).map_err(|error| unstored(directory, error))
    }
}

/// Measures the machine for a data directory that no server uses, and keeps the figures
/// there.
///
/// # Errors
/// `Invalid` if the path is not a data directory. `Unavailable` if a server uses it, or if the
/// figures cannot be measured or saved.
pub fn calibrate(
    disk: &Arc<dyn Disk>,
    directory: &Path,
    clock: Arc<dyn Clock>,
) -> Result<Measured> {
    check_directory(&**disk, directory)?;
    let _lock = disk.lock(directory)?;
    let measured = measure_machine(&**disk, directory, clock)?;
    store(&**disk, directory, &measured).map_err(|error| unstored(directory, error))?;
    Ok(measured)
}

/// Measures the machine, and the disk of any folder. It leaves nothing there.
///
/// # Errors
/// `Unavailable` if the figures cannot be measured.
pub fn measure_machine(
    disk: &dyn Disk,
    directory: &Path,
    clock: Arc<dyn Clock>,
) -> Result<Measured> {
    let pools = Pools::new(&Topology::detect(), &PoolOptions::default()).map_err(|error| {
        Error::exhausted("the worker threads could not be started").caused_by(error)
    })?;
    measure(&Setup { disk, directory, clock, pools: &pools }, &Cancel::never()).map_err(unmeasured)
}

/// Reads this machine's figures from a data directory, even while a server uses it.
///
/// # Errors
/// `Invalid` if the path is not a data directory, `NotFound` if it has no figures for this machine,
/// `Unavailable` if they cannot be read.
pub fn machine_figures(disk: &dyn Disk, directory: &Path) -> Result<Measured> {
    check_directory(disk, directory)?;
    let shown = directory.display();
    let way_out = "stop the server if one runs, and measure with `vicinal calibrate`";
    match read(disk, directory)? {
        Loaded::Measured(measured) => Ok(*measured),
        Loaded::Missing => Err(Error::not_found(format!(
            "{shown} has no figures of this machine yet: a server measures them within seconds of its first start; else {way_out}"
        ))),
        Loaded::Unusable(reason) => Err(Error::not_found(format!(
            "{MACHINE_FILE} in {shown} is of no use here: {reason}; {way_out}"
        ))),
    }
}

fn read(disk: &dyn Disk, directory: &Path) -> Result<Loaded> {
    load(disk, directory, &Machine::detect()).map_err(|error| {
        let path = directory.join(MACHINE_FILE);
        Error::unavailable(format!("{} cannot be read: {error}", path.display()))
    })
}

fn unmeasured(error: vicinal_machine::MeasureError) -> Error {
    Error::unavailable(error.to_string())
}

fn unstored(directory: &Path, error: std::io::Error) -> Error {
    let path = directory.join(MACHINE_FILE);
    Error::unavailable(format!("{} cannot be written: {error}", path.display()))
}
