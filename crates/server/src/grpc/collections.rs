//! Declaring and inspecting collections.

use super::{Api, concealment, for_each, write_error};
use crate::call::Call;
use crate::convert;
use crate::route::methods;
use tonic::Request;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{ApplyMode, CollectionHandle, Engine, Summary};
use vicinal_types::{ErrorKind, RequestId, Result};

impl Api {
    /// Runs a change of the catalogue.
    async fn change<T: Send + 'static>(
        &self,
        call: &Call,
        options: Option<&v1::WriteOptions>,
        work: impl FnOnce(&Engine, Option<RequestId>) -> Result<T> + Send + 'static,
    ) -> Result<T> {
        let request_id = convert::request_id_in(options)?;
        let cancel = self.0.cancel(call, options.map_or(0, |options| options.timeout_ms));
        let outcome = self.0.changing(call, &cancel, move |engine| work(engine, request_id));
        outcome.await.map_err(write_error)
    }

    /// Makes the catalogue fresh, for a change that looks a name up before it is proposed.
    async fn catch_up(&self, call: &Call, options: Option<&v1::WriteOptions>) -> Result<()> {
        let cancel = self.0.cancel(call, options.map_or(0, |options| options.timeout_ms));
        self.0.router.catch_up(call, &cancel).await
    }

    pub(super) async fn create(
        &self,
        request: Request<v1::CreateCollectionRequest>,
    ) -> Result<v1::CreateCollectionResponse> {
        let (call, request) = Call::open(request)?;
        let spec = convert::spec_in(request.spec, self.0.segments, self.0.index)?;
        let database = request.database;
        call.require(Object::Collection(&database, &spec.name))?;
        let id = self
            .change(&call, request.options.as_ref(), move |engine, request_id| {
                engine.create_collection(&database, spec, request_id)
            })
            .await?;
        Ok(v1::CreateCollectionResponse { collection_id: id.0 })
    }

    pub(super) async fn apply(
        &self,
        request: Request<v1::ApplyCollectionRequest>,
    ) -> Result<v1::ApplyCollectionResponse> {
        let (call, request) = Call::open(request)?;
        let names_shards = request.spec.as_ref().is_some_and(|spec| spec.shards > 0);
        let mut spec = convert::spec_in(request.spec, self.0.segments, self.0.index)?;
        let database = request.database;
        call.require(Object::Collection(&database, &spec.name))?;
        self.catch_up(&call, request.options.as_ref()).await?;
        // The number cannot change, and clients of earlier releases have no way to name it.
        if !names_shards && let Ok(existing) = self.0.engine.collection(&database, &spec.name) {
            spec.shards = existing.spec.shards;
        }
        let mode = ApplyMode { dry_run: request.dry_run, drop_columns: request.drop_columns };
        let applied = self
            .change(&call, request.options.as_ref(), move |engine, request_id| {
                engine.apply_collection(&database, spec, mode, request_id)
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

    pub(super) async fn add(
        &self,
        request: Request<v1::AddColumnRequest>,
    ) -> Result<v1::AddColumnResponse> {
        let (call, request) = Call::open(request)?;
        let (column, index) = convert::new_column_in(request.column, request.vector, self.0.index)?;
        let (database, name) = (request.database, request.collection);
        self.catch_up(&call, request.options.as_ref()).await?;
        let name = call.own_name(&self.0.engine, &database, &name)?;
        call.note("column", &column.name);
        self.change(&call, request.options.as_ref(), move |engine, request_id| {
            engine.add_indexed_column(&database, &name, column, index, request_id)
        })
        .await?;
        Ok(v1::AddColumnResponse {})
    }

    pub(super) async fn remove(
        &self,
        request: Request<v1::DropColumnRequest>,
    ) -> Result<v1::DropColumnResponse> {
        let (call, request) = Call::open(request)?;
        let (database, name, column) = (request.database, request.collection, request.column);
        self.catch_up(&call, request.options.as_ref()).await?;
        let name = call.own_name(&self.0.engine, &database, &name)?;
        call.note("column", &column);
        self.change(&call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_column(&database, &name, &column, request_id)
        })
        .await?;
        Ok(v1::DropColumnResponse {})
    }

    pub(super) async fn describe(
        &self,
        request: Request<v1::DescribeCollectionRequest>,
    ) -> Result<v1::DescribeCollectionResponse> {
        let (call, request) = Call::open(request)?;
        let call = &call;
        let here = |cancel, collection: CollectionHandle, _| async move {
            let answer = convert::description_out(collection.describe()?);
            if collection.row_rule().is_none() {
                return Ok(answer);
            }
            let own = self.0.count(call, cancel, collection, all_rows("", "")).await?;
            Ok(concealment::description(answer, own.rows))
        };
        self.0.fits(self.0.router.read(&methods::DESCRIBE, call, request, here).await?)
    }

    pub(super) async fn list(
        &self,
        request: Request<v1::ListCollectionsRequest>,
    ) -> Result<v1::ListCollectionsResponse> {
        let (call, request) = Call::open(request)?;
        self.0.router.try_to_catch_up(&call).await?;
        let database = request.database;
        let mut summaries = self.0.engine.list_collections(&database)?;
        summaries.retain(|summary| call.may(Object::Collection(&database, &summary.name)));
        let is_known = |summary: &Summary| {
            call.principal().has(Right::Read, Object::Collection(&database, &summary.name))
        };
        let counted = |summary: Summary| {
            let is_counted = !self.0.router.is_alone() || !is_known(&summary);
            let (api, call) = (self.clone(), call.clone());
            let request = all_rows(&database, &summary.name);
            async move {
                if !is_counted {
                    return Ok(Some(summary));
                }
                let rows = api.listed_rows(&call, request).await?;
                Ok(rows.map(|rows| Summary { rows, ..summary }))
            }
        };
        let summaries = for_each(summaries, counted).await?;
        Ok(convert::summaries_out(summaries.into_iter().flatten().collect()))
    }

    /// Counts the rows that pass the caller's row rule. None if the collection is not to be listed.
    async fn listed_rows(&self, call: &Call, request: v1::CountRequest) -> Result<Option<u64>> {
        let here = |cancel, collection, request| self.0.count(call, cancel, collection, request);
        match self.0.router.read_listed(&methods::LISTED_ROWS, call, request, here).await {
            // The rule does not fit this collection, or it was dropped just now.
            Err(error) if matches!(error.kind(), ErrorKind::Denied | ErrorKind::NotFound) => {
                Ok(None)
            }
            counted => Ok(Some(counted?.rows)),
        }
    }

    pub(super) async fn drop(
        &self,
        request: Request<v1::DropCollectionRequest>,
    ) -> Result<v1::DropCollectionResponse> {
        let (call, request) = Call::open(request)?;
        let (database, name) = (request.database, request.collection);
        call.require(Object::Collection(&database, &name))?;
        self.change(&call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_collection(&database, &name, request_id)
        })
        .await?;
        Ok(v1::DropCollectionResponse {})
    }

    pub(super) async fn point(
        &self,
        request: Request<v1::SetAliasRequest>,
    ) -> Result<v1::SetAliasResponse> {
        let (call, request) = Call::open(request)?;
        let (database, alias, name) = (request.database, request.alias, request.collection);
        call.note("alias", &alias);
        // Without the right on its name, a caller could take over the alias of another.
        call.require(Object::Collection(&database, &alias))?;
        call.require(Object::Collection(&database, &name))?;
        let previous = self
            .change(&call, request.options.as_ref(), move |engine, request_id| {
                engine.set_alias(&database, &alias, &name, request_id)
            })
            .await?;
        Ok(v1::SetAliasResponse { previous: previous.unwrap_or_default() })
    }

    pub(super) async fn unpoint(
        &self,
        request: Request<v1::DropAliasRequest>,
    ) -> Result<v1::DropAliasResponse> {
        let (call, request) = Call::open(request)?;
        let (database, alias) = (request.database, request.alias);
        call.require(Object::Collection(&database, &alias))?;
        self.change(&call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_alias(&database, &alias, request_id)
        })
        .await?;
        Ok(v1::DropAliasResponse {})
    }

    pub(super) async fn aliases(
        &self,
        request: Request<v1::ListAliasesRequest>,
    ) -> Result<v1::ListAliasesResponse> {
        let (call, request) = Call::open(request)?;
        self.0.router.try_to_catch_up(&call).await?;
        let mut aliases = self.0.engine.list_aliases(&request.database)?;
        aliases.retain(|(_, name)| call.may(Object::Collection(&request.database, name)));
        Ok(convert::aliases_out(aliases))
    }
}

/// Asks for the number of all rows that can be read.
fn all_rows(database: &str, collection: &str) -> v1::CountRequest {
    v1::CountRequest {
        database: database.to_owned(),
        collection: collection.to_owned(),
        options: Some(v1::ReadOptions { partial_ok: true, ..Default::default() }),
        filter: None,
    }
}
