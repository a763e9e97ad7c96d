//! Backing up and restoring collections.

use super::Service;
use super::snapshot_rights::{Stored, is_listed, note_collections};
use crate::convert;
use crate::local::{Answers, shutting_down};
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc::{self, error::TrySendError};
use tokio_stream::wrappers::ReceiverStream;
use vicinal_access::{Object, Registry, RestoredAccess, Right};
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_gate::{Requirement, Tokens};
use vicinal_observe::{Scrape, Tag};
use vicinal_snapshots::{Job, LATEST, Restore, RestoredTenant};
use vicinal_transport::status::{code_of, panic_text};
use vicinal_types::{Cancel, Error, Result};

/// The interval between progress responses.
const PROGRESS_INTERVAL: Duration = Duration::from_millis(250);

/// Responses buffered for a slow reader. Further progress updates are skipped.
const ANSWERS_WAITING_MAX: usize = 2;

/// How often the schedule is asked whether a backup is due.
const SCHEDULE_LOOK: Duration = Duration::from_millis(250);

/// The users, keys and roles of a snapshot.
struct SavedAccess {
    snapshot: String,
    registry: Registry,
}

impl Service {
    /// Takes backups, until the task is aborted.
    pub(super) async fn keep_backups(self: Arc<Self>) {
        struct Stop(Cancel);
        impl Drop for Stop {
            fn drop(&mut self) {
                self.0.cancel();
            }
        }
        let stop = Stop(Cancel::new(Arc::clone(&self.local.clock), None));
        while self.snapshots.backups().is_some() {
            tokio::time::sleep(SCHEDULE_LOOK).await;
            if let Err(error) = self.snapshots.tend(&stop.0).await {
                tracing::warn!(%error, "a backup failed, and is tried again");
            }
        }
    }

    pub(super) fn scrape_backups(&self, scrape: &mut Scrape) {
        let Some(backups) = self.snapshots.backups() else { return };
        scrape.count("vicinal_backup_interval_seconds", &[], backups.interval_s);
        scrape.count("vicinal_backup_age_seconds", &[], backups.age_s);
        scrape.count("vicinal_backup_failing", &[], backups.failure.is_some().into());
        scrape.count("vicinal_backup_failures_total", &[], backups.failure_count);
    }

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
                        break work.await.map_err(|_| lease.note_end(reason.in_doubt()));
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
        let caller = call.clone();
        let work = |service: Arc<Self>, job| async move {
            let created = service.snapshots.create(wanted, job).await?;
            caller.note("snapshot", &created.manifest.id.to_string());
            note_collections(&caller, &created.manifest);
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
        let (has_access, mut wanted) = (request.access, convert::restore_snapshot_in(request)?);
        let asked = wanted.snapshot.clone();
        let warnings = self.check_restore(call, &mut wanted).await?;
        let saved =
            if has_access { Some(self.saved_access(call, &wanted, &asked).await?) } else { None };
        let (snapshot, caller) = (wanted.snapshot.clone(), call.clone());
        let work = |service: Arc<Self>, job| async move {
            let collections = convert::restored_out(service.snapshots.restore(wanted, job).await?);
            // They come last, since they close an open server to this very call.
            let access = match saved {
                Some(saved) => {
                    Some(service.restore_access(&caller, saved).await.map_err(Error::in_doubt)?)
                }
                None => None,
            };
            let restored = Some(v1::RestoredSnapshot { collections, snapshot, access, warnings });
            Ok(v1::RestoreSnapshotResponse { restored, progress: None })
        };
        Ok(self.watch(call, work, |progress| v1::RestoreSnapshotResponse {
            progress: Some(progress),
            restored: None,
        }))
    }

    /// Reads the users of a snapshot, and checks that they can be restored. `asked` is the snapshot as the
    /// request names it.
    async fn saved_access(
        &self,
        call: &Call,
        wanted: &Restore,
        asked: &str,
    ) -> Result<SavedAccess> {
        call.require_right(Right::Admin, Object::Everything)?;
        let mut manifest = self.snapshots.manifest(&wanted.store, &wanted.snapshot).await?;
        if manifest.access().is_none()
            && let Some(earlier) =
                self.snapshots.latest_with_access(&wanted.store, &manifest).await?
        {
            if asked != LATEST {
                return Err(Error::invalid(format!(
                    "snapshot {asked} has no users, keys or roles, but {earlier} before it has; restore that one, or `latest`"
                )));
            }
            manifest = self.snapshots.manifest(&wanted.store, &earlier).await?;
        }
        let records = manifest.access().ok_or_else(|| {
            Error::invalid(format!("snapshot {} has no users, keys or roles, which need snapshots.access; restore without them", manifest.id))
        })?;
        let registry = Registry::read(records.iter().map(String::as_str))?;
        Registry::clone(&*self.auth.registry()?).restore(&registry)?;
        Ok(SavedAccess { snapshot: manifest.id.to_string(), registry })
    }

    async fn restore_access(&self, call: &Call, saved: SavedAccess) -> Result<v1::RestoredAccess> {
        let SavedAccess { snapshot, registry: saved } = saved;
        let (auth, context) = (Arc::clone(&self.auth), call.place());
        let change = tokio::task::spawn_blocking(move || {
            let need = Requirement::OnEverything(Right::Admin);
            auth.change(&context.record, need, |registry| registry.restore(&saved))
        });
        let RestoredAccess { users, keys, roles, left_out } =
            change.await.map_err(|error| shutting_down().caused_by(error))??;
        call.add_detail(format_args!(
            "with {users} users, {keys} keys and {roles} roles of snapshot {snapshot}"
        ));
        Ok(v1::RestoredAccess { users, keys, roles, left_out, snapshot })
    }

    pub(crate) async fn restore_tenant(
        self: &Arc<Self>,
        call: &Call,
        request: v1::RestoreTenantRequest,
    ) -> Result<Answers<v1::RestoreTenantResponse>> {
        if request.collection.is_empty() {
            return Err(Error::invalid("a tenant belongs to one collection; set `collection`"));
        }
        let mut wanted = convert::restore_snapshot_in(v1::RestoreSnapshotRequest {
            store: request.store,
            snapshot: request.snapshot,
            collection: request.collection,
            into_database: request.into_database,
            into_collection: request.into_collection,
            ..Default::default()
        })?;
        let warnings = self.check_restore(call, &mut wanted).await?;
        let snapshot = wanted.snapshot.clone();
        let key = request.key;
        let caller = call.clone();
        call.add_detail(format_args!("tenant {key:?}"));
        let work = |service: Arc<Self>, job| async move {
            let RestoredTenant { database, collection, rows, left_out } =
                service.snapshots.restore_tenant(wanted, key, job).await?;
            caller.note_rows(rows);
            let restored =
                v1::RestoredTenant { snapshot, database, collection, rows, left_out, warnings };
            Ok(v1::RestoreTenantResponse { restored: Some(restored), progress: None })
        };
        Ok(self.watch(call, work, |progress| v1::RestoreTenantResponse {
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
        self.check_delete(call, Stored { store: &store, snapshot: &snapshot }).await?;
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
