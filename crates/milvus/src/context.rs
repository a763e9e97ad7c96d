//! One request in a handler: its caller, its database, and the collections that it names.

use crate::failure::{Code, Failure, Outcome};
use crate::names;
use crate::notes::{self, DatabaseNotes};
use crate::timestamps::Timestamps;
use crate::view::{View, Views};
use crate::{pairs, stand_ins};
use std::borrow::Cow;
use std::sync::Arc;
use vicinal_service::{Collection, Database, Native};
use vicinal_types::limits::{ID_BYTES_MAX, NAME_BYTES_MAX};
use vicinal_types::{Clock, Error, ErrorKind};

pub(crate) const DEFAULT_DATABASE: &str = "default";

const QUOTA_EXCEEDED: Code = Code::Other(9);

/// Releases below this feature level know no stand-ins.
const STAND_INS_LEVEL: u32 = 16;

/// What the requests of a node share.
pub(crate) struct Shared {
    pub(crate) clock: Arc<dyn Clock>,
    pub(crate) message_bytes: usize,
    pub(crate) timestamps: Timestamps,
    pub(crate) views: Views,
}

pub(crate) struct Context {
    /// Our handlers, on behalf of the caller.
    pub(crate) native: Native,
    pub(crate) shared: Arc<Shared>,
    /// The header `dbname`.
    pub(crate) header_database: String,
}

impl Context {
    /// The database that a request's field `db_name` means.
    pub(crate) fn database<'a>(&'a self, db_name: &'a str) -> &'a str {
        let mut given = [db_name, &self.header_database].into_iter();
        given.find(|name| !name.is_empty()).unwrap_or(DEFAULT_DATABASE)
    }

    /// Our name for that database.
    pub(crate) fn our_database<'a>(&'a self, db_name: &'a str) -> Cow<'a, str> {
        stand_ins::name(self.database(db_name))
    }

    /// The database of a collection, as clients know it.
    pub(crate) fn database_of(&self, view: &View) -> Outcome<String> {
        let notes =
            notes::decode::<DatabaseNotes>(self.find_database(view.database())?.notes.bytes())?;
        Ok(notes.and_then(|notes| notes.long_name).unwrap_or_else(|| view.database().to_owned()))
    }

    /// The aliases of a collection, as clients know them.
    pub(crate) fn aliases_of(&self, view: &View) -> Vec<String> {
        let ours = self.native.aliases_of(&view.collection);
        ours.iter().map(|alias| stand_ins::whole_name(&view.notes.long_names, alias)).collect()
    }

    /// A new name, if notes have to keep it.
    pub(crate) fn long_name(&self, name: &str) -> Outcome<Option<String>> {
        stand_ins::is_long_name(name)
            .then(|| self.check_stand_ins().map(|()| name.to_owned()))
            .transpose()
    }

    /// Refuses a long name or key while an earlier release may have to read it.
    pub(crate) fn check_stand_ins(&self) -> Outcome<()> {
        match self.native.service().engine().level().in_force {
            STAND_INS_LEVEL.. => Ok(()),
            level => Err(Failure::invalid(format!(
                "names above {NAME_BYTES_MAX} bytes and keys above {ID_BYTES_MAX} need feature level {STAND_INS_LEVEL}, and {level} is in force; finish the upgrade"
            ))),
        }
    }

    /// Finds a database in this node's catalogue.
    pub(crate) fn find_database(&self, db_name: &str) -> Outcome<Arc<Database>> {
        let name = self.database(db_name);
        match self.native.database(&stand_ins::name(name)) {
            Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Invalid) => {
                let reason = format!("database not found[database={name}]");
                Err(Failure::new(Code::DatabaseMissing, reason))
            }
            found => Ok(found?),
        }
    }

    /// Finds a collection by name or alias. Only a fresh catalogue says that there is none.
    pub(crate) async fn view(&self, db_name: &str, name: &str) -> Outcome<Arc<View>> {
        match self.native.find(&self.our_database(db_name), &stand_ins::name(name)).await {
            Ok(collection) => self.view_of(collection),
            Err(error) => Err(self.missing(db_name, name, error)),
        }
    }

    /// Like [`view`](Self::view), with every change that was acknowledged before.
    pub(crate) async fn fresh_view(&self, db_name: &str, name: &str) -> Outcome<Arc<View>> {
        self.native.catch_up().await?;
        self.local_view(db_name, name)
    }

    /// Like [`fresh_view`](Self::fresh_view), for descriptions. It also answers without a majority.
    pub(crate) async fn described(&self, db_name: &str, name: &str) -> Outcome<Arc<View>> {
        self.native.try_to_catch_up().await?;
        self.local_view(db_name, name)
    }

    /// Has `parse` read a request. In a cluster, only a fresh view refuses it.
    pub(crate) async fn parse_by_view<T>(
        &self,
        db_name: &str,
        name: &str,
        parse: impl Fn(&View) -> Outcome<T>,
    ) -> Outcome<(Arc<View>, T)> {
        let view = self.view(db_name, name).await?;
        let failure = match parse(&view) {
            Ok(parsed) => return Ok((view, parsed)),
            Err(failure) => failure,
        };
        let fresh = self.described(db_name, name).await?;
        if Arc::ptr_eq(&fresh, &view) {
            return Err(failure);
        }
        let parsed = parse(&fresh)?;
        Ok((fresh, parsed))
    }

    pub(crate) fn view_of(&self, collection: Arc<Collection>) -> Outcome<Arc<View>> {
        self.check_switches(&collection.database)?;
        self.shared.views.get(collection)
    }

    /// A timestamp that is later than all that this process has given.
    pub(crate) fn timestamp(&self) -> u64 {
        self.shared.timestamps.next(self.unix_micros())
    }

    pub(crate) fn unix_micros(&self) -> u64 {
        self.shared.clock.unix_micros()
    }

    pub(crate) fn message_bytes(&self) -> usize {
        self.shared.message_bytes
    }

    /// Finds a collection in the catalogue as this node has it now.
    pub(crate) fn local_view(&self, db_name: &str, name: &str) -> Outcome<Arc<View>> {
        match self.native.collection(&self.our_database(db_name), &stand_ins::name(name)) {
            Ok(collection) => self.view_of(collection),
            Err(error) => Err(self.missing(db_name, name, error)),
        }
    }

    /// Refuses reads or writes of rows if a property of the database says so.
    fn check_switches(&self, database: &str) -> Outcome<()> {
        let key = match self.native.call().record().rpc.name().strip_prefix("Milvus.") {
            Some("Insert" | "Upsert" | "Delete") => "database.force.deny.writing",
            Some("Search" | "HybridSearch" | "Query") => "database.force.deny.reading",
            Some(_) | None => return Ok(()),
        };
        let notes = notes::decode::<DatabaseNotes>(self.find_database(database)?.notes.bytes())?;
        if notes.is_some_and(|notes| pairs::is_set(&notes.properties, key)) {
            let reason = format!(
                "quota exceeded[reason=access has been disabled by the administrator, see {key}]"
            );
            return Err(Failure::new(QUOTA_EXCEEDED, reason));
        }
        Ok(())
    }

    /// Milvus' rules apply only to names that are not there, since ours allow more.
    fn missing(&self, db_name: &str, name: &str, error: Error) -> Failure {
        if !matches!(error.kind(), ErrorKind::NotFound | ErrorKind::Invalid) {
            return error.into();
        }
        if let Err(failure) = names::check_collection(name).and(self.find_database(db_name)) {
            return failure;
        }
        // Milvus says either, by release and by RPC, and programs look for both.
        let which = format!("[database={}][collection={name}]", self.database(db_name));
        let reason = format!("can't find collection{which}: collection not found{which}");
        Failure::new(Code::CollectionMissing, reason)
    }
}
