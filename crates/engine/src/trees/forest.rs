//! Checks the trees of a search against their collection, and lays their stages out in one list.

mod checked;
mod checks;
mod chosen;
mod examples;
mod levels;
mod page;
mod paging;
mod rerank;
mod shaping;
mod text;

use std::ops::Range;
use std::sync::Arc;

use vicinal_filter::RowFilter;
use vicinal_postings::Bm25;
use vicinal_segment::{
    MultiQuery, Recipe, RowName, SearchMemory, filter_of_keys, fixed_keys, has_text_keys, listed,
};
use vicinal_storage::Bug;
use vicinal_text::Query;
use vicinal_types::limits::{HITS_MAX, MESSAGE_BYTES_MAX};
use vicinal_types::{Error, IdType, Ids, Nearer, Result, RowId, Schema, TenantKey, TextIndex};

use self::checks::{check_across_tenants, check_common, request_bytes};
use self::examples::name_examples;
use self::levels::fit_to_level;
use self::page::PageRules;
use self::rerank::FirstPass;
use self::text::Typed;
use super::cursor::Cursor;
use super::format::{Row, Task};
use crate::handle::CollectionHandle;
use crate::request::trees::{Stage, StageKind, TreeExplain, TreeSearch};
use crate::request::{Collection, Search};
use crate::resources::sights::only_key;
use crate::search::Grouping;

pub(super) use checked::{Action, Checked, Ticks};
pub(super) use examples::{Examples, Given, check_example_bytes};
pub(super) use page::{CheckedFacet, Sources};
pub(super) use shaping::{Diverse, Formula, Order};
pub(super) use text::{Role, Text};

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
    /// The length of snippets, and the columns in which a hit without highlights has one.
    pub(super) snippets: Option<(usize, Vec<String>)>,
    pub(super) rules: PageRules,
    /// Set if it only finds the rows that a reranker is to score.
    pub(super) first_pass: Option<FirstPass>,
    /// None unless the matches are counted.
    pub(super) facets: Option<Vec<CheckedFacet>>,
    /// Where the matches of each tree come from.
    pub(super) sources: Vec<Sources>,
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
    /// The budget of the whole search. This share has what stays until its end.
    pub(super) memory: SearchMemory,
    /// The orders so far, which the trees share. They differ in the direction of their scores.
    orders: Vec<Arc<Order>>,
    /// The numbers of the facets' filters.
    ticks: Vec<usize>,
    /// The number of the request's filter together with those of all facets, once a tree has needed it.
    chosen: Option<usize>,
    /// Those of the text indexes that stages search.
    recipes: Vec<Arc<Recipe>>,
    /// The latest formula. The trees of a batch mostly share one.
    formula: Option<Formula>,
    id_type: IdType,
    /// Whether the shard key holds strings, if there is one.
    has_text_keys: Option<bool>,
    filter_bytes: usize,
    example_bytes: usize,
}

/// What a stage takes over from those above it.
#[derive(Clone, Copy)]
struct Above<'a> {
    schema: &'a Schema,
    filter: usize,
    /// The same without the filters of the facets.
    loose: usize,
    depth: usize,
    /// Whether that depth is nobody's wish.
    grows: bool,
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
        mut search: TreeSearch,
        memory: SearchMemory,
    ) -> Result<Self> {
        let schema = &collection.spec.schema;
        let level = handle.engine.catalogue().level_in_force();
        let rules = PageRules::new(&mut search, level);
        check_common(schema, &search)?;
        memory.take(request_bytes(&search))?;
        let sent = paging::Sent::new(&search, level);
        fit_to_level(&mut search, level)?;
        let first_pass = rerank::prepare(schema, &mut search, rules.is_whole, &memory)?;
        let TreeSearch { trees, mut common, highlight, page, explain } = search;
        let (resources, keys) = (handle.resources(), handle.fixed_keys(common.filter.as_ref()));
        let tenant = only_key(keys.as_deref()).cloned();
        if tenant.is_none() {
            check_across_tenants(schema, explain.as_ref())?;
        }
        let filters = Vec::from_iter([None].into_iter().chain(common.filter.take().map(Some)));
        let mut forest = Self {
            grouping: Grouping::new(schema, &common, || resources.group_texts(MESSAGE_BYTES_MAX))?,
            filter: filters.len() - 1,
            common,
            highlight: highlight || page.snippet_characters > 0,
            snippets: (page.snippet_characters > 0)
                .then(|| (page.snippet_characters, rerank::text_columns(schema, &trees[0]))),
            rules,
            first_pass,
            facets: None,
            ticks: Vec::new(),
            sources: Vec::new(),
            explain,
            filters,
            stages: Vec::with_capacity(trees.len()),
            trees: Vec::new(),
            paging: None,
            bug: resources.bug,
            tenant,
            id_type: schema.id_type(),
            has_text_keys: schema.shard_key().map(has_text_keys),
            memory,
            orders: Vec::new(),
            chosen: None,
            recipes: Vec::new(),
            formula: None,
            filter_bytes: 0,
            example_bytes: 0,
            now: resources.clock.unix_micros().try_into().unwrap_or(i64::MAX),
        };
        let order = forest.add_facets(schema, page)?;
        forest.memory.take(trees.len() * forest.facets_bytes())?;
        trees.into_iter().try_for_each(|top| forest.add_tree(handle, schema, top, &order))?;
        forest.check_batch()?;
        forest.paging = sent.map(|sent| forest.paging(collection, &sent)).transpose()?;
        Ok(forest)
    }

    /// The direction of the hits' scores.
    pub(super) fn nearer(&self) -> Nearer {
        self.stages[self.stages.len() - 1].nearer()
    }

    /// The number of a stage's tree.
    pub(super) fn tree_of(&self, stage: usize) -> usize {
        self.trees.partition_point(|tree| tree.end <= stage)
    }

    /// Names the index and the words that a task's statistics are of.
    pub(super) fn words_hash(&self, task: &Task) -> Option<u64> {
        let stage = self.stages.get(task.stage)?;
        let (recipe, text) =
            if stage.is_order() { &self.stages[stage.inputs[0]] } else { stage }.text()?;
        let hash = |seed, (word, _): (&str, _)| {
            xxhash_rust::xxh3::xxh3_64_with_seed(word.as_bytes(), seed)
        };
        Some(text.query().words().fold(recipe.id.0.into(), hash))
    }

    /// Where the last page ended.
    pub(super) fn cursor(&self) -> Option<&Cursor> {
        self.paging.as_ref()?.1.as_ref()
    }

    /// Whether the answer has more of a hit than its id and its scores.
    pub(super) fn fetches(&self) -> bool {
        self.explain.is_none() && (self.highlight || !self.common.columns.is_empty())
    }

    /// Whether the answer has rows. The counts alone need none, unless a reranker's scores decide them.
    pub(super) fn has_hits(&self) -> bool {
        self.rules.has_hits || self.first_pass.is_some_and(|pass| pass.decides_matches)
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
                "the depths of all stages add up to {rows} rows, and a batch may have at most {HITS_MAX}; send fewer queries at once"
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
        order: &[RowFilter],
    ) -> Result<()> {
        let others = name_examples(schema, &mut top, |key| match key {
            Some(key) => handle.clone().with_key(key)?.key_of_ids(None, "a search"),
            None => handle.key_of_ids(self.filters[self.filter].as_ref(), "a search"),
        })?;
        let loose = self.narrowed(self.filter, others)?;
        let filter = self.with_facets(loose)?;
        let Search { k, offset, radius, .. } = self.common;
        let size = self.common.group_by.as_ref().map_or(1, |groups| groups.size);
        let depth = if top.depth == 0 { DEPTH.max(k * size) } else { top.depth };
        if radius.is_some() && top.radius.is_some() {
            return Err(Error::invalid(
                "both the search and its top stage have a radius; give one",
            ));
        }
        let first = self.stages.len();
        let is_blank = matches!(&top.kind, StageKind::Text { text, .. } if text.trim().is_empty());
        // A blank text that matches all rows has no scores to bound.
        let matches_all = is_blank && top.inputs.is_empty() && self.rules.spares_words;
        let top = Stage { radius: radius.or(top.radius).filter(|_| !matches_all), ..top };
        let above = Above { schema, filter, loose, depth, grows: top.depth == 0 };
        let mut at = self.add(top, above)?;
        let sources = self.sources_below(at);
        self.plan_ticks(first, &sources);
        if !order.is_empty() || is_blank && self.facets.is_some() {
            at = self.add_order(schema, order, is_blank && sources.texts == [at])?;
        }
        let of_inputs: usize =
            self.stages[at].inputs.iter().map(|input| self.stages[*input].depth).sum();
        let top = &mut self.stages[at];
        (top.is_top, top.is_shown) = (true, !top.name.is_empty());
        let is_sifted = top.ticks == Ticks::Sift;
        let is_reranker = matches!(top.action, Action::Rerank(_));
        top.grows = (top.is_order() || is_sifted && !is_reranker) && self.grouping.is_some();
        // One row more than a page says whether another follows.
        let needed = (k + offset) * size + usize::from(self.common.cursor.is_some());
        top.depth = match self.grouping {
            Some(_) if top.is_order() => needed.max(depth),
            Some(_) if is_sifted => depth.max(k * size).max(of_inputs),
            Some(_) if of_inputs > 0 => of_inputs,
            // The counts should not change from page to page. An offset skips sifted rows, so no depth
            // that follows from it would reach the page.
            None if is_sifted && sources.handed == [at] => (needed - offset).max(depth),
            None if self.facets.is_some() && sources.handed == [at] => needed.max(depth),
            Some(_) | None => needed,
        };
        self.trees.push(first..at + 1);
        self.sources.push(sources);
        give_names(&mut self.stages[first..])
    }

    /// The numbers of a stage's filter and of its scope, below the filter of this number.
    fn filter_of(&mut self, stage: &Stage, schema: &Schema, above: usize) -> Result<[usize; 2]> {
        let filter = self.narrowed(above, stage.filter.clone())?;
        let StageKind::Text { scope, .. } = &stage.kind else { return Ok([filter, NO_FILTER]) };
        Ok(match self.narrowed(NO_FILTER, scope.clone())? {
            NO_FILTER => [filter, self.tenants_of(filter, schema)?],
            scope if filter == NO_FILTER => [scope, scope],
            scope => [self.narrowed(filter, self.filters[scope].clone())?, scope],
        })
    }

    fn add(&mut self, stage: Stage, above: Above<'_>) -> Result<usize> {
        let ([loose, scope], first) =
            (self.filter_of(&stage, above.schema, above.loose)?, self.stages.len());
        let has_facets = above.filter != above.loose;
        let filter =
            if has_facets { self.filter_of(&stage, above.schema, above.filter)?[0] } else { loose };
        let Stage { mut kind, mut inputs, filter: _, depth, name, weight, radius } = stage;
        let (depth, grows) = if depth == 0 { (above.depth, above.grows) } else { (depth, false) };
        let mut below = Above { filter, loose, ..above };
        let mut widens_input = false;
        if let (StageKind::Rerank(_), [input]) = (&kind, &mut inputs[..]) {
            (below.depth, below.grows) = (DEPTH.max(depth), self.rules.is_whole);
            widens_input = below.grows && input.depth == 0;
            input.depth = if input.depth == 0 { depth } else { depth.min(input.depth) };
        }
        below.grows &= !matches!(kind, StageKind::Diverse(..));
        let inputs: Vec<_> =
            inputs.into_iter().map(|input| self.add(input, below)).collect::<Result<_>>()?;
        if widens_input {
            self.stages[inputs[0]].grows = true;
        }
        inputs
            .iter()
            .for_each(|input| self.stages[*input].is_fused = matches!(kind, StageKind::Fuse(_)));
        let mut examples = None;
        if let StageKind::Recommend(asked) = kind {
            let (checked, search) = Examples::new(above.schema, *asked)?;
            self.example_bytes += checked.bytes();
            check_example_bytes(self.example_bytes)?;
            (examples, kind) = (Some(Box::new(checked)), search);
        }
        let action = self.action(kind, above.schema, Known { scope, first, inputs: &inputs })?;
        self.memory.take(size_of::<Checked>() + action.memory_bytes())?;
        self.memory.check_time()?;
        self.stages.push(Checked {
            action,
            examples,
            inputs,
            filter,
            loose,
            ticks: Ticks::Hold,
            depth,
            grows,
            grows_for: None,
            is_fused: false,
            name,
            weight,
            radius,
            is_top: false,
            is_shown: true,
        });
        Ok(self.stages.len() - 1)
    }

    fn action(&mut self, kind: StageKind, schema: &Schema, known: Known<'_>) -> Result<Action> {
        Ok(match kind {
            StageKind::Dense(column, vector, effort) => {
                let (column, kind) = schema.vector_column(&column)?;
                Action::Dense { column: column.name.clone(), metric: kind.metric(), vector, effort }
            }
            StageKind::Sparse(column, vector, effort) => {
                let recipe = Recipe::of_sparse(schema, schema.sparse_column(&column)?);
                Action::Sparse(recipe, vector, effort.check()?)
            }
            StageKind::Text { index, text, mut reading, words_min, percent_min, .. } => {
                let index = schema.text_index(&index)?;
                let recipe = self.recipe(schema, index)?;
                reading.needs_all = words_min == usize::MAX || percent_min == 100;
                let query = recipe
                    .query(|rules| Query::read(rules, &text, reading))
                    .map_err(Error::invalid)?;
                let bm25 = Bm25::new(index.k1, index.b).expect("the schema is checked");
                let words_min = words_min.max(query.units().len() * percent_min / 100);
                let typed = Typed::new(text, reading, &query);
                let scope = known.scope;
                let text = Text { asked: query, typed, bm25, words_min, scope, role: Role::Ranks };
                Action::Text(recipe, Box::new(text))
            }
            StageKind::Rerank(rerank) => {
                let named = |(name, score): (RowName, f32)| match name {
                    RowName::Id(id) => (self.name_of(&id), score),
                    RowName::Keyed(..) => (name, score),
                };
                Action::Rerank(rerank.scored.map(|rows| rows.into_iter().map(named).collect()))
            }
            StageKind::Multi(column, vectors, effort) => {
                Action::Multi(MultiQuery::new(schema, &column, &vectors)?, effort.check()?)
            }
            StageKind::Fuse(method) => Action::Fuse(method),
            StageKind::Formula(written) => {
                Action::Formula(Box::new(self.formula(written, schema, known)?))
            }
            StageKind::Diverse(column, diversity) => {
                let rows = self.stages[known.inputs[0]].depth;
                Action::Diverse(Box::new(Diverse::new(schema, &column, diversity, rows)?))
            }
            StageKind::Recommend(_) => unreachable!("it has become a search of its column"),
        })
    }

    /// Checks a formula, or shares the latest one and its parameters if that is the same.
    fn formula(
        &mut self,
        written: RowFilter,
        schema: &Schema,
        known: Known<'_>,
    ) -> Result<Formula> {
        let below = self.stages.iter().map(|stage| &*stage.name).enumerate().skip(known.first);
        let (names, stages) = Formula::scores(known.inputs[0], below)?;
        if let Some(latest) = &self.formula
            && latest.names == names
            && *latest.written == written
        {
            return Ok(Formula { stages, ..latest.clone() });
        }
        let checked = Arc::new(shaping::check(&written, schema, self.now, &names)?);
        self.memory.take(checked.memory_bytes())?;
        let formula = Formula { written: Arc::new(written), names, stages, checked };
        Ok(self.formula.insert(formula).clone())
    }

    /// That of a text index, which all its stages share.
    fn recipe(&mut self, schema: &Schema, index: &TextIndex) -> Result<Arc<Recipe>> {
        if let Some(known) = self.recipes.iter().find(|known| known.id == index.id) {
            return Ok(Arc::clone(known));
        }
        let recipe = Arc::new(Recipe::of_text(schema, index)?);
        self.recipes.push(Arc::clone(&recipe));
        Ok(recipe)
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
        self.memory.take(both.memory_bytes())?;
        self.filters.push(Some(both));
        Ok(self.filters.len() - 1)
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
