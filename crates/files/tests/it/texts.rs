//! Files of texts without vectors, as collections of passages and other search engines have them.

use crate::outcome::{Outcome, file, read_with};
use vicinal_files::{Choices, FileError, Quote, ReadOptions, TextChoice, parse_sparse};

fn indexed(bytes: &str, name: &str, options: ReadOptions) -> Result<Outcome, FileError> {
    let text = TextChoice { columns: vec![(name.to_owned(), 1)], language: None };
    read_with(file(bytes).path(), options, &Choices { text, ..Choices::default() })
}

fn texts(read: &Outcome, name: &str) -> Vec<String> {
    (0..read.rows.len()).map(|row| read.rows.text(name, row).expect("a text").to_owned()).collect()
}

const PASSAGES: &str = "1\t\"The lamp is red, he said\n2\tOak desk\n3\tA sofa of 80\"\n4\trug\n";

#[test]
fn quotes_in_a_tsv_of_texts_swallow_no_rows() {
    let read = |rows: &str, quote| {
        let options = ReadOptions { quote, ..ReadOptions::default() };
        indexed(&format!("id\ttext\n{rows}"), "text", options).expect("it is read")
    };
    let all = read(PASSAGES, None);
    assert_eq!(
        texts(&all, "text"),
        ["\"The lamp is red, he said", "Oak desk", "A sofa of 80\"", "rug"]
    );
    all.says("quotes are taken as text");
    assert_eq!(read(PASSAGES, Some(Quote::Double)).ids(), "1 4");
    assert_eq!(
        texts(&read("1\t\"Red\" lamp\n2\t\"Oak desk\"\n", None), "text"),
        ["\"Red\" lamp", "\"Oak desk\""]
    );
    let quoted = read("1\t\"two\nlines\"\n2\t\"a \"\"word\"\"\"\n", None);
    assert_eq!(texts(&quoted, "text"), ["two\nlines", "a \"word\""]);
    assert!(!quoted.notes.contains("quotes"), "{}", quoted.notes);

    let start = Vec::from_iter((10..2_010).map(|id| format!("{id}\tplain\n"))).concat();
    read(&(start + PASSAGES), None).says("the quotes in line 2002 seem to be text");
}

#[test]
fn the_only_column_is_the_text_and_not_the_ids() {
    let options =
        ReadOptions { has_header: Some(false), separator: Some(b'\t'), ..ReadOptions::default() };
    let read = indexed("The lamp is red.\nA desk, old.\n", "column1", options).expect("it is read");
    assert_eq!((read.ids(), texts(&read, "column1").len()), ("0 1".to_owned(), 2));
}

#[test]
fn rows_are_found_in_the_files_of_vespa_and_of_maps() {
    let feed = "{\"put\": \"id:a:b::1\", \"fields\": {\"title\": \"lamp\"}}\n";
    for name in ["title", "fields.title"] {
        let read = indexed(feed, name, ReadOptions::default()).expect(name);
        assert_eq!(texts(&read, "title"), ["lamp"]);
    }
    let places = r#"[{"type": "Feature", "properties": {"name": "Ulm"}}, {"type": "Feature", "properties": {"name": "Rom"}}]"#;
    let map = format!(r#"{{"type": "FeatureCollection", "features": {places}}}"#);
    assert_eq!(
        texts(&indexed(&map, "name", ReadOptions::default()).expect("a map"), "name"),
        ["Ulm", "Rom"]
    );
    let error = indexed(&format!(r#"{{"towns": {places}}}"#), "name", ReadOptions::default());
    let error = error.expect_err("a list of another name").to_string();
    assert!(error.contains("--rows-in towns"), "{error}");
}

#[test]
fn words_in_a_sparse_vector_are_told_from_wrong_numbers() {
    let error = |text| parse_sparse(text).expect_err(text);
    assert!(error(r#"{"lamp": 12, "red": 7}"#).contains("map the words to the token ids"));
    assert!(!error(r#"{"-3": 12}"#).contains("words"));
}
