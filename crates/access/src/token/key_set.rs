//! Reads a JWKS document. The kind of a key decides its algorithm, and a token cannot change it.

use crate::secret::Secret;
use jsonwebtoken::jwk::Jwk;
use jsonwebtoken::{Algorithm, DecodingKey};
use serde_json::Value as Json;
use vicinal_types::{Error, Result};

/// A shorter shared secret could be guessed from a single token.
const SHARED_SECRET_BYTES_MIN: usize = 32;

pub(super) struct SigningKey {
    pub(super) id: Option<String>,
    pub(super) algorithm: Algorithm,
    pub(super) material: DecodingKey,
}

/// Returns the keys that can check signatures. Issuers publish other keys beside them, for
/// example for encryption. Errors give only places, since the text may hold secrets.
pub(super) fn parse(text: &Secret) -> Result<Vec<SigningKey>> {
    let document: Json = serde_json::from_str(text.expose()).map_err(|error| {
        Error::invalid(format!(
            "it is not JSON at line {}, column {}",
            error.line(),
            error.column()
        ))
    })?;
    let mut keys = Vec::new();
    for (number, entry) in (1..).zip(document["keys"].as_array().into_iter().flatten()) {
        let Some(algorithm) = algorithm_of(entry) else { continue };
        let broken = || Error::invalid(format!("key {number} is incomplete or not base64url"));
        let jwk: Jwk = serde_json::from_value(entry.clone()).map_err(|_| broken())?;
        let material = DecodingKey::from_jwk(&jwk).map_err(|_| broken())?;
        let bytes = material.try_get_as_bytes().map_or(0, <[u8]>::len);
        if algorithm == Algorithm::HS256 && bytes < SHARED_SECRET_BYTES_MIN {
            return Err(Error::invalid(format!(
                "key {number} is too short; HS256 needs {SHARED_SECRET_BYTES_MIN} bytes"
            )));
        }
        keys.push(SigningKey { id: jwk.common.key_id, algorithm, material });
    }
    if keys.is_empty() {
        return Err(Error::invalid("its list `keys` has no key for EdDSA, ES256, RS256 or HS256"));
    }
    Ok(keys)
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
    let signs = entry["use"].as_str().is_none_or(|purpose| purpose == "sig");
    (is_named && signs).then_some(algorithm)
}
