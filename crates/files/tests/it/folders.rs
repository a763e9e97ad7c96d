//! Folders that are more than their files: partitions, and the tables of data lakes.

use crate::four::{BY_ID, IDS, check, lists, parquet, put, vectors};
use crate::outcome::{import, read, read_with};
use arrow_array::{Int64Array, StringArray};
use std::ops::Range;
use std::path::Path;
use std::sync::Arc;
use vicinal_files::{Choices, Format, ReadOptions, Source};

fn part(rows: Range<usize>) -> Vec<u8> {
    let ids = Arc::new(Int64Array::from(IDS[rows.clone()].to_vec()));
    parquet(vec![("id", ids), ("embedding", lists(&vectors()[rows]))])
}

#[test]
fn the_names_of_partitions_are_columns() {
    let folder = tempfile::tempdir().unwrap();
    let root = folder.path().join("run=7");
    let parts =
        ["lang=de%2FCH/_year=2024/a.parquet", "lang=en/_year=__HIVE_DEFAULT_PARTITION__/a.parquet"];
    put(&root.join(parts[0]), part(0..2));
    put(&root.join(parts[1]), part(2..4));
    let each = Source::open(&parts.map(|part| root.join(part)), ReadOptions::default()).unwrap();
    for outcome in
        [read(&root), read(&root.join("*/*/*.parquet")), import(each, &Choices::default())]
    {
        let outcome = check(outcome.unwrap(), BY_ID);
        assert_eq!(outcome.column("lang"), "string: de/CH|de/CH|en|en");
        assert_eq!(outcome.column("_year"), "int64: 2024|2024|null|null");
        assert_eq!(outcome.layout.scalars.len(), 2);
    }
    assert!(read(&root.join(parts[0])).unwrap().layout.scalars.is_empty());
}

#[test]
fn a_column_of_the_file_wins_over_its_folder() {
    let folder = tempfile::tempdir().unwrap();
    let lang = Arc::new(StringArray::from(vec!["own"]));
    let file = parquet(vec![("lang", lang), ("embedding", lists(&vectors()[..1]))]);
    put(&folder.path().join("lang=de/a.parquet"), file);
    put(&folder.path().join("lang=en/a.jsonl"), format!("{{\"embedding\": {:?}}}", vectors()[1]));
    assert_eq!(read(folder.path()).unwrap().column("lang"), "string: own|en");
}

fn commit(table: &Path, version: u64, actions: &[&str]) {
    put(&table.join(format!("_delta_log/{version:020}.json")), actions.join("\n"));
}

/// A table whose first file was replaced by one with fewer rows.
fn delta(table: &Path) {
    put(&table.join("old.parquet"), part(0..3));
    put(&table.join("p 1.parquet"), part(0..2));
    put(&table.join("p2.parquet"), part(2..4));
    commit(
        table,
        0,
        &[r#"{"metaData": {"configuration": {}}}"#, r#"{"add": {"path": "old.parquet"}}"#],
    );
    commit(
        table,
        1,
        &[r#"{"add": {"path": "p%201.parquet"}}"#, r#"{"remove": {"path": "old.parquet"}}"#],
    );
    commit(table, 2, &[r#"{"add": {"path": "p2.parquet", "deletionVector": null}}"#]);
}

#[test]
fn a_delta_table_gives_its_current_rows() {
    let folder = tempfile::tempdir().unwrap();
    let table = folder.path().join("table");
    delta(&table);
    for path in [folder.path(), &table, &table.join("*.parquet")] {
        check(read(path).unwrap(), BY_ID).says("does not list as current are left out: 1");
    }
    assert!(read(&table.join("old.parquet")).unwrap_err().to_string().contains("is a Delta table"));
}

#[test]
fn a_delta_table_that_needs_more_than_its_commits_is_refused() {
    for (version, action, words) in [
        (3, r#"{"add": {"path": "p2.parquet", "deletionVector": {}}}"#, "deletion vectors"),
        (
            3,
            r#"{"metaData": {"configuration": {"delta.columnMapping.mode": "name"}}}"#,
            "other names",
        ),
        (3, r#"{"add": {"path": "s3://bucket/p.parquet"}}"#, "not in this folder"),
        (9, "{}", "cleaned up"),
    ] {
        let folder = tempfile::tempdir().unwrap();
        delta(folder.path());
        commit(folder.path(), version, &[action]);
        let error = read(folder.path()).unwrap_err().to_string();
        assert!(error.contains(words) && error.ends_with("as plain Parquet"), "{error}");
    }
}

#[test]
fn tables_of_iceberg_and_hudi_are_refused_until_the_format_is_named() {
    for (mark, name) in
        [("metadata/v1.metadata.json", "an Iceberg"), (".hoodie/hoodie.properties", "a Hudi")]
    {
        let folder = tempfile::tempdir().unwrap();
        put(&folder.path().join(mark), "{}");
        put(&folder.path().join("data/a.parquet"), part(0..4));
        for path in [folder.path(), &folder.path().join("data")] {
            let error = read(path).unwrap_err().to_string();
            assert!(error.contains(&format!("it is {name} table")), "{error}");
            let plain = ReadOptions { format: Some(Format::Parquet), ..ReadOptions::default() };
            check(read_with(path, plain, &Choices::default()).unwrap(), BY_ID);
        }
    }
}
