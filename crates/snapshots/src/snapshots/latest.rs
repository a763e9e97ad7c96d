//! Finding the snapshot that `latest` means.

use super::namesakes::{Namesakes, namesakes};
use super::restore::full_name;
use super::{Listed, Manifest, ManifestCollection, Restore, Snapshots, Work};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::{Error, Result};

/// Stands for the newest snapshot in a restore.
pub const LATEST: &str = "latest";

/// An error travels in a header, and must stay short.
const CHOICES_SHOWN_MAX: usize = 6;

impl Snapshots {
    /// Gives a restore the id of the newest snapshot that has its collection, and that collection's
    /// full name. Only collections that the caller `may_see` count. A restore without a collection
    /// gets the newest snapshot of all databases, and a warning for each collection that has a later one.
    ///
    /// # Errors
    /// `NotFound` if there is none, `Invalid` with the choices if it is in doubt.
    pub fn resolve_latest<'a>(
        &'a self,
        wanted: &'a mut Restore,
        may_see: &'a (dyn Fn(&ManifestCollection) -> bool + Sync),
    ) -> Work<'a, Vec<String>> {
        Box::pin(async move {
            let listed = self.list(&wanted.store).await?;
            let mut all = Vec::from_iter(listed.iter().filter_map(Listed::manifest));
            all.sort_by_key(|it| it.created_us);
            let Some(name) = wanted.collection.clone() else {
                let newest = self.newest_whole(&all)?.ok_or_else(|| none_of("all databases"))?;
                check_nothing_lost(newest, &all)?;
                wanted.snapshot = undoubted(newest, &listed)?;
                return Ok(passed_over(newest, &all, may_see));
            };
            all.reverse();
            let mut meant = Vec::from_iter(namesakes(&all).into_values());
            meant.retain(|it| wanted.means(it.newest.stored) && may_see(it.newest.stored));
            let is_at_home = |it: &Namesakes<'_>| {
                wanted.to.database.as_ref() == Some(&it.newest.stored.collection.database)
            };
            if meant.iter().any(is_at_home) {
                meant.retain(is_at_home);
            }
            let newest = match &meant[..] {
                [] => return Err(none_of(&format!("a collection `{name}`"))),
                [only] if only.lost.is_empty() => &only.newest,
                [_] => return Err(in_doubt(&meant, "name one of these snapshots")),
                _ => return Err(in_doubt(&meant, "name the collection as DATABASE/NAME")),
            };
            wanted.snapshot = undoubted(newest.manifest, &listed)?;
            wanted.collection = Some(full_name(newest.stored));
            Ok(Vec::new())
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

/// Names the collections of which somebody has taken a snapshot after the one of all databases.
fn passed_over(
    whole: &Manifest,
    ascending: &[&Manifest],
    may_see: &dyn Fn(&ManifestCollection) -> bool,
) -> Vec<String> {
    let mut newest = BTreeMap::new();
    for later in
        ascending.iter().filter(|it| it.created_us > whole.created_us && it.whole.is_none())
    {
        for stored in later.collections.iter().filter(|stored| may_see(stored)) {
            let name = full_name(stored);
            let warning = format!(
                "`{name}` has the later snapshot {}, with {} rows, which is not restored; to get those, restore it by that id",
                later.id, stored.collection.rows
            );
            newest.insert(name, warning);
        }
    }
    newest.into_values().collect()
}

/// Refuses a snapshot of all databases whose cluster has given a lost collection's name to another.
fn check_nothing_lost(newest: &Manifest, ascending: &[&Manifest]) -> Result<()> {
    let earlier = ascending.iter().rev().copied().skip_while(|it| it.id != newest.id);
    let earlier = Vec::from_iter(earlier.filter(|it| it.whole.is_some()));
    let mut doubts = Vec::from_iter(namesakes(&earlier).into_values());
    // The newcomer may have been dropped to make room for the collection of the lost cluster.
    doubts.retain(|names| {
        names.lost.iter().any(|lost| {
            names.newest.manifest.id == newest.id
                || lost.descent.cluster != names.newest.descent.cluster
        })
    });
    if doubts.is_empty() {
        return Ok(());
    }
    Err(in_doubt(&doubts, "name one of these snapshots, with --everything"))
}

fn in_doubt(names: &[Namesakes<'_>], way_out: &str) -> Error {
    let choices = names.iter().flat_map(|it| it.lost.iter().chain([&it.newest]));
    let count = choices.clone().count();
    let mut shown = Vec::from_iter(choices.take(CHOICES_SHOWN_MAX).map(ToString::to_string));
    if count > shown.len() {
        shown.push(format!("and {} more in `vicinal snapshot list`", count - shown.len()));
    }
    let shown = shown.join(", ");
    Error::invalid(format!("`latest` may mean different collections: {shown}; {way_out}"))
}

fn none_of(what: &str) -> Error {
    Error::not_found(format!(
        "the store has no snapshot of {what}; `vicinal snapshot list` shows those there are"
    ))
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
