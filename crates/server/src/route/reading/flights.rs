//! The requests that one read has under way.

use super::{Form, Reading};
use crate::errand::{Errand, TOOK_US};
use crate::route::balance::Offer;
use crate::route::method::{Boxed, Line};
use crate::route::needs::{Failure, is_led};
use crate::status::error_of;
use std::sync::atomic::Ordering;
use std::task::Poll;
use std::time::Duration;
use tonic::Request;
use vicinal_engine::ShardRoute;
use vicinal_types::{Error, NodeId, Result, ShardId, Stopped};

/// How often a waiting read looks whether its nodes are still there.
const LOOK: Duration = Duration::from_millis(50);

/// Shards without a leader are asked for one by one, so that they do not hold up each other or the
/// rest. If there are more than this, they go together.
const APART_MAX: usize = 16;

pub(super) struct Flights<'a, 'j, Q, A> {
    reading: &'a Reading<'a, 'j, Q, A>,
    request: &'a Q,
    form: Form,
    /// Dropping one cancels its request.
    under_way: Vec<Flight<'a, A>>,
    answers: Vec<A>,
}

/// One request to one node. A hedge has the same shards and the same start as its original.
struct Flight<'a, A> {
    node: NodeId,
    shards: Vec<ShardId>,
    start: Duration,
    hedge_at: Option<Duration>,
    outcome: Boxed<'a, Outcome<A>>,
}

enum Outcome<A> {
    /// With the mean round trip to the node.
    Answered(A, Duration),
    Refused(Error),
    Unreached,
}

impl<'a, 'j, Q: Clone + Send + Sync, A: Default + Send> Flights<'a, 'j, Q, A> {
    pub(super) fn new(reading: &'a Reading<'a, 'j, Q, A>, request: &'a Q, form: Form) -> Self {
        Self { reading, request, form, under_way: Vec::new(), answers: Vec::new() }
    }

    pub(super) fn are_over(&self) -> bool {
        self.under_way.is_empty() && !self.reading.needs.lock().is_open()
    }

    pub(super) fn into_answers(self) -> Vec<A> {
        self.answers
    }

    /// Sends the requests that are due. Returns false if they do not make a whole answer.
    pub(super) fn take_off(&mut self) -> Result<bool> {
        let reading = self.reading;
        let (routes, now) = (reading.routes()?, reading.elapsed());
        if reading.cancel.cancel().check().is_err() {
            self.give_up()?;
            return Ok(true);
        }
        // A node that is cut off closes no connection.
        let is_away = |flight: &Flight<'_, A>| {
            routes.iter().any(|of| of.shard == flight.shards[0] && of.away.contains(&flight.node))
        };
        while let Some(at) = self.under_way.iter().position(is_away) {
            self.end(at, Outcome::Unreached)?;
        }
        let offers = reading.needs.lock().due(&routes, now);
        let mut shares = self.shares(offers, &routes);
        if self.form == Form::Whole && !shares.is_empty() {
            let (node, shards) = &shares[0];
            if shards.len() < reading.needs.lock().len() || !self.suits(*node, shards, &routes) {
                return Ok(false);
            }
        }
        // A cheap local search runs while it is polled, so the other nodes get theirs first.
        shares.sort_by_key(|(node, _)| *node == reading.choice.own);
        for (node, shards) in shares {
            let flight = self.flight(node, shards, &routes);
            self.under_way.push(Flight { hedge_at: reading.slow.map(|slow| now + slow), ..flight });
        }
        self.hedge(&routes, now);
        Ok(true)
    }

    /// Waits until a request ends, or until it is time to look again.
    pub(super) async fn wait(&mut self) -> Result<()> {
        let now = self.reading.elapsed();
        let hedges = self.under_way.iter().filter_map(|flight| flight.hedge_at);
        let pause = hedges.map(|at| at.saturating_sub(now)).fold(LOOK, Duration::min);
        let pause = pause.min(self.reading.cancel.cancel().time_left());
        let first = std::future::poll_fn(|context| {
            for (at, flight) in self.under_way.iter_mut().enumerate() {
                if let Poll::Ready(outcome) = flight.outcome.as_mut().poll(context) {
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
        let Reading { job, wish, choice, .. } = self.reading;
        let cover = |offers| job.router.loads.cover(offers, *choice, job.router.clock.now());
        let unled = routes.iter().filter(|route| wish.needs_leaders() && !is_led(route));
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
            |route: &&ShardRoute| self.form == Form::Whole || shards.contains(&route.shard);
        routes.iter().filter(is_read).all(|route| route.nodes.contains(&node))
    }

    fn hedge(&mut self, routes: &[ShardRoute], now: Duration) {
        let (reading, router) = (self.reading, self.reading.job.router);
        for at in 0..self.under_way.len() {
            if self.under_way[at].hedge_at.take_if(|due| *due <= now).is_none() {
                continue;
            }
            let Flight { node, ref shards, start, .. } = self.under_way[at];
            let holders = routes.iter().filter(|of| of.shard == shards[0]).flat_map(|of| &of.nodes);
            let is_other = |other: &NodeId| {
                *other != node
                    && self.suits(*other, shards, routes)
                    && !reading.needs.lock().has_failed(*other, shards)
            };
            let others: Vec<_> = holders.copied().filter(is_other).collect();
            if others.is_empty() || !router.hedges.take() {
                continue;
            }
            let offer = vec![(shards[0], others)];
            let (other, _) = router.loads.cover(offer, reading.choice, router.clock.now())[0];
            router.counts.hedged.fetch_add(1, Ordering::Relaxed);
            let flight = self.flight(other, shards.clone(), routes);
            self.under_way.push(Flight { start, ..flight });
        }
    }

    fn flight(&self, node: NodeId, shards: Vec<ShardId>, routes: &[ShardRoute]) -> Flight<'a, A> {
        let (reading, start) = (self.reading, self.reading.elapsed());
        let (wish, collection) = (reading.wish, reading.collection);
        let mut wait = reading.needs.lock().ask(&shards, start);
        if wish.is_lenient() {
            // There is no second attempt, so the one may be longer. Without a leader it is in vain.
            let has_leaders = routes.iter().filter(|of| shards.contains(&of.shard)).all(is_led);
            wait = if has_leaders { wait * 4 } else { Duration::ZERO };
            wait = wait.min(reading.cancel.cancel().time_left() / 2);
        }
        let errand = Errand {
            caller: reading.job.call.principal().caller().name(),
            database: wish.database.clone(),
            name: wish.name.clone(),
            collection: collection.id,
            schema_version: collection.schema_version,
            shards: shards.clone(),
            is_part: self.form == Form::Parts,
            wait,
            is_lenient: wish.is_lenient(),
        };
        let outcome = Box::pin(reading.ask(node, errand, self.request.clone()));
        Flight { node, shards, start, hedge_at: None, outcome }
    }

    fn end(&mut self, at: usize, outcome: Outcome<A>) -> Result<()> {
        let Flight { node, shards, start, .. } = self.under_way.remove(at);
        let (reading, router) = (self.reading, self.reading.job.router);
        let failure = match outcome {
            Outcome::Answered(mut answer, round_trip) => {
                self.under_way.retain(|twin| twin.shards != shards);
                let fields = (reading.job.method.fields)(&mut answer);
                if let Some(wait) = reading.tally.lock().note(fields, round_trip) {
                    router.loads.note_wait(node, wait, router.clock.now());
                }
                if reading.wish.is_hedged {
                    let took = reading.elapsed().saturating_sub(start);
                    router.hedges.note((reading.collection.id, reading.wish.kind), took);
                }
                self.answers.push(answer);
                return Ok(());
            }
            Outcome::Refused(error) => Failure::of(node, error)?,
            Outcome::Unreached => Failure::unreached(node),
        };
        tracing::debug!(%node, reason = failure.reason, "a replica did not answer");
        router.counts.failed.fetch_add(1, Ordering::Relaxed);
        router.loads.note_failure(node, router.clock.now());
        let mut needs = reading.needs.lock();
        needs.fail(node, &shards, &failure);
        if self.under_way.iter().all(|twin| twin.shards != shards) {
            needs.reopen(&shards);
        }
        Ok(())
    }

    /// Ends all requests, because the time for them is over.
    fn give_up(&mut self) -> Result<()> {
        let mut needs = self.reading.needs.lock();
        for Flight { node, shards, .. } in self.under_way.drain(..) {
            needs.fail(node, &shards, &Failure::of(node, Stopped::Deadline.into())?);
            needs.reopen(&shards);
        }
        needs.give_up();
        Ok(())
    }
}

impl<Q: Clone + Send + Sync, A: Default + Send> Reading<'_, '_, Q, A> {
    async fn ask(&self, node: NodeId, errand: Errand, request: Q) -> Outcome<A> {
        let _under_way = self.job.router.loads.begin(node);
        if node != self.choice.own {
            return self.forward(node, &errand, request).await;
        }
        match self.job.answer_share(&errand, &self.wish.level, self.cancel.part(), request).await {
            Ok(answer) => Outcome::Answered(answer, Duration::ZERO),
            Err(error) => Outcome::Refused(error),
        }
    }

    async fn forward(&self, node: NodeId, errand: &Errand, request: Q) -> Outcome<A> {
        let router = self.job.router;
        let Some(Ok(channel)) = router.peers.as_ref().map(|peers| peers.channel(node)) else {
            return Outcome::Unreached;
        };
        let mut request = Request::new(request);
        errand.put(request.metadata_mut());
        if self.cancel.cancel().deadline().is_some() {
            request.set_timeout(self.cancel.cancel().time_left());
        }
        router.counts.forwarded.fetch_add(1, Ordering::Relaxed);
        let (line, sent) =
            (Line { node, channel, message_bytes: router.message_bytes }, self.elapsed());
        let response = match (self.job.method.send)(line, request).await {
            Ok(response) => response,
            Err(_) if self.cancel.cancel().check().is_err() => {
                return Outcome::Refused(Stopped::Deadline.into());
            }
            Err(status) => return error_of(&status).map_or(Outcome::Unreached, Outcome::Refused),
        };
        let there = response.metadata().get(TOOK_US).and_then(|us| us.to_str().ok()?.parse().ok());
        let network =
            self.elapsed().saturating_sub(sent + Duration::from_micros(there.unwrap_or(0)));
        Outcome::Answered(response.into_inner(), router.loads.note_round_trip(node, network))
    }
}
