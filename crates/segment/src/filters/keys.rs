//! The values of the shard key that a filter allows.

use crate::names::has_text_keys;
use std::collections::BTreeSet;
use vicinal_filter::{Expression, Node, NodeKind, Operator, Parameters, RowFilter, Value};
use vicinal_types::{Column, Result, Schema, TenantKey};

/// The name of the parameter in [`filter_of_keys`].
const PARAMETER: &str = "keys";

/// The keys that a condition allows.
struct Allowed {
    keys: BTreeSet<TenantKey>,
    /// Whether every row with one of them passes.
    is_all: bool,
}

/// A filter, and the shard key of its collection.
#[derive(Clone, Copy)]
struct Reading<'a> {
    key: &'a Column,
    parameters: &'a Parameters,
}

/// The keys that the rows of a filter can have, ascending. None if it does not fix them.
pub fn fixed_keys(schema: &Schema, filter: &RowFilter) -> Option<Vec<TenantKey>> {
    let reading = Reading { key: schema.shard_key()?, parameters: &filter.parameters };
    Some(reading.allowed(filter.expression.root())?.keys.into_iter().collect())
}

/// What is left of a filter for rows that have one of its [keys](fixed_keys). None if all of them pass.
///
/// # Errors
/// `Invalid` if it is past a limit.
pub fn without_keys(schema: &Schema, filter: &RowFilter) -> Result<Option<RowFilter>> {
    let Some(key) = schema.shard_key() else { return Ok(Some(filter.clone())) };
    let (reading, root) =
        (Reading { key, parameters: &filter.parameters }, filter.expression.root());
    let conditions = match root.kind() {
        NodeKind::Call(Operator::And, all) => &all[..],
        NodeKind::Call(..) | NodeKind::Column(_) | NodeKind::Value(_) | NodeKind::Parameter(_) => {
            std::slice::from_ref(root)
        }
    };
    let (met, left): (Vec<_>, Vec<_>) =
        conditions.iter().partition(|node| reading.allowed(node).is_some_and(|of| of.is_all));
    // A parameter that nothing uses stays, so that the filter is refused as usual.
    let mut spent = BTreeSet::new();
    for node in &met {
        each_parameter(node, &mut |name| _ = spent.insert(name));
    }
    for node in &left {
        each_parameter(node, &mut |name| _ = spent.remove(name));
    }
    let parameters = filter.parameters.chosen(|name| !spent.contains(name));
    let root = match left[..] {
        [] if parameters.is_empty() => return Ok(None),
        [] => return Ok(Some(filter.clone())),
        [only] => only.clone(),
        _ => Node::call(Operator::And, left.into_iter().cloned().collect()),
    };
    Ok(Some(RowFilter { expression: Expression::new(root)?, parameters }))
}

/// A filter for the rows of some tenants.
///
/// # Errors
/// `Invalid` if it is past a limit.
pub fn filter_of_keys(key: &Column, keys: &[TenantKey]) -> Result<RowFilter> {
    let value = |key: &TenantKey| match key {
        TenantKey::Int(key) => Value::Int(*key),
        TenantKey::Str(key) => Value::Text(key.clone()),
    };
    let root = Node::call(Operator::In, vec![Node::column(&key.name), Node::parameter(PARAMETER)]);
    let values = Value::List(keys.iter().map(value).collect());
    let parameters = Parameters::from([(PARAMETER.to_owned(), values)]);
    Ok(RowFilter { expression: Expression::new(root)?, parameters })
}

impl Reading<'_> {
    fn allowed(self, node: &Node) -> Option<Allowed> {
        let NodeKind::Call(operator, operands) = node.kind() else { return None };
        let is_key =
            |node: &Node| matches!(node.kind(), NodeKind::Column(of) if *of == self.key.name);
        let keys = match (operator, &operands[..]) {
            (Operator::Equal, [key, value] | [value, key]) if is_key(key) => {
                BTreeSet::from([self.key_of(self.value(value)?)?])
            }
            (Operator::In, [key, list]) if is_key(key) => self.listed(list)?,
            (Operator::And, all) => {
                let keys = all.iter().filter_map(|node| Some(self.allowed(node)?.keys));
                return keys.reduce(|a, b| &a & &b).map(|keys| Allowed { keys, is_all: false });
            }
            (Operator::Or, all) => {
                let none = Allowed { keys: BTreeSet::new(), is_all: true };
                return all.iter().try_fold(none, |mut all, node| {
                    let own = self.allowed(node)?;
                    all.keys.extend(own.keys);
                    Some(Allowed { is_all: all.is_all && own.is_all, ..all })
                });
            }
            _ => return None,
        };
        Some(Allowed { keys, is_all: true })
    }

    fn listed(self, list: &Node) -> Option<BTreeSet<TenantKey>> {
        if let NodeKind::Call(Operator::List, items) = list.kind() {
            return items.iter().map(|item| self.key_of(self.value(item)?)).collect();
        }
        let Value::List(values) = self.value(list)? else { return None };
        values.iter().map(|value| self.key_of(value)).collect()
    }

    fn value<'n>(self, node: &'n Node) -> Option<&'n Value>
    where
        Self: 'n,
    {
        match node.kind() {
            NodeKind::Value(value) => Some(value),
            NodeKind::Parameter(name) => self.parameters.get(name),
            NodeKind::Column(_) | NodeKind::Call(..) => None,
        }
    }

    /// None for a value of another type. The filter's own check judges that.
    fn key_of(self, value: &Value) -> Option<TenantKey> {
        match (value, has_text_keys(self.key)) {
            (Value::Int(key), false) => Some(TenantKey::Int(*key)),
            (Value::Text(key), true) => Some(TenantKey::Str(key.clone())),
            _ => None,
        }
    }
}

fn each_parameter<'a>(node: &'a Node, visit: &mut impl FnMut(&'a str)) {
    match node.kind() {
        NodeKind::Parameter(name) => visit(name),
        NodeKind::Call(_, operands) => {
            operands.iter().for_each(|operand| each_parameter(operand, visit))
        }
        NodeKind::Column(_) | NodeKind::Value(_) => {}
    }
}
