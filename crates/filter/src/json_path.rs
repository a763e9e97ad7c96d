//! A path into a JSON column, where a request names a column to group or order by.

use crate::expression::Expression;
use crate::json::{Found, Items, Path};
use crate::tree::{Node, NodeKind, Operator};
use crate::value::Value;
use std::borrow::Cow;
use vicinal_types::{Column, ColumnType, ScalarType, Schema, limits};

/// The place of a value in the documents of a column.
#[derive(Clone, Debug)]
pub struct JsonPath {
    path: Path,
    /// For each `[*]`, the path that goes on in every item.
    within_items: Vec<Path>,
}

/// Stands for every item of an array.
const EACH_ITEM: &str = "[*]";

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
            return Ok(Some((column, Self { path: Path::parse(path)?, within_items: Vec::new() })));
        }
        Ok(None)
    }

    /// The same, or a path through every item of an array, such as `attributes[*].value`. Such a path
    /// has only [`keys`](Self::keys).
    ///
    /// # Errors
    /// What is wrong with the path.
    pub fn named_with_items<'a>(
        schema: &'a Schema,
        name: &str,
    ) -> Result<Option<(&'a Column, Self)>, String> {
        let plain = Self::named(schema, name);
        let (Err(_), Some((start, rest))) = (&plain, name.split_once(EACH_ITEM)) else {
            return plain;
        };
        let (column, path) = start.split_at(start.find(['.', '[']).unwrap_or(start.len()));
        let Some(column) = json_column(schema, column) else { return plain };
        let parse = |path: &str| Path::parse(&format!("${path}"));
        let pieces = rest.splitn(limits::JSON_DEPTH_MAX, EACH_ITEM);
        let within_items = pieces.map(parse).collect::<Result<_, _>>()?;
        Ok(Some((column, Self { path: parse(path)?, within_items })))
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
        key_of(self.path.find(document, Items::Counted))
    }

    /// The same, or the items if it is an array.
    pub fn keys<'a>(&self, document: &'a str) -> Vec<JsonKey<'a>> {
        let mut keys = Vec::new();
        add_keys(document, &self.path, &self.within_items, &mut keys);
        keys
    }
}

fn add_keys<'a>(
    document: &'a str,
    path: &Path,
    within_items: &[Path],
    keys: &mut Vec<JsonKey<'a>>,
) {
    let items = if within_items.is_empty() { Items::Read } else { Items::Spelled };
    match (path.find(document, items), within_items) {
        (Found::Array(_, items), []) => keys.extend(items.into_iter().map(key_of)),
        (other, []) => keys.push(key_of(other)),
        (Found::Array(_, items), [next, later @ ..]) => {
            for item in items {
                if let Found::Text(Cow::Borrowed(item)) = item {
                    add_keys(item, next, later, keys);
                }
            }
        }
        (_, [_, ..]) => {}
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
