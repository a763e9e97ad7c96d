//! The common parts of all cursors. The first byte gives the kind of walk. The cursor ends with the
//! name of the page's last row.

use vicinal_segment::columns::IdRef;
use vicinal_segment::{NameRef, RowName};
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

/// First byte of a cursor of the feed, which has no name.
pub(crate) const BY_CHANGE: u8 = 6;

/// First byte of a cursor of the kind [`BY_KEYS`] that also says which words get no typos.
pub(crate) const WITH_FOUND_WORDS: u8 = 7;

/// The first byte of a name with a key.
const KEYED: u8 = 2;

/// Appends a name. One with a key has [`KEYED`], the key's length (4 bytes) and the key before its id.
pub(crate) fn encode_name(NameRef { id, key }: NameRef<'_>, cursor: &mut Vec<u8>) {
    if let Some(key) = key {
        let mut bytes = Vec::new();
        encode_id(key, &mut bytes);
        cursor.push(KEYED);
        cursor.extend(u32::try_from(bytes.len()).expect("keys are short").to_le_bytes());
        cursor.extend(bytes);
    }
    encode_id(id, cursor);
}

/// Decodes the name at the end of a cursor.
pub(crate) fn decode_name(bytes: &[u8]) -> Option<RowName> {
    let Some(rest) = bytes.strip_prefix(&[KEYED]) else { return decode_id(bytes).map(RowName::Id) };
    let (len, rest) = rest.split_first_chunk()?;
    let (key, id) = rest.split_at_checked(u32::from_le_bytes(*len) as usize)?;
    Some(RowName::Keyed(decode_id(id)?, IdRef::from(&decode_id(key)?).to_key()))
}

/// Appends an id or a key: 0 and the number (8 bytes), or 1 and the text, which runs to the end.
fn encode_id(id: IdRef<'_>, cursor: &mut Vec<u8>) {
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

fn decode_id(bytes: &[u8]) -> Option<RowId> {
    let (kind, id) = bytes.split_first()?;
    match kind {
        0 => Some(RowId::Int(i64::from_le_bytes(id.try_into().ok()?))),
        1 => Some(RowId::Str(String::from_utf8(id.to_vec()).ok()?)),
        _ => None,
    }
}
