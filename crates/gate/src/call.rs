//! One request inside the gate: its deadline, its rights, its collection, its place.

use crate::aside::LONG_BYTES;
use crate::auth::{Auth, check_need};
use crate::body::{Charge, check_text};
use crate::ended::Attempt;
use crate::forward_header::ForwardHeader;
use crate::record::{Demand, Record};
use crate::rpc::Rpc;
use crate::shapes::{Shape, Shapes, Weight};
use crate::turns::Turns;
use crate::watch::look;
use bytes::Bytes;
use std::fmt::Display;
use std::hash::{DefaultHasher, Hash as _, Hasher as _};
use std::sync::{Arc, OnceLock};
use std::time::Duration;
use tokio::sync::OwnedSemaphorePermit;
use vicinal_access::{Caller, Object, Principal, Right, Scope};
use vicinal_api::v1;
use vicinal_engine::{Admitted, AnswerMemory, Cohort, CollectionHandle, Engine, KeyQuota, Terms};
use vicinal_filter::RowFilter;
use vicinal_observe::Tag;
use vicinal_types::{Cancel, Clock, Error, NodeId, Phase, Result, ShardId, check_object_name};

/// The requests to other nodes that a record keeps. A read that waits for a leader makes many.
pub const ATTEMPTS_MAX: usize = 32;

/// A shorter message builds less than a megabyte, and is not looked at.
const UNWEIGHED_BYTES_MAX: usize = 2 << 10;

/// An audit line counts what it cannot name in so many bytes. That is about a thousand collections.
const DETAIL_BYTES_MAX: usize = 32 << 10;

/// The gate's state for one request.
///
/// Work that outlives the request's future, such as a queued write or a blocking call, holds the
/// context. That keeps the request's slot occupied.
pub struct Context {
    pub record: Arc<Record>,
    pub timeout: Option<Duration>,
    /// The limits of the caller's key, if it has any.
    pub key: Option<KeyQuota>,
    pub(crate) charge: Arc<Charge>,
    pub answer: OnceLock<AnswerMemory>,
    /// The caller's rights, if they changed while this node caught up with the cluster.
    pub(crate) renewed: OnceLock<Box<Principal>>,
    /// Set once it may change a database. A new role of the server waits for it.
    pub(crate) admitted: OnceLock<Admitted>,
    pub(crate) turns: Arc<Turns>,
    pub _permit: Option<OwnedSemaphorePermit>,
}

/// A request in a handler.
#[derive(Clone)]
pub struct Call {
    context: Arc<Context>,
    /// The RPC whose right is checked: the record's, unless the call acts as another.
    rpc: Rpc,
}

impl Call {
    /// Takes the call out of a request's extensions, once its message has arrived.
    ///
    /// # Errors
    /// [`Internal`](vicinal_types::ErrorKind::Internal) if it did not come through the gate.
    pub fn take(extensions: &mut http::Extensions) -> Result<Self> {
        let context = extensions.remove::<Arc<Context>>();
        context.map(Self::received).ok_or_else(|| Error::internal("a request came past the gate"))
    }

    /// The call of a request whose message has arrived.
    pub(crate) fn received(context: Arc<Context>) -> Self {
        let bytes = context.charge.bytes();
        if let (Some(key), None) = (&context.key, &context.record.forwarded) {
            key.charge_bytes(bytes);
        }
        context.record.facts.lock().bytes = bytes;
        context.record.journal.lap(Phase::Receive);
        Self { rpc: context.record.rpc, context }
    }

    /// The same request with the right of another RPC, for a door that answers it by that RPC's
    /// handler. The record, the deadline and the quotas stay those of the request.
    ///
    /// # Errors
    /// `Denied` if the gate would not let the caller in for that RPC.
    pub fn acting_as(&self, rpc: Rpc) -> Result<Self> {
        check_need(self.principal(), rpc.requirement())?;
        Ok(Self { context: Arc::clone(&self.context), rpc })
    }

    /// The RPC whose right the call checks.
    pub fn rpc(&self) -> Rpc {
        self.rpc
    }

    /// Resolves a collection by name or alias. The request uses this handle throughout, so it stays
    /// with one collection even if the name is reassigned. From here on, logs and metrics name the
    /// collection, and the request counts against its quotas. A forwarded request was counted
    /// by the node that took it.
    ///
    /// # Errors
    /// `Denied`, `NotFound`, or `Exhausted` naming the quota.
    pub fn collection(
        &self,
        engine: &Engine,
        database: &str,
        name: &str,
    ) -> Result<CollectionHandle> {
        let (found, record) = (self.granted(engine, database, name)?, self.record());
        if record.collection.get().is_none() && record.forwarded.is_none() {
            let bytes = self.context.charge.bytes();
            match record.sequel.get() {
                None => found.admit(bytes)?,
                Some(sequel) => sequel.admit(&found, bytes)?,
            }
        }
        record.collection.get_or_init(|| {
            Tag::note_collection(&found.spec.name);
            Arc::clone(found.info())
        });
        Ok(found)
    }

    /// Finds a collection and checks the RPC's right on it. The handle carries the caller's row
    /// rule and limits. Rights follow the collection, never an alias.
    ///
    /// # Errors
    /// `Denied`, whether or not the name exists. Only a caller with the right gets `NotFound`.
    pub fn granted(&self, engine: &Engine, database: &str, name: &str) -> Result<CollectionHandle> {
        let (principal, record) = (self.principal(), self.record());
        let (right, found) = (self.rpc.right(), engine.collection(database, name));
        let own_name = found.as_ref().map_or(name, |found| &found.spec.name);
        let (asked, object) =
            (Object::Collection(database, name), Object::Collection(database, own_name));
        let rule = if principal.reaches(right, object) {
            principal.rows(right, object)
        } else {
            Err(principal.denial(right, asked))
        };
        let rule = rule.inspect_err(|_| self.note_object(asked))?;
        self.rely_on(right, object, rule.as_ref());
        if rule.is_some() {
            record.facts.lock().has_row_rule = true;
        }
        Ok(found?.on_terms(Terms {
            rule: rule.map(Arc::new),
            key: self.context.key.clone(),
            cohort: self.cohort(),
            journal: Some(Arc::clone(&record.journal)),
            ..Terms::default()
        }))
    }

    /// Lets the request change a database. Call it after the check of the rights.
    ///
    /// # Errors
    /// `Invalid` on a standby, unless its sync has sent the request. Elsewhere if a former one has.
    pub fn admit_change(&self, engine: &Engine, database: &str) -> Result<()> {
        let admitted = engine.admit_change(database, self.record().sync)?;
        self.context.admitted.get_or_init(|| admitted);
        Ok(())
    }

    fn cohort(&self) -> Cohort {
        match self.principal().caller() {
            Caller::Anybody => Cohort::default(),
            Caller::User(user) | Caller::Certificate(user) => Cohort::named(&user.name),
            Caller::Key(key) => Cohort::named(&key.name),
            Caller::Token(token) => Cohort::named(&token.subject),
        }
    }

    /// Checks the RPC's right on a name or alias, and returns the collection's own name.
    pub fn own_name(&self, engine: &Engine, database: &str, name: &str) -> Result<String> {
        let name = self.granted(engine, database, name)?.spec.name.clone();
        self.require(Object::Collection(database, &name))?;
        Ok(name)
    }

    /// Checks the RPC's right on an object that need not exist, and notes it for the audit log.
    pub fn require(&self, object: Object<'_>) -> Result<()> {
        self.require_right(self.rpc.right(), object)
    }

    /// Like [`require`](Self::require), with a higher right than the RPC usually needs.
    pub fn require_right(&self, right: Right, object: Object<'_>) -> Result<()> {
        self.note_object(object);
        if self.has(right, object) { Ok(()) } else { Err(self.principal().denial(right, object)) }
    }

    /// Says whether the caller has the right on all rows of the object.
    pub fn has(&self, right: Right, object: Object<'_>) -> bool {
        let has = self.principal().has(right, object);
        if has {
            self.rely_on(right, object, None);
        }
        has
    }

    /// Notes a right that a stream must keep while it runs. A later check replaces an earlier one.
    fn rely_on(&self, right: Right, object: Object<'_>, rule: Option<&RowFilter>) {
        if self.rpc.has_lease() {
            let (scope, rule) = (Scope::from(object), rule.map(RowFilter::key));
            let demands = &mut self.record().facts.lock().demands;
            demands.retain(|old| (old.right, &old.scope) != (right, &scope));
            demands.push(Demand { right, scope, rule });
        }
    }

    /// Says whether a list may show the object to the caller.
    pub fn may(&self, object: Object<'_>) -> bool {
        let right = self.rpc.right();
        self.has(right, object) || self.principal().reaches(right, object)
    }

    /// Says whether the caller has the RPC's right on a database, or on any name in it.
    pub fn may_within(&self, database: &str) -> bool {
        let (right, whole) = (self.rpc.right(), Scope::from(Object::Database(database)));
        let mut grants = self.principal().roles().flat_map(|role| &role.grants);
        self.may(whole.object())
            || grants.any(|grant| grant.right >= right && whole.covers(grant.scope.object()))
    }

    /// The caller with its rights.
    pub fn principal(&self) -> &Principal {
        let renewed = self.context.renewed.get().map(Box::as_ref);
        renewed.or(self.record().principal.get()).expect("every RPC of ours needs a caller")
    }

    /// Takes over the caller's rights as they are now. Call this when the catalogue is fresh.
    ///
    /// # Errors
    /// `Unauthenticated` if the caller was removed.
    pub fn renew(&self, auth: &Auth) -> Result<()> {
        // One fresh catalogue has all changes from before the request, so once is enough.
        if self.context.renewed.get().is_none()
            && let Some(principal) = auth.renewed(self.principal())?
        {
            self.context.renewed.get_or_init(|| Box::new(principal));
        }
        Ok(())
    }

    /// The instructions of the node that forwarded the request, if one did.
    pub fn forwarded(&self) -> Option<&ForwardHeader> {
        self.record().forwarded.as_deref()
    }

    /// The request's record.
    pub fn record(&self) -> &Record {
        &self.context.record
    }

    /// Notes for the audit log which column, alias or snapshot is meant.
    pub fn note(&self, kind: &'static str, name: &str) {
        let name = if check_object_name(kind, name).is_ok() { name } else { "?" };
        self.record().facts.lock().detail = Some(format!("{kind} {name}"));
    }

    /// Adds something that the request acts on to its line in the audit log.
    pub fn add_detail(&self, part: impl Display) {
        self.add_details([part]);
    }

    /// Adds several, or none.
    pub fn add_details(&self, parts: impl IntoIterator<Item: Display>) {
        let mut parts = parts.into_iter();
        let mut facts = self.record().facts.lock();
        while let Some(part) = parts.next() {
            let detail = facts.detail.get_or_insert_default();
            let mut text = part.to_string();
            if detail.len() + text.len() > DETAIL_BYTES_MAX {
                text = format!("and {} more", 1 + parts.by_ref().count());
            }
            detail.extend([if detail.is_empty() { "" } else { ", " }, &text]);
        }
    }

    /// Notes how many rows were written or returned.
    pub fn note_rows(&self, rows: u64) {
        self.record().facts.lock().rows = Some(rows);
    }

    /// Notes the request's filter, for the slow log.
    pub fn note_filter(&self, filter: Option<&v1::Filter>) {
        if let Some(filter) = filter {
            self.record().facts.lock().filter.clone_from(&filter.form);
        }
    }

    /// Ends a phase of the request.
    pub fn lap(&self, phase: Phase) {
        self.record().journal.lap(phase);
    }

    /// Notes that another node is asked. Returns the number of the attempt's span.
    pub fn begin_attempt(&self, node: NodeId, shards: &[ShardId], is_hedge: bool) -> usize {
        let (start, shards) = (self.record().journal.age(), shards.to_vec());
        let attempts = &mut self.record().facts.lock().attempts;
        if attempts.len() == ATTEMPTS_MAX {
            return 0;
        }
        attempts.push(Attempt {
            node,
            shards,
            is_hedge,
            start,
            end: None,
            outcome: "dropped",
            work: Bytes::new(),
        });
        attempts.len()
    }

    /// Notes how an attempt has ended, and what its node has told of its work.
    pub fn end_attempt(&self, number: usize, outcome: &'static str, work: Bytes) {
        self.lap(Phase::Forward);
        let (end, mut facts) = (Some(self.record().journal.total()), self.record().facts.lock());
        if let Some(attempt) = number.checked_sub(1).and_then(|at| facts.attempts.get_mut(at)) {
            (attempt.end, attempt.outcome, attempt.work) = (end, outcome, work);
        }
    }

    fn note_object(&self, object: Object<'_>) {
        self.record().facts.lock().object = Some(object.to_string());
    }

    /// The deadline: the earlier of the header's and the options' timeouts, or the default if
    /// neither is set.
    pub fn cancel(
        &self,
        clock: &Arc<dyn Clock>,
        timeout_ms: u32,
        default: Option<Duration>,
    ) -> CancelOnDrop {
        let option = (timeout_ms > 0).then(|| Duration::from_millis(timeout_ms.into()));
        let given = [self.context.timeout, option].into_iter().flatten().min();
        let timeout = given.or(default);
        if timeout.is_some() {
            self.record().facts.lock().timeout = timeout;
        }
        given.into_iter().for_each(|given| self.decode_within(given));
        let deadline = timeout.map(|timeout| self.record().journal.start() + timeout);
        CancelOnDrop { cancel: Cancel::new(Arc::clone(clock), deadline), clock: Arc::clone(clock) }
    }

    /// Keeps the memory of the answer until it is sent. A large one is converted aside.
    pub async fn keep(&self, memory: AnswerMemory) {
        let is_large = memory.reserved_bytes() >= 16 * LONG_BYTES as u64;
        // A request has one answer, so a second reservation is released.
        let _second = self.context.answer.set(memory);
        if is_large {
            self.step_aside().await;
        }
    }

    /// From here on the request holds up no thread that reads requests. Call this before work that
    /// may take more than a millisecond.
    pub async fn step_aside(&self) {
        if self.context.charge.set_aside() {
            self.context.timeout.into_iter().for_each(|timeout| self.decode_within(timeout));
            tokio::task::yield_now().await;
        }
    }

    /// Notes a timeout for the decoding that runs aside. It counts from the request's start.
    pub fn decode_within(&self, timeout: Duration) {
        if let Some(watch) = self.context.charge.watch() {
            watch.end_by(self.record().journal.start() + timeout);
        }
    }

    /// Charges what a message will become, before it is decoded. A long one steps aside.
    ///
    /// # Errors
    /// `Invalid` if it would build too much or has too long a text, and `Exhausted` if there is no room for that now.
    pub async fn weigh(&self, shapes: &Shapes, shape: Shape, message: &[u8]) -> Result<()> {
        if message.len() <= UNWEIGHED_BYTES_MAX {
            return Ok(());
        }
        if message.len() >= LONG_BYTES {
            self.step_aside().await;
        }
        let Weight { built_bytes: bytes, longest_text: (len, field) } =
            shapes.weight(shape, message);
        look()?;
        check_text(len, field)?;
        if bytes >= 4 * LONG_BYTES {
            self.step_aside().await;
        }
        self.build(bytes)
    }

    /// Charges bytes that are about to be built from the request, until its end.
    ///
    /// # Errors
    /// As [`weigh`](Self::weigh).
    pub fn build(&self, bytes: usize) -> Result<()> {
        let bytes_max = self.context.charge.built_bytes_max();
        if bytes > bytes_max {
            return Err(Error::invalid(format!(
                "the request has so many parts that they would take {bytes} bytes of memory, the limit is {bytes_max}; send less at once"
            )));
        }
        self.context.charge.build(bytes)
    }

    /// Waits for the request's turn, if the threads that read requests are behind. Each caller has
    /// its own turns in each database.
    ///
    /// # Errors
    /// `Exhausted` at once if the wait would take too much of its time. Else `Deadline`.
    pub async fn await_turn(&self, database: &str, cancel: &CancelOnDrop) -> Result<()> {
        let lane = || {
            let mut hasher = DefaultHasher::new();
            (self.principal().caller().to_string(), database).hash(&mut hasher);
            hasher.finish()
        };
        let Some(turn) = self.context.turns.enter(lane, || cancel.cancel().time_left())? else {
            return Ok(());
        };
        self.lap(Phase::Handler);
        // Boxed, so that other requests do not carry the state of this wait.
        let waited = Box::pin(cancel.wait(async { Ok(turn.await.is_ok()) })).await;
        self.lap(Phase::Wait);
        waited.map(drop)
    }

    /// The context, which work that outlives the request must hold.
    pub fn place(&self) -> Arc<Context> {
        Arc::clone(&self.context)
    }
}

/// Stops the work when the handler's future is dropped: the client went away.
pub struct CancelOnDrop {
    cancel: Cancel,
    clock: Arc<dyn Clock>,
}

impl CancelOnDrop {
    /// The token that the work checks.
    pub fn cancel(&self) -> &Cancel {
        &self.cancel
    }

    /// A token for a part of the work, which can be stopped alone.
    pub fn part(&self) -> Self {
        self.keeping_back(Duration::ZERO)
    }

    /// Like [`part`](Self::part), with a deadline that is earlier by up to `most`.
    pub fn keeping_back(&self, most: Duration) -> Self {
        Self { cancel: self.cancel.keeping_back(most).part(), clock: Arc::clone(&self.clock) }
    }

    /// Waits for the work, but not beyond the deadline.
    ///
    /// # Errors
    /// [`Deadline`](vicinal_types::ErrorKind::Deadline), or the work's own error.
    pub async fn wait<T>(&self, work: impl Future<Output = Result<T>>) -> Result<T> {
        let Some(deadline) = self.cancel.deadline() else {
            return work.await;
        };
        let left = deadline.saturating_duration_since(self.clock.now());
        match tokio::time::timeout(left, work).await {
            Ok(outcome) => outcome,
            Err(_) => Err(vicinal_types::Stopped::Deadline.into()),
        }
    }
}

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.cancel.cancel();
    }
}
