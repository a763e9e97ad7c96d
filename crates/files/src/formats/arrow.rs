//! Parquet and Arrow's own formats, which all come as batches of Arrow arrays.

mod cells;
mod read_types;
mod tensors;

use super::table::{Field, Header, Table};
use crate::error::{FileError, Result, shown};
use crate::input::Stream;
use crate::names::suggests_vectors;
use crate::options::ReadOptions;
use crate::values::cell::{Cell, ROW_BYTES_MAX, object};
use arrow_array::cast::AsArray as _;
use arrow_array::{Array as _, ArrayRef, RecordBatch, RecordBatchReader};
use arrow_ipc::reader::{FileReader, StreamReader};
use arrow_schema::{DataType, Schema};
use parquet::arrow::ProjectionMask;
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use parquet::file::metadata::{ColumnChunkMetaData, RowGroupMetaData};
use std::fs::File;
use std::panic::{AssertUnwindSafe, catch_unwind};
use tensors::Tensor;
use vicinal_types::ScalarType;

/// The key under which an export keeps the collection's YAML.
pub(crate) const DECLARATION: &str = "vicinal.declaration";

/// Decoded bytes of a batch from Parquet, about.
const BATCH_BYTES: u64 = 4 << 20;

/// Rows of such a batch.
const BATCH_ROWS_MAX: usize = 1_024;

/// Batches as rows.
#[derive(Default)]
pub(super) struct ArrowTable {
    header: Header,
    /// For each field, its column in the file's schema and its part of that column.
    parts: Vec<(usize, Part)>,
    /// A Parquet file waits here until it is known which columns are wanted.
    unopened: Option<ParquetRecordBatchReaderBuilder<File>>,
    batches: Option<Box<dyn RecordBatchReader + Send>>,
    /// The columns that batches have.
    selected: Vec<usize>,
    /// The current batch, by column of the schema.
    arrays: Vec<Option<ArrayRef>>,
    batch_rows: usize,
    row: usize,
}

enum Part {
    Whole,
    /// Bytes of fixed length that must not be taken for a uuid.
    Blob,
    /// A flat list that holds several vectors.
    Tensor(Tensor),
    /// Vectors inside a struct.
    Member(usize),
    /// The other members of such a struct.
    Members(Vec<usize>),
}

pub(super) fn parquet(file: File, options: &ReadOptions) -> Result<ArrowTable> {
    let metadata = guarded(|| read_types::metadata(&file))?;
    let mut table = ArrowTable::new(&read_types::with_extensions(&metadata), options);
    let footer = metadata.metadata().file_metadata();
    let rows = u64::try_from(footer.num_rows()).map_err(FileError::damaged)?;
    let pair =
        footer.key_value_metadata().into_iter().flatten().find(|pair| pair.key == DECLARATION);
    table.header.declaration = pair.and_then(|pair| pair.value.clone());
    table.header.rows = Some(rows);
    let row_bytes = metadata.metadata().row_groups().iter().map(row_bytes).max().unwrap_or(0);
    let batch_rows = usize::try_from(BATCH_BYTES / row_bytes.max(1)).unwrap_or(1);
    let builder = ParquetRecordBatchReaderBuilder::new_with_metadata(file, metadata);
    table.unopened = Some(builder.with_batch_size(batch_rows.clamp(1, BATCH_ROWS_MAX)));
    Ok(table)
}

/// The decoded bytes of a row of this group, on average.
fn row_bytes(group: &RowGroupMetaData) -> u64 {
    let bytes = group.columns().iter().map(decoded_bytes).fold(0, u64::saturating_add);
    bytes / group.num_rows().unsigned_abs().max(1)
}

fn decoded_bytes(chunk: &ColumnChunkMetaData) -> u64 {
    let of_texts = chunk.unencoded_byte_array_data_bytes().unwrap_or(0);
    chunk.uncompressed_size().max(of_texts).max(chunk.num_values().saturating_mul(8)).unsigned_abs()
}

/// Refuses to decode a column whose rows the footer shows to be far too large.
fn check_size(
    builder: &ParquetRecordBatchReaderBuilder<File>,
    mask: &ProjectionMask,
) -> Result<()> {
    for group in builder.metadata().row_groups() {
        let chunks = group.columns().iter().enumerate().filter(|(at, _)| mask.leaf_included(*at));
        for (_, chunk) in chunks {
            let bytes = decoded_bytes(chunk) / group.num_rows().unsigned_abs().max(1);
            if bytes > ROW_BYTES_MAX as u64 {
                let name = shown(chunk.column_path().parts().first().map_or("", String::as_str));
                let (found, limit) = (bytes >> 20, ROW_BYTES_MAX >> 20);
                return Err(FileError(format!(
                    "column {name} has {found} MiB a row, and a row has at most {limit}; write the file again without it"
                )));
            }
        }
    }
    Ok(())
}

/// Whether the bytes begin like a stream from before Arrow 0.15: a length, then the schema.
pub(super) fn begins_old_stream(head: &[u8]) -> bool {
    let message = head
        .split_first_chunk()
        .and_then(|(len, rest)| rest.get(..u32::from_le_bytes(*len) as usize));
    let message = message.and_then(|bytes| arrow_ipc::root_as_message(bytes).ok());
    message.is_some_and(|message| message.header_as_schema().is_some())
}

pub(super) fn file(file: File, options: &ReadOptions) -> Result<ArrowTable> {
    let reader = guarded(|| FileReader::try_new_buffered(file, None))?;
    let table = ArrowTable::new(&reader.schema(), options);
    Ok(ArrowTable { batches: Some(Box::new(reader)), ..table })
}

pub(super) fn stream(stream: Stream, options: &ReadOptions) -> Result<ArrowTable> {
    let reader = guarded(|| StreamReader::try_new_buffered(stream, None))?;
    let table = ArrowTable::new(&reader.schema(), options);
    Ok(ArrowTable { batches: Some(Box::new(reader)), ..table })
}

impl ArrowTable {
    fn new(schema: &Schema, options: &ReadOptions) -> Self {
        let mut table = Self::default();
        for (column, field) in schema.fields().iter().enumerate() {
            for (field, part) in parts(field, options) {
                table.header.fields.push(field);
                table.parts.push((column, part));
            }
            table.selected.push(column);
            table.arrays.push(None);
        }
        table
    }

    fn next_batch(&mut self) -> Result<Option<RecordBatch>> {
        if let Some(builder) = self.unopened.take() {
            let mask = ProjectionMask::roots(builder.parquet_schema(), self.selected.clone());
            check_size(&builder, &mask)?;
            self.batches = Some(Box::new(guarded(|| builder.with_projection(mask).build())?));
        }
        guarded(|| self.batches.as_mut().and_then(Iterator::next).transpose())
    }
}

/// Calls a reader of the libraries. They panic at some damaged offsets instead of failing.
fn guarded<T, E: std::fmt::Display>(read: impl FnOnce() -> Result<T, E>) -> Result<T> {
    match catch_unwind(AssertUnwindSafe(read)) {
        Ok(outcome) => outcome.map_err(|error| unread(&error.to_string())),
        Err(_) => Err(FileError::damaged("its offsets or lengths are damaged")),
    }
}

/// Tells damage from what the library lacks. Its errors arrive as text, inside those of Arrow.
fn unread(reason: &str) -> FileError {
    let compression = |name: &str| {
        FileError::unsupported(name, "write the file again, compressed with Snappy or zstd")
    };
    if reason.contains("codec type LZO") {
        compression("compression with LZO")
    } else if reason.contains("Disabled feature at compile time: brotli") {
        compression("in this build, compression with Brotli")
    } else if reason.contains("CRC checksum mismatch") {
        FileError::damaged("a page does not match its checksum")
    } else {
        FileError::damaged(reason)
    }
}

/// A column as one field, or as several if it is a struct with vectors in it.
fn parts(column: &arrow_schema::Field, options: &ReadOptions) -> Vec<(Field, Part)> {
    let (name, whole) = (column.name(), cells::field(column));
    if let Some(tensor) = Tensor::of(column, options) {
        let field = Field { scalar: Some(ScalarType::Json), element: None, ..whole };
        return vec![(field, Part::Tensor(tensor))];
    }
    let is_vector = |name: &String| suggests_vectors(name) || options.arrays.contains(name);
    if matches!(column.data_type(), DataType::FixedSizeBinary(_)) && is_vector(name) {
        return vec![(whole, Part::Blob)];
    }
    let DataType::Struct(members) = column.data_type() else { return vec![(whole, Part::Whole)] };
    // Values beside indices are a sparse vector, unless a `type` says otherwise, as in Spark.
    let is_sparse = members.find("indices").is_some() && members.find("type").is_none();
    let may_split = !is_sparse && !options.whole.contains(name) && !options.is_listed(name);
    let (mut parts, mut others) = (Vec::new(), Vec::new());
    for (at, member) in members.iter().enumerate() {
        let name = format!("{name}.{}", member.name());
        let field = Field { name, is_nullable: true, ..cells::field(member) };
        let is_dense =
            field.element.is_some() && is_vector(&field.name) && member.name() != "indices";
        if may_split && (is_dense || options.is_listed(&field.name)) {
            parts.push((field, Part::Member(at)));
        } else {
            others.push(at);
        }
    }
    if !others.is_empty() {
        parts.push((whole, Part::Members(others)));
    }
    parts
}

impl Table for ArrowTable {
    fn header(&self) -> &Header {
        &self.header
    }

    fn select(&mut self, wanted: &[bool]) {
        if self.unopened.is_some() {
            let parts = self.parts.iter().zip(wanted).filter(|(_, is_wanted)| **is_wanted);
            self.selected = parts.map(|((column, _), _)| *column).collect();
            self.selected.dedup();
        }
    }

    fn advance(&mut self) -> Result<bool> {
        self.row += 1;
        while self.row >= self.batch_rows {
            self.arrays.fill(None);
            let Some(batch) = self.next_batch()? else { return Ok(false) };
            for (column, array) in self.selected.iter().zip(batch.columns()) {
                self.arrays[*column] = Some(array.clone());
            }
            (self.row, self.batch_rows) = (0, batch.num_rows());
        }
        Ok(true)
    }

    fn cell(&self, field: usize) -> Cell<'_> {
        let (column, part) = &self.parts[field];
        let Some(array) = &self.arrays[*column] else { return Cell::Absent };
        let member = |at: usize| cells::cell(array.as_struct().column(at).as_ref(), self.row);
        match part {
            Part::Whole => cells::cell(array.as_ref(), self.row),
            Part::Tensor(tensor) => tensor.cell(cells::cell(array.as_ref(), self.row)),
            Part::Blob | Part::Member(_) | Part::Members(_) if array.is_null(self.row) => {
                Cell::Null
            }
            Part::Blob => Cell::Bytes(array.as_fixed_size_binary().value(self.row)),
            Part::Member(at) => member(*at),
            Part::Members(members) => {
                let fields = array.as_struct().fields();
                object(members.iter().map(|at| (fields[*at].name(), member(*at))))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_panic_of_the_library_is_damage() {
        let outcome = guarded(|| -> Result<(), String> { panic!("an offset is out of bounds") });
        let error = outcome.expect_err("a panic").to_string();
        assert!(error.contains("offsets or lengths"), "{error}");
    }
}
