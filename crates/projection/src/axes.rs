//! The start of a layout: the rows along the two axes in which they spread most.
//!
//! A random start would tear large groups into pieces, and place them by chance.

use crate::picture::Point;
use crate::space::{Space, narrow};
use rand::RngExt as _;
use rand::rngs::SmallRng;
use vicinal_types::{Cancel, Stopped};

/// The axes are those of about this many rows, after this many rounds of power iteration. A start
/// need not be exact.
const ROWS: usize = 1_000;
const ROUNDS: usize = 16;

/// The typical coordinate at the start. It is far below 1, where points begin to form groups.
const SIZE: f64 = 1e-2;

/// In units of the typical coordinate: the largest, and the noise that parts equal rows.
const FARTHEST: f64 = 10.0;
const NOISE: f64 = 0.01;

/// A point for each row. There is at least one row.
pub(crate) fn start(
    space: &Space,
    random: &mut SmallRng,
    cancel: &Cancel,
) -> Result<Vec<Point>, Stopped> {
    let all = space.rows.values.chunks_exact(space.dim);
    let some = all.clone().step_by(space.rows.len().div_ceil(ROWS));
    let (mut mean, share) = (vec![0.0; space.dim], (some.len() as f64).recip());
    some.clone().for_each(|row| add(&mut mean, share, row.iter().map(|value| f64::from(*value))));
    let mut any = || Vec::from_iter((0..space.dim).map(|_| random.random_range(-1.0..1.0)));
    let mut axes = [any(), any()];
    for _ in 0..ROUNDS {
        cancel.check()?;
        let [mut first, mut second] = axes.map(|axis| {
            let mut next = vec![0.0; space.dim];
            for row in some.clone() {
                add(&mut next, dot(&axis, centred(row, &mean)), centred(row, &mean));
            }
            next
        });
        normalise(&mut first);
        let shared = dot(&first, second.iter().copied());
        add(&mut second, -shared, first.iter().copied());
        normalise(&mut second);
        axes = [first, second];
    }
    let along = |row| axes.each_ref().map(|axis| dot(axis, centred(row, &mean)));
    Ok(shrunk(all.map(along).collect(), random))
}

/// Brings points to the size of a start, by medians, so that outliers do not decide it.
fn shrunk(points: Vec<[f64; 2]>, random: &mut SmallRng) -> Vec<Point> {
    let median = |mut values: Vec<f64>| {
        let middle = values.len() / 2;
        *values.select_nth_unstable_by(middle, f64::total_cmp).1
    };
    let centre = [0, 1].map(|axis| median(points.iter().map(|point| point[axis]).collect()));
    let typical = median(points.iter().map(|point| (point[0] - centre[0]).abs()).collect());
    let mut shrink = |offset: f64| {
        let scaled = (offset / typical.max(f64::MIN_POSITIVE)).clamp(-FARTHEST, FARTHEST);
        narrow((scaled + random.random_range(-NOISE..NOISE)) * SIZE)
    };
    points.into_iter().map(|point| [0, 1].map(|axis| shrink(point[axis] - centre[axis]))).collect()
}

fn centred(row: &[f32], mean: &[f64]) -> impl Iterator<Item = f64> {
    row.iter().zip(mean).map(|(value, mean)| f64::from(*value) - mean)
}

fn dot(left: &[f64], right: impl Iterator<Item = f64>) -> f64 {
    left.iter().zip(right).map(|(left, right)| left * right).sum()
}

fn add(sum: &mut [f64], factor: f64, values: impl Iterator<Item = f64>) {
    sum.iter_mut().zip(values).for_each(|(sum, value)| *sum += factor * value);
}

/// Gives an axis the length 1, unless it has none.
fn normalise(axis: &mut [f64]) {
    let length = dot(axis, axis.iter().copied()).sqrt();
    if length > 0.0 {
        axis.iter_mut().for_each(|value| *value /= length);
    }
}
