//! `vicinal update --in-parts`: the progress, and the way to go on after an interruption.

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use std::pin::pin;
use tokio::signal::unix::{Signal, SignalKind, signal};
use vicinal_client::{Code, Collection, Error, UpdateParts, UpdatedPart};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::{parse_writes, writes_text};
use vicinal_terminal::output;

/// What an update in parts has done so far, also in earlier runs.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct Progress {
    /// The server's cursor of the next part. Empty before the first.
    pub(crate) cursor: Vec<u8>,
    /// Its copies are those of this run.
    pub(crate) done: UpdatedPart,
}

/// Why an update has ended before its last part.
#[derive(Debug)]
pub(crate) enum Stop {
    /// A signal has ended it between two parts.
    Interrupted,
    /// The last part may have been written or not.
    InDoubt(Failure),
    /// The server would refuse the same part again.
    Refused(Failure),
}

impl From<Error> for Stop {
    fn from(error: Error) -> Self {
        let lasting = [Code::InvalidArgument, Code::PermissionDenied, Code::NotFound];
        if lasting.contains(&error.code()) {
            Self::Refused(error.into())
        } else {
            Self::InDoubt(error.into())
        }
    }
}

impl From<Stop> for Failure {
    fn from(stop: Stop) -> Self {
        match stop {
            Stop::Interrupted => Self::new("it was interrupted"),
            Stop::InDoubt(failure) | Stop::Refused(failure) => failure,
        }
    }
}

/// The signals that end an update.
pub(crate) struct Signals {
    interrupt: Signal,
    terminate: Signal,
}

impl Signals {
    pub(crate) fn listen() -> Result<Self, Failure> {
        let listen = |kind| {
            signal(kind).map_err(|error| Failure::new(format!("cannot listen for Ctrl-C: {error}")))
        };
        Ok(Self {
            interrupt: listen(SignalKind::interrupt())?,
            terminate: listen(SignalKind::terminate())?,
        })
    }
}

impl Progress {
    /// Reads the value of `--continue`. The cursor comes last, so the server notices a word that is cut off.
    pub(crate) fn parse(text: &str) -> Result<Self, &'static str> {
        let read = || {
            let mut fields = text.trim().splitn(3, '.');
            let mut done = UpdatedPart::default();
            done.updated = fields.next()?.parse().ok()?;
            for writes in fields.next()?.split(',').filter(|writes| !writes.is_empty()) {
                done.positions.extend(parse_writes(writes).ok()?.positions());
            }
            let cursor = URL_SAFE_NO_PAD.decode(fields.next()?).ok().filter(|of| !of.is_empty())?;
            Some(Self { cursor, done })
        };
        read().ok_or("give the complete token that the interrupted update printed")
    }

    fn text(&self) -> String {
        let cursor = URL_SAFE_NO_PAD.encode(&self.cursor);
        format!("{}.{}.{cursor}", self.done.updated, writes_text(&self.done.positions))
    }

    /// Sends the parts. `total` is the number of rows to expect, if that is known. A signal ends it after the
    /// present part, and a second Ctrl-C at once.
    pub(crate) async fn run(
        &mut self,
        mut parts: UpdateParts,
        total: Option<u64>,
        mut signals: Signals,
    ) -> Result<(), Stop> {
        let bar = output::rows_bar(total, "updating");
        bar.set_position(self.done.updated);
        let mut is_interrupted = false;
        let outcome = loop {
            let next = {
                let mut next = pin!(parts.next_part());
                loop {
                    tokio::select! {
                        next = &mut next => break next.map_err(Stop::from),
                        Some(()) = signals.terminate.recv() => is_interrupted = true,
                        Some(()) = signals.interrupt.recv() => {
                            if std::mem::replace(&mut is_interrupted, true) {
                                break Err(Stop::InDoubt(Stop::Interrupted.into()));
                            }
                            bar.suspend(|| output::note("ending after this part; Ctrl-C again stops at once"));
                        }
                    }
                }
            };
            match next {
                Ok(Some(part)) => self.done.add(part),
                Ok(None) => break Ok(()),
                Err(stop) => break Err(stop),
            }
            parts.cursor().clone_into(&mut self.cursor);
            bar.set_position(self.done.updated);
            if is_interrupted && !self.cursor.is_empty() {
                break Err(Stop::Interrupted);
            }
        };
        bar.finish_and_clear();
        outcome
    }

    /// What is done, and how to go on if that can help.
    pub(crate) fn advice(&self, stop: &Stop) -> Option<String> {
        let rows = output::count(self.done.updated);
        let way = format!("repeat the command with --continue {}", self.text());
        match stop {
            _ if self.cursor.is_empty() => None,
            Stop::Interrupted => Some(format!("{rows} rows are updated; to go on, {way}")),
            Stop::InDoubt(_) => Some(format!(
                "at least {rows} rows are updated, and one more part may be; to go on, or to get the undo of all, {way}"
            )),
            Stop::Refused(_) => (self.done.updated > 0).then(|| format!("{rows} rows are updated")),
        }
    }
}

/// A warning for an update that was continued, unless all its rows still have it. Parts that were written once
/// are not written again, even if they were undone since.
pub(crate) async fn doubt_after_a_pause(
    collection: &Collection,
    done: &UpdatedPart,
) -> Option<String> {
    const WAY_OUT: &str = "to update them again, run the command without --continue";
    if done.updated == 0 {
        return None;
    }
    let trial = collection.undo(&done.positions).dry_run().send();
    match output::spinning("checking the earlier parts", trial).await {
        Ok(trial) if trial.restored >= done.updated => None,
        Ok(trial) => Some(format!(
            "warning: {} of these rows were undone, changed or deleted since their part was written; {WAY_OUT}",
            output::count(done.updated - trial.restored)
        )),
        // Writers lack the right, and a server may keep no past.
        Err(_) => Some(format!(
            "rows of earlier runs count as updated even if they were undone since; {WAY_OUT}"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_client::proto::Position;

    #[test]
    fn the_word_for_going_on_holds_all_that_was_done() {
        let position = |(shard, index)| Position { shard, index };
        let mut later = Progress { cursor: vec![0, 250, 7], ..Progress::default() };
        later.done.updated = 90;
        later.done.positions = [(4, 7), (4, 8), (4, 9), (4, 12), (5, 3)].map(position).to_vec();
        assert_eq!(later.text(), "90.4:7-9,4:12,5:3.APoH");
        for progress in [Progress { cursor: vec![1], ..Progress::default() }, later] {
            assert_eq!(Progress::parse(&progress.text()), Ok(progress));
        }
        for cut in ["", "90", "90.4:", "90.4:7-9", "90.4:7-9."] {
            assert!(Progress::parse(cut).is_err(), "{cut}");
        }
    }

    #[test]
    fn going_on_is_advised_only_where_it_can_help() {
        let planned = Progress { cursor: vec![1], ..Progress::default() };
        let failure = || Failure::new("no");
        assert_eq!(planned.advice(&Stop::Refused(failure())), None);
        assert_eq!(Progress::default().advice(&Stop::InDoubt(failure())), None);
        let in_doubt = planned.advice(&Stop::InDoubt(failure())).unwrap();
        assert!(in_doubt.starts_with("at least 0 rows") && in_doubt.ends_with("--continue 0..AQ"));
    }
}
