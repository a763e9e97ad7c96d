//! Remembered counts against fresh ones.

use crate::corpus::{build, rows, text, words};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use vicinal_postings::Counts;
use vicinal_text::{Analyser, Query};
use vicinal_types::Bitmap;

#[test]
fn counts_follow_a_scope_through_more_changes_than_they_remember() {
    let mut random = SmallRng::seed_from_u64(1);
    let postings = build(&rows(&mut random, 6_400));
    let (mut counts, mut scope) = (Counts::default(), Bitmap::full(6_400));
    for round in 0..1_000 {
        let change_count = if round % 300 == 299 { 500 } else { random.random_range(0..12) };
        for _ in 0..change_count {
            let row = random.random_range(0..6_400);
            if scope.contains(row) {
                scope.remove(row);
            } else {
                scope.insert(row);
            }
        }
        let query = Query::plain(Analyser::default(), &text(&words(&mut random, 3))).unwrap();
        let found = counts.statistics(&postings, &query, &Arc::new(scope.clone()));
        assert_eq!(found, postings.statistics(&query, Some(&scope)), "round {round}");
    }
}
