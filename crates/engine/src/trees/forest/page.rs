//! The facets and the order of a search, and where its matches come from.

use std::sync::Arc;

use vicinal_filter::{RowFilter, parse_timestamp};
use vicinal_types::limits::{FACETS_MAX, GROUPS_MAX, RANGE_BOUNDS_MAX};
use vicinal_types::{ArrayItem, Error, Nearer, Result, ScalarType, ScalarValue, Schema};

use super::{Action, Checked, Forest, NO_FILTER, Order, Role};
use crate::reads::aggregate::KeyColumn;
use crate::request::groups::GroupOrder;
use crate::request::page::{Facet, ResultPage};
use crate::request::trees::TreeExplain;
use crate::trees::sizes::{FACET_VALUE_BYTES, TEXT_COPIES};

/// A facet that fits its collection.
pub(in crate::trees) struct CheckedFacet {
    /// Its bounds are numbers, and it has no filter.
    pub(in crate::trees) asked: Facet,
    /// The number of its filter.
    pub(in crate::trees) filter: usize,
    /// Says all that its values depend on.
    pub(in crate::trees) key: String,
}

/// The stages whose rows are the matches of a tree.
#[derive(Default)]
pub(in crate::trees) struct Sources {
    /// Texts, with all rows that they find.
    pub(in crate::trees) texts: Vec<usize>,
    /// Others, with the rows that they hand up.
    pub(in crate::trees) handed: Vec<usize>,
}

impl Forest {
    /// Checks the facets, and returns the keys of the order.
    pub(super) fn add_facets(
        &mut self,
        schema: &Schema,
        page: ResultPage,
    ) -> Result<Vec<RowFilter>> {
        if page.facets.len().max(page.order.len()) > FACETS_MAX {
            return Err(Error::invalid(format!(
                "a search has at most {FACETS_MAX} facets, and as many keys in `order_by`"
            )));
        }
        if !page.order.is_empty()
            && (self.common.inner_radius.is_some()
                || matches!(self.explain, Some(TreeExplain::Why(_))))
        {
            return Err(Error::invalid(
                "`order_by` does not go with `inner_radius` or `why`; leave one out",
            ));
        }
        let counts = page.counts();
        let check = |mut asked: Facet| {
            let Facet { by, bounds, limit, .. } = &asked;
            if !(1..=GROUPS_MAX).contains(limit) || bounds.len() > RANGE_BOUNDS_MAX {
                return Err(Error::invalid(format!(
                    "a facet has a limit of 1 to {GROUPS_MAX}, and at most {RANGE_BOUNDS_MAX} bounds"
                )));
            }
            if by.column == Schema::ID_NAME {
                return Err(Error::invalid(
                    "a facet cannot count by `id`; name a column, or ask for the `total`",
                ));
            }
            let column = KeyColumn::new(schema, by, bounds)?.column();
            let id = column.column.id;
            asked.bounds =
                numbers(&asked, column.scalar.item().map_or(column.scalar, ArrayItem::scalar))?;
            let key = format!("{} {:?} {:?}", id, asked.by, asked.bounds);
            Ok(CheckedFacet { filter: self.narrowed(NO_FILTER, asked.filter.take())?, asked, key })
        };
        let facets = page.facets.into_iter().map(check).collect::<Result<_>>()?;
        self.facets = counts.then_some(facets);
        Ok(page.order)
    }

    /// The number of a filter for the rows that pass a known one and those of all facets.
    pub(super) fn with_facets(&mut self, known: usize) -> Result<usize> {
        if let Some(chosen) = self.chosen.filter(|_| known == self.filter) {
            return Ok(chosen);
        }
        let numbers = Vec::from_iter(self.facets.iter().flatten().map(|facet| facet.filter));
        let mut all = known;
        for number in numbers {
            all = self.narrowed(all, self.filters[number].clone())?;
        }
        if known == self.filter {
            self.chosen = Some(all);
        }
        Ok(all)
    }

    /// The memory that the facets have in the answer of each tree, whatever its matches: their names and ranges.
    pub(super) fn facets_bytes(&self) -> usize {
        let bytes = |CheckedFacet { asked, .. }: &CheckedFacet| {
            TEXT_COPIES * asked.by.column.len() + FACET_VALUE_BYTES * (asked.bounds.len() + 1)
        };
        self.facets.iter().flatten().map(bytes).sum()
    }

    /// The keys and their parameters are checked once for all trees.
    fn shared_order(
        &mut self,
        schema: &Schema,
        keys: &[RowFilter],
        nearer: Nearer,
    ) -> Result<Arc<Order>> {
        if let Some(known) = self.orders.iter().find(|known| known.nearer == nearer) {
            return Ok(Arc::clone(known));
        }
        let order = Arc::new(Order::new(keys, schema, self.now, nearer, &self.memory)?);
        self.orders.push(Arc::clone(&order));
        Ok(order)
    }

    pub(super) fn sources_below(&self, top: usize) -> Sources {
        let (mut sources, mut waiting) = (Sources::default(), vec![top]);
        while let Some(at) = waiting.pop() {
            match (&self.stages[at].action, &self.stages[at].inputs[..], self.stages[at].radius) {
                (Action::Text(..), [], None) => sources.texts.push(at),
                (
                    Action::Fuse(_) | Action::Formula(_) | Action::Diverse(_) | Action::Rerank(_),
                    inputs,
                    None,
                ) => {
                    waiting.extend(inputs);
                }
                _ => sources.handed.push(at),
            }
        }
        sources
    }

    /// Puts an order on the last stage, and returns its number.
    pub(super) fn add_order(
        &mut self,
        schema: &Schema,
        keys: &[RowFilter],
        matches_all: bool,
    ) -> Result<usize> {
        let at = self.stages.len() - 1;
        let action = Action::Order(self.shared_order(schema, keys, self.stages[at].nearer())?);
        self.memory.take(size_of::<Checked>())?;
        let input = &mut self.stages[at];
        if let (Action::Text(_, text), [], None) =
            (&mut input.action, &input.inputs[..], input.radius)
        {
            (text.role, input.is_shown) =
                (if matches_all { Role::MatchesAll } else { Role::IsOrdered }, false);
        }
        let order = Checked {
            action,
            examples: None,
            inputs: vec![at],
            name: String::new(),
            radius: None,
            ..*input
        };
        self.stages.push(order);
        Ok(at + 1)
    }
}

/// The bounds of a facet over values of some type.
fn numbers(facet: &Facet, scalar: ScalarType) -> Result<Vec<ScalarValue>> {
    let wrong =
        |what: &str| Error::invalid(format!("the bounds of facet `{}` {what}", facet.by.column));
    let number = |bound: &ScalarValue| match bound {
        ScalarValue::Int(_) => Ok(bound.clone()),
        ScalarValue::Float(float) if float.is_finite() => Ok(bound.clone()),
        ScalarValue::Text(text) if scalar == ScalarType::Timestamp => parse_timestamp(text)
            .map(ScalarValue::Int)
            .map_err(|error| wrong(&format!("have no timestamp: {error}"))),
        ScalarValue::Bool(_)
        | ScalarValue::Float(_)
        | ScalarValue::Text(_)
        | ScalarValue::Array(_) => {
            Err(wrong("must be finite numbers, or timestamps for a column of these"))
        }
    };
    let bounds = facet.bounds.iter().map(number).collect::<Result<Vec<_>>>()?;
    let ascend = bounds.is_sorted_by(|a, b| GroupOrder::Key.of_keys(Some(a), Some(b)).is_lt());
    if ascend { Ok(bounds) } else { Err(wrong("must ascend")) }
}
