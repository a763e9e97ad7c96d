//! How long exact searches on a device take.

use super::{Args, Scale, Size, failed, kind, random};
use serde_json::{Value, json};
use std::time::Duration;
use vicinal_gpu::{Device, Devices, KernelTime};
use vicinal_index::{Accelerator, AcceleratorError, Batch};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{Clock as _, ElementType, Metric, SystemClock};

/// How many times the rows are read to measure read speed.
const READS: u32 = 20;

/// The timing of one batch.
pub(super) struct Timing {
    queries: usize,
    took: Duration,
    /// Time spent in the device's kernels; empty if the device cannot measure it.
    kernels: Vec<KernelTime>,
}

/// The timed batches of one data set, and the device's peak rates.
pub(super) struct Set {
    size: Size,
    pub(super) timed: Vec<Timing>,
    /// Bytes per second when only reading rows.
    read_rate: f64,
    /// Multiplications and additions per second when the tensor cores do nothing else.
    multiply_rate: f64,
}

impl Timing {
    fn queries_rate(&self) -> f64 {
        self.queries as f64 / self.took.as_secs_f64()
    }

    /// Seconds spent in kernels, or the total time if the device cannot measure that.
    fn seconds(&self) -> f64 {
        let kernels: Duration = self.kernels.iter().map(|time| time.took).sum();
        if kernels.is_zero() { self.took.as_secs_f64() } else { kernels.as_secs_f64() }
    }

    /// Bytes of rows per second, assuming that each row is read once.
    fn bytes_rate(&self, set: &Set) -> f64 {
        f64::from(set.size.rows) * f64::from(set.size.dim) * 4.0 / self.seconds()
    }

    fn flops(&self, set: &Set) -> f64 {
        let products = f64::from(set.size.rows) * f64::from(set.size.dim) * self.queries as f64;
        2.0 * products / self.seconds()
    }

    pub(super) fn json(&self, set: &Set) -> Value {
        let time = |time: &KernelTime| json!([time.kernel, time.took.as_secs_f64() * 1e3]);
        json!({
            "rows": set.size.rows,
            "dim": set.size.dim,
            "element": "f32",
            "batch": self.queries,
            "millis": self.took.as_secs_f64() * 1e3,
            "kernels": self.kernels.iter().map(time).collect::<Vec<_>>(),
            "queries_per_second": self.queries_rate(),
            "bytes_per_second": self.bytes_rate(set),
            "read_bytes_per_second": set.read_rate,
            "flops_per_second": self.flops(set),
            "multiply_flops_per_second": set.multiply_rate,
        })
    }
}

/// Times searches of one set, L2.
pub(super) fn set<D: Device>(
    devices: &Devices<D>,
    size: Size,
    args: &Args,
    scale: &Scale,
    seed: u64,
) -> Result<Set, Failure> {
    let kind = kind(size.dim, ElementType::F32, Metric::L2)?;
    let rows = random(kind, size.rows, seed)?;
    devices.load(&rows).map_err(failed)?;
    let read_rate = rate(|| devices.read(&rows, READS))?;
    let multiply_rate = rate(|| devices.multiply(&rows, scale.rounds))?;
    let mut timed = Vec::new();
    for &queries in &args.batches {
        let asked = random(kind, u32::try_from(queries).map_err(failed)?, seed << 32)?;
        let batch = Batch { queries: asked.bytes(), k: args.k, allowed: None };
        let mut took = Duration::MAX;
        for _ in 0..args.passes.max(1) {
            let started = SystemClock.now();
            devices.search(&rows, &batch).map_err(failed)?;
            took = took.min(SystemClock.now().saturating_duration_since(started));
        }
        let device = devices.device(0).ok_or_else(|| Failure::new("there is no device"))?;
        device.start_profile().map_err(failed)?;
        devices.search(&rows, &batch).map_err(failed)?;
        let kernels = device.end_profile().map_err(failed)?;
        timed.push(Timing { queries, took, kernels });
    }
    devices.evict(&rows);
    Ok(Set { size, timed, read_rate, multiply_rate })
}

/// Units of work per second, measured after one warm-up run.
fn rate(work: impl Fn() -> Result<u64, AcceleratorError>) -> Result<f64, Failure> {
    work().map_err(failed)?;
    let started = SystemClock.now();
    let done = work().map_err(failed)?;
    let took = SystemClock.now().saturating_duration_since(started);
    Ok(done as f64 / took.as_secs_f64())
}

pub(super) fn print(set: &Set) -> Result<(), Failure> {
    let rows = output::count(u64::from(set.size.rows));
    output::line(format_args!(
        "{rows} × {}: the device reads {:.0} GB/s and multiplies {:.1} TFLOP/s",
        set.size.dim,
        set.read_rate / 1e9,
        set.multiply_rate / 1e12,
    ))?;
    let names = [
        "batch",
        "ms",
        "kernels",
        "queries/s",
        "GB/s",
        "of reading",
        "TFLOP/s",
        "of multiplying",
        "slowest",
    ];
    let columns: Vec<_> = names.iter().map(|name| (*name, Align::Right)).collect();
    let mut grid = Grid::new(&columns);
    for timed in &set.timed {
        let slowest = timed.kernels.iter().max_by_key(|time| time.took);
        grid.row([
            timed.queries.to_string(),
            format!("{:.3}", timed.took.as_secs_f64() * 1e3),
            format!("{:.3}", timed.seconds() * 1e3),
            output::rate(timed.queries_rate()),
            format!("{:.0}", timed.bytes_rate(set) / 1e9),
            format!("{:.0} %", timed.bytes_rate(set) / set.read_rate * 100.0),
            format!("{:.1}", timed.flops(set) / 1e12),
            format!("{:.0} %", timed.flops(set) / set.multiply_rate * 100.0),
            slowest.map_or_else(String::new, |time| time.kernel.to_owned()),
        ]);
    }
    grid.print()
}
