//! The values that a user has ticked in a facet, as its filter names them.

use vicinal_filter::{Expression, Node, NodeKind, Operator, RowFilter, Value, parse_timestamp};
use vicinal_types::{ScalarType, ScalarValue};

use crate::reads::aggregate::as_written;
use crate::request::groups::{GroupColumn, GroupOrder};

/// How a path spells every item of an array.
const EACH_ITEM: &str = "[*]";

/// Looks through a filter for comparisons with one column or path.
struct Finder<'a> {
    filter: &'a RowFilter,
    /// As [`path_of`](Self::path_of) spells it.
    wanted: String,
    has_unit: bool,
    /// The items of the `any_item` calls around the node, each with its path.
    items: Vec<(&'a str, String)>,
    found: Vec<&'a Value>,
}

/// The constants that a filter compares a facet's values with for equality, ascending. `scalar` is the type
/// of one value, and JSON for a path.
pub(super) fn chosen(filter: &RowFilter, by: &GroupColumn, scalar: ScalarType) -> Vec<ScalarValue> {
    let mut finder = Finder {
        filter,
        wanted: by.column.clone(),
        has_unit: by.unit.is_some(),
        items: Vec::new(),
        found: Vec::new(),
    };
    if scalar == ScalarType::Json
        && let Ok(call) = Expression::parse(&by.column)
        && let Some(path) = finder.path_of(call.root())
    {
        finder.wanted = path;
    }
    finder.visit(filter.expression.root());
    let mut values = Vec::from_iter(finder.found.iter().filter_map(|value| typed(value, scalar)));
    values.sort_by(|a, b| GroupOrder::Key.of_keys(Some(a), Some(b)));
    values.dedup();
    values
}

impl<'a> Finder<'a> {
    fn visit(&mut self, node: &'a Node) {
        use Operator::{
            And, AnyItem, Contains, ContainsAll, ContainsAny, Equal, In, Not, NotEqual, Or,
        };
        let NodeKind::Call(operator, operands) = node.kind() else { return };
        match (operator, &operands[..]) {
            (And | Or | Not, all) => all.iter().for_each(|operand| self.visit(operand)),
            (Equal | NotEqual | In | Contains | ContainsAny | ContainsAll, [first, second]) => {
                for (subject, constants) in [(first, second), (second, first)] {
                    if self.is_wanted(subject) {
                        self.add_constants(constants);
                    }
                }
            }
            (AnyItem, [array, item, condition]) => {
                if let (Some(path), NodeKind::Column(item)) = (self.path_of(array), item.kind()) {
                    self.items.push((item, path + EACH_ITEM));
                    self.visit(condition);
                    self.items.pop();
                }
            }
            _ => {}
        }
    }

    fn is_wanted(&self, mut node: &Node) -> bool {
        if self.has_unit {
            let NodeKind::Call(Operator::DateTrunc, operands) = node.kind() else { return false };
            node = &operands[1];
        }
        let wanted = self.wanted.trim_end_matches(EACH_ITEM);
        self.path_of(node).is_some_and(|path| path.trim_end_matches(EACH_ITEM) == wanted)
    }

    /// A column or a path as a facet names it, such as `meta.sizes[*].name`.
    fn path_of(&self, node: &Node) -> Option<String> {
        match node.kind() {
            NodeKind::Column(name) => {
                let (first, rest) = name.split_at(name.find(['.', '[']).unwrap_or(name.len()));
                let item = self.items.iter().rfind(|(item, _)| *item == first);
                Some(format!("{}{rest}", item.map_or(first, |(_, path)| path)))
            }
            NodeKind::Call(Operator::JsonGet, operands) => {
                let NodeKind::Value(Value::Text(path)) = operands[1].kind() else { return None };
                Some(self.path_of(&operands[0])? + path.strip_prefix('$')?)
            }
            NodeKind::Call(..) | NodeKind::Value(_) | NodeKind::Parameter(_) => None,
        }
    }

    fn add_constants(&mut self, node: &'a Node) {
        let value = match node.kind() {
            NodeKind::Value(value) => Some(value),
            NodeKind::Parameter(name) => self.filter.parameters.get(name),
            NodeKind::Call(Operator::List, items) => {
                return items.iter().for_each(|item| self.add_constants(item));
            }
            NodeKind::Call(..) | NodeKind::Column(_) => None,
        };
        match value {
            Some(Value::List(items)) => self.found.extend(items),
            single => self.found.extend(single),
        }
    }
}

/// A constant in the form that a facet gives its values. None if no such value equals it.
#[expect(clippy::cast_possible_truncation, reason = "it is whole, and fits")]
fn typed(value: &Value, scalar: ScalarType) -> Option<ScalarValue> {
    let is_float = matches!(scalar, ScalarType::Float32 | ScalarType::Float64);
    Some(match value {
        Value::Bool(value) => ScalarValue::Bool(*value),
        Value::Int(value) if is_float => ScalarValue::Float(as_written(*value as f64, scalar)),
        Value::Float(value) if is_float => {
            ScalarValue::Float(Some(as_written(*value, scalar)).filter(|value| value.is_finite())?)
        }
        Value::Int(value) | Value::Timestamp(value) => ScalarValue::Int(*value),
        Value::Float(value) if value.fract() == 0.0 && value.abs() < 9e18 => {
            ScalarValue::Int(*value as i64)
        }
        Value::Float(value) if scalar == ScalarType::Json => ScalarValue::Float(*value),
        Value::Text(text) if scalar == ScalarType::Timestamp => {
            ScalarValue::Int(parse_timestamp(text).ok()?)
        }
        Value::Text(text) => ScalarValue::Text(text.clone()),
        Value::Float(_) | Value::Interval(_) | Value::List(_) => return None,
    })
}
