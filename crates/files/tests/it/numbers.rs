//! Tables of numbers, whose header looks like a row, and labels beside vectors.

use crate::four::{BY_ID, BY_WORD, IDS, NUMBERED, check, each, lines, put, vectors, with};
use crate::outcome::{Outcome, read_with, refused, text};
use vicinal_files::{Choices, FileError, Quote, ReadOptions};

fn names(prefix: &str, first: usize, separator: &str) -> String {
    (first..first + 20).map(|at| format!("{prefix}{at}")).collect::<Vec<_>>().join(separator)
}

fn header(has_header: bool) -> ReadOptions {
    ReadOptions { has_header: Some(has_header), ..ReadOptions::default() }
}

#[test]
fn columns_may_be_numbered_from_anywhere() {
    for first in [0, 1, 2, 100] {
        let numbers = names("", first, ",");
        check(text(format!("{numbers}\n{}", lines("<vector>"))), NUMBERED).says("--no-header");
        check(text(format!("id,{numbers}\n{}", lines("<id>,<vector>"))), BY_ID);
        check(text(format!(",{numbers}\n{}", lines("<word>,<vector>"))), BY_WORD);
    }
    assert_eq!(text("1,2,3\n0.5,1,2\n").numbers(), [0.5, 1.0, 2.0]);
    refused("400,410,420,430\n0.5,1,2,3\n", "--vector FIRST..LAST");
}

#[test]
fn rows_that_count_up_stay_rows() {
    for rows in ["1,2,3\n4,5,6\n", "0,1,2\n3,4,5\n", "1,2,3\n7,0,1\n"] {
        assert_eq!(text(rows).rows.len(), 2, "{rows}");
    }
}

#[test]
fn flags_say_whether_there_is_a_header_and_where() {
    assert_eq!(with("0,1\n0.5,2\n", header(false)).unwrap().rows.len(), 2);
    assert_eq!(with("1,2\n3,4\n", header(true)).unwrap().numbers(), [3.0, 4.0]);
    text("1,2\n3,4\n").says("--header takes");
    let titled = format!("7,8\r\n\r\nid,{}\r\n{}", names("d", 0, ","), lines("<id>,<vector>"));
    let skipping = |count| ReadOptions { skipped_lines: Some(count), ..ReadOptions::default() };
    check(with(&titled, skipping(2)).unwrap(), BY_ID);
    assert!(with(&titled, skipping(99)).unwrap_err().to_string().contains("not have 99 lines"));
}

#[test]
fn a_remark_with_a_name_for_each_column_is_the_header() {
    for separator in [",", " ", "\t"] {
        let row = |(vector, id): (&Vec<f32>, i64)| {
            let numbers = std::iter::once(id as f64).chain(vector.iter().map(|x| f64::from(*x)));
            let numbers = numbers.map(|x| format!("{x:.18e}").replace("e2", "e+02"));
            numbers.collect::<Vec<_>>().join(separator) + "\n"
        };
        let rows: String = vectors().iter().zip(IDS).map(row).collect();
        let header = format!("id{separator}{}\n", names("d", 0, separator));
        for start in ["# ", "# made today\n# ", "#", ""] {
            check(text(format!("{start}{header}{rows}")), BY_ID);
        }
    }
    text("1.0,0.5\n2.0,0.1\n3.0,0.2\n").says("may be ids; --id column1");
    refused("id,vector\n1.23457E+11,[1 2]\n7.5,[1 2]\n7.5,[3 4]\n", "the same id");
}

#[test]
fn a_first_column_that_cannot_be_ids_belongs_to_the_vector() {
    for separator in [",", " "] {
        let rows = "0,0.5,1.5\n1,2.5,3.5\n0,4.5,5.5\n0,6.5,7.5\n".replace(',', separator);
        assert_eq!(text(rows).numbers()[..6], [0.0, 0.5, 1.5, 1.0, 2.5, 3.5]);
    }
    check(text(lines("<id>,<vector>")), BY_ID);
}

#[test]
fn the_row_names_of_r_are_ids() {
    for separator in [" ", ",", "\t"] {
        let quoted = format!("\"{}\"", names("V", 1, &format!("\"{separator}\"")));
        let rows = |name: &str| each(&format!("{name}{separator}<vector>"), separator, "\n");
        check(text(format!("{quoted}\n{}", rows("\"<word>\""))), BY_WORD).says("as R writes it");
        check(text(format!("{}\n{}", names("V", 1, separator), rows("<word>"))), BY_WORD);
    }
    refused("id,price,embedding\n1,1,5,[1 2]\n2,2,5,[3 4]\n", "it has 4 fields, the table has 3");
}

#[test]
fn codes_stay_text_or_are_told_of() {
    let outcome = text("version,part,price,vector\n1.10,12E3,2.0,[1 2]\n1.1,45E6,3E2,[3 4]\n");
    assert_eq!(outcome.column("part"), "string: 12E3|45E6");
    outcome.says("look like codes; --type part=float64");
    outcome.says("`1.10` is read as 1.1; --type version=string keeps it");
    outcome.says("`3E2` is read as 300.0; --type price=string");
}

fn labelled(name: &str, labels: &str, options: ReadOptions) -> Result<Outcome, FileError> {
    let folder = tempfile::tempdir().expect("a folder");
    let (vectors, columns) = (folder.path().join("vecs.tsv"), folder.path().join(name));
    put(&vectors, each("<vector>", "\t", "\n"));
    put(&columns, labels);
    read_with(&vectors, ReadOptions { columns_from: Some(columns), ..options }, &Choices::default())
}

#[test]
fn the_number_of_vectors_shows_how_labels_are_written() {
    let read = |name, labels: &str| labelled(name, labels, ReadOptions::default()).unwrap();
    check(read("meta.tsv", "lamp\ndesk\nsofa\nrug\n"), BY_WORD).says("--header makes it one");
    for labels in [
        ["[PAD]", "red, big desk", "Room 101", "rug"],
        ["Room 101", "Room 102", "Room 103", "Room 104"],
        ["lamp", "\"", "sofa", "rug\""],
        ["\"lamp", "desk", "sofa", "rug"],
    ] {
        let ids = labels.map(|label| format!("{label:?}")).join(" ");
        check(read("meta.tsv", &labels.join("\r\n")), &ids);
    }
    let words = |outcome| check(outcome, NUMBERED).column("word");
    assert_eq!(
        words(read("meta.tsv", "word\nlamp\ndesk\nword\nrug\n")),
        "string: lamp|desk|word|rug"
    );
    let quotes = "word\tcount\nlamp\t4\n\"\t3\n\"sofa\t2\nrug\t1\n";
    assert_eq!(words(read("meta.tsv", quotes)), "string: lamp|\"|\"sofa|rug");
    check(read("labels.json", r#"["lamp", "desk", "sofa", "rug"]"#), BY_WORD);
    check(read("ids.json", "[101, 102, 104, 107]"), BY_ID);
}

#[test]
fn a_missing_label_is_not_made_up_from_the_header() {
    let error = labelled("meta.tsv", "label\na\nb\nc\n", ReadOptions::default()).unwrap_err();
    let error = error.to_string();
    assert!(error.contains("fewer rows") && error.contains("--no-header"), "{error}");
}

#[test]
fn a_flag_makes_quotes_text() {
    let rows = "id,word,vector\n1,\"a,[1 2]\n2,b\",[3 4]\n";
    let options = ReadOptions { quote: Some(Quote::None), ..ReadOptions::default() };
    assert_eq!(with(rows, options).unwrap().column("word"), "string: \"a|b\"");
    refused("id,word,vector\n1,a,[1 2]\n2,\"b,[3 4]\n", "--quote none");
}
