//! The faults of a run, and the restarts after them.

use super::events::of_step;
use super::model::Answer;
use super::run::Run;
use super::warnings::Expected;
use crate::crash::step::{Step, Stop};
use crate::crash::world::World;
use std::sync::atomic::Ordering;
use std::time::Duration;
use vicinal_engine::EngineThread::{Apply, Job};
use vicinal_engine::JobKind;
use vicinal_storage::DiskCall;
use vicinal_types::ErrorKind;

const HOUR_MICROS: i64 = 3_600_000_000;

/// Steps that a start may take to open a shard after a failure. It tries again every second.
const REOPEN_STEPS: u32 = 200;

impl Run<'_> {
    /// Plants a fault that strikes within the next disk calls, if there are enough of them.
    pub(super) fn plant_fault(&mut self) {
        self.is_troubled = true;
        let calls = self.draw.pick(&[8, 40, 120]);
        let (kind, ahead) = (self.draw.within(0..10), self.draw.within(0..calls));
        self.trace.note(format_args!("fault {kind} in {ahead} calls"));
        match kind {
            0..3 => self.disk.crash_at(1 + ahead),
            3..5 => {
                // These threads make few of all calls, so a blind fault would seldom hit them.
                let thread = self.draw.pick(&[Apply, Job(JobKind::Build), Job(JobKind::Merge)]);
                self.scheduler.crash_during(thread, ahead % 16);
            }
            5..7 => self.disk.fail_sync(1 + ahead / 4),
            7 => {
                // Its error is "no space left", to which the past gives way.
                self.has_full_disk = true;
                self.disk.fail_write(1 + ahead / 4);
            }
            8 => self.disk.fail_call(1 + ahead),
            _ => {
                self.disk.set_capacity(Some(self.disk.used_bytes() + 256 * ahead));
                self.has_full_disk = true;
                self.happen("full disk");
            }
        }
    }

    /// Counts the disk call that has failed since the last look, if one has.
    pub(super) fn count_struck(&mut self) {
        let struck = self.disk.struck();
        match struck.as_ref().filter(|_| struck != self.struck) {
            None => {}
            Some((DiskCall::Sync | DiskCall::SyncDir, _)) => self.happen("failed sync"),
            Some((DiskCall::Append, _)) => self.happen("failed append"),
            Some(_) => self.happen("failed other call"),
        }
        self.struck = struck;
    }

    /// Sets the wall clock an hour ahead or back, or pauses the whole process.
    pub(super) fn move_clock(&mut self) {
        let (event, jump, pause_s) = self.draw.pick(&[
            ("clock jumps ahead", HOUR_MICROS, 0),
            ("clock jumps back", -HOUR_MICROS, 0),
            ("pause", 0, 30),
        ]);
        self.happen(event);
        self.expected.extend((pause_s > 0).then_some(Expected::SkippedSweep));
        self.scheduler.clock.wall_offset_micros.fetch_add(jump, Ordering::Relaxed);
        self.scheduler.clock.even.advance(Duration::from_secs(pause_s));
    }

    pub(super) fn restart_somehow(&mut self) {
        let stop = if self.draw.one_in(2) { Stop::Clean } else { self.draw.crash() };
        self.restart(stop);
    }

    /// Ends the node and starts it again, perhaps with faults during the start. Then the client
    /// retries its lost writes or gives them up.
    pub(super) fn restart(&mut self, stop: Stop) {
        self.end(stop);
        let found = loop {
            match self.draw.within(0..7) {
                0..2 => self.plant_fault(),
                2 => {
                    self.is_troubled = true;
                    self.disk.fail_call(self.draw.within(1..120));
                }
                3 => self.plant_store_fault(),
                _ => {}
            }
            if let Some(found) = self.try_start() {
                break found;
            }
            self.happen(if self.disk.is_off() { "power lost in a start" } else { "failed start" });
            let crash = self.draw.crash();
            self.end(crash);
        };
        let keeps_order = !self.model.open.iter().any(|open| self.may_be_refused_late(&open.step));
        if self.model.can_retry() && keeps_order && !self.draw.one_in(5) {
            self.retry();
            if !self.model.open.is_empty() {
                return;
            }
        } else if self.model.is_in_doubt() {
            self.happen("writes given up");
        }
        self.model.adopt(found);
    }

    /// The last restart, after which nothing fails.
    pub(super) fn restart_for_good(&mut self) {
        let crash = self.draw.crash();
        self.end(crash);
        self.start();
    }

    /// Starts the node without faults, and gives up lost requests.
    pub(super) fn start(&mut self) {
        let found = self.try_start().expect("a start without faults");
        self.model.adopt(found);
    }

    /// Ends the node, and takes back the faults that have not struck.
    pub(super) fn end(&mut self, stop: Stop) {
        self.happen(of_step(&Step::Restart(stop)));
        stop.end(&self.disk, self.engine.take());
        if matches!(stop, Stop::Clean) {
            self.is_stopping = true;
            self.expected.insert(Expected::SkippedSweep);
            self.collect();
            self.is_stopping = false;
            assert_eq!(self.model.awaited(), 0, "a clean stop answers every write");
            self.disk.kill();
        }
        for open in &mut self.model.open {
            if matches!(open.answer, Answer::Awaited(_)) {
                open.answer = Answer::Lost;
            }
        }
        self.disk.set_capacity(None);
        if std::mem::take(&mut self.has_full_disk) {
            self.lost_micros = self.driver.moment().max(self.latest_micros);
        }
        self.driver.store.iter().for_each(|store| store.heal());
        // Work that was under way has complained about the lost disk.
        self.warnings.take();
        self.expected.remove(&Expected::SkippedSweep);
        self.leaderless.clear();
        if self.is_troubled || !matches!(stop, Stop::Clean) {
            self.expected.insert(Expected::TornLog);
        }
        self.is_troubled = false;
        self.trace.note(format_args!("the disk holds {:x}", self.disk.fingerprint()));
    }

    /// Opens the engine and checks its contents. None if a fault prevents that.
    fn try_start(&mut self) -> Option<World> {
        match self.driver.open(&self.disk) {
            Ok(engine) => self.engine = Some(engine),
            Err(error) => {
                self.excuse(&error);
                return None;
            }
        }
        for steps in 0..REOPEN_STEPS {
            let error = match self.read() {
                Ok(found) => {
                    if steps > 0 {
                        self.happen("shard opened late");
                    }
                    return Some(found);
                }
                Err(error) => error,
            };
            self.excuse(&error);
            // A segment that could not be read stays missing until the next start.
            let is_missing = error.kind() == ErrorKind::Corrupt;
            if is_missing || self.disk.is_off() || self.engine().failure().is_some() {
                return None;
            }
            self.scheduler.while_waiting(&self.engine());
        }
        panic!("a collection stays closed although its disk works again");
    }

    /// Sends the lost writes again, in their order. After a refusal the rest stay lost.
    fn retry(&mut self) {
        for at in 0..self.model.open.len() {
            if matches!(self.model.open[at].answer, Answer::Lost) {
                self.happen("write retried");
                let Some(answer) = self.send(&self.model.open[at].step.clone()) else { return };
                self.model.open[at].answer = answer;
            }
        }
    }
}
