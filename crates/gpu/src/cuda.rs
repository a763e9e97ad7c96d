//! Devices accessed through the CUDA driver, which is looked up at run time.
//!
//! Only cudarc's low-level calls are used. They panic if the library is missing, so its presence is
//! checked first.

mod profile;

use crate::compile::has_compiler;
use crate::device::{Device, KernelTime};
use crate::images::{Image, KernelFolder, machine_code};
use crate::launch::{BLOCK_THREADS, CAPABILITY_MIN, DeviceFacts, Launch};
use crate::sources::{Kernel, Module};
use cudarc::driver::{DriverError, result, sys};
use parking_lot::Mutex;
use profile::Profile;
use std::collections::HashMap;
use std::ffi::{CString, c_void};
use std::sync::atomic::{AtomicBool, Ordering};
use vicinal_index::AcceleratorError;

/// Dynamic shared memory that a kernel may use without opting in. The limit is 48 KiB in total,
/// including the kernel's static share.
const SHARED_BYTES_PLAIN: u32 = 32 * 1024;

/// The driver's allocation granularity. The pages of a large allocation need not be contiguous. We
/// do not rely on small allocations sharing a page.
const PAGE_BYTES: u64 = 2 << 20;

/// Why no device can be used.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
pub enum NoDevices {
    /// There is no driver.
    #[error("there is no CUDA driver (libcuda) on this machine")]
    NoDriver,
    /// There is no compiler for kernels.
    #[error(
        "there is a CUDA driver, but no libnvrtc and no folder of kernels built ahead: install \
         CUDA's NVRTC, or set LD_LIBRARY_PATH to its folder"
    )]
    NoCompiler,
    /// The driver knows of no device, or fails.
    #[error("the CUDA driver offers no device: {0}")]
    Driver(String),
}

/// A device accessed through the CUDA driver.
pub struct Cuda {
    facts: DeviceFacts,
    /// Where compiled kernels are kept, if anywhere.
    kernels: Option<KernelFolder>,
    handle: sys::CUdevice,
    context: sys::CUcontext,
    /// Kernels and downloads, in order.
    work: sys::CUstream,
    /// Uploads have their own stream, so they do not delay searches.
    copies: sys::CUstream,
    /// Rank 0.
    loaded: Mutex<Loaded>,
    /// Rank 1. Set while launches are timed.
    profile: Mutex<Option<Profile>>,
    is_lost: AtomicBool,
}

#[derive(Default)]
struct Loaded {
    modules: HashMap<Module, sys::CUmodule>,
    functions: HashMap<Kernel, sys::CUfunction>,
}

// SAFETY: the driver's handles may be used from any thread. Every method first makes the context
// current on its thread.
unsafe impl Send for Cuda {}
// SAFETY: as above; the driver orders calls on one stream by itself.
unsafe impl Sync for Cuda {}

impl Cuda {
    /// All devices of this machine of compute capability 8.0 and more. Kernels are
    /// compiled at their first use.
    ///
    /// # Errors
    /// [`NoDevices`] says what is missing.
    pub fn all() -> Result<Vec<Self>, NoDevices> {
        Self::find(None)
    }

    /// Like `all`, with a folder that caches compiled kernels. If no NVRTC on this machine supports
    /// the device, kernels built ahead of time are loaded from the folder.
    ///
    /// # Errors
    /// [`NoDevices`] says what is missing.
    pub fn all_with(kernels: KernelFolder) -> Result<Vec<Self>, NoDevices> {
        Self::find(Some(kernels))
    }

    /// Describes the devices that [`all_with`](Self::all_with) would return, without opening them.
    /// A process that searches on them is not affected.
    ///
    /// # Errors
    /// [`NoDevices`] says what is missing.
    pub fn facts_with(kernels: &KernelFolder) -> Result<Vec<DeviceFacts>, NoDevices> {
        let known = (0..count(Some(kernels))?).map(|at| facts(result::device::get(at)?));
        let mut known = known.collect::<Result<Vec<_>, _>>().map_err(driver)?;
        known.retain(DeviceFacts::is_new_enough);
        some(known)
    }

    fn find(kernels: Option<KernelFolder>) -> Result<Vec<Self>, NoDevices> {
        let count = count(kernels.as_ref())?;
        let mut devices = Vec::new();
        for ordinal in 0..count {
            let device = match Self::open(ordinal, kernels.clone()) {
                Ok(device) => device,
                Err(error) if count > 1 => {
                    tracing::warn!(ordinal, ?error, "this device is not used");
                    continue;
                }
                Err(error) => return Err(driver(error)),
            };
            if device.facts.is_new_enough() {
                devices.push(device);
            } else {
                let DeviceFacts { name, capability, .. } = &device.facts;
                tracing::info!(name, capability, "this device is too old for the kernels");
            }
        }
        some(devices)
    }

    fn open(ordinal: i32, kernels: Option<KernelFolder>) -> Result<Self, DriverError> {
        let handle = result::device::get(ordinal)?;
        let facts = facts(handle)?;
        // SAFETY: the handle refers to a device; the context is released when `self` is dropped.
        let context = unsafe { result::primary_ctx::retain(handle)? };
        // SAFETY: the context was retained above.
        unsafe { result::ctx::set_current(context)? };
        let work = result::stream::create(result::stream::StreamKind::NonBlocking)?;
        let copies = result::stream::create(result::stream::StreamKind::NonBlocking)?;
        let (loaded, profile, is_lost) = Default::default();
        Ok(Self { facts, kernels, handle, context, work, copies, loaded, profile, is_lost })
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
        let mut loaded = self.loaded.lock();
        let loaded = &mut *loaded;
        let function = match loaded.functions.get(&kernel) {
            Some(function) => *function,
            None => {
                let module = self.module(kernel.module, &mut loaded.modules)?;
                let name =
                    CString::new(kernel.name).map_err(|error| self.failed(error.to_string()))?;
                // SAFETY: modules are never unloaded while `self` is there.
                let function = unsafe { result::module::get_function(module, name) };
                let function = function.map_err(|error| self.failed(format!("{error:?}")))?;
                loaded.functions.insert(kernel, function);
                function
            }
        };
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

    fn module(
        &self,
        module: Module,
        modules: &mut HashMap<Module, sys::CUmodule>,
    ) -> Result<sys::CUmodule, AcceleratorError> {
        if let Some(module) = modules.get(&module) {
            return Ok(*module);
        }
        let image = self.load(module).map_err(|reason| self.failed(reason))?;
        modules.insert(module, image);
        Ok(image)
    }

    /// Loads machine code, or falls back to the PTX built ahead of time. A driver older than NVRTC
    /// rejects the machine code.
    fn load(&self, module: Module) -> Result<sys::CUmodule, String> {
        let (folder, capability) = (self.kernels.as_ref(), self.facts.capability);
        let own = machine_code(folder, module, capability).map_err(|error| error.to_string());
        let reason = match own.and_then(|image| load_image(module, image)) {
            Ok(loaded) => return Ok(loaded),
            Err(reason) => reason,
        };
        match folder.and_then(|folder| folder.portable(module, capability)) {
            Some(image) => {
                let device = &self.facts.name;
                tracing::info!(device, reason, "kernels that were built ahead are taken");
                load_image(module, image).map_err(|second| format!("{reason}; {second}"))
            }
            None => Err(reason),
        }
    }

    fn wait(&self, stream: sys::CUstream) -> Result<(), AcceleratorError> {
        // SAFETY: the stream is one of ours and is destroyed with `self`.
        unsafe { result::stream::synchronize(stream) }.map_err(|error| self.lost(error))
    }
}

/// Checks that everything searches need is installed, and returns the driver's device count.
fn count(kernels: Option<&KernelFolder>) -> Result<i32, NoDevices> {
    // SAFETY: it only looks for the library.
    if !unsafe { sys::is_culib_present() } {
        return Err(NoDevices::NoDriver);
    }
    if !has_compiler() && !kernels.is_some_and(KernelFolder::is_built_ahead) {
        return Err(NoDevices::NoCompiler);
    }
    result::init().map_err(driver)?;
    result::device::get_count().map_err(driver)
}

fn driver(error: DriverError) -> NoDevices {
    NoDevices::Driver(format!("{error:?}"))
}

fn some<T>(devices: Vec<T>) -> Result<Vec<T>, NoDevices> {
    if devices.is_empty() {
        let none = format!("none of compute capability {}.0 or more", CAPABILITY_MIN / 10);
        return Err(NoDevices::Driver(none));
    }
    Ok(devices)
}

fn load_image(module: Module, image: Image) -> Result<sys::CUmodule, String> {
    let (target, mut bytes) = (image.target, image.bytes);
    // PTX text must end with a zero. After machine code the zero is harmless.
    bytes.push(0);
    // SAFETY: the image is complete NVRTC output, verified by its hash if it was cached. The driver
    // rejects images for other devices.
    let loaded = unsafe { result::module::load_data(bytes.as_ptr().cast()) };
    loaded.map_err(|error| {
        format!("the driver does not load kernels {} for {target}: {error:?}", module.name())
    })
}

fn facts(handle: sys::CUdevice) -> Result<DeviceFacts, DriverError> {
    use sys::CUdevice_attribute_enum as Attribute;
    let attribute = |of| {
        // SAFETY: the handle refers to a device.
        let value = unsafe { result::device::get_attribute(handle, of)? };
        Ok::<u32, DriverError>(u32::try_from(value).unwrap_or(0))
    };
    let major = attribute(Attribute::CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MAJOR)?;
    let minor = attribute(Attribute::CU_DEVICE_ATTRIBUTE_COMPUTE_CAPABILITY_MINOR)?;
    Ok(DeviceFacts {
        name: result::device::get_name(handle)?,
        // SAFETY: the handle refers to a device.
        memory_bytes: unsafe { result::device::total_mem(handle)? } as u64,
        page_bytes: PAGE_BYTES,
        multiprocessors: attribute(Attribute::CU_DEVICE_ATTRIBUTE_MULTIPROCESSOR_COUNT)?,
        shared_bytes: attribute(Attribute::CU_DEVICE_ATTRIBUTE_MAX_SHARED_MEMORY_PER_BLOCK_OPTIN)?,
        capability: major * 10 + minor,
    })
}

impl Device for Cuda {
    fn facts(&self) -> &DeviceFacts {
        &self.facts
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
        for stream in [self.work, self.copies] {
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
