//! `Search` and `HybridSearch`, from the request to the answer.

use super::find::{Finder, Found};
use super::groups::Groups;
use super::hybrid::ranked;
use super::iterator::Page;
use super::options::{self, Freshness, Window};
use super::outputs::{self, Outputs};
use super::query::Reader;
use super::questions;
use super::ranker::Ranker;
use super::rows::IDS;
use super::sub_search::{self, Around, SubSearch};
use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::pairs;
use crate::proto::common::KeyValuePair;
use crate::proto::milvus::search_request::SearchInput;
use crate::proto::milvus::{HybridSearchRequest, SearchRequest, SearchResults};
use crate::proto::schema::SearchResultData;
use crate::view::View;
use vicinal_api::v1;

/// Searches of a hybrid one, which is as many as Milvus takes.
const PARTS_MAX: usize = 1_024;

/// What a request says of its answer.
struct Shape {
    outputs: Outputs,
    groups: Option<Groups>,
    decimals: Option<i32>,
    /// The condition for the rows of its partitions.
    within: Option<v1::Expression>,
}

pub(crate) async fn search(cx: &Context, request: SearchRequest) -> Outcome<SearchResults> {
    check_features(&request)?;
    let parse = |view: &View| plain(view, &request);
    let (view, (shape, mut part, ranker, page)) =
        cx.parse_by_view(&request.db_name, &request.collection_name, parse).await?;
    let freshness = Freshness {
        level: (!request.use_default_consistency).then(|| request.consistency_level()),
        guarantee_timestamp: request.guarantee_timestamp,
        is_iterator: pairs::is_set(&request.search_params, "iterator"),
    };
    let reader = Reader { cx, view: &view, options: freshness.options(cx, &view) };
    let finder = shape.finder(&reader);
    // The rare ways are boxed, so that other searches do not carry their state.
    if let Some(SearchInput::Ids(keys)) = &request.search_input {
        part.queries = Box::pin(finder.queries_of(&part, keys, shape.within.clone())).await?;
    }
    questions::fit(&reader, &mut part).await?;
    let (mut found, iterator) = match (page, ranker) {
        (Some(page), _) => {
            Box::pin(page.find(&finder, part)).await.map(|(found, at)| (found, Some(at)))?
        }
        (None, Some(ranker)) => (Box::pin(ranked(finder, vec![part], &ranker)).await?, None),
        (None, None) => (finder.find(part).await?, None),
    };
    reader.restore_keys(&mut found.hits.rows).await?;
    let results =
        SearchResultData { search_iterator_v2_results: iterator, ..shape.results(&view, found)? };
    Ok(answer(cx, request.collection_name, results))
}

pub(crate) async fn hybrid_search(
    cx: &Context,
    request: HybridSearchRequest,
) -> Outcome<SearchResults> {
    options::check_namespace(request.namespace.as_deref())?;
    if !request.function_chains.is_empty() {
        return Err(Failure::unimplemented("function chains"));
    }
    let count = request.requests.len();
    if !(1..=PARTS_MAX).contains(&count) {
        return Err(Failure::invalid(format!(
            "the minimum of ann search requests is 1, and the maximum of ann search requests is {PARTS_MAX}, but got {count}"
        )));
    }
    request.requests.iter().try_for_each(check_features)?;
    let parse = |view: &View| hybrid(view, &request);
    let (view, (shape, mut parts, ranker)) =
        cx.parse_by_view(&request.db_name, &request.collection_name, parse).await?;
    let freshness = Freshness {
        level: (!request.use_default_consistency).then(|| request.consistency_level()),
        guarantee_timestamp: request.guarantee_timestamp,
        is_iterator: false,
    };
    let reader = Reader { cx, view: &view, options: freshness.options(cx, &view) };
    for part in &mut parts {
        questions::fit(&reader, part).await?;
    }
    let mut found = ranked(shape.finder(&reader), parts, &ranker).await?;
    reader.restore_keys(&mut found.hits.rows).await?;
    Ok(answer(cx, request.collection_name, shape.results(&view, found)?))
}

/// Reads a `Search`.
fn plain(
    view: &View,
    request: &SearchRequest,
) -> Outcome<(Shape, SubSearch, Option<Ranker>, Option<Page>)> {
    let params = &request.search_params[..];
    let mut shape = Shape::new(view, params, &request.output_fields, &request.partition_names)?;
    let around =
        Around { view, zone: &shape.outputs.zone, within: shape.within.clone(), fused: None };
    let (mut part, page) = (SubSearch::new(&around, request)?, Page::new(params)?);
    let is_iterator = page.is_some() || pairs::is_set(params, "iterator");
    shape.check_groups(&part)?;
    if is_iterator && shape.groups.is_some() {
        return Err(Failure::invalid("Not allowed to do groupBy when doing iteration"));
    }
    let Some(function) =
        request.function_score.as_ref().filter(|score| !score.functions.is_empty())
    else {
        return Ok((shape, part, None, page));
    };
    if is_iterator {
        return Err(Failure::invalid("a search iterator takes no ranker"));
    }
    let ranker = shape
        .with_tenant(view, Ranker::new(Some(function), params, vec![part.scale], part.window)?);
    (part.window, part.decimals) = (Window { offset: 0, limit: part.window.depth() }, None);
    Ok((shape, part, Some(ranker), None))
}

/// Reads a `HybridSearch`.
fn hybrid(view: &View, request: &HybridSearchRequest) -> Outcome<(Shape, Vec<SubSearch>, Ranker)> {
    let params = &request.rank_params[..];
    let mut shape = Shape::new(view, params, &[], &request.partition_names)?;
    let window =
        Window::of(params)?.ok_or_else(|| Failure::invalid("limit not found in rank_params"))?;
    let around = Around {
        view,
        zone: &shape.outputs.zone,
        within: shape.within.clone(),
        fused: Some(window),
    };
    let parts = request
        .requests
        .iter()
        .map(|part| SubSearch::new(&around, part))
        .collect::<Outcome<Vec<_>>>()?;
    parts.iter().try_for_each(|part| shape.check_groups(part))?;
    if parts.iter().any(|part| part.queries.values.len() != parts[0].queries.values.len()) {
        return Err(Failure::invalid("sub search request nq should be the same"));
    }
    let scales = parts.iter().map(|part| part.scale).collect();
    let mut ranker = shape
        .with_tenant(view, Ranker::new(request.function_score.as_ref(), params, scales, window)?);
    // The columns that the ranker reads come first.
    ranker.column_count = Some(shape.outputs.columns.len());
    request.output_fields.iter().try_for_each(|name| shape.outputs.add(view, name.trim()))?;
    Ok((shape, parts, ranker))
}

impl Shape {
    fn new(
        view: &View,
        params: &[KeyValuePair],
        fields: &[String],
        partitions: &[String],
    ) -> Outcome<Self> {
        let within = view.read_partitions(partitions)?;
        options::check_params(view, params)?;
        let mut outputs = Outputs::new(view, fields, params)?;
        let groups = Groups::new(view, params, &mut outputs)?;
        Ok(Self { outputs, groups, decimals: sub_search::decimals(params)?, within })
    }

    fn check_groups(&self, part: &SubSearch) -> Outcome<()> {
        if self.groups.is_some() && part.radius.is_some() {
            return Err(Failure::invalid(
                "Not allowed to do range-search when doing search-group-by",
            ));
        }
        Ok(())
    }

    /// Lets a ranker tell the rows of different tenants apart.
    fn with_tenant(&mut self, view: &View, mut ranker: Ranker) -> Ranker {
        ranker.tenant =
            view.collection.spec.schema.shard_key().map(|key| self.outputs.fetch(&key.name));
        ranker
    }

    fn finder<'a>(&'a self, reader: &'a Reader<'a>) -> Finder<'a> {
        let Self { outputs, groups, .. } = self;
        Finder { reader, outputs, columns: &outputs.columns, groups: groups.as_ref() }
    }

    fn results(&self, view: &View, Found { mut hits, counts }: Found) -> Outcome<SearchResultData> {
        sub_search::round(&mut hits.scores, self.decimals);
        let groups =
            self.groups.as_ref().map(|groups| groups.values(view, &self.outputs, &hits.rows));
        let topks = Vec::from_iter(counts.into_iter().map(|count| count as i64));
        Ok(SearchResultData {
            num_queries: topks.len() as i64,
            top_k: topks.iter().copied().max().unwrap_or(0),
            topks,
            group_by_field_value: groups.transpose()?,
            fields_data: self.outputs.data(view, &mut hits.rows)?,
            ids: Some(outputs::ids(view, hits.rows.take(IDS))?),
            scores: hits.scores,
            output_fields: self.outputs.names(view),
            primary_field_name: view.key().name.clone(),
            ..Default::default()
        })
    }
}

fn answer(cx: &Context, collection_name: String, results: SearchResultData) -> SearchResults {
    SearchResults {
        status: None,
        results: Some(results),
        collection_name,
        session_ts: cx.timestamp(),
    }
}

fn check_features(request: &SearchRequest) -> Outcome<()> {
    options::check_namespace(request.namespace.as_deref())?;
    let lacking = [
        (request.highlighter.is_some(), "highlighters"),
        (request.search_aggregation.is_some(), "aggregations in searches"),
        (!request.function_chains.is_empty(), "function chains"),
        (request.search_by_primary_keys, "search_by_primary_keys; give the keys as `ids`"),
    ];
    match lacking.into_iter().find(|(is_asked, _)| *is_asked) {
        Some((_, feature)) => Err(Failure::unimplemented(feature)),
        None => Ok(()),
    }
}
