//! Devices accessed through the CUDA driver, which is looked up at run time.
//!
//! Only cudarc's low-level calls are used. They panic if the library is missing, so its presence is
//! checked first.

mod listing;
mod modules;
mod profile;

pub use listing::{Listed, NoDevices};

use crate::device::{Device, KernelTime};
use crate::images::KernelFolder;
use crate::launch::{BLOCK_THREADS, DeviceFacts, Launch};
use crate::sources::{Family, Kernel, Module};
use cudarc::driver::{DriverError, result, sys};
use modules::Modules;
use parking_lot::Mutex;
use profile::Profile;
use std::ffi::c_void;
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_index::AcceleratorError;

/// Dynamic shared memory that a kernel may use without opting in. The limit is 48 KiB in total,
/// including the kernel's static share.
const SHARED_BYTES_PLAIN: u32 = 32 * 1024;

/// A device accessed through the CUDA driver.
pub struct Cuda {
    facts: DeviceFacts,
    free_bytes: u64,
    handle: sys::CUdevice,
    context: sys::CUcontext,
    /// Kernels and downloads, in order.
    work: sys::CUstream,
    /// Uploads have their own stream, so they do not delay searches.
    copies: sys::CUstream,
    modules: Modules,
    /// Rank 1. Set while launches are timed.
    profile: Mutex<Option<Profile>>,
    is_lost: AtomicBool,
}

// SAFETY: the driver's handles may be used from any thread. Every method first makes the context
// current on its thread.
unsafe impl Send for Cuda {}
// SAFETY: as above; the driver orders calls on one stream by itself.
unsafe impl Sync for Cuda {}

impl Cuda {
    /// Opens a device, and loads one small module to see that it takes our kernels. The others are
    /// compiled at their first use. `kernels` keeps them, and may have some that were built ahead.
    ///
    /// # Errors
    /// [`NoDevices::Unusable`] if the device is full, is taken by another process, or takes no
    /// kernels.
    pub fn open(listed: &Listed, kernels: Option<KernelFolder>) -> Result<Self, NoDevices> {
        let unusable = |reason| NoDevices::Unusable { device: listed.to_string(), reason };
        let driver = |error: DriverError| unusable(format!("{error:?}"));
        let mut device = Self::retain(listed, kernels).map_err(driver)?;
        // SAFETY: the context is retained until `device` is dropped.
        unsafe { result::ctx::set_current(device.context) }.map_err(driver)?;
        for stream in [&mut device.work, &mut device.copies] {
            *stream =
                result::stream::create(result::stream::StreamKind::NonBlocking).map_err(driver)?;
        }
        device.modules.prepare(Module::plain(Family::SelectTopk)).map_err(unusable)?;
        device.free_bytes = result::mem_get_info().map_err(driver)?.0 as u64;
        Ok(device)
    }

    /// The memory that was free when the device was opened. Other processes may hold the rest.
    pub fn free_bytes(&self) -> u64 {
        self.free_bytes
    }

    /// A device with its context, and no streams yet.
    fn retain(listed: &Listed, kernels: Option<KernelFolder>) -> Result<Self, DriverError> {
        // By default a thread that waits for the device spins, on a core that searches need.
        let sleeping = sys::CUctx_flags::CU_CTX_SCHED_BLOCKING_SYNC as u32;
        // SAFETY: the handle refers to a device.
        unsafe { sys::cuDevicePrimaryCtxSetFlags_v2(listed.handle, sleeping) }.result()?;
        // SAFETY: the handle refers to a device; the context is released when `self` is dropped.
        let context = unsafe { result::primary_ctx::retain(listed.handle)? };
        Ok(Self {
            facts: listed.facts.clone(),
            free_bytes: 0,
            handle: listed.handle,
            context,
            work: std::ptr::null_mut(),
            copies: std::ptr::null_mut(),
            modules: Modules::new(listed.facts.capability, kernels),
            profile: Mutex::new(None),
            is_lost: AtomicBool::new(false),
        })
    }

    /// Makes the device current on this thread.
    fn enter(&self) -> Result<(), AcceleratorError> {
        if self.is_lost.load(Ordering::Relaxed) {
            let (device, reason) = (self.facts.name.clone(), "it was lost before".to_owned());
            return Err(AcceleratorError::Lost { device, reason });
        }
        // SAFETY: the context is retained until `self` is dropped.
        unsafe { result::ctx::set_current(self.context) }.map_err(|error| self.lost(error))
    }

    /// Marks the device as lost. An error in a kernel, a copy or a wait is sticky and makes the
    /// context unusable.
    fn lost(&self, error: DriverError) -> AcceleratorError {
        self.is_lost.store(true, Ordering::Relaxed);
        let (device, reason) = (self.facts.name.clone(), format!("{error:?}"));
        AcceleratorError::Lost { device, reason }
    }

    /// Classifies a launch error. A rejected launch shape does not mean that the device is lost.
    /// Other errors come from earlier kernels.
    fn not_started(&self, launch: &Launch, error: DriverError) -> AcceleratorError {
        let Launch { kernel, grid, shared_bytes } = launch;
        let refused = [
            sys::CUresult::CUDA_ERROR_INVALID_VALUE,
            sys::CUresult::CUDA_ERROR_LAUNCH_OUT_OF_RESOURCES,
        ];
        if refused.contains(&error.0) {
            return self.failed(format!(
                "it does not start {} of {}, {} by {} blocks with {shared_bytes} bytes each: {error:?}",
                kernel.name,
                kernel.module.name(),
                grid.0,
                grid.1,
            ));
        }
        self.lost(error)
    }

    fn failed(&self, reason: String) -> AcceleratorError {
        AcceleratorError::Failed { device: self.facts.name.clone(), reason }
    }

    /// The kernel, compiled and loaded at its first use.
    fn function(&self, kernel: Kernel, shared: u32) -> Result<sys::CUfunction, AcceleratorError> {
        let function = self.modules.function(kernel).map_err(|reason| self.failed(reason))?;
        if shared > SHARED_BYTES_PLAIN {
            let most =
                sys::CUfunction_attribute_enum::CU_FUNC_ATTRIBUTE_MAX_DYNAMIC_SHARED_SIZE_BYTES;
            let bytes = i32::try_from(shared).unwrap_or(i32::MAX);
            // SAFETY: the function belongs to a loaded module.
            unsafe { result::function::set_function_attribute(function, most, bytes) }.map_err(
                |error| self.failed(format!("{shared} bytes of shared memory: {error:?}")),
            )?;
        }
        Ok(function)
    }

    fn wait(&self, stream: sys::CUstream) -> Result<(), AcceleratorError> {
        // SAFETY: the stream is one of ours and is destroyed with `self`.
        unsafe { result::stream::synchronize(stream) }.map_err(|error| self.lost(error))
    }
}

impl Device for Cuda {
    fn facts(&self) -> &DeviceFacts {
        &self.facts
    }

    fn prepare(&self, module: Module) -> Result<(), AcceleratorError> {
        self.enter()?;
        self.modules.prepare(module).map_err(|reason| self.failed(reason))
    }

    fn alloc(&self, bytes: usize) -> Result<u64, AcceleratorError> {
        self.enter()?;
        // SAFETY: the memory is never read before it is written.
        match unsafe { result::malloc_sync(bytes) } {
            Ok(address) => Ok(address),
            Err(DriverError(sys::CUresult::CUDA_ERROR_OUT_OF_MEMORY)) => {
                let free = result::mem_get_info().map_or(0, |(free, _)| free);
                let (wanted_bytes, budget_bytes) = (bytes as u64, free as u64);
                Err(AcceleratorError::OutOfMemory { wanted_bytes, budget_bytes })
            }
            Err(error) => Err(self.lost(error)),
        }
    }

    unsafe fn free(&self, address: u64) {
        // A lost device's memory is gone with it.
        if self.enter().and_then(|()| self.wait(self.work)).is_err() {
            return;
        }
        // SAFETY: the caller guarantees that the address came from `alloc`. Any work that used it
        // has finished.
        if let Err(error) = unsafe { result::free_sync(address) } {
            tracing::warn!(device = self.facts.name, ?error, "device memory is not given back");
        }
    }

    unsafe fn upload(&self, to: u64, bytes: &[u8]) -> Result<(), AcceleratorError> {
        self.enter()?;
        // SAFETY: guaranteed by the caller; `bytes` stays valid until the wait below has returned.
        unsafe { result::memcpy_htod_async(to, bytes, self.copies) }
            .map_err(|error| self.lost(error))?;
        self.wait(self.copies)
    }

    unsafe fn download(&self, from: u64, to: &mut [u8]) -> Result<(), AcceleratorError> {
        self.enter()?;
        // SAFETY: guaranteed by the caller; `to` stays valid until the wait below has returned.
        unsafe { result::memcpy_dtoh_async(to, from, self.work) }
            .map_err(|error| self.lost(error))?;
        self.wait(self.work)
    }

    unsafe fn launch(&self, launch: &Launch, arguments: &[u8]) -> Result<(), AcceleratorError> {
        self.enter()?;
        let function = self.function(launch.kernel, launch.shared_bytes)?;
        // The driver copies the structure before the call returns; it wants it aligned.
        let mut aligned: Vec<u64> = Vec::with_capacity(arguments.len().div_ceil(8));
        for word in arguments.chunks(8) {
            let mut bytes = [0; 8];
            bytes[..word.len()].copy_from_slice(word);
            aligned.push(u64::from_le_bytes(bytes));
        }
        let mut parameters = [aligned.as_mut_ptr().cast::<c_void>()];
        let (grid, block) = ((launch.grid.0, launch.grid.1, 1), (BLOCK_THREADS, 1, 1));
        let (shared, stream) = (launch.shared_bytes, self.work);
        // SAFETY: every kernel takes one structure. The caller guarantees that these are its bytes
        // and that the addresses in it are valid.
        let mut start = || unsafe {
            result::launch_kernel(function, grid, block, shared, stream, &mut parameters)
        };
        let started = match &mut *self.profile.lock() {
            Some(profile) => profile.launch(launch.kernel.name, stream, start),
            None => start(),
        };
        started.map_err(|error| self.not_started(launch, error))
    }

    fn start_profile(&self) -> Result<(), AcceleratorError> {
        self.enter()?;
        *self.profile.lock() = Profile::new();
        Ok(())
    }

    fn end_profile(&self) -> Result<Vec<KernelTime>, AcceleratorError> {
        self.enter()?;
        self.wait(self.work)?;
        let profile = self.profile.lock().take();
        profile.map_or(Ok(Vec::new()), Profile::times).map_err(|error| self.lost(error))
    }
}

impl Drop for Cuda {
    fn drop(&mut self) {
        if self.enter().is_err() {
            return;
        }
        for stream in [self.work, self.copies].into_iter().filter(|stream| !stream.is_null()) {
            // SAFETY: the streams were made by `open` and are destroyed once.
            if let Err(error) = unsafe { result::stream::destroy(stream) } {
                tracing::warn!(device = self.facts.name, ?error, "a stream stays");
            }
        }
        // SAFETY: the context was retained by `open` and is released once.
        if let Err(error) = unsafe { result::primary_ctx::release(self.handle) } {
            tracing::warn!(device = self.facts.name, ?error, "a context stays");
        }
    }
}
