//! Measures the time to read uncached memory on ordinary pages.

use super::MeasureError;
use super::kernels::vectors;
use super::sample::{Watch, fit};
use std::hint::black_box;
use vicinal_distance::{Comparer, kernels};
use vicinal_exec::Pools;
use vicinal_planner::{Line, MemoryTimes};
use vicinal_types::{ElementType, Metric, Stopped, VectorType};

/// Bytes read sequentially by one call.
const STREAM_BYTES: usize = 1024 * 1024;

/// The binary32 dimensions of a 1 KiB row, and the number of rows that a scan compares at once.
const STREAM_DIM: u32 = 256;
const STREAM_ROWS: usize = 64;

/// Dependent reads per call.
const CHAIN_READS: usize = 256;

/// The dimensions of scattered vectors of binary32: 64 bytes to 3 KiB.
const DIMS: [u32; 4] = [16, 128, 384, 768];

/// Scattered vectors compared by one call.
const SCATTERED_ROWS: usize = 256;

/// Bytes of a cache line.
const LINE_BYTES: usize = 64;

/// Measures sequential reads, dependent reads and scattered vectors.
pub(super) fn measure(
    watch: &Watch<'_>,
    bytes: usize,
    pools: &Pools,
    spreads: &mut Vec<(String, f64)>,
) -> Result<MemoryTimes, MeasureError> {
    let memory = black_box(written(watch, bytes)?);
    let mut add = |what: &str, spread| spreads.push((what.to_owned(), spread));
    let stream = stream(watch, &memory)?;
    add("memory in a row", stream.1);
    let chain = chain(watch, &memory)?;
    add("memory, one read after the other", chain.1);
    let mut points = Vec::with_capacity(DIMS.len());
    for dim in DIMS {
        let (nanos, spread) = scattered(watch, &memory, dim)?;
        add(&format!("vectors of {} bytes here and there", dim * 4), spread);
        points.push((f64::from(dim * 4), nanos));
    }
    let line: Line = fit(&points);
    let together = together(watch, &memory, pools)?;
    add("memory in a row, by all search threads", together.1);
    Ok(MemoryTimes {
        sequential_byte_nanos: stream.0,
        together_byte_nanos: Some(together.0),
        dependent_nanos: chain.0,
        scattered: line,
    })
}

/// Allocates memory and writes to it, because the system only provides pages when they are written.
fn written(watch: &Watch<'_>, bytes: usize) -> Result<Vec<u8>, Stopped> {
    let block = vectors(ElementType::F32, 1, STREAM_BYTES / 4);
    let mut memory = Vec::with_capacity(bytes);
    while memory.len() < bytes {
        watch.cancel.check()?;
        memory.extend_from_slice(&block[..STREAM_BYTES.min(bytes - memory.len())]);
    }
    Ok(memory)
}

/// The time per byte of a sequential read. It cycles through the whole memory, so no part is still
/// cached when it is read again.
fn stream(watch: &Watch<'_>, memory: &[u8]) -> Result<(f64, f64), Stopped> {
    let mut pieces = memory.chunks_exact(STREAM_BYTES.min(memory.len())).cycle();
    let scan = Scan::new();
    let sample = watch.repeat(|| {
        scan.read(pieces.next().unwrap_or_default());
    })?;
    let sample = sample.each_of(STREAM_BYTES.min(memory.len()));
    Ok((sample.nanos, sample.spread))
}

/// Reads as scans do, with the fastest kernel.
struct Scan {
    comparer: Comparer,
    query: Vec<u8>,
}

impl Scan {
    fn new() -> Self {
        let vector = VectorType::new(STREAM_DIM, ElementType::F32, Metric::InnerProduct);
        let comparer = Comparer::new(vector.expect("a right type"), kernels());
        Self { comparer, query: vectors(ElementType::F32, STREAM_DIM as usize, 1) }
    }

    fn read(&self, piece: &[u8]) {
        let mut keys = [0.0; STREAM_ROWS];
        for rows in piece.chunks_exact(STREAM_ROWS * self.query.len()) {
            self.comparer.keys(&self.query, rows, &mut keys);
            black_box(&mut keys);
        }
    }
}

/// The time per byte of the total when all search threads of a NUMA node read sequentially at once,
/// each from its own part.
fn together(watch: &Watch<'_>, memory: &[u8], pools: &Pools) -> Result<(f64, f64), Stopped> {
    let pool = pools.search(0);
    let threads = pool.current_num_threads().max(1);
    let (part, scan) = (memory.len() / threads, Scan::new());
    let sample = watch.repeat(|| {
        pool.broadcast(|thread| scan.read(&memory[thread.index() * part..][..part]));
    })?;
    let sample = sample.each_of((part * threads).max(1));
    Ok((sample.nanos, sample.spread))
}

/// The time of a read whose address depends on the previous read.
fn chain(watch: &Watch<'_>, memory: &[u8]) -> Result<(f64, f64), Stopped> {
    let (lines, _) = memory.as_chunks::<LINE_BYTES>();
    let mut places = Places::of(lines.len());
    let sample = watch.repeat(|| {
        for _ in 0..CHAIN_READS {
            let line = &lines[places.next()];
            places.state = places.state.wrapping_add(u64::from(line[3]));
        }
        black_box(places.state);
    })?;
    let sample = sample.each_of(CHAIN_READS);
    Ok((sample.nanos, sample.spread))
}

/// The time per scattered vector whose address is known a few vectors ahead.
fn scattered(watch: &Watch<'_>, memory: &[u8], dim: u32) -> Result<(f64, f64), Stopped> {
    let vector = VectorType::new(dim, ElementType::F32, Metric::L2).expect("a right type");
    let comparer = Comparer::new(vector, kernels());
    let count = memory.len() / vector.row_bytes();
    let rows = &memory[..count * vector.row_bytes()];
    let query = vectors(ElementType::F32, dim as usize, 1);
    let mut places = Places::of(count);
    let (mut at, mut keys) = ([0; SCATTERED_ROWS], [0.0; SCATTERED_ROWS]);
    let sample = watch.repeat(|| {
        for place in &mut at {
            *place = u32::try_from(places.next()).unwrap_or(0);
        }
        comparer.keys_at(&query, rows, &at, &mut keys);
        black_box(&mut keys);
    })?;
    let sample = sample.each_of(SCATTERED_ROWS);
    Ok((sample.nanos, sample.spread))
}

/// Positions in an order that a prefetcher cannot predict.
pub(super) struct Places {
    state: u64,
    count: u64,
}

impl Places {
    pub(super) fn of(count: usize) -> Self {
        Self { state: 1, count: count as u64 }
    }

    /// The next place, from the upper half of a linear congruential generator's number
    /// (Knuth's MMIX).
    pub(super) fn next(&mut self) -> usize {
        let (factor, more) = (6_364_136_223_846_793_005, 1_442_695_040_888_963_407);
        self.state = self.state.wrapping_mul(factor).wrapping_add(more);
        usize::try_from(((self.state >> 32) * self.count) >> 32).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn places_are_all_over_and_within() {
        let mut places = Places::of(1_000);
        let mut seen = vec![0; 1_000];
        (0..10_000).for_each(|_| seen[places.next()] += 1);
        let (least, most) = (seen.iter().min(), seen.iter().max());
        assert!(least > Some(&0) && most < Some(&40), "{least:?} to {most:?}");
    }
}
