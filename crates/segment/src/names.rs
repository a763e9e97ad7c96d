//! What names a row: its id, and its key if the collection has a shard key.

use crate::columns::{IdRef, id_ref, request_id};
use crate::rows::Rows;
use arrow_array::ArrayRef;
use arrow_array::cast::AsArray as _;
use arrow_array::types::{Int8Type, Int16Type, Int32Type, Int64Type};
use serde::{Deserialize, Serialize};
use vicinal_types::{Column, ColumnType, Ids, RowId, ScalarType, SlotRange, TenantKey};

/// The borrowed name of a row. No two live rows have the same. Ties go to the lower one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct NameRef<'a> {
    /// The id.
    pub id: IdRef<'a>,
    /// The value of the shard key.
    pub key: Option<IdRef<'a>>,
}

/// The name of a row. In JSON it is the id, or a list of the id and the key.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum RowName {
    /// In a collection without a shard key.
    Id(RowId),
    /// In one with a shard key.
    Keyed(RowId, TenantKey),
}

/// A name with its hashes, to be looked up in many segments.
#[derive(Clone, Copy, Debug)]
pub struct Sought<'a> {
    pub(crate) name: NameRef<'a>,
    pub(crate) id_hash: u64,
    /// Zero without a key.
    pub(crate) key_hash: u64,
}

/// The names of a request's rows.
#[derive(Clone, Copy, Debug)]
pub struct RowNames<'a> {
    /// Their ids.
    pub ids: &'a Ids,
    /// Their keys.
    pub keys: RowKeys<'a>,
}

/// The keys of a request's rows.
#[derive(Clone, Copy, Debug)]
pub enum RowKeys<'a> {
    /// The collection has no shard key.
    None,
    /// All have this one.
    One(&'a TenantKey),
    /// One for each row, as the column of the shard key has them.
    Each(&'a ArrayRef),
}

/// Whether a shard key holds strings.
pub fn has_text_keys(key: &Column) -> bool {
    matches!(key.kind, ColumnType::Scalar { scalar: ScalarType::String, .. })
}

/// Borrows the value at `row` of a shard key's column.
#[inline]
pub fn key_ref(keys: &ArrayRef, row: usize) -> IdRef<'_> {
    if let Some(keys) = keys.as_string_opt::<i32>() {
        return IdRef::Str(keys.value(row));
    }
    let key = (keys.as_primitive_opt::<Int64Type>().map(|all| all.value(row)))
        .or_else(|| keys.as_primitive_opt::<Int32Type>().map(|all| all.value(row).into()))
        .or_else(|| keys.as_primitive_opt::<Int16Type>().map(|all| all.value(row).into()));
    IdRef::Int(key.unwrap_or_else(|| keys.as_primitive::<Int8Type>().value(row).into()))
}

impl Rows {
    /// The values of the shard key, if there is one.
    #[inline]
    pub fn keys(&self) -> Option<&ArrayRef> {
        self.scalars(self.key?)
    }

    /// A copy of the ids, shard keys and versions of some rows, without any other value.
    #[must_use]
    pub fn names_of(&self, rows: &[u32]) -> Self {
        let keys = self.keys().map(|keys| crate::columns::take(keys, rows));
        Self {
            ids: crate::columns::take(&self.ids, rows),
            versions: self.versions.take(rows),
            vectors: Vec::new(),
            scalars: self.key.zip(keys).into_iter().collect(),
            far: None,
            key: self.key,
        }
    }

    /// The name of a row.
    #[inline]
    pub fn name(&self, row: u32) -> NameRef<'_> {
        let key = self.keys().map(|keys| key_ref(keys, row as usize));
        NameRef { id: id_ref(&self.ids, row as usize), key }
    }
}

impl<'a> From<&'a TenantKey> for IdRef<'a> {
    fn from(key: &'a TenantKey) -> Self {
        match key {
            TenantKey::Int(key) => Self::Int(*key),
            TenantKey::Str(key) => Self::Str(key),
        }
    }
}

impl<'a> From<&'a RowId> for IdRef<'a> {
    fn from(id: &'a RowId) -> Self {
        match id {
            RowId::Int(id) => Self::Int(*id),
            RowId::Str(id) => Self::Str(id),
        }
    }
}

impl IdRef<'_> {
    /// A copy, as a key.
    pub fn to_key(self) -> TenantKey {
        match self {
            Self::Int(key) => TenantKey::Int(key),
            Self::Str(key) => TenantKey::Str(key.to_owned()),
        }
    }

    /// A copy, as an id.
    pub fn to_id(self) -> RowId {
        match self {
            Self::Int(id) => RowId::Int(id),
            Self::Str(id) => RowId::Str(id.to_owned()),
        }
    }
}

impl NameRef<'_> {
    /// A copy.
    pub fn to_name(self) -> RowName {
        RowName::new(self.id.to_id(), self.key.map(IdRef::to_key))
    }

    /// The slot of the row: that of its key, or else of its id.
    pub fn slot(self) -> u16 {
        SlotRange::slot_of(self.key.unwrap_or(self.id).hash())
    }
}

impl RowName {
    /// The name with this id and key.
    pub fn new(id: RowId, key: Option<TenantKey>) -> Self {
        match key {
            None => Self::Id(id),
            Some(key) => Self::Keyed(id, key),
        }
    }

    /// Borrows it.
    pub fn borrowed(&self) -> NameRef<'_> {
        match self {
            Self::Id(id) => NameRef { id: id.into(), key: None },
            Self::Keyed(id, key) => NameRef { id: id.into(), key: Some(key.into()) },
        }
    }
}

impl<'a> Sought<'a> {
    /// `id_hash` is the hash of the name's id.
    #[inline]
    pub fn new(name: NameRef<'a>, id_hash: u64) -> Self {
        Self { name, id_hash, key_hash: name.key.map_or(0, IdRef::hash) }
    }

    /// A hash of the whole name. An id and a key with one value do not cancel out.
    #[inline]
    pub fn hash(&self) -> u64 {
        self.id_hash ^ self.key_hash.rotate_left(23)
    }
}

impl<'a> From<NameRef<'a>> for Sought<'a> {
    #[inline]
    fn from(name: NameRef<'a>) -> Self {
        Self::new(name, name.id.hash())
    }
}

impl<'a> RowNames<'a> {
    /// Ids of one tenant, or of a collection without a shard key.
    pub fn new(ids: &'a Ids, key: Option<&'a TenantKey>) -> Self {
        Self { ids, keys: key.map_or(RowKeys::None, RowKeys::One) }
    }

    /// The name at a place.
    #[inline]
    pub fn get(self, at: usize) -> NameRef<'a> {
        let key = match self.keys {
            RowKeys::None => None,
            RowKeys::One(key) => Some(key.into()),
            RowKeys::Each(keys) => Some(key_ref(keys, at)),
        };
        NameRef { id: request_id(self.ids, at), key }
    }

    /// All names, in order.
    pub fn iter(self) -> impl Iterator<Item = NameRef<'a>> {
        (0..self.ids.len()).map(move |at| self.get(at))
    }
}

impl<'a> From<&'a Ids> for RowNames<'a> {
    fn from(ids: &'a Ids) -> Self {
        Self::new(ids, None)
    }
}

/// Ids or keys as one list. `are_texts` gives its type, and values of the other type are left out.
pub fn listed<'a>(values: impl Iterator<Item = IdRef<'a>>, are_texts: bool) -> Ids {
    let (mut ints, mut texts) = (Vec::new(), Vec::new());
    values.for_each(|value| match value {
        IdRef::Int(value) => ints.push(value),
        IdRef::Str(value) => texts.push(value.to_owned()),
    });
    if are_texts { Ids::Str(texts) } else { Ids::Int(ints) }
}
