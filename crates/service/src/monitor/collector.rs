//! The way to a collector of traces: OTLP over gRPC, or over HTTP.

use http::uri::PathAndQuery;
use http::{HeaderValue, StatusCode, header};
use prost::Message as _;
use std::io::Write as _;
use std::path::Path;
use std::time::Duration;
use tonic::client::Grpc;
use tonic::codec::CompressionEncoding;
use tonic::metadata::{AsciiMetadataKey, AsciiMetadataValue, MetadataMap};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint};
use tonic::{Code, Status};
use vicinal_api::{SizedCodec, otlp};
use vicinal_config::{ConfigError, TraceCompression, TraceHeaders, TracesConfig};
use vicinal_transport::cause;
use vicinal_transport::status::code_name;

const EXPORT: &str = "/opentelemetry.proto.collector.trace.v1.TraceService/Export";

/// The time of one attempt.
const TIMEOUT: Duration = Duration::from_secs(5);

/// The bytes of an answer over HTTP that are read.
const ANSWER_BYTES_MAX: usize = 64 << 10;

/// The way to a collector.
pub struct Collector {
    way: Way,
    headers: MetadataMap,
    compression: TraceCompression,
    pub(super) service_name: String,
}

enum Way {
    Grpc(Box<Endpoint>),
    Http(reqwest::Client, String),
}

/// Why a collector has not taken a batch.
pub(super) struct Refusal {
    pub(super) reason: String,
    /// Whether OTLP asks to send it again.
    pub(super) may_pass: bool,
}

type Answer = Result<otlp::ExportTraceServiceResponse, Refusal>;

impl Collector {
    /// Reads the settings and their files. None if there is no collector. OpenTelemetry's variables may
    /// be meant for other programs, so wrong ones only turn traces off.
    ///
    /// # Errors
    /// [`ConfigError::Value`] naming the setting.
    pub fn of(config: &TracesConfig) -> Result<Option<Self>, ConfigError> {
        if config.endpoint.trim().is_empty() {
            return Ok(None);
        }
        match Self::new(config) {
            Err(error) if config.variables.is_some() => {
                tracing::warn!(
                    "no traces are sent, since the variables OTEL_EXPORTER_OTLP_… are wrong: {error}"
                );
                Ok(None)
            }
            collector => collector.map(Some),
        }
    }

    fn new(config: &TracesConfig) -> Result<Self, ConfigError> {
        let wrong = |reason: &str| ConfigError::Value {
            key: "traces.endpoint",
            reason: format!(
                "{reason}; write the collector's gRPC port as http://HOST:4317 or https://HOST:4317, or its address for HTTP as https://HOST:4318/v1/traces"
            ),
        };
        let given = config.endpoint.trim();
        let endpoint = Endpoint::from_shared(given.to_owned()).map_err(|_| wrong("is no URL"))?;
        if given.contains('@') {
            return Err(wrong("has a user, and keys belong into traces.headers_file"));
        }
        let authority = read("traces.ca_file", &config.ca_file)?;
        let has_tls = match endpoint.uri().scheme_str() {
            Some("http") if authority.is_none() => false,
            Some("http") => return Err(wrong("has no TLS, and traces.ca_file is set")),
            Some("https") => true,
            _ => return Err(wrong("has neither http:// nor https://")),
        };
        let way =
            match endpoint.uri().path().len() > 1 {
                true => http_client(has_tls, authority)
                    .map(|client| Way::Http(client, given.to_owned())),
                false => with_tls(endpoint, has_tls, authority)
                    .map(|endpoint| Way::Grpc(Box::new(endpoint))),
            };
        let of_variable = || config.variables.as_ref().map(lines_of);
        let headers = read("traces.headers_file", &config.headers_file)?.or_else(of_variable);
        Ok(Self {
            way: way.map_err(|reason| wrong(&format!("has no usable TLS: {reason}")))?,
            headers: parse_headers(&headers.unwrap_or_default())?,
            compression: config.compression,
            service_name: config.service_name.clone(),
        })
    }

    /// Makes one attempt. `channel` keeps a connection of gRPC between attempts.
    pub(super) async fn send(
        &self,
        channel: &mut Option<Channel>,
        batch: &otlp::ExportTraceServiceRequest,
    ) -> Answer {
        let sending = async {
            match &self.way {
                Way::Grpc(to) => {
                    self.over_grpc(channel.get_or_insert_with(|| to.connect_lazy()).clone(), batch)
                        .await
                }
                Way::Http(client, url) => self.over_http(client.post(url), batch).await,
            }
        };
        let reason = format!("no answer within {} s", TIMEOUT.as_secs());
        let answer = tokio::time::timeout(TIMEOUT, sending).await;
        // It may have arrived, and a collector that hangs is not helped by more.
        let answer = answer.unwrap_or(Err(Refusal { reason, may_pass: false }));
        // A connection whose other end has vanished would never fail by itself.
        channel.take_if(|_| answer.is_err());
        answer
    }

    async fn over_grpc(&self, channel: Channel, batch: &otlp::ExportTraceServiceRequest) -> Answer {
        let mut grpc = match self.compression {
            TraceCompression::Gzip => Grpc::new(channel).send_compressed(CompressionEncoding::Gzip),
            TraceCompression::Zstd => Grpc::new(channel).send_compressed(CompressionEncoding::Zstd),
            TraceCompression::None => Grpc::new(channel),
        };
        let mut request = tonic::Request::new(batch.clone());
        request.metadata_mut().clone_from(&self.headers);
        grpc.ready().await.map_err(broken)?;
        let answer =
            grpc.unary(request, PathAndQuery::from_static(EXPORT), SizedCodec::default()).await;
        answer.map(tonic::Response::into_inner).map_err(|status| Refusal {
            reason: format!("{}: {}", code_name(status.code()), status.message()),
            may_pass: matches!(status.code(), Code::Unavailable | Code::Aborted),
        })
    }

    async fn over_http(
        &self,
        request: reqwest::RequestBuilder,
        batch: &otlp::ExportTraceServiceRequest,
    ) -> Answer {
        let (mut headers, plain) = (self.headers.clone().into_headers(), batch.encode_to_vec());
        headers.insert(header::CONTENT_TYPE, HeaderValue::from_static("application/x-protobuf"));
        let (coding, body) = match self.compression {
            TraceCompression::Gzip => {
                let mut packer =
                    flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast());
                (Some("gzip"), packer.write_all(&plain).and_then(|()| packer.finish()))
            }
            TraceCompression::Zstd => (Some("zstd"), zstd::bulk::compress(&plain, 1)),
            TraceCompression::None => (None, Ok(plain)),
        };
        headers.extend(
            coding.map(|coding| (header::CONTENT_ENCODING, HeaderValue::from_static(coding))),
        );
        let sent = request.headers(headers).body(body.map_err(broken)?).send().await;
        let mut response = sent.map_err(|error| broken(error.without_url()))?;
        let (status, mut body) = (response.status(), Vec::new());
        if !status.is_success() {
            let may_pass =
                status == StatusCode::TOO_MANY_REQUESTS || (502..=504).contains(&status.as_u16());
            return Err(Refusal { reason: format!("it answers {status}"), may_pass });
        }
        while let Some(chunk) =
            response.chunk().await.ok().flatten().filter(|_| body.len() < ANSWER_BYTES_MAX)
        {
            body.extend_from_slice(&chunk);
        }
        // The status has said that the batch is taken. Some collectors answer with JSON.
        Ok(otlp::ExportTraceServiceResponse::decode(&body[..]).unwrap_or_default())
    }
}

fn broken(error: impl std::error::Error + Send + Sync + 'static) -> Refusal {
    Refusal { reason: cause(&Status::from_error(error.into())), may_pass: true }
}

fn with_tls(
    endpoint: Endpoint,
    has_tls: bool,
    authority: Option<String>,
) -> Result<Endpoint, String> {
    let endpoint = endpoint.connect_timeout(TIMEOUT);
    let tls = match authority {
        _ if !has_tls => return Ok(endpoint),
        Some(pem) => ClientTlsConfig::new().ca_certificate(Certificate::from_pem(pem)),
        None => ClientTlsConfig::new().with_native_roots(),
    };
    endpoint.tls_config(tls).map_err(|error| broken(error).reason)
}

fn http_client(has_tls: bool, authority: Option<String>) -> Result<reqwest::Client, String> {
    // There is one provider per process, and it may already be installed.
    #[expect(deprecated, reason = "see rustls in Cargo.toml")]
    let _installed = rustls::crypto::ring::default_provider().install_default();
    let client = reqwest::Client::builder().no_proxy().redirect(reqwest::redirect::Policy::none());
    let own =
        authority.map(|pem| reqwest::Certificate::from_pem_bundle(pem.as_bytes())).transpose();
    let client = match own.map_err(|error| broken(error).reason)? {
        None if has_tls => client,
        // Without TLS the system need not have authorities.
        own => client.tls_certs_only(own.unwrap_or_default()),
    };
    client.build().map_err(|error| broken(error).reason)
}

/// The headers of OpenTelemetry's variable, which are `name=value` in percent-encoding, with commas.
fn lines_of(TraceHeaders(text): &TraceHeaders) -> String {
    let decoded = |pair| percent_encoding::percent_decode_str(pair).decode_utf8_lossy();
    Vec::from_iter(text.split(',').map(decoded)).join("\n")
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
        let variable = lines_of(&TraceHeaders("Authorization=Basic%20YQ==, a=b%2Cc".to_owned()));
        let headers = parse_headers(&variable).unwrap();
        assert!(
            headers.get("authorization").unwrap() == "Basic YQ=="
                && headers.get("a").unwrap() == "b,c"
        );
        let error = parse_headers("a: b\nsecret").unwrap_err().to_string();
        assert!(error.contains("line 2") && !error.contains("secret"), "{error}");
    }

    #[test]
    fn a_wrong_endpoint_is_refused_with_the_right_form() {
        for endpoint in ["localhost:4317", "grpc://a:1", "http://u:p@a:1"] {
            let config = TracesConfig { endpoint: endpoint.to_owned(), ..TracesConfig::default() };
            let error = Collector::of(&config).err().expect(endpoint).to_string();
            assert!(error.contains("http://HOST:4317"), "{error}");
        }
    }
}
