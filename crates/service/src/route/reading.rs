//! Asks one replica of each shard, and another if that one fails or is slow.

mod attempts;

use super::Job;
use super::balance::Choice;
use super::open_shards::{Limits, OpenShards};
use super::policy::{Reach, ReadPolicy};
use super::read::{Fields, Kind, Read, Routing};
use super::tally::{self, Gap, Tally};
use crate::convert;
use attempts::Attempts;
use parking_lot::Mutex;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};
use vicinal_engine::{CollectionHandle, ShardRoute};
use vicinal_gate::CancelOnDrop;
use vicinal_types::{Result, ShardId};

/// The time that is kept back to merge and send a partial answer before the deadline.
const ANSWER_TIME_MAX: Duration = Duration::from_millis(10);

/// One read of one declaration of a collection.
pub(super) struct Reading<'a> {
    job: Job<'a>,
    policy: &'a ReadPolicy,
    collection: &'a CollectionHandle,
    /// The deadline of the replicas.
    cancel: CancelOnDrop,
    start: Instant,
    choice: Choice,
    /// The time after which a request is hedged.
    slow: Option<Duration>,
    /// Only this read takes these locks, and never across a wait. Rank 1.
    open: Mutex<OpenShards>,
    tally: Mutex<Tally>,
}

/// The extent of the answers that are asked for.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Extent {
    /// The final answer, from a node that has all shards.
    Whole,
    /// Answers to merge.
    Parts,
}

impl<'a> Reading<'a> {
    pub(super) fn new(
        job: Job<'a>,
        policy: &'a ReadPolicy,
        collection: &'a CollectionHandle,
        request: &impl Read,
    ) -> Result<Self> {
        let router = job.router;
        let kept_back = if policy.partial_ok { ANSWER_TIME_MAX } else { Duration::ZERO };
        let cancel = job.cancel.keeping_back(kept_back);
        let left = cancel.cancel().deadline().map(|_| cancel.cancel().time_left());
        let end = left.map(|left| left - left / 5);
        let limits = Limits { patience: router.patience, end, partial_ok: policy.partial_ok };
        let turn = match policy.kind {
            Kind::Search | Kind::Batch => router.loads.search_turn(),
            Kind::Explain | Kind::Rows | Kind::Export | Kind::Figures | Kind::Trial => {
                router.loads.other_turn()
            }
        };
        let own = router.local.engine.node_id();
        let mut reading = Self {
            job,
            policy,
            collection,
            cancel,
            start: router.local.clock.now(),
            choice: Choice { policy: policy.balance, collection: collection.id, own, turn },
            slow: policy
                .is_hedged
                .then(|| router.hedges.begin((collection.id, policy.kind)))
                .flatten(),
            open: Mutex::new(OpenShards::new([].into_iter(), limits)),
            tally: Mutex::default(),
        };
        *reading.open.get_mut() = OpenShards::new(reading.needed(request)?.into_iter(), limits);
        Ok(reading)
    }

    pub(super) async fn run<Q: Read>(&self, request: Q) -> Result<Q::Answer> {
        let mut answer = match self.gather(&request, Extent::Whole).await?.pop() {
            Some(whole) => whole,
            None => {
                let cancel = self.job.cancel.cancel();
                request
                    .merge(self.collection, &|request| Box::pin(self.parts(request)), cancel)
                    .await?
            }
        };
        let (tally, gaps) = (std::mem::take(&mut *self.tally.lock()), self.gaps()?);
        tally.finish(Q::fields(&mut answer), self.collection, &gaps);
        // A client that chose this node learns of its load, wherever the search ran.
        if let Fields::Search(_, report) = Q::fields(&mut answer) {
            report.wait_us = tally::wait_us(&self.job.router.local.engine);
        }
        Ok(answer)
    }

    /// The shards that the answer needs.
    fn needed(&self, request: &impl Read) -> Result<Vec<ShardId>> {
        // With `partial_ok` the other shards give an empty answer if these are missing.
        let routing = request.routing();
        if let Some(ids) = routing.ids.filter(|_| !self.policy.partial_ok) {
            let ids = convert::fetch_ids_in(self.collection, Some(ids.clone()))?;
            return convert::keyed(self.collection.clone(), routing.key)?.shards_of(&ids);
        }
        if let Some(shards) = self.of_tenants(&routing)? {
            return Ok(shards);
        }
        let is_reached = |route: &ShardRoute| match self.policy.reach {
            Reach::Any => true,
            Reach::Own | Reach::Of(_) => !route.nodes.is_empty(),
        };
        // Ids are hashed, so one shard is a fair sample of the rows for a trial.
        let count = if self.policy.kind == Kind::Trial { 1 } else { usize::MAX };
        Ok(self
            .routes()?
            .into_iter()
            .filter(is_reached)
            .take(count)
            .map(|route| route.shard)
            .collect())
    }

    /// The shards of the tenants that the request's filter and the caller's row rule fix.
    fn of_tenants(&self, routing: &Routing<'_>) -> Result<Option<Vec<ShardId>>> {
        let is_of_rows =
            !matches!(self.policy.kind, Kind::Figures | Kind::Trial) && !routing.is_for_all;
        if !is_of_rows || routing.ids.is_some() || self.collection.spec.schema.shard_key().is_none()
        {
            return Ok(None);
        }
        let filter =
            routing.filter.filter(|_| !routing.trees.iter().any(convert::reads_other_tenants));
        self.collection.shards_for(filter.cloned().map(convert::filter_in).transpose()?.as_ref())
    }

    /// All shards of the collection, each with the nodes that this read may ask.
    fn routes(&self) -> Result<Vec<ShardRoute>> {
        let mut routes = self.collection.routes()?;
        let only = match self.policy.reach {
            Reach::Any => return Ok(routes),
            Reach::Own => self.choice.own,
            Reach::Of(node) => node,
        };
        routes.iter_mut().for_each(|route| route.nodes.retain(|node| *node == only));
        Ok(routes)
    }

    /// Has all parts answer.
    async fn parts<Q: Read>(&self, request: Q) -> Result<Vec<Q::Answer>> {
        self.open.lock().reopen_all();
        let answers = self.gather(&request, Extent::Parts).await?;
        if !answers.is_empty() {
            return Ok(answers);
        }
        if self.policy.kind == Kind::Figures || self.open.lock().len() == 0 {
            return Ok(vec![Q::Answer::default()]);
        }
        Err(tally::refusal(self.collection, &self.gaps()?))
    }

    /// Asks until every shard has answered or is given up. A whole answer that no node can give
    /// ends without answers.
    async fn gather<Q: Read>(&self, request: &Q, extent: Extent) -> Result<Vec<Q::Answer>> {
        let mut attempts = Attempts::new(self, request, extent);
        loop {
            self.job.cancel.cancel().check()?;
            let goes_on = attempts.start_due()?;
            if !self.policy.partial_ok && self.open.lock().missing().next().is_some() {
                return Err(tally::refusal(self.collection, &self.gaps()?));
            }
            if goes_on && !attempts.are_over() {
                attempts.wait().await?;
            }
            if attempts.are_large() {
                self.job.call.step_aside().await;
            }
            if !goes_on || attempts.are_over() {
                return Ok(attempts.into_answers());
            }
        }
    }

    /// Describes and counts the shards that were given up.
    fn gaps(&self) -> Result<Vec<Gap>> {
        let open = self.open.lock();
        if open.missing().next().is_none() {
            return Ok(Vec::new());
        }
        let (router, mut routes) = (self.job.router, self.collection.routes()?);
        let mut gaps = Vec::new();
        for (shard, failure) in open.missing() {
            let at = routes.iter().position(|route| route.shard == shard);
            let route = routes.swap_remove(at.expect("a collection keeps its shards"));
            gaps.push(Gap::new(&router.local.engine, self.collection, route, failure));
        }
        router.counts.missing.fetch_add(gaps.len() as u64, Ordering::Relaxed);
        Ok(gaps)
    }

    fn elapsed(&self) -> Duration {
        self.job.router.local.clock.now().saturating_duration_since(self.start)
    }
}
