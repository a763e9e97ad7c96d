//! The first check of every request on either port: credentials, the RPC's right, a key's rates.
//!
//! It runs before the body is read. The right on a particular collection is checked by `Call`.

mod claimed;
mod cluster;
mod cookies;
mod credentials;
mod first_start;
mod hashing;
mod lease;
mod sessions;
mod store;

pub use lease::{Lease, Tokens};

use crate::record::{Record, Records};
use crate::rpc::Requirement;
use credentials::Credentials;
use hashing::Hashing;
use http::HeaderMap;
use http::header::AUTHORIZATION;
use lease::Leases;
use sessions::Sessions;
use std::sync::Arc;
use std::time::Duration;
use store::Store;
use vicinal_access::{Caller, Object, Principal, Refusal, Registry, Secret, SignIn, TokenVerifier};
use vicinal_config::Config;
use vicinal_engine::{Engine, KeyQuota};
use vicinal_transport::Remote;
use vicinal_transport::freshness;
use vicinal_transport::watched::Watched;
use vicinal_types::{Clock, Error, Result};

/// Checks callers, and changes users, keys and roles.
pub struct Auth {
    /// The records of requests.
    pub records: Arc<Records>,
    /// Hashes passwords.
    pub hashing: Hashing,
    store: Store,
    sessions: Arc<Sessions>,
    leases: Leases,
    tokens: Option<Arc<Watched<TokenVerifier>>>,
    clock: Arc<dyn Clock>,
    /// Whether the settings ask for credentials even without users.
    is_never_open: bool,
    /// How long a refusal waits for a fresh catalogue.
    patience: Duration,
}

/// The parts of a server that [`Auth`] works with.
pub struct AuthParts {
    /// Its catalogue has the users, keys and roles.
    pub engine: Engine,
    /// The records of requests.
    pub records: Arc<Records>,
    /// The keys of tokens, if any are accepted.
    pub tokens: Option<Arc<Watched<TokenVerifier>>>,
    /// Time.
    pub clock: Arc<dyn Clock>,
}

impl Auth {
    /// Reads users and keys, and applies a pending reset. This blocks.
    pub fn open(config: &Config, parts: AuthParts) -> Result<Self> {
        let AuthParts { engine, records, tokens, clock } = parts;
        let sessions = Arc::new(Sessions::new(engine.clone()));
        let store = Store::open(engine)?;
        for entry in first_start::prepare(&store, config, clock.unix_micros())? {
            drop(records.audit.write(entry));
        }
        let hashing = Hashing::new(Arc::clone(&clock))?;
        Ok(Self {
            records,
            hashing,
            store,
            sessions,
            leases: Leases::default(),
            tokens,
            clock,
            is_never_open: config.needs_credentials(),
            patience: freshness::patience(config),
        })
    }

    /// Returns the users, keys and roles as they are now.
    pub fn registry(&self) -> Result<Arc<Registry>> {
        self.store.registry()
    }

    /// Says whether requests need no credentials.
    pub fn is_open(&self) -> Result<bool> {
        Ok(!self.is_never_open && !self.registry()?.has_callers())
    }

    /// Lets a request in and notes its caller in the record. Returns the quota of a key that
    /// has limits.
    ///
    /// # Errors
    /// `Unauthenticated`, `Denied`, or `Exhausted` naming the limit.
    pub async fn admit(&self, record: &Record, headers: &HeaderMap) -> Result<Option<KeyQuota>> {
        if record.rpc.requirement() == Requirement::Nothing {
            return Ok(None);
        }
        self.store.engine().check_serving()?;
        let turn_away = |reason: &str| {
            let mut facts = record.facts.lock();
            (facts.is_turned_away, facts.detail) = (true, Some(reason.to_owned()));
        };
        let registry = self.registry()?;
        let mut found = self.principal(Arc::clone(&registry), record, headers).await;
        if self.may_be_behind(record, &found) {
            // Boxed, so that other requests do not carry the state of this wait.
            let newer = Box::pin(self.newer_than(&registry, record, &found)).await;
            let newer = newer.inspect_err(|error| turn_away(error.message()))?;
            // The secrets of cookies change apart from the registry.
            if let Some(newer) = newer.or(is_by_cookie(headers).then_some(registry)) {
                found = Box::pin(self.principal(newer, record, headers)).await;
            }
        }
        let principal = found.inspect_err(|refusal| {
            metrics::counter!("vicinal_auth_failures_total", "reason" => refusal.reason())
                .increment(1);
            turn_away(refusal.reason());
            let claimed = self.claimed(&record.remote, headers);
            record.facts.lock().claimed = claimed;
        })?;
        let principal = record.principal.get_or_init(|| principal);
        if is_by_cookie(headers) {
            record.facts.lock().is_by_cookie = true;
        }
        check_need(principal, record.rpc.requirement())?;
        let Caller::Key(key) = principal.caller() else { return Ok(None) };
        let Some(quota) = self.store.quota(key) else { return Ok(None) };
        // A forwarded request was counted by the node that took it, and a sequel with the request before it.
        if record.forwarded.is_none() && record.sequel.get().is_none() {
            quota.admit().inspect_err(|error| turn_away(error.message()))?;
        }
        Ok(Some(quota))
    }

    /// Changes users, keys or roles for a request that must meet `need`, and waits until that is durable.
    ///
    /// # Errors
    /// Those of `edit`, and `Invalid` if no admin would be left.
    pub fn change<T>(
        &self,
        record: &Record,
        need: Requirement,
        edit: impl FnOnce(&mut Registry) -> Result<T>,
    ) -> Result<T> {
        self.store.change(|before, registry| {
            // The body may arrive long after the headers, when the caller has lost the right.
            let caller = record.principal.get().and_then(|then| before.current(then.caller()));
            let caller = caller.ok_or(Refusal::Missing)?;
            check_need(&Principal::new(caller, Arc::clone(before)), need)?;
            let outcome = edit(registry)?;
            let now_us = self.clock.unix_micros();
            if self.tokens.is_some() || registry.has_admin(now_us) {
                return Ok(outcome);
            }
            if before.has_admin(now_us) || need != Requirement::SignIn && before.has_callers() {
                return Err(Error::invalid(
                    "this would leave the server without an admin; create another one first",
                ));
            }
            if !before.has_callers() && registry.has_callers() {
                return Err(Error::invalid(
                    "the first user or key must have the role `admin`, because every request needs credentials from then on",
                ));
            }
            Ok(outcome)
        })
    }

    /// Whether a collection has this name as its own.
    pub(crate) fn has_collection(&self, database: &str, name: &str) -> bool {
        self.store.engine().collection(database, name).is_ok_and(|of| of.spec.name == name)
    }

    /// Says whether a user has this password. A wrong one counts as a failed sign-in.
    ///
    /// # Errors
    /// Those of a sign-in that has to wait.
    pub async fn is_password(&self, record: &Record, user: &str, password: Secret) -> Result<bool> {
        let hash = self.registry()?.user(user).ok().and_then(|user| user.password_hash.clone());
        let attempt = SignIn { address: record.remote.address.ip(), hash, password };
        let outcome = self.hashing.check(attempt, &record.remote).await;
        if outcome == Err(Refusal::Password) {
            return Ok(false);
        }
        Ok(outcome.map(|()| true)?)
    }

    async fn principal(
        &self,
        registry: Arc<Registry>,
        record: &Record,
        headers: &HeaderMap,
    ) -> Result<Principal, Refusal> {
        let caller = match record.remote.node {
            Some(_) => self.forwarded_caller(&registry, record)?,
            None => self.caller(&registry, &record.remote, headers).await?,
        };
        Ok(Principal::new(caller, registry))
    }

    async fn caller(
        &self,
        registry: &Registry,
        remote: &Arc<Remote>,
        headers: &HeaderMap,
    ) -> Result<Caller, Refusal> {
        if remote.skips_tls {
            return Err(Refusal::Plaintext);
        }
        if !self.is_never_open && !registry.has_callers() {
            return Ok(Caller::Anybody);
        }
        let now_us = self.clock.unix_micros();
        let Some(header) = headers.get(AUTHORIZATION) else {
            let certificate = remote.certificate.as_ref().ok_or(Refusal::Missing)?;
            if certificate.expires_us < now_us {
                return Err(Refusal::Certificate("has expired; connect again with a valid one"));
            }
            return registry.caller_of_certificate(&certificate.names);
        };
        match Credentials::parse(header).ok_or(Refusal::Malformed)? {
            Credentials::Key(text) => registry.caller_of_key(text, now_us),
            Credentials::Cookie(text) => {
                registry.caller_of_cookie(text, &self.sessions.keys(), now_us)
            }
            Credentials::Token(text) => {
                let tokens = self.tokens.as_ref();
                let tokens =
                    tokens.ok_or(Refusal::Token("cannot be checked: auth.jwt is not set"))?;
                tokens.get().verify(text, now_us).map(Caller::Token)
            }
            Credentials::Password { user, password } => {
                let user = registry.user(&user).ok();
                let hash = user.and_then(|user| user.password_hash.clone());
                let attempt = SignIn { address: remote.address.ip(), hash, password };
                // Boxed, so that other requests do not carry the state of this wait.
                Box::pin(self.hashing.check(attempt, remote)).await?;
                user.cloned().map(Caller::User).ok_or(Refusal::Password)
            }
        }
    }
}

fn is_by_cookie(headers: &HeaderMap) -> bool {
    headers.get(AUTHORIZATION).is_some_and(|header| header.as_bytes().starts_with(b"Cookie "))
}

pub(crate) fn check_need(principal: &Principal, need: Requirement) -> Result<()> {
    match need {
        Requirement::OnObject(right) if !principal.has_anywhere(right) => {
            Err(Error::denied(format!(
                "{} lacks the right `{right}`; `vicinal whoami` shows your rights",
                principal.caller()
            )))
        }
        Requirement::OnEverything(right) if !principal.has(right, Object::Everything) => {
            Err(principal.denial(right, Object::Everything))
        }
        Requirement::Nothing
        | Requirement::SignIn
        | Requirement::OnObject(_)
        | Requirement::OnEverything(_) => Ok(()),
    }
}
