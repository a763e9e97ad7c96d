//! The clusters of `deploy/`, started with the commands and variables that their files name.
//!
//! Every container gets a loopback address and a folder of its own. Nothing else is changed.

mod containers;

use crate::process::{Starting, http, until, vicinal, write_file};
use containers::{Container, Deployment};
use serde_json::Value;
use std::net::{Ipv4Addr, TcpListener};
use std::path::{Path, PathBuf};
use std::process::Command;
use tempfile::TempDir;

/// The ports of gRPC, HTTP and the peers, as the files name them.
const PORTS: [&str; 3] = ["7878", "7879", "7880"];

const GRPC: usize = 0;

/// Stands in for the container engine.
struct Engine {
    deployment: Deployment,
    directory: TempDir,
    /// The first three bytes of all addresses.
    network: [u8; 3],
    /// The ports in place of [`PORTS`].
    ports: [u16; 3],
}

impl Engine {
    fn new(deployment: Deployment, number: u8) -> Self {
        let [low, high, ..] = std::process::id().to_le_bytes();
        let network = [127, 1 + 2 * (high % 100) + number, low];
        let first = Ipv4Addr::new(network[0], network[1], network[2], 1);
        let free = PORTS.map(|_| TcpListener::bind((first, 0)).expect("a free port"));
        let ports = free.map(|listener| listener.local_addr().expect("an address").port());
        let engine =
            Self { deployment, directory: tempfile::tempdir().expect("a folder"), network, ports };
        let secret = vicinal(["cluster", "secret"]).output().expect("the binary starts");
        assert!(secret.status.success(), "{secret:?}");
        write_file(&engine.directory.path().join("secret"), secret.stdout);
        engine
    }

    fn address(&self, node: usize, port: usize) -> String {
        let [a, b, c] = self.network;
        format!("{a}.{b}.{c}.{}:{}", node + 1, self.ports[port])
    }

    /// The address here of one that the container of a node names.
    fn resolve(&self, address: &str, own: Option<usize>) -> String {
        let nodes = &self.deployment.nodes;
        let published = nodes.iter().enumerate().find_map(|(node, of)| {
            Some((node, &of.published.iter().find(|(outer, _)| outer == address)?.1[..]))
        });
        let (node, port) = published.unwrap_or_else(|| {
            let (host, port) = address.split_once(':').expect("a host and a port");
            let named = nodes.iter().position(|of| of.hosts.iter().any(|name| name == host));
            let node = if host == "0.0.0.0" { own } else { named };
            (node.unwrap_or_else(|| panic!("no container has the name {host}")), port)
        });
        self.address(node, PORTS.iter().position(|known| *known == port).expect("a known port"))
    }

    /// The path here of one that a container names. Only its volumes can be written.
    fn locate(&self, path: &str, container: &Container) -> PathBuf {
        if path == container.secret_path {
            return self.directory.path().join("secret");
        }
        if path == "/etc/vicinal/vicinal.yaml" {
            return containers::in_tree("configs/vicinal.yaml");
        }
        let mut volumes = container.volumes.iter();
        let found =
            volumes.find_map(|(volume, at)| Some((volume, Path::new(path).strip_prefix(at).ok()?)));
        let (volume, rest) = found.unwrap_or_else(|| panic!("{path} is on no volume"));
        let folder = self.directory.path().join(volume);
        std::fs::create_dir_all(&folder).expect("a folder");
        folder.join(rest)
    }

    fn command(&self, container: &Container, own: Option<usize>) -> Command {
        let here = |value: &str| {
            if value.starts_with('/') {
                return self.locate(value, container).display().to_string();
            }
            let item =
                |item: &str| if item.contains(':') { self.resolve(item, own) } else { item.into() };
            value.split(',').map(item).collect::<Vec<_>>().join(",")
        };
        let mut command = vicinal(container.arguments.iter().map(|argument| {
            argument
                .split_once('=')
                .map_or_else(|| here(argument), |(flag, value)| format!("{flag}={}", here(value)))
        }));
        // The image's variables are for servers, and name places that the job does not have.
        let variables = container.environment.iter().filter(|_| own.is_some());
        command.envs(variables.map(|(name, value)| (name, here(value))));
        command
    }

    fn start(&self, node: usize) -> Starting {
        Starting::new(self.command(&self.deployment.nodes[node], Some(node)))
    }

    /// Whether a probe of a node succeeds.
    fn passes(&self, node: usize, probe: &containers::Probe) -> bool {
        let address = self.resolve(&format!("0.0.0.0:{}", probe.port), Some(node));
        http(address.parse().expect("an address"), &probe.path)
            .is_some_and(|(status, _)| status == 200)
    }

    /// Runs the job, and returns the key that it left on its volume.
    fn init(&self) -> String {
        let init = &self.deployment.init;
        let output = self.command(init, None).output().expect("the binary starts");
        assert!(output.status.success(), "{output:?}");
        let path = init.arguments.iter().find_map(|argument| argument.strip_prefix("--key-out="));
        std::fs::read_to_string(self.locate(path.expect("a file for the key"), init))
            .expect("a key")
    }

    /// Whether a node says that all three are up and every shard has its replicas.
    fn is_whole(&self, node: usize, key: &str) -> bool {
        let mut command = vicinal(["cluster", "status", "--json"]);
        command.env("VICINAL_ADDRESS", self.address(node, GRPC)).env("VICINAL_KEY", key.trim());
        let output = command.output().expect("the binary starts");
        let status: Value = serde_json::from_slice(&output.stdout).unwrap_or_default();
        let nodes = status["nodes"].as_array().into_iter().flatten();
        let mut told: Vec<_> = nodes.filter_map(|node| node["client_address"].as_str()).collect();
        told.sort_unstable();
        status["is_whole"] == true && told == [0, 1, 2].map(|node| self.address(node, GRPC))
    }
}

fn check(deployment: Deployment, number: u8) {
    let engine = Engine::new(deployment, number);
    let Deployment { liveness, readiness, stop_seconds, .. } = &engine.deployment;
    let mut nodes = Vec::from([0, 1, 2].map(|node| engine.start(node)));
    for node in 0..3 {
        until("a live node", || engine.passes(node, liveness).then_some(()));
        assert!(!engine.passes(node, readiness), "it belongs to no cluster yet");
    }
    let key = engine.init();
    for node in 0..3 {
        until("a ready node", || engine.passes(node, readiness).then_some(()));
    }
    until("a whole cluster", || engine.is_whole(2, &key).then_some(()));

    let first = nodes.remove(0);
    first.terminate();
    let ended = first.ended();
    assert!(ended.status.success(), "{ended:#?}");
    assert!(engine.passes(1, readiness) && engine.passes(2, readiness), "the others serve on");
    nodes.push(engine.start(0));
    until("the node's return", || engine.passes(0, readiness).then_some(()));
    assert_eq!(engine.init(), key, "a second run of the job changes nothing");
    until("a whole cluster again", || engine.is_whole(0, &key).then_some(()));

    let grace_ms = vicinal_config::Config::default().server.shutdown_grace_ms;
    assert!(stop_seconds * 1_000 > grace_ms + 2_000, "a stop has time to hand over and to finish");
}

#[test]
fn the_compose_file_makes_a_cluster() {
    check(containers::of_compose(), 0);
}

#[test]
fn the_stateful_set_makes_a_cluster() {
    check(containers::of_kubernetes(), 1);
}
