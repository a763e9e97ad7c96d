//! Setting and dropping aliases.

use std::collections::BTreeMap;

use vicinal_types::{Error, Result, check_object_name, limits};

use super::{CatalogueOutcome, State};

impl State {
    pub(super) fn set_alias(
        &mut self,
        database: &str,
        alias: String,
        collection: String,
    ) -> Result<CatalogueOutcome> {
        check_object_name("alias", &alias)?;
        self.existing(database, &collection)?;
        if self.find(database, &alias).is_some() {
            return Err(Error::already_exists(format!(
                "`{alias}` is a collection in database `{database}`; choose another alias"
            )));
        }
        let max = limits::ALIASES_MAX;
        if self.aliases.values().map(BTreeMap::len).sum::<usize>() >= max {
            return Err(Error::exhausted(format!(
                "the node has {max} aliases, which is the limit; drop one first"
            )));
        }
        let aliases = self.aliases.entry(database.to_owned()).or_default();
        Ok(CatalogueOutcome::AliasSet(aliases.insert(alias, collection)))
    }

    pub(super) fn drop_alias(&mut self, database: &str, alias: &str) -> Result<CatalogueOutcome> {
        let aliases = self.aliases.get_mut(database);
        match aliases.and_then(|aliases| aliases.remove(alias)) {
            Some(_) => Ok(CatalogueOutcome::AliasDropped),
            None => Err(Error::not_found(format!(
                "there is no alias `{alias}` in database `{database}`"
            ))),
        }
    }
}
