//! Reads a JWKS document. The kind of a key decides its algorithm, and a token cannot change it.

use crate::secret::Secret;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value as Json;
use vicinal_types::{Error, Result};

/// A shorter shared secret could be guessed from a single token.
const SHARED_SECRET_BYTES_MIN: usize = 32;

/// No name of an algorithm or a curve is longer.
const NAME_BYTES_MAX: usize = 12;

#[derive(Default)]
pub(super) struct KeySet {
    pub(super) keys: Vec<SigningKey>,
    /// A sentence for each signing key that cannot be used.
    pub(super) skipped: Vec<String>,
}

pub(super) struct SigningKey {
    pub(super) id: Option<String>,
    pub(super) algorithm: Algorithm,
    pub(super) material: DecodingKey,
}

/// Returns the keys that can check signatures. Others are skipped, as RFC 7517 asks. Messages give
/// only places, since the text may hold secrets.
pub(super) fn parse(text: &Secret) -> Result<KeySet> {
    let document: Json = serde_json::from_str(text.expose()).map_err(|error| {
        Error::invalid(format!(
            "it is not JSON at line {}, column {}",
            error.line(),
            error.column()
        ))
    })?;
    let mut set = KeySet::default();
    let entries = (1..).zip(document["keys"].as_array().into_iter().flatten());
    let signs = |entry: &Json| entry["use"].as_str().is_none_or(|purpose| purpose == "sig");
    for (number, entry) in entries.filter(|(_, entry)| signs(entry)) {
        match signing_key(entry) {
            Ok(key) => set.keys.push(key),
            Err(reason) => set.skipped.push(format!("key {number} {reason}")),
        }
    }
    if set.keys.is_empty() {
        let reasons: String = set.skipped.iter().map(|reason| format!("; {reason}")).collect();
        return Err(Error::invalid(format!(
            "its list `keys` has no key for EdDSA, ES256, RS256 or HS256{reasons}"
        )));
    }
    Ok(set)
}

fn signing_key(entry: &Json) -> Result<SigningKey, String> {
    let algorithm = algorithm_of(entry).ok_or_else(|| {
        let name = ["alg", "crv", "kty"].into_iter().find_map(|field| entry[field].as_str());
        let name = name.filter(|name| name.len() <= NAME_BYTES_MAX).unwrap_or("an unknown kind");
        format!("is for {}, which is not supported", name.escape_debug())
    })?;
    let broken = "is incomplete, or not base64url without padding";
    let jwk: Jwk = serde_json::from_value(entry.clone()).map_err(|_| broken)?;
    let material = DecodingKey::from_jwk(&jwk).map_err(|_| broken)?;
    let bytes = material.try_get_as_bytes().map_or(0, <[u8]>::len);
    if algorithm == Algorithm::HS256 && bytes < SHARED_SECRET_BYTES_MIN {
        return Err(format!("is too short, since HS256 needs {SHARED_SECRET_BYTES_MIN} bytes"));
    }
    Ok(SigningKey { id: jwk.common.key_id, algorithm, material })
}

fn algorithm_of(entry: &Json) -> Option<Algorithm> {
    let algorithm = match (entry["kty"].as_str()?, entry["crv"].as_str()) {
        ("OKP", Some("Ed25519")) => Algorithm::EdDSA,
        ("EC", Some("P-256")) => Algorithm::ES256,
        ("RSA", _) => Algorithm::RS256,
        ("oct", _) => Algorithm::HS256,
        _ => return None,
    };
    let is_named = entry["alg"].as_str().is_none_or(|name| name.parse().ok() == Some(algorithm));
    is_named.then_some(algorithm)
}
