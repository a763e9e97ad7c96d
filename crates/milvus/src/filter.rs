//! Milvus' filter language: from a text and the values of its templates to a `vicinal.v1.Filter`.
//!
//! `tokens` cuts the text, and `grammar` orders the operators on a stack of its own. Each operator
//! is checked and folded as soon as it has its operands, so names and types are wrong in Milvus'
//! words and never in those of hidden columns. `tree` writes the result as a message.
//!
//! # Invariants
//! * Reading takes no recursion, and time that is linear in the text, apart from a logarithm for
//!   chains in parentheses.
//! * No node is higher than [`HEIGHT_MAX`], so what walks over one may recurse.
//! * A user's text goes into constants and parameters, and is never read as our filter language.

mod arithmetic;
mod comparison;
mod fields;
mod functions;
mod grammar;
mod matches;
mod missing;
mod moments;
mod templates;
mod terms;
mod tokens;
mod tree;

pub(crate) use fields::{Step, named_path};
pub(crate) use tokens::META;

use crate::failure::{Failure, Outcome};
use crate::proto::schema::TemplateValue;
use crate::view::View;
use crate::zone::Zone;
use missing::Nested;
use std::collections::HashMap;
use std::sync::Arc;
use terms::{Constant, Node};
use vicinal_api::v1::{self, FilterOperator as Operator};
use vicinal_service::Collection;
use vicinal_types::{Schema, limits};

/// Bytes of a text, and of the values that its templates put in: 65,536 keys of 128 bytes.
const BYTES_MAX: usize = 8 * 1024 * 1024;

/// Names, values and signs of a text: a list of half a million values.
const TOKENS_MAX: usize = 1024 * 1024;

/// Operators and functions of a text. Our own language has as many tokens, and holds such a text
/// only because its chains of `a == 1 or a == 2` become lists.
const OPERATORS_MAX: usize = 2 * limits::FILTER_TOKENS_MAX;

/// Brackets and operators that wait for their ends. Programs that join conditions in pairs open
/// thousands.
const OPEN_MAX: usize = 32_768;

/// Levels of a tree. The rest is for partitions, row rules, and lists that are cut.
const HEIGHT_MAX: usize = limits::FILTER_DEPTH_MAX - 4;

/// Levels of lists in lists, which is as many as our filters take.
const LIST_DEPTH_MAX: usize = 16;

/// Characters of a text that an error repeats.
const SHOWN_CHARS_MAX: usize = 512;

/// A filter that fits its collection.
#[derive(Clone)]
pub(crate) struct Condition {
    root: Option<Node>,
    within: Option<v1::Expression>,
    /// None if there is no root.
    nested: Option<Nested>,
}

/// What the names in a text mean.
#[derive(Clone, Copy)]
struct Scope<'a> {
    view: &'a View,
    templates: &'a HashMap<String, TemplateValue>,
    zone: &'a Zone,
}

/// Why a text is refused.
enum Fault {
    /// What is wrong, and at which byte.
    At(usize, String),
    /// Milvus has a function of this name, and we have none.
    Lacking(String),
}

/// Reads a filter. A text of spaces selects all rows.
pub(crate) fn parse(
    view: &View,
    text: &str,
    templates: &HashMap<String, TemplateValue>,
    zone: &Zone,
) -> Outcome<Condition> {
    let root = if text.len() > BYTES_MAX {
        Err(Fault::At(0, format!("it has {} bytes, the limit is {BYTES_MAX}", text.len())))
    } else if text.trim().is_empty() {
        Ok(None)
    } else {
        grammar::parse(Scope { view, templates, zone }, text).map(Some)
    };
    let mut root = root.map_err(|fault| fault.failure(text))?;
    if let Some(root) = &mut root {
        fields::reach_long_keys(view, root);
    }
    Ok(Condition { nested: root.as_ref().map(|_| Nested::of(view)), root, within: None })
}

/// Translates a filter of Milvus into one of ours, for a collection as Milvus' clients see it. None
/// selects all rows.
///
/// # Errors
/// The reason that a client would get.
pub fn translate_filter(
    collection: Arc<Collection>,
    text: &str,
) -> Result<Option<v1::Filter>, String> {
    let parsed = View::new(collection)
        .and_then(|view| parse(&view, text, &HashMap::new(), &Zone::of(&view, None)?));
    parsed.map(Condition::into_filter).map_err(|failure| failure.reason().to_owned())
}

impl Condition {
    /// Whether the text was empty.
    pub(crate) fn is_blank(&self) -> bool {
        self.root.is_none()
    }

    /// The ids of its keys, in their order, if it is nothing but `pk in […]` or `pk == …`.
    pub(crate) fn keys(&self, view: &View) -> Option<v1::Ids> {
        let (None, Some(Node::Call { operator, operands, .. })) = (&self.within, &self.root) else {
            return None;
        };
        let values = match (operator, &operands[..]) {
            (_, [Node::Column(name), _]) if name != Schema::ID_NAME => return None,
            (Operator::In, [Node::Column(_), Node::Constant(Constant::List(values))]) => values,
            (Operator::Equal, [Node::Column(_), Node::Constant(value)]) => {
                std::slice::from_ref(value)
            }
            _ => return None,
        };
        let kind = if terms::Kind::of(view.key().data_type) == terms::Kind::Int {
            let values = values.iter().map(Constant::as_int).collect::<Option<_>>()?;
            v1::ids::Kind::Ints(v1::IntIds { values })
        } else {
            let values = values.iter().map(|value| value.as_text().map(str::to_owned));
            v1::ids::Kind::Strings(v1::StringIds { values: values.collect::<Option<_>>()? })
        };
        Some(v1::Ids { kind: Some(kind) })
    }

    /// Whether it asks a text index, which the filter of a write may not.
    pub(crate) fn tests_words(&self) -> bool {
        self.root.as_ref().is_some_and(|root| root.word_test_count() > 0)
    }

    /// Narrows it to the rows that also meet another condition, such as that of some partitions.
    pub(crate) fn within(self, more: Option<v1::Expression>) -> Self {
        Self { within: tree::both(self.within, more), ..self }
    }

    /// The filters for its rows in which a column is null, and for its others.
    pub(crate) fn split_by_null(self, column: &str) -> [Option<v1::Filter>; 2] {
        let column = tree::leaf(v1::expression::Kind::Column(column.to_owned()));
        let is_null = tree::call(Operator::IsNull, vec![column]);
        [is_null.clone(), tree::call(Operator::Not, vec![is_null])]
            .map(|test| self.clone().within(Some(test)).into_filter())
    }

    /// The filter of a request, or none for all rows.
    pub(crate) fn into_filter(self) -> Option<v1::Filter> {
        let mut parameters = HashMap::new();
        let own = self
            .root
            .zip(self.nested)
            .map(|(root, nested)| nested.settle(tree::expression(root, &mut parameters)));
        let form = Some(v1::filter::Form::Tree(tree::both(self.within, own)?));
        Some(v1::Filter { form, parameters: parameters.into_iter().collect() })
    }
}

impl Fault {
    fn failure(self, text: &str) -> Failure {
        match self {
            Self::Lacking(name) => Failure::unimplemented(format!("{name}() in filters")),
            Self::At(at, what) => {
                let before = &text[..at];
                let line = before.matches('\n').count() + 1;
                let column = before.rsplit('\n').next().unwrap_or_default().chars().count();
                let cut = if text.chars().nth(SHOWN_CHARS_MAX).is_some() { "…" } else { "" };
                Failure::invalid(format!(
                    "cannot parse expression: {text:.SHOWN_CHARS_MAX$}{cut}, error: {what:.SHOWN_CHARS_MAX$}, at line {line}:{column}"
                ))
            }
        }
    }
}
