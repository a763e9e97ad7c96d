//! Runs requests that may take long beside the threads that read requests.
//!
//! Such a request gets a task of its own, so that its connection notices when the caller leaves. It keeps
//! its thread, and another thread takes over the reading. Only as many run at once as there are readers,
//! which also bounds the memory that they build.

use crate::body::Charge;
use crate::watch::{Watch, is_watching, watched};
use std::future::poll_fn;
use std::ops::ControlFlow::{Break, Continue};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Poll, ready};
use tokio::runtime::{Handle, RuntimeFlavor};
use tokio::sync::Semaphore;
use tokio::task::{JoinSet, block_in_place};
use vicinal_observe::Tag;
use vicinal_types::Stopped;

/// Converting so many bytes takes about a millisecond.
pub const LONG_BYTES: usize = 256 << 10;

/// The places of the requests that run aside.
pub(crate) struct Aside(Arc<Semaphore>);

/// Tells a request's watch when nobody waits for it any more.
struct Waiting<'a>(&'a Watch);

impl Aside {
    pub(crate) fn new() -> Self {
        let places = Handle::try_current().map_or(1, |of| of.metrics().num_workers());
        Self(Arc::new(Semaphore::new(places)))
    }

    /// Runs the work of a request, aside from when its charge says so.
    ///
    /// # Errors
    /// If a [look](crate::look) has found that the request is no longer wanted.
    pub(crate) async fn run<F>(&self, charge: &Charge, mut work: F) -> Result<F::Output, Stopped>
    where
        F: Future<Output: Send> + Unpin + Send + 'static,
    {
        let here = poll_fn(|cx| match charge.watch() {
            Some(watch) if !is_watching() && has_other_threads() => Poll::Ready(Continue(watch)),
            Some(_) | None => Pin::new(&mut work).poll(cx).map(Break),
        });
        let watch = match here.await {
            Break(output) => return Ok(output),
            Continue(watch) => watch,
        };
        // The set aborts its task when it is dropped.
        let (_waiting, mut task) = (Waiting(watch), JoinSet::new());
        task.spawn(Tag::current().scope(run_aside(Arc::clone(&self.0), Arc::clone(watch), work)));
        task.join_next().await.and_then(Result::ok).unwrap_or(Err(Stopped::Cancelled))
    }
}

async fn run_aside<F: Future + Unpin>(
    places: Arc<Semaphore>,
    watch: Arc<Watch>,
    mut work: F,
) -> Result<F::Output, Stopped> {
    let mut entering = None;
    poll_fn(|cx| {
        let entered = entering.get_or_insert_with(|| Box::pin(places.acquire()));
        let _place = ready!(entered.as_mut().poll(cx));
        entering = None;
        let polled = block_in_place(|| watched(&watch, || Pin::new(&mut work).poll(cx)));
        watch.stopped().map_or(polled.map(Ok), |stopped| Poll::Ready(Err(stopped)))
    })
    .await
}

fn has_other_threads() -> bool {
    Handle::current().runtime_flavor() == RuntimeFlavor::MultiThread
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.note_leaving();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::body::Budget;
    use crate::spend;
    use tokio::sync::oneshot;
    use vicinal_types::{Clock as _, SystemClock};

    fn long() -> Charge {
        let charge = Charge::new(Arc::new(Budget::new(1)));
        charge.set_aside();
        charge
    }

    /// Decodes without end, and without a wait.
    fn endless() -> Option<Stopped> {
        std::iter::repeat_with(|| spend(1)).find_map(Result::err)
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn decoding_ends_at_the_deadline_whatever_the_decoder_makes_of_that() {
        let charge = long();
        charge.watch().expect("it is aside").end_by(SystemClock.now());
        let outcome = Aside::new().run(&charge, Box::pin(async { endless() })).await;
        assert_eq!(outcome, Err(Stopped::Deadline));
        let next = Aside::new().run(&long(), Box::pin(async { spend(LONG_BYTES) })).await;
        assert_eq!(next, Ok(Ok(())));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 1)]
    async fn decoding_ends_when_the_caller_leaves() {
        let ((begin, begun), (end, ended)) = (oneshot::channel(), oneshot::channel());
        let work = Box::pin(async move { _ = (begin.send(()), end.send(endless())) });
        let request = tokio::spawn(async move { Aside::new().run(&long(), work).await });
        begun.await.expect("it runs");
        request.abort();
        assert_eq!(ended.await, Ok(Some(Stopped::Cancelled)));
    }
}
