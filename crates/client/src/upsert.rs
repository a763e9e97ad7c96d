//! Upserts: plain, on a condition, and in the place of other rows.

use crate::collection::Collection;
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::probe::Feature;
use crate::rows::Rows;
use crate::{proto, unfrozen};

/// An upsert that replaces existing rows only if they pass a condition, created by
/// [`Collection::upsert_if`].
#[derive(Clone, Debug)]
pub struct UpsertIf {
    collection: Collection,
    rows: Rows,
    condition: Filter,
    new_ids: NewIds,
}

/// How an upsert treats ids that have no row yet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NewIds {
    Inserted,
    LeftOut,
}

impl Collection {
    /// Adds rows, replacing whole rows of the same id.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the row and the column that is wrong.
    pub async fn upsert(&self, rows: Rows) -> Result<proto::UpsertResponse> {
        self.upsert_rows(rows, None, NewIds::Inserted).await
    }

    /// Adds new rows, and replaces existing rows that pass a condition when the write is applied.
    /// The answer lists the skipped rows. Use it to replace a row only if it is unchanged since you
    /// read it: `collection.upsert_if(rows, Filter::new("version = {v}").parameter("v",
    /// 3)).send()`.
    pub fn upsert_if(&self, rows: Rows, condition: impl Into<Filter>) -> UpsertIf {
        let (collection, condition) = (self.clone(), condition.into());
        UpsertIf { collection, rows, condition, new_ids: NewIds::Inserted }
    }

    pub(crate) async fn upsert_rows(
        &self,
        rows: Rows,
        condition: Option<Filter>,
        new_ids: NewIds,
    ) -> Result<proto::UpsertResponse> {
        let (condition, existing_only) =
            (condition.map(Filter::into_message), new_ids == NewIds::LeftOut);
        self.send_upsert(
            rows,
            unfrozen::UpsertRequest { condition, existing_only, ..Default::default() },
        )
        .await
    }

    /// Upserts rows, and in the same write deletes the others that pass a filter, such as the old chunks of a
    /// document. No reader of a shard sees both.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming what is wrong in the rows or in the filter.
    pub async fn replace(
        &self,
        filter: impl Into<Filter>,
        rows: Rows,
    ) -> Result<proto::UpsertResponse> {
        if rows.is_empty() {
            let proto::DeleteResponse { deleted, positions, copies, .. } =
                self.delete_where(filter).await?;
            return Ok(proto::UpsertResponse { deleted, positions, copies, ..Default::default() });
        }
        self.send_upsert(
            rows,
            unfrozen::UpsertRequest {
                replace: Some(filter.into().into_message()),
                ..Default::default()
            },
        )
        .await
    }

    async fn send_upsert(
        &self,
        rows: Rows,
        terms: unfrozen::UpsertRequest,
    ) -> Result<proto::UpsertResponse> {
        rows.check()?;
        let needed = (self.name(), terms.replace.is_some().then_some(Feature::Pages));
        let aim = self.client().aim_rows(self.name(), &rows);
        let message = unfrozen::UpsertRequest {
            database: self.client().database(),
            collection: self.name().to_owned(),
            rows: Some(rows.into_message()),
            options: self.client().write_options(),
            ..terms
        };
        let send = |link: Link, request| {
            self.client().ask::<_, proto::UpsertResponse>(
                link,
                ("/vicinal.v1.Rows/Upsert", request),
                needed,
            )
        };
        self.client().call_aimed((aim, message), send, |answer| &answer.positions).await
    }
}

impl UpsertIf {
    /// Also skips rows whose ids are new.
    #[must_use]
    pub fn existing_only(self) -> Self {
        Self { new_ids: NewIds::LeftOut, ..self }
    }

    /// Sends the rows.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` naming the invalid row and column, or the position of an error in the
    /// condition.
    pub async fn send(self) -> Result<proto::UpsertResponse> {
        self.collection.upsert_rows(self.rows, Some(self.condition), self.new_ids).await
    }
}
