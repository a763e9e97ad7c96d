//! Declaring and inspecting collections.

use super::models::Declaring;
use super::{Service, for_each, write_error};
use crate::convert;
use crate::local::ListedRows;
use std::sync::Arc;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{ApplyMode, Engine, NotesChange, Summary};
use vicinal_gate::Call;
use vicinal_types::{ErrorKind, RequestId, Result, check_object_name};

impl Service {
    /// Runs a change of the catalogue.
    pub(super) async fn change<T: Send + 'static>(
        &self,
        call: &Call,
        options: Option<&v1::WriteOptions>,
        work: impl FnOnce(&Engine, Option<RequestId>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let request_id = convert::request_id_in(options)?;
        let cancel = self.local.cancel(call, options.map_or(0, |options| options.timeout_ms));
        let outcome = self.changing(call, &cancel, move |engine| work(engine, request_id));
        outcome.await.map_err(write_error)
    }

    /// Replaces the id of a change by the one under which the catalogue records it.
    pub(super) async fn settle_id<Q: prost::Message>(
        &self,
        call: &Call,
        kind: &str,
        request: &mut Q,
        options_of: fn(&mut Q) -> &mut Option<v1::WriteOptions>,
    ) -> Result<()> {
        let Some(mut options) = options_of(request).take() else { return Ok(()) };
        // An id of another length is refused later, behind the check of the rights.
        if let Ok(Some(plain)) = convert::request_id_in(Some(&options)) {
            if self.local.engine.may_record_plain_ids() {
                self.catch_up(call, Some(&options)).await?;
            }
            let bind = |plain| convert::bind_id(plain, kind, &*request);
            options.request_id = self.local.engine.id_of_change(plain, bind).0.to_vec();
        }
        *options_of(request) = Some(options);
        Ok(())
    }

    /// Makes the catalogue fresh, for a change that looks a name up before it is proposed.
    pub(super) async fn catch_up(
        &self,
        call: &Call,
        options: Option<&v1::WriteOptions>,
    ) -> Result<()> {
        let cancel = self.local.cancel(call, options.map_or(0, |options| options.timeout_ms));
        self.router.catch_up(call, &cancel).await
    }

    pub(crate) async fn create_collection(
        &self,
        call: &Call,
        mut request: v1::CreateCollectionRequest,
    ) -> Result<v1::CreateCollectionResponse> {
        self.settle_id(call, "CreateCollection", &mut request, |asked| &mut asked.options).await?;
        self.create_with_notes(call, request, None).await
    }

    pub(super) async fn create_with_notes(
        &self,
        call: &Call,
        request: v1::CreateCollectionRequest,
        notes: Option<Vec<u8>>,
    ) -> Result<v1::CreateCollectionResponse> {
        let (database, mut given) = (request.database, convert::given_spec(request.spec)?);
        let place = Declaring { database: &database, name: &given.name, existing: None };
        self.complete_models(call, place, &mut given.vectors, request.options.as_ref()).await?;
        let spec = convert::spec_in(Some(given), self.defaults)?;
        call.require(Object::Collection(&database, &spec.name))?;
        self.admit_change(call, &database)?;
        let id = self
            .change(call, request.options.as_ref(), move |engine, request_id| {
                engine.create_with_notes(&database, spec, notes.as_deref(), request_id)
            })
            .await?;
        Ok(v1::CreateCollectionResponse { collection_id: id.0 })
    }

    pub(crate) async fn apply_collection(
        &self,
        call: &Call,
        mut request: v1::ApplyCollectionRequest,
    ) -> Result<v1::ApplyCollectionResponse> {
        self.settle_id(call, "ApplyCollection", &mut request, |asked| &mut asked.options).await?;
        self.apply_with_notes(call, request, None).await
    }

    pub(super) async fn apply_with_notes(
        &self,
        call: &Call,
        request: v1::ApplyCollectionRequest,
        notes: Option<NotesChange>,
    ) -> Result<v1::ApplyCollectionResponse> {
        let (mut database, mut given) = (request.database, convert::given_spec(request.spec)?);
        if let Some(notes) = &notes {
            (database, given.name) = (notes.database().to_owned(), notes.collection().to_owned());
        }
        check_object_name("collection", &given.name)?;
        call.require(Object::Collection(&database, &given.name))?;
        self.catch_up(call, request.options.as_ref()).await?;
        let existing = self.local.engine.collection(&database, &given.name).ok();
        if let Some(existing) = &existing {
            convert::keep_left_out(&mut given, &existing.spec);
        }
        let existing = existing.as_ref().map(|existing| &existing.spec.schema);
        let place = Declaring { database: &database, name: &given.name, existing };
        self.complete_models(call, place, &mut given.vectors, request.options.as_ref()).await?;
        let spec = convert::spec_in(Some(given), self.defaults)?;
        let mode = ApplyMode { dry_run: request.dry_run, drop_columns: request.drop_columns };
        if !mode.dry_run {
            self.admit_change(call, &database)?;
        }
        let applied = self
            .change(call, request.options.as_ref(), move |engine, request_id| match notes {
                Some(notes) => engine.apply_with_notes(spec, notes, mode, request_id),
                None => engine.apply_collection(&database, spec, mode, request_id),
            })
            .await?;
        let fields: Vec<_> = applied.changes.iter().map(|change| change.field.as_str()).collect();
        call.record().facts.lock().detail = Some(match (mode.dry_run, applied.created) {
            (true, _) => "dry run".to_owned(),
            (false, true) => "created".to_owned(),
            (false, false) => format!("changed [{}]", fields.join(" ")),
        });
        Ok(convert::applied_out(applied))
    }

    pub(crate) async fn list_collections(
        self: &Arc<Self>,
        call: &Call,
        request: v1::ListCollectionsRequest,
    ) -> Result<v1::ListCollectionsResponse> {
        self.router.try_to_catch_up(call).await?;
        let database = request.database;
        let mut summaries = self.local.engine.list_collections(&database)?;
        summaries.retain(|summary| call.may(Object::Collection(&database, &summary.name)));
        let is_known = |summary: &Summary| {
            call.principal().has(Right::Read, Object::Collection(&database, &summary.name))
        };
        let counted = |summary: Summary| {
            let is_counted = !self.router.is_alone() || !is_known(&summary);
            let (service, call) = (Arc::clone(self), call.clone());
            let request =
                ListedRows { database: database.clone(), collection: summary.name.clone() };
            async move {
                if !is_counted {
                    return Ok(Some(summary));
                }
                let rows = service.listed_rows(&call, request).await?;
                Ok(rows.map(|rows| Summary { rows, ..summary }))
            }
        };
        let summaries = for_each(summaries, counted).await?;
        Ok(convert::summaries_out(summaries.into_iter().flatten().collect()))
    }

    /// Counts the rows that pass the caller's row rule. None if the collection is not to be listed.
    async fn listed_rows(&self, call: &Call, request: ListedRows) -> Result<Option<u64>> {
        match self.router.read_listed(call, request).await {
            // The rule does not fit this collection, or it was dropped just now.
            Err(error) if matches!(error.kind(), ErrorKind::Denied | ErrorKind::NotFound) => {
                Ok(None)
            }
            counted => Ok(Some(counted?.rows)),
        }
    }

    pub(crate) async fn drop_collection(
        &self,
        call: &Call,
        mut request: v1::DropCollectionRequest,
    ) -> Result<v1::DropCollectionResponse> {
        self.settle_id(call, "DropCollection", &mut request, |asked| &mut asked.options).await?;
        let (database, name) = (request.database, request.collection);
        call.require(Object::Collection(&database, &name))?;
        self.admit_drop(call, &database, &name)?;
        let kept = self
            .change(call, request.options.as_ref(), move |engine, request_id| {
                engine.drop_collection(&database, &name, request_id)
            })
            .await?;
        Ok(v1::DropCollectionResponse {
            drop_id: kept.id.unwrap_or(0),
            not_kept: kept.lacking.unwrap_or_default(),
        })
    }

    pub(crate) async fn rename_collection(
        &self,
        call: &Call,
        mut request: v1::RenameCollectionRequest,
    ) -> Result<v1::RenameCollectionResponse> {
        self.settle_id(call, "RenameCollection", &mut request, |asked| &mut asked.options).await?;
        let v1::RenameCollectionRequest { database, collection, new_name, new_database, options } =
            request;
        let new_database = if new_database.is_empty() { database.clone() } else { new_database };
        let new = Object::Collection(&new_database, &new_name);
        call.record().facts.lock().detail = Some(format!("to {new}"));
        // Grants go by name, so the rows change hands.
        call.require(new)?;
        call.require(Object::Collection(&database, &collection))?;
        self.catch_up(call, options.as_ref()).await?;
        self.admit_change(call, &database)?;
        self.admit_change(call, &new_database)?;
        self.change(call, options.as_ref(), move |engine, request_id| {
            let to = (new_database.as_str(), new_name.as_str());
            engine.rename_collection((&database, &collection), to, request_id)
        })
        .await?;
        Ok(v1::RenameCollectionResponse {})
    }

    pub(crate) async fn set_alias(
        &self,
        call: &Call,
        mut request: v1::SetAliasRequest,
    ) -> Result<v1::SetAliasResponse> {
        self.settle_id(call, "SetAlias", &mut request, |asked| &mut asked.options).await?;
        let (database, alias, name) = (request.database, request.alias, request.collection);
        call.note("alias", &alias);
        // Without the right on its name, a caller could take over the alias of another.
        call.require(Object::Collection(&database, &alias))?;
        call.require(Object::Collection(&database, &name))?;
        self.admit_change(call, &database)?;
        let previous = self
            .change(call, request.options.as_ref(), move |engine, request_id| {
                engine.set_alias(&database, &alias, &name, request_id)
            })
            .await?;
        Ok(v1::SetAliasResponse { previous: previous.unwrap_or_default() })
    }

    pub(crate) async fn drop_alias(
        &self,
        call: &Call,
        mut request: v1::DropAliasRequest,
    ) -> Result<v1::DropAliasResponse> {
        self.settle_id(call, "DropAlias", &mut request, |asked| &mut asked.options).await?;
        let (database, alias) = (request.database, request.alias);
        call.require(Object::Collection(&database, &alias))?;
        self.admit_change(call, &database)?;
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_alias(&database, &alias, request_id)
        })
        .await?;
        Ok(v1::DropAliasResponse {})
    }

    pub(crate) async fn list_aliases(
        &self,
        call: &Call,
        request: v1::ListAliasesRequest,
    ) -> Result<v1::ListAliasesResponse> {
        self.router.try_to_catch_up(call).await?;
        let mut aliases = self.local.engine.list_aliases(&request.database)?;
        aliases.retain(|(_, name)| call.may(Object::Collection(&request.database, name)));
        Ok(convert::aliases_out(aliases))
    }
}
