//! Connections that stay idle during the load.

use super::connect;
use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
use vicinal_client::{Client, Collection};
use vicinal_terminal::connection::{Connection, Target};
use vicinal_terminal::failure::Failure;

/// Files that the process opens besides its connections.
const OTHER_FILES: u64 = 64;

/// Connections that are held open.
pub(super) struct Idle {
    connections: Vec<Collection>,
}

impl Idle {
    /// Opens `count` connections in addition to those of `clients`.
    pub(super) async fn open(target: &Target, count: u32, clients: u32) -> Result<Self, Failure> {
        allow_connections(&target.connection, count + clients, "--idle")?;
        Ok(Self { connections: connect(target, count).await? })
    }

    /// How many idle connections the server still has: its open connections, minus `clients` and
    /// the observer.
    pub(super) async fn held(&self, observer: &Client, clients: u32) -> Result<u64, Failure> {
        if self.connections.is_empty() {
            return Ok(0);
        }
        let others = u64::from(clients) + 1;
        let open = observer.stats().await?.connections.saturating_sub(others);
        Ok(open.min(self.connections.len() as u64))
    }
}

/// Raises the process's open file limit to cover `count` connections to each server, if permitted.
/// `setting` lowers that count.
pub(crate) fn allow_connections(to: &Connection, count: u32, setting: &str) -> Result<(), Failure> {
    let needed = u64::from(count) * to.address.split(',').count() as u64 + OTHER_FILES;
    let limit = getrlimit(Resource::Nofile);
    if limit.current.is_none_or(|current| current >= needed) {
        return Ok(());
    }
    let most = vicinal_os::open_files_max();
    let raised = Rlimit { current: most, maximum: limit.maximum };
    let is_enough = most.is_none_or(|most| most >= needed);
    if is_enough && setrlimit(Resource::Nofile, raised).is_ok() {
        return Ok(());
    }
    let most = most.unwrap_or(u64::MAX);
    Err(Failure::new(format!(
        "so many connections take {needed} open files, and this process may have {most}; raise the limit with ulimit -n, or lower {setting}"
    )))
}
