//! Reads of one collection. They go to the nodes that have its shards.

use super::Service;
use super::blanks::drop_blanks;
use super::models::has_texts;
use crate::convert::{self, Found, Inquiry};
use crate::local::concealment::{self, has_history};
use crate::route::Read;
use prost::Message;
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_types::Result;

impl Service {
    /// Routes a client's read. One that another node has forwarded is answered here.
    pub(super) async fn read<Q: Read>(&self, call: &Call, request: Q) -> Result<Q::Answer> {
        match call.forwarded() {
            None => self.router.read(call, request).await,
            // Boxed, so that the requests of a lone server do not carry this state.
            Some(header) => Box::pin(self.router.answer_forwarded(call, header, request)).await,
        }
    }

    pub(crate) async fn search(
        &self,
        call: &Call,
        request: v1::SearchRequest,
    ) -> Result<v1::SearchResponse> {
        self.hits_fit(call, self.inquire(call, Inquiry::of_search(request)).await?.into_search()?)
    }

    pub(crate) async fn search_batch(
        &self,
        call: &Call,
        request: v1::SearchBatchRequest,
    ) -> Result<v1::SearchBatchResponse> {
        self.hits_fit(call, *self.inquire(call, Inquiry::of_batch(request)).await?.batch)
    }

    pub(crate) async fn explain(
        &self,
        call: &Call,
        request: v1::ExplainRequest,
    ) -> Result<v1::ExplainResponse> {
        let inquiry = Inquiry::of_explain(request)?;
        let names_values = inquiry.has_trees() || inquiry.batch.filter.is_some();
        let mut plan = self.inquire(call, inquiry).await?.into_plan();
        // This comes after the merge, so it also covers the parts of nodes with earlier releases.
        let collection = call.record().collection.get();
        if names_values && !collection.is_some_and(|collection| has_history(call, collection)) {
            concealment::ended_work(&mut plan);
        }
        self.local.fits(plan)
    }

    /// Refuses hits that are too large for a message, and notes their size.
    fn hits_fit<M: Message>(&self, call: &Call, answer: M) -> Result<M> {
        let bytes = answer.encoded_len();
        call.record().facts.lock().answer_bytes = bytes as u64;
        self.local.check_answer(bytes).map(|()| answer)
    }

    /// The way of every search.
    async fn inquire(&self, call: &Call, mut inquiry: Inquiry) -> Result<Found> {
        drop_blanks(&mut inquiry.batch);
        let found = if has_texts(call, &inquiry.batch.queries) {
            // Boxed, so that searches by vectors do not carry this state.
            Box::pin(self.search_by_texts(call, inquiry)).await?
        } else {
            inquiry.page_by_vector()?;
            self.read(call, inquiry).await?
        };
        if found.plan.is_none() {
            note_search(call, &found);
        }
        Ok(found)
    }

    pub(crate) async fn analyze(
        &self,
        call: &Call,
        request: v1::AnalyzeRequest,
    ) -> Result<v1::AnalyzeResponse> {
        self.router.try_to_catch_up(call).await?;
        let collection =
            call.collection(&self.local.engine, &request.database, &request.collection)?;
        self.local.fits(convert::analysis_out(
            &collection.spec.schema,
            &request.index,
            &request.text,
        )?)
    }

    pub(crate) async fn get(
        &self,
        call: &Call,
        request: v1::GetRequest,
    ) -> Result<v1::GetResponse> {
        let answer = self.read(call, request).await?;
        call.note_rows(row_count(answer.rows.as_ref()));
        self.local.fits(answer)
    }

    pub(crate) async fn count(
        &self,
        call: &Call,
        request: v1::CountRequest,
    ) -> Result<v1::CountResponse> {
        self.read(call, request).await
    }

    pub(crate) async fn scroll(
        &self,
        call: &Call,
        request: v1::ScrollRequest,
    ) -> Result<v1::ScrollResponse> {
        let answer = self.read(call, request).await?;
        call.note_rows(row_count(answer.rows.as_ref()));
        self.local.fits(answer)
    }

    pub(crate) async fn aggregate(
        &self,
        call: &Call,
        request: v1::AggregateRequest,
    ) -> Result<v1::AggregateResponse> {
        self.local.fits(self.read(call, request).await?)
    }

    pub(crate) async fn list_tenants(
        &self,
        call: &Call,
        request: v1::ListTenantsRequest,
    ) -> Result<v1::ListTenantsResponse> {
        self.local.fits(self.read(call, request).await?)
    }

    pub(crate) async fn flush(
        &self,
        call: &Call,
        request: v1::FlushRequest,
    ) -> Result<v1::FlushResponse> {
        self.read(call, request).await
    }

    pub(crate) async fn describe_collection(
        &self,
        call: &Call,
        request: v1::DescribeCollectionRequest,
    ) -> Result<v1::DescribeCollectionResponse> {
        let mut described = self.read(call, request).await?;
        convert::repeat_declaration!(described);
        described.history_room_bytes = self.local.engine.small_history_room();
        self.local.fits(described)
    }

    pub(crate) async fn start_trial(
        &self,
        call: &Call,
        request: v1::StartTrialRequest,
    ) -> Result<v1::StartTrialResponse> {
        self.read(call, request).await
    }

    pub(crate) async fn get_trial(
        &self,
        call: &Call,
        request: v1::GetTrialRequest,
    ) -> Result<v1::GetTrialResponse> {
        self.read(call, request).await
    }

    pub(crate) async fn cancel_trial(
        &self,
        call: &Call,
        request: v1::CancelTrialRequest,
    ) -> Result<v1::CancelTrialResponse> {
        self.read(call, request).await
    }
}

fn note_search(call: &Call, found: &Found) {
    let results = &found.batch.results;
    let mut facts = call.record().facts.lock();
    facts.rows = Some(results.iter().map(|hits| hits.scores.len() as u64).sum());
    facts.queries = Some(results.len() as u64);
    facts.recall =
        found.batch.report.as_ref().and_then(|report| Some(report.recall.as_ref()?.mean));
}

fn row_count(rows: Option<&v1::RowBatch>) -> u64 {
    match rows.and_then(|rows| rows.ids.as_ref()?.kind.as_ref()) {
        Some(v1::ids::Kind::Ints(ids)) => ids.values.len() as u64,
        Some(v1::ids::Kind::Strings(ids)) => ids.values.len() as u64,
        None => 0,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each request copies its handler's state to the heap, and a small search does little else.
    #[test]
    fn a_search_has_little_state() {
        fn bytes<F>(_: fn(&'static Service, &'static Call, v1::SearchRequest) -> F) -> usize {
            size_of::<F>()
        }
        let bytes = bytes(Service::search);
        assert!(bytes < 7_000, "{bytes}: box what few searches need");
    }
}
