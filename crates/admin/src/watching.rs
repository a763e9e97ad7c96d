//! What `top`, `slow` and `doctor` share: their flags, and the words for times and nodes.

use serde_json::{Value, json};
use vicinal_client::proto::SilentNode;
use vicinal_filter::print_timestamp;
use vicinal_terminal::connection::Connection;
use vicinal_terminal::output;

/// Whom to ask, and how to print.
#[derive(Debug, clap::Args)]
pub(crate) struct Flags {
    #[command(flatten)]
    pub(crate) connection: Connection,

    /// Only this node of a cluster, by its number [default: all].
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) node: Option<u64>,

    /// Print JSON.
    #[arg(long)]
    pub(crate) json: bool,
}

/// Microseconds in the unit that suits them.
pub(crate) fn time(us: f64) -> String {
    match us {
        ..10.0 => format!("{us:.1} µs"),
        ..1e3 => format!("{us:.0} µs"),
        ..1e5 => format!("{:.1} ms", us / 1e3),
        ..1e6 => format!("{:.0} ms", us / 1e3),
        _ => format!("{:.1} s", us / 1e6),
    }
}

/// A call without its service.
pub(crate) fn method(rpc: &str) -> &str {
    rpc.rsplit('.').next().unwrap_or_default()
}

/// A moment to the second, in UTC.
pub(crate) fn moment(unix_s: u64) -> String {
    let micros = i64::try_from(unix_s).ok().and_then(|seconds| seconds.checked_mul(1_000_000));
    micros.and_then(print_timestamp).unwrap_or_else(|| unix_s.to_string())
}

pub(crate) fn print_silent(silent: &[SilentNode]) {
    for SilentNode { node_id, reason, .. } in silent {
        output::note(format_args!("node {node_id} is missing here: {reason}"));
    }
}

pub(crate) fn silent_json(silent: &[SilentNode]) -> Value {
    silent.iter().map(|of| json!({ "node_id": of.node_id, "reason": of.reason })).collect()
}
