//! `Rows.Embed`: gives stored rows the vectors that they lack, a page at a time.

use super::{Asking, model_of, sort_columns, text_of, values_of};
use crate::convert;
use crate::handlers::{Service, for_each, write_error};
use crate::route::Name;
use arrow_array::StringArray;
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_api::v1;
use vicinal_api::v1::value::Kind;
use vicinal_engine::{CollectionHandle, IdRef, Selection, Update, Write};
use vicinal_gate::{Call, Rpc};
use vicinal_models::{Refusals, Vector};
use vicinal_types::{
    Column, ColumnId, ColumnType, Embedding, Error, Ids, Phase, Result, Schema, TenantKey,
    VectorInput, limits,
};

/// The default rows of a page: two rounds of calls, with the default settings of a model.
const ROWS_DEFAULT: u32 = 256;

/// Bytes of the texts of a page. They go into the log once more.
const PAGE_BYTES_MAX: u32 = 8 << 20;

/// Rows without a vector.
struct Page {
    ids: Ids,
    /// Their tenants, unless there are none or the caller's row rule fixes one.
    keys: Option<v1::ColumnValues>,
    /// The places and texts of those that can be embedded.
    texts: Vec<(u32, String)>,
    /// The columns that these are made of.
    columns: Vec<v1::ColumnValues>,
    next: Vec<u8>,
}

impl Service {
    pub(crate) async fn embed(
        &self,
        call: &Call,
        request: v1::EmbedRequest,
    ) -> Result<v1::EmbedResponse> {
        let cancel = self.local.cancel(call, request.timeout_ms);
        let name = Name { database: &request.database, name: &request.collection };
        let collection = self.router.find_written(call, &cancel, name).await?;
        self.admit_change(call, &collection.database)?;
        let (column, embed) = column_to_fill(&collection.spec.schema, &request.column)?;
        let ColumnType::Vector(kind) = column.kind else { unreachable!("schemas check it") };
        let page = self.page(call, &collection, column, &request).await?;
        if page.texts.is_empty() && request.filter.is_some() {
            let blank = page.ids.len() as u64;
            let column = column.name.clone();
            return Ok(v1::EmbedResponse { column, blank, next: page.next, ..Default::default() });
        }
        let _room = self.models.reserve(page.texts.len() * kind.dim())?;
        let texts = Vec::from_iter(page.texts.iter().map(|(_, text)| text.as_str()));
        let refusals = if request.skip_refused { Refusals::Skip } else { Refusals::Stop };
        let asking = Asking { call, cancel: &cancel, collection: &collection };
        let (made, receipt) = self.embed_texts(asking, column, &texts, refusals).await?;
        if let (Some((at, reason)), Refusals::Stop) = (made.refused.first(), refusals) {
            return Err(page.refusal(*at, reason));
        }
        let mut answer = v1::EmbedResponse {
            column: column.name.clone(),
            blank: (page.ids.len() - texts.len()) as u64,
            refused: made.refused.into_iter().map(|(at, why)| page.refused(at, why)).collect(),
            ..Default::default()
        };
        collection.check_same_models()?;
        let sources = Vec::from_iter(
            embed.sources().filter_map(|name| Some(collection.spec.schema.column(name)?.id)),
        );
        let write = |(key, update): (Option<TenantKey>, Update)| {
            let (local, call, cancel) = (Arc::clone(&self.local), call.clone(), cancel.part());
            let filling =
                sources.iter().copied().fold(collection.clone(), CollectionHandle::filling_from);
            async move {
                let tenant = key.into_iter().try_fold(filling, CollectionHandle::with_key)?;
                let write = |done| tenant.write(Write::Update(update), None, done);
                local.called_back(&call, &cancel, write).await
            }
        };
        tokio::time::sleep(collection.write_delay()).await;
        let outcomes = for_each(page.updates(column.id, &sources, &made.vectors), write).await;
        call.lap(Phase::Commit);
        // A page has several writes, and the others go on when one fails.
        for outcome in outcomes.map_err(|error| write_error(error).in_doubt())? {
            answer.embedded += outcome.replaced;
            answer.changed += outcome.left_out.len() as u64;
            answer.positions.extend(convert::positions_out(outcome.positions));
        }
        receipt.settle();
        call.note_rows(answer.embedded);
        Ok(v1::EmbedResponse { next: page.next, ..answer })
    }

    /// Reads the next rows without a vector, from whichever nodes have them.
    async fn page(
        &self,
        call: &Call,
        collection: &CollectionHandle,
        column: &Column,
        request: &v1::EmbedRequest,
    ) -> Result<Page> {
        let names = Vec::from_iter(model_of(column).sources().map(str::to_owned));
        let (limit, max) = (request.limit, limits::FETCH_ROWS_MAX);
        if limit as usize > max {
            return Err(Error::invalid(format!("limit {limit} is not between 1 and {max}")));
        }
        // An update writes all vectors of its rows anew.
        let dims: usize = collection.spec.schema.vectors().map(|(_, kind)| kind.dim()).sum();
        let fitting = u32::try_from(limits::EMBEDDED_BYTES_MAX / (4 * dims)).unwrap_or(u32::MAX);
        let scroll = v1::ScrollRequest {
            database: collection.database.clone(),
            collection: collection.spec.name.clone(),
            limit: if limit == 0 { ROWS_DEFAULT } else { limit }.min(fitting.max(1)),
            cursor: request.cursor.clone(),
            columns: names.clone(),
            options: Some(v1::ReadOptions { timeout_ms: request.timeout_ms, ..Default::default() }),
            filter: Some(lacking(column, request.filter.clone())?),
            order_by: None,
            page_bytes: PAGE_BYTES_MAX,
        };
        let reading = call.acting_as(Rpc::named("Rows.Scroll").expect("it is in the table"))?;
        let v1::ScrollResponse { rows, keys, next, .. } = self.scroll(&reading, scroll).await?;
        let v1::RowBatch { ids, mut columns } = rows.unwrap_or_default();
        let ids = match ids.and_then(|ids| ids.kind) {
            Some(v1::ids::Kind::Ints(ids)) => Ids::Int(ids.values),
            Some(v1::ids::Kind::Strings(ids)) => Ids::Str(ids.values),
            None => Ids::Int(Vec::new()),
        };
        sort_columns(&mut columns, &names);
        if !ids.is_empty() && values_of(&columns, 0).count() != names.len() {
            return Err(Error::unavailable("the collection changed while it was read; try again"));
        }
        let texts = (0_u32..)
            .take(ids.len())
            .filter_map(|row| Some((row, text_of(&columns, row as usize)?.into())));
        Ok(Page { texts: texts.collect(), ids, keys, columns, next })
    }
}

impl Page {
    fn key(&self, row: u32) -> Option<TenantKey> {
        convert::key_of(self.keys.as_ref(), row as usize).map(|key| match key {
            IdRef::Int(key) => TenantKey::Int(key),
            IdRef::Str(key) => TenantKey::Str(key.to_owned()),
        })
    }

    /// One update for each tenant, with the vectors and the texts that they were made of.
    fn updates(
        &self,
        column: ColumnId,
        sources: &[ColumnId],
        vectors: &[Option<Vector>],
    ) -> Vec<(Option<TenantKey>, Update)> {
        let mut tenants = BTreeMap::<_, (Vec<u32>, Vec<f32>)>::new();
        for ((row, _), vector) in self.texts.iter().zip(vectors) {
            let Some(vector) = vector else { continue };
            let (rows, elements) = tenants.entry(self.key(*row)).or_default();
            rows.push(*row);
            elements.extend_from_slice(vector);
        }
        let updates = tenants.into_iter().map(|(key, (rows, elements))| {
            let values = |at: usize| {
                rows.iter()
                    .map(move |row| values_of(&self.columns, *row as usize).nth(at).flatten())
            };
            let scalars = sources
                .iter()
                .enumerate()
                .map(|(at, id)| (*id, Arc::new(StringArray::from_iter(values(at))) as _));
            let update = Update {
                rows: Selection::Ids(self.ids.take(&rows)),
                vectors: vec![(column, VectorInput::Floats(elements))],
                null_vectors: Vec::new(),
                scalars: scalars.collect(),
            };
            (key, update)
        });
        updates.collect()
    }

    fn refusal(&self, at: usize, reason: &str) -> Error {
        let (row, text) = &self.texts[at];
        let (id, bytes) = (self.ids.get(*row as usize), text.len());
        let tenant = self.key(*row).map_or_else(String::new, |key| format!(" of tenant {key}"));
        Error::invalid(format!(
            "the {bytes} bytes of row {id}{tenant} were refused, and skip_refused (`--skip-refused`) would pass them over: {reason}"
        ))
    }

    fn refused(&self, at: usize, reason: String) -> v1::RefusedText {
        let row = self.texts[at].0;
        let id = match &self.ids {
            Ids::Int(ids) => Kind::IntValue(ids[row as usize]),
            Ids::Str(ids) => Kind::StringValue(ids[row as usize].clone()),
        };
        let key = self.key(row).map(|key| match key {
            TenantKey::Int(key) => Kind::IntValue(key),
            TenantKey::Str(key) => Kind::StringValue(key),
        });
        let value = |kind| v1::Value { kind: Some(kind) };
        v1::RefusedText { id: Some(value(id)), key: key.map(value), reason }
    }
}

/// Narrows a filter to the rows that have no vector in a column.
fn lacking(column: &Column, filter: Option<v1::Filter>) -> Result<v1::Filter> {
    let mut text = format!("`{}` is null", column.name);
    if let Some(filter) = &filter {
        text += &format!(" and ({}\n)", convert::filter_in(filter.clone())?.expression.text());
    }
    Ok(v1::Filter { form: Some(v1::filter::Form::Text(text)), ..filter.unwrap_or_default() })
}

/// The named column, or else the only one with a model in which rows can lack a vector.
fn column_to_fill<'a>(schema: &'a Schema, name: &str) -> Result<(&'a Column, &'a Embedding)> {
    let nullable = Vec::from_iter(schema.embeddings().filter(|(column, _)| column.vector.nullable));
    let found = match (name, &nullable[..]) {
        ("", [only]) => *only,
        ("", [_, ..]) => {
            let names = Vec::from_iter(nullable.iter().map(|(column, _)| column.name.as_str()));
            let names = names.join("`, `");
            return Err(Error::invalid(format!("name the column to fill: one of `{names}`")));
        }
        _ => schema.embedded_column(name)?,
    };
    if found.0.vector.nullable {
        return Ok(found);
    }
    Err(Error::invalid(format!(
        "column `{}` is not nullable, so every row has its vector; add a column to fill",
        found.0.name
    )))
}
