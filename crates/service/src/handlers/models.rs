//! Columns with a model: their declarations here, and the texts of requests in the modules below.
//!
//! Texts become vectors on the node that takes a request, before it is proposed or routed.

mod fill;
mod partial;
mod rerank;
mod rows;
mod searches;
mod stored;

pub(super) use searches::has_texts;

use super::Service;
use std::borrow::Cow;
use std::sync::Arc;
use vicinal_access::Object;
use vicinal_api::v1;
use vicinal_engine::{Collection, CollectionHandle, Engine};
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_models::{Embedded, Job, Model, Receipt, Refusals};
use vicinal_types::{Cancel, Column, ColumnType, Embedding, Error, Phase, Result, Schema, limits};

/// The collection of a declaration.
#[derive(Clone, Copy)]
pub(super) struct Declaring<'a> {
    pub(super) database: &'a str,
    pub(super) name: &'a str,
    /// Its columns so far.
    pub(super) existing: Option<&'a Schema>,
}

/// A request that may wait for the models of a collection.
#[derive(Clone, Copy)]
pub(super) struct Asking<'a> {
    pub(super) call: &'a Call,
    pub(super) cancel: &'a CancelOnDrop,
    pub(super) collection: &'a CollectionHandle,
}

impl Service {
    pub(crate) async fn list_models(
        &self,
        call: &Call,
        request: v1::ListModelsRequest,
    ) -> Result<v1::ListModelsResponse> {
        let v1::ListModelsRequest { database, collection } = &request;
        let object = match collection.as_str() {
            "" => Object::Database(database),
            name => Object::Collection(database, name),
        };
        let may = if collection.is_empty() { call.may_within(database) } else { call.may(object) };
        if !may {
            call.require(object)?;
        }
        let model_out = |model: &Model| v1::Model {
            name: model.name().to_owned(),
            own_name: model.config().model.clone(),
            query_prefix: model.config().query_prefix.clone(),
            row_prefix: model.config().row_prefix.clone(),
            tokens_max: model.tokens_max().map_or(0, tokens_out),
        };
        let [models, rerankers] = [false, true].map(|reranks| {
            let all = self.models.usable(object).into_iter();
            all.filter(|model| model.is_reranker() == reranks)
                .map(|model| model_out(model))
                .collect()
        });
        Ok(v1::ListModelsResponse {
            models,
            rerankers,
            feature_level: vicinal_engine::FEATURE_LEVEL,
        })
    }

    pub(crate) async fn count_tokens(
        &self,
        call: &Call,
        request: v1::CountTokensRequest,
    ) -> Result<v1::CountTokensResponse> {
        let v1::CountTokensRequest { database, collection, model, texts } = request;
        let object = Object::Collection(&database, &collection);
        if !call.may(object) {
            call.require(object)?;
        }
        if texts.len() > limits::COUNTED_TEXTS_MAX {
            return Err(Error::invalid(format!(
                "the request has {} texts, the limit is {}; send fewer at once",
                texts.len(),
                limits::COUNTED_TEXTS_MAX
            )));
        }
        let counting = self.models.named(&model, object)?.count_tokens(texts);
        let counts = waited(call, &self.local.cancel(call, 0), Box::pin(counting)).await?;
        Ok(v1::CountTokensResponse { counts: counts.into_iter().map(tokens_out).collect() })
    }

    /// Fills in what declared columns leave out about their models: own names, prefixes and
    /// dimensions. Only a missing dimension makes it call a model.
    pub(super) async fn complete_models(
        &self,
        call: &Call,
        place: Declaring<'_>,
        columns: &mut [v1::VectorColumn],
        options: Option<&v1::WriteOptions>,
    ) -> Result<()> {
        let object = Object::Collection(place.database, place.name);
        // More columns are refused later.
        for column in columns.iter_mut().take(limits::COLUMNS_MAX) {
            let Some(embed) = column.embed.as_mut().filter(|embed| !embed.model.is_empty()) else {
                continue;
            };
            call.require(object)?;
            let known = place.existing.and_then(|schema| schema.column(&column.name));
            if let (0, Some(ColumnType::Vector(kind))) =
                (column.dimension, known.map(|known| known.kind))
            {
                column.dimension = u32::try_from(kind.dim()).unwrap_or(u32::MAX);
            }
            if let Some(recorded) = known.and_then(|known| known.embed.as_deref()) {
                keep_recorded(embed, recorded);
            }
            // A whole record, as an export has it, is also taken where its model is not.
            let is_whole = embed.query_prefix.is_some() && embed.row_prefix.is_some();
            if is_whole && !embed.own_name.is_empty() && column.dimension > 0 {
                continue;
            }
            let model = self.models.named(&embed.model, object)?;
            record(embed, model)?;
            if column.dimension == 0 {
                let cancel =
                    self.local.cancel(call, options.map_or(0, |options| options.timeout_ms));
                let dim =
                    waited(call, &cancel, Box::pin(model.dim(cancel.cancel().time_left()))).await?;
                column.dimension = u32::try_from(dim).unwrap_or(u32::MAX);
            } else if let Some(dim) = model.known_dim()
                && dim != column.dimension as usize
            {
                return Err(Error::invalid(format!(
                    "a column has {} dimensions, but model `{}` gives {dim}; leave out the dimension of a new column",
                    column.dimension, embed.model
                )));
            }
        }
        Ok(())
    }

    /// Embeds the texts of rows for a column. The first that succeed give it its fingerprint.
    async fn embed_texts(
        &self,
        Asking { call, cancel, collection }: Asking<'_>,
        column: &Column,
        texts: &[&str],
        refusals: Refusals,
    ) -> Result<(Embedded, Receipt)> {
        let embed = model_of(column);
        let ColumnType::Vector(kind) = column.kind else { unreachable!("schemas check it") };
        let model: &Arc<Model> = self.models.of_column(embed, object_of(collection))?;
        let mut fingerprint = embed.fingerprint.clone();
        if fingerprint.is_empty() {
            fingerprint =
                waited(call, cancel, model.fingerprint(cancel.cancel().time_left())).await?;
        }
        let (prefix, time_left) = (&embed.row_prefix, cancel.cancel().time_left());
        let circle = &circle_of(collection);
        let job =
            Job { texts, prefix, dim: kind.dim(), time_left, circle, fingerprint: &fingerprint };
        let made = waited(call, cancel, model.rows(job, refusals)).await?;
        if embed.fingerprint.is_empty() {
            let (handle, id, found) = (collection.clone(), column.id, fingerprint.clone());
            let record = move |_: &Engine, _: &Cancel| handle.record_fingerprint(id, &found);
            let recorded = self.local.blocking(call, cancel, record).await?;
            // Another node may have been first.
            let job = Job { texts: &[], fingerprint: &recorded, ..job };
            waited(call, cancel, model.rows(job, refusals)).await?.1.settle();
        }
        Ok(made)
    }
}

fn tokens_out(count: usize) -> u32 {
    u32::try_from(count).expect("a model's window is shorter")
}

fn model_of(column: &Column) -> &Embedding {
    column.embed.as_deref().expect("only columns with a model are embedded")
}

/// Callers with different row rules share no vectors.
fn circle_of(collection: &CollectionHandle) -> String {
    format!(
        "{} {}",
        collection.id,
        collection.row_rule().map(|rule| rule.key()).unwrap_or_default()
    )
}

/// Whether a row is null in a column of an answer.
fn is_null(nulls: &[u8], row: usize) -> bool {
    nulls.get(row / 8).is_some_and(|bits| bits >> (row % 8) & 1 == 1)
}

/// The values of some columns of strings in one row of an answer.
fn values_of(columns: &[v1::ColumnValues], row: usize) -> impl Iterator<Item = Option<&str>> {
    columns.iter().filter_map(move |column| {
        let Some(v1::column_values::Values::Strings(texts)) = &column.values else { return None };
        Some(texts.values.get(row).filter(|_| !is_null(&column.nulls, row)).map(String::as_str))
    })
}

/// The text that a model gets for them.
fn text_of(columns: &[v1::ColumnValues], row: usize) -> Option<Cow<'_, str>> {
    Embedding::text(values_of(columns, row).flatten())
}

/// Puts the columns of an answer into the order of their names.
fn sort_columns(columns: &mut [v1::ColumnValues], names: &[String]) {
    columns.sort_by_key(|column| names.iter().position(|name| *name == column.name));
}

/// Gives a declaration what the column has recorded. Under another name, the model must prove to be
/// the same.
fn keep_recorded(embed: &mut v1::Embedding, recorded: &Embedding) {
    if embed.own_name.is_empty() && embed.model == recorded.model {
        embed.own_name.clone_from(&recorded.own_name);
    }
    embed.query_prefix.get_or_insert_with(|| recorded.query_prefix.clone());
    embed.row_prefix.get_or_insert_with(|| recorded.row_prefix.clone());
}

/// Gives a declaration what the configuration says.
fn record(embed: &mut v1::Embedding, model: &Model) -> Result<()> {
    let config = model.config();
    if !embed.own_name.is_empty() && !model.is_called(&embed.own_name) {
        return Err(Error::invalid(format!(
            "model `{}` is {:?} in this server's configuration, and own_name says another; leave it out",
            model.name(),
            config.model
        )));
    }
    if embed.own_name.is_empty() {
        embed.own_name.clone_from(&config.model);
    }
    embed.query_prefix.get_or_insert_with(|| config.query_prefix.clone());
    embed.row_prefix.get_or_insert_with(|| config.row_prefix.clone());
    Ok(())
}

/// Waits for a model, but not beyond the request's deadline. The time counts as its phase.
async fn waited<T>(
    call: &Call,
    cancel: &CancelOnDrop,
    work: impl Future<Output = Result<T>>,
) -> Result<T> {
    call.lap(Phase::Handler);
    let outcome = cancel.wait(work).await;
    call.lap(Phase::Model);
    outcome.map_err(|error| match error.kind() == vicinal_types::ErrorKind::Deadline {
        true => Error::deadline("the deadline passed while the request waited for a model"),
        false => error,
    })
}

/// A collection under the name that it has now, which is what `for` goes by.
fn object_of(collection: &Collection) -> Object<'_> {
    Object::Collection(&collection.database, &collection.spec.name)
}

/// Providers refuse an empty text, and a vector of spaces would mean nothing.
fn is_blank(text: &str) -> bool {
    text.trim().is_empty()
}
