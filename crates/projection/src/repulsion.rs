//! The push of all points on each, after Barnes and Hut: a far cell pushes as one heavy point.
//!
//! The points of a leaf walk the tree together, so that the compiler computes them side by side.

use crate::picture::{Bounds, Point};
use rayon::prelude::*;

/// The points of a leaf.
const LANES: usize = 16;

/// A cell is far if its squared diagonal is below this share of its squared distance.
const FAR_SHARE: f32 = 0.5;

/// A k-d tree over the points. It stays right when they move, and only gets slower.
pub(crate) struct Tree {
    /// The rows, leaf by leaf.
    order: Vec<usize>,
    /// Parents come before their children.
    cells: Vec<Cell>,
    /// The cells that are leaves.
    leaves: Vec<usize>,
}

#[derive(Clone, Copy, Default)]
struct Cell {
    /// Its part of the order.
    first: usize,
    count: usize,
    /// The cell that follows its last descendant.
    after: usize,
    bounds: Bounds,
    centre: Point,
    mass: f32,
}

/// Sums for the points of a leaf.
#[derive(Default)]
struct Sums {
    x: [f32; LANES],
    y: [f32; LANES],
    closeness: [f32; LANES],
}

impl Tree {
    /// Halves at least one point until the parts are leaves.
    pub(crate) fn new(points: &[Point]) -> Self {
        let order = (0..points.len()).collect();
        let mut tree = Self { order, cells: Vec::new(), leaves: Vec::new() };
        tree.split(points, (0, points.len()));
        tree
    }

    /// Writes the push on each point. Returns the sum of the closeness of all ordered pairs, by
    /// which t-SNE divides the pushes.
    pub(crate) fn push(&mut self, points: &[Point], pushes: &mut [Point]) -> f64 {
        let ordered: Vec<_> = self.order.iter().map(|row| points[*row]).collect();
        self.measure(&ordered);
        let sums: Vec<_> = self.leaves.par_iter().map(|leaf| self.walk(*leaf, &ordered)).collect();
        let mut closeness = 0.0;
        for (rows, sums) in self.order.chunks(LANES).zip(sums) {
            for (lane, row) in rows.iter().enumerate() {
                pushes[*row] = [sums.x[lane], sums.y[lane]];
                // Each point has met itself.
                closeness += f64::from(sums.closeness[lane]) - 1.0;
            }
        }
        closeness
    }

    fn split(&mut self, points: &[Point], (first, count): (usize, usize)) {
        let at = self.cells.len();
        self.cells.push(Cell { first, count, mass: count as f32, ..Cell::default() });
        if count <= LANES {
            self.leaves.push(at);
        } else {
            let rows = &mut self.order[first..first + count];
            let [width, height] = Bounds::of(rows.iter().map(|row| points[*row])).sides();
            // Only the last leaf is not full.
            let (axis, left) = (usize::from(height > width), count.div_ceil(LANES) / 2 * LANES);
            rows.select_nth_unstable_by(left, |a, b| points[*a][axis].total_cmp(&points[*b][axis]));
            self.split(points, (first, left));
            self.split(points, (first + left, count - left));
        }
        self.cells[at].after = self.cells.len();
    }

    /// Finds the bounds and the centre of each cell.
    fn measure(&mut self, ordered: &[Point]) {
        for at in (0..self.cells.len()).rev() {
            let Cell { first, count, mass, .. } = self.cells[at];
            let (bounds, sum) = if count <= LANES {
                let points = ordered[first..first + count].iter().copied();
                let sum = [0, 1].map(|axis| points.clone().map(|point| point[axis]).sum());
                (Bounds::of(points), sum)
            } else {
                let halves = [self.cells[at + 1], self.cells[self.cells[at + 1].after]];
                let corners = halves.iter().flat_map(|of| [of.bounds.low, of.bounds.high]);
                let sum = |axis: usize| halves.iter().map(|of| of.centre[axis] * of.mass).sum();
                (Bounds::of(corners), [0, 1].map(sum))
            };
            (self.cells[at].bounds, self.cells[at].centre) = (bounds, sum.map(|of: f32| of / mass));
        }
    }

    fn walk(&self, leaf: usize, ordered: &[Point]) -> Sums {
        let own = &self.cells[leaf];
        let lanes = |axis: usize| -> [f32; LANES] {
            std::array::from_fn(|lane| ordered[own.first + lane.min(own.count - 1)][axis])
        };
        let (xs, ys, mut sums) = (lanes(0), lanes(1), Sums::default());
        let mut meet = |[x, y]: Point, mass: f32| {
            for lane in 0..LANES {
                let (dx, dy) = (xs[lane] - x, ys[lane] - y);
                let closeness = 1.0 / (1.0 + dx * dx + dy * dy);
                let force = mass * closeness * closeness;
                sums.closeness[lane] += mass * closeness;
                sums.x[lane] += force * dx;
                sums.y[lane] += force * dy;
            }
        };
        let mut at = 0;
        while let Some(cell) = self.cells.get(at) {
            let [width, height] = cell.bounds.sides();
            // Closeness hardly changes within a distance of 1, so small cells are always far.
            let reach = FAR_SHARE * (1.0 + own.bounds.squared_distance(cell.centre));
            if width * width + height * height < reach && !(at..cell.after).contains(&leaf) {
                meet(cell.centre, cell.mass);
                at = cell.after;
                continue;
            }
            if cell.count <= LANES {
                ordered[cell.first..][..cell.count].iter().for_each(|point| meet(*point, 1.0));
            }
            at += 1;
        }
        sums
    }
}
