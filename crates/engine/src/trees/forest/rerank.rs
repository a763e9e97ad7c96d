//! Turns a search whose reranker lacks its scores into the search for the rows to score.

use vicinal_filter::RowFilter;
use vicinal_segment::SearchMemory;
use vicinal_types::limits::RERANKED_ROWS_MAX;
use vicinal_types::{Error, Result, ScalarType, Schema};

use super::checks::tree_bytes;
use crate::request::trees::{Stage, StageKind, TreeSearch};

/// The rows that a model scores, unless k is more.
const DEPTH: usize = 50;

/// The search for the rows that a model is to score.
#[derive(Clone, Copy)]
pub(in crate::trees) struct FirstPass {
    /// How many they are.
    pub(in crate::trees) rows: usize,
    /// Whether the scores decide what matches, as under a radius.
    pub(super) decides_matches: bool,
}

/// What holds for a stage because of those above it.
#[derive(Default)]
struct Path {
    /// From the top down to its own.
    filters: Vec<Option<RowFilter>>,
    decides_matches: bool,
}

/// A reranker that has no scores yet.
struct Unscored {
    stage: Stage,
    filters: Vec<RowFilter>,
    decides_matches: bool,
}

/// Gives each reranker its depth. Those without scores become the tops of their trees. The groups stay
/// if the rows to score are chosen by them.
pub(super) fn prepare(
    schema: &Schema,
    search: &mut TreeSearch,
    keeps_groups: bool,
    memory: &SearchMemory,
) -> Result<Option<FirstPass>> {
    let unscored = unscored(search, memory)?;
    let Some(first) = unscored.first() else { return Ok(None) };
    let pass = FirstPass { rows: first.stage.depth, decides_matches: first.decides_matches };
    let columns = columns_of(schema, &first.stage)?;
    let is_alike = |Unscored { stage, .. }: &Unscored| {
        stage.depth == pass.rows && columns_of(schema, stage).is_ok_and(|own| own == columns)
    };
    if unscored.len() < search.trees.len() || !unscored.iter().all(is_alike) {
        return Err(Error::invalid(
            "the trees of a batch must all rerank the same columns to the same depth; send them apart",
        ));
    }
    let top = |Unscored { stage, filters, .. }| {
        memory.check_time()?;
        let filter = filters.into_iter().try_fold(None, |all: Option<RowFilter>, next| match all {
            Some(all) => all.and(&next).map(Some),
            None => Ok(Some(next)),
        });
        Ok(Stage { filter: filter?, radius: None, ..stage })
    };
    search.trees = unscored.into_iter().map(top).collect::<Result<_>>()?;
    let common = &mut search.common;
    common.group_by.take_if(|_| !keeps_groups);
    if common.group_by.is_none() {
        common.k = pass.rows;
    }
    (common.offset, common.radius, common.columns) = (0, None, columns);
    (search.highlight, search.page.snippet_characters) = (false, 0);
    Ok(Some(pass))
}

fn unscored(search: &mut TreeSearch, memory: &SearchMemory) -> Result<Vec<Unscored>> {
    let TreeSearch { trees, common, .. } = search;
    let depth = DEPTH.max(common.k * common.group_by.as_ref().map_or(1, |groups| groups.size));
    let mut unscored = Vec::new();
    for top in trees {
        let before = unscored.len();
        let mut count = 0;
        let mut path = Path { decides_matches: common.radius.is_some(), ..Path::default() };
        visit(top, depth.min(RERANKED_ROWS_MAX), &mut path, &mut |stage, path| {
            count += 1;
            let is_scored =
                matches!(&stage.kind, StageKind::Rerank(rerank) if rerank.scored.is_some());
            unscored.extend((!is_scored && count == 1).then(|| Unscored {
                stage: stage.clone(),
                filters: path.filters.iter().flatten().cloned().collect(),
                decides_matches: path.decides_matches,
            }));
        });
        if count > 1 {
            return Err(Error::invalid("a tree has at most one reranker"));
        }
        for Unscored { stage, filters, .. } in &unscored[before..] {
            memory.take(
                tree_bytes(stage) + filters.iter().map(RowFilter::memory_bytes).sum::<usize>(),
            )?;
        }
    }
    Ok(unscored)
}

/// Calls `found` for each reranker.
fn visit(stage: &mut Stage, depth: usize, path: &mut Path, found: &mut dyn FnMut(&Stage, &Path)) {
    let is_reranker = matches!(stage.kind, StageKind::Rerank(_));
    let passes_matches_on = stage.radius.is_none()
        && matches!(
            stage.kind,
            StageKind::Fuse(_)
                | StageKind::Formula(_)
                | StageKind::Diverse(..)
                | StageKind::Rerank(_)
        );
    let above = path.decides_matches;
    path.decides_matches |= !passes_matches_on;
    path.filters.push(stage.filter.take());
    if is_reranker {
        stage.depth = if stage.depth == 0 { depth } else { stage.depth };
        found(stage, path);
    }
    stage.inputs.iter_mut().for_each(|input| visit(input, depth, path, found));
    stage.filter = path.filters.pop().flatten();
    path.decides_matches = above;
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
