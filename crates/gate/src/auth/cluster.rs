//! Callers in a cluster: forwarded ones, and those whose rights this node may not know yet.

use super::{Auth, check_need};
use crate::record::Record;
use crate::rpc::{Effect, Requirement};
use std::sync::Arc;
use vicinal_access::{Caller, Principal, Refusal, Registry, Right};
use vicinal_engine::Standing;
use vicinal_transport::freshness;
use vicinal_types::{Error, Result};

impl Auth {
    /// Returns the caller's rights as they are now, or none if nothing has changed.
    ///
    /// # Errors
    /// `Unauthenticated` if the caller could not sign in now.
    pub(crate) fn renewed(&self, principal: &Principal) -> Result<Option<Principal>> {
        let registry = self.registry()?;
        if principal.is_of(&registry) {
            return Ok(None);
        }
        let caller = registry.current(principal.caller()).ok_or_else(|| {
            Error::unauthenticated("the credentials are no longer valid; ask an admin")
        })?;
        Ok(Some(Principal::new(caller, registry)))
    }

    /// The caller that another node names. That node has checked the credentials, and the roles are
    /// this node's.
    pub(super) fn forwarded_caller(
        &self,
        registry: &Registry,
        record: &Record,
    ) -> Result<Caller, Refusal> {
        let caller = record.forwarded.as_ref().and_then(|of| registry.caller_named(&of.caller));
        let is_allowed =
            |caller: &Caller| !self.is_never_open || !matches!(caller, Caller::Anybody);
        caller.filter(is_allowed).ok_or(Refusal::Missing)
    }

    /// Whether a change on another node could allow a request that would be refused, or forbid one
    /// that manages something.
    pub(super) fn may_be_behind(
        &self,
        record: &Record,
        found: &Result<Principal, Refusal>,
    ) -> bool {
        let depends = match found {
            Ok(principal) => {
                manages(record) || check_need(principal, record.rpc.requirement()).is_err()
            }
            Err(
                Refusal::Key(_) | Refusal::Password | Refusal::Certificate(_) | Refusal::Cookie,
            ) => true,
            Err(Refusal::Missing) => record.forwarded.is_some(),
            Err(
                Refusal::Plaintext
                | Refusal::Malformed
                | Refusal::Throttled(_)
                | Refusal::Busy
                | Refusal::Token(_),
            ) => false,
        };
        depends && matches!(self.store.engine().standing(), Standing::Member)
    }

    /// Catches up with the cluster. Returns the registry if it has changed since `before`.
    pub(super) async fn newer_than(
        &self,
        before: &Arc<Registry>,
        record: &Record,
        found: &Result<Principal, Refusal>,
    ) -> Result<Option<Arc<Registry>>> {
        let (engine, rpc) = (self.store.engine(), record.rpc);
        let is_allowed = found.as_ref().is_ok_and(|it| check_need(it, rpc.requirement()).is_ok());
        if is_allowed && rpc.effect() == Effect::Reads {
            // People need the status most when the majority is gone.
            freshness::catalogue_if_led(engine, self.patience).await?;
        } else if is_allowed {
            freshness::catalogue(engine, self.patience).await?;
        } else {
            // The cause names nodes, and this caller may be a stranger.
            freshness::catalogue(engine, self.patience).await.map_err(|error| {
                let text = "this node does not allow the request, and cannot ask the cluster whether credentials or rights have changed; check them, or ask another node";
                Error::unavailable(text).caused_by(error)
            })?;
        }
        Ok(Some(self.registry()?).filter(|now| !Arc::ptr_eq(now, before)))
    }
}

/// Whether a request is let in only by a fresh catalogue. Writes and reads of rows wait for it in
/// their handlers, within their own deadlines and as far as their consistency asks.
fn manages(record: &Record) -> bool {
    match record.rpc.effect() {
        Effect::Manages | Effect::ChangesAccess => true,
        Effect::Writes | Effect::Watches => false,
        Effect::Reads => {
            let is_plain = matches!(
                record.rpc.requirement(),
                Requirement::OnObject(Right::Read) | Requirement::OnEverything(Right::Read)
            );
            !is_plain && record.forwarded.is_none()
        }
    }
}
