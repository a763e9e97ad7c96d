//! Gives a backup the last good copy of each collection that it could not read.
//!
//! The copy is an ordinary entry of the manifest. So every release restores it, and keeps its files.

use super::format::{Gap, Manifest};
use super::verify::Damaged;
use vicinal_engine::Engine;

/// Takes the copies from the cluster's last backup, under the names and aliases of today.
pub(super) fn fill(manifest: &mut Manifest, last: &Manifest, engine: &Engine) {
    for gap in manifest.whole.iter_mut().flat_map(|whole| &mut whole.gaps) {
        let mut copies = last.collections.iter();
        let copy = copies.find(|stored| stored.collection.descent().id == Some(gap.id));
        let Some(mut copy) = copy.cloned() else { continue };
        copy.collection.database.clone_from(&gap.database);
        copy.collection.spec.name.clone_from(&gap.collection);
        copy.collection.aliases = engine.aliases_of(gap.id);
        manifest.collections.push(copy);
        gap.copy_from = match last.gaps().iter().find(|earlier| earlier.id == gap.id) {
            Some(earlier) => earlier.copy_from.clone(),
            None => Some(last.id.clone()),
        };
    }
}

/// Removes the copies that are damaged in the store too, and their files from `damaged`. Nothing
/// can write those again, so they would fail every backup.
pub(super) fn drop_damaged_copies(manifest: &mut Manifest, damaged: &mut Vec<Damaged>) {
    for gap in manifest.whole.iter_mut().flat_map(|whole| &mut whole.gaps) {
        let count = damaged.len();
        damaged.retain(|file| file.database != gap.database || file.collection != gap.collection);
        if damaged.len() < count {
            manifest.collections.retain(|stored| !gap.names(stored));
            gap.copy_from = None;
        }
    }
}

/// Names all gaps. It is empty without any.
pub(super) fn summary(gaps: &[Gap]) -> String {
    Vec::from_iter(gaps.iter().map(Gap::to_string)).join("; ")
}
