//! Users, roles and privileges.

use crate::rig::{Client, Rig, key, vector};
use crate::written::{insert, longs, ones};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use vicinal_api::v1::{HoldLevelRequest, cluster_client::ClusterClient};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::DataType;

const PASSWORD: &str = "correct horse";

/// A server with the collection `c`, and the user `ada` who has the empty role `guest`.
async fn start() -> (Rig, Client, Client) {
    let rig = Rig::guarded().await;
    let admin = rig.milvus().with_token(&rig.admin_key);
    admin.create("c", vec![key("pk", DataType::Int64), vector("vector", 2)]).await;
    admin.done("CreateCredential", user("ada", PASSWORD)).await;
    admin.done("CreateRole", CreateRoleRequest { entity: role("guest") }).await;
    admin.done("OperateUserRole", membership("ada", "guest")).await;
    let ada = rig.milvus().with_token(&format!("ada:{PASSWORD}"));
    (rig, admin, ada)
}

fn user(name: &str, password: &str) -> CreateCredentialRequest {
    let description = Some(format!("about {name}"));
    CreateCredentialRequest {
        username: name.into(),
        password: STANDARD.encode(password),
        description,
    }
}

fn role(name: &str) -> Option<RoleEntity> {
    Some(RoleEntity { name: name.into(), description: String::new() })
}

fn membership(user: &str, role: &str) -> OperateUserRoleRequest {
    OperateUserRoleRequest { username: user.into(), role_name: role.into(), r#type: 0 }
}

fn grant(privilege: &str) -> OperatePrivilegeV2Request {
    let grantor = Some(GrantorEntity {
        user: None,
        privilege: Some(PrivilegeEntity { name: privilege.into() }),
    });
    OperatePrivilegeV2Request {
        role: role("guest"),
        grantor,
        collection_name: "c".into(),
        ..Default::default()
    }
}

fn revoke(privilege: &str) -> OperatePrivilegeV2Request {
    OperatePrivilegeV2Request { r#type: OperatePrivilegeType::Revoke.into(), ..grant(privilege) }
}

/// Whether the client may query and insert.
async fn may(client: &Client) -> [bool; 2] {
    let query =
        QueryRequest { collection_name: "c".into(), expr: "pk > 0".into(), ..Default::default() };
    let insert = insert(1, vec![longs("pk", [1]), ones(1)]);
    [client.status("Query", query).await, client.status("Insert", insert).await].map(|answer| {
        let code = answer.map(|(status, _)| status.code).map_err(|status| status.code());
        assert!(matches!(code, Ok(0) | Err(tonic::Code::PermissionDenied)), "{code:?}");
        code.is_ok()
    })
}

async fn granted(admin: &Client, name: &str) -> Vec<String> {
    let request =
        SelectGrantRequest { entity: Some(GrantEntity { role: role(name), ..Default::default() }) };
    let shown = |grant: GrantEntity| {
        format!(
            "{} {}/{}",
            grant.grantor.unwrap().privilege.unwrap().name,
            grant.db_name,
            grant.object_name
        )
    };
    admin
        .ok::<_, SelectGrantResponse>("SelectGrant", request)
        .await
        .entities
        .into_iter()
        .map(shown)
        .collect()
}

#[tokio::test(flavor = "multi_thread")]
async fn a_role_gets_no_more_than_its_privileges_say() {
    let (_rig, admin, ada) = start().await;
    for privilege in ["Insert", "DescribeCollection"] {
        admin
            .fails(
                "OperatePrivilegeV2",
                grant(privilege),
                1100,
                "allows more than role `guest` was given",
            )
            .await;
    }
    admin.fails("OperatePrivilegeV2", grant("Fly"), 65_535, "not found the privilege name").await;
    admin
        .fails(
            "OperatePrivilegeV2",
            grant("ClusterAdmin"),
            1100,
            "should be * for the cluster level",
        )
        .await;
    assert_eq!((may(&ada).await, granted(&admin, "guest").await.len()), ([false, false], 0));
    let steps = [
        (grant("Search"), [true, false]),
        (grant("DescribeCollection"), [true, false]),
        (grant("CollectionReadWrite"), [true, true]),
        (revoke("Search"), [true, true]),
        (grant("Query"), [true, true]),
        (revoke("CollectionReadWrite"), [true, false]),
        (revoke("Query"), [false, false]),
        (revoke("Query"), [false, false]),
    ];
    for (request, expected) in steps {
        admin.done("OperatePrivilegeV2", request.clone()).await;
        assert_eq!(may(&ada).await, expected, "{request:?}");
    }
    assert_eq!(granted(&admin, "guest").await, ["DescribeCollection default/c"]);
    assert_eq!(granted(&admin, "writer").await, ["CollectionReadWrite */*"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_change_of_a_group_reaches_its_roles() {
    let (_rig, admin, ada) = start().await;
    let change = |r#type, names: &[&str]| OperatePrivilegeGroupRequest {
        group_name: "own".into(),
        privileges: names.iter().map(|name| PrivilegeEntity { name: (*name).into() }).collect(),
        r#type,
    };
    admin
        .done("CreatePrivilegeGroup", CreatePrivilegeGroupRequest { group_name: "own".into() })
        .await;
    admin.done("OperatePrivilegeV2", grant("own")).await;
    admin.done("OperatePrivilegeGroup", change(0, &["Query"])).await;
    admin.fails("OperatePrivilegeGroup", change(0, &["Insert"]), 1100, "allows more").await;
    assert_eq!(may(&ada).await, [true, false]);
    admin.done("OperatePrivilegeGroup", change(0, &["Insert", "Delete"])).await;
    assert_eq!(may(&ada).await, [true, true]);
    admin.done("OperatePrivilegeGroup", change(1, &["Delete"])).await;
    assert_eq!(may(&ada).await, [true, false]);
    let listed: ListPrivilegeGroupsResponse =
        admin.ok("ListPrivilegeGroups", ListPrivilegeGroupsRequest {}).await;
    assert_eq!(listed.privilege_groups[0].privileges, change(0, &["Insert", "Query"]).privileges);

    let group = || DropPrivilegeGroupRequest { group_name: "own".into() };
    admin.fails("DropPrivilegeGroup", group(), 1100, "is used by role [guest]").await;
    let guest = |force_drop| DropRoleRequest { role_name: "guest".into(), force_drop };
    admin.fails("DropRole", guest(false), 1100, "it has privileges").await;
    admin.done("DropRole", guest(true)).await;
    admin.done("DropPrivilegeGroup", group()).await;
    admin.done("CreateRole", CreateRoleRequest { entity: role("guest") }).await;
    assert_eq!((may(&ada).await, granted(&admin, "guest").await.len()), ([false, false], 0));
}

#[tokio::test(flavor = "multi_thread")]
async fn passwords_are_changed_only_with_the_old_one() {
    let (rig, admin, ada) = start().await;
    admin
        .fails("CreateCredential", user("ada", PASSWORD), 65_535, "user already exists: ada")
        .await;
    admin.fails("CreateCredential", user("bob", "short"), 1100, "invalid password length").await;
    admin.fails("OperateUserRole", membership("bob", "guest"), 65_535, "not found the user").await;
    admin.done("CreateCredential", user("bob", PASSWORD)).await;
    let change = |name: &str, old: &str| UpdateCredentialRequest {
        username: name.into(),
        old_password: STANDARD.encode(old),
        new_password: STANDARD.encode("battery staple"),
        description: None,
    };
    let foreign = ada.status("UpdateCredential", change("bob", PASSWORD)).await.unwrap_err();
    assert_eq!(foreign.code(), tonic::Code::PermissionDenied);
    ada.done("UpdateCredential", change("ada", PASSWORD)).await;
    admin.done("UpdateCredential", change("bob", PASSWORD)).await;
    for token in ["ada:battery staple", "bob:battery staple"] {
        assert_eq!(may(&rig.milvus().with_token(token)).await, [false, false]);
    }
    admin
        .fails(
            "UpdateCredential",
            change("bob", PASSWORD),
            1400,
            "old password not correct for bob",
        )
        .await;

    for _ in 0..2 {
        admin.done("DeleteCredential", DeleteCredentialRequest { username: "bob".into() }).await;
    }
    let all: SelectUserResponse =
        admin.ok("SelectUser", SelectUserRequest { user: None, include_role_info: true }).await;
    let (user, roles) = (Some(UserEntity { name: "ada".into() }), Vec::from_iter(role("guest")));
    assert_eq!(all.results, [UserResult { user, roles, description: "about ada".into() }]);
}

/// The release before cannot read a note in the registry.
#[tokio::test(flavor = "multi_thread")]
async fn notes_on_roles_need_level_13_and_keep_older_releases_out() {
    let hold = async |rig: &Rig| {
        ClusterClient::new(rig.native()).hold_level(HoldLevelRequest { level: 12 }).await
    };
    let noted = CreateRoleRequest {
        entity: Some(RoleEntity { name: "noted".into(), description: "text".into() }),
    };
    let held = Rig::start().await;
    hold(&held).await.unwrap();
    held.milvus().done("CreateRole", CreateRoleRequest { entity: role("plain") }).await;
    held.milvus().fails("CreateRole", noted.clone(), 1100, "need feature level 13").await;

    let free = Rig::start().await;
    free.milvus().done("CreateRole", noted).await;
    let refused = hold(&free).await.unwrap_err();
    assert!(refused.message().contains("need level 13"), "{refused}");
    free.running.shutdown().await;
    let catalogue = std::fs::read_dir(free.directory.path().join("data/groups/0")).unwrap();
    let texts = catalogue.map(|file| {
        String::from_utf8_lossy(&std::fs::read(file.unwrap().path()).unwrap()).into_owned()
    });
    assert!(String::from_iter(texts).contains("notes and reserved ids"));
}
