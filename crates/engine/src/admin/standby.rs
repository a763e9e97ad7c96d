//! Reads and changes the role as a standby.

use crate::admissions::Admitted;
use crate::catalogue::{
    CatalogueCommand, STANDBY, Standby, StandbyStep, TableReport, TableSync, database_name,
};
use crate::engine::Engine;
use crate::request::Collection;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use vicinal_planner::advice::StandbySigns;
use vicinal_types::{CollectionId, Result, check_object_name};

impl Engine {
    /// Lets a change of a database in. `token` is set if it comes from a sync.
    ///
    /// # Errors
    /// `Invalid` for the reason `Standby`.
    pub fn admit_change(&self, database: &str, token: Option<u64>) -> Result<Admitted> {
        let admitted = self.admissions().enter();
        self.catalogue().names().roles.admit(database_name(database), token).map(|()| admitted)
    }

    /// Lets a write of a table's sync in.
    ///
    /// # Errors
    /// `Conflict` unless the token is that of the collection's owner.
    pub fn admit_table_sync(&self, collection: CollectionId, token: u64) -> Result<Admitted> {
        let admitted = self.table_admissions().enter();
        match self.catalogue().names().roles.tables.get(&collection) {
            Some(sync) if sync.token == token => Ok(admitted),
            other => Err(other.cloned().unwrap_or_default().refusal()),
        }
    }

    /// The sync of a table into a collection. Without one it has no reports.
    pub fn table_sync(&self, collection: CollectionId) -> TableSync {
        self.catalogue().names().roles.tables.get(&collection).cloned().unwrap_or_default()
    }

    /// Stores its state, and waits until that is durable.
    ///
    /// # Errors
    /// `Conflict` if another owner has precedence, and those of a write.
    pub fn report_table_sync(&self, report: TableReport) -> Result<()> {
        self.change(CatalogueCommand::TableSync(report), None).map(drop)
    }

    /// The roles by database. The empty name stands for all.
    pub fn roles(&self) -> BTreeMap<String, Standby> {
        self.catalogue().names().roles.all.clone()
    }

    /// Whether the feature level in force has them.
    pub fn has_roles(&self) -> bool {
        self.catalogue().level_in_force() >= STANDBY.level
    }

    /// The collection of a number, unless it was dropped.
    pub fn numbered(&self, id: CollectionId) -> Option<Arc<Collection>> {
        self.catalogue().names().numbered(id).map(|live| Arc::clone(&live.info))
    }

    /// The collections under a role that follow no original.
    pub fn unfollowed(&self, database: &str, role: &Standby) -> Vec<Arc<Collection>> {
        let followed = BTreeSet::from_iter(role.followed().map(|copy| copy.id));
        let mut all =
            Vec::from_iter(self.catalogue().names().all().map(|live| Arc::clone(&live.info)));
        all.retain(|collection| {
            role.progress.listed_micros > 0
                && (database.is_empty() || collection.database == database)
                && role.first_own.is_none_or(|first| collection.id < first)
                && !followed.contains(&collection.id)
        });
        all
    }

    /// Whether a collection lies on a standby that has no use for it, like a kept clone.
    pub fn is_spare(&self, collection: &Collection) -> bool {
        let name = format!("{}/{}", collection.database, collection.spec.name);
        self.catalogue().names().roles.of(&collection.database).is_some_and(|role| {
            role.is_standby()
                && role.progress.listed_micros > 0
                && role.followed().all(|copy| copy.id != collection.id)
                && !(role.was_demoted && role.progress.missing.contains(&name))
        })
    }

    /// Changes a role, and waits until that is durable.
    ///
    /// # Errors
    /// `Conflict` if it has another owner, `Invalid` if the step does not fit it, and those of a write.
    pub fn change_role(&self, database: &str, step: StandbyStep) -> Result<()> {
        if !database.is_empty() {
            check_object_name("database", database)?;
        }
        let database = database.to_owned();
        let micros = self.options().clock.unix_micros();
        self.change(CatalogueCommand::Standby { database, step, micros }, None).map(drop)
    }

    /// What the doctor needs of the roles.
    pub fn standby_signs(&self) -> Vec<StandbySigns> {
        let now = self.options().clock.unix_micros();
        let standbys = self.roles().into_iter().filter(|(_, role)| role.is_standby());
        Vec::from_iter(standbys.map(|(database, role)| {
            let following = role.following.clone().unwrap_or_default();
            let in_step = Some(role.in_step_micros()).filter(|micros| *micros > 0);
            StandbySigns {
                database,
                source: following.source,
                owner: following.owner,
                lag_s: in_step.map_or(0, |micros| now.saturating_sub(micros).div_ceil(1_000_000)),
                partial: role.partial(),
                failures: role.progress.failures,
            }
        }))
    }
}
