//! What every request passes: a record, the check of its caller, a place among those in flight,
//! a deadline, a measured end.
//!
//! A panic in a handler is caught here and becomes INTERNAL. The connection and all other requests
//! continue.

mod meant;
mod short;

pub use short::{Outcome, ShortRequest};

use crate::aside::Aside;
use crate::auth::Auth;
use crate::belonging::Belonging;
use crate::body::{Budget, Charge, Held, Metered, RETRY_AFTER, Response};
use crate::call::Context;
use crate::ended::{WORK, micros, phases_out, plan_out};
use crate::floods::{Floods, Member, Refusal, arrived};
use crate::forward_header::TOOK_US;
use crate::peeked::Peeked;
use crate::record::{Record, Views};
use crate::rpc::{Requirement, Rpc};
use crate::sequel::Sequel;
use crate::turns::Turns;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use bytes::Bytes;
use http::header::{AUTHORIZATION, HeaderName};
use http::{HeaderMap, HeaderValue};
use http_body::Body;
use prost::Message as _;
use std::any::Any;
use std::convert::Infallible;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::{Pin, pin};
use std::sync::{Arc, OnceLock};
use std::task::{self, Poll};
use std::time::Duration;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tonic::codegen::{BoxFuture, StdError};
use tonic::{Code, Status};
use vicinal_api::v1;
use vicinal_config::Config;
use vicinal_engine::{Engine, KeyQuota, OVERLOADED};
use vicinal_multiplex::{Prepared, grpc_timeout};
use vicinal_observe::Tag;
use vicinal_transport::Remote;
use vicinal_transport::status::{
    code_name, corrected, error_of, has_reason, is_ours, panic_text, status,
};
use vicinal_types::{Error, ErrorKind, Phase, Reason, SystemClock};

/// A response that holds its request's in-flight slot until it is sent.
pub type HeldResponse = http::Response<HeldBody>;

/// Its body.
pub type HeldBody = Held<Option<Arc<Context>>>;

/// A handler's response, once it is made. A failure has its `Status` in the extensions.
pub type Answer = BoxFuture<Response, Infallible>;

/// A request that needs no credentials may not take much memory. One for health names one service.
pub const HEALTH_BYTES_MAX: usize = 1_024;

/// Places beyond `limits.max_requests` for the calls that watch and manage a server.
const SPARE_PLACES: usize = 64;

/// The response header with the request id.
const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");

/// The end of a handler: an answer or a failure.
trait Verdict: Sized {
    fn failure(&self) -> Option<&Status>;

    fn failed(status: Status) -> Self;
}

/// The gate in front of all services.
pub struct Gate {
    auth: Arc<Auth>,
    engine: Engine,
    belonging: Belonging,
    in_flight: Arc<Semaphore>,
    spare: Arc<Semaphore>,
    turns: Arc<Turns>,
    /// None if searches or writes are audited, because each then needs its line.
    floods: Option<Floods>,
    aside: Aside,
    limits: GateLimits,
    budget: Arc<Budget>,
}

/// The gate's admission limits.
#[derive(Clone, Copy)]
struct GateLimits {
    /// Requests in flight.
    requests: usize,
    /// Bytes of request messages.
    request_bytes: usize,
    /// Bytes of one request message. Each service enforces this itself.
    message_bytes: usize,
    /// Time for one request message to arrive.
    receive_timeout: Duration,
}

impl Gate {
    /// A gate without requests in flight.
    pub fn new(auth: Arc<Auth>, engine: &Engine, config: &Config) -> Self {
        let limits = GateLimits {
            requests: config.limits.max_requests,
            request_bytes: config.limits.request_bytes,
            message_bytes: config.limits.message_bytes,
            receive_timeout: Duration::from_millis(config.limits.receive_timeout_ms),
        };
        let is_audited = !config.audit.reads.is_empty() || !config.audit.writes.is_empty();
        Self {
            auth,
            floods: (!is_audited).then(|| Floods::new(Arc::new(SystemClock))),
            engine: engine.clone(),
            belonging: Belonging::of(engine),
            in_flight: Arc::new(Semaphore::new(limits.requests)),
            limits,
            spare: Arc::new(Semaphore::new(SPARE_PLACES)),
            turns: Arc::new(Turns::new(Duration::from_micros(config.search.max_waiting_us))),
            aside: Aside::new(),
            budget: Arc::new(Budget::new(limits.request_bytes).within(engine.memory_limit_bytes())),
        }
    }

    /// Returns a function that reads the current bytes of request messages in memory.
    pub fn request_bytes(&self) -> impl Fn() -> u64 + Send + Sync + 'static {
        let budget = Arc::clone(&self.budget);
        move || budget.used()
    }

    /// Whether no request is in flight. Health watches do not count.
    pub fn is_idle(&self) -> bool {
        self.in_flight.available_permits() == self.limits.requests
            && self.spare.available_permits() == SPARE_PLACES
    }

    /// Like [`answer`](Self::answer), for gRPC. The excess of a flood is refused before it is read.
    pub async fn answer_grpc<B: Body<Data = Bytes, Error: Into<StdError> + Unpin> + Unpin>(
        &self,
        rpc: Rpc,
        request: http::Request<Peeked<B>>,
        remote: Arc<Remote>,
        handle: impl FnOnce(http::Request<Metered<Peeked<B>>>) -> Answer,
    ) -> HeldResponse {
        let (head, mut body) = request.into_parts();
        let peeked = &mut body;
        let member = match self
            .enter_flood(rpc, &remote, &head.headers, move || arrived(rpc, { peeked }.peek()))
        {
            Ok(member) => member,
            Err(refusal) => return turned_away(&refusal),
        };
        let request = http::Request::from_parts(head, body);
        // Boxed, so that a refusal does not copy its kilobytes.
        let response = Box::pin(self.answer(rpc, request, remote, handle)).await;
        self.leave_flood(member, rpc, response.extensions().get());
        response
    }

    /// Counts a request among those that are like it, or as refused.
    fn enter_flood<'a>(
        &self,
        rpc: Rpc,
        remote: &Remote,
        headers: &HeaderMap,
        message: impl FnOnce() -> Option<&'a [u8]>,
    ) -> Result<Option<Member<'_>>, Arc<Refusal>> {
        let entered = self.floods.as_ref().map(|of| of.enter(rpc, remote, headers, message));
        entered.transpose().inspect_err(|refusal| {
            // The same credentials were let in within the last second.
            remote.note_caller();
            refusal.counters.iter().for_each(|counter| counter.increment(1));
            self.auth.records.views.note_unread(rpc);
        })
    }

    fn leave_flood(&self, member: Option<Member<'_>>, rpc: Rpc, failure: Option<&Status>) {
        if rpc.writes_rows() && failure.is_some_and(is_shed) {
            self.engine.note_refused_write();
        }
        match (member, failure) {
            (Some(member), None) => member.answered(),
            (Some(member), Some(status)) if is_shed(status) => {
                member.refused(|| self.refusal(rpc, status));
            }
            _ => {}
        }
    }

    /// The answer for requests like one that a queue has refused. It is short, because it is sent twice
    /// in each refusal's headers.
    fn refusal(&self, rpc: Rpc, of_queue: &Status) -> Refusal {
        let wait = error_of(of_queue).and_then(|error| error.retry_hint()).unwrap_or(RETRY_AFTER);
        let refusal =
            status(&Error::exhausted(OVERLOADED).because(Reason::Overloaded).retry_after(wait));
        let [requests, errors] = self.auth.records.requests.refusals(rpc);
        let of_clients = Views::client_requests(rpc, Code::ResourceExhausted);
        let headers = refusal.into_http::<()>().into_parts().0.headers;
        Refusal {
            carried: Prepared::new(&headers),
            headers,
            counters: [requests, errors, of_clients],
        }
    }

    /// Lets a request in, and has `handle` answer it. Failures also become responses.
    ///
    /// `handle` decodes the message, and then takes the request's [`Call`](crate::Call) out of its
    /// extensions.
    pub async fn answer<B: Body<Data = Bytes, Error: Into<StdError>>>(
        &self,
        rpc: Rpc,
        request: http::Request<B>,
        remote: Arc<Remote>,
        handle: impl FnOnce(http::Request<Metered<B>>) -> Answer,
    ) -> HeldResponse {
        let record = self.begin(rpc, remote, request.headers());
        let passing = pin!(async {
            let admitted = self.admit(&record, request).await;
            record.journal.lap(Phase::Admission);
            let (response, context) = match admitted {
                Ok((request, context)) => {
                    let answer =
                        self.guarded(&context.charge, handle(request), |Ok(response)| response);
                    (answer.await, Some(context))
                }
                Err(status) => (status.into_http(), None),
            };
            (self.conclude(&record, response).await, context)
        });
        let (response, context) = Tag::new(record.id, rpc.name()).scope(passing).await;
        self.send(Arc::clone(&record), response, context)
    }

    fn begin(&self, rpc: Rpc, remote: Arc<Remote>, headers: &HeaderMap) -> Arc<Record> {
        let record = Arc::new(self.auth.records.start(rpc, remote, headers));
        if rpc.has_handler() {
            self.auth.records.views.begin(&record);
        }
        record
    }

    /// Gives a response the gate's headers, and has it hold the request's place.
    fn send(
        &self,
        record: Arc<Record>,
        mut response: Response,
        context: Option<Arc<Context>>,
    ) -> HeldResponse {
        let rpc = record.rpc;
        if let Ok(mut id) = HeaderValue::from_bytes(&hex(record.id)) {
            // It never comes again, so it stays out of the tables of HPACK.
            id.set_sensitive(true);
            response.headers_mut().insert(REQUEST_ID, id);
        }
        if !rpc.has_handler() || response.extensions().get::<Status>().is_some() {
            self.belonging.tell(response.headers_mut());
        }
        if record.forwarded.is_some() {
            self.tell_work(&record, response.headers_mut());
        }
        // A health watch holds no in-flight slot, however long it lasts.
        let kept = context.filter(|_| rpc.has_handler());
        response.map(|body| Held::new(body, kept, rpc.is_stream().then_some(record)))
    }

    /// Tells the node that forwarded a read where its time went.
    fn tell_work(&self, record: &Record, headers: &mut HeaderMap) {
        let (journal, took) = (&record.journal, record.journal.total());
        let is_notable = self.auth.records.views.is_notable(took) || record.trace.is_sampled;
        let plan = if is_notable { journal.read(plan_out) } else { Vec::new() };
        let work = v1::SlowAttempt { phases: phases_out(journal), plan, ..Default::default() };
        headers.insert(TOOK_US, micros(took).into());
        if let Ok(mut work) = HeaderValue::try_from(STANDARD_NO_PAD.encode(work.encode_to_vec())) {
            work.set_sensitive(true);
            headers.insert(WORK, work);
        }
    }

    /// Lets a request in, or says why not.
    async fn admit<B: Body<Data = Bytes, Error: Into<StdError>>>(
        &self,
        record: &Arc<Record>,
        mut request: http::Request<B>,
    ) -> Result<(http::Request<Metered<B>>, Arc<Context>), Status> {
        let rpc = record.rpc;
        if rpc == Rpc::UNKNOWN {
            return Err(Status::unimplemented(
                "there is no such service or method; reflection lists those there are",
            ));
        }
        if let Some(sequel) = request.extensions_mut().remove::<Sequel>() {
            record.sequel.get_or_init(|| sequel);
        }
        let key = match self.check_caller(record, request.headers()).await {
            Ok(key) => key,
            Err(error) => return Err(refuse(record, request.into_body(), &error).await),
        };
        request.headers_mut().remove(AUTHORIZATION);
        let context = self.context(record, key, request.headers())?;
        let is_one_message = rpc.has_handler() || rpc.requirement() == Requirement::Nothing;
        let within = is_one_message.then_some(self.limits.receive_timeout);
        let mut request =
            request.map(|body| Metered::new(body, Arc::clone(&context.charge), within));
        request.extensions_mut().insert(Arc::clone(&context));
        Ok((request, context))
    }

    async fn check_caller(
        &self,
        record: &Record,
        headers: &HeaderMap,
    ) -> Result<Option<KeyQuota>, Error> {
        self.belonging.check(headers)?;
        self.auth.admit(record, headers).await
    }

    /// Gives the request of a known caller its place, its deadline and its share of the budget.
    fn context(
        &self,
        record: &Arc<Record>,
        key: Option<KeyQuota>,
        headers: &HeaderMap,
    ) -> Result<Arc<Context>, Status> {
        let rpc = record.rpc;
        if rpc.requirement() != Requirement::Nothing {
            record.remote.note_caller();
        }
        let permit = self.place(record)?;
        let timeout = grpc_timeout(headers)?;
        let budget = if rpc.requirement() == Requirement::Nothing {
            Arc::new(Budget::new(HEALTH_BYTES_MAX))
        } else {
            Arc::clone(&self.budget)
        };
        Ok(Arc::new(Context {
            record: Arc::clone(record),
            timeout,
            key,
            charge: Arc::new(Charge::new(budget)),
            answer: OnceLock::new(),
            renewed: OnceLock::new(),
            admitted: OnceLock::new(),
            turns: Arc::clone(&self.turns),
            _permit: permit,
        }))
    }

    /// Takes a place among the requests in flight, if this one needs any.
    fn place(&self, record: &Record) -> Result<Option<OwnedSemaphorePermit>, Status> {
        // Strangers may ask for health, so it must not use up the places of others.
        if record.rpc.requirement() == Requirement::Nothing {
            return Ok(None);
        }
        let permit = Arc::clone(&self.in_flight).try_acquire_owned().ok();
        let spare = || Arc::clone(&self.spare).try_acquire_owned().ok();
        let permit = permit.or_else(|| record.rpc.is_for_operators().then(spare).flatten());
        if permit.is_some() || !record.rpc.has_handler() {
            return Ok(permit);
        }
        let max = self.limits.requests;
        let text = format!(
            "{OVERLOADED}: {max} requests are in flight, the limit of limits.max_requests; try again later"
        );
        // UNAVAILABLE makes the node that forwarded it ask another replica.
        if record.forwarded.is_some() {
            return Err(status(&Error::unavailable(text).because(Reason::Overloaded)));
        }
        Err(status(&Error::exhausted(text).because(Reason::Overloaded).retry_after(RETRY_AFTER)))
    }

    /// Audits, counts and logs an answer.
    async fn conclude<V: Verdict>(&self, record: &Record, verdict: V) -> V {
        let code = verdict.failure().map_or(Code::Ok, Status::code);
        if verdict.failure().is_some_and(is_shed) {
            record.facts.lock().is_shed = true;
        }
        let goes_on = code == Code::Ok && record.rpc.is_stream();
        // A change that outlives its deadline is audited when it ends, with its true outcome.
        if !goes_on
            && !record.is_changing()
            && let Some(written) = record.conclude(code)
        {
            written.await;
        }
        record.journal.lap(Phase::Handler);
        self.count(record, verdict.failure());
        if code == Code::DataLoss && record.rpc.is_ours() && record.facts.lock().has_row_rule {
            // The full message names the counts and ids of the damaged rows.
            return V::failed(Status::data_loss("the collection is damaged; ask an admin"));
        }
        verdict
    }

    /// Runs a handler, aside if it is long. A panic becomes a failure.
    async fn guarded<F, V: Verdict>(
        &self,
        charge: &Charge,
        work: F,
        verdict: fn(F::Output) -> V,
    ) -> V
    where
        F: Future<Output: Send> + Unpin + Send + 'static,
    {
        match self.aside.run(charge, CatchPanic(work)).await {
            Ok(Ok(output)) => {
                let verdict = verdict(output);
                let renamed = verdict
                    .failure()
                    .and_then(|status| corrected(status, self.limits.message_bytes));
                renamed.map_or(verdict, V::failed)
            }
            Ok(Err(panic)) => {
                let reason = panic_text(panic.as_ref());
                tracing::error!(reason, "a handler panicked");
                V::failed(Status::internal(
                    "the request met a bug in the server; report the x-request-id of this answer",
                ))
            }
            Err(stopped) => V::failed(status(&stopped.into())),
        }
    }

    fn count(&self, record: &Record, status: Option<&Status>) {
        let (took, code) = (record.journal.total(), status.map_or(Code::Ok, Status::code));
        let exists = |database: &str, name: &str| self.auth.has_collection(database, name);
        let collection = record.collection.get().map(Arc::as_ref);
        self.auth.records.requests.record((record.rpc, collection), (code, took), &exists);
        let took_us = took.as_micros();
        match status {
            Some(status) if is_ours(code) => {
                tracing::warn!(
                    code = code_name(code),
                    took_us,
                    message = status.message(),
                    "failed"
                );
            }
            // These messages may quote values and filters of the request.
            Some(_) if matches!(code, Code::InvalidArgument | Code::PermissionDenied) => {
                tracing::debug!(code = code_name(code), took_us, "refused");
            }
            Some(status) => {
                tracing::debug!(
                    code = code_name(code),
                    took_us,
                    message = status.message(),
                    "refused"
                );
            }
            None => tracing::debug!(took_us, "ok"),
        }
    }
}

impl Verdict for Response {
    /// tonic leaves the status of a failed call in the extensions. So does a door that answers
    /// failures within its messages.
    fn failure(&self) -> Option<&Status> {
        self.extensions().get()
    }

    fn failed(status: Status) -> Self {
        status.into_http()
    }
}

fn turned_away(refusal: &Refusal) -> HeldResponse {
    let mut response = http::Response::new(Held::new(tonic::body::Body::empty(), None, None));
    response.headers_mut().clone_from(&refusal.headers);
    response
}

/// Whether a request was refused because of the load.
fn is_shed(status: &Status) -> bool {
    status.code() == Code::ResourceExhausted && has_reason(status, Reason::Overloaded)
}

/// The 16 digits of a request id.
fn hex(id: u64) -> [u8; 16] {
    std::array::from_fn(|at| b"0123456789abcdef"[(id >> (60 - 4 * at) & 15) as usize])
}

async fn refuse(record: &Record, body: impl Body<Error: Into<StdError>>, error: &Error) -> Status {
    if error.kind() == ErrorKind::Denied {
        // Boxed, so that other requests do not carry the state of this wait.
        Box::pin(meant::note(record, body)).await;
    }
    status(error)
}

/// A future that returns panics as errors.
struct CatchPanic<F>(F);

impl<F: Future + Unpin> Future for CatchPanic<F> {
    type Output = Result<F::Output, Box<dyn Any + Send>>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut task::Context<'_>) -> Poll<Self::Output> {
        // After a panic the future is dropped and nothing it borrowed is used again.
        match catch_unwind(AssertUnwindSafe(|| Pin::new(&mut self.0).poll(cx))) {
            Ok(Poll::Ready(output)) => Poll::Ready(Ok(output)),
            Ok(Poll::Pending) => Poll::Pending,
            Err(panic) => Poll::Ready(Err(panic)),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_panic_becomes_a_value() {
        let panic = CatchPanic(Box::pin(async { panic!("row {} is gone", 3) })).await;
        let panic: Box<dyn Any + Send> = match panic {
            Ok(()) => unreachable!("the future panics"),
            Err(panic) => panic,
        };
        assert_eq!(panic_text(panic.as_ref()), "row 3 is gone");
        assert!(matches!(CatchPanic(Box::pin(async { 7 })).await, Ok(7)));
    }
}
