//! Looks names up on a node whose catalogue may be behind.

use super::Router;
use std::time::Duration;
use vicinal_engine::CollectionHandle;
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_transport::freshness;
use vicinal_types::{Error, ErrorKind, Phase, Result};

/// A collection's name or alias, as a request gives it.
#[derive(Clone, Copy)]
pub struct Name<'a> {
    /// Empty for the default one.
    pub database: &'a str,
    /// That of the collection, or an alias.
    pub name: &'a str,
}

impl<'a> Name<'a> {
    /// A name within a database.
    pub fn new(database: &'a str, name: &'a str) -> Self {
        Self { database, name }
    }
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
        let is_fresh = freshness::catalogue_if_led(&self.local.engine, self.patience).await?;
        if is_fresh { call.renew(&self.auth) } else { Ok(()) }
    }

    /// Resolves the name of a write. Nothing would tell the write later that a right was withdrawn
    /// or an alias has moved, so it always waits for a fresh catalogue.
    pub(crate) async fn find_written(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        name: Name<'_>,
    ) -> Result<CollectionHandle> {
        self.catch_up(call, cancel).await?;
        call.collection(&self.local.engine, name.database, name.name)
    }

    /// Returns the collection as it is now, if an outdated declaration may have caused `error`.
    /// `catch_up` is awaited first: on its way through the log a node passes states in which the
    /// name is missing.
    ///
    /// # Errors
    /// Otherwise `error` itself.
    pub(crate) async fn changed(
        &self,
        call: &Call,
        name: Name<'_>,
        before: &CollectionHandle,
        error: Error,
        catch_up: impl Future<Output = Result<()>>,
    ) -> Result<CollectionHandle> {
        if !matches!(error.kind(), ErrorKind::Invalid | ErrorKind::NotFound) {
            return Err(error);
        }
        catch_up.await?;
        let now = call.granted(&self.local.engine, name.database, name.name)?;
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
        match call.collection(&self.local.engine, name.database, name.name) {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Denied) => {
                self.catch_up(call, cancel).await?;
                call.collection(&self.local.engine, name.database, name.name)
            }
            found => found,
        }
    }

    pub(super) async fn refresh(&self, call: &Call, within: Duration) -> Result<()> {
        let fresh = freshness::catalogue(&self.local.engine, within).await;
        call.lap(Phase::Fresh);
        fresh?;
        call.renew(&self.auth)
    }
}
