//! Tells whether collections in different snapshots are the same one, or only share a name.
//!
//! The catalogue keeps the name of a restore's staged folder, also on nodes of earlier releases. So
//! that name carries the descent. It has three marks: a time, the source's first ancestor, and the
//! source's stamp. Earlier releases left out the second, and the stamp then stands for it.

use super::SnapshotCollection;
use crate::catalogue::{Entry, Origins, Restored, State};
use crate::engine::Engine;
use crate::reads::feed_cursor::FeedCursor;
use std::collections::{BTreeMap, BTreeSet};
use vicinal_types::CollectionId;
use xxhash_rust::xxh3::xxh3_64;

/// The hex digits of a mark.
const MARK_CHARS: usize = 16;

/// Where a collection of a snapshot comes from.
#[derive(Clone, Debug)]
pub struct Descent {
    /// The id of its cluster, in hex. Snapshots without a cursor lack it.
    pub cluster: Option<String>,
    /// Its number in that cluster, which those lack too.
    pub id: Option<CollectionId>,
    /// Collections that share a mark come from one collection, by restores, clones or undrops. The
    /// first reaches back the furthest.
    pub marks: Vec<String>,
}

/// The collections that are linked with some families by any number of clones, restores and copies of a sync.
pub(crate) struct Kin {
    cluster: [u8; 16],
    /// As in a [`Descent`].
    pub(crate) marks: BTreeSet<String>,
}

impl Kin {
    pub(crate) fn new(cluster: [u8; 16], families: &[CollectionId], state: &State) -> Self {
        let mut marks = BTreeSet::from_iter(families.iter().map(|of| family_mark(cluster, *of)));
        let mut links = Vec::from_iter(state.collections().filter_map(|(id, entry)| {
            Some([ancestor(entry.restored.as_ref()?)?, family_mark(cluster, entry.family(id))])
        }));
        links.extend(state.collections().filter_map(|(id, entry)| {
            Some([copied_from(entry)?, family_mark(cluster, entry.family(id))])
        }));
        links.extend(state.erasures.origins.iter().filter_map(|origins| {
            Some([ancestor_in(&origins.staged)?, family_mark(cluster, origins.family)])
        }));
        loop {
            let reached = links.extract_if(.., |link| link.iter().any(|end| marks.contains(end)));
            let reached = Vec::from_iter(reached.flatten());
            if reached.is_empty() {
                return Self { cluster, marks };
            }
            marks.extend(reached);
        }
    }

    pub(crate) fn has(&self, family: CollectionId) -> bool {
        self.marks.contains(&family_mark(self.cluster, family))
    }
}

impl Engine {
    /// For each collection, the mark that it shares with its clones, and with what was restored or
    /// copied from the same collection. A standby links its copies by it.
    pub fn lineages(&self) -> BTreeMap<CollectionId, u64> {
        let cluster = self.identity().cluster_id;
        self.catalogue().read(|state| {
            let mut sources = BTreeMap::new();
            for origins in state.erasures.origins.iter().rev() {
                sources.extend(ancestor_in(&origins.staged).map(|mark| (origins.family, mark)));
            }
            for (id, entry) in state.collections() {
                let restored = entry.restored.as_ref().and_then(ancestor);
                match copied_from(entry).or(restored) {
                    Some(mark) => sources.insert(entry.family(id), mark),
                    // A tenant that was restored into it does not part it from its own snapshots.
                    None => sources.remove(&id),
                };
            }
            let lineage = |family| {
                let mark = sources.get(&family).cloned();
                let mark = mark.unwrap_or_else(|| family_mark(cluster, family));
                u64::from_str_radix(&mark, 16).expect("a mark has 16 hex digits")
            };
            state.collections().map(|(id, entry)| (id, lineage(entry.family(id)))).collect()
        })
    }
}

impl SnapshotCollection {
    /// Where it comes from.
    pub fn descent(&self) -> Descent {
        let origin = FeedCursor::decode(&self.cursor()).ok().map(|cursor| cursor.origin);
        let family = origin.map(|(cluster, id)| family_mark(cluster, self.family.unwrap_or(id)));
        // It becomes a part of a path.
        let ancestor = self.ancestor.clone().filter(|text| is_mark(text));
        Descent {
            cluster: origin.map(|(cluster, _)| cluster.map(|byte| format!("{byte:02x}")).concat()),
            id: origin.map(|(_, id)| id),
            marks: ancestor.into_iter().chain(family).chain([self.stamp()]).collect(),
        }
    }

    /// What follows the time in the name of its staged folder.
    pub(super) fn folder_suffix(&self) -> String {
        format!("{}{}", self.descent().marks[0], self.stamp())
    }

    /// Links it with a family that gets some of its rows.
    pub(super) fn origins_of(&self, family: CollectionId) -> Origins {
        Origins::new(family, &self.descent().marks[0])
    }

    /// Stands for exactly this state. It leaves out the field that earlier releases do not read.
    pub(super) fn stamp(&self) -> String {
        let released = Self { ancestor: None, ..self.clone() };
        mark(&serde_json::to_vec(&released).expect("a snapshot is JSON"))
    }
}

/// The mark that a restored collection shares with its source. A clone has its family instead.
pub(super) fn ancestor(restored: &Restored) -> Option<String> {
    ancestor_in(&restored.staged)
}

fn copied_from(entry: &Entry) -> Option<String> {
    (entry.copied.lineage != 0).then(|| format!("{:016x}", entry.copied.lineage))
}

fn ancestor_in(staged: &str) -> Option<String> {
    staged.get(MARK_CHARS..2 * MARK_CHARS).filter(|text| is_mark(text)).map(str::to_owned)
}

fn family_mark(cluster: [u8; 16], family: CollectionId) -> String {
    mark(&[&cluster[..], &family.0.to_le_bytes()[..]].concat())
}

fn mark(bytes: &[u8]) -> String {
    format!("{:016x}", xxh3_64(bytes))
}

fn is_mark(text: &str) -> bool {
    text.len() == MARK_CHARS && text.bytes().all(|byte| byte.is_ascii_hexdigit())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_mark_of_a_family_never_changes() {
        assert_eq!(family_mark([7; 16], CollectionId(3)), "bb7a7cf5264f270e");
    }

    #[test]
    fn the_folders_of_all_releases_tell_their_ancestor() {
        let check = |staged: String, expected: Option<&str>| {
            assert_eq!(ancestor(&Restored::new(staged, &[])).as_deref(), expected);
        };
        let [time, first, stamp] = ["0", "a", "b"].map(|digit| digit.repeat(MARK_CHARS));
        check(format!("{time}{first}{stamp}"), Some(&first));
        check(format!("{time}{stamp}"), Some(&stamp));
        check(format!("{time}.1"), None);
        check(time, None);
    }
}
