//! All users, keys and roles of a server.

mod changes;
mod format;
mod mirror;
mod notes;
mod restore;
mod sign_outs;

pub use mirror::Mirrored;
pub use notes::Topic;
pub use restore::RestoredAccess;

use crate::caller::{Caller, CallerName, User};
use crate::cookie::{Cookie, CookieKey};
use crate::grant::{Grant, Right, Role};
use crate::key::{self, Key};
use crate::profile::Profile;
use crate::refusal::Refusal;
use crate::scope::Scope;
use format::Record;
use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use vicinal_types::{Error, Result, check_object_name};

/// Records to store, by name. None removes a record.
pub type Edits = BTreeMap<String, Option<String>>;

/// All users, keys and roles at one moment. To change it, change a copy and store that copy's
/// [edits](Self::take_edits).
#[derive(Clone)]
pub struct Registry {
    users: BTreeMap<Arc<str>, Arc<User>>,
    keys: BTreeMap<Arc<str>, Arc<Key>>,
    roles: BTreeMap<Arc<str>, Arc<Role>>,
    notes: BTreeMap<Arc<str>, Arc<str>>,
    keys_by_id: HashMap<Arc<str>, Arc<Key>>,
    users_by_certificate: HashMap<Arc<str>, Arc<User>>,
    edits: Edits,
}

impl Default for Registry {
    fn default() -> Self {
        let roles = Role::BUILT_IN.map(|(name, right)| {
            let grants =
                vec![Grant { right, scope: Scope::Everything, rows: None, has_history: false }];
            (name.into(), Arc::new(Role { name: name.to_owned(), grants }))
        });
        Self {
            users: BTreeMap::new(),
            keys: BTreeMap::new(),
            roles: roles.into(),
            notes: BTreeMap::new(),
            keys_by_id: HashMap::new(),
            users_by_certificate: HashMap::new(),
            edits: Edits::new(),
        }
    }
}

impl Registry {
    /// Reads stored records.
    ///
    /// # Errors
    /// `Corrupt` if one cannot be understood.
    pub fn read<'a>(records: impl IntoIterator<Item = &'a str>) -> Result<Self> {
        let mut registry = Self::default();
        for text in records {
            registry.index(Record::decode(text)?);
        }
        Ok(registry)
    }

    /// Hands out the changes since the last call.
    pub fn take_edits(&mut self) -> Edits {
        std::mem::take(&mut self.edits)
    }

    /// Says whether there is a user or a key.
    pub fn has_callers(&self) -> bool {
        !self.users.is_empty() || !self.keys.is_empty()
    }

    /// Says whether a user or a valid key may change the registry.
    pub fn has_admin(&self, now_us: u64) -> bool {
        let keys = self.keys().filter(|key| !key.has_expired(now_us)).map(|key| &key.profile);
        let users = self.users().filter(|user| user.can_sign_in());
        let profiles = users.map(|user| &user.profile).chain(keys);
        let roles = profiles.flat_map(|profile| self.roles_of(profile));
        let mut grants = roles.flat_map(|role| &role.grants);
        grants.any(|grant| grant.right == Right::Admin && grant.scope == Scope::Everything)
    }

    /// Lists the users by name.
    pub fn users(&self) -> impl Iterator<Item = &User> {
        self.users.values().map(Arc::as_ref)
    }

    /// Lists the keys by name.
    pub fn keys(&self) -> impl Iterator<Item = &Key> {
        self.keys.values().map(Arc::as_ref)
    }

    /// Lists the roles by name.
    pub fn roles(&self) -> impl Iterator<Item = &Role> {
        self.roles.values().map(Arc::as_ref)
    }

    /// Finds a user.
    ///
    /// # Errors
    /// `NotFound`, or `Invalid` for the name.
    pub fn user(&self, name: &str) -> Result<&Arc<User>> {
        find("user", &self.users, name)
    }

    /// Finds a role.
    ///
    /// # Errors
    /// `NotFound`, or `Invalid` for the name.
    pub fn role(&self, name: &str) -> Result<&Arc<Role>> {
        find("role", &self.roles, name)
    }

    /// Finds a key by its name.
    ///
    /// # Errors
    /// `NotFound`, or `Invalid` for the name.
    pub fn key(&self, name: &str) -> Result<&Arc<Key>> {
        find("key", &self.keys, name)
    }

    /// Checks the text of a key.
    ///
    /// # Errors
    /// The reason why it is not valid.
    pub fn caller_of_key(&self, text: &str, now_us: u64) -> Result<Caller, Refusal> {
        let key = key::id_of(text).and_then(|id| self.keys_by_id.get(id));
        let key = key.ok_or_else(|| key::unknown(text))?;
        key.verify(text, now_us)?;
        Ok(Caller::Key(Arc::clone(key)))
    }

    /// Checks the text of a cookie from [`cookie_of`](crate::cookie_of). One of the keys must have signed it.
    ///
    /// # Errors
    /// A refusal if it counts no more.
    pub fn caller_of_cookie(
        &self,
        text: &str,
        keys: &[CookieKey],
        now_us: u64,
    ) -> Result<Caller, Refusal> {
        let cookie = Cookie::parse(text).ok_or(Refusal::Cookie)?;
        if self.is_signed_out(&cookie) {
            return Err(Refusal::Cookie);
        }
        let named = match cookie.kind {
            "key" => self.keys_by_id.get(cookie.name).cloned().map(Caller::Key),
            _ => self.users.get(cookie.name).cloned().map(Caller::User),
        };
        cookie.verify(named.ok_or(Refusal::Cookie)?, keys, now_us)
    }

    /// Finds the user of the first known name of a verified certificate.
    ///
    /// # Errors
    /// A refusal if no name is known.
    pub fn caller_of_certificate(&self, names: &[String]) -> Result<Caller, Refusal> {
        let user = names.iter().find_map(|name| self.users_by_certificate.get(name.as_str()));
        user.cloned().map(Caller::Certificate).ok_or(Refusal::Certificate(
            "names no user; an admin adds its subject alternative name with `vicinal users create --certificate-name`",
        ))
    }

    /// Looks up a caller again who signed in earlier. Returns none if they could not now.
    pub fn current(&self, caller: &Caller) -> Option<Caller> {
        let again = |user: &User| self.users.get(user.name.as_str()).cloned();
        match caller {
            Caller::Anybody => (!self.has_callers()).then_some(Caller::Anybody),
            Caller::User(user) => {
                again(user).filter(|now| now.password_hash == user.password_hash).map(Caller::User)
            }
            Caller::Certificate(user) => again(user).map(Caller::Certificate),
            Caller::Key(key) => self.keys_by_id.get(key.id()).cloned().map(Caller::Key),
            Caller::Token(_) => Some(caller.clone()),
        }
    }

    /// Finds a caller whose credentials another node has checked. Returns none for an unknown one.
    pub fn caller_named(&self, name: &CallerName) -> Option<Caller> {
        let user = |name: &str| self.users.get(name).cloned();
        match name {
            CallerName::Anybody => (!self.has_callers()).then_some(Caller::Anybody),
            CallerName::User(name) => user(name).map(Caller::User),
            CallerName::Certificate(name) => user(name).map(Caller::Certificate),
            CallerName::Key(id) => self.keys_by_id.get(id.as_str()).cloned().map(Caller::Key),
            CallerName::Token(token) => Some(Caller::Token(Arc::new(token.clone()))),
        }
    }

    /// Lists those of a profile's roles that exist.
    pub fn roles_of(&self, profile: &Profile) -> impl Iterator<Item = &Role> {
        profile.roles.iter().filter_map(|name| self.roles.get(name.as_str())).map(Arc::as_ref)
    }

    /// Makes a record findable, in place of the one with its name.
    fn index(&mut self, record: Record) {
        match record {
            Record::User(user) => {
                self.forget_user(&user.name);
                let user = Arc::new(user);
                for name in &user.certificate_names {
                    self.users_by_certificate.insert(name.as_str().into(), Arc::clone(&user));
                }
                self.users.insert(user.name.as_str().into(), user);
            }
            Record::Key(key) => {
                self.forget_key(&key.name);
                let key: Arc<Key> = key.into();
                self.keys_by_id.insert(key.id().into(), Arc::clone(&key));
                self.keys.insert(key.name.as_str().into(), key);
            }
            Record::Role(role) => {
                self.roles.insert(role.name.as_str().into(), Arc::new(role));
            }
            Record::Note { topic, text } => {
                self.notes.insert(topic.into(), text.into());
            }
        }
    }

    fn forget_user(&mut self, name: &str) {
        let Some(user) = self.users.remove(name) else { return };
        for name in &user.certificate_names {
            self.users_by_certificate.remove(name.as_str());
        }
    }

    fn forget_key(&mut self, name: &str) {
        if let Some(key) = self.keys.remove(name) {
            self.keys_by_id.remove(key.id());
        }
    }
}

fn find<'a, T>(kind: &str, all: &'a BTreeMap<Arc<str>, T>, name: &str) -> Result<&'a T> {
    check_name(kind, name)?;
    all.get(name).ok_or_else(|| {
        Error::not_found(format!("there is no {kind} `{name}`; `vicinal {kind}s list` shows them"))
    })
}

/// Checks the name of a user, key or role.
///
/// # Errors
/// `Invalid`. A key that was pasted in its place is not repeated.
pub fn check_name(kind: &str, name: &str) -> Result<()> {
    if name.trim_start().starts_with(Key::PREFIX) {
        return Err(Error::invalid(format!(
            "a {kind} name cannot start with `{}`; give the name, not the key itself",
            Key::PREFIX
        )));
    }
    // Users are often named by their mail addresses.
    check_object_name(kind, &name.replace(['@', '+'], "_"))
}
