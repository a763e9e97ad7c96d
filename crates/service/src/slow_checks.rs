//! Tells the filters whose checking may take long, before they are parsed.
//!
//! A regular expression of a few bytes can take milliseconds to compile, and a short text can use a
//! parameter many times.

use prost::Message as _;
use vicinal_api::v1;
use vicinal_api::v1::FilterOperator::{Ilike, Like, Matches};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_types::Result;

/// A filter without patterns is checked within a millisecond up to this size.
const QUICK_BYTES_MAX: usize = 4 << 10;

/// The same for one with `like`, whose pattern may become a regular expression.
const QUICK_LIKE_BYTES_MAX: usize = 256;

/// So many short trees are checked within a millisecond.
const QUICK_TREES_MAX: usize = 256;

/// Leaves the threads that read requests. The deadline may pass while other requests are aside.
pub(crate) async fn step_aside(call: &Call, cancel: &CancelOnDrop) -> Result<()> {
    call.step_aside().await;
    Ok(cancel.cancel().check()?)
}

pub(crate) fn of_filter(filter: &v1::Filter) -> bool {
    let has = |word: &str, operators: &[v1::FilterOperator]| match &filter.form {
        Some(v1::filter::Form::Text(text)) => text
            .as_bytes()
            .windows(word.len())
            .any(|part| part.eq_ignore_ascii_case(word.as_bytes())),
        Some(v1::filter::Form::Tree(tree)) => calls(tree, operators),
        None => false,
    };
    let bytes = filter.encoded_len();
    bytes > QUICK_BYTES_MAX
        || has("matches", &[Matches])
        || has("regex", &[])
        || bytes > QUICK_LIKE_BYTES_MAX && has("like", &[Like, Ilike])
}

#[inline]
pub(crate) fn of_trees(trees: &[v1::Query]) -> bool {
    trees.len() > QUICK_TREES_MAX || trees.iter().any(of_tree)
}

#[inline]
pub(crate) fn of_page(facets: &[v1::Facet], order: &[v1::Filter]) -> bool {
    facets.iter().any(|facet| facet.filter.as_ref().is_some_and(of_filter))
        || order.iter().any(of_filter)
}

fn of_tree(tree: &v1::Query) -> bool {
    let own = match &tree.kind {
        Some(v1::query::Kind::Formula(formula)) => formula.expression.as_ref(),
        Some(v1::query::Kind::Text(text)) if text.text.len() > QUICK_BYTES_MAX => return true,
        Some(v1::query::Kind::Text(text)) => text.scope.as_ref(),
        _ => None,
    };
    own.into_iter().chain(&tree.filter).any(of_filter) || tree.inputs.iter().any(of_tree)
}

fn calls(tree: &v1::Expression, operators: &[v1::FilterOperator]) -> bool {
    let is_it = |operator: &v1::FilterOperator| {
        tree.kind == Some(v1::expression::Kind::Operator(*operator as i32))
    };
    operators.iter().any(is_it) || tree.operands.iter().any(|operand| calls(operand, operators))
}
