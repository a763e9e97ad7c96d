//! Ends the decoding of a long request when its deadline has passed, or its caller has left.
//!
//! Decoders are called by libraries, and have no request at hand. So the watch belongs to the thread that
//! runs the request [aside](crate::aside). On any other thread nothing is ever stopped.

use parking_lot::Mutex;
use std::cell::{Cell, RefCell};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};
use vicinal_types::{Clock as _, Stopped, SystemClock};

/// Bytes between two looks. They take a few milliseconds at most.
const BYTES_PER_LOOK: usize = 128 << 10;

/// A value costs as much as so many bytes, beside its own.
const VALUE_BYTES: usize = 16;

thread_local! {
    /// Bytes until the next look. It stays 0 once the request is stopped.
    static LEFT: Cell<usize> = const { Cell::new(0) };
    static WATCHED: RefCell<Option<Arc<Watch>>> = const { RefCell::new(None) };
}

/// Whether a request is still wanted.
#[derive(Default)]
pub(crate) struct Watch {
    has_left: AtomicBool,
    /// The earliest that is known so far. Rank: a leaf.
    deadline: Mutex<Option<Instant>>,
    stopped: OnceLock<Stopped>,
}

/// Clears the thread's watch, also after a panic.
struct Ending;

impl Watch {
    pub(crate) fn end_by(&self, deadline: Instant) {
        let mut known = self.deadline.lock();
        *known = Some(known.map_or(deadline, |known| known.min(deadline)));
    }

    pub(crate) fn note_leaving(&self) {
        self.has_left.store(true, Ordering::Relaxed);
    }

    /// Why a look has failed, if one has. Whatever error the decoder made of that does not count.
    pub(crate) fn stopped(&self) -> Option<Stopped> {
        self.stopped.get().copied()
    }

    fn check(&self) -> Result<(), Stopped> {
        let reason = match *self.deadline.lock() {
            Some(deadline) if SystemClock.now() >= deadline => Stopped::Deadline,
            _ if self.has_left.load(Ordering::Relaxed) => Stopped::Cancelled,
            _ => return Ok(()),
        };
        Err(*self.stopped.get_or_init(|| reason))
    }
}

/// Counts a value of so many bytes that this thread decodes, and [looks](look) now and then.
///
/// # Errors
/// As [`look`].
#[inline]
pub fn spend(bytes: usize) -> Result<(), Stopped> {
    let Some(left) = LEFT.get().checked_sub(bytes + VALUE_BYTES) else { return look() };
    LEFT.set(left);
    Ok(())
}

/// Checks that the request which this thread runs aside is still wanted.
///
/// # Errors
/// If it is not. The gate then answers so, and drops the request's work.
pub fn look() -> Result<(), Stopped> {
    let wanted = WATCHED.with_borrow(|it| it.as_ref().map_or(Ok(()), |it| it.check()));
    LEFT.set(if wanted.is_ok() { BYTES_PER_LOOK } else { 0 });
    wanted
}

/// [Looks](look) before work that cannot be stopped. The request ends at once if that `outlasts` the time
/// which is left.
///
/// # Errors
/// As [`look`].
pub fn foresee(outlasts: impl FnOnce(Duration) -> bool) -> Result<(), Stopped> {
    let Some(watch) = WATCHED.with_borrow(Clone::clone) else { return Ok(()) };
    let now = SystemClock.now();
    let deadline = *watch.deadline.lock();
    if deadline.is_some_and(|deadline| outlasts(deadline.saturating_duration_since(now))) {
        watch.end_by(now);
    }
    look()
}

/// Whether this thread runs a request aside. One request can pass the gate within another.
pub(crate) fn is_watching() -> bool {
    WATCHED.with_borrow(Option::is_some)
}

/// Runs a step of a request's work under its watch.
pub(crate) fn watched<T>(watch: &Arc<Watch>, step: impl FnOnce() -> T) -> T {
    WATCHED.set(Some(Arc::clone(watch)));
    LEFT.set(0);
    let _ending = Ending;
    step()
}

impl Drop for Ending {
    fn drop(&mut self) {
        WATCHED.set(None);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn work_that_would_outlast_the_deadline_is_not_begun() {
        let watch = Arc::new(Watch::default());
        let hour = Duration::from_secs(3_600);
        let begin = |hours| watched(&watch, || foresee(|left| hour * hours > left));
        assert_eq!(begin(3), Ok(()), "there is no deadline");
        watch.end_by(SystemClock.now() + 2 * hour);
        assert_eq!([1, 3].map(begin), [Ok(()), Err(Stopped::Deadline)]);
        assert_eq!(watch.stopped(), Some(Stopped::Deadline));
    }
}
