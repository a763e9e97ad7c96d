//! The kinds of callers.

use crate::grant::Role;
use crate::key::Key;
use crate::password::PasswordHash;
use crate::profile::{Claims, Profile};
use crate::token::Token;
use serde::{Deserialize, Serialize};
use std::fmt;
use std::sync::{Arc, LazyLock};

/// On an open server every caller may do everything.
static ANYBODY: LazyLock<Profile> =
    LazyLock::new(|| Profile { roles: vec![Role::ADMIN.to_owned()], claims: Claims::new() });

/// The stored record of a user.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct User {
    /// The name to sign in with.
    pub name: String,
    /// The user's roles and claims.
    pub profile: Profile,
    /// None for a user who signs in by certificate only.
    pub password_hash: Option<PasswordHash>,
    /// A client certificate with one of these subject alternative names is this user.
    pub certificate_names: Vec<String>,
}

/// The sender of a request, once the credentials are checked.
#[derive(Clone, Debug)]
pub enum Caller {
    /// Any client of a server that asks for no credentials.
    Anybody,
    /// A user who gave a password.
    User(Arc<User>),
    /// A user who showed a client certificate.
    Certificate(Arc<User>),
    /// The holder of a key.
    Key(Arc<Key>),
    /// The holder of a JWT.
    Token(Arc<Token>),
}

/// Tells another node who a caller is. It holds no secret, so it counts only from a trusted node.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum CallerName {
    /// Any client of a server that asks for no credentials.
    Anybody,
    /// The name of a user who gave a password.
    User(String),
    /// The name of a user who showed a client certificate.
    Certificate(String),
    /// The public id of a key. Unlike its name, it is never given to another key.
    Key(String),
    /// The content of a verified JWT. No node stores it.
    Token(Token),
}

impl User {
    /// Says whether the user has a password or a certificate name.
    pub fn can_sign_in(&self) -> bool {
        self.password_hash.is_some() || !self.certificate_names.is_empty()
    }
}

impl Caller {
    /// Returns the name by which [`Registry::caller_named`](crate::Registry::caller_named) finds
    /// the caller.
    pub fn name(&self) -> CallerName {
        match self {
            Self::Anybody => CallerName::Anybody,
            Self::User(user) => CallerName::User(user.name.clone()),
            Self::Certificate(user) => CallerName::Certificate(user.name.clone()),
            Self::Key(key) => CallerName::Key(key.id().to_owned()),
            Self::Token(token) => CallerName::Token(Token::clone(token)),
        }
    }

    /// Returns the caller's roles and claims.
    pub fn profile(&self) -> &Profile {
        match self {
            Self::Anybody => &ANYBODY,
            Self::User(user) | Self::Certificate(user) => &user.profile,
            Self::Key(key) => &key.profile,
            Self::Token(token) => &token.profile,
        }
    }
}

impl fmt::Display for Caller {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Anybody => f.write_str("anybody"),
            Self::User(user) => write!(f, "user:{}", user.name),
            Self::Certificate(user) => write!(f, "certificate:{}", user.name),
            Self::Key(key) => write!(f, "key:{}", key.name),
            Self::Token(token) => write!(f, "token:{}", token.subject.escape_debug()),
        }
    }
}
