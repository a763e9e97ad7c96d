//! A stage that has passed validation.

use std::cmp::Ordering;
use std::collections::HashMap;
use std::sync::Arc;

use vicinal_postings::SparseVector;
use vicinal_segment::{MultiQuery, Recipe, RowName};
use vicinal_types::{Column, Effort, Metric, Nearer, Result, Schema, VectorInput};

use super::{Diverse, Examples, Formula, Order, Text};
use crate::request::trees::FuseMethod;
use crate::trees::format::{Packed, Row};

/// A stage whose names and defaults are resolved.
pub(in crate::trees) struct Checked {
    pub(in crate::trees) action: Action,
    /// What the vector of its action is made from, if it is a recommendation.
    pub(in crate::trees) examples: Option<Box<Examples>>,
    pub(in crate::trees) inputs: Vec<usize>,
    /// The number of its filter, which includes those above it.
    pub(in crate::trees) filter: usize,
    /// The same without the filters of the facets.
    pub(in crate::trees) loose: usize,
    pub(in crate::trees) ticks: Ticks,
    pub(in crate::trees) depth: usize,
    /// Whether that rises while groups are missing.
    pub(in crate::trees) grows: bool,
    /// The sifted stage or the reranker whose groups it grows for. Otherwise it grows for the hits.
    pub(in crate::trees) grows_for: Option<usize>,
    /// Whether a fusion reads its rows.
    pub(in crate::trees) is_fused: bool,
    pub(in crate::trees) name: String,
    pub(in crate::trees) weight: f32,
    pub(in crate::trees) radius: Option<f32>,
    pub(in crate::trees) is_top: bool,
    /// Whether hits show its scores.
    pub(in crate::trees) is_shown: bool,
}

/// When the filters of the facets hold for a stage. A vector would hand up other rows under each of them, and
/// no count would say what a tick brings. So its rows are found first, and then sifted.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::trees) enum Ticks {
    /// While it finds its rows.
    Hold,
    /// Once it has found them. They are matches of the tree.
    Sift,
    /// Never, since a stage above it is sifted.
    Wait,
}

pub(in crate::trees) enum Action {
    Dense {
        column: String,
        metric: Metric,
        vector: VectorInput,
        effort: Effort,
    },
    Sparse(Recipe, SparseVector, Effort),
    Multi(MultiQuery, Effort),
    Text(Arc<Recipe>, Box<Text>),
    Fuse(FuseMethod),
    Formula(Box<Formula>),
    Diverse(Box<Diverse>),
    /// Without scores, the rows keep those of the input.
    Rerank(Option<HashMap<RowName, f32>>),
    Order(Arc<Order>),
}

impl Action {
    /// About the memory that it has beside its request, and does not share with other stages.
    pub(super) fn memory_bytes(&self) -> usize {
        match self {
            Self::Text(_, text) => text.memory_bytes(),
            Self::Multi(query, _) => query.list().vectors.len(),
            Self::Sparse(..) | Self::Diverse(_) => size_of::<Column>(),
            Self::Formula(formula) => {
                size_of::<Formula>()
                    + formula
                        .names
                        .iter()
                        .map(|name| size_of::<String>() + name.len())
                        .sum::<usize>()
            }
            Self::Rerank(scores) => {
                scores.as_ref().map_or(0, HashMap::capacity) * size_of::<(RowName, f32)>()
            }
            Self::Dense { .. } | Self::Fuse(_) | Self::Order(_) => 0,
        }
    }
}

impl Checked {
    pub(in crate::trees) fn nearer(&self) -> Nearer {
        match &self.action {
            Action::Dense { metric, .. } => Nearer::of(*metric),
            Action::Order(order) => order.nearer,
            Action::Sparse(..)
            | Action::Multi(..)
            | Action::Text(..)
            | Action::Fuse(_)
            | Action::Formula(_)
            | Action::Rerank(_)
            | Action::Diverse(_) => Nearer::Higher,
        }
    }

    /// One of its scores as a number that is greater for better rows.
    pub(in crate::trees) fn merit(&self, score: f32) -> f32 {
        if self.nearer() == Nearer::Higher { score } else { -score }
    }

    /// The order of its rows.
    pub(in crate::trees) fn order(&self, a: &Row, b: &Row) -> Ordering {
        let by_merit = || {
            self.merit(b.score())
                .total_cmp(&self.merit(a.score()))
                .then(b.rest().total_cmp(&a.rest()))
        };
        let first = if self.is_order() { a.order_key().cmp(b.order_key()) } else { by_merit() };
        first.then_with(|| a.id.cmp(&b.id))
    }

    pub(in crate::trees) fn is_order(&self) -> bool {
        matches!(self.action, Action::Order(_))
    }

    /// Whether a score is within its radius.
    pub(in crate::trees) fn reaches(&self, score: f32) -> bool {
        self.radius.is_none_or(|radius| self.merit(score) > self.merit(radius))
    }

    pub(in crate::trees) fn text(&self) -> Option<(&Recipe, &Text)> {
        if let Action::Text(recipe, text) = &self.action { Some((recipe, text)) } else { None }
    }

    /// The column of its examples, or the one in which its rows are to differ.
    pub(in crate::trees) fn read_column(&self) -> Option<&Column> {
        if let Action::Diverse(diverse) = &self.action {
            return Some(&diverse.column);
        }
        self.examples.as_ref().map(|examples| &examples.column)
    }

    /// The name of its column or index.
    pub(in crate::trees) fn target(&self) -> &str {
        match &self.action {
            Action::Dense { column, .. } => column,
            Action::Sparse(recipe, ..) => &recipe.name,
            Action::Text(recipe, _) => &recipe.name,
            Action::Multi(query, _) => &query.name,
            Action::Fuse(_) => "fuse",
            Action::Formula(_) => "formula",
            Action::Diverse(_) => "diverse",
            Action::Rerank(_) => "rerank",
            Action::Order(_) => "order",
        }
    }
}

impl Checked {
    /// The same stage without its examples, as a search for one vector.
    pub(in crate::trees) fn with_vector(&self, schema: &Schema, vector: &Packed) -> Result<Self> {
        let action = match &self.action {
            Action::Dense {
                column,
                metric,
                effort,
                vector: VectorInput::Packed { element, .. },
            } => {
                let vector = VectorInput::Packed { element: *element, bytes: vector.0.clone() };
                Action::Dense { column: column.clone(), metric: *metric, vector, effort: *effort }
            }
            Action::Sparse(recipe, _, effort) => {
                Action::Sparse(recipe.clone(), vector.sparse()?, *effort)
            }
            Action::Multi(query, effort) => {
                let element = schema.multi_column(&query.name)?.1.element();
                let list = VectorInput::Packed { element, bytes: vector.0.clone() };
                Action::Multi(MultiQuery::new(schema, &query.name, &list)?, *effort)
            }
            Action::Dense { .. }
            | Action::Text(..)
            | Action::Fuse(_)
            | Action::Formula(_)
            | Action::Rerank(_)
            | Action::Order(_)
            | Action::Diverse(_) => unreachable!("examples are given to a search of a column"),
        };
        let (inputs, name) = (self.inputs.clone(), self.name.clone());
        Ok(Self { action, examples: None, inputs, name, ..*self })
    }
}
