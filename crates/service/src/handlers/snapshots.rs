//! Backing up and restoring collections.

use super::Service;
use super::snapshot_rights::{Stored, is_listed};
use crate::convert;
use crate::local::{Answers, shutting_down};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{self, error::TrySendError};
use tokio_stream::wrappers::ReceiverStream;
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_gate::Tokens;
use vicinal_observe::Tag;
use vicinal_snapshots::Job;
use vicinal_transport::status::{code_of, panic_text};
use vicinal_types::{Error, Result};

/// The interval between progress responses.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

/// Responses buffered for a slow reader. Further progress updates are skipped.
const ANSWERS_WAITING_MAX: usize = 2;

impl Service {
    /// Runs a job in its own task, so that it can always clean up. If the client disconnects or
    /// loses its rights, the job is asked to stop.
    fn watch<M: Send + 'static, F: Future<Output = Result<M>> + Send + 'static>(
        self: &Arc<Self>,
        call: &Call,
        work: impl FnOnce(Arc<Self>, Arc<Job>) -> F,
        progress: fn(v1::SnapshotProgress) -> M,
    ) -> Answers<M> {
        let cancel = call.cancel(&self.local.clock, 0, None);
        let rate = self.snapshot_rate;
        let job = Job::new(cancel.cancel().clone(), Arc::clone(&self.local.clock), rate);
        let (job, place) = (Arc::new(job), call.place());
        let work = work(Arc::clone(self), Arc::clone(&job));
        let (sender, receiver) = mpsc::channel(ANSWERS_WAITING_MAX);
        let lease = self.auth.lease(&place.record, Tokens::MayExpire);
        let run = async move {
            let (mut work, mut lapsed) = (pin!(guarded(work)), pin!(lease.lapsed()));
            let mut ticks = tokio::time::interval(PROGRESS_INTERVAL);
            let outcome = loop {
                tokio::select! {
                    outcome = &mut work => break outcome,
                    reason = &mut lapsed => {
                        cancel.cancel().cancel();
                        // A job that was too far to stop reports its result.
                        break work.await.map_err(|_| lease.note_end(reason));
                    }
                    _ = ticks.tick() => {
                        let answer = progress(convert::progress_out(&job));
                        if let Err(TrySendError::Closed(_)) = sender.try_send(Ok(answer)) {
                            cancel.cancel().cancel();
                        }
                    }
                }
            };
            if let Some(written) = place.record.conclude(code_of(&outcome)) {
                written.await;
            }
            // If the receiver is gone, there is nowhere to report the outcome.
            drop(sender.send(outcome).await);
            drop(place);
        };
        tokio::spawn(Tag::current().scope(run));
        Box::pin(ReceiverStream::new(receiver))
    }

    /// Runs short work to completion, even if the client disconnects.
    async fn to_its_end<T: Send + 'static>(
        &self,
        call: &Call,
        work: impl Future<Output = Result<T>> + Send + 'static,
    ) -> Result<T> {
        let place = call.place();
        let run = async move {
            let outcome = guarded(work).await;
            place.record.facts.lock().change_outcome = Some(code_of(&outcome));
            drop(place);
            outcome
        };
        let task = tokio::spawn(Tag::current().scope(run));
        task.await.unwrap_or_else(|_| Err(shutting_down()))
    }

    pub(crate) async fn create_snapshot(
        self: &Arc<Self>,
        call: &Call,
        request: v1::CreateSnapshotRequest,
    ) -> Result<Answers<v1::CreateSnapshotResponse>> {
        let mut wanted = convert::create_snapshot_in(request);
        self.check_create(call, &mut wanted).await?;
        let context = call.place();
        let work = |service: Arc<Self>, job| async move {
            let created = service.snapshots.create(wanted, job).await?;
            context.record.facts.lock().detail = Some(format!("snapshot {}", created.manifest.id));
            let snapshot = Some(convert::created_out(created));
            Ok(v1::CreateSnapshotResponse { snapshot, progress: None })
        };
        Ok(self.watch(call, work, |progress| v1::CreateSnapshotResponse {
            progress: Some(progress),
            snapshot: None,
        }))
    }

    pub(crate) async fn list_snapshots(
        self: &Arc<Self>,
        call: &Call,
        request: v1::ListSnapshotsRequest,
    ) -> Result<v1::ListSnapshotsResponse> {
        self.check_store(call, &request.store)?;
        let service = Arc::clone(self);
        let work = async move { service.snapshots.list(&request.store).await };
        let mut listed = self.to_its_end(call, work).await?;
        listed.retain(|snapshot| is_listed(call, snapshot));
        self.local.fits(convert::listed_out(listed))
    }

    pub(crate) async fn restore_snapshot(
        self: &Arc<Self>,
        call: &Call,
        request: v1::RestoreSnapshotRequest,
    ) -> Result<Answers<v1::RestoreSnapshotResponse>> {
        let wanted = convert::restore_snapshot_in(request)?;
        self.check_restore(call, &wanted).await?;
        let work = |service: Arc<Self>, job| async move {
            let restored = service.snapshots.restore(wanted, job).await?;
            let restored = Some(convert::restored_out(restored));
            Ok(v1::RestoreSnapshotResponse { restored, progress: None })
        };
        Ok(self.watch(call, work, |progress| v1::RestoreSnapshotResponse {
            progress: Some(progress),
            restored: None,
        }))
    }

    pub(crate) async fn verify_snapshot(
        self: &Arc<Self>,
        call: &Call,
        request: v1::VerifySnapshotRequest,
    ) -> Result<Answers<v1::VerifySnapshotResponse>> {
        let v1::VerifySnapshotRequest { store, snapshot } = request;
        let stored = Stored { store: &store, snapshot: &snapshot };
        self.check_snapshot(call, stored).await?;
        let work = |service: Arc<Self>, job| async move {
            let verified = service.snapshots.verify(&store, &snapshot, job).await?;
            let verified = Some(convert::verified_out(verified));
            Ok(v1::VerifySnapshotResponse { verified, progress: None })
        };
        Ok(self.watch(call, work, |progress| v1::VerifySnapshotResponse {
            progress: Some(progress),
            verified: None,
        }))
    }

    pub(crate) async fn delete_snapshot(
        self: &Arc<Self>,
        call: &Call,
        request: v1::DeleteSnapshotRequest,
    ) -> Result<v1::DeleteSnapshotResponse> {
        let service = Arc::clone(self);
        let v1::DeleteSnapshotRequest { store, snapshot } = request;
        self.check_snapshot(call, Stored { store: &store, snapshot: &snapshot }).await?;
        let work = async move { service.snapshots.delete(&store, &snapshot).await };
        let deleted = self.to_its_end(call, work).await?;
        Ok(convert::deleted_out(&deleted))
    }
}

/// Runs work in a task of its own, so that a panic is an outcome like any other.
async fn guarded<T: Send + 'static>(
    work: impl Future<Output = Result<T>> + Send + 'static,
) -> Result<T> {
    match tokio::spawn(Tag::current().scope(work)).await {
        Ok(outcome) => outcome,
        Err(error) if error.is_panic() => {
            let panic = error.into_panic();
            let reason = panic_text(panic.as_ref());
            tracing::error!(reason, "work on a snapshot panicked");
            Err(Error::internal("work on a snapshot met a bug in the server; report its log"))
        }
        Err(_) => Err(shutting_down()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_job_that_panics_ends_as_internal() {
        let outcome: Result<()> = guarded(async { panic!("a header is not valid") }).await;
        assert_eq!(outcome.expect_err("a panic").kind(), vicinal_types::ErrorKind::Internal);
        assert!(matches!(guarded(async { Ok(7) }).await, Ok(7)));
    }
}
