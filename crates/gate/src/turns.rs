//! The queue for requests that come while the runtime's threads are behind.
//!
//! A request that is not read yet has no deadline, and nothing can refuse it. So under load reading
//! comes first. Requests that were read wait here, where their wait is known, and only a few are let
//! through between two rounds of reading. Health and an admin's calls never wait here.
//!
//! A *scout* is a task that only goes to the end of the runtime's queue. While it is late, the threads
//! are behind. It then stays, and lets the waiting requests through.

use parking_lot::Mutex;
use std::collections::{HashMap, VecDeque};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::oneshot;
use tokio::time::Instant;
use vicinal_engine::{Ahead, Pace};
use vicinal_types::Result;

/// The threads are behind if a scout takes longer. It is also the pause between two scouts.
const LAG_MAX: Duration = Duration::from_millis(10);

/// Requests for each thread between two rounds of reading. Each runs for at most a millisecond.
/// Long rounds read more with each system call, but a request waits for several of them.
const TURNS_PER_THREAD: RangeInclusive<usize> = 2..=8;

/// A round has one turn for so much of the time of the next request.
const TIME_PER_TURN: Duration = Duration::from_millis(100);

/// A thread moves tasks to the runtime's shared queue when it has too many, and prefers its own. So
/// the scout overtakes those. With more than so many there, a round waits for them.
const OVERTAKEN_MAX: usize = 64;

/// It does not wait for longer than this, so that some answers come even if reading takes all time.
const ROUND_MAX: Duration = Duration::from_millis(50);

pub(crate) struct Turns {
    /// The time that a request without a deadline is taken to have.
    time_max: Duration,
    /// Guards the scout and the waiting requests. Rank: a leaf.
    state: Mutex<State>,
}

struct State {
    scout: Scout,
    /// The waiting requests of each caller and database, the oldest first. None is empty.
    lanes: HashMap<u64, VecDeque<Waiting>>,
    /// The order in which the lanes get their next turn.
    order: VecDeque<u64>,
    pace: Pace,
    count: usize,
}

#[derive(Clone, Copy)]
enum Scout {
    Sent(Instant),
    Back(Instant),
}

struct Waiting {
    since: Instant,
    time_left: Duration,
    turn: oneshot::Sender<()>,
}

impl Turns {
    /// Requests without a deadline wait for about `wait_max` at most.
    pub(crate) fn new(wait_max: Duration) -> Self {
        let state = State {
            scout: Scout::Back(Instant::now()),
            lanes: HashMap::new(),
            order: VecDeque::new(),
            pace: Pace::new(Instant::now().into_std()),
            count: 0,
        };
        Self { time_max: Pace::time_for(wait_max), state: Mutex::new(state) }
    }

    /// Returns what the request must wait for, if the threads are behind.
    ///
    /// # Errors
    /// `Exhausted` if it would wait for too much of its time.
    pub(crate) fn enter(
        self: &Arc<Self>,
        lane: impl FnOnce() -> u64,
        time_left: impl FnOnce() -> Duration,
    ) -> Result<Option<oneshot::Receiver<()>>> {
        let now = Instant::now();
        let mut state = self.state.lock();
        match state.scout {
            Scout::Sent(at) if state.count > 0 || now > at + LAG_MAX => {
                state.queue(lane(), time_left().min(self.time_max), now).map(Some)
            }
            Scout::Back(at) if now >= at + LAG_MAX => {
                state.scout = Scout::Sent(now);
                drop(state);
                tokio::spawn(Arc::clone(self).scout());
                Ok(None)
            }
            Scout::Sent(_) | Scout::Back(_) => Ok(None),
        }
    }

    async fn scout(self: Arc<Self>) {
        let runtime = tokio::runtime::Handle::current().metrics();
        loop {
            // The runtime runs its other tasks and asks the sockets before it comes back.
            let end = Instant::now() + ROUND_MAX;
            tokio::task::yield_now().await;
            while runtime.global_queue_depth() > OVERTAKEN_MAX && Instant::now() < end {
                tokio::task::yield_now().await;
            }
            let (mut state, now) = (self.state.lock(), Instant::now());
            if state.count == 0 {
                state.scout = Scout::Back(now);
                return;
            }
            let turns = runtime.num_workers() * state.turns_per_thread();
            let next = Vec::from_iter(std::iter::from_fn(|| state.next()).take(turns));
            // A round that was not full could have served more. It must not make the queue seem slow.
            state.pace.note(turns as u64, now.into_std());
            drop(state);
            // A caller may have left just now.
            next.into_iter().for_each(|turn| _ = turn.send(()));
        }
    }
}

impl State {
    fn queue(
        &mut self,
        lane: u64,
        time_left: Duration,
        now: Instant,
    ) -> Result<oneshot::Receiver<()>> {
        let pace = &mut self.pace;
        if self.count == 0 {
            pace.begin(now.into_std());
            pace.wake(now.into_std());
        }
        if let Some(own) = self.lanes.get(&lane) {
            // Each of the lane's turns comes after one of every other lane.
            let work = (own.len() * self.lanes.len()).min(self.count) as u64;
            pace.admit(Ahead { work, since: own[0].since.into_std() }, time_left, now.into_std())?;
        } else {
            self.order.push_back(lane);
        }
        let (turn, waiting) = oneshot::channel();
        self.lanes.entry(lane).or_default().push_back(Waiting { since: now, time_left, turn });
        self.count += 1;
        Ok(waiting)
    }

    fn turns_per_thread(&self) -> usize {
        let next = self.order.front().and_then(|lane| self.lanes.get(lane)?.front());
        let turns = next.map_or(0, |next| next.time_left.as_millis() / TIME_PER_TURN.as_millis());
        let turns = usize::try_from(turns).unwrap_or(usize::MAX);
        turns.clamp(*TURNS_PER_THREAD.start(), *TURNS_PER_THREAD.end())
    }

    /// Takes the next request whose caller still waits.
    fn next(&mut self) -> Option<oneshot::Sender<()>> {
        loop {
            let lane = self.order.pop_front()?;
            let own = self.lanes.get_mut(&lane)?;
            let Waiting { turn, .. } = own.pop_front()?;
            self.count -= 1;
            if own.is_empty() {
                self.lanes.remove(&lane);
            } else {
                self.order.push_back(lane);
            }
            if !turn.is_closed() {
                return Some(turn);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::ErrorKind;

    /// The runtime has one thread, so a scout stays out until the test waits.
    fn behind() -> Arc<Turns> {
        let turns = Arc::new(Turns::new(Duration::from_secs(2)));
        let is_let_through = || turns.enter(|| 0, || Duration::MAX).expect("room").is_none();
        while is_let_through() {}
        turns
    }

    #[tokio::test]
    async fn callers_take_turns_however_much_one_of_them_has_sent() {
        let turns = behind();
        let enter = |lane| turns.enter(|| lane, || Duration::MAX).expect("room").expect("behind");
        let mut many = Vec::from_iter((0..100).map(|_| enter(1)));
        enter(2).await.expect("a turn");
        let served = many.iter_mut().filter_map(|turn| turn.try_recv().ok()).count();
        assert!(served < 2 * TURNS_PER_THREAD.end(), "{served} came first");
        many.pop().expect("the last").await.expect("a turn");
        while matches!(turns.state.lock().scout, Scout::Sent(_)) {
            tokio::task::yield_now().await;
        }
        assert!(turns.enter(|| 1, || Duration::MAX).expect("room").is_none(), "it is calm again");
    }

    #[tokio::test]
    async fn only_the_caller_whose_requests_are_late_is_refused() {
        let (turns, time) = (behind(), Duration::from_millis(20));
        let refusal = std::iter::repeat_with(|| turns.enter(|| 1, || time)).find_map(Result::err);
        let refusal = refusal.expect("the loop ends with it");
        assert_eq!(refusal.kind(), ErrorKind::Exhausted);
        assert!(refusal.retry_hint().is_some(), "{refusal}");
        assert!(turns.enter(|| 2, || time).is_ok());
    }
}
