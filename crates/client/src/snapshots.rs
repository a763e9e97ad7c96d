//! Backing up collections to a store, and restoring them.

use crate::connect::Client;
use crate::error::{Error, Result};
use crate::failed::Failed;
use crate::link::Link;
use crate::{convert, proto};
use tonic::codec::Streaming;
use tonic::codegen::http::uri::PathAndQuery;
use tonic::{Response, Status};
use vicinal_api::{SizedCodec, v1};

/// A restore to be made; from [`Client::restore`].
#[derive(Clone, Debug)]
#[must_use = "nothing happens before `send`"]
pub struct Restore {
    client: Client,
    message: v1::RestoreSnapshotRequest,
}

impl Restore {
    /// Also restores databases and aliases, and passes over the collections that came from this
    /// snapshot. `latest` without a collection implies it.
    pub fn everything(mut self) -> Self {
        self.message.everything = true;
        self
    }

    /// Also restores users, keys and roles, to a server that has at most its first admin.
    pub fn access(mut self) -> Self {
        self.message.access = true;
        self
    }

    /// Restores, and calls `progress` with updates.
    ///
    /// # Errors
    /// As [`Client::restore_snapshot`].
    pub async fn send(
        self,
        progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<proto::RestoredSnapshot> {
        let Self { client, message } = self;
        let has_later_options = message.everything || message.access;
        let answers = client.begin("/vicinal.v1.Snapshots/RestoreSnapshot", message).await?;
        let step = |answer: proto::RestoreSnapshotResponse| step(answer.restored, answer.progress);
        let restored = client.last(Ok(answers), step, progress).await?;
        if has_later_options && restored.snapshot.is_empty() {
            return Err(client.answer_error("it has restored only collections; upgrade it"));
        }
        Ok(restored)
    }
}

/// One response of a long-running call.
enum Step<T> {
    Progress(proto::SnapshotProgress),
    Done(T),
}

impl Client {
    /// Takes a snapshot into a store that the server can reach. Files already in the store are not
    /// written again. `progress` is called with updates. Dropping the future cancels the job, and
    /// no snapshot is created.
    ///
    /// # Errors
    /// `NOT_FOUND` for a collection, or `UNAVAILABLE` with the store's error.
    pub async fn create_snapshot(
        &self,
        mut request: proto::CreateSnapshotRequest,
        progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<proto::Snapshot> {
        if request.database.is_empty() {
            request.database = self.database();
        }
        let answers =
            self.live_link().await?.snapshot_jobs().create_snapshot(self.unhurried(request)).await;
        let step = |answer: proto::CreateSnapshotResponse| step(answer.snapshot, answer.progress);
        self.last(answers, step, progress).await
    }

    /// Lists the snapshots of a store, oldest first. An empty `store` means the server's default
    /// store.
    ///
    /// # Errors
    /// `UNAVAILABLE` with the store's error.
    pub async fn list_snapshots(&self, store: &str) -> Result<Vec<proto::Snapshot>> {
        let message = proto::ListSnapshotsRequest { store: store.to_owned() };
        let send =
            |link: Link, request| async move { link.snapshots().list_snapshots(request).await };
        let answer = self.call(message, send).await?;
        Ok(answer.snapshots)
    }

    /// Restores collections from a snapshot, each atomically.
    ///
    /// # Errors
    /// `ALREADY_EXISTS` if a name is taken, or `DATA_LOSS` naming a damaged file.
    pub async fn restore_snapshot(
        &self,
        request: proto::RestoreSnapshotRequest,
        progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<Vec<proto::RestoredCollection>> {
        Ok(self.restore(&request).send(progress).await?.collections)
    }

    /// Prepares a restore that takes further options.
    pub fn restore(&self, request: &proto::RestoreSnapshotRequest) -> Restore {
        Restore { client: self.clone(), message: convert::current(request) }
    }

    /// Upserts the rows that one tenant has in a snapshot.
    ///
    /// # Errors
    /// `NOT_FOUND` if it has none, and those of a write.
    pub async fn restore_tenant(
        &self,
        request: proto::RestoreTenantRequest,
        progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<proto::RestoredTenant> {
        let answers = self.begin("/vicinal.v1.Snapshots/RestoreTenant", request).await?;
        let step = |answer: proto::RestoreTenantResponse| step(answer.restored, answer.progress);
        self.last(Ok(answers), step, progress).await
    }

    /// Reads every file of a snapshot and reports the damaged ones.
    ///
    /// # Errors
    /// `NOT_FOUND` for the snapshot, `DATA_LOSS` for its manifest.
    pub async fn verify_snapshot(
        &self,
        store: &str,
        snapshot: &str,
        progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<proto::VerifiedSnapshot> {
        let (store, snapshot) = (store.to_owned(), snapshot.to_owned());
        let request = self.unhurried(proto::VerifySnapshotRequest { store, snapshot });
        let answers = self.live_link().await?.snapshot_jobs().verify_snapshot(request).await;
        let step = |answer: proto::VerifySnapshotResponse| step(answer.verified, answer.progress);
        self.last(answers, step, progress).await
    }

    /// Removes a snapshot, and the files that no other one needs.
    ///
    /// # Errors
    /// `NOT_FOUND` if it is not there.
    pub async fn delete_snapshot(
        &self,
        store: &str,
        snapshot: &str,
    ) -> Result<proto::DeleteSnapshotResponse> {
        let (store, snapshot) = (store.to_owned(), snapshot.to_owned());
        // No retries: a second attempt would report that the snapshot does not exist.
        let request = self.unhurried(proto::DeleteSnapshotRequest { store, snapshot });
        let answer = self.live_link().await?.snapshots().delete_snapshot(request).await;
        let answer = answer.map_err(|status| Failed::new(&status, self.address()))?;
        Ok(answer.into_inner())
    }

    /// Begins a call that the released stub cannot make.
    async fn begin<Q, A>(&self, path: &'static str, message: Q) -> Result<Response<Streaming<A>>>
    where
        Q: prost::Message + 'static,
        A: prost::Message + Default + 'static,
    {
        let failed = |status: Status| Error::from(Failed::new(&status, self.address()));
        let mut stub = self.live_link().await?.dynamic().await.map_err(failed)?;
        let (request, path) = (self.unhurried(message), PathAndQuery::from_static(path));
        stub.server_streaming(request, path, SizedCodec::default()).await.map_err(failed)
    }

    /// Reads answers up to the one that ends the call.
    async fn last<M, T>(
        &self,
        answers: Result<Response<Streaming<M>>, Status>,
        step: impl Fn(M) -> Option<Step<T>>,
        mut progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<T> {
        let failed = |status: Status| Failed::new(&status, self.address());
        let mut answers = answers.map_err(failed)?.into_inner();
        while let Some(answer) = answers.message().await.map_err(failed)? {
            match step(answer) {
                Some(Step::Done(done)) => return Ok(done),
                Some(Step::Progress(now)) => progress(&now),
                None => return Err(self.answer_error("an answer says nothing")),
            }
        }
        Err(self.answer_error("it ends before it is done"))
    }
}

fn step<T>(done: Option<T>, progress: Option<proto::SnapshotProgress>) -> Option<Step<T>> {
    done.map(Step::Done).or(progress.map(Step::Progress))
}
