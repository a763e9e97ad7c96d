//! An update by filter of any size, one part in each call.
//!
//! A part is a range in the order of a scroll. Each call finds the rows of its range, updates those that still pass,
//! and fixes the next range in its cursor. The cursor also gives the write its request id. So a repeated call gets
//! the outcome of the first attempt, which has covered the same range.
//!
//! A caller may also come back with an older cursor. Its next ranges then differ from those that were written,
//! since other rows pass by now. Each of its calls gets the outcome of one such write, and stays in its place.

mod cursor;

use super::Place;
use crate::convert::{self, Digest};
use crate::handlers::Service;
use crate::route::Name;
use cursor::Cursor;
use std::sync::{Arc, OnceLock};
use vicinal_api::v1;
use vicinal_engine::{
    Collection, CollectionHandle, IdRef, NameRef, Selection, Update, Write, WriteOutcome,
    is_reused_id,
};
use vicinal_filter::{Expression, Filter, Parameters, RowFilter, Value};
use vicinal_gate::{Call, Rpc};
use vicinal_types::{Error, ErrorKind, Reason, Result};

/// A shard takes no other write while it applies a part, so that has at most so many rows and bytes of vectors.
const PART_ROWS_MAX: usize = 8_192;
const PART_VECTOR_BYTES_MAX: usize = 16 << 20;

/// An update in parts, as one call sees it.
struct Updating<'a> {
    call: &'a Call,
    collection: CollectionHandle,
    request: &'a v1::UpdateRequest,
    /// The request's filter at the time of the first call, and within its tenant.
    filter: RowFilter,
}

/// Some rows that pass, in the order of a scroll.
struct Page {
    ids: Option<v1::Ids>,
    keys: Option<v1::ColumnValues>,
    /// The cursor of the scroll. Empty if no row follows.
    next: Vec<u8>,
}

impl Service {
    pub(super) async fn update_part(
        &self,
        call: &Call,
        request: &v1::UpdateRequest,
    ) -> Result<v1::UpdateResponse> {
        let (Some(filter), None, []) = (&request.filter, &request.ids, &request.versions[..])
        else {
            return Err(Error::invalid("an update in parts has a filter, and no ids or versions"));
        };
        call.note_filter(Some(filter));
        let cancel = self.local.cancel(call, timeout_ms(request));
        let name = Name { database: &request.database, name: &request.collection };
        let collection = self.router.find_written(call, &cancel, name).await?;
        self.admit_change(call, &collection.database)?;
        let question = Digest::always("update in parts").filter(Some(filter));
        let question = question.columns(&request.columns).message(request.key.as_ref());
        let rule = collection.row_rule().map(RowFilter::key);
        let question = question.texts(&[collection.id.to_string()]).texts(rule.as_slice()).value();
        let cursor = match &request.cursor[..] {
            [] => Cursor::first(question, self.local.clock.unix_micros(), part_rows(&collection)),
            bytes => Cursor::read(bytes, question)?,
        };
        let filter = fixed(&collection, filter, request.key.as_ref(), cursor.now_micros)?;
        let updating = Updating { call, collection, request, filter };
        if request.cursor.is_empty() {
            // Wrong values are refused now, and not by the first part that has rows.
            let (filter, columns) = (request.filter.clone(), request.columns.clone());
            convert::update_in(&updating.collection, None, filter, columns)?;
            return self.answer_part(&updating, WriteOutcome::default(), Some(cursor)).await;
        }
        // Rows may have come to pass since the range was fixed.
        let page =
            self.page_of_part(&updating, &cursor.after, cursor.rows + cursor.rows / 4 + 16).await?;
        let mut names = page.names();
        if !page.next.is_empty() && !names.last().is_some_and(|last| cursor.is_reached_by(*last)) {
            return self.answer_part(&updating, WriteOutcome::default(), Some(cursor)).await;
        }
        names.retain(|name| cursor.has(*name));
        let partial = Arc::new(OnceLock::new());
        let range = Digest::always("part of an update").message(Some(&cursor));
        match self.write_part(&updating, &cursor, range, &names, &partial).await {
            Ok(outcome) => self.answer_part(&updating, outcome, cursor.following()).await,
            Err(error) if is_reused_id(&error) => {
                let outcome =
                    self.write_part(&updating, &cursor, Digest::NONE, &[], &partial).await?;
                self.answer_part(&updating, outcome, Some(cursor.again())).await
            }
            Err(error) if is_too_large(&error) && names.len() > 1 => {
                let outcome = partial.get().cloned().unwrap_or_default();
                self.answer_part(&updating, outcome, Some(cursor.halved(names.len()))).await
            }
            Err(error) => Err(error),
        }
    }

    /// The answer to a call. It fixes where the next part ends, if there is one.
    async fn answer_part(
        &self,
        updating: &Updating<'_>,
        outcome: WriteOutcome,
        next: Option<Cursor>,
    ) -> Result<v1::UpdateResponse> {
        let mut answer = self.updated(outcome);
        if let Some(cursor) = next {
            let page = self.page_of_part(updating, &cursor.after, cursor.rows).await;
            let page =
                page.map_err(
                    |error| if answer.positions.is_empty() { error } else { error.in_doubt() },
                )?;
            answer.next = cursor.ending_with(page.names().last().copied(), &page.next).write();
        }
        Ok(answer)
    }

    async fn page_of_part(
        &self,
        updating: &Updating<'_>,
        after: &[u8],
        limit: u32,
    ) -> Result<Page> {
        let Updating { call, collection, request, filter } = updating;
        let scroll = v1::ScrollRequest {
            database: collection.database.clone(),
            collection: collection.spec.name.clone(),
            limit,
            cursor: after.to_vec(),
            options: Some(v1::ReadOptions {
                timeout_ms: timeout_ms(request),
                ..Default::default()
            }),
            filter: Some(convert::row_filter_out(filter)),
            ..Default::default()
        };
        let reading = call.acting_as(Rpc::named("Rows.Scroll").expect("it is in the table"))?;
        let v1::ScrollResponse { rows, keys, next, .. } = self.scroll(&reading, scroll).await?;
        Ok(Page { ids: rows.and_then(|rows| rows.ids), keys, next })
    }

    /// Updates those of some rows that pass. If only some shards refuse, `partial` gets the outcome of the others.
    async fn write_part(
        &self,
        Updating { call, collection, request, filter }: &Updating<'_>,
        cursor: &Cursor,
        digest: Digest,
        names: &[NameRef<'_>],
        partial: &Arc<OnceLock<WriteOutcome>>,
    ) -> Result<WriteOutcome> {
        let rows = Selection::Where(named(collection, names)?.and(filter)?);
        let request_id = cursor.request_id().0.to_vec();
        let options = v1::WriteOptions { request_id, timeout_ms: timeout_ms(request) };
        let (database, name) = (request.database.clone(), request.collection.clone());
        let place = Place::new(database, name, request.filter.as_ref(), digest);
        let place = Place { partial: Some(Arc::clone(partial)), ..place };
        let parse = |now: &Collection| {
            if now.id != collection.id {
                return Err(Error::conflict("the name has come to stand for another collection"));
            }
            let update =
                convert::update_in(now, None, request.filter.clone(), request.columns.clone())?;
            Ok(Write::Update(Update { rows: rows.clone(), ..update }))
        };
        self.write(call, &place, Some(&options), parse).await
    }
}

impl Page {
    fn names(&self) -> Vec<NameRef<'_>> {
        let ids = convert::ids_of(self.ids.as_ref()).into_iter().enumerate();
        ids.map(|(row, id)| NameRef { id, key: convert::key_of(self.keys.as_ref(), row) }).collect()
    }
}

fn timeout_ms(request: &v1::UpdateRequest) -> u32 {
    request.options.as_ref().map_or(0, |options| options.timeout_ms)
}

fn part_rows(collection: &Collection) -> u32 {
    let row_bytes: usize = collection.spec.schema.vectors().map(|(_, kind)| kind.row_bytes()).sum();
    let rows = (PART_VECTOR_BYTES_MAX / row_bytes.max(1)).clamp(1, PART_ROWS_MAX);
    u32::try_from(rows).expect("a part has few rows")
}

/// Whether a write was refused for its size. Quotas, memory, disks and overload give their reasons.
fn is_too_large(error: &Error) -> bool {
    error.kind() == ErrorKind::Exhausted && error.reason() == Reason::Other
}

/// A request's filter with a fixed `now()`, within its tenant.
fn fixed(
    collection: &Collection,
    filter: &v1::Filter,
    key: Option<&v1::Value>,
    now_micros: i64,
) -> Result<RowFilter> {
    let filter = convert::filter_in(filter.clone())?;
    // Checked as it came, so that an error points into the caller's own text.
    Filter::new(&filter.expression, &collection.spec.schema, &filter.parameters, now_micros)?;
    let filter = filter.at(now_micros)?;
    let Some(key) = key else { return Ok(filter) };
    Ok(collection.filter_of_tenant(&convert::key_in(key.clone())?)?.and(&filter)?)
}

/// A filter for some rows that follow each other in a scroll. Rows with one id follow each other there, so only
/// the first and the last id can have rows of other tenants outside.
fn named(collection: &Collection, names: &[NameRef<'_>]) -> Result<RowFilter> {
    let value = |id: IdRef<'_>| match id {
        IdRef::Int(id) => Value::Int(id),
        IdRef::Str(id) => Value::Text(id.to_owned()),
    };
    let mut runs = names.chunk_by(|a, b| a.id == b.id);
    let mut text = "id in {ids}".to_owned();
    let mut parameters = Parameters::new();
    let shown_key = names.first().and_then(|name| name.key).and(collection.spec.schema.shard_key());
    if let Some(column) = shown_key {
        for (end, run) in [("first", runs.next()), ("last", runs.next_back())] {
            let Some(run) = run else { continue };
            text += &format!(" or id = {{{end}}} and `{}` in {{{end}_keys}}", column.name);
            parameters.insert(end.to_owned(), value(run[0].id));
            let keys = run.iter().filter_map(|name| name.key).map(value);
            parameters.insert(format!("{end}_keys"), Value::List(keys.collect()));
        }
    }
    parameters.insert("ids".to_owned(), Value::List(runs.map(|run| value(run[0].id)).collect()));
    Ok(RowFilter { expression: Expression::parse(&text)?, parameters })
}
