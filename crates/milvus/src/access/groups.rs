//! Groups of privileges. A change of a group reaches the roles that have it.

use super::registry::{self, Granted, Group};
use super::{grants, privileges};
use crate::context::Context;
use crate::failure::{Failure, Outcome};
use crate::proto::milvus::{
    CreatePrivilegeGroupRequest, DropPrivilegeGroupRequest, ListPrivilegeGroupsRequest,
    ListPrivilegeGroupsResponse, OperatePrivilegeGroupRequest, OperatePrivilegeGroupType,
    PrivilegeEntity, PrivilegeGroupInfo,
};
use vicinal_access::Registry;
use vicinal_types::{Error, Result};

pub(crate) async fn create_group(
    cx: &Context,
    request: CreatePrivilegeGroupRequest,
) -> Outcome<()> {
    let name = request.group_name;
    check_own(&name)?;
    registry::edit(cx, move |registry| {
        if registry::group(registry, &name)?.is_some() {
            let reason = format!("privilege group name [{name}] is defined by users");
            return Err(Error::already_exists(reason));
        }
        registry::put_group(registry, &name, Some(&Group::new()))?;
        Ok(format!("privilege group {name}"))
    })
    .await
}

pub(crate) async fn drop_group(cx: &Context, request: DropPrivilegeGroupRequest) -> Outcome<()> {
    let name = request.group_name;
    check_own(&name)?;
    registry::edit(cx, move |registry| {
        if let Some((role, _)) = holders(registry, &name)?.first() {
            return Err(Error::invalid(format!(
                "privilege group [{name}] is used by role [{role}], Use REVOKE API to revoke it first"
            )));
        }
        registry::put_group(registry, &name, None)?;
        Ok(format!("privilege group {name}"))
    })
    .await
}

pub(crate) async fn operate_group(
    cx: &Context,
    request: OperatePrivilegeGroupRequest,
) -> Outcome<()> {
    let adds = request.r#type() == OperatePrivilegeGroupType::AddPrivilegesToGroup;
    let (name, asked) =
        (request.group_name, request.privileges.into_iter().map(|entity| entity.name));
    let asked: Group = asked.collect();
    check_own(&name)?;
    if let Some(unknown) = asked.iter().find(|name| privileges::single(name).is_none()) {
        return Err(Failure::invalid(format!(
            "there is no privilege name or privilege group name [{unknown}] defined in system to operate"
        )));
    }
    registry::edit(cx, move |registry| {
        let old = registry::group(registry, &name)?.ok_or_else(|| {
            Error::invalid(format!("there is no privilege group name [{name}] to operate"))
        })?;
        let (before, group) = (registry.clone(), if adds { &old | &asked } else { &old - &asked });
        registry::put_group(registry, &name, Some(&group))?;
        for (role, given) in holders(&before, &name)? {
            grants::settle(registry, &before, &role, given.clone())?;
            for granted in given.iter().filter(|granted| adds && granted.privilege == name) {
                grants::check_allowed(registry, &role, granted)?;
            }
        }
        Ok(format!("privilege group {name}: [{}]", Vec::from_iter(group).join(" ")))
    })
    .await
}

pub(crate) async fn list_groups(
    cx: &Context,
    _: ListPrivilegeGroupsRequest,
) -> Outcome<ListPrivilegeGroupsResponse> {
    let (registry, mut groups) = (cx.native.access().await?, Vec::new());
    for name in registry.other_topics() {
        groups.push(info(name, registry::group(&registry, name)?.unwrap_or_default()));
    }
    for (name, level, right) in privileges::GROUPS {
        groups.push(info(name, privileges::allowed(level, right).map(str::to_owned)));
    }
    Ok(ListPrivilegeGroupsResponse { status: None, privilege_groups: groups })
}

fn info(name: &str, privileges: impl IntoIterator<Item = String>) -> PrivilegeGroupInfo {
    let privileges = privileges.into_iter().map(|name| PrivilegeEntity { name }).collect();
    PrivilegeGroupInfo { group_name: name.to_owned(), privileges }
}

/// The roles that have a group, each with all that it was given.
fn holders(registry: &Registry, group: &str) -> Result<Vec<(String, Vec<Granted>)>> {
    let mut holders = Vec::new();
    for role in registry.roles() {
        let held = grants::held(registry, &role.name)?;
        if held.iter().any(|granted| granted.privilege == group) {
            holders.push((role.name.clone(), held));
        }
    }
    Ok(holders)
}

fn check_own(name: &str) -> Outcome<()> {
    registry::check_name("privilege group name", name)?;
    if privileges::single(name).or_else(|| privileges::built_in(name)).is_none() {
        return Ok(());
    }
    Err(Failure::invalid(format!(
        "privilege group name [{name}] is defined by built in privileges or privilege groups in system"
    )))
}
