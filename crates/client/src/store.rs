//! The store of far collections, and the caches in front of it.

use crate::collection::Collection;
use crate::connect::Client;
use crate::error::Result;
use crate::proto;

impl Client {
    /// Reads the packs of all collections in all databases, and reports the damaged ones. The call
    /// is sent once, and has no timeout. Dropping the future ends it.
    ///
    /// # Errors
    /// `UNAVAILABLE` if the store or a node is away. `PERMISSION_DENIED` without `manage` on `*`.
    pub async fn verify_store(&self) -> Result<proto::VerifyStoreResponse> {
        self.verify_packs(String::new()).await
    }

    /// Makes the store this cluster's, and ends a conflict with a copy of it. Sweeps then remove
    /// all packs that this cluster does not name. Returns the number of the claim. The call is sent
    /// once.
    ///
    /// # Errors
    /// A refusal if the store seems not to be mounted. `PERMISSION_DENIED` unless the caller is an
    /// admin.
    pub async fn claim_store(&self) -> Result<u64> {
        let request = self.unhurried(proto::ClaimStoreRequest {});
        Ok(self.answer(self.live_link().await?.store().claim_store(request).await)?.owner_number)
    }

    async fn verify_packs(&self, collection: String) -> Result<proto::VerifyStoreResponse> {
        let request =
            self.unhurried(proto::VerifyStoreRequest { database: self.database(), collection });
        self.answer(self.live_link().await?.store().verify_store(request).await)
    }
}

impl Collection {
    /// Loads a far collection into the caches of every node that has a replica, as far as they have
    /// room. A node that fails says why in its `failure`. The call is sent once, and has no timeout.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the collection is near.
    pub async fn warm(&self) -> Result<Vec<proto::WarmedNode>> {
        let (client, collection) = (self.client(), self.name().to_owned());
        let request = client
            .unhurried(proto::WarmCollectionRequest { database: client.database(), collection });
        Ok(client.answer(client.live_link().await?.store().warm_collection(request).await)?.nodes)
    }

    /// Like [`Client::verify_store`], for the packs of this collection.
    ///
    /// # Errors
    /// `UNAVAILABLE` if the store or a node is away.
    pub async fn verify_store(&self) -> Result<proto::VerifyStoreResponse> {
        self.client().verify_packs(self.name().to_owned()).await
    }
}
