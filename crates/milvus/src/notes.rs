//! What Milvus declares and Vicinal has no use for. The catalogue keeps it beside a collection.

mod format;

pub(crate) use format::{DatabaseNotes, Index, Notes, Partition, Restore, decode};

use crate::pairs;
use crate::proto::schema::FieldSchema;
use vicinal_types::{Schema, limits};

/// The hidden columns. No field can have such a name.
pub(crate) const DYNAMIC_COLUMN: &str = "milvus.dynamic";
pub(crate) const PARTITION_COLUMN: &str = "milvus.partition";
/// It has the keys that are too long for an id, and null for the others.
pub(crate) const KEY_COLUMN: &str = "milvus.key";
/// A number follows, since each new age has a new column.
pub(crate) const EXPIRY_COLUMN: &str = "milvus.expires.";

/// The partition that always exists. Its number is 0.
pub(crate) const DEFAULT_PARTITION: &str = "_default";

pub(crate) const FIRST_FIELD_ID: i64 = 100;

/// The property with the age at which rows expire.
pub(crate) const TTL_SECONDS: &str = "collection.ttl.seconds";

/// The property that lets rows bring their own keys, although keys are automatic.
pub(crate) const OWN_KEYS: &str = "allow_insert_auto_id";

/// The column of a field, which has the field's name where a column may. The output of a function
/// has none.
pub(crate) fn column_of(field: &FieldSchema) -> String {
    if field.is_primary_key {
        Schema::ID_NAME.to_owned()
    } else if field.is_function_output {
        String::new()
    } else if field.name == Schema::ID_NAME || field.name.len() > limits::NAME_BYTES_MAX {
        format!("milvus.field.{}", field.field_id)
    } else {
        field.name.clone()
    }
}

impl Notes {
    pub(crate) fn field(&self, name: &str) -> Option<&FieldSchema> {
        self.fields.iter().find(|field| field.name == name)
    }

    pub(crate) fn take_field_id(&mut self) -> i64 {
        self.next_field_id += 1;
        self.next_field_id - 1
    }

    /// Gives a number that no index, partition or function of the collection has had.
    pub(crate) fn take_number(&mut self) -> i32 {
        self.last_number += 1;
        self.last_number
    }

    /// The names that Milvus would list.
    pub(crate) fn partition_names(&self) -> Vec<String> {
        if self.fields.iter().any(|field| field.is_partition_key) {
            let numbers = 0..self.key_partitions;
            return numbers.map(|number| format!("{DEFAULT_PARTITION}_{number}")).collect();
        }
        self.partitions.iter().map(|partition| partition.name.clone()).collect()
    }

    pub(crate) fn is_loaded(&self) -> bool {
        self.partitions.iter().any(|partition| partition.is_loaded)
    }

    /// The age at which rows expire. None if they stay.
    pub(crate) fn ttl_seconds(&self) -> Option<u64> {
        pairs::get(&self.properties, TTL_SECONDS)?.parse().ok().filter(|seconds| *seconds > 0)
    }
}

impl Index {
    /// Its type, such as `HNSW`.
    pub(crate) fn kind(&self) -> &str {
        pairs::get(&self.params, "index_type").unwrap_or("AUTOINDEX")
    }
}
