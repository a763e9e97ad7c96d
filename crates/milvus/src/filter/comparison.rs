//! Comparisons, lists, patterns and nulls.

use super::terms::{Constant, Kind, Node, Operand, Term};
use crate::proto::schema::DataType;
use crate::zone::Zone;
use std::cmp::Ordering;
use vicinal_api::v1::FilterOperator as Operator;

/// `left operator right`. In the result, a constant stands on the right.
pub(super) fn compare(
    zone: &Zone,
    operator: Operator,
    left: Term,
    right: Term,
) -> Result<Term, String> {
    let is_constant =
        |term: &Term| matches!(term, Term::Value(value) if value.as_constant().is_some());
    if is_constant(&left) && !is_constant(&right) {
        return compare(zone, mirrored(operator), right, left);
    }
    let mut right = right.into_operand("a comparison")?;
    if let (Term::Shifted(moment, shift), Some(bound)) = (&left, right.as_constant()) {
        let Constant::Timestamp(bound) = cast(zone, DataType::Timestamptz, bound.clone())? else {
            unreachable!("it was cast");
        };
        return shift.compare(moment, operator, bound).map(Term::Condition);
    }
    let left = left.into_operand("a comparison")?;
    let is_equality = matches!(operator, Operator::Equal | Operator::NotEqual);
    check_comparable(&left, &right, is_equality)?;
    right.node = match (left.kind(), right.node) {
        (Kind::Array, Node::Constant(Constant::List(items))) => {
            Node::Constant(cast_all(zone, left.item_type, items)?)
        }
        (Kind::Float | Kind::Timestamp, Node::Constant(constant)) => {
            Node::Constant(cast(zone, left.data_type, constant)?)
        }
        // Our filters do not order bools.
        (_, Node::Constant(Constant::Bool(bound))) if !is_equality => {
            let passing =
                [false, true].into_iter().filter(|value| holds(operator, value.cmp(&bound)));
            let passing = Node::Constant(Constant::List(passing.map(Constant::Bool).collect()));
            return Node::call(Operator::In, vec![left.into_node()?, passing]).map(Term::Condition);
        }
        (_, node) => node,
    };
    let is_array = array_behind_length(&left.node).transpose()?;
    let of_zero =
        right.as_constant().and_then(Constant::as_float).and_then(|bound| 0f64.partial_cmp(&bound));
    let test = Node::call(operator, vec![left.into_node()?, right.into_node()?])?;
    Ok(Term::Condition(match is_array {
        None => test,
        // For Milvus, what is no array has the length 0.
        Some(is_array) if of_zero.is_some_and(|order| holds(operator, order)) => {
            Node::call(Operator::Or, vec![Node::call(Operator::Not, vec![is_array])?, test])?
        }
        Some(is_array) => Node::call(Operator::And, vec![is_array, test])?,
    }))
}

/// `value in list`.
pub(super) fn is_in(zone: &Zone, value: Term, list: Term) -> Result<Term, String> {
    let value = value.into_operand("'in'")?;
    let Constant::List(items) = list.into_constant("the list after 'in'")? else {
        return Err("the right-hand side of 'in' must be a list".to_owned());
    };
    if value.as_constant().is_some() || value.kind() == Kind::Other {
        return Err(format!(
            "'term' can only be used on non-const expression of scalars, got {value}"
        ));
    }
    let items = if value.kind() == Kind::Array {
        let array = |item| {
            let Constant::List(items) = item else {
                return Err(format!("value '{item}' in list cannot be casted to Array"));
            };
            cast_all(zone, value.item_type, items)
        };
        Constant::List(items.into_iter().map(array).collect::<Result<_, _>>()?)
    } else {
        cast_all(zone, value.data_type, items)?
    };
    Node::call(Operator::In, vec![value.into_node()?, Node::Constant(items)]).map(Term::Condition)
}

/// `value like pattern`, or the same for a regular expression.
pub(super) fn is_like(operator: Operator, value: Term, pattern: Term) -> Result<Term, String> {
    let value = value.into_operand("like")?;
    if value.as_constant().is_some() || !matches!(value.kind(), Kind::Text | Kind::Json) {
        return Err("like operation on non-string or no-json field is unsupported".to_owned());
    }
    let Constant::Text(mut pattern) = pattern.into_constant("a pattern")? else {
        return Err("a pattern is a string in quotes".to_owned());
    };
    // A backslash at the end has nothing to escape, and so means itself.
    if operator == Operator::Like
        && pattern.bytes().rev().take_while(|byte| *byte == b'\\').count() % 2 == 1
    {
        pattern.push('\\');
    }
    Node::call(operator, vec![value.into_node()?, Node::text(pattern)]).map(Term::Condition)
}

/// `value is null`.
pub(super) fn is_null(value: Term) -> Result<Term, String> {
    let value = value.into_operand("'is null'")?;
    if value.as_constant().is_some() {
        return Err("'is null' takes a field, not a constant".to_owned());
    }
    Node::call(Operator::IsNull, vec![value.node]).map(Term::Condition)
}

/// `exists path`.
pub(super) fn exists(path: Term) -> Result<Term, String> {
    let path = path.into_operand("exists")?;
    if path.kind() != Kind::Json || matches!(path.node, Node::Column(_)) {
        return Err(format!("exists operations are only supported on a json key, got {path}"));
    }
    is_null(Term::Value(path))?.negated()
}

/// Makes a list of constants that a value of this type can equal.
pub(super) fn cast_all(
    zone: &Zone,
    data_type: DataType,
    items: Vec<Constant>,
) -> Result<Constant, String> {
    let items = items.into_iter().map(|item| cast(zone, data_type, item));
    Ok(Constant::List(items.collect::<Result<_, _>>()?))
}

/// Makes a constant that a value of this type can equal.
pub(super) fn cast(
    zone: &Zone,
    data_type: DataType,
    constant: Constant,
) -> Result<Constant, String> {
    match (Kind::of(data_type), constant) {
        // A float is rounded as the field rounds, and an integer would not be.
        (Kind::Float, Constant::Int(value)) => Ok(Constant::Float(value as f64)),
        (Kind::Timestamp, Constant::Text(text)) => zone
            .parse(&text)
            .map(Constant::Timestamp)
            .map_err(|failure| failure.reason().to_owned()),
        (Kind::Json, constant) if !has_timestamp(&constant) => Ok(constant),
        (kind, constant) if kind == Kind::of(constant.data_type()) => Ok(constant),
        (_, constant) => Err(format!(
            "value '{constant}' in list cannot be casted to {}",
            data_type.as_str_name()
        )),
    }
}

fn has_timestamp(constant: &Constant) -> bool {
    matches!(constant, Constant::Timestamp(_))
        || matches!(constant, Constant::List(items) if items.iter().any(has_timestamp))
}

fn check_comparable(left: &Operand, right: &Operand, is_equality: bool) -> Result<(), String> {
    let is_comparable = match (left.kind(), right.kind(), right.as_constant()) {
        // This is mostly a string without its quotes, which would be read as a dynamic key.
        (Kind::Json, _, None) | (_, Kind::Json, _) => {
            return Err("two column comparison with JSON type is not supported".to_owned());
        }
        (Kind::Int | Kind::Float, Kind::Int | Kind::Float, _)
        | (Kind::Text, Kind::Text, _)
        | (Kind::Timestamp, Kind::Timestamp, _)
        | (Kind::Timestamp, Kind::Text, Some(_))
        | (Kind::Bool, Kind::Bool, Some(_))
        | (Kind::Json, Kind::Bool | Kind::Int | Kind::Float | Kind::Text, _) => true,
        (Kind::Bool, Kind::Bool, None) => is_equality,
        (Kind::Json | Kind::Array, Kind::Array, Some(list)) => {
            is_equality && left.as_constant().is_none() && !has_timestamp(list)
        }
        _ => false,
    };
    if is_comparable {
        Ok(())
    } else {
        Err(format!("comparisons between {left} and {right} are not supported"))
    }
}

/// For the length at a JSON path, the condition that an array is there. Our `length` also counts
/// the characters of a string.
fn array_behind_length(node: &Node) -> Option<Result<Node, String>> {
    let Node::Call { operator: Operator::Length, operands, .. } = node else { return None };
    let [path @ Node::Call { .. }] = &operands[..] else { return None };
    Some(Node::call(
        Operator::ContainsAll,
        vec![path.clone(), Node::Constant(Constant::List(Vec::new()))],
    ))
}

/// The operator that says the same when its operands change places.
fn mirrored(operator: Operator) -> Operator {
    let pairs =
        [[Operator::Less, Operator::Greater], [Operator::LessOrEqual, Operator::GreaterOrEqual]];
    let pair = pairs.into_iter().find(|pair| pair.contains(&operator));
    pair.map_or(operator, |[a, b]| if a == operator { b } else { a })
}

fn holds(operator: Operator, order: Ordering) -> bool {
    use Operator::{Equal, Greater, GreaterOrEqual, Less, LessOrEqual, NotEqual};
    match order {
        Ordering::Less => matches!(operator, Less | LessOrEqual | NotEqual),
        Ordering::Equal => matches!(operator, Equal | LessOrEqual | GreaterOrEqual),
        Ordering::Greater => matches!(operator, Greater | GreaterOrEqual | NotEqual),
    }
}
