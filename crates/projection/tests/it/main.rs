//! Pictures of generated vectors, judged by comparing all pairs.

use half::{bf16, f16};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use rayon::{ThreadPool, ThreadPoolBuilder};
use vicinal_distance::{Comparer, kernels};
use vicinal_projection::{Picture, Point, Sample};
use vicinal_types::ElementType::{self, Bf16, Binary, F16, F32, I8, U8};
use vicinal_types::Metric::{self, Cosine, Hamming, InnerProduct, Jaccard, L2};
use vicinal_types::{Cancel, TestClock, VectorType};

/// Row `i` of generated rows is in the group `i % GROUPS`.
const GROUPS: usize = 10;

fn kind(dim: usize, element: ElementType, metric: Metric) -> VectorType {
    VectorType::new(dim.try_into().expect("small"), element, metric).expect("a type")
}

fn pool(threads: usize) -> ThreadPool {
    ThreadPoolBuilder::new().num_threads(threads).build().expect("threads")
}

/// Groups of rows, each along a line of its own. Elements are between -2 and 2.
fn groups(count: usize, dim: usize) -> Vec<Vec<f32>> {
    let mut random = SmallRng::seed_from_u64(3);
    let mut any = || Vec::from_iter((0..dim).map(|_| random.random_range(-1.0..1.0_f32)));
    let lines = Vec::from_iter((0..GROUPS).map(|_| (any(), any())));
    let row = |at: usize| {
        let ((centre, direction), along) = (&lines[at % GROUPS], random.random_range(-0.7..0.7));
        let element = |(c, d): (&f32, &f32)| c + along * d + random.random_range(-0.1..0.1);
        centre.iter().zip(direction).map(element).collect()
    };
    (0..count).map(row).collect()
}

#[expect(clippy::cast_possible_truncation, reason = "the elements are small")]
fn stored(kind: VectorType, rows: &[Vec<f32>]) -> Vec<u8> {
    let all = rows.iter().flatten().copied();
    let byte = |bits: &[f32]| bits.iter().rev().fold(0, |byte, x| byte << 1 | u8::from(*x > 0.0));
    match kind.element() {
        F32 => all.flat_map(f32::to_le_bytes).collect(),
        F16 => all.flat_map(|x| f16::from_f32(x).to_le_bytes()).collect(),
        Bf16 => all.flat_map(|x| bf16::from_f32(x).to_le_bytes()).collect(),
        I8 => all.map(|x| ((x * 60.0) as i8).cast_unsigned()).collect(),
        U8 => all.map(|x| (x * 60.0 + 128.0) as u8).collect(),
        Binary => rows.iter().flat_map(|row| row.chunks(8).map(byte)).collect(),
    }
}

fn sample(kind: VectorType, rows: &[Vec<f32>], queries: &[Vec<f32>]) -> Sample {
    let mut sample = Sample::new(kind, 1);
    rows.chunks(100).for_each(|page| sample.add_rows(&stored(kind, page)));
    sample.add_queries(&stored(kind, queries));
    sample
}

/// Draws, and checks what holds for every picture.
fn draw(kind: VectorType, rows: &[Vec<f32>], queries: &[Vec<f32>]) -> Picture {
    let picture = sample(kind, rows, queries).draw(&pool(1), &Cancel::never()).expect("a picture");
    assert_eq!(picture.rows.len(), rows.len());
    assert_eq!(picture.queries.len(), if rows.is_empty() { 0 } else { queries.len() });
    let points = picture.rows.iter().chain(picture.queries.iter().map(|query| &query.point));
    points.flatten().for_each(|value| assert!((-1.0..=1.0).contains(value), "{value}"));
    picture
}

/// The rows in the order of their distance from a point.
fn around(points: &[Point], [x, y]: Point) -> Vec<usize> {
    let distance = |row: &usize| (points[*row][0] - x).hypot(points[*row][1] - y);
    let mut rows = Vec::from_iter(0..points.len());
    rows.sort_by_cached_key(|row| distance(row).to_bits());
    rows
}

/// 1 if the 12 nearest points of each row are its 12 nearest vectors, and 0.5 for chance.
fn trustworthiness(kind: VectorType, rows: &[Vec<f32>], points: &[Point]) -> f64 {
    const K: usize = 12;
    let (bytes, comparer) = (stored(kind, rows), Comparer::new(kind, kernels()));
    let (count, mut keys, mut excess) = (rows.len(), vec![0.0; rows.len()], 0);
    for (row, vector) in bytes.chunks(kind.row_bytes()).enumerate() {
        comparer.keys(vector, &bytes, &mut keys);
        keys[row] = f32::INFINITY;
        for near in around(points, points[row]).into_iter().filter(|near| *near != row).take(K) {
            excess += (1 + keys.iter().filter(|key| **key < keys[near]).count()).saturating_sub(K);
        }
    }
    1.0 - 2.0 * excess as f64 / (count * K * (2 * count - 3 * K - 1)) as f64
}

fn unit(rows: Vec<Vec<f32>>) -> Vec<Vec<f32>> {
    let length = |row: &[f32]| row.iter().map(|x| x * x).sum::<f32>().sqrt();
    let shortened = |row: Vec<f32>, length: f32| row.into_iter().map(|x| x / length).collect();
    rows.into_iter().map(|row| shortened(row.clone(), length(&row))).collect()
}

#[test]
fn near_points_are_near_vectors_for_every_type_and_dimension() {
    for (dim, element, metric) in [
        (48, F32, L2),
        (48, F16, Cosine),
        (48, Bf16, InnerProduct),
        (48, I8, L2),
        (48, U8, L2),
        (256, Binary, Hamming),
        (256, Binary, Jaccard),
        (1_500, F32, L2),
        (4_096, Binary, Jaccard),
    ] {
        let (kind, rows) = (kind(dim, element, metric), groups(400, dim));
        let rows = if metric == L2 { rows } else { unit(rows) };
        // Keeping only the groups together gives 0.975.
        let trust = trustworthiness(kind, &rows, &draw(kind, &rows, &[]).rows);
        assert!(trust > 0.99, "{kind:?}: {trust}");
    }
}

#[test]
fn rows_without_groups_keep_their_neighbours() {
    let (kind, mut random) = (kind(6, F32, L2), SmallRng::seed_from_u64(5));
    let rows = Vec::from_iter((0..1_000).map(|_| random.random::<[f32; 6]>().to_vec()));
    let trust = trustworthiness(kind, &rows, &draw(kind, &rows, &[]).rows);
    assert!(trust > 0.93, "{trust}");
}

#[test]
fn small_grids_stay_grids() {
    for side in [3_u8, 5, 8, 12] {
        let cells = Vec::from_iter((0..side * side).map(|at| [at / side, at % side]));
        let rows = Vec::from_iter(cells.iter().map(|cell| cell.map(f32::from).to_vec()));
        let points = draw(kind(2, F32, L2), &rows, &[]).rows;
        for (point, cell) in points.iter().zip(&cells) {
            let beside = cells[around(&points, *point)[1]];
            assert_eq!(beside[0].abs_diff(cell[0]) + beside[1].abs_diff(cell[1]), 1, "{side}");
        }
    }
}

#[test]
fn longest_vectors_count_with_their_last_elements() {
    let kind = kind(32_768, I8, L2);
    let padded = |row: Vec<f32>| [vec![0.0; kind.dim() - row.len()], row].concat();
    let points = draw(kind, &Vec::from_iter(groups(60, 64).into_iter().map(padded)), &[]).rows;
    for (row, point) in points.iter().enumerate() {
        assert_eq!(around(&points, *point)[1] % GROUPS, row % GROUPS);
    }
}

#[test]
fn metric_decides_the_nearest_row() {
    let floats = [vec![1.0, 0.6], vec![9.0, 9.0], vec![4.0, 0.1]];
    let bits = |set: usize| Vec::from_iter((0..8).map(|bit| f32::from(bit < set)));
    let sets = [bits(1), bits(6)];
    for (kind, rows, query, expected) in [
        (kind(2, F32, L2), &floats[..], vec![1.0, 0.0], 0),
        (kind(2, F32, InnerProduct), &floats, vec![1.0, 0.0], 1),
        (kind(2, F32, Cosine), &floats, vec![1.0, 0.0], 2),
        (kind(8, Binary, Hamming), &sets, bits(3), 0),
        (kind(8, Binary, Jaccard), &sets, bits(3), 1),
    ] {
        assert_eq!(draw(kind, rows, &[query]).queries[0].nearest_row, expected, "{kind:?}");
    }
}

#[test]
fn queries_lie_in_their_groups_and_move_no_row() {
    let (kind, all) = (kind(32, F32, L2), groups(230, 32));
    let (rows, queries) = all.split_at(200);
    let picture = draw(kind, rows, queries);
    assert_eq!(picture.rows, draw(kind, rows, &[]).rows);
    for (at, query) in picture.queries.iter().enumerate() {
        let beside = around(&picture.rows, query.point)[0];
        assert_eq!([query.nearest_row % GROUPS, beside % GROUPS], [at % GROUPS; 2]);
    }
}

#[test]
fn threads_do_not_change_the_picture() {
    let (kind, rows) = (kind(16, F32, L2), groups(600, 16));
    let of_three = sample(kind, &rows, &rows[..5]).draw(&pool(3), &Cancel::never());
    assert_eq!(of_three.expect("a picture"), draw(kind, &rows, &rows[..5]));
}

#[test]
fn few_and_equal_rows_get_points_of_their_own() {
    for count in [0, 1, 2, 3, 4, 16, 17, 60, 100] {
        let (equal, zeros) = (vec![vec![1.5; 8]; count], vec![vec![0.0; 8]; count]);
        for (kind, rows) in [
            (kind(1, F32, L2), groups(count, 1)),
            (kind(8, F32, Cosine), equal),
            (kind(8, F32, InnerProduct), zeros.clone()),
            (kind(8, Binary, Jaccard), zeros),
        ] {
            let points = draw(kind, &rows, &[vec![1.0; kind.dim()]]).rows;
            let are_apart = (0..count).all(|row| !points[..row].contains(&points[row]));
            assert!(are_apart, "{count} of {kind:?}");
        }
    }
}

#[test]
fn huge_and_tiny_values_and_outliers_keep_the_neighbours() {
    let (kind, rows) = (kind(32, F32, L2), groups(300, 32));
    for (factor, outlier) in [(1e38, 0.0), (1e-38, 1.0), (1.0, f32::MAX), (1e-30, f32::MIN)] {
        let scaled = rows.iter().map(|row| row.iter().map(|x| x * factor).collect());
        let scaled = Vec::from_iter(scaled.chain([vec![outlier; 32]]));
        let points = draw(kind, &scaled, &[vec![f32::MAX; 32]]).rows;
        let trust = trustworthiness(kind, &rows, &points[..rows.len()]);
        assert!(trust > 0.99, "{factor}, {outlier}: {trust}");
    }
}

#[test]
fn one_long_row_that_is_nearest_to_all_leaves_the_groups_apart() {
    let lifted = groups(500, 32).into_iter().map(|row| [row, vec![1.0]].concat());
    let long = [vec![0.0; 32], vec![30.0]].concat();
    let points = draw(kind(33, F32, InnerProduct), &Vec::from_iter(lifted.chain([long])), &[]).rows;
    let is_at_home = |row: &usize| around(&points, points[*row])[1] % GROUPS == row % GROUPS;
    let at_home = (0..500).filter(is_at_home).count();
    assert!(at_home > 475, "{at_home}");
}

#[test]
fn drawing_stops_in_every_stage() {
    let (kind, rows, pool) = (kind(8, F32, L2), groups(200, 8), pool(1));
    for looks in [0, 2, 14, 20, 100, 350] {
        assert!(sample(kind, &rows, &rows[..1]).draw(&pool, &TestClock::looks(looks)).is_err());
    }
}
