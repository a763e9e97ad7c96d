//! One life of the child process.

use crate::wire::{RUN_COMMAND, Ready, Recipe, line};
use std::os::fd::OwnedFd;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Child, Command, Stdio};
use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader, Lines};
use tokio::net::UnixStream;
use tokio::net::unix::{OwnedReadHalf, OwnedWriteHalf};

/// `SIGABRT`, with which a process ends when it gets no more memory.
const ABORTED: i32 = 6;

/// A child that has loaded its model. Dropping this ends it.
pub(super) struct Process {
    child: Owned,
    pub(super) replies: Lines<BufReader<OwnedReadHalf>>,
    pub(super) orders: OwnedWriteHalf,
}

struct Owned(Child);

impl Process {
    pub(super) async fn start(name: &str, recipe: &Recipe) -> Result<(Self, Ready), String> {
        let mut process =
            Self::spawn(name).map_err(|error| format!("no process starts: {error}"))?;
        // If the child has ended, its status says why.
        let _sent = process.orders.write_all(&line(recipe)).await;
        let Ok(Some(answer)) = process.replies.next_line().await else {
            return Err(format!("its process {}", process.end(recipe)));
        };
        let ready: Result<Ready, String> = serde_json::from_str(&answer)
            .map_err(|_| "its process is of another release; restart the server")?;
        Ok((process, ready?))
    }

    pub(super) fn id(&self) -> u32 {
        self.child.0.id()
    }

    /// Makes sure that it has ended, and says how.
    pub(super) fn end(mut self, recipe: &Recipe) -> String {
        match self.child.stop() {
            Ok(status) if status.signal() == Some(ABORTED) => format!(
                "ended, probably because it needs more than {} bytes of memory; raise its memory_bytes or memory.limit_bytes",
                recipe.memory_bytes
            ),
            Ok(status) => format!("ended with {status}"),
            Err(error) => format!("is lost: {error}"),
        }
    }

    fn spawn(name: &str) -> std::io::Result<Self> {
        let (own, other) = std::os::unix::net::UnixStream::pair()?;
        let child = Command::new(vicinal_os::own_program()?)
            .arg0("vicinal")
            .args([RUN_COMMAND, name])
            // The libraries would start a thread for each core of the machine.
            .env("RTEN_NUM_THREADS", "1")
            .env("TOKENIZERS_PARALLELISM", "false")
            // The limit of memory would count the addresses that jemalloc keeps.
            .env("_RJEM_MALLOC_CONF", "retain:false")
            .stdin(OwnedFd::from(other))
            .stdout(Stdio::null())
            // Ctrl-C is for the server, which first finishes its requests.
            .process_group(0)
            .spawn()
            .map(Owned)?;
        own.set_nonblocking(true)?;
        let (replies, orders) = UnixStream::from_std(own)?.into_split();
        Ok(Self { child, replies: BufReader::new(replies).lines(), orders })
    }
}

impl Owned {
    /// A process that is ending already keeps its own status.
    fn stop(&mut self) -> std::io::Result<std::process::ExitStatus> {
        self.0.kill()?;
        self.0.wait()
    }
}

impl Drop for Owned {
    fn drop(&mut self) {
        if let Err(error) = self.stop() {
            tracing::warn!(%error, "the process of a model may be left");
        }
    }
}
