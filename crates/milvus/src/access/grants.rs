//! Grants and revokes privileges, and keeps a role's rights in step with them.

use super::privileges::{self, Level};
use super::registry::{self, Granted};
use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::proto::milvus::{
    GrantEntity, GrantorEntity, ObjectEntity, OperatePrivilegeRequest, OperatePrivilegeType,
    OperatePrivilegeV2Request, PrivilegeEntity, RoleEntity, SelectGrantRequest,
    SelectGrantResponse, UserEntity,
};
use crate::stand_ins;
use vicinal_access::{Grant, Registry, Right, Scope, Topic};
use vicinal_types::{Error, Result};

/// Stands for all databases, or all collections.
const ANY: &str = "*";

const GLOBAL: &str = "Global";
const COLLECTION: &str = "Collection";

pub(crate) async fn operate_privilege(
    cx: &Context,
    request: OperatePrivilegeRequest,
) -> Outcome<()> {
    let (kind, entity) = (request.r#type(), request.entity.unwrap_or_default());
    let object = entity.object.unwrap_or_default().name;
    let name = match object.as_str() {
        COLLECTION => entity.object_name.as_str(),
        GLOBAL => ANY,
        "User" => return Err(Failure::unimplemented("privileges on single users")),
        _ => {
            return Err(Failure::invalid(format!(
                "not found the object type[name: {object}], supported the object types: [Global User Collection]"
            )));
        }
    };
    let privilege = privilege_of(entity.grantor);
    let granted = granted([cx.database(&entity.db_name), name], privilege, object)?;
    operate(cx, kind, entity.role, granted).await
}

pub(crate) async fn operate_privilege_v2(
    cx: &Context,
    request: OperatePrivilegeV2Request,
) -> Outcome<()> {
    let (kind, privilege) = (request.r#type(), privilege_of(request.grantor));
    let (database, name) = (cx.database(&request.db_name), request.collection_name.as_str());
    match level(&privilege) {
        Some(Level::Cluster) if [database, name] != [ANY; 2] => {
            return Err(Failure::invalid(
                "dbName and collectionName should be * for the cluster level privilege",
            ));
        }
        Some(Level::Database) if name != ANY => {
            return Err(Failure::invalid(
                "collectionName should be * for the database level privilege",
            ));
        }
        _ => {}
    }
    let is_of_rows =
        privileges::single(&privilege).is_some_and(|found| found.0 == Level::Collection);
    let object = if is_of_rows { COLLECTION } else { GLOBAL }.to_owned();
    operate(cx, kind, request.role, granted([database, name], privilege, object)?).await
}

pub(crate) async fn select_grant(
    cx: &Context,
    request: SelectGrantRequest,
) -> Outcome<SelectGrantResponse> {
    let asked = request.entity.unwrap_or_default();
    let (role, database) = (asked.role.unwrap_or_default().name, cx.database(&asked.db_name));
    let held = held(&*cx.native.access().await?, &role).map_err(registry::failure)?;
    let is_asked = |entity: &GrantEntity| {
        let is_within = database == ANY || [ANY, database].contains(&entity.db_name.as_str());
        let is_object = entity.object == asked.object && entity.object_name == asked.object_name;
        is_within && (asked.object.is_none() || is_object)
    };
    let entities =
        held.into_iter().map(|granted| entity(&role, granted)).filter(is_asked).collect();
    Ok(SelectGrantResponse { status: None, entities })
}

/// What a role was given, with built-in groups for the grants that our own API has made.
///
/// A right that was revoked there takes its privileges along. Grants with a row rule are left out,
/// since no privilege says what they allow.
pub(super) fn held(registry: &Registry, name: &str) -> Result<Vec<Granted>> {
    let role = registry.role(name).map_err(|_| registry::not_found("role"))?;
    let grants = || role.grants.iter().filter(|grant| grant.rows.is_none());
    let (noted, mut held) = (registry::note(registry, Topic::Role(name))?.granted, Vec::new());
    for granted in &noted {
        let right = amount(registry, &noted, &granted.scope)?;
        if right.is_none_or(|right| {
            grants().any(|grant| grant.scope == granted.scope && grant.right == right)
        }) {
            held.push(granted.clone());
        }
    }
    for grant in grants() {
        let privilege = privileges::group_of(grant.right, &grant.scope).to_owned();
        let shown = Granted {
            privilege,
            scope: grant.scope.clone(),
            object: GLOBAL.to_owned(),
            long_names: Vec::new(),
        };
        if amount(registry, &held, &grant.scope)? < Some(grant.right) && !held.contains(&shown) {
            held.push(shown);
        }
    }
    Ok(held)
}

/// Notes what a role was given, and sets its rights where they differ from those of `before`.
pub(super) fn settle(
    registry: &mut Registry,
    before: &Registry,
    role: &str,
    given: Vec<Granted>,
) -> Result<()> {
    let old = held(before, role)?;
    for Granted { scope, .. } in old.iter().chain(&given) {
        let right = amount(registry, &given, scope)?;
        if right != amount(before, &old, scope)? {
            set_right(registry, role, scope, right)?;
        }
    }
    let note = registry::note(registry, Topic::Role(role))?;
    registry::put_note(registry, Topic::Role(role), &registry::Note { granted: given, ..note })
}

/// Refuses a privilege that the role's rights do not allow.
pub(super) fn check_allowed(registry: &Registry, role: &str, granted: &Granted) -> Result<()> {
    let grants = &registry.role(role)?.grants;
    for name in members(registry, &granted.privilege)? {
        let Some((_, need)) = privileges::single(&name) else { continue };
        let covers =
            |grant: &Grant| grant.rows.is_none() && grant.scope.covers(granted.scope.object());
        if !grants.iter().any(|grant| grant.right >= need && covers(grant)) {
            let group = privileges::group_of(need, &granted.scope);
            return Err(Error::invalid(format!(
                "the privilege {name} needs the right `{need}` on `{}`, which allows more than role `{role}` was given; grant a built-in group such as {group}",
                granted.scope
            )));
        }
    }
    Ok(())
}

async fn operate(
    cx: &Context,
    kind: OperatePrivilegeType,
    role: Option<RoleEntity>,
    granted: Granted,
) -> Outcome<()> {
    let role = role.unwrap_or_default().name;
    registry::edit(cx, move |registry| {
        let (mut given, Granted { privilege, scope, .. }) = (held(registry, &role)?, &granted);
        if level(privilege).is_none() && registry::group(registry, privilege)?.is_none() {
            return Err(Error::not_found(format!("not found the privilege name[{privilege}]")));
        }
        let (is_grant, before) = (kind == OperatePrivilegeType::Grant, registry.clone());
        given.retain(|grant| (&grant.privilege, &grant.scope) != (privilege, scope));
        given.extend(is_grant.then(|| granted.clone()));
        settle(registry, &before, &role, given)?;
        if is_grant {
            check_allowed(registry, &role, &granted)?;
        }
        Ok(format!("role {role}: {} {privilege} on {scope}", kind.as_str_name().to_lowercase()))
    })
    .await
}

/// Replaces a role's rights on exactly this scope. Those with a row rule stay.
fn set_right(
    registry: &mut Registry,
    role: &str,
    scope: &Scope,
    right: Option<Right>,
) -> Result<()> {
    let grants = registry.role(role)?.grants.clone();
    for old in grants.iter().filter(|grant| grant.scope == *scope && grant.rows.is_none()) {
        registry.revoke(role, old.right, scope)?;
    }
    let has_history = grants.iter().any(|grant| grant.scope == *scope && grant.has_history);
    let grant = right.map(|right| Grant { right, scope: scope.clone(), rows: None, has_history });
    grant.map_or(Ok(()), |grant| registry.grant(role, grant).map(drop))
}

fn amount(registry: &Registry, held: &[Granted], scope: &Scope) -> Result<Option<Right>> {
    let mut names = Vec::new();
    for granted in held.iter().filter(|granted| granted.scope == *scope) {
        names.extend(members(registry, &granted.privilege)?);
    }
    Ok(privileges::amount(&names))
}

/// The privileges of a group that an admin has made, or else the name itself.
fn members(registry: &Registry, name: &str) -> Result<Vec<String>> {
    Ok(registry::group(registry, name)?.map_or_else(|| vec![name.to_owned()], Vec::from_iter))
}

fn level(privilege: &str) -> Option<Level> {
    privileges::single(privilege).or_else(|| privileges::built_in(privilege)).map(|group| group.0)
}

fn privilege_of(grantor: Option<GrantorEntity>) -> String {
    grantor.and_then(|grantor| grantor.privilege).unwrap_or_default().name
}

/// `names` are those of the database and the collection.
fn granted(names: [&str; 2], privilege: String, object: String) -> Outcome<Granted> {
    let [database, collection] = names.map(stand_ins::name);
    let long_names =
        names.into_iter().filter(|name| stand_ins::is_long_name(name)).map(str::to_owned).collect();
    Ok(Granted { scope: scope(&database, &collection, &privilege)?, privilege, object, long_names })
}

fn scope(database: &str, collection: &str, privilege: &str) -> Outcome<Scope> {
    match (database, collection) {
        _ if level(privilege) == Some(Level::Cluster) => Ok(Scope::Everything),
        (ANY, ANY) => Ok(Scope::Everything),
        (ANY, _) => Err(Failure::unimplemented("privileges on one name in all databases")),
        _ => Ok(format!("{database}/{collection}").parse::<Scope>()?),
    }
}

fn entity(role: &str, granted: Granted) -> GrantEntity {
    let (db_name, object_name) = match granted.scope {
        Scope::Everything => (ANY.to_owned(), ANY.to_owned()),
        Scope::Database(database) => (database, ANY.to_owned()),
        Scope::Collection(database, name) => (database, name),
    };
    GrantEntity {
        role: Some(RoleEntity { name: role.to_owned(), description: String::new() }),
        object: Some(ObjectEntity { name: granted.object }),
        // The audit log says who it was.
        grantor: Some(GrantorEntity {
            user: Some(UserEntity::default()),
            privilege: Some(PrivilegeEntity { name: granted.privilege }),
        }),
        object_name: stand_ins::whole_name(&granted.long_names, &object_name),
        db_name: stand_ins::whole_name(&granted.long_names, &db_name),
    }
}
