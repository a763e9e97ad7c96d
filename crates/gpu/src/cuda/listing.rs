//! The devices of this machine, found without opening any.

use crate::compile::has_compiler;
use crate::images::KernelFolder;
use crate::launch::{CAPABILITY_MIN, DeviceFacts};
use cudarc::driver::{DriverError, result, sys};
use std::ffi::CStr;
use std::fmt;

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
         NVRTC 12 or later, or set LD_LIBRARY_PATH to its folder"
    )]
    NoCompiler,
    /// The driver knows of no device, or fails.
    #[error("the CUDA driver offers no device: {0}")]
    Driver(String),
    /// A device cannot be opened, or takes no kernels.
    #[error("{device} cannot be used: {reason}")]
    Unusable {
        /// Its number, name and place.
        device: String,
        /// What failed.
        reason: String,
    },
}

/// A device that is new enough for the kernels.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Listed {
    /// Its place among such devices in CUDA's order. It does not depend on who uses them.
    pub number: usize,
    /// Its PCI address, such as `0000:3B:00.0`.
    pub address: String,
    /// Its properties.
    pub facts: DeviceFacts,
    pub(super) handle: sys::CUdevice,
}

impl Listed {
    /// All devices of compute capability 8.0 and more; at least one.
    ///
    /// # Errors
    /// [`NoDevices`] says what is missing.
    pub fn all(kernels: Option<&KernelFolder>) -> Result<Vec<Self>, NoDevices> {
        let mut devices = Vec::new();
        for ordinal in 0..count(kernels)? {
            let handle = result::device::get(ordinal).map_err(driver)?;
            let facts = facts(handle).map_err(driver)?;
            if facts.is_new_enough() {
                let address = address(handle).map_err(driver)?;
                devices.push(Self { number: devices.len(), address, facts, handle });
            } else {
                let DeviceFacts { name, capability, .. } = &facts;
                tracing::info!(name, capability, "this device is too old for the kernels");
            }
        }
        if devices.is_empty() {
            let none = format!("none of compute capability {}.0 or more", CAPABILITY_MIN / 10);
            return Err(NoDevices::Driver(none));
        }
        Ok(devices)
    }
}

impl fmt::Display for Listed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "GPU {} ({} at {})", self.number, self.facts.name, self.address)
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

fn address(handle: sys::CUdevice) -> Result<String, DriverError> {
    let mut text = [0u8; 32];
    // SAFETY: the handle refers to a device, and the driver writes at most 31 of the 32 bytes.
    unsafe { sys::cuDeviceGetPCIBusId(text.as_mut_ptr().cast(), 31, handle) }.result()?;
    let text = CStr::from_bytes_until_nul(&text).expect("the last byte is still zero");
    Ok(text.to_string_lossy().into_owned())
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
