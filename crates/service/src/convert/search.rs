//! What the engine is asked for a search.

use super::explain::explain_in;
use super::filter::filter_in;
use super::inquiry::Inquiry;
use super::options::{effort_in, partial_ok_in};
use super::page::page_in;
use super::rows::columns_in;
use super::trees::{one, tree_explain_in, trees_in, uses_now};
use super::vectors::{DenseColumn, Parsed};
use vicinal_api::v1;
use vicinal_engine::{Collection, Explain, GroupHits, Search, SearchMemory, TreeSearch};
use vicinal_types::{Effort, Error, Result, ScalarValue, VectorInput, limits};

/// About the memory of one column in the hits of one query, without its values: its arrays and its message.
const COLUMN_BYTES: usize = 512;

/// A parsed [`Inquiry`].
#[derive(Debug)]
pub(crate) enum Asked {
    /// Dense vectors. Most searches are of this kind, and it takes the fewest steps.
    Vectors(Search, Option<Explain>),
    /// Trees, with the tasks that another node has for this one.
    Trees(TreeSearch, Vec<u8>),
}

impl Asked {
    /// What holds for all its queries.
    pub(crate) fn common(&self) -> &Search {
        match self {
            Self::Vectors(search, _) => search,
            Self::Trees(search, _) => &search.common,
        }
    }

    /// Whether its answer may suit a later search. A partial answer suits only callers that allow it,
    /// `now()` changes, and a page or a list of groups is not asked for twice.
    pub(crate) fn is_reusable(&self) -> bool {
        let Search { partial_ok, filter, cursor, only_groups, .. } = self.common();
        let is_of_now = filter.as_ref().is_some_and(|filter| filter.expression.uses_now())
            || matches!(self, Self::Trees(search, _) if uses_now(search));
        !partial_ok && !is_of_now && cursor.is_none() && only_groups.is_empty()
    }
}

/// Parses a search, a batch or the question for a plan. `budget` gives what the parsing is charged to. A plain
/// search needs none.
pub(crate) fn search_in(
    collection: &Collection,
    inquiry: Inquiry,
    budget: impl FnOnce() -> SearchMemory,
) -> Result<Asked> {
    let has_trees = inquiry.has_trees();
    let Inquiry { mut batch, is_batch, cursor, explain } = inquiry;
    if has_trees {
        let explain = explain.map(|how| tree_explain_in(collection, *how)).transpose()?;
        let memory = budget();
        let trees = trees_in(collection, &mut batch, &memory)?;
        memory.take(trees.len() * columns_bytes(collection, &batch.columns))?;
        let trees = if is_batch { trees } else { vec![one(trees)?] };
        let (highlight, round) = (batch.highlight, std::mem::take(&mut batch.round));
        let page = page_in(&mut batch, &memory)?;
        let common = Search {
            cursor,
            ..common_in(*batch, VectorInput::Floats(Vec::new()), Effort::DEFAULT)?
        };
        return Ok(Asked::Trees(TreeSearch { trees, common, highlight, page, explain }, round));
    }
    // The engine checks that of trees, which may be 0 if the matches are counted.
    let (k, max) = (batch.k as usize, limits::K_MAX);
    if k == 0 || k > max {
        return Err(Error::invalid(format!("k {k} is not between 1 and {max}")));
    }
    let explain = explain.as_deref().map(explain_in).transpose()?;
    let target = DenseColumn::of(collection, &batch.vector_column)?;
    let queries = match (batch.vectors.take(), is_batch) {
        (Some(vector), false) => target.parse_rows(vector, 1)?,
        (Some(vectors), true) => {
            let Parsed { input, elements } = queries_in(target, vectors)?;
            if !batch.columns.is_empty() {
                let count = (elements / target.kind.dim()).min(limits::QUERIES_MAX);
                budget().take(count * columns_bytes(collection, &batch.columns))?;
            }
            input
        }
        (None, false) => return Err(Error::invalid("there is no query; set `vector`")),
        (None, true) => return Err(Error::invalid("there are no queries; set `vectors`")),
    };
    let mut search = common_in(*batch, queries, target.default_effort(collection))?;
    (search.vector_column, search.cursor) = (target.column.to_owned(), cursor);
    Ok(Asked::Vectors(search, explain))
}

/// The memory that some columns take in the answer to each query, however few its hits are.
fn columns_bytes(collection: &Collection, names: &[String]) -> usize {
    let all = collection.spec.schema.columns().len();
    let has_star = names.iter().any(|name| name.starts_with('*'));
    COLUMN_BYTES * if has_star { all } else { names.len().min(all) }
}

/// Parses the options. A new one is added here.
fn common_in(
    batch: v1::SearchBatchRequest,
    queries: VectorInput,
    default: Effort,
) -> Result<Search> {
    Ok(Search {
        vector_column: String::new(),
        queries,
        k: batch.k as usize,
        offset: batch.offset as usize,
        group_by: group_by_in(batch.group_by, batch.group_size)?,
        only_groups: batch.only_groups.into_iter().map(keys_in).collect::<Result<_>>()?,
        radius: batch.radius,
        inner_radius: batch.inner_radius,
        effort: effort_in(batch.params.unwrap_or_default(), default)?,
        columns: columns_in(batch.columns)?,
        partial_ok: partial_ok_in(batch.options.as_ref()),
        filter: batch.filter.map(filter_in).transpose()?,
        cursor: None,
    })
}

/// Parses the vectors of a batch.
fn queries_in(target: DenseColumn<'_>, vectors: v1::Vectors) -> Result<Parsed> {
    let Parsed { input, elements } = target.parse(vectors)?;
    let dim = target.kind.dim();
    let at = target.name();
    if !elements.is_multiple_of(dim) {
        return Err(Error::invalid(format!(
            "{elements} elements are not whole vectors of the {dim} dimensions that {at} takes"
        )));
    }
    // The engine checks the upper limits of a batch.
    if elements == 0 {
        let max = limits::QUERIES_MAX;
        return Err(Error::invalid(format!("0 queries are not the 1 to {max} of one batch")));
    }
    Ok(Parsed { input, elements })
}

/// Parses the grouping, if any. The engine checks that the column supports it.
fn group_by_in(column: String, size: u32) -> Result<Option<GroupHits>> {
    match (column.is_empty(), size) {
        (true, 0) => Ok(None),
        (true, size) => Err(Error::invalid(format!(
            "group_size {size} is set and group_by is not; name the column"
        ))),
        (false, size) => Ok(Some(GroupHits { column, size: size.max(1) as usize })),
    }
}

fn keys_in(keys: v1::GroupKeys) -> Result<Vec<Option<ScalarValue>>> {
    let keys = keys.keys.into_iter().map(v1::Value::read_nullable).collect::<Result<_, _>>();
    keys.map_err(|reason| Error::invalid(format!("in only_groups, {reason}")))
}
