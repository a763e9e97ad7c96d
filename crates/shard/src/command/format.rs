//! A command of a Raft log entry.
//!
//! | offset | bytes | field                                                   |
//! |-------:|------:|---------------------------------------------------------|
//! |      0 |     2 | format version, 1                                       |
//! |      2 |     1 | kind: 1 insert, 2 upsert, 3 delete, 4 delete by filter, |
//! |        |       | 5 update, 6 fence, 7 layout, 8 split, 16 catalogue      |
//! |      3 |     1 | 1 if a request id is given                              |
//! |      4 |     4 | feature level that a node needs to apply it: 5 if it    |
//! |        |       | has a part of kind 10, 4 if it                          |
//! |        |       | has parts 7 to 9,    3 for an update, 2 for a delete by |
//! |        |       | filter, 7 for a fence or layout, 12 for a split, else   |
//! |        |       | 1; more if the                                          |
//! |        |       | content of its parts needs more: 9 for a long text, 13  |
//! |        |       | or 14 for an extended filter, 15 for parts 14 and 15    |
//! |      8 |     4 | database                                                |
//! |     12 |     4 | collection                                              |
//! |     16 |     4 | schema version of the rows                              |
//! |     20 |     4 | rows; of an update by filter: how many it may be of     |
//! |     24 |    16 | request id, or zero                                     |
//! |     40 |     8 | its maker's wall clock, microseconds since 1970 UTC     |
//! |     48 |     4 | number of parts                                         |
//! |     52 |     8 | the time that orders commands, or zero if it is the     |
//! |        |       | wall clock's; programs that do not know it pass it over |
//! |     60 |     3 | the first version of Vicinal that has the level: major, |
//! |        |       | minor, patch; zero for levels up to 4                   |
//! |     63 |     1 | of a write: the split count of the shard that it was    |
//! |        |       | cut for, modulo 256                                     |
//! |     64 |  16·n | parts: kind (4), column (4), length (8)                 |
//! |      … |     … | the parts' bytes, each starting at a multiple of 64     |
//! |      … |     4 | the digest of its request, or nothing; programs that do |
//! |        |       | not know it pass it over                                |
//! |      … |     8 | or, of an undo: the first log index that it takes back  |
//!
//! Parts: 1 ids (a column), 2 vectors (rows × row bytes), 3 norms (rows × f32),
//! 4 scalars (a column), 5 text (JSON of a fence, a layout or a catalogue command), 6 filter (JSON of its
//! text, its parameters and the columns that it names), 7 condition (a filter that the
//! live rows of the ids must pass), 8 existing only (empty: ids without a live row are
//! left out), 9 living (a filter that rows pass which have not expired). An update has ids or a filter, and the columns that it sets, in the latter
//! case with one row. Columns are in the form of `columns::format`. Integers are
//! little-endian.
//!
//! Part 10 marks the rows without a vector in a nullable column: one bit a row, in words of 64 bits.
//! These rows have placeholders in parts 2 and 3. An insert or upsert without part 2 for such a
//! column has no vectors in it.
//!
//! Part 12 is a column of one value: the shard key of the ids of a delete or an update.
//!
//! Part 13 is empty, and needs level 14. It makes an update fill in vectors: the values of its column
//! are not set, and a row is left out unless it has its value and lacks the vectors.
//!
//! Part 14 has a version for each id: log index (8), ordinal (4). A row is left out unless it has that
//! version. Index 0 stands for no row.
//!
//! Part 15 holds values that an update copies, so that nobody needs the store to apply it. It is a
//! command of its own: an upsert with part 14 in the place of ids. An empty one says that they are too
//! many. There may be several.
//!
//! With level 16, an upsert may have part 6: it then deletes the other rows that pass. An update may have
//! several parts 13.

mod additions;

pub(crate) use additions::{decode_versions, digest_of, encode_versions, undone_by, with_parts};
pub use additions::{with_digest, with_undone};

use super::clock::CommandTime;
use bytes::Bytes;
use std::ops::Range;
use vicinal_filter::Grammar;
use vicinal_types::{Bitmap, CollectionId, ColumnId, DatabaseId, RequestId};

/// The version of this encoding.
pub const VERSION: u16 = 1;

/// The highest feature level that this node can apply. The catalogue decides which may be written.
pub const FEATURE_LEVEL: u32 = 18;

/// The first Vicinal version that supports each feature level, starting at level 1. A new level
/// gets the next release's version. Levels of the first release have zeros.
const SINCE: [[u8; 3]; FEATURE_LEVEL as usize] = [
    [0; 3],
    [0; 3],
    [0; 3],
    [0; 3],
    [0, 8, 0],
    [0, 9, 0],
    [0, 10, 0],
    [0, 12, 0],
    [0, 13, 0],
    [0, 15, 0],
    [0, 19, 0],
    [0, 21, 0],
    [0, 22, 0],
    [0, 23, 0],
    [0, 26, 0],
    [0, 30, 0],
    [0, 36, 0],
    [0, 36, 0],
];

const FORMAT: Range<usize> = 0..2;
const KIND: usize = FORMAT.end;
const HAS_REQUEST: usize = KIND + 1;
const LEVEL: Range<usize> = HAS_REQUEST + 1..HAS_REQUEST + 5;
const DATABASE: Range<usize> = LEVEL.end..LEVEL.end + 4;
const COLLECTION: Range<usize> = DATABASE.end..DATABASE.end + 4;
const SCHEMA: Range<usize> = COLLECTION.end..COLLECTION.end + 4;
const ROWS: Range<usize> = SCHEMA.end..SCHEMA.end + 4;
const REQUEST: Range<usize> = ROWS.end..ROWS.end + 16;
const TIME: Range<usize> = REQUEST.end..REQUEST.end + 8;
const PARTS: Range<usize> = TIME.end..TIME.end + 4;
const ORDER: Range<usize> = PARTS.end..PARTS.end + 8;
const SINCE_VERSION: Range<usize> = ORDER.end..ORDER.end + 3;
const SPLITS: usize = SINCE_VERSION.end;
const HEADER_BYTES: usize = SPLITS + 1;
const PART_BYTES: usize = 16;
const ALIGNMENT: usize = 64;
const _: () = assert!(HEADER_BYTES == 64, "the table above says so");

/// The operation that a command performs.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// Adds rows with new ids.
    Insert,
    /// Adds or replaces rows.
    Upsert,
    /// Deletes rows by id.
    Delete,
    /// Deletes rows by a filter.
    DeleteWhere,
    /// Sets columns of existing rows.
    Update,
    /// Gives a replicated shard its schema.
    Fence,
    /// Changes the segments of a replicated shard.
    Layout,
    /// Gives the upper slots of a shard to a new one.
    Split,
    /// Changes the catalogue.
    Catalogue,
}

/// The fixed part of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Envelope {
    /// The operation.
    pub kind: Kind,
    /// The database.
    pub database: DatabaseId,
    /// The collection.
    pub collection: CollectionId,
    /// The version of the schema that the command was checked against.
    pub schema_version: u32,
    /// The number of rows.
    pub rows: u32,
    /// The id by which a retry is recognised.
    pub request: Option<RequestId>,
    /// When the command was made.
    pub time: CommandTime,
    /// The feature level that the contents of the parts require.
    pub level: u32,
}

/// The fields by which a leader judges a write before it proposes it.
pub(crate) struct Stamp {
    pub(crate) schema_version: u32,
    pub(crate) wall_micros: u64,
    /// Whether rows that have expired by that time count as absent.
    pub(crate) has_expiry: bool,
}

/// The kind of data in a part of a command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PartKind {
    /// The ids of the rows.
    Ids,
    /// One vector column.
    Vectors,
    /// The original lengths of the vectors of a cosine column.
    Norms,
    /// One scalar column.
    Scalars,
    /// A fence, a layout or a change of the catalogue, as JSON.
    Text,
    /// The filter that selects the rows.
    Filter,
    /// The filter that an existing row must pass.
    Condition,
    /// Marks a write that adds no new ids.
    ExistingOnly,
    /// The filter that rows pass until they expire.
    Living,
    /// The rows without a vector in a column.
    NullVectors,
    /// The shard key of the ids.
    Key,
    /// Marks the column of the texts that the vectors of an update were made of.
    Source,
    /// The versions that the rows of the ids must have.
    Versions,
    /// Values that an update copies.
    Carried,
}

/// A named piece of a command's body.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Part {
    /// The meaning of the bytes.
    pub kind: PartKind,
    /// The column, if the part holds one.
    pub column: ColumnId,
    /// The contents.
    pub bytes: Bytes,
}

/// Why bytes are not a command.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub enum CommandError {
    /// The encoding is newer than this program.
    #[error("the command has format version {found}, this program reads version {VERSION}")]
    Version {
        /// The version of the command.
        found: u16,
    },
    /// The command needs a feature that this program lacks.
    #[error(
        "the command needs feature level {found}, which Vicinal has since version {}.{}.{}; this is version {}, which has {FEATURE_LEVEL}: start a later one",
        .since[0], .since[1], .since[2], vicinal_types::release()
    )]
    Level {
        /// The feature level of the command.
        found: u32,
        /// The first release with that level.
        since: [u8; 3],
    },
    /// The named part is malformed.
    #[error("the command's {0} is not valid")]
    Wrong(&'static str),
}

impl Kind {
    fn code(self) -> u8 {
        match self {
            Self::Insert => 1,
            Self::Upsert => 2,
            Self::Delete => 3,
            Self::DeleteWhere => 4,
            Self::Update => 5,
            Self::Fence => 6,
            Self::Layout => 7,
            Self::Split => 8,
            Self::Catalogue => 16,
        }
    }

    /// The feature level needed to apply this kind of command.
    fn level(self) -> u32 {
        match self {
            Self::Insert | Self::Upsert | Self::Delete | Self::Catalogue => 1,
            Self::DeleteWhere => 2,
            Self::Update => 3,
            Self::Fence | Self::Layout => 7,
            Self::Split => 12,
        }
    }

    fn from_code(code: u8) -> Option<Self> {
        let all = [
            Self::Insert,
            Self::Upsert,
            Self::Delete,
            Self::DeleteWhere,
            Self::Update,
            Self::Fence,
            Self::Layout,
            Self::Split,
            Self::Catalogue,
        ];
        all.into_iter().find(|kind| kind.code() == code)
    }
}

impl PartKind {
    fn code(self) -> u32 {
        match self {
            Self::Ids => 1,
            Self::Vectors => 2,
            Self::Norms => 3,
            Self::Scalars => 4,
            Self::Text => 5,
            Self::Filter => 6,
            Self::Condition => 7,
            Self::ExistingOnly => 8,
            Self::Living => 9,
            Self::NullVectors => 10,
            Self::Key => 12,
            Self::Source => 13,
            Self::Versions => 14,
            Self::Carried => 15,
        }
    }

    /// The feature level needed to apply a command with this kind of part.
    fn level(self) -> u32 {
        let of_filters = match Grammar::CURRENT {
            Grammar::First => 1,
        };
        match self {
            Self::Ids | Self::Vectors | Self::Norms | Self::Scalars | Self::Text => 1,
            Self::Filter => of_filters,
            Self::ExistingOnly => 4,
            Self::NullVectors => 5,
            Self::Key => 12,
            Self::Source => 14,
            Self::Versions | Self::Carried => 15,
            Self::Condition | Self::Living => of_filters.max(4),
        }
    }

    fn from_code(code: u32) -> Option<Self> {
        let all = [
            Self::Ids,
            Self::Vectors,
            Self::Norms,
            Self::Scalars,
            Self::Text,
            Self::Filter,
            Self::Condition,
            Self::ExistingOnly,
            Self::Living,
            Self::NullVectors,
            Self::Key,
            Self::Source,
            Self::Versions,
            Self::Carried,
        ];
        all.into_iter().find(|kind| kind.code() == code)
    }
}

/// Writes a command.
pub(crate) fn encode(envelope: &Envelope, parts: &[Part]) -> Bytes {
    let table_end = HEADER_BYTES + parts.len() * PART_BYTES;
    let body: usize = parts.iter().map(|part| part.bytes.len().next_multiple_of(ALIGNMENT)).sum();
    let mut out = Vec::with_capacity(table_end.next_multiple_of(ALIGNMENT) + body + 4);
    out.resize(HEADER_BYTES, 0);
    let request = envelope.request.map_or([0; 16], |request| request.0);
    let parts_len = u32::try_from(parts.len()).expect("a schema's columns are few");
    let of_parts = parts.iter().map(|part| part.kind.level());
    let level = of_parts.fold(envelope.kind.level().max(envelope.level), u32::max);
    let CommandTime { wall_micros, order_micros } = envelope.time;
    let order = if order_micros == wall_micros { 0 } else { order_micros };
    out[FORMAT].copy_from_slice(&VERSION.to_le_bytes());
    out[KIND] = envelope.kind.code();
    out[HAS_REQUEST] = u8::from(envelope.request.is_some());
    out[LEVEL].copy_from_slice(&level.to_le_bytes());
    out[DATABASE].copy_from_slice(&envelope.database.0.to_le_bytes());
    out[COLLECTION].copy_from_slice(&envelope.collection.0.to_le_bytes());
    out[SCHEMA].copy_from_slice(&envelope.schema_version.to_le_bytes());
    out[ROWS].copy_from_slice(&envelope.rows.to_le_bytes());
    out[REQUEST].copy_from_slice(&request);
    out[TIME].copy_from_slice(&wall_micros.to_le_bytes());
    out[ORDER].copy_from_slice(&order.to_le_bytes());
    out[PARTS].copy_from_slice(&parts_len.to_le_bytes());
    out[SINCE_VERSION].copy_from_slice(&SINCE[level as usize - 1]);
    for part in parts {
        out.extend_from_slice(&part.kind.code().to_le_bytes());
        out.extend_from_slice(&part.column.0.to_le_bytes());
        out.extend_from_slice(&(part.bytes.len() as u64).to_le_bytes());
    }
    for part in parts {
        out.resize(out.len().next_multiple_of(ALIGNMENT), 0);
        out.extend_from_slice(&part.bytes);
    }
    out.into()
}

/// The feature level of a command that this program has encoded.
pub(crate) fn level_of(command: &[u8]) -> u32 {
    u32::from_le_bytes(field(command, LEVEL))
}

/// Whether a command is a fence.
pub(crate) fn is_fence(command: &[u8]) -> bool {
    command.get(KIND) == Some(&Kind::Fence.code())
}

/// Whether a command may change which of the following writes are refused.
pub fn is_barrier(command: &[u8]) -> bool {
    is_fence(command) || command.get(KIND) == Some(&Kind::Split.code())
}

/// Notes in a write the split count of its shard.
pub fn cut_for(command: Bytes, splits: u32) -> Bytes {
    if is_cut_for(&command, splits) {
        return command;
    }
    let mut command = bytes::BytesMut::from(command);
    command[SPLITS] = splits.to_le_bytes()[0];
    command.freeze()
}

/// Whether a write was made for a shard with this split count.
pub(crate) fn is_cut_for(command: &[u8], splits: u32) -> bool {
    command.get(SPLITS) == Some(&splits.to_le_bytes()[0])
}

/// Whether a command is an update, by one byte.
pub fn is_update(command: &[u8]) -> bool {
    command.get(KIND) == Some(&Kind::Update.code())
}

/// Reads the stamp of a command.
pub(crate) fn stamp_of(command: &[u8]) -> Result<Stamp, CommandError> {
    let header = check(command)?;
    let count = u32::from_le_bytes(field(header, PARTS)) as usize;
    let mut table = command[HEADER_BYTES..].as_chunks::<PART_BYTES>().0.iter().take(count);
    Ok(Stamp {
        schema_version: u32::from_le_bytes(field(header, SCHEMA)),
        wall_micros: u64::from_le_bytes(field(header, TIME)),
        has_expiry: table.any(|entry| entry[..4] == PartKind::Living.code().to_le_bytes()),
    })
}

/// Checks that this program is able to apply a command.
///
/// # Errors
/// [`CommandError`] if this program is too old.
pub fn check(bytes: &[u8]) -> Result<&[u8], CommandError> {
    let header = bytes.get(..HEADER_BYTES).ok_or(CommandError::Wrong("length"))?;
    let found = u16::from_le_bytes(field(header, FORMAT));
    if found != VERSION {
        return Err(CommandError::Version { found });
    }
    let found = u32::from_le_bytes(field(header, LEVEL));
    if found > FEATURE_LEVEL {
        return Err(CommandError::Level { found, since: field(header, SINCE_VERSION) });
    }
    Ok(header)
}

/// Reads a command; the parts share the entry's bytes.
///
/// # Errors
/// [`CommandError`]; hostile bytes never panic.
pub fn decode(bytes: &Bytes) -> Result<(Envelope, Vec<Part>), CommandError> {
    let header = check(bytes)?;
    let request = RequestId(field(header, REQUEST));
    let wall_micros = u64::from_le_bytes(field(header, TIME));
    let order = u64::from_le_bytes(field(header, ORDER));
    let order_micros = if order == 0 { wall_micros } else { order };
    let envelope = Envelope {
        kind: Kind::from_code(header[KIND]).ok_or(CommandError::Wrong("kind"))?,
        database: DatabaseId(u32::from_le_bytes(field(header, DATABASE))),
        collection: CollectionId(u32::from_le_bytes(field(header, COLLECTION))),
        schema_version: u32::from_le_bytes(field(header, SCHEMA)),
        rows: u32::from_le_bytes(field(header, ROWS)),
        request: (header[HAS_REQUEST] == 1).then_some(request),
        time: CommandTime { wall_micros, order_micros },
        level: u32::from_le_bytes(field(header, LEVEL)),
    };
    let count = u32::from_le_bytes(field(header, PARTS)) as usize;
    let table = count
        .checked_mul(PART_BYTES)
        .and_then(|len| bytes.get(HEADER_BYTES..HEADER_BYTES.checked_add(len)?))
        .ok_or(CommandError::Wrong("table of parts"))?;
    let mut at = HEADER_BYTES + table.len();
    let mut parts = Vec::with_capacity(count);
    for entry in table.as_chunks::<PART_BYTES>().0 {
        let kind = PartKind::from_code(u32::from_le_bytes(field(entry, 0..4)));
        let len = usize::try_from(u64::from_le_bytes(field(entry, 8..16))).ok();
        at = at.next_multiple_of(ALIGNMENT);
        let end = len.and_then(|len| at.checked_add(len)).filter(|end| *end <= bytes.len());
        parts.push(Part {
            kind: kind.ok_or(CommandError::Wrong("part kind"))?,
            column: ColumnId(u32::from_le_bytes(field(entry, 4..8))),
            bytes: bytes.slice(at..end.ok_or(CommandError::Wrong("part length"))?),
        });
        at += parts.last().map_or(0, |part| part.bytes.len());
    }
    Ok((envelope, parts))
}

/// Writes a set of rows.
pub(super) fn encode_bitmap(rows: &Bitmap) -> Bytes {
    rows.words().iter().flat_map(|word| word.to_le_bytes()).collect()
}

/// Reads a set over `len` rows.
pub(super) fn decode_bitmap(bytes: &[u8], len: usize) -> Result<Bitmap, CommandError> {
    if bytes.len() != len.div_ceil(64) * 8 {
        return Err(CommandError::Wrong("list of null vectors"));
    }
    let words = bytes.as_chunks().0.iter().map(|word| u64::from_le_bytes(*word));
    Ok(Bitmap::from_words(words.collect(), len))
}

fn field<const N: usize>(header: &[u8], at: Range<usize>) -> [u8; N] {
    header[at].try_into().expect("the offsets above are N apart")
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn example() -> (Envelope, Vec<Part>) {
        let envelope = Envelope {
            kind: Kind::Upsert,
            database: DatabaseId(1),
            collection: CollectionId(2),
            schema_version: 3,
            rows: 4,
            request: Some(RequestId([5; 16])),
            time: CommandTime { wall_micros: 6, order_micros: 6 },
            level: 1,
        };
        let part =
            |kind, column, len| Part { kind, column: ColumnId(column), bytes: vec![9; len].into() };
        (
            envelope,
            vec![
                part(PartKind::Ids, 0, 100),
                part(PartKind::Vectors, 1, 64),
                part(PartKind::Scalars, 2, 0),
            ],
        )
    }

    #[test]
    fn a_command_comes_back() {
        let (envelope, parts) = example();
        let bytes = encode(&envelope, &parts);
        assert_eq!(decode(&bytes).expect("what was encoded"), (envelope, parts.clone()));
        let time = CommandTime { wall_micros: 6, order_micros: 7 };
        let envelope = Envelope { time, ..envelope };
        let bytes = encode(&envelope, &parts);
        assert_eq!(decode(&bytes).expect("what was encoded"), (envelope, parts));
    }

    #[test]
    fn the_layout_of_version_1_never_changes() {
        let (envelope, parts) = example();
        let bytes = encode(&envelope, &parts);
        assert_eq!(
            xxhash_rust::xxh3::xxh3_64(&bytes),
            10_762_315_124_663_407_354,
            "logs hold this form"
        );
    }

    #[test]
    fn null_vectors_have_a_fixed_layout_and_need_level_5() {
        let nulls = Bitmap::from_words(vec![0b1001], 4);
        let part =
            Part { kind: PartKind::NullVectors, column: ColumnId(2), bytes: encode_bitmap(&nulls) };
        let bytes = encode(&example().0, &[part]);
        assert_eq!(bytes[LEVEL], [5, 0, 0, 0]);
        assert_eq!(bytes[SINCE_VERSION], [0, 8, 0]);
        assert_eq!(bytes[64..72], [10, 0, 0, 0, 2, 0, 0, 0]);
        assert_eq!(bytes[128..], [9, 0, 0, 0, 0, 0, 0, 0]);
        assert_eq!(decode_bitmap(&bytes[128..], 4), Ok(nulls));
        assert!(decode_bitmap(&bytes[128..], 65).is_err());
    }

    proptest! {
        #[test]
        fn damaged_bytes_are_an_error_or_a_command(at in 0usize..400, bit in 0u8..8, cut in 0usize..400) {
            let (envelope, parts) = example();
            let mut bytes = encode(&envelope, &parts).to_vec();
            let len = bytes.len();
            bytes[at % len] ^= 1 << bit;
            bytes.truncate(cut.max(1).min(len));
            let _ = decode(&bytes.into());
        }
    }
}
