//! One type for `Search`, `SearchBatch` and `Explain`, and one for their answers. Only handlers and
//! the way to another node know the three pairs of messages.

use super::page::wants_page;
use super::trees::needs_tree;
use vicinal_api::v1::{self, query::Kind};
use vicinal_types::{Error, Result};

/// A search for one or many queries, or the question for its plan.
#[derive(Clone, Debug)]
pub(crate) struct Inquiry {
    /// One query is a batch of one. Boxed, or each future on the way would copy and hold it.
    pub(crate) batch: Box<v1::SearchBatchRequest>,
    /// Whether the caller has sent a batch.
    pub(crate) is_batch: bool,
    pub(crate) cursor: Option<Vec<u8>>,
    /// How it is explained. Its own `search` is not set.
    pub(crate) explain: Option<Box<v1::ExplainRequest>>,
}

/// The answer to an [`Inquiry`].
#[derive(Clone, Debug, Default)]
pub(crate) struct Found {
    pub(crate) batch: Box<v1::SearchBatchResponse>,
    /// The cursor of the next page.
    pub(crate) next: Vec<u8>,
    /// If the search was explained, the answer is this alone.
    pub(crate) plan: Option<Box<v1::ExplainResponse>>,
}

impl Inquiry {
    pub(crate) fn of_search(mut request: v1::SearchRequest) -> Self {
        Self {
            cursor: request.cursor.take(),
            is_batch: false,
            batch: Box::new(request.into_batch()),
            explain: None,
        }
    }

    pub(crate) fn of_batch(batch: v1::SearchBatchRequest) -> Self {
        Self { batch: Box::new(batch), is_batch: true, cursor: None, explain: None }
    }

    pub(crate) fn of_explain(mut request: v1::ExplainRequest) -> Result<Self> {
        let search = request
            .search
            .take()
            .ok_or_else(|| Error::invalid("there is nothing to explain; set `search`"))?;
        Ok(Self { explain: Some(Box::new(request)), ..Self::of_search(search) })
    }

    pub(crate) fn into_search(self) -> v1::SearchRequest {
        self.batch.into_single(self.cursor)
    }

    pub(crate) fn into_explain(mut self) -> v1::ExplainRequest {
        let how = self.explain.take().unwrap_or_default();
        v1::ExplainRequest { search: Some(self.into_search()), ..*how }
    }

    /// Whether it runs as trees. Only a stage can say how it treats a row.
    pub(crate) fn has_trees(&self) -> bool {
        !self.batch.queries.is_empty()
            || wants_page(&self.batch)
            || needs_tree(self.batch.vectors.as_ref())
            || self.explain.as_ref().is_some_and(|how| how.why.is_some())
    }

    /// Turns a walk by a single dense stage into a search by its vector, which has the cursors for that.
    pub(crate) fn page_by_vector(&mut self) -> Result<()> {
        let is_dense = |query: &mut v1::Query| {
            query.inputs.is_empty()
                && matches!(&query.kind, Some(Kind::Nearest(nearest)) if !needs_tree(nearest.vector.as_ref()))
        };
        let batch = &mut self.batch;
        if self.cursor.is_some()
            && batch.vectors.is_none()
            && !wants_page(batch)
            && let Some(v1::Query { kind: Some(Kind::Nearest(nearest)), filter, radius, .. }) =
                batch.queries.pop_if(is_dense)
        {
            if filter.is_some() && batch.filter.is_some()
                || radius.is_some() && batch.radius.is_some()
            {
                return Err(Error::invalid(
                    "pages by a dense vector take one filter and one radius; give them to the stage or to the search",
                ));
            }
            (batch.vectors, batch.vector_column) = (nearest.vector, nearest.column);
            (batch.filter, batch.radius) =
                (filter.or(batch.filter.take()), radius.or(batch.radius));
            batch.params =
                nearest.params.filter(|params| params.effort_kind.is_some()).or(batch.params);
        }
        Ok(())
    }
}

impl Found {
    pub(crate) fn of_search(answer: v1::SearchResponse) -> Self {
        let v1::SearchResponse { hits, nearer, report, missing_rows, read_at, round, next } =
            answer;
        let results = hits.into_iter().collect();
        let batch =
            v1::SearchBatchResponse { results, nearer, report, missing_rows, read_at, round };
        Self { batch: Box::new(batch), next, plan: None }
    }

    pub(crate) fn of_batch(batch: v1::SearchBatchResponse) -> Self {
        Self { batch: Box::new(batch), next: Vec::new(), plan: None }
    }

    pub(crate) fn of_plan(plan: v1::ExplainResponse) -> Self {
        Self { plan: Some(Box::new(plan)), ..Self::default() }
    }

    pub(crate) fn into_search(self) -> Result<v1::SearchResponse> {
        let v1::SearchBatchResponse { mut results, nearer, report, missing_rows, read_at, round } =
            *self.batch;
        // The reply to a round may have no hits.
        if results.len() != 1 && round.is_empty() {
            return Err(Error::internal(format!("one query got {} answers", results.len())));
        }
        Ok(v1::SearchResponse {
            hits: results.pop(),
            nearer,
            report,
            next: self.next,
            missing_rows,
            read_at,
            round,
        })
    }

    pub(crate) fn into_plan(self) -> v1::ExplainResponse {
        *self.plan.unwrap_or_default()
    }

    /// A part's reply to a round.
    pub(crate) fn take_reply(&mut self) -> Vec<u8> {
        std::mem::take(self.plan.as_mut().map_or(&mut self.batch.round, |plan| &mut plan.round))
    }
}
