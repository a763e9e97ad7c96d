//! Sparse vectors against their inner products.

use crate::corpus::{WAYS, check_best, reopened, some_rows, words};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use vicinal_postings::{Postings, Search, SparseBuilder, SparseError, SparseVector};
use vicinal_types::Cancel;

type Draw = fn(&mut SmallRng) -> f32;

/// Positive values, signed ones, some that cancel each other, and very different ones.
const DRAWS: [Draw; 4] = [
    |random| random.random::<f32>().powi(4),
    |random| random.random_range(-1.0..1.0),
    |random| f32::from(random.random_range(-1..=1_i8)),
    |random| random.random_range(-20.0..20.0_f32).exp(),
];

fn vector(random: &mut SmallRng, count: usize, draw: Draw) -> SparseVector {
    let indexes = BTreeSet::from_iter(words(random, count));
    let pair = |index: u32| (index.wrapping_mul(0x9e37_79b9).wrapping_sub(1), draw(random));
    SparseVector::new(indexes.into_iter().map(pair).collect()).unwrap()
}

pub(crate) fn build<'a>(rows: impl IntoIterator<Item = &'a SparseVector>) -> Postings {
    let mut builder = SparseBuilder::default();
    rows.into_iter().for_each(|row| builder.push(row));
    reopened(&builder.finish(&Cancel::never()).unwrap())
}

fn product(a: &SparseVector, b: &SparseVector) -> Option<f64> {
    let shared = a.pairs().iter().filter_map(|(index, value)| {
        let at = b.pairs().binary_search_by_key(index, |(index, _)| *index).ok()?;
        Some(f64::from(*value) * f64::from(b.pairs()[at].1))
    });
    shared.reduce(|sum, product| sum + product)
}

#[test]
fn every_way_finds_the_greatest_products_of_the_rows_that_share_an_index() {
    let (mut random, never) = (SmallRng::seed_from_u64(1), Cancel::never());
    // Plain blocks have only the lower 16 bits of their rows.
    for (draw, count) in DRAWS.into_iter().zip([80_000, 14_000, 40_000, 14_000]) {
        let rows = Vec::from_iter((0..count).map(|at| vector(&mut random, at % 20, draw)));
        let postings = build(&rows);
        for round in 0..140 {
            let query = vector(&mut random, [0, 1, 2, 3, 4, 9, 40][round % 7], DRAWS[round % 4]);
            let (set, k) =
                (some_rows(&mut random, rows.len()), [1, 10, 10, 100, 20_000][round % 5]);
            let score = |(at, row)| set.contains(at).then(|| product(row, &query)).flatten();
            let scores = Vec::from_iter((0..).zip(&rows).map(score));
            for way in WAYS {
                let search = Search { passing: Some(&set), way, ..Search::top(k, &never) };
                check_best(&postings.search_sparse(&query, &search).unwrap().hits, &scores, k);
            }
        }
    }
}

#[test]
fn a_vector_loses_its_zeros_and_is_refused_if_it_is_unclear() {
    let pairs =
        |pairs: &[(u32, f32)]| SparseVector::new(pairs.to_vec()).map(|it| it.pairs().to_vec());
    assert_eq!(pairs(&[(9, 1.0), (4, -0.0), (2, -3.0)]), Ok(vec![(2, -3.0), (9, 1.0)]));
    assert_eq!(pairs(&[(9, 1.0), (2, 1.0), (9, 0.0)]), Err(SparseError::Repeated(9)));
    assert_eq!(pairs(&[(7, f32::NAN)]), Err(SparseError::NotFinite(7)));
    let many = Vec::from_iter((0..16_385).map(|index| (index, 1.0)));
    assert_eq!(
        (pairs(&many[1..]).err(), pairs(&many).err()),
        (None, Some(SparseError::TooMany(16_385)))
    );
}
