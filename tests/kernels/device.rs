//! This CPU as a device. It runs the real accelerator code with the host build of the kernels.

use crate::HostKernel;
use std::collections::HashMap;
use std::sync::Mutex;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;
use vicinal_gpu::{Device, DeviceFacts, KernelTime, Launch, Module};
use vicinal_index::AcceleratorError;

/// Fills new allocations, because reused device memory keeps its old contents.
const GARBAGE: u64 = 0xa5a5_a5a5_a5a5_a5a5;

/// The fixed dummy time that this device reports for a launch.
const LAUNCH_TIME: Duration = Duration::from_micros(1);

/// A small device: several blocks share the rows.
pub fn facts() -> DeviceFacts {
    DeviceFacts {
        name: "this CPU".to_owned(),
        memory_bytes: 1 << 30,
        page_bytes: 256,
        multiprocessors: 1,
        shared_bytes: 100 * 1024,
        capability: 80,
    }
}

/// A device whose allocations are host memory, tracked by address.
pub struct HostDevice {
    facts: DeviceFacts,
    memory: Mutex<HashMap<u64, Vec<u64>>>,
    launches: AtomicU32,
    profile: Mutex<Vec<KernelTime>>,
    /// The launch that loses the device; 0: none.
    lost_at: u32,
}

impl HostDevice {
    /// A device that is lost at launch number `lost_at`, or never if that is 0.
    pub fn new(lost_at: u32) -> Self {
        let (memory, launches, profile) = Default::default();
        Self { facts: facts(), memory, launches, profile, lost_at }
    }

    /// Asserts that `bytes` bytes are allocated at the address.
    fn check(&self, address: u64, bytes: usize) {
        let memory = self.memory.lock().expect("no test panics with the lock");
        let end = address + bytes as u64;
        let is_there = |(start, place): (&u64, &Vec<u64>)| {
            *start <= address && end <= start + place.len() as u64 * 8
        };
        assert!(memory.iter().any(is_there), "{bytes} bytes at {address} are not allocated");
    }
}

impl Device for HostDevice {
    fn facts(&self) -> &DeviceFacts {
        &self.facts
    }

    fn prepare(&self, _: Module) -> Result<(), AcceleratorError> {
        Ok(()) // the kernels are part of this program
    }

    fn alloc(&self, bytes: usize) -> Result<u64, AcceleratorError> {
        let place = vec![GARBAGE; bytes.div_ceil(8)];
        let address = place.as_ptr() as u64;
        self.memory.lock().expect("no test panics with the lock").insert(address, place);
        Ok(address)
    }

    unsafe fn free(&self, address: u64) {
        let mut memory = self.memory.lock().expect("no test panics with the lock");
        assert!(memory.remove(&address).is_some(), "{address} is not allocated");
    }

    unsafe fn upload(&self, to: u64, bytes: &[u8]) -> Result<(), AcceleratorError> {
        self.check(to, bytes.len());
        // SAFETY: the range was checked, and the caller guarantees that nothing else uses it.
        unsafe { std::ptr::copy_nonoverlapping(bytes.as_ptr(), to as *mut u8, bytes.len()) };
        Ok(())
    }

    unsafe fn download(&self, from: u64, to: &mut [u8]) -> Result<(), AcceleratorError> {
        self.check(from, to.len());
        // SAFETY: the range was checked, and the caller guarantees that nothing else uses it.
        unsafe { std::ptr::copy_nonoverlapping(from as *const u8, to.as_mut_ptr(), to.len()) };
        Ok(())
    }

    unsafe fn launch(&self, launch: &Launch, arguments: &[u8]) -> Result<(), AcceleratorError> {
        let launches = self.launches.fetch_add(1, Ordering::Relaxed) + 1;
        if self.lost_at != 0 && launches >= self.lost_at {
            let (device, reason) = ("this CPU".to_owned(), format!("launch {launches}"));
            return Err(AcceleratorError::Lost { device, reason });
        }
        let kernel = HostKernel {
            name: launch.kernel.name,
            element: launch.kernel.module.element_name(),
            grid: launch.grid,
            shared_bytes: launch.shared_bytes,
            order: launches % 3,
        };
        // SAFETY: guaranteed by the caller.
        unsafe { crate::launch(&kernel, arguments) };
        let time = KernelTime { kernel: launch.kernel.name, took: LAUNCH_TIME };
        self.profile.lock().expect("no test panics with the lock").push(time);
        Ok(())
    }

    fn start_profile(&self) -> Result<(), AcceleratorError> {
        self.profile.lock().expect("no test panics with the lock").clear();
        Ok(())
    }

    fn end_profile(&self) -> Result<Vec<KernelTime>, AcceleratorError> {
        Ok(std::mem::take(&mut *self.profile.lock().expect("no test panics with the lock")))
    }
}
