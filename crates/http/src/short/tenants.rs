//! The verbs that list and drop tenants.

use super::Asked;
use super::options::{Extent, Reading, Writing};
use super::writes::{Acknowledged, Deleted};
use crate::json::Raw;
use crate::reply::Reply;
use crate::rows::{Id, Tenant, Types, key_text, types_of};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use vicinal_api::v1;
use vicinal_types::{Result, Schema};

#[derive(Default, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct TenantPage {
    /// The tenants of a page. Default: 1,000.
    limit: u32,
    /// The page begins after this key. Give the `next` of the previous page.
    #[schemars(with = "Option<Id>")]
    after: Option<Raw>,
}

#[derive(Deserialize, JsonSchema)]
pub(super) struct DropTenant {
    /// The tenant. One without rows is no error.
    #[schemars(with = "Id")]
    key: Raw,
}

#[derive(Serialize, JsonSchema)]
pub(super) struct Tenants {
    /// In the order of their keys.
    tenants: Vec<TenantSize>,
    /// The type of `key`.
    types: Types,
    /// The `after` of the next page, or null after the last.
    next: Option<String>,
    #[serde(flatten)]
    extent: Extent,
}

#[derive(Serialize, JsonSchema)]
struct TenantSize {
    key: String,
    rows: u64,
    /// An estimate of the bytes of its vectors and other values.
    bytes: u64,
    shard: String,
}

pub(super) async fn tenants(asked: Asked, page: TenantPage, reading: Reading) -> Result<Reply> {
    let after = |schema: &Schema| {
        page.after.as_deref().map(|of| Tenant::of(schema, of, "after")).transpose()
    };
    let (schema, after) = asked.read(after).await?;
    let ((database, collection), options) = (asked.names(), reading.options()?);
    let after = after.as_ref().map(Tenant::value);
    let request =
        v1::ListTenantsRequest { database, collection, options, limit: page.limit, after };
    let v1::ListTenantsResponse { tenants, has_more, missing_rows, read_at } =
        asked.send(request).await?;
    let size = |v1::Tenant { key, rows, bytes, shard }| TenantSize {
        key: key_text(key),
        rows,
        bytes,
        shard: shard.to_string(),
    };
    let tenants: Vec<_> = tenants.into_iter().map(size).collect();
    let next = tenants.last().filter(|_| has_more).map(|last| last.key.clone());
    let kind = schema.shard_key().and_then(|key| types_of(&schema, |_| true).remove(&key.name));
    let types = kind.into_iter().map(|kind| ("key".to_owned(), kind)).collect();
    Ok(Reply::of(&Tenants { tenants, types, next, extent: Extent::new(missing_rows, &read_at) }))
}

pub(super) async fn drop_tenant(
    asked: Asked,
    DropTenant { key }: DropTenant,
    writing: Writing,
) -> Result<Reply> {
    let (_, tenant) = asked.read(|schema| Tenant::of(schema, &key, "key")).await?;
    let ((database, collection), options) = (asked.names(), asked.options(&writing));
    let request =
        v1::DropTenantRequest { database, collection, key: Some(tenant.value()), options };
    let v1::DropTenantResponse { deleted, positions, copies } = asked.send(request).await?;
    Ok(Reply::of(&Deleted {
        deleted,
        left_out: None,
        safety: Acknowledged::new(&positions, copies),
    }))
}
