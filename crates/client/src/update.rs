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
            versions: Vec::new(),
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

    /// Sends the update.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` for an invalid filter or value, or `RESOURCE_EXHAUSTED` if more rows pass
    /// than one update allows.
    pub async fn send(self) -> Result<proto::UpdateResponse> {
        let filter = Some(self.filter.into_message());
        let columns = self.values.into_message().columns;
        self.collection.update_rows(None, None, filter, columns).await
    }
}
