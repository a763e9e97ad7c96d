//! Moments of 96 bits, which Spark, Hive and Impala write, as microseconds.
//!
//! Left to itself the reader makes nanoseconds of them, and those that 64 bits do not hold
//! come out as others: 9999-12-31, which stands for "no end", as a day of 1816.

use arrow_schema::{DataType, Field, FieldRef, Schema, TimeUnit};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::basic::Type as PhysicalType;
use parquet::errors::Result;
use parquet::file::reader::ChunkReader;
use std::sync::Arc;

/// What a reader of the file has to know: its footer, and the types to read.
pub(super) fn metadata<R: ChunkReader>(input: &R) -> Result<ArrowReaderMetadata> {
    // Parquet's own types are fewer than Arrow's: no dictionaries, one kind
    // of list, one kind of string.
    let options = ArrowReaderOptions::new().with_skip_arrow_metadata(true);
    let metadata = ArrowReaderMetadata::load(input, options.clone())?;
    let columns = metadata.parquet_schema().columns();
    let mut leaves = columns.iter().map(|column| column.physical_type());
    if leaves.clone().all(|leaf| leaf != PhysicalType::INT96) {
        return Ok(metadata);
    }
    let fields = metadata.schema().fields().iter().map(|field| in_micros(field, &mut leaves));
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    ArrowReaderMetadata::try_new(Arc::clone(metadata.metadata()), options.with_schema(schema))
}

/// The field with microseconds wherever the file has 96 bits; `leaves` are the file's own
/// types of what is in the field, and then of what follows.
fn in_micros(field: &FieldRef, leaves: &mut impl Iterator<Item = PhysicalType>) -> FieldRef {
    #[expect(clippy::wildcard_enum_match_arm, reason = "Arrow's other types hold no fields")]
    let kind = match field.data_type() {
        DataType::List(item) => DataType::List(in_micros(item, leaves)),
        DataType::Map(entries, sorted) => DataType::Map(in_micros(entries, leaves), *sorted),
        DataType::Struct(fields) => {
            DataType::Struct(fields.iter().map(|field| in_micros(field, leaves)).collect())
        }
        single => match leaves.next() {
            Some(PhysicalType::INT96) => DataType::Timestamp(TimeUnit::Microsecond, None),
            Some(_) | None => single.clone(),
        },
    };
    Arc::new(Field::clone(field).with_data_type(kind))
}
