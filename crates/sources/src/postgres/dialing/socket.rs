//! Sockets of TCP and of Unix.

use super::link::{Stream, broken};
use super::settings::{Host, Settings};
use crate::error::{Error, Result};
use crate::pages::CONNECT_TIMEOUT;
use std::time::Duration;
use tokio::net::{TcpStream, UnixStream};

#[derive(Clone, Hash)]
pub(super) enum Place {
    Tcp(std::net::SocketAddr),
    Unix(std::path::PathBuf),
}

impl Place {
    pub(super) async fn all_of(host: &Host) -> Result<Vec<Self>> {
        if let Some(ip) = host.ip {
            return Ok(vec![Self::Tcp((ip, host.port).into())]);
        }
        if host.name.starts_with('/') {
            return Ok(vec![Self::Unix(host.socket())]);
        }
        if host.name.starts_with('@') {
            return Err(Error::new("abstract sockets are not supported; name a folder or a host"));
        }
        let all = tokio::net::lookup_host((&*host.name, host.port)).await.map_err(unreached)?;
        Ok(all.map(Self::Tcp).collect())
    }

    pub(super) async fn connect(&self, settings: &Settings) -> Result<Stream> {
        match self {
            Self::Tcp(address) => {
                let limit = settings.seconds("connect_timeout").unwrap_or(CONNECT_TIMEOUT);
                let stream = tokio::time::timeout(limit, TcpStream::connect(address)).await;
                let stream = stream.map_err(|_| silence())?.map_err(unreached)?;
                tune(&stream, settings).map_err(broken)?;
                Ok(Stream::new(stream))
            }
            Self::Unix(path) => {
                let stream = UnixStream::connect(path).await.map_err(unreached)?;
                if let Some(account) = settings.get("requirepeer") {
                    check_peer(stream.peer_cred().map_err(broken)?.uid(), account)?;
                }
                Ok(Stream::new(stream))
            }
        }
    }
}

pub(super) fn silence() -> Error {
    Error::passing("Postgres does not answer")
}

fn unreached(error: std::io::Error) -> Error {
    Error::passing(format!("Postgres: error connecting to server: {error}"))
}

fn tune(stream: &TcpStream, settings: &Settings) -> std::io::Result<()> {
    stream.set_nodelay(true)?;
    let socket = socket2::SockRef::from(stream);
    // Keepalives notice a broken network only while nothing is being sent.
    #[cfg(target_os = "linux")]
    socket.set_tcp_user_timeout(Some(match settings.positive("tcp_user_timeout") {
        None => 6 * CONNECT_TIMEOUT,
        // URLs for Rust's driver count seconds, and those for psql milliseconds.
        Some(seconds @ ..1_000) => Duration::from_secs(seconds.into()),
        Some(limit_ms) => Duration::from_millis(limit_ms.into()),
    }))?;
    if settings.is("keepalives", "0") {
        return Ok(());
    }
    let mut keepalive = socket2::TcpKeepalive::new()
        .with_time(settings.seconds("keepalives_idle").unwrap_or(Duration::from_secs(30)))
        .with_interval(settings.seconds("keepalives_interval").unwrap_or(Duration::from_secs(10)));
    if let Some(count) = settings.positive("keepalives_count") {
        keepalive = keepalive.with_retries(count);
    }
    socket.set_tcp_keepalive(&keepalive)
}

fn check_peer(uid: u32, account: &str) -> Result<()> {
    let accounts = super::files::text("/etc/passwd".as_ref())?;
    let line = accounts.lines().find(|line| line.split(':').next() == Some(account));
    if line.and_then(|line| line.split(':').nth(2)?.parse().ok()) == Some(uid) {
        return Ok(());
    }
    Err(Error::new(format!(
        "requirepeer names `{account}`, but /etc/passwd does not give that name to the server's user {uid}"
    )))
}
