//! Runs the sync of a table of Postgres beside its state, its metrics and the signals.

use super::metrics;
use super::state::State;
use crate::changes::until_signal;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use vicinal_import::follow::{self, Aim, Event, Job};
use vicinal_terminal::connection::block_on;
use vicinal_terminal::failure::Failure;
use vicinal_types::{Clock as _, SystemClock};

pub(super) fn run(
    mut job: Job,
    path: &Path,
    name: String,
    http: Option<SocketAddr>,
) -> Result<(), Failure> {
    if job.aim == Aim::Check {
        return follow::run(job);
    }
    let state = Arc::new(State::open(path)?);
    job.saved = state.known().table.clone().unwrap_or_default();
    state.known().table_in_step_us = Some((name.clone(), SystemClock.unix_micros()));
    let shared = Arc::clone(&state);
    job.report = Arc::new(move |event| {
        match event {
            Event::InStep(us) => shared.known().table_in_step_us = Some((name.clone(), us)),
            Event::Waiting(failure) => shared.note(&name, failure),
            Event::Save(saved) => {
                shared.known().table = Some(saved);
                shared.save()?;
            }
        }
        Ok(())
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
