//! Looks up collections by name and by number.

use super::access::AccessRecords;
use super::database_name;
use super::shards::Shards;
use super::state::{Place, Roles, Secrets, SharedEntry};
use crate::request::{Collection, Database};
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use vicinal_types::{CollectionId, DatabaseId, Error, GroupId, Result};

/// A collection, with the state that requests need.
pub(crate) struct LiveCollection {
    pub(crate) info: Arc<Collection>,
    pub(crate) database: DatabaseId,
    pub(crate) shards: Arc<Shards>,
    pub(crate) entry: SharedEntry,
}

impl LiveCollection {
    /// Its shards with their replicas, in the order of slots.
    pub(crate) fn places(&self) -> &[Place] {
        &self.entry.places
    }

    /// The same shards with an earlier declaration.
    pub(crate) fn declared_as(&self, earlier: &Self) -> Self {
        let (shards, entry) = (Arc::clone(&self.shards), self.entry.clone());
        Self { info: Arc::clone(&earlier.info), database: self.database, shards, entry }
    }

    /// The same collection with only some of its shards. See [`Shards::part`].
    pub(crate) fn part(&self, groups: &[GroupId]) -> Result<Self> {
        let (info, entry) = (Arc::clone(&self.info), self.entry.clone());
        Ok(Self { info, database: self.database, shards: self.shards.part(groups)?, entry })
    }
}

/// All collections and aliases at one moment.
#[derive(Clone, Default)]
pub(crate) struct Names {
    collections: BTreeMap<CollectionId, Arc<LiveCollection>>,
    databases: HashMap<String, Contents>,
    /// The databases that exist, by name.
    pub(crate) declared: BTreeMap<String, Arc<Database>>,
    pub(crate) access: AccessRecords,
    pub(crate) secrets: Secrets,
    pub(crate) sessions: Option<Secrets>,
    pub(crate) roles: Arc<Roles>,
    /// All groups so far have lower numbers.
    pub(crate) next_group: GroupId,
}

/// The names within a database.
#[derive(Clone, Default)]
struct Contents {
    collections: HashMap<Arc<str>, Arc<LiveCollection>>,
    aliases: HashMap<String, String>,
}

impl Names {
    pub(super) fn add(&mut self, live: LiveCollection) {
        let live = Arc::new(live);
        let database = self.databases.entry(live.info.database.clone()).or_default();
        database.collections.insert(live.info.spec.name.as_str().into(), Arc::clone(&live));
        self.collections.insert(live.info.id, live);
    }

    /// Forgets the collections that do not stay.
    pub(super) fn retain(&mut self, stays: impl Fn(&Collection) -> bool) {
        let gone = self.collections.extract_if(.., |_, live| !stays(&live.info));
        for (_, live) in gone {
            if let Some(database) = self.databases.get_mut(&live.info.database) {
                database.collections.remove(live.info.spec.name.as_str());
            }
        }
    }

    pub(super) fn set_databases(&mut self, all: impl Iterator<Item = Database>) {
        self.declared = all.map(|database| (database.name.clone(), Arc::new(database))).collect();
        self.databases.retain(|name, _| self.declared.contains_key(name));
    }

    pub(super) fn clear_aliases(&mut self) {
        self.databases.values_mut().for_each(|database| database.aliases.clear());
    }

    pub(super) fn add_alias(&mut self, database: &str, alias: &str, collection: &str) {
        let database = self.databases.entry(database.to_owned()).or_default();
        database.aliases.insert(alias.to_owned(), collection.to_owned());
    }

    /// The collection of a name or alias.
    ///
    /// # Errors
    /// `NotFound` naming what was looked for.
    pub(crate) fn get(&self, database: &str, name: &str) -> Result<&Arc<LiveCollection>> {
        let database = database_name(database);
        let found = self.databases.get(database).and_then(|database| {
            let name = database.aliases.get(name).map_or(name, String::as_str);
            database.collections.get(name)
        });
        found.ok_or_else(|| {
            Error::not_found(format!(
                "there is no collection or alias `{name}` in database `{database}`; create it first"
            ))
        })
    }

    /// Whether a database that had this name and number still exists. Without a number, it surely does
    /// only if no database before today's was ever dropped, since numbers are given in order.
    pub(crate) fn has_database(&self, name: &str, id: Option<DatabaseId>) -> bool {
        let Some(today) = self.declared.get(name) else { return false };
        let earlier = self.declared.values().filter(|other| other.id.0 < today.id.0);
        id.map_or_else(|| earlier.count() == today.id.0 as usize, |id| id == today.id)
    }

    /// The collection of a number, unless it was dropped.
    pub(crate) fn numbered(&self, id: CollectionId) -> Option<&Arc<LiveCollection>> {
        self.collections.get(&id)
    }

    /// The collections of a database, by name.
    pub(crate) fn list(&self, database: &str) -> Vec<&Arc<LiveCollection>> {
        let database = self.databases.get(database_name(database));
        let mut all: Vec<_> =
            database.map_or_else(Vec::new, |database| database.collections.values().collect());
        all.sort_by(|a, b| a.info.spec.name.cmp(&b.info.spec.name));
        all
    }

    /// The aliases of a database and their targets, sorted by alias.
    pub(crate) fn aliases(&self, database: &str) -> Vec<(String, String)> {
        let database = self.databases.get(database_name(database));
        let mut all: Vec<(String, String)> = database.map_or_else(Vec::new, |database| {
            database.aliases.iter().map(|(alias, name)| (alias.clone(), name.clone())).collect()
        });
        all.sort();
        all
    }

    /// The aliases of a collection, in order; none if it was dropped.
    pub(crate) fn aliases_of(&self, id: CollectionId) -> Vec<String> {
        let Some(live) = self.collections.get(&id) else { return Vec::new() };
        let all = self.aliases(&live.info.database).into_iter();
        let own = all.filter(|(_, collection)| *collection == live.info.spec.name);
        own.map(|(alias, _)| alias).collect()
    }

    /// Every collection of every database.
    pub(crate) fn all(&self) -> impl Iterator<Item = &Arc<LiveCollection>> {
        self.collections.values()
    }
}
