//! Typed ids, so that a segment id cannot be mistaken for a shard id.

use serde::{Deserialize, Serialize};
use std::fmt;

macro_rules! id {
    ($(#[$doc:meta])* $name:ident($inner:ty)) => {
        $(#[$doc])*
        #[derive(
            Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, Serialize,
            Deserialize,
        )]
        #[serde(transparent)]
        pub struct $name(pub $inner);

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.0.fmt(f)
            }
        }
    };
}

id!(
    /// The number of a database; never reused.
    DatabaseId(u32)
);
id!(
    /// The number of a collection; never reused.
    CollectionId(u32)
);
id!(
    /// The number of a column within its collection; never reused.
    ColumnId(u32)
);
id!(
    /// The number of a segment within its shard; never reused.
    SegmentId(u64)
);
id!(
    /// The number of a Raft group: 0 is the catalogue, every shard has its own.
    GroupId(u64)
);
id!(
    /// The number of a node within its cluster, from 1.
    NodeId(u64)
);
id!(
    /// The number of a replica within its group, from 1; never reused.
    ReplicaId(u64)
);

impl ReplicaId {
    /// The only replica of a group that began on one node.
    pub const FIRST: Self = Self(1);
}

/// A shard is named by its Raft group.
pub type ShardId = GroupId;

impl GroupId {
    /// The group of the catalogue: databases, collections, schemas, aliases.
    pub const CATALOGUE: Self = Self(0);
}

/// A key that makes a retried write apply exactly once. Repeating an id within the remembered
/// window returns the first attempt's outcome.
#[derive(Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(transparent)]
pub struct RequestId(pub [u8; 16]);

impl fmt::Debug for RequestId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for byte in self.0 {
            write!(f, "{byte:02x}")?;
        }
        Ok(())
    }
}

/// The position of a write in its shard's history: the Raft index of its command, then its place in
/// the command. Later versions of an id replace earlier ones.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Default, Serialize, Deserialize,
)]
pub struct Version {
    /// Raft index of the command.
    pub index: u64,
    /// Ordinal of the row within the command.
    pub ordinal: u32,
}

impl Version {
    /// What a conditional write expects of an id that must have no row. No command has this index.
    pub const NO_ROW: Self = Self { index: 0, ordinal: 0 };

    /// A version that no row has.
    pub const NEVER: Self = Self { index: u64::MAX, ordinal: 0 };
}

/// A primary id.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(untagged)]
pub enum RowId {
    /// An id in a collection with [`IdType::Int64`](crate::IdType::Int64).
    Int(i64),
    /// An id in a collection with [`IdType::String`](crate::IdType::String).
    Str(String),
}

impl fmt::Display for RowId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Int(id) => id.fmt(f),
            Self::Str(id) => write!(f, "{id:?}"),
        }
    }
}
