//! A filter's tree together with its text.

use crate::error::FilterError;
use crate::tree::{Grammar, Node, NodeKind, Operator};
use crate::value::Value;
use crate::{parse, print};
use std::fmt;
use std::sync::Arc;
use vicinal_types::limits;

/// A filter with more operators than this is one that a program has made.
const QUICK_CALLS_MAX: usize = 32;

/// A filter as it was written: a tree within the limits, and its text. Clones share both.
#[derive(Clone, Debug, PartialEq)]
pub struct Expression {
    text: Arc<str>,
    root: Arc<Node>,
}

impl Expression {
    /// Reads a text that a user wrote.
    ///
    /// # Errors
    /// [`FilterError`] at the place of the text that is wrong or beyond a limit.
    pub fn parse(text: &str) -> Result<Self, FilterError> {
        Self::parse_stored(text, Grammar::CURRENT)
    }

    /// Reads a text by the grammar that it was stored with.
    ///
    /// # Errors
    /// As [`parse`](Self::parse).
    pub fn parse_stored(text: &str, grammar: Grammar) -> Result<Self, FilterError> {
        Ok(Self { text: text.into(), root: Arc::new(parse::parse(text, grammar)?) })
    }

    /// Wraps a tree. Its printed form becomes the text that errors point into.
    ///
    /// # Errors
    /// [`FilterError`] if the tree exceeds a limit, an operator has the wrong number of operands,
    /// or a name is invalid.
    pub fn new(root: Node) -> Result<Self, FilterError> {
        let max = limits::FILTER_DEPTH_MAX;
        if root.height() > max {
            let height = root.height();
            let what = format!("the filter is {height} levels deep, the limit is {max}");
            return Err(FilterError::new("", 0..0, what));
        }
        root.check().map_err(|what| FilterError::new("", 0..0, what))?;
        let mut text = String::new();
        print::print(&root, &mut text);
        Self::parse(&text)
    }

    /// The text that errors point into.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The tree.
    pub fn root(&self) -> &Node {
        &self.root
    }

    /// The names of the columns it refers to, including repeats.
    pub fn column_names(&self) -> Vec<&str> {
        let mut names = Vec::new();
        self.root.free_names(&mut Vec::new(), &mut names);
        names
    }

    /// Whether a row may take it much longer than reading the row does. Only a trial tells how long.
    pub fn may_be_slow(&self) -> bool {
        let (mut calls, mut has_loop) = (0, false);
        self.root.visit(&mut |kind| {
            let NodeKind::Call(operator, operands) = kind else { return };
            // With `_`, a pattern of `like` becomes a regular expression.
            let is_plain = |pattern: &Node| {
                matches!(pattern.kind(), NodeKind::Value(Value::Text(text)) if !text.contains('_'))
            };
            let is_like = matches!(operator, Operator::Like | Operator::Ilike);
            calls += usize::from(*operator != Operator::Negate);
            has_loop |= matches!(operator, Operator::Matches | Operator::AnyItem)
                || is_like && !operands.get(1).is_some_and(is_plain);
        });
        has_loop || calls > QUICK_CALLS_MAX
    }

    /// Whether it depends on the time of the command.
    pub fn uses_now(&self) -> bool {
        let mut uses_now = false;
        self.root.visit(&mut |kind| {
            uses_now |= matches!(kind, NodeKind::Call(Operator::Now, _));
        });
        uses_now
    }
}

/// Prints the tree's canonical form.
impl fmt::Display for Expression {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut text = String::new();
        print::print(&self.root, &mut text);
        f.write_str(&text)
    }
}
