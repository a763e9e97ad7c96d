//! An index of paths answers as the documents do.

use crate::columns::{columns, filter};
use arrow_array::cast::AsArray as _;
use arrow_array::{ArrayRef, StringArray};
use bytes::Bytes;
use proptest::prelude::*;
use rand::SeedableRng as _;
use rand::rngs::SmallRng;
use rand::seq::IndexedRandom as _;
use std::sync::Arc;
use vicinal_filter::{Begun, Indexes};
use vicinal_scalar::PathIndex;
use vicinal_types::{Cancel, ScalarType};

/// Numbers that floats and integers tell apart differently.
const NUMBERS: [&str; 16] = [
    "0",
    "-0.0",
    "1",
    "1.0",
    "1.5",
    "-1",
    "-1.5",
    "2",
    "256",
    "1e300",
    "9007199254740992.0",
    "9007199254740993",
    "-9007199254740993",
    "9223372036854775807",
    "9223372036854775808.0",
    "-9223372036854775807",
];

const PATHS: [&str; 12] = [
    "$", "$.a", "$.b", "$.a.b", "$.a[0]", "$.a[3]", "$.a[4]", "$.b[1].a", "$.a[5].b", "$[0]",
    "$.z", "$.a[299]",
];

fn pick<'a>(rng: &mut SmallRng, all: &[&'a str]) -> &'a str {
    all.choose(rng).expect("there are some")
}

/// Some are just short enough for a term, and some just too long.
fn text(rng: &mut SmallRng) -> String {
    let start = "a".repeat([0, 0, 0, 127, 128][rng.random_range(0..5)]);
    format!("\"{start}{}\"", pick(rng, &["", "a", "ab", "b", "é", "\\u0000"]))
}

fn constant(rng: &mut SmallRng) -> String {
    match rng.random_range(0..7) {
        0 => pick(rng, &["true", "false"]).to_owned(),
        1..4 => pick(rng, &NUMBERS).to_owned(),
        _ => text(rng),
    }
}

fn value(rng: &mut SmallRng, depth: u32) -> String {
    match rng.random_range(0..if depth < 3 { 10 } else { 5 }) {
        0 => pick(rng, &["null", "null", "null", "18446744073709551615"]).to_owned(),
        1..5 => constant(rng),
        5 if rng.random_ratio(1, 30) => {
            let len = [256, 257, 300][rng.random_range(0..3)];
            format!("[{}]", Vec::from_iter((0..len).map(|at| (len - at).to_string())).join(","))
        }
        5..8 => {
            let items = Vec::from_iter((0..rng.random_range(0..7)).map(|_| value(rng, depth + 1)));
            format!("[{}]", items.join(","))
        }
        _ => object(rng, depth),
    }
}

fn object(rng: &mut SmallRng, depth: u32) -> String {
    let mut members = Vec::new();
    for (key, percent) in [("a", 80), ("b", 60), ("", 10), ("\\u0061", 2)] {
        if rng.random_ratio(percent, 100) {
            members.push(format!("\"{key}\": {}", value(rng, depth + 1)));
        }
    }
    format!("{{{}}}", members.join(", "))
}

fn documents(rng: &mut SmallRng, rows: usize) -> ArrayRef {
    let document = |_| match rng.random_range(0..40) {
        0 => None,
        1 => {
            Some(pick(rng, &["{", r#"{"a": 1, "b": 1e999}"#, r#"{"b": "\ud800", "a": 2}"#]).into())
        }
        2..6 => Some(value(rng, 0)),
        _ => Some(object(rng, 0)),
    };
    Arc::new((0..rows).map(document).collect::<StringArray>())
}

/// A condition that the index answers.
fn condition(rng: &mut SmallRng) -> String {
    let at = format!("json_get(c, '{}')", pick(rng, &PATHS));
    let (order, number) = (pick(rng, &["<", "<=", ">", ">=", "=", "!="]), pick(rng, &NUMBERS));
    let is_mixed = rng.random_bool(0.3);
    let item = |_| if is_mixed { constant(rng) } else { text(rng) };
    let items = Vec::from_iter((0..3).map(item));
    let list = items[rng.random_range(0..4)..].join(", ");
    let test = match rng.random_range(0..13) {
        0 => format!("{at} {order} {number}"),
        1 => format!("{} {order} {at}", text(rng)),
        2 => format!("{at} = {}", constant(rng)),
        3 => format!("{at} in [{list}]"),
        4 => format!("{at} in [{number}, 2]"),
        5 => format!("{at} is null"),
        6 => format!("length({at}) is null"),
        7 => format!("length({at}) {order} {number}"),
        8 => format!("{at} like '{}'", pick(rng, &["a%", "%b", "a_", "ab", "%", "a%é"])),
        9 => format!("{at} matches '{}'", pick(rng, &["b$", "^.$"])),
        10 => format!("contains_any({at}, [{list}])"),
        11 => format!("contains_all({at}, [{list}])"),
        _ => format!("contains({at}, {number})"),
    };
    if rng.random_bool(0.5) { format!("not ({test})") } else { test }
}

fn index(column: &ArrayRef) -> PathIndex {
    let built = PathIndex::build(column.as_string(), &Cancel::never()).expect("nobody cancels");
    PathIndex::open(&built.to_bytes().into(), column.len()).expect("what was written")
}

fn check(rows: usize, filters: usize, seed: u64) {
    let rng = &mut SmallRng::seed_from_u64(seed);
    let column = documents(rng, rows);
    let (index, columns, never) = (index(&column), columns(&column), Cancel::never());
    for _ in 0..filters {
        let count = [1, 1, 2, 3][rng.random_range(0..4)];
        let parts = Vec::from_iter((0..count).map(|_| format!("({})", condition(rng))));
        let text = parts.join(pick(rng, &[" and ", " or "]));
        let filter = filter(ScalarType::Json, &text);
        assert_eq!(filter.lookups().len(), count, "{text}");
        let expected = filter.evaluate(&columns, None, &mut |_| None).expect("the column is there");
        let indexes = Indexes {
            of_circle: &|_| None,
            of_leaf: &mut |_| None,
            of_lookup: &|of| index.answer(of, &never),
        };
        let found = filter.evaluate_until((&never, &mut Begun::default()), &columns, None, indexes);
        let found = found.expect("the column is there");
        let wrong = (0..).take(rows).find(|row| found.contains(*row) != expected.contains(*row));
        assert_eq!(wrong.map(|row| column.as_string::<i32>().value(row as usize)), None, "{text}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(40))]

    #[test]
    fn every_answer_is_that_of_the_documents(rows in 0..400_usize, seed: u64) {
        check(rows, 150, seed);
    }

    #[test]
    fn edited_bytes_of_paths_never_panic(
        seed: u64,
        edits in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 20),
    ) {
        let rng = &mut SmallRng::seed_from_u64(seed);
        let whole = index(&documents(rng, 20)).to_bytes();
        for (at, byte) in edits {
            let mut bytes = whole.clone();
            bytes[at.index(if byte % 4 == 0 { 64 } else { whole.len() })] = byte;
            let Ok(index) = PathIndex::open(&Bytes::from(bytes), 20) else { continue };
            prop_assert!(index.summary(50).unlisted <= whole.len());
            for lookup in filter(ScalarType::Json, &condition(rng)).lookups() {
                let rows = index.answer(lookup, &Cancel::never()).map(|looked| looked.rows.len());
                prop_assert_eq!(rows, Some(20));
            }
        }
    }
}

/// Enough rows for checkpoints, also of items.
#[test]
fn many_documents_are_answered_as_few_are() {
    check(40_000, 120, 1);
}

#[test]
fn usual_conditions_read_no_document() {
    let document = |row: usize| {
        let (long, tags) = ("x".repeat(200 + row % 2), [row % 3, row % 7]);
        format!(
            r#"{{"year": {}, "by": {{"name": "n{}"}}, "tags": {tags:?}, "t": "{long}"}}"#,
            row % 9,
            row % 5
        )
    };
    let column: ArrayRef = Arc::new(StringArray::from_iter_values((0..630).map(document)));
    let index = index(&column);
    for (text, rows, read) in [
        ("json_get(c, '$.year') >= 6", 210, 0),
        ("json_get(c, '$.by.name') != 'n1'", 504, 0),
        ("contains(json_get(c, '$.tags'), 6)", 90, 0),
        ("json_get(c, '$.tags[0]') = 2", 210, 0),
        ("json_get(c, '$.missing') is null", 630, 0),
        ("json_get(c, '$.t') != 'x'", 630, 0),
        (&format!("json_get(c, '$.t') = '{}'", "x".repeat(200)), 0, 315),
    ] {
        let filter = filter(ScalarType::Json, text);
        let looked = index.answer(&filter.lookups()[0], &Cancel::never()).expect("an answer");
        assert_eq!(
            (looked.rows.count(), index.values_read(&filter.lookups()[0])),
            (rows, read),
            "{text}"
        );
    }
    let summary = index.summary(9);
    assert_eq!(summary.common, ["$.by", "$.t", "$.tags", "$.year", "$.by.name"]);
}

/// Each row has a key of its own, and then one row has them all.
#[test]
fn a_million_keys_take_a_bounded_room_and_are_found() {
    let members = || (0..1_000_000).map(|key| format!(r#""user{key}": true"#));
    let apart = StringArray::from_iter_values(members().map(|member| format!("{{{member}}}")));
    let together = StringArray::from(vec![format!("{{{}}}", Vec::from_iter(members()).join(","))]);
    for (column, row) in [(apart, 765_432), (together, 0)] {
        let index = index(&(Arc::new(column) as ArrayRef));
        assert!(index.bytes() < 50_000_000, "{}", index.bytes());
        let filter = filter(ScalarType::Json, "json_get(c, '$.user765432') = true");
        let looked = index.answer(&filter.lookups()[0], &Cancel::never()).expect("an answer");
        assert_eq!((Vec::from_iter(looked.rows.iter()), looked.unsure), (vec![row], None));
        assert_eq!(index.summary(1).path_count, 1_000_000);
    }
}
