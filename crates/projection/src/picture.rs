//! The finished picture, with the queries among its rows.

use crate::neighbours::Neighbour;

/// The rows that decide where a query lies.
pub(crate) const QUERY_NEIGHBOURS: usize = 8;

/// A place in a picture: x and y.
pub type Point = [f32; 2];

/// The points of a sample. Both axes have the same scale, and the longer runs from -1 to 1.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Picture {
    /// One for each row, in their order.
    pub rows: Vec<Point>,
    /// One for each query, in their order. Empty if there are no rows.
    pub queries: Vec<PlacedQuery>,
}

/// A query in a picture.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct PlacedQuery {
    /// Its place, among those of its nearest rows.
    pub point: Point,
    /// The row that is nearest to it by the metric.
    pub nearest_row: usize,
}

/// The smallest rectangle around some points.
#[derive(Clone, Copy, Default)]
pub(crate) struct Bounds {
    pub(crate) low: Point,
    pub(crate) high: Point,
}

impl Picture {
    /// Places the queries by their neighbours, and scales all points. There is at least one row.
    pub(crate) fn new(points: Vec<Point>, of_queries: &[Vec<Neighbour>]) -> Self {
        let bounds = Bounds::of(points.iter().copied());
        let [width, height] = bounds.sides();
        let radius = (width.max(height) / 2.0).max(f32::MIN_POSITIVE);
        let centre = [0, 1].map(|axis| f32::midpoint(bounds.low[axis], bounds.high[axis]));
        let scaled = |point: Point| {
            [0, 1].map(|axis| ((point[axis] - centre[axis]) / radius).clamp(-1.0, 1.0))
        };
        let placed = |near: &Vec<Neighbour>| PlacedQuery {
            point: scaled(among(near, &points)),
            nearest_row: near[0].row,
        };
        let queries = of_queries.iter().map(placed).collect();
        Self { rows: points.into_iter().map(scaled).collect(), queries }
    }
}

impl Bounds {
    pub(crate) fn of(points: impl Iterator<Item = Point>) -> Self {
        let none = Self { low: [f32::INFINITY; 2], high: [f32::NEG_INFINITY; 2] };
        points.fold(none, |Self { low, high }, [x, y]| Self {
            low: [low[0].min(x), low[1].min(y)],
            high: [high[0].max(x), high[1].max(y)],
        })
    }

    pub(crate) fn sides(&self) -> [f32; 2] {
        [self.high[0] - self.low[0], self.high[1] - self.low[1]]
    }

    /// From a point to the nearest place within.
    pub(crate) fn squared_distance(&self, point: Point) -> f32 {
        let gap = |at: usize| (self.low[at] - point[at]).max(point[at] - self.high[at]).max(0.0);
        gap(0) * gap(0) + gap(1) * gap(1)
    }
}

/// A mean of the neighbours' points, in which those count that lie beside the nearest. The plain
/// mean of rows from two groups would lie in the void between them.
fn among(near: &[Neighbour], points: &[Point]) -> Point {
    let ([x, y], mut sum, mut weights) = (points[near[0].row], [0.0; 2], 0.0);
    for (rank, neighbour) in (1_u8..).zip(near) {
        let (dx, dy) = (points[neighbour.row][0] - x, points[neighbour.row][1] - y);
        let weight = 1.0 / (f32::from(rank) * (1.0 + dx * dx + dy * dy));
        sum = [sum[0] + weight * dx, sum[1] + weight * dy];
        weights += weight;
    }
    [x + sum[0] / weights, y + sum[1] / weights]
}
