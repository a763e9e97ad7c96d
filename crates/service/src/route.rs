//! Takes a read to the nodes that have its shards.
//!
//! A handler gives the [`Router`] its request, which is a [`Read`]. A server without
//! peers answers from its own replicas at once. `docs/internals/routing.md` explains the rest.

mod balance;
mod forward;
mod hedge;
mod merge;
mod names;
mod open_shards;
mod policy;
mod read;
mod reading;
mod reads;
mod share;
mod tally;

pub(crate) use merge::{joined_keys, joined_pages};
pub use names::Name;
pub(crate) use read::Read;

use crate::local::Local;
use crate::{convert, slow_checks};
use balance::Loads;
use hedge::Hedges;
use policy::ReadPolicy;
use read::Kind;
use reading::Reading;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_config::{Balance, Config};
use vicinal_engine::{CollectionHandle, Standing};
use vicinal_gate::Auth;
use vicinal_gate::{Call, CancelOnDrop};
use vicinal_transport::Peers;
use vicinal_transport::freshness;
use vicinal_types::{Error, ErrorKind, NodeId, Result};

/// How often a read begins anew because its collection was changed meanwhile.
const BEGINNINGS_MAX: usize = 4;

/// Chooses replicas for reads, and asks them.
pub(crate) struct Router {
    pub(crate) balance: Balance,
    pub(crate) hedge_percent: u32,
    pub(crate) counts: Counts,
    local: Arc<Local>,
    auth: Arc<Auth>,
    peers: Option<Arc<Peers>>,
    /// How long a request waits for a group that has no leader.
    patience: Duration,
    loads: Loads,
    hedges: Hedges,
}

/// The work of a router since the start.
#[derive(Default)]
pub(crate) struct Counts {
    /// Searches that this node's replicas answered, wholly or in part.
    pub(crate) answered: AtomicU64,
    /// Requests sent to other nodes.
    pub(crate) forwarded: AtomicU64,
    /// Slow searches that were sent to a second replica.
    pub(crate) hedged: AtomicU64,
    /// Requests to a replica that failed, where another replica or a later attempt might not.
    pub(crate) failed: AtomicU64,
    /// Shards that no replica answered for.
    pub(crate) missing: AtomicU64,
}

/// One request, with everything that stays the same while it is routed.
#[derive(Clone, Copy)]
struct Job<'a> {
    router: &'a Router,
    call: &'a Call,
    cancel: &'a CancelOnDrop,
}

impl Router {
    pub(crate) fn new(
        config: &Config,
        local: Arc<Local>,
        auth: Arc<Auth>,
        peers: Option<Arc<Peers>>,
    ) -> Self {
        Self {
            balance: config.cluster.balance,
            hedge_percent: config.cluster.hedge_percent,
            counts: Counts::default(),
            local,
            auth,
            peers,
            patience: freshness::patience(config),
            loads: Loads::default(),
            hedges: Hedges::new(config.cluster.hedge_percent),
        }
    }

    /// Whether there are no other nodes. This costs one atomic load.
    pub(crate) fn is_alone(&self) -> bool {
        matches!(self.local.engine.standing(), Standing::Alone)
    }

    /// The measured round trip to each node that was asked.
    pub(crate) fn round_trips(&self) -> Vec<(NodeId, Duration)> {
        self.loads.round_trips()
    }

    /// Answers a client's read.
    pub(crate) async fn read<Q: Read>(&self, call: &Call, request: Q) -> Result<Q::Answer> {
        let routing = request.routing();
        convert::consistency_in(routing.options)?;
        routing.trees.iter().try_for_each(convert::check_stage_count)?;
        call.note_filter(routing.filter);
        let cancel = self.cancel(routing.kind, call, routing.options);
        if routing.kind != Kind::Figures {
            call.await_turn(routing.database, &cancel).await?;
        }
        if routing.filter.is_some_and(slow_checks::of_filter)
            || slow_checks::of_trees(routing.trees)
            || slow_checks::of_page(routing.facets, routing.order)
        {
            Box::pin(slow_checks::step_aside(call, &cancel)).await?;
        }
        if self.is_alone() {
            let collection = call.collection(&self.local.engine, routing.database, routing.name)?;
            if collection.is_splitting() {
                let job = Job { router: self, call, cancel: &cancel };
                return Box::pin(job.read_splitting(collection, request)).await;
            }
            return request.here(&self.local, call, cancel, collection).await;
        }
        // Boxed, so that the requests of a lone server do not carry this state.
        Box::pin(Job { router: self, call, cancel: &cancel }.answer(request)).await
    }

    /// Like [`read`](Self::read), for one collection of a list. Its quotas are not charged.
    pub(crate) async fn read_listed<Q: Read>(&self, call: &Call, request: Q) -> Result<Q::Answer> {
        let routing = request.routing();
        let collection = call.granted(&self.local.engine, routing.database, routing.name)?;
        let cancel = self.cancel(routing.kind, call, None);
        if self.is_alone() {
            return request.here(&self.local, call, cancel, collection).await;
        }
        let policy = ReadPolicy::new(&routing, self.balance)?;
        let job = Job { router: self, call, cancel: &cancel };
        job.follow(&policy, collection, request).await
    }

    fn cancel(&self, kind: Kind, call: &Call, options: Option<&v1::ReadOptions>) -> CancelOnDrop {
        let default = self.local.default_timeout.filter(|_| kind != Kind::Export);
        call.cancel(&self.local.clock, options.map_or(0, |options| options.timeout_ms), default)
    }
}

impl Job<'_> {
    async fn answer<Q: Read>(&self, request: Q) -> Result<Q::Answer> {
        let Self { router, call, cancel } = *self;
        let policy = ReadPolicy::new(&request.routing(), router.balance)?;
        let collection = if policy.needs_leaders() {
            router.find(call, cancel, policy.name()).await?
        } else {
            call.collection(&router.local.engine, &policy.database, &policy.name)?
        };
        let answer = self.follow(&policy, collection, request.clone()).await?;
        if policy.reaches_all {
            self.tell_all(&policy, request).await?;
        }
        Ok(answer)
    }

    /// Reads on a server without peers. At the end of a split that fails for a moment.
    async fn read_splitting<Q: Read>(
        &self,
        collection: CollectionHandle,
        request: Q,
    ) -> Result<Q::Answer> {
        let Self { router, call, cancel } = *self;
        let end = router.local.clock.now() + router.patience;
        loop {
            match request.clone().here(&router.local, call, cancel.part(), collection.clone()).await
            {
                Err(error)
                    if error.kind() == ErrorKind::Unavailable && router.local.clock.now() < end =>
                {
                    let Some(pause) = error.retry_hint() else { return Err(error) };
                    tokio::time::sleep(pause).await;
                }
                outcome => return outcome,
            }
        }
    }

    /// Reads the collection, and begins anew if its name turns out to have changed.
    async fn follow<Q: Read>(
        &self,
        policy: &ReadPolicy,
        mut collection: CollectionHandle,
        request: Q,
    ) -> Result<Q::Answer> {
        let Self { router, call, cancel } = *self;
        // A split does not count, since there are only so many.
        let (first_count, mut beginnings) = (collection.shard_count, 0);
        while beginnings < BEGINNINGS_MAX + collection.shard_count.saturating_sub(first_count) {
            beginnings += 1;
            let read = async {
                Reading::new(*self, policy, &collection, &request)?.run(request.clone()).await
            };
            let error = match read.await {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            collection = if error.kind() == ErrorKind::Conflict {
                router.catch_up(call, cancel).await?;
                call.granted(&router.local.engine, &policy.database, &policy.name)?
            } else {
                let catch_up = async {
                    match policy.needs_leaders() {
                        true => router.catch_up(call, cancel).await,
                        false => cancel.wait(router.try_to_catch_up(call)).await,
                    }
                };
                router.changed(call, policy.name(), &collection, error, catch_up).await?
            };
        }
        Err(Error::unavailable(format!(
            "collection `{}` changed {BEGINNINGS_MAX} times while it was read; try again",
            policy.name
        )))
    }

    /// Repeats a request on every live replica. One that fails to answer is left out.
    async fn tell_all<Q: Read>(&self, policy: &ReadPolicy, request: Q) -> Result<()> {
        let collection =
            self.call.granted(&self.router.local.engine, &policy.database, &policy.name)?;
        let mut nodes: Vec<_> =
            collection.routes()?.into_iter().flat_map(|route| route.nodes).collect();
        nodes.sort_unstable();
        nodes.dedup();
        for node in nodes {
            match self.follow(&policy.only_on(node), collection.clone(), request.clone()).await {
                Err(error) if error.kind() == ErrorKind::Unavailable => {
                    tracing::info!(%node, %error, "a replica was not waited for");
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }
}
