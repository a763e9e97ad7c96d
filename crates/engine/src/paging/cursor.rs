//! The common parts of all cursors. The first byte gives the kind of walk. The cursor ends with the
//! id of the page's last row.

use vicinal_segment::columns::IdRef;
use vicinal_types::RowId;

/// First byte of a cursor over rows in id hash order.
pub(crate) const BY_HASH: u8 = 1;

/// First byte of a cursor over rows in the order of a column.
pub(crate) const BY_COLUMN: u8 = 2;

/// First byte of a cursor over rows in score order.
pub(crate) const BY_SCORE: u8 = 3;

/// First byte of a cursor over rows in id order.
pub(crate) const BY_ID: u8 = 4;

/// First byte of a cursor over rows in the order of their scores for a text or a sparse vector.
pub(crate) const BY_KEYS: u8 = 5;

/// Appends an id: 0 and the number (8 bytes), or 1 and the text, which runs to the end.
pub(crate) fn encode_id(id: IdRef<'_>, cursor: &mut Vec<u8>) {
    match id {
        IdRef::Int(id) => {
            cursor.push(0);
            cursor.extend_from_slice(&id.to_le_bytes());
        }
        IdRef::Str(id) => {
            cursor.push(1);
            cursor.extend_from_slice(id.as_bytes());
        }
    }
}

/// Decodes the id at the end of a cursor.
pub(crate) fn decode_id(bytes: &[u8]) -> Option<RowId> {
    let (kind, id) = bytes.split_first()?;
    match kind {
        0 => Some(RowId::Int(i64::from_le_bytes(id.try_into().ok()?))),
        1 => Some(RowId::Str(String::from_utf8(id.to_vec()).ok()?)),
        _ => None,
    }
}

/// Borrows the id where a page ended.
pub(crate) fn id_of(id: &RowId) -> IdRef<'_> {
    match id {
        RowId::Int(id) => IdRef::Int(*id),
        RowId::Str(id) => IdRef::Str(id),
    }
}
