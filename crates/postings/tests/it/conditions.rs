//! Words and phrases as conditions.

use crate::corpus::{Row, build, reopened, rows, text, words};
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use std::collections::BTreeSet;
use vicinal_postings::{Postings, TextBuilder};
use vicinal_text::{Analyser, Query};
use vicinal_types::Cancel;

fn with_phrase(postings: &Postings, text: &str, slop: u32) -> Vec<u32> {
    let query = Query::phrase(Analyser::default(), text, slop).unwrap();
    postings.rows_matching(&query, 1, &Cancel::never()).unwrap().iter().collect()
}

fn with_words(postings: &Postings, text: &str, words_min: usize) -> Vec<u32> {
    let query = Query::plain(Analyser::default(), text).unwrap();
    postings.rows_matching(&query, words_min, &Cancel::never()).unwrap().iter().collect()
}

/// Rows whose items are separated by `|`.
fn of_items(mut builder: TextBuilder, rows: &[&str]) -> Postings {
    rows.iter().for_each(|row| builder.push(row.split('|').map(|item| (item, 1))));
    reopened(&builder.finish(&Cancel::never()).unwrap())
}

#[test]
fn random_conditions_hold_for_the_rows_that_a_look_at_each_finds() {
    let mut random = SmallRng::seed_from_u64(1);
    let rows = rows(&mut random, 20_000);
    let (postings, mut found) = (build(&rows), 0);
    let those = |holds: &dyn Fn(&Row) -> bool| {
        Vec::from_iter((0..20_000).filter(|at| holds(&rows[*at as usize])))
    };
    for round in 0..240 {
        let (asked, slop) = (words(&mut random, 1 + round % 4), [0, 0, 1, 3, 100][round % 5]);
        let expected = those(&|row| row.has(&asked, slop));
        assert_eq!(
            with_phrase(&postings, &text(&asked), slop as u32),
            expected,
            "{asked:?} {slop}"
        );
        found += usize::from(asked.len() > 2 && !expected.is_empty());
        let (different, words_min) = (BTreeSet::from_iter(&asked), [1, 2, usize::MAX][round % 3]);
        let count = |row: &Row| different.iter().filter(|word| row.has(&[***word], 0)).count();
        let expected = those(&|row| count(row) >= words_min.min(different.len()));
        assert_eq!(with_words(&postings, &text(&asked), words_min), expected, "{asked:?}");
    }
    assert!(found > 10, "{found} long phrases were in any row");
}

#[test]
fn a_phrase_stays_within_an_item_unless_positions_are_unknown() {
    let rows = ["New York", "new|york", "york new", "new old york", "new", ""];
    let postings = of_items(TextBuilder::new(Analyser::default()), &rows);
    assert_eq!(with_phrase(&postings, "new york", 0), [0]);
    assert_eq!(with_phrase(&postings, "new york", 100), [0, 3]);
    assert!(with_phrase(&postings, "new new", 100).is_empty());
    assert!(with_words(&postings, "?", 1).is_empty());
    let postings = of_items(TextBuilder::without_positions(Analyser::default()), &rows);
    assert_eq!(with_phrase(&postings, "new york", 0), [0, 1, 2, 3]);
    assert!(postings.sections().positions.is_empty());
}

#[test]
fn chinese_conditions_ask_for_pairs_or_a_lone_character() {
    let rows = ["向量数据库v2", "数据，据库", "库存数量", "数据库很快 v2"];
    let postings = of_items(TextBuilder::new(Analyser::default()), &rows);
    assert_eq!(with_phrase(&postings, "数据库", 0), [0, 3]);
    assert_eq!(with_phrase(&postings, "数据库 V2", 0), [0]);
    assert_eq!(with_words(&postings, "数据库", 1), [0, 1, 3]);
    assert_eq!(with_words(&postings, "量", 1), [0, 2]);
}
