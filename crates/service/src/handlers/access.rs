//! Users, keys and roles. The gate has already checked that the caller is an admin.

mod warnings;

use super::Service;
use crate::convert;
use std::sync::Arc;
use vicinal_access::{Caller, Grant, Key, PasswordHash, Profile, Registry, Scope, User};
use vicinal_api::v1;
use vicinal_gate::Call;
use vicinal_types::{Error, Result};
use warnings::Changed;

impl Service {
    /// Runs a change of the registry. `edit` returns the answer and the words for the audit log.
    pub(super) async fn edit<T: Send + 'static>(
        &self,
        call: &Call,
        edit: impl FnOnce(&mut Registry) -> Result<(T, String)> + Send + 'static,
    ) -> Result<T> {
        self.admit_access_change(call)?;
        let (auth, context) = (Arc::clone(&self.auth), call.place());
        let (cancel, need) = (self.local.cancel(call, 0), call.rpc().requirement());
        self.changing(call, &cancel, move |_| {
            let (answer, detail) = auth.change(&context.record, need, edit)?;
            context.record.facts.lock().detail = Some(detail);
            Ok(answer)
        })
        .await
    }

    /// Ends the cookie by which a call has come, on all nodes.
    ///
    /// # Errors
    /// Those of a change of users.
    pub async fn sign_out(&self, call: &Call, cookie: vicinal_access::Secret) -> Result<()> {
        let now_us = self.local.clock.unix_micros();
        self.catch_up(call, None).await?;
        self.edit(call, move |registry| {
            registry.sign_out(cookie.expose(), now_us).map(|()| ((), "signed out".to_owned()))
        })
        .await
    }

    /// Looks for mistakes in a change that was made. It cannot fail, or a new key would be lost.
    async fn warnings(&self, changed: Changed) -> Vec<String> {
        let (engine, auth) = (self.local.engine.clone(), Arc::clone(&self.auth));
        let find = move || warnings::find(&engine, &*auth.registry()?, &changed);
        let found = tokio::task::spawn_blocking(find).await;
        let found = found.unwrap_or_else(|_| Err(Error::internal("that met a bug in the server")));
        found.unwrap_or_else(|error| {
            vec![format!("the change was not reviewed: {}", error.message())]
        })
    }

    async fn hashed(&self, text: Option<String>) -> Result<Option<PasswordHash>> {
        let Some(text) = text else { return Ok(None) };
        self.auth.hashing.hash(text.into()).await.map(Some)
    }

    /// The moment so many seconds from now, or none for 0.
    fn after(&self, seconds: u64) -> Option<u64> {
        let micros = seconds.saturating_mul(1_000_000);
        (seconds > 0).then(|| self.local.clock.unix_micros().saturating_add(micros))
    }
}

/// A cookie may be a copy, and must not take its account for good.
fn refuse_cookie(call: &Call) -> Result<()> {
    if call.record().facts.lock().is_by_cookie {
        return Err(Error::denied(
            "a cookie alone cannot change its own password; call Access.ChangePassword with `old_password`",
        ));
    }
    Ok(())
}

fn update(
    profile: &mut Profile,
    roles: Option<v1::NameList>,
    claims: Option<v1::ClaimMap>,
) -> Result<()> {
    if let Some(roles) = roles {
        profile.roles = roles.values;
    }
    if let Some(claims) = claims {
        profile.claims = convert::claims_in(claims.values)?;
    }
    Ok(())
}

/// The values of claims appear too, since they decide whose rows a caller gets.
fn profile_words(profile: &Profile) -> String {
    let claims: Vec<_> =
        profile.claims.iter().map(|(name, claim)| format!("{name}={claim}")).collect();
    format!("roles [{}], claims [{}]", profile.roles.join(" "), claims.join(" "))
}

fn user_words(user: &User) -> String {
    let (profile, names) = (profile_words(&user.profile), user.certificate_names.join(" "));
    format!("user {}: {profile}, certificates [{names}]", user.name)
}

fn key_words(key: &Key) -> String {
    let rates = key.limits.rates().into_iter();
    let limits: String =
        rates.filter_map(|(name, rate)| Some(format!(", {name} {}", rate?))).collect();
    let end = key.expires_us.map(|end| format!(", expires_us {end}")).unwrap_or_default();
    format!("key {}: {}{limits}{end}, id {}", key.name, profile_words(&key.profile), key.id())
}

fn rows_words(grant: &Grant) -> String {
    let rule = grant.rows.as_ref().map(|rule| format!("rows where {}", rule.expression()));
    let history = if grant.has_history { " with their history" } else { "" };
    rule.unwrap_or_else(|| format!("all rows{history}"))
}

impl Service {
    pub(crate) async fn who_am_i(
        &self,
        call: &Call,
        _: v1::WhoAmIRequest,
    ) -> Result<v1::WhoAmIResponse> {
        Ok(convert::principal_out(call.principal()))
    }

    pub(crate) async fn change_password(
        &self,
        call: &Call,
        request: v1::ChangePasswordRequest,
    ) -> Result<v1::ChangePasswordResponse> {
        let Caller::User(user) = call.principal().caller().clone() else {
            return Err(Error::invalid("sign in with the password that you want to change"));
        };
        if request.old_password.is_empty() {
            refuse_cookie(call)?;
        } else if !self
            .auth
            .is_password(call.record(), &user.name, request.old_password.into())
            .await?
        {
            return Err(Error::denied("the old password is wrong"));
        }
        let password_hash = self.hashed(Some(request.password)).await?;
        self.edit(call, move |registry| {
            registry.put_user(User { password_hash, ..User::clone(registry.user(&user.name)?) })?;
            Ok((v1::ChangePasswordResponse {}, format!("user {}", user.name)))
        })
        .await
    }

    pub(crate) async fn renew_export(
        &self,
        call: &Call,
        request: v1::RenewExportRequest,
    ) -> Result<v1::RenewExportResponse> {
        self.auth.renew_lease(&request.request_id, call.record())?;
        Ok(v1::RenewExportResponse {})
    }

    pub(crate) async fn create_user(
        &self,
        call: &Call,
        request: v1::CreateUserRequest,
    ) -> Result<v1::CreateUserResponse> {
        call.record().note_meant("user", &request.name);
        let user = User {
            name: request.name.clone(),
            profile: Profile { roles: request.roles, claims: convert::claims_in(request.claims)? },
            password_hash: self.hashed(request.password).await?,
            certificate_names: request.certificate_names,
        };
        let done = ((), user_words(&user));
        self.edit(call, |registry| registry.add_user(user).map(|()| done)).await?;
        Ok(v1::CreateUserResponse { warnings: self.warnings(Changed::User(request.name)).await })
    }

    pub(crate) async fn update_user(
        &self,
        call: &Call,
        request: v1::UpdateUserRequest,
    ) -> Result<v1::UpdateUserResponse> {
        call.record().note_meant("user", &request.name);
        let changed = Changed::User(request.name.clone());
        let changes_password = request.password.is_some();
        if changes_password
            && matches!(call.principal().caller(), Caller::User(own) if own.name == request.name)
        {
            refuse_cookie(call)?;
        }
        let hash = self.hashed(request.password.filter(|text| !text.is_empty())).await?;
        self.edit(call, move |registry| {
            let mut user = User::clone(registry.user(&request.name)?);
            update(&mut user.profile, request.roles, request.claims)?;
            if let Some(names) = request.certificate_names {
                user.certificate_names = names.values;
            }
            let mut words = user_words(&user);
            if changes_password {
                user.password_hash = hash;
                words.push_str(", password changed");
            }
            registry.put_user(user).map(|()| ((), words))
        })
        .await?;
        Ok(v1::UpdateUserResponse { warnings: self.warnings(changed).await })
    }

    pub(crate) async fn drop_user(
        &self,
        call: &Call,
        request: v1::DropUserRequest,
    ) -> Result<v1::DropUserResponse> {
        call.record().note_meant("user", &request.name);
        let done = (v1::DropUserResponse {}, format!("user {}", request.name));
        self.edit(call, move |registry| registry.drop_user(&request.name).map(|()| done)).await
    }

    pub(crate) async fn list_users(
        &self,
        _: &Call,
        _: v1::ListUsersRequest,
    ) -> Result<v1::ListUsersResponse> {
        let users = self.auth.registry()?.users().map(convert::user_out).collect();
        self.local.fits(v1::ListUsersResponse { users })
    }

    pub(crate) async fn create_key(
        &self,
        call: &Call,
        request: v1::CreateKeyRequest,
    ) -> Result<v1::CreateKeyResponse> {
        call.record().note_meant("key", &request.name);
        let (mut key, secret) = Key::generate(&request.name, self.local.clock.unix_micros())?;
        key.profile = Profile { roles: request.roles, claims: convert::claims_in(request.claims)? };
        key.limits = convert::key_limits_in(request.limits, key.limits);
        key.expires_us = self.after(request.lifetime_s);
        let done = ((), key_words(&key));
        self.edit(call, |registry| registry.add_key(key).map(|()| done)).await?;
        let warnings = self.warnings(Changed::Key(request.name)).await;
        Ok(v1::CreateKeyResponse { secret: secret.expose().to_owned(), warnings })
    }

    pub(crate) async fn update_key(
        &self,
        call: &Call,
        request: v1::UpdateKeyRequest,
    ) -> Result<v1::UpdateKeyResponse> {
        call.record().note_meant("key", &request.name);
        let changed = Changed::Key(request.name.clone());
        let expires_us = request.lifetime_s.map(|seconds| self.after(seconds));
        self.edit(call, move |registry| {
            let mut key = Key::clone(registry.key(&request.name)?);
            update(&mut key.profile, request.roles, request.claims)?;
            key.limits = convert::key_limits_in(request.limits, key.limits);
            key.expires_us = expires_us.unwrap_or(key.expires_us);
            let done = ((), key_words(&key));
            registry.put_key(key).map(|()| done)
        })
        .await?;
        Ok(v1::UpdateKeyResponse { warnings: self.warnings(changed).await })
    }

    pub(crate) async fn rotate_key(
        &self,
        call: &Call,
        request: v1::RotateKeyRequest,
    ) -> Result<v1::RotateKeyResponse> {
        call.record().note_meant("key", &request.name);
        let old_expires_us = self.after(request.overlap_s);
        self.edit(call, move |registry| {
            let mut key = Key::clone(registry.key(&request.name)?);
            let secret = key.rotate(old_expires_us)?.expose().to_owned();
            let words =
                format!("key {}: overlap {} s, id {}", key.name, request.overlap_s, key.id());
            registry.put_key(key).map(|()| (v1::RotateKeyResponse { secret }, words))
        })
        .await
    }

    pub(crate) async fn drop_key(
        &self,
        call: &Call,
        request: v1::DropKeyRequest,
    ) -> Result<v1::DropKeyResponse> {
        call.record().note_meant("key", &request.name);
        self.edit(call, move |registry| {
            let words = format!("key {}: id {}", request.name, registry.key(&request.name)?.id());
            registry.drop_key(&request.name).map(|()| (v1::DropKeyResponse {}, words))
        })
        .await
    }

    pub(crate) async fn list_keys(
        &self,
        _: &Call,
        _: v1::ListKeysRequest,
    ) -> Result<v1::ListKeysResponse> {
        let keys = self.auth.registry()?.keys().map(convert::key_out).collect();
        self.local.fits(v1::ListKeysResponse { keys })
    }

    pub(crate) async fn grant_right(
        &self,
        call: &Call,
        request: v1::GrantRightRequest,
    ) -> Result<v1::GrantRightResponse> {
        call.record().note_meant("role", &request.role);
        let grant = convert::grant_in(&request)?;
        let role = request.role;

        let changed = Changed::Grant(role.clone(), grant.clone());
        let rows = rows_words(&grant);
        let words = format!("role {role}: {} on {}, {rows}", grant.right, grant.scope);
        let replaced = self.edit(call, move |registry| {
            let old = registry.grant(&role, grant)?;
            let before = old.as_ref().map(|old| format!("; before: {}", rows_words(old)));
            Ok((old.as_ref().map(convert::grant_out), words + &before.unwrap_or_default()))
        });
        let replaced = replaced.await?;
        Ok(v1::GrantRightResponse { replaced, warnings: self.warnings(changed).await })
    }

    pub(crate) async fn revoke_right(
        &self,
        call: &Call,
        request: v1::RevokeRightRequest,
    ) -> Result<v1::RevokeRightResponse> {
        call.record().note_meant("role", &request.role);
        let (role, right) = (request.role, convert::right_in(request.right)?);
        let scope: Scope = request.scope.parse()?;
        let done = (v1::RevokeRightResponse {}, format!("role {role}: {right} on {scope}"));
        self.edit(call, move |registry| registry.revoke(&role, right, &scope).map(|()| done)).await
    }

    pub(crate) async fn drop_role(
        &self,
        call: &Call,
        request: v1::DropRoleRequest,
    ) -> Result<v1::DropRoleResponse> {
        call.record().note_meant("role", &request.name);
        let done = (v1::DropRoleResponse {}, format!("role {}", request.name));
        self.edit(call, move |registry| registry.drop_role(&request.name).map(|()| done)).await
    }

    pub(crate) async fn end_sessions(
        &self,
        call: &Call,
        _: v1::EndSessionsRequest,
    ) -> Result<v1::EndSessionsResponse> {
        let auth = Arc::clone(&self.auth);
        let cancel = self.local.cancel(call, 0);
        self.changing(call, &cancel, move |_| auth.end_sessions()).await?;
        Ok(v1::EndSessionsResponse {})
    }

    pub(crate) async fn list_roles(
        &self,
        _: &Call,
        _: v1::ListRolesRequest,
    ) -> Result<v1::ListRolesResponse> {
        let roles = self.auth.registry()?.roles().map(convert::role_out).collect();
        self.local.fits(v1::ListRolesResponse { roles })
    }
}
