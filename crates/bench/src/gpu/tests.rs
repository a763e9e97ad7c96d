//! The whole benchmark, small, with this CPU as the device.

use super::*;
use vicinal_kernels::HostDevice;

fn args(json: bool) -> Args {
    Args {
        sets: vec![Size { rows: 700, dim: 24 }],
        batches: vec![1, 20],
        lists: vec![Size { rows: 1_001, dim: 8 }],
        k: 3,
        passes: 1,
        kernels: None,
        json,
    }
}

/// The device's threads run one at a time here, so keep every size small.
const SCALE: Scale =
    Scale { rows: 131, batches: &[(1, 10), (40, 5)], rounds: 8, truths: 8, probes: &[4] };

#[test]
fn checks_and_timings_run_through() {
    for json in [false, true] {
        measure(HostDevice::new(0), 1 << 30, &args(json), &SCALE).expect("a device that works");
    }
}

/// Losing the device at any launch ends the benchmark with the device's error.
#[test]
fn lost_devices_are_errors() {
    for lost_at in [1, 9, 130] {
        let lost = measure(HostDevice::new(lost_at), 1 << 30, &args(true), &SCALE);
        let error = lost.expect_err("the device is lost").to_string();
        assert!(error.contains("is lost"), "{error}");
    }
}
