//! Filters and formulas, made by their grammar and without regard to types.

use arrow_array::types::Float32Type;
use arrow_array::{ArrayRef, Float64Array, Int64Array, ListArray, StringArray};
use std::slice::Iter;
use std::sync::{Arc, LazyLock};
use vicinal_filter::{ColumnRef, Columns, Expression, Filter, Formula, RowFilter};
use vicinal_types::{ArrayItem, Column, ColumnId, ElementType, IdType, ScalarType, Schema};

/// A `#` stands for another of these.
#[rustfmt::skip]
const FORMS: [&str; 56] = [
    "n", "n", "f", "f", "f", "s", "j", "a", "x", "x.a", "score", "json_get(j, '$.a')", "item(j, 'b')",
    "0", "1", "-90", "180.0", "1e308", "-9223372036854775808", "'İ%'", "'gauss'", "now()",
    "interval'1 day'", "true", "(# + #)", "(# / #)", "(# * #)", "ln(#)", "exp(#)", "sqrt(#)", "pow(#, #)",
    "abs(#)", "min(#, #)", "max(#, #, #)", "coalesce(#, #)", "if(# < #, #, #)", "if(#, #, #)",
    "decay(#, #, #)", "decay(#, 0, 1, #)", "geo_distance(#, #, #, #)", "geo_distance(f, n, 90, 0)",
    "lower(#)", "upper(#)", "length(#)", "(# < #)", "(# = #)", "(# between # and #)", "(# is null)",
    "(# ilike #)", "(# and #)", "(not #)", "contains(#, #)", "geo_in_box(#, #, -90, 1, 0, #)",
    "any_item(#, x, #)", "any_item(item(j, 'b'), x, # <= #)", "any_item(a, x, #)",
];

const ROWS: usize = 4;

static TABLE: LazyLock<(Schema, Columns)> = LazyLock::new(|| {
    let documents = [r#"{"a": 1e308, "b": [1, {"a": "K"}, [null]]}"#, r#"{"a": "ẞ"}"#, "[[]]", "{"];
    let lists =
        [Some(vec![Some(0.1), Some(f32::MAX)]), Some(Vec::new()), None, Some(vec![Some(0.0)])];
    let all: [(_, _, ArrayRef); 5] = [
        ("n", ScalarType::Int64, Arc::new(Int64Array::from(vec![0, 180, i64::MIN, i64::MAX]))),
        (
            "f",
            ScalarType::Float64,
            Arc::new(Float64Array::from(vec![Some(-0.0), Some(90.0), Some(f64::MIN), None])),
        ),
        ("s", ScalarType::String, Arc::new(StringArray::from(vec!["", "İi", "Ⱥ%", "ᾳ"]))),
        ("j", ScalarType::Json, Arc::new(StringArray::from(documents.to_vec()))),
        (
            "a",
            ScalarType::Array(ArrayItem::Float32),
            Arc::new(ListArray::from_iter_primitive::<Float32Type, _, _>(lists)),
        ),
    ];
    let mut declared = vec![Column::sparse(ColumnId(1), "v", ElementType::F32, true)];
    let mut columns = Columns::new(ROWS);
    for (id, (name, scalar, array)) in (2..).map(ColumnId).zip(all) {
        declared.push(Column::scalar(id, name, scalar, true));
        columns.insert(ColumnRef::Column(id), array).expect("as many rows");
    }
    (Schema::new(IdType::Int64, declared).expect("a right schema"), columns)
});

/// Reads a text as a filter and as a formula, and evaluates it. Each byte chooses the next form.
///
/// # Panics
/// If it is printed as another tree, a row passes both it and its opposite, or a number is not finite.
pub fn filter(data: &[u8]) {
    let (schema, columns) = &*TABLE;
    // The first form is never a single value.
    let data = &data[..data.len().min(48)];
    let first = data.first().map_or(0, |byte| FORMS.len() - 1 - usize::from(byte % 32));
    let text = filled(FORMS[first], &mut data.get(1..).unwrap_or_default().iter());
    let passing = |text: &str| {
        let expression = Expression::parse(text).ok()?;
        let again = Expression::parse(&expression.to_string()).expect("it was printed");
        assert_eq!(again.root(), expression.root(), "{text}");
        let filter = Filter::new(&expression, schema, &[].into(), 0).ok()?;
        Some(filter.evaluate(columns, None, &mut |_| None).expect("the columns are there"))
    };
    if let (Some(rows), Some(others)) = (passing(&text), passing(&format!("not {text}"))) {
        assert!(rows.iter().all(|row| !others.contains(row)), "{text}");
    }
    let Ok(written) = Expression::parse(&text).map(RowFilter::new) else { return };
    if let Ok(formula) = Formula::new(&written, schema, 0, &["score"]) {
        let scores = [vec![Some(f32::NAN), Some(f32::MAX), Some(-0.0), None]];
        let numbers = formula.evaluate(columns, &scores).expect("all is there");
        assert!(
            numbers.len() == ROWS && numbers.iter().flatten().all(|of| of.is_finite()),
            "{text}"
        );
    }
}

/// A form with each `#` replaced. A byte of 128 or more chooses among the single values.
fn filled(form: &str, bytes: &mut Iter<'_, u8>) -> String {
    let mut parts = form.split('#');
    let first = parts.next().unwrap_or_default().to_owned();
    parts.fold(first, |text, part| {
        let byte = usize::from(bytes.next().copied().unwrap_or(0));
        text + &filled(FORMS[byte % if byte < 128 { FORMS.len() } else { 24 }], bytes) + part
    })
}
