//! Ctrl-C during a benchmark that has something to clean up.

use std::time::Duration;
use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;
use vicinal_terminal::failure::Failure;
use vicinal_terminal::output;
use vicinal_types::{Clock as _, SystemClock};

/// The exit code of a shell's command that SIGINT has ended.
const ENDED_AT_ONCE: i32 = 130;

/// Signals within this time count as one. `timeout` sends its signal twice.
const ECHO: Duration = Duration::from_millis(100);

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
            let mut first = None;
            loop {
                tokio::select! {
                    Some(()) = interrupt.recv() => {}
                    Some(()) = terminate.recv() => {}
                    else => return,
                }
                let now = SystemClock.now();
                if now > *first.get_or_insert(now) + ECHO {
                    std::process::exit(ENDED_AT_ONCE);
                }
                if !sender.send_replace(true) {
                    output::note("stopping; a second Ctrl-C leaves the written rows on the server");
                }
            }
        });
        Ok(Self(receiver))
    }

    pub(crate) fn has_come(&self) -> bool {
        *self.0.borrow()
    }
}
