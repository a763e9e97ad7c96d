//! Passwords: their Argon2id hashes, and a short memory of those that were right.
//!
//! Clients send the password with every request, and a hash takes tens of milliseconds. A right
//! password is therefore remembered by its HMAC under a key of this process. That memory must
//! not become a fast way to guess, so it is asked only where a hash would be allowed, too.

use crate::digest::random;
use crate::refusal::Refusal;
use crate::secret::Secret;
use crate::throttle::Throttle;
use argon2::Argon2;
use argon2::password_hash::{PasswordHasher as _, PasswordVerifier as _, phc};
use moka::sync::Cache;
use parking_lot::Mutex;
use ring::hmac;
use serde::{Deserialize, Serialize};
use std::net::IpAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};
use vicinal_types::{Clock, Error, Result, limits};

/// How long a right password is accepted without hashing it again.
const REMEMBERED: Duration = Duration::from_secs(300);

type Tag = [u8; 32];

/// A salted hash in the PHC format, which names its own parameters.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PasswordHash(String);

/// An attempt to sign in.
pub struct SignIn {
    /// The client's address.
    pub address: IpAddr,
    /// The stored hash. None if the user is unknown or has no password.
    pub hash: Option<PasswordHash>,
    /// The password that was sent.
    pub password: Secret,
}

/// The last right password of one connection, and until when it counts. It keeps that
/// connection working while another client at the same address is throttled.
#[derive(Default)]
pub struct PasswordMemo(Mutex<Option<(Tag, Instant)>>);

/// Checks passwords.
pub struct Passwords {
    clock: Arc<dyn Clock>,
    tagger: hmac::Key,
    right_until: Cache<Tag, Instant>,
    /// Guards the failures. Rank: a leaf.
    throttle: Mutex<Throttle>,
}

impl PasswordHash {
    /// Hashes a new password. This blocks.
    ///
    /// # Errors
    /// `Invalid` if it is too short or too long.
    pub fn new(password: &Secret) -> Result<Self> {
        let (min, max) = (limits::PASSWORD_BYTES_MIN, limits::PASSWORD_BYTES_MAX);
        if !(min..=max).contains(&password.expose().len()) {
            return Err(Error::invalid(format!("a password has {min} to {max} bytes")));
        }
        Self::salted(password, &random()?)
    }

    /// The stored text, which signs the user's cookies.
    pub(crate) fn bytes(&self) -> &[u8] {
        self.0.as_bytes()
    }

    fn salted(password: &Secret, salt: &[u8; 16]) -> Result<Self> {
        match Argon2::default().hash_password_with_salt(password.expose().as_bytes(), salt) {
            Ok(hash) => Ok(Self(hash.to_string())),
            Err(error) => Err(Error::internal(format!("a password cannot be hashed: {error}"))),
        }
    }

    fn matches(&self, password: &Secret) -> bool {
        phc::PasswordHash::new(&self.0).is_ok_and(|hash| {
            Argon2::default().verify_password(password.expose().as_bytes(), &hash).is_ok()
        })
    }
}

impl std::fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("…")
    }
}

impl Passwords {
    /// Starts with an empty memory.
    ///
    /// # Errors
    /// `Unavailable` if the system gives no random numbers.
    pub fn new(clock: Arc<dyn Clock>) -> Result<Self> {
        let cache = Cache::builder().max_capacity(limits::SIGN_INS_KEPT as u64);
        Ok(Self {
            clock,
            tagger: hmac::Key::new(hmac::HMAC_SHA256, &random::<32>()?),
            right_until: cache.time_to_live(REMEMBERED).build(),
            throttle: Mutex::default(),
        })
    }

    /// Decides without blocking if it can. Otherwise [`check`](Self::check) has to.
    pub fn check_quickly(
        &self,
        attempt: &SignIn,
        memo: &PasswordMemo,
    ) -> Option<Result<(), Refusal>> {
        let (tag, now) = (self.tag(attempt), self.clock.now());
        let mut last = memo.0.lock();
        // Any other password empties the memo, since a proxy may share its connection.
        *last = last.filter(|(known, until)| *known == tag && now < *until);
        if last.is_some() {
            return Some(Ok(()));
        }
        drop(last);
        self.throttled(attempt).map(Err)
    }

    /// Checks a password. This blocks, and the caller bounds how many checks run at once.
    ///
    /// # Errors
    /// A refusal if it is wrong or the address has to wait.
    pub fn check(&self, attempt: &SignIn, memo: &PasswordMemo) -> Result<(), Refusal> {
        if let Some(refusal) = self.throttled(attempt) {
            return Err(refusal);
        }
        let (tag, now) = (self.tag(attempt), self.clock.now());
        let known = self.right_until.get(&tag).filter(|until| now < *until);
        let until = known.unwrap_or(now + REMEMBERED);
        if known.is_none() {
            if !is_right(attempt) {
                self.throttle.lock().fail(attempt.address, self.clock.now());
                return Err(Refusal::Password);
            }
            self.right_until.insert(tag, until);
        }
        *memo.0.lock() = Some((tag, until));
        Ok(())
    }

    fn throttled(&self, attempt: &SignIn) -> Option<Refusal> {
        self.throttle.lock().wait(attempt.address, self.clock.now()).map(Refusal::Throttled)
    }

    /// The stored hash is part of the tag, so a changed password is forgotten at once.
    fn tag(&self, attempt: &SignIn) -> Tag {
        let mut tag = hmac::Context::with_key(&self.tagger);
        tag.update(attempt.hash.as_ref().map_or("", |hash| &hash.0).as_bytes());
        tag.update(&[0]);
        tag.update(attempt.password.expose().as_bytes());
        tag.sign().as_ref().try_into().expect("SHA-256 has 32 bytes")
    }
}

fn is_right(attempt: &SignIn) -> bool {
    let Some(hash) = &attempt.hash else {
        // An unknown user costs the same work, so the time does not reveal names.
        drop(std::hint::black_box(PasswordHash::salted(&attempt.password, &[0; 16])));
        return false;
    };
    hash.matches(&attempt.password)
}
