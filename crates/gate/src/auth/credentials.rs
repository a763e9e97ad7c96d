//! The header `authorization`.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use http::HeaderValue;
use vicinal_access::{Key, Secret};

/// The start of a cookie that holds a token.
pub(super) const TOKEN_COOKIE: &str = "token:";

/// Credentials that are not checked yet.
pub(super) enum Credentials<'a> {
    Key(&'a str),
    Token(&'a str),
    Cookie(&'a str),
    Password { user: String, password: Secret },
}

impl<'a> Credentials<'a> {
    pub(super) fn parse(header: &'a HeaderValue) -> Option<Self> {
        let (scheme, text) = std::str::from_utf8(header.as_bytes()).ok()?.split_once(' ')?;
        let text = text.trim_ascii();
        if scheme.eq_ignore_ascii_case("bearer") {
            if text.starts_with(Key::PREFIX) {
                return Some(Self::Key(text));
            }
            return text.contains('.').then_some(Self::Token(text));
        }
        // The door for HTTP passes a browser's cookie on in this form.
        if scheme == "Cookie" {
            let cookie = Self::Cookie(text);
            return Some(text.strip_prefix(TOKEN_COOKIE).map_or(cookie, Self::Token));
        }
        if !scheme.eq_ignore_ascii_case("basic") {
            return None;
        }
        let both = STANDARD_NO_PAD.decode(text.trim_end_matches('=')).ok()?;
        let both = Secret::from(String::from_utf8(both).ok()?);
        let (user, password) = both.expose().split_once(':')?;
        Some(Self::Password { user: user.to_owned(), password: password.to_owned().into() })
    }
}
