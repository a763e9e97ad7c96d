//! Sends traces to a collector over OTLP/gRPC.
//!
//! One batch is under way at a time, and none is sent twice. A collector that hangs lets the queue
//! fill, and costs nothing but traces.

use super::spans::Batch;
use http::uri::PathAndQuery;
use parking_lot::Mutex;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tonic::Status;
use tonic::client::Grpc;
use tonic::codec::CompressionEncoding;
use tonic::metadata::{AsciiMetadataKey, AsciiMetadataValue, MetadataMap};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};
use vicinal_api::{SizedCodec, otlp};
use vicinal_config::{ConfigError, TraceCompression, TracesConfig};
use vicinal_gate::TraceQueue;
use vicinal_transport::cause;
use vicinal_transport::status::code_name;
use vicinal_types::NodeId;

const EXPORT: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

const BATCH_TRACES_MAX: u64 = 512;

/// Collectors take 4 MiB by default, and a span has less than 400 bytes.
const BATCH_SPANS_MAX: usize = 8_192;

/// How long the first trace of a batch waits for others.
const GATHERING: Duration = Duration::from_secs(1);
const TIMEOUT: Duration = Duration::from_secs(5);

/// The way to a collector.
pub struct Collector {
    endpoint: Endpoint,
    headers: MetadataMap,
    compression: Option<CompressionEncoding>,
    service_name: String,
}

/// The exports of a node.
pub(super) struct Exports {
    collector: Option<Collector>,
    count: AtomicU64,
    /// Guards why the last export failed. Rank: a leaf.
    failure: Mutex<Option<String>>,
}

impl Collector {
    /// Reads the settings and their files. None if there is no collector.
    ///
    /// # Errors
    /// [`ConfigError::Value`] naming the setting.
    pub fn of(config: &TracesConfig) -> Result<Option<Self>, ConfigError> {
        let given = config.endpoint.trim();
        if given.is_empty() {
            return Ok(None);
        }
        let wrong = |reason: &str| ConfigError::Value {
            key: "traces.endpoint",
            reason: format!(
                "{reason}; write the collector's gRPC port as http://HOST:4317 or https://HOST:4317"
            ),
        };
        let mut endpoint =
            Endpoint::from_shared(given.to_owned()).map_err(|_| wrong("is no URL"))?;
        if given.contains('@') || endpoint.uri().path().len() > 1 {
            return Err(wrong("has a path or a user, which belong to OTLP over HTTP"));
        }
        match endpoint.uri().scheme_str() {
            Some("http") if config.ca_file.as_os_str().is_empty() => {}
            Some("http") => return Err(wrong("has no TLS, and traces.ca_file is set")),
            Some("https") => {
                let tls = match read("traces.ca_file", &config.ca_file)? {
                    Some(pem) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(pem)),
                    None => ClientTlsConfig::new().with_native_roots(),
                };
                endpoint = endpoint.tls_config(tls).map_err(|error| {
                    wrong(&format!(
                        "has no usable TLS: {}",
                        cause(&Status::from_error(error.into()))
                    ))
                })?;
            }
            _ => return Err(wrong("has neither http:// nor https://")),
        }
        let headers = read("traces.headers_file", &config.headers_file)?.unwrap_or_default();
        Ok(Some(Self {
            endpoint: endpoint.connect_timeout(TIMEOUT),
            headers: parse_headers(&headers)?,
            compression: match config.compression {
                TraceCompression::Gzip => Some(CompressionEncoding::Gzip),
                TraceCompression::Zstd => Some(CompressionEncoding::Zstd),
                TraceCompression::None => None,
            },
            service_name: config.service_name.clone(),
        }))
    }

    async fn send(&self, channel: Channel, batch: Batch) -> Result<(), String> {
        let mut grpc = self.compression.into_iter().fold(Grpc::new(channel), Grpc::send_compressed);
        let mut request = tonic::Request::new(batch.into_request(&self.service_name));
        request.metadata_mut().clone_from(&self.headers);
        grpc.ready().await.map_err(|error| cause(&Status::from_error(error.into())))?;
        let answer =
            grpc.unary(request, PathAndQuery::from_static(EXPORT), SizedCodec::default()).await;
        let answer: otlp::ExportTraceServiceResponse = answer
            .map_err(|status| format!("{}: {}", code_name(status.code()), status.message()))?
            .into_inner();
        match answer.partial_success.filter(|of| of.rejected_spans > 0) {
            Some(of) => {
                Err(format!("it rejected {} spans: {}", of.rejected_spans, of.error_message))
            }
            None => Ok(()),
        }
    }
}

fn read(key: &'static str, path: &Path) -> Result<Option<String>, ConfigError> {
    let text = (!path.as_os_str().is_empty()).then(|| std::fs::read_to_string(path)).transpose();
    text.map_err(|error| ConfigError::Value {
        key,
        reason: format!("cannot be read as UTF-8 from {}: {error}", path.display()),
    })
}

/// Reads lines of `name: value`. An error does not quote them, since they hold keys.
fn parse_headers(text: &str) -> Result<MetadataMap, ConfigError> {
    let mut headers = MetadataMap::new();
    let lines = (1..).zip(text.trim_start_matches('\u{feff}').lines().map(str::trim));
    for (number, line) in lines.filter(|(_, line)| !line.is_empty() && !line.starts_with('#')) {
        let parsed = line.split_once([':', '=']).and_then(|(name, value)| {
            Some((
                name.trim().parse::<AsciiMetadataKey>().ok()?,
                value.trim().parse::<AsciiMetadataValue>().ok()?,
            ))
        });
        let reason = format!("has no `name: value` in line {number}");
        let (name, mut value) =
            parsed.ok_or(ConfigError::Value { key: "traces.headers_file", reason })?;
        value.set_sensitive(true);
        headers.append(name, value);
    }
    Ok(headers)
}

impl Exports {
    pub(super) fn new(collector: Option<Collector>) -> Self {
        Self { collector, count: AtomicU64::new(0), failure: Mutex::default() }
    }

    /// The traces that the collector has taken.
    pub(super) fn count(&self) -> u64 {
        self.count.load(Ordering::Relaxed)
    }

    pub(super) fn failure(&self) -> Option<String> {
        self.failure.lock().clone()
    }

    /// Sends what is queued, until the task is aborted.
    pub(super) async fn run(&self, queue: &TraceQueue, node: impl Fn() -> NodeId) {
        let Some((collector, mut receiver)) = self.collector.as_ref().zip(queue.take_receiver())
        else {
            return;
        };
        let mut channel = collector.endpoint.connect_lazy();
        while let Some(first) = receiver.recv().await {
            let mut batch = Batch::default();
            batch.add(node(), &first);
            let gather = async {
                while batch.traces < BATCH_TRACES_MAX
                    && batch.span_count() < BATCH_SPANS_MAX
                    && let Some(ended) = receiver.recv().await
                {
                    batch.add(node(), &ended);
                }
            };
            let _is_full = tokio::time::timeout(GATHERING, gather).await;
            let traces = batch.traces;
            let sent = tokio::time::timeout(TIMEOUT, collector.send(channel.clone(), batch)).await;
            let failure = sent
                .unwrap_or_else(|_| Err(format!("no answer within {} s", TIMEOUT.as_secs())))
                .err();
            if failure.is_some() {
                queue.count_dropped("collector", traces);
                // A connection whose other end has vanished would never fail by itself.
                channel = collector.endpoint.connect_lazy();
            } else {
                self.count.fetch_add(traces, Ordering::Relaxed);
            }
            match (std::mem::replace(&mut *self.failure.lock(), failure.clone()), failure) {
                (None, Some(failure)) => tracing::warn!("the collector takes no traces: {failure}"),
                (Some(_), None) => tracing::info!("the collector takes traces again"),
                (None, None) | (Some(_), Some(_)) => {}
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_are_read_as_people_save_them_and_never_quoted() {
        let headers =
            parse_headers("\u{feff}# ours\r\nAuthorization: Basic YQ==\r\n\r\nx-team=a:b\r\n")
                .unwrap();
        assert_eq!(headers.get("authorization").unwrap(), "Basic YQ==");
        assert_eq!(headers.get("x-team").unwrap(), "a:b");
        let error = parse_headers("a: b\nsecret").unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("secret"), "{error}");
    }

    #[test]
    fn a_wrong_endpoint_is_refused_with_the_right_form() {
        for endpoint in
            ["localhost:4317", "http://localhost:4318/v1/traces", "grpc://a:1", "http://u:p@a:1"]
        {
            let config = TracesConfig { endpoint: endpoint.to_owned(), ..TracesConfig::default() };
            let error = Collector::of(&config).err().expect(endpoint).to_string();
            assert!(error.contains("http://HOST:4317"), "{error}");
        }
    }
}
