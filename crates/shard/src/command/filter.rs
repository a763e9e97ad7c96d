//! The filter of a write. It carries everything needed to evaluate it, because the schema may
//! change before the write is applied, or replayed after a crash.

use super::format::{self, CommandError, Envelope, Kind, Part, PartKind};
use super::{Header, NeededLevel};
use bytes::Bytes;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use vicinal_filter::{Expression, Filter, Grammar, RowFilter, Value};
use vicinal_segment::CompiledFilter;
use vicinal_types::{Column, ColumnId, ElementType, Error, Result, Schema};

/// The filter as JSON.
#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Body {
    /// The grammar version of the filter text.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    grammar: Option<u32>,
    /// Whether it needs [`NeededLevel::EXTENDED_FILTERS`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_extended: bool,
    /// Whether it needs [`NeededLevel::FILTER_FUNCTIONS`].
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    has_second_extension: bool,
    text: String,
    parameters: BTreeMap<String, Value>,
    /// The columns that it names, as they were declared when it was checked.
    columns: Vec<Column>,
}

/// Checks and encodes a delete by filter with its guard.
///
/// # Errors
/// `Invalid` with the place in the filter's text.
pub fn encode_delete_where(
    header: &Header,
    schema: &Schema,
    filter: &RowFilter,
    guard: Vec<Part>,
) -> Result<Bytes> {
    let mut parts = vec![filter_part(header, schema, PartKind::Filter, filter)?];
    parts.extend(guard);
    Ok(encode_write(header.envelope(Kind::DeleteWhere, 0), &parts))
}

/// Checks and encodes the filter of the other rows that an upsert deletes.
///
/// # Errors
/// `Invalid` with the place in the filter's text.
pub fn replaced_part(header: &Header, schema: &Schema, filter: &RowFilter) -> Result<Part> {
    filter_part(header, schema, PartKind::Filter, filter)
}

/// Encodes a write, with the level that its filters need.
pub(super) fn encode_write(mut envelope: Envelope, parts: &[Part]) -> Bytes {
    #[derive(Deserialize)]
    struct Mark {
        #[serde(default)]
        is_extended: bool,
        #[serde(default)]
        has_second_extension: bool,
    }
    let filters =
        parts.iter().filter(|of| matches!(of.kind, PartKind::Filter | PartKind::Condition));
    for mark in filters.filter_map(|part| serde_json::from_slice::<Mark>(&part.bytes).ok()) {
        if mark.has_second_extension {
            envelope.level = envelope.level.max(NeededLevel::FILTER_FUNCTIONS.level);
        } else if mark.is_extended {
            envelope.level = envelope.level.max(NeededLevel::EXTENDED_FILTERS.level);
        }
    }
    format::encode(&envelope, parts)
}

/// Checks a filter and writes it.
///
/// # Errors
/// `Invalid` with the place in the filter's text.
pub(super) fn filter_part(
    header: &Header,
    schema: &Schema,
    kind: PartKind,
    filter: &RowFilter,
) -> Result<Part> {
    let now = i64::try_from(header.time.wall_micros).unwrap_or(i64::MAX);
    // A replay may have another analyser.
    if !Filter::new(&filter.expression, schema, &filter.parameters, now)?.words().is_empty() {
        return Err(Error::invalid(
            "the filter of a write cannot test words; scroll with this filter, and write by id",
        ));
    }
    let names = filter.expression.column_names();
    let is_named = |column: &&Column| names.contains(&column.name.as_str());
    // Dropped vectors are not kept, so a replay could find other rows than the first run did.
    if let Some(column) = schema.vectors().map(|(column, _)| column).find(is_named) {
        let name = &column.name;
        return Err(Error::invalid(format!(
            "the filter of a write cannot test the vector column `{name}`; scroll with this filter, and write by id"
        )));
    }
    let body = Body {
        grammar: Grammar::CURRENT.number(),
        is_extended: filter.expression.is_extended(&filter.parameters),
        has_second_extension: filter.expression.has_second_extension(),
        text: filter.expression.text().to_owned(),
        parameters: filter.parameters.to_map(),
        columns: schema.columns().iter().filter(is_named).cloned().collect(),
    };
    let bytes = serde_json::to_vec(&body)
        .map_err(|error| Error::internal("a filter cannot be written").caused_by(error))?;
    Ok(Part { kind, column: ColumnId(0), bytes: bytes.into() })
}

/// Whether a write has a filter that [may be slow](Expression::may_be_slow).
pub(crate) fn has_slow_filter(parts: &[Part]) -> bool {
    #[derive(Deserialize)]
    struct Written {
        text: String,
    }
    let filters =
        parts.iter().filter(|of| matches!(of.kind, PartKind::Filter | PartKind::Condition));
    filters
        .filter_map(|part| serde_json::from_slice::<Written>(&part.bytes).ok())
        .any(|written| Expression::parse(&written.text).is_ok_and(|of| of.may_be_slow()))
}

/// Decodes the filter of a write by filter. It reads the columns that it was checked against.
/// Expired rows do not pass.
pub(crate) fn decode_filter(
    envelope: &Envelope,
    parts: &[Part],
    schema: &Schema,
) -> Result<CompiledFilter, CommandError> {
    let part = parts.iter().find(|part| part.kind == PartKind::Filter);
    let part = part.ok_or(CommandError::Wrong("list of parts"))?;
    let filter = decode_part(envelope, part, schema)?;
    let living = parts.iter().find(|part| part.kind == PartKind::Living);
    Ok(match living {
        None => filter,
        Some(living) => filter.and(decode_part(envelope, living, schema)?),
    })
}

/// Decodes the filter in any kind of part that holds one.
pub(super) fn decode_part(
    envelope: &Envelope,
    Part { bytes, .. }: &Part,
    schema: &Schema,
) -> Result<CompiledFilter, CommandError> {
    let wrong = || CommandError::Wrong("filter");
    let body: Body = serde_json::from_slice(bytes).map_err(|_| wrong())?;
    // A schema needs a vector column. It gets a name and a number that no other has.
    let is_free = |name: &String| body.columns.iter().all(|column| column.name != *name);
    let name = (0..=body.columns.len()).map(|number| format!("v{number}")).find(is_free);
    let vector = name
        .into_iter()
        .map(|name| Column::sparse(ColumnId(u32::MAX), name, ElementType::F32, true));
    let schema = Schema::new(schema.id_type(), vector.chain(body.columns).collect());
    let grammar = Grammar::from_number(body.grammar).ok_or_else(wrong)?;
    let filter = RowFilter {
        expression: Expression::parse_stored(&body.text, grammar).map_err(|_| wrong())?,
        parameters: body.parameters.into_iter().collect(),
    };
    CompiledFilter::of_log(&schema.map_err(|_| wrong())?, &filter, envelope.time.wall_micros)
        .map_err(|_| wrong())
}
