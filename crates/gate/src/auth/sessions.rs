//! Keeps the secrets that sign cookies. The first sign-in of a day renews them.
//!
//! People need the console most when the catalogue cannot be changed. A node then signs with secrets of
//! its own, which only it knows. They end with the process, or with the next change of the cluster's.

use parking_lot::Mutex;
use vicinal_access::{CookieKey, SessionSecrets};
use vicinal_engine::{Engine, Secrets, Standing};
use vicinal_types::{ErrorKind, Result};

pub(super) struct Sessions {
    engine: Engine,
    /// Guards this node's own secrets. Rank: a leaf.
    own: Mutex<Own>,
}

#[derive(Default)]
struct Own {
    /// The version of the cluster's secrets that they stand in for.
    version: u64,
    secrets: SessionSecrets,
}

impl Sessions {
    pub(super) fn new(engine: Engine) -> Self {
        Self { engine, own: Mutex::default() }
    }

    /// The keys whose cookies count. Secrets that cannot be read sign nothing, and a sign-in says so.
    pub(super) fn keys(&self) -> Vec<CookieKey> {
        let Some(stored) = self.engine.session_secrets() else {
            return vec![CookieKey::StoredHash];
        };
        let shared = SessionSecrets::decode(&stored.text).unwrap_or_default();
        let own = self.own.lock();
        shared.keys().chain(own.secrets.keys().filter(|_| own.version == stored.version)).collect()
    }

    /// The key for a new cookie. This may block.
    pub(super) fn signing_key(&self, now_us: u64) -> Result<CookieKey> {
        // It is repeated only if another sign-in has renewed the secrets meanwhile.
        loop {
            let Some(Secrets { version, text }) = self.engine.session_secrets() else {
                return Ok(CookieKey::StoredHash);
            };
            let mut secrets = SessionSecrets::decode(&text)?;
            if let Some(key) = secrets.signing_key(now_us) {
                return Ok(key);
            }
            if self.engine.standing() == Standing::Member && !self.engine.is_catalogue_led() {
                return self.own_key(version, now_us);
            }
            let key = secrets.renew(now_us)?;
            let renewed =
                self.engine.set_session_secrets(Secrets { version, text: secrets.encode() });
            let Err(error) = renewed else { return Ok(key) };
            if error.kind() == ErrorKind::Conflict {
                self.engine.catch_up()?;
            }
            if self.version() == version {
                tracing::warn!(%error, "the secret that signs sessions cannot be renewed, so new sessions are valid only on this node");
                return self.own_key(version, now_us);
            }
        }
    }

    /// Replaces all secrets by a new one. This blocks.
    pub(super) fn end_all(&self, now_us: u64) -> Result<()> {
        let mut secrets = SessionSecrets::default();
        secrets.renew(now_us)?;
        // It is repeated only if another change of the secrets came first.
        loop {
            let next = Secrets { version: self.version(), text: secrets.encode() };
            match self.engine.set_session_secrets(next) {
                Err(error) if error.kind() == ErrorKind::Conflict => self.engine.catch_up()?,
                outcome => return outcome,
            }
        }
    }

    fn version(&self) -> u64 {
        self.engine.session_secrets().map_or(0, |stored| stored.version)
    }

    fn own_key(&self, version: u64, now_us: u64) -> Result<CookieKey> {
        let mut own = self.own.lock();
        if own.version != version {
            *own = Own { version, secrets: SessionSecrets::default() };
        }
        own.secrets.signing_key(now_us).map_or_else(|| own.secrets.renew(now_us), Ok)
    }
}
