//! Where a search runs: on the calling thread, on the pool, or partly on GPUs.

use super::gpu::GpuShare;
use super::shared_scans::WaitingScans;
use super::threads::Threads;
use super::{Kind, Plan, Request};
use crate::request::explanation::Placement;
use crate::request::{Done, SearchAnswer};
use crate::resources::Resources;
use crate::resources::far_pool::FarTicket;
use crate::resources::queues::{EVALUATE_NANOS_MAX, Pool, Queues, Ticket};
use std::sync::Arc;
use std::time::Duration;
use vicinal_exec::Permit;
use vicinal_shard::Devices;
use vicinal_tier::{Fetcher, Reach};
use vicinal_types::Result;

/// The minimum cost at admission for a search whose cost is unknown until its filter is evaluated.
const UNKNOWN_NANOS_MIN: u64 = 100_000;

/// The places that a search can be sent to.
pub(crate) struct Dispatcher<'a> {
    pub(crate) resources: &'a Resources,
    pub(crate) queues: &'a Queues,
    pub(crate) scans: &'a Arc<WaitingScans>,
    pub(crate) devices: Option<&'a Arc<Devices>>,
}

impl Dispatcher<'_> {
    /// Plans and runs a search. A cheap one is answered before this returns.
    pub(crate) fn start(&self, mut request: Request, done: Done<SearchAnswer>) {
        request.keep_sample();
        let evaluation_nanos = request.evaluation_nanos();
        request.filter_nanos = evaluation_nanos;
        if request.view.has_far() {
            return self.start_far(request, evaluation_nanos, done);
        }
        if request.is_for_pool(evaluation_nanos) {
            return self.plan_on_pool(request, evaluation_nanos, done);
        }
        match request.plan(Threads::One) {
            Err(error) => done(Err(error)),
            Ok(plan) => match plan.placement(evaluation_nanos) {
                Placement::Inline if !self.scans.wants(&plan) => done(plan.run_here(Threads::One)),
                Placement::Inline | Placement::Pool | Placement::Spread(_) => {
                    self.submit(plan, done)
                }
            },
        }
    }

    /// Runs a search by trees, which plans its stages as it goes. With `far`, it tries L1 where it
    /// would run anyway, and begins again on the far pool after a miss.
    pub(crate) fn start_trees<T: 'static>(
        &self,
        ticket: Ticket,
        far: Option<FarTicket>,
        done: Done<T>,
        mut work: impl FnMut(Option<&Arc<Fetcher>>, Placement) -> Result<T> + Send + 'static,
    ) {
        let is_cheap = ticket.nanos <= self.resources.inline_nanos_max();
        let placement =
            if is_cheap { Placement::Inline } else { on_pool(self.resources, ticket.nanos) };
        let far = far.map(|ticket| (Arc::clone(&self.resources.far), ticket));
        let run = move |permit: Option<Permit>, done: Done<T>| match far {
            Some((pool, ticket)) => pool.run(ticket, done, move |fetcher| {
                work(
                    Some(fetcher),
                    if fetcher.reach() == Reach::L1 { placement } else { Placement::Pool },
                )
            }),
            None => {
                let answer = work(None, placement);
                drop(permit);
                done(answer);
            }
        };
        if is_cheap {
            return run(None, done);
        }
        self.queues.submit(ticket, done, move |permit, done| run(Some(permit), done));
    }

    /// Chooses the thread on which a search of far segments tries L1.
    fn start_far(&self, request: Request, evaluation_nanos: u64, done: Done<SearchAnswer>) {
        let run = |plan: Result<Plan>, done: Done<SearchAnswer>| match plan {
            Ok(plan) => plan.run_far(Threads::Pool, done),
            Err(error) => done(Err(error)),
        };
        if request.is_for_pool(evaluation_nanos) {
            let ticket = request.unplanned_ticket(evaluation_nanos);
            return self
                .queues
                .submit(ticket, done, move |_permit, done| run(request.plan(Threads::Pool), done));
        }
        match request.plan(Threads::One) {
            Ok(plan) if plan.computing_nanos() <= plan.resources.inline_nanos_max() => {
                plan.run_far(Threads::One, done)
            }
            Ok(plan) => {
                let ticket = plan.ticket(plan.computing_nanos(), None);
                self.queues.submit(ticket, done, move |_permit, done| run(Ok(plan), done));
            }
            Err(error) => done(Err(error)),
        }
    }

    fn plan_on_pool(&self, request: Request, evaluation_nanos: u64, done: Done<SearchAnswer>) {
        let (ticket, devices) = (request.unplanned_ticket(evaluation_nanos), self.devices.cloned());
        self.queues.submit(ticket, done, move |mut permit, done| {
            match request.plan(Threads::Pool) {
                Err(error) => done(Err(error)),
                Ok(plan) => {
                    let share = plan.gpu_share(devices.as_ref());
                    let nanos = evaluation_nanos.saturating_add(plan.pool_nanos(share.as_ref()));
                    permit.raise(Duration::from_nanos(nanos));
                    run_on_pool(plan, share, permit, done);
                }
            }
        });
    }

    /// Queues a plan for the pool. If GPUs take most of it, the rest runs on this thread instead.
    fn submit(&self, plan: Plan, done: Done<SearchAnswer>) {
        let mut share = plan.gpu_share(self.devices);
        let nanos = plan.pool_nanos(share.as_ref());
        if let Some(share) = share.take_if(|_| nanos <= plan.resources.inline_nanos_max()) {
            let time = Duration::from_nanos(nanos);
            let entered =
                self.queues.searches.enter(&plan.resources.quotas.tenant(&plan.live.info), time);
            return match entered {
                Ok(permit) => plan.run_with_gpus(share, Threads::One, permit, done),
                Err(overloaded) => done(Err(overloaded.into())),
            };
        }
        let node = (plan.resources.pools.node_count() > 1).then(|| plan.node());
        let ticket = plan.ticket(nanos, node);
        if share.is_none() && plan.is_shareable() {
            return self.scans.submit(self.queues, ticket, plan, done);
        }
        self.queues
            .submit(ticket, done, move |permit, done| run_on_pool(plan, share, permit, done));
    }
}

fn run_on_pool(plan: Plan, share: Option<GpuShare>, permit: Permit, done: Done<SearchAnswer>) {
    match share {
        Some(share) => plan.run_with_gpus(share, Threads::Pool, permit, done),
        None => plan.run(Some(permit), done),
    }
}

impl Request {
    /// Whether it is planned on the pool. That holds for expensive filters, and for groups and
    /// pages, whose later rounds have no predicted cost.
    fn is_for_pool(&self, evaluation_nanos: u64) -> bool {
        !matches!(self.kind, Kind::Nearest) || evaluation_nanos > EVALUATE_NANOS_MAX
    }

    /// The ticket of a search of which only the filter's cost is known.
    pub(super) fn unplanned_ticket(&self, evaluation_nanos: u64) -> Ticket {
        self.ticket(evaluation_nanos.max(UNKNOWN_NANOS_MIN), None)
    }

    fn ticket(&self, nanos: u64, node: Option<usize>) -> Ticket {
        let (collection, cancel) = (Arc::clone(&self.live.info), self.cancel.clone());
        let (quotas, journal) = (Arc::clone(&self.resources.quotas), self.journal.clone());
        Ticket { collection, quotas, journal, nanos, pool: Pool::Search(node), cancel }
    }
}

impl Plan {
    /// Where it runs. Disk waits alone earn no extra threads: one thread has several reads under
    /// way, and it reads less because each segment shortens the next walk.
    pub(super) fn placement(&self, evaluation_nanos: u64) -> Placement {
        if !self.is_for_pool(evaluation_nanos)
            && self.estimated_nanos <= self.resources.inline_nanos_max()
        {
            return Placement::Inline;
        }
        on_pool(&self.resources, self.shared_nanos())
    }
}

/// Where work of this length runs, if it is too long for the calling thread.
fn on_pool(resources: &Resources, nanos: u64) -> Placement {
    match Threads::for_work(nanos) {
        Threads::One => Placement::Pool,
        Threads::Pool => Placement::Spread(resources.pools.search_threads()),
    }
}
