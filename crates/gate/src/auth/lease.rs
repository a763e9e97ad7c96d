//! Streams, whose callers are checked again while they run.
//!
//! A stream goes on while its credentials are valid and its caller has every right that it asked
//! for at its start, under the same row rule.

use super::Auth;
use crate::record::Record;
use http::header::AUTHORIZATION;
use http::{HeaderMap, HeaderValue};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use vicinal_access::{Caller, Principal};
use vicinal_transport::Remote;
use vicinal_transport::status::status;
use vicinal_types::{Error, Result};

/// The time between two checks of a stream that sends nothing.
const CHECK_PAUSE: Duration = Duration::from_millis(250);

/// The leases of running streams, by their request ids. The lock guards the map. Rank: a leaf.
#[derive(Default)]
pub(super) struct Leases(Mutex<HashMap<u64, Weak<Lease>>>);

/// A stream's permission to go on.
pub struct Lease {
    auth: Arc<Auth>,
    record: Arc<Record>,
    tokens: Tokens,
    /// Guards the credentials, which a renewal replaces. Rank: a leaf.
    holder: Mutex<Holder>,
}

/// Whether a stream ends with the token that began it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Tokens {
    /// For a stream that hands out rows.
    MustStayValid,
    /// For a job that only reports its progress. A backup often takes longer than a token lives.
    MayExpire,
}

/// A caller with the credentials that were accepted.
#[derive(Clone)]
struct Holder {
    caller: Caller,
    remote: Arc<Remote>,
    header: Option<HeaderValue>,
}

impl Auth {
    /// Returns the lease of a stream whose rights have been checked.
    pub fn lease(self: &Arc<Self>, record: &Arc<Record>, tokens: Tokens) -> Arc<Lease> {
        let (auth, holder) = (Arc::clone(self), Mutex::new(Holder::of(record)));
        let lease = Arc::new(Lease { auth, record: Arc::clone(record), tokens, holder });
        self.leases.0.lock().insert(record.id, Arc::downgrade(&lease));
        lease
    }

    /// Lets a stream go on with the credentials of a later request.
    ///
    /// # Errors
    /// `NotFound` unless the stream is the same caller's, `Denied` if they open other rows.
    pub fn renew_lease(&self, request_id: &str, later: &Record) -> Result<()> {
        let (new, id) = (Holder::of(later), u64::from_str_radix(request_id, 16).ok());
        let lease = id.and_then(|id| self.leases.0.lock().get(&id)?.upgrade());
        let is_own =
            |lease: &Arc<Lease>| lease.holder.lock().caller.to_string() == new.caller.to_string();
        let lease = lease.filter(is_own).ok_or_else(|| {
            Error::not_found(format!(
                "{} has no running export of that request id on this node",
                new.caller
            ))
        })?;
        lease.check_rights(&Principal::new(new.caller.clone(), self.registry()?))?;
        *lease.holder.lock() = new;
        Ok(())
    }
}

impl Lease {
    /// Checks the caller again.
    ///
    /// # Errors
    /// `Unauthenticated` or `Denied` if the stream must end.
    pub async fn check(&self) -> Result<()> {
        let (auth, holder) = (&self.auth, self.holder.lock().clone());
        auth.store.engine().check_serving()?;
        let registry = auth.registry()?;
        let gone = || Error::unauthenticated("the credentials are no longer valid; ask an admin");
        let is_by_cookie = holder.header.as_ref().and_then(Auth::own_cookie).is_some();
        let caller = match holder.caller {
            // The node that took the request checks its credentials.
            _ if self.record.forwarded.is_some() => {
                auth.forwarded_caller(&registry, &self.record).map_err(|_| gone())?
            }
            Caller::Token(_) if self.tokens == Tokens::MayExpire => holder.caller,
            // Hashing the password again would be slow, and could be throttled.
            Caller::Anybody | Caller::User(_) if !is_by_cookie => {
                registry.current(&holder.caller).ok_or_else(gone)?
            }
            Caller::Anybody
            | Caller::User(_)
            | Caller::Key(_)
            | Caller::Token(_)
            | Caller::Certificate(_) => {
                let headers: HeaderMap =
                    holder.header.into_iter().map(|header| (AUTHORIZATION, header)).collect();
                auth.caller(&registry, &holder.remote, &headers).await?
            }
        };
        self.check_rights(&Principal::new(caller, registry))
    }

    /// Waits until the stream must end, and returns the reason.
    pub async fn lapsed(&self) -> Error {
        loop {
            tokio::time::sleep(CHECK_PAUSE).await;
            if let Err(error) = self.check().await {
                return error;
            }
        }
    }

    /// Writes the audit line of a stream that was ended. Its client may never read the end.
    pub fn note_end(&self, reason: Error) -> Error {
        let mut facts = self.record.facts.lock();
        let subject = facts.detail.take().map(|of| format!("{of}: ")).unwrap_or_default();
        facts.detail = Some(format!("{subject}ended while it ran: {}", reason.message()));
        (facts.is_turned_away, facts.rows) = (true, None);
        drop(facts);
        drop(self.record.conclude(status(&reason).code()));
        reason
    }

    fn check_rights(&self, principal: &Principal) -> Result<()> {
        let demands = self.record.facts.lock().demands.clone();
        for demand in demands {
            let rule = principal.rows(demand.right, demand.scope.object())?;
            if rule.map(|rule| rule.key()) != demand.rule {
                return Err(Error::denied(format!(
                    "the row rule of {} on `{}` has changed; begin again",
                    principal.caller(),
                    demand.scope
                )));
            }
        }
        Ok(())
    }
}

impl Drop for Lease {
    fn drop(&mut self) {
        self.auth.leases.0.lock().remove(&self.record.id);
    }
}

impl Holder {
    fn of(record: &Record) -> Self {
        let principal = record.principal.get().expect("every RPC of ours needs a caller");
        let (remote, header) = (Arc::clone(&record.remote), record.credentials.clone());
        Self { caller: principal.caller().clone(), remote, header }
    }
}
