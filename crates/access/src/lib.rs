//! Decides who a caller is and which rows they may use, and keeps the audit log.
//!
//! It knows no network and no engine. The server hands it credentials and stores its records in
//! the catalogue.
//!
//! # Invariants
//! * Only hashes of keys and passwords are stored. No error repeats a credential.
//! * A right comes only from a grant. An unknown role or a missing claim grants nothing.
//! * Claims reach a row rule as parameters, never as text.
//!
//! # Example
//! ```
//! use std::sync::Arc;
//! use vicinal_access::{Key, Object, Principal, Registry, Right};
//!
//! let (mut key, secret) = Key::generate("app", 0)?;
//! key.profile.roles.push("reader".to_owned());
//! let mut registry = Registry::default();
//! registry.add_key(key)?;
//!
//! let caller = registry.caller_of_key(secret.expose(), 0).expect("the key is known");
//! let principal = Principal::new(caller, Arc::new(registry));
//! assert!(principal.has(Right::Read, Object::Everything));
//! assert!(!principal.has(Right::Write, Object::Everything));
//! # Ok::<(), vicinal_types::Error>(())
//! ```

mod audit;
mod caller;
mod cookie;
mod digest;
mod grant;
mod key;
mod password;
mod principal;
mod profile;
mod refusal;
mod registry;
mod reset;
mod scope;
mod secret;
mod throttle;
mod token;

pub use audit::{AuditEntry, AuditLog, AuditOptions, AuditReport, verify_audit};
pub use caller::{Caller, CallerName, User};
pub use cookie::{COOKIE_LIFE, CookieKey, SessionSecret, SessionSecrets, cookie_of};
pub use grant::{Grant, Right, Role, RowRule};
pub use key::Key;
pub use password::{PasswordHash, PasswordMemo, Passwords, SignIn};
pub use principal::Principal;
pub use profile::{Claims, Profile, claim_of_json};
pub use refusal::Refusal;
pub use registry::{Edits, Mirrored, Registry, RestoredAccess, Topic, check_name};
pub use reset::Reset;
pub use scope::{Object, Scope};
pub use secret::Secret;
pub use token::{Token, TokenRules, TokenVerifier};
