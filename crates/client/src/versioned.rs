//! Reads that give the versions of rows, and writes on the condition of these.

use crate::collection::Collection;
use crate::error::{Error, Result};
use crate::link::Link;
use crate::rows::Rows;
use crate::{convert, proto, unfrozen};
use vicinal_types::{Ids, TenantKey};

/// Changes rows only if nobody else has since they were read.
///
/// Each write takes one version for each row. The empty text expects that there is no row. The answer
/// lists the rows that have another version: read them again, and repeat.
///
/// ```no_run
/// # async fn sell(shop: vicinal_client::Collection) -> Result<(), vicinal_client::Error> {
/// let (_, versions) = shop.versioned().get(vec![7], &["stock"]).await?;
/// let rows = vicinal_client::Rows::new(vec![7]).column("stock", vec![0_i64]);
/// let is_sold = shop.versioned().update(rows, versions).await?.updated == 1;
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Versioned {
    pub(crate) collection: Collection,
    pub(crate) key: Option<TenantKey>,
}

impl Collection {
    /// Reads and writes rows with their versions. It needs feature level 15.
    pub fn versioned(&self) -> Versioned {
        Versioned { collection: self.clone(), key: None }
    }
}

impl Versioned {
    /// Like [`Collection::get`]. Also returns the version of each row that it has found.
    ///
    /// # Errors
    /// Those of a get. `UNIMPLEMENTED` from a server that knows no versions.
    pub async fn get(&self, ids: impl Into<Ids>, columns: &[&str]) -> Result<(Rows, Vec<String>)> {
        let client = self.collection.client();
        let mut message = unfrozen::GetRequest {
            key: self.key.as_ref().map(convert::key),
            database: client.database(),
            collection: self.collection.name().to_owned(),
            ids: Some(convert::ids(ids.into())),
            columns: columns.iter().map(ToString::to_string).collect(),
            options: None,
            with_versions: true,
        };
        let aim =
            client.aim_read(&message.collection, message.options.get_or_insert_default(), None);
        let send = |link: Link, request| {
            link.unary::<_, unfrozen::GetResponse>("/vicinal.v1.Rows/Get", request)
        };
        let answer = client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        let rows = answer.rows.unwrap_or_default();
        let rows = Rows::from_parts(rows.ids, rows.columns)
            .map_err(|reason| client.answer_error(reason))?;
        if rows.len() != answer.versions.len() {
            let message = "the server knows no versions of rows; upgrade it".to_owned();
            return Err(Error::Refused { code: tonic::Code::Unimplemented, message });
        }
        Ok((rows, answer.versions))
    }

    /// Like [`Collection::upsert`]. `left_out` lists the rows with another version.
    ///
    /// # Errors
    /// Those of an upsert.
    pub async fn upsert(&self, rows: Rows, versions: Vec<String>) -> Result<proto::UpsertResponse> {
        rows.check().and_then(|()| check_count(rows.len(), &versions))?;
        let (client, name) = (self.collection.client(), self.collection.name());
        let aim = client.aim_rows(name, &rows);
        let message = unfrozen::UpsertRequest {
            database: client.database(),
            collection: name.to_owned(),
            rows: Some(rows.into_message()),
            options: client.write_options(),
            versions,
            ..Default::default()
        };
        let send = |link: Link, request| {
            link.unary::<_, proto::UpsertResponse>("/vicinal.v1.Rows/Upsert", request)
        };
        client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }

    /// Like [`Collection::update`]. `missing` lists the rows with another version.
    ///
    /// # Errors
    /// Those of an update.
    pub async fn update(&self, rows: Rows, versions: Vec<String>) -> Result<proto::UpdateResponse> {
        rows.check().and_then(|()| check_count(rows.len(), &versions))?;
        let (client, name) = (self.collection.client(), self.collection.name());
        let unfrozen::RowBatch { ids, columns } = rows.into_message();
        let aim = client.aim_ids(name, self.key.as_ref(), ids.as_ref());
        let message = unfrozen::UpdateRequest {
            key: self.key.as_ref().map(convert::key),
            database: client.database(),
            collection: name.to_owned(),
            options: client.write_options(),
            ids,
            columns,
            versions,
            ..Default::default()
        };
        let send = |link: Link, request| {
            link.unary::<_, proto::UpdateResponse>("/vicinal.v1.Rows/Update", request)
        };
        client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }

    /// Like [`Collection::delete`]. `left_out` lists the ids with another version.
    ///
    /// # Errors
    /// Those of a delete.
    pub async fn delete(
        &self,
        ids: impl Into<Ids>,
        versions: Vec<String>,
    ) -> Result<proto::DeleteResponse> {
        let (client, name, ids) = (self.collection.client(), self.collection.name(), ids.into());
        check_count(ids.len(), &versions)?;
        let ids = Some(convert::ids(ids));
        let aim = client.aim_ids(name, self.key.as_ref(), ids.as_ref());
        let message = unfrozen::DeleteRequest {
            key: self.key.as_ref().map(convert::key),
            database: client.database(),
            collection: name.to_owned(),
            options: client.write_options(),
            filter: None,
            ids,
            versions,
        };
        let send = |link: Link, request| {
            link.unary::<_, proto::DeleteResponse>("/vicinal.v1.Rows/Delete", request)
        };
        client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }
}

/// An empty list would mean no condition, as after a get that has found nothing.
fn check_count(rows: usize, versions: &[String]) -> Result<()> {
    if rows == versions.len() {
        return Ok(());
    }
    let count = versions.len();
    Err(Error::Invalid(format!("there are {count} versions for {rows} rows; give one for each")))
}
