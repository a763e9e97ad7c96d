//! Functions of arrays, of strings and of words.

use super::comparison::{cast, cast_all, is_like};
use super::matches::Matcher;
use super::terms::{Constant, Kind, Node, Operand, Term};
use super::{Scope, fields};
use crate::proto::schema::DataType;
use crate::view::View;
use vicinal_api::v1::FilterOperator as Operator;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Function {
    /// `CONTAINS`, `CONTAINS_ANY` or `CONTAINS_ALL`.
    Contains(Operator),
    ArrayLength,
    Empty,
    StartsWith,
    /// The first operand of these two is read by [`text_index`].
    TextMatch,
    PhraseMatch,
}

impl Function {
    /// The function with this name in lower case.
    pub(super) fn named(name: &str) -> Option<Self> {
        Some(match name {
            "json_contains" | "array_contains" => Self::Contains(Operator::Contains),
            "json_contains_any" | "array_contains_any" => Self::Contains(Operator::ContainsAny),
            "json_contains_all" | "array_contains_all" => Self::Contains(Operator::ContainsAll),
            "array_length" => Self::ArrayLength,
            "empty" => Self::Empty,
            "starts_with" => Self::StartsWith,
            "text_match" => Self::TextMatch,
            "phrase_match" => Self::PhraseMatch,
            _ => return None,
        })
    }

    /// Whether only Milvus has a function with this name in lower case.
    pub(super) fn is_lacking(name: &str) -> bool {
        ["random_sample", "element_filter", "text_match_fuzzy"].contains(&name)
            || name.starts_with("st_")
            || name.starts_with("match_")
            || name.ends_with("_match")
    }

    pub(super) fn apply(self, scope: Scope<'_>, operands: Vec<Term>) -> Result<Term, String> {
        let mut operands = operands.into_iter();
        let Some(first) = operands.next() else {
            return Err("a function needs an operand".to_owned());
        };
        let first = first.into_operand("a function")?;
        let rest = operands.map(|operand| operand.into_constant("this operand of a function"));
        let mut rest = rest.collect::<Result<Vec<_>, _>>()?;
        let like = |first, pattern| {
            is_like(Operator::Like, Term::Value(first), Term::constant(Constant::Text(pattern)))
        };
        match (self, &mut rest[..]) {
            (Self::Contains(operator), [wanted]) => {
                contains(scope, operator, first, std::mem::replace(wanted, Constant::Bool(false)))
            }
            (Self::ArrayLength, []) => {
                check_array("array_length", &first)?;
                Ok(Term::value(
                    DataType::Int64,
                    Node::call(Operator::Length, vec![first.into_node()?])?,
                ))
            }
            (Self::Empty, []) => like(first, String::new()),
            (Self::StartsWith, [Constant::Text(start)]) => {
                let escaped = start.chars().flat_map(|letter| ['\\', letter]);
                like(first, escaped.chain(['%']).collect())
            }
            (Self::TextMatch, [Constant::Text(text)]) => {
                Matcher::new(scope.view, first.node, text)?.some_words(1)
            }
            (Self::TextMatch, [Constant::Text(text), Constant::Int(least)]) => {
                Matcher::new(scope.view, first.node, text)?.some_words(*least)
            }
            (Self::PhraseMatch, [Constant::Text(text)]) => {
                Matcher::new(scope.view, first.node, text)?.phrase(0)
            }
            (Self::PhraseMatch, [Constant::Text(text), Constant::Int(slop)]) => {
                Matcher::new(scope.view, first.node, text)?.phrase(*slop)
            }
            _ => Err("the function takes other operands than these".to_owned()),
        }
    }
}

/// The text index of a field, as the first operand of a test for words.
pub(super) fn text_index(view: &View, name: &str) -> Result<Term, String> {
    let field = fields::declared(view, name)?;
    if Kind::of(field.data_type) != Kind::Text {
        return Err("text match operation on non-string is unsupported".to_owned());
    }
    let index = field.text_index.clone().filter(|_| field.is_matched);
    let index = index.ok_or_else(|| format!("field \"{name}\" does not enable match"))?;
    Ok(Term::value(DataType::VarChar, Node::Column(index)))
}

fn check_array(name: &str, array: &Operand) -> Result<(), String> {
    if array.as_constant().is_some() || !matches!(array.kind(), Kind::Array | Kind::Json) {
        return Err(format!(
            "{name} operation are only supported on json or array fields, got {array}"
        ));
    }
    Ok(())
}

fn contains(
    scope: Scope<'_>,
    operator: Operator,
    array: Operand,
    wanted: Constant,
) -> Result<Term, String> {
    check_array("contains", &array)?;
    let item_type = if array.kind() == Kind::Json { DataType::Json } else { array.item_type };
    let wanted = match (operator, wanted) {
        (Operator::Contains, item) => cast(scope.zone, item_type, item)?,
        (_, Constant::List(items)) => cast_all(scope.zone, item_type, items)?,
        (Operator::ContainsAll, _) => {
            return Err("ContainsAll operation element must be an array".to_owned());
        }
        _ => return Err("ContainsAny operation element must be an array".to_owned()),
    };
    Node::call(operator, vec![array.into_node()?, Node::Constant(wanted)]).map(Term::Condition)
}
