//! The kernels of a device, compiled and loaded at their first use.

use crate::compile::{Target, compile};
use crate::images::{Image, KernelFolder, machine_code};
use crate::launch::CAPABILITY_MIN;
use crate::sources::{Kernel, Module};
use cudarc::driver::{result, sys};
use parking_lot::Mutex;
use std::collections::HashMap;
use std::ffi::CString;

/// All modules of one context. Its methods need that context to be current.
pub(super) struct Modules {
    capability: u32,
    /// Where compiled kernels are kept, if anywhere.
    folder: Option<KernelFolder>,
    /// Rank 0. Each module has its own lock, because NVRTC runs under it for seconds.
    loaded: HashMap<Module, Mutex<Option<Loaded>>>,
}

/// A module that stays loaded until its context is released.
struct Loaded {
    handle: sys::CUmodule,
    functions: HashMap<&'static str, sys::CUfunction>,
}

impl Modules {
    pub(super) fn new(capability: u32, folder: Option<KernelFolder>) -> Self {
        let loaded = Module::all().into_iter().map(|module| (module, Mutex::new(None)));
        Self { capability, folder, loaded: loaded.collect() }
    }

    /// Loads a module, unless it is loaded.
    pub(super) fn prepare(&self, module: Module) -> Result<(), String> {
        self.with(module, |_| Ok(()))
    }

    /// The driver's handle of a kernel.
    pub(super) fn function(&self, kernel: Kernel) -> Result<sys::CUfunction, String> {
        self.with(kernel.module, |loaded| {
            if let Some(function) = loaded.functions.get(kernel.name) {
                return Ok(*function);
            }
            let name = CString::new(kernel.name).map_err(|error| error.to_string())?;
            // SAFETY: modules are never unloaded while `self` is there.
            let function = unsafe { result::module::get_function(loaded.handle, name) };
            let function = function.map_err(|error| format!("{error:?}"))?;
            loaded.functions.insert(kernel.name, function);
            Ok(function)
        })
    }

    fn with<T>(
        &self,
        module: Module,
        work: impl FnOnce(&mut Loaded) -> Result<T, String>,
    ) -> Result<T, String> {
        let mut place = self.loaded.get(&module).expect("every module has a place").lock();
        if let Some(loaded) = &mut *place {
            return work(loaded);
        }
        work(place.insert(Loaded { handle: self.load(module)?, functions: HashMap::new() }))
    }

    /// Loads machine code, or else PTX. NVRTC makes no machine code for a device that is newer than
    /// itself, and a driver refuses that of a newer NVRTC.
    fn load(&self, module: Module) -> Result<sys::CUmodule, String> {
        let own = machine_code(self.folder.as_ref(), module, self.capability);
        let own = own.map_err(|error| error.to_string());
        let reason = match own.and_then(|image| load_image(module, &image)) {
            Ok(loaded) => return Ok(loaded),
            Err(reason) => reason,
        };
        let loaded = self.load_portable(module).map_err(|second| {
            let reasons = if second == reason { second } else { format!("{reason}; {second}") };
            format!("{reasons}; install an NVRTC that is not newer than the driver")
        })?;
        tracing::info!(module = module.name(), reason, "the driver compiles these kernels");
        Ok(loaded)
    }

    /// Loads the folder's PTX, or else compiles some.
    fn load_portable(&self, module: Module) -> Result<sys::CUmodule, String> {
        let kept = self.folder.as_ref().and_then(|folder| folder.portable(module, self.capability));
        let refused = match kept.map(|image| load_image(module, &image)) {
            Some(Ok(loaded)) => return Ok(loaded),
            Some(Err(reason)) => Some(reason),
            None => None,
        };
        let target = Target::Portable(CAPABILITY_MIN);
        let bytes = compile(module, target);
        let bytes = bytes.map_err(|error| refused.unwrap_or_else(|| error.to_string()))?;
        let image = Image { target, bytes };
        let loaded = load_image(module, &image)?;
        // Only now: PTX that this driver refuses must not replace what was built ahead.
        if let Some(folder) = &self.folder {
            folder.remember(module, "", &image);
        }
        Ok(loaded)
    }
}

fn load_image(module: Module, image: &Image) -> Result<sys::CUmodule, String> {
    // PTX text must end with a zero. After machine code the zero is harmless.
    let bytes = [&image.bytes[..], &[0]].concat();
    // SAFETY: the image is complete NVRTC output, verified by its hash if it was cached. The driver
    // rejects images for other devices.
    let loaded = unsafe { result::module::load_data(bytes.as_ptr().cast()) };
    loaded.map_err(|error| {
        let (module, target) = (module.name(), image.target);
        format!("the driver does not load kernels {module} for {target}: {error:?}")
    })
}
