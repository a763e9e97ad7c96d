//! Times IVF searches on a device, and checks them against CPU searches of the same lists.

use super::{Args, Scale, Size, failed, float, kind};
use bytes::Bytes;
use rayon::prelude::*;
use serde_json::{Value, json};
use std::time::Duration;
use vicinal_gpu::{Device, Devices};
use vicinal_index::{
    Accelerator, Batch, Index, IndexParams, IndexWork, Ivf, Neighbor, Progress, Scratch, Search,
    TopK, Vectors, settle,
};
use vicinal_planner::{BadAnswers, Recalls};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{self, Align, Grid};
use vicinal_types::{
    Cancel, Clock as _, ElementType, IvfCodes, IvfParams, Metric, SystemClock, VectorType,
};
use xxhash_rust::xxh3::xxh3_64_with_seed;

/// Number of cluster centers. Without clusters, no list would be nearer than another.
const CENTERS: u64 = 5_000;

/// How far a device's recall may fall below the CPU's on the same lists.
const LESS_MAX: f64 = 0.01;

const CODES: [IvfCodes; 2] = [IvfCodes::None, IvfCodes::Rabitq { bits: 1 }];

/// The timing of one IVF batch.
pub(super) struct Timing {
    size: Size,
    codes: IvfCodes,
    probes: usize,
    queries: usize,
    took: Duration,
    found: Compared,
}

/// The recalls of a device and of the CPU, for the same queries and lists.
#[derive(Clone, Copy, Default)]
struct Compared {
    device: Recalls,
    cpu: Recalls,
}

impl Timing {
    fn queries_rate(&self) -> f64 {
        self.queries as f64 / self.took.as_secs_f64()
    }

    pub(super) fn json(&self) -> Value {
        json!({
            "rows": self.size.rows,
            "dim": self.size.dim,
            "index": self.codes.kind().name(),
            "lists_probed": self.probes,
            "batch": self.queries,
            "millis": self.took.as_secs_f64() * 1e3,
            "queries_per_second": self.queries_rate(),
            "recall": self.found.device.mean(),
            "bad_answers": self.found.device.bad_answers(),
            "cpu_recall": self.found.cpu.mean(),
            "cpu_bad_answers": self.found.cpu.bad_answers(),
        })
    }
}

/// Rows around centers that all seeds share.
fn clustered(kind: VectorType, rows: u32, seed: u64) -> Result<Vectors, Failure> {
    let row_bytes = kind.row_bytes();
    let mut bytes = vec![0; rows as usize * row_bytes];
    bytes.par_chunks_mut(row_bytes).enumerate().for_each(|(row, bytes)| {
        let center = xxh3_64_with_seed(&row.to_le_bytes(), seed) % CENTERS;
        for (at, element) in bytes.as_chunks_mut::<4>().0.iter_mut().enumerate() {
            let place = |row: u64| (row * kind.dim() as u64 + at as u64).to_le_bytes();
            let center = float(xxh3_64_with_seed(&place(center), 0));
            let noise = float(xxh3_64_with_seed(&place(row as u64), seed));
            element.copy_from_slice(&(center + noise / 2.0).to_le_bytes());
        }
    });
    Vectors::new(kind, Bytes::from(bytes)).map_err(failed)
}

/// An index of rows on the device, and queries with their true neighbours.
struct Lists<'a, D: Device> {
    devices: &'a Devices<D>,
    rows: &'a Vectors,
    ivf: &'a Ivf,
    index: &'a Index,
    codes: IvfCodes,
    queries: &'a Vectors,
    exact: &'a [Vec<Neighbor>],
    k: usize,
}

/// Times searches of lists of rows and of codes.
pub(super) fn set<D: Device>(
    devices: &Devices<D>,
    size: Size,
    args: &Args,
    scale: &Scale,
) -> Result<Vec<Timing>, Failure> {
    let kind = kind(size.dim, ElementType::F32, Metric::L2)?;
    let rows = clustered(kind, size.rows, 1)?;
    let most = args.batches.iter().copied().max().unwrap_or(1).max(scale.truths);
    let queries = clustered(kind, u32::try_from(most).map_err(failed)?, 2)?;
    devices.load(&rows).map_err(failed)?;
    let exact = exact(devices, &rows, &queries, scale, args.k)?;
    let pool = rayon::ThreadPoolBuilder::new().build().map_err(failed)?;
    let mut timed = Vec::new();
    for codes in CODES {
        let params = IndexParams::Ivf(IvfParams { lists: 0, codes, seed: 1 });
        let (progress, never) = (Progress::default(), Cancel::never());
        let index = Index::build(&params, &rows, &pool, &progress, &never).map_err(failed)?;
        let Index::Ivf(ivf) = &index else { continue };
        // Evicting the rows also evicts the previous index's lists.
        devices.evict(&rows);
        devices.load(&rows).map_err(failed)?;
        devices.load_lists(&rows, ivf).map_err(failed)?;
        let (rows, index, queries, exact, k) = (&rows, &index, &queries, &exact, args.k);
        let lists = Lists { devices, rows, ivf, index, codes, queries, exact, k };
        for &probes in scale.probes {
            let found = lists.recalls(probes)?;
            for &queries in &args.batches {
                let took = lists.time(probes, queries, args.passes)?;
                timed.push(Timing { size, codes, probes, queries, took, found });
            }
        }
    }
    devices.evict(&rows);
    Ok(timed)
}

/// The exact neighbours of the first queries, found by the device and proven.
fn exact<D: Device>(
    devices: &Devices<D>,
    rows: &Vectors,
    queries: &Vectors,
    scale: &Scale,
    k: usize,
) -> Result<Vec<Vec<Neighbor>>, Failure> {
    let first = &queries.bytes()[..scale.truths * rows.vector_type().row_bytes()];
    let batch = Batch { queries: first, k, allowed: None };
    let found = devices.search(rows, &batch).map_err(failed)?;
    let settled = (0..)
        .zip(&found)
        .map(|(query, found)| settle(rows, queries.row(query), k, found, &|a, b| a.cmp(&b)));
    // Skip queries whose answer is not proven: it cannot serve as ground truth.
    Ok(settled.map(Option::unwrap_or_default).collect())
}

impl<D: Device> Lists<'_, D> {
    fn key(&self, query: &[u8], row: u32) -> f32 {
        self.rows.comparer().key(query, self.rows.row(row))
    }

    /// The recalls of the device and of the CPU when both probe `probes` lists.
    fn recalls(&self, probes: usize) -> Result<Compared, Failure> {
        let row_bytes = self.rows.vector_type().row_bytes();
        let queries = &self.queries.bytes()[..self.exact.len() * row_bytes];
        let batch = Batch { queries, k: self.k, allowed: None };
        let found = self.devices.search_lists(self.rows, self.ivf, &batch, probes);
        let (mut scratch, never) = (Scratch::default(), Cancel::never());
        let mut compared = Compared::default();
        let mut all = 0;
        for ((query, exact), found) in (0..).zip(self.exact).zip(found.map_err(failed)?) {
            if exact.is_empty() {
                continue;
            }
            let query = self.queries.row(query);
            let mut top = TopK::new(self.k);
            found.iter().for_each(|row| top.push(self.key(query, *row), *row));
            let search = Search::new(self.k, probes);
            let own = self.index.search(self.rows, query, &search, &mut scratch, &never);
            let share = |found: &[Neighbor]| {
                let is_found = |row: u32| found.iter().any(|found| found.row == row);
                exact.iter().filter(|exact| is_found(exact.row)).count() as f64 / exact.len() as f64
            };
            compared.device.add(share(&top.into_sorted()));
            compared.cpu.add(share(&own.map_err(failed)?.neighbors));
            all += exact.len();
        }
        let recall = compared.device.mean();
        let cpu_recall = compared.cpu.mean();
        if all == 0 || recall < cpu_recall - LESS_MAX {
            let codes = self.codes.kind();
            return Err(Failure::new(format!(
                "the device finds {recall:.3} of {all} neighbours in {probes} lists of {codes}, this CPU {cpu_recall:.3}"
            )));
        }
        Ok(compared)
    }

    fn time(&self, probes: usize, queries: usize, passes: usize) -> Result<Duration, Failure> {
        let queries = &self.queries.bytes()[..queries * self.rows.vector_type().row_bytes()];
        let batch = Batch { queries, k: self.k, allowed: None };
        let mut took = Duration::MAX;
        for _ in 0..passes.max(1) {
            let started = SystemClock.now();
            self.devices.search_lists(self.rows, self.ivf, &batch, probes).map_err(failed)?;
            took = took.min(SystemClock.now().saturating_duration_since(started));
        }
        Ok(took)
    }
}

pub(super) fn print(timed: &[Timing]) -> Result<(), Failure> {
    let names = [
        "rows × dims",
        "lists of",
        "probed",
        "batch",
        "ms",
        "queries/s",
        "recall",
        BadAnswers::HEADER,
        "CPU's",
        BadAnswers::HEADER,
    ];
    let columns: Vec<_> = names.iter().map(|name| (*name, Align::Right)).collect();
    let mut grid = Grid::new(&columns);
    for timed in timed {
        let rows = output::count(u64::from(timed.size.rows));
        grid.row([
            format!("{rows} × {}", timed.size.dim),
            timed.codes.kind().to_string(),
            timed.probes.to_string(),
            timed.queries.to_string(),
            format!("{:.3}", timed.took.as_secs_f64() * 1e3),
            output::rate(timed.queries_rate()),
            format!("{:.3}", timed.found.device.mean()),
            timed.found.device.bad_answers().cell(),
            format!("{:.3}", timed.found.cpu.mean()),
            timed.found.cpu.bad_answers().cell(),
        ]);
    }
    grid.print()
}
