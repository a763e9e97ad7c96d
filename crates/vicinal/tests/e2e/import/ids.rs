//! No row is lost because of its id. Covers files without ids, duplicate ids and existing ids.

use super::*;
use vicinal_client::{CollectionSpec, ElementType, Metric, Rows, ScalarType, VectorType};

/// Three vectors whose directions depend on `first`.
fn three(first: u8) -> ArrayRef {
    let row = |row: u8| [f32::from(first) + 0.1, f32::from(row) + 0.7];
    lists(array(Float32Array::from((0..3).flat_map(row).collect::<Vec<_>>())), [2; 3], false)
}

fn numbers(values: [i64; 3]) -> ArrayRef {
    array(Int64Array::from(values.to_vec()))
}

fn texts(values: [&str; 3]) -> ArrayRef {
    array(StringArray::from(values.to_vec()))
}

impl Desk {
    fn rows(&self, name: &str, columns: Vec<(&str, ArrayRef)>) -> String {
        self.file(name, parquet(columns))
    }

    /// Imports a file. Returns the counts of new rows, existing rows, and existing rows with
    /// different vectors.
    #[track_caller]
    fn loaded(&self, name: &str, file: &str, flags: &[&str]) -> [u64; 3] {
        let said = self.json(&[&["import", "-c", name, file], flags].concat()).remove(0);
        ["rows", "already_there", "other_vectors"].map(|key| said[key].as_u64().expect("a count"))
    }

    /// Runs an import that must fail, and returns its error.
    #[track_caller]
    fn refused(&self, name: &str, file: &str, flags: &[&str]) -> String {
        self.server.fails(&[&["import", "-c", name, file], flags].concat())
    }

    #[track_caller]
    fn ids(&self, name: &str) -> Vec<Json> {
        let rows = self.json(&["scroll", "-c", name, "--order-by", "id"]);
        rows.iter().map(|row| row["id"].clone()).collect()
    }
}

#[test]
fn a_second_file_without_ids_is_not_taken_for_the_first() {
    let desk = Desk::new();
    let first = desk.rows("first.parquet", vec![("vector", three(1))]);
    let second = desk.rows("second.parquet", vec![("vector", three(2))]);
    for (metric, element) in
        [("l2", "f32"), ("l2", "f16"), ("cosine", "f32"), ("cosine", "f16"), ("cosine", "bf16")]
    {
        let name = format!("{metric}_{element}");
        let flags = ["--metric", metric, "--element", element, "--batch-rows", "2"];
        assert_eq!(desk.loaded(&name, &first, &flags), [3, 0, 0], "{name}");
        assert_eq!(desk.loaded(&name, &first, &flags), [0, 3, 0], "{name}: once more");
        let error = desk.refused(&name, &second, &flags);
        for words in
            ["second.parquet: row 0 differs from the stored row 0", "--id COLUMN", "--upsert"]
        {
            assert!(error.contains(words), "{name}: {error}");
        }
        assert_eq!(desk.loaded(&name, &first, &flags), [0, 3, 0], "{name}: nothing has changed");
    }
    let upsert = ["import", "-c", "l2_f32", &second, "--upsert"];
    let output = desk.server.command(&upsert).output().expect("it runs");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("ids are row numbers, from 0: rows are replaced that"), "{said}");
    assert_eq!(desk.loaded("l2_f32", &second, &[]), [0, 3, 0], "they were replaced");
    desk.server.stop();
}

#[test]
fn an_id_that_comes_twice_is_named_whatever_batches_it_is_in() {
    let desk = Desk::new();
    for (ids, id) in [(numbers([7, 5, 7]), "7"), (texts(["b", "a", "b"]), "\"b\"")] {
        let file = desk.rows("twice.parquet", vec![("id", ids), ("vector", three(1))]);
        for flags in [&[][..], &["--batch-rows", "1"], &["--batch-rows", "1", "--upsert"]] {
            let error = desk.refused("twice", &file, flags);
            let expected = format!("column `id` has the id {id} in the rows 0 and 2");
            assert!(error.contains(&expected), "{error}");
        }
        assert!(desk.server.fails(&["count", "-c", "twice"]).contains("`twice`"), "none was made");
        assert_eq!(desk.loaded("some", &file, &["--limit", "2"]), [2, 0, 0]);
        desk.server.run(&["drop", "-c", "some", "--yes"]);
    }
    desk.server.stop();
}

#[test]
fn ids_that_are_there_with_other_vectors_are_counted_and_named() {
    let desk = Desk::new();
    let old = vec![("id", numbers([3, 4, 5])), ("vector", three(1))];
    let old = desk.rows("old.parquet", old);
    let new = vec![("id", numbers([9, 4, 5])), ("vector", three(2))];
    let new = desk.rows("new.parquet", new);
    for batch_rows in ["1", "3"] {
        let flags = ["--batch-rows", batch_rows];
        assert_eq!(desk.loaded("things", &old, &flags), [3, 0, 0]);
        assert_eq!(desk.loaded("things", &new, &flags), [1, 2, 2]);
        let said = desk.import("things", &new);
        assert!(said.contains("other vectors than the file: 4 (row 1), 5 (row 2)"), "{said}");
        assert_eq!(desk.loaded("things", &old, &flags), [0, 3, 0], "they stay as they are");
        desk.server.run(&["drop", "-c", "things", "--yes"]);
    }
    desk.server.stop();
}

#[test]
fn ids_are_taken_from_columns_of_other_names() {
    let desk = Desk::new();
    for name in ["_id", "pk", "ID", "doc_id", "__index_level_0__"] {
        let columns = vec![(name, numbers([30, 10, 20])), ("vector", three(1))];
        let file = desk.rows("named.parquet", columns);
        let said = desk.import("named", &file);
        assert!(said.contains(&format!("ids are taken from column `{name}`")), "{said}");
        assert_eq!(desk.ids("named"), [10, 20, 30]);
        assert_eq!(desk.loaded("named", &file, &[]), [0, 3, 0]);
        let columns = vec![(name, numbers([31, 11, 21])), ("vector", three(2))];
        let second = desk.rows("second.parquet", columns);
        assert_eq!(desk.loaded("named", &second, &[]), [3, 0, 0]);
        desk.server.run(&["drop", "-c", "named", "--yes"]);
    }
    let columns = || vec![("key", texts(["c", "a", "b"])), ("vector", three(1))];
    let file = desk.rows("key.parquet", [columns(), vec![("id", numbers([1, 2, 3]))]].concat());
    assert_eq!(desk.loaded("keys", &file, &["--id", "key", "--leave-out", "key"]), [3, 0, 0]);
    assert_eq!(desk.ids("keys"), ["a", "b", "c"]);
    let error = desk.refused("keys", &file, &["--id", "vector"]);
    assert!(error.contains("no column `vector` of integers or strings") && error.contains("`key`"));
    // These rows are parts of documents, so `doc_id` does not identify them.
    let parts = vec![("doc_id", numbers([1, 1, 2])), ("vector", three(1))];
    let said = desk.import("parts", &desk.rows("parts.parquet", parts));
    assert!(said.contains("ids are row numbers, from 0"), "{said}");
    assert_eq!(desk.ids("parts"), [0, 1, 2]);
    desk.server.stop();
}

#[test]
fn ids_that_may_be_row_numbers_neither_hide_nor_overwrite_rows() {
    let desk = Desk::new();
    let first = desk.file("first.csv", ",vector\n0,[1 0]\n1,[2 0]\n");
    let second = desk.file("second.csv", ",vector\n0,[3 0]\n");
    assert_eq!(desk.loaded("indexed", &first, &[]), [2, 0, 0]);
    let output = desk.server.command(&["import", "-c", "indexed", &second]).output().unwrap();
    assert!(
        !output.status.success() && String::from_utf8_lossy(&output.stderr).contains("--append")
    );
    assert_eq!(desk.loaded("indexed", &second, &["--append"]), [1, 0, 0]);
    let keyed = desk.rows("keyed.parquet", vec![("pk", numbers([2, 1, 0])), ("vector", three(1))]);
    assert!(desk.refused("indexed", &keyed, &["--upsert"]).contains("--leave-out pk or --id pk"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_file_that_was_imported_by_row_numbers_goes_on_so() {
    let desk = Desk::new();
    let client = desk.server.client().await;
    let kind = VectorType::new(2, ElementType::F32, Metric::L2).expect("a right type");
    let spec = CollectionSpec::new("old").vector("vector", kind).column("pk", ScalarType::Int64);
    client.create(spec).await.expect("made");
    let rows = Rows::new([0, 1]).vectors("vector", &[1.1, 0.7, 1.1, 1.7]);
    let rows = rows.column("pk", vec![0_i64, 20]);
    client.collection("old").insert(rows).await.expect("written");
    let file = vec![("pk", numbers([0, 20, 30])), ("vector", three(1))];
    let file = desk.rows("old.parquet", file);
    assert_eq!(desk.loaded("old", &file, &[]), [1, 2, 0]);
    assert_eq!(desk.ids("old"), [0, 1, 2]);
    desk.server.stop();
}
