//! Answers a search from this node's replicas, or from its result cache.

use super::cache::{CacheKey, ResultCache};
use super::{Local, concealment};
use crate::convert::{self, Asked, Found, Inquiry};
use std::time::{Duration, Instant};
use vicinal_engine::{
    CollectionHandle, Explain, Pressure, Search, SearchAnswer, TreeExplain, TreeSearch,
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
        inquiry: Inquiry,
    ) -> Result<Found> {
        let is_allowed =
            self.cache.is_some() && inquiry.batch.params.is_some_and(|params| params.allow_cached);
        let (request, is_explained) =
            (is_allowed.then(|| CacheKey::request(&inquiry.batch)), inquiry.explain.is_some());
        let asked = convert::search_in(&collection, inquiry, || {
            collection.search_memory(cancel.cancel().clone())
        })?;
        let cached = self.cached(&collection, &asked, request)?;
        if let Some(mut answer) =
            cached.as_ref().filter(|_| !is_explained).and_then(|(cache, key)| cache.get(key))
        {
            let report = answer.report.get_or_insert_default();
            (report.from_cache, report.far) = (true, None);
            return Ok(Found::of_batch(answer));
        }
        let damaged =
            if asked.common().partial_ok { collection.missing_rows()? } else { Vec::new() };
        let (start, until) = (self.clock.now(), until(cancel.cancel(), asked.common()));
        let found = match asked {
            Asked::Vectors(search, None) => {
                let mut answer = self
                    .called_back(call, &cancel, |done| collection.search(search, until, done))
                    .await?;
                keep(call, &mut answer).await;
                convert::found_out(&collection, answer, self.since(start))?
            }
            // Boxed, so that searches by vectors do not carry this state.
            Asked::Vectors(search, Some(how)) => {
                Box::pin(self.explain(call, &cancel, &collection, search, how)).await?
            }
            Asked::Trees(search, round) => {
                Box::pin(self.search_trees(call, &cancel, &collection, search, round)).await?
            }
        };
        Ok(self.finished(&collection, found, damaged, cached))
    }

    async fn explain(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        search: Search,
        how: Explain,
    ) -> Result<Found> {
        let until = until(cancel.cancel(), &search);
        let plan =
            self.called_back(call, cancel, |done| collection.explain(search, how, until, done));
        Ok(Found::of_plan(convert::explanation_out(plan.await?)))
    }

    async fn search_trees(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        search: TreeSearch,
        round: Vec<u8>,
    ) -> Result<Found> {
        let (start, until) = (self.clock.now(), until(cancel.cancel(), &search.common));
        let is_run = search.explain.as_ref().map(|how| *how != TreeExplain::Plan);
        let mut answer = self
            .called_back(call, cancel, |done| collection.search_trees(search, &round, until, done))
            .await?;
        let took = self.since(start);
        if let Some(is_run) = is_run {
            return Ok(Found::of_plan(convert::tree_explanation_out(
                answer,
                is_run.then_some(took),
            )));
        }
        keep(call, &mut answer.found).await;
        convert::trees_out(collection, answer, took)
    }

    /// Makes an answer fit for its caller, and keeps it in the cache. `damaged` names the segments that
    /// it has left out.
    fn finished(
        &self,
        collection: &CollectionHandle,
        mut found: Found,
        damaged: Vec<String>,
        cached: Option<Cached<'_>>,
    ) -> Found {
        if collection.row_rule().is_some() {
            concealment::search(&mut found);
        }
        if let Some(plan) = &mut found.plan {
            (plan.in_result_cache, plan.missing_rows) =
                (cached.is_some_and(|(cache, key)| cache.has(&key)), damaged);
            return found;
        }
        if !damaged.is_empty() {
            found.batch.missing_rows.splice(..0, damaged);
        }
        match cached {
            Some((cache, key)) if self.engine.memory_pressure() == Pressure::Calm => {
                cache.put(key, &found.batch)
            }
            Some((cache, _)) => cache.clear(),
            None => {}
        }
        found
    }

    /// The cache and the key of a search, if its answer may be kept.
    fn cached(
        &self,
        collection: &CollectionHandle,
        asked: &Asked,
        request: Option<Vec<u8>>,
    ) -> Result<Option<Cached<'_>>> {
        let Some((cache, request)) = self.cache.as_ref().zip(request) else { return Ok(None) };
        let rule = collection.row_rule();
        // Rows that expire and rules that read the clock change answers without a write.
        if !asked.is_reusable()
            || collection.spec.ttl.is_some()
            || rule.is_some_and(|rule| rule.expression.uses_now())
        {
            return Ok(None);
        }
        // The number is read before the search. If that sees newer data, its answer is stored under a
        // number that no later search will use.
        let key = CacheKey::new(collection, collection.view_number()?, request);
        Ok(Some((cache, key.under([asked.common().filter.as_ref(), rule]))))
    }

    fn since(&self, start: Instant) -> Duration {
        self.clock.now().saturating_duration_since(start)
    }
}

/// Gives the request the answer's memory and its report.
async fn keep(call: &Call, answer: &mut SearchAnswer) {
    call.keep(std::mem::take(&mut answer.memory)).await;
    call.record().facts.lock().search = Some(answer.report);
}

/// The engine's deadline. If partial answers are allowed, it is early enough for one to arrive in
/// time.
fn until(cancel: &Cancel, search: &Search) -> Cancel {
    if search.partial_ok { cancel.keeping_back(ANSWER_TIME_MAX) } else { cancel.clone() }
}
