//! Has a model embed the texts that were written without a vector, while other changes go on.
//!
//! The collection itself is the list of what is owed. Keys are kept only so that fresh texts come first.

use super::flaws::{Flaw, Flaws, Lack, Policy};
use super::patience::{PAUSE, Waits};
use super::suspects::{Call, Suspects, Verdict};
use super::target::{Embedded, Target};
use std::collections::{BTreeSet, VecDeque};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use vicinal_client::proto::{self, value::Kind};
use vicinal_client::{Code, Collection, Result, Scroll};
use vicinal_sources::postgres::Key;
use vicinal_types::{Clock as _, SystemClock};

/// The rows of one call: two rounds with the default settings of a model.
const CALL_ROWS: usize = 256;

/// The calls at once.
const CALLS: usize = 4;

/// Beyond so many fresh keys, the collection is searched for rows without a vector.
const KEYS_MAX: usize = 20_000;

/// The time between two looks at an empty list.
const REST: Duration = Duration::from_millis(25);

/// A text at which the model has failed is tried again after this time, since that may have been chance.
const RETRY: Duration = Duration::from_secs(300);

/// Fills one column.
pub(super) struct Filling {
    pub(super) embedded: Embedded,
    pub(super) target: Arc<Target>,
    /// Its client tells of each wait at once.
    pub(super) collection: Collection,
    pub(super) waits: Waits,
    pub(super) flaws: Arc<Flaws>,
    pub(super) policy: Policy,
    /// Guards only this value.
    pub(super) owed: Mutex<Owed>,
}

#[derive(Default)]
pub(super) struct Owed {
    keys: BTreeSet<Key>,
    /// Whether these are all, but for those that the search under way will find.
    is_listed: bool,
    /// All rows that were written before this time have had their turn.
    pub(super) done_us: u64,
    /// The rows with a refused text, if such rows are to be left out.
    pub(super) refused: BTreeSet<Key>,
}

/// What goes from one round to the next.
#[derive(Default)]
struct Progress<'a> {
    search: Option<Search<'a>>,
    suspects: Suspects,
    /// The earliest first.
    culprits: VecDeque<Culprit>,
}

struct Culprit {
    key: Key,
    due: Instant,
}

/// Finds the rows that have a text and no vector.
pub(super) struct Search<'a> {
    target: &'a Target,
    embedded: &'a Embedded,
    pages: Scroll,
}

impl<'a> Search<'a> {
    pub(super) fn new(target: &'a Target, embedded: &'a Embedded) -> Self {
        let texts =
            Vec::from_iter(embedded.sources.iter().map(|name| format!("`{name}` is not null")));
        let filter = format!("`{}` is null and ({})", embedded.column, texts.join(" or "));
        Self {
            target,
            embedded,
            pages: target.scroll(&embedded.sources).filter(filter).page_rows(1_024),
        }
    }

    pub(super) async fn next(&mut self) -> Result<Option<Vec<Key>>> {
        let rows = match self.pages.next_page().await {
            // No filter may name a far column.
            Err(error) if error.code() == Code::InvalidArgument => {
                self.pages =
                    self.pages.clone().filter(format!("`{}` is null", self.embedded.column));
                self.pages.next_page().await?
            }
            rows => rows?,
        };
        Ok(rows.map(|rows| {
            let with_text = (0..rows.len()).filter(|row| self.embedded.text(&rows, *row).is_some());
            with_text.map(|row| self.target.key(&rows, row)).collect()
        }))
    }
}

impl Filling {
    pub(super) fn owed(&self) -> MutexGuard<'_, Owed> {
        self.owed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes rows that have just been written.
    pub(super) fn add(&self, keys: impl Iterator<Item = Key>) {
        let mut owed = self.owed();
        if owed.keys.len() < KEYS_MAX {
            owed.keys.extend(keys);
        } else {
            owed.is_listed = false;
        }
    }

    /// Notes that there are others, which can wait.
    pub(super) fn add_unlisted(&self) {
        self.owed().is_listed = false;
    }

    /// It ends only at a failure, and only if any failure ends the sync.
    pub(super) async fn run(self: Arc<Self>) -> vicinal_client::Error {
        let mut progress = Progress::default();
        loop {
            match self.round(&mut progress).await {
                Ok(()) if progress.suspects.is_empty() => self.waits.end(),
                Ok(()) => {}
                Err(error) if !self.waits.goes_on => return error,
                Err(error) => {
                    self.waits.begin(error);
                    progress.search = None;
                    self.add_unlisted();
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    async fn round<'a>(&'a self, progress: &mut Progress<'a>) -> Result<()> {
        let began_us = SystemClock.unix_micros();
        let successes = progress.suspects.successes;
        let keys = self.next_keys(progress).await?;
        let repeats = progress.suspects.take_next();
        if !repeats.is_empty() && self.make(repeats, progress).await? {
            // The model is back, and whole calls are cheaper.
            progress.suspects = Suspects::default();
            self.add_unlisted();
        }
        for group in keys.chunks(CALLS * CALL_ROWS) {
            let calls =
                group.chunks(CALL_ROWS).map(|keys| Call { keys: keys.to_vec(), failed_at: None });
            if !self.make(calls.collect(), progress).await? && keys.len() > group.len() {
                self.add_unlisted();
                break;
            }
        }
        if let Some(Culprit { key, .. }) =
            progress.culprits.pop_front_if(|first| first.due < SystemClock.now())
        {
            self.flaws.replace(Lack::Embedding, [&key], &[]);
            self.add(std::iter::once(key));
        }
        if !progress.suspects.is_empty() && progress.suspects.successes == successes {
            tokio::time::sleep(PAUSE).await;
        } else if progress.suspects.is_empty() && progress.search.is_none() && self.owed().is_listed
        {
            self.owed().done_us = began_us;
            tokio::time::sleep(REST).await;
        }
        Ok(())
    }

    /// The fresh ones, and a page of the others.
    async fn next_keys<'a>(&'a self, progress: &mut Progress<'a>) -> Result<Vec<Key>> {
        if progress.search.is_none() && !std::mem::replace(&mut self.owed().is_listed, true) {
            progress.search = Some(Search::new(&self.target, &self.embedded));
        }
        let mut keys = std::mem::take(&mut self.owed().keys);
        if let Some(pages) = &mut progress.search {
            match pages.next().await? {
                Some(found) => keys
                    .extend(found.into_iter().filter(|key| !self.flaws.has(Lack::Embedding, key))),
                None => progress.search = None,
            }
        }
        let suspected = progress.suspects.keys();
        Ok(keys.into_iter().filter(|key| !suspected.contains(key)).collect())
    }

    /// Makes calls at once. Returns whether all have succeeded.
    async fn make(&self, calls: Vec<Call>, progress: &mut Progress<'_>) -> Result<bool> {
        let fills = Vec::from_iter(calls.iter().map(|call| self.fill(&call.keys)));
        let outcomes = futures_util::future::join_all(fills).await;
        let is_whole = outcomes.iter().all(Result::is_ok);
        progress.suspects.successes +=
            outcomes.iter().flatten().filter(|rows| **rows > 0).count() as u64;
        for (call, outcome) in calls.into_iter().zip(outcomes) {
            let Err(error) = outcome else { continue };
            if !self.waits.goes_on {
                return Err(error);
            }
            self.waits.begin(&error);
            match progress.suspects.add(call) {
                Verdict::Kept => {}
                Verdict::Forgotten => self.add_unlisted(),
                Verdict::Culprit(key) => {
                    let reason = format!("the model fails at its text, and takes others: {error}");
                    self.flaws.replace(
                        Lack::Embedding,
                        [],
                        &[Flaw { key: key.clone(), lack: Lack::Embedding, reason }],
                    );
                    progress.culprits.push_back(Culprit { key, due: SystemClock.now() + RETRY });
                }
            }
        }
        Ok(is_whole)
    }

    /// Returns the rows that have got their vector.
    async fn fill(&self, keys: &[Key]) -> Result<u64> {
        let mut embedded = 0;
        let filter = self.target.filter(keys);
        let mut pages =
            self.collection.embed().column(&self.embedded.column).filter(filter).skip_refused();
        while let Some(page) = pages.next_page().await? {
            embedded += page.embedded;
            let found = Vec::from_iter(page.refused.into_iter().map(|refused| self.flaw(refused)));
            if self.policy == Policy::LeaveOut {
                self.owed().refused.extend(found.into_iter().map(|flaw| flaw.key));
            } else {
                self.flaws.replace(Lack::Embedding, found.iter().map(|flaw| &flaw.key), &found);
            }
        }
        Ok(embedded)
    }

    fn flaw(&self, refused: proto::RefusedText) -> Flaw {
        let text = |value: Option<proto::Value>| match value?.kind {
            Some(Kind::IntValue(number)) => Some(number.to_string()),
            Some(Kind::StringValue(text)) => Some(text),
            _ => None,
        };
        let tenant = self.target.key_column().and(text(refused.key));
        let reason = format!(
            "{}; if the text is too long, set `cut_bytes` for model `{}`",
            refused.reason, self.embedded.model
        );
        Flaw {
            key: Key { id: text(refused.id).unwrap_or_default(), tenant },
            lack: Lack::Embedding,
            reason,
        }
    }
}
