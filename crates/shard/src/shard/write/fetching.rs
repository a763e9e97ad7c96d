//! Fetches far values for updates: before they are proposed, and when apply has stopped at one.

use super::far_values::{FarValues, Lacking, RETRY_PAUSE};
use super::state::State;
use super::update::find;
use crate::command::format::{self, is_update};
use crate::command::{Updated, decode_update};
use crate::shard::{Reply, Shard};
use crate::transfers;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_cluster::Committed;
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::{Cancel, Error, Result};

/// An update is refused if its values take longer to come.
const PREFETCH_MAX: Duration = Duration::from_secs(10);

/// The later updates whose values are fetched behind those of one that waits.
const AHEAD_MAX: usize = 256;

impl Shard {
    /// Whether the last call of [`apply`](Self::apply) has stopped before an update whose far values
    /// are on their way.
    pub fn is_waiting(&self) -> bool {
        self.fetching.is_waiting.load(Ordering::Acquire)
    }

    /// Fetches the far values that an update would copy now, so that the caches have them when it
    /// is applied. `then` hears how that ended, at once if the shard has no far segment.
    pub(super) fn prefetch(self: &Arc<Self>, update: Bytes, then: Reply<()>) {
        let background = self.base.background.upgrade().filter(|_| self.view().has_far());
        let Some(background) = background else { return then(Ok(())) };
        let (this, then) = (Arc::clone(self), transfers::Reply::new(then));
        let clock = &self.base.clock;
        let (tiers, deadline) = (Arc::clone(background.tiers()), clock.now() + PREFETCH_MAX);
        let cancel = Cancel::new(Arc::clone(clock), Some(deadline));
        let job = move || {
            let fetched =
                this.lacking(&[update]).prefetch(&Fetcher::new(&tiers, Reach::Store, cancel));
            then.send(fetched.map_err(refusal));
        };
        // A job that finds no room answers when it is dropped.
        let _refused = background.store_workers().submit(job);
    }

    /// The far values for the update at `index`, if they are at hand.
    pub(super) fn far_values(&self, index: u64, lacking: &Lacking) -> Option<FarValues> {
        if lacking.is_empty() || vicinal_storage::Bug::UpdateDoesNotWait.is_on(&**self.files.disk())
        {
            return Some(FarValues::default());
        }
        let mut fetch = self.fetching.fetch.lock();
        let fetched =
            fetch.fetched.take().filter(|(of, values)| *of == index && lacking.is_met_by(values));
        drop(fetch);
        fetched.map(|(_, values)| values).or_else(|| {
            let tiers = Arc::clone(self.base.background.upgrade()?.tiers());
            lacking.fetch(&Fetcher::new(&tiers, Reach::L1, Cancel::never())).ok()
        })
    }

    /// Whether apply has stopped at an update, and another try would only stop there again.
    pub(super) fn keeps_waiting(&self) -> bool {
        let (fetch, now) = (self.fetching.fetch.lock(), self.base.clock.now());
        fetch.is_running || fetch.failure.as_ref().is_some_and(|(at, _)| now < *at + RETRY_PAUSE)
    }

    /// Starts the fetch for the first of these commands, which is an update.
    pub(super) fn fetch_for(self: &Arc<Self>, lacking: Lacking, commands: &[Committed]) {
        let Some(background) = self.base.background.upgrade() else { return };
        let later = commands[1..].iter().filter(|command| is_update(&command.data));
        let later: Vec<_> = later.take(AHEAD_MAX).map(|command| command.data.clone()).collect();
        let (this, index, tiers) =
            (Arc::clone(self), commands[0].index, Arc::clone(background.tiers()));
        self.fetching.fetch.lock().is_running = true;
        let job = move || {
            let fetcher = Fetcher::new(&tiers, Reach::Store, this.base.cancel.clone());
            let fetched = lacking.fetch(&fetcher);
            if fetched.is_ok()
                && let Err(error) = this.lacking(&later).prefetch(&fetcher)
            {
                tracing::debug!(group = %this.group, "later updates will wait too: {error}");
            }
            this.end_fetch(index, fetched);
            this.base.background.upgrade().inspect(|background| background.note_fetched());
        };
        if let Err(error) = background.store_workers().submit(job) {
            self.end_fetch(index, Err(Error::exhausted(error.to_string())));
        }
    }

    fn end_fetch(&self, index: u64, fetched: Result<FarValues>) {
        let mut fetch = self.fetching.fetch.lock();
        let failure =
            fetched.as_ref().err().map(|error| (self.base.clock.now(), error.to_string()));
        if let (None, Some((_, reason)), Ok(())) =
            (&fetch.failure, &failure, self.base.cancel.check())
        {
            tracing::error!(group = %self.group, "the shard waits at an update, and takes no writes: {reason}");
        }
        (fetch.is_running, fetch.failure) = (false, failure);
        fetch.fetched = fetched.ok().map(|values| (index, values));
    }

    /// The far rows that updates would copy if they were applied now.
    fn lacking(&self, updates: &[Bytes]) -> Lacking {
        let (schema, mut lacking) = (Arc::clone(&self.settings().schema), Lacking::default());
        // Apply reports a command that cannot be read.
        let decode = |command| {
            let (envelope, parts) = format::decode(command).ok()?;
            decode_update(&envelope, &parts, &schema).ok()
        };
        for update in updates.iter().filter_map(decode) {
            add_targets(&mut lacking, &self.base.state.read(), &update);
        }
        lacking
    }
}

fn add_targets(lacking: &mut Lacking, state: &State, update: &Updated) {
    if let Ok(targets) = find(state, update) {
        lacking.add(state, update, &targets.places);
    }
}

fn refusal(error: Error) -> Error {
    let message = format!("the update needs far values, and nothing was changed: {error}");
    let is_damage = error.kind() == vicinal_types::ErrorKind::Corrupt;
    if is_damage { Error::corrupt(message) } else { Error::unavailable(message) }
}
