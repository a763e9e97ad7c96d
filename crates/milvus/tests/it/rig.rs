//! Servers in this process, and a client that speaks as Milvus' clients do.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use prost::Message;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::sync::atomic::{AtomicU16, Ordering};
use std::time::Duration;
use tempfile::TempDir;
use tonic::transport::{Channel, Endpoint};
use vicinal_api::v1;
use vicinal_api::v1::access_client::AccessClient;
use vicinal_api::v1::cluster_client::ClusterClient;
use vicinal_config::Config;
use vicinal_milvus::proto::common::{KeyValuePair, Status};
use vicinal_milvus::proto::milvus::*;
use vicinal_milvus::proto::schema::{CollectionSchema, DataType, FieldSchema};
use vicinal_server::{Running, Server};
use vicinal_storage::{FileDisk, replace_file};
use vicinal_types::SystemClock;

/// A running server and its directory.
pub(crate) struct Rig {
    pub(crate) running: Running,
    pub(crate) directory: TempDir,
    /// Empty on an open server.
    pub(crate) admin_key: String,
    channel: Channel,
}

#[derive(Clone)]
pub(crate) struct Client {
    channel: Channel,
    headers: Vec<(&'static str, String)>,
}

/// The start of every answer but that of `GetComponentStates`.
#[derive(Message)]
struct Answer {
    #[prost(message, optional, tag = "1")]
    status: Option<Status>,
}

impl Rig {
    pub(crate) async fn start() -> Self {
        Self::start_with(|_| {}).await
    }

    pub(crate) async fn start_with(change: impl FnOnce(&mut Config)) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let mut config = Config::default();
        config.server.address.set_port(0);
        config.http.address.set_port(0);
        config.storage.directory = directory.path().join("data");
        config.storage.log_file_bytes = 1024 * 1024;
        config.storage.disk_reserve_bytes = 0;
        config.search.threads = 1;
        config.search.pin_threads = false;
        config.search.profile_machine = false;
        config.flush.workers = 1;
        config.flush.build_threads = 1;
        change(&mut config);
        let running = Server::start(config, Arc::new(SystemClock)).await.unwrap();
        let channel = connect(running.grpc_addr());
        Self { running, directory, admin_key: String::new(), channel }
    }

    /// A server that asks for credentials.
    pub(crate) async fn guarded() -> Self {
        let mut rig = Self::start().await;
        let (name, roles) = ("root".to_owned(), vec!["admin".to_owned()]);
        let request = v1::CreateKeyRequest { name, roles, ..Default::default() };
        let created = AccessClient::new(rig.native()).create_key(request).await;
        rig.admin_key = created.unwrap().into_inner().secret;
        rig
    }

    /// An open cluster that is whole.
    pub(crate) async fn three() -> Vec<Self> {
        let mut nodes = vec![Self::start_with(as_node).await];
        for _ in 1..3 {
            let invited = ClusterClient::new(nodes[0].native()).invite(v1::InviteRequest {}).await;
            let (token, host) = (invited.unwrap().into_inner().token, nodes[0].running.grpc_addr());
            let node = Self::start_with(|config| {
                as_node(config);
                config.cluster.join = vec![host.to_string()];
                config.cluster.token_file = config.storage.directory.with_file_name("token");
                replace_file(&FileDisk, &config.cluster.token_file, token.as_bytes()).unwrap();
            });
            nodes.push(node.await);
        }
        for node in &nodes {
            eventually("the cluster is whole", async || {
                let status = ClusterClient::new(node.native()).status(v1::StatusRequest {}).await;
                status.is_ok_and(|status| {
                    status.get_ref().is_whole && status.get_ref().nodes.len() == 3
                })
            })
            .await;
        }
        nodes
    }

    /// A client without credentials.
    pub(crate) fn milvus(&self) -> Client {
        Client::new(self.native())
    }

    /// The connection, for the clients of our own API.
    pub(crate) fn native(&self) -> Channel {
        self.channel.clone()
    }
}

impl Client {
    pub(crate) fn new(channel: Channel) -> Self {
        Self { channel, headers: Vec::new() }
    }

    /// The same client with a key, or with `user:password`.
    pub(crate) fn with_token(&self, token: &str) -> Self {
        self.with_header("authorization", STANDARD.encode(token))
    }

    pub(crate) fn in_database(&self, name: &str) -> Self {
        self.with_header("dbname", name.to_owned())
    }

    pub(crate) fn with_header(&self, name: &'static str, value: String) -> Self {
        let mut client = self.clone();
        client.headers.push((name, value));
        client
    }

    pub(crate) async fn call<Q: Message, A: Message + Default>(
        &self,
        rpc: &str,
        request: Q,
    ) -> Result<A, tonic::Status> {
        let path = format!("/milvus.proto.milvus.MilvusService/{rpc}");
        Ok(A::decode(self.exchange(&path, request.encode_to_vec()).await?).unwrap())
    }

    /// The answer of a request that must succeed.
    pub(crate) async fn ok<Q: Message, A: Message + Default>(&self, rpc: &str, request: Q) -> A {
        let (status, bytes) = self.status(rpc, request).await.unwrap();
        assert_eq!(status, Status::default(), "{rpc}");
        A::decode(bytes).unwrap()
    }

    pub(crate) async fn done<Q: Message>(&self, rpc: &str, request: Q) {
        self.ok(rpc, request).await
    }

    /// The status within the answer of a request that must fail.
    pub(crate) async fn refused<Q: Message>(&self, rpc: &str, request: Q) -> Status {
        let (status, _) = self.status(rpc, request).await.unwrap();
        assert!(status.code != 0 && status.error_code != 0, "{rpc} has succeeded");
        status
    }

    /// Asserts the code of a failure, and words of its reason.
    pub(crate) async fn fails<Q: Message>(&self, rpc: &str, request: Q, code: i32, words: &str) {
        let status = self.refused(rpc, request).await;
        assert!(status.code == code && status.reason.contains(words), "{rpc}, {words}: {status:?}");
    }

    /// The status within an answer, and the whole answer.
    pub(crate) async fn status<Q: Message>(
        &self,
        rpc: &str,
        request: Q,
    ) -> Result<(Status, Bytes), tonic::Status> {
        let path = format!("/milvus.proto.milvus.MilvusService/{rpc}");
        let bytes = self.exchange(&path, request.encode_to_vec()).await?;
        let status = match rpc {
            "GetComponentStates" => ComponentStates::decode(bytes.clone()).unwrap().status,
            // The first field of a bare status is a number.
            _ => match Answer::decode(bytes.clone()) {
                Ok(Answer { status: Some(status) }) => Some(status),
                Ok(_) | Err(_) => Status::decode(bytes.clone()).ok(),
            },
        };
        Ok((status.unwrap(), bytes))
    }

    /// Creates a collection with dynamic fields, indexes its vectors, and loads it.
    pub(crate) async fn create(&self, name: &str, fields: Vec<FieldSchema>) {
        self.create_as(CollectionSchema {
            enable_dynamic_field: true,
            ..schema(name, fields.clone())
        })
        .await;
        for field in fields.iter().filter(|field| field.data_type >= DataType::BinaryVector.into())
        {
            let is_float =
                !matches!(field.data_type(), DataType::BinaryVector | DataType::SparseFloatVector);
            let params: &[_] = if is_float { &[("metric_type", "L2")] } else { &[] };
            self.done("CreateIndex", index(name, &field.name, params)).await;
        }
        self.done("LoadCollection", load(name)).await;
    }

    pub(crate) async fn create_as(&self, schema: CollectionSchema) {
        self.done("CreateCollection", creation(&schema)).await;
    }

    pub(crate) async fn describe(&self, name: &str) -> DescribeCollectionResponse {
        let request =
            DescribeCollectionRequest { collection_name: name.into(), ..Default::default() };
        self.ok("DescribeCollection", request).await
    }

    /// Sends encoded bytes, so that tonic's generic code is compiled once.
    pub(crate) async fn exchange(
        &self,
        path: &str,
        message: Vec<u8>,
    ) -> Result<Bytes, tonic::Status> {
        let mut request = tonic::Request::new(message);
        for (name, value) in &self.headers {
            request.metadata_mut().insert(*name, value.parse().unwrap());
        }
        let mut grpc =
            tonic::client::Grpc::new(self.channel.clone()).max_decoding_message_size(usize::MAX);
        grpc.ready().await.unwrap();
        Ok(grpc
            .unary(request, path.parse().unwrap(), vicinal_milvus::Undecoded)
            .await?
            .into_inner())
    }
}

pub(crate) fn connect(address: SocketAddr) -> Channel {
    Endpoint::try_from(format!("http://{address}")).unwrap().connect_lazy()
}

/// Waits until `holds` says yes.
pub(crate) async fn eventually(what: &str, mut holds: impl AsyncFnMut() -> bool) {
    let waiting = async {
        while !holds().await {
            tokio::time::sleep(Duration::from_millis(25)).await;
        }
    };
    let waited = tokio::time::timeout(Duration::from_secs(90), waiting).await;
    assert!(waited.is_ok(), "waited in vain until {what}");
}

pub(crate) fn pairs(all: &[(&str, &str)]) -> Vec<KeyValuePair> {
    all.iter()
        .map(|(key, value)| KeyValuePair { key: (*key).into(), value: (*value).into() })
        .collect()
}

/// A VARCHAR has up to 64 bytes.
pub(crate) fn field(name: &str, data_type: DataType) -> FieldSchema {
    let type_params =
        pairs(if data_type == DataType::VarChar { &[("max_length", "64")] } else { &[] });
    FieldSchema {
        name: name.into(),
        data_type: data_type.into(),
        type_params,
        ..Default::default()
    }
}

pub(crate) fn key(name: &str, data_type: DataType) -> FieldSchema {
    FieldSchema { is_primary_key: true, ..field(name, data_type) }
}

pub(crate) fn vector(name: &str, dim: usize) -> FieldSchema {
    FieldSchema {
        type_params: pairs(&[("dim", &dim.to_string())]),
        ..field(name, DataType::FloatVector)
    }
}

pub(crate) fn schema(name: &str, fields: Vec<FieldSchema>) -> CollectionSchema {
    CollectionSchema { name: name.into(), fields, ..Default::default() }
}

pub(crate) fn creation(schema: &CollectionSchema) -> CreateCollectionRequest {
    let (collection_name, schema) = (schema.name.clone(), schema.encode_to_vec().into());
    CreateCollectionRequest { collection_name, schema, ..Default::default() }
}

pub(crate) fn index(collection: &str, field: &str, params: &[(&str, &str)]) -> CreateIndexRequest {
    CreateIndexRequest {
        collection_name: collection.into(),
        field_name: field.into(),
        extra_params: pairs(params),
        ..Default::default()
    }
}

pub(crate) fn load(collection: &str) -> LoadCollectionRequest {
    LoadCollectionRequest { collection_name: collection.into(), ..Default::default() }
}

/// Gives a node addresses that no other test takes. All of 127/8 is loopback, so each process has
/// an IP address of its own.
pub(crate) fn as_node(config: &mut Config) {
    static NEXT_PORT: AtomicU16 = AtomicU16::new(20_000);
    let [low, middle, high, _] = std::process::id().to_le_bytes();
    let ip = Ipv4Addr::new(127, high + 1, middle, low);
    let address = || SocketAddr::from((ip, NEXT_PORT.fetch_add(1, Ordering::Relaxed)));
    config.server.address = address();
    config.http.address = address();
    config.cluster.address = address().to_string();
}
