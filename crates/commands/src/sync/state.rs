//! What a sync knows, and the file of `--state`.

use super::TICK;
use super::keeping::Gap;
use super::site::{Catalogue, Sites};
use crate::export::replace_file;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, MutexGuard, PoisonError};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// The lag is printed once in so many ticks.
const REPORT_TICKS: u32 = 10;

#[derive(Default)]
pub(super) struct State {
    /// A standby with a role needs none.
    file: Option<StateFile>,
    /// Guards only this value.
    known: Mutex<Known>,
    /// While this process owns the role: the reports that the standby has stored. It is held during each,
    /// so that no older one replaces a newer one.
    pub(super) reports: tokio::sync::Mutex<Option<u64>>,
}

struct StateFile {
    path: PathBuf,
    /// Keeps a second process away. The file of the state is replaced, and so cannot carry the lock.
    _lock: File,
}

#[derive(Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Known {
    /// The ids of the primary and of the standby.
    clusters: Vec<String>,
    /// By the number of the primary's collection. See also [`Known::retire`].
    pub(super) copies: BTreeMap<u32, Copied>,
    /// That of a sync from Postgres.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) table: Option<vicinal_import::follow::Saved>,
    /// Its collection, and the time as in [`Copied`].
    #[serde(skip)]
    pub(super) table_in_step_us: Option<(String, u64)>,
    /// The rows of that collection which are not as in the table.
    #[serde(skip)]
    pub(super) flawed: vicinal_import::follow::Flawed,
    /// By the name of the collection. That of the survey has the empty one, and others a word.
    #[serde(skip)]
    pub(super) failures: BTreeMap<String, String>,
    /// The names of the primary's collections that have no copy.
    #[serde(skip)]
    pub(super) missing: BTreeSet<String>,
    /// When those collections were listed.
    #[serde(skip)]
    pub(super) listed_us: u64,
}

/// A collection of the standby that this sync may write.
#[derive(Clone, Serialize, Deserialize)]
pub(super) struct Copied {
    /// Its number on the standby.
    pub(super) id: u32,
    /// Its name on the primary, unless it is dropped there.
    pub(super) name: Option<String>,
    /// It has all changes up to here. Without one, all rows must be compared.
    pub(super) cursor: Option<String>,
    /// It has every write before this time, by our own clock. At first it is when copying began.
    pub(super) in_step_us: u64,
    /// Whether it has caught up once.
    pub(super) is_whole: bool,
    /// Why it has no cursor. A restart forgets that, which errs towards a clone.
    #[serde(skip)]
    pub(super) gap: Gap,
    /// Whether an erasure of the primary is not done in it.
    #[serde(skip)]
    pub(super) owes_erasure: bool,
    /// The mark that its original shares with its clones, or 0 while that is not known.
    #[serde(skip)]
    pub(super) lineage: u64,
}

impl Known {
    /// Treats a copy like that of a dropped collection, so that it serves until a new one needs its name.
    /// Its key counts down from the top, which the numbers of a primary do not reach.
    pub(super) fn retire(&mut self, id: u32) {
        let copy = self.copies.remove(&id).expect("the survey has just seen it");
        self.missing.extend(copy.name.clone());
        self.copies.insert(u32::MAX - copy.id, Copied { name: None, ..copy });
    }

    /// Takes in what the primary had at a time.
    pub(super) fn list(&mut self, primary: &Catalogue, listed_us: u64) {
        let mut names =
            BTreeMap::from_iter(primary.collections.iter().map(|(at, id)| (*id, at.to_string())));
        self.failures.retain(|of, _| !of.contains('/') || names.values().any(|name| name == of));
        for (id, copy) in &mut self.copies {
            copy.name = names.remove(id);
        }
        self.missing = names.into_values().collect();
        self.listed_us = listed_us;
    }

    /// What the status line of a table adds.
    fn of_table(&self) -> String {
        let subjects = self.failures.keys().filter(|_| self.table_in_step_us.is_some());
        let subjects = Vec::from_iter(subjects.map(String::as_str)).join(", ");
        let subjects = if subjects.is_empty() { subjects } else { format!(" ({subjects})") };
        subjects + &self.flawed.clauses()
    }

    /// Whether each collection of the primary has a whole copy.
    pub(super) fn is_whole(&self) -> bool {
        let mut followed = self.copies.values().filter(|copy| copy.name.is_some());
        self.missing.is_empty() && followed.all(|copy| copy.is_whole && copy.cursor.is_some())
    }
}

impl State {
    /// Waits until no other process uses a file.
    pub(super) fn await_file(path: &Path) -> Result<(), Failure> {
        let lock = lock_of(path)?;
        if lock.try_lock().is_err() {
            output::note(format_args!("waiting: another sync uses {}", path.display()));
            lock.lock().map_err(|error| Failure::file(path, error))?;
        }
        Ok(())
    }

    pub(super) fn open(path: &Path) -> Result<Self, Failure> {
        let lock = lock_of(path)?;
        let taken =
            |error| format!("is another `vicinal sync` using it? Stop that first ({error})");
        lock.try_lock().map_err(|error| Failure::file(path, taken(error)))?;
        let known = match std::fs::read(path) {
            Ok(bytes) => serde_json::from_slice(&bytes).map_err(|_| {
                Failure::file(path, "it is not the state of a sync; name a new file")
            })?,
            Err(error) if error.kind() == ErrorKind::NotFound => Known::default(),
            Err(error) => return Err(Failure::file(path, error)),
        };
        let file = Some(StateFile { path: path.to_owned(), _lock: lock });
        Ok(Self { file, known: Mutex::new(known), ..Self::default() })
    }

    pub(super) fn known(&self) -> MutexGuard<'_, Known> {
        self.known.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ties the file to two clusters. The numbers of collections mean nothing in any other.
    pub(super) fn bind(&self, sites: &Sites) -> Result<(), Failure> {
        let Some(file) = &self.file else { return Ok(()) };
        let (mut known, ids) =
            (self.known(), vec![sites.primary.id.clone(), sites.standby.id.clone()]);
        if known.clusters != ids && !known.copies.is_empty() {
            let reason =
                "it is of another primary or standby; check the addresses, or name a new file";
            return Err(Failure::file(&file.path, reason));
        }
        known.clusters = ids;
        Ok(())
    }

    /// Notes how some work has ended. A failure is printed when it is new.
    pub(super) fn note(&self, name: &str, failure: Option<Failure>) {
        let Some(failure) = failure else { return drop(self.known().failures.remove(name)) };
        let before = self.known().failures.insert(name.to_owned(), failure.to_string());
        if before != Some(failure.to_string()) {
            output::note(format_args!("waiting: {failure}"));
        }
    }

    /// Only one task saves, so that no older text replaces a newer one.
    pub(super) fn save(&self) -> Result<(), Failure> {
        let text = serde_json::to_string_pretty(&*self.known()).map_err(Failure::new)?;
        replace_file(&self.file.as_ref().expect("only a role does without it").path, &text)
    }

    pub(super) async fn keep_reporting(&self) -> Result<(), Failure> {
        loop {
            tokio::time::sleep(REPORT_TICKS * TICK).await;
            let (lags, failing) = (self.lags_s(), self.known().failures.len());
            let (count, lag) = (lags.len(), lags.into_values().fold(0.0, f64::max));
            let [many, failures] = [count, failing].map(|count| if count == 1 { "" } else { "s" });
            output::note(format_args!(
                "lag {lag:.1} s, {count} collection{many}, {failing} failure{failures}{}",
                self.known().of_table()
            ));
        }
    }

    /// For each collection, the most that its copy can be behind.
    pub(super) fn lags_s(&self) -> BTreeMap<String, f64> {
        let (now, known) = (SystemClock.unix_micros(), self.known());
        let copies = known.copies.values().filter_map(|of| Some((of.name.clone()?, of.in_step_us)));
        let all = copies.chain(known.table_in_step_us.clone());
        all.map(|(name, us)| (name, now.saturating_sub(us) as f64 / 1e6)).collect()
    }
}

fn lock_of(path: &Path) -> Result<File, Failure> {
    let lock = File::options().create(true).append(true).open(path.with_added_extension("lock"));
    lock.map_err(|error| Failure::file(path, error))
}
