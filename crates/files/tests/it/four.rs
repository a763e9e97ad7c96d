//! Four rows of twenty dimensions, and the means to write them as other programs do.

use crate::outcome::{Outcome, file, read_with};
use arrow_array::types::Float32Type;
use arrow_array::{ArrayRef, Int64Array, ListArray, RecordBatch};
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::file::properties::WriterProperties;
use std::path::Path;
use std::sync::Arc;
use vicinal_files::{Choices, FileError, ReadOptions, VectorChoice};

pub(crate) const WORDS: [&str; 4] = ["lamp", "desk", "sofa", "rug"];
pub(crate) const IDS: [i64; 4] = [101, 102, 104, 107];

/// The ids as an outcome shows them.
pub(crate) const BY_WORD: &str = r#""lamp" "desk" "sofa" "rug""#;
pub(crate) const BY_ID: &str = "101 102 104 107";
pub(crate) const NUMBERED: &str = "0 1 2 3";

/// Sixteenths, which every type of floats holds.
pub(crate) fn vectors() -> Vec<Vec<f32>> {
    let number = |at: u16| (f32::from(at * 7 % 31) - 15.0) / 16.0;
    (0..4).map(|row| (row * 20..row * 20 + 20).map(number).collect()).collect()
}

/// A text for each row, from a form with `<id>`, `<word>`, `<row>` and `<vector>`.
pub(crate) fn each(form: &str, between_numbers: &str, between_rows: &str) -> String {
    let rows = vectors().into_iter().enumerate().map(|(row, vector)| {
        let numbers: Vec<_> = vector.iter().map(|number| format!("{number:?}")).collect();
        form.replace("<id>", &IDS[row].to_string())
            .replace("<word>", WORDS[row])
            .replace("<row>", &row.to_string())
            .replace("<vector>", &numbers.join(between_numbers))
    });
    rows.collect::<Vec<_>>().join(between_rows)
}

/// The rows as items or members of JSON.
pub(crate) fn all(form: &str) -> String {
    each(form, ", ", ", ")
}

/// The rows as lines.
pub(crate) fn lines(form: &str) -> String {
    each(form, ",", "\n") + "\n"
}

pub(crate) fn lists(vectors: &[Vec<f32>]) -> ArrayRef {
    let lists = vectors.iter().map(|vector| Some(vector.iter().copied().map(Some)));
    Arc::new(ListArray::from_iter_primitive::<Float32Type, _, _>(lists))
}

pub(crate) fn parquet(columns: Vec<(&str, ArrayRef)>) -> Vec<u8> {
    let batch = RecordBatch::try_from_iter(columns).expect("columns of one length");
    let properties = WriterProperties::builder()
        .set_compression(Compression::SNAPPY)
        .set_dictionary_page_size_limit(64 << 20);
    let writer = ArrowWriter::try_new(Vec::new(), batch.schema(), Some(properties.build()));
    let mut writer = writer.expect("types of Parquet");
    writer.write(&batch).expect("rows");
    writer.into_inner().expect("a file")
}

/// The ids and some more columns as Parquet.
pub(crate) fn table(more: Vec<(&str, ArrayRef)>) -> Vec<u8> {
    parquet([vec![("id", Arc::new(Int64Array::from(IDS.to_vec())) as ArrayRef)], more].concat())
}

/// Writes a file, and the folders above it.
#[expect(clippy::disallowed_methods, reason = "the files of a test")]
pub(crate) fn put(path: &Path, bytes: impl AsRef<[u8]>) {
    std::fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
    std::fs::write(path, bytes).expect("a file");
}

pub(crate) fn with(bytes: impl AsRef<[u8]>, options: ReadOptions) -> Result<Outcome, FileError> {
    read_with(file(bytes).path(), options, &Choices::default())
}

/// Reads with `--vector`.
pub(crate) fn named(bytes: impl AsRef<[u8]>, from: &str) -> Result<Outcome, FileError> {
    let options = ReadOptions { arrays: vec![from.to_owned()], ..ReadOptions::default() };
    let vectors = vec![VectorChoice { from: from.to_owned(), name: None }];
    read_with(file(bytes).path(), options, &Choices { vectors, ..Choices::default() })
}

/// The outcome has the four vectors under these ids, and no bad row.
#[track_caller]
pub(crate) fn check(outcome: Outcome, ids: &str) -> Outcome {
    let found = (outcome.ids(), outcome.numbers(), outcome.bad.clone());
    assert_eq!(found, (ids.to_owned(), vectors().concat(), Vec::new()), "{}", outcome.notes);
    outcome
}
