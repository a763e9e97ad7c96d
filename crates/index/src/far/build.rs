//! Sorting rows into lists, putting similar lists side by side, and making their codes.

mod curves;

use super::FarLists;
use crate::codes::blocks::BlockMut;
use crate::codes::coded::Codec;
use crate::codes::encode::Encoder;
use crate::codes::floats;
use crate::kmeans::coarse::{Coarse, CoarseScratch};
use crate::kmeans::{self, Clustering};
use crate::neighbors::Ranked;
use crate::random::mix;
use crate::vectors::Vectors;
use crate::words::Words;
use bytes::Bytes;
use rayon::prelude::*;
use vicinal_types::{Cancel, Metric, RecallCurve, Stopped, VectorType};

/// Training rows for each centroid, and the most bytes of them all.
const ROWS_PER_CENTROID: usize = 64;
const SAMPLE_BYTES_MAX: usize = 256 << 20;

/// Rows that a thread sorts into lists at once.
const BLOCK_ROWS: usize = 512;

/// Steps towards the direction in which some centroids differ most.
const POWER_STEPS: usize = 8;

/// Vectors that need not lie together.
#[derive(Clone, Copy)]
pub struct RowSource<'a> {
    /// Their type, which is not binary.
    pub kind: VectorType,
    /// Their number, at least one.
    pub count: u32,
    /// The stored bytes of a row.
    pub row: &'a (dyn Fn(u32) -> &'a [u8] + Sync),
}

/// The outcome of a build.
#[derive(Debug)]
pub struct BuiltLists {
    /// The lists.
    pub lists: FarLists,
    /// The row at each place.
    pub rows: Vec<u32>,
    /// The codes of each list.
    pub codes: Vec<Bytes>,
    /// The recall by effort, among all rows and among some.
    pub curves: Vec<RecallCurve>,
}

impl RowSource<'_> {
    /// Some of the rows, copied together.
    fn gather(&self, rows: impl Iterator<Item = u32>) -> Vectors {
        let mut bytes = Vec::with_capacity(rows.size_hint().0 * self.kind.row_bytes());
        rows.for_each(|row| bytes.extend_from_slice((self.row)(row)));
        Vectors::new(self.kind, bytes.into()).expect("whole rows of one segment")
    }

    /// About `count` rows, each drawn from a stretch of its own.
    fn sample(&self, count: usize, seed: u64) -> Vec<u32> {
        let (all, count) = (u64::from(self.count), (count as u64).clamp(1, self.count.into()));
        let drawn = (0..count).map(|at| {
            let (start, end) = (at * all / count, (at + 1) * all / count);
            start + mix(seed ^ start) % (end - start)
        });
        drawn.map(|row| u32::try_from(row).expect("below the count")).collect()
    }

    fn floats(&self, rows: impl Iterator<Item = u32>, values: &mut Vec<f32>) {
        values.clear();
        for row in rows {
            let start = values.len();
            values.resize(start + self.kind.dim(), 0.0);
            floats::decode(self.kind.element(), (self.row)(row), &mut values[start..]);
        }
    }
}

impl BuiltLists {
    /// Builds about √rows lists on the pool that it is called in, and measures their recall.
    ///
    /// # Errors
    /// [`Stopped`] when `cancel` says so.
    pub fn new(source: RowSource<'_>, seed: u64, cancel: &Cancel) -> Result<Self, Stopped> {
        let dim = source.kind.dim();
        let trained = clustering(source, seed).train(cancel)?;
        let mut order: Vec<&[f32]> = trained.chunks_exact(dim).collect();
        side_by_side(&mut order);
        let centroids = order.concat();
        let members = kmeans::members(&assign(source, &centroids, cancel)?, order.len());
        let size = |rows: &Vec<u32>| u32::try_from(rows.len()).expect("at most all rows");
        let sizes: Vec<_> = members.iter().map(size).collect();
        let stored = Words::from_floats(&centroids).bytes().clone();
        let lists =
            FarLists::new(source.kind, stored, &sizes, 1).expect("a size for each centroid");
        let encode = |(rows, centroid): (&Vec<u32>, &&[f32])| {
            cancel.check().map(|()| lists.encode(source, rows, centroid))
        };
        let codes = members.par_iter().zip(&order).map(encode).collect::<Result<_, _>>()?;
        let mut built = Self { lists, rows: members.concat(), codes, curves: Vec::new() };
        curves::measure(&mut built, source, seed, cancel)?;
        Ok(built)
    }

    /// About the memory that a build takes.
    pub fn estimate_bytes(rows: u64, kind: VectorType) -> u64 {
        let sample = rows.isqrt() * (ROWS_PER_CENTROID * kind.dim() * size_of::<f32>()) as u64;
        // A row has its code with four words, its list, and its place in three orders.
        sample.min(SAMPLE_BYTES_MAX as u64) + rows * (kind.dim() as u64 / 8 + 48)
    }
}

impl FarLists {
    fn encode(&self, source: RowSource<'_>, rows: &[u32], centroid: &[f32]) -> Bytes {
        let (vectors, layout) = (source.gather(rows.iter().copied()), self.rabitq.layout());
        let codec = Codec::Rabitq(self.rabitq.clone());
        let all: Vec<u32> = (0..vectors.len()).collect();
        let words = Words::filled(self.code_bytes(vectors.len()) / size_of::<u32>(), |words| {
            Encoder::new(&codec, &vectors).list(&all, centroid, &self.origin, words);
            for (mut block, rows) in BlockMut::all(words, layout).zip(rows.chunks(super::LANES)) {
                rows.iter().enumerate().for_each(|(lane, row)| block.set_row(lane, *row));
            }
        });
        words.bytes().clone()
    }
}

fn clustering(source: RowSource<'_>, seed: u64) -> Clustering {
    let (dim, count) = (source.kind.dim(), source.count.isqrt() as usize);
    let wanted = (ROWS_PER_CENTROID * count).min(SAMPLE_BYTES_MAX / (dim * size_of::<f32>()));
    let sample = source.sample(wanted.max(count), seed);
    let mut rows = Vec::with_capacity(sample.len() * dim);
    source.floats(sample.into_iter(), &mut rows);
    Clustering { rows, dim, count, seed }
}

/// Orders centroids so that near ones are often neighbours. Each half of the order is on one side
/// of the direction in which they differ most, and so on.
fn side_by_side(centroids: &mut [&[f32]]) {
    let [first, _, .., last] = *centroids else { return };
    let dot = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f32>();
    let count = centroids.len() as f32;
    let mean = |at: usize| centroids.iter().map(|centroid| centroid[at] / count).sum::<f32>();
    let mean: Vec<f32> = (0..first.len()).map(mean).collect();
    let mut direction: Vec<f32> = first.iter().zip(last).map(|(a, b)| a - b).collect();
    for _ in 0..POWER_STEPS {
        let (length, middle) = (dot(&direction, &direction).sqrt(), dot(&mean, &direction));
        let mut next = vec![0.0; mean.len()];
        for centroid in &*centroids {
            let along = (dot(centroid, &direction) - middle) / length;
            let centred = centroid.iter().zip(&mean).map(|(value, mean)| value - mean);
            next.iter_mut().zip(centred).for_each(|(next, value)| *next += along * value);
        }
        direction = next;
    }
    let mut keyed: Vec<_> = centroids.iter().map(|of| (dot(of, &direction), *of)).collect();
    keyed.sort_by(|a, b| a.0.total_cmp(&b.0));
    centroids.iter_mut().zip(keyed).for_each(|(place, (_, centroid))| *place = centroid);
    let (low, high) = centroids.split_at_mut(centroids.len() / 2);
    side_by_side(low);
    side_by_side(high);
}

/// The list of every row.
fn assign(
    source: RowSource<'_>,
    centroids: &[f32],
    cancel: &Cancel,
) -> Result<Vec<Ranked>, Stopped> {
    let coarse = Coarse::new(kmeans::vectors(centroids, source.kind.dim(), Metric::L2));
    let mut assigned = vec![Ranked::new(0.0, 0); source.count as usize];
    let assign = |(scratch, values): &mut (CoarseScratch, Vec<f32>),
                  (block, out): (usize, &mut [Ranked])| {
        let first = u32::try_from(block * BLOCK_ROWS).expect("a segment's rows fit 32 bits");
        source.floats((first..).take(out.len()), values);
        coarse.nearest_of_many(values, scratch, |at, nearest| out[at] = nearest);
        cancel.check()
    };
    assigned.par_chunks_mut(BLOCK_ROWS).enumerate().try_for_each_init(Default::default, assign)?;
    Ok(assigned)
}
