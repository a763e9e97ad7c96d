//! The CPU time and memory of each server, while a benchmark runs.

use std::time::{Duration, Instant};
use tokio::task::JoinSet;
use vicinal_client::{Client, ClientBuilder, Retry};
use vicinal_terminal::connection::Connection;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// A server that takes longer is left out of a sample.
const PATIENCE: Duration = Duration::from_secs(3);

/// The servers at the given addresses. Each has a connection of its own, apart from the load.
pub(crate) struct Nodes {
    builder: ClientBuilder,
    nodes: Vec<Node>,
}

struct Node {
    address: String,
    /// None until it has been reached.
    client: Option<Client>,
    is_silent: bool,
}

/// What a server has used.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Usage {
    pub(crate) cpu_us: u64,
    /// Anonymous memory, by the account of the operating system.
    pub(crate) memory_bytes: u64,
    /// When the answer came. A busy server answers late.
    pub(crate) at: Instant,
}

impl Usage {
    /// The cores that were busy since an earlier sample. None after a restart.
    pub(crate) fn cores_since(self, earlier: Self) -> Option<f64> {
        let seconds = self.at.saturating_duration_since(earlier.at).as_secs_f64();
        Some(self.cpu_us.checked_sub(earlier.cpu_us)? as f64 / 1e6 / seconds)
    }
}

impl Nodes {
    pub(crate) fn new(connection: &Connection) -> Result<Self, Failure> {
        let builder = connection.builder()?.retry(Retry::NEVER);
        let node =
            |address: &str| Node { address: address.trim().into(), client: None, is_silent: false };
        Ok(Self {
            builder: builder.timeout(Some(PATIENCE)).connect_timeout(PATIENCE),
            nodes: connection.address.split(',').map(node).collect(),
        })
    }

    pub(crate) fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(|node| node.address.clone()).collect()
    }

    /// Asks all servers at once, and returns their answers in the order of the addresses. It says
    /// why whenever one stops to answer.
    pub(crate) async fn sample(&mut self) -> Vec<Option<Usage>> {
        let mut questions = JoinSet::new();
        for (at, node) in self.nodes.iter().enumerate() {
            let (builder, address) = (self.builder.clone(), node.address.clone());
            let known = node.client.clone();
            questions.spawn(async move {
                let answer = async {
                    let client = match known {
                        Some(client) => client,
                        None => builder.connect(&address).await?,
                    };
                    client.stats().await.map(|stats| (client, stats, SystemClock.now()))
                };
                (at, answer.await)
            });
        }
        let mut sample = vec![None; self.nodes.len()];
        for (at, answer) in questions.join_all().await {
            let node = &mut self.nodes[at];
            let was_silent = std::mem::replace(&mut node.is_silent, answer.is_err());
            match answer {
                Ok((client, stats, came)) => {
                    let memory_bytes = stats.memory.unwrap_or_default().process_anonymous_bytes;
                    sample[at] = Some(Usage { cpu_us: stats.cpu_us, memory_bytes, at: came });
                    node.client = Some(client);
                }
                Err(_) if was_silent => {}
                Err(error) => {
                    output::note(format_args!("no CPU and memory of {}: {error}", node.address));
                }
            }
        }
        sample
    }
}
