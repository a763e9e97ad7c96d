//! A small state machine: a few numbers, kept in a file, with exactly-once requests.

use bytes::Bytes;
use parking_lot::Mutex;
use rand::RngExt as _;
use rand::rngs::SmallRng;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use std::io;
use std::path::PathBuf;
use std::sync::{Arc, Weak};
use vicinal_cluster::{Committed, Seed, Staging, StateMachine};
use vicinal_storage::{Disk as _, LogPosition, SimDisk, read_file, replace_file};

pub(crate) const EVENTS: &[&str] =
    &["state: flushed", "seed: made", "seed: not ready yet", "seed: staged", "seed: adopted"];

pub(crate) const KEYS: usize = 3;

pub(crate) type Values = [Option<u64>; KEYS];

/// A client and the number of its request. A retry has the same.
pub(crate) type RequestId = (u64, u64);

/// One attempt at a write.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Write {
    /// Tells the attempts of a request apart.
    pub(crate) attempt: u64,
    pub(crate) request: Option<RequestId>,
    pub(crate) key: usize,
    pub(crate) change: Change,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) enum Change {
    Put(u64),
    Add(u64),
    PutIfEmpty(u64),
    Delete,
}

/// Where a write took effect, and the value that it found.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Outcome {
    pub(crate) index: u64,
    pub(crate) before: Option<u64>,
}

/// Everything that replicas must agree on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct State {
    pub(crate) values: Values,
    /// The last request of each client, and its outcome.
    requests: BTreeMap<u64, (u64, Outcome)>,
}

/// A replica's state, and the things that it did since the simulation last looked.
#[derive(Default)]
pub(crate) struct Shown {
    pub(crate) state: State,
    pub(crate) position: LogPosition,
    /// Each position that it reached, with the commands on the way and the state there.
    pub(crate) steps: Vec<(LogPosition, Vec<Committed>, State)>,
    /// A position that its file newly holds.
    pub(crate) flushed: Option<LogPosition>,
    /// The seeds that it made. A pin lives as long as its seed is in use.
    pub(crate) pins: Vec<Weak<LogPosition>>,
    pub(crate) events: Vec<&'static str>,
}

/// One replica's state machine.
pub(crate) struct Registers {
    pub(crate) shown: Arc<Mutex<Shown>>,
    disk: SimDisk,
    dir: PathBuf,
    rng: SmallRng,
    /// The probability of a flush after a batch.
    flush_share: f64,
    commands: Vec<Committed>,
}

/// The form of the files `state` and `staged`: index, term and state.
type Stored = (u64, u64, State);

impl Change {
    pub(crate) fn after(self, before: Option<u64>) -> Option<u64> {
        match self {
            Self::Put(value) => Some(value),
            Self::Add(value) => Some(before.unwrap_or(0) + value),
            Self::PutIfEmpty(value) => before.or(Some(value)),
            Self::Delete => None,
        }
    }
}

impl Write {
    /// Any kind of change can play the barrier.
    pub(crate) fn is_barrier(self) -> bool {
        self.change == Change::Delete
    }

    pub(crate) fn to_bytes(self) -> Bytes {
        serde_json::to_vec(&self).unwrap().into()
    }

    pub(crate) fn from_bytes(bytes: &[u8]) -> Self {
        serde_json::from_slice(bytes).unwrap()
    }
}

impl Registers {
    /// Opens a replica's folder. Also returns the position of the seed that is staged there.
    pub(crate) fn open(
        disk: &SimDisk,
        dir: PathBuf,
        begins_at: LogPosition,
        mut rng: SmallRng,
    ) -> io::Result<(Self, Option<LogPosition>)> {
        disk.create_dir_all(&dir)?;
        // A killed process may have left names that are not durable yet.
        disk.sync_dir(&dir)?;
        let flush_share = [0.01, 0.1, 0.5][rng.random_range(0..3)];
        let (shown, commands) = Default::default();
        let machine = Self { shown, disk: disk.clone(), dir, rng, flush_share, commands };
        let (position, state) = machine.read("state")?.unwrap_or((begins_at, State::default()));
        machine.show(position, state);
        let staged = machine.read("staged")?.map(|(position, _)| position);
        Ok((machine, staged))
    }

    fn read(&self, name: &str) -> io::Result<Option<(LogPosition, State)>> {
        let path = self.dir.join(name);
        if !self.disk.exists(&path)? {
            return Ok(None);
        }
        let (index, term, state): Stored = serde_json::from_slice(&read_file(&self.disk, &path)?)?;
        Ok(Some((LogPosition { index, term }, state)))
    }

    fn show(&self, position: LogPosition, state: State) {
        let mut shown = self.shown.lock();
        shown.steps.push((position, Vec::new(), state.clone()));
        (shown.position, shown.state) = (position, state);
    }

    fn apply_one(state: &mut State, command: &Committed) -> Outcome {
        let Write { request, key, change, .. } = Write::from_bytes(&command.data);
        if let Some((client, number)) = request
            && let Some((last, outcome)) = state.requests.get(&client)
            && number <= *last
        {
            // The client has moved on from an older request, and ignores its answer.
            return *outcome;
        }
        let outcome = Outcome { index: command.index, before: state.values[key] };
        state.values[key] = change.after(outcome.before);
        state.requests.extend(request.map(|(client, number)| (client, (number, outcome))));
        outcome
    }
}

fn encode(position: LogPosition, state: &State) -> Vec<u8> {
    serde_json::to_vec(&(position.index, position.term, state)).unwrap()
}

impl StateMachine for Registers {
    type Outcome = Outcome;

    fn is_barrier(command: &[u8]) -> bool {
        Write::from_bytes(command).is_barrier()
    }

    fn apply(&mut self, commands: &[Committed]) -> Vec<Outcome> {
        self.commands.extend_from_slice(commands);
        let state = &mut self.shown.lock().state;
        commands.iter().map(|command| Self::apply_one(state, command)).collect()
    }

    fn applied(&mut self, position: LogPosition) {
        let shown = &mut *self.shown.lock();
        assert!(position.index > shown.position.index, "positions grow");
        shown.position = position;
        shown.steps.push((position, std::mem::take(&mut self.commands), shown.state.clone()));
        // A flush that fails is made up for by a later one.
        if self.rng.random_bool(self.flush_share)
            && replace_file(&self.disk, &self.dir.join("state"), &encode(position, &shown.state))
                .is_ok()
        {
            shown.flushed = Some(position);
            shown.events.push("state: flushed");
        }
    }

    fn seed(&mut self, index_min: u64) -> Option<Seed> {
        let shown = &mut *self.shown.lock();
        if shown.position.index < index_min || self.rng.random_bool(0.2) {
            shown.events.push("seed: not ready yet");
            return None;
        }
        let state = &shown.state;
        let state = &match vicinal_storage::Bug::SnapshotWithoutRequests.is_on(&self.disk) {
            true => State { values: state.values, ..State::default() },
            false => state.clone(),
        };
        let (position, pin) = (shown.position, Arc::new(shown.position));
        let data = encode(position, state).into();
        shown.pins.push(Arc::downgrade(&pin));
        shown.events.push("seed: made");
        Some(Seed { position, data, pin: Some(pin) })
    }

    fn stage(&mut self, seed: &Seed) -> Result<Staging, String> {
        // Real files take some ticks to arrive.
        if self.rng.random_bool(0.6)
            || replace_file(&self.disk, &self.dir.join("staged"), &seed.data).is_err()
        {
            return Ok(Staging::Later);
        }
        self.shown.lock().events.push("seed: staged");
        Ok(Staging::Done)
    }

    fn adopt(&mut self, position: LogPosition) -> Result<(), String> {
        let adopt = || {
            let staged = self.read("staged")?;
            self.disk.rename(&self.dir.join("staged"), &self.dir.join("state"))?;
            self.disk.sync_dir(&self.dir).map(|()| staged)
        };
        let (staged_at, state) = adopt().map_err(|error| error.to_string())?.unwrap();
        assert_eq!(staged_at, position, "the seed to adopt is the one that was staged last");
        self.show(position, state);
        self.shown.lock().events.push("seed: adopted");
        Ok(())
    }
}
