//! Takes a read to the nodes that have its shards.
//!
//! A handler gives the [`Router`] its request, and a function that answers it from this node's
//! replicas. A server without peers just calls that function. `docs/internals/routing.md` explains
//! the rest.

mod balance;
mod forward;
mod hedge;
mod merge;
mod method;
pub(crate) mod methods;
mod names;
mod needs;
mod reading;
mod share;
mod tally;
mod wish;

pub(crate) use names::Name;

use crate::auth::Auth;
use crate::call::{Call, CancelOnDrop};
use crate::peers::Peers;
use crate::{convert, freshness};
use balance::Loads;
use hedge::Hedges;
use method::{Here, Kind, Method};
use reading::Reading;
use std::sync::Arc;
use std::sync::atomic::AtomicU64;
use std::time::Duration;
use vicinal_api::v1;
use vicinal_config::{Balance, Config, duration_ms};
use vicinal_engine::{CollectionHandle, Engine, Standing};
use vicinal_types::{Clock, Error, ErrorKind, NodeId, Result};
use wish::Wish;

/// How often a read begins anew because its collection was changed meanwhile.
const BEGINNINGS_MAX: usize = 4;

/// Chooses replicas for reads, and asks them.
pub(crate) struct Router {
    pub(crate) balance: Balance,
    pub(crate) hedge_percent: u32,
    pub(crate) counts: Counts,
    engine: Engine,
    auth: Arc<Auth>,
    peers: Option<Arc<Peers>>,
    clock: Arc<dyn Clock>,
    default_timeout: Option<Duration>,
    message_bytes: usize,
    /// How long a request waits for a group that has no leader.
    patience: Duration,
    loads: Loads,
    hedges: Hedges,
}

/// The parts of a server that a [`Router`] works with.
pub(crate) struct RouterParts {
    pub(crate) engine: Engine,
    pub(crate) auth: Arc<Auth>,
    pub(crate) peers: Option<Arc<Peers>>,
    pub(crate) clock: Arc<dyn Clock>,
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
struct Job<'a, Q, A> {
    router: &'a Router,
    method: &'a Method<Q, A>,
    call: &'a Call,
    cancel: &'a CancelOnDrop,
    here: Here<'a, Q, A>,
}

impl Router {
    pub(crate) fn new(config: &Config, parts: RouterParts) -> Self {
        let RouterParts { engine, auth, peers, clock } = parts;
        Self {
            balance: config.cluster.balance,
            hedge_percent: config.cluster.hedge_percent,
            counts: Counts::default(),
            engine,
            auth,
            peers,
            clock,
            default_timeout: duration_ms(config.limits.default_timeout_ms),
            message_bytes: config.limits.message_bytes,
            patience: freshness::patience(config),
            loads: Loads::default(),
            hedges: Hedges::new(config.cluster.hedge_percent),
        }
    }

    /// Whether there are no other nodes. This costs one atomic load.
    pub(crate) fn is_alone(&self) -> bool {
        matches!(self.engine.standing(), Standing::Alone)
    }

    /// The measured round trip to each node that was asked.
    pub(crate) fn round_trips(&self) -> Vec<(NodeId, Duration)> {
        self.loads.round_trips()
    }

    /// Answers a read. `here` answers it from the shards of the handle that it is given.
    pub(crate) async fn read<Q, A, F>(
        &self,
        method: &Method<Q, A>,
        call: &Call,
        request: Q,
        here: impl Fn(CancelOnDrop, CollectionHandle, Q) -> F + Send + Sync,
    ) -> Result<A>
    where
        Q: Clone + Send + Sync,
        A: Default + Send,
        F: Future<Output = Result<A>> + Send,
    {
        let target = (method.target)(&request);
        convert::consistency_in(target.options)?;
        let cancel = self.cancel(method.kind, call, target.options);
        if self.is_alone() && call.errand().is_none() {
            let collection = call.collection(&self.engine, target.database, target.name)?;
            return here(cancel, collection, request).await;
        }
        // Boxed, so that the requests of a lone server do not carry this state.
        Box::pin(async {
            let here: Here<'_, Q, A> =
                &|cancel, collection, request| Box::pin(here(cancel, collection, request));
            Job { router: self, method, call, cancel: &cancel, here }.answer(request).await
        })
        .await
    }

    /// Like [`read`](Self::read), for one collection of a list. Its quotas are not charged.
    pub(crate) async fn read_listed<Q, A, F>(
        &self,
        method: &Method<Q, A>,
        call: &Call,
        request: Q,
        here: impl Fn(CancelOnDrop, CollectionHandle, Q) -> F + Send + Sync,
    ) -> Result<A>
    where
        Q: Clone + Send + Sync,
        A: Default + Send,
        F: Future<Output = Result<A>> + Send,
    {
        let target = (method.target)(&request);
        let collection = call.granted(&self.engine, target.database, target.name)?;
        let cancel = self.cancel(method.kind, call, None);
        if self.is_alone() {
            return here(cancel, collection, request).await;
        }
        let wish = Wish::new(method.kind, &target, self.balance)?;
        let here: Here<'_, Q, A> =
            &|cancel, collection, request| Box::pin(here(cancel, collection, request));
        let job = Job { router: self, method, call, cancel: &cancel, here };
        job.follow(&wish, collection, request).await
    }

    fn cancel(&self, kind: Kind, call: &Call, options: Option<&v1::ReadOptions>) -> CancelOnDrop {
        let default = self.default_timeout.filter(|_| kind != Kind::Export);
        call.cancel(&self.clock, options.map_or(0, |options| options.timeout_ms), default)
    }
}

impl<Q: Clone + Send + Sync, A: Default + Send> Job<'_, Q, A> {
    async fn answer(&self, request: Q) -> Result<A> {
        let Self { router, method, call, cancel, .. } = *self;
        let wish = Wish::new(method.kind, &(method.target)(&request), router.balance)?;
        if let Some(errand) = call.errand() {
            return self.answer_share(errand, &wish.level, cancel.part(), request).await;
        }
        let collection = if wish.needs_leaders() {
            router.find(call, cancel, wish.name()).await?
        } else {
            call.collection(&router.engine, &wish.database, &wish.name)?
        };
        let answer = self.follow(&wish, collection, request.clone()).await?;
        if wish.reaches_all {
            self.tell_all(&wish, request).await?;
        }
        Ok(answer)
    }

    /// Reads the collection, and begins anew if its name turns out to have changed.
    async fn follow(&self, wish: &Wish, mut collection: CollectionHandle, request: Q) -> Result<A> {
        let Self { router, call, cancel, .. } = *self;
        for _ in 0..BEGINNINGS_MAX {
            let read = async {
                Reading::new(self, wish, &collection, &request)?.run(request.clone()).await
            };
            let error = match read.await {
                Ok(answer) => return Ok(answer),
                Err(error) => error,
            };
            collection = if error.kind() == ErrorKind::Conflict {
                router.catch_up(call, cancel).await?;
                call.granted(&router.engine, &wish.database, &wish.name)?
            } else {
                let catch_up = async {
                    match wish.needs_leaders() {
                        true => router.catch_up(call, cancel).await,
                        false => cancel.wait(router.try_to_catch_up(call)).await,
                    }
                };
                router.changed(call, wish.name(), &collection, error, catch_up).await?
            };
        }
        Err(Error::unavailable(format!(
            "collection `{}` changed {BEGINNINGS_MAX} times while it was read; try again",
            wish.name
        )))
    }

    /// Repeats a request on every live replica. One that fails to answer is left out.
    async fn tell_all(&self, wish: &Wish, request: Q) -> Result<()> {
        let collection = self.call.granted(&self.router.engine, &wish.database, &wish.name)?;
        let mut nodes: Vec<_> = collection.routes()?.into_iter().flat_map(|of| of.nodes).collect();
        nodes.sort_unstable();
        nodes.dedup();
        for node in nodes {
            match self.follow(&wish.only_on(node), collection.clone(), request.clone()).await {
                Err(error) if error.kind() == ErrorKind::Unavailable => {
                    tracing::info!(%node, %error, "a replica was not waited for");
                }
                outcome => drop(outcome?),
            }
        }
        Ok(())
    }
}
