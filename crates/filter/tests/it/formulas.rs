//! Formulas: their numbers, their nulls and their names.

use crate::expressions::formula;
use crate::oracle::Oracle;
use crate::table::{Table, schema};
use arrow_array::{Float64Array, Int64Array, StringArray};
use proptest::prelude::*;
use std::sync::Arc;
use vicinal_filter::{ColumnRef, Columns, Expression, Formula, Parameters, RowFilter};
use vicinal_types::{IdType, Schema};

const DAY: i64 = 86_400_000_000;
const NOW: i64 = 20_000 * DAY;

/// The last hides a column.
const SCORES: [&str; 3] = ["score", "bm25", "float64"];

fn checked(text: &str, schema: &Schema) -> Result<Formula, String> {
    let formula = RowFilter::new(Expression::parse(text).expect("it can be read"));
    Formula::new(&formula, schema, NOW, &SCORES).map_err(|error| error.to_string())
}

const NULL: f32 = f32::NAN;

#[expect(clippy::cast_possible_truncation, reason = "scores are f32")]
fn check(text: &str, expected: [f32; 3]) {
    let schema = schema(IdType::Int64);
    let at = |name| ColumnRef::Column(schema.column(name).expect("a column").id);
    let mut columns = Columns::new(3);
    let times = Int64Array::from(vec![NOW, NOW - 30 * DAY, NOW + 60 * DAY]);
    let documents = StringArray::from(vec![r#"{"a": 3}"#, r#"{"a": "3"}"#, "{}"]);
    columns
        .insert(at("int64"), Arc::new(Int64Array::from(vec![Some(0), Some(9), None])))
        .expect("three rows");
    columns
        .insert(at("float64"), Arc::new(Float64Array::from(vec![1.0, 2.0, 3.0])))
        .expect("three rows");
    columns.insert(at("timestamp"), Arc::new(times)).expect("three rows");
    columns.insert(at("json"), Arc::new(documents)).expect("three rows");
    let scores = [
        vec![Some(0.1), Some(-2.0), Some(4.0)],
        vec![Some(8.0), None, Some(f32::INFINITY)],
        vec![Some(7.0); 3],
    ];
    let formula = checked(text, &schema).unwrap_or_else(|error| panic!("{error}"));
    let found = formula.evaluate(&columns, &scores).expect("all is there");
    assert!(
        found
            .iter()
            .map(|of| of
                .map_or(NULL, |of| of.clamp(f32::MIN.into(), f32::MAX.into()) as f32 + 0.0)
                .to_bits())
            .eq(expected.map(f32::to_bits)),
        "{text}: {found:?}"
    );
}

#[test]
fn null_spreads() {
    check("score", [0.1, -2.0, 4.0]);
    check("1 + bm25", [9.0, NULL, NULL]);
    check("1 + coalesce(bm25, 0)", [9.0, 1.0, 1.0]);
    check("max(score, bm25, int64)", [8.0, 9.0, 4.0]);
    check("if(bm25 is null, 1, 2) + if(int64 < 5, 10, 20)", [12.0, 21.0, 21.0]);
    check("2 * json_get(json, '$.a')", [6.0, NULL, NULL]);
    check("coalesce(int64, 0.0) / 2 + int64 / 2", [0.0, 8.5, NULL]);
}

#[test]
fn what_is_not_finite_is_null() {
    check("coalesce(ln(int64 - 8), sqrt(-int64), -1)", [0.0, 0.0, -1.0]);
    check("coalesce(exp(10000 * abs(score)), pow(10 * score, 0.5), 5)", [1.0, 5.0, 40_f32.sqrt()]);
    check("coalesce(pow(int64, -1) * 9, 5)", [5.0, 1.0, 5.0]);
    check("score * 1e300", [f32::MAX, f32::MIN, f32::MAX]);
    check("-1e-300 * abs(score)", [0.0; 3]);
}

#[test]
fn a_decay_is_a_half_at_its_scale() {
    check("decay(timestamp, now(), interval'30 days')", [1.0, 0.5, 0.25]);
    check("decay(timestamp, '2024-10-04', interval'30 days', 'gauss')", [1.0, 0.5, 0.0625]);
    check("decay(row.float64, 0, 1, 'LINEAR')", [0.5, 0.0, 0.0]);
    check("coalesce(decay(18, 0, int64), -1)", [-1.0, 0.25, -1.0]);
    check("decay(geo_distance(int64, 0, 0, 0), 0, geo_distance(0, 0, 0, 9))", [1.0, 0.5, NULL]);
}

#[test]
fn scores_hide_columns_and_mistakes_are_named() {
    check("float64 * 10 + row.float64", [71.0, 72.0, 73.0]);
    let schema = schema(IdType::Int64);
    let formula = checked("if(bool, float64, bm25 + float64) * id", &schema).expect("it fits");
    let flag = ColumnRef::Column(schema.column("bool").expect("a column").id);
    assert_eq!((formula.scores(), formula.columns()), (&[1, 2][..], &[ColumnRef::Id, flag][..]));
    let short = checked("bm25", &schema).expect("it fits").evaluate(&Columns::new(2), &[]);
    assert!(short.is_err_and(|error| error.to_string().contains("a score ranges over 0 rows")));
    for (text, expected) in [
        ("string", "formula, line 1, column 1: a formula gives a number, not column `string`"),
        ("score * (int8 > 1)", "a condition is no value; write if(condition, 1, 0)"),
        ("dense", "`dense` is no column, and none of the scores `score`, `bm25`, `float64`"),
        ("if(embedding is null, 1, 0)", "`embedding` holds vectors"),
        ("if(has_words(text, 'a'), 1, 0)", "a formula cannot test words"),
    ] {
        let error = checked(text, &schema).expect_err(text);
        assert!(error.contains(expected), "{error}");
    }
}

#[test]
fn a_text_that_cannot_be_read_is_called_a_formula() {
    let said = |text| Expression::parse(text).expect_err(text).in_formula().message().to_owned();
    assert_eq!(said("score +"), "the formula ends where a value is expected");
    assert_eq!(said("score ^ 2"), "'^' means nothing here; write pow(a, b) or bit_xor(a, b)");
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(300))]

    #[test]
    fn numbers_agree_with_the_oracle(node in formula(), seed: u64, part: u64) {
        let (table, repeated) = Table::random(seed, 40).repeating(part & part >> 32);
        let written = RowFilter::new(Expression::new(node.clone()).expect("within the limits"));
        let formula = Formula::new(&written, &table.schema, NOW, &[]).expect("it fits");
        let found = formula.evaluate(&table.repeated(3, &repeated), &[]).expect("all is there");
        for (row, found) in found.into_iter().enumerate() {
            let cell = |name: &str| table.columns[name][row].clone();
            let parameters = Parameters::new();
            let oracle =
                Oracle { schema: &table.schema, parameters: &parameters, now: NOW, cell: &cell };
            prop_assert_eq!(found, oracle.score(&node), "row {} of {}", row, written.expression);
        }
    }
}
