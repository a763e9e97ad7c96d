//! Connections and the calls on them.

use crate::call::Call;
use crate::codec::DynamicCodec;
use crate::error;
use crate::key_line::KeyLine;
use crate::message::{self, Answer};
use crate::routing;
use crate::runtime::ProcessBound;
use crate::shape::{POOL, Shape};
use prost_reflect::{DynamicMessage, Kind, MethodDescriptor, Value};
use pyo3::prelude::*;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tonic::codegen::http::uri::PathAndQuery;
use vicinal_client::{Aim, Answers, Client, ClientBuilder, Failed, Retry, detailed, proto};

/// The methods of the API, by names like `Rows/Count`.
static ROUTES: LazyLock<HashMap<String, Route>> = LazyLock::new(|| {
    let mut routes = HashMap::new();
    for service in POOL.services() {
        for method in service.methods() {
            routes.insert(format!("{}/{}", service.name(), method.name()), Route::new(&method));
        }
    }
    routes
});

/// A connection to a server or a cluster. It is made again when it breaks.
#[pyclass(frozen, module = "vicinal._native")]
pub(crate) struct Connection(ProcessBound<Client>);

/// The answers of a streaming call.
#[pyclass(frozen, module = "vicinal._native")]
pub(crate) struct Stream {
    shape: &'static Shape,
    answers: ProcessBound<Arc<tokio::sync::Mutex<Answers<DynamicMessage>>>>,
}

/// The attributes of `vicinal._settings.Settings`.
#[derive(FromPyObject)]
pub(crate) struct Settings {
    address: String,
    database: String,
    timeout: Option<f64>,
    retries: u32,
    key: Option<Secret>,
    user: Option<String>,
    password: Option<Secret>,
    ca: Option<String>,
    certificate: Option<String>,
    certificate_key: Option<Secret>,
    allow_plaintext: bool,
    consistency: Option<String>,
    balance: Option<String>,
    hedge_percent: Option<u32>,
    discover: Option<bool>,
    compress: bool,
    connections: usize,
    keep_alive: Option<f64>,
    multiplex: bool,
}

/// A text without `Debug`, so that it cannot be printed by accident.
#[derive(FromPyObject)]
struct Secret(String);

struct Route {
    request: &'static Shape,
    answer: &'static Shape,
    is_stream: bool,
    path: PathAndQuery,
    purpose: Purpose,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Purpose {
    Write,
    Read,
    /// A single search, which may be hedged.
    Search,
    Other,
}

/// Returns a call whose result is a connection. `keys` takes the place of a fixed key.
#[pyfunction]
#[pyo3(signature = (settings, keys = None))]
pub(crate) fn connect(
    py: Python<'_>,
    settings: Settings,
    keys: Option<&KeyLine>,
) -> PyResult<Call> {
    // Taken first, so that its thread also ends after a failure.
    let asking = keys.and_then(KeyLine::take_other_end);
    let duration = |name, seconds: Option<f64>| {
        let duration = seconds.map(Duration::try_from_secs_f64).transpose();
        duration.map_err(|error| error::invalid(py, format!("`{name}`: {error}")))
    };
    let timeout = duration("timeout", settings.timeout)?;
    let retry = Retry { retries: settings.retries, ..Retry::default() };
    let builder = Client::builder().database(&settings.database).timeout(timeout).retry(retry);
    let builder = builder
        .keep_alive(duration("keep_alive", settings.keep_alive)?)
        .multiplex(settings.multiplex);
    let mut builder = for_cluster(builder.connections(settings.connections), &settings);
    if settings.compress {
        builder = builder.compress();
    }
    if let Some(Secret(key)) = settings.key {
        builder = builder.key(key);
    }
    if let Some(asking) = asking {
        builder = builder.key_from(move || asking.ask());
    }
    if let Some((user, Secret(password))) = settings.user.zip(settings.password) {
        builder = builder.password(user, password);
    }
    if let Some(pem) = settings.ca {
        builder = builder.ca(pem);
    }
    if let Some(chain) = &settings.certificate {
        builder = builder
            .certificate(chain, settings.certificate_key.as_ref().map_or(chain, |key| &key.0));
    }
    if settings.allow_plaintext {
        builder = builder.allow_plaintext();
    }
    Ok(Call::new(async move {
        match builder.connect(&settings.address).await {
            Ok(client) => Ok(Connection(ProcessBound::new(client))),
            Err(error) => {
                let mut failure = Failed::from(error);
                // Nothing was sent yet.
                failure.may_be_applied = false;
                Err(failure)
            }
        }
    }))
}

/// Adds the settings for a cluster. Python has checked their names.
fn for_cluster(mut builder: ClientBuilder, settings: &Settings) -> ClientBuilder {
    let name =
        |prefix, name: &Option<String>| Some(format!("{prefix}_{}", name.as_ref()?.to_uppercase()));
    if let Some(name) = name("CONSISTENCY", &settings.consistency) {
        builder = builder.consistency(proto::Consistency::from_str_name(&name).expect("a level"));
    }
    if let Some(name) = name("BALANCE", &settings.balance) {
        builder = builder.balance(proto::Balance::from_str_name(&name).expect("a policy"));
    }
    if let Some(percent) = settings.hedge_percent {
        builder = builder.hedge_percent(percent);
    }
    if let Some(discovers) = settings.discover {
        builder = builder.discover(discovers);
    }
    builder
}

#[pymethods]
impl Connection {
    /// Returns the given addresses that lead to another cluster than the rest.
    fn left_out(&self) -> PyResult<Vec<String>> {
        Ok(self.0.get()?.left_out())
    }

    /// Returns a call whose result is the answer, or a stream of answers.
    #[pyo3(signature = (method, request, traceparent = None))]
    fn call(
        &self,
        method: &str,
        request: &Bound<'_, PyAny>,
        traceparent: Option<&str>,
    ) -> PyResult<Call> {
        let client = self.0.get()?;
        let traced = traceparent.map(|text| client.clone().with_traceparent(text)).transpose();
        let traced = traced.map_err(|error| error::invalid(request.py(), error.to_string()))?;
        let client = traced.as_ref().unwrap_or(client);
        let unknown = || error::invalid(request.py(), format!("there is no method `{method}`"));
        let route = ROUTES.get(method).ok_or_else(unknown)?;
        let mut request = message::request(route.request, request)?;
        if route.purpose == Purpose::Write
            && let Some(Value::Message(options)) = request.get_field_by_name_mut("options")
        {
            let id = client.request_id().0.to_vec();
            options.set_field_by_name("request_id", Value::Bytes(id.into()));
        }
        let aim = match route.purpose {
            Purpose::Write => routing::aim_write(client, &request),
            Purpose::Read => routing::aim_read(client, &mut request),
            Purpose::Search => routing::aim_read(client, &mut request).hedged(),
            Purpose::Other => Aim::default(),
        };
        let request = Arc::new(request);
        let shape = route.answer;
        let codec = DynamicCodec { answer: shape.of.clone() };
        let method = client.method(route.path.clone(), codec).aimed(aim);
        if !route.is_stream {
            let client = client.clone();
            return Ok(Call::new(async move {
                let answer = method.send_detailed(request).await?;
                routing::learn(&client, &answer);
                Ok(Answer(shape, answer))
            }));
        }
        Ok(Call::new(async move {
            let answers = detailed(method.stream(request)).await?;
            Ok(Stream { shape, answers: ProcessBound::new(Arc::new(answers.into())) })
        }))
    }
}

#[pymethods]
impl Stream {
    /// Returns a call whose result is the next answer, or `None` after the last.
    fn next(&self) -> PyResult<Call> {
        let (shape, answers) = (self.shape, Arc::clone(self.answers.get()?));
        Ok(Call::new(async move {
            let mut answers = answers.lock().await;
            Ok(detailed(answers.next_answer()).await?.map(|answer| Answer(shape, answer)))
        }))
    }
}

impl Route {
    fn new(method: &MethodDescriptor) -> Self {
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let options = method.input().get_field_by_name("options").map(|field| field.kind());
        let takes = |name| matches!(&options, Some(Kind::Message(of)) if of.name() == name);
        let purpose = match method.name() {
            "Search" => Purpose::Search,
            "Explain" => Purpose::Read,
            _ if takes("ReadOptions") => Purpose::Read,
            _ if takes("WriteOptions") => Purpose::Write,
            _ => Purpose::Other,
        };
        Self {
            request: Shape::of(&method.input()),
            answer: Shape::of(&method.output()),
            is_stream: method.is_server_streaming(),
            path: path.parse().expect("names in proto/ are ASCII"),
            purpose,
        }
    }
}
