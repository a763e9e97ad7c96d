//! Checked changes of users, keys and roles. A change that fails changes nothing.

use super::format::{Record, stored_name};
use super::notes::Topic;
use super::{Registry, check_name, find};
use crate::caller::User;
use crate::grant::{Grant, Right, Role};
use crate::key::Key;
use crate::profile::Profile;
use crate::scope::Scope;
use std::collections::BTreeMap;
use std::sync::Arc;
use vicinal_types::{Error, Result, limits};

impl Registry {
    /// Adds a user.
    ///
    /// # Errors
    /// `AlreadyExists`, `Exhausted`, and those of [`put_user`](Self::put_user).
    pub fn add_user(&mut self, user: User) -> Result<()> {
        check_new("user", &self.users, &user.name)?;
        if !user.can_sign_in() {
            return Err(Error::invalid("a user needs a password or a certificate name"));
        }
        self.put_user(user)
    }

    /// Replaces the user of the same name. The last way to sign in may be taken away.
    ///
    /// # Errors
    /// `NotFound` for a role, `AlreadyExists` for a certificate name, `Invalid` for the rest.
    pub fn put_user(&mut self, user: User) -> Result<()> {
        self.check_profile(&user.profile)?;
        for name in &user.certificate_names {
            if name.is_empty() || !name.bytes().all(|byte| byte.is_ascii_graphic()) {
                return Err(Error::invalid(
                    "a certificate name is a DNS name, a URI or a mail address, in ASCII and without spaces",
                ));
            }
            let owner = self.users_by_certificate.get(name.as_str());
            if let Some(owner) = owner.filter(|owner| owner.name != user.name) {
                return Err(Error::already_exists(format!(
                    "the certificate name `{name}` belongs to user `{}`",
                    owner.name
                )));
            }
        }
        self.store(Record::User(user))
    }

    /// Removes a user.
    ///
    /// # Errors
    /// `NotFound`.
    pub fn drop_user(&mut self, name: &str) -> Result<()> {
        self.user(name)?;
        self.forget_user(name);
        self.drop_note(Topic::User(name));
        self.edits.insert(stored_name("user", name), None);
        Ok(())
    }

    /// Adds a key.
    ///
    /// # Errors
    /// `AlreadyExists`, `Exhausted`, and those of [`put_key`](Self::put_key).
    pub fn add_key(&mut self, key: Key) -> Result<()> {
        check_new("key", &self.keys, &key.name)?;
        if self.keys_by_id.contains_key(key.id()) {
            return Err(Error::conflict("the new key drew the id of another one; try again"));
        }
        self.put_key(key)
    }

    /// Replaces the key of the same name.
    ///
    /// # Errors
    /// `NotFound` for a role, `Invalid` for a claim or a limit.
    pub fn put_key(&mut self, key: Key) -> Result<()> {
        self.check_profile(&key.profile)?;
        for (name, rate) in key.limits.rates() {
            if let Some(rate) = rate.filter(|rate| !(rate.is_finite() && *rate > 0.0)) {
                return Err(Error::invalid(format!("{name} is {rate}; give a number above 0")));
            }
        }
        if let Some(share) = key.limits.cpu_share.filter(|share| *share > 1.0) {
            return Err(Error::invalid(format!("cpu_share is {share}, and 1 is the whole server")));
        }
        self.store(Record::Key(Box::new(key)))
    }

    /// Removes a key.
    ///
    /// # Errors
    /// `NotFound`.
    pub fn drop_key(&mut self, name: &str) -> Result<()> {
        self.key(name)?;
        self.forget_key(name);
        self.edits.insert(stored_name("key", name), None);
        Ok(())
    }

    /// Adds a role without grants.
    ///
    /// # Errors
    /// `AlreadyExists`, `Exhausted`, or `Invalid` for the name.
    pub fn add_role(&mut self, name: &str) -> Result<()> {
        check_new("role", &self.roles, name)?;
        self.store(Record::Role(Role { name: name.to_owned(), grants: Vec::new() }))
    }

    /// Adds a grant to a role, in place of one with the same right and scope, and returns that
    /// one. A new role is created.
    ///
    /// # Errors
    /// `Invalid` for a built-in role, and for a row rule on a right above write.
    pub fn grant(&mut self, name: &str, grant: Grant) -> Result<Option<Grant>> {
        if grant.rows.is_some() && grant.right > Right::Write {
            return Err(Error::invalid(format!(
                "the right `{}` applies to whole collections; only a grant of read or write can have a row rule",
                grant.right
            )));
        }
        if grant.rows.is_some() && grant.has_history {
            return Err(Error::invalid(
                "a grant cannot have both `history` and a row rule, because old row versions that match the rule may have belonged to someone else; remove one of them",
            ));
        }
        let mut role = if self.roles.contains_key(name) {
            self.changeable_role(name)?
        } else {
            check_new("role", &self.roles, name)?;
            Role { name: name.to_owned(), grants: Vec::new() }
        };
        // It keeps its place, so that repeating a grant leaves the callers' joined rules as they are.
        let is_same = |old: &&mut Grant| (old.right, &old.scope) == (grant.right, &grant.scope);
        let replaced = match role.grants.iter_mut().find(is_same) {
            Some(old) => Some(std::mem::replace(old, grant)),
            None => {
                role.grants.push(grant);
                None
            }
        };
        self.store(Record::Role(role)).map(|()| replaced)
    }

    /// Takes a grant from a role.
    ///
    /// # Errors
    /// `NotFound` for the role or the grant, `Invalid` for a built-in role.
    pub fn revoke(&mut self, name: &str, right: Right, scope: &Scope) -> Result<()> {
        let mut role = self.changeable_role(name)?;
        let is_it = |grant: &Grant| grant.right == right && grant.scope == *scope;
        let place = role.grants.iter().position(is_it).ok_or_else(|| {
            Error::not_found(format!(
                "role `{name}` has no grant of `{right}` on `{scope}`; `vicinal roles list` shows its grants"
            ))
        })?;
        role.grants.remove(place);
        self.store(Record::Role(role))
    }

    /// Removes a role.
    ///
    /// # Errors
    /// `NotFound`, or `Invalid` if it is built in or in use.
    pub fn drop_role(&mut self, name: &str) -> Result<()> {
        let role = self.changeable_role(name)?;
        let users = self.users().map(|user| ("user", &user.name, &user.profile));
        let keys = self.keys().map(|key| ("key", &key.name, &key.profile));
        let holder = users.chain(keys).find(|(.., profile)| profile.roles.contains(&role.name));
        if let Some((kind, holder, _)) = holder {
            return Err(Error::invalid(format!(
                "{kind} `{holder}` has the role `{name}`; update or drop that {kind} first"
            )));
        }
        self.roles.remove(name);
        self.drop_note(Topic::Role(name));
        self.edits.insert(stored_name("role", name), None);
        Ok(())
    }

    /// Removes all users, keys and roles but the built-in ones.
    pub(crate) fn clear(&mut self) {
        let users = self.users().map(|user| stored_name("user", &user.name));
        let keys = self.keys().map(|key| stored_name("key", &key.name));
        let roles = self.roles().map(|role| stored_name("role", &role.name));
        let notes = self.notes.keys().map(|topic| stored_name("note", topic));
        let edits = users.chain(keys).chain(roles).chain(notes).map(|name| (name, None)).collect();
        *self = Self { edits, ..Self::default() };
    }

    fn changeable_role(&self, name: &str) -> Result<Role> {
        let role = find("role", &self.roles, name)?;
        if role.is_built_in() {
            return Err(Error::invalid(format!(
                "role `{name}` is built in and cannot be changed; use another name"
            )));
        }
        Ok(Role::clone(role))
    }

    fn check_profile(&self, profile: &Profile) -> Result<()> {
        for role in &profile.roles {
            find("role", &self.roles, role)?;
        }
        let is_allowed = |byte: u8| byte.is_ascii_alphanumeric() || byte == b'_';
        match profile.claims.keys().find(|name| name.is_empty() || !name.bytes().all(is_allowed)) {
            None => Ok(()),
            Some(name) => Err(Error::invalid(format!(
                "claim name {name:?} may hold only a-z, A-Z, 0-9 and `_`"
            ))),
        }
    }

    /// Sets a note, or removes it.
    ///
    /// # Errors
    /// `Invalid` if it is too long, `Exhausted` if there are too many.
    pub fn set_note(&mut self, topic: Topic<'_>, text: Option<String>) -> Result<()> {
        let Some(text) = text else {
            self.drop_note(topic);
            return Ok(());
        };
        let max = limits::ACCESS_RECORDS_MAX;
        if self.note(topic).is_none() && self.notes.len() >= max {
            return Err(Error::exhausted(format!(
                "the server has {max} notes on users and roles, which is the limit; drop one"
            )));
        }
        self.store(Record::Note { topic: topic.stored(), text })
    }

    fn drop_note(&mut self, topic: Topic<'_>) {
        if self.notes.remove(topic.stored().as_str()).is_some() {
            self.edits.insert(stored_name("note", &topic.stored()), None);
        }
    }

    pub(super) fn store(&mut self, record: Record) -> Result<()> {
        let (text, (kind, name)) = (record.encode(), record.kind_and_name());
        let (bytes, max) = (text.len(), limits::ACCESS_RECORD_BYTES_MAX);
        if bytes > max {
            return Err(Error::invalid(format!(
                "{kind} `{name}` would take {bytes} bytes, the limit is {max}; use fewer grants or shorter claims"
            )));
        }
        self.edits.insert(stored_name(kind, name), Some(text));
        self.index(record);
        Ok(())
    }
}

fn check_new<T>(kind: &str, all: &BTreeMap<Arc<str>, T>, name: &str) -> Result<()> {
    check_name(kind, name)?;
    if all.contains_key(name) {
        return Err(Error::already_exists(format!(
            "{kind} `{name}` exists; update it or choose another name"
        )));
    }
    let max = limits::ACCESS_RECORDS_MAX;
    if all.len() >= max {
        return Err(Error::exhausted(format!(
            "the server has {max} {kind}s, which is the limit; drop one, or use tokens with claims"
        )));
    }
    Ok(())
}
