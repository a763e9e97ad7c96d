//! Finds the collections whose name has gone to an unrelated one.
//!
//! An application that finds its collection gone creates it again, empty. That one must not pass for
//! the lost one, neither in a restore nor when backups are thinned out.

use super::format::{Manifest, ManifestCollection};
use super::restore::full_name;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use vicinal_engine::Descent;

/// A collection counts as rebuilt once its cluster has another of its name, with one row for so
/// many of its own. So a nightly rebuild may shrink, and neither holds backups nor confuses `latest`.
const REBUILT_ONE_IN: u64 = 2;

/// A collection in one snapshot.
#[derive(Clone)]
pub(super) struct Saved<'a> {
    pub(super) manifest: &'a Manifest,
    pub(super) stored: &'a ManifestCollection,
    pub(super) descent: Descent,
}

/// Unrelated collections of one name.
pub(super) struct Namesakes<'a> {
    /// The last copy under that name.
    pub(super) newest: Saved<'a>,
    /// The last copy of each other one that had rows, and was neither renamed nor rebuilt.
    pub(super) lost: Vec<Saved<'a>>,
}

/// All names of some snapshots, as `DATABASE/NAME`.
pub(super) fn namesakes<'a>(newest_first: &[&'a Manifest]) -> BTreeMap<String, Namesakes<'a>> {
    let mut by_name: BTreeMap<String, Vec<Saved<'a>>> = BTreeMap::new();
    let mut last_names = BTreeMap::new();
    for &manifest in newest_first {
        for stored in &manifest.collections {
            let name = full_name(stored);
            let descent = stored.collection.descent();
            let was_renamed = descent.cluster.clone().zip(descent.id).is_some_and(|identity| {
                *last_names.entry(identity).or_insert_with(|| name.clone()) != name
            });
            let copies = by_name.entry(name).or_default();
            if copies.is_empty() || !was_renamed {
                copies.push(Saved { manifest, stored, descent });
            }
        }
    }
    by_name.into_iter().map(|(name, copies)| (name, Namesakes::among(&copies))).collect()
}

impl<'a> Namesakes<'a> {
    fn among(newest_first: &[Saved<'a>]) -> Self {
        let mut later_marks: BTreeSet<&String> = BTreeSet::new();
        let mut lost = Vec::new();
        for (at, saved) in newest_first.iter().enumerate() {
            let lives_on = at == 0
                || saved.descent.marks.iter().any(|mark| later_marks.contains(mark))
                || newest_first[..at].iter().any(|later| later.rebuilds(saved));
            if !lives_on && saved.rows() > 0 {
                lost.push(saved.clone());
            }
            later_marks.extend(&saved.descent.marks);
        }
        Self { newest: newest_first[0].clone(), lost }
    }
}

impl Saved<'_> {
    fn rows(&self) -> u64 {
        self.stored.collection.rows
    }

    fn rebuilds(&self, earlier: &Self) -> bool {
        let cluster = &earlier.descent.cluster;
        (cluster.is_none() || *cluster == self.descent.cluster)
            && self.rows() >= earlier.rows().div_ceil(REBUILT_ONE_IN)
    }
}

/// The id tells the time.
impl fmt::Display for Saved<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let noun = if self.rows() == 1 { "row" } else { "rows" };
        write!(
            f,
            "`{}` with {} {noun} in {}",
            full_name(self.stored),
            self.rows(),
            self.manifest.id
        )?;
        self.descent.cluster.iter().try_for_each(|cluster| write!(f, " of cluster {cluster}"))
    }
}
