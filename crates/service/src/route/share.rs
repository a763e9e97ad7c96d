//! Answers a node's share of a read from its own replicas.

use super::read::{Kind, Read, Routing};
use super::{Job, Router, tally};
use crate::convert;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_engine::{CollectionHandle, Consistency};
use vicinal_gate::ForwardHeader;
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_transport::freshness;
use vicinal_types::{Error, ErrorKind, Phase, Result};

impl Job<'_> {
    /// Answers the share that this node or another has asked for.
    pub(super) async fn answer_share<Q: Read>(
        &self,
        header: &ForwardHeader,
        level: &Consistency,
        cancel: CancelOnDrop,
        request: Q,
    ) -> Result<Q::Answer> {
        let (Self { router, call, .. }, kind) = (*self, request.routing().kind);
        let collection = cancel.wait(router.fresh_collection(call, header, level)).await?;
        let read = collection.clone();
        let read = if header.is_part { read.part(&header.shards) } else { read };
        let mut answer = request.here(&router.local, call, cancel, read).await?;
        // The read may have seen later writes than those it waited for.
        let now = Consistency::Eventual;
        let read_at = freshness::replicas(&collection, &header.shards, now, Duration::ZERO).await?;
        tally::stamp(Q::fields(&mut answer), &router.local.engine, read_at);
        if matches!(kind, Kind::Search | Kind::Batch) {
            router.counts.answered.fetch_add(1, Ordering::Relaxed);
        }
        Ok(answer)
    }
}

impl Router {
    /// Answers a read that another node has forwarded.
    pub(crate) async fn answer_forwarded<Q: Read>(
        &self,
        call: &Call,
        header: &ForwardHeader,
        request: Q,
    ) -> Result<Q::Answer> {
        let Routing { kind, options, .. } = request.routing();
        let (level, cancel) = (convert::level_in(options)?, &self.cancel(kind, call, options));
        let job = Job { router: self, call, cancel };
        job.answer_share(header, &level, cancel.part(), request).await
    }

    /// Returns the header's collection once its replicas satisfy the level.
    async fn fresh_collection(
        &self,
        call: &Call,
        header: &ForwardHeader,
        level: &Consistency,
    ) -> Result<CollectionHandle> {
        let collection = match self.meant(call, header) {
            Ok(collection) => collection,
            Err(_) => {
                self.refresh(call, header.wait).await?;
                self.meant(call, header)?
            }
        };
        let fresh = freshness::replicas(&collection, &header.shards, level.clone(), header.wait);
        let fresh = fresh.await;
        call.lap(Phase::Fresh);
        match fresh {
            Err(error) if header.is_lenient && error.kind() == ErrorKind::Unavailable => {
                Ok(collection)
            }
            Err(error) => Err(error),
            // The catalogue is fresh now, too.
            Ok(_) if matches!(level, Consistency::Strong) => {
                call.renew(&self.auth)?;
                self.meant(call, header)
            }
            Ok(_) if matches!(level, Consistency::Eventual) => Ok(collection),
            // The wait may have brought the end of a split.
            Ok(_) => self.meant(call, header),
        }
    }

    /// Looks the header's name up, and checks the caller's right.
    ///
    /// # Errors
    /// `Conflict` if the sender means another collection, other shards, or columns that would not merge with ours.
    fn meant(&self, call: &Call, header: &ForwardHeader) -> Result<CollectionHandle> {
        let found = match call.forwarded() {
            Some(_) => call.collection(&self.local.engine, &header.database, &header.name)?,
            None => call.granted(&self.local.engine, &header.database, &header.name)?,
        };
        let (own, wanted) = (found.schema_version, header.schema_version);
        let is_same = found.id == header.collection
            && header.shard_count.is_none_or(|count| count == found.shard_count);
        if is_same && (own == wanted || own > wanted && !header.is_part) {
            return Ok(found);
        }
        Err(Error::conflict(format!("collection `{}` was changed; try again", header.name)))
    }
}
