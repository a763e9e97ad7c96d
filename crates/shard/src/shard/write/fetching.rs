//! Fetches far values for updates: before they are proposed, and when apply has stopped at one.

use super::far_values::{FarValues, Lacking, RETRY_PAUSE};
use super::state::{LiveRow, State};
use super::update::find;
use crate::command::format::{self, is_update};
use crate::command::{NeededLevel, Updated, carry, decode_update};
use crate::shard::{Reply, Shard};
use crate::transfers;
use bytes::Bytes;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_cluster::Committed;
use vicinal_segment::{bring, source};
use vicinal_storage::Bug;
use vicinal_tier::{Caching, Fetcher, Reach};
use vicinal_types::limits::COMMAND_BYTES_MAX;
use vicinal_types::{Cancel, ColumnId, Error, Result};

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

    /// Why the shard waits at an update whose far values do not come, if it does.
    pub fn stall(&self) -> Option<String> {
        self.fetching.check(self.group).err().map(|error| error.to_string())
    }

    /// Fetches the far values that an update would copy now. `then` gets the update that carries them.
    /// Below that feature level they only come into the caches. A near shard answers at once.
    pub(super) fn prefetch(self: &Arc<Self>, update: Bytes, level: u32, then: Reply<Bytes>) {
        let carries = level >= NeededLevel::VERSIONS.level;
        let is_far = self.view().has_far() || carries && self.base.is_far();
        let background = self.base.background.upgrade().filter(|_| is_far);
        let Some(background) = background else { return then(Ok(update)) };
        let (this, then) = (Arc::clone(self), transfers::Reply::new(then));
        let clock = &self.base.clock;
        let (tiers, deadline) = (Arc::clone(background.tiers()), clock.now() + PREFETCH_MAX);
        let cancel = Cancel::new(Arc::clone(clock), Some(deadline));
        let job = move || {
            let fetcher = Fetcher::new(&tiers, Reach::Store, cancel);
            let fetched = match carries {
                true => this.carrying(update, &fetcher),
                false => {
                    this.lacking(std::slice::from_ref(&update)).prefetch(&fetcher).map(|()| update)
                }
            };
            then.send(fetched.map_err(refusal));
        };
        // A job that finds no room answers when it is dropped.
        let _refused = background.store_workers().submit(job);
    }

    /// The update with the values that it copies from settled rows. Near ones count too, since a merge
    /// may take them to the store before the update is flushed.
    fn carrying(&self, command: Bytes, fetcher: &Fetcher) -> Result<Bytes> {
        let Some(update) = self.decoded(&command) else { return Ok(command) };
        let (movable, state) = (update.movable_copies(), self.base.state.read());
        let targets = find(&state, &update).unwrap_or_default().places.into_iter();
        let place = |row| match row {
            LiveRow::Sealed(at, row) => (at, row),
            LiveRow::Memory(at, row) => (state.sealed.len() + at, row),
        };
        let places =
            Vec::from_iter(targets.filter(|of| is_at_risk(&state, *of, &movable)).map(place));
        let view = state.view();
        drop(state);
        if places.is_empty() {
            return Ok(command);
        }
        let sources = Vec::from_iter(places.iter().map(|(at, row)| source(&view, *at, *row)));
        let is_wanted = |id| movable.contains(&id);
        let brought = bring(&sources, &is_wanted, COMMAND_BYTES_MAX, (fetcher, Caching::Both))?;
        let sources = (brought.len() == sources.len()).then(|| brought.sources(&sources));
        carry(&command, sources.as_deref(), &is_wanted)
            .map_err(|error| Error::internal("an update cannot be read").caused_by(error))
    }

    /// Adds the values that the update at `index` carries, and notes if it lacks some.
    pub(super) fn with_carried(
        &self,
        far: FarValues,
        (state, index): (&mut State, u64),
        (update, places): (&Updated, &[LiveRow]),
    ) -> FarValues {
        let (movable, carried) = (update.movable_copies(), &update.carried);
        if places
            .iter()
            .any(|of| is_at_risk(state, *of, &movable) && !carried.has(state.source(*of)))
        {
            state.last_uncarried = index;
            state.is_freeze_due |= carried.are_too_many;
        }
        if Bug::UpdateDoesNotWait.is_on(&**self.files.disk()) {
            return far;
        }
        far.with_joined(carried.join(places.iter().map(|place| state.source(*place))))
    }

    /// The far values for the update at `index`, if they are at hand.
    pub(super) fn far_values(&self, index: u64, lacking: &Lacking) -> Option<FarValues> {
        if lacking.is_empty() || Bug::UpdateDoesNotWait.is_on(&**self.files.disk()) {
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
        let mut lacking = Lacking::default();
        for update in updates.iter().filter_map(|command| self.decoded(command)) {
            add_targets(&mut lacking, &self.base.state.read(), &update);
        }
        lacking
    }

    /// Apply reports a command that cannot be read.
    fn decoded(&self, update: &Bytes) -> Option<Updated> {
        let (envelope, parts) = format::decode(update).ok()?;
        decode_update(&envelope, &parts, &self.settings().schema).ok()
    }
}

/// Whether a replay might find some of these columns of a row only in the store.
fn is_at_risk(state: &State, place: LiveRow, movable: &[ColumnId]) -> bool {
    let (rows, _) = state.source(place);
    state.is_settled(place)
        && movable.iter().any(|id| rows.has_vectors(*id) || rows.scalars(*id).is_some())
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
