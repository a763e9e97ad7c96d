//! A search for one query is a batch of one.

use crate::v1::{SearchBatchRequest, SearchRequest};

// `build.rs` lists the fields that both requests have, so a new option needs no line here.
include!(concat!(env!("OUT_DIR"), "/shared.rs"));

impl SearchRequest {
    /// The same search as a batch. That has no `cursor`, so take it out first.
    pub fn into_batch(self) -> SearchBatchRequest {
        let one = self;
        with_shared!(one as SearchBatchRequest {
            vectors: one.vector,
            queries: one.query.into_iter().collect(),
            only_groups: one.only_groups.into_iter().collect(),
        })
    }
}

impl SearchBatchRequest {
    /// The reverse of [`SearchRequest::into_batch`].
    pub fn into_single(self, cursor: Option<Vec<u8>>) -> SearchRequest {
        let mut batch = self;
        with_shared!(batch as SearchRequest {
            vector: batch.vectors,
            query: batch.queries.pop(),
            only_groups: batch.only_groups.pop(),
            cursor,
        })
    }
}
