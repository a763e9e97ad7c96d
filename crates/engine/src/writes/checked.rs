//! A write that has passed validation as a whole, and the commands for its rows.

use crate::handle::row_rule::RowRule;
use crate::handle::terms::Terms;
use arrow_array::ArrayRef;
use bytes::Bytes;
use std::borrow::Cow;
use std::num::{NonZeroU32, NonZeroU64};
use vicinal_filter::RowFilter;
use vicinal_segment::{RowKeys, RowNames, fixed_keys};
use vicinal_shard::command::format::{Kind, Part, PartKind, with_digest, with_undone};
use vicinal_shard::command::{self, CheckedRows, CheckedUpdate, Header};
use vicinal_shard::{Selection, Write, validate};
use vicinal_types::{CollectionSpec, ColumnId, Error, Ids, Result, Schema, TenantKey, Version};

/// A write in stored form.
pub(super) struct Checked<'a> {
    body: Body<'a>,
    guard: Vec<Part>,
    /// The tenant of the ids of a delete or an update.
    key: Option<&'a TenantKey>,
    /// The version that it expects of each row.
    versions: Option<Cow<'a, [Version]>>,
    digest: Option<NonZeroU32>,
    undone: Option<NonZeroU64>,
    /// The other rows that an upsert deletes.
    replaced: Option<&'a RowFilter>,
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
        (write, key): (&'a Write, Option<&'a TenantKey>),
        rule: Option<&RowRule<'_>>,
    ) -> Result<Self> {
        let mut guard = command::living_parts(header, spec)?;
        guard.extend(key.map(command::key_part));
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
        Ok(Self { body, guard, key, versions: None, digest: None, undone: None, replaced: None })
    }

    /// The same write with the versions and the digest that its caller has named.
    pub(super) fn on_terms(self, schema: &Schema, terms: &'a Terms) -> Result<Self> {
        let versions = terms.versions.as_deref();
        match versions.map(|versions| (versions.len(), self.names(schema).map(|of| of.ids.len()))) {
            Some((_, None)) => Err(Error::invalid("a write by filter takes no versions; give ids")),
            Some((count, Some(rows))) if count != rows => Err(Error::invalid(format!(
                "the write has {count} versions for {rows} rows; give one for each id"
            ))),
            Some(_) | None => Ok(Self {
                versions: versions.map(Cow::Borrowed),
                digest: terms.digest,
                undone: terms.undone,
                ..self
            }),
        }
    }

    /// The same write. With the column of their texts, an update only fills in its vectors.
    pub(super) fn filling_from(mut self, sources: &[ColumnId]) -> Self {
        self.guard.extend(sources.iter().copied().map(command::source_part));
        self
    }

    /// The same write, to which rows that have expired are still there.
    pub(super) fn reaching_expired(mut self) -> Self {
        self.guard.retain(|part| part.kind != PartKind::Living);
        self
    }

    /// The same upsert, which deletes the other rows that pass a filter.
    pub(super) fn replacing(
        mut self,
        header: &Header,
        schema: &Schema,
        filter: Option<&'a RowFilter>,
    ) -> Result<Self> {
        self.guard.extend(
            filter.map(|filter| command::replaced_part(header, schema, filter)).transpose()?,
        );
        Ok(Self { replaced: filter, ..self })
    }

    /// What is left of such an upsert for a shard that gets none of its rows.
    pub(super) fn only_deleting(&self) -> Option<Self> {
        let guard =
            self.guard.iter().filter(|part| part.kind == PartKind::Living).cloned().collect();
        Some(Self {
            body: Body::DeleteWhere(self.replaced?),
            guard,
            versions: None,
            replaced: None,
            ..*self
        })
    }

    /// The names of its rows, which give their slots. A write by filter has none.
    pub(super) fn names(&self, schema: &Schema) -> Option<RowNames<'_>> {
        let ids: &Ids = match &self.body {
            Body::Rows(_, rows) => return Some(names_of(schema, &rows.ids, &rows.scalars)),
            Body::Delete(ids) => ids,
            Body::DeleteWhere(_) => return None,
            Body::Update(rows, _) => match &**rows {
                Selection::Ids(ids) | Selection::IdsIf(ids, _) => ids,
                Selection::Where(_) => return None,
            },
        };
        Some(RowNames::new(ids, self.key))
    }

    /// The tenants that a write by filter is limited to.
    pub(super) fn fixed_keys(&self, schema: &Schema) -> Option<Vec<TenantKey>> {
        match &self.body {
            Body::DeleteWhere(filter) => fixed_keys(schema, filter),
            Body::Update(rows, _) => match &**rows {
                Selection::Where(filter) => fixed_keys(schema, filter),
                Selection::Ids(_) | Selection::IdsIf(..) => None,
            },
            Body::Rows(..) | Body::Delete(_) => None,
        }
    }

    /// The bytes that it copies from existing rows, as far as known.
    pub(super) fn copied_bytes(&self) -> u64 {
        match &self.body {
            Body::Update(_, update) => update.copied_bytes,
            Body::Rows(..) | Body::Delete(_) | Body::DeleteWhere(_) => 0,
        }
    }

    /// The same write for the rows at some places of its [`names`](Self::names).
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
        let taken = |all: &[Version]| places.iter().map(|at| all[*at as usize]).collect();
        let versions = self.versions.as_deref().map(taken);
        Self { body, guard: self.guard.clone(), versions, ..*self }
    }

    /// Makes the command.
    ///
    /// # Errors
    /// `Invalid` for the filter of a delete or an update.
    pub(super) fn encode(self, header: &Header, schema: &Schema) -> Result<Bytes> {
        let Self { body, mut guard, versions, digest, undone, .. } = self;
        guard.extend(versions.map(|versions| command::versions_part(versions.iter().copied())));
        let command = match body {
            Body::Rows(kind, rows) => Ok(command::encode_rows(header, kind, &rows, guard)),
            Body::Delete(ids) => Ok(command::encode_delete(header, &ids, guard)),
            Body::DeleteWhere(filter) => {
                command::encode_delete_where(header, schema, filter, guard)
            }
            Body::Update(rows, update) => {
                command::encode_update(header, schema, &rows, &update, guard)
            }
        };
        command.map(|command| with_undone(with_digest(command, digest), undone))
    }
}

/// The names of new rows that have passed validation.
pub(super) fn names_of<'a>(
    schema: &Schema,
    ids: &'a Ids,
    scalars: &'a [(ColumnId, ArrayRef)],
) -> RowNames<'a> {
    let keys = schema.shard_key().and_then(|key| scalars.iter().find(|(id, _)| *id == key.id));
    RowNames { ids, keys: keys.map_or(RowKeys::None, |(_, keys)| RowKeys::Each(keys)) }
}
