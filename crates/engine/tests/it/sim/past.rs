//! Clones of remembered moments, undo beside a writer, and erasure.

use super::draw::{Draw, FORMS, NAMES};
use super::model::{Answer, Request};
use super::run::Run;
use crate::crash::change::Change;
use crate::crash::say;
use crate::crash::step::Step;
use vicinal_cluster_tests::find_planted;
use vicinal_engine::{Slip, Undo};
use vicinal_storage::{Bug, SimDisk};
use vicinal_types::{Clock, ErrorKind};

const MOMENT: &str = "moment";

impl Run<'_> {
    /// Remembers the contents, if they are known and no write so far has a later time.
    pub(super) fn remember(&mut self) {
        let micros = self.driver.moment();
        if micros < self.latest_micros {
            self.model.moments.clear();
        } else if self.model.open.is_empty() {
            self.model.remember(micros);
        }
        self.latest_micros = self.latest_micros.max(micros);
    }

    pub(super) fn act_on_past(&mut self, name: &'static str) {
        self.wait_for_writes();
        match self.draw.within(0..8) {
            _ if !self.model.open.is_empty() => {}
            0 => {
                self.call(Step::Erase(name));
                self.lost_micros = self.driver.moment().max(self.latest_micros);
            }
            1..3 if !self.is_troubled => self.undo_beside_a_write(name),
            _ => self.clone_a_moment(),
        }
    }

    pub(super) fn clone_a_moment(&mut self) {
        let [of, to] = NAMES;
        if self.model.shape.collections.contains_key(to) {
            self.call(Step::Drop(to));
        }
        self.model.moments.retain(|(_, then)| then.collections.contains_key(of));
        if self.model.moments.is_empty() || !self.model.open.is_empty() {
            return;
        }
        let (micros, mut then) = self.draw.pick(&self.model.moments);
        self.model.snapshots.insert(MOMENT, then.collection(of).clone());
        let (step, original) =
            (Step::Restore(MOMENT, to), self.engine().collection("", of).expect("it is there"));
        match original.clone_as(to, Some(micros), &self.driver.begin_call()) {
            Ok(_) => {
                self.happen("clone of a moment");
                self.model.acknowledge(step);
                self.collect();
                self.check_reads();
            }
            Err(error) if error.kind() == ErrorKind::Invalid => {
                assert!(self.may_be_lost(micros), "{micros} is refused without a cause: {error}");
                self.happen("moment out of reach");
            }
            Err(error) => {
                self.excuse(&error);
                self.model.open.push_back(Request { step, answer: Answer::Lost });
            }
        }
    }

    fn may_be_lost(&self, micros: u64) -> bool {
        let age = self.scheduler.clock.unix_micros() - micros;
        self.has_full_disk
            || micros <= self.lost_micros
            || u128::from(age) >= self.driver.options.history.keep.as_micros()
    }

    /// Takes back a write while another is on its way to some of its rows. That one must stay.
    fn undo_beside_a_write(&mut self, to: &'static str) {
        let (mut expected, micros) = (self.model.settled.clone(), self.driver.moment());
        let Step::Write { change, .. } = self.draw.write(&self.model.shape, to) else { return };
        let collection = self.engine().collection("", to).expect("it is there");
        let cancel = self.driver.begin_call();
        let written = change
            .write(&self.engine(), to)
            .and_then(|write| collection.write_blocking(write, None));
        let Ok(written) = written.inspect_err(|error| self.excuse(error)) else { return };
        self.model.settled.collection(to).apply(&change);
        // Afterwards no flush is behind, so no write is refused.
        let step = self.draw.pick(&[Step::Flush(to), Step::Compact(to)]);
        self.call(step);
        let racing = Change::Upsert(self.draw.ids(), self.draw.below(FORMS));
        expected.collection(to).apply(&racing);
        self.write(Step::Write { to, change: racing, request: None });
        let undone = collection.undo(
            &Undo { slip: Slip::Writes(written.positions), filter: None, dry_run: false },
            &cancel,
        );
        self.wait_for_writes();
        match undone {
            Ok(_) => self.model.settled = expected,
            Err(error) => {
                assert!(error.kind() == ErrorKind::Invalid && self.may_be_lost(micros), "{error}")
            }
        }
        self.happen("undo beside a write");
        self.check_reads();
    }
}

#[test]
fn the_simulator_finds_planted_bugs_of_history() {
    for bug in [
        Bug::FlushForgetsDeadRows,
        Bug::PastGoesBeforeHorizon,
        Bug::SweepIgnoresPast,
        Bug::UndoWithoutGuard,
    ] {
        let (seed, how) = find_planted("engine", bug, 0..100, |seed, is_on, trace| {
            let disk = SimDisk::new(seed);
            disk.plant(is_on.then_some(bug));
            let draw = if bug == Bug::SweepIgnoresPast { Draw::far(seed) } else { Draw::new(seed) };
            Run::new((seed, draw), disk, trace).play();
        });
        say(&format!("{bug:?}, seed {seed}: {how:.150}"));
    }
}
