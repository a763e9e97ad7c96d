//! Recognises the JSON columns in a line of our own export.
//!
//! By its keys and values, a row with a column `payload` or `fields` equals a row of Qdrant or
//! Vespa, whose object is taken apart. A further key would reach every program that reads exports.
//! So the mark is white space, which parsers pass over.

use super::syntax::Member;

/// Stands between the key and the value of a JSON column in an export. Other writers that put a
/// space before the colon put one after it too, and do so for all keys.
pub const DOCUMENT_COLON: &str = " :";

/// Whether an export has marked this member of a row as a JSON column.
pub(super) fn is_document(row: &str, member: &Member<'_>) -> bool {
    let rest = row[..member.value.start].strip_suffix(DOCUMENT_COLON);
    let rest = rest.and_then(|rest| rest.strip_suffix('"')?.strip_suffix(&*member.key));
    rest.is_some_and(|rest| rest.ends_with(",\"") && rest.starts_with("{\"id\":"))
}

/// Whether a row begins like those of our exports. Earlier releases have marked no JSON columns.
pub(super) fn may_be_exported(row: &str) -> bool {
    row.strip_prefix("{\"id\":").is_some_and(|rest| !rest.starts_with(' '))
}
