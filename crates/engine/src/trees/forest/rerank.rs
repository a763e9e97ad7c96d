//! Turns a search whose reranker lacks its scores into the search for the rows to score.

use vicinal_filter::RowFilter;
use vicinal_segment::SearchMemory;
use vicinal_types::limits::RERANKED_ROWS_MAX;
use vicinal_types::{Error, Result, ScalarType, Schema};

use super::checks::tree_bytes;
use crate::request::Search;
use crate::request::trees::{Stage, StageKind, TreeSearch};

/// The rows that a model scores, unless k is more.
const DEPTH: usize = 50;

/// Gives each reranker its depth. Those without scores become the tops of their trees.
pub(super) fn prepared(
    schema: &Schema,
    mut search: TreeSearch,
    memory: &SearchMemory,
) -> Result<TreeSearch> {
    let TreeSearch { trees, common, page, .. } = &mut search;
    let depth = DEPTH.max(common.k * common.group_by.as_ref().map_or(1, |groups| groups.size));
    let mut unscored: Vec<(Stage, Vec<RowFilter>)> = Vec::new();
    for top in trees.iter_mut() {
        let before = unscored.len();
        let mut count = 0;
        visit(top, depth.min(RERANKED_ROWS_MAX), &mut Vec::new(), &mut |stage, above| {
            count += 1;
            let is_scored =
                matches!(&stage.kind, StageKind::Rerank(rerank) if rerank.scored.is_some());
            let filters = above.iter().chain(page.facets.iter().map(|facet| &facet.filter));
            unscored.extend(
                (!is_scored && count == 1)
                    .then(|| (stage.clone(), Vec::from_iter(filters.flatten().cloned()))),
            );
        });
        if count > 1 {
            return Err(Error::invalid("a tree has at most one reranker"));
        }
        for (stage, filters) in &unscored[before..] {
            memory.take(
                tree_bytes(stage) + filters.iter().map(RowFilter::memory_bytes).sum::<usize>(),
            )?;
        }
    }
    let Some((first, _)) = unscored.first() else { return Ok(search) };
    let (k, columns) = (first.depth, columns_of(schema, first)?);
    let is_alike = |stage: &Stage| {
        stage.depth == k && columns_of(schema, stage).is_ok_and(|own| own == columns)
    };
    if unscored.len() < trees.len() || !unscored.iter().all(|(stage, _)| is_alike(stage)) {
        return Err(Error::invalid(
            "the trees of a batch must all rerank the same columns to the same depth; send them apart",
        ));
    }
    let top = |(stage, above): (Stage, Vec<RowFilter>)| {
        memory.check_time()?;
        let filter = above.into_iter().try_fold(None, |all: Option<RowFilter>, next| match all {
            Some(all) => all.and(&next).map(Some),
            None => Ok(Some(next)),
        });
        Ok(Stage { filter: filter?, radius: None, ..stage })
    };
    let trees = unscored.into_iter().map(top).collect::<Result<_>>()?;
    let common = Search { k, offset: 0, group_by: None, radius: None, columns, ..search.common };
    Ok(TreeSearch {
        trees,
        common,
        highlight: false,
        page: Default::default(),
        explain: search.explain,
    })
}

/// Calls `found` for each reranker, with the filters from the top down to its own.
fn visit(
    stage: &mut Stage,
    depth: usize,
    filters: &mut Vec<Option<RowFilter>>,
    found: &mut dyn FnMut(&Stage, &[Option<RowFilter>]),
) {
    let is_reranker = matches!(stage.kind, StageKind::Rerank(_));
    if is_reranker {
        stage.depth = if stage.depth == 0 { depth } else { stage.depth };
        let input = &mut stage.inputs[0].depth;
        *input = if *input == 0 { stage.depth } else { stage.depth.min(*input) };
    }
    filters.push(stage.filter.take());
    if is_reranker {
        found(stage, filters);
    }
    stage.inputs.iter_mut().for_each(|input| visit(input, depth, filters, found));
    stage.filter = filters.pop().flatten();
}

/// The columns that a reranker reads.
fn columns_of(schema: &Schema, stage: &Stage) -> Result<Vec<String>> {
    let is_text = |name: &String| {
        schema.scalars().any(|(of, scalar, _)| of.name == *name && scalar == ScalarType::String)
    };
    let columns = if let StageKind::Rerank(rerank) = &stage.kind
        && !rerank.columns.is_empty()
    {
        rerank.columns.clone()
    } else {
        text_columns(schema, stage).into_iter().filter(is_text).collect()
    };
    if columns.is_empty() || !columns.iter().all(is_text) {
        return Err(Error::invalid(
            "a reranker reads columns of strings; name them in its `columns`",
        ));
    }
    Ok(columns)
}

/// The columns of the first text index that a tree searches, or else of the default one, or else of a model.
pub(super) fn text_columns(schema: &Schema, top: &Stage) -> Vec<String> {
    fn index_of(stage: &Stage) -> Option<&str> {
        if let StageKind::Text { index, .. } = &stage.kind {
            Some(index)
        } else {
            stage.inputs.iter().find_map(index_of)
        }
    }
    match schema.text_index(index_of(top).unwrap_or_default()) {
        Ok(index) => index.columns.iter().map(|column| column.name.clone()).collect(),
        Err(_) => schema
            .embeddings()
            .take(1)
            .flat_map(|(_, embed)| embed.sources())
            .map(str::to_owned)
            .collect(),
    }
}
