//! The first rows in the order of a column: against a sort of all rows, and by the steps that they take.

use arrow_array::{ArrayRef, Int64Array, StringArray};
use rand::prelude::*;
use std::cmp::Ordering;
use std::sync::Arc;
use vicinal_scalar::{Kind, Leading, ScalarIndex};
use vicinal_types::{Bitmap, ScalarType};

/// Enough for checkpoints, and for more than one container of a key.
const ROWS: u32 = 70_000;

const FIRST_TEN: Leading<'_> = Leading {
    descends: false,
    wanted: 10,
    among: None,
    text_bytes: usize::MAX,
    against_cursor: None,
    steps_max: usize::MAX,
};

fn index(kind: Kind, values: &[Option<i64>]) -> ScalarIndex {
    let column: ArrayRef = Arc::new(Int64Array::from(values.to_vec()));
    ScalarIndex::build(kind, ScalarType::Int64, &column).expect("a right column")
}

fn set(passes: impl FnMut(&u32) -> bool) -> Bitmap {
    let mut set = Bitmap::new(ROWS as usize + 100);
    (0..ROWS + 100).filter(passes).for_each(|row| _ = set.insert(row));
    set
}

fn found(index: &ScalarIndex, asked: &Leading<'_>) -> Option<Vec<u32>> {
    Some(index.leading(asked).expect("no cursor fails")?.iter().collect())
}

fn compare(a: Option<i64>, b: Option<i64>, descends: bool) -> Ordering {
    let rank = |value: Option<i64>| value.map_or(i64::MAX, |of| if descends { -of } else { of });
    rank(a).cmp(&rank(b))
}

/// Asks for a random page.
fn check(index: &ScalarIndex, values: &[Option<i64>], random: &mut SmallRng) {
    let value = |row: u32| values.get(row as usize).copied().flatten();
    let mut some = || value(random.random_range(0..ROWS));
    let [low, high, cursor] = [some(), some(), some()];
    let one_in = [1, 7, 3_000][random.random_range(0..3)];
    let is_range: bool = random.random();
    let among = set(|row| {
        random.random_ratio(1, one_in) && (!is_range || (low..high).contains(&value(*row)))
    });
    let descends = random.random();
    let cursor = random.random_bool(0.6).then_some(cursor);
    let against = cursor.map(|cursor| move |row| Ok(compare(value(row), cursor, descends)));
    let asked = Leading {
        descends,
        wanted: random.random_range(1..40),
        among: random.random_bool(0.8).then_some(&among),
        against_cursor: against.as_ref().map(|against| against as _),
        ..FIRST_TEN
    };
    let side = |row| cursor.map_or(Ordering::Greater, |of| compare(value(row), of, descends));
    let passing = (0..ROWS).filter(|row| asked.among.is_none_or(|among| among.contains(*row)));
    let mut later = Vec::from_iter(passing.clone().filter(|row| side(*row).is_gt()).map(value));
    later.sort_unstable_by(|a, b| compare(*a, *b, descends));
    let last = later.get(asked.wanted - 1).copied().flatten();
    let expected =
        passing.filter(|row| side(*row).is_ge() && compare(value(*row), last, descends).is_le());
    assert_eq!(found(index, &asked), Some(expected.collect()), "{}", index.kind());
}

#[test]
fn they_are_those_from_the_value_of_the_cursor_to_that_of_the_last_wanted_row() {
    let random = &mut SmallRng::seed_from_u64(5);
    let mut drawn = |distinct, null_share| {
        let draw = |_| (!random.random_bool(null_share)).then(|| random.random_range(0..distinct));
        Vec::from_iter((0..ROWS).map(draw))
    };
    let columns = [
        (Kind::Sorted, drawn(1_000_000, 0.0)),
        (Kind::Sorted, drawn(9, 0.1)),
        (Kind::Sorted, drawn(500, 0.9)),
        (Kind::Bitmap, drawn(500, 0.1)),
        (Kind::Bitmap, drawn(3, 0.0)),
        (Kind::Bitmap, drawn(3, 1.0)),
        (Kind::Sorted, Vec::from_iter((0..ROWS).map(|row| Some(i64::from(row / 3))))),
    ];
    for (kind, values) in columns {
        let index = index(kind, &values);
        (0..25).for_each(|_| check(&index, &values, random));
    }
}

#[test]
fn rows_that_a_range_has_ruled_out_take_at_most_one_stretch_of_steps() {
    for factor in [1, 7_919] {
        let value = |row: u32| i64::from(row) * factor % i64::from(ROWS);
        let index = index(Kind::Sorted, &Vec::from_iter((0..ROWS).map(value).map(Some)));
        let within = |steps_max, among| {
            found(&index, &Leading { descends: true, among, steps_max, ..FIRST_TEN }).is_some()
        };
        assert!(within(10, None) && !within(9, None));
        let sets = Vec::from_iter(
            (10..70_000).step_by(3_333).map(|end| set(|row| *row < ROWS && value(*row) < end)),
        );
        assert!(sets.iter().all(|among| within(ROWS as usize / 16 + 10, Some(among))), "{factor}");
    }
}

#[test]
fn texts_that_begin_alike_are_one_value_and_trigrams_have_no_order() {
    let column: ArrayRef = Arc::new(StringArray::from(vec!["abd", "b", "abc", "a", "abe"]));
    let first_two = |kind, text_bytes| {
        let index = ScalarIndex::build(kind, ScalarType::String, &column).expect("texts");
        found(&index, &Leading { wanted: 2, text_bytes, ..FIRST_TEN })
    };
    assert_eq!(first_two(Kind::Sorted, 3), Some(vec![2, 3]));
    assert_eq!(first_two(Kind::Sorted, 2), Some(vec![0, 2, 3, 4]));
    assert_eq!(first_two(Kind::Trigram, 3), None);
}
