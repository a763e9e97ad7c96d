//! Carries the traffic between the nodes, and holds it back where the network is cut.

use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::{Arc, Mutex};
use std::time::Instant;
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::watch;
use vicinal_types::{Clock as _, SystemClock};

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
    /// Guards the last look at the sockets. A look is slow, so all connections share it.
    sockets: Arc<Mutex<Option<Sockets>>>,
}

/// The node that had each connection at some time, by its local and remote port.
struct Sockets {
    seen: Instant,
    nodes: BTreeMap<(u16, u16), usize>,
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
    let opened = SystemClock.now();
    loop {
        let now = network.borrow_and_update().clone();
        let mut passes = true;
        if !now.island.is_empty() {
            let look = move || {
                let from = now.caller(ports, opened)?;
                Some(now.island.contains(&from) == now.island.contains(&to))
            };
            // A connection that no node has was given up by its caller.
            let Some(is_same_side) = tokio::task::spawn_blocking(look).await? else {
                return Ok(());
            };
            passes = is_same_side;
        }
        tokio::select! {
            biased;
            changed = network.changed() => changed.map_err(std::io::Error::other)?,
            copied = &mut copying, if passes => return copied.map(drop),
        }
    }
}

impl Network {
    /// Finds the node that opened a connection. TLS hides which one calls, but the kernel knows.
    fn caller(&self, ports: (u16, u16), opened: Instant) -> Option<usize> {
        let mut sockets = self.sockets.lock().expect("the sockets");
        if sockets.as_ref().is_none_or(|last| last.seen < opened) {
            *sockets = Some(self.look());
        }
        sockets.as_ref()?.nodes.get(&ports).copied()
    }

    fn look(&self) -> Sockets {
        let (seen, mut owners) = (SystemClock.now(), BTreeMap::<PathBuf, usize>::new());
        for (node, process) in &self.processes {
            let files = std::fs::read_dir(format!("/proc/{process}/fd")).into_iter().flatten();
            let targets = files.flatten().filter_map(|file| std::fs::read_link(file.path()).ok());
            owners.extend(targets.map(|target| (target, *node)));
        }
        let table = std::fs::read_to_string("/proc/net/tcp").expect("the table of sockets");
        let port = |end: &str| u16::from_str_radix(end.split_once(':')?.1, 16).ok();
        let nodes = table.lines().skip(1).filter_map(|line| {
            let fields: Vec<_> = line.split_whitespace().collect();
            let node = owners.get(&PathBuf::from(format!("socket:[{}]", fields[9])))?;
            Some(((port(fields[1])?, port(fields[2])?), *node))
        });
        Sockets { seen, nodes: nodes.collect() }
    }
}
