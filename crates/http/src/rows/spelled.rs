//! Takes parameters back in the spelling of answers, where a 64-bit integer is a text.
//!
//! Only a text that the filter would refuse is converted. That happens here, so that routing by keys
//! and the log see a plain integer.

use super::writing::single_type;
use std::collections::HashMap;
use vicinal_api::v1::{self, filter_value::Kind};
use vicinal_filter::{Expression, Node, NodeKind, Operator};
use vicinal_gate::spend;
use vicinal_types::{IdType, Result, ScalarType, Schema};

pub(crate) type Given = HashMap<String, v1::FilterValue>;

/// The operators whose operands must be of one sort.
const ALIKE: &[Operator] = {
    use Operator::*;
    &[
        Equal,
        NotEqual,
        Less,
        LessOrEqual,
        Greater,
        GreaterOrEqual,
        In,
        Between,
        Contains,
        ContainsAny,
        ContainsAll,
        List,
        Add,
        Subtract,
        Multiply,
        Divide,
        Remainder,
        Negate,
        BitAnd,
        BitOr,
        BitXor,
        ShiftLeft,
        ShiftRight,
        Abs,
        Min,
        Max,
        Coalesce,
        Decay,
    ]
};

/// What stands beside a parameter. Of several, the greatest counts.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Sort {
    Constant,
    Number,
    Time,
    Other,
}

struct Uses<'a> {
    schema: &'a Schema,
    /// The items of the `any_item` around a node.
    items: Vec<(&'a str, Sort)>,
    /// The parameters whose comparison is not read to its end.
    open: Vec<&'a str>,
    sorts: &'a mut HashMap<String, Sort>,
}

/// Whether [`respell`] might change one of them.
pub(crate) fn may_be_spelled(given: &Given) -> bool {
    let is_spelled =
        |value| [Sort::Number, Sort::Time].into_iter().any(|sort| meant(value, sort).is_some());
    given.values().any(|value| match &value.kind {
        Some(Kind::ListValue(list)) => list.values.iter().any(is_spelled),
        _ => is_spelled(value),
    })
}

/// Converts the texts that these expressions use only beside numbers, or beside timestamps.
pub(crate) fn respell(schema: &Schema, expressions: &[&str], given: &mut Given) -> Result<()> {
    if !may_be_spelled(given) {
        return Ok(());
    }
    let mut sorts = HashMap::new();
    for text in expressions {
        spend(text.len())?;
        // The handler tells what is wrong with it.
        let Ok(expression) = Expression::parse(text) else { continue };
        Uses { schema, items: Vec::new(), open: Vec::new(), sorts: &mut sorts }
            .apart(expression.root());
    }
    for (name, value) in given {
        let sort = sorts.get(name).copied().unwrap_or(Sort::Other);
        let convert = |value: &mut v1::FilterValue| {
            value.kind = meant(value, sort).or_else(|| value.kind.take());
        };
        match &mut value.kind {
            Some(Kind::ListValue(list)) => list.values.iter_mut().for_each(convert),
            _ => convert(value),
        }
    }
    Ok(())
}

fn meant(value: &v1::FilterValue, beside: Sort) -> Option<Kind> {
    let Some(Kind::StringValue(text)) = &value.kind else { return None };
    match beside {
        Sort::Number => text.parse().ok().map(Kind::IntValue),
        // Filters read dates themselves. This is the spelling of years beyond 9999.
        Sort::Time => text
            .strip_prefix("timestamp(")?
            .strip_suffix(')')?
            .parse()
            .ok()
            .map(Kind::TimestampValue),
        Sort::Constant | Sort::Other => None,
    }
}

impl<'a> Uses<'a> {
    /// Reads a node whose sort does not depend on those around it.
    fn apart(&mut self, node: &'a Node) -> Sort {
        let before = self.open.len();
        let sort = self.sort(node);
        let own = if sort == Sort::Constant { Sort::Other } else { sort };
        for name in self.open.drain(before..) {
            let known = self.sorts.entry(name.to_owned()).or_insert(own);
            *known = own.max(*known);
        }
        sort
    }

    fn sort(&mut self, node: &'a Node) -> Sort {
        let (operator, operands) = match node.kind() {
            NodeKind::Call(operator, operands) => (operator, &operands[..]),
            NodeKind::Column(name) => return self.named(name),
            NodeKind::Value(_) => return Sort::Constant,
            NodeKind::Parameter(name) => {
                self.open.push(name);
                return Sort::Constant;
            }
        };
        let (alike, others, least) = match (operator, operands) {
            (Operator::AnyItem, [array, item, condition]) => {
                let name =
                    if let NodeKind::Column(name) = item.kind() { name.as_str() } else { "" };
                let sort = self.apart(array);
                self.items.push((name, sort));
                self.apart(condition);
                self.items.pop();
                return Sort::Other;
            }
            (Operator::If | Operator::DateTrunc, [_, rest @ ..]) => {
                (rest, &operands[..1], Sort::Constant)
            }
            (Operator::Item, [_, rest @ ..]) => (&operands[..1], rest, Sort::Constant),
            _ if ALIKE.contains(operator) => (operands, &[][..], Sort::Constant),
            (
                Operator::Length | Operator::Ln | Operator::Exp | Operator::Sqrt | Operator::Pow,
                _,
            ) => (&[][..], operands, Sort::Number),
            _ => (&[][..], operands, Sort::Other),
        };
        for node in others {
            self.apart(node);
        }
        alike.iter().fold(least, |sort, node| sort.max(self.sort(node)))
    }

    fn named(&self, name: &str) -> Sort {
        let first = name.split('.').next();
        if let Some((_, sort)) = self.items.iter().rfind(|(item, _)| Some(*item) == first) {
            return *sort;
        }
        let is_column = self.schema.column(name).is_some();
        let name = name.strip_prefix("row.").filter(|_| !is_column).unwrap_or(name);
        match single_type(self.schema, name) {
            None if name == Schema::ID_NAME && self.schema.id_type() == IdType::String => {
                Sort::Other
            }
            Some(ScalarType::Timestamp) => Sort::Time,
            Some(ScalarType::Bool | ScalarType::String | ScalarType::Json) => Sort::Other,
            Some(_) => Sort::Number,
            None if name == Schema::ID_NAME => Sort::Number,
            // A score, or a column that this node has yet to hear of.
            None if name.ends_with("score") => Sort::Constant,
            None => Sort::Other,
        }
    }
}
