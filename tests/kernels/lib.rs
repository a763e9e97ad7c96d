//! The GPU kernels, compiled as host C++ and tested against the scalar reference.
//!
//! A header emulates threads, blocks, warps and tensor cores. The kernel bodies and launch shapes
//! are the same as on a device.

mod device;

pub use device::{HostDevice, facts};
use std::ffi::{CString, c_char, c_int, c_void};

/// The structure of the same name in `host.cpp`.
#[repr(C)]
struct HostLaunch {
    grid_x: u32,
    grid_y: u32,
    shared_bytes: u32,
    order: u32,
}

unsafe extern "C" {
    fn host_launch(
        name: *const c_char,
        element: *const c_char,
        launch: *const HostLaunch,
        args: *const c_void,
    ) -> c_int;
}

/// A launch of a kernel by name.
pub struct HostKernel<'a> {
    /// The kernel's name.
    pub name: &'a str,
    /// The macro ELEMENT, or empty.
    pub element: &'a str,
    /// Blocks.
    pub grid: (u32, u32),
    /// Dynamic shared memory per block.
    pub shared_bytes: u32,
    /// In which order threads take their turns.
    pub order: u32,
}

/// Runs a kernel to its end on this thread.
///
/// # Safety
/// `args` is the kernel's argument structure. Its addresses point to memory of the size that the
/// kernel expects, which nothing else uses meanwhile.
///
/// # Panics
/// If there is no such kernel.
pub unsafe fn launch(kernel: &HostKernel<'_>, args: &[u8]) {
    let text = |text: &str| CString::new(text).expect("names have no zeros");
    let (name, element) = (text(kernel.name), text(kernel.element));
    let (grid_x, grid_y) = kernel.grid;
    let HostKernel { shared_bytes, order, .. } = *kernel;
    let launch = HostLaunch { grid_x, grid_y, shared_bytes, order };
    // SAFETY: the names are zero-terminated and `launch` is the expected structure. The caller
    // guarantees that the addresses in `args` are valid.
    let unknown = unsafe {
        host_launch(name.as_ptr(), element.as_ptr(), &raw const launch, args.as_ptr().cast())
    };
    assert_eq!(unknown, 0, "there is no kernel {} of {:?}", kernel.name, kernel.element);
}
