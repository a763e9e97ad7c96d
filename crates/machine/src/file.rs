//! The file in a data directory that stores the measurements.

mod format;

use crate::Machine;
use format::Seen;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::Path;
use vicinal_planner::MachineProfile;
use vicinal_storage::{Disk, read_file, replace_file};

/// The name of the file in a data directory.
pub const MACHINE_FILE: &str = "MACHINE";

/// The largest spread between the median and the fastest repetition on an idle machine.
const RESTING_SPREAD: f64 = 0.25;

/// A thread that takes longer than this to wake up has waited for a core. On an idle machine it
/// takes about 15 µs.
const RESTING_HAND_OFF_NANOS: f64 = 300_000.0;

/// The measured figures, with their time and machine.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Measured {
    /// The machine.
    pub machine: Machine,
    /// Microseconds since 1970.
    pub unix_micros: u64,
    /// How long it took.
    pub took_millis: u64,
    /// How much slower the median repetition was than the fastest, as a fraction. This is the
    /// median over all measurements, but at least the ratio of time spent waiting for a core to
    /// time spent computing.
    pub spread: f64,
    /// Remarks on individual figures.
    pub notes: Vec<String>,
    /// The figures.
    pub profile: MachineProfile,
}

impl Measured {
    /// Whether something else ran meanwhile, so that it is worth measuring again.
    pub fn is_disturbed(&self) -> bool {
        self.spread > RESTING_SPREAD || self.profile.hand_off_nanos > RESTING_HAND_OFF_NANOS
    }

    /// Whether the machine was quieter than in another measurement.
    pub fn is_quieter_than(&self, other: &Self) -> bool {
        (self.is_disturbed(), self.spread) < (other.is_disturbed(), other.spread)
    }

    /// The figures to plan with. A hand-off that waited for a core says nothing about the
    /// machine, so a typical one stands in.
    pub fn figures(&self) -> MachineProfile {
        let mut figures = self.profile;
        if figures.hand_off_nanos > RESTING_HAND_OFF_NANOS {
            figures.hand_off_nanos = MachineProfile::TYPICAL.hand_off_nanos;
        }
        figures
    }
}

/// The result of loading a data directory's figures.
#[derive(Clone, Debug, PartialEq)]
pub enum Loaded {
    /// Figures of this machine.
    Measured(Box<Measured>),
    /// No file.
    Missing,
    /// The file is damaged, or comes from another machine or program. Holds the reason.
    Unusable(String),
}

/// Reads the figures of a data directory. They are unusable unless they were measured on `machine`.
///
/// # Errors
/// Disk errors. A damaged file is not an error: the caller measures again.
pub fn load(disk: &dyn Disk, directory: &Path, machine: &Machine) -> io::Result<Loaded> {
    let path = directory.join(MACHINE_FILE);
    if !disk.exists(&path)? {
        return Ok(Loaded::Missing);
    }
    Ok(match format::decode(&read_file(disk, &path)?) {
        Seen::Measured(measured) if measured.machine == *machine => Loaded::Measured(measured),
        Seen::Measured(measured) => {
            let other = &measured.machine;
            Loaded::Unusable(format!("it is of another machine: {other}; this is {machine}"))
        }
        Seen::UnknownVersion(found) => {
            let own = format::VERSION;
            Loaded::Unusable(format!("it has format version {found}, this program reads {own}"))
        }
        Seen::Bad(reason) => Loaded::Unusable(format!("it is damaged: {reason}")),
    })
}

/// Stores figures in a data directory, replacing any existing ones.
///
/// # Errors
/// Disk errors. The file then holds either the old or the new figures.
pub fn store(disk: &dyn Disk, directory: &Path, measured: &Measured) -> io::Result<()> {
    let bytes = format::encode(measured)?;
    replace_file(disk, &directory.join(MACHINE_FILE), &bytes).map_err(|error| error.into_source())
}

#[cfg(test)]
mod tests;
