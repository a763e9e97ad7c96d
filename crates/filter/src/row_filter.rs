//! A filter as a request gives it, before it is checked against a schema.

use crate::expression::Expression;
use crate::value::Parameters;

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

    /// A key that is equal for filters with the same expression and parameters.
    pub fn key(&self) -> String {
        let values = self.parameters.iter().map(|(name, value)| format!("\n{name} = {value}"));
        let mut values: Vec<_> = values.collect();
        values.sort_unstable();
        format!("{}{}", self.expression, values.concat())
    }
}
