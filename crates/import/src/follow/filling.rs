//! Has a model embed the texts that were written without a vector, while other changes go on.
//!
//! The collection itself is the list of what is owed. Keys are kept only so that fresh texts come first.

use super::flaws::{Flaw, Flaws, Lack, Policy};
use super::patience::{PAUSE, Waits};
use super::target::{Embedded, Target};
use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;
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
        let mut search = None;
        loop {
            match self.round(&mut search).await {
                Ok(()) => self.waits.end(),
                Err(error) if !self.waits.goes_on => return error,
                Err(error) => {
                    self.waits.begin(error);
                    search = None;
                    self.add_unlisted();
                    tokio::time::sleep(PAUSE).await;
                }
            }
        }
    }

    async fn round<'a>(&'a self, search: &mut Option<Search<'a>>) -> Result<()> {
        let began_us = SystemClock.unix_micros();
        if search.is_none() && !std::mem::replace(&mut self.owed().is_listed, true) {
            *search = Some(Search::new(&self.target, &self.embedded));
        }
        let mut keys = std::mem::take(&mut self.owed().keys);
        if let Some(pages) = search {
            match pages.next().await? {
                Some(found) => keys
                    .extend(found.into_iter().filter(|key| !self.flaws.has(Lack::Embedding, key))),
                None => *search = None,
            }
        }
        let keys = Vec::from_iter(keys);
        for keys in keys.chunks(CALLS * CALL_ROWS) {
            let calls = Vec::from_iter(keys.chunks(CALL_ROWS).map(|keys| self.fill(keys)));
            futures_util::future::join_all(calls).await.into_iter().collect::<Result<()>>()?;
        }
        if search.is_none() && self.owed().is_listed {
            self.owed().done_us = began_us;
            tokio::time::sleep(REST).await;
        }
        Ok(())
    }

    async fn fill(&self, keys: &[Key]) -> Result<()> {
        let filter = self.target.filter(keys);
        let mut pages =
            self.collection.embed().column(&self.embedded.column).filter(filter).skip_refused();
        while let Some(page) = pages.next_page().await? {
            let found = Vec::from_iter(page.refused.into_iter().map(|refused| self.flaw(refused)));
            if self.policy == Policy::LeaveOut {
                self.owed().refused.extend(found.into_iter().map(|flaw| flaw.key));
            } else {
                self.flaws.replace(Lack::Embedding, found.iter().map(|flaw| &flaw.key), &found);
            }
        }
        Ok(())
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
