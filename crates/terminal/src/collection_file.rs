//! The YAML file that declares a collection.

pub mod index_section;
pub mod printing;

use crate::failure::Failure;
use crate::flags::no_dense_vectors;
use serde::Deserialize;
use serde::de::DeserializeOwned;
use std::path::Path;
use vicinal_api::v1;
use vicinal_client::{
    ArrayItem, CollectionSpec, ScalarType, ScalarValue, SegmentLimits, VectorType,
};
use vicinal_config::{parse_yaml, yaml_text};
use vicinal_files::{Choices, VectorChoice};
use vicinal_filter::moment;
use vicinal_forms::Declaration;
use vicinal_types::IndexSpec;

/// A declared collection; configs/collection.yaml shows every key.
#[derive(Debug, PartialEq)]
pub struct CollectionFile {
    /// The collection's name.
    pub collection: String,
    /// `None` leaves the database to the command.
    pub database: Option<String>,
    message: v1::CollectionSpec,
}

/// The one key that a file must have.
#[derive(Deserialize)]
struct Named {
    collection: String,
}

impl CollectionFile {
    /// Reads a file. Errors name the line or the key.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        Self::parse(&read_text(path)?).map_err(|reason| Failure::file(path, reason))
    }

    /// Reads the text of such a file.
    pub fn parse(text: &str) -> Result<Self, String> {
        let declared: Declaration<ScalarValue, IndexSpec> = parse_yaml(text)?;
        let (Named { collection }, database) = (parse_yaml(text)?, declared.database.clone());
        let message = declared.message(String::new(), default_of);
        let mut message = message.map_err(|error| error.to_string())?;
        // Unlike the JSON of a request, a section of a file has the defaults of the keys that it lacks.
        message.segments =
            message.segments.map(|given| given.read(SegmentLimits::default()).into());
        for column in &mut message.vectors {
            column.index.iter_mut().for_each(|index| index.dimensions = Some(index.dimensions()));
            column.any_metric.take_if(|is_any| !*is_any);
        }
        Ok(Self { collection, database, message })
    }

    /// The declaration as the client sends it.
    pub fn spec(&self) -> CollectionSpec {
        v1::CollectionSpec { name: self.collection.clone(), ..self.message.clone() }.into()
    }

    /// The vector column of that name, or the only one: its name, type and declared index.
    pub fn vector(
        &self,
        name: Option<&str>,
    ) -> Result<(&str, VectorType, Option<IndexSpec>), Failure> {
        let (collection, dense) = (&self.collection, &self.message.vectors);
        if dense.is_empty() {
            return Err(no_dense_vectors(collection));
        }
        let found = match name {
            Some(name) => dense.iter().find(|vector| vector.name == name),
            None => dense.first().filter(|_| dense.len() == 1),
        };
        let Some(vector) = found else {
            let names = Vec::from_iter(dense.iter().map(|vector| vector.name.as_str())).join(", ");
            return Err(Failure::new(format!(
                "collection `{collection}` declares the vector columns {names}; say with --column which of them"
            )));
        };
        let kind = kind_of(vector.dimension, vector.element(), vector.metric());
        let kind = kind.ok_or_else(|| {
            Failure::new(format!("vectors.{}: `dimension` is missing", vector.name))
        })?;
        Ok((
            &vector.name,
            kind,
            vector.index.map(v1::IndexSpec::read_whole).transpose().map_err(Failure::new)?,
        ))
    }

    /// The names of the sparse columns.
    pub fn sparse_names(&self) -> impl Iterator<Item = &str> {
        self.message.sparse.iter().flat_map(|all| &all.columns).map(|column| column.name.as_str())
    }

    /// The names of the columns with several vectors a row.
    pub fn multi_names(&self) -> impl Iterator<Item = &str> {
        self.message.multi.iter().flat_map(|all| &all.columns).map(|column| column.name.as_str())
    }

    /// The types of their vectors.
    pub fn multi_kinds(&self) -> impl Iterator<Item = VectorType> {
        let columns = self.message.multi.iter().flat_map(|all| &all.columns);
        columns.filter_map(|column| kind_of(column.dimension, column.element(), column.metric()))
    }

    /// Adds the shard key, the sparse and multi-vector columns and the first text index to choices
    /// that name none.
    pub fn complete(&self, choices: &mut Choices) {
        let is_kept = |name: &&str| choices.leave_out.iter().all(|left| left != name);
        let chosen = |name: &str| VectorChoice { from: name.to_owned(), name: None };
        if choices.shard_key.is_none() {
            let key = self.message.scaling.as_ref().map(|scaling| scaling.shard_key.as_str());
            choices.shard_key =
                key.filter(|key| !key.is_empty() && is_kept(key)).map(str::to_owned);
        }
        if choices.multi.is_empty() {
            choices.multi.extend(self.multi_names().filter(is_kept).map(chosen));
        }
        if choices.sparse.is_empty() {
            choices.sparse.extend(self.sparse_names().filter(is_kept).map(chosen));
        }
        if choices.text.columns.is_empty() {
            let first = self.message.texts.iter().filter_map(|all| all.indexes.first());
            let kept =
                first.flat_map(|index| &index.columns).filter(|column| is_kept(&&*column.name));
            choices.text.columns.extend(kept.map(|column| (column.name.clone(), column.weight)));
        }
    }

    /// Makes a column the shard key, which takes no nulls and has no default.
    pub fn make_shard_key(&mut self, name: &str) {
        name.clone_into(&mut self.message.scaling.get_or_insert_default().shard_key);
        for column in self.message.columns.iter_mut().filter(|column| column.name == name) {
            (column.nullable, column.default_value) = (false, None);
        }
    }
}

/// Reads a file of YAML. Errors name the file, the line and the key.
pub fn read_yaml<T: DeserializeOwned>(path: &Path) -> Result<T, Failure> {
    parse_yaml(&read_text(path)?).map_err(|reason| Failure::file(path, reason))
}

fn read_text(path: &Path) -> Result<String, Failure> {
    let file = std::fs::read(path).map_err(|error| Failure::file(path, error))?;
    yaml_text(file).map_err(|reason| Failure::file(path, reason))
}

fn kind_of(dimension: u32, element: v1::ElementType, metric: v1::Metric) -> Option<VectorType> {
    let (element, metric) =
        (v1::ElementType::read(element.into()), v1::Metric::read(metric.into()));
    VectorType::new(dimension, element.ok()??, metric.ok()??).ok()
}

/// Converts a default to the column's type, with timestamps as microseconds.
fn default_of(value: ScalarValue, scalar: ScalarType) -> Result<ScalarValue, String> {
    let is_of_moments = scalar.item().map_or(scalar, ArrayItem::scalar) == ScalarType::Timestamp;
    let value = if is_of_moments { moment_of(value)? } else { value };
    scalar.value(value).map_err(|error| error.to_string())
}

fn moment_of(value: ScalarValue) -> Result<ScalarValue, String> {
    let micros = match &value {
        ScalarValue::Int(number) => moment::from_number(*number),
        ScalarValue::Text(text) => moment::from_text(text),
        ScalarValue::Array(items) => {
            let items = items.iter().cloned().map(moment_of);
            return items.collect::<Result<_, _>>().map(ScalarValue::Array);
        }
        // The column's type refuses it.
        ScalarValue::Bool(_) | ScalarValue::Float(_) => return Ok(value),
    };
    let wrong = || format!("{value} is no timestamp, {}", moment::WRITTEN);
    micros.map(ScalarValue::Int).ok_or_else(wrong)
}

#[cfg(test)]
mod tests;
