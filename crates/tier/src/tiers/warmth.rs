//! What a node remembers of its reads: how often each list is read, and when each collection is.

mod habits;

use crate::pack::Pack;
use habits::Habits;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, VecDeque};
use std::path::Path;
use std::sync::atomic::Ordering;
use std::sync::{Arc, Weak};
use vicinal_storage::{Disk, read_file, replace_file};
use vicinal_types::CollectionId;

/// The file in the data directory. It is JSON, and only a hint.
const FILE: &str = "WARMTH";

const HOUR_S: u64 = 3_600;

/// The counts and the plans of warm-up.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Warmth {
    /// The reads of each list by the name of its pack, halved every hour.
    heat: BTreeMap<String, BTreeMap<usize, f64>>,
    /// The hour since 1970 of the last halving.
    hour: u64,
    pub(crate) habits: Habits,
    /// What is to be loaded, oldest first.
    #[serde(skip)]
    pub(crate) wishes: VecDeque<Wish>,
    /// The bytes that warm-up has loaded of each list that was not read since, and the second.
    #[serde(skip)]
    warmed: BTreeMap<(String, usize), (u64, u64)>,
    /// The second at which the counts were last taken. None before the first round.
    #[serde(skip)]
    pub(crate) counted_s: Option<u64>,
    #[serde(skip)]
    pub(crate) is_unsaved: bool,
    /// Whether a job saves or loads.
    #[serde(skip)]
    pub(crate) is_working: bool,
}

/// Something that a strategy wants loaded.
#[derive(Clone, Debug)]
pub(crate) enum Wish {
    /// The most read lists of the node.
    Hottest,
    /// Those of a collection.
    Collection(CollectionId),
    /// The codes of a new pack.
    Codes(Weak<Pack>),
}

impl Warmth {
    /// The saved counts. Without them, warm-up begins with none.
    pub(super) fn load(disk: &dyn Disk, directory: &Path) -> Self {
        let bytes = read_file(disk, &directory.join(FILE)).ok();
        let read = bytes.map(|bytes| serde_json::from_slice(&bytes)).transpose();
        let read = read.inspect_err(|error| tracing::warn!("{FILE} is begun anew: {error}"));
        read.ok().flatten().unwrap_or_default()
    }

    /// Replaces the file. A failure only makes the next start colder.
    pub(crate) fn save(disk: &Arc<dyn Disk>, directory: &Path, bytes: &[u8]) {
        if let Err(error) = replace_file(&**disk, &directory.join(FILE), bytes) {
            tracing::warn!("the counts of warm-up are not saved: {}", error.into_source());
        }
    }

    /// Takes the packs' counts, and forgets packs and collections that are gone. Returns the warmed
    /// bytes whose lists were read.
    pub(crate) fn count(&mut self, packs: &[(CollectionId, Arc<Pack>)], now_s: u64) -> u64 {
        let hours = (now_s / HOUR_S).saturating_sub(self.hour).min(1_000);
        let factor = 0.5_f64.powi(i32::try_from(hours).expect("at most 1,000"));
        self.hour = now_s / HOUR_S;
        self.warmed.retain(|_, (_, at_s)| now_s.saturating_sub(*at_s) <= HOUR_S);
        let (mut before, mut used) = (std::mem::take(&mut self.heat), 0);
        for (_, pack) in packs {
            let mut heat = before.remove(pack.name()).unwrap_or_default();
            // A list that was not read for six weeks has no heat left.
            heat.retain(|list, heat| {
                *heat *= factor;
                *list < pack.lists.len() && heat.is_normal()
            });
            for (list, reads) in pack.reads.iter().enumerate() {
                if reads.load(Ordering::Relaxed) > 0 {
                    *heat.entry(list).or_default() += f64::from(reads.swap(0, Ordering::Relaxed));
                    used +=
                        self.warmed.remove(&(pack.name().to_owned(), list)).map_or(0, |of| of.0);
                    self.is_unsaved = true;
                }
            }
            self.heat.extend((!heat.is_empty()).then(|| (pack.name().to_owned(), heat)));
        }
        self.habits.forget_old(now_s);
        self.counted_s = Some(now_s);
        used
    }

    /// The lists of some packs that were ever read, the most read first.
    pub(crate) fn hottest<'a>(&self, packs: &[&'a Pack]) -> Vec<(&'a Pack, usize)> {
        let mut lists = Vec::new();
        for pack in packs {
            let heat = self.heat.get(pack.name()).into_iter().flatten();
            let known = heat.filter(|(list, _)| **list < pack.lists.len());
            lists.extend(known.map(|(list, heat)| (*heat, *pack, *list)));
        }
        lists.sort_by(|a, b| b.0.total_cmp(&a.0));
        lists.into_iter().map(|(_, pack, list)| (pack, list)).collect()
    }

    /// Notes that warm-up has loaded bytes of a list.
    pub(crate) fn note_warmed(&mut self, pack: &Pack, list: usize, bytes: u64, now_s: u64) {
        let warmed = self.warmed.entry((pack.name().to_owned(), list)).or_default();
        *warmed = (warmed.0 + bytes, now_s);
    }
}
