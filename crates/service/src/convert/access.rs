//! Users, keys and roles in their messages.

use super::filter::value_in;
use std::collections::HashMap;
use vicinal_access::{Claims, Grant, Key, Principal, Right, Role, RowRule, User};
use vicinal_api::v1;
use vicinal_api::v1::filter_value::Kind;
use vicinal_filter::Value;
use vicinal_types::{Error, Quota, Result};

pub(crate) fn right_in(number: i32) -> Result<Right> {
    match v1::Right::try_from(number) {
        Ok(v1::Right::Read) => Ok(Right::Read),
        Ok(v1::Right::Write) => Ok(Right::Write),
        Ok(v1::Right::Manage) => Ok(Right::Manage),
        Ok(v1::Right::Admin) => Ok(Right::Admin),
        Ok(v1::Right::Unspecified) | Err(_) => {
            Err(Error::invalid(format!("{number} is no Right; use READ, WRITE, MANAGE or ADMIN")))
        }
    }
}

pub(crate) fn grant_in(request: &v1::GrantRightRequest) -> Result<Grant> {
    let grant =
        request.grant.as_ref().ok_or_else(|| Error::invalid("there is no grant; set `grant`"))?;
    Ok(Grant {
        right: right_in(grant.right)?,
        scope: grant.scope.parse()?,
        rows: grant.rows.as_deref().map(RowRule::parse).transpose()?,
        has_history: request.history,
    })
}

pub(crate) fn claims_in(claims: HashMap<String, v1::FilterValue>) -> Result<Claims> {
    let claim = |(name, value)| match value_in(value) {
        Ok(Value::List(items)) if items.iter().any(|item| matches!(item, Value::List(_))) => {
            Err(Error::invalid(format!("claim {name:?} has a list in a list")))
        }
        Ok(value) => Ok((name, value)),
        Err(reason) => Err(Error::invalid(format!("claim {name:?} {reason}"))),
    };
    claims.into_iter().map(claim).collect()
}

/// Lays the given limits over the old ones. Zero removes a limit.
pub(crate) fn key_limits_in(given: Option<v1::KeyLimits>, old: Quota) -> Quota {
    let given = given.unwrap_or_default();
    let is_limit = |rate: &f64| *rate != 0.0;
    Quota {
        requests_per_s: given.requests_per_s.or(old.requests_per_s).filter(is_limit),
        bytes_per_s: given.bytes_per_s.or(old.bytes_per_s).filter(is_limit),
        cpu_share: given.cpu_share.or(old.cpu_share).filter(is_limit),
        ..old
    }
}

pub(crate) fn user_out(user: &User) -> v1::User {
    v1::User {
        name: user.name.clone(),
        roles: user.profile.roles.clone(),
        claims: claims_out(&user.profile.claims),
        certificate_names: user.certificate_names.clone(),
        has_password: user.password_hash.is_some(),
    }
}

pub(crate) fn key_out(key: &Key) -> v1::Key {
    let Quota { requests_per_s, bytes_per_s, cpu_share, .. } = key.limits;
    v1::Key {
        name: key.name.clone(),
        roles: key.profile.roles.clone(),
        claims: claims_out(&key.profile.claims),
        limits: Some(v1::KeyLimits { requests_per_s, bytes_per_s, cpu_share }),
        id: key.id().to_owned(),
        created_us: key.created_us,
        expires_us: key.expires_us,
        previous_expires_us: key.previous_expires_us(),
    }
}

pub(crate) fn role_out(role: &Role) -> v1::Role {
    let grants = role.grants.iter().map(grant_out).collect();
    let with_history = role.grants.iter().filter(|grant| grant.has_history);
    let history_scopes = with_history.map(|grant| grant.scope.to_string()).collect();
    v1::Role { name: role.name.clone(), grants, is_built_in: role.is_built_in(), history_scopes }
}

pub(crate) fn principal_out(principal: &Principal) -> v1::WhoAmIResponse {
    v1::WhoAmIResponse {
        caller: principal.caller().to_string(),
        roles: principal.roles().map(role_out).collect(),
        claims: claims_out(&principal.caller().profile().claims),
    }
}

pub(crate) fn grant_out(grant: &Grant) -> v1::Grant {
    let right = match grant.right {
        Right::Read => v1::Right::Read,
        Right::Write => v1::Right::Write,
        Right::Manage => v1::Right::Manage,
        Right::Admin => v1::Right::Admin,
    };
    let rows = grant.rows.as_ref().map(|rule| rule.expression().text().to_owned());
    v1::Grant { right: right.into(), scope: grant.scope.to_string(), rows }
}

fn claims_out(claims: &Claims) -> HashMap<String, v1::FilterValue> {
    claims.iter().map(|(name, value)| (name.clone(), value_out(value))).collect()
}

pub(super) fn value_out(value: &Value) -> v1::FilterValue {
    let kind = match value {
        Value::Bool(value) => Kind::BoolValue(*value),
        Value::Int(value) => Kind::IntValue(*value),
        Value::Float(value) => Kind::FloatValue(*value),
        Value::Text(text) => Kind::StringValue(text.clone()),
        Value::Timestamp(micros) => Kind::TimestampValue(*micros),
        Value::Interval(micros) => Kind::IntervalValue(*micros),
        Value::List(values) => {
            Kind::ListValue(v1::FilterValues { values: values.iter().map(value_out).collect() })
        }
    };
    v1::FilterValue { kind: Some(kind) }
}
