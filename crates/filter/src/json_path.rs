//! A path into a JSON column, where a request names a column to group or order by.

use crate::expression::Expression;
use crate::json::{Found, Items, Path};
use crate::tree::{Node, NodeKind, Operator};
use crate::value::Value;
use std::borrow::Cow;
use vicinal_types::{Column, ColumnType, ScalarType, Schema};

/// The place of a value in the documents of a column.
#[derive(Clone, Debug)]
pub struct JsonPath(Path);

/// A value that rows can be grouped by.
#[derive(Clone, Debug, PartialEq)]
pub enum JsonKey<'a> {
    /// Also a missing value, an object and an array.
    Null,
    /// true or false.
    Bool(bool),
    /// A whole number, however it is written.
    Int(i64),
    /// Any other number.
    Float(f64),
    /// A string.
    Text(Cow<'a, str>),
}

impl JsonPath {
    /// Reads `meta.brand` or `json_get(meta, '$.brand')`. None if it names no JSON column in one of these ways.
    ///
    /// # Errors
    /// What is wrong with the path.
    pub fn named<'a>(schema: &'a Schema, name: &str) -> Result<Option<(&'a Column, Self)>, String> {
        let root = Self::dotted(schema, name)
            .or_else(|| Some(Expression::parse(name).ok()?.root().clone()));
        if let Some(NodeKind::Call(Operator::JsonGet, operands)) = root.as_ref().map(Node::kind)
            && let [NodeKind::Column(column), NodeKind::Value(Value::Text(path))] =
                [0, 1].map(|at| operands[at].kind())
            && let Some(column) = json_column(schema, column)
        {
            return Ok(Some((column, Self(Path::parse(path)?))));
        }
        Ok(None)
    }

    /// The call of `json_get` that `meta.brand` stands for.
    pub(crate) fn dotted(schema: &Schema, name: &str) -> Option<Node> {
        let (column, path) = name.split_at(name.find(['.', '['])?);
        json_column(schema, column).filter(|_| schema.column(name).is_none())?;
        let path = Node::value(Value::Text(format!("${path}")));
        Some(Node::call(Operator::JsonGet, vec![Node::column(column), path]))
    }

    /// The value in a document.
    pub fn key<'a>(&self, document: &'a str) -> JsonKey<'a> {
        key_of(self.0.find(document, Items::Counted))
    }

    /// The same, or the items if it is an array.
    pub fn keys<'a>(&self, document: &'a str) -> Vec<JsonKey<'a>> {
        match self.0.find(document, Items::Read) {
            Found::Array(_, items) => items.into_iter().map(key_of).collect(),
            other @ (Found::Null
            | Found::Bool(_)
            | Found::Int(_)
            | Found::Float(_)
            | Found::Text(_)
            | Found::Object) => vec![key_of(other)],
        }
    }
}

fn json_column<'a>(schema: &'a Schema, name: &str) -> Option<&'a Column> {
    schema
        .column(name)
        .filter(|of| matches!(of.kind, ColumnType::Scalar { scalar: ScalarType::Json, .. }))
}

fn key_of(found: Found<'_>) -> JsonKey<'_> {
    match found {
        Found::Bool(value) => JsonKey::Bool(value),
        Found::Int(value) => JsonKey::Int(value),
        #[expect(clippy::cast_possible_truncation, reason = "it is whole, and fits")]
        Found::Float(value) if value.fract() == 0.0 && value.abs() < 9e18 => {
            JsonKey::Int(value as i64)
        }
        Found::Float(value) => JsonKey::Float(value),
        Found::Text(text) => JsonKey::Text(text),
        Found::Null | Found::Array(..) | Found::Object => JsonKey::Null,
    }
}
