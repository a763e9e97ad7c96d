//! `vicinal bench gpu`: checks the kernels against the CPU, then times them.

mod check;
mod lists;
mod timing;

use bytes::Bytes;
use rayon::prelude::*;
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_gpu::{Cuda, Device, DeviceFacts, Devices, KernelFolder, Listed};
use vicinal_index::Vectors;
use vicinal_storage::FileDisk;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{ElementType, Metric, VectorType};
use xxhash_rust::xxh3::xxh3_64_with_seed;

pub(crate) const EXAMPLES: &str = "\
Examples:
  vicinal bench gpu
  vicinal bench gpu --sets 1000000x128 --batches 1,16,1000 --json

The command makes random rows and compares the answers of the first device with those of the
CPU. They must agree bit for bit where the device's error bound proves an answer. The device's
distances are also compared with 64-bit sums.

It then times exact searches and IVF searches of rows on the device. `ms` is a whole batch,
with the copies in both directions but without comparing candidates on the CPU. `kernels` is
the time that the device worked. The rates are those of the kernels: bytes of rows, read once
a batch, and 32-bit products. Beside each is its share of the rate that this device reaches
when it only reads or only multiplies.

Each table is printed when its set is done. Exit code 3 means that there is no device.";

/// Rows and dimensions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    rows: u32,
    dim: u32,
}

/// Benchmark sizes that the arguments do not set. Tests without a device use smaller ones.
struct Scale {
    /// Rows that are compared; an odd number, so that the last tiles are not full.
    rows: u32,
    /// Query count and k of each batch that is checked. They cover every kernel shape.
    batches: &'static [(u32, usize)],
    /// Rounds of products used to measure multiplication speed.
    rounds: u32,
    /// Number of queries whose IVF results are checked against a scan.
    truths: usize,
    /// Lists that are probed.
    probes: &'static [usize],
}

impl Scale {
    /// Sizes for a real device: seconds in total, and a few milliseconds per measurement.
    const OF_DEVICES: Self = Self {
        rows: 20_011,
        batches: &[(1, 10), (7, 100), (40, 10), (200, 10), (200, 1_000)],
        rounds: 20_000,
        truths: 200,
        probes: &[8, 32, 128],
    };
}

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Sizes (rows × dimensions) of the data sets for timing searches.
    #[arg(long, value_delimiter = ',', value_parser = parse_size, value_name = "ROWSxDIM",
          default_value = "1000000x128,1000000x768,10000000x128")]
    sets: Vec<Size>,

    /// Queries per batch.
    #[arg(long, value_delimiter = ',', default_value = "1,10,100,1000,10000")]
    batches: Vec<usize>,

    /// Sizes (rows × dimensions) of the data sets for timing IVF indexes. The indexes are built on
    /// the CPU.
    #[arg(long, value_delimiter = ',', value_parser = parse_size, value_name = "ROWSxDIM",
          default_value = "1000000x128")]
    lists: Vec<Size>,

    /// Number of neighbours to find per query.
    #[arg(short, long, default_value_t = 10)]
    k: usize,

    /// Number of batches of each size. The fastest is reported.
    #[arg(long, default_value_t = 5)]
    passes: usize,

    /// Folder for compiled kernels. Without NVRTC, kernels are loaded from it.
    #[arg(long, value_name = "FOLDER")]
    kernels: Option<PathBuf>,

    /// Print JSON.
    #[arg(long)]
    json: bool,
}

fn parse_size(text: &str) -> Result<Size, String> {
    let parsed = text
        .split_once('x')
        .and_then(|(rows, dim)| Some(Size { rows: rows.parse().ok()?, dim: dim.parse().ok()? }));
    parsed
        .filter(|size| size.rows > 0 && size.dim > 0)
        .ok_or_else(|| format!("`{text}` is not rows and dimensions, as 1000000x128 is"))
}

pub(crate) fn run(args: &Args) -> Result<(), Failure> {
    let kernels = args.kernels.as_ref().map(|path| KernelFolder::new(Arc::new(FileDisk), path));
    let listed = Listed::all(kernels.as_ref());
    let device = listed.and_then(|listed| Cuda::open(&listed[0], kernels));
    let device = device.map_err(|none| Failure::NoDevice(none.to_string()))?;
    let free_bytes = device.free_bytes();
    measure(device, free_bytes, args, &Scale::OF_DEVICES)
}

/// Checks and times one device.
fn measure<D: Device>(
    device: D,
    free_bytes: u64,
    args: &Args,
    scale: &Scale,
) -> Result<(), Failure> {
    let DeviceFacts { name, .. } = device.facts().clone();
    let devices = Devices::new(vec![(device, free_bytes / 10 * 8)]);
    let is_table = !args.json;
    if is_table {
        output::line(format_args!("device: {name}"))?;
    }
    let checked = check::all(&devices, scale)?;
    if is_table {
        check::print(&checked)?;
    }
    let (mut timed, mut listed) = (Vec::new(), Vec::new());
    for (seed, size) in (1..).zip(&args.sets) {
        let set = timing::set(&devices, *size, args, scale, seed)?;
        if is_table {
            timing::print(&set)?;
        }
        timed.extend(set.timed.iter().map(|timed| timed.json(&set)));
    }
    for size in &args.lists {
        let set = lists::set(&devices, *size, args, scale)?;
        if is_table {
            lists::print(&set)?;
        }
        listed.extend(set.iter().map(lists::Timing::json));
    }
    if is_table {
        return Ok(());
    }
    let checks: Vec<_> = checked.iter().map(check::Check::json).collect();
    output::json(&json!({"device": name, "checks": checks, "timings": timed, "lists": listed}))
}

/// Converts a device error to a failure.
pub(super) fn failed(error: impl std::fmt::Display) -> Failure {
    Failure::new(error.to_string())
}

/// Random rows: floats from -1 to 1, integers of all values.
pub(super) fn random(kind: VectorType, rows: u32, seed: u64) -> Result<Vectors, Failure> {
    let row_bytes = kind.row_bytes();
    let mut bytes = vec![0; rows as usize * row_bytes];
    bytes.par_chunks_mut(row_bytes).enumerate().for_each(|(row, bytes)| {
        let width = ElementType::row_bytes(kind.element(), 8) / 8;
        for (at, element) in bytes.chunks_mut(width).enumerate() {
            let place = (row * kind.dim() + at) as u64;
            write(kind.element(), xxh3_64_with_seed(&place.to_le_bytes(), seed), element);
        }
    });
    Vectors::new(kind, Bytes::from(bytes)).map_err(failed)
}

/// A float from -1 to 1.
#[expect(clippy::cast_possible_truncation, reason = "some bits of a random number")]
pub(super) fn float(random: u64) -> f32 {
    (random as u32) as f32 / u32::MAX as f32 * 2.0 - 1.0
}

#[expect(clippy::cast_possible_truncation, reason = "some bits of a random number")]
fn write(element: ElementType, random: u64, place: &mut [u8]) {
    let float = float(random);
    match element {
        ElementType::F32 => place.copy_from_slice(&float.to_le_bytes()),
        ElementType::F16 => place.copy_from_slice(&half::f16::from_f32(float).to_le_bytes()),
        ElementType::Bf16 => place.copy_from_slice(&half::bf16::from_f32(float).to_le_bytes()),
        ElementType::I8 | ElementType::U8 | ElementType::Binary => place[0] = random as u8,
    }
}

/// Creates a validated vector type.
pub(super) fn kind(dim: u32, element: ElementType, metric: Metric) -> Result<VectorType, Failure> {
    VectorType::new(dim, element, metric).map_err(Failure::from)
}

#[cfg(test)]
mod tests;
