//! A filter as a request gives it, before it is checked against a schema.

use crate::allowance::{Allowance, bytes_of};
use crate::error::FilterError;
use crate::expression::Expression;
use crate::parameters::Parameters;
use crate::tree::{Node, NodeKind, Operator};
use crate::value::Value;

/// A row filter: a condition as it was written, and the values of its parameters.
#[derive(Clone, Debug, PartialEq)]
pub struct RowFilter {
    /// The condition.
    pub expression: Expression,
    /// A value for each parameter, no more and no fewer.
    pub parameters: Parameters,
}

impl RowFilter {
    /// A condition without parameters.
    pub fn new(expression: Expression) -> Self {
        Self { expression, parameters: Parameters::new() }
    }

    /// A filter for the rows that pass both. Their parameters stay apart, whatever their names.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn and(&self, other: &Self) -> Result<Self, FilterError> {
        let sides = [("r_", self), ("f_", other)];
        let roots = sides.map(|(prefix, side)| prefixed(side.expression.root(), prefix));
        let mut parameters = Parameters::new();
        for (prefix, side) in sides {
            parameters.add_prefixed(prefix, &side.parameters);
        }
        let expression = Expression::new(Node::call(Operator::And, roots.into()))?;
        Ok(Self { expression, parameters })
    }

    /// The same filter with a fixed value of `now()`, in microseconds since 1970.
    ///
    /// # Errors
    /// If it is past a limit.
    pub fn at(self, now: i64) -> Result<Self, FilterError> {
        if !self.expression.uses_now() {
            return Ok(self);
        }
        let mut parameters = Parameters::from([(NOW.to_owned(), Value::Timestamp(now))]);
        parameters.add_prefixed("f_", &self.parameters);
        let root = with_fixed_now(&prefixed(self.expression.root(), "f_"));
        Ok(Self { expression: Expression::new(root)?, parameters })
    }

    /// Refuses a filter that would take too much memory with a copy of each parameter at each use.
    /// It is for callers that walk a filter before it is checked against a schema.
    ///
    /// # Errors
    /// With the limit.
    pub fn check_uses(&self) -> Result<(), FilterError> {
        let (mut allowance, mut outcome) = (Allowance::of_request(&self.parameters), Ok(()));
        self.expression.root().visit(&mut |kind| {
            if let (NodeKind::Parameter(name), Ok(())) = (kind, &outcome) {
                outcome = allowance.take_constant(self.parameters.get(name).map_or(0, bytes_of));
            }
        });
        outcome.map_err(|what| FilterError::new(self.expression.text(), 0..0, what))
    }

    /// About the memory of its text, its tree and its parameters.
    pub fn memory_bytes(&self) -> usize {
        let mut bytes = size_of::<Self>() + self.expression.text().len();
        self.expression.root().visit(&mut |kind| {
            bytes += size_of::<Node>()
                + match kind {
                    NodeKind::Column(name) | NodeKind::Parameter(name) => {
                        name.len().next_multiple_of(8)
                    }
                    NodeKind::Value(value) => bytes_of(value),
                    NodeKind::Call(_, operands) => {
                        size_of::<Node>() * (operands.capacity() - operands.len())
                    }
                };
        });
        let parameters = self.parameters.iter().map(|(name, value)| name.len() + bytes_of(value));
        bytes + size_of::<Node>() * self.parameters.capacity() + parameters.sum::<usize>()
    }

    /// A key that is equal for filters with the same expression and parameters.
    pub fn key(&self) -> String {
        let values = self.parameters.iter().map(|(name, value)| format!("\n{name} = {value}"));
        let mut values: Vec<_> = values.collect();
        values.sort_unstable();
        format!("{}{}", self.expression, values.concat())
    }
}

/// The parameter that stands for `now()`. It has none of the prefixes.
const NOW: &str = "moment";

fn with_fixed_now(node: &Node) -> Node {
    match node.kind() {
        NodeKind::Call(Operator::Now, _) => Node::parameter(NOW),
        NodeKind::Call(operator, operands) => {
            Node::call(*operator, operands.iter().map(with_fixed_now).collect())
        }
        NodeKind::Column(_) | NodeKind::Value(_) | NodeKind::Parameter(_) => node.clone(),
    }
}

fn prefixed(node: &Node, prefix: &str) -> Node {
    match node.kind() {
        NodeKind::Parameter(name) => Node::parameter(format!("{prefix}{name}")),
        NodeKind::Call(operator, operands) => Node::call(
            *operator,
            operands.iter().map(|operand| prefixed(operand, prefix)).collect(),
        ),
        NodeKind::Column(_) | NodeKind::Value(_) => node.clone(),
    }
}
