//! The values in the stages of a search, from the file of `--query` or from flags.

use super::vectors::{FileRow, Stored, StoredRow};
use serde::Deserialize;
use serde_json::Value;
use std::path::Path;
use vicinal_api::v1;
use vicinal_client::proto::CollectionSpec;
use vicinal_client::{Filter, SparseVector, Vectors};
use vicinal_files::parse_sparse;
use vicinal_forms::{Values, at, parameter_names};
use vicinal_terminal::collection_file::read_yaml;
use vicinal_terminal::connection::parse_ids;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::filter::value_of;
use vicinal_terminal::flags::{split_ids, vector_column};
use vicinal_terminal::tenant::Keyed;

/// Ids stay texts, so that YAML does not read `007` as a number.
pub(crate) type Stage = vicinal_forms::Stage<Value, String>;

/// Reads a tree, with the vectors that it names by file or id.
pub(super) async fn read(path: &Path, stored: Stored<'_>) -> Result<v1::Query, Failure> {
    if matches!(path.try_exists(), Ok(false)) {
        return Err(Failure::file(
            path,
            "there is no such file for --query; --text searches by words",
        ));
    }
    let tree = message(&read_yaml(path)?, path.parent().unwrap_or(path), stored).await;
    tree.map_err(|reason| Failure::file(path, reason))
}

/// The message of a tree, whose files are in `folder`.
pub(crate) async fn message(
    tree: &Stage,
    folder: &Path,
    stored: Stored<'_>,
) -> Result<v1::Query, Failure> {
    let mut all = Vec::new();
    for (place, stage) in tree.stages(String::new()).map_err(Failure::new)? {
        let placed =
            |reason| if place.is_empty() { reason } else { Failure::new(at(&place, reason)) };
        all.push(values(stage, folder, stored).await.map_err(placed)?);
    }
    tree.message(&mut all.into_iter()).map_err(Failure::new)
}

async fn values(stage: &Stage, folder: &Path, stored: Stored<'_>) -> Result<Values, Failure> {
    let column = stage.column.as_deref().unwrap_or_default();
    let vector = match (&stage.id, &stage.file, &stage.vector) {
        (Some(id), ..) => Some(StoredRow { id, column }.read(stored).await?),
        (None, Some(file), _) => {
            let row = (!stage.all_rows).then(|| stage.row.unwrap_or(0));
            Some(FileRow { file: &folder.join(file), row, column: None, format: None }.read()?)
        }
        (None, None, Some(given)) => {
            Some(vectors(given).map_err(|reason| Failure::new(at("vector", reason)))?)
        }
        (None, None, None) => None,
    };
    let mut values = Values {
        vector: vector.map(Into::into),
        parameters: parameters(stage)?.parameters,
        ..Values::default()
    };
    if stage.has_examples() {
        let described = stored.collection.describe().await?;
        let own = stage.key.as_ref().map(|text| Keyed::parse(text, &described)).transpose()?;
        values.key = own.as_ref().or(stored.tenant).map(|tenant| tenant.key.clone().into());
        let spec = described.spec.unwrap_or_default();
        let side = |given: &Option<Value>| {
            given.as_ref().map(|given| examples(given, &spec, column)).transpose()
        };
        (values.like, values.unlike) = (side(&stage.like)?, side(&stage.unlike)?);
    }
    Ok(values)
}

/// A filter with the parameters that the stage names.
fn parameters(stage: &Stage) -> Result<v1::Filter, Failure> {
    let mut filter = Filter::new("");
    let Some(given) = &stage.parameters else { return Ok(filter.into()) };
    let given =
        given.as_object().ok_or_else(|| Failure::new("params: write them as { NAME: VALUE }"))?;
    let texts = [&stage.filter, &stage.scope, &stage.formula].into_iter().flatten();
    for (name, value) in
        texts.flat_map(|text| parameter_names(text)).filter_map(|name| given.get_key_value(name))
    {
        let wrong = |reason| Failure::new(format!("params.{name}: {reason}"));
        filter = filter.parameter(name, value_of(&value.to_string()).map_err(wrong)?);
    }
    Ok(filter.into())
}

/// Reads numbers, lists of them, or a sparse vector.
fn vectors(given: &Value) -> Result<Vectors, Failure> {
    if given.is_object() {
        Ok(sparse(given)?.into())
    } else if given.get(0).is_some_and(Value::is_array) {
        Ok(Vectors::of_lists([Vec::<Vec<f32>>::deserialize(given).map_err(Failure::new)?])?)
    } else {
        Ok(Vec::<f32>::deserialize(given).map_err(Failure::new)?.into())
    }
}

fn sparse(members: &Value) -> Result<SparseVector, Failure> {
    // YAML takes `{7:0.5}` for one key without a value.
    if members.as_object().is_some_and(|members| members.values().any(Value::is_null)) {
        return Err(Failure::new("write a space behind each colon: { 7: 0.5 }"));
    }
    parse_sparse(&members.to_string()).map_err(Failure::new)
}

/// Reads an example, or a list of them. A list or a map among them is a vector.
fn examples(given: &Value, spec: &CollectionSpec, column: &str) -> Result<v1::Examples, Failure> {
    let (mut ids, mut dense, mut others) = (Vec::new(), Vec::<Vec<f32>>::new(), Vec::new());
    for example in given.as_array().map_or(std::slice::from_ref(given), Vec::as_slice) {
        match example {
            Value::String(id) => ids.push(id.clone()),
            Value::Number(id) => ids.push(id.to_string()),
            Value::Array(_) => dense.push(Vec::deserialize(example).map_err(Failure::new)?),
            Value::Object(_) => others.push(sparse(example)?),
            Value::Null | Value::Bool(_) => {
                return Err(Failure::new(format!(
                    "the example {example} is no id or vector; put an id in quotes"
                )));
            }
        }
    }
    let vectors = match (dense.is_empty(), others.is_empty()) {
        (true, true) => None,
        (true, false) => Some(Vectors::sparse(others)),
        (false, true) => Some(joined(&dense, spec, column)?),
        (false, false) => return Err(Failure::new("the examples mix dense and sparse vectors")),
    };
    let ids = (!ids.is_empty()).then(|| parse_ids(&split_ids(&ids, spec), spec)).transpose()?;
    Ok(v1::Examples { ids: ids.map(Into::into), vectors: vectors.map(Into::into) })
}

/// Dense examples go out one after another, so the server cannot tell where each ends.
fn joined(dense: &[Vec<f32>], spec: &CollectionSpec, column: &str) -> Result<Vectors, Failure> {
    let name = vector_column(spec, column)?;
    let dim =
        spec.vectors.iter().find(|column| column.name == name).map_or(0, |column| column.dimension);
    if let Some(len) = dense.iter().map(Vec::len).find(|len| *len != dim as usize) {
        return Err(Failure::new(format!(
            "an example has {len} dimensions, column `{name}` takes {dim}"
        )));
    }
    Ok(dense.concat().into())
}
