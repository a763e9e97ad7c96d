//! The way of writes into the log, where a slow filter meets the rows that will be in front of it.
//!
//! A trial reads a view, which lacks the rows that are on their way through the log. So the bytes of
//! those are counted. If they are many, later writes wait until few are left, and the trial is repeated.

use crate::shard::Reply;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::sync::Arc;
use vicinal_types::{Error, Result};

/// The bytes in front of a slow filter that its trial need not have seen.
pub(super) const UNTRIED_BYTES_MAX: u64 = 16 << 10;

/// Runs a trial on another thread, on the view of that time.
pub(super) type Retrial = Box<dyn FnOnce(Reply<()>) + Send>;

/// The writes of one shard that wait, and the bytes of those that have entered.
#[derive(Default)]
pub(crate) struct Entrance {
    /// Rank: a leaf.
    state: Mutex<State>,
}

#[derive(Default)]
struct State {
    /// The bytes of all writes that have entered, and of those among them that are applied or have failed.
    entered: u64,
    settled: u64,
    /// The index and bytes of writes that were answered before they were applied.
    unapplied: VecDeque<(u64, u64)>,
    /// The last applied entry's term and index.
    applied: (u64, u64),
    waiting: VecDeque<Arrival>,
    /// A thread lets writes in, or a trial is repeated.
    is_busy: bool,
    is_closed: bool,
}

/// A write that wants to enter.
pub(super) struct Arrival {
    /// The bytes of the values that it may bring.
    pub(super) bytes: u64,
    /// The settled bytes at the start of its trial, if it had one.
    pub(super) trial: Option<(u64, Retrial)>,
    pub(super) then: Reply<Entered>,
}

/// A write on its way through the log. Drop it when the write has an outcome.
#[derive(Default)]
pub struct Entered(Option<(Arc<Entrance>, u64)>);

impl Entered {
    /// Ends a write that is answered before its entry at `index` is applied.
    pub fn until_applied(mut self, index: u64) {
        let Some((entrance, bytes)) = &self.0 else { return };
        let mut state = entrance.state.lock();
        let is_unapplied = state.applied.1 < index;
        state.unapplied.extend(is_unapplied.then_some((index, *bytes)));
        drop(state);
        self.0.take_if(|_| is_unapplied);
    }
}

impl Drop for Entered {
    fn drop(&mut self) {
        if let Some((entrance, bytes)) = self.0.take() {
            entrance.change(|state| state.settled += bytes);
        }
    }
}

impl Entrance {
    /// A view that is taken after this call has at least these bytes.
    pub(super) fn settled(&self) -> u64 {
        self.state.lock().settled
    }

    /// Lets a write in, mostly before this returns. Its `then` must propose it at once.
    pub(super) fn enter(self: &Arc<Self>, arrival: Arrival) {
        let mut state = self.state.lock();
        // Nothing may overtake a slow filter between here and the log.
        if state.is_busy || !state.waiting.is_empty() || arrival.trial.is_some() {
            drop(state);
            return self.change(|state| state.waiting.push_back(arrival));
        }
        state.entered += arrival.bytes;
        drop(state);
        (arrival.then)(Ok(Entered(Some((Arc::clone(self), arrival.bytes)))));
    }

    /// Notes the last applied entry. With a new term, earlier entries are applied or lost.
    pub(super) fn note_applied(self: &Arc<Self>, term: u64, index: u64) {
        self.change(|state| {
            let is_new_term = term > state.applied.0;
            state.applied = state.applied.max((term, index));
            let over = state.unapplied.iter().take_while(|(at, _)| is_new_term || *at <= index);
            let count = over.count();
            state.settled += state.unapplied.drain(..count).map(|(_, bytes)| bytes).sum::<u64>();
        });
    }

    /// Refuses the writes that wait, now or later.
    pub(crate) fn close(self: &Arc<Self>) {
        self.change(|state| state.is_closed = true);
    }

    /// Changes the state, and lets in whom that allows.
    fn change(self: &Arc<Self>, change: impl FnOnce(&mut State)) {
        let mut state = self.state.lock();
        change(&mut state);
        if state.is_busy {
            return;
        }
        while let Some(mut arrival) = state.waiting.pop_front() {
            let entered = if state.is_closed {
                Err(Error::unavailable("the shard stopped before the write; retry"))
            } else if state.admits(&arrival) {
                state.entered += arrival.bytes;
                Ok(Entered(Some((Arc::clone(self), arrival.bytes))))
            } else if state.entered - state.settled > UNTRIED_BYTES_MAX {
                return state.waiting.push_front(arrival);
            } else {
                let (_, retrial) = arrival.trial.take().expect("only a trial keeps a write out");
                state.is_busy = true;
                drop(state);
                let this = Arc::clone(self);
                return retrial(Box::new(move |tried| this.end_retrial(arrival, tried)));
            };
            state.is_busy = true;
            parking_lot::MutexGuard::unlocked(&mut state, || (arrival.then)(entered));
            state.is_busy = false;
        }
    }

    fn end_retrial(self: &Arc<Self>, arrival: Arrival, tried: Result<()>) {
        let passed = match tried {
            Ok(()) => Some(arrival),
            Err(error) => {
                (arrival.then)(Err(error));
                None
            }
        };
        self.change(|state| {
            state.is_busy = false;
            passed.into_iter().for_each(|arrival| state.waiting.push_front(arrival));
        });
    }
}

impl State {
    fn admits(&self, arrival: &Arrival) -> bool {
        arrival.trial.as_ref().is_none_or(|(seen, _)| self.entered - seen <= UNTRIED_BYTES_MAX)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::{Receiver, channel};

    const MANY: u64 = UNTRIED_BYTES_MAX + 1;

    fn write(entrance: &Arc<Entrance>, bytes: u64) -> Receiver<Result<Entered>> {
        let (sender, entered) = channel();
        let then = Box::new(move |it| drop(sender.send(it)));
        entrance.enter(Arrival { bytes, trial: None, then });
        entered
    }

    /// A write whose first trial began when `seen` bytes were settled, and its second trial.
    fn slow(
        entrance: &Arc<Entrance>,
        seen: u64,
    ) -> (Receiver<Result<Entered>>, Receiver<Reply<()>>) {
        let ((sender, entered), (trials, retrial)) = (channel(), channel());
        let trial: Retrial = Box::new(move |done| drop(trials.send(done)));
        let then = Box::new(move |it| drop(sender.send(it)));
        entrance.enter(Arrival { bytes: 0, trial: Some((seen, trial)), then });
        (entered, retrial)
    }

    fn now<T>(receiver: &Receiver<T>) -> T {
        receiver.try_recv().expect("it has happened")
    }

    #[test]
    fn few_untried_bytes_hold_nobody_up() {
        let entrance = Arc::default();
        let _rows = now(&write(&entrance, UNTRIED_BYTES_MAX));
        assert!(now(&slow(&entrance, 0).0).is_ok());
    }

    #[test]
    fn a_second_trial_follows_the_rows_in_front_and_precedes_those_behind() {
        for tried in [Ok(()), Err(Error::invalid("slow"))] {
            let (entrance, passes) = (Arc::default(), tried.is_ok());
            let rows = now(&write(&entrance, MANY));
            let (delete, retrial) = slow(&entrance, 0);
            let later = write(&entrance, MANY);
            assert!(retrial.try_recv().is_err());
            drop(rows);
            let end_trial = now(&retrial);
            assert!(delete.try_recv().is_err() && later.try_recv().is_err());
            end_trial(tried);
            assert_eq!((now(&delete).is_ok(), now(&later).is_ok()), (passes, true));
        }
    }

    #[test]
    fn rows_that_were_answered_early_count_until_they_are_applied_or_lost() {
        for (term, index) in [(1, 7), (2, 6)] {
            let entrance = Arc::<Entrance>::default();
            entrance.note_applied(1, 5);
            now(&write(&entrance, MANY)).expect("it enters").until_applied(7);
            let (_, retrial) = slow(&entrance, 0);
            entrance.note_applied(1, 6);
            assert!(retrial.try_recv().is_err());
            entrance.note_applied(term, index);
            assert!(retrial.try_recv().is_ok());
        }
    }

    #[test]
    fn a_stop_ends_all_waits() {
        let entrance = Arc::default();
        let _rows = now(&write(&entrance, MANY));
        let (delete, later) = (slow(&entrance, 0).0, write(&entrance, 1));
        entrance.close();
        assert!(now(&delete).is_err() && now(&later).is_err());
    }
}
