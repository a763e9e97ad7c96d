//! One record for each request: the caller, the object, the phase times and the outcome.
//!
//! Metrics, windows, traces, the slow log and the audit log are views of it. It ends when the last work
//! for the request does, so a client that hangs up still leaves its line in the audit log.

mod views;

pub use views::{SLOW_ENTRIES_MAX, SlowRequest, Tally, TraceQueue, Views};

use crate::audit::Audit;
use crate::ended::Attempt;
use crate::forward_header::ForwardHeader;
use crate::requests::Requests;
use crate::rpc::{Effect, Rpc};
use crate::sequel::Sequel;
use crate::trace::{Trace, mixed};
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderName, HeaderValue};
use parking_lot::Mutex;
use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use tonic::Code;
use vicinal_access::{AuditEntry, Caller, Object, Principal, Right, Scope};
use vicinal_api::v1;
use vicinal_config::{AuditUse, Config};
use vicinal_engine::{Collection, Journal, SearchReport};
use vicinal_transport::Remote;
use vicinal_transport::status::code_name;
use vicinal_types::{Clock, Phase};
use views::Listed;

const TRACE_STATE: HeaderName = HeaderName::from_static("tracestate");

/// The token of a standby's sync, in decimal digits.
const SYNC: HeaderName = HeaderName::from_static("vicinal-sync");

/// The same of a table's sync.
const TABLE_SYNC: HeaderName = HeaderName::from_static("vicinal-table-sync");

/// With the value `later`, a write calls no model for a nullable column.
const EMBED: HeaderName = HeaderName::from_static("vicinal-embed");

/// Starts records and receives them at their end.
pub struct Records {
    /// The audit log.
    pub audit: Audit,
    /// The windows' tally, the slow requests and the traces.
    pub views: Views,
    /// The counts and times of requests.
    pub requests: Requests,
    clock: Arc<dyn Clock>,
    /// Request ids are a counter mixed with this seed. They are unique within a process, and differ
    /// between processes.
    id_seed: u64,
    ids: AtomicU64,
}

/// The record of one request.
pub struct Record {
    /// A forwarded read has the id of the request that it is a part of.
    pub id: u64,
    /// Set if it is shown among the requests in flight.
    listed: OnceLock<Listed>,
    pub rpc: Rpc,
    pub remote: Arc<Remote>,
    /// Set if another node has forwarded the request.
    pub forwarded: Option<Box<ForwardHeader>>,
    /// Set if a door has made the request, to answer another.
    pub(crate) sequel: OnceLock<Sequel>,
    pub(crate) journal: Arc<Journal>,
    /// The header `authorization`, only of a request whose credentials are checked again later.
    pub credentials: Option<HeaderValue>,
    /// Set once the credentials are accepted.
    pub principal: OnceLock<Principal>,
    /// Set once a collection is handed out. Names that do not exist make no metrics.
    pub collection: OnceLock<Arc<Collection>>,
    /// Guards the facts. Rank: a leaf.
    pub facts: Mutex<Facts>,
    pub trace: Trace,
    /// Set if a sync has sent the request: its token, or 0 if it has none.
    pub sync: Option<u64>,
    /// The token of the table's sync that has sent it.
    pub table_sync: Option<u64>,
    /// Whether new texts stay without a vector, where the column allows that.
    pub embeds_later: bool,
    records: Arc<Records>,
}

/// The parts of a record that the gate and the handlers fill in as they go.
#[derive(Default)]
pub struct Facts {
    /// The object of a request that gets no collection.
    pub object: Option<String>,
    /// The change, or the reason for a refusal.
    pub detail: Option<String>,
    /// Whom refused credentials named.
    pub(crate) claimed: Option<String>,
    /// The rights that a stream relies on.
    pub(crate) demands: Vec<Demand>,
    /// Rows written or returned.
    pub rows: Option<u64>,
    /// Bytes of the request's message.
    pub bytes: u64,
    /// The work and the expected recall of a search.
    pub search: Option<SearchReport>,
    /// Bytes of a search's answer.
    pub answer_bytes: u64,
    /// The queries of a search.
    pub queries: Option<u64>,
    /// The recall that its answer expects, over all nodes.
    pub recall: Option<f32>,
    /// The request's filter, without parameters.
    pub(crate) filter: Option<v1::filter::Form>,
    /// Its requests to other nodes.
    pub(crate) attempts: Vec<Attempt>,
    /// Whether credentials or a key's limits kept the request out.
    pub(crate) is_turned_away: bool,
    /// Whether the server refused it because of its load.
    pub(crate) is_shed: bool,
    /// How long after its start the deadline is.
    pub(crate) timeout: Option<std::time::Duration>,
    /// Whether the caller has shown a cookie, and not the credentials that it stands for.
    pub is_by_cookie: bool,
    /// Whether it came as JSON over HTTP.
    pub is_json: bool,
    /// The header `tracestate`.
    pub trace_state: Option<Box<HeaderValue>>,
    /// Whether a row rule applies.
    pub(crate) has_row_rule: bool,
    /// Whether a change of the catalogue is under way.
    pub is_changing: bool,
    /// The outcome of that change, even if the client no longer waits for it.
    pub change_outcome: Option<Code>,
    /// The outcome, once there is one.
    code: Option<Code>,
}

impl Facts {
    /// Queries of a search, or rows written or returned.
    fn items(&self) -> u64 {
        self.queries.or(self.rows).unwrap_or(0)
    }
}

/// A right that a caller had on an object.
#[derive(Clone)]
pub(crate) struct Demand {
    pub right: Right,
    pub scope: Scope,
    /// The row rule with its claims, as a text that is equal for equal rules.
    pub rule: Option<String>,
}

impl Facts {
    fn of(headers: &HeaderMap) -> Self {
        let is_grpc = |kind: &HeaderValue| kind.as_bytes().starts_with(b"application/grpc");
        // W3C lets a longer one be dropped.
        let state = headers.get(TRACE_STATE).filter(|state| state.len() <= 512);
        Self {
            is_json: !headers.get(http::header::CONTENT_TYPE).is_some_and(is_grpc),
            trace_state: state.cloned().map(Box::new),
            ..Self::default()
        }
    }
}

impl Records {
    /// Records that end in this audit log.
    pub fn new(config: &Config, audit: Audit, clock: Arc<dyn Clock>) -> Self {
        Self {
            audit,
            views: Views::new(config, Arc::clone(&clock)),
            requests: Requests::new(config.metrics.max_collections),
            clock,
            id_seed: RandomState::new().hash_one("request ids"),
            ids: AtomicU64::new(0),
        }
    }

    /// Starts the record of a request whose headers have arrived.
    pub fn start(self: &Arc<Self>, rpc: Rpc, remote: Arc<Remote>, headers: &HeaderMap) -> Record {
        let journal = Arc::new(Journal::new(Arc::clone(&self.clock)));
        let serial = self.ids.fetch_add(1, Ordering::Relaxed);
        let forwarded = remote.node.and_then(|_| ForwardHeader::of(headers));
        // It looks random, and does not repeat.
        let own_id = mixed(self.id_seed.wrapping_add(serial.wrapping_mul(0x9e37_79b9_7f4a_7c15)));
        let id = forwarded.as_ref().and_then(|header| header.request_id).unwrap_or(own_id);
        Record {
            journal,
            id,
            listed: OnceLock::new(),
            sequel: OnceLock::new(),
            rpc,
            forwarded,
            remote,
            credentials: rpc
                .keeps_credentials()
                .then(|| headers.get(AUTHORIZATION))
                .flatten()
                .cloned(),
            principal: OnceLock::new(),
            collection: OnceLock::new(),
            facts: Mutex::new(Facts::of(headers)),
            trace: Trace::of(headers, id),
            sync: headers.get(SYNC).and_then(|token| token.to_str().ok()?.parse().ok()),
            table_sync: headers.get(TABLE_SYNC).and_then(|token| token.to_str().ok()?.parse().ok()),
            embeds_later: headers.get(EMBED).is_some_and(|when| when == "later"),
            records: Arc::clone(self),
        }
    }
}

impl Record {
    /// Sets the outcome, unless it is set, and writes the audit line if one is due. For a change
    /// of collections or of access, it returns a future that the answer should wait for.
    pub fn conclude(&self, code: Code) -> Option<impl Future<Output = ()> + use<>> {
        let mut facts = self.facts.lock();
        if facts.code.is_some() {
            return None;
        }
        let code = facts.change_outcome.unwrap_or(code);
        facts.code = Some(code);
        let audit = &self.records.audit;
        if code == Code::PermissionDenied {
            let right = self.rpc.right().name();
            metrics::counter!("vicinal_denied_total", "right" => right).increment(1);
        }
        if audit.config.enabled == AuditUse::Never {
            return None;
        }
        if facts.is_turned_away || code == Code::PermissionDenied {
            audit.queue_refusal(self.entry(&facts, code));
            return None;
        }
        // The node that took the request from the client writes its line.
        if self.forwarded.is_some() {
            return None;
        }
        let is_open = matches!(self.principal.get()?.caller(), Caller::Anybody);
        let scopes = match self.rpc.effect() {
            Effect::Reads | Effect::Watches => &audit.config.reads,
            Effect::Writes => &audit.config.writes,
            Effect::Manages if is_open && audit.config.enabled == AuditUse::Auto => return None,
            Effect::Manages | Effect::ChangesAccess => {
                return Some(audit.write(self.entry(&facts, code)));
            }
        };
        let object = self.object().unwrap_or(Object::Everything);
        if scopes.iter().any(|scope: &Scope| scope.covers(object)) {
            audit.queue(self.entry(&facts, code));
        }
        None
    }

    /// Notes which user, key or role a change is meant for.
    pub fn note_meant(&self, kind: &str, name: &str) {
        let name = if vicinal_access::check_name(kind, name).is_ok() { name } else { "?" };
        self.facts.lock().detail = Some(format!("{kind} {name}"));
    }

    pub(crate) fn is_changing(&self) -> bool {
        self.facts.lock().is_changing
    }

    fn object(&self) -> Option<Object<'_>> {
        self.collection.get().map(|found| Object::Collection(&found.database, &found.spec.name))
    }

    fn caller(&self) -> Option<String> {
        self.principal.get().map(|principal| principal.caller().to_string())
    }

    fn entry(&self, facts: &Facts, code: Code) -> AuditEntry {
        AuditEntry {
            action: self.rpc.name(),
            outcome: code_name(code),
            caller: self.caller(),
            claimed: facts.claimed.clone(),
            address: Some(self.remote.address.to_string()),
            object: self.object().map(|object| object.to_string()).or_else(|| facts.object.clone()),
            detail: facts.detail.clone(),
            rows: facts.rows,
            request_id: Some(format!("{:016x}", self.id)),
            trace_id: self.trace.parent.map(|_| format!("{:032x}", self.trace.id)),
            ..AuditEntry::default()
        }
    }
}

impl Drop for Record {
    fn drop(&mut self) {
        drop(self.conclude(Code::Cancelled));
        if !self.rpc.has_handler() {
            return;
        }
        self.journal.lap(Phase::Send);
        let Facts { rows, bytes, search, .. } = *self.facts.get_mut();
        tracing::debug!(
            request_id = %format_args!("{:016x}", self.id),
            rpc = self.rpc.name(),
            caller = self.caller(),
            bytes,
            rows,
            distances = search.map(|report| report.distances),
            recall = search.and_then(|report| report.recall).map(|recall| recall.expected),
            phases = ?**self.journal,
            "ended"
        );
        let facts = std::mem::take(self.facts.get_mut());
        self.records.views.end(self, facts);
    }
}
