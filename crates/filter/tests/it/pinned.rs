//! Pins the behaviour of the crate `regex` and its Unicode tables.
//!
//! The log stores deletes and updates by filter as the filter's text. After a crash they are
//! replayed, perhaps by a later version, and must select the same rows. If a crate upgrade fails
//! this table, list the affected patterns in the changelog and raise the log's grammar number.

use crate::table::schema;
use arrow_array::StringArray;
use std::sync::Arc;
use vicinal_filter::{ColumnRef, Columns, Expression, Filter, Parameters};
use vicinal_types::IdType;

/// Patterns, each with texts that match and texts that do not.
const TABLE: [(&str, &[&str], &[&str]); 22] = [
    (r"^\d+$", &["0", "٣", "߉", "𞥐"], &["", "½", "²", "Ⅷ", "x"]),
    (r"^\w+$", &["aZ_9", "Ärger", "日本", "e\u{301}", "ⓐ", "\u{200d}"], &["a b", "-", "€", "🦀"]),
    (r"^\s+$", &[" \t\r\n\u{b}\u{c}", "\u{85}", "\u{a0}", "\u{3000}"], &["\u{200b}", "\u{feff}"]),
    (r"^\W$", &["€", "\u{0}"], &["ß", "_"]),
    (r"^.$", &["a", "ß", "🦀"], &["\n", "ab", "e\u{301}"]),
    (r"(?s)^.$", &["\n"], &["\r\n"]),
    (r"^a$", &["a"], &["a\n", "A", "b\na"]),
    (r"(?m)^a$", &["b\na\nb"], &["b\na\r\nb"]),
    (r"(?mR)^a$", &["b\na\r\nb"], &["ba"]),
    (r"(?i)^straße$", &["STRAßE", "straẞe"], &["STRASSE"]),
    (r"(?i)^k$", &["K", "\u{212a}"], &["c"]),
    (r"(?i)^σ$", &["Σ", "ς"], &["s"]),
    (r"(?i)^i$", &["I"], &["İ", "ı"]),
    (r"(?i-u)^\xe9$", &[], &["é", "É"]),
    (r"\bgrün\b", &["das grün.", "grün"], &["grüne", "mgrün"]),
    (r"^\p{Lu}\p{Ll}+$", &["Ärger", "Ωμέγα"], &["ärger", "ÄRGER", "日本"]),
    (r"^\p{Greek}+$", &["λόγος"], &["logos"]),
    (r"^\p{Emoji}$", &["🦀", "7"], &["x"]),
    (r"^\p{Han}+$", &["日本", "〇"], &["にほん"]),
    (r"^[[:alpha:]]+$", &["abc"], &["ä"]),
    (r"^[a-z&&[^aeiou]]+$", &["xyz"], &["abc"]),
    (r"^(a|ab)(c|bcd)$", &["abcd", "ac"], &["abbcdd"]),
];

fn passes(pattern: &str, text: &str) -> bool {
    let schema = schema(IdType::Int64);
    let expression = Expression::parse(&format!("string matches r'{pattern}'")).expect("a filter");
    let filter = Filter::new(&expression, &schema, &Parameters::new(), 0).expect("a right filter");
    let column = schema.column("string").expect("a column");
    let mut columns = Columns::new(1);
    let texts = Arc::new(StringArray::from(vec![text]));
    columns.insert(ColumnRef::Column(column.id), texts).expect("one row");
    let found = filter.evaluate(&columns, None, &mut |_| None).expect("the column is there");
    found.iter().count() == 1
}

#[test]
fn patterns_find_what_they_found_when_they_were_written() {
    let mut changed = Vec::new();
    for (pattern, found, missed) in TABLE {
        changed.extend(found.iter().filter(|text| !passes(pattern, text)).map(|of| (pattern, *of)));
        changed.extend(missed.iter().filter(|text| passes(pattern, text)).map(|of| (pattern, *of)));
    }
    assert_eq!(changed, []);
}
