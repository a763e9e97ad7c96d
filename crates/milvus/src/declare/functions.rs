//! BM25 functions. Their output field has no column: it stands for the text index of their input.

use super::draft::Draft;
use super::fields;
use crate::failure::{Failure, Outcome};
use crate::pairs;
use crate::proto::schema::{DataType, FieldSchema, FunctionSchema, FunctionType};

/// Refuses the functions that call a model or make signatures.
pub(super) fn check_kind(function: &FunctionSchema) -> Outcome<()> {
    match function.r#type() {
        FunctionType::Bm25 => Ok(()),
        FunctionType::Unknown => {
            Err(Failure::invalid(format!("function {} has an unknown type", function.name)))
        }
        kind @ (FunctionType::TextEmbedding
        | FunctionType::Rerank
        | FunctionType::MinHash
        | FunctionType::MolFingerprint) => Err(Failure::unimplemented(format!(
            "functions of type {} in a schema",
            kind.as_str_name()
        ))),
    }
}

/// Adds fields and the functions between them.
pub(super) fn add_with_fields(
    draft: &mut Draft,
    new_fields: Vec<FieldSchema>,
    functions: Vec<FunctionSchema>,
) -> Outcome<()> {
    functions.iter().try_for_each(check_kind)?;
    for mut field in new_fields {
        field.is_function_output =
            functions.iter().any(|function| function.output_field_names.contains(&field.name));
        fields::add(draft, field)?;
    }
    functions.into_iter().try_for_each(|function| add(draft, function))
}

fn add(draft: &mut Draft, mut function: FunctionSchema) -> Outcome<()> {
    let (name, notes) = (&function.name, &draft.notes);
    if name.is_empty() || notes.functions.iter().any(|other| other.name == *name) {
        return Err(Failure::invalid(format!("empty or duplicate function name: {name}")));
    }
    let only = |what: &str, names: &[String]| match names {
        [name] => notes
            .field(name)
            .cloned()
            .ok_or_else(|| Failure::invalid(format!("function {what} field not found: {name}"))),
        _ => Err(Failure::invalid(format!(
            "BM25 function only need 1 {what} field, but got {}",
            names.len()
        ))),
    };
    let input = only("input", &function.input_field_names)?;
    let output = only("output", &function.output_field_names)?;
    let is_taken =
        notes.functions.iter().any(|function| function.output_field_names.contains(&output.name));
    let rules = [
        (!fields::is_text(&input), "BM25 function input field must be a VARCHAR/TEXT field"),
        (
            !pairs::is_set(&input.type_params, "enable_analyzer"),
            "BM25 function input field must set enable_analyzer to true",
        ),
        (
            output.data_type() != DataType::SparseFloatVector,
            "BM25 function output field must be a SparseFloatVector field",
        ),
        (output.nullable, "function output field cannot be nullable"),
        (is_taken, "duplicate function output field"),
        (!output.is_function_output, "function output field must be a new field"),
        (!function.params.is_empty(), "BM25 function accepts no params"),
    ];
    if let Some((_, rule)) = rules.into_iter().find(|(is_broken, _)| *is_broken) {
        return Err(Failure::invalid(format!("{rule}, function name = {name}")));
    }
    fields::index_words(draft, &input)?;
    function.id = draft.notes.take_number().into();
    function.input_field_ids = vec![input.field_id];
    function.output_field_ids = vec![output.field_id];
    draft.notes.functions.push(function);
    Ok(())
}
