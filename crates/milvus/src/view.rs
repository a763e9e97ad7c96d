//! A collection as Milvus' clients see it: its declaration and its notes, joined.

mod field;
mod native;
mod partitions;

pub(crate) use field::Field;

use crate::failure::{Code, Failure, Outcome};
use crate::notes::{
    self, DYNAMIC_COLUMN, EXPIRY_COLUMN, Index, KEY_COLUMN, Notes, PARTITION_COLUMN,
};
use crate::proto::common::ConsistencyLevel;
use crate::{pairs, stand_ins};
use parking_lot::RwLock;
use std::collections::HashMap;
use std::sync::Arc;
use vicinal_service::Collection;
use vicinal_types::CollectionId;

pub(crate) struct View {
    pub(crate) collection: Arc<Collection>,
    /// The stored notes, completed by what was declared through our own API.
    pub(crate) notes: Notes,
    /// With the key and the outputs of functions, and without `$meta`.
    pub(crate) fields: Vec<Field>,
    pub(crate) is_auto_id: bool,
    /// A JSON column with a row's undeclared keys, or null.
    pub(crate) dynamic_column: Option<String>,
    pub(crate) dynamic_field_id: i64,
    /// The column with the number of a row's partition. It comes with the second partition.
    pub(crate) partition_column: Option<String>,
    /// The column with long keys. It comes with the first of them.
    pub(crate) key_column: Option<String>,
    pub(crate) expiry: Option<Expiry>,
    pub(crate) consistency: ConsistencyLevel,
    pub(crate) update_timestamp: u64,
    key_at: usize,
}

/// Every write fills the column with its own time plus the seconds.
pub(crate) struct Expiry {
    pub(crate) column: String,
    pub(crate) seconds: u64,
}

/// The latest view of each collection that was asked for.
#[derive(Default)]
pub(crate) struct Views {
    /// Guards the views. Rank: a leaf.
    by_id: RwLock<HashMap<CollectionId, Arc<View>>>,
}

impl Views {
    /// The catalogue makes a new `Collection` for each change, so its address tells the version.
    pub(crate) fn get(&self, collection: Arc<Collection>) -> Outcome<Arc<View>> {
        if let Some(view) = self.by_id.read().get(&collection.id)
            && Arc::ptr_eq(&view.collection, &collection)
        {
            return Ok(Arc::clone(view));
        }
        let view = Arc::new(View::new(collection)?);
        let mut views = self.by_id.write();
        // Nobody else holds a collection that was dropped or changed.
        views.retain(|_, view| Arc::strong_count(&view.collection) > 1);
        views.insert(view.collection.id, Arc::clone(&view));
        Ok(view)
    }
}

impl View {
    pub(crate) fn new(collection: Arc<Collection>) -> Outcome<Self> {
        let notes = native::completed(notes::decode(collection.notes.bytes())?, &collection);
        let spec = &collection.spec;
        let hidden = |name: &str| spec.schema.column(name).map(|column| column.name.clone());
        let fields: Vec<_> =
            notes.fields.iter().map(|field| Field::new(field, &notes, &spec.schema)).collect();
        let key_at = fields.iter().position(|field| field.is_key).expect("notes have a key");
        let ttl = spec.ttl.as_ref().filter(|ttl| ttl.column.starts_with(EXPIRY_COLUMN));
        let expiry = ttl.zip(notes.ttl_seconds());
        Ok(Self {
            is_auto_id: fields[key_at].schema.auto_id,
            dynamic_column: hidden(DYNAMIC_COLUMN),
            dynamic_field_id: notes.dynamic_field_id,
            partition_column: hidden(PARTITION_COLUMN),
            key_column: hidden(KEY_COLUMN),
            expiry: expiry.map(|(ttl, seconds)| Expiry { column: ttl.column.clone(), seconds }),
            consistency: notes.consistency_level.try_into().unwrap_or_default(),
            update_timestamp: notes.updated,
            key_at,
            fields,
            notes,
            collection,
        })
    }

    pub(crate) fn database(&self) -> &str {
        &self.collection.database
    }

    /// Its own name, even if it was found by an alias.
    pub(crate) fn name(&self) -> &str {
        &self.collection.spec.name
    }

    /// Its name as clients know it.
    pub(crate) fn whole_name(&self) -> String {
        stand_ins::whole_name(&self.notes.long_names, self.name())
    }

    /// Whether this is its own name, and no alias.
    pub(crate) fn is_called(&self, name: &str) -> bool {
        stand_ins::name(name) == self.name()
    }

    pub(crate) fn id(&self) -> i64 {
        self.collection.id.0.into()
    }

    /// The id of a partition or an index, which no other collection has.
    pub(crate) fn id_of(&self, number: i32) -> i64 {
        self.id() << 31 | i64::from(number)
    }

    pub(crate) fn key(&self) -> &Field {
        &self.fields[self.key_at]
    }

    pub(crate) fn field(&self, name: &str) -> Option<&Field> {
        self.fields.iter().find(|field| field.name == name)
    }

    pub(crate) fn partition_key(&self) -> Option<&Field> {
        self.fields.iter().find(|field| field.is_partition_key)
    }

    pub(crate) fn index(&self, field: &Field) -> Option<&Index> {
        self.notes.indexes.iter().find(|index| index.field_id == field.id)
    }

    pub(crate) fn property(&self, key: &str) -> Option<&str> {
        pairs::get(&self.notes.properties, key)
    }

    /// Whether a row that is written with a key keeps it.
    pub(crate) fn takes_keys(&self) -> bool {
        !self.is_auto_id || pairs::is_set(&self.notes.properties, notes::OWN_KEYS)
    }

    /// Whether some partition is loaded.
    pub(crate) fn is_loaded(&self) -> bool {
        self.notes.is_loaded()
    }

    /// Refuses a write that was made for another schema. 0 stands for any.
    pub(crate) fn check_schema_timestamp(&self, given: u64) -> Outcome<()> {
        if given == 0 || given == self.update_timestamp {
            return Ok(());
        }
        let reason = format!("collection schema mismatch[collection={}]", self.name());
        Err(Failure::new(Code::SchemaMismatch, reason))
    }
}
