//! Asking for the nearest rows.

mod facets;
mod pages;
mod ranked;
mod trees;

pub use facets::{Facet, FacetCounts, FacetValue, Matches};
pub use pages::{SearchPages, TreePages};
pub use ranked::{Highlight, Ranked, Stage, StageHit};

use crate::aim::Aim;
use crate::collection::Collection;
use crate::convert;
use crate::error::Result;
use crate::filter::Filter;
use crate::probe::Feature;
use crate::query::{Fuse, Nearest, Query, latest_feature};
use crate::rows::{Rows, Value, Vectors};
use crate::{proto, unfrozen};
use std::marker::PhantomData;
use std::ops::Range;
use vicinal_types::{Effort, Ids, Nearer};

/// Marks a [`Search`] for one vector.
#[derive(Clone, Copy, Debug)]
pub enum One {}

/// Marks a [`Search`] for many vectors.
#[derive(Clone, Copy, Debug)]
pub enum Many {}

/// Marks a [`Search`] for one [`Query`].
#[derive(Clone, Copy, Debug)]
pub enum OneTree {}

/// Marks a [`Search`] for many of them.
#[derive(Clone, Copy, Debug)]
pub enum ManyTrees {}

/// A search; made by [`Collection::search`], [`Collection::query`] and their like.
#[derive(Clone, Debug)]
pub struct Search<Queries> {
    collection: Collection,
    /// A single search that has both a vector and a tree fuses them.
    vectors: Option<Vectors>,
    trees: Vec<Query>,
    /// All but the names and the queries.
    message: unfrozen::SearchRequest,
    queries: PhantomData<Queries>,
}

/// How much of a search is explained.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Explain {
    /// Show the plan without running it.
    Plan,
    /// Show the plan for a batch of this many queries, which share their scans.
    Batch(u32),
    /// Also run the search and report measurements.
    Analyze,
    /// Like `Analyze`, and also run every candidate plan of every segment this many times,
    /// interleaved. No new round starts after one second.
    Compare(u32),
}

/// The rows found for one query, nearest first; with [`Search::group_by`] group after group.
#[derive(Clone, Debug, PartialEq)]
pub struct Hits {
    /// Their ids and the columns asked for.
    pub rows: Rows,
    /// The metric's own score of each.
    pub scores: Vec<f32>,
    /// The groups, ordered by their nearest row. Empty without grouping.
    pub groups: Vec<HitGroup>,
}

/// The hits of one group.
#[derive(Clone, Debug, PartialEq)]
pub struct HitGroup {
    key: Option<proto::Value>,
    /// The group's range within the rows found.
    pub rows: Range<usize>,
}

impl HitGroup {
    /// The group's value in the grouping column. A timestamp is given as microseconds.
    pub fn key(&self) -> Value<'_> {
        self.key.as_ref().map_or(Value::Null, Value::of)
    }
}

/// The result of a search, with hits of type `H`.
#[derive(Clone, Debug)]
pub struct Found<H> {
    /// The rows, for one query or for each of many.
    pub hits: H,
    /// Whether lower or higher scores are nearer.
    pub nearer: Nearer,
    /// Statistics of the search.
    pub report: proto::SearchReport,
    /// The rows missing from a partial answer, with one line per damaged segment or silent shard.
    pub missing_rows: Vec<String>,
}

/// The default number of rows to find.
const K_DEFAULT: u32 = 10;

impl Collection {
    /// Finds the rows nearest to one vector, dense or sparse, or to one list of vectors.
    pub fn search(&self, vector: impl Into<Vectors>) -> Search<One> {
        Search::new(self.clone(), Some(vector.into()), Vec::new())
    }

    /// Finds the rows nearest to each of many vectors, in one call.
    pub fn search_batch(&self, vectors: impl Into<Vectors>) -> Search<Many> {
        Search::new(self.clone(), Some(vectors.into()), Vec::new())
    }
}

impl<Queries> Search<Queries> {
    fn new(collection: Collection, vectors: Option<Vectors>, trees: Vec<Query>) -> Self {
        let message = unfrozen::SearchRequest { k: K_DEFAULT, ..Default::default() };
        Self { collection, vectors, trees, message, queries: PhantomData }
    }

    /// Names the vector column. Default: the collection's [`default_vector`](crate::default_vector).
    #[must_use]
    pub fn vector_column(mut self, name: impl Into<String>) -> Self {
        self.message.vector_column = name.into();
        self
    }

    /// Sets how many rows are wanted; 1 to 16,384. Default: 10.
    #[must_use]
    pub fn k(mut self, k: u32) -> Self {
        self.message.k = k;
        self
    }

    /// Names the columns wanted with each hit; `*` all scalar columns, `**`
    /// vectors too. Default: ids and scores only.
    #[must_use]
    pub fn columns<C: Into<String>>(mut self, columns: impl IntoIterator<Item = C>) -> Self {
        self.message.columns = columns.into_iter().map(Into::into).collect();
        self
    }

    /// Searches only the rows that pass the filter, however few they are.
    #[must_use]
    pub fn filter(mut self, filter: impl Into<Filter>) -> Self {
        self.message.filter = Some(filter.into().into_message());
        self
    }

    /// Returns only rows that score nearer than this: below it, or above it for inner product and
    /// cosine.
    #[must_use]
    pub fn radius(mut self, radius: f32) -> Self {
        self.message.radius = Some(radius);
        self
    }

    /// Returns only rows with this score or a farther one. Nearer rows do not count toward `k`.
    #[must_use]
    pub fn inner_radius(mut self, inner_radius: f32) -> Self {
        self.message.inner_radius = Some(inner_radius);
        self
    }

    /// Skips this many of the nearest rows. The offset plus `k` is at most 16,384. Default: 0.
    #[must_use]
    pub fn offset(mut self, offset: u32) -> Self {
        self.message.offset = offset;
        self
    }

    /// Groups hits by a column or a path into JSON, and returns the nearest `group_size` rows of each group. Nulls form
    /// one group. `k` and `offset` then count groups.
    #[must_use]
    pub fn group_by(mut self, column: impl Into<String>, group_size: u32) -> Self {
        self.message.group_by = column.into();
        self.message.group_size = group_size;
        self
    }

    /// Asks for this mean recall, above 0 and at most 1. Default: what the vector column
    /// declares, or 0.95.
    #[must_use]
    pub fn min_recall(self, recall: f32) -> Self {
        self.effort(Effort::MinRecall(recall))
    }

    /// Asks for the exact answer: every row is compared.
    #[must_use]
    pub fn exact(self) -> Self {
        self.effort(Effort::Exact)
    }

    /// Sets how hard to search. `None` uses the vector column's declared recall.
    #[must_use]
    pub fn effort(mut self, effort: impl Into<Option<Effort>>) -> Self {
        self.message.params.get_or_insert_default().effort_kind =
            effort.into().map(convert::effort);
        self
    }

    /// Allows an answer from the server's result cache, if it has one.
    #[must_use]
    pub fn allow_cached(mut self) -> Self {
        self.message.params.get_or_insert_default().allow_cached = true;
        self
    }

    /// Sets the options of the read: consistency, partial answers.
    #[must_use]
    pub fn options(mut self, options: proto::ReadOptions) -> Self {
        self.message.options = Some(options);
        self
    }
}

impl Search<One> {
    /// Sends the search.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming what is wrong: dimension, k, a column.
    pub async fn send(self) -> Result<Found<Hits>> {
        self.ask(None, hits).await.map(|(found, _)| found)
    }

    /// Pages through the nearest rows, [`k`](Self::k) at a time. The limits of a single search do
    /// not apply to the total.
    pub fn pages(self) -> SearchPages {
        SearchPages::new(self)
    }

    /// Returns the plan for each segment and the predicted cost of the alternatives. With
    /// [`Explain::Analyze`], also runs the search and reports measurements.
    ///
    /// # Errors
    /// The same errors as the search itself.
    pub async fn explain(self, explain: Explain) -> Result<proto::ExplainResponse> {
        self.plan(explain, None).await
    }
}

impl Search<Many> {
    /// Sends the search.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming what is wrong: dimension, k, a column, or too
    /// many queries at once.
    pub async fn send(self) -> Result<Found<Vec<Hits>>> {
        self.ask_batch(hits).await
    }
}

/// Turns the hits of an answer into those of the caller.
type ReadHits<H> = fn(unfrozen::Hits) -> Result<H, String>;

impl<Queries> Search<Queries> {
    /// The latest of its features that an older server would ignore.
    fn latest_feature(&self) -> Option<Feature> {
        let unfrozen::SearchRequest {
            total,
            facets,
            order_by,
            snippet_characters,
            count_groups,
            ..
        } = &self.message;
        let is_page =
            *total || !facets.is_empty() || !order_by.is_empty() || *snippet_characters > 0;
        if *count_groups || facets.iter().any(|facet| facet.min_max) {
            return Some(Feature::WholePages);
        }
        self.trees
            .iter()
            .map(|tree| latest_feature(&tree.message))
            .max()
            .flatten()
            .max(is_page.then_some(Feature::Pages))
    }

    async fn plan(self, explain: Explain, why: Option<Ids>) -> Result<proto::ExplainResponse> {
        let collection = self.collection.clone();
        let (client, needed) = (collection.client(), (collection.name(), self.latest_feature()));
        let (analyze, compare_rounds, batch_queries) = match explain {
            Explain::Plan => (false, 0, 0),
            Explain::Batch(queries) => (false, 0, queries),
            Explain::Analyze => (true, 0, 0),
            Explain::Compare(rounds) => (true, rounds, 0),
        };
        let mut search = self.into_message(None);
        let options = search.options.get_or_insert_default();
        let Aim(target) = client.aim_read(&search.collection, options, search.filter.as_ref());
        let (search, why) = (Some(search), why.map(convert::ids));
        let message =
            unfrozen::ExplainRequest { search, analyze, compare_rounds, batch_queries, why };
        let send =
            |link, request| client.ask(link, ("/vicinal.v1.Search/Explain", request), needed);
        Ok(client.call_at(target.as_ref(), message, send).await?)
    }

    /// Sends the search. For a paged search, also returns the cursor of the next page.
    async fn ask<H>(
        self,
        cursor: Option<Vec<u8>>,
        hits: ReadHits<H>,
    ) -> Result<(Found<H>, Vec<u8>)> {
        let collection = self.collection.clone();
        let (client, needed) = (collection.client(), (collection.name(), self.latest_feature()));
        let mut message = self.into_message(cursor);
        let options = message.options.get_or_insert_default();
        let aim = client.aim_read(&message.collection, options, message.filter.as_ref()).hedged();
        let send = |link, request| {
            let call = ("/vicinal.v1.Search/Search", request);
            client.ask::<_, unfrozen::SearchResponse>(link, call, needed)
        };
        let answer = client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        answer.report.iter().for_each(|report| client.note_report(report));
        let nearer = vicinal_api::v1::Nearer::read(answer.nearer).ok().flatten();
        let found = nearer.ok_or_else(no_direction).and_then(|nearer| {
            let hits = hits(answer.hits.unwrap_or_default())?;
            let (report, missing_rows) = (answer.report.unwrap_or_default(), answer.missing_rows);
            Ok(Found { hits, nearer, report, missing_rows })
        });
        Ok((found.map_err(|reason| client.answer_error(reason))?, answer.next))
    }

    /// Takes the vector and its column out, as a stage.
    fn take_nearest(&mut self) -> Option<Query> {
        let nearest = Nearest::new(self.vectors.take()?);
        Some(Query::nearest(nearest.column(std::mem::take(&mut self.message.vector_column))))
    }

    fn into_message(mut self, cursor: Option<Vec<u8>>) -> unfrozen::SearchRequest {
        let query = self.trees.pop().map(|tree| match self.take_nearest() {
            Some(nearest) => Query::fuse(Fuse::default(), [nearest, tree]),
            None => tree,
        });
        unfrozen::SearchRequest {
            database: self.collection.client().database(),
            collection: self.collection.name().to_owned(),
            vector: self.vectors.map(Vectors::into_message),
            cursor,
            query: query.map(|tree| tree.message),
            ..self.message
        }
    }

    async fn ask_batch<H>(self, hits: ReadHits<H>) -> Result<Found<Vec<H>>> {
        let needed = (self.collection.name(), self.latest_feature());
        let (client, one) = (self.collection.client(), self.message);
        let mut message = unfrozen::SearchBatchRequest {
            database: client.database(),
            collection: self.collection.name().to_owned(),
            vectors: self.vectors.map(Vectors::into_message),
            queries: self.trees.into_iter().map(|tree| tree.message).collect(),
            vector_column: one.vector_column,
            k: one.k,
            columns: one.columns,
            params: one.params,
            options: one.options,
            filter: one.filter,
            radius: one.radius,
            inner_radius: one.inner_radius,
            offset: one.offset,
            group_by: one.group_by,
            group_size: one.group_size,
            highlight: one.highlight,
            total: one.total,
            count_groups: one.count_groups,
            facets: one.facets,
            order_by: one.order_by,
            snippet_characters: one.snippet_characters,
            ..Default::default()
        };
        let options = message.options.get_or_insert_default();
        let aim = client.aim_read(&message.collection, options, message.filter.as_ref());
        let send = |link, request| {
            let call = ("/vicinal.v1.Search/SearchBatch", request);
            client.ask::<_, unfrozen::SearchBatchResponse>(link, call, needed)
        };
        let answer = client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        answer.report.iter().for_each(|report| client.note_report(report));
        let nearer = vicinal_api::v1::Nearer::read(answer.nearer).ok().flatten();
        let found = nearer.ok_or_else(no_direction).and_then(|nearer| {
            Ok(Found {
                hits: answer.results.into_iter().map(hits).collect::<Result<_, _>>()?,
                nearer,
                report: answer.report.unwrap_or_default(),
                missing_rows: answer.missing_rows,
            })
        });
        found.map_err(|reason| client.answer_error(reason))
    }
}

fn no_direction() -> String {
    "it does not say which way scores point".to_owned()
}

fn hits(message: unfrozen::Hits) -> Result<Hits, String> {
    let rows = Rows::from_parts(message.ids, message.columns)?.with_keys(message.keys)?;
    let scores = message.scores;
    if scores.len() != rows.len() {
        return Err(format!("{} scores came with {} ids", scores.len(), rows.len()));
    }
    let mut end = 0;
    let mut groups = Vec::with_capacity(message.groups.len());
    for proto::HitGroup { key, rows } in message.groups {
        let first = end;
        end += rows as usize;
        groups.push(HitGroup { key, rows: first..end });
    }
    if !groups.is_empty() && end != rows.len() {
        return Err(format!("groups of {end} rows came with {} ids", rows.len()));
    }
    Ok(Hits { rows, scores, groups })
}
