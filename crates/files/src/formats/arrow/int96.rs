//! Reads the 96-bit timestamps written by Spark, Hive and Impala as microseconds.
//!
//! By default the reader converts them to nanoseconds, which can overflow 64 bits. For example
//! 9999-12-31, which stands for "no end", would become a day in 1816.

use arrow_schema::{DataType, Field, FieldRef, Schema, TimeUnit};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::basic::Type as PhysicalType;
use parquet::errors::Result;
use parquet::file::reader::ChunkReader;
use std::sync::Arc;

/// The metadata for a reader: the file's footer and the types to read.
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

/// Changes every 96-bit timestamp in the field to microseconds. `leaves` yields the physical types
/// of this field's leaves, then those of later fields.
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
