//! Recognises the parts of the language that earlier releases lack.
//!
//! It needs no schema, because a row rule is stored before it meets one.

use crate::expression::Expression;
use crate::parameters::Parameters;
use crate::tree::{Node, NodeKind, Operator};
use crate::value::Value;

/// The operators that came with 0.23.0.
const SECOND: [Operator; 16] = [
    Operator::Ln,
    Operator::Exp,
    Operator::Sqrt,
    Operator::Pow,
    Operator::Abs,
    Operator::Min,
    Operator::Max,
    Operator::Coalesce,
    Operator::If,
    Operator::Decay,
    Operator::GeoDistance,
    Operator::GeoInBox,
    Operator::AnyItem,
    Operator::Lower,
    Operator::Upper,
    Operator::Ilike,
];

impl Expression {
    /// Whether it has what came with 0.22.0: `item`, a function of bits, arithmetic on JSON, or a
    /// list that stands for an array.
    pub fn is_extended(&self, parameters: &Parameters) -> bool {
        is_extended(self.root(), parameters)
    }

    /// Whether it has what came with 0.23.0: a function of numbers, places or letters, `if`,
    /// `coalesce`, `any_item` or `ilike`.
    pub fn has_second_extension(&self) -> bool {
        let mut has = false;
        self.root().visit(&mut |kind| {
            has |= matches!(kind, NodeKind::Call(operator, _) if SECOND.contains(operator));
        });
        has
    }
}

/// Judges a node where the first releases took no list.
fn is_extended(node: &Node, parameters: &Parameters) -> bool {
    let (operator, operands) = match node.kind() {
        NodeKind::Call(operator, operands) => (operator, &operands[..]),
        NodeKind::Parameter(name) => return parameters.get(name).is_some_and(is_list),
        NodeKind::Column(_) | NodeKind::Value(_) => return false,
    };
    let any = |nodes: &[Node]| nodes.iter().any(|node| is_extended(node, parameters));
    match (operator, operands) {
        (
            Operator::List
            | Operator::Item
            | Operator::BitAnd
            | Operator::BitOr
            | Operator::BitXor
            | Operator::ShiftLeft
            | Operator::ShiftRight,
            _,
        ) => true,
        (
            Operator::Add
            | Operator::Subtract
            | Operator::Multiply
            | Operator::Divide
            | Operator::Remainder
            | Operator::Negate,
            _,
        ) => operands.iter().any(|operand| operand.calls(Operator::JsonGet)) || any(operands),
        (Operator::In | Operator::ContainsAny | Operator::ContainsAll, [value, list]) => {
            let in_list = match list.kind() {
                NodeKind::Call(_, items) => any(items),
                NodeKind::Parameter(name) => {
                    matches!(parameters.get(name), Some(Value::List(of)) if of.iter().any(is_list))
                }
                NodeKind::Column(_) | NodeKind::Value(_) => false,
            };
            in_list || is_extended(value, parameters)
        }
        _ => any(operands),
    }
}

fn is_list(value: &Value) -> bool {
    matches!(value, Value::List(_))
}
