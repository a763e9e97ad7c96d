//! A server that asks for credentials.

#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

mod audit;
mod callers;
mod feed;
mod forwarded;
mod golden;
mod golden_standby;
mod history;
mod json;
mod multiplexed;
mod names;
mod rights;
mod row_rules;
mod sessions;
mod streams;
mod tenants;
mod tls;
mod traces;
mod withdrawn;

use crate::json::Web;
use crate::serving::{TestServer, config, connect};
use std::path::Path;
use std::sync::Arc;
use vicinal_client::proto::{self as v1, Right};
use vicinal_client::{Client, ClientBuilder, Code, Retry};
use vicinal_config::Config;
use vicinal_server::Server;
use vicinal_storage::{FileDisk, replace_file};
use vicinal_types::Clock;

/// A server with ten rows in `docs`, an empty collection `others` and the admin key `root`.
struct Guarded {
    server: TestServer,
    admin: Client,
}

impl Guarded {
    async fn start(clock: Arc<dyn Clock>, change: impl FnOnce(&mut Config)) -> Self {
        let directory = tempfile::tempdir().expect("a directory");
        let mut config = config(&directory);
        change(&mut config);
        let running = Server::start(config, clock).await.expect("a server");
        let server = TestServer { channel: connect(running.grpc_addr()), running, directory };
        server.create("docs").await;
        server.create("others").await;
        server.insert(0..10).await;
        let open = client(&server, Client::builder()).await;
        let key = open.create_key(new_key("root", "admin")).await.expect("the first key");
        Self { admin: client(&server, Client::builder().key(key)).await, server }
    }

    async fn with_key(&self, key: &str) -> Client {
        client(&self.server, Client::builder().key(key)).await
    }

    async fn grant(&self, role: &str, grant: v1::Grant) {
        let request = v1::GrantRightRequest { role: role.into(), grant: Some(grant) };
        self.admin.grant(request).await.expect("granted");
    }

    /// A caller of the HTTP port with a new key.
    async fn web(&self, name: &str, grant: v1::Grant) -> Web {
        self.server.web().key(&self.key(name, &[grant]).await)
    }

    /// Makes a key and a role of one name.
    async fn key(&self, name: &str, grants: &[v1::Grant]) -> String {
        for grant in grants {
            self.grant(name, grant.clone()).await;
        }
        let mut request = new_key(name, name);
        request.roles.truncate(grants.len());
        self.admin.create_key(request).await.expect("a key")
    }
}

async fn client(server: &TestServer, builder: ClientBuilder) -> Client {
    let address = server.running.grpc_addr().to_string();
    builder.retry(Retry::NEVER).connect(&address).await.expect("a connection")
}

fn new_key(name: &str, role: &str) -> v1::CreateKeyRequest {
    v1::CreateKeyRequest { name: name.into(), roles: vec![role.into()], ..Default::default() }
}

fn on(right: Right, scope: &str) -> v1::Grant {
    v1::Grant { right: right.into(), scope: scope.into(), rows: None }
}

fn write_file(path: &Path, text: &str) {
    replace_file(&FileDisk, path, text.as_bytes()).expect("the folder is writable");
}

#[track_caller]
fn fails<T: std::fmt::Debug>(outcome: vicinal_client::Result<T>, code: Code, expected: &str) {
    let error = outcome.expect_err(expected);
    assert!(error.code() == code && error.to_string().contains(expected), "{error:?}");
}
