//! Sign-ins that a browser keeps in a cookie: `KIND:NAME:END:TAG`.
//!
//! The tag is an HMAC under a [secret of the cluster](SessionSecrets), so every node can check it, and no
//! backup can make it. It also covers the stored hash of the password or key, so a change of the
//! credential ends its cookies. Only a sign-out is stored, as the end of its cookie.

mod secrets;
#[cfg(test)]
mod tests;

pub use secrets::{SessionSecret, SessionSecrets};

use crate::caller::Caller;
use crate::digest::hex;
use crate::refusal::Refusal;
use crate::secret::Secret;
use ring::hmac;
use std::time::Duration;
use subtle::ConstantTimeEq as _;

/// How long a cookie counts: a working day, and no night.
pub const COOKIE_LIFE: Duration = Duration::from_secs(12 * 60 * 60);

const LIFE_US: u64 = COOKIE_LIFE.as_secs() * 1_000_000;

/// The clock of the node that signs may be so far ahead of the one that checks.
const SLACK_US: u64 = 60 * 1_000_000;

/// What signs a cookie.
pub enum CookieKey {
    /// The stored hash of the credential itself. Nodes below feature level 17 know no other key.
    StoredHash,
    /// A secret that no backup has.
    Secret(SessionSecret),
}

/// The claims of a cookie that is not checked yet.
pub(crate) struct Cookie<'a> {
    text: &'a str,
    pub(crate) kind: &'a str,
    /// A user's name, or a key's id.
    pub(crate) name: &'a str,
    pub(crate) end_us: u64,
}

/// The cookie of a caller who has just shown a password or a key. Other callers have none.
pub fn cookie_of(caller: &Caller, key: &CookieKey, now_us: u64) -> Option<Secret> {
    signed(caller, key, now_us.saturating_add(LIFE_US))
}

impl<'a> Cookie<'a> {
    pub(crate) fn parse(text: &'a str) -> Option<Self> {
        let mut parts = text.split(':');
        let (kind, name, end_us) = (parts.next()?, parts.next()?, parts.next()?.parse().ok()?);
        Some(Self { text, kind, name, end_us })
    }

    /// Its kind and name.
    pub(crate) fn holder(&self) -> String {
        format!("{}:{}", self.kind, self.name)
    }

    /// Checks it against the caller that it names.
    pub(crate) fn verify(
        &self,
        caller: Caller,
        keys: &[CookieKey],
        now_us: u64,
    ) -> Result<Caller, Refusal> {
        let mut genuine = keys.iter().filter_map(|key| signed(&caller, key, self.end_us));
        let is_signed =
            genuine.any(|text| text.expose().as_bytes().ct_eq(self.text.as_bytes()).into());
        let is_in_time = (1..=LIFE_US + SLACK_US).contains(&self.end_us.saturating_sub(now_us));
        let has_expired = matches!(&caller, Caller::Key(key) if key.has_expired(now_us));
        if is_signed && is_in_time && !has_expired {
            return Ok(caller);
        }
        Err(Refusal::Cookie)
    }
}

fn signed(caller: &Caller, key: &CookieKey, end_us: u64) -> Option<Secret> {
    let (claims, hash) = match caller {
        Caller::User(user) => {
            (format!("user:{}:{end_us}", user.name), user.password_hash.as_ref()?.bytes())
        }
        Caller::Key(key) => (format!("key:{}:{end_us}", key.id()), key.hash()),
        Caller::Anybody | Caller::Certificate(_) | Caller::Token(_) => return None,
    };
    let sign =
        |key: &[u8], message: &[u8]| hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), message);
    let tag = match key {
        CookieKey::StoredHash => sign(hash, claims.as_bytes()),
        CookieKey::Secret(secret) => {
            sign(secret.bytes_for(end_us)?, &[claims.as_bytes(), b":", hash].concat())
        }
    };
    Some(format!("{claims}:{}", hex(tag.as_ref())).into())
}
