//! Requests for searches by trees of stages.

use vicinal_api::v1;
use vicinal_api::v1::query::Kind;
use vicinal_api::v1::vectors::Data;
use vicinal_engine::{
    Collection, FuseMethod, Reading, Rerank, SearchMemory, Stage, StageKind, TreeExplain,
    TreeSearch,
};
use vicinal_types::{Effort, ElementType, Error, Result, limits};

use super::examples::recommend_in;
use super::filter::{filter_in, formula_in};
use super::multi::{are_lists, multi_queries_in};
use super::options::effort_in;
use super::rows::fetch_ids_in;
use super::sparse::sparse_vectors_in;
use super::vectors::DenseColumn;

/// The constant of RRF.
const RRF_K: f32 = 60.0;

/// How much diversity counts against relevance.
const DIVERSITY: f32 = 0.5;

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

/// Parses the trees of a batch, or makes one of each of its vectors.
pub(super) fn trees_in(
    collection: &Collection,
    batch: &mut v1::SearchBatchRequest,
    memory: &SearchMemory,
) -> Result<Vec<Stage>> {
    let (params, column) =
        (batch.params.unwrap_or_default(), std::mem::take(&mut batch.vector_column));
    if batch.queries.is_empty() {
        let nearest = v1::Nearest { column, vector: batch.vectors.take(), ..Default::default() };
        let kinds = nearest_in(collection, nearest, params)?.into_iter();
        return Ok(kinds.map(|kind| Stage::new(kind, Vec::new())).collect());
    }
    if batch.vectors.is_some() || !column.is_empty() {
        return Err(Error::invalid(
            "a search has a tree or a vector with its column, not both; make the vector a stage",
        ));
    }
    batch.queries.drain(..).map(|query| stage_in(collection, query, params, memory)).collect()
}

/// Parses how a tree is explained.
pub(super) fn tree_explain_in(
    collection: &Collection,
    how: v1::ExplainRequest,
) -> Result<TreeExplain> {
    if how.compare_rounds > 0 || how.batch_queries > 1 {
        return Err(Error::invalid(
            "compare_rounds and batch_queries are for searches by one dense vector; leave them out",
        ));
    }
    Ok(match how.why.map(|id| fetch_ids_in(collection, Some(id))).transpose()? {
        Some(ids) if ids.len() > 1 => return Err(Error::invalid("`why` takes one id")),
        Some(ids) => TreeExplain::Why(ids.get(0)),
        None if how.analyze => TreeExplain::Analyze,
        None => TreeExplain::Plan,
    })
}

/// Whether a tree may read tenants that the request's filter leaves out: for the scope of a text, or
/// for examples.
pub(crate) fn reads_other_tenants(query: &v1::Query) -> bool {
    matches!(&query.kind, Some(Kind::Text(text)) if text.scope.is_some())
        || matches!(&query.kind, Some(Kind::Recommend(asked)) if asked.key.is_some())
        || query.inputs.iter().any(reads_other_tenants)
}

/// Protobuf decodes at most a hundred levels, and the engine checks the limits of a tree.
fn stage_in(
    collection: &Collection,
    query: v1::Query,
    params: v1::SearchParams,
    memory: &SearchMemory,
) -> Result<Stage> {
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
            min_percent,
        })) => StageKind::Text {
            index,
            text,
            reading: Reading {
                has_syntax: syntax,
                has_typos: typos,
                ends_in_prefix: prefix,
                ..Reading::default()
            },
            percent_min: min_percent as usize,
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
        Some(Kind::Rerank(rerank)) => StageKind::Rerank(rerank_in(rerank)?),
        None => {
            return Err(Error::invalid(
                "a stage has no kind that this server knows; set `nearest`, `text`, `recommend`, `fuse`, `formula`, `diverse` or `rerank`",
            ));
        }
    };
    let inputs = inputs
        .into_iter()
        .map(|input| stage_in(collection, input, params, memory))
        .collect::<Result<_>>()?;
    let (filter, weight) = (filter.map(filter_in).transpose()?, weight.unwrap_or(1.0));
    let stage = Stage { kind, inputs, filter, depth: depth as usize, name, weight, radius };
    memory.take(stage.memory_bytes())?;
    Ok(stage)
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
        return multi_queries_in(collection, &nearest.column, nearest.vector, effort);
    }
    let target = DenseColumn::of(collection, &nearest.column)?;
    let vector = nearest.vector.ok_or_else(|| Error::invalid("there is no query; set `vector`"))?;
    let effort = effort_in(
        nearest.params.unwrap_or_default(),
        effort_in(params, target.default_effort(collection))?,
    )?;
    Ok(vec![StageKind::Dense(target.column.to_owned(), target.parse_rows(vector, 1)?, effort)])
}

fn rerank_in(v1::Rerank { columns, scored, .. }: v1::Rerank) -> Result<Rerank> {
    let rows = |hits: v1::Hits| {
        let (names, max) = (super::names_of(&hits), limits::RERANKED_ROWS_MAX);
        if names.len() != hits.scores.len() || names.len() > max {
            return Err(Error::invalid(format!(
                "`scored` needs one score for each of at most {max} ids"
            )));
        }
        Ok(names.into_iter().map(|name| name.to_name()).zip(hits.scores.iter().copied()).collect())
    };
    Ok(Rerank { columns, scored: scored.map(rows).transpose()? })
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
pub(super) fn needs_tree(vectors: Option<&v1::Vectors>) -> bool {
    sparse_of(vectors).is_some() || are_lists(vectors)
}

fn sparse_of(vectors: Option<&v1::Vectors>) -> Option<&v1::SparseVectors> {
    if let Data::Sparse(sparse) = vectors?.data.as_ref()? { Some(sparse) } else { None }
}

pub(super) fn one<T>(all: Vec<T>) -> Result<T> {
    let [only] = all.try_into().map_err(|all: Vec<T>| {
        Error::invalid(format!("a query is one vector, {} were sent", all.len()))
    })?;
    Ok(only)
}

pub(super) fn uses_now(TreeSearch { trees, page, .. }: &TreeSearch) -> bool {
    let mut filters = page.facets.iter().flat_map(|facet| &facet.filter).chain(&page.order);
    filters.any(|filter| filter.expression.uses_now()) || trees.iter().any(stage_uses_now)
}

fn stage_uses_now(stage: &Stage) -> bool {
    let scope = if let StageKind::Text { scope, .. } = &stage.kind { scope.as_ref() } else { None };
    let formula = if let StageKind::Formula(formula) = &stage.kind { Some(formula) } else { None };
    stage.filter.iter().chain(scope).chain(formula).any(|filter| filter.expression.uses_now())
        || stage.inputs.iter().any(stage_uses_now)
}
