//! Backing up collections to a store, and restoring them.

use crate::connect::Client;
use crate::error::{Error, Result};
use crate::link::Link;
use crate::proto;
use tonic::codec::Streaming;
use tonic::{Response, Status};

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
        let answers =
            self.live_link().await?.snapshot_jobs().restore_snapshot(self.unhurried(request)).await;
        let step = |answer: proto::RestoreSnapshotResponse| step(answer.restored, answer.progress);
        Ok(self.last(answers, step, progress).await?.collections)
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
        let answer = answer.map_err(|status| Error::from_status(&status, self.address()))?;
        Ok(answer.into_inner())
    }

    /// Reads answers up to the one that ends the call.
    async fn last<M, T>(
        &self,
        answers: Result<Response<Streaming<M>>, Status>,
        step: impl Fn(M) -> Option<Step<T>>,
        mut progress: impl FnMut(&proto::SnapshotProgress),
    ) -> Result<T> {
        let failed = |status: Status| Error::from_status(&status, self.address());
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
