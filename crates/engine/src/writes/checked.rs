//! A write that has passed validation as a whole, and the commands for its rows.

use crate::handle::row_rule::RowRule;
use bytes::Bytes;
use std::borrow::Cow;
use vicinal_filter::RowFilter;
use vicinal_shard::command::format::{Kind, Part};
use vicinal_shard::command::{self, CheckedRows, CheckedUpdate, Header};
use vicinal_shard::{Selection, Write, validate};
use vicinal_types::{CollectionSpec, Ids, Result, Schema};

/// A write in stored form.
pub(super) struct Checked<'a> {
    body: Body<'a>,
    guard: Vec<Part>,
}

enum Body<'a> {
    Rows(Kind, CheckedRows),
    Delete(Cow<'a, Ids>),
    DeleteWhere(&'a RowFilter),
    Update(Cow<'a, Selection>, CheckedUpdate),
}

impl<'a> Checked<'a> {
    /// Checks the rows and conditions of a write.
    pub(super) fn new(
        header: &Header,
        spec: &CollectionSpec,
        write: &'a Write,
        rule: Option<&RowRule<'_>>,
    ) -> Result<Self> {
        let mut guard = command::living_parts(header, spec)?;
        let schema = &spec.schema;
        let checked = |kind, rows| {
            let rows = validate::rows(schema, rows)?;
            rule.map_or(Ok(()), |rule| rule.check_new(&rows)).map(|()| Body::Rows(kind, rows))
        };
        let body = match write {
            Write::Insert(rows) => checked(Kind::Insert, rows)?,
            Write::Upsert(rows) => checked(Kind::Upsert, rows)?,
            Write::UpsertIf(rows, condition) => {
                let body = checked(Kind::Upsert, rows)?;
                guard.extend(command::guard_parts(header, schema, condition)?);
                body
            }
            Write::Delete(ids) => {
                validate::ids(schema, ids)?;
                if let Some(rule) = rule {
                    guard.extend(command::guard_parts(header, schema, &rule.condition())?);
                }
                Body::Delete(Cow::Borrowed(ids))
            }
            Write::DeleteWhere(filter) => Body::DeleteWhere(filter),
            Write::Update(update) => {
                Body::Update(Cow::Borrowed(&update.rows), validate::update(schema, update)?)
            }
        };
        Ok(Self { body, guard })
    }

    /// The ids of its rows. A write by filter has none.
    pub(super) fn ids(&self) -> Option<&Ids> {
        match &self.body {
            Body::Rows(_, rows) => Some(&rows.ids),
            Body::Delete(ids) => Some(ids),
            Body::DeleteWhere(_) => None,
            Body::Update(rows, _) => match &**rows {
                Selection::Ids(ids) | Selection::IdsIf(ids, _) => Some(ids),
                Selection::Where(_) => None,
            },
        }
    }

    /// The bytes that it copies from existing rows, as far as known.
    pub(super) fn copied_bytes(&self) -> u64 {
        match &self.body {
            Body::Update(_, update) => update.copied_bytes,
            Body::Rows(..) | Body::Delete(_) | Body::DeleteWhere(_) => 0,
        }
    }

    /// The same write for the rows at some places of its [`ids`](Self::ids).
    pub(super) fn take(&self, places: &[u32]) -> Self {
        const NO_IDS: &str = "only a write with ids is cut";
        let body = match &self.body {
            Body::Rows(kind, rows) => Body::Rows(*kind, rows.take(places)),
            Body::Delete(ids) => Body::Delete(Cow::Owned(ids.take(places))),
            Body::DeleteWhere(_) => unreachable!("{NO_IDS}"),
            Body::Update(rows, update) => {
                let (len, rows) = match &**rows {
                    Selection::Ids(ids) => (ids.len(), Selection::Ids(ids.take(places))),
                    Selection::IdsIf(ids, filter) => {
                        (ids.len(), Selection::IdsIf(ids.take(places), filter.clone()))
                    }
                    Selection::Where(_) => unreachable!("{NO_IDS}"),
                };
                Body::Update(Cow::Owned(rows), update.take(places, len))
            }
        };
        Self { body, guard: self.guard.clone() }
    }

    /// Makes the command.
    ///
    /// # Errors
    /// `Invalid` for the filter of a delete or an update.
    pub(super) fn encode(self, header: &Header, schema: &Schema) -> Result<Bytes> {
        let Self { body, guard } = self;
        match body {
            Body::Rows(kind, rows) => Ok(command::encode_rows(header, kind, &rows, guard)),
            Body::Delete(ids) => Ok(command::encode_delete(header, &ids, guard)),
            Body::DeleteWhere(filter) => {
                command::encode_delete_where(header, schema, filter, guard)
            }
            Body::Update(rows, update) => {
                command::encode_update(header, schema, &rows, &update, guard)
            }
        }
    }
}
