//! What a sync copies beside declarations and rows: the notes of other protocols, and access.

use crate::handlers::Service;
use crate::route::Name;
use vicinal_access::{Mirrored, Object, Registry};
use vicinal_api::v1;
use vicinal_engine::{Database, NotesChange};
use vicinal_gate::Call;
use vicinal_types::{Error, Result, limits};

/// Users, keys, roles and notes.
const RECORDS_MAX: usize = 4 * limits::ACCESS_RECORDS_MAX;

impl Service {
    pub(crate) async fn get_notes(
        &self,
        call: &Call,
        request: v1::GetNotesRequest,
    ) -> Result<v1::GetNotesResponse> {
        let v1::GetNotesRequest { database, collection } = &request;
        self.catch_up(call, None).await?;
        let notes = if collection.is_empty() {
            if !call.may_within(database) {
                call.require(Object::Database(database))?;
            }
            self.local.engine.database(database)?.notes.clone()
        } else {
            let collection = call.collection(&self.local.engine, database, collection)?;
            // The names of partitions may be those of tenants.
            call.require(Object::Collection(database, &collection.spec.name))?;
            collection.notes.clone()
        };
        Ok(v1::GetNotesResponse { notes: notes.bytes().to_vec() })
    }

    pub(crate) async fn copy_notes(
        &self,
        call: &Call,
        request: v1::SetNotesRequest,
    ) -> Result<v1::SetNotesResponse> {
        let v1::SetNotesRequest { database, collection, notes } = request;
        if collection.is_empty() {
            call.require(Object::Database(&database))?;
            let read = self.local.engine.database(&database)?;
            if read.notes.bytes() != notes {
                check_is_sync(call)?;
                self.set_database_notes(call, Database::clone(&read), notes).await?;
            }
        } else {
            let read = self.fresh_collection(call, Name::new(&database, &collection)).await?;
            if read.notes.bytes() != notes {
                check_is_sync(call)?;
                self.set_notes(call, NotesChange::new(&read, notes), None, None).await?;
            }
        }
        Ok(v1::SetNotesResponse {})
    }

    pub(crate) async fn export_access(
        &self,
        call: &Call,
        _: v1::ExportAccessRequest,
    ) -> Result<v1::ExportAccessResponse> {
        self.catch_up(call, None).await?;
        let records = self.local.engine.access_records().texts().map(str::to_owned).collect();
        self.local.fits(v1::ExportAccessResponse { records })
    }

    pub(crate) async fn mirror_access(
        &self,
        call: &Call,
        request: v1::MirrorAccessRequest,
    ) -> Result<v1::MirrorAccessResponse> {
        let v1::MirrorAccessRequest { records, dry_run } = request;
        let foreign = || {
            Error::invalid(
                "`records` are not those of ExportAccess; if the primary has a later release, upgrade the standby",
            )
        };
        let is_long = |record: &String| record.len() > limits::ACCESS_RECORD_BYTES_MAX;
        if records.len() > RECORDS_MAX || records.iter().any(is_long) {
            return Err(foreign());
        }
        call.step_aside().await;
        let primary = Registry::read(records.iter().map(String::as_str)).map_err(|_| foreign())?;
        let caller = call.principal().caller().clone();
        let Mirrored { written, removed, left_out } = if dry_run {
            call.add_detail("dry run");
            Registry::clone(&*self.auth.registry()?).mirror(&primary, &caller)?
        } else {
            check_is_sync(call)?;
            self.admit_change(call, "")?;
            let done = self.edit(call, move |registry| {
                Ok((registry.mirror(&primary, &caller)?, "as on the primary".to_owned()))
            });
            let done = done.await?;
            call.add_details(done.removed.iter().map(|name| format!("removed {name}")));
            call.add_details(done.written.iter().map(|name| format!("written {name}")));
            done
        };
        self.local.fits(v1::MirrorAccessResponse { written, removed, left_out })
    }
}

/// These calls replace much by bytes that only another server can make.
fn check_is_sync(call: &Call) -> Result<()> {
    call.record()
        .sync
        .map(drop)
        .ok_or_else(|| Error::invalid("this call is only for `vicinal sync`"))
}
