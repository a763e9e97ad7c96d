//! The requests that one read has under way.

use super::{Extent, Reading};
use crate::local::Boxed;
use crate::route::balance::Offer;
use crate::route::forward::{Outcome, Recipient};
use crate::route::open_shards::{Failure, is_led};
use crate::route::read::Read;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;
use vicinal_engine::{SearchMemory, ShardRoute};
use vicinal_gate::ForwardHeader;
use vicinal_types::{Cancel, NodeId, Result, ShardId, Stopped};

/// How often a waiting read looks whether its nodes are still there.
const LOOK: Duration = Duration::from_millis(50);

/// Shards without a leader are asked for one by one, so that they do not hold up each other or the
/// rest. If there are more than this, they go together.
const APART_MAX: usize = 16;

/// Answers that take more memory need over a millisecond to be merged.
const LARGE_BYTES: usize = 256 << 10;

pub(super) struct Attempts<'a, Q: Read> {
    reading: &'a Reading<'a>,
    request: &'a Q,
    extent: Extent,
    /// Dropping one cancels its request.
    under_way: Vec<Attempt<'a, Q::Answer>>,
    answers: Vec<Q::Answer>,
    /// The memory of the answers, and the budget that it is charged to.
    answers_bytes: usize,
    memory: Option<SearchMemory>,
}

/// One request to one node. A hedge has the same shards and the same start as its original.
struct Attempt<'a, A> {
    node: NodeId,
    shards: Vec<ShardId>,
    start: Duration,
    hedge_at: Option<Duration>,
    outcome: Boxed<'a, Outcome<A>>,
}

impl<'a, Q: Read> Attempts<'a, Q> {
    pub(super) fn new(reading: &'a Reading<'a>, request: &'a Q, extent: Extent) -> Self {
        Self {
            reading,
            request,
            extent,
            under_way: Vec::new(),
            answers: Vec::new(),
            answers_bytes: 0,
            memory: None,
        }
    }

    pub(super) fn are_over(&self) -> bool {
        self.under_way.is_empty() && !self.reading.open.lock().is_open()
    }

    pub(super) fn are_large(&self) -> bool {
        self.answers_bytes > LARGE_BYTES
    }

    pub(super) fn into_answers(self) -> Vec<Q::Answer> {
        self.answers
    }

    /// Sends the requests that are due. Returns false if they do not make a whole answer.
    pub(super) fn start_due(&mut self) -> Result<bool> {
        let reading = self.reading;
        let (routes, now) = (reading.routes()?, reading.elapsed());
        if reading.cancel.cancel().check().is_err() {
            self.give_up()?;
            return Ok(true);
        }
        // A node that is cut off closes no connection.
        let is_away = |attempt: &Attempt<'_, Q::Answer>| {
            routes
                .iter()
                .any(|route| route.shard == attempt.shards[0] && route.away.contains(&attempt.node))
        };
        while let Some(at) = self.under_way.iter().position(is_away) {
            self.end(at, Outcome::Unreached)?;
        }
        let offers = reading.open.lock().due(&routes, now);
        let mut shares = self.shares(offers, &routes);
        if self.extent == Extent::Whole && !shares.is_empty() {
            let (node, shards) = &shares[0];
            if shards.len() < reading.open.lock().len() || !self.suits(*node, shards, &routes) {
                return Ok(false);
            }
        }
        // A cheap local search runs while it is polled, so the other nodes get theirs first.
        shares.sort_by_key(|(node, _)| *node == reading.choice.own);
        for (node, shards) in shares {
            let attempt = self.attempt(Recipient { node, is_hedge: false }, shards, &routes);
            self.under_way
                .push(Attempt { hedge_at: reading.slow.map(|slow| now + slow), ..attempt });
        }
        self.hedge(&routes, now);
        Ok(true)
    }

    /// Waits until a request ends, or until it is time to look again.
    pub(super) async fn wait(&mut self) -> Result<()> {
        let now = self.reading.elapsed();
        let hedges = self.under_way.iter().filter_map(|attempt| attempt.hedge_at);
        let pause = hedges.map(|at| at.saturating_sub(now)).fold(LOOK, Duration::min);
        let pause = pause.min(self.reading.cancel.cancel().time_left());
        let first = std::future::poll_fn(|context| {
            for (at, attempt) in self.under_way.iter_mut().enumerate() {
                if let Poll::Ready(outcome) = attempt.outcome.as_mut().poll(context) {
                    return Poll::Ready((at, outcome));
                }
            }
            Poll::Pending
        });
        match tokio::time::timeout(pause, first).await {
            Ok((at, outcome)) => self.end(at, outcome),
            Err(_) => Ok(()),
        }
    }

    fn shares(&self, mut offers: Vec<Offer>, routes: &[ShardRoute]) -> Vec<(NodeId, Vec<ShardId>)> {
        let Reading { job, policy, choice, .. } = self.reading;
        let cover = |offers| job.router.loads.cover(offers, *choice, job.router.local.clock.now());
        let unled = routes.iter().filter(|route| policy.needs_leaders() && !is_led(route));
        let unled: Vec<_> = unled.map(|route| route.shard).collect();
        let apart: Vec<_> = offers.extract_if(.., |(shard, _)| unled.contains(shard)).collect();
        let mut shares = cover(offers);
        if apart.len() > APART_MAX {
            shares.extend(cover(apart));
        } else {
            shares.extend(apart.into_iter().flat_map(|offer| cover(vec![offer])));
        }
        shares
    }

    /// Whether a node has the shards, and all others if the answer must be whole.
    fn suits(&self, node: NodeId, shards: &[ShardId], routes: &[ShardRoute]) -> bool {
        let is_read =
            |route: &&ShardRoute| self.extent == Extent::Whole || shards.contains(&route.shard);
        routes.iter().filter(is_read).all(|route| route.nodes.contains(&node))
    }

    fn hedge(&mut self, routes: &[ShardRoute], now: Duration) {
        let (reading, router) = (self.reading, self.reading.job.router);
        for at in 0..self.under_way.len() {
            if self.under_way[at].hedge_at.take_if(|due| *due <= now).is_none() {
                continue;
            }
            let Attempt { node, ref shards, start, .. } = self.under_way[at];
            let holders = routes
                .iter()
                .filter(|route| route.shard == shards[0])
                .flat_map(|route| &route.nodes);
            let is_other = |other: &NodeId| {
                *other != node
                    && self.suits(*other, shards, routes)
                    && !reading.open.lock().has_failed(*other, shards)
            };
            let others: Vec<_> = holders.copied().filter(is_other).collect();
            if others.is_empty() || !router.hedges.take() {
                continue;
            }
            let offer = vec![(shards[0], others)];
            let (other, _) = router.loads.cover(offer, reading.choice, router.local.clock.now())[0];
            router.counts.hedged.fetch_add(1, Ordering::Relaxed);
            let attempt =
                self.attempt(Recipient { node: other, is_hedge: true }, shards.clone(), routes);
            self.under_way.push(Attempt { start, ..attempt });
        }
    }

    fn attempt(
        &self,
        recipient: Recipient,
        shards: Vec<ShardId>,
        routes: &[ShardRoute],
    ) -> Attempt<'a, Q::Answer> {
        let (reading, start) = (self.reading, self.reading.elapsed());
        let (policy, collection) = (reading.policy, reading.collection);
        let mut wait = reading.open.lock().ask(&shards, start);
        if policy.is_lenient() {
            // There is no second attempt, so the one may be longer. Without a leader it is in vain.
            let has_leaders =
                routes.iter().filter(|route| shards.contains(&route.shard)).all(is_led);
            wait = if has_leaders { wait * 4 } else { Duration::ZERO };
            wait = wait.min(reading.cancel.cancel().time_left() / 2);
        }
        let header = ForwardHeader {
            caller: reading.job.call.principal().caller().name(),
            database: policy.database.clone(),
            name: policy.name.clone(),
            collection: collection.id,
            schema_version: collection.schema_version,
            shard_count: Some(collection.shard_count),
            shards: shards.clone(),
            is_part: self.extent == Extent::Parts,
            wait,
            is_lenient: policy.is_lenient(),
            request_id: Some(reading.job.call.record().id),
        };
        let outcome = Box::pin(reading.ask(recipient, header, self.request.clone()));
        Attempt { node: recipient.node, shards, start, hedge_at: None, outcome }
    }

    fn end(&mut self, at: usize, outcome: Outcome<Q::Answer>) -> Result<()> {
        let Attempt { node, shards, start, .. } = self.under_way.remove(at);
        let (reading, router) = (self.reading, self.reading.job.router);
        let failure = match outcome {
            Outcome::Answered(mut answer, round_trip) => {
                self.under_way.retain(|twin| twin.shards != shards);
                let fields = Q::fields(&mut answer);
                if let Some(wait) = reading.tally.lock().note(fields, round_trip) {
                    router.loads.note_wait(node, wait, router.local.clock.now());
                }
                if reading.policy.is_hedged {
                    let took = reading.elapsed().saturating_sub(start);
                    router.hedges.note((reading.collection.id, reading.policy.kind), took);
                }
                self.answers_bytes += Q::part_bytes(&answer);
                if self.are_large() {
                    let budget = || reading.collection.search_memory(Cancel::never());
                    self.memory.get_or_insert_with(budget).set(self.answers_bytes)?;
                }
                self.answers.push(answer);
                return Ok(());
            }
            Outcome::Refused(error) => Failure::of(node, error)?,
            Outcome::Unreached => Failure::unreached(node),
        };
        tracing::debug!(%node, reason = failure.reason, "a replica did not answer");
        router.counts.failed.fetch_add(1, Ordering::Relaxed);
        router.loads.note_failure(node, router.local.clock.now());
        let mut open = reading.open.lock();
        open.fail(node, &shards, &failure);
        if self.under_way.iter().all(|twin| twin.shards != shards) {
            open.reopen(&shards);
        }
        Ok(())
    }

    /// Ends all requests, because the time for them is over.
    fn give_up(&mut self) -> Result<()> {
        let mut open = self.reading.open.lock();
        for Attempt { node, shards, .. } in self.under_way.drain(..) {
            open.fail(node, &shards, &Failure::of(node, Stopped::Deadline.into())?);
            open.reopen(&shards);
        }
        open.give_up();
        Ok(())
    }
}

impl Reading<'_> {
    async fn ask<Q: Read>(
        &self,
        recipient: Recipient,
        header: ForwardHeader,
        request: Q,
    ) -> Outcome<Q::Answer> {
        let _under_way = self.job.router.loads.begin(recipient.node);
        if recipient.node != self.choice.own {
            return self.job.forward(recipient, &header, self.cancel.cancel(), request).await;
        }
        match self.job.answer_share(&header, &self.policy.level, self.cancel.part(), request).await
        {
            Ok(answer) => Outcome::Answered(answer, Duration::ZERO),
            Err(error) => Outcome::Refused(error),
        }
    }
}
