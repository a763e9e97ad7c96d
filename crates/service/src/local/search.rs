//! Finding the nearest rows.

use super::cache::{CacheKey, ResultCache};
use super::{Local, concealment};
use crate::convert::{self, SearchIn};
use std::time::{Duration, Instant};
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Explanation, Pressure, Search, SearchAnswer};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_types::{Cancel, Result};

/// The time reserved for an answer to get from the engine to the client.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(10);

impl Local {
    pub(crate) async fn search(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::SearchRequest,
    ) -> Result<v1::SearchResponse> {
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
        let cached = self.cached(collection, &asked)?;
        if let Some(mut answer) = cached.as_ref().and_then(|(cache, key)| cache.get(key)) {
            let report = answer.report.get_or_insert_default();
            (report.from_cache, report.far) = (true, None);
            return Ok((answer, Vec::new()));
        }
        let mut missing_rows = missing_rows(collection, &asked.search)?;
        let start = self.clock.now();
        let mut answer: SearchAnswer = self
            .called_back(call, cancel, |done| {
                let until = until(cancel.cancel(), &asked.search);
                collection.search(asked.search, until, done);
            })
            .await?;
        call.keep(std::mem::take(&mut answer.memory));
        call.record().facts.lock().search = Some(answer.report);
        let next = answer.results.first_mut().and_then(|hits| hits.next.take());
        let mut answer = convert::batch_out(collection, answer, self.since(start))?;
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
        Ok((answer, next.unwrap_or_default()))
    }

    pub(crate) async fn explain(
        &self,
        call: &Call,
        cancel: CancelOnDrop,
        collection: CollectionHandle,
        request: v1::ExplainRequest,
    ) -> Result<v1::ExplainResponse> {
        let (explain, search) =
            (convert::explain_in(&request)?, convert::searched_in(&request)?.clone());
        let asked = convert::search_in(&collection, search)?;
        let cached = self.cached(&collection, &asked)?;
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
        asked: &SearchIn,
    ) -> Result<Option<(&ResultCache, CacheKey)>> {
        let Some(cache) = self.cache.as_ref().filter(|_| asked.allow_cached) else {
            return Ok(None);
        };
        let rule = collection.row_rule();
        // Rows that expire and rules that read the clock change answers without a write.
        if collection.spec.ttl.is_some() || rule.is_some_and(|rule| rule.expression.uses_now()) {
            return Ok(None);
        }
        let key = CacheKey::new(collection, collection.view_number()?, &asked.search);
        Ok(Some((cache, key.under(rule))))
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
