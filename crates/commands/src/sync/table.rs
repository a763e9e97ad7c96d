//! Runs the sync of a table of Postgres beside its state, its metrics and the signals.

use super::metrics;
use super::state::State;
use crate::changes::until_signal;
use std::net::SocketAddr;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use vicinal_import::follow::{self, Aim, Event, FileNeed, Job};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_types::{Clock as _, SystemClock};

/// The state lies with the collection. A file has it too if the user asks, or if the server cannot.
pub(super) struct StateFile {
    pub(super) path: PathBuf,
    pub(super) is_used: bool,
}

pub(super) fn run(
    mut job: Job,
    file: StateFile,
    name: String,
    http: Option<SocketAddr>,
) -> Result<(), Failure> {
    if job.aim == Aim::Check {
        return follow::run(job);
    }
    let state = Arc::new(State::default());
    state.known().table_in_step_us = Some((name.clone(), SystemClock.unix_micros()));
    let opened = OnceLock::new();
    if file.is_used {
        if job.aim == Aim::Follow {
            State::await_file(&file.path)?;
        }
        let kept = State::open(&file.path)?;
        job.saved = opened.get_or_init(|| kept).known().table.clone().unwrap_or_default();
    }
    job.keep = Box::new(move |saved, need| {
        if need == FileNeed::Needed && opened.get().is_none() {
            let kept = State::open(&file.path)?;
            opened.get_or_init(|| kept);
        }
        let Some(kept) = opened.get() else { return Ok(()) };
        kept.known().table = Some(saved.clone());
        kept.save()
    });
    let shared = Arc::clone(&state);
    job.report = Arc::new(move |event| match event {
        Event::InStep(us) => shared.known().table_in_step_us = Some((name.clone(), us)),
        Event::Waiting { subject, failure } => shared.note(&subject, failure),
        Event::Spare(true) => shared.known().table_in_step_us = None,
        Event::Spare(false) => {
            shared
                .known()
                .table_in_step_us
                .get_or_insert_with(|| (name.clone(), SystemClock.unix_micros()));
        }
        Event::Flawed(counts) => shared.known().flawed = counts,
    });
    // It blocks, and a signal does not wait for it.
    let ((sender, outcome), aim) = (tokio::sync::oneshot::channel(), job.aim);
    let thread = std::thread::Builder::new().name("sync".to_owned()).stack_size(8 << 20);
    thread.spawn(move || sender.send(follow::run(job))).map_err(Failure::new)?;
    let work = async {
        tokio::select! {
            outcome = outcome => outcome.map_err(|_| Failure::new("the sync has crashed"))?,
            outcome = metrics::serve(http, &state) => outcome,
            outcome = state.keep_reporting() => outcome,
        }
    };
    if aim == Aim::Follow { block_on(until_signal(work)) } else { block_on(work) }
}
