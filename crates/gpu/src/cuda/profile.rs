//! How long kernels take by the device's own clock.

use crate::device::KernelTime;
use cudarc::driver::{DriverError, result, sys};
use std::time::Duration;

/// The oldest driver with the elapsed-time call that cudarc uses: CUDA 12.8.
const DRIVER_MIN: i32 = 12_080;

/// Launches, each with a start and an end event.
#[derive(Default)]
pub(super) struct Profile {
    launches: Vec<(&'static str, Event, Event)>,
}

struct Event(sys::CUevent);

// SAFETY: the driver's handle may be used from any thread.
unsafe impl Send for Event {}

impl Event {
    /// Records an event that fires when the stream reaches this point.
    fn record(stream: sys::CUstream) -> Result<Self, DriverError> {
        let event = Self(result::event::create(sys::CUevent_flags::CU_EVENT_DEFAULT)?);
        // SAFETY: the event was made above; the stream is one of the device's.
        unsafe { result::event::record(event.0, stream)? };
        Ok(event)
    }
}

impl Drop for Event {
    fn drop(&mut self) {
        // SAFETY: the event was made by `record` and is destroyed once.
        if let Err(error) = unsafe { result::event::destroy(self.0) } {
            tracing::warn!(?error, "an event stays");
        }
    }
}

impl Profile {
    /// A profile, if this driver supports timing.
    pub(super) fn new() -> Option<Self> {
        let mut version = 0;
        // SAFETY: the driver is there, and `version` is written before this returns.
        let asked = unsafe { sys::cuDriverGetVersion(&raw mut version) };
        (asked.result().is_ok() && version >= DRIVER_MIN).then(Self::default)
    }

    /// Calls `launch` between two events.
    pub(super) fn launch(
        &mut self,
        kernel: &'static str,
        stream: sys::CUstream,
        launch: impl FnOnce() -> Result<(), DriverError>,
    ) -> Result<(), DriverError> {
        let start = Event::record(stream)?;
        launch()?;
        self.launches.push((kernel, start, Event::record(stream)?));
        Ok(())
    }

    /// The duration of each launch. All launches must have finished.
    pub(super) fn times(self) -> Result<Vec<KernelTime>, DriverError> {
        let time = |(kernel, start, end): (&'static str, Event, Event)| {
            // SAFETY: both events were recorded on one stream and still exist.
            let millis = unsafe { result::event::elapsed(start.0, end.0)? };
            let took = Duration::from_secs_f64(f64::from(millis.max(0.0)) / 1e3);
            Ok(KernelTime { kernel, took })
        };
        self.launches.into_iter().map(time).collect()
    }
}
