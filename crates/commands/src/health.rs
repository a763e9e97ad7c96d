//! `vicinal health`.

use std::io::{Read as _, Write as _};
use std::net::{Ipv4Addr, Ipv6Addr, SocketAddr, TcpStream, ToSocketAddrs as _};
use std::time::Duration;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::millis;
use vicinal_terminal::output;

/// Examples for the help.
pub const EXAMPLES: &str = "\
Examples:
  vicinal health
  vicinal health --http 127.0.0.1:7879 --timeout 1s

The command asks the HTTP port for /readyz. A server answers there under any load. While it
replays its log after a start, it answers that it is not ready.";

/// Bytes of an answer: a line and its headers.
const ANSWER_BYTES_MAX: u64 = 64 * 1024;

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
    let answer = ask(http, Duration::from_millis((*timeout).into())).map_err(failed)?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_default();
    match head.split(' ').nth(1) {
        Some("200") => output::line(body.trim_end()),
        Some("503") => Err(Failure::new(body.trim_end())),
        _ => Err(Failure::new(format!("{http} is no HTTP port of a Vicinal server"))),
    }
}

fn ask(http: &str, timeout: Duration) -> std::io::Result<String> {
    let unknown = || std::io::Error::other("the name has no address");
    let address = http.to_socket_addrs()?.next().ok_or_else(unknown)?;
    let mut stream = TcpStream::connect_timeout(&reachable(address), timeout)?;
    stream.set_read_timeout(Some(timeout))?;
    stream.set_write_timeout(Some(timeout))?;
    write!(stream, "GET /readyz HTTP/1.1\r\nHost: {http}\r\nConnection: close\r\n\r\n")?;
    let mut answer = String::new();
    stream.take(ANSWER_BYTES_MAX).read_to_string(&mut answer)?;
    Ok(answer)
}

/// A server that listens on all addresses is asked on loopback.
fn reachable(mut address: SocketAddr) -> SocketAddr {
    if address.ip().is_unspecified() {
        address.set_ip(match address {
            SocketAddr::V4(_) => Ipv4Addr::LOCALHOST.into(),
            SocketAddr::V6(_) => Ipv6Addr::LOCALHOST.into(),
        });
    }
    address
}
