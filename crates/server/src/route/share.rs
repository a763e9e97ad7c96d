//! Answers a node's share of a read from its own replicas.

use super::method::Kind;
use super::{Job, Router, tally};
use crate::call::{Call, CancelOnDrop};
use crate::errand::Errand;
use crate::freshness;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_engine::{CollectionHandle, Consistency};
use vicinal_types::{Error, ErrorKind, Result};

impl<Q: Send + Sync, A: Send> Job<'_, Q, A> {
    /// Runs an errand of this node or of another.
    pub(super) async fn answer_share(
        &self,
        errand: &Errand,
        level: &Consistency,
        cancel: CancelOnDrop,
        request: Q,
    ) -> Result<A> {
        let Self { router, method, call, here, .. } = *self;
        let collection = cancel.wait(router.fresh_collection(call, errand, level)).await?;
        let read = collection.clone();
        let read = if errand.is_part { read.part(&errand.shards) } else { read };
        let mut answer = here(cancel, read, request).await?;
        // The read may have seen later writes than those it waited for.
        let now = Consistency::Eventual;
        let read_at = freshness::replicas(&collection, &errand.shards, now, Duration::ZERO).await?;
        tally::stamp((method.fields)(&mut answer), &router.engine, read_at);
        if matches!(method.kind, Kind::Search | Kind::Batch) {
            router.counts.answered.fetch_add(1, Ordering::Relaxed);
        }
        Ok(answer)
    }
}

impl Router {
    /// Returns the errand's collection once its replicas satisfy the level.
    async fn fresh_collection(
        &self,
        call: &Call,
        errand: &Errand,
        level: &Consistency,
    ) -> Result<CollectionHandle> {
        let collection = match self.meant(call, errand) {
            Ok(collection) => collection,
            Err(_) => {
                self.refresh(call, errand.wait).await?;
                self.meant(call, errand)?
            }
        };
        let fresh = freshness::replicas(&collection, &errand.shards, level.clone(), errand.wait);
        match fresh.await {
            Err(error) if errand.is_lenient && error.kind() == ErrorKind::Unavailable => {
                Ok(collection)
            }
            Err(error) => Err(error),
            // The catalogue is fresh now, too.
            Ok(_) if matches!(level, Consistency::Strong) => {
                call.renew(&self.auth)?;
                self.meant(call, errand)
            }
            Ok(_) => Ok(collection),
        }
    }

    /// Looks the errand's name up, and checks the caller's right.
    ///
    /// # Errors
    /// `Conflict` if the sender means another collection, or columns that would not merge with ours.
    fn meant(&self, call: &Call, errand: &Errand) -> Result<CollectionHandle> {
        let found = match call.errand() {
            Some(_) => call.collection(&self.engine, &errand.database, &errand.name)?,
            None => call.granted(&self.engine, &errand.database, &errand.name)?,
        };
        let (own, wanted) = (found.schema_version, errand.schema_version);
        if found.id == errand.collection && (own == wanted || own > wanted && !errand.is_part) {
            return Ok(found);
        }
        Err(Error::conflict(format!("collection `{}` was changed; try again", errand.name)))
    }
}
