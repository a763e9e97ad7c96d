//! The settings of the slow log, traces, profiles and the doctor.

use super::check::within;
use super::error::ConfigError;
use serde::{Deserialize, Serialize};
use std::path::PathBuf;

/// The log of slow requests.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct SlowConfig {
    /// A request that takes longer is slow; 0: none is.
    pub threshold_ms: u64,
}

/// Traces over OTLP.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TracesConfig {
    /// The collector's gRPC port, or with a path its address for HTTP; empty: no traces.
    pub endpoint: String,
    /// The share of ordinary requests that get a trace.
    pub share: f64,
    /// The most traces in a second. Twice as many may come at once.
    pub per_second: u64,
    /// How batches are packed.
    pub compression: TraceCompression,
    /// The attribute `service.name`.
    pub service_name: String,
    /// A file with lines of `name: value`, sent as headers; empty: none.
    pub headers_file: PathBuf,
    /// The authority of the collector's certificate; empty: those of the system.
    pub ca_file: PathBuf,
    /// Set if the endpoint is from OpenTelemetry's variables.
    #[serde(skip)]
    pub variables: Option<TraceHeaders>,
}

/// Headers in the form of OpenTelemetry's variable. They hold keys, so they are never shown.
#[derive(Clone, PartialEq, Eq)]
pub struct TraceHeaders(pub String);

impl std::fmt::Debug for TraceHeaders {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("[hidden]")
    }
}

impl TracesConfig {
    /// Takes OpenTelemetry's variables, unless an endpoint is set.
    pub(super) fn take_variables(&mut self, all: &[(String, String)]) {
        let value = |name: &str| {
            all.iter().find(|(of, _)| of == name).map(|of| of.1.trim()).filter(|of| !of.is_empty())
        };
        let is = |name, word: &str| value(name).is_some_and(|of| of.eq_ignore_ascii_case(word));
        if !self.endpoint.is_empty()
            || is("OTEL_SDK_DISABLED", "true")
            || is("OTEL_TRACES_EXPORTER", "none")
        {
            return;
        }
        let protocol =
            value("OTEL_EXPORTER_OTLP_TRACES_PROTOCOL").or(value("OTEL_EXPORTER_OTLP_PROTOCOL"));
        let of_base = |base: &str| {
            let base = base.trim_end_matches('/');
            // The specification's default is HTTP, but many name the port of gRPC and no protocol.
            let is_grpc = protocol.map_or(base.ends_with(":4317"), |of| of == "grpc");
            if is_grpc { base.to_owned() } else { format!("{base}/v1/traces") }
        };
        let whole = value("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT").map(str::to_owned);
        let Some(endpoint) = whole.or(value("OTEL_EXPORTER_OTLP_ENDPOINT").map(of_base)) else {
            return;
        };
        let headers =
            value("OTEL_EXPORTER_OTLP_TRACES_HEADERS").or(value("OTEL_EXPORTER_OTLP_HEADERS"));
        (self.endpoint, self.variables) =
            (endpoint, Some(TraceHeaders(headers.unwrap_or_default().to_owned())));
        if let Some(name) = value("OTEL_SERVICE_NAME").filter(|_| self.service_name == "vicinal") {
            name.clone_into(&mut self.service_name);
        }
    }
}

/// How batches of traces are packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TraceCompression {
    /// With gzip, which every collector takes.
    Gzip,
    /// With zstd.
    Zstd,
    /// Not at all.
    None,
}

/// Profiles of CPU, heap and tasks.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ProfilesConfig {
    /// Whether ten seconds of every ten minutes are profiled, and kept for a day.
    pub continuous: bool,
}

/// The doctor.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct DoctorConfig {
    /// The time between its own looks, which log new findings; 0: it looks only when asked.
    pub interval_s: u64,
}

impl Default for SlowConfig {
    fn default() -> Self {
        Self { threshold_ms: 100 }
    }
}

impl Default for TracesConfig {
    fn default() -> Self {
        Self {
            endpoint: String::new(),
            share: 0.01,
            per_second: 10,
            compression: TraceCompression::Gzip,
            service_name: "vicinal".to_owned(),
            headers_file: PathBuf::new(),
            ca_file: PathBuf::new(),
            variables: None,
        }
    }
}

impl Default for DoctorConfig {
    fn default() -> Self {
        Self { interval_s: 60 }
    }
}

impl TracesConfig {
    pub(super) fn check(&self) -> Result<(), ConfigError> {
        within("traces.share", self.share, &(0.0..=1.0))?;
        within("traces.per_second", self.per_second, &(1..=1_000_000))
    }
}

#[cfg(test)]
mod tests {
    use crate::Config;

    #[test]
    fn the_variables_of_open_telemetry_are_defaults() {
        let traces = |pairs: &[(&str, &str)]| {
            let named = |(name, value): &(&str, &str)| (name.to_string(), value.to_string());
            Config::load(None, pairs.iter().map(named)).expect("right variables").traces
        };
        let (base, name) = ("OTEL_EXPORTER_OTLP_ENDPOINT", ("OTEL_SERVICE_NAME", "shop"));
        let over_http = traces(&[(base, "https://a/otlp/"), name]);
        assert_eq!(
            (&*over_http.endpoint, &*over_http.service_name),
            ("https://a/otlp/v1/traces", "shop")
        );
        assert_eq!(traces(&[(base, "http://a:4317")]).endpoint, "http://a:4317");
        assert_eq!(
            traces(&[(base, "http://a:1"), ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc")]).endpoint,
            "http://a:1"
        );
        assert_eq!(traces(&[(base, "http://a:1"), ("OTEL_SDK_DISABLED", "True")]).endpoint, "");
        let own = traces(&[(base, "http://a:1"), ("VICINAL_TRACES__ENDPOINT", "http://b:2"), name]);
        assert_eq!(
            (&*own.endpoint, &*own.service_name, own.variables),
            ("http://b:2", "vicinal", None)
        );
    }
}
