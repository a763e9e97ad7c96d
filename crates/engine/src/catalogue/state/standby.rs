//! The role of a standby: whom it follows, who may write it, and how far its copies are.
//!
//! Whoever takes the role over chooses a token. Only changes with the latest token are let in. The record of
//! a promoted standby stays, and keeps every sync out until somebody demotes it.

use super::table_syncs::{BYTES_MAX, SILENCE_MICROS, TableSync};
use super::{CatalogueOutcome, State};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use vicinal_shard::command::NeededLevel;
use vicinal_shard::document;
use vicinal_types::{CollectionId, Error, Reason, Result};

pub(crate) const STANDBY: NeededLevel = NeededLevel { level: 18, feature: "standbys with a role" };

const PROMOTED: &str = "this server was promoted, and takes no more changes from a sync; to make it a standby again, run `vicinal standby demote` on it";

/// A change of the role.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum StandbyStep {
    /// A sync becomes the owner.
    Follow {
        /// Its token.
        token: u64,
        /// Who it is.
        following: Following,
        /// Whether it gives way to an owner that still reports.
        waits: bool,
        /// It counts only if there is no role yet.
        progress: StandbyProgress,
    },
    /// The owner says how far it is.
    Report {
        /// Its token.
        token: u64,
        /// How far.
        progress: StandbyProgress,
        /// Whether it stops, so that another need not wait.
        is_last: bool,
        /// The reports that it knows to be stored. With fewer, the standby has lost writes.
        reports: u64,
    },
    /// It becomes a primary.
    Promote {
        /// Only if this is still the latest token.
        token: Option<u64>,
        /// Even if some copies are not whole.
        is_forced: bool,
    },
    /// It becomes a standby without an owner, unless it has one.
    Demote {
        /// For a promotion that takes this back.
        token: u64,
        /// In a switch-over: the id of the cluster that takes over.
        successor_id: Option<String>,
    },
    /// The successor has all writes, and is about to be promoted.
    HandOver {
        /// That of the demotion, which must still stand.
        token: u64,
    },
}

/// A sync and its primary.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Following {
    /// The id of the primary's cluster.
    pub source_id: String,
    /// Its addresses.
    pub source: String,
    /// The process.
    pub owner: String,
    /// Whether users, keys and roles are copied too.
    pub has_access: bool,
    /// Whether it is a switch-over, which no sync interrupts.
    pub is_switching: bool,
}

/// How far a standby is. Times are by the clock of its sync.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct StandbyProgress {
    /// Its copies.
    pub copies: Vec<StandbyCopy>,
    /// What the primary has, and of which there is no copy.
    pub missing: Vec<String>,
    /// What the sync cannot do now.
    pub failures: Vec<String>,
    /// When the primary's collections were last listed. 0 if they never were.
    pub listed_micros: u64,
}

/// The copy of one collection.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct StandbyCopy {
    /// The number of its original.
    pub source_id: u32,
    /// Its own.
    pub id: CollectionId,
    /// The database and name of the original. Empty if that was dropped.
    pub name: String,
    /// It has all changes up to here. Empty while all rows are compared.
    pub cursor: String,
    /// It has every write before this time.
    pub in_step_micros: u64,
    /// Whether it has caught up once.
    pub has_caught_up: bool,
    /// Whether an erasure of the primary is not done in it.
    pub owes_erasure: bool,
    /// The [lineage](crate::Engine::lineages) of its original, or 0.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub lineage: u64,
}

/// The role of one database, or of all.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Standby {
    token: u64,
    /// None from a demotion until a sync begins.
    pub following: Option<Following>,
    /// Whether it began by a demotion, which allows a sync to replace its rows.
    pub was_demoted: bool,
    /// How far it is.
    pub progress: StandbyProgress,
    /// The time of the owner's last report. 0 once that has stopped.
    pub reported_micros: u64,
    /// The reports so far.
    pub reports: u64,
    /// Set once it is a primary.
    pub promoted_micros: Option<u64>,
    /// Collections from this number on were made after its demotion.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) first_copied: Option<CollectionId>,
    /// Collections from this number on were made after its promotion.
    pub first_own: Option<CollectionId>,
    /// The cluster for which a switch-over has demoted it.
    pub successor_id: Option<String>,
    /// Whether that one has got all its writes.
    pub is_handed_over: bool,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Roles {
    /// It rises whenever somebody loses the right to write.
    pub(crate) generation: u64,
    /// By database. The empty name stands for all that have no entry.
    pub(crate) all: BTreeMap<String, Standby>,
    /// The collections that follow a table.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) tables: BTreeMap<CollectionId, TableSync>,
}

impl Standby {
    /// Whether it still is one.
    pub fn is_standby(&self) -> bool {
        self.promoted_micros.is_none()
    }

    /// The copies whose originals exist.
    pub fn followed(&self) -> impl Iterator<Item = &StandbyCopy> {
        self.progress.copies.iter().filter(|copy| !copy.name.is_empty())
    }

    /// What is not wholly copied.
    pub fn partial(&self) -> Vec<String> {
        if self.following.is_some() && self.progress.listed_micros == 0 {
            return vec!["all collections".to_owned()];
        }
        let copies = self.followed().filter(|copy| !copy.has_caught_up || copy.cursor.is_empty());
        copies.map(|copy| &copy.name).chain(&self.progress.missing).cloned().collect()
    }

    /// Its whole copies have every write before this time.
    pub fn in_step_micros(&self) -> u64 {
        self.followed().map(|copy| copy.in_step_micros).fold(self.progress.listed_micros, u64::min)
    }

    fn check_token(&self, token: u64) -> Result<()> {
        if self.token == token {
            return Ok(());
        }
        let owner = self.following.as_ref().map_or("a demotion", |following| &following.owner);
        Err(Error::conflict(format!("the standby now belongs to {owner}")))
    }

    /// Whether a sync may become the owner.
    fn check_next(&self, next: &Following, waits: bool, now_micros: u64) -> Result<()> {
        let Some(last) = &self.following else { return Ok(()) };
        if last.source_id != next.source_id {
            return Err(Error::invalid(format!(
                "this standby has the rows of another cluster, which was at {}; check --from. To follow a new primary, promote the standby and demote it again",
                last.source
            )));
        }
        let gives_way = waits || last.is_switching && !next.is_switching;
        if gives_way && now_micros < self.reported_micros + SILENCE_MICROS {
            return Err(Error::conflict(format!("the standby now belongs to {}", last.owner)));
        }
        Ok(())
    }

    fn promote(&mut self, is_forced: bool, now_micros: u64) -> Result<()> {
        let partial = self.partial();
        if self.is_standby() && !partial.is_empty() && !is_forced {
            return Err(Error::invalid(format!(
                "the standby has no whole copy of {}; let the sync finish, or give --force and restore these from a backup",
                partial.join(", ")
            )));
        }
        if self.is_standby() && self.is_handed_over && self.following.is_none() && !is_forced {
            return Err(Error::invalid(
                "a switch-over has handed this server's work to its standby, which may take writes; run the switch-over again, or give --force if the other site is lost",
            ));
        }
        self.promoted_micros.get_or_insert(now_micros);
        Ok(())
    }
}

impl Roles {
    pub(super) fn is_empty(&self) -> bool {
        self.generation == 0
    }

    pub(super) fn has_standby(&self) -> bool {
        self.all.values().any(Standby::is_standby)
    }

    /// The role that counts for a database.
    pub(crate) fn of(&self, database: &str) -> Option<&Standby> {
        self.all.get(database).or_else(|| self.all.get(""))
    }

    /// Lets a change in. A sync gives its token, which is 0 if it uses no role.
    pub(crate) fn admit(&self, database: &str, token: Option<u64>) -> Result<()> {
        let refusal = match self.of(database) {
            None if token.unwrap_or(0) == 0 => return Ok(()),
            None => "this server is no standby, though it was one when this sync began",
            Some(role) if !role.is_standby() && token.is_none() => return Ok(()),
            Some(role) if !role.is_standby() => PROMOTED,
            Some(role) if token == Some(role.token) => return Ok(()),
            Some(_) if token.is_some() => "this standby belongs to another sync",
            Some(_) => {
                "this server is a standby, which only its sync may change; write to the primary, or see `vicinal standby status`"
            }
        };
        Err(Error::invalid(refusal).because(Reason::Standby))
    }

    /// Refuses a step for all databases if one has its own role, and the other way round.
    fn check_others(&self, database: &str, step: &StandbyStep) -> Result<()> {
        let is_new = matches!(step, StandbyStep::Follow { .. }) && !self.all.contains_key(database);
        let overlaps = |name: &String| name.is_empty() != database.is_empty();
        for (name, other) in self.all.iter().filter(|(name, _)| overlaps(name)) {
            if other.is_standby() && name.is_empty() {
                return Err(Error::invalid("the whole server is a standby; leave out --database"));
            } else if other.is_standby() {
                return Err(Error::invalid(format!(
                    "database `{name}` is a standby by itself; name it by --database"
                )));
            } else if is_new {
                return Err(Error::invalid(PROMOTED));
            }
        }
        Ok(())
    }

    /// The role after a step.
    fn after(&self, database: &str, step: StandbyStep, now_micros: u64) -> Result<Standby> {
        self.check_others(database, &step)?;
        let role = self.all.get(database).cloned();
        let is_promoted = role.as_ref().is_some_and(|role| !role.is_standby());
        let none = || {
            Error::not_found(
                "this server is no standby; check --address. A copy that was made without --standby needs no promotion: stop its sync, and remove the file of --state",
            )
        };
        match step {
            StandbyStep::Follow { .. } | StandbyStep::Report { .. } if is_promoted => {
                Err(Error::invalid(PROMOTED))
            }
            StandbyStep::Follow { token, following, waits, progress } => {
                let role = role.unwrap_or_else(|| Standby { progress, ..Standby::default() });
                if role.token != token {
                    role.check_next(&following, waits, now_micros)?;
                }
                Ok(Standby {
                    token,
                    following: Some(following),
                    reported_micros: now_micros,
                    ..role
                })
            }
            StandbyStep::Report { token, progress, is_last, reports } => {
                let role = role.ok_or_else(none)?;
                role.check_token(token)?;
                if role.reports < reports {
                    return Err(Error::conflict("the standby has gone back to an earlier state"));
                }
                let reported_micros = if is_last { 0 } else { now_micros };
                Ok(Standby { progress, reported_micros, reports: role.reports + 1, ..role })
            }
            StandbyStep::Promote { token, is_forced } => {
                let mut role = role.ok_or_else(none)?;
                token.map_or(Ok(()), |token| role.check_token(token))?;
                role.promote(is_forced, now_micros).map(|()| role)
            }
            StandbyStep::Demote { token, successor_id } => {
                demoted(role.filter(Standby::is_standby), token, successor_id)
            }
            StandbyStep::HandOver { token } => {
                let role = role.filter(|role| !is_promoted && role.token == token);
                let role = role.ok_or_else(|| Error::conflict("its role was changed meanwhile"))?;
                Ok(Standby { is_handed_over: true, ..role })
            }
        }
    }
}

/// The role after a demotion. `standby` is the one that the server has, unless it takes writes.
fn demoted(standby: Option<Standby>, token: u64, successor_id: Option<String>) -> Result<Standby> {
    match standby {
        None => Ok(Standby { token, successor_id, was_demoted: true, ..Standby::default() }),
        Some(role) if successor_id.is_none() => Ok(role),
        Some(role) if role.following.is_none() && role.successor_id == successor_id => {
            Ok(Standby { token, ..role })
        }
        Some(_) => Err(Error::conflict("it was demoted before, so another site may take writes")),
    }
}

impl State {
    pub(super) fn change_role(
        &mut self,
        database: String,
        step: StandbyStep,
        micros: u64,
    ) -> Result<CatalogueOutcome> {
        let is_report = matches!(step, StandbyStep::Report { .. });
        let mut role = self.roles.after(&database, step, micros)?;
        if !role.is_standby() {
            role.first_own.get_or_insert(CollectionId(self.next_collection));
        }
        if role.was_demoted {
            role.first_copied.get_or_insert(CollectionId(self.next_collection));
        }
        let others = self.roles.all.iter().filter(|(name, _)| **name != database);
        let size = |role| serde_json::to_vec(role).expect("a role is JSON").len();
        let bytes = size(&role) + others.map(|(name, role)| name.len() + size(role)).sum::<usize>();
        if bytes > BYTES_MAX && role.is_standby() {
            return Err(Error::exhausted(format!(
                "the state of the standby would take {bytes} bytes, the limit is {BYTES_MAX}"
            )));
        }
        self.note_copies(&role, micros);
        if database.is_empty() {
            self.roles.all.clear();
        }
        self.roles.all.insert(database, role);
        self.roles.generation += u64::from(!is_report);
        Ok(CatalogueOutcome::Altered)
    }
}
