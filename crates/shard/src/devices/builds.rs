//! The work that devices do for index builds.

use super::{Devices, guarded};
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::sync::mpsc::{Receiver, RecvTimeoutError, sync_channel};
use std::time::{Duration, Instant};
use vicinal_index::{AcceleratorError, DeviceWorkError, IndexError, Known, Question, Vectors};
use vicinal_types::{Cancel, Clock, IndexParams, Stopped};

/// A device that does not answer within this time counts as hung and is not asked again. The
/// largest task, finding the neighbours of a million long rows, takes a slow device a few minutes.
const ANSWER_MAX: Duration = Duration::from_secs(600);

/// Pause between two checks of whether the index is still wanted.
const WATCH_PERIOD: Duration = Duration::from_millis(10);

impl Devices {
    /// Lets a device precompute data for an index build. The result is empty if that would not
    /// help, no device has room, the device fails, or the build is cancelled.
    ///
    /// # Errors
    /// [`IndexError`] for invalid build parameters.
    pub fn known(
        &self,
        params: &IndexParams,
        rows: &Vectors,
        pool: &rayon::ThreadPool,
        cancel: &Cancel,
    ) -> Result<Known<'static>, IndexError> {
        let works = || self.accelerator.devices().iter().any(|device| !device.is_lost);
        if self.hangs.load(Ordering::Relaxed) || !works() {
            return Ok(Known::Nothing);
        }
        let Some(question) = Question::of(params, rows, pool)? else { return Ok(Known::Nothing) };
        let started = self.clock.now();
        let error = match self.ask(question, cancel) {
            Ok(known) => {
                let seconds = self.clock.now().saturating_duration_since(started).as_secs_f64();
                metrics::counter!("vicinal_gpu_builds_total").increment(1);
                metrics::histogram!("vicinal_gpu_build_seconds").record(seconds);
                tracing::info!(rows = rows.len(), seconds, "a GPU began the build of {params}");
                return Ok(known);
            }
            Err(DeviceWorkError::Stopped(_)) => return Ok(Known::Nothing),
            Err(DeviceWorkError::Device(error)) => error,
        };
        if let AcceleratorError::OutOfMemory { .. } = error {
            tracing::debug!(%error, "the CPU builds {params} alone");
        } else {
            metrics::counter!("vicinal_gpu_failures_total").increment(1);
            tracing::warn!(%error, "the CPU builds {params} alone");
        }
        Ok(Known::Nothing)
    }

    /// Asks on a thread of its own, which is left behind if the device hangs.
    fn ask(&self, question: Question, cancel: &Cancel) -> Result<Known<'static>, DeviceWorkError> {
        let (sender, receiver) = sync_channel(1);
        let (accelerator, part) = (Arc::clone(&self.accelerator), cancel.part());
        let asked = part.clone();
        let ask = move || {
            // The receiver is gone if the build was stopped.
            let _gone = sender.send(guarded(|| question.ask(&*accelerator, &asked)));
        };
        let failed = |reason: String| {
            let device = "of the node".to_owned();
            AcceleratorError::Failed { device, reason }
        };
        let thread = std::thread::Builder::new().name("gpu-build".to_owned());
        thread.spawn(ask).map_err(|error| failed(format!("it has no thread: {error}")))?;
        let latest = self.clock.now() + ANSWER_MAX;
        wait(&receiver, cancel, &*self.clock, latest)?.unwrap_or_else(|| {
            part.cancel();
            self.hangs.store(true, Ordering::Relaxed);
            let seconds = ANSWER_MAX.as_secs();
            let reason =
                format!("it said nothing for {seconds} s, and is asked again after a restart");
            Err(failed(reason).into())
        })
    }
}

/// Waits for an answer until `latest`. Returns `None` if there is none by then.
fn wait<T>(
    receiver: &Receiver<T>,
    cancel: &Cancel,
    clock: &dyn Clock,
    latest: Instant,
) -> Result<Option<T>, Stopped> {
    loop {
        match receiver.recv_timeout(WATCH_PERIOD) {
            Ok(answer) => return Ok(Some(answer)),
            Err(RecvTimeoutError::Disconnected) => return Ok(None),
            Err(RecvTimeoutError::Timeout) => cancel.check()?,
        }
        if clock.now() >= latest {
            return Ok(None);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_types::TestClock;

    #[test]
    fn a_build_waits_for_an_answer_and_not_for_ever() {
        let (clock, cancel) = (TestClock::default(), Cancel::never());
        let (sender, receiver) = sync_channel(1);
        let wait = || wait(&receiver, &cancel, &clock, clock.now());
        assert_eq!(wait(), Ok(None));
        sender.send(7).expect("somebody listens");
        assert_eq!(wait(), Ok(Some(7)));
        cancel.cancel();
        assert_eq!(wait(), Err(Stopped::Cancelled));
    }
}
