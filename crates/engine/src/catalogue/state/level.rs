//! The feature level that may be written.
//!
//! Without a held level it is the program's own. A held level changes only by a command, and never
//! goes down.

use super::needs::{self, LEVELS};
use super::{CatalogueCommand, CatalogueOutcome, Secrets, State};
use vicinal_shard::command::NeededLevel;
use vicinal_shard::command::format::FEATURE_LEVEL;
use vicinal_types::{Error, Result};

impl State {
    /// The level that is held, if any. A later release may have raised it beyond this program's.
    pub(crate) fn held_level(&self) -> Option<u32> {
        self.level
    }

    /// The highest level that this program may write.
    pub(crate) fn level_in_force(&self) -> u32 {
        self.level.map_or(FEATURE_LEVEL, |held| held.min(FEATURE_LEVEL))
    }

    /// The secrets for sessions. None while the level in force has none.
    pub(in crate::catalogue) fn sessions_in_force(&self) -> Option<Secrets> {
        (self.level_in_force() >= needs::SESSIONS.level).then(|| self.sessions.clone())
    }

    /// Refuses a command that needs more than the held level. The level itself can always be set.
    pub(super) fn check_level(&self, command: &CatalogueCommand) -> Result<()> {
        match self.level {
            Some(held) if !matches!(command, CatalogueCommand::HoldLevel { .. }) => {
                command.need().check(held)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Refuses a command that a hold has overtaken on its way to the log. Commands of lower levels
    /// pass: a release that knows no held levels may have applied and acknowledged them.
    pub(super) fn check_level_again(&self, command: &CatalogueCommand) -> Result<()> {
        if command.need().level < LEVELS.level { Ok(()) } else { self.check_level(command) }
    }

    pub(super) fn hold_level(&mut self, level: u32, of_rows: u32) -> Result<CatalogueOutcome> {
        match (self.level, self.written(of_rows)) {
            (Some(held), _) if level < held => {
                return Err(Error::invalid(format!(
                    "the level is held at {held} and cannot go down to {level}, since commands of level {held} may have been written; to go back, export the rows and import them there"
                )));
            }
            (None, Some(NeededLevel { level: least, feature })) if level < least => {
                return Err(Error::invalid(format!(
                    "the level cannot be held at {level}, since {feature} need level {least}; hold it at {least}, or remove them first"
                )));
            }
            (Some(_) | None, _) => {}
        }
        self.level = Some(level);
        Ok(CatalogueOutcome::LevelHeld)
    }

    /// The most that the documents and the shards' logs may need. `of_rows` is the most that a
    /// shard may have been given.
    fn written(&self, of_rows: u32) -> Option<NeededLevel> {
        let mut rows =
            NeededLevel { level: of_rows, feature: "the writes that collections may have had" };
        if of_rows == NeededLevel::LONG_TEXTS.level {
            rows = NeededLevel::LONG_TEXTS;
        } else if of_rows == NeededLevel::VERSIONS.level {
            rows.feature = "writes with versions or updates of far rows since the last flush";
        } else if NeededLevel::OF_LOG.iter().any(|need| need.level == of_rows) {
            rows.feature = "the filters of writes since the last flush";
        }
        let declared = self.collections.values().map(|entry| needs::of_declaration(&entry.spec));
        let rules = self.access.has_extended_rule().then_some(NeededLevel::EXTENDED_FILTERS);
        let functions = self.access.has_rule_with_functions();
        let rules = functions.then_some(NeededLevel::FILTER_FUNCTIONS).or(rules);
        let access = rules.or((!self.access.is_empty()).then_some(needs::ACCESS));
        let store = self.owner.as_ref().map(|_| needs::STORE);
        let splits = self.knows_splits().then_some(needs::SPLITS);
        let notes = self.has_notes_or_ids().then_some(needs::NOTES);
        let grants = self.access.has_history_grant().then_some(needs::HISTORY_GRANTS);
        let standby = self.roles.has_standby().then_some(super::STANDBY);
        let others = [splits, access, grants, store, notes, standby].into_iter().flatten();
        declared.map(|declared| declared.max(rows)).chain(others).max()
    }
}
