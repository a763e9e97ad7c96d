//! The tenants of a collection with a shard key.

use crate::collection::{Collection, Partial};
use crate::error::Result;
use crate::filter::Filter;
use crate::link::Link;
use crate::probe::Feature;
use crate::rows::{Rows, Value};
use crate::{convert, proto};
use vicinal_types::{Ids, TenantKey};

/// The requests that name rows by their ids, for one tenant; made by [`Collection::tenant`].
///
/// Inserts and upserts have the key as a column. Other requests name it in their filter.
///
/// ```no_run
/// # async fn forget(docs: vicinal_client::Collection) -> Result<(), vicinal_client::Error> {
/// let acme = docs.tenant("acme");
/// let rows = acme.get([1, 2], &["title"]).await?;
/// acme.delete([1]).await?;
/// for tenant in docs.tenants().all().await? {
///     eprintln!("{} has {} rows", tenant.key, tenant.rows);
/// }
/// # Ok(())
/// # }
/// ```
#[derive(Clone, Debug)]
pub struct Tenant {
    collection: Collection,
    key: TenantKey,
}

/// The value of a shard key, as a request takes it: a string, an integer or a [`TenantKey`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyValue(pub(crate) TenantKey);

/// A tenant in a list.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct TenantSize {
    /// Its value of the shard key.
    pub key: TenantKey,
    /// Its rows that the caller may read.
    pub rows: u64,
    /// An estimate of the bytes of their vectors and other values.
    pub bytes: u64,
    /// The shard that holds it.
    pub shard: u64,
}

/// Pages through the tenants in the order of their keys; made by [`Collection::tenants`].
#[derive(Clone, Debug)]
pub struct TenantPages {
    collection: Collection,
    message: proto::ListTenantsRequest,
    has_more: bool,
    missing_rows: Vec<String>,
}

impl From<TenantKey> for KeyValue {
    fn from(key: TenantKey) -> Self {
        Self(key)
    }
}

impl From<i64> for KeyValue {
    fn from(key: i64) -> Self {
        Self(TenantKey::Int(key))
    }
}

impl From<String> for KeyValue {
    fn from(key: String) -> Self {
        Self(TenantKey::Str(key))
    }
}

impl From<&str> for KeyValue {
    fn from(key: &str) -> Self {
        key.to_owned().into()
    }
}

impl Collection {
    /// A handle to the rows with one value of the shard key. A tenant needs no creation.
    pub fn tenant(&self, key: impl Into<KeyValue>) -> Tenant {
        Tenant { collection: self.clone(), key: key.into().0 }
    }

    /// Lists the tenants that have rows.
    pub fn tenants(&self) -> TenantPages {
        let (database, collection) = (self.client().database(), self.name().to_owned());
        let message = proto::ListTenantsRequest { database, collection, ..Default::default() };
        TenantPages { collection: self.clone(), message, has_more: true, missing_rows: Vec::new() }
    }
}

impl Tenant {
    /// Reads and writes its rows with their versions. The rows of an upsert bring their key.
    pub fn versioned(&self) -> crate::versioned::Versioned {
        crate::versioned::Versioned {
            collection: self.collection.clone(),
            key: Some(self.key.clone()),
        }
    }

    /// Its value of the shard key.
    pub fn key(&self) -> &TenantKey {
        &self.key
    }

    /// Like [`Collection::get`].
    ///
    /// # Errors
    /// Its errors, and `INVALID_ARGUMENT` if the collection has no shard key of this type.
    pub async fn get(&self, ids: impl Into<Ids>, columns: &[&str]) -> Result<Rows> {
        self.get_with(ids, columns, proto::ReadOptions::default()).await.map(|got| got.value)
    }

    /// Like [`Collection::get_with`].
    ///
    /// # Errors
    /// As [`get`](Self::get).
    pub async fn get_with(
        &self,
        ids: impl Into<Ids>,
        columns: &[&str],
        options: proto::ReadOptions,
    ) -> Result<Partial<Rows>> {
        self.collection.get_rows(Some(&self.key), ids.into(), columns, options).await
    }

    /// Like [`Collection::update`]. The shard key cannot be set.
    ///
    /// # Errors
    /// Its errors, and `INVALID_ARGUMENT` for the key.
    pub async fn update(&self, rows: Rows) -> Result<proto::UpdateResponse> {
        self.collection.update_ids(Some(&self.key), rows, None).await
    }

    /// Like [`Collection::update_if`].
    ///
    /// # Errors
    /// Its errors, and `INVALID_ARGUMENT` for the key.
    pub async fn update_if(
        &self,
        rows: Rows,
        filter: impl Into<Filter>,
    ) -> Result<proto::UpdateResponse> {
        self.collection.update_ids(Some(&self.key), rows, Some(filter.into())).await
    }

    /// Like [`Collection::delete`].
    ///
    /// # Errors
    /// Its errors, and `INVALID_ARGUMENT` for the key.
    pub async fn delete(&self, ids: impl Into<Ids>) -> Result<proto::DeleteResponse> {
        self.collection.delete_rows(Some(&self.key), Some(convert::ids(ids.into())), None).await
    }

    /// Deletes all its rows, atomically. A tenant without rows is no error.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the collection has no shard key of this type.
    pub async fn drop_tenant(&self) -> Result<proto::DropTenantResponse> {
        let (client, name) = (self.collection.client(), self.collection.name());
        let message = proto::DropTenantRequest {
            database: client.database(),
            collection: name.to_owned(),
            key: Some(convert::key(&self.key)),
            options: client.write_options(),
        };
        let send = |link: Link, request| async move {
            link.rows().drop_tenant(request).await.map_err(|of| Feature::Scaling.explained(of))
        };
        let aim = client.aim_tenant(name, &self.key);
        client.call_aimed((aim, message), send, |answer| &answer.positions).await
    }
}

impl TenantPages {
    /// Sets the tenants per page, 1 to 16,384. Default: 1,000.
    #[must_use]
    pub fn page_tenants(mut self, count: u32) -> Self {
        self.message.limit = count;
        self
    }

    /// Begins behind this key.
    #[must_use]
    pub fn after(mut self, key: impl Into<KeyValue>) -> Self {
        self.message.after = Some(convert::key(&key.into().0));
        self
    }

    /// Sets the options of every page's read: consistency, partial answers.
    #[must_use]
    pub fn options(mut self, options: proto::ReadOptions) -> Self {
        self.message.options = Some(options);
        self
    }

    /// The rows that the pages so far lack, with one line per segment or shard.
    pub fn missing_rows(&self) -> &[String] {
        &self.missing_rows
    }

    /// The next page; none after the last.
    ///
    /// # Errors
    /// `INVALID_ARGUMENT` if the collection has no shard key. After other errors, call again to
    /// continue from the same page.
    pub async fn next_page(&mut self) -> Result<Option<Vec<TenantSize>>> {
        if !self.has_more {
            return Ok(None);
        }
        let (client, mut message) = (self.collection.client(), self.message.clone());
        let options = message.options.get_or_insert_default();
        let aim = client.aim_read(&message.collection, options, None);
        let send = |link: Link, request| async move {
            link.rows().list_tenants(request).await.map_err(|of| Feature::Scaling.explained(of))
        };
        let answer = client.call_aimed((aim, message), send, |answer| &answer.read_at).await?;
        let size = |tenant: &proto::Tenant| {
            let proto::Tenant { ref key, rows, bytes, shard } = *tenant;
            Some(TenantSize { key: Value::of(key.as_ref()?).into_key()?, rows, bytes, shard })
        };
        let page: Option<Vec<_>> = answer.tenants.iter().map(size).collect();
        let page = page.filter(|page| !page.is_empty() || !answer.has_more);
        let page = page.ok_or_else(|| client.answer_error("a page of tenants lacks a key"))?;
        self.has_more = answer.has_more;
        self.message.after = page.last().map(|last| convert::key(&last.key));
        self.missing_rows.extend(answer.missing_rows);
        self.missing_rows.sort_unstable();
        self.missing_rows.dedup();
        Ok(Some(page).filter(|page| !page.is_empty()))
    }

    /// The tenants of all pages that are left.
    ///
    /// # Errors
    /// As [`next_page`](Self::next_page).
    pub async fn all(&mut self) -> Result<Vec<TenantSize>> {
        let mut all = Vec::new();
        while let Some(page) = self.next_page().await? {
            all.extend(page);
        }
        Ok(all)
    }
}
