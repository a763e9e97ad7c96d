//! Every RPC of the descriptors and every route, against callers who lack its right.

use super::{Guarded, fails, on};
use crate::serving::docs;
use bytes::{Buf as _, BufMut as _};
use prost::Message as _;
use prost_types::{DescriptorProto, FileDescriptorSet};
use std::sync::Arc;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tonic::codec::{Codec, DecodeBuf, Decoder, EncodeBuf, Encoder};
use tonic::{Code, Request, Status};
use vicinal_api::v1 as wire;
use vicinal_client::proto::{self as v1, Right};
use vicinal_types::SystemClock;

/// These answer a caller with the right elsewhere, but leave `docs` out.
pub(super) const LISTS: [&str; 5] =
    ["ListCollections", "ListAliases", "ListDatabases", "ListSnapshots", "Stats"];

/// These change the role of a database. It is not that of `docs`, which must go on taking writes.
pub(super) const ROLES: [&str; 4] = ["Promote", "Demote", "Follow", "ReportProgress"];

/// The manual's table, written apart from the server's. A new RPC fails here until it is added.
pub(super) fn needed(service: &str, method: &str) -> Right {
    match (service, method) {
        ("Access", "WhoAmI" | "ChangePassword" | "RenewExport") => Right::Unspecified,
        ("Cluster", "Route") | ("History", "Changes") => Right::Read,
        ("Standby", "DescribeStandby" | "GetNotes" | "DescribeTableSync") => Right::Read,
        ("Standby", "ReportTableSync") => Right::Write,
        ("Standby", "ExportAccess" | "MirrorAccess") => Right::Admin,
        ("Standby", _) => Right::Manage,
        ("Access" | "Cluster", _)
        | (_, "ClaimStore" | "Windows" | "Slow" | "Findings" | "Profile") => Right::Admin,
        (_, "Search" | "SearchBatch" | "Explain" | "Get" | "Count" | "Scroll" | "Aggregate")
        | (_, "Analyze" | "Export" | "DescribeCollection" | "ListCollections" | "ListAliases") => {
            Right::Read
        }
        ("Search", "Map") | ("Rows", "ListTenants") | (_, "ListDatabases" | "ListModels") => {
            Right::Read
        }
        ("Rows", "Embed") | (_, "CountTokens") => Right::Write,
        (_, "Insert" | "Upsert" | "Update" | "Delete" | "DropTenant" | "Flush") => Right::Write,
        ("Collections" | "Snapshots" | "Store" | "Trials" | "History", _) | (_, "Stats") => {
            Right::Manage
        }
        _ => panic!("say which right {service}.{method} needs"),
    }
}

/// Sends bytes as they are, and reads answers as text.
struct Raw;

impl Codec for Raw {
    type Encode = Vec<u8>;
    type Decode = String;
    type Encoder = Self;
    type Decoder = Self;

    fn encoder(&mut self) -> Self {
        Self
    }

    fn decoder(&mut self) -> Self {
        Self
    }
}

impl Encoder for Raw {
    type Item = Vec<u8>;
    type Error = Status;

    fn encode(&mut self, item: Vec<u8>, into: &mut EncodeBuf<'_>) -> Result<(), Status> {
        into.put_slice(&item);
        Ok(())
    }
}

impl Decoder for Raw {
    type Item = String;
    type Error = Status;

    fn decode(&mut self, from: &mut DecodeBuf<'_>) -> Result<Option<String>, Status> {
        Ok(Some(String::from_utf8_lossy(&from.copy_to_bytes(from.remaining())).into_owned()))
    }
}

impl Guarded {
    async fn send(&self, path: &str, message: &[u8], key: Option<&String>) -> Result<String, Code> {
        let mut request = Request::new(message.to_vec());
        if let Some(key) = key {
            request
                .metadata_mut()
                .insert("authorization", format!("Bearer {key}").parse().unwrap());
        }
        let mut client = tonic::client::Grpc::new(self.server.channel.clone());
        client.ready().await.expect("a connection");
        let answer = client.unary(request, path.parse().unwrap(), Raw).await;
        answer.map(tonic::Response::into_inner).map_err(|status| status.code())
    }

    pub(super) async fn snapshot(&self, collection: &str) -> String {
        let request = v1::CreateSnapshotRequest {
            collections: vec![collection.into()],
            ..Default::default()
        };
        self.admin.create_snapshot(request, |_| {}).await.expect("a snapshot").id
    }

    /// Asks the HTTP port under a name that is not one of loopback.
    async fn get(&self, path: &str, key: Option<&String>) -> String {
        let header = key.map(|key| format!("Authorization: Bearer {key}\r\n")).unwrap_or_default();
        let request = format!("GET {path} HTTP/1.0\r\nHost: db.test\r\n{header}\r\n");
        let mut stream =
            tokio::net::TcpStream::connect(self.server.running.http_addr()).await.unwrap();
        stream.write_all(request.as_bytes()).await.unwrap();
        let mut answer = String::new();
        stream.read_to_string(&mut answer).await.unwrap();
        answer.split(' ').nth(1).expect("a status").to_owned()
    }
}

/// Fills the fields of a request that name its object.
fn about_docs(message: &DescriptorProto, snapshot: &str) -> Vec<u8> {
    let mut bytes = Vec::new();
    for field in &message.field {
        let value = match field.name() {
            "collection" | "collections" | "new_name" => b"docs".to_vec(),
            "database" if message.name().ends_with("DatabaseRequest") => b"docs".to_vec(),
            "database" if ROLES.contains(&message.name().trim_end_matches("Request")) => {
                b"site".to_vec()
            }
            "alias" => b"current".to_vec(),
            "snapshot" => snapshot.into(),
            "spec" => docs("docs").encode_to_vec(),
            "search" => crate::serving::nearest(0.0, 1).encode_to_vec(),
            "column" if field.type_name.is_some() => docs("docs").columns[0].encode_to_vec(),
            _ => continue,
        };
        prost::encoding::bytes::encode(field.number().unsigned_abs(), &value, &mut bytes);
    }
    bytes
}

#[tokio::test]
async fn every_rpc_refuses_nobody_a_lower_right_and_the_right_elsewhere() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    let none = it.key("none", &[]).await;
    let (mut everywhere, mut here) = (vec![none.clone()], vec![none]);
    for right in [Right::Read, Right::Write, Right::Manage, Right::Admin] {
        everywhere.push(it.key(&format!("all{right:?}"), &[on(right, "*")]).await);
        let scope = if right == Right::Admin { "*" } else { "docs" };
        let grants = [scope, "current", "docs/*", "site/*"].map(|to| on(right, to));
        here.push(it.key(&format!("here{right:?}"), &grants).await);
    }
    let elsewhere =
        it.key("else", &["others", "shop/*", "shop/docs"].map(|to| on(Right::Admin, to))).await;
    let apply = wire::ApplyCollectionRequest { spec: Some(docs("docs")), ..Default::default() }
        .encode_to_vec();
    let (files, mut walked) =
        (FileDescriptorSet::decode(vicinal_api::DESCRIPTORS).unwrap().file, 0);
    for service in files.iter().flat_map(|file| &file.service) {
        for method in &service.method {
            it.send("/vicinal.v1.Collections/ApplyCollection", &apply, here.last()).await.unwrap();
            it.admin.set_alias("current", "docs").await.unwrap();
            if method.name() == "ListDatabases" {
                it.admin.create_database("docs").await.unwrap();
            }
            let snapshot = if service.name() == "Snapshots" {
                it.snapshot("docs").await
            } else {
                String::new()
            };
            let mut messages = files.iter().flat_map(|file| &file.message_type);
            let input =
                messages.find(|of| method.input_type().rsplit('.').next() == Some(of.name()));
            let message = about_docs(input.unwrap(), &snapshot);
            let path = format!("/vicinal.v1.{}/{}", service.name(), method.name());
            let send = |key| it.send(&path, &message, key);
            let right = needed(service.name(), method.name()) as usize;
            assert_eq!(send(None).await, Err(Code::Unauthenticated), "{path}");
            for lower in everywhere[..right].iter().chain(&here[..right]) {
                assert_eq!(send(Some(lower)).await, Err(Code::PermissionDenied), "{path}");
            }
            let (far, near) = (send(Some(&elsewhere)).await, send(Some(&here[right])).await);
            let kept_out = [Code::PermissionDenied, Code::Unauthenticated, Code::Unimplemented];
            assert!(!kept_out.map(Err).contains(&near), "{path}: {near:?}");
            if LISTS.contains(&method.name()) {
                assert!(!far.unwrap().contains("docs") && near.unwrap().contains("docs"), "{path}");
            } else if right > 0 && method.name() != "DescribeStandby" {
                assert_eq!(far, Err(Code::PermissionDenied), "{path}");
            }
            walked += 1;
        }
    }
    assert!(walked >= 50, "{walked}");
}

#[tokio::test]
async fn routes_and_reflection_pass_the_same_check() {
    let it = Guarded::start(Arc::new(SystemClock), |_| {}).await;
    let (none, reader) = (it.key("none", &[]).await, it.key("all", &[on(Right::Read, "*")]).await);
    let partial = it.key("some", &[on(Right::Admin, "default/*")]).await;
    let ruled =
        it.key("ruled", &[v1::Grant { rows: Some("id = 1".into()), ..on(Right::Read, "*") }]).await;
    assert_eq!(it.get("/metrics", None).await, "401");
    for (key, status) in [(&none, "403"), (&partial, "403"), (&ruled, "403"), (&reader, "200")] {
        assert_eq!(it.get("/metrics", Some(key)).await, status);
    }
    for (path, status) in [("/healthz", "200"), ("/readyz", "200"), ("/metrics/", "404")] {
        assert_eq!(it.get(path, None).await, status);
    }
    assert_eq!(it.server.http("/metrics").await.0, 200, "open on loopback");
    for version in ["v1", "v1alpha"] {
        let path = format!("/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo");
        let list_services = |key| it.send(&path, &[0x3a, 0], key);
        assert_eq!(list_services(None).await, Err(Code::Unauthenticated));
        assert_eq!(list_services(Some(&none)).await, Err(Code::PermissionDenied));
        assert!(list_services(Some(&partial)).await.unwrap().contains("vicinal.v1.Access"));
    }
    assert!(it.send("/grpc.health.v1.Health/Check", &[], None).await.is_ok());
    assert_eq!(it.send("/vicinal.v1.Rows/New", &[], Some(&reader)).await, Err(Code::Unimplemented));
}

#[tokio::test]
async fn aliases_and_snapshots_open_no_other_collection() {
    let it =
        Guarded::start(Arc::new(SystemClock), |config| config.snapshots.other_stores = true).await;
    let key = it.key("m", &["others", "mine", "copy"].map(|name| on(Right::Manage, name))).await;
    let (manager, denied) = (it.with_key(&key).await, Code::PermissionDenied);
    fails(manager.set_alias("mine", "docs").await, denied, "default/docs");
    fails(manager.set_alias("theirs", "others").await, denied, "default/theirs");
    it.admin.set_alias("mine", "docs").await.unwrap();
    fails(manager.collection("mine").count().await, denied, "default/mine");
    fails(manager.collection("mine").drop_column("word").await, denied, "default/mine");
    fails(manager.collection("absent").count().await, denied, "default/absent");
    fails(manager.collection("copy").count().await, Code::NotFound, "copy");
    fails(manager.create_snapshot(Default::default(), |_| {}).await, denied, "default/*");
    let store = it.server.directory.path().join("store");
    fails(manager.list_snapshots(store.to_str().unwrap()).await, denied, "`admin`");
    let restore = async |of: &str, collection: &str, into: &str| {
        let (snapshot, collection, into_collection) =
            (it.snapshot(of).await, collection.into(), into.into());
        let request = v1::RestoreSnapshotRequest {
            snapshot,
            collection,
            into_collection,
            ..Default::default()
        };
        manager.restore_snapshot(request, |_| {}).await
    };
    fails(restore("docs", "docs", "copy").await, denied, "default/docs");
    fails(restore("others", "others", "theirs").await, denied, "default/theirs");
    fails(restore("others", "", "").await, denied, "`admin`");
    restore("others", "others", "copy").await.expect("both names are the manager's");
}
