//! Declaring and inspecting collections.

use super::{Service, for_each, write_error};
use crate::convert;
use crate::local::all_rows;
use crate::route::methods;
use std::sync::Arc;
use vicinal_access::{Object, Right};
use vicinal_api::v1;
use vicinal_engine::{ApplyMode, Engine, Summary, TextChange};
use vicinal_gate::Call;
use vicinal_types::{Error, ErrorKind, RequestId, Result, TextIndex, check_object_name};

impl Service {
    /// Runs a change of the catalogue.
    async fn change<T: Send + 'static>(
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

    /// Makes the catalogue fresh, for a change that looks a name up before it is proposed.
    async fn catch_up(&self, call: &Call, options: Option<&v1::WriteOptions>) -> Result<()> {
        let cancel = self.local.cancel(call, options.map_or(0, |options| options.timeout_ms));
        self.router.catch_up(call, &cancel).await
    }

    pub(crate) async fn create_collection(
        &self,
        call: &Call,
        request: v1::CreateCollectionRequest,
    ) -> Result<v1::CreateCollectionResponse> {
        let spec = convert::spec_in(request.spec, self.defaults)?;
        let database = request.database;
        call.require(Object::Collection(&database, &spec.name))?;
        let id = self
            .change(call, request.options.as_ref(), move |engine, request_id| {
                engine.create_collection(&database, spec, request_id)
            })
            .await?;
        Ok(v1::CreateCollectionResponse { collection_id: id.0 })
    }

    pub(crate) async fn apply_collection(
        &self,
        call: &Call,
        request: v1::ApplyCollectionRequest,
    ) -> Result<v1::ApplyCollectionResponse> {
        let (database, mut given) = (request.database, convert::given_spec(request.spec)?);
        check_object_name("collection", &given.name)?;
        call.require(Object::Collection(&database, &given.name))?;
        self.catch_up(call, request.options.as_ref()).await?;
        if let Ok(existing) = self.local.engine.collection(&database, &given.name) {
            convert::keep_left_out(&mut given, &existing.spec);
        }
        let spec = convert::spec_in(Some(given), self.defaults)?;
        let mode = ApplyMode { dry_run: request.dry_run, drop_columns: request.drop_columns };
        let applied = self
            .change(call, request.options.as_ref(), move |engine, request_id| {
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

    pub(crate) async fn add_column(
        &self,
        call: &Call,
        request: v1::AddColumnRequest,
    ) -> Result<v1::AddColumnResponse> {
        if let Some(index) = request.text {
            let is_alone =
                request.column.is_none() && request.vector.is_none() && request.sparse.is_none();
            let change = TextChange::Add(convert::text_index_in(index)?);
            self.change_text(
                call,
                (request.database, request.collection),
                (change, is_alone),
                request.options,
            )
            .await?;
            return Ok(v1::AddColumnResponse {});
        }
        let (column, index) = convert::new_column_in(
            request.column,
            request.vector,
            request.sparse,
            self.local.index,
        )?;
        let (database, name) = (request.database, request.collection);
        self.catch_up(call, request.options.as_ref()).await?;
        let name = call.own_name(&self.local.engine, &database, &name)?;
        call.note("column", &column.name);
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.add_indexed_column(&database, &name, column, index, request_id)
        })
        .await?;
        Ok(v1::AddColumnResponse {})
    }

    pub(crate) async fn drop_column(
        &self,
        call: &Call,
        request: v1::DropColumnRequest,
    ) -> Result<v1::DropColumnResponse> {
        let (database, name, column) = (request.database, request.collection, request.column);
        if !request.text.is_empty() {
            self.change_text(
                call,
                (database, name),
                (TextChange::Drop(request.text), column.is_empty()),
                request.options,
            )
            .await?;
            return Ok(v1::DropColumnResponse {});
        }
        self.catch_up(call, request.options.as_ref()).await?;
        let name = call.own_name(&self.local.engine, &database, &name)?;
        call.note("column", &column);
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_column(&database, &name, &column, request_id)
        })
        .await?;
        Ok(v1::DropColumnResponse {})
    }

    /// Adds or drops a text index, if the request is about that alone.
    async fn change_text(
        &self,
        call: &Call,
        (database, name): (String, String),
        (change, is_alone): (TextChange, bool),
        options: Option<v1::WriteOptions>,
    ) -> Result<()> {
        if !is_alone {
            return Err(Error::invalid("`text` is set beside a column; change them one by one"));
        }
        self.catch_up(call, options.as_ref()).await?;
        let name = call.own_name(&self.local.engine, &database, &name)?;
        let (TextChange::Add(TextIndex { name: index, .. }) | TextChange::Drop(index)) = &change;
        call.note("text", index);
        self.change(call, options.as_ref(), move |engine, request_id| {
            engine.change_text(&database, &name, change, request_id)
        })
        .await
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
            let request = all_rows(&database, &summary.name);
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
    async fn listed_rows(&self, call: &Call, request: v1::CountRequest) -> Result<Option<u64>> {
        match self.router.read_listed(&methods::LISTED_ROWS, call, request).await {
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
        request: v1::DropCollectionRequest,
    ) -> Result<v1::DropCollectionResponse> {
        let (database, name) = (request.database, request.collection);
        call.require(Object::Collection(&database, &name))?;
        self.change(call, request.options.as_ref(), move |engine, request_id| {
            engine.drop_collection(&database, &name, request_id)
        })
        .await?;
        Ok(v1::DropCollectionResponse {})
    }

    pub(crate) async fn set_alias(
        &self,
        call: &Call,
        request: v1::SetAliasRequest,
    ) -> Result<v1::SetAliasResponse> {
        let (database, alias, name) = (request.database, request.alias, request.collection);
        call.note("alias", &alias);
        // Without the right on its name, a caller could take over the alias of another.
        call.require(Object::Collection(&database, &alias))?;
        call.require(Object::Collection(&database, &name))?;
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
        request: v1::DropAliasRequest,
    ) -> Result<v1::DropAliasResponse> {
        let (database, alias) = (request.database, request.alias);
        call.require(Object::Collection(&database, &alias))?;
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
