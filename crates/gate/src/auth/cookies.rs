//! Turns credentials that were accepted into the value of a browser's cookie.

use super::Auth;
use super::credentials::{Credentials, TOKEN_COOKIE};
use http::HeaderValue;
use std::sync::Arc;
use vicinal_access::{Caller, Refusal, Secret, cookie_of};
use vicinal_types::{Error, Result};

/// Browsers drop a cookie of more than 4,096 bytes with its name.
const TOKEN_BYTES_MAX: usize = 4_000;

impl Auth {
    /// The cookie in a header `authorization`, if it is one that can be signed out. A token's is not.
    pub fn own_cookie(header: &HeaderValue) -> Option<Secret> {
        let Some(Credentials::Cookie(text)) = Credentials::parse(header) else { return None };
        Some(text.to_owned().into())
    }

    /// Returns the cookie of a caller who was admitted by this header `authorization`. There is none
    /// on an open server, and none for a cookie: it would never end.
    ///
    /// # Errors
    /// `Unauthenticated` for the old secret of a rotated key, `Invalid` for a very long token.
    pub async fn cookie(&self, caller: &Caller, header: &HeaderValue) -> Result<Option<Secret>> {
        match (Credentials::parse(header), caller) {
            (Some(Credentials::Key(text)), Caller::Key(key)) if !key.is_current(text) => {
                Err(Refusal::Key("was rotated; use the new one").into())
            }
            (Some(Credentials::Token(text)), Caller::Token(_)) if text.len() > TOKEN_BYTES_MAX => {
                Err(Error::invalid(format!(
                    "the token has {} bytes, and a cookie holds {TOKEN_BYTES_MAX}; sign in with a key or a password",
                    text.len()
                )))
            }
            // No node stores a token, so the cookie holds all of it.
            (Some(Credentials::Token(text)), Caller::Token(_)) => {
                Ok(Some(format!("{TOKEN_COOKIE}{text}").into()))
            }
            (Some(Credentials::Cookie(_) | Credentials::Token(_)) | None, _)
            | (_, Caller::Anybody) => Ok(None),
            (Some(Credentials::Key(_) | Credentials::Password { .. }), _) => {
                let sessions = Arc::clone(&self.sessions);
                let now_us = self.clock.unix_micros();
                let key = tokio::task::spawn_blocking(move || sessions.signing_key(now_us)).await;
                let key = key.map_err(|error| {
                    Error::internal("a cookie was not signed").caused_by(error)
                })??;
                Ok(cookie_of(caller, &key, now_us))
            }
        }
    }

    /// Ends the cookies of all users and keys, and waits until that is durable.
    ///
    /// # Errors
    /// `Invalid` for the feature level, and those of a write.
    pub fn end_sessions(&self) -> Result<()> {
        self.sessions.end_all(self.clock.unix_micros())
    }
}
