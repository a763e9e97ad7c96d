//! Runs requests that may take long beside the threads that read requests.
//!
//! Such a request keeps its thread, and another thread takes over the reading. Only as many run
//! at once as there are readers, which also bounds the memory that they build.

use crate::body::Charge;
use std::cell::Cell;
use std::pin::Pin;
use std::task::ready;
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;

/// Converting so many bytes takes about a millisecond.
pub const LONG_BYTES: usize = 256 << 10;

thread_local! {
    /// Whether this thread runs a request aside. One request can pass the gate within another.
    static IS_ASIDE: Cell<bool> = const { Cell::new(false) };
}

/// The places of the requests that run aside.
pub(crate) struct Aside(Semaphore);

/// Clears the thread's mark, also after a panic.
struct Marked;

impl Aside {
    pub(crate) fn new() -> Self {
        Self(Semaphore::new(Handle::try_current().map_or(1, |of| of.metrics().num_workers())))
    }

    /// Runs the work of a request, aside from when its charge says so.
    pub(crate) async fn run<F: Future + Unpin>(&self, charge: &Charge, mut work: F) -> F::Output {
        let mut entering = None;
        std::future::poll_fn(|cx| {
            if !charge.is_aside() || IS_ASIDE.get() || !has_other_threads() {
                entering = None;
                return Pin::new(&mut work).poll(cx);
            }
            let entered = entering.get_or_insert_with(|| Box::pin(self.0.acquire()));
            let _place = ready!(entered.as_mut().poll(cx));
            entering = None;
            let _marked = Marked::new();
            tokio::task::block_in_place(|| Pin::new(&mut work).poll(cx))
        })
        .await
    }
}

fn has_other_threads() -> bool {
    Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread
}

impl Marked {
    fn new() -> Self {
        IS_ASIDE.set(true);
        Self
    }
}

impl Drop for Marked {
    fn drop(&mut self) {
        IS_ASIDE.set(false);
    }
}
