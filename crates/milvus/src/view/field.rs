//! One field, with its parameters read.

use crate::analyzer::Sieve;
use crate::notes::{Notes, column_of};
use crate::pairs;
use crate::proto::schema::{DataType, FieldSchema};
use vicinal_api::v1;
use vicinal_types::Schema;

pub(crate) struct Field {
    pub(crate) id: i64,
    pub(crate) name: String,
    pub(crate) data_type: DataType,
    /// The type of an array's items.
    pub(crate) element_type: DataType,
    /// `id` for the key, and empty for the output of a function.
    pub(crate) column: String,
    pub(crate) is_key: bool,
    pub(crate) is_partition_key: bool,
    pub(crate) is_function_output: bool,
    pub(crate) nullable: bool,
    /// Elements of a dense vector; bits of a binary one.
    pub(crate) dim: usize,
    pub(crate) max_length: Option<usize>,
    pub(crate) max_capacity: Option<usize>,
    /// The metric that a dense column has now.
    pub(crate) metric: Option<v1::Metric>,
    /// The index of its words. For the output of a BM25 function, that of the input.
    pub(crate) text_index: Option<String>,
    /// What the analyzer of those words drops.
    pub(crate) sieve: Sieve,
    /// Whether filters may test its words.
    pub(crate) is_matched: bool,
    /// As it was declared.
    pub(crate) schema: FieldSchema,
}

impl Field {
    pub(super) fn new(field: &FieldSchema, notes: &Notes, schema: &Schema) -> Self {
        let column = column_of(field);
        let number = |key| pairs::get(&field.type_params, key)?.parse().ok();
        let vector = schema.vectors().find(|(dense, _)| dense.name == column).map(|(_, kind)| kind);
        let analyzer =
            input(field, notes).and_then(|input| pairs::get(&input.type_params, "analyzer_params"));
        Self {
            id: field.field_id,
            name: field.name.clone(),
            data_type: field.data_type(),
            element_type: field.element_type(),
            is_key: field.is_primary_key,
            is_partition_key: field.is_partition_key,
            is_function_output: field.is_function_output,
            nullable: field.nullable,
            dim: vector.map_or(0, |kind| kind.dim()),
            max_length: number("max_length"),
            max_capacity: number("max_capacity"),
            metric: vector.map(|kind| v1::Metric::from(kind.metric())),
            text_index: text_index(field, notes, schema),
            sieve: analyzer.map(Sieve::new).unwrap_or_default(),
            is_matched: pairs::is_set(&field.type_params, "enable_match"),
            schema: field.clone(),
            column,
        }
    }

    pub(crate) fn is_vector(&self) -> bool {
        self.is_dense() || self.data_type == DataType::SparseFloatVector
    }

    pub(crate) fn is_dense(&self) -> bool {
        self.metric.is_some()
    }
}

/// The text index that reads the field and nothing else, or the input that the field is made of.
pub(super) fn text_index(field: &FieldSchema, notes: &Notes, schema: &Schema) -> Option<String> {
    let column = column_of(input(field, notes)?);
    let index =
        schema.texts().iter().find(|index| index.columns.len() == 1 && index.reads(&column))?;
    Some(index.name.clone())
}

/// The field that a function makes this one of, or else itself.
fn input<'a>(field: &'a FieldSchema, notes: &'a Notes) -> Option<&'a FieldSchema> {
    match notes.functions.iter().find(|function| function.output_field_names.contains(&field.name))
    {
        Some(function) => notes.field(function.input_field_names.first()?),
        None => Some(field),
    }
}
