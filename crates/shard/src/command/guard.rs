//! Guards: conditions on existing rows that are checked when a write is applied.

use super::Header;
use super::filter::{decode_filter, decode_part, filter_part};
use super::format::{self, CommandError, Envelope, Part, PartKind};
use crate::write::{Missing, UpsertCondition};
use bytes::Bytes;
use vicinal_filter::{Expression, Parameters, RowFilter, Value};
use vicinal_segment::CompiledFilter;
use vicinal_types::{CollectionSpec, ColumnId, Result, Schema, TenantKey, Version};

/// The conditions that decide which rows a write finds, and whether it writes.
#[derive(Default)]
pub(crate) struct Guard {
    /// Matches rows that have not expired at the command's time. `None` matches all.
    pub(crate) living: Option<Box<CompiledFilter>>,
    /// A filter that the live row of an id must pass.
    pub(crate) condition: Option<Box<CompiledFilter>>,
    /// Whether a row is left out if its id has no live row.
    pub(crate) existing_only: bool,
    /// The tenant of the ids of a delete or an update, if the collection has a shard key.
    pub(crate) key: Option<TenantKey>,
    /// The version that the row of each id must have.
    pub(crate) versions: Option<Vec<Version>>,
    /// The other rows that an upsert deletes.
    pub(crate) replaced: Option<Box<CompiledFilter>>,
}

impl Guard {
    /// The filters that the guard evaluates.
    pub(crate) fn filters(&self) -> impl Iterator<Item = &CompiledFilter> {
        self.living.iter().chain(&self.condition).chain(&self.replaced).map(|filter| &**filter)
    }
}

/// Encodes the filter for rows that have not expired at the command's time, if the collection's
/// rows expire.
///
/// # Errors
/// `Internal` if it does not fit the collection.
pub fn living_parts(header: &Header, spec: &CollectionSpec) -> Result<Vec<Part>> {
    let living = living(spec, header.time.wall_micros);
    let part = living.map(|filter| filter_part(header, &spec.schema, PartKind::Living, &filter));
    part.into_iter().collect()
}

/// Checks the condition of an upsert and writes it.
///
/// # Errors
/// `Invalid` with the place in the filter's text.
pub fn guard_parts(
    header: &Header,
    schema: &Schema,
    condition: &UpsertCondition,
) -> Result<Vec<Part>> {
    let filter = condition.filter.as_ref();
    let filter = filter.map(|filter| filter_part(header, schema, PartKind::Condition, filter));
    let mut parts: Vec<_> = filter.into_iter().collect::<Result<_>>()?;
    match condition.missing {
        Missing::Insert => {}
        Missing::LeaveOut => parts.push(Part {
            kind: PartKind::ExistingOnly,
            column: ColumnId(0),
            bytes: Bytes::new(),
        }),
    }
    Ok(parts)
}

/// Writes the version that the row of each id must have.
pub fn versions_part(versions: impl Iterator<Item = Version>) -> Part {
    Part { kind: PartKind::Versions, column: ColumnId(0), bytes: format::encode_versions(versions) }
}

/// The guard of a write.
pub(crate) fn decode_guard(
    envelope: &Envelope,
    parts: &[Part],
    schema: &Schema,
) -> Result<Guard, CommandError> {
    let find = |kind| parts.iter().find(|part| part.kind == kind);
    let filter = |kind| {
        let filter = find(kind).map(|part| decode_part(envelope, part, schema));
        filter.transpose().map(|filter| filter.map(Box::new))
    };
    Ok(Guard {
        living: filter(PartKind::Living)?,
        condition: filter(PartKind::Condition)?,
        replaced: find(PartKind::Filter)
            .map(|_| decode_filter(envelope, parts, schema).map(Box::new))
            .transpose()?,
        existing_only: find(PartKind::ExistingOnly).is_some(),
        key: find(PartKind::Key).map(super::key::decode_key).transpose()?,
        versions: find(PartKind::Versions)
            .map(|part| format::decode_versions(&part.bytes, envelope.rows as usize))
            .transpose()?,
    })
}

const MICROS: u64 = 1_000_000;

/// A filter for the rows that have not expired, or `None` if the collection's rows do not expire.
pub fn living(spec: &CollectionSpec, now_micros: u64) -> Option<RowFilter> {
    let column = &spec.ttl_column()?.name;
    Some(time_filter(&format!("`{column}` is null or `{column}` > {{second}}"), now_micros))
}

/// A filter for the rows that had expired at `then_micros`.
pub fn expired(spec: &CollectionSpec, then_micros: u64) -> Option<RowFilter> {
    let column = &spec.ttl_column()?.name;
    Some(time_filter(&format!("`{column}` <= {{second}}"), then_micros))
}

fn time_filter(text: &str, time_micros: u64) -> RowFilter {
    let expression = Expression::parse(text).expect("names of columns have no backticks");
    let second = i64::try_from(time_micros / MICROS * MICROS).unwrap_or(i64::MAX);
    let parameters = Parameters::from([("second".to_owned(), Value::Timestamp(second))]);
    RowFilter { expression, parameters }
}
