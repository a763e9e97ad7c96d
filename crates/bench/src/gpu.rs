//! `vicinal bench gpu`: the kernels against the CPU, then how fast they are.

mod check;
mod lists;
mod timing;

use bytes::Bytes;
use rayon::prelude::*;
use serde_json::json;
use std::path::PathBuf;
use std::sync::Arc;
use vicinal_gpu::{Cuda, Device, DeviceFacts, Devices, KernelFolder};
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

It makes random rows and holds what the first device finds against what this CPU finds: bit
for bit where the device's bound proves an answer, and its keys against sums of 64 bits.
Then it times exact searches of rows that lie on the device, and searches of the lists of an
IVF index. `ms` is a whole batch with the queries' way there and the candidates' way back,
comparing candidates on the CPU left out; `kernels` is what the device was at work. Rates are
of the kernels: bytes of the rows, read once a batch, and products of 32-bit floats. Beside
them stands which part they are of what this device does where it reads the same rows, or
multiplies, and nothing else.

Each table is printed when its set is done.

Exit code 3: there is no device.";

/// Rows and dimensions.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    rows: u32,
    dim: u32,
}

/// How much work a benchmark is, beside what its arguments say: less where a test runs it
/// without a device.
struct Scale {
    /// Rows that are compared; an odd number, so that the last tiles are not full.
    rows: u32,
    /// Queries and neighbours of the batches that are compared: every shape of the kernels.
    batches: &'static [(u32, usize)],
    /// Rounds of products to find out how fast these are.
    rounds: u32,
    /// Queries whose neighbours in lists are held against a scan.
    truths: usize,
    /// Lists that are probed.
    probes: &'static [usize],
}

impl Scale {
    /// What a device does in seconds, each measurement taking it some milliseconds.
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
    /// Rows × dimensions of the sets that searches are timed on.
    #[arg(long, value_delimiter = ',', value_parser = parse_size, value_name = "ROWSxDIM",
          default_value = "1000000x128,1000000x768,10000000x128")]
    sets: Vec<Size>,

    /// Queries of a batch.
    #[arg(long, value_delimiter = ',', default_value = "1,10,100,1000,10000")]
    batches: Vec<usize>,

    /// Rows × dimensions of the sets whose IVF indexes are timed; their indexes are built
    /// on this CPU.
    #[arg(long, value_delimiter = ',', value_parser = parse_size, value_name = "ROWSxDIM",
          default_value = "1000000x128")]
    lists: Vec<Size>,

    /// Neighbours of a query.
    #[arg(short, long, default_value_t = 10)]
    k: usize,

    /// Batches of each size; the fastest counts.
    #[arg(long, default_value_t = 5)]
    passes: usize,

    /// Folder where compiled kernels are kept, and looked for where there is no NVRTC.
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
    let found = match &args.kernels {
        None => Cuda::all(),
        Some(path) => Cuda::all_with(KernelFolder::new(Arc::new(FileDisk), path)),
    };
    let mut devices = found.map_err(|none| Failure::NoDevice(none.to_string()))?;
    measure(devices.swap_remove(0), args, &Scale::OF_DEVICES)
}

/// Checks and times one device.
fn measure<D: Device>(device: D, args: &Args, scale: &Scale) -> Result<(), Failure> {
    let DeviceFacts { name, memory_bytes, .. } = device.facts().clone();
    let devices = Devices::new(vec![(device, memory_bytes / 10 * 8)]);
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
        let set = timing::set(&devices, *size, (args, scale), seed)?;
        if is_table {
            timing::print(&set)?;
        }
        timed.extend(set.timed.iter().map(|timed| timed.json(&set)));
    }
    for size in &args.lists {
        let set = lists::set(&devices, *size, (args, scale))?;
        if is_table {
            lists::print(&set)?;
        }
        listed.extend(set.iter().map(lists::Timed::json));
    }
    if is_table {
        return Ok(());
    }
    let checks: Vec<_> = checked.iter().map(check::Checked::json).collect();
    output::json(&json!({"device": name, "checks": checks, "timings": timed, "lists": listed}))
}

/// What a device says when it fails.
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

/// A type of vectors that there is.
pub(super) fn kind(dim: u32, element: ElementType, metric: Metric) -> Result<VectorType, Failure> {
    VectorType::new(dim, element, metric).map_err(Failure::from)
}

#[cfg(test)]
mod tests;
