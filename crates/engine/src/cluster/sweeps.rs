//! Sweeps of the store, which the steward or a lone node runs.
//!
//! | step | where | purpose |
//! |---|---|---|
//! | fence the catalogue's claim | job | A crash may have come between its commit and its object. |
//! | commit the next claim | log | Only a leader with a majority goes on. |
//! | fence that, and list the objects | job | A copy of the data directory is found out. |
//! | ask every node for its names | calls | An object that is uploaded later is not in the list. |
//! | count and remove | job | |

use super::Cluster;
use super::leading::Verdict;
use super::store::{Answers, LASTING_REFUSAL, unanimous};
use crate::catalogue::CatalogueCommand;
use crate::peers::format::{StoreAsk, from_json};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_storage::Bug;
use vicinal_tier::{NodeNames, Owner, Swept};
use vicinal_types::{Cancel, Error, GroupId, Result};

/// The time of a step that waits for the store. The next sweep removes what this one leaves.
const STEP_TIME: Duration = Duration::from_secs(1_800);

/// The time that the nodes have for their names.
const NAMES_TIME: Duration = Duration::from_secs(30);

const NO_NAMES: &str = "does not tell which packs it needs";

/// This node's sweeps. Rank: a leaf.
#[derive(Default)]
pub(super) struct Sweeps(Mutex<State>);

#[derive(Default)]
struct State {
    /// When the last sweep began, or when sweeps became this node's duty. So a change of the steward
    /// does not bring two sweeps closer together.
    since: Option<Instant>,
    is_running: bool,
    skipped: Option<String>,
}

/// A sweep on its way through its steps. The next one may begin when it is dropped.
struct Sweep {
    cluster: Arc<Cluster>,
}

impl Sweeps {
    /// Why the last sweep was skipped, if it was.
    pub(super) fn skipped(&self) -> Option<String> {
        self.0.lock().skipped.clone()
    }
}

impl Cluster {
    /// The position of the catalogue, and the shards that it has there.
    pub(crate) fn declared_shards(&self) -> (u64, Vec<GroupId>) {
        self.catalogue.read(|state| {
            let places = state.collections().flat_map(|(_, entry)| entry.places.iter());
            (state.applied().index, places.map(|place| place.group).collect())
        })
    }

    pub(super) fn sweep_if_due(self: &Arc<Self>) {
        let tiers = self.background.tiers();
        let leads = || self.node.status(GroupId::CATALOGUE).is_some_and(|status| status.is_leader);
        let owner = self.catalogue.read(|state| state.owner().cloned()).filter(|_| leads());
        let mut state = self.sweeps.0.lock();
        let Some(owner) = owner else {
            (state.since, state.skipped) = (None, None);
            return;
        };
        let now = self.clock.now();
        let since = *state.since.get_or_insert(now);
        if state.is_running || now.saturating_duration_since(since) < tiers.options().sweep {
            return;
        }
        (state.since, state.is_running) = (Some(now), true);
        drop(state);
        Sweep { cluster: Arc::clone(self) }.then(move |sweep, cancel| sweep.claim(&owner, cancel));
    }
}

impl Sweep {
    /// Takes the next step as a job.
    fn then(self, step: impl FnOnce(Self, &Cancel) + Send + 'static) {
        let cluster = Arc::clone(&self.cluster);
        cluster.on_store_worker(cluster.within(STEP_TIME), Box::new(move |it| step(self, it)));
    }

    fn claim(self, last: &Owner, cancel: &Cancel) {
        let cluster = Arc::clone(&self.cluster);
        let tiers = cluster.background.tiers();
        if let Err(error) = tiers.fence(last, cancel) {
            return self.end(Err(error));
        }
        let owner = tiers.next_owner(last.number);
        let command = CatalogueCommand::OwnStore { previous: last.number, owner: owner.clone() };
        cluster.lead(GroupId::CATALOGUE, cluster.encode(&command, None), None, |verdict| {
            match verdict {
                Verdict::Applied(_) => self.then(move |sweep, cancel| sweep.ask(&owner, cancel)),
                Verdict::Failed(failure)
                | Verdict::Refused(failure)
                | Verdict::Later(failure, _)
                | Verdict::Unknown(failure) => self.end(Err(failure.into())),
            }
        });
    }

    fn ask(self, owner: &Owner, cancel: &Cancel) {
        let cluster = Arc::clone(&self.cluster);
        let tiers = cluster.background.tiers();
        match tiers.fence(owner, cancel).and_then(|()| tiers.list(cancel)) {
            Ok(listed) => self.ask_names(listed),
            Err(error) => self.end(Err(error)),
        }
    }

    fn ask_names(self, listed: Vec<String>) {
        let cluster = Arc::clone(&self.cluster);
        let (index, mut groups) = cluster.declared_shards();
        let mut nodes = cluster.all_nodes();
        if Bug::SweepSkipsNode.is_on(&*cluster.condition.disk) {
            nodes.pop();
            groups.clear();
        }
        let count = move |answers: Result<Answers>| {
            self.then(move |sweep, cancel| {
                let nodes = answers.and_then(|answers| names_of(answers, &groups));
                // A shard that was dropped or split meanwhile is not one whose replicas are lost.
                if nodes.is_err() && sweep.is_any_gone(&groups) {
                    return sweep.ask_names(listed);
                }
                let tiers = sweep.cluster.background.tiers();
                let swept = nodes.and_then(|nodes| tiers.sweep(&listed, &nodes, cancel));
                sweep.end(swept);
            });
        };
        let ask = StoreAsk::Names { index };
        cluster.ask_store(nodes, ask, &cluster.within(NAMES_TIME), Box::new(count));
    }

    fn is_any_gone(&self, groups: &[GroupId]) -> bool {
        let present = BTreeSet::from_iter(self.cluster.declared_shards().1);
        groups.iter().any(|group| !present.contains(group))
    }

    fn end(self, outcome: Result<Swept>) {
        match &outcome {
            // An erasure or an admin has claimed the store meanwhile.
            Err(error) if error.kind() == vicinal_types::ErrorKind::Conflict => {
                return tracing::debug!("a sweep gives way: {error}");
            }
            Ok(Swept { unnamed: 0, removed: 0 }) => tracing::debug!("the store has no garbage"),
            Ok(Swept { unnamed, removed }) => {
                tracing::info!(unnamed, removed, "the store is swept")
            }
            Err(error) => tracing::warn!("a sweep of the store is skipped: {error}"),
        }
        self.cluster.sweeps.0.lock().skipped = outcome.err().map(|error| error.to_string());
    }
}

impl Drop for Sweep {
    fn drop(&mut self) {
        self.cluster.sweeps.0.lock().is_running = false;
    }
}

/// Fails if a node will not tell its names until it restarts, so that asking again is of no use.
pub(crate) fn without_lasting_refusal(mut answers: Answers) -> Result<Answers> {
    let lasting = answers.extract_if(.., |(_, answer)| {
        answer.as_ref().is_err_and(|error| error.kind() == LASTING_REFUSAL)
    });
    unanimous(lasting.collect(), NO_NAMES)?;
    Ok(answers)
}

/// The names of all nodes, if every shard has a replica among them. The packs of a shard whose nodes
/// were removed stay until it is given up.
pub(crate) fn names_of(answers: Answers, groups: &[GroupId]) -> Result<Vec<NodeNames>> {
    let answers = unanimous(answers, NO_NAMES)?;
    let nodes = answers.iter().map(|bytes| from_json(bytes)).collect::<Result<Vec<NodeNames>>>()?;
    match groups.iter().find(|group| !nodes.iter().any(|node| node.applied.contains_key(&group.0)))
    {
        None => Ok(nodes),
        Some(group) => Err(Error::unavailable(format!("no node has a replica of shard {group}"))),
    }
}
