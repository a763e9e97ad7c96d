//! Counters and histograms, and their text for Prometheus.

use crate::error::SetupError;
use crate::scrape::Scrape;
use crate::table::{Kind, METRICS};
use metrics_exporter_prometheus::{PrometheusBuilder, PrometheusHandle};
use std::sync::OnceLock;
use std::time::Duration;

/// How often recorded values are folded into histograms, so that memory stays bounded without
/// scrapes.
const UPKEEP: Duration = Duration::from_secs(5);

/// Bounds in seconds for syncs, flushes and builds. The gate counts the times of requests itself.
const BUCKETS: [f64; 14] =
    [0.000_1, 0.000_3, 0.001, 0.003, 0.01, 0.03, 0.1, 0.3, 1.0, 3.0, 10.0, 60.0, 300.0, 1_800.0];

/// There is one recorder per process, because engines report to it through a global.
static RECORDER: OnceLock<Option<PrometheusHandle>> = OnceLock::new();

/// A handle of the counters and histograms of the process.
#[derive(Clone)]
pub struct Recorder(PrometheusHandle);

impl Recorder {
    /// Returns the process's recorder. The first call installs it.
    ///
    /// # Errors
    /// [`SetupError::Metrics`] if a different recorder is already installed.
    pub fn of_process() -> Result<Self, SetupError> {
        RECORDER.get_or_init(install).clone().map(Self).ok_or(SetupError::Metrics)
    }

    /// Returns what was recorded, and then the samples of `scrape`, as Prometheus reads them.
    pub fn text(&self, scrape: &Scrape) -> String {
        let mut text = self.0.render();
        scrape.write(&mut text);
        text
    }

    /// Folds recorded values into histograms until the task is aborted.
    pub async fn keep_up(self) {
        let mut ticks = tokio::time::interval(UPKEEP);
        loop {
            ticks.tick().await;
            self.0.run_upkeep();
        }
    }
}

fn install() -> Option<PrometheusHandle> {
    let recorder = PrometheusBuilder::new()
        .set_buckets(&BUCKETS)
        .map(PrometheusBuilder::build_recorder)
        .ok()?;
    let handle = recorder.handle();
    metrics::set_global_recorder(recorder).ok()?;
    for metric in METRICS.iter().flat_map(|(_, metrics)| *metrics) {
        match metric.kind {
            Kind::Counter => metrics::describe_counter!(metric.name, metric.help),
            Kind::Gauge => metrics::describe_gauge!(metric.name, metric.help),
            Kind::Histogram => metrics::describe_histogram!(metric.name, metric.help),
        }
    }
    Some(handle)
}
