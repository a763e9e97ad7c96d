//! Has a model embed the texts that were written without a vector, while other changes go on.
//!
//! The collection itself is the list of what is owed. Keys are kept only so that fresh texts come first.

use super::flaws::{Flaw, Flaws, Lack, Policy};
use super::flights::{Flights, Landing};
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

/// A round waits so long for its calls. A model that fails takes seconds, since the server tries it again.
const LINGER: Duration = Duration::from_secs(1);

/// So many calls may go on beside those of the next round.
const LATE_CALLS_MAX: usize = 2;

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
    flights: Flights,
    /// The calls so far that have failed.
    failures: u64,
    milestone: Option<Milestone>,
}

/// All rows that were written before a time are in the calls before a number.
struct Milestone {
    time_us: u64,
    flight: u64,
}

impl Progress<'_> {
    fn has_doubts(&self) -> bool {
        !self.suspects.is_empty() || self.flights.has_repeat()
    }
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
                Ok(()) if !progress.has_doubts() && !progress.flights.has_overdue() => {
                    self.waits.end()
                }
                Ok(()) => {}
                Err(error) if !self.waits.goes_on => return error,
                Err(error) => {
                    self.waits.begin(error);
                    progress.search = None;
                    progress.milestone = None;
                    self.add_unlisted();
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    async fn round<'a>(self: &'a Arc<Self>, progress: &mut Progress<'a>) -> Result<()> {
        let began_us = SystemClock.unix_micros();
        let successes = progress.suspects.successes;
        while progress.flights.count() > 0 && self.land(progress).await? {}
        let keys = self.next_keys(progress).await?;
        for group in keys.chunks(CALLS * CALL_ROWS) {
            let failures = progress.failures;
            let calls =
                group.chunks(CALL_ROWS).map(|keys| Call { keys: keys.to_vec(), failed_at: None });
            self.make(calls.collect(), progress).await?;
            if progress.failures > failures && keys.len() > group.len() {
                self.add_unlisted();
                break;
            }
        }
        if !progress.flights.has_repeat() && !progress.suspects.is_empty() {
            let failures = progress.failures;
            self.make(progress.suspects.take_next(), progress).await?;
            if progress.failures == failures && !progress.flights.has_repeat() {
                // The model is back, and whole calls are cheaper.
                progress.suspects = Suspects::default();
                self.add_unlisted();
            }
        }
        if let Some(Culprit { key, .. }) =
            progress.culprits.pop_front_if(|first| first.due < SystemClock.now())
        {
            self.flaws.replace(Lack::Embedding, [&key], &[]);
            self.add(std::iter::once(key));
        }
        let is_listed = progress.search.is_none() && self.owed().is_listed;
        if progress.has_doubts() || !is_listed {
            progress.milestone = None;
        } else {
            let now = Milestone { time_us: began_us, flight: progress.flights.next };
            progress.milestone.get_or_insert(now);
        }
        if let Some(reached) =
            progress.milestone.take_if(|of| !progress.flights.has_any(..of.flight))
        {
            self.owed().done_us = reached.time_us;
        }
        if progress.has_doubts() && progress.suspects.successes == successes {
            tokio::time::sleep(PAUSE).await;
        } else if !progress.has_doubts() && is_listed {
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
        let mut keys = Vec::from_iter(keys);
        // A text that is in two calls would be paid twice.
        while progress.flights.has_one_of(&keys) {
            self.land(progress).await?;
        }
        let suspected = progress.suspects.keys();
        keys.retain(|key| !suspected.contains(key));
        Ok(keys)
    }

    /// Makes calls at once, and waits for all but a few late ones.
    async fn make(self: &Arc<Self>, calls: Vec<Call>, progress: &mut Progress<'_>) -> Result<()> {
        let (first, end) = (progress.flights.next, SystemClock.now() + LINGER);
        for call in calls {
            let (filling, keys) = (Arc::clone(self), call.keys.clone());
            progress.flights.start(call, async move { filling.fill(&keys).await });
        }
        while progress.flights.count() > LATE_CALLS_MAX
            || progress.flights.has_any(first..) && SystemClock.now() < end
        {
            self.land(progress).await?;
        }
        Ok(())
    }

    /// Takes in the end of one call. False if none ends soon.
    async fn land(&self, progress: &mut Progress<'_>) -> Result<bool> {
        let Some(Landing { call, outcome }) = progress.flights.land(REST).await else {
            if progress.flights.has_overdue() && !progress.has_doubts() {
                self.waits.begin(format_args!(
                    "model `{}` is long in answering a call",
                    self.embedded.model
                ));
            }
            return Ok(false);
        };
        let error = match outcome {
            Ok(rows) => {
                progress.suspects.successes += u64::from(rows > 0);
                return Ok(true);
            }
            Err(error) if !self.waits.goes_on => return Err(error),
            Err(error) => error,
        };
        progress.failures += 1;
        self.waits.begin(&error);
        match progress.suspects.add(call) {
            Verdict::Kept => {}
            Verdict::Forgotten => self.add_unlisted(),
            Verdict::Culprit(key) => {
                let reason =
                    format!("the model fails for this row's text, but embeds other texts: {error}");
                self.flaws.replace(
                    Lack::Embedding,
                    [],
                    &[Flaw { key: key.clone(), lack: Lack::Embedding, reason }],
                );
                progress.culprits.push_back(Culprit { key, due: SystemClock.now() + RETRY });
            }
        }
        Ok(true)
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
