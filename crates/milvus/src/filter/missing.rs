//! Tests of a JSON path or of an array's item, where a row has no such value.
//!
//! For us they are unknown, so their negation finds no row either. For Milvus they are false, and `!=` of
//! JSON is true. A field that is null as a whole is unknown for both.

use super::tree::{call, leaf};
use crate::proto::schema::DataType;
use crate::view::View;
use vicinal_api::v1::expression::Kind;
use vicinal_api::v1::{self, Expression, FilterOperator as Operator, filter_value};

/// The columns that have paths or items.
#[derive(Clone)]
pub(super) struct Nested(Vec<Column>);

#[derive(Clone)]
struct Column {
    name: String,
    is_json: bool,
    is_nullable: bool,
}

impl Nested {
    pub(super) fn of(view: &View) -> Self {
        let fields = view
            .fields
            .iter()
            .filter(|field| matches!(field.data_type, DataType::Json | DataType::Array));
        let fields = fields.map(|field| Column {
            name: field.column.clone(),
            is_json: field.data_type == DataType::Json,
            is_nullable: field.nullable,
        });
        let dynamic = view.dynamic_column.clone().map(|name| Column {
            name,
            is_json: true,
            is_nullable: false,
        });
        Self(fields.chain(dynamic).collect())
    }

    /// Gives a condition Milvus' meaning. Tests that are not negated stay as they are.
    pub(super) fn settle(&self, condition: Expression) -> Expression {
        self.under(condition, 0)
    }

    fn under(&self, mut test: Expression, negations: usize) -> Expression {
        if is(&test, &[Operator::And, Operator::Or, Operator::Not]) {
            let negations = negations + usize::from(is(&test, &[Operator::Not]));
            test.operands =
                test.operands.into_iter().map(|part| self.under(part, negations)).collect();
            return test;
        }
        let Some((column, path)) = self.entered(&test).filter(|_| !is(&test, &[Operator::IsNull]))
        else {
            return test;
        };
        if column.is_json && is(&test, &[Operator::NotEqual]) {
            return self
                .under(call(Operator::Not, vec![call(Operator::Equal, test.operands)]), negations);
        }
        if negations.is_multiple_of(2) {
            return test;
        }
        let truth = |value| {
            leaf(Kind::Value(v1::FilterValue { kind: Some(filter_value::Kind::BoolValue(value)) }))
        };
        let is_there = call(Operator::Not, vec![call(Operator::IsNull, vec![path.clone()])]);
        // The `if` alone would do, but it parses documents. An index answers the other two, and leaves it few.
        let is_true = call(Operator::If, vec![test.clone(), truth(true), truth(false)]);
        let known = call(Operator::And, vec![test, is_there, is_true]);
        if !column.is_nullable {
            return known;
        }
        let is_null = call(Operator::IsNull, vec![leaf(Kind::Column(column.name.clone()))]);
        call(Operator::Or, vec![is_null, known])
    }

    /// The column that a value reaches into, and the step that does so.
    fn entered<'a>(&self, value: &'a Expression) -> Option<(&Column, &'a Expression)> {
        match &value.operands.first()?.kind {
            Some(Kind::Column(name)) if is(value, &[Operator::JsonGet, Operator::Item]) => {
                self.0.iter().find(|column| column.name == *name).zip(Some(value))
            }
            Some(_) | None => value.operands.iter().find_map(|part| self.entered(part)),
        }
    }
}

fn is(expression: &Expression, operators: &[Operator]) -> bool {
    operators.iter().any(|operator| expression.kind == Some(Kind::Operator((*operator).into())))
}
