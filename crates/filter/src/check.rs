//! Checks names and types, and turns a tree into a plan.

mod compare;
mod functions;
mod items;
mod lists;
mod operands;
mod places;
mod words;

pub use words::{WordTest, WordsWanted};

use crate::allowance::Allowance;
use crate::error::{FilterError, Span, suggestion};
use crate::expression::Expression;
use crate::number::Comparison;
use crate::parameters::Parameters;
use crate::pattern::{Like, LikeShape};
use crate::plan::function::Function;
use crate::plan::operand::{ColumnRef, Computed, Kind, Operand};
use crate::plan::{Condition, Leaf, Plan, Set, Test};
use crate::regex::Regex;
use crate::row_filter::RowFilter;
use crate::tree::{Node, NodeKind, Operator, is_within};
use crate::value::Value;
use compare::Term;
use std::collections::HashSet;
use vicinal_types::{ArrayItem, ScalarType, Schema, limits};

/// A test of a constant that may take more steps is left to the evaluation, which has a deadline.
const FOLDED_STEPS_MAX: usize = 1_024;

/// What a filter has become.
pub(crate) struct Planned {
    pub(crate) plan: Plan,
    pub(crate) words: Vec<WordTest>,
    pub(crate) memory_bytes: usize,
}

/// What a formula or a key has become.
pub(crate) struct Valued {
    pub(crate) operand: Operand,
    /// The places of the scores that it reads, among their names.
    pub(crate) scores: Vec<usize>,
    pub(crate) memory_bytes: usize,
}

/// Checks a filter against a schema and brings it into the form that is evaluated.
///
/// # Errors
/// At the name or operand that does not fit.
pub(crate) fn check(
    expression: &Expression,
    schema: &Schema,
    parameters: &Parameters,
    now: i64,
    allowance: Allowance,
) -> Result<Planned, FilterError> {
    let mut checker = Checker { allowance, ..Checker::new(expression, schema, parameters, now) };
    let plan = checker.condition(expression.root(), false)?;
    checker.check_parameters("filter")?;
    Ok(Planned { plan, words: checker.words, memory_bytes: checker.allowance.built_bytes })
}

/// Checks a formula against a schema.
///
/// # Errors
/// At the name or operand that does not fit.
pub(crate) fn check_formula(
    RowFilter { expression, parameters }: &RowFilter,
    schema: &Schema,
    now: i64,
    scores: &[&str],
) -> Result<Valued, FilterError> {
    let mut checker =
        Checker { scores: Some(scores), ..Checker::new(expression, schema, parameters, now) };
    let (node, operand) = (expression.root(), checker.operand(expression.root())?);
    if !functions::NUMBERS.contains(&operand.kind()) {
        let what = format!("a formula gives a number, not {}", checker.describe(node, &operand));
        return checker.fail(node.span.clone(), what);
    }
    checker.check_parameters("formula")?;
    Ok(Valued { operand, scores: checker.scores_read, memory_bytes: checker.allowance.built_bytes })
}

/// Checks the key of an order.
pub(crate) fn check_key(
    RowFilter { expression, parameters }: &RowFilter,
    schema: &Schema,
    now: i64,
    scores: &[&str],
) -> Result<Valued, FilterError> {
    let mut checker =
        Checker { scores: Some(scores), ..Checker::new(expression, schema, parameters, now) };
    let (node, operand) = (expression.root(), checker.operand(expression.root())?);
    if matches!(operand.kind(), Kind::Array | Kind::Document) {
        let what = format!(
            "rows are ordered by a single value, not by {}",
            checker.describe(node, &operand)
        );
        return checker.fail(node.span.clone(), what);
    }
    checker.check_parameters("key")?;
    Ok(Valued { operand, scores: checker.scores_read, memory_bytes: checker.allowance.built_bytes })
}

struct Checker<'a> {
    text: &'a str,
    schema: &'a Schema,
    parameters: &'a Parameters,
    now: i64,
    used: HashSet<&'a str>,
    allowance: Allowance,
    pattern_count: usize,
    words: Vec<WordTest>,
    /// The names of a formula's scores. None for a filter.
    scores: Option<&'a [&'a str]>,
    scores_read: Vec<usize>,
    /// The items of the `any_item` around the node, the innermost last. Those of JSON have no type.
    items: Vec<(&'a str, Option<ArrayItem>)>,
    /// Whether the node is within the condition of an `if`.
    is_choosing: bool,
}

/// The plan of a test of a column.
fn leaf(column: ColumnRef, scalar: ScalarType, test: Test, is_negated: bool) -> Plan {
    Plan::Leaf { leaf: Leaf { column, scalar, test }, is_negated }
}

/// The plan of a test of strings.
fn text_plan(operand: Operand, test: Test, is_negated: bool) -> Plan {
    if let Operand::Constant(Value::Text(text)) = &operand
        && test.steps(text.len()) <= FOLDED_STEPS_MAX
    {
        return Plan::Constant(test.passes_text(text.as_bytes()) != is_negated);
    }
    match compare::column_of(&operand) {
        Some((column, scalar)) => leaf(column, scalar, test, is_negated),
        None => Plan::Condition { condition: Condition::Text(operand, test), is_negated },
    }
}

/// The operand whose small letters this one gives, if it does.
fn lowered(operand: &Operand) -> Option<&Operand> {
    let Computed::Call(Function::Lower, arguments) = operand.as_computed()? else { return None };
    arguments.first()
}

impl<'a> Checker<'a> {
    fn new(
        expression: &'a Expression,
        schema: &'a Schema,
        parameters: &'a Parameters,
        now: i64,
    ) -> Self {
        Self {
            text: expression.text(),
            schema,
            parameters,
            now,
            used: HashSet::new(),
            allowance: Allowance::of_request(parameters),
            pattern_count: 0,
            words: Vec::new(),
            scores: None,
            scores_read: Vec::new(),
            items: Vec::new(),
            is_choosing: false,
        }
    }

    /// Refuses a parameter that is given and was not used.
    fn check_parameters(&self, subject: &str) -> Result<(), FilterError> {
        let unused = self.parameters.keys().filter(|name| !self.used.contains(name.as_str()));
        let Some(name) = unused.min() else { return Ok(()) };
        let near = suggestion(name, self.used.iter().copied());
        let what =
            format!("parameter `{name}` is given, but the {subject} has no {{{name}}}{near}");
        self.fail(0..self.text.len(), what)
    }

    fn fail<T>(&self, span: Span, what: impl Into<String>) -> Result<T, FilterError> {
        Err(FilterError::new(self.text, span, what))
    }

    /// The plan that selects rows where a node is true, or where it is false if `is_negated`.
    fn condition(&mut self, node: &'a Node, is_negated: bool) -> Result<Plan, FilterError> {
        let NodeKind::Call(operator, operands) = node.kind() else {
            return self.bare(node, is_negated);
        };
        match (operator, &operands[..]) {
            (Operator::And | Operator::Or, operands) => {
                let plans = operands.iter().map(|operand| self.condition(operand, is_negated));
                let plans = plans.collect::<Result<_, _>>()?;
                Ok(Plan::chain(plans, (*operator == Operator::And) != is_negated))
            }
            (Operator::Not, [operand]) => self.condition(operand, !is_negated),
            (Operator::Equal | Operator::NotEqual, [value, list] | [list, value])
                if self.is_list(list) =>
            {
                self.equals_list(value, list, is_negated != (*operator == Operator::NotEqual))
            }
            (Operator::Equal, [left, right]) => {
                self.compare(Comparison::Equal, left, right, is_negated)
            }
            (Operator::NotEqual, [left, right]) => {
                self.compare(Comparison::Equal, left, right, !is_negated)
            }
            (Operator::Less, [left, right]) => {
                self.compare(Comparison::Less, left, right, is_negated)
            }
            (Operator::LessOrEqual, [left, right]) => {
                self.compare(Comparison::LessOrEqual, left, right, is_negated)
            }
            (Operator::Greater, [left, right]) => {
                self.compare(Comparison::Less, right, left, is_negated)
            }
            (Operator::GreaterOrEqual, [left, right]) => {
                self.compare(Comparison::LessOrEqual, right, left, is_negated)
            }
            (Operator::Between, [value, min, max]) => {
                let above = self.compare(Comparison::LessOrEqual, min, value, is_negated)?;
                let below = self.compare(Comparison::LessOrEqual, value, max, is_negated)?;
                Ok(Plan::chain(vec![above, below], !is_negated))
            }
            _ => self.test(node, is_negated),
        }
    }

    /// The same for a node that neither joins nor compares.
    fn test(&mut self, node: &'a Node, is_negated: bool) -> Result<Plan, FilterError> {
        let NodeKind::Call(operator, operands) = node.kind() else {
            return self.bare(node, is_negated);
        };
        match (operator, &operands[..]) {
            (Operator::In, [value, list]) => self.is_in(value, list, is_negated),
            (Operator::Contains | Operator::ContainsAny, [array, list]) => {
                self.contains(*operator, array, list, false, is_negated)
            }
            (Operator::ContainsAll, [array, list]) => {
                self.contains(*operator, array, list, true, is_negated)
            }
            (Operator::Like | Operator::Ilike, [value, pattern, escape @ ..]) => {
                self.like(*operator, [value, pattern], escape.first(), is_negated)
            }
            (Operator::Matches, [value, pattern]) => self.matches(value, pattern, is_negated),
            (Operator::IsNull, [operand]) => self.is_null(operand, is_negated),
            (
                Operator::HasWords | Operator::HasAnyWord | Operator::HasPhrase,
                [index, text, slop @ ..],
            ) => self.has_words(*operator, [index, text], slop.first(), is_negated),
            (Operator::GeoInBox, nodes) => self.geo_in_box(node, nodes, is_negated),
            (Operator::AnyItem, [array, name, condition]) => {
                self.any_item([array, name, condition], is_negated)
            }
            _ => self.bare(node, is_negated),
        }
    }

    /// Checks a value used as a condition. It must be a bool or a JSON value.
    fn bare(&mut self, node: &'a Node, is_negated: bool) -> Result<Plan, FilterError> {
        let operand = self.operand(node)?;
        if !matches!(operand.kind(), Kind::Bool | Kind::Json) {
            let what = format!("{} is no condition; compare it", self.describe(node, &operand));
            return self.fail(node.span.clone(), what);
        }
        let truth = Operand::Constant(Value::Bool(true));
        self.compared(
            Comparison::Equal,
            Term { node, operand },
            Term { node, operand: truth },
            is_negated,
        )
    }

    /// The name that a node of a filter is, unless it names an item.
    fn column_name(&self, node: &'a Node) -> Option<&'a str> {
        let NodeKind::Column(name) = node.kind() else { return None };
        let is_item = self.items.iter().any(|(item, _)| is_within(name, item));
        (self.scores.is_none() && !is_item).then_some(name)
    }

    fn is_null(&mut self, node: &'a Node, is_negated: bool) -> Result<Plan, FilterError> {
        // The caller supplies a vector column as bools, null in rows without a vector.
        if let Some(name) = self.column_name(node)
            && let Some(column) = self.schema.column(name).filter(|column| column.vector.nullable)
        {
            return Ok(leaf(
                ColumnRef::Column(column.id),
                ScalarType::Bool,
                Test::IsNull,
                is_negated,
            ));
        }
        if let Some(name) = self.column_name(node)
            && let Some((column, stored, _)) =
                self.schema.scalars().find(|(of, ..)| of.has_listed_vectors() && of.name == name)
        {
            return Ok(leaf(ColumnRef::Column(column.id), stored, Test::IsNull, is_negated));
        }
        Ok(match self.operand(node)? {
            Operand::Constant(_) => Plan::Constant(is_negated),
            Operand::Unknown(_) => Plan::Constant(!is_negated),
            Operand::Column(column, scalar) => leaf(column, scalar, Test::IsNull, is_negated),
            operand @ (Operand::Arithmetic(..)
            | Operand::Length(_)
            | Operand::Truncate(..)
            | Operand::Item(..)
            | Operand::Json(..)
            | Operand::Computed(..)) => {
                Plan::Condition { condition: Condition::IsNull(operand), is_negated }
            }
        })
    }

    /// The operand of a pattern, which is a string.
    fn string(&mut self, node: &'a Node) -> Result<Operand, FilterError> {
        let operand = self.operand(node)?;
        if matches!(operand.kind(), Kind::Text | Kind::Json) {
            return Ok(operand);
        }
        let what = format!("patterns are for strings, not {}", self.describe(node, &operand));
        self.fail(node.span.clone(), what)
    }

    /// A string that is a constant.
    fn text(&mut self, node: &'a Node, what: &str) -> Result<String, FilterError> {
        match self.operand(node)? {
            Operand::Constant(Value::Text(text)) => Ok(text),
            operand @ (Operand::Constant(_)
            | Operand::Unknown(_)
            | Operand::Column(..)
            | Operand::Arithmetic(..)
            | Operand::Length(_)
            | Operand::Truncate(..)
            | Operand::Item(..)
            | Operand::Json(..)
            | Operand::Computed(..)) => {
                let found = self.describe(node, &operand);
                self.fail(node.span.clone(), format!("{what} is a string in quotes, not {found}"))
            }
        }
    }

    /// The text of a pattern.
    fn pattern(&mut self, node: &'a Node, what: &str) -> Result<String, FilterError> {
        let text = self.text(node, what)?;
        self.allowance
            .take_pattern(text.len())
            .or_else(|what| self.fail(node.span.clone(), what))?;
        Ok(text)
    }

    /// Counts the memory of what a node has become.
    fn charge(&mut self, node: &Node, bytes: usize) -> Result<(), FilterError> {
        self.allowance.take_constant(bytes).or_else(|what| self.fail(node.span.clone(), what))
    }

    fn count_pattern(&mut self, span: &Span) -> Result<(), FilterError> {
        self.pattern_count += 1;
        let max = limits::FILTER_PATTERNS_MAX;
        if self.pattern_count > max {
            return self.fail(span.clone(), format!("a filter has at most {max} such patterns"));
        }
        Ok(())
    }

    fn matches(
        &mut self,
        value: &'a Node,
        pattern: &'a Node,
        is_negated: bool,
    ) -> Result<Plan, FilterError> {
        let operand = self.string(value)?;
        let spelled = self.pattern(pattern, "a regular expression")?;
        self.count_pattern(&pattern.span)?;
        let regex = match Regex::new(&spelled, &mut self.allowance) {
            Ok(regex) => regex,
            Err(what) => return self.fail(pattern.span.clone(), what),
        };
        Ok(text_plan(operand, Test::Matches(regex), is_negated))
    }

    fn like(
        &mut self,
        operator: Operator,
        [value, pattern]: [&'a Node; 2],
        escape: Option<&'a Node>,
        is_negated: bool,
    ) -> Result<Plan, FilterError> {
        let operand = self.string(value)?;
        let spelled = self.pattern(pattern, "the pattern of a `like`")?;
        let mut escape_by = '\\';
        if let Some(node) = escape {
            let text = self.text(node, "the escape character")?;
            let mut characters = text.chars();
            match (characters.next(), characters.next()) {
                (Some(one), None) => escape_by = one,
                _ => return self.fail(node.span.clone(), "`escape` takes one character"),
            }
        }
        self.count_like(&spelled, &pattern.span)?;
        let ignores_case = operator == Operator::Ilike;
        let parse = if ignores_case { Like::lower_shape } else { Like::shape };
        let shape = parse(&spelled, escape_by, &mut self.allowance)
            .or_else(|what| self.fail(pattern.span.clone(), what))?;
        // Indexes can answer `lower(a) like 'b'` as they answer `ilike`.
        if let Some(inner) = lowered(&operand).or(ignores_case.then_some(&operand)) {
            return Ok(text_plan(inner.clone(), Test::Like(Like::of_lower(shape)), is_negated));
        }
        let test = match shape {
            LikeShape::Whole(text) => Test::In(Set::Texts(vec![text])),
            LikeShape::Prefix(text) => Test::Prefix(text),
            LikeShape::Pattern(like) => Test::Like(like),
        };
        Ok(text_plan(operand, test, is_negated))
    }

    /// Patterns with `_` count as regular expressions, because they compile to one.
    fn count_like(&mut self, pattern: &str, span: &Span) -> Result<(), FilterError> {
        if pattern.contains('_') { self.count_pattern(span) } else { Ok(()) }
    }
}
