//! Connections and the calls on them.

use crate::call::Call;
use crate::codec::DynamicCodec;
use crate::error;
use crate::message::{self, Answer};
use crate::runtime::ProcessBound;
use crate::shape::{POOL, Shape};
use prost_reflect::{DynamicMessage, Kind, MethodDescriptor, Value};
use pyo3::prelude::*;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock};
use std::time::Duration;
use tonic::codegen::http::uri::PathAndQuery;
use vicinal_client::{Answers, Client, MethodError, Retry};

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

/// A connection to a server. It is made again when it breaks.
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
    timeout: Option<f64>,
    retries: u32,
    key: Option<Secret>,
    user: Option<String>,
    password: Option<Secret>,
    ca: Option<String>,
    certificate: Option<String>,
    certificate_key: Option<Secret>,
    allow_plaintext: bool,
}

/// A text without `Debug`, so that it cannot be printed by accident.
#[derive(FromPyObject)]
struct Secret(String);

struct Route {
    request: &'static Shape,
    answer: &'static Shape,
    is_stream: bool,
    path: PathAndQuery,
    is_write: bool,
}

/// Returns a call whose result is a connection.
#[pyfunction]
pub(crate) fn connect(py: Python<'_>, settings: Settings) -> PyResult<Call> {
    let timeout = settings.timeout.map(Duration::try_from_secs_f64).transpose();
    let timeout = timeout.map_err(|error| error::invalid(py, format!("`timeout`: {error}")))?;
    let retry = Retry { retries: settings.retries, ..Retry::default() };
    let mut builder = Client::builder().timeout(timeout).retry(retry);
    if let Some(Secret(key)) = settings.key {
        builder = builder.key(key);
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
            Err(error) => Err(MethodError { error, retry_after: None }),
        }
    }))
}

#[pymethods]
impl Connection {
    /// Returns a call whose result is the answer, or a stream of answers.
    fn call(&self, method: &str, request: &Bound<'_, PyAny>) -> PyResult<Call> {
        let client = self.0.get()?;
        let unknown = || error::invalid(request.py(), format!("there is no method `{method}`"));
        let route = ROUTES.get(method).ok_or_else(unknown)?;
        let mut request = message::request(route.request, request)?;
        if route.is_write
            && let Some(Value::Message(options)) = request.get_field_by_name_mut("options")
        {
            let id = client.request_id().0.to_vec();
            options.set_field_by_name("request_id", Value::Bytes(id.into()));
        }
        let request = Arc::new(request);
        let shape = route.answer;
        let codec = DynamicCodec { answer: shape.of.clone() };
        let method = client.method(route.path.clone(), codec);
        if !route.is_stream {
            return Ok(Call::new(async move {
                method.send(request).await.map(|answer| Answer(shape, answer))
            }));
        }
        Ok(Call::new(async move {
            let answers = method.stream(request).await?;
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
            Ok(answers.lock().await.next_answer().await?.map(|answer| Answer(shape, answer)))
        }))
    }
}

impl Route {
    fn new(method: &MethodDescriptor) -> Self {
        let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
        let options = method.input().get_field_by_name("options").map(|field| field.kind());
        let is_write = matches!(options, Some(Kind::Message(of)) if of.name() == "WriteOptions");
        Self {
            request: Shape::of(&method.input()),
            answer: Shape::of(&method.output()),
            is_stream: method.is_server_streaming(),
            path: path.parse().expect("names in proto/ are ASCII"),
            is_write,
        }
    }
}
