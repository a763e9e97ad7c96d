//! The stored form of notes.
//!
//! | offset | bytes | field                    |
//! |-------:|------:|--------------------------|
//! |      0 |     6 | `milvus`                 |
//! |      6 |     1 | version, 1 or 2          |
//! |      7 |  rest | the message, in protobuf |
//!
//! The catalogue has the length and the checksum. Only notes with long names or keys have version 2,
//! so that a node that would answer their stand-ins refuses them.

use crate::proto::common::KeyValuePair;
use crate::proto::schema::{FieldSchema, FunctionSchema};
use prost::Message;
use vicinal_types::{Error, Result};

const MAGIC: &[u8] = b"milvus";
const VERSION: u8 = 2;

/// The notes of a collection.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Notes {
    /// As they were declared, with their ids.
    #[prost(message, repeated, tag = "1")]
    pub(crate) fields: Vec<FieldSchema>,
    #[prost(message, repeated, tag = "2")]
    pub(crate) functions: Vec<FunctionSchema>,
    #[prost(string, tag = "3")]
    pub(crate) description: String,
    #[prost(message, repeated, tag = "4")]
    pub(crate) properties: Vec<KeyValuePair>,
    #[prost(int32, tag = "5")]
    pub(crate) consistency_level: i32,
    #[prost(uint64, tag = "6")]
    pub(crate) created: u64,
    /// When fields, functions or properties changed last.
    #[prost(uint64, tag = "7")]
    pub(crate) updated: u64,
    /// How often fields or functions have changed.
    #[prost(int32, tag = "8")]
    pub(crate) schema_version: i32,
    #[prost(int64, tag = "9")]
    pub(crate) next_field_id: i64,
    #[prost(int64, tag = "10")]
    pub(crate) dynamic_field_id: i64,
    #[prost(int32, tag = "11")]
    pub(crate) last_number: i32,
    /// The first is `_default`.
    #[prost(message, repeated, tag = "12")]
    pub(crate) partitions: Vec<Partition>,
    /// With a partition key: how many partitions Milvus would have.
    #[prost(int64, tag = "13")]
    pub(crate) key_partitions: i64,
    #[prost(message, repeated, tag = "14")]
    pub(crate) indexes: Vec<Index>,
    /// Whether the collection was loaded as a whole, so that new partitions are loaded too.
    #[prost(bool, tag = "15")]
    pub(crate) is_loaded_whole: bool,
    /// Its names and aliases that have stand-ins. Some may be out of use.
    #[prost(string, repeated, tag = "16")]
    pub(crate) long_names: Vec<String>,
    /// Whether it has got the hidden column of keys.
    #[prost(bool, tag = "17")]
    pub(crate) has_long_keys: bool,
    /// The latest last. An undo may bring their rows back. Earlier releases ignore them.
    #[prost(message, repeated, tag = "18")]
    pub(crate) dropped_partitions: Vec<Partition>,
    #[prost(message, optional, tag = "30")]
    pub(crate) restore: Option<Restore>,
}

/// The restore that has made a collection.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct Restore {
    #[prost(int64, tag = "1")]
    pub(crate) collection_id: i64,
    #[prost(string, tag = "2")]
    pub(crate) snapshot: String,
    #[prost(uint64, tag = "3")]
    pub(crate) start_ms: u64,
    #[prost(uint64, tag = "4")]
    pub(crate) took_ms: u64,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Partition {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    /// What its rows have in the hidden column.
    #[prost(int32, tag = "2")]
    pub(crate) number: i32,
    #[prost(uint64, tag = "3")]
    pub(crate) created: u64,
    #[prost(bool, tag = "4")]
    pub(crate) is_loaded: bool,
}

#[derive(Clone, PartialEq, Message)]
pub(crate) struct Index {
    #[prost(string, tag = "1")]
    pub(crate) name: String,
    #[prost(int32, tag = "2")]
    pub(crate) number: i32,
    #[prost(int64, tag = "3")]
    pub(crate) field_id: i64,
    /// Sorted, and with the members of a nested `params` among the others.
    #[prost(message, repeated, tag = "4")]
    pub(crate) params: Vec<KeyValuePair>,
    /// The same, in the form in which they were asked for.
    #[prost(message, repeated, tag = "5")]
    pub(crate) asked: Vec<KeyValuePair>,
}

/// The notes of a database.
#[derive(Clone, PartialEq, Message)]
pub(crate) struct DatabaseNotes {
    #[prost(uint64, tag = "1")]
    pub(crate) created: u64,
    #[prost(message, repeated, tag = "2")]
    pub(crate) properties: Vec<KeyValuePair>,
    /// Its name, if that has a stand-in.
    #[prost(string, optional, tag = "3")]
    pub(crate) long_name: Option<String>,
}

impl Notes {
    pub(crate) fn stored(&self) -> Vec<u8> {
        encode(self, if self.has_long_keys || !self.long_names.is_empty() { 2 } else { 1 })
    }
}

impl DatabaseNotes {
    pub(crate) fn stored(&self) -> Vec<u8> {
        encode(self, if self.long_name.is_some() { 2 } else { 1 })
    }
}

fn encode(notes: &impl Message, version: u8) -> Vec<u8> {
    [MAGIC, &[version], &notes.encode_to_vec()].concat()
}

/// Reads notes. None if there are none.
pub(crate) fn decode<T: Message + Default>(bytes: &[u8]) -> Result<Option<T>> {
    match bytes.strip_prefix(MAGIC) {
        None if bytes.is_empty() => Ok(None),
        Some([1..=VERSION, message @ ..]) => T::decode(message)
            .map(Some)
            .map_err(|error| Error::corrupt("the notes cannot be read").caused_by(error)),
        Some([version, ..]) => Err(Error::unavailable(format!(
            "the notes have version {version}, and this node reads {VERSION}; upgrade it"
        ))),
        Some([]) | None => Err(Error::corrupt("the notes are not those of this door")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pairs::pair;

    #[test]
    fn version_1_keeps_its_bytes() {
        let notes = Notes {
            fields: vec![FieldSchema { field_id: 100, name: "k".into(), ..Default::default() }],
            functions: vec![FunctionSchema { name: "f".into(), ..Default::default() }],
            description: "d".into(),
            properties: vec![pair("a", "b")],
            consistency_level: 2,
            created: 3,
            updated: 4,
            schema_version: 5,
            next_field_id: 102,
            dynamic_field_id: 101,
            last_number: 6,
            partitions: vec![Partition {
                name: "p".into(),
                number: 1,
                created: 7,
                is_loaded: true,
            }],
            key_partitions: 16,
            indexes: vec![Index {
                name: "i".into(),
                number: 2,
                field_id: 100,
                params: vec![pair("p", "")],
                asked: vec![pair("a", "")],
            }],
            is_loaded_whole: true,
            long_names: Vec::new(),
            has_long_keys: false,
            dropped_partitions: Vec::new(),
            restore: Some(Restore {
                collection_id: 1,
                snapshot: "s".into(),
                start_ms: 2,
                took_ms: 3,
            }),
        };
        let golden: &[u8] = b"milvus\x01\x0a\x05\x08d\x12\x01k\x12\x03\x0a\x01f\x1a\x01d\
            \x22\x06\x0a\x01a\x12\x01b\x28\x02\x30\x03\x38\x04\x40\x05\x48f\x50e\x58\x06\
            \x62\x09\x0a\x01p\x10\x01\x18\x07\x20\x01\x68\x10\x72\x11\x0a\x01i\x10\x02\x18d\
            \x22\x03\x0a\x01p\x2a\x03\x0a\x01a\x78\x01\xf2\x01\x09\x08\x01\x12\x01s\x18\x02\x20\x03";
        assert_eq!(notes.stored(), golden);
        assert_eq!(decode(golden).expect("version 1"), Some(notes));
        let later = decode::<Notes>(b"milvus\x03").expect_err("a later version").to_string();
        assert!(later.contains("version 3, and this node reads 2"), "{later}");
    }

    #[test]
    fn dropped_partitions_keep_version_1() {
        let dropped_partitions = vec![Partition { number: 1, ..Default::default() }];
        let notes = Notes { dropped_partitions, ..Default::default() };
        assert_eq!(notes.stored(), b"milvus\x01\x92\x01\x02\x10\x01");
    }

    #[test]
    fn version_2_keeps_its_bytes() {
        let notes =
            Notes { long_names: vec!["n".into()], has_long_keys: true, ..Default::default() };
        assert_eq!(notes.stored(), b"milvus\x02\x82\x01\x01n\x88\x01\x01");
        let notes = DatabaseNotes { long_name: Some("n".into()), ..Default::default() };
        assert_eq!(notes.stored(), b"milvus\x02\x1a\x01n");
    }
}
