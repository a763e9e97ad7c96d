//! One connection to each server, to ask for its figures.

use vicinal_client::Client;
use vicinal_terminal::connection::Connection;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The servers that answered at the start. There is at least one.
pub(super) struct Observers(Vec<Client>);

impl Observers {
    pub(super) async fn connect(connection: &Connection) -> Result<Self, Failure> {
        let mut outcomes = Vec::new();
        for address in connection.address.split(',') {
            let one = Connection { address: address.trim().to_owned(), ..connection.clone() };
            outcomes.push(one.connect().await);
        }
        live(outcomes).map(|clients| Self(clients.into_iter().flatten().collect()))
    }

    pub(super) fn first(&self) -> &Client {
        &self.0[0]
    }

    /// The CPU time of each server in microseconds, or none for one that has died.
    pub(super) async fn cpu_times(&self) -> Result<Vec<Option<u64>>, Failure> {
        let mut outcomes = Vec::new();
        for client in &self.0 {
            outcomes.push(client.stats().await.map(|stats| stats.cpu_us).map_err(Failure::from));
        }
        live(outcomes)
    }

    /// The CPU time that all servers together have used since `before`.
    pub(super) async fn cpu_us_since(&self, before: &[Option<u64>]) -> Result<u64, Failure> {
        let pairs = self.cpu_times().await?.into_iter().zip(before);
        Ok(pairs.filter_map(|(after, before)| after?.checked_sub((*before)?)).sum())
    }
}

/// Fails if all servers have failed. Otherwise it says which are left out.
fn live<T>(mut outcomes: Vec<Result<T, Failure>>) -> Result<Vec<Option<T>>, Failure> {
    if outcomes.iter().all(Result::is_err) {
        outcomes.swap_remove(0)?;
    }
    let note = |failure| output::note(format_args!("a node's CPU time is left out: {failure}"));
    Ok(outcomes.into_iter().map(|outcome| outcome.map_err(note).ok()).collect())
}
