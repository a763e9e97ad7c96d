//! Servers of the demo that run as processes of their own, so that one can be killed.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use vicinal_admin::cluster::Patience;
use vicinal_client::Client;
use vicinal_terminal::failure::Failure;

/// The longest wait for a step of the demo. It allows for a slow build on a busy machine.
pub(super) const STEP_LIMIT: Duration = Duration::from_secs(300);

/// The longest wait for a node to open its port.
const START_LIMIT: Duration = Duration::from_secs(60);

/// A `vicinal serve` with its directory and ports. Dropping it kills the process.
pub(super) struct Node {
    /// Where clients connect.
    pub(super) address: String,
    directory: PathBuf,
    settings: Vec<(&'static str, String)>,
    process: Option<Child>,
}

impl Node {
    /// Prepares a node with free ports.
    pub(super) fn new(directory: PathBuf) -> Result<Self, Failure> {
        std::fs::create_dir(&directory).map_err(|error| Failure::file(&directory, error))?;
        let [address, http, peers] =
            free_addresses().map_err(|error| Failure::new(format!("no free port: {error}")))?;
        let settings = vec![
            ("SERVER__ADDRESS", address.clone()),
            ("HTTP__ADDRESS", http),
            ("CLUSTER__ADDRESS", peers),
            ("STORAGE__DISK_RESERVE_BYTES", super::RESERVE_BYTES.to_string()),
            // The nodes share the cores, and measuring the machine would compete with the demo.
            ("SEARCH__PIN_THREADS", "false".to_owned()),
            ("SEARCH__PROFILE_MACHINE", "false".to_owned()),
        ];
        Ok(Self { address, directory, settings, process: None })
    }

    /// Makes the node join the cluster of `member` when it starts.
    pub(super) async fn invite(&mut self, member: &Client) -> Result<(), Failure> {
        let (token, path) = (member.invite().await?.token, self.directory.join("token"));
        let written = append(&path).and_then(|mut file| file.write_all(token.as_bytes()));
        written.map_err(|error| Failure::file(&path, error))?;
        self.settings.push(("CLUSTER__JOIN", member.address().to_owned()));
        self.settings.push(("CLUSTER__TOKEN_FILE", "token".to_owned()));
        Ok(())
    }

    /// Starts the process, and returns a client of this node alone once it serves.
    pub(super) async fn start(&mut self) -> Result<Client, Failure> {
        let log = self.directory.join("log");
        let process = self.spawn(&log);
        self.process =
            Some(process.map_err(|error| Failure::new(format!("cannot start a node: {error}")))?);
        let ask = async || {
            let client = Client::connect(&self.address).await?;
            client.list().await.map(|_| client)
        };
        Patience::of(START_LIMIT).until(ask, |_| None).await.map_err(|failure| {
            let text = std::fs::read_to_string(&log).unwrap_or_default();
            let last = text.lines().last().unwrap_or_default();
            Failure::new(format!("a node does not start: {failure}; its last words: {last}"))
        })
    }

    fn spawn(&self, log: &Path) -> std::io::Result<Child> {
        let mut command = Command::new(std::env::current_exe()?);
        for (name, _) in std::env::vars_os() {
            if name.as_encoded_bytes().starts_with(b"VICINAL_") {
                command.env_remove(name);
            }
        }
        command.envs(self.settings.iter().map(|(key, value)| (format!("VICINAL_{key}"), value)));
        command.arg("serve").current_dir(&self.directory);
        command.stdin(Stdio::null()).stdout(Stdio::null()).stderr(append(log)?).spawn()
    }

    /// Ends the process with SIGKILL.
    pub(super) fn kill(&mut self) {
        if let Some(mut process) = self.process.take() {
            // Both fail only if the process has ended already.
            let _killed = process.kill();
            let _waited = process.wait();
        }
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        self.kill();
    }
}

fn append(path: &Path) -> std::io::Result<std::fs::File> {
    OpenOptions::new().create(true).append(true).open(path)
}

/// Ports of loopback that were free a moment ago.
fn free_addresses() -> std::io::Result<[String; 3]> {
    let bind = || TcpListener::bind("127.0.0.1:0");
    let listeners = [bind()?, bind()?, bind()?];
    let [first, second, third] = listeners.each_ref().map(TcpListener::local_addr);
    Ok([first?, second?, third?].map(|address| address.to_string()))
}
