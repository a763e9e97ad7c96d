//! Writes a checked tree as a message.
//!
//! The service prints a tree, and that text has limits that Milvus lacks. So lists and long strings
//! become parameters, runs of `a == 1 or a == 2` become lists, and very long lists are cut.

use super::terms::{Constant, Node};
use std::collections::HashMap;
use vicinal_api::v1::expression::Kind;
use vicinal_api::v1::{self, FilterOperator as Operator, filter_value};
use vicinal_types::limits::FILTER_LIST_MAX;

/// Bytes of a string that stays in the tree, where the slow log shows it.
const INLINE_BYTES_MAX: usize = 64;

type Parameters = HashMap<String, v1::FilterValue>;

/// The message of a node. It adds the parameters that it names.
pub(super) fn expression(node: Node, parameters: &mut Parameters) -> v1::Expression {
    let (operator, mut operands) = match node {
        Node::Column(name) => return leaf(Kind::Column(name)),
        Node::Constant(constant) => return constant_of(constant, parameters),
        Node::Call { operator, operands, .. } => (operator, operands),
    };
    match (operator, &mut operands[..]) {
        (Operator::Or | Operator::And, _) => chain(operator, operands, parameters),
        (
            Operator::In | Operator::ContainsAny | Operator::ContainsAll,
            [value, Node::Constant(Constant::List(items))],
        ) => listed(operator, value, std::mem::take(items), parameters),
        _ => call(
            operator,
            operands.into_iter().map(|operand| expression(operand, parameters)).collect(),
        ),
    }
}

/// The condition that holds where both do. None holds everywhere.
pub(super) fn both(a: Option<v1::Expression>, b: Option<v1::Expression>) -> Option<v1::Expression> {
    a.into_iter().chain(b).reduce(|a, b| call(Operator::And, vec![a, b]))
}

fn chain(operator: Operator, operands: Vec<Node>, parameters: &mut Parameters) -> v1::Expression {
    let of_run = if operator == Operator::Or { Operator::Equal } else { Operator::NotEqual };
    let (mut operands, mut done) = (operands.into_iter().peekable(), Vec::new());
    while let Some(first) = operands.next() {
        let Some((value, constant)) = tested(&first, of_run) else {
            done.push(expression(first, parameters));
            continue;
        };
        let mut items = Vec::new();
        while let Some((_, next)) =
            operands.peek().and_then(|next| tested(next, of_run)).filter(|next| next.0 == value)
        {
            items.push(next.clone());
            operands.next();
        }
        if items.is_empty() {
            done.push(expression(first, parameters));
            continue;
        }
        items.push(constant.clone());
        let among = listed(Operator::In, value, items, parameters);
        done.push(if operator == Operator::Or { among } else { call(Operator::Not, vec![among]) });
    }
    joined(operator, done)
}

/// The two sides of `value operator constant`, if the constant is no list.
fn tested(node: &Node, wanted: Operator) -> Option<(&Node, &Constant)> {
    let Node::Call { operator, operands, .. } = node else { return None };
    match &operands[..] {
        [_, Node::Constant(Constant::List(_))] => None,
        // Past an array's end, `!=` is false and `not in` is true.
        [Node::Call { operator: Operator::Item, .. }, _] if wanted == Operator::NotEqual => None,
        [value, Node::Constant(constant)] if *operator == wanted => Some((value, constant)),
        _ => None,
    }
}

/// A test of a value against a list of any length.
fn listed(
    operator: Operator,
    value: &Node,
    mut items: Vec<Constant>,
    parameters: &mut Parameters,
) -> v1::Expression {
    // For Milvus this is false even for a null, so `not in []` finds all rows.
    if operator == Operator::In && items.is_empty() {
        return constant_of(Constant::Bool(false), parameters);
    }
    let (value, mut parts) = (expression(value.clone(), parameters), Vec::new());
    while items.len() > FILTER_LIST_MAX {
        parts.push(items.split_off(items.len() - FILTER_LIST_MAX));
    }
    let tests = parts.into_iter().chain([items]).map(|part| {
        call(operator, vec![value.clone(), constant_of(Constant::List(part), parameters)])
    });
    joined(
        if operator == Operator::ContainsAll { Operator::And } else { Operator::Or },
        tests.collect(),
    )
}

fn constant_of(constant: Constant, parameters: &mut Parameters) -> v1::Expression {
    let is_long = constant.as_text().is_some_and(|text| text.len() > INLINE_BYTES_MAX);
    if !is_long && !matches!(constant, Constant::List(_)) {
        return leaf(Kind::Value(value_of(constant)));
    }
    let name = format!("p{}", parameters.len());
    parameters.insert(name.clone(), value_of(constant));
    leaf(Kind::Parameter(name))
}

fn value_of(constant: Constant) -> v1::FilterValue {
    let kind = match constant {
        Constant::Bool(value) => filter_value::Kind::BoolValue(value),
        Constant::Int(value) => filter_value::Kind::IntValue(value),
        Constant::Float(value) => filter_value::Kind::FloatValue(value),
        Constant::Text(value) => filter_value::Kind::StringValue(value),
        Constant::Timestamp(value) => filter_value::Kind::TimestampValue(value),
        Constant::List(items) => filter_value::Kind::ListValue(v1::FilterValues {
            values: items.into_iter().map(value_of).collect(),
        }),
    };
    v1::FilterValue { kind: Some(kind) }
}

fn joined(operator: Operator, mut operands: Vec<v1::Expression>) -> v1::Expression {
    if operands.len() == 1 { operands.swap_remove(0) } else { call(operator, operands) }
}

pub(super) fn call(operator: Operator, operands: Vec<v1::Expression>) -> v1::Expression {
    v1::Expression { kind: Some(Kind::Operator(operator.into())), operands }
}

pub(super) fn leaf(kind: Kind) -> v1::Expression {
    v1::Expression { kind: Some(kind), operands: Vec::new() }
}
