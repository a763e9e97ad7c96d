//! Finding the snapshot that `latest` means.

use super::restore::full_name;
use super::{Listed, Manifest, Restore, Snapshots, Work};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::{Error, Result};

/// Stands for the newest snapshot in a restore.
pub const LATEST: &str = "latest";

impl Snapshots {
    /// The id of the newest snapshot that has the wanted collection, or else of all databases.
    ///
    /// # Errors
    /// `NotFound` if there is none, `Invalid` if it is in doubt.
    pub fn latest<'a>(&'a self, wanted: &'a Restore) -> Work<'a, String> {
        Box::pin(async move {
            let listed = self.list(&wanted.store).await?;
            let mut all = Vec::from_iter(listed.iter().filter_map(Listed::manifest));
            all.retain(|it| it.collections.iter().any(|of| wanted.means(of)));
            all.sort_by_key(|it| it.created_us);
            let (newest, what) = match &wanted.collection {
                Some(name) => (all.pop(), format!("a collection `{name}`")),
                None => (self.newest_whole(&all)?, "all databases".to_owned()),
            };
            let newest = newest.ok_or_else(|| {
                Error::not_found(format!("the store has no snapshot of {what}; `vicinal snapshot list` shows those there are"))
            })?;
            undoubted(newest, &listed)
        })
    }

    /// The newest snapshot with users among a snapshot and those that its cluster took before. A
    /// manager's snapshot has none.
    ///
    /// # Errors
    /// Those of the store, and `Invalid` if a damaged snapshot may have newer users.
    pub fn latest_with_access<'a>(
        &'a self,
        store: &'a str,
        last: &'a Manifest,
    ) -> Work<'a, Option<String>> {
        Box::pin(async move {
            let listed = self.list(store).await?;
            let cluster = |manifest: &Manifest| Some(manifest.whole.as_ref()?.cluster.clone());
            let is_candidate = |other: &&Manifest| {
                other.access().is_some()
                    && other.created_us <= last.created_us
                    && (last.whole.is_none() || cluster(other) == cluster(last))
            };
            let candidates = listed.iter().filter_map(Listed::manifest).filter(is_candidate);
            let newest = candidates.max_by_key(|manifest| manifest.created_us);
            newest.map(|manifest| undoubted(manifest, &listed)).transpose()
        })
    }

    /// A new cluster takes backups too, also when it is only half restored. Those must not pass for
    /// the ones of the lost cluster.
    fn newest_whole<'a>(&self, ascending: &[&'a Manifest]) -> Result<Option<&'a Manifest>> {
        let all = || ascending.iter().filter_map(|it| Some((&it.whole.as_ref()?.cluster, *it)));
        let (mut newest, own) = (BTreeMap::from_iter(all()), self.cluster());
        let is_all_here = |it: &&Manifest| {
            let mut all = it.collections.iter().map(|of| &of.collection);
            all.all(|of| self.engine.collection(&of.database, &of.spec.name).is_ok())
        };
        if newest.len() > 1 && newest.get(&own).is_some_and(is_all_here) {
            newest.remove(&own);
        }
        let Some((cluster, found)) = newest.iter().max_by_key(|(_, it)| it.created_us) else {
            return Ok(None);
        };
        let had = all().filter(|(of, _)| of == cluster).flat_map(|(_, it)| &it.collections);
        let had = BTreeSet::from_iter(had.map(full_name));
        for other in newest.values() {
            if let Some(name) = other.collections.iter().map(full_name).find(|it| !had.contains(it))
            {
                return Err(Error::invalid(format!(
                    "the newest snapshot, {}, lacks `{name}`, which {} of another cluster has; name one of them, with --everything",
                    found.id, other.id
                )));
            }
        }
        Ok(Some(found))
    }
}

/// The id of a snapshot, unless a later one is damaged.
fn undoubted(manifest: &Manifest, listed: &[Listed]) -> Result<String> {
    let id = &manifest.id;
    for other in listed {
        if let Listed::Damaged(later, reason) = other
            && later > id
        {
            return Err(Error::invalid(format!(
                "{reason}; name {id} to restore the one before it"
            )));
        }
    }
    Ok(id.to_string())
}
