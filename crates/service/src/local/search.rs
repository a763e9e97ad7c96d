//! Finding the nearest rows.

use super::cache::{CacheKey, ResultCache};
use super::{Local, concealment};
use crate::convert::{self, SearchIn, TreesIn};
use std::time::{Duration, Instant};
use vicinal_api::v1;
use vicinal_engine::{
    CollectionHandle, Explanation, Pressure, Search, SearchAnswer, TreeAnswer, TreeExplain,
};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_types::{Cancel, Result};

/// The time reserved for an answer to get from the engine to the client.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(10);

/// The cache, and the key of an answer in it.
type Cached<'a> = (&'a ResultCache, CacheKey);

impl Local {
    pub(crate) async fn search(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::SearchRequest,
    ) -> Result<v1::SearchResponse> {
        if convert::is_tree(&request) {
            let asked = convert::tree_in(&collection, request)?;
            // Boxed, so that searches by one vector do not carry this state.
            let (answer, next) =
                Box::pin(self.find_by_trees(call, &cancel, &collection, asked)).await?;
            return convert::single_out(answer, next);
        }
        let asked = convert::search_in(&collection, request)?;
        let (answer, next) = self.find(call, &cancel, &collection, asked).await?;
        convert::single_out(answer, next)
    }

    pub(crate) async fn search_batch(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::SearchBatchRequest,
    ) -> Result<v1::SearchBatchResponse> {
        if convert::has_trees(&request) {
            let asked = convert::trees_in(&collection, request)?;
            return Ok(Box::pin(self.find_by_trees(call, &cancel, &collection, asked)).await?.0);
        }
        let asked = convert::batch_in(&collection, request)?;
        Ok(self.find(call, &cancel, &collection, asked).await?.0)
    }

    /// Answers one or many queries, from the cache if that is allowed and it has them. Also returns
    /// the next page's cursor for a single query.
    async fn find(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        asked: SearchIn,
    ) -> Result<(v1::SearchBatchResponse, Vec<u8>)> {
        // Read the snapshot number before searching. If the search sees newer data, its answer is
        // stored under a number that no later search will use.
        let cached = self.cached(collection, asked.allow_cached.then_some(&asked.search))?;
        if let Some(answer) = kept(cached.as_ref()) {
            return Ok((answer, Vec::new()));
        }
        let missing_rows = missing_rows(collection, &asked.search)?;
        let start = self.clock.now();
        let mut answer: SearchAnswer = self
            .called_back(call, cancel, |done| {
                let until = until(cancel.cancel(), &asked.search);
                collection.search(asked.search, until, done);
            })
            .await?;
        call.keep(std::mem::take(&mut answer.memory)).await;
        call.record().facts.lock().search = Some(answer.report);
        let next = answer.results.first_mut().and_then(|hits| hits.next.take());
        let answer = convert::batch_out(collection, answer, self.since(start))?;
        Ok((self.finished(collection, answer, missing_rows, cached), next.unwrap_or_default()))
    }

    /// Like [`find`](Self::find), for trees.
    async fn find_by_trees(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        mut asked: TreesIn,
    ) -> Result<(v1::SearchBatchResponse, Vec<u8>)> {
        let cached = self.cached_trees(collection, &mut asked)?;
        if let Some(answer) = kept(cached.as_ref()) {
            return Ok((answer, Vec::new()));
        }
        let missing_rows = missing_rows(collection, &asked.search.common)?;
        let (mut answer, took) = self.run_trees(call, cancel, collection, asked).await?;
        call.keep(std::mem::take(&mut answer.found.memory)).await;
        call.record().facts.lock().search = Some(answer.found.report);
        let (answer, next) = convert::trees_out(collection, answer, took)?;
        Ok((self.finished(collection, answer, missing_rows, cached), next))
    }

    async fn run_trees(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        TreesIn { search, round, .. }: TreesIn,
    ) -> Result<(TreeAnswer, Duration)> {
        let (start, until) = (self.clock.now(), until(cancel.cancel(), &search.common));
        let answer = self
            .called_back(call, cancel, |done| collection.search_trees(search, &round, until, done));
        Ok((answer.await?, self.since(start)))
    }

    async fn explain_tree(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        mut asked: TreesIn,
    ) -> Result<v1::ExplainResponse> {
        let in_result_cache =
            self.cached_trees(collection, &mut asked)?.is_some_and(|(cache, key)| cache.has(&key));
        let missing_rows = missing_rows(collection, &asked.search.common)?;
        let is_run = asked.search.explain != Some(TreeExplain::Plan);
        let (answer, took) = self.run_trees(call, cancel, collection, asked).await?;
        let mut answer = convert::tree_explanation_out(answer, is_run.then_some(took));
        if collection.row_rule().is_some() {
            concealment::explanation(&mut answer);
        }
        Ok(v1::ExplainResponse { in_result_cache, missing_rows, ..answer })
    }

    /// Makes an answer fit for its caller, and keeps it in the cache.
    fn finished(
        &self,
        collection: &CollectionHandle,
        mut answer: v1::SearchBatchResponse,
        mut missing_rows: Vec<String>,
        cached: Option<Cached<'_>>,
    ) -> v1::SearchBatchResponse {
        if collection.row_rule().is_some() {
            concealment::search(&mut answer);
        }
        missing_rows.append(&mut answer.missing_rows);
        let answer = v1::SearchBatchResponse { missing_rows, ..answer };
        if let Some((cache, key)) = cached {
            if self.engine.memory_pressure() == Pressure::Calm {
                cache.put(key, &answer);
            } else {
                cache.clear();
            }
        }
        answer
    }

    pub(crate) async fn explain(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ExplainRequest,
    ) -> Result<v1::ExplainResponse> {
        if let Some(asked) = convert::explained_tree_in(&collection, &request)? {
            return self.explain_tree(call, &cancel, &collection, asked).await;
        }
        let (explain, search) =
            (convert::explain_in(&request)?, convert::searched_in(&request)?.clone());
        let asked = convert::search_in(&collection, search)?;
        let cached = self.cached(&collection, asked.allow_cached.then_some(&asked.search))?;
        let in_result_cache = cached.is_some_and(|(cache, key)| cache.has(&key));
        let missing_rows = missing_rows(&collection, &asked.search)?;
        let explanation: Explanation = self
            .called_back(call, &cancel, |done| {
                let until = until(cancel.cancel(), &asked.search);
                collection.explain(asked.search, explain, until, done);
            })
            .await?;
        let mut answer = convert::explanation_out(explanation);
        if collection.row_rule().is_some() {
            concealment::explanation(&mut answer);
        }
        Ok(v1::ExplainResponse { in_result_cache, missing_rows, ..answer })
    }

    /// The cache and the key of a search, if its answer may be kept.
    fn cached(
        &self,
        collection: &CollectionHandle,
        allowed: Option<&Search>,
    ) -> Result<Option<Cached<'_>>> {
        let Some((cache, search)) = self.cache.as_ref().zip(allowed) else {
            return Ok(None);
        };
        let rule = collection.row_rule();
        // Rows that expire and rules that read the clock change answers without a write.
        if collection.spec.ttl.is_some() || rule.is_some_and(|rule| rule.expression.uses_now()) {
            return Ok(None);
        }
        let key = CacheKey::new(collection, collection.view_number()?, search);
        Ok(Some((cache, key.under(rule))))
    }

    fn cached_trees(
        &self,
        collection: &CollectionHandle,
        asked: &mut TreesIn,
    ) -> Result<Option<Cached<'_>>> {
        let trees = asked.cache_key.take();
        let cached = self.cached(collection, trees.as_ref().map(|_| &asked.search.common))?;
        Ok(cached.zip(trees).map(|((cache, key), trees)| (cache, key.of_trees(trees))))
    }

    fn since(&self, start: Instant) -> Duration {
        self.clock.now().saturating_duration_since(start)
    }
}

/// The damaged segments that a search leaves out, if it accepts a partial answer.
fn missing_rows(collection: &CollectionHandle, search: &Search) -> Result<Vec<String>> {
    if search.partial_ok { collection.missing_rows() } else { Ok(Vec::new()) }
}

/// The engine's deadline. If partial answers are allowed, it is early enough for one to arrive in
/// time.
fn until(cancel: &Cancel, search: &Search) -> Cancel {
    if search.partial_ok { cancel.keeping_back(ANSWER_TIME_MAX) } else { cancel.clone() }
}

/// The answer that the cache has.
fn kept(cached: Option<&Cached<'_>>) -> Option<v1::SearchBatchResponse> {
    let mut answer = cached.and_then(|(cache, key)| cache.get(key))?;
    let report = answer.report.get_or_insert_default();
    (report.from_cache, report.far) = (true, None);
    Some(answer)
}
