//! Looks names up on a node whose catalogue may be behind.

use super::Router;
use crate::call::{Call, CancelOnDrop};
use crate::freshness;
use std::time::Duration;
use vicinal_engine::CollectionHandle;
use vicinal_types::{Error, ErrorKind, Result};

/// A request that can do without a fresh catalogue waits for this part of the patience.
const BRIEF_PART: u32 = 4;

/// A collection's name or alias, as a request gives it.
#[derive(Clone, Copy)]
pub(crate) struct Name<'a> {
    pub(crate) database: &'a str,
    pub(crate) name: &'a str,
}

impl Router {
    /// Waits until this node knows every acknowledged change of names and rights.
    ///
    /// # Errors
    /// `Unavailable` without a majority, `Unauthenticated` if the caller was removed.
    pub(crate) async fn catch_up(&self, call: &Call, cancel: &CancelOnDrop) -> Result<()> {
        if self.is_alone() {
            return Ok(());
        }
        cancel.wait(self.refresh(call, self.patience)).await
    }

    /// Like [`catch_up`](Self::catch_up), for lists. They also answer without a majority.
    pub(crate) async fn try_to_catch_up(&self, call: &Call) -> Result<()> {
        if self.is_alone() {
            return Ok(());
        }
        match self.refresh(call, self.patience / BRIEF_PART).await {
            Err(error) if error.kind() == ErrorKind::Unavailable => Ok(()),
            outcome => outcome,
        }
    }

    /// Resolves the name of a write. Nothing would tell the write later that an alias has moved,
    /// so an alias always waits for a fresh catalogue.
    pub(crate) async fn find_written(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        name: Name<'_>,
    ) -> Result<CollectionHandle> {
        let found = self.engine.collection(name.database, name.name);
        if found.is_ok_and(|found| found.spec.name != name.name) {
            self.catch_up(call, cancel).await?;
        }
        self.find(call, cancel, name).await
    }

    /// Returns the collection as it is now, if an outdated declaration may have caused `error`.
    ///
    /// # Errors
    /// Otherwise `error` itself.
    pub(crate) async fn changed(
        &self,
        call: &Call,
        name: Name<'_>,
        before: &CollectionHandle,
        error: Error,
    ) -> Result<CollectionHandle> {
        if !matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound) {
            return Err(error);
        }
        self.try_to_catch_up(call).await?;
        let now = call.granted(&self.engine, name.database, name.name)?;
        let is_same = (now.id, now.schema_version) == (before.id, before.schema_version);
        if is_same { Err(error) } else { Ok(now) }
    }

    /// Resolves a name. It is refused only by a fresh catalogue.
    pub(crate) async fn find(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        name: Name<'_>,
    ) -> Result<CollectionHandle> {
        match call.collection(&self.engine, name.database, name.name) {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Denied) => {
                self.catch_up(call, cancel).await?;
                call.collection(&self.engine, name.database, name.name)
            }
            found => found,
        }
    }

    pub(super) async fn refresh(&self, call: &Call, within: Duration) -> Result<()> {
        freshness::catalogue(&self.engine, within).await?;
        call.renew(&self.auth)
    }
}
