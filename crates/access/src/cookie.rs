//! Sign-ins that a browser keeps in a cookie: `KIND:NAME:END:TAG`.
//!
//! The tag is an HMAC under the stored hash of the password or key. That hash is a secret of the
//! catalogue, so every node can check the tag, nothing more is stored, and a change of the
//! credential ends its cookies. Only a sign-out is stored, as the end of its cookie.

use crate::caller::Caller;
use crate::digest::hex;
use crate::refusal::Refusal;
use crate::secret::Secret;
use ring::hmac;
use std::time::Duration;
use subtle::ConstantTimeEq as _;

/// How long a cookie counts: a working day, and no night.
pub const COOKIE_LIFE: Duration = Duration::from_secs(12 * 60 * 60);

/// The claims of a cookie that is not checked yet.
pub(crate) struct Cookie<'a> {
    text: &'a str,
    pub(crate) kind: &'a str,
    /// A user's name, or a key's id.
    pub(crate) name: &'a str,
    pub(crate) end_us: u64,
}

/// The cookie of a caller who has just shown a password or a key. Other callers have none.
pub fn cookie_of(caller: &Caller, now_us: u64) -> Option<Secret> {
    signed(caller, now_us.saturating_add(COOKIE_LIFE.as_secs() * 1_000_000))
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
    pub(crate) fn verify(&self, caller: Caller, now_us: u64) -> Result<Caller, Refusal> {
        let right = signed(&caller, self.end_us).ok_or(Refusal::Cookie)?;
        let is_signed = bool::from(right.expose().as_bytes().ct_eq(self.text.as_bytes()));
        let has_expired = matches!(&caller, Caller::Key(key) if key.has_expired(now_us));
        if is_signed && now_us < self.end_us && !has_expired {
            return Ok(caller);
        }
        Err(Refusal::Cookie)
    }
}

fn signed(caller: &Caller, end_us: u64) -> Option<Secret> {
    let (claims, secret) = match caller {
        Caller::User(user) => {
            (format!("user:{}:{end_us}", user.name), user.password_hash.as_ref()?.bytes())
        }
        Caller::Key(key) => (format!("key:{}:{end_us}", key.id()), key.hash()),
        Caller::Anybody | Caller::Certificate(_) | Caller::Token(_) => return None,
    };
    let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, secret), claims.as_bytes());
    Some(format!("{claims}:{}", hex(tag.as_ref())).into())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::key::Key;
    use std::sync::Arc;

    #[test]
    fn cookie_ends_with_its_time_its_key_or_any_changed_byte() {
        let (key, _) = Key::generate("app", 0).expect("a key");
        let cookie = cookie_of(&Caller::Key(Arc::new(key.clone())), 5).expect("a cookie");
        let counts = |text: &str, key: &Key, now_us| {
            let caller = Caller::Key(Arc::new(key.clone()));
            Cookie::parse(text).is_some_and(|cookie| cookie.verify(caller, now_us).is_ok())
        };
        let (text, end_us) = (cookie.expose(), 5 + 43_200_000_000);
        assert!(counts(text, &key, end_us - 1) && !counts(text, &key, end_us));
        for at in 0..text.len() {
            let other = if &text[at..=at] == "7" { "8" } else { "7" };
            assert!(
                !counts(&format!("{}{other}{}", &text[..at], &text[at + 1..]), &key, 6),
                "{at}"
            );
        }
        let (mut rotated, mut expired) = (key.clone(), key);
        rotated.rotate(Some(u64::MAX)).expect("a new secret");
        expired.expires_us = Some(6);
        assert!(!counts(text, &rotated, 6) && !counts(text, &expired, 6));
    }
}
