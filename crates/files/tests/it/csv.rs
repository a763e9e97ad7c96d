//! CSV and word lists as programs, spreadsheets and people save them.

use crate::outcome::{file, read_with, refused, text};
use std::io::Write as _;
use vicinal_files::{Choices, Decimal, ReadOptions, VectorChoice};

const CLEAN: &str = "id,title,price,embedding\n7,Größe,1234.5,\"[0.5, -1.0]\"\n9,\"a, \"\"b\"\"\",,\"[2.0, 3.0]\"\n";
const NUMBERS: [f32; 4] = [0.5, -1.0, 2.0, 3.0];

#[test]
fn every_dialect_gives_the_same_rows() {
    let clean = text(CLEAN);
    assert_eq!((&*clean.ids(), clean.numbers()), ("7 9", NUMBERS.to_vec()));
    assert_eq!(clean.column("title"), "string: Größe|a, \"b\"");
    assert_eq!(clean.column("price"), "float64: 1234.5|null");
    for variant in [
        CLEAN.replace('\n', "\r\n"),
        CLEAN.replace('\n', "\r"),
        CLEAN.replace('\n', ",\n\n  \n,,,,\n"),
        CLEAN.trim_end().to_owned(),
        CLEAN.replace("\"\"b\"\"", "\\\"b\\\""),
        CLEAN.replace("\"[", "[").replace("]\"", "]"),
        CLEAN.replace("[0.5, -1.0]", "[ 5.0e-01\n -1. ]").replace("[2.0, 3.0]", "{2,3}"),
        CLEAN.replace("7,", "7.0, ").replace(",\"[", " , \"["),
        CLEAN.replace("1234.5", "\"1,234.5\"").replace(",,", ",n/a,"),
        CLEAN.replace("\n9", "\nid,title,price,embedding\n9"),
        format!("Sales 2023 2024\nExported,2024,,\n,,,\nKeys,,Values,\n{CLEAN}"),
        format!("\u{feff}sep=,\n# from, the, shop, today\n{CLEAN}"),
        format!("```csv\n{CLEAN}```\n"),
        "id;title;price;embedding\n7;Größe;1.234,5;0,5 -1,0\n9;a, \"b\";;[2; 3]\n".to_owned(),
        "id\ttitle\tprice\tembedding\n7\tGröße\t1234.5\t[0.5,-1]\n9\ta, \"b\"\t\\N\t[2,3]\n".to_owned(),
        "'id'|'title'|'price'|'embedding'\n'7'|'Größe'|'1234.5'|'0.5,-1'\n'9'|'a, \"b\"'|''|'2,3'\n".to_owned(),
    ] {
        let outcome = text(&variant);
        assert_eq!((&outcome.rows, &outcome.bad), (&clean.rows, &clean.bad), "{variant}");
    }
}

#[test]
fn encodings_are_found_out_or_asked_for() {
    let clean = text(CLEAN).rows;
    for mark in ["", "\u{feff}"] {
        for order in [|unit| unit, u16::swap_bytes] {
            let units = mark.encode_utf16().chain(CLEAN.encode_utf16());
            assert_eq!(
                text(units.flat_map(|unit| order(unit).to_le_bytes()).collect::<Vec<_>>()).rows,
                clean
            );
        }
    }
    let mut gzip = flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
    gzip.write_all(CLEAN.as_bytes()).unwrap();
    assert_eq!(text(gzip.finish().unwrap()).rows, clean);
    assert_eq!(text(zstd::encode_all(CLEAN.as_bytes(), 1).unwrap()).rows, clean);
    let legacy = encoding_rs::WINDOWS_1252.encode(CLEAN).0;
    refused(&legacy, "(line 2): byte 0xf6 is not UTF-8");
    let options = ReadOptions { encoding: Some("Latin-1".into()), ..ReadOptions::default() };
    assert_eq!(read_with(file(legacy).path(), options, &Choices::default()).unwrap().rows, clean);
}

#[test]
fn types_come_from_all_values_of_a_column() {
    let check = |values: [&str; 2], expected: &str, note: &str| {
        let outcome = text(format!("it,vector\n{},[1 2]\n{},[3 4]\n", values[0], values[1]));
        assert_eq!(outcome.column("it"), expected);
        outcome.says(note);
    };
    check(["1", "2.5"], "float64: 1|2.5", "");
    check(["$1", "$2"], "string: $1|$2", "it=string; --type");
    check(["01234", "99999"], "string: 01234|99999", "");
    check(["+4930123", "5"], "string: +4930123|5", "");
    check(["TRUE", "f"], "bool: true|false", "");
    check(["\"\"", ""], "string: |null", "");
    check(["NA", "DE"], "string: NA|DE", "");
    check(["NaN", "−3"], "int64: null|-3", "`NaN` is read as null");
    check(["ca. 5", "3"], "string: ca. 5|3", "such as `ca. 5`; --type it=TYPE");
    check(["9007199254740993", "0.5"], "float64: 9007199254740992|0.5", "loses digits");
    check(["02.01.1970", "1970-01-01 02:00:00.000001999+02"], "timestamp: 86400000000|1", "");
    check(
        ["1/13/1970", "1/2/1970"],
        "timestamp: 1036800000000|86400000000",
        "order of `1/13/1970`",
    );
    check(["{'a': None}", "{}"], "json: {\"a\": null}|{}", "");
    check(["\"{1,2}\"", "[]"], "array<int64>: [1,2]|[]", "");
    check(["[citation needed]", "[x]"], "string: [citation needed]|[x]", "");
}

#[test]
fn values_with_two_readings_are_not_guessed() {
    refused("at,vector\n01/02/2024,[1 2]\n", "2024-02-01 or 2024-01-02");
    let unclear = "price;vector\n1.234;[1 2]\n";
    refused(unclear, "--decimal point or --decimal comma");
    let options = ReadOptions { decimal: Some(Decimal::Comma), ..ReadOptions::default() };
    assert_eq!(
        read_with(file(unclear).path(), options, &Choices::default()).unwrap().column("price"),
        "int64: 1234"
    );
}

#[test]
fn vectors_are_found_in_columns_and_in_word_lists() {
    for (variant, ids) in [
        ("id,dim_1,dim_0\n7,-1,0.5\n9,3,2\n", "7 9"),
        (",0,1\n7,0.5,-1\n9,2,3\n", "7 9"),
        ("0,1\n0.5,-1\n2,3\n", "0 1"),
        ("0.5,-1\n2,3\n", "0 1"),
        ("0,5;-1,0\n2,0;3,0\n", "0 1"),
        ("7,0.5,-1\n9,2,3\n", "7 9"),
        ("7\t[0.5,-1]\n9\t[2,3]\n", "7 9"),
        ("embedding\n\"[0.5,-1]\"\n\"[2,3]\"\n", "0 1"),
        ("5.0e-01 -1.0e+00\n2.0e+00 3.0e+00\n", "0 1"),
        (", 0.5 -1\nnan 2 3\n", "\",\" \"nan\""),
        ("2 2\n007 0.5 -1 \n. . . 2 3 \n", "\"007\" \". . .\""),
    ] {
        let outcome = text(variant);
        assert_eq!((&*outcome.ids(), outcome.numbers()), (ids, NUMBERS.to_vec()), "{variant}");
    }
    let named = "x,y\n0.5,-1\n2,3\n";
    refused(named, "--vector FIRST..LAST");
    let choices = Choices {
        vectors: vec![VectorChoice { from: "x..y".into(), name: None }],
        ..Choices::default()
    };
    assert_eq!(
        read_with(file(named).path(), ReadOptions::default(), &choices).unwrap().numbers(),
        NUMBERS
    );
}

#[test]
fn a_broken_row_is_named_and_spoils_no_other() {
    for (row, words) in [
        ("Total,,1234.5,", "`Total` is not a number"),
        ("8,a,b,1,[1 2]", "it has 5 fields, the table has 4"),
        ("8,a", "it has 2 fields"),
        ("8,\"a,1,[1 2]", "a quote is not closed"),
        ("8,a,1,[1 ... 2]", ".tolist()"),
        ("8,a,inf,[1 2]", "no finite float64"),
    ] {
        let outcome = text(CLEAN.replace("\n9", &format!("\n{row}\n9")));
        assert_eq!(outcome.rows, text(CLEAN).rows, "{row}");
        assert!(
            outcome.bad[0].contains("row 1 (line 3)") && outcome.bad[0].contains(words),
            "{:?}",
            outcome.bad
        );
    }
    refused(&CLEAN[..CLEAN.len() - 4], "a quote is not closed");
    refused("3 2\na 1 2\nb 3 4\n", "says 3 rows, but 2 follow");
    refused("id,embedding\n", "it has no rows");
}
