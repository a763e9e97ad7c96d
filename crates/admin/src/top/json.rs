//! Windows as JSON.

use crate::watching::silent_json;
use serde_json::{Value, json};
use vicinal_client::proto::{Resources, RpcWindow, Window, WindowsResponse};

pub(super) fn answer(answer: &WindowsResponse) -> Value {
    let windows = |all: &[Window]| all.iter().map(window).collect::<Value>();
    let nodes = answer
        .nodes
        .iter()
        .map(|of| json!({ "node_id": of.node_id, "windows": windows(&of.windows) }));
    json!({
        "total": windows(&answer.total), "nodes": nodes.collect::<Value>(),
        "silent": silent_json(&answer.silent),
    })
}

fn window(of: &Window) -> Value {
    json!({
        "start_unix_s": of.start_unix_s, "span_s": of.span_s, "covered_s": of.covered_s,
        "rpcs": of.rpcs.iter().map(|it| rpc(it, of.covered_s)).collect::<Value>(),
        "resources": of.resources.as_ref().map(resources),
    })
}

fn rpc(of: &RpcWindow, covered_s: u32) -> Value {
    // Requests that were refused because of the load have no latency.
    let timed: u64 = of.buckets.iter().sum();
    json!({
        "rpc": of.rpc, "requests": of.requests, "errors": of.errors, "slow": of.slow,
        "items": of.items, "per_s": of.requests as f64 / f64::from(covered_s.max(1)),
        "mean_us": of.total_us as f64 / timed.max(1) as f64, "total_us": of.total_us,
        "min_us": of.min_us, "max_us": of.max_us, "p50_us": of.p50_us, "p90_us": of.p90_us,
        "p95_us": of.p95_us, "p99_us": of.p99_us, "p999_us": of.p999_us,
        "recall": (of.recall_count > 0).then(|| of.recall_sum / of.recall_count as f64),
    })
}

fn resources(of: &Resources) -> Value {
    let caches = of
        .caches
        .iter()
        .map(|it| json!({ "cache": it.cache, "hits": it.hits, "misses": it.misses }));
    json!({
        "cores": of.cores, "cpu_us": of.cpu_us, "throttled_us": of.throttled_us,
        "memory_bytes": of.memory_bytes, "memory_limit_bytes": of.memory_limit_bytes,
        "anonymous_bytes": of.anonymous_bytes, "disk_free_bytes": of.disk_free_bytes,
        "disk_read_bytes": of.disk_read_bytes, "disk_written_bytes": of.disk_written_bytes,
        "received_bytes": of.received_bytes, "sent_bytes": of.sent_bytes,
        "connections": of.connections, "connections_opened": of.connections_opened,
        "requests_in_flight": of.requests_in_flight, "caches": caches.collect::<Value>(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn refusals_do_not_lower_the_mean() {
        let mut window = RpcWindow::default();
        (window.requests, window.total_us, window.buckets) = (10, 600, vec![1, 2]);
        assert_eq!(rpc(&window, 1)["mean_us"], 200.0);
    }
}
