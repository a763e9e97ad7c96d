//! The keys of tenants in requests and answers.

use super::{ids_of, partial_ok_in};
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_api::v1::value::Kind;
use vicinal_engine::{Collection, CollectionHandle, IdRef, ListTenants, NameRef, Tenant};
use vicinal_types::{Error, Ids, Result, TenantKey};

/// The default number of tenants on a page.
const TENANTS_DEFAULT: u32 = 1_000;

/// Parses a key. The engine checks that it fits the collection.
pub(crate) fn key_in(key: v1::Value) -> Result<TenantKey> {
    match key.kind {
        Some(Kind::IntValue(key)) => Ok(TenantKey::Int(key)),
        Some(Kind::StringValue(key)) => Ok(TenantKey::Str(key)),
        Some(Kind::BoolValue(_) | Kind::DoubleValue(_) | Kind::ListValue(_)) | None => Err(
            Error::invalid("a key is a string or an integer; set `string_value` or `int_value`"),
        ),
    }
}

/// The collection for a request that may name its tenant.
pub(crate) fn keyed(
    collection: CollectionHandle,
    key: Option<&v1::Value>,
) -> Result<CollectionHandle> {
    match key {
        None => Ok(collection),
        Some(key) => collection.with_key(key_in(key.clone())?),
    }
}

/// The keys of an answer's rows, as a column.
pub(crate) fn keys_out(collection: &Collection, keys: Option<Ids>) -> Option<v1::ColumnValues> {
    let values = Some(match keys? {
        Ids::Int(values) => Values::Ints(v1::IntValues { values }),
        Ids::Str(values) => Values::Strings(v1::StringValues { values }),
    });
    let name = collection.spec.schema.shard_key()?.name.clone();
    Some(v1::ColumnValues { name, values, nulls: Vec::new() })
}

/// Borrows the key of a row of an answer, if that has keys.
pub(crate) fn key_of(keys: Option<&v1::ColumnValues>, row: usize) -> Option<IdRef<'_>> {
    let values = keys?.values.as_ref()?;
    if let Values::Ints(keys) = values {
        return keys.values.get(row).copied().map(IdRef::Int);
    }
    let Values::Strings(keys) = values else { return None };
    keys.values.get(row).map(|key| IdRef::Str(key))
}

/// Borrows the names of some hits.
pub(crate) fn names_of(hits: &v1::Hits) -> Vec<NameRef<'_>> {
    let ids = ids_of(hits.ids.as_ref()).into_iter().enumerate();
    ids.map(|(row, id)| NameRef { id, key: key_of(hits.keys.as_ref(), row) }).collect()
}

/// Parses the request for a page of tenants. The engine checks the limit.
pub(crate) fn list_tenants_in(request: &v1::ListTenantsRequest) -> Result<ListTenants> {
    Ok(ListTenants {
        after: request.after.clone().map(key_in).transpose()?,
        limit: if request.limit == 0 { TENANTS_DEFAULT } else { request.limit } as usize,
        partial_ok: partial_ok_in(request.options.as_ref()),
    })
}

pub(crate) fn tenant_out(Tenant { key, rows, bytes, shard }: Tenant) -> v1::Tenant {
    v1::Tenant { key: Some(key.into()), rows, bytes, shard: shard.0 }
}
