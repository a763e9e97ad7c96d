//! Credentials, and the right of every RPC.

use crate::protocol::{methods, request_of};
use crate::rig::{Client, Rig, key, load, vector};
use prost::Message;
use prost_types::MethodDescriptorProto;
use tonic::Code;
use vicinal_api::v1::{self, Right};
use vicinal_gate::{Requirement, Rpc};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::DataType;

/// Calls an RPC of our own API as the admin.
async fn manage<A: Message + Default>(rig: &Rig, rpc: &str, request: impl Message) -> A {
    let admin = rig.milvus().with_header("authorization", format!("Bearer {}", rig.admin_key));
    let answer = admin.exchange(&format!("/vicinal.v1.{rpc}"), request.encode_to_vec()).await;
    A::decode(answer.unwrap()).unwrap()
}

/// A client with a new key that has one grant.
async fn granted(rig: &Rig, name: &str, right: Right, scope: &str, rows: Option<&str>) -> Client {
    let grant =
        v1::Grant { right: right.into(), scope: scope.into(), rows: rows.map(str::to_owned) };
    let () = manage(
        rig,
        "Access/GrantRight",
        v1::GrantRightRequest { role: name.into(), grant: Some(grant), history: false },
    )
    .await;
    let request =
        v1::CreateKeyRequest { name: name.into(), roles: vec![name.into()], ..Default::default() };
    let key: v1::CreateKeyResponse = manage(rig, "Access/CreateKey", request).await;
    rig.milvus().with_token(&key.secret)
}

async fn with_docs() -> (Rig, Client) {
    let rig = Rig::guarded().await;
    let admin = rig.milvus().with_token(&rig.admin_key);
    admin.create("docs", vec![key("id", DataType::Int64), vector("v", 2)]).await;
    (rig, admin)
}

/// A request that names `docs` wherever it has a collection, and that passes the checks of its form.
/// None if it has no collection.
fn about_docs(method: &MethodDescriptorProto) -> Option<Vec<u8>> {
    let (mut bytes, mut has_collection) = (Vec::new(), false);
    for field in request_of(method).field {
        let value: &[u8] = match field.name() {
            "collection_name" | "collectionName" | "collection_names" | "oldName" => b"docs",
            "alias" | "newName" | "index_name" | "name" | "target_collection_name" => b"other",
            "delete_keys" => b"warmup",
            "requests" => b"",
            "action" => b"\x12\x00",
            _ => continue,
        };
        has_collection |= value == b"docs";
        prost::encoding::bytes::encode(field.number().cast_unsigned(), &value.to_vec(), &mut bytes);
    }
    has_collection.then_some(bytes)
}

async fn code(client: &Client, rpc: &str, request: Vec<u8>) -> Code {
    let answer =
        client.exchange(&format!("/milvus.proto.milvus.MilvusService/{rpc}"), request).await;
    answer.map_or_else(|refusal| refusal.code(), |_| Code::Ok)
}

#[tokio::test]
async fn every_rpc_needs_its_right_on_its_collection() {
    let (rig, admin) = with_docs().await;
    let mut ladder = vec![granted(&rig, "reads", Right::Read, "docs", None).await];
    ladder.push(granted(&rig, "writes", Right::Write, "docs", None).await);
    ladder.push(granted(&rig, "manages", Right::Manage, "docs", None).await);
    let neighbor = granted(&rig, "neighbor", Right::Manage, "other", None).await;
    for (rpc, _) in vicinal_milvus::rpcs() {
        for stranger in [rig.milvus(), rig.milvus().with_token("vk_wrong")] {
            assert_eq!(code(&stranger, rpc, Vec::new()).await, Code::Unauthenticated, "{rpc}");
        }
    }
    for method in methods() {
        let (name, request) = (method.name(), about_docs(&method));
        let rpc = Rpc::named(&format!("Milvus.{name}")).unwrap();
        if rpc.requirement() == Requirement::SignIn {
            assert_ne!(code(&ladder[0], name, Vec::new()).await, Code::Unauthenticated, "{name}");
            continue;
        }
        let too_low = ["read", "write", "manage", "admin"]
            .iter()
            .position(|right| *right == rpc.right().name());
        for client in &ladder[..too_low.unwrap()] {
            let request = request.clone().unwrap_or_default();
            assert_eq!(code(client, name, request).await, Code::PermissionDenied, "{name}");
        }
        // Lists leave out what the caller may not see.
        let is_list = matches!(name, "ShowCollections" | "ListRestoreSnapshotJobs");
        if let Some(request) = request.filter(|_| !is_list) {
            assert_eq!(code(&neighbor, name, request).await, Code::PermissionDenied, "{name}");
        }
    }
    let listed: ShowCollectionsResponse = neighbor.ok("ShowCollections", ()).await;
    assert_eq!(listed.collection_names, [""; 0]);
    let by_id = DescribeCollectionRequest {
        collection_id: admin.describe("docs").await.collection_id,
        ..Default::default()
    };
    neighbor.fails("DescribeCollection", by_id, 100, "collection not found").await;
}

#[tokio::test]
async fn reader_with_a_row_rule_loads_only_what_is_loaded() {
    let (rig, admin) = with_docs().await;
    let reader = granted(&rig, "tenant", Right::Read, "docs", Some("id < 5")).await;
    reader.done("Connect", ()).await;
    reader.in_database("default").done("Connect", ()).await;
    assert_eq!(reader.describe("docs").await.collection_name, "docs");
    reader
        .done(
            "DescribeIndex",
            DescribeIndexRequest { collection_name: "docs".into(), ..Default::default() },
        )
        .await;
    reader.done("LoadCollection", load("docs")).await;
    admin.done("ReleaseCollection", load("docs")).await;
    let refusal = reader.call::<_, ()>("LoadCollection", load("docs")).await.unwrap_err();
    assert_eq!(refusal.code(), Code::PermissionDenied);
}

#[tokio::test]
async fn password_may_hold_a_colon() {
    let (rig, _) = with_docs().await;
    let password = Some("long:password".to_owned());
    let user = v1::CreateUserRequest { name: "ada".into(), password, ..Default::default() };
    let () = manage(&rig, "Access/CreateUser", user).await;
    rig.milvus().with_token("ada:long:password").done("Connect", ()).await;
    for wrong in ["ada:long", "ada", "a.b.c", ""] {
        let client = rig.milvus().with_token(wrong);
        assert_eq!(code(&client, "Connect", Vec::new()).await, Code::Unauthenticated, "{wrong}");
    }
    // Our own paths ask for a scheme, as before.
    let ours = rig.milvus().with_token(&rig.admin_key);
    let refusal = ours.exchange("/vicinal.v1.Access/WhoAmI", Vec::new()).await.unwrap_err();
    assert_eq!(refusal.code(), Code::Unauthenticated);
}
