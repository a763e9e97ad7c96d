//! Updates, which set some columns of existing rows.

use crate::collection::Collection;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::rows::{Rows, Scalars, Vectors};
use crate::{convert, proto, unfrozen};
use vicinal_types::{Ids, TenantKey};

/// An update of all rows that pass a filter, created by [`Collection::update_where`].
#[derive(Clone, Debug)]
pub struct UpdateWhere {
    collection: Collection,
    filter: Filter,
    /// The new values as one row. Its id is a placeholder.
    values: Rows,
}

/// An update by filter that is sent in parts, created by [`UpdateWhere::in_parts`].
#[derive(Clone, Debug)]
pub struct UpdateParts {
    collection: Collection,
    message: unfrozen::UpdateRequest,
    has_ended: bool,
}

/// The outcome of one part of an update, or of several.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct UpdatedPart {
    /// Rows that were updated.
    pub updated: u64,
    /// Its writes. An [undo](Collection::undo) of those of all parts takes the update back.
    pub positions: Vec<proto::Position>,
    /// How safe it is.
    pub copies: Option<proto::Copies>,
}

impl Collection {
    /// Updates existing rows by id with the columns in `rows`. Other columns keep their values. The
    /// answer lists the ids that do not exist.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the row and the column that is wrong.
    pub async fn update(&self, rows: Rows) -> Result<proto::UpdateResponse> {
        self.update_ids(None, rows, None).await
    }

    /// Like `update`, but only for rows that pass the filter when the write is applied. The answer
    /// also lists the rows that did not pass.
    ///
    /// # Errors
    /// As [`update`](Self::update), and `INVALID_ARGUMENT` with the place in the filter
    /// that is wrong.
    pub async fn update_if(
        &self,
        rows: Rows,
        filter: impl Into<Filter>,
    ) -> Result<proto::UpdateResponse> {
        self.update_ids(None, rows, Some(filter.into())).await
    }

    /// Sets columns of all rows that pass, atomically in each shard:
    /// `collection.update_where("stock = 0").column("price", vec![0.0]).send()`.
    pub fn update_where(&self, filter: impl Into<Filter>) -> UpdateWhere {
        let values = Rows::new(Ids::Int(vec![0]));
        UpdateWhere { collection: self.clone(), filter: filter.into(), values }
    }

    pub(crate) async fn update_ids(
        &self,
        key: Option<&TenantKey>,
        rows: Rows,
        filter: Option<Filter>,
    ) -> Result<proto::UpdateResponse> {
        rows.check()?;
        let unfrozen::RowBatch { ids, columns } = rows.into_message();
        self.update_rows(key, ids, filter.map(Filter::into_message), columns).await
    }

    async fn update_rows(
        &self,
        key: Option<&TenantKey>,
        ids: Option<proto::Ids>,
        filter: Option<proto::Filter>,
        columns: Vec<unfrozen::ColumnValues>,
    ) -> Result<proto::UpdateResponse> {
        let message = unfrozen::UpdateRequest {
            key: key.map(convert::key),
            database: self.client().database(),
            collection: self.name().to_owned(),
            ids,
            filter,
            columns,
            options: self.client().write_options(),
            ..Default::default()
        };
        let aim = self.client().aim_ids(self.name(), key, message.ids.as_ref());
        let send = |link: Link, request| {
            link.unary::<_, proto::UpdateResponse>("/vicinal.v1.Rows/Update", request)
        };
        self.client().call_aimed((aim, message), send, |answer| &answer.positions).await
    }
}

impl UpdateWhere {
    /// Sets a scalar column to a single value.
    #[must_use]
    pub fn column(self, name: impl Into<String>, value: impl Into<Scalars>) -> Self {
        Self { values: self.values.column(name, value), ..self }
    }

    /// Sets a vector column to a single vector.
    #[must_use]
    pub fn vector(self, name: impl Into<String>, vector: impl Into<Vectors>) -> Self {
        Self { values: self.values.vectors(name, vector), ..self }
    }

    /// Sends it in parts, so that any number of rows may pass. They are not updated all at once.
    pub fn in_parts(self) -> UpdateParts {
        let message = unfrozen::UpdateRequest {
            database: self.collection.client().database(),
            collection: self.collection.name().to_owned(),
            filter: Some(self.filter.into_message()),
            columns: self.values.into_message().columns,
            in_parts: true,
            ..Default::default()
        };
        UpdateParts { collection: self.collection, message, has_ended: false }
    }

    /// Sends the update.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for an invalid filter or value, or `RESOURCE_EXHAUSTED` if more rows pass
    /// than one update allows. [`in_parts`](Self::in_parts) has no such limit.
    pub async fn send(self) -> Result<proto::UpdateResponse> {
        let filter = Some(self.filter.into_message());
        let columns = self.values.into_message().columns;
        self.collection.update_rows(None, None, filter, columns).await
    }
}

impl UpdateParts {
    /// Goes on where the same update was interrupted, by the [`cursor`](Self::cursor) that it had then.
    #[must_use]
    pub fn continuing(mut self, cursor: Vec<u8>) -> Self {
        self.message.cursor = cursor;
        self
    }

    /// Where the next part begins. It is empty before the first and after the last.
    pub fn cursor(&self) -> &[u8] {
        &self.message.cursor
    }

    /// Updates the next part; none after the last. The first one only plans.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for an invalid filter or value. After any other failure, call it again to go on with the
    /// same part.
    pub async fn next_part(&mut self) -> Result<Option<UpdatedPart>> {
        if self.has_ended {
            return Ok(None);
        }
        let client = self.collection.client();
        let message =
            unfrozen::UpdateRequest { options: client.write_options(), ..self.message.clone() };
        let aim = client.aim_ids(self.collection.name(), None, None);
        let send = |link: Link, request| {
            link.unary::<_, proto::UpdateResponse>("/vicinal.v1.Rows/Update", request)
        };
        let proto::UpdateResponse { updated, positions, copies, next, .. } =
            client.call_aimed((aim, message), send, |answer| &answer.positions).await?;
        self.has_ended = next.is_empty();
        self.message.cursor = next;
        Ok(Some(UpdatedPart { updated, positions, copies }))
    }

    /// Updates all parts that are left, and adds their outcomes up.
    ///
    /// # Errors
    /// As [`next_part`](Self::next_part). Use that to keep the outcomes of the parts before a failure.
    pub async fn send(mut self) -> Result<UpdatedPart> {
        let mut all = UpdatedPart::default();
        while let Some(part) = self.next_part().await? {
            all.add(part);
        }
        Ok(all)
    }
}

impl UpdatedPart {
    /// Adds the outcome of another part. The copies are the fewest that either had.
    pub fn add(&mut self, other: Self) {
        self.updated += other.updated;
        self.positions.extend(other.positions);
        let is_pending = self.copies.iter().chain(&other.copies).any(|copies| copies.pending);
        self.copies = self.copies.into_iter().chain(other.copies).min_by_key(|of| of.synced);
        self.copies.iter_mut().for_each(|copies| copies.pending = is_pending);
    }
}
