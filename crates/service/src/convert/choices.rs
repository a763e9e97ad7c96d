//! How indexes were chosen, in messages.

use vicinal_api::v1;
use vicinal_engine::{IndexForecast, QueryMix};
use vicinal_types::{CodeErrors, VectorProfile};

pub(super) fn queries_out(queries: &QueryMix) -> v1::QueryMix {
    let mean = |sum: u64, count: u64| sum as f64 / count.max(1) as f64;
    v1::QueryMix {
        searches: queries.searches,
        filtered: mean(queries.filtered, queries.searches),
        k: mean(queries.neighbors, queries.searches),
        min_recall: mean(queries.recall_millionths, queries.for_recall) / 1e6,
        rows_written: queries.written,
        rows_replaced: queries.replaced,
    }
}

pub(super) fn forecast_out(forecast: &IndexForecast) -> v1::IndexForecast {
    v1::IndexForecast {
        index: forecast.params.to_string(),
        effort: forecast.effort,
        recall: forecast.recall,
        latency_us: forecast.latency_nanos as f64 / 1e3,
        searches_per_s: forecast.searches_per_s,
        memory_bytes: forecast.memory_bytes,
        build_ms: forecast.build_millis,
    }
}

pub(super) fn profile_out(profile: &VectorProfile) -> v1::VectorProfile {
    let near = profile.neighborhood;
    let errors = |errors: CodeErrors| v1::CodeErrors {
        sq8: errors.sq8,
        sq4: errors.sq4,
        rabitq1: errors.rabitq1,
        rabitq4: errors.rabitq4,
    };
    v1::VectorProfile {
        sampled: profile.sampled,
        duplicates: profile.duplicates,
        zeros: profile.zeros,
        norm: profile.norms.mean,
        correlation: profile.correlation,
        effective_dims: profile.effective_dims,
        intrinsic_dim: near.map_or(0.0, |near| near.intrinsic_dim),
        contrast: near.map_or(0.0, |near| near.contrast),
        clustering: near.map_or(0.0, |near| near.clustering),
        code_errors: profile.codes.map(errors),
    }
}
