//! The types in which the columns of Parquet are read, where the library's own choice would harm.
//!
//! * The 96-bit timestamps of Spark, Hive and Impala become microseconds. As nanoseconds they can
//!   overflow 64 bits: 9999-12-31, which stands for "no end", would become a day in 1816.
//! * Strings and blobs become views. Otherwise a long value of a dictionary is copied for each row.

use arrow_schema::{DataType, Field, FieldRef, Schema, TimeUnit};
use parquet::arrow::arrow_reader::{ArrowReaderMetadata, ArrowReaderOptions};
use parquet::arrow::parquet_to_arrow_schema;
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
    let is_changed = |leaf| matches!(leaf, PhysicalType::INT96 | PhysicalType::BYTE_ARRAY);
    if !leaves.clone().any(is_changed) {
        return Ok(metadata);
    }
    let fields = metadata.schema().fields().iter().map(|field| as_read(field, &mut leaves));
    let schema = Arc::new(Schema::new(fields.collect::<Vec<_>>()));
    ArrowReaderMetadata::try_new(Arc::clone(metadata.metadata()), options.with_schema(schema))
}

/// The types to read, with what Arrow's writer has noted for each column.
pub(super) fn with_extensions(metadata: &ArrowReaderMetadata) -> Schema {
    let pairs = metadata.metadata().file_metadata().key_value_metadata();
    // The rows can be read without these notes, so a writer that garbles them is no reason to stop.
    let written = parquet_to_arrow_schema(metadata.parquet_schema(), pairs).ok();
    let fields = metadata.schema().fields().iter().map(|field| {
        let noted = written.as_ref().and_then(|schema| schema.field_with_name(field.name()).ok());
        Field::clone(field).with_metadata(noted.unwrap_or(field).metadata().clone())
    });
    Schema::new(fields.collect::<Vec<_>>())
}

/// The field with the types to read. `leaves` yields the physical types of its leaves, then those
/// of later fields.
fn as_read(field: &FieldRef, leaves: &mut impl Iterator<Item = PhysicalType>) -> FieldRef {
    #[expect(clippy::wildcard_enum_match_arm, reason = "Arrow's other types hold no fields")]
    let kind = match field.data_type() {
        DataType::List(item) => DataType::List(as_read(item, leaves)),
        DataType::Map(entries, sorted) => DataType::Map(as_read(entries, leaves), *sorted),
        DataType::Struct(fields) => {
            DataType::Struct(fields.iter().map(|field| as_read(field, leaves)).collect())
        }
        single => match leaves.next() {
            Some(PhysicalType::INT96) => DataType::Timestamp(TimeUnit::Microsecond, None),
            Some(PhysicalType::BYTE_ARRAY) if *single == DataType::Utf8 => DataType::Utf8View,
            Some(PhysicalType::BYTE_ARRAY) if *single == DataType::Binary => DataType::BinaryView,
            Some(_) | None => single.clone(),
        },
    };
    Arc::new(Field::clone(field).with_data_type(kind))
}
