//! The memory of a merge against what is reserved for it.

use crate::corpus::{self, Row, rows, words};
use crate::sparse;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use vicinal_postings::{Part, Postings, SparseVector};
use vicinal_types::Cancel;

/// The most that a merge of four such inputs holds, as a share of what it reserves.
fn held_share(input: &Postings) -> f64 {
    let row_count = 4 * input.row_count();
    let counted = allocation_counter::measure(|| {
        let new_rows = Vec::from_iter(0..row_count);
        let parts = new_rows.chunks(input.row_count() as usize);
        let parts = Vec::from_iter(parts.map(|new_rows| Part { postings: input, new_rows }));
        Postings::merge(input.kind(), &parts, &Cancel::never()).unwrap();
    });
    let reserved = Postings::merge_bytes(4 * input.sections().bytes() as u64, row_count.into());
    counted.bytes_max as f64 / reserved as f64
}

#[test]
fn a_merge_stays_within_what_it_reserves() {
    let mut random = SmallRng::seed_from_u64(1);
    let texts = |count, words: fn(u32) -> Vec<u32>| {
        corpus::build(&Vec::from_iter((0..count).map(|at| Row([vec![], words(at)]))))
    };
    let vector = |_| {
        let indexes = BTreeSet::from_iter(words(&mut random, 30));
        SparseVector::new(indexes.into_iter().map(|at| (at, random.random())).collect()).unwrap()
    };
    let cases = [
        ("sparse vectors", sparse::build(&Vec::from_iter((0..10_000).map(vector)))),
        ("mixed texts", corpus::build(&rows(&mut random, 20_000))),
        ("one word in all rows", texts(50_000, |_| vec![1])),
        ("one word many times", texts(10_000, |_| vec![1; 50])),
        ("each word once", texts(20_000, |at| vec![at])),
        ("no words", texts(50_000, |_| vec![])),
    ];
    let shares = cases.map(|(name, input)| (name, held_share(&input)));
    assert!(shares.iter().all(|(_, share)| *share <= 1.0), "{shares:.2?}");
}
