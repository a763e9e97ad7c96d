//! Stops an evaluation by the work that it does, however few its rows are.
//!
//! One value may take minutes: a long text under a large pattern, or arrays within `any_item`. Indexes
//! of other crates test values too. So the token belongs to the thread and is no parameter. A test that
//! is stopped returns anything, and [`watched`] throws the result away.

use std::cell::{Cell, RefCell};
use vicinal_types::{Cancel, Stopped};

/// Steps between two looks at the token. A step is a byte or a row, and takes up to 30 ns.
pub(crate) const STEPS_PER_LOOK: usize = 1 << 19;

struct Watch {
    cancel: Cancel,
    stopped: Option<Stopped>,
}

/// Puts the watch of an outer call back, also after a panic.
struct Outer(Option<Watch>);

thread_local! {
    /// Steps until the next look. It stays 0 once the work is stopped.
    static LEFT: Cell<usize> = const { Cell::new(STEPS_PER_LOOK) };
    static WATCH: RefCell<Option<Watch>> = const { RefCell::new(None) };
}

/// Runs evaluations of filters and formulas on this thread, and ends them early when `cancel` says so.
/// `work` must keep none of their results, and must not wait for a pool.
///
/// # Errors
/// [`Stopped`] if it was ended early.
pub fn watched<T>(cancel: &Cancel, work: impl FnOnce() -> T) -> Result<T, Stopped> {
    let _outer = Outer(WATCH.replace(Some(Watch { cancel: cancel.clone(), stopped: None })));
    LEFT.set(STEPS_PER_LOOK);
    let result = work();
    check().map(|()| result)
}

/// Counts steps that are about to be done. Says whether they are still wanted.
#[inline]
pub(crate) fn spend(steps: usize) -> bool {
    match LEFT.get().checked_sub(steps + 1) {
        Some(left) => {
            LEFT.set(left);
            true
        }
        None => look(),
    }
}

/// Fails if a test was stopped, and so may have given a wrong result.
pub(crate) fn check() -> Result<(), Stopped> {
    WATCH.with_borrow(|watch| watch.as_ref().and_then(|watch| watch.stopped)).map_or(Ok(()), Err)
}

#[cold]
fn look() -> bool {
    let goes_on = WATCH.with_borrow_mut(|watch| {
        watch.as_mut().is_none_or(|watch| {
            watch.stopped = watch.stopped.or_else(|| watch.cancel.check().err());
            watch.stopped.is_none()
        })
    });
    LEFT.set(if goes_on { STEPS_PER_LOOK } else { 0 });
    goes_on
}

impl Drop for Outer {
    fn drop(&mut self) {
        WATCH.set(self.0.take());
        LEFT.set(0);
    }
}
