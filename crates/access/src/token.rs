//! JSON Web Tokens, checked against the keys of a JWKS document.

mod key_set;
mod signatures;

use crate::digest::sha256;
use crate::profile::{Profile, claim_of_json};
use crate::refusal::Refusal;
use crate::secret::Secret;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use jsonwebtoken::Validation;
use jsonwebtoken::errors::ErrorKind;
use key_set::{KeySet, SigningKey};
use moka::sync::Cache;
use serde::{Deserialize, Serialize};
use serde_json::Value as Json;
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_types::{PlainJson, Result, limits, parse_json};

/// Seconds by which the issuer's clock may differ from ours.
const LEEWAY_S: f64 = 30.0;

/// Says which tokens are accepted and where their roles and claims are.
#[derive(Clone, Debug)]
pub struct TokenRules {
    /// The required `iss`.
    pub issuer: String,
    /// The required `aud`.
    pub audience: String,
    /// The field that lists roles. Dots lead into nested objects.
    pub roles_claim: String,
    /// For each claim of row rules, the token's field that holds it.
    pub claims: BTreeMap<String, String>,
}

/// The content of a token with a valid signature.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Token {
    /// Its `sub`, or empty.
    pub subject: String,
    /// Its roles and claims.
    pub profile: Profile,
    not_before_s: f64,
    expires_s: f64,
}

/// Checks tokens against one set of keys. New keys get a new verifier.
pub struct TokenVerifier {
    rules: TokenRules,
    set: KeySet,
    /// By the token's SHA-256. Checking a signature takes about as long as a search.
    verified: Cache<[u8; 32], Arc<Token>>,
}

impl TokenVerifier {
    /// Reads a JWKS document.
    ///
    /// # Errors
    /// `Invalid` if it has no usable key.
    pub fn new(key_set: &Secret, rules: TokenRules) -> Result<Self> {
        signatures::install();
        let verified = Cache::new(limits::SIGN_INS_KEPT as u64);
        Ok(Self { rules, set: key_set::parse(key_set)?, verified })
    }

    /// Says for each signing key of the document that cannot be used why it was skipped.
    pub fn skipped(&self) -> &[String] {
        &self.set.skipped
    }

    /// Returns a token whose signature was verified lately, even if it is not valid now.
    pub fn remembered(&self, text: &str) -> Option<Arc<Token>> {
        self.verified.get(&sha256(text.as_bytes()))
    }

    /// Checks a token.
    ///
    /// # Errors
    /// The reason why it is not valid.
    pub fn verify(&self, text: &str, now_us: u64) -> Result<Arc<Token>, Refusal> {
        let read = || self.content(&self.payload(text)?).map(Arc::new);
        let token = self.verified.try_get_with(sha256(text.as_bytes()), read);
        let token = token.map_err(|refusal| *refusal)?;
        let now_s = now_us as f64 / 1e6;
        if now_s >= token.expires_s + LEEWAY_S {
            return Err(Refusal::Token("has expired; get a new one"));
        }
        if now_s < token.not_before_s - LEEWAY_S {
            return Err(Refusal::Token("is not valid yet; check the clocks"));
        }
        Ok(token)
    }

    fn payload(&self, text: &str) -> Result<Json, Refusal> {
        if let Some(reason) = unsupported(&plain_header(text).ok_or(Refusal::Malformed)?) {
            return Err(Refusal::Token(reason));
        }
        let header = jsonwebtoken::decode_header(text).map_err(|_| Refusal::Malformed)?;
        let is_named = |key: &&SigningKey| {
            key.algorithm == header.alg
                && key.id.as_ref().zip(header.kid.as_ref()).is_none_or(|(own, named)| own == named)
        };
        for key in self.set.keys.iter().filter(is_named) {
            let mut validation = Validation::new(key.algorithm);
            validation.set_required_spec_claims(&["exp", "iss", "aud"]);
            validation.set_issuer(&[&self.rules.issuer]);
            validation.set_audience(&[&self.rules.audience]);
            // Times are compared at every request, by our own clock.
            validation.validate_exp = false;
            match jsonwebtoken::decode::<PlainJson>(text, &key.material, &validation) {
                Ok(data) => return Ok(data.claims.0),
                Err(error) if *error.kind() == ErrorKind::InvalidSignature => {}
                Err(error) => return Err(refusal(error.kind())),
            }
        }
        Err(Refusal::Token("is not signed by a key in auth.jwt.keys_file"))
    }

    fn content(&self, payload: &Json) -> Result<Token, Refusal> {
        let time = |name| match payload.get(name) {
            None => Ok(0.0),
            Some(time) => time.as_f64().ok_or(Refusal::Token("has a time that is no number")),
        };
        let roles = match field(payload, &self.rules.roles_claim) {
            Some(Json::Array(names)) => {
                names.iter().filter_map(Json::as_str).map(Into::into).collect()
            }
            Some(Json::String(names)) => names.split_whitespace().map(Into::into).collect(),
            Some(Json::Object(names)) => {
                let is_given = |value: &Json| !matches!(value, Json::Null | Json::Bool(false));
                names.iter().filter(|(_, of)| is_given(of)).map(|(name, _)| name.clone()).collect()
            }
            _ => Vec::new(),
        };
        let claims =
            self.rules.claims.iter().filter_map(|(name, path)| {
                Some((name.clone(), claim_of_json(field(payload, path)?)?))
            });
        Ok(Token {
            subject: payload["sub"].as_str().unwrap_or_default().to_owned(),
            profile: Profile { roles, claims: claims.collect() },
            not_before_s: time("nbf")?,
            expires_s: time("exp")?,
        })
    }
}

/// Finds a field by a path with dots. Names may have dots too, so the longest is tried first.
fn field<'a>(json: &'a Json, path: &str) -> Option<&'a Json> {
    let below = |(dot, _): (usize, _)| field(json.get(&path[..dot])?, &path[dot + 1..]);
    json.get(path).or_else(|| path.rmatch_indices('.').find_map(below))
}

/// A token's header, if the library may see it. The library reads it before any signature is checked,
/// and not as [`PlainJson`]. Printing the header resolves the escapes in its keys.
fn plain_header(token: &str) -> Option<Json> {
    let header = parse_json(URL_SAFE_NO_PAD.decode(token.split('.').next()?).ok()?).ok()?;
    (!header.to_string().contains("$serde_json::private::")).then_some(header)
}

/// The reason for refusing a token of another registered algorithm. The library cannot even read
/// the headers of some.
fn unsupported(header: &Json) -> Option<&'static str> {
    macro_rules! reason {
        ($($name:literal)*) => {
            match header["alg"].as_str()? {
                $($name => Some(concat!(
                    "has the algorithm ", $name,
                    ", which is not supported; have it signed with EdDSA, ES256, RS256 or HS256"
                )),)*
                _ => None,
            }
        };
    }
    reason!("ES384" "ES512" "ES256K" "PS256" "PS384" "PS512" "RS384" "RS512" "HS384" "HS512" "Ed25519" "Ed448" "none")
}

#[expect(clippy::wildcard_enum_match_arm, reason = "the library's list of errors is open")]
fn refusal(kind: &ErrorKind) -> Refusal {
    Refusal::Token(match kind {
        ErrorKind::InvalidIssuer => "has another issuer than auth.jwt.issuer",
        ErrorKind::InvalidAudience => "has another audience than auth.jwt.audience",
        ErrorKind::MissingRequiredClaim(_) => "lacks one of `exp`, `iss` and `aud`",
        _ => "is not a well-formed JWT",
    })
}
