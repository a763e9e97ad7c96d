//! When collections are read: in which hours, and after which others.

use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use vicinal_types::CollectionId;

const HOUR_S: u64 = 3_600;
const DAY_HOURS: u64 = 24;
const WEEK_HOURS: u64 = 7 * DAY_HOURS;

/// A collection is warmed so long before its hour.
const AHEAD_S: u64 = 300;

/// A read after so long a pause begins a visit. A visit within this time follows another.
const MINUTE_S: u64 = 60;

/// The recent visits that one may follow, and the followers that a collection remembers.
const FOLLOWERS_MAX: usize = 16;

/// At so many visits the counts of a collection are halved, so that old habits fade.
const VISITS_MAX: u32 = 64;

/// The habits of a node's users. Times are seconds since 1970.
#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub(crate) struct Habits {
    collections: BTreeMap<CollectionId, Habit>,
    /// The latest visits and their times.
    #[serde(skip)]
    recent: VecDeque<(CollectionId, u64)>,
    /// The last hour for which collections were warmed.
    #[serde(skip)]
    warmed_hour: u64,
}

#[derive(Debug, Default, Serialize, Deserialize)]
#[serde(default)]
struct Habit {
    read_s: u64,
    /// The hours of the last week in which it was read.
    hours: BTreeSet<u64>,
    visits: u32,
    /// How many of its visits another collection has followed.
    followers: BTreeMap<CollectionId, u32>,
}

impl Habits {
    /// Notes a read. Returns the collections that have followed half of this one's visits, if it
    /// begins a visit.
    pub(crate) fn note_read(&mut self, read: CollectionId, now_s: u64) -> Vec<CollectionId> {
        let habit = self.collections.entry(read).or_default();
        habit.hours.insert(now_s / HOUR_S);
        if now_s.saturating_sub(std::mem::replace(&mut habit.read_s, now_s)) <= MINUTE_S {
            return Vec::new();
        }
        // Once may be chance.
        let least = habit.visits.div_ceil(2).max(2);
        let usual = habit.followers.iter().filter(|(_, count)| **count >= least);
        let usual = usual.map(|(follower, _)| *follower).collect();
        habit.visits += 1;
        if habit.visits >= VISITS_MAX {
            habit.visits /= 2;
            habit.followers.values_mut().for_each(|count| *count /= 2);
        }
        self.recent.retain(|(_, at_s)| now_s.saturating_sub(*at_s) <= MINUTE_S);
        for (before, _) in &self.recent {
            self.collections.entry(*before).or_default().follow(read);
        }
        self.recent.push_front((read, now_s));
        self.recent.truncate(FOLLOWERS_MAX);
        usual
    }

    /// The collections whose hour is about to begin. Each hour has them once.
    pub(crate) fn due(&mut self, now_s: u64) -> Vec<CollectionId> {
        let next = now_s / HOUR_S + 1;
        if next * HOUR_S - now_s > AHEAD_S || std::mem::replace(&mut self.warmed_hour, next) == next
        {
            return Vec::new();
        }
        let was_read = |habit: &Habit| {
            [DAY_HOURS, WEEK_HOURS].iter().any(|ago| habit.hours.contains(&next.wrapping_sub(*ago)))
        };
        self.collections.iter().filter(|(_, habit)| was_read(habit)).map(|(id, _)| *id).collect()
    }

    /// Whether a collection was read in the last hour.
    pub(crate) fn is_in_use(&self, collection: CollectionId, now_s: u64) -> bool {
        self.collections
            .get(&collection)
            .is_some_and(|of| now_s.saturating_sub(of.read_s) <= HOUR_S)
    }

    /// Forgets what is more than a week old.
    pub(super) fn forget_old(&mut self, now_s: u64) {
        let first = (now_s / HOUR_S).saturating_sub(WEEK_HOURS);
        self.collections.retain(|_, habit| {
            habit.hours.retain(|hour| *hour >= first);
            !habit.hours.is_empty()
        });
    }
}

impl Habit {
    fn follow(&mut self, follower: CollectionId) {
        if self.followers.len() >= FOLLOWERS_MAX && !self.followers.contains_key(&follower) {
            let rarest = self.followers.iter().min_by_key(|(_, count)| **count).map(|(id, _)| *id);
            self.followers.retain(|id, _| Some(*id) != rarest);
        }
        *self.followers.entry(follower).or_default() += 1;
    }
}
