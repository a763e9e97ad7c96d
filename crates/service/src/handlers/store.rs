//! Warming far collections, and checking and claiming their store.

use super::Service;
use crate::convert;
use crate::route::Name;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::{CollectionHandle, Engine};
use vicinal_gate::Call;
use vicinal_types::{Cancel, Error, Reason, Result};

/// Calls of one caller that read whole packs at once. Each keeps a thread, and more would only share the store.
pub(super) const READS_MAX: usize = 8;

impl Service {
    pub(crate) async fn warm_collection(
        &self,
        call: &Call,
        request: v1::WarmCollectionRequest,
    ) -> Result<v1::WarmCollectionResponse> {
        let name = Name { database: &request.database, name: &request.collection };
        let collection = self.fresh_collection(call, name).await?;
        let nodes = self.read_packs(call, move |_, cancel| collection.warm(cancel)).await?;
        Ok(convert::warmed_out(nodes))
    }

    pub(crate) async fn verify_store(
        &self,
        call: &Call,
        request: v1::VerifyStoreRequest,
    ) -> Result<v1::VerifyStoreResponse> {
        let collection = if request.collection.is_empty() {
            call.require(Object::Everything)?;
            None
        } else {
            let name = Name { database: &request.database, name: &request.collection };
            Some(self.fresh_collection(call, name).await?.id)
        };
        let verify =
            move |engine: &Engine, cancel: &Cancel| engine.verify_store(collection, cancel);
        self.local.fits(convert::verification_out(self.read_packs(call, verify).await?))
    }

    pub(crate) async fn claim_store(
        &self,
        call: &Call,
        _: v1::ClaimStoreRequest,
    ) -> Result<v1::ClaimStoreResponse> {
        let (cancel, context) = (call.cancel(&self.local.clock, 0, None), call.place());
        let until = cancel.cancel().clone();
        let claim = move |engine: &Engine| {
            let number = engine.claim_store(&until)?;
            context.record.facts.lock().detail = Some(format!("owner {number}"));
            Ok(number)
        };
        Ok(v1::ClaimStoreResponse { owner_number: self.changing(call, &cancel, claim).await? })
    }

    pub(super) async fn fresh_collection(
        &self,
        call: &Call,
        name: Name<'_>,
    ) -> Result<CollectionHandle> {
        self.router.catch_up(call, &self.local.cancel(call, 0)).await?;
        call.collection(&self.local.engine, name.database, name.name)
    }

    /// Runs work that may take long. It stops when the client goes away.
    async fn read_packs<T: Send + 'static>(
        &self,
        call: &Call,
        work: impl FnOnce(&Engine, &Cancel) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let permit = self.store_reads.take(call).map_err(|held| {
            Error::exhausted(format!(
                "{held} calls are warming or verifying packs, which is the limit; try again when one has ended"
            ))
            .because(Reason::Busy)
        })?;
        let work = move |engine: &Engine, cancel: &Cancel| {
            let _permit = permit;
            work(engine, cancel)
        };
        self.local.blocking(call, &call.cancel(&self.local.clock, 0, None), work).await
    }
}
