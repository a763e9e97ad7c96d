//! The cursor of an update in parts: a protobuf message, and then its hash in eight bytes.

use prost::Message as _;
use std::hash::{BuildHasher as _, RandomState};
use vicinal_api::v1;
use vicinal_api::v1::value::Kind;
use vicinal_engine::{IdRef, NameRef};
use vicinal_types::{Error, RequestId, Result, limits};
use xxhash_rust::xxh3::{xxh3_64, xxh3_128};

/// The range of one part.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Cursor {
    /// A hash of the collection, the filter, the key, the values and the row rule.
    #[prost(fixed64, tag = "1")]
    question: u64,
    /// Tells the update from an equal one. It goes up by one after each write.
    #[prost(fixed64, tag = "2")]
    nonce: u64,
    /// The value of `now()`.
    #[prost(int64, tag = "3")]
    pub(super) now_micros: i64,
    /// The rows that a part is planned with.
    #[prost(uint32, tag = "4")]
    pub(super) rows: u32,
    /// The cursor of a scroll that begins with the part.
    #[prost(bytes = "vec", tag = "5")]
    pub(super) after: Vec<u8>,
    /// That of one which begins behind it. Empty for the last part, which has no end.
    #[prost(bytes = "vec", tag = "6")]
    behind: Vec<u8>,
    /// The last name of the range, as a scroll shows it.
    #[prost(message, optional, tag = "7")]
    last_id: Option<v1::Value>,
    #[prost(message, optional, tag = "8")]
    last_key: Option<v1::Value>,
}

/// A name in the order of a scroll.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Stop<'a> {
    hash: u64,
    name: NameRef<'a>,
}

impl Cursor {
    /// The first part, whose end is still to be fixed.
    pub(super) fn first(question: u64, now_micros: u64, rows: u32) -> Self {
        let nonce = RandomState::new().hash_one(now_micros);
        let now_micros = i64::try_from(now_micros).unwrap_or(i64::MAX);
        Self { question, nonce, now_micros, rows, ..Self::default() }
    }

    /// # Errors
    /// `Invalid` if it is none, or belongs to another update.
    pub(super) fn read(bytes: &[u8], question: u64) -> Result<Self> {
        let cursor = bytes
            .split_last_chunk()
            .filter(|(message, hash)| xxh3_64(message) == u64::from_le_bytes(**hash))
            .and_then(|(message, _)| Self::decode(message).ok())
            .filter(|cursor| (1..=limits::FETCH_ROWS_MAX / 2).contains(&(cursor.rows as usize)));
        match cursor {
            Some(cursor) if cursor.question == question => Ok(cursor),
            Some(_) => Err(Error::invalid(
                "the cursor belongs to an update with another collection, filter, tenant or values, or under another row rule; repeat those, or leave it out to start over",
            )),
            None => Err(Error::invalid(
                "the cursor is not one that an update returned; leave it out to start over",
            )),
        }
    }

    pub(super) fn write(&self) -> Vec<u8> {
        let mut bytes = self.encode_to_vec();
        bytes.extend(xxh3_64(&bytes).to_le_bytes());
        bytes
    }

    /// It does not depend on the range, so a run from an old cursor meets the ids of all later writes.
    pub(super) fn request_id(&self) -> RequestId {
        let both = [self.question, self.nonce].map(u64::to_le_bytes);
        RequestId(xxh3_128(both.as_flattened()).to_le_bytes())
    }

    /// The same part with the end of a scroll's page.
    pub(super) fn ending_with(self, last: Option<NameRef<'_>>, behind: &[u8]) -> Self {
        let last = last.filter(|_| !behind.is_empty());
        let value = |id: IdRef<'_>| v1::Value {
            kind: Some(match id {
                IdRef::Int(id) => Kind::IntValue(id),
                IdRef::Str(id) => Kind::StringValue(id.to_owned()),
            }),
        };
        Self {
            behind: behind.to_vec(),
            last_id: last.map(|name| value(name.id)),
            last_key: last.and_then(|name| name.key).map(value),
            ..self
        }
    }

    /// A part from the same place, for the next write.
    pub(super) fn again(self) -> Self {
        Self { nonce: self.nonce.wrapping_add(1), ..self }
    }

    /// The part behind it, whose end is still to be fixed. None after the last.
    pub(super) fn following(self) -> Option<Self> {
        (!self.behind.is_empty()).then(|| Self { after: self.behind.clone(), ..self.again() })
    }

    /// A part from the same place with half of so many rows.
    pub(super) fn halved(self, rows: usize) -> Self {
        Self {
            rows: u32::try_from(rows).map_or(self.rows, |rows| rows.min(self.rows)).div_ceil(2),
            ..self.again()
        }
    }

    /// Whether a name that follows the part's beginning lies in it.
    pub(super) fn has(&self, name: NameRef<'_>) -> bool {
        self.last().is_none_or(|last| Stop::of(name) <= last)
    }

    /// Whether a scroll that has come to a name has seen all of the part.
    pub(super) fn is_reached_by(&self, name: NameRef<'_>) -> bool {
        self.last().is_some_and(|last| Stop::of(name) >= last)
    }

    fn last(&self) -> Option<Stop<'_>> {
        let id = id_of(self.last_id.as_ref()?)?;
        Some(Stop::of(NameRef { id, key: self.last_key.as_ref().and_then(id_of) }))
    }
}

impl<'a> Stop<'a> {
    fn of(name: NameRef<'a>) -> Self {
        Self { hash: name.id.hash(), name }
    }
}

fn id_of(value: &v1::Value) -> Option<IdRef<'_>> {
    match value.kind.as_ref()? {
        Kind::IntValue(id) => Some(IdRef::Int(*id)),
        Kind::StringValue(id) => Some(IdRef::Str(id)),
        Kind::BoolValue(_) | Kind::DoubleValue(_) | Kind::ListValue(_) => None,
    }
}
