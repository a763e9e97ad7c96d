//! Ctrl-C during a benchmark that has something to clean up.

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;

/// The exit code of a shell's command that SIGINT has ended.
const ENDED_AT_ONCE: i32 = 130;

/// Tells whether SIGINT or SIGTERM has come. A second one ends the process.
#[derive(Clone)]
pub(crate) struct Interrupt(watch::Receiver<bool>);

impl Interrupt {
    pub(crate) fn listen() -> Result<Self, Failure> {
        let listen = |kind| {
            signal(kind).map_err(|error| Failure::new(format!("cannot listen for Ctrl-C: {error}")))
        };
        let mut interrupt = listen(SignalKind::interrupt())?;
        let mut terminate = listen(SignalKind::terminate())?;
        let (sender, receiver) = watch::channel(false);
        tokio::spawn(async move {
            loop {
                tokio::select! {
                    Some(()) = interrupt.recv() => {}
                    Some(()) = terminate.recv() => {}
                    else => return,
                }
                if sender.send_replace(true) {
                    std::process::exit(ENDED_AT_ONCE);
                }
                output::note("stopping; a second Ctrl-C leaves the written rows on the server");
            }
        });
        Ok(Self(receiver))
    }

    pub(crate) fn has_come(&self) -> bool {
        *self.0.borrow()
    }
}
