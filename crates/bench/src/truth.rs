//! Ground truth from exact searches, with or without a filter.

use crate::load::Queries;
use vicinal_client::{Collection, Filter, Hits, Nearer};
use vicinal_terminal::failure::Failure;

/// Queries per call, few enough to finish well before the timeout.
pub(super) const QUERIES_PER_CALL: usize = 100;

/// Tolerance for scores that were summed in different orders.
const ROUNDING: f32 = 1e-5;

/// The scores of each query's true neighbours, and whether lower or higher is nearer.
pub(super) struct Truth {
    scores: Vec<Vec<f32>>,
    nearer: Nearer,
}

/// The search whose exact answers are wanted.
pub(crate) struct Question<'a> {
    pub(crate) filter: Option<Filter>,
    pub(crate) k: u32,
    pub(crate) vector_column: &'a str,
}

impl Truth {
    /// Asks the server for the exact answer to every query.
    pub(super) async fn ask(
        collection: &Collection,
        queries: &Queries,
        Question { filter, k, vector_column }: Question<'_>,
    ) -> Result<Self, Failure> {
        let mut truth = Self { scores: Vec::new(), nearer: Nearer::Lower };
        for first in (0..queries.len()).step_by(QUERIES_PER_CALL) {
            let range = first..queries.len().min(first + QUERIES_PER_CALL);
            let search = collection.search_batch(queries.vectors(range));
            let mut search = search.k(k).vector_column(vector_column).exact();
            if let Some(filter) = &filter {
                search = search.filter(filter.clone());
            }
            let found = search.send().await?;
            truth.nearer = found.nearer;
            truth.scores.extend(found.hits.into_iter().map(|hits| hits.scores));
        }
        Ok(truth)
    }

    /// The fraction of true neighbours found. It compares scores, so ties count as hits. `None` if
    /// there are no neighbours.
    pub(super) fn recall(&self, query: usize, hits: &Hits) -> Option<f64> {
        self.recall_of(query, hits, usize::MAX)
    }

    /// The recall of the `k` nearest rows, when the ground truth has more.
    pub(super) fn recall_of(&self, query: usize, hits: &Hits, k: usize) -> Option<f64> {
        let (scores, nearer) = (self.scores.get(query)?, self.nearer);
        let scores = &scores[..scores.len().min(k)];
        let farthest = *scores.last()?;
        let slack = farthest.abs().max(1.0) * ROUNDING;
        let is_hit = |score: &&f32| match nearer {
            Nearer::Lower => **score <= farthest + slack,
            Nearer::Higher => **score >= farthest - slack,
        };
        let found = hits.scores.iter().take(scores.len()).filter(is_hit).count();
        Some(found as f64 / scores.len() as f64)
    }
}
