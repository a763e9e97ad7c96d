//! Requests for searches by trees of stages.

use prost::Message as _;
use vicinal_api::v1;
use vicinal_api::v1::query::Kind;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{Collection, FuseMethod, Reading, Stage, StageKind, TreeExplain, TreeSearch};
use vicinal_types::{Effort, ElementType, Error, Result, VectorInput, limits};

use super::examples::recommend_in;
use super::explain::searched_in;
use super::filter::{filter_in, formula_in};
use super::multi::{are_lists, multi_queries_in};
use super::rows::fetch_ids_in;
use super::search::{SearchIn, Wanted, default_effort, effort_in, target};
use super::sparse::sparse_vectors_in;

/// The constant of RRF.
const RRF_K: f32 = 60.0;

/// How much diversity counts against relevance.
const DIVERSITY: f32 = 0.5;

/// A search by trees.
pub(crate) struct TreesIn {
    pub(crate) search: TreeSearch,
    /// The tasks that another node has for this one.
    pub(crate) round: Vec<u8>,
    /// What tells its trees from all others, if the answer may come from the cache.
    pub(crate) cache_key: Option<Vec<u8>>,
}

/// Whether a search is more than one by a dense vector.
pub(crate) fn is_tree(request: &v1::SearchRequest) -> bool {
    request.query.is_some() || needs_tree(request.vector.as_ref())
}

/// The same for a batch.
pub(crate) fn has_trees(request: &v1::SearchBatchRequest) -> bool {
    !request.queries.is_empty() || needs_tree(request.vectors.as_ref())
}

/// Turns a walk by a single dense stage into a search by its vector, which has the cursors for that.
pub(crate) fn plain_pages(request: &mut v1::SearchRequest) -> Result<()> {
    let is_dense = |query: &mut v1::Query| {
        query.inputs.is_empty()
            && matches!(&query.kind, Some(Kind::Nearest(of)) if !needs_tree(of.vector.as_ref()))
    };
    if request.cursor.is_some()
        && request.vector.is_none()
        && let Some(v1::Query { kind: Some(Kind::Nearest(nearest)), filter, radius, .. }) =
            request.query.take_if(is_dense)
    {
        if filter.is_some() && request.filter.is_some()
            || radius.is_some() && request.radius.is_some()
        {
            return Err(Error::invalid(
                "pages by a dense vector take one filter and one radius; give them to the stage or to the search",
            ));
        }
        (request.vector, request.vector_column) = (nearest.vector, nearest.column);
        (request.filter, request.radius) =
            (filter.or(request.filter.take()), radius.or(request.radius));
        request.params = nearest.params.filter(|of| of.effort_kind.is_some()).or(request.params);
    }
    Ok(())
}

/// Parses a search for one tree or sparse vector.
pub(crate) fn tree_in(collection: &Collection, mut request: v1::SearchRequest) -> Result<TreesIn> {
    let own = v1::SearchBatchRequest {
        queries: request.query.take().into_iter().collect(),
        vectors: request.vector.take(),
        vector_column: std::mem::take(&mut request.vector_column),
        round: std::mem::take(&mut request.round),
        highlight: request.highlight,
        params: request.params,
        ..Default::default()
    };
    let parsed = parse(collection, own, request.into())?;
    one(parsed.search.trees.iter().collect())?;
    Ok(parsed)
}

/// Refuses a tree of too many stages. Call this before the request is copied.
pub(crate) fn check_stage_count(tree: &v1::Query) -> Result<()> {
    fn count(stage: &v1::Query) -> usize {
        1 + stage.inputs.iter().map(count).sum::<usize>()
    }
    if count(tree) > limits::STAGES_MAX {
        return Err(Error::invalid(format!("a tree has at most {} stages", limits::STAGES_MAX)));
    }
    Ok(())
}

/// Parses a search for many.
pub(crate) fn trees_in(
    collection: &Collection,
    mut request: v1::SearchBatchRequest,
) -> Result<TreesIn> {
    let own = v1::SearchBatchRequest {
        queries: std::mem::take(&mut request.queries),
        vectors: request.vectors.take(),
        vector_column: std::mem::take(&mut request.vector_column),
        round: std::mem::take(&mut request.round),
        highlight: request.highlight,
        params: request.params,
        ..Default::default()
    };
    parse(collection, own, request.into())
}

/// Parses a tree that is to be explained. With `why`, a dense vector counts as one.
pub(crate) fn explained_tree_in(
    collection: &Collection,
    request: &v1::ExplainRequest,
) -> Result<Option<TreesIn>> {
    if !is_tree(searched_in(request)?) && request.why.is_none() {
        return Ok(None);
    }
    if request.compare_rounds > 0 || request.batch_queries > 1 {
        return Err(Error::invalid(
            "compare_rounds and batch_queries are for searches by one dense vector; leave them out",
        ));
    }
    let mut parsed = tree_in(collection, searched_in(request)?.clone())?;
    parsed.search.explain = Some(
        match request.why.clone().map(|id| fetch_ids_in(collection, Some(id))).transpose()? {
            Some(ids) if ids.len() > 1 => return Err(Error::invalid("`why` takes one id")),
            Some(ids) => TreeExplain::Why(ids.get(0)),
            None if request.analyze => TreeExplain::Analyze,
            None => TreeExplain::Plan,
        },
    );
    Ok(Some(parsed))
}

/// `own` has the fields that `wanted` lacks.
fn parse(collection: &Collection, own: v1::SearchBatchRequest, wanted: Wanted) -> Result<TreesIn> {
    let SearchIn { search: common, allow_cached } =
        wanted.parse("", VectorInput::Floats(Vec::new()), Effort::DEFAULT)?;
    let (cache_key, params) =
        (allow_cached.then(|| own.encode_to_vec()), own.params.unwrap_or_default());
    let v1::SearchBatchRequest {
        queries, vectors, vector_column: column, round, highlight, ..
    } = own;
    let trees: Vec<_> = if queries.is_empty() {
        let kinds = nearest_in(
            collection,
            v1::Nearest { column, vector: vectors, ..Default::default() },
            params,
        )?;
        kinds.into_iter().map(|kind| Stage::new(kind, Vec::new())).collect()
    } else if vectors.is_some() || !column.is_empty() {
        return Err(Error::invalid(
            "a search has a tree or a vector with its column, not both; make the vector a stage",
        ));
    } else {
        queries
            .into_iter()
            .map(|query| stage_in(collection, query, params))
            .collect::<Result<_>>()?
    };
    let cache_key = cache_key.filter(|_| !trees.iter().any(uses_now));
    Ok(TreesIn { search: TreeSearch { trees, common, highlight, explain: None }, round, cache_key })
}

/// Whether a tree may read tenants that the request's filter leaves out: for the scope of a text, or
/// for examples.
pub(crate) fn reads_other_tenants(query: &v1::Query) -> bool {
    matches!(&query.kind, Some(Kind::Text(text)) if text.scope.is_some())
        || matches!(&query.kind, Some(Kind::Recommend(asked)) if asked.key.is_some())
        || query.inputs.iter().any(reads_other_tenants)
}

/// Protobuf decodes at most a hundred levels, and the engine checks the limits of a tree.
fn stage_in(collection: &Collection, query: v1::Query, params: v1::SearchParams) -> Result<Stage> {
    let v1::Query { kind, inputs, filter, depth, name, weight, radius } = query;
    let kind = match kind {
        Some(Kind::Nearest(nearest)) => one(nearest_in(collection, nearest, params)?)?,
        Some(Kind::Text(v1::Text {
            text,
            index,
            min_words,
            all_words,
            syntax,
            scope,
            typos,
            prefix,
        })) => StageKind::Text {
            index,
            text,
            reading: Reading { has_syntax: syntax, has_typos: typos, ends_in_prefix: prefix },
            words_min: if all_words { usize::MAX } else { min_words.max(1) as usize },
            scope: scope.map(filter_in).transpose()?,
        },
        Some(Kind::Fuse(fuse)) => StageKind::Fuse(method_in(fuse)?),
        Some(Kind::Formula(formula)) => StageKind::Formula(formula_in(formula)?),
        Some(Kind::Diverse(v1::Diverse { column, diversity })) => {
            StageKind::Diverse(column, diversity.unwrap_or(DIVERSITY))
        }
        Some(Kind::Recommend(asked)) => {
            StageKind::Recommend(Box::new(recommend_in(collection, asked, params)?))
        }
        None => {
            return Err(Error::invalid(
                "a stage has no kind that this server knows; set `nearest`, `text`, `recommend`, `fuse`, `formula` or `diverse`",
            ));
        }
    };
    let inputs = inputs
        .into_iter()
        .map(|input| stage_in(collection, input, params))
        .collect::<Result<_>>()?;
    let (filter, weight) = (filter.map(filter_in).transpose()?, weight.unwrap_or(1.0));
    Ok(Stage { kind, inputs, filter, depth: depth as usize, name, weight, radius })
}

/// One dense vector, or any number of sparse ones or of lists.
fn nearest_in(
    collection: &Collection,
    nearest: v1::Nearest,
    params: v1::SearchParams,
) -> Result<Vec<StageKind>> {
    if let Some(sparse) = sparse_of(nearest.vector.as_ref()) {
        let (count, max) = (sparse.lengths.len(), limits::QUERIES_MAX);
        if count > max {
            return Err(Error::invalid(format!(
                "{count} queries are not the 1 to {max} of one batch"
            )));
        }
        let column = &collection.spec.schema.sparse_column(&nearest.column)?.name;
        let vectors = sparse_vectors_in("the query", sparse, ElementType::F32)?.into_iter();
        let effort =
            effort_in(nearest.params.unwrap_or_default(), effort_in(params, Effort::Exact)?)?;
        return Ok(vectors
            .map(|vector| StageKind::Sparse(column.clone(), vector, effort))
            .collect());
    }
    if are_lists(nearest.vector.as_ref()) {
        let effort =
            effort_in(nearest.params.unwrap_or_default(), effort_in(params, Effort::DEFAULT)?)?;
        return multi_queries_in(collection, (&nearest.column, nearest.vector), effort);
    }
    let target = target(collection, &nearest.column)?;
    let vector = nearest.vector.ok_or_else(|| Error::invalid("there is no query; set `vector`"))?;
    let effort = effort_in(
        nearest.params.unwrap_or_default(),
        effort_in(params, default_effort(collection, target))?,
    )?;
    Ok(vec![StageKind::Dense(target.column.to_owned(), target.parse_rows(vector, 1)?, effort)])
}

fn method_in(v1::Fuse { method, rrf_k }: v1::Fuse) -> Result<FuseMethod> {
    match v1::FuseMethod::try_from(method) {
        Ok(v1::FuseMethod::Unspecified | v1::FuseMethod::Rrf) => {
            Ok(FuseMethod::Rrf(rrf_k.unwrap_or(RRF_K)))
        }
        Ok(_) if rrf_k.is_some() => {
            Err(Error::invalid("rrf_k is for the method RRF; leave it out"))
        }
        Ok(v1::FuseMethod::MinMax) => Ok(FuseMethod::MinMax),
        Ok(v1::FuseMethod::Dbsf) => Ok(FuseMethod::Dbsf),
        Ok(v1::FuseMethod::Arctan) => Ok(FuseMethod::Arctan),
        Err(_) => Err(Error::invalid(format!("{method} is no FuseMethod; use 0 to 4"))),
    }
}

/// Whether only a stage can search for such vectors.
fn needs_tree(vectors: Option<&v1::Vectors>) -> bool {
    sparse_of(vectors).is_some() || are_lists(vectors)
}

fn sparse_of(vectors: Option<&v1::Vectors>) -> Option<&v1::SparseVectors> {
    if let Data::Sparse(sparse) = vectors?.data.as_ref()? { Some(sparse) } else { None }
}

fn one<T>(all: Vec<T>) -> Result<T> {
    let [only] = all.try_into().map_err(|all: Vec<T>| {
        Error::invalid(format!("a query is one vector, {} were sent", all.len()))
    })?;
    Ok(only)
}

fn uses_now(stage: &Stage) -> bool {
    let scope = if let StageKind::Text { scope, .. } = &stage.kind { scope.as_ref() } else { None };
    let formula = if let StageKind::Formula(formula) = &stage.kind { Some(formula) } else { None };
    stage.filter.iter().chain(scope).chain(formula).any(|filter| filter.expression.uses_now())
        || stage.inputs.iter().any(uses_now)
}
