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

/// Parses a length of time into seconds.
pub(crate) fn seconds(text: &str) -> Result<u32, &'static str> {
    let text = text.trim().to_ascii_lowercase();
    let number = text.trim_end_matches(|letter: char| letter.is_ascii_alphabetic());
    let factor = match &text[number.len()..] {
        "s" | "sec" => 1,
        "m" | "min" => 60,
        "h" => 3_600,
        "d" => 86_400,
        _ => 0,
    };
    let seconds = number.trim().parse().ok().and_then(|number: u32| number.checked_mul(factor));
    seconds.filter(|seconds| *seconds > 0).ok_or("write a whole number of s, min, h or d: 10min")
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_span_is_read_as_people_type_it() {
        assert_eq!(
            ["90s", "10 Min", "5m", "1H", "1d"].map(seconds),
            [90, 600, 300, 3_600, 86_400].map(Ok)
        );
        for wrong in ["10", "0s", "1.5h", "-1s", "h", "99999d"] {
            assert!(seconds(wrong).is_err(), "{wrong}");
        }
    }
}
