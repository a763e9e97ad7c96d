//! Writing rows.

mod backlog;
mod parts;

pub(super) use backlog::Backlog;

use super::models::Asking;
use super::{Service, write_error};
use crate::convert::Digest;
use crate::route::Name;
use crate::{convert, slow_checks};
use std::sync::{Arc, OnceLock};
use vicinal_api::v1;
use vicinal_engine::{Collection, CollectionHandle, Copies, Missing, Write, WriteOutcome};
use vicinal_gate::{Call, CancelOnDrop, look};
use vicinal_types::{Error, Phase, RequestId, Result};

/// Where a write goes, and on what terms.
struct Place {
    database: String,
    collection: String,
    /// The tenant of a delete or an update, if the request names it.
    key: Option<v1::Value>,
    /// Whether checking its filter may take long.
    has_slow_check: bool,
    /// The version that it expects of each row, if any.
    versions: Vec<String>,
    /// The other rows that an upsert deletes.
    replaced: Option<Box<v1::Filter>>,
    digest: Digest,
    /// Gets the outcome of the shards that have applied the write, if others fail.
    partial: Option<Arc<OnceLock<WriteOutcome>>>,
}

impl Place {
    fn new(
        database: String,
        collection: String,
        filter: Option<&v1::Filter>,
        digest: Digest,
    ) -> Self {
        Self {
            database,
            collection,
            key: None,
            has_slow_check: filter.is_some_and(slow_checks::of_filter),
            versions: Vec::new(),
            replaced: None,
            partial: None,
            digest: digest.filter(filter),
        }
    }

    fn with(self, key: Option<v1::Value>, versions: Vec<String>) -> Self {
        let digest = self.digest.message(key.as_ref()).texts(&versions);
        Self { key, versions, digest, ..self }
    }
}

impl Service {
    /// Parses a write and waits until it is on stable storage.
    async fn write(
        &self,
        call: &Call,
        place: &Place,
        options: Option<&v1::WriteOptions>,
        parse: impl FnOnce(&Collection) -> Result<Write> + Clone,
    ) -> Result<WriteOutcome> {
        let (id, router) = (convert::request_id_in(options)?, &self.router);
        let cancel = &self.local.cancel(call, options.map_or(0, |options| options.timeout_ms));
        call.await_turn(&place.database, cancel).await?;
        if place.has_slow_check {
            slow_checks::step_aside(call, cancel).await?;
        }
        let name = Name { database: &place.database, name: &place.collection };
        if router.is_alone() {
            let collection = call.collection(&self.local.engine, name.database, name.name)?;
            return self.write_to(call, cancel, &collection, id, place, parse).await;
        }
        // Boxed, so that the writes of a lone server do not carry this state.
        Box::pin(async move {
            let collection = router.find_written(call, cancel, name).await?;
            let first = self.write_to(call, cancel, &collection, id, place, parse.clone()).await;
            let error = match first {
                Ok(outcome) => return Ok(outcome),
                Err(error) => error,
            };
            let is_in_doubt = error.may_be_applied();
            let keep_doubt = move |error: Error| if is_in_doubt { error.in_doubt() } else { error };
            let now = router
                .changed(call, name, &collection, error, router.catch_up(call, cancel))
                .await
                .map_err(keep_doubt)?;
            self.write_to(call, cancel, &now, id, place, parse).await.map_err(keep_doubt)
        })
        .await
    }

    async fn write_to(
        &self,
        call: &Call,
        cancel: &CancelOnDrop,
        collection: &CollectionHandle,
        mut request_id: Option<RequestId>,
        place: &Place,
        parse: impl FnOnce(&Collection) -> Result<Write>,
    ) -> Result<WriteOutcome> {
        self.admit_change(call, &collection.database)?;
        let (key, versions) =
            (place.key.as_ref(), convert::versions_in(collection.id, &place.versions)?);
        let collection = collection.clone().keeping_partial(place.partial.clone());
        let collection = convert::keyed(collection, key)?.writing_until(cancel.cancel().clone());
        let mut collection = collection.expecting(versions).with_digest(place.digest.finish());
        if let Some(filter) = &place.replaced {
            collection = collection.replacing(Some(convert::filter_in(v1::Filter::clone(filter))?));
        }
        if collection.row_rule().is_some() {
            request_id = request_id.map(|id| call.principal().own_request_id(id));
        }
        look()?;
        let mut write = parse(&collection)?;
        look()?;
        let asking = Asking { call, cancel, collection: &collection };
        // A sync copies rows as they are, also those without a vector.
        let mut made = match collection.spec.schema.embeddings().count() {
            count if count == 0 || call.record().sync.is_some() => Default::default(),
            // Boxed, so that other writes do not carry this state.
            _ => Box::pin(self.embed_rows(asking, key, &mut write)).await?,
        };
        if let Some(versions) = made.versions.take() {
            collection = collection.expecting(Some(versions));
        }
        // If the disk cannot keep up, writes are delayed before they start to fail.
        let delay = collection.write_delay();
        if !delay.is_zero() {
            call.lap(Phase::Handler);
            tokio::time::sleep(delay).await;
            call.lap(Phase::Wait);
            cancel.cancel().check()?;
        }
        let bytes = call.record().facts.lock().bytes;
        let counted = self.backlog.enter(collection.id, bytes, cancel.cancel())?;
        let admitted = self.admit_table_sync(call, collection.id)?;
        let outcome = self.local.called_back(call, cancel, |done| {
            let done = move |outcome| {
                drop((counted, admitted));
                done(outcome);
            };
            collection.write(write, request_id, Box::new(done));
            call.lap(Phase::Handler);
        });
        let outcome = outcome.await;
        call.lap(Phase::Commit);
        let outcome = outcome.map_err(write_error)?;
        made.settle();
        call.note_rows(outcome.inserted + outcome.replaced + outcome.deleted);
        Ok(outcome)
    }

    /// In a cluster they are unknown if the leader runs a release that does not count them.
    pub(super) fn copies_out(&self, copies: Option<Copies>) -> Option<v1::Copies> {
        let alone = Copies { synced: 1, voters: 1, is_pending: false };
        let Copies { synced, voters, is_pending } =
            copies.or(self.router.is_alone().then_some(alone))?;
        Some(v1::Copies { synced, voters, pending: is_pending })
    }

    pub(crate) async fn insert(
        &self,
        call: &Call,
        request: v1::InsertRequest,
    ) -> Result<v1::InsertResponse> {
        let digest = Digest::of("insert", request.options.as_ref()).rows(request.rows.as_ref());
        let place = Place::new(request.database, request.collection, None, digest);
        let rows = request.rows;
        let outcome = self
            .write(call, &place, request.options.as_ref(), |collection| {
                convert::rows_in(collection, rows).map(Write::Insert)
            })
            .await?;
        Ok(v1::InsertResponse {
            copies: self.copies_out(outcome.copies),
            inserted: outcome.inserted,
            already_exists: outcome.left_out,
            positions: convert::positions_out(outcome.positions),
        })
    }

    pub(crate) async fn upsert(
        &self,
        call: &Call,
        request: v1::UpsertRequest,
    ) -> Result<v1::UpsertResponse> {
        let kind = if request.existing_only { "upsert of existing rows" } else { "upsert" };
        let digest = Digest::of(kind, request.options.as_ref()).rows(request.rows.as_ref());
        let kind_and_rows =
            if request.replace.is_some() { digest.texts(&["replace".to_owned()]) } else { digest };
        call.note_filter(request.replace.as_ref());
        let filter = request.replace.as_ref().or(request.condition.as_ref());
        let place = Place::new(request.database, request.collection, filter, kind_and_rows)
            .with(None, request.versions);
        let place = Place { replaced: request.replace.map(Box::new), ..place };
        let (rows, condition) = (request.rows, request.condition);
        let missing = if request.existing_only { Missing::LeaveOut } else { Missing::Insert };
        let outcome = self
            .write(call, &place, request.options.as_ref(), |collection| {
                convert::upsert_in(collection, rows, condition, missing)
            })
            .await?;
        Ok(v1::UpsertResponse {
            copies: self.copies_out(outcome.copies),
            inserted: outcome.inserted,
            replaced: outcome.replaced,
            deleted: outcome.deleted,
            positions: convert::positions_out(outcome.positions),
            left_out: outcome.left_out,
        })
    }

    pub(crate) async fn update(
        &self,
        call: &Call,
        request: v1::UpdateRequest,
    ) -> Result<v1::UpdateResponse> {
        if request.in_parts {
            // Boxed, so that other updates do not carry this state.
            return Box::pin(self.update_part(call, &request)).await;
        }
        if !request.cursor.is_empty() {
            return Err(Error::invalid("only an update in parts has a cursor; set `in_parts`"));
        }
        let v1::UpdateRequest {
            database,
            collection,
            ids,
            filter,
            columns,
            options,
            key,
            versions,
            ..
        } = request;
        let digest = Digest::of("update", options.as_ref()).message(ids.as_ref()).columns(&columns);
        let place = Place::new(database, collection, filter.as_ref(), digest).with(key, versions);
        call.note_filter(filter.as_ref());
        let outcome = self
            .write(call, &place, options.as_ref(), |collection| {
                convert::update_in(collection, ids, filter, columns).map(Write::Update)
            })
            .await?;
        Ok(self.updated(outcome))
    }

    fn updated(&self, outcome: WriteOutcome) -> v1::UpdateResponse {
        v1::UpdateResponse {
            copies: self.copies_out(outcome.copies),
            updated: outcome.replaced,
            missing: outcome.left_out,
            positions: convert::positions_out(outcome.positions),
            next: Vec::new(),
        }
    }

    pub(crate) async fn drop_tenant(
        &self,
        call: &Call,
        request: v1::DropTenantRequest,
    ) -> Result<v1::DropTenantResponse> {
        let digest =
            Digest::of("drop of a tenant", request.options.as_ref()).message(request.key.as_ref());
        let place = Place::new(request.database, request.collection, None, digest);
        let delete = |collection: &Collection| {
            let key = request.key.ok_or_else(|| Error::invalid("there is no key; set `key`"))?;
            let key = convert::key_in(key)?;
            let filter = collection.filter_of_tenant(&key)?;
            call.record().facts.lock().detail = Some(format!("tenant {key}"));
            Ok(Write::DeleteWhere(filter))
        };
        let outcome = self.write(call, &place, request.options.as_ref(), delete).await?;
        Ok(v1::DropTenantResponse {
            deleted: outcome.deleted,
            positions: convert::positions_out(outcome.positions),
            copies: self.copies_out(outcome.copies),
        })
    }

    pub(crate) async fn delete(
        &self,
        call: &Call,
        request: v1::DeleteRequest,
    ) -> Result<v1::DeleteResponse> {
        let v1::DeleteRequest { database, collection, ids, filter, options, key, versions } =
            request;
        let digest = Digest::of("delete", options.as_ref()).message(ids.as_ref());
        let place = Place::new(database, collection, filter.as_ref(), digest).with(key, versions);
        call.note_filter(filter.as_ref());
        let outcome = self
            .write(call, &place, options.as_ref(), |collection| match (ids, filter) {
                (Some(_), Some(_)) => {
                    Err(Error::invalid("a delete has ids or a filter; send them one by one"))
                }
                (None, Some(filter)) => convert::filter_in(filter).map(Write::DeleteWhere),
                (ids, None) => convert::write_ids_in(collection, ids).map(Write::Delete),
            })
            .await?;
        Ok(v1::DeleteResponse {
            copies: self.copies_out(outcome.copies),
            deleted: outcome.deleted,
            positions: convert::positions_out(outcome.positions),
            left_out: outcome.left_out,
        })
    }
}
