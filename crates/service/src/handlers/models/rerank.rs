//! Has a model score the rows of a stage. A first search finds them, and a second one gets their scores.

use super::{Asking, is_blank, object_of, sort_columns, text_of, waited};
use crate::convert::{self, Found, Inquiry};
use crate::handlers::Service;
use std::sync::Arc;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_api::v1::query::Kind;
use vicinal_models::Model;
use vicinal_types::{Error, ErrorKind, Result, limits};

/// What a model gets for a row whose texts are blank. Providers refuse an empty one.
const NO_TEXT: &str = "-";

impl Service {
    /// Searches, with the scores of the rerankers that name a model.
    pub(super) async fn read_reranked(
        &self,
        asking: Asking<'_>,
        mut inquiry: Inquiry,
    ) -> Result<Found> {
        let Asking { call, cancel, collection } = asking;
        let mut models = Vec::new();
        for rerank in
            inquiry.batch.queries.iter_mut().filter_map(reranker).filter(|of| !of.model.is_empty())
        {
            check(rerank)?;
            models.push(
                self.models.reranker(&std::mem::take(&mut rerank.model), object_of(collection))?,
            );
        }
        if models.is_empty() {
            return self.read(call, inquiry).await;
        } else if models.len() != inquiry.batch.queries.len() {
            return Err(Error::invalid(
                "some trees of the batch have a reranker's model and others not; send them apart",
            ));
        }
        let is_partial =
            inquiry.explain.is_none() && convert::partial_ok_in(inquiry.batch.options.as_ref());
        let first = self.read(call, Inquiry { explain: None, ..inquiry.clone() }).await?.batch;
        let mut missing = first.missing_rows;
        let reranks = inquiry.batch.queries.iter_mut().filter_map(reranker);
        for ((rerank, model), mut hits) in reranks.zip(models).zip(first.results) {
            sort_columns(&mut hits.columns, &rerank.columns);
            let scores =
                scores_of(model, &rerank.question, &hits, cancel.cancel().time_left(), is_partial);
            let scores = match waited(call, cancel, scores).await {
                Err(error)
                    if is_partial
                        && matches!(
                            error.kind(),
                            ErrorKind::Unavailable | ErrorKind::Exhausted
                        ) =>
                {
                    missing.push(format!("the reranker is left out: {error}"));
                    // Its threshold is of other scores.
                    rerank.question.clear();
                    hits.scores
                }
                scores => scores?,
            };
            rerank.scored =
                Some(v1::Hits { ids: hits.ids, keys: hits.keys, scores, ..Default::default() });
        }
        let batch = &mut inquiry.batch;
        if batch.queries.iter_mut().map(drop_threshold).fold(false, |any, is_top| any | is_top) {
            batch.radius = None;
        }
        let mut found = self.read(call, inquiry).await?;
        missing.retain(|line| !found.batch.missing_rows.contains(line));
        found.batch.missing_rows.extend(missing);
        Ok(found)
    }
}

fn check(rerank: &v1::Rerank) -> Result<()> {
    let max = limits::QUERY_TEXT_BYTES_MAX;
    if is_blank(&rerank.question) || rerank.question.len() > max || rerank.scored.is_some() {
        return Err(Error::invalid(format!(
            "a reranker with a model needs a question of 1 to {max} bytes, and no `scored`"
        )));
    }
    Ok(())
}

async fn scores_of(
    model: &Arc<Model>,
    question: &str,
    hits: &v1::Hits,
    time: Duration,
    is_partial: bool,
) -> Result<Vec<f32>> {
    let texts = Vec::from_iter((0..hits.scores.len()).map(|row| text_of(&hits.columns, row)));
    let texts = Vec::from_iter(texts.iter().map(|text| text.as_deref().unwrap_or(NO_TEXT)));
    if !is_partial {
        return model.scores(question, &texts, time).await;
    }
    // A partial answer needs time for the second search.
    let scores = tokio::time::timeout(time / 2, model.scores(question, &texts, time / 2)).await;
    scores.unwrap_or_else(|_| Err(Error::unavailable("its model did not answer in time")))
}

/// The first reranker of a tree. The engine refuses a second one.
fn reranker(stage: &mut v1::Query) -> Option<&mut v1::Rerank> {
    if let Some(Kind::Rerank(rerank)) = &mut stage.kind {
        return Some(rerank);
    }
    stage.inputs.iter_mut().find_map(reranker)
}

/// Takes the radius off a reranker that is left out. Says whether this stage is one.
fn drop_threshold(stage: &mut v1::Query) -> bool {
    stage.inputs.iter_mut().for_each(|input| _ = drop_threshold(input));
    let is_left_out =
        matches!(&stage.kind, Some(Kind::Rerank(rerank)) if rerank.question.is_empty());
    stage.radius.take_if(|_| is_left_out);
    is_left_out
}
