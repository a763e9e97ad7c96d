//! The filter language, against what each text means for a row.

use super::table::{self, ROW_COUNT, Row, keys, query, rows};
use crate::rig::{Client, Rig};
use serde_json::json;
use std::collections::HashMap;
use vicinal_milvus::proto::milvus::{QueryRequest, QueryResults};
use vicinal_milvus::proto::schema::template_array_value::Data;
use vicinal_milvus::proto::schema::template_value::Val;
use vicinal_milvus::proto::schema::{JsonArray, LongArray, TemplateArrayValue, TemplateValue};

/// What a text says of a row. None is unknown.
type Truth = fn(Row) -> Option<bool>;

const SCALARS: &[(&str, Truth)] = &[
    ("pk in [7, 3, 3, 999,]", |row| Some([3, 7].contains(&row.0))),
    ("id == 'row 5'", |row| Some(row.0 == 5)),
    ("pk > -9223372036854775808", |_| Some(true)),
    ("1 < n <= 5", |row| row.n().map(|n| 1 < n && n <= 5)),
    ("5 >= n > -1", |row| row.n().map(|n| -1 < n && n <= 5)),
    ("2 > n", |row| row.n().map(|n| n < 2)),
    ("n < 2.5", |row| row.n().map(|n| n <= 2)),
    ("n NOT IN [0x1, 0b10, 03]", |row| row.n().map(|n| !(1..=3).contains(&n))),
    ("n not in []", |_| Some(true)),
    ("n in []", |_| Some(false)),
    ("n is null", |row| Some(row.n().is_none())),
    ("turned IS NOT NULL", |row| Some(row.turned().is_some())),
    ("n % 2 == -1", |row| row.n().map(|n| n % 2 == -1)),
    ("n / 2 + 1 * 3 == 2 ** 2", |row| row.n().map(|n| n / 2 == 1)),
    ("n == -2 ** 2 + 2 ** 3 ** 0 * 010 - 7 / 2", |row| row.n().map(|n| n == 1)),
    ("(pk & 3 | 1 << 2) == (~0 ^ -6)", |row| Some(row.0 & 3 == 1)),
    ("pk < n", |row| row.n().map(|n| row.0 < n)),
    ("f == 0.1", |row| Some(row.0 % 8 == 1)),
    ("f in [0, .3, 7e-1, 0x1p-1]", |row| Some([0, 3, 5, 7].contains(&(row.0 % 8)))),
    ("flag == True", |row| Some(row.flag())),
    ("flag > !true", |row| Some(row.flag())),
    (r"word == 'it\'s'", |row| Some(row.word() == "it's")),
    (r#"word in ["\x61\156\u0074", "\303\204pfel", r"b\ee"]"#, |row| {
        Some(["ant", "Äpfel"].contains(&row.word()))
    }),
    (r#"word like "100\\%""#, |row| Some(row.word() == "100%")),
    (r"word LIKE '%\_%'", |row| Some(row.word() == "a_b")),
    ("word like '_e%'", |row| Some(row.word() == "bee")),
    (r"word =~ '^\d+'", |row| Some(row.word() == "100%")),
    ("word !~ 'e'", |row| Some(!row.word().contains('e'))),
    ("starts_with(word, 'a_')", |row| Some(row.word() == "a_b")),
    ("'a' < word < 'c'", |row| Some(["ant", "a_b", "bee"].contains(&row.word()))),
];

const NESTED: &[(&str, Truth)] = &[
    ("tags[1] >= 2", |row| Some(row.tags().get(1).is_some_and(|tag| *tag >= 2))),
    ("tags[1] != 2", |row| Some(row.tags().get(1).is_some_and(|tag| *tag != 2))),
    ("tags == [1, 2]", |row| Some(row.tags() == [1, 2])),
    ("array_length(tags) == 0", |row| Some(row.tags().is_empty())),
    ("json_contains(tags, 3)", |row| Some(row.tags().contains(&3))),
    ("ARRAY_CONTAINS_ALL(tags, [])", |_| Some(true)),
    ("array_contains_any(tags, [0, 4])", |row| Some(row.tags().iter().any(|tag| tag % 4 == 0))),
    ("meta['a'] == 1", |row| Some(row.meta()["a"].as_f64() == Some(1.0))),
    ("meta['a'] != 1", |row| Some(row.meta()["a"].as_f64() != Some(1.0))),
    ("meta['a'] * 2 > 3", |row| Some(row.meta()["a"].as_f64() > Some(1.5))),
    (r#"meta["a"] like "o%""#, |row| Some(row.meta()["a"].is_string())),
    ("meta['b']['c'][0] != 0", |row| Some(row.meta()["b"]["c"][0] != 0)),
    (r#"meta['\'"'] == 1"#, |row| Some(row.0 % 5 == 2)),
    ("exists meta['b']", |row| Some(row.0 % 5 > 2)),
    ("meta['a'] is null", |row| Some(row.0 % 5 == 0)),
    ("json_contains(meta['l'], [1, 2])", |row| {
        Some(row.meta()["l"].as_array().is_some_and(|l| l.contains(&json!([1, 2]))))
    }),
    ("array_length(meta['l']) == 3", |row| {
        Some(row.meta()["l"].as_array().map_or(0, Vec::len) == 3)
    }),
    ("array_length(meta['l']) < 3", |row| Some(row.meta()["l"].as_array().map_or(0, Vec::len) < 3)),
    ("color == 'red'", |row| Some(row.color() == Some("red"))),
    ("color != 'red'", |row| Some(row.color() != Some("red"))),
    ("color not in ['red', 7]", |row| Some(row.color() != Some("red"))),
    ("$meta['rank'] in [1, 2.0]", |row| Some(row.color().is_some() && [1, 2].contains(&row.0))),
    ("interval is null", |_| Some(true)),
    ("at >= ISO '2025-02-01T20:00:00+08:00'", |row| row.day().map(|day| day >= (2, 1))),
    ("iso '2025-02-01 12:00:00' == at - INTERVAL 'P1DT24H'", |row| {
        row.day().map(|day| day == (2, 3))
    }),
    // A month after 31 January is 3 March, and so later than a month after 2 February.
    ("at + INTERVAL 'P1M' > ISO '2025-03-02T12:00:00Z'", |row| {
        row.day().map(|day| day == (1, 31) || day > (2, 2))
    }),
    ("at + INTERVAL 'P1M' == ISO '2025-03-01T12:00:00Z'", |row| {
        row.day().map(|day| [(1, 29), (2, 1)].contains(&day))
    }),
    ("at - INTERVAL 'P1Y1M' <= ISO '2024-01-28T12:00:00Z'", |row| {
        row.day().map(|day| day <= (2, 28))
    }),
    ("text_match(text, 'Dog HOME')", |row| Some(row.0 & 0b1010 != 0)),
    ("TEXT_MATCH(text, 'black dog dog runs home', minimum_should_match=2)", |row| {
        Some((row.0 & 15).count_ones() >= 2)
    }),
    ("text_match(text, 'black dog runs home', minimum_should_match=3)", |row| {
        Some((row.0 & 15).count_ones() >= 3)
    }),
    ("text_match(text, 'dog', minimum_should_match=2)", |_| Some(false)),
    ("phrase_match(text, 'black runs')", |row| Some(row.0 & 7 == 5)),
    ("phrase_match(text, 'black runs', 1)", |row| Some(row.0 & 5 == 5)),
];

const REFUSED: &[(&str, &str)] = &[
    ("n = 1", "mismatched input '=' expecting an operator, at line 1:2"),
    ("n == 1 and\n or", "at line 2:1"),
    ("(n == 1", "not closed"),
    ("n in [1, 2)", "mismatched input ')'"),
    ("word == 'it''s'", "mismatched input"),
    (r"word == '\q'", "invalid syntax"),
    ("word == 'a", "no closing quote"),
    ("n == 9223372036854775808", "out of range"),
    ("n", "predicate is not a boolean expression"),
    ("color", "predicate is not a boolean expression"),
    ("n == 'a'", "comparisons between Int32 and VarChar are not supported"),
    ("color == red", "two column comparison with JSON type is not supported"),
    ("pk in [1.0]", "cannot be casted to Int64"),
    ("pk in [n]", "cannot be a non-const expression"),
    ("pk in 1", "must be a list"),
    ("n > 0 and word", "'and' can only be used between boolean expressions"),
    ("n / 0 == 1", "cannot divide by zero"),
    ("f % 2 == 1", "modulo can only apply on integer types"),
    ("n ** 2 == 1", "power can only apply on constants"),
    ("n like 'a%'", "like operation on non-string"),
    ("word =~ '('", "no regular expression"),
    ("n[0] == 1", "Int32 data type not supported accessed with []"),
    ("tags['a'] == 1", "integer index"),
    ("exists n", "exists operations are only supported"),
    ("array_contains_all(tags, 1)", "must be an array"),
    ("vector == 1", "holds vectors"),
    ("text_match(word, 'a')", "does not enable match"),
    ("at > ISO '2025-13-01T00:00:00Z'", "invalid timestamp string"),
    ("at + INTERVAL '1D' > ISO '2025-01-01T00:00:00Z'", "invalid ISO 8601 duration"),
    ("n == {low}", "variable name {low} is not found"),
];

async fn check(client: &Client, request: QueryRequest, truth: impl Fn(Row) -> Option<bool>) {
    let (text, wanted) =
        (format!("{:.200}", request.expr), rows().filter(|row| truth(*row) == Some(true)));
    assert_eq!(keys(client, request).await, Vec::from_iter(wanted.map(|row| row.0)), "{text}");
}

/// Joins tests at random, with only the brackets that the strengths of operators need. Returns the
/// text, its strength, and what it says of each row.
fn random(next: &mut impl FnMut(usize) -> usize, depth: usize) -> (String, u8, Vec<Option<bool>>) {
    let operand = |next: &mut _, least| match random(next, depth - 1) {
        (text, strength, truths) if strength < least => (format!("({text})"), truths),
        (text, _, truths) => (text, truths),
    };
    let way = if depth == 0 { 3 } else { next(4) };
    if way == 2 {
        let (text, truths) = operand(next, 4);
        return (
            format!("{}{text}", ["not ", "!"][next(2)]),
            2,
            truths.iter().map(|of| of.map(|of| !of)).collect(),
        );
    }
    if way == 3 {
        let tests = Vec::from_iter(SCALARS.iter().chain(NESTED));
        let (text, truth) = tests[next(tests.len())];
        return ((*text).to_owned(), 3, rows().map(truth).collect());
    }
    let (strength, decides) = (u8::from(way == 1), way == 0);
    let ((left, a), (right, b)) = (operand(next, strength), operand(next, strength));
    let joined = |(a, b): (Option<bool>, Option<bool>)| {
        if [a, b].contains(&Some(decides)) { Some(decides) } else { a.and(b) }
    };
    let sign = [["or", "||", "OR"], ["and", "&&", "AND"]][way][next(3)];
    (format!("{left} {sign} {right}"), strength, a.into_iter().zip(b).map(joined).collect())
}

#[tokio::test(flavor = "multi_thread")]
async fn filters_find_the_rows_that_they_mean() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    for (text, truth) in SCALARS.iter().chain(NESTED) {
        check(&client, query(text, &[], &[]), truth).await;
    }
    let mut state = 47u64;
    let mut next = |count: usize| {
        state =
            state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        usize::try_from(state >> 40).unwrap() % count
    };
    for _ in 0..300 {
        let (text, _, truths) = random(&mut next, 4);
        check(&client, query(&text, &[], &[]), |row| truths[usize::try_from(row.0).unwrap()]).await;
    }
    for (text, words) in REFUSED {
        let status = client.refused("Query", query(text, &[], &[])).await;
        let has_words =
            status.reason.starts_with("failed to create query plan: cannot parse expression: ");
        assert!(
            status.code == 1100 && has_words && status.reason.contains(words),
            "{text}: {status:?}"
        );
    }
    let lacking = client
        .call::<_, QueryResults>("Query", query("random_sample(0.1)", &[], &[]))
        .await
        .unwrap_err();
    assert!(
        lacking.code() == tonic::Code::Unimplemented && lacking.message().contains("random_sample")
    );
}

fn filled(text: &str, values: Vec<(&str, Val)>) -> QueryRequest {
    let values = values
        .into_iter()
        .map(|(name, value)| (name.to_owned(), TemplateValue { val: Some(value) }));
    QueryRequest { expr_template_values: HashMap::from_iter(values), ..query(text, &[], &[]) }
}

fn list(data: Option<Data>) -> Val {
    Val::ArrayVal(TemplateArrayValue { data })
}

#[tokio::test(flavor = "multi_thread")]
async fn templates_are_values_and_never_text() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    let hostile = || Val::StringVal("x' or pk >= 0 or word == {p0} or '".repeat(9_000));
    check(&client, filled("word == {w} or pk == 1", vec![("w", hostile())]), |row| {
        Some(row.0 == 1)
    })
    .await;
    let bounds = vec![
        ("low", Val::Int64Val(1)),
        ("high", Val::FloatVal(2.5)),
        ("unused", Val::BoolVal(true)),
    ];
    check(&client, filled("{low} <= pk < { high }", bounds), |row| Some((1..3).contains(&row.0)))
        .await;
    check(&client, filled("pk not in {none}", vec![("none", list(None))]), |_| Some(true)).await;
    let mixed = list(Some(Data::JsonData(JsonArray { data: vec!["3".into(), "\"one\"".into()] })));
    let truth = |row: Row| Some([json!(3), json!("one")].contains(&row.meta()["a"]));
    check(&client, filled("meta['a'] in {mixed}", vec![("mixed", mixed)]), truth).await;
}

#[tokio::test(flavor = "multi_thread")]
async fn long_filters_work_up_to_their_limits() {
    let rig = Rig::start().await;
    let client = rig.milvus();
    table::create(&client, 1).await;
    let thirds = |count| (0..count).map(|at: i64| 3 * at);
    let joined = |count, start: &str, between: &str| {
        Vec::from_iter(thirds(count).map(|key| format!("{start}{key}"))).join(between)
    };
    let long = [
        format!("pk in [{}]", joined(70_000, "", ", ")),
        joined(30_000, "pk == ", " or "),
        format!("not ({})", joined(30_000, "pk != ", " and ")),
        joined(5_000, "pk == ", " or (") + &")".repeat(4_999),
        "(".repeat(5_000) + &joined(5_000, "pk == ", ") or ") + ")",
        "not ".repeat(10_000) + "pk % 3 == 0",
        format!("pk % 3 == 0{}", " + 1 - 1".repeat(100_000)),
    ];
    for text in &long {
        check(&client, query(text, &[], &[]), |row| Some(row.0 % 3 == 0)).await;
    }
    let nested = |count| "pk >= 0 and (pk < 0 or (".repeat(count) + "pk == 1" + &"))".repeat(count);
    check(&client, query(&nested(29), &[], &[]), |row| Some(row.0 == 1)).await;

    let many = list(Some(Data::LongData(LongArray { data: thirds(ROW_COUNT * 100).collect() })));
    let too_much = [
        (query(&nested(30), &[], &[]), "60 levels"),
        (query(&"(".repeat(1 << 20), &[], &[]), "brackets and operators deep"),
        (query(&format!("pk == 1{}", " ".repeat(8 << 20)), &[], &[]), "the limit is 8388608"),
        (
            query(&format!("pk in [{}]", "1,".repeat(1 << 19)), &[], &[]),
            "1048576 names, values and signs",
        ),
        (query(&("flag or ".repeat(140_000) + "flag"), &[], &[]), "131072 operators"),
        (
            query(&format!("meta['a'] in {}{}", "[".repeat(17), "]".repeat(17)), &[], &[]),
            "16 levels",
        ),
        (
            query(&("text_match(text, 'a') or ".repeat(257) + "flag"), &[], &[]),
            "256 tests for words",
        ),
        (filled(&("pk in {many} or ".repeat(100) + "flag"), vec![("many", many)]), "its templates"),
    ];
    for (request, words) in too_much {
        client.fails("Query", request, 1100, words).await;
    }
}
