//! The facets and the order of a search, and where its matches come from.

use std::sync::Arc;

use vicinal_filter::{RowFilter, parse_timestamp};
use vicinal_types::limits::{FACETS_MAX, GROUPS_MAX, RANGE_BOUNDS_MAX};
use vicinal_types::{ArrayItem, Error, Nearer, Result, ScalarType, ScalarValue, Schema};

use super::chosen::chosen;
use super::levels::WHOLE_PAGES;
use super::{Action, Checked, Forest, NO_FILTER, Order, Role, Ticks};
use crate::reads::aggregate::{Extremes, KeyColumn};
use crate::request::groups::GroupOrder;
use crate::request::page::{Facet, ResultPage};
use crate::request::trees::{TreeExplain, TreeSearch};
use crate::trees::sizes::{FACET_VALUE_BYTES, TEXT_COPIES, text_bytes};

/// The rows that a search for the counts alone is planned for. With the usual `k` it has the same counts.
const COUNTED_K: usize = 10;

/// How a search treats its matches.
#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "they do not depend on each other")]
pub(in crate::trees) struct PageRules {
    /// Whether all nodes know these rules. Otherwise those that parts must follow are off.
    pub(in crate::trees) is_whole: bool,
    /// Whether the matches are counted. That also holds for the first pass of a reranker.
    pub(in crate::trees) is_counted: bool,
    pub(in crate::trees) counts_groups: bool,
    /// Whether the words that rows have get no typos.
    pub(in crate::trees) spares_words: bool,
    /// Whether the other matches follow the ranked ones. Without a total, a program pages until the hits end.
    pub(in crate::trees) has_rest: bool,
    /// False if only the counts are wanted.
    pub(in crate::trees) has_hits: bool,
}

/// A facet that fits its collection.
pub(in crate::trees) struct CheckedFacet {
    /// Its bounds are numbers, and it has no filter.
    pub(in crate::trees) asked: Facet,
    /// The number of its filter.
    pub(in crate::trees) filter: usize,
    /// Says all that its values depend on.
    pub(in crate::trees) key: String,
    /// The values that its filter names, ascending.
    pub(in crate::trees) chosen: Vec<ScalarValue>,
}

/// The stages whose rows are the matches of a tree.
#[derive(Default)]
pub(in crate::trees) struct Sources {
    /// Texts, with all rows that they find.
    pub(in crate::trees) texts: Vec<usize>,
    /// Others, with the rows that they hand up.
    pub(in crate::trees) handed: Vec<usize>,
    /// The stages above those, which only rank their rows anew. Each comes before its inputs.
    pub(in crate::trees) ranking: Vec<usize>,
}

impl PageRules {
    /// Those of a search under the feature level in force. A `k` of 0 gets a value to plan by.
    pub(super) fn new(search: &mut TreeSearch, level: u32) -> Self {
        let TreeSearch { common, page, explain, .. } = search;
        let is_whole = level >= WHOLE_PAGES.level;
        let has_hits = common.k > 0 || !page.counts() || common.cursor.is_some();
        if !has_hits {
            common.k = COUNTED_K;
        }
        Self {
            is_whole,
            is_counted: page.counts(),
            counts_groups: page.counts_groups,
            spares_words: is_whole && page.has_all_matches(),
            has_rest: page.counts() && has_hits && explain.is_none(),
            has_hits,
        }
    }
}

impl CheckedFacet {
    pub(in crate::trees) fn place_of_chosen(&self, value: &ScalarValue) -> Option<usize> {
        self.chosen.binary_search_by(|own| GroupOrder::Key.of_keys(Some(own), Some(value))).ok()
    }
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
        let facets = page.facets.into_iter().map(|asked| self.facet(schema, asked));
        let facets: Vec<_> = facets.collect::<Result<_>>()?;
        self.ticks = facets.iter().map(|facet| facet.filter).collect();
        if self.first_pass.is_some() {
            return Ok(Vec::new());
        }
        self.facets = self.rules.is_counted.then_some(facets);
        Ok(page.order)
    }

    fn facet(&mut self, schema: &Schema, mut asked: Facet) -> Result<CheckedFacet> {
        let Facet { by, bounds, limit, is_min_max, .. } = &asked;
        if !(1..=GROUPS_MAX).contains(limit) || bounds.len() > RANGE_BOUNDS_MAX {
            return Err(Error::invalid(format!(
                "a facet has a limit of 1 to {GROUPS_MAX}, and at most {RANGE_BOUNDS_MAX} bounds"
            )));
        } else if by.column == Schema::ID_NAME {
            return Err(Error::invalid(
                "a facet cannot count by `id`; name a column, or ask for the `total`",
            ));
        } else if *is_min_max && (by.unit.is_some() || !bounds.is_empty()) {
            return Err(Error::invalid(
                "`min_max` goes with no bounds and no time unit; ask for a second facet",
            ));
        } else if *is_min_max {
            Extremes::new(schema, by)?;
        }
        let column = KeyColumn::of_facet(schema, by, bounds)?.column();
        let id = column.column.id;
        let item = column.scalar.item().map_or(column.scalar, ArrayItem::scalar);
        let ticks = asked.filter.as_ref().filter(|_| !is_min_max && bounds.is_empty());
        let chosen = ticks.map_or_else(Vec::new, |filter| chosen(filter, by, item));
        self.memory
            .take(size_of_val(&chosen[..]) + chosen.iter().map(text_bytes).sum::<usize>())?;
        asked.bounds = numbers(&asked, item)?;
        let key = format!("{} {:?} {:?}", id, asked.by, asked.bounds);
        let filter = self.narrowed(NO_FILTER, asked.filter.take())?;
        Ok(CheckedFacet { asked, filter, key, chosen })
    }

    /// Says for the stages of the latest tree when the facets' filters hold, and for whose groups they grow.
    pub(super) fn plan_ticks(&mut self, first: usize, sources: &Sources) {
        if !self.rules.is_whole {
            return;
        }
        let is_counted = self.rules.is_counted;
        let top = self.stages.len() - 1;
        if is_counted && self.first_pass.is_some_and(|pass| pass.decides_matches) {
            self.stages[top].ticks = Ticks::Wait;
        } else if is_counted {
            for at in &sources.handed {
                let stage = &mut self.stages[*at];
                if stage.filter != stage.loose || self.grouping.is_some() {
                    (stage.ticks, stage.grows_for) = (Ticks::Sift, Some(*at));
                }
            }
        }
        for at in (first..=top).rev() {
            let Checked { ticks, grows_for, .. } = self.stages[at];
            let is_reranker = matches!(self.stages[at].action, Action::Rerank(_));
            for input in self.stages[at].inputs.clone() {
                let input = &mut self.stages[input];
                input.grows_for = input.grows_for.or(is_reranker.then_some(at)).or(grows_for);
                if ticks != Ticks::Hold {
                    input.ticks = Ticks::Wait;
                }
            }
        }
    }

    /// The number of a filter for the rows that pass a known one and those of all facets.
    pub(super) fn with_facets(&mut self, known: usize) -> Result<usize> {
        if let Some(chosen) = self.chosen.filter(|_| known == self.filter) {
            return Ok(chosen);
        }
        let mut all = known;
        for number in self.ticks.clone() {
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
                    sources.ranking.push(at);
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
            ticks: Ticks::Hold,
            grows_for: None,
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
