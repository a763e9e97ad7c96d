//! Checks the trees of a search against their collection, and lays their stages out in one list.

mod checks;
mod examples;
mod levels;
mod shaping;

use std::cmp::Ordering;
use std::ops::Range;

use vicinal_filter::RowFilter;
use vicinal_postings::{Bm25, SparseVector};
use vicinal_segment::{
    MultiQuery, Recipe, RowName, filter_of_keys, fixed_keys, has_text_keys, listed,
};
use vicinal_storage::Bug;
use vicinal_text::Query;
use vicinal_types::limits::{HITS_MAX, MESSAGE_BYTES_MAX};
use vicinal_types::{
    Column, Effort, Error, IdType, Ids, Metric, Nearer, Result, RowId, Schema, TenantKey,
    VectorInput,
};

use self::checks::check_common;
use self::examples::name_examples;
use self::levels::fit_to_level;
use super::cursor::Cursor;
use super::format::Row;
use crate::handle::CollectionHandle;
use crate::request::trees::{FuseMethod, Stage, StageKind, TreeExplain, TreeSearch};
use crate::request::{Collection, Search};
use crate::resources::sights::only_key;
use crate::search::Grouping;

pub(super) use examples::{Examples, Given, check_example_bytes};
pub(super) use shaping::{Diverse, Formula};

/// The rows that a stage hands up, unless k is more.
const DEPTH: usize = 100;

/// Bytes of the filters of all stages, each joined with those above it.
const FILTER_BYTES_MAX: usize = 16 << 20;

/// The number of the filter that all rows pass.
pub(super) const NO_FILTER: usize = 0;

/// A search that passed validation.
pub(super) struct Forest {
    pub(super) common: Search,
    pub(super) highlight: bool,
    pub(super) explain: Option<TreeExplain>,
    /// Each comes after its inputs.
    pub(super) stages: Vec<Checked>,
    /// The stages of each tree. The last is its top.
    pub(super) trees: Vec<Range<usize>>,
    pub(super) filters: Vec<Option<RowFilter>>,
    /// The number of the request's own filter.
    pub(super) filter: usize,
    pub(super) grouping: Option<Grouping>,
    /// For pages: a hash of the search, and where the last page ended.
    pub(super) paging: Option<(u64, Option<Cursor>)>,
    pub(super) bug: Option<Bug>,
    /// The one key that the request's filter and the row rule fix.
    pub(super) tenant: Option<TenantKey>,
    /// The value of `now()` in formulas, if this node leads the search.
    pub(super) now: i64,
    id_type: IdType,
    /// Whether the shard key holds strings, if there is one.
    has_text_keys: Option<bool>,
    filter_bytes: usize,
    example_bytes: usize,
}

/// A stage whose names and defaults are resolved.
pub(super) struct Checked {
    pub(super) action: Action,
    /// What the vector of its action is made from, if it is a recommendation.
    pub(super) examples: Option<Box<Examples>>,
    pub(super) inputs: Vec<usize>,
    /// The number of its filter, which includes those above it.
    pub(super) filter: usize,
    pub(super) depth: usize,
    pub(super) name: String,
    pub(super) weight: f32,
    pub(super) radius: Option<f32>,
    pub(super) is_top: bool,
    /// Whether hits show its scores.
    pub(super) is_shown: bool,
}

pub(super) enum Action {
    Dense { column: String, metric: Metric, vector: VectorInput, effort: Effort },
    Sparse(Recipe, SparseVector, Effort),
    Multi(MultiQuery, Effort),
    Text(Recipe, Text),
    Fuse(FuseMethod),
    Formula(Box<Formula>),
    Diverse(Box<Diverse>),
}

pub(super) struct Text {
    pub(super) query: Query,
    pub(super) bm25: Bm25,
    pub(super) words_min: usize,
    /// The number of the filter for the rows that count.
    pub(super) scope: usize,
}

/// What a stage takes over from those above it.
#[derive(Clone, Copy)]
struct Above<'a> {
    schema: &'a Schema,
    filter: usize,
    depth: usize,
}

/// What is known of a stage once its inputs are laid out.
#[derive(Clone, Copy)]
struct Known<'a> {
    /// The number of a text's scope.
    scope: usize,
    /// The first of all stages below it.
    first: usize,
    inputs: &'a [usize],
}

impl Forest {
    pub(super) fn new(
        handle: &CollectionHandle,
        collection: &Collection,
        search: TreeSearch,
    ) -> Result<Self> {
        let (TreeSearch { mut trees, mut common, highlight, explain }, schema) =
            (search, &collection.spec.schema);
        check_common(schema, &common, &trees)?;
        let level = handle.engine.catalogue().level_in_force();
        trees.iter_mut().try_for_each(|top| fit_to_level(top, level))?;
        let (resources, keys) = (handle.resources(), handle.fixed_keys(common.filter.as_ref()));
        let tenant = only_key(keys.as_deref()).cloned();
        if let (Some(key), None, Some(TreeExplain::Why(_))) =
            (schema.shard_key(), &tenant, &explain)
        {
            return Err(Error::invalid(format!(
                "`why` names an id, and each tenant has its own ids; fix `{}` in the filter",
                key.name
            )));
        }
        let filters = Vec::from_iter([None].into_iter().chain(common.filter.take().map(Some)));
        let mut forest = Self {
            grouping: Grouping::new(schema, &common, || resources.group_texts(MESSAGE_BYTES_MAX))?,
            filter: filters.len() - 1,
            common,
            highlight,
            explain,
            filters,
            stages: Vec::new(),
            trees: Vec::new(),
            paging: None,
            bug: resources.bug,
            tenant,
            id_type: schema.id_type(),
            has_text_keys: schema.shard_key().map(has_text_keys),
            filter_bytes: 0,
            example_bytes: 0,
            now: resources.clock.unix_micros().try_into().unwrap_or(i64::MAX),
        };
        trees.into_iter().try_for_each(|top| forest.add_tree(handle, schema, top))?;
        forest.check_batch()?;
        forest.paging = forest
            .common
            .cursor
            .as_ref()
            .map(|bytes| forest.paging(collection, bytes))
            .transpose()?;
        Ok(forest)
    }

    /// The direction of the hits' scores.
    pub(super) fn nearer(&self) -> Nearer {
        self.stages[self.stages.len() - 1].nearer()
    }

    /// Where the last page ended.
    pub(super) fn cursor(&self) -> Option<&Cursor> {
        self.paging.as_ref()?.1.as_ref()
    }

    /// Whether the answer has more of a hit than its id and its scores.
    pub(super) fn fetches(&self) -> bool {
        self.explain.is_none() && (self.highlight || !self.common.columns.is_empty())
    }

    /// The ids of some rows. One of the other type is left out.
    pub(super) fn ids<'a>(&self, rows: impl Iterator<Item = &'a Row>) -> Ids {
        listed(rows.map(|row| row.id.borrowed().id), self.id_type == IdType::String)
    }

    /// Their keys in the same way, if the collection has a shard key.
    pub(super) fn keys<'a>(&self, rows: impl Iterator<Item = &'a Row>) -> Option<Ids> {
        Some(listed(rows.filter_map(|row| row.id.borrowed().key), self.has_text_keys?))
    }

    /// The name of the row that an EXPLAIN asks about.
    pub(super) fn name_of(&self, id: &RowId) -> RowName {
        RowName::new(id.clone(), self.tenant.clone())
    }

    /// The number of a filter for the tenants that another one fixes.
    fn tenants_of(&mut self, filter: usize, schema: &Schema) -> Result<usize> {
        let keys = self.filters[filter].as_ref().and_then(|filter| fixed_keys(schema, filter));
        let tenants = schema.shard_key().zip(keys).map(|(key, keys)| filter_of_keys(key, &keys));
        self.narrowed(NO_FILTER, tenants.transpose()?)
    }

    fn check_batch(&self) -> Result<()> {
        let of_stage =
            |stage: &Checked| stage.depth + stage.examples.as_deref().map_or(0, Examples::len);
        let rows: usize = self.stages.iter().map(of_stage).sum();
        if rows > HITS_MAX {
            return Err(Error::invalid(format!(
                "the stages hand up {rows} rows together, more than the {HITS_MAX} of one batch; send fewer queries at once"
            )));
        }
        if self.stages.iter().any(|stage| stage.is_top && stage.nearer() != self.nearer()) {
            return Err(Error::invalid(
                "some trees of the batch give distances and others similarities; send them apart",
            ));
        }
        Ok(())
    }

    fn add_tree(
        &mut self,
        handle: &CollectionHandle,
        schema: &Schema,
        mut top: Stage,
    ) -> Result<()> {
        let others = name_examples(schema, &mut top, |key| match key {
            Some(key) => handle.clone().with_key(key)?.key_of_ids(None, "a search"),
            None => handle.key_of_ids(self.filters[self.filter].as_ref(), "a search"),
        })?;
        let filter = self.narrowed(self.filter, others)?;
        let Search { k, offset, radius, .. } = self.common;
        let size = self.common.group_by.as_ref().map_or(1, |groups| groups.size);
        let depth = if top.depth == 0 { DEPTH.max(k * size) } else { top.depth };
        if radius.is_some() && top.radius.is_some() {
            return Err(Error::invalid(
                "both the search and its top stage have a radius; give one",
            ));
        }
        let (first, top) = (self.stages.len(), Stage { radius: radius.or(top.radius), ..top });
        let at = self.add(top, Above { schema, filter, depth })?;
        let of_inputs: usize =
            self.stages[at].inputs.iter().map(|input| self.stages[*input].depth).sum();
        let top = &mut self.stages[at];
        (top.is_top, top.is_shown) = (true, !top.name.is_empty());
        // One row more than a page says whether another follows.
        top.depth = match self.grouping {
            Some(_) if of_inputs > 0 => of_inputs,
            Some(_) | None => (k + offset) * size + usize::from(self.common.cursor.is_some()),
        };
        self.trees.push(first..at + 1);
        give_names(&mut self.stages[first..])
    }

    fn add(&mut self, stage: Stage, above: Above<'_>) -> Result<usize> {
        let Stage { mut kind, inputs, filter, depth, name, weight, radius } = stage;
        let mut filter = self.narrowed(above.filter, filter)?;
        let (mut scope, first) = (NO_FILTER, self.stages.len());
        if let StageKind::Text { scope: given, .. } = &mut kind {
            scope = self.narrowed(NO_FILTER, given.take())?;
            if scope == NO_FILTER {
                scope = self.tenants_of(filter, above.schema)?;
            } else if filter == NO_FILTER {
                filter = scope;
            } else {
                filter = self.narrowed(filter, self.filters[scope].clone())?;
            }
        }
        let inputs: Vec<_> = inputs
            .into_iter()
            .map(|input| self.add(input, Above { filter, ..above }))
            .collect::<Result<_>>()?;
        let depth = if depth == 0 { above.depth } else { depth };
        let mut examples = None;
        if let StageKind::Recommend(asked) = kind {
            let (checked, search) = Examples::new(above.schema, *asked)?;
            self.example_bytes += checked.bytes();
            check_example_bytes(self.example_bytes)?;
            (examples, kind) = (Some(Box::new(checked)), search);
        }
        self.stages.push(Checked {
            action: self.action(kind, above.schema, Known { scope, first, inputs: &inputs })?,
            examples,
            inputs,
            filter,
            depth,
            name,
            weight,
            radius,
            is_top: false,
            is_shown: true,
        });
        Ok(self.stages.len() - 1)
    }

    fn action(&self, kind: StageKind, schema: &Schema, known: Known<'_>) -> Result<Action> {
        Ok(match kind {
            StageKind::Dense(column, vector, effort) => {
                let (column, kind) = schema.vector_column(&column)?;
                Action::Dense { column: column.name.clone(), metric: kind.metric(), vector, effort }
            }
            StageKind::Sparse(column, vector, effort) => {
                let recipe = Recipe::of_sparse(schema, schema.sparse_column(&column)?);
                Action::Sparse(recipe, vector, effort.check()?)
            }
            StageKind::Text { index, text, reading, words_min, .. } => {
                let index = schema.text_index(&index)?;
                let recipe = Recipe::of_text(schema, index)?;
                let query = Query::read(recipe.analyser, &text, reading)
                    .map_err(|error| Error::invalid(error.to_string()))?;
                let bm25 = Bm25::new(index.k1, index.b).expect("the schema is checked");
                Action::Text(recipe, Text { query, bm25, words_min, scope: known.scope })
            }
            StageKind::Multi(column, vectors, effort) => {
                Action::Multi(MultiQuery::new(schema, &column, &vectors)?, effort.check()?)
            }
            StageKind::Fuse(method) => Action::Fuse(method),
            StageKind::Formula(written) => {
                let below = self.stages.iter().enumerate().skip(known.first);
                let formula = Formula::new(written, schema, self.now, known.inputs[0], below)?;
                Action::Formula(Box::new(formula))
            }
            StageKind::Diverse(column, diversity) => {
                let rows = self.stages[known.inputs[0]].depth;
                Action::Diverse(Box::new(Diverse::new(schema, &column, diversity, rows)?))
            }
            StageKind::Recommend(_) => unreachable!("it has become a search of its column"),
        })
    }

    /// The number of a filter for the rows that pass a known one and another.
    fn narrowed(&mut self, known: usize, more: Option<RowFilter>) -> Result<usize> {
        let both = match (&self.filters[known], more) {
            (_, None) => return Ok(known),
            (None, Some(more)) => more,
            (Some(known), Some(more)) => known.and(&more)?,
        };
        self.filter_bytes += both.key().len();
        if self.filter_bytes > FILTER_BYTES_MAX {
            return Err(Error::invalid(format!(
                "the filters of all stages have more than {FILTER_BYTES_MAX} bytes together; send fewer queries at once"
            )));
        }
        self.filters.push(Some(both));
        Ok(self.filters.len() - 1)
    }

    fn paging(&self, collection: &Collection, cursor: &[u8]) -> Result<(u64, Option<Cursor>)> {
        if self.common.offset > 0 || self.grouping.is_some() || self.explain.is_some() {
            return Err(Error::invalid(
                "`cursor` does not go with offset, group_by or explain; leave one out",
            ));
        }
        let (id, keys, word_count) = match &self.stages[..] {
            [Checked { examples: Some(_), .. }] => {
                return Err(Error::invalid(
                    "`cursor` does not go with examples, whose vectors may change; page with `offset`",
                ));
            }
            [Checked { action: Action::Multi(query, _), .. }] => {
                (query.column, xxhash_rust::xxh3::xxh3_64(query.list().vectors).to_string(), 0)
            }
            [Checked { action: Action::Sparse(recipe, vector, _), .. }] => {
                (recipe.id, format!("{:?}", vector.pairs()), 0)
            }
            [
                Checked {
                    action: Action::Text(recipe, Text { query, bm25, words_min, .. }), ..
                },
            ] => (recipe.id, format!("{query:?} {bm25:?} {words_min}"), query.words().len()),
            _ => {
                return Err(Error::invalid(
                    "`cursor` needs a single stage without inputs; page through a tree with `offset`, and raise `depth` for more rows",
                ));
            }
        };
        let filter = self.filters[self.stages[0].filter].as_ref().map(RowFilter::key);
        let hash = xxhash_rust::xxh3::xxh3_64(
            format!("{} {id} {keys} {filter:?}", collection.id).as_bytes(),
        );
        let other = || {
            Error::invalid(
                "the cursor is of another search; repeat the query and the filter, or begin with an empty one",
            )
        };
        let decode = || Cursor::decode(cursor, hash, word_count).ok_or_else(other);
        Ok((hash, (!cursor.is_empty()).then(decode).transpose()?))
    }
}

impl Checked {
    pub(super) fn nearer(&self) -> Nearer {
        match self.action {
            Action::Dense { metric, .. } => Nearer::of(metric),
            Action::Sparse(..)
            | Action::Multi(..)
            | Action::Text(..)
            | Action::Fuse(_)
            | Action::Formula(_)
            | Action::Diverse(_) => Nearer::Higher,
        }
    }

    /// One of its scores as a number that is greater for better rows.
    pub(super) fn merit(&self, score: f32) -> f32 {
        if self.nearer() == Nearer::Higher { score } else { -score }
    }

    /// The order of its rows.
    pub(super) fn order(&self, a: &Row, b: &Row) -> Ordering {
        self.merit(b.score()).total_cmp(&self.merit(a.score())).then_with(|| a.id.cmp(&b.id))
    }

    /// Whether a score is within its radius.
    pub(super) fn reaches(&self, score: f32) -> bool {
        self.radius.is_none_or(|radius| self.merit(score) > self.merit(radius))
    }

    pub(super) fn text(&self) -> Option<(&Recipe, &Text)> {
        if let Action::Text(recipe, text) = &self.action { Some((recipe, text)) } else { None }
    }

    /// The column of its examples, or the one in which its rows are to differ.
    pub(super) fn read_column(&self) -> Option<&Column> {
        if let Action::Diverse(diverse) = &self.action {
            return Some(&diverse.column);
        }
        self.examples.as_ref().map(|examples| &examples.column)
    }

    /// The name of its column or index.
    pub(super) fn target(&self) -> &str {
        match &self.action {
            Action::Dense { column, .. } => column,
            Action::Sparse(recipe, ..) | Action::Text(recipe, _) => &recipe.name,
            Action::Multi(query, _) => &query.name,
            Action::Fuse(_) => "fuse",
            Action::Formula(_) => "formula",
            Action::Diverse(_) => "diverse",
        }
    }
}

/// Gives each stage of a tree a name of its own.
fn give_names(stages: &mut [Checked]) -> Result<()> {
    for at in 0..stages.len() {
        let (own, target) = (&stages[at].name, stages[at].target());
        if own.is_empty() {
            let mut names =
                [target.to_owned()].into_iter().chain((2..).map(|nth| format!("{target}_{nth}")));
            let free = names.find(|name| stages.iter().all(|other| other.name != *name));
            stages[at].name = free.unwrap_or_default();
        } else if stages[..at].iter().any(|other| other.name == *own) {
            return Err(Error::invalid(format!("two stages are named `{own}`; rename one")));
        }
    }
    Ok(())
}
