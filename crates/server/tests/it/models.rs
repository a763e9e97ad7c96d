//! Columns with a model, against a mock of its endpoint.

#![expect(clippy::unwrap_used, reason = "a failure in a helper is a failure of its test")]

mod agents;
mod faults;
mod filling;
mod guards;
mod mock;
mod providers;
mod searches;
mod writes;

use crate::cluster::eventually;
use crate::json::{Answer, Web};
use crate::serving::TestServer;
use mock::{Mock, Reply, vector};
use serde_json::{Value, json};
use tokio::task::JoinHandle;
use vicinal_config::ModelConfig;

/// A server with the model `mini`, and the collection `docs` of [`declaration`].
struct Rig {
    server: TestServer,
    web: Web,
    mock: Mock,
}

/// A model that is asked once, and is waited for even on a busy machine.
fn settings(mock: &Mock) -> ModelConfig {
    mock.settle();
    ModelConfig {
        url: mock.url(),
        model: "Mini".into(),
        attempts: 1,
        query_timeout_ms: 90_000,
        ..Default::default()
    }
}

/// The vector column `v` is embedded from `body`.
fn declaration() -> Value {
    json!({
        "vectors": [embedded("v")],
        "columns": [
            { "name": "body", "type": "string", "nullable": true },
            { "name": "year", "type": "int64", "nullable": true },
        ],
    })
}

fn embedded(name: &str) -> Value {
    let embed = json!({ "model": "mini", "from": "body" });
    json!({ "name": name, "dimension": 4, "metric": "l2", "nullable": true, "embed": embed })
}

/// A write of rows with these texts, numbered from `first`.
fn rows<T: AsRef<str>>(first: usize, texts: impl IntoIterator<Item = T>) -> Value {
    let row = |(id, text): (usize, T)| json!({ "id": id, "body": text.as_ref() });
    json!({ "rows": Value::from_iter((first..).zip(texts).map(row)) })
}

impl Rig {
    async fn start() -> Self {
        Self::start_with(|_| {}).await
    }

    async fn start_with(change: impl FnOnce(&mut ModelConfig)) -> Self {
        let mock = Mock::start();
        let mut model = settings(&mock);
        change(&mut model);
        let server =
            TestServer::start_with(|config| config.models = [("mini".into(), model)].into()).await;
        let web = server.web();
        web.declare("docs", declaration()).await;
        Self { server, web, mock }
    }
}

impl Web {
    async fn try_to_declare(&self, name: &str, declaration: &Value) -> Answer {
        self.send(&format!("PUT /v1/collections/{name}"), declaration.to_string()).await
    }

    /// Calls an RPC with the JSON of its message.
    async fn call(&self, rpc: &str, message: Value) -> Answer {
        self.send(&format!("POST /vicinal.v1.{rpc}"), message.to_string()).await
    }

    /// All rows with all columns, by id.
    async fn all(&self, collection: &str) -> Vec<Value> {
        let asked = json!({ "columns": ["**"], "limit": 1000, "order_by": "id" });
        serde_json::from_value(self.ok(&format!("{collection}/scroll"), asked).await["rows"].take())
            .unwrap()
    }

    /// Asserts that each row has the vector of its text, and returns how many have one.
    async fn check_vectors(&self, collection: &str, column: &str) -> usize {
        let all = self.all(collection).await;
        for row in &all {
            let text = row["body"].as_str().filter(|text| !text.trim().is_empty());
            assert_eq!(row[column], text.map_or(Value::Null, vector), "{row}");
        }
        all.iter().filter(|row| !row[column].is_null()).count()
    }
}

/// Starts a request, and returns when the model holds its first call. Later calls are answered.
async fn held(
    mock: &Mock,
    request: impl Future<Output = Answer> + Send + 'static,
) -> JoinHandle<Answer> {
    let mut first = Some(Reply::Held);
    mock.take();
    mock.reply(move |_| first.take().unwrap_or(Reply::Right));
    let running = tokio::spawn(request);
    eventually("the model is called", async || mock.count() > 0).await;
    running
}
