//! The secrets that sign cookies, and their stored form.
//!
//! A secret signs for a day, and vouches only for cookies that it could have signed then. So a copy of a
//! disk is worthless after 36 hours, even if nobody signs in and the secret is not replaced.

use super::{CookieKey, LIFE_US, SLACK_US};
use crate::digest::random;
use serde::{Deserialize, Serialize};
use vicinal_types::{Error, Result};

/// How long a secret signs.
const SIGNING_US: u64 = 24 * 60 * 60 * 1_000_000;
const _: () = assert!(LIFE_US < SIGNING_US, "no cookie outlives the secret after its own");

/// Random bytes, and when they were drawn.
#[derive(Clone, Serialize, Deserialize)]
pub struct SessionSecret {
    bytes: [u8; 32],
    made_us: u64,
}

/// The secret that signs, and the one before it.
#[derive(Clone, Default, Serialize, Deserialize)]
pub struct SessionSecrets {
    current: Option<SessionSecret>,
    previous: Option<SessionSecret>,
}

impl SessionSecret {
    /// None if it cannot have signed a cookie with this end.
    pub(super) fn bytes_for(&self, end_us: u64) -> Option<&[u8]> {
        self.signs_at(end_us.checked_sub(LIFE_US)?).then_some(&self.bytes[..])
    }

    fn signs_at(&self, time_us: u64) -> bool {
        let first_us = self.made_us.saturating_sub(SLACK_US);
        (first_us..self.made_us.saturating_add(SIGNING_US)).contains(&time_us)
    }
}

impl SessionSecrets {
    /// Reads the stored text. An empty one has no secret.
    ///
    /// # Errors
    /// `Corrupt`, without a cause, since that might quote the text.
    pub fn decode(text: &str) -> Result<Self> {
        if text.is_empty() {
            return Ok(Self::default());
        }
        serde_json::from_str(text).map_err(|_| {
            Error::corrupt("the secrets for sessions cannot be read; `vicinal users end-sessions` makes new ones")
        })
    }

    /// Returns the text to store.
    pub fn encode(&self) -> String {
        serde_json::to_string(self).expect("numbers and lists are always JSON")
    }

    /// Returns the key for a new cookie, unless the secrets must be renewed first.
    pub fn signing_key(&self, now_us: u64) -> Option<CookieKey> {
        self.current.clone().filter(|secret| secret.signs_at(now_us)).map(CookieKey::Secret)
    }

    /// Lists the keys that may have signed a valid cookie.
    pub fn keys(&self) -> impl Iterator<Item = CookieKey> {
        self.current.iter().chain(&self.previous).cloned().map(CookieKey::Secret)
    }

    /// Draws a new secret, and returns its key.
    ///
    /// # Errors
    /// `Unavailable` if the system gives no random numbers.
    pub fn renew(&mut self, now_us: u64) -> Result<CookieKey> {
        let secret = SessionSecret { bytes: random()?, made_us: now_us };
        self.previous = self.current.replace(secret.clone());
        Ok(CookieKey::Secret(secret))
    }
}
