//! Lists of tenants over several parts, and the keys of merged rows.

use super::columns::Pick;
use super::{lines, malformed};
use crate::convert;
use vicinal_api::v1;
use vicinal_api::v1::column_values::Values;
use vicinal_engine::{CollectionHandle, IdRef};
use vicinal_types::Result;

/// Reads a page of tenants. Each lies in one part, and every part reads a page from the same key.
pub(crate) fn list_tenants(
    _: &CollectionHandle,
    request: v1::ListTenantsRequest,
    answers: Vec<v1::ListTenantsResponse>,
) -> Result<v1::ListTenantsResponse> {
    let limit = convert::list_tenants_in(&request)?.limit;
    let missing_rows = lines(answers.iter().map(|part| &part.missing_rows));
    let has_more = answers.iter().any(|part| part.has_more);
    let keyed = |tenant: v1::Tenant| {
        Ok((convert::key_in(tenant.key.clone().ok_or_else(malformed)?)?, tenant))
    };
    let all = answers.into_iter().flat_map(|part| part.tenants).map(keyed);
    let mut all = all.collect::<Result<Vec<_>>>()?;
    all.sort_by(|(a, _), (b, _)| a.cmp(b));
    Ok(v1::ListTenantsResponse {
        has_more: has_more || all.len() > limit,
        tenants: all.into_iter().take(limit).map(|(_, tenant)| tenant).collect(),
        missing_rows,
        ..Default::default()
    })
}

/// Copies the keys of the picked rows, if the answers have keys.
pub(super) fn take(
    parts: &[Option<&v1::ColumnValues>],
    picks: &[Pick],
) -> Result<Option<v1::ColumnValues>> {
    let Some(first) = parts.iter().flatten().next() else { return Ok(None) };
    let (mut ints, mut texts) = (Vec::new(), Vec::new());
    for &(part, row) in picks {
        match convert::key_of(parts[part], row).ok_or_else(malformed)? {
            IdRef::Int(key) => ints.push(key),
            IdRef::Str(key) => texts.push(key.to_owned()),
        }
    }
    let values = Some(if matches!(first.values, Some(Values::Strings(_))) {
        Values::Strings(v1::StringValues { values: texts })
    } else {
        Values::Ints(v1::IntValues { values: ints })
    });
    Ok(Some(v1::ColumnValues { name: first.name.clone(), values, nulls: Vec::new() }))
}
