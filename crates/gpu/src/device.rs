//! The device interface, and device memory.

use crate::launch::{DeviceFacts, Launch};
use crate::sources::Module;
use std::iter::Sum;
use std::sync::Arc;
use std::time::Duration;
use vicinal_index::AcceleratorError;

/// A device: memory, copies, kernels. Implemented for CUDA, and by tests for this CPU.
///
/// Every method blocks until the device has finished, except launches. These complete by the next
/// download.
pub trait Device: Send + Sync {
    /// The device's properties.
    fn facts(&self) -> &DeviceFacts;

    /// Compiles and loads a module now, so that no search has to. Searches go on meanwhile.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the module cannot be loaded or the device fails.
    fn prepare(&self, module: Module) -> Result<(), AcceleratorError>;

    /// Allocates `bytes` of uninitialised memory, at least one byte, aligned to 256.
    ///
    /// # Errors
    /// [`AcceleratorError::OutOfMemory`] if there is not enough memory, other errors if the device
    /// fails.
    fn alloc(&self, bytes: usize) -> Result<u64, AcceleratorError>;

    /// Frees memory after the device's pending work on it has finished.
    ///
    /// # Safety
    /// The address came from [`alloc`](Self::alloc) and is not used again.
    unsafe fn free(&self, address: u64);

    /// Copies bytes to the device; searches go on meanwhile.
    ///
    /// # Safety
    /// The whole destination range is allocated, and no launch uses it.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the device fails.
    unsafe fn upload(&self, to: u64, bytes: &[u8]) -> Result<(), AcceleratorError>;

    /// Copies bytes from the device after all launches have finished.
    ///
    /// # Safety
    /// The whole source range is allocated.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the device or an earlier launch fails.
    unsafe fn download(&self, from: u64, to: &mut [u8]) -> Result<(), AcceleratorError>;

    /// Queues a kernel after those started earlier.
    ///
    /// # Safety
    /// `arguments` is the structure that the kernel takes; its addresses stay allocated
    /// until the next download returns, as large as the kernel expects.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the kernel cannot be loaded or the device fails.
    unsafe fn launch(&self, launch: &Launch, arguments: &[u8]) -> Result<(), AcceleratorError>;

    /// Times launches from now on, by the device's own clock.
    ///
    /// # Errors
    /// [`AcceleratorError`] if the device is lost.
    fn start_profile(&self) -> Result<(), AcceleratorError>;

    /// The durations of the launches since profiling started, in order. Empty if the device cannot
    /// time them.
    ///
    /// # Errors
    /// [`AcceleratorError`] if a launch, or the device, failed.
    fn end_profile(&self) -> Result<Vec<KernelTime>, AcceleratorError>;
}

/// A launch and its duration.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KernelTime {
    /// The kernel's name.
    pub kernel: &'static str,
    /// The time from the kernel's start to its end.
    pub took: Duration,
}

/// The device memory that allocations use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Taken {
    /// Total bytes, in whole pages.
    pub(crate) bytes: u64,
    /// Bytes lost by rounding up to whole pages.
    pub(crate) rounding_bytes: u64,
}

impl Taken {
    /// The memory used by allocations of the given sizes, each on its own pages.
    pub(crate) fn by(facts: &DeviceFacts, pieces: impl IntoIterator<Item = u64>) -> Self {
        let of_piece = |piece: u64| {
            let bytes = piece.max(1).next_multiple_of(facts.page_bytes);
            Self { bytes, rounding_bytes: bytes - piece }
        };
        pieces.into_iter().map(of_piece).sum()
    }
}

impl Sum for Taken {
    fn sum<I: Iterator<Item = Self>>(all: I) -> Self {
        all.fold(Self::default(), |sum, taken| Self {
            bytes: sum.bytes + taken.bytes,
            rounding_bytes: sum.rounding_bytes + taken.rounding_bytes,
        })
    }
}

/// Memory on a device, given back when dropped.
pub(crate) struct Buffer<D: Device> {
    device: Arc<D>,
    address: u64,
    bytes: usize,
}

impl<D: Device> Buffer<D> {
    pub(crate) fn new(device: &Arc<D>, bytes: usize) -> Result<Self, AcceleratorError> {
        let bytes = bytes.max(1);
        let address = device.alloc(bytes)?;
        Ok(Self { device: Arc::clone(device), address, bytes })
    }

    /// The properties of the buffer's device.
    pub(crate) fn facts(&self) -> &DeviceFacts {
        self.device.facts()
    }

    pub(crate) fn address(&self) -> u64 {
        self.address
    }

    pub(crate) fn bytes(&self) -> usize {
        self.bytes
    }

    /// Copies bytes into the buffer at an offset.
    ///
    /// # Safety
    /// No launch uses that range meanwhile.
    pub(crate) unsafe fn upload(&self, at: usize, bytes: &[u8]) -> Result<(), AcceleratorError> {
        assert!(at + bytes.len() <= self.bytes, "{at} and {} of {}", bytes.len(), self.bytes);
        // SAFETY: the range is within the buffer, as checked above; the caller guarantees the rest.
        unsafe { self.device.upload(self.address + at as u64, bytes) }
    }

    /// Copies bytes from an offset in the buffer, after all launches have finished.
    pub(crate) fn download(&self, at: usize, to: &mut [u8]) -> Result<(), AcceleratorError> {
        assert!(at + to.len() <= self.bytes, "{at} and {} of {}", to.len(), self.bytes);
        // SAFETY: the range is within the buffer, as checked above.
        unsafe { self.device.download(self.address + at as u64, to) }
    }
}

impl<D: Device> Drop for Buffer<D> {
    fn drop(&mut self) {
        // SAFETY: the address came from `alloc` and is no longer in use. Code that launches with it
        // keeps this buffer until its download is done.
        unsafe { self.device.free(self.address) }
    }
}
