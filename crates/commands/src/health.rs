//! `vicinal health`.

use std::time::Duration;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::millis;
use vicinal_terminal::{output, probe};

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal health
  vicinal health --http 127.0.0.1:7879 --timeout 1s

The command asks the HTTP port for /readyz. A server answers there under any load. While it
replays its log after a start, it answers that it is not ready.";

/// The arguments of `vicinal health`.
#[derive(Debug, clap::Args)]
pub struct Args {
    /// The server's HTTP address (`http.address`).
    #[arg(
        long,
        env = "VICINAL_HTTP__ADDRESS",
        default_value = "127.0.0.1:7879",
        value_name = "HOST:PORT"
    )]
    http: String,

    /// Timeout for connecting and for each read of the answer, for example `500ms`.
    #[arg(long, default_value = "2s", value_name = "TIME", value_parser = millis)]
    timeout: u32,
}

/// Succeeds if the server can serve. Otherwise the error says why it cannot.
/// Runs the command.
pub fn run(args: &Args) -> Result<(), Failure> {
    let Args { http, timeout } = args;
    let failed = |error: std::io::Error| {
        Failure::new(format!(
            "no answer from {http}: {error}; is a server running there (`http.address`)?"
        ))
    };
    let answer =
        probe::get(http, "/readyz", Duration::from_millis((*timeout).into())).map_err(failed)?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_default();
    match head.split(' ').nth(1) {
        Some("200") => output::line(body.trim_end()),
        Some("503") => Err(Failure::new(body.trim_end())),
        _ => Err(Failure::new(format!("{http} is no HTTP port of a Vicinal server"))),
    }
}
