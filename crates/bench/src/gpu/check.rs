//! Checks a device's results against the CPU's.

use super::{Scale, failed, kind, random};
use serde_json::{Value, json};
use vicinal_gpu::{Device, Devices};
use vicinal_index::{Accelerator, Batch, TopK, Vectors, Work, scan_many, settle};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output::{Align, Grid};
use vicinal_types::{Bitmap, Cancel, ElementType, Metric};

const DIMS: [u32; 2] = [96, 131];

/// Largest allowed error of a key, relative to the sum computed in 64 bits. For inner products it
/// is relative to the vectors' lengths.
const ERROR_MAX: f64 = 1e-5;

/// The result for one vector type.
pub(super) struct Check {
    element: ElementType,
    metric: Metric,
    queries: usize,
    /// Answers that the device's bound proves.
    proven: usize,
    /// The largest error of a key.
    error: f64,
}

impl Check {
    pub(super) fn json(&self) -> Value {
        json!({
            "element": self.element.name(),
            "metric": self.metric.name(),
            "queries": self.queries,
            "proven": self.proven,
            "largest_error": self.error,
        })
    }
}

/// Runs the check for every element type.
///
/// # Errors
/// If the device fails, a proven answer differs from the CPU's, or a key is wrong.
pub(super) fn all<D: Device>(devices: &Devices<D>, scale: &Scale) -> Result<Vec<Check>, Failure> {
    let mut all = Vec::new();
    let elements =
        [ElementType::F32, ElementType::F16, ElementType::Bf16, ElementType::I8, ElementType::U8];
    for element in elements {
        for metric in [Metric::L2, Metric::InnerProduct] {
            all.push(one(devices, element, metric, scale)?);
        }
    }
    Ok(all)
}

fn one<D: Device>(
    devices: &Devices<D>,
    element: ElementType,
    metric: Metric,
    scale: &Scale,
) -> Result<Check, Failure> {
    let mut checked = Check { element, metric, queries: 0, proven: 0, error: 0.0 };
    for dim in DIMS {
        let kind = kind(dim, element, metric)?;
        let rows = random(kind, scale.rows, u64::from(dim))?;
        devices.load(&rows).map_err(failed)?;
        let mut half = Bitmap::new(scale.rows as usize);
        (0..scale.rows).filter(|row| row % 7 < 3).for_each(|row| {
            half.insert(row);
        });
        for &(count, k) in scale.batches {
            let queries = random(kind, count, u64::from(count) << 32)?;
            for allowed in [None, Some(&half)] {
                let batch = Batch { queries: queries.bytes(), k, allowed };
                checked.proven += proven(devices, &rows, &batch)?;
                checked.queries += count as usize;
            }
            let batch = Batch { queries: queries.bytes(), k, allowed: None };
            checked.error = checked.error.max(largest_error(devices, &rows, &batch)?);
        }
        devices.evict(&rows);
    }
    if checked.error > ERROR_MAX {
        let error = checked.error;
        return Err(Failure::new(format!(
            "keys of {element} {metric} vectors are off by {error:.1e}, more than {ERROR_MAX:.0e}"
        )));
    }
    Ok(checked)
}

/// The largest error among the keys that a device returns.
fn largest_error<D: Device>(
    devices: &Devices<D>,
    rows: &Vectors,
    batch: &Batch<'_>,
) -> Result<f64, Failure> {
    let kind = rows.vector_type();
    let found = devices.keys(rows, batch).map_err(failed)?;
    let queries = batch.queries.chunks_exact(kind.row_bytes());
    let errors = queries.zip(found).flat_map(|(query, found)| {
        let query = values(kind.element(), query);
        found.into_iter().map(move |found| {
            let row = values(kind.element(), rows.row(found.row));
            let sum = |term: fn(f64, f64) -> f64| {
                query.iter().zip(&row).map(|(a, b)| term(*a, *b)).sum::<f64>()
            };
            let (exact, size) = match kind.metric() {
                Metric::L2 => {
                    let square = sum(|a, b| (a - b) * (a - b));
                    (square, square)
                }
                Metric::InnerProduct | Metric::Cosine | Metric::Hamming | Metric::Jaccard => {
                    (-sum(|a, b| a * b), (sum(|a, _| a * a) * sum(|_, b| b * b)).sqrt())
                }
            };
            // NaN counts as an infinite error.
            let error = (f64::from(found.key) - exact).abs() / size.max(f64::MIN_POSITIVE);
            if error.is_nan() { f64::INFINITY } else { error }
        })
    });
    Ok(errors.fold(0.0, f64::max))
}

fn values(element: ElementType, stored: &[u8]) -> Vec<f64> {
    let halves = stored.as_chunks::<2>().0.iter();
    match element {
        ElementType::F32 => {
            let words = stored.as_chunks::<4>().0.iter();
            words.map(|bytes| f64::from(f32::from_le_bytes(*bytes))).collect()
        }
        ElementType::F16 => halves.map(|bytes| half::f16::from_le_bytes(*bytes).to_f64()).collect(),
        ElementType::Bf16 => {
            halves.map(|bytes| half::bf16::from_le_bytes(*bytes).to_f64()).collect()
        }
        ElementType::I8 => stored.iter().map(|byte| f64::from(byte.cast_signed())).collect(),
        ElementType::U8 | ElementType::Binary => {
            stored.iter().map(|byte| f64::from(*byte)).collect()
        }
    }
}

/// How many answers of a batch are proven.
fn proven(devices: &dyn Accelerator, rows: &Vectors, batch: &Batch<'_>) -> Result<usize, Failure> {
    let found = devices.search(rows, batch).map_err(failed)?;
    let (never, mut work) = (Cancel::never(), Work::default());
    let mut tops = vec![TopK::new(batch.k); found.len()];
    scan_many(rows, batch.queries, batch.allowed, 0, &mut tops, &mut work, &never)
        .map_err(failed)?;
    let row_bytes = rows.vector_type().row_bytes();
    let queries = batch.queries.chunks_exact(row_bytes);
    let mut proven = 0;
    for ((query, found), top) in queries.zip(&found).zip(tops) {
        if let Some(settled) = settle(rows, query, batch.k, found, &|a, b| a.cmp(&b)) {
            if settled != top.into_sorted() {
                let kind = rows.vector_type();
                return Err(Failure::new(format!(
                    "the device leaves out neighbours of {} {} vectors of {} dimensions: {} queries, k {}",
                    kind.element(),
                    kind.metric(),
                    kind.dim(),
                    batch.queries.len() / row_bytes,
                    batch.k
                )));
            }
            proven += 1;
        }
    }
    Ok(proven)
}

pub(super) fn print(checked: &[Check]) -> Result<(), Failure> {
    let mut grid = Grid::new(&[
        ("vectors", Align::Left),
        ("queries", Align::Right),
        ("as the CPU, proven", Align::Right),
        ("largest error", Align::Right),
    ]);
    for checked in checked {
        grid.row([
            format!("{} {}", checked.element, checked.metric),
            checked.queries.to_string(),
            checked.proven.to_string(),
            format!("{:.1e}", checked.error),
        ]);
    }
    grid.print()
}
