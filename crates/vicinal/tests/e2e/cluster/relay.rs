//! Carries the traffic between the nodes, and holds it back where the network is cut.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::pin::pin;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;

/// A listener in front of each node's peer port. Nodes are named by their index.
#[derive(Default)]
pub(super) struct Relay {
    network: watch::Sender<Network>,
}

#[derive(Clone, Default)]
struct Network {
    /// These nodes reach each other, and no others.
    island: Vec<usize>,
    processes: BTreeMap<usize, u32>,
}

impl Relay {
    /// Starts to pass connections on to a node's peer port. Returns the address for other nodes.
    pub(super) fn open(&self, runtime: &Runtime, node: usize, port: SocketAddr) -> SocketAddr {
        let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).expect("a free port");
        let (address, network) = (listener.local_addr(), self.network.subscribe());
        runtime.spawn(async move {
            while let Ok((caller, _)) = listener.accept().await {
                tokio::spawn(carry(caller, node, port, network.clone()));
            }
        });
        address.expect("an address")
    }

    /// Notes the process that a node now is.
    pub(super) fn note(&self, node: usize, process: u32) {
        self.network.send_modify(|network| _ = network.processes.insert(node, process));
    }

    /// Parts these nodes from the others. Nothing is refused or closed: bytes just do not arrive.
    pub(super) fn cut_off(&self, nodes: &[usize]) {
        self.network.send_modify(|network| network.island = nodes.to_vec());
    }
}

async fn carry(
    mut caller: TcpStream,
    to: usize,
    port: SocketAddr,
    mut network: watch::Receiver<Network>,
) -> std::io::Result<()> {
    let mut callee = TcpStream::connect(port).await?;
    caller.set_nodelay(true)?;
    callee.set_nodelay(true)?;
    let ports = (caller.peer_addr()?.port(), caller.local_addr()?.port());
    let mut copying = pin!(tokio::io::copy_bidirectional(&mut caller, &mut callee));
    loop {
        let Network { island, processes } = network.borrow_and_update().clone();
        let is_from_island = island.iter().any(|node| has_socket(processes[node], ports));
        tokio::select! {
            biased;
            changed = network.changed() => changed.map_err(std::io::Error::other)?,
            copied = &mut copying, if is_from_island == island.contains(&to) => {
                return copied.map(drop);
            }
        }
    }
}

/// Says whether a server of this test has the connection with these local and remote ports. TLS
/// hides which node calls, but the kernel knows.
fn has_socket(process: u32, (local, remote): (u16, u16)) -> bool {
    let table = std::fs::read_to_string("/proc/net/tcp").expect("the table of sockets");
    let ends = [format!(":{local:04X}"), format!(":{remote:04X}")];
    let socket = table.lines().find_map(|line| {
        let fields: Vec<_> = line.split_whitespace().collect();
        let is_it = fields[1].ends_with(&ends[0]) && fields[2].ends_with(&ends[1]);
        is_it.then(|| format!("socket:[{}]", fields[9]))
    });
    let files = std::fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten().flatten();
    let mut targets = files.filter_map(|file| std::fs::read_link(file.path()).ok());
    socket.is_some_and(|socket| targets.any(|target| target.as_os_str() == socket.as_str()))
}
