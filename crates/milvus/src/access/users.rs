//! Users and their passwords.

use super::registry::{self, Note};
use crate::context::Context;
use crate::failure::{Code, Failure, Outcome};
use crate::proto::milvus::{
    CreateCredentialRequest, DeleteCredentialRequest, ListCredUsersRequest, ListCredUsersResponse,
    RoleEntity, SelectUserRequest, SelectUserResponse, UpdateCredentialRequest, UserEntity,
    UserResult,
};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use vicinal_access::{Caller, Object, Right, Topic};
use vicinal_api::v1;
use vicinal_types::{ErrorKind, limits};

/// Milvus' code for a wrong password.
const NOT_AUTHENTICATED: Code = Code::Other(1400);

/// Bytes of a description. The note that holds it is a record of the registry.
const DESCRIPTION_BYTES_MAX: usize = 1_024;

pub(crate) async fn create_user(cx: &Context, request: CreateCredentialRequest) -> Outcome<()> {
    let CreateCredentialRequest { username: name, password, description } = request;
    check_name(&name)?;
    check_description(description.as_deref())?;
    let password = Some(new_password(&password)?);
    let user = v1::CreateUserRequest { name: name.clone(), password, ..Default::default() };
    cx.native.create_user(user).await.map_err(|error| {
        match error.kind() == ErrorKind::AlreadyExists {
            true => Failure::new(Code::Unexpected, format!("user already exists: {name}")),
            false => error.into(),
        }
    })?;
    describe(cx, name, description.filter(|text| !text.is_empty())).await
}

/// Users change their own passwords, and admins those of others. Both must know the old one.
pub(crate) async fn update_user(cx: &Context, request: UpdateCredentialRequest) -> Outcome<()> {
    let UpdateCredentialRequest { username: name, old_password, new_password: new, description } =
        request;
    check_description(description.as_deref())?;
    let call = cx.native.call();
    let is_own = matches!(call.principal().caller(), Caller::User(user) if user.name == name);
    if !is_own || description.is_some() {
        call.require_right(Right::Admin, Object::Everything)?;
    }
    if description.is_none() || !new.is_empty() {
        let password = new_password(&new)?;
        cx.native.catch_up().await?;
        let auth = cx.native.service().auth();
        if !auth.is_password(call.record(), &name, decoded(&old_password)?.into()).await? {
            let reason = format!("old password not correct for {name}: not authenticated");
            return Err(Failure::new(NOT_AUTHENTICATED, reason));
        }
        // The description comes first, since a new password ends the caller's own credentials.
        describe(cx, name.clone(), description).await?;
        return set_password(cx, (!is_own).then_some(name), password).await;
    }
    describe(cx, name, description).await
}

/// It succeeds if there is no such user.
pub(crate) async fn drop_user(cx: &Context, request: DeleteCredentialRequest) -> Outcome<()> {
    match cx.native.drop_user(v1::DropUserRequest { name: request.username }).await {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error.into()),
        Ok(_) | Err(_) => Ok(()),
    }
}

pub(crate) async fn list_users(
    cx: &Context,
    _: ListCredUsersRequest,
) -> Outcome<ListCredUsersResponse> {
    let usernames = cx.native.access().await?.users().map(|user| user.name.clone()).collect();
    Ok(ListCredUsersResponse { status: None, usernames })
}

pub(crate) async fn select_user(
    cx: &Context,
    request: SelectUserRequest,
) -> Outcome<SelectUserResponse> {
    let (registry, mut results) = (cx.native.access().await?, Vec::new());
    let asked = request.user.map(|user| user.name);
    for user in registry.users().filter(|user| asked.as_ref().is_none_or(|name| *name == user.name))
    {
        let roles = user.profile.roles.iter().filter(|_| request.include_role_info);
        results.push(UserResult {
            user: Some(UserEntity { name: user.name.clone() }),
            roles: roles
                .map(|name| RoleEntity { name: name.clone(), ..Default::default() })
                .collect(),
            description: registry::note(&registry, Topic::User(&user.name))?.description,
        });
    }
    Ok(SelectUserResponse { status: None, results })
}

/// Sets the password of another user, or else the caller's.
async fn set_password(cx: &Context, other: Option<String>, new: String) -> Outcome<()> {
    let Some(name) = other else {
        cx.native
            .change_password(v1::ChangePasswordRequest {
                password: new,
                old_password: String::new(),
            })
            .await?;
        return Ok(());
    };
    let request = v1::UpdateUserRequest { name, password: Some(new), ..Default::default() };
    cx.native.update_user(request).await.map(drop).map_err(registry::failure)
}

async fn describe(cx: &Context, name: String, description: Option<String>) -> Outcome<()> {
    let Some(description) = description else { return Ok(()) };
    registry::edit(cx, move |registry| {
        registry.user(&name).map_err(|_| registry::not_found("user"))?;
        registry::put_note(registry, Topic::User(&name), &Note { description, ..Note::default() })?;
        Ok(format!("user {name}: description"))
    })
    .await
}

fn check_name(name: &str) -> Outcome<()> {
    let is_allowed = |letter: char| letter.is_ascii_alphanumeric() || "_-.".contains(letter);
    Err(Failure::invalid(match name.chars().next() {
        None => "username must be not empty".to_owned(),
        Some(first) if !first.is_ascii_alphabetic() => {
            format!(
                "invalid user name {name}, the first character must be a letter, but got {first}"
            )
        }
        Some(_) if !name.chars().all(is_allowed) => format!(
            "invalid user name {name}, username must contain only numbers, letters, underscores, dots, and hyphens"
        ),
        Some(_) => return Ok(()),
    }))
}

fn check_description(description: Option<&str>) -> Outcome<()> {
    match description.map_or(0, str::len) {
        0..=DESCRIPTION_BYTES_MAX => Ok(()),
        len => Err(Failure::invalid(format!(
            "invalid user description with length {len}, the length of user description must be less than or equal to {DESCRIPTION_BYTES_MAX}"
        ))),
    }
}

fn new_password(encoded: &str) -> Outcome<String> {
    let (password, min, max) =
        (decoded(encoded)?, limits::PASSWORD_BYTES_MIN, limits::PASSWORD_BYTES_MAX);
    match (min..=max).contains(&password.len()) {
        true => Ok(password),
        false => {
            Err(Failure::invalid(format!("invalid password length: it has {min} to {max} bytes")))
        }
    }
}

fn decoded(encoded: &str) -> Outcome<String> {
    let text = STANDARD.decode(encoded).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    text.ok_or_else(|| Failure::invalid("invalid password: it is not base64 of UTF-8"))
}
