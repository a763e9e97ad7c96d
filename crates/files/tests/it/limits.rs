//! Long texts, and small files that would grow beyond every limit.

use crate::four::{BY_ID, all, check, lines, lists, parquet, put, table, vectors};
use crate::outcome::{import, read, refused, text};
use arrow_array::builder::StringViewBuilder;
use arrow_array::{ArrayRef, DictionaryArray, Int32Array, ListArray, StringArray};
use arrow_schema::{DataType, Field};
use std::io::{Cursor, Read};
use std::path::Path;
use std::sync::Arc;
use vicinal_files::{Choices, ReadOptions, Source};
use vicinal_types::limits::STRING_BYTES_MAX;

#[test]
fn texts_load_up_to_their_limit_in_every_format() {
    let files = |bytes: usize| {
        let long = "some words ".repeat(bytes / 11) + &"x".repeat(bytes % 11);
        let long = format!("{}x", &long[..bytes - 1]);
        let row = r#"{"text": "TEXT", "id": <id>, "embedding": [<vector>]}"#;
        let texts = Arc::new(StringArray::from(vec![&*long; 4]));
        [
            table(vec![("embedding", lists(&vectors())), ("text", texts)]),
            format!("text,id,embedding\n{}", lines("\"TEXT\",<id>,\"[<vector>]\""))
                .replace("TEXT", &long)
                .into(),
            lines(row).replace("TEXT", &long).into(),
            format!(r#"{{"rows": [{}]}}"#, all(row)).replace("TEXT", &long).into(),
        ]
    };
    for bytes in [70_000, 1 << 20, STRING_BYTES_MAX] {
        for file in files(bytes) {
            assert_eq!(check(text(file), BY_ID).rows.text("text", 3).map(str::len), Some(bytes));
        }
    }
    for file in files(STRING_BYTES_MAX + 1) {
        refused(
            file,
            "id 101: column `text`: a text has at most 4194304 bytes, this one has 4194305",
        );
    }
}

/// One long text in many rows, which a dictionary stores once.
fn repeated(bytes: usize, count: usize) -> ArrayRef {
    let values = Arc::new(StringArray::from(vec!["x".repeat(bytes)]));
    Arc::new(DictionaryArray::new(Int32Array::from(vec![0; count]), values))
}

/// With a copy for each row of a batch, the offsets of one array would overflow.
#[test]
fn a_long_text_of_a_dictionary_is_not_copied_for_each_row() {
    let (bytes, rows) = (STRING_BYTES_MAX + 1, 600);
    let file =
        parquet(vec![("text", repeated(bytes, rows)), ("vector", lists(&vec![vec![1.0]; rows]))]);
    let outcome = text(file);
    assert_eq!((outcome.rows.len(), outcome.bad.len()), (0, rows));
    assert!(outcome.bad[0].ends_with("this one has 4194305"), "{}", outcome.bad[0]);
}

#[test]
fn rows_that_grow_too_large_are_refused() {
    let mut items = StringViewBuilder::new().with_deduplicate_strings();
    (0..40).for_each(|_| items.append_value("x".repeat(1 << 20)));
    let field = Arc::new(Field::new_list_field(DataType::Utf8View, true));
    let (_, offsets, ..) =
        lists(&[vec![0.0; 40]]).as_any().downcast_ref::<ListArray>().unwrap().clone().into_parts();
    let tags = Arc::new(ListArray::new(field, offsets, Arc::new(items.finish()), None));
    refused(
        parquet(vec![("tags", tags), ("vector", lists(&[vec![1.0]]))]),
        "`tags` has 40 MiB a row",
    );
    let names = ["a", "b", "c", "d", "e", "f", "g", "h", "i"];
    let mut columns = names.map(|name| (name, repeated(STRING_BYTES_MAX, 1))).to_vec();
    columns.push(("vector", lists(&[vec![1.0]])));
    refused(parquet(columns), "the row has more than 32 MiB");
}

fn endless(start: &'static str, filler: u8) -> String {
    let bytes: Box<dyn Read + Send> = Box::new(Cursor::new(start).chain(std::io::repeat(filler)));
    let source = Source::of_stream(Path::new("pipe"), bytes, ReadOptions::default());
    source
        .and_then(|source| import(source, &Choices::default()))
        .expect_err("a refusal")
        .to_string()
}

#[test]
fn a_text_that_goes_on_without_rows_is_refused() {
    for (start, filler) in [
        ("id,vector\n1,[1 2]\n", b'\n'),
        ("", b'\n'),
        ("{\"vector\": [1, 2]}\n", b' '),
        ("[{\"vector\": [1, 2]}", b','),
        ("a 1 2\nb 3 4\n", b'\r'),
    ] {
        let error = endless(start, filler);
        assert!(error.contains("there is no row in the 32 MiB before line"), "{start}: {error}");
    }
}

#[test]
fn a_line_of_separators_is_one_bad_row() {
    let outcome = text(format!("id,vector\n1,[1 2]\n{}\n2,[3 4]\n", ",".repeat(30 << 20)));
    assert_eq!((&*outcome.ids(), outcome.bad.len()), ("1 2", 1));
    assert!(outcome.bad[0].contains("more fields than a row can have"), "{}", outcome.bad[0]);
}

#[test]
fn only_a_text_may_be_empty() {
    let folder = tempfile::tempdir().unwrap();
    for (name, content) in
        [("a.jsonl", ""), ("a.csv", "\n"), ("a.json", "[]"), ("b.json", "{\"rows\": []}")]
    {
        put(&folder.path().join(name), content);
        let mut source = Source::open(&[folder.path().join(name)], ReadOptions::default()).unwrap();
        source.survey().unwrap();
        assert!(source.is_empty(), "{name}");
    }
    put(&folder.path().join("a.parquet"), "");
    let error = read(&folder.path().join("a.parquet")).unwrap_err().to_string();
    assert!(error.ends_with("it is empty; export or copy it again"), "{error}");
}
