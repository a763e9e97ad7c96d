//! Searches by trees of stages.
//!
//! [`Rounds`] says what to ask next, and fuses. A `PartSearch` answers from the shards of one node. If one
//! node has all shards, both run in one call on one view. Otherwise the tasks travel between them.

mod cursor;
mod facets;
mod forest;
mod format;
mod fusion;
mod part;
mod rounds;
mod sizes;

use std::sync::Arc;

use vicinal_segment::SearchMemory;
use vicinal_tier::Fetcher;
use vicinal_types::{Cancel, Phase, Result, VectorInput};

use self::forest::Forest;
use self::format::{Reply, Task};
use self::part::{Attempt, PartSearch};
use crate::engine::Engine;
use crate::handle::CollectionHandle;
use crate::request::explanation::Placement;
use crate::request::trees::{Stage, StageKind, TreeAnswer, TreeSearch};
use crate::request::{Done, Search};
use crate::resources::queues::{Pool, Ticket};
use crate::search::Threads;

pub use rounds::Rounds;

impl Engine {
    /// A budget for what is built of a search outside the engine: from its request, or for its answer.
    pub fn search_memory(&self, cancel: Cancel) -> SearchMemory {
        self.resources().searches.begin(cancel)
    }
}

impl CollectionHandle {
    /// As [`Engine::search_memory`].
    pub fn search_memory(&self, cancel: Cancel) -> SearchMemory {
        self.engine.search_memory(cancel)
    }

    /// Searches by trees. A [part](Self::part) answers only one round, whose tasks are in `round`.
    /// A cheap search runs before this returns.
    pub fn search_trees(
        &self,
        search: TreeSearch,
        round: &[u8],
        cancel: Cancel,
        done: Done<TreeAnswer>,
    ) {
        let begun = PartSearch::new(self, search, cancel).and_then(|part| {
            let decode = || format::decode(round, &part.forest.memory);
            let tasks = part.live.shards.is_part().then(decode).transpose()?;
            Ok((part.estimated_nanos()?, part, tasks))
        });
        let (nanos, part, mut tasks): (_, _, Option<Vec<Task>>) = match begun {
            Ok(begun) => begun,
            Err(error) => return done(Err(error)),
        };
        part.lap(Phase::Plan);
        let (resources, cancel) = (self.resources(), part.cancel.clone());
        let partial_ok = part.forest.common.partial_ok;
        let far =
            part.may_need_store().then(|| resources.far_ticket(&part.live, &cancel, partial_ok));
        let (collection, quotas) = (Arc::clone(&part.live.info), Arc::clone(&resources.quotas));
        let (journal, pool) = (self.terms.journal.clone(), Pool::Search(None));
        let ticket = Ticket { collection, quotas, journal, nanos, pool, cancel };
        self.engine.dispatcher().start_trees(ticket, far, done, move |fetcher, placement| {
            // Only far values make a search begin again.
            let tasks = if fetcher.is_some() { tasks.clone() } else { tasks.take() };
            run(&part, tasks, fetcher, placement)
        });
    }

    /// Begins a search by trees whose rounds go to the parts of the collection.
    ///
    /// # Errors
    /// `Invalid` for the search.
    pub fn rounds(&self, search: TreeSearch) -> Result<Rounds> {
        self.rounds_until(search, Cancel::never())
    }

    /// The same for rounds whose own work ends when `cancel` says so.
    ///
    /// # Errors
    /// `Invalid` for the search, and `Exhausted` if it needs too much memory.
    pub fn rounds_until(&self, search: TreeSearch, cancel: Cancel) -> Result<Rounds> {
        let memory = self.resources().search_memory(&search.common, cancel);
        Rounds::new(Arc::new(Forest::new(self, self, search, memory)?))
    }

    /// Begins the rounds of a search for groups by so many dense vectors. The parts get it as it is,
    /// which every release can answer, and their hits go to [`Rounds::hear_hits`].
    ///
    /// # Errors
    /// `Invalid` for the search.
    pub fn rounds_of_groups(&self, search: Search, query_count: usize) -> Result<Rounds> {
        let Search { vector_column, effort, k, offset, group_by, filter, .. } = search;
        let none = VectorInput::Floats(Vec::new());
        let stage = Stage::new(StageKind::Dense(vector_column, none.clone(), effort), Vec::new());
        let common = Search { offset, group_by, filter, ..Search::new(none, k) };
        let trees = vec![stage; query_count];
        let mut rounds = self.rounds(TreeSearch {
            trees,
            common,
            highlight: false,
            page: Default::default(),
            explain: None,
        })?;
        rounds.next_tasks()?;
        Ok(rounds)
    }
}

/// Does the tasks of one round, or all rounds.
fn run(
    part: &PartSearch,
    tasks: Option<Vec<Task>>,
    fetcher: Option<&Arc<Fetcher>>,
    placement: Placement,
) -> Result<TreeAnswer> {
    let threads =
        if matches!(placement, Placement::Spread(_)) { Threads::Pool } else { Threads::One };
    part.resources.quotas.charged(&part.live.info, threads.count(), || {
        let (attempt, mut rounds) =
            (Attempt::new(part, fetcher, threads), Rounds::new(Arc::clone(&part.forest))?);
        let answer = if let Some(tasks) = tasks {
            let replies = attempt.answer(tasks)?;
            let memory = part.forest.memory.another();
            memory.take(replies.iter().map(Reply::memory_bytes).sum())?;
            TreeAnswer { reply: format::encode(&replies, &memory)?, ..rounds.empty() }
        } else {
            while let Some(tasks) = rounds.next_tasks()? {
                rounds.take(vec![attempt.answer(tasks)?])?;
            }
            rounds.finish()?
        };
        attempt.complete(TreeAnswer { placement, ..answer })
    })
}
