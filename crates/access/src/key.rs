//! API keys: `vk_ID_SECRET_CHECK`, all parts in hexadecimal.
//!
//! The id has 12 digits and is public. The secret has 256 random bits, so a fast hash protects
//! it well enough. The check is the CRC-32C of the text before the last underscore. It tells a
//! mistyped key from an unknown one, and lets scanners recognise leaked keys.

use crate::digest::{hex, random, sha256};
use crate::profile::Profile;
use crate::refusal::Refusal;
use crate::secret::Secret;
use serde::{Deserialize, Serialize};
use subtle::ConstantTimeEq as _;
use vicinal_types::{Error, Quota, Result};

const ID_BYTES: usize = 6;
const SECRET_BYTES: usize = 32;

/// The stored record of a key. Times are microseconds since 1970.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Key {
    /// The name that admins know it by.
    pub name: String,
    /// Its roles and claims.
    pub profile: Profile,
    /// Its rates. Limits on stored data do not apply to keys.
    pub limits: Quota,
    /// When it was made.
    pub created_us: u64,
    /// When it stops working.
    pub expires_us: Option<u64>,
    id: String,
    sha256: [u8; 32],
    previous: Option<Previous>,
}

/// The secret that the last rotation replaced.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Previous {
    sha256: [u8; 32],
    expires_us: u64,
}

impl Key {
    /// The start of every key.
    pub const PREFIX: &str = "vk_";

    /// Makes a key without roles, and the text that clients send.
    ///
    /// # Errors
    /// `Unavailable` if the system gives no random numbers.
    pub fn generate(name: &str, now_us: u64) -> Result<(Self, Secret)> {
        let secret = new_text(&hex(&random::<ID_BYTES>()?))?;
        Ok((Self::of_text(name, &secret, now_us)?, secret))
    }

    /// Makes the record of a key whose text was generated elsewhere. It has no roles.
    ///
    /// # Errors
    /// `Invalid` if the text is not a whole key.
    pub fn of_text(name: &str, secret: &Secret, now_us: u64) -> Result<Self> {
        let id = id_of(secret.expose()).filter(|_| is_whole(secret.expose()));
        let id = id.ok_or_else(|| Error::invalid("the key is incomplete or mistyped"))?.to_owned();
        Ok(Self {
            name: name.to_owned(),
            profile: Profile::default(),
            limits: Quota::default(),
            created_us: now_us,
            expires_us: None,
            id,
            sha256: sha256(secret.expose().as_bytes()),
            previous: None,
        })
    }

    /// Replaces the secret. The old one works until the given time, or not at all.
    ///
    /// # Errors
    /// `Unavailable` if the system gives no random numbers.
    pub fn rotate(&mut self, old_expires_us: Option<u64>) -> Result<Secret> {
        let secret = new_text(&self.id)?;
        self.previous =
            old_expires_us.map(|expires_us| Previous { sha256: self.sha256, expires_us });
        self.sha256 = sha256(secret.expose().as_bytes());
        Ok(secret)
    }

    /// Returns the public part, which a rotation keeps.
    pub fn id(&self) -> &str {
        &self.id
    }

    /// Returns the public part of a text that is a whole key, whether or not it is valid.
    pub fn id_in(text: &str) -> Option<&str> {
        id_of(text).filter(|id| is_whole(text) && id.bytes().all(|byte| byte.is_ascii_hexdigit()))
    }

    /// Returns when the secret before the last rotation stops working.
    pub fn previous_expires_us(&self) -> Option<u64> {
        self.previous.map(|previous| previous.expires_us)
    }

    /// Says whether a text is its secret since the last rotation.
    pub fn is_current(&self, text: &str) -> bool {
        self.sha256.ct_eq(&sha256(text.as_bytes())).into()
    }

    /// The hash of its secret, which signs its cookies.
    pub(crate) fn hash(&self) -> &[u8] {
        &self.sha256
    }

    pub(crate) fn has_expired(&self, now_us: u64) -> bool {
        self.expires_us.is_some_and(|end| end <= now_us)
    }

    pub(crate) fn verify(&self, text: &str, now_us: u64) -> Result<(), Refusal> {
        let given = sha256(text.as_bytes());
        let is_given = |stored: &[u8; 32]| bool::from(stored.ct_eq(&given));
        if !is_given(&self.sha256) {
            let previous = self.previous.filter(|previous| is_given(&previous.sha256));
            if previous.ok_or_else(|| unknown(text))?.expires_us <= now_us {
                return Err(Refusal::Key("was rotated; use the new one"));
            }
        }
        if self.has_expired(now_us) {
            return Err(Refusal::Key("has expired; ask an admin for a new one"));
        }
        Ok(())
    }
}

pub(crate) fn id_of(text: &str) -> Option<&str> {
    text.strip_prefix(Key::PREFIX)?.get(..2 * ID_BYTES)
}

/// The refusal of a text that matches no key.
pub(crate) fn unknown(text: &str) -> Refusal {
    if is_whole(text) {
        return Refusal::Key(
            "is not known here; it was dropped, rotated, or made by another server",
        );
    }
    Refusal::Key("is incomplete or mistyped; copy it again")
}

fn is_whole(text: &str) -> bool {
    text.rsplit_once('_').is_some_and(|(start, end)| end == check(start))
}

fn new_text(id: &str) -> Result<Secret> {
    let start = format!("{}{id}_{}", Key::PREFIX, hex(&random::<SECRET_BYTES>()?));
    Ok(format!("{start}_{}", check(&start)).into())
}

fn check(start: &str) -> String {
    format!("{:08x}", crc32c::crc32c(start.as_bytes()))
}
