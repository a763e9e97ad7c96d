//! What macOS has instead. The items of `linux` say what each is for.

use crate::figures::{Resident, Thread};
use rustix::mm::Advice;
use rustix::process::{Resource, getpid, getrlimit};
use std::ffi::CStr;
use std::io;
use std::mem::MaybeUninit;
use std::time::Duration;

/// macOS binds no thread to a core.
pub const CAN_PIN: bool = false;

/// The advice that makes pages the first to be evicted. It keeps their bytes.
pub const PAGE_OUT: Advice = Advice::DontNeed;

/// The limit of open files that `setrlimit` always takes.
const OPEN_MAX: u64 = 10_240;

/// Always `None`.
pub fn current_core() -> Option<usize> {
    None
}

/// Does nothing, because the allocator returns large blocks by itself.
pub fn unmap_large_blocks() -> bool {
    true
}

/// All cores.
///
/// # Errors
/// The system's error.
pub fn own_cores() -> io::Result<Vec<usize>> {
    Ok((0..std::thread::available_parallelism()?.get()).collect())
}

/// Refuses to bind the calling thread.
///
/// # Errors
/// Always.
pub fn bind(_cores: &[usize]) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}

/// Puts the calling thread into the class for long work, if `nice` is positive. A nice value would
/// hold for the whole process here.
///
/// # Errors
/// The system's error.
pub fn be_nice(nice: i32) -> io::Result<()> {
    /// The lowest priority within a class.
    const RELATIVE_MIN: i32 = -15;
    if nice <= 0 {
        return Ok(());
    }
    let class = libc::qos_class_t::QOS_CLASS_UTILITY;
    // SAFETY: the call takes only numbers.
    match unsafe { libc::pthread_set_qos_class_self_np(class, RELATIVE_MIN.max(-nice)) } {
        0 => Ok(()),
        code => Err(io::Error::from_raw_os_error(code)),
    }
}

/// The machine's memory.
pub fn memory_bytes() -> u64 {
    number(c"hw.memsize").expect("every macOS has hw.memsize")
}

/// Always zero, since there are no control groups.
pub fn throttled() -> Duration {
    Duration::ZERO
}

/// The CPU's name, if the system tells it.
pub fn cpu_name() -> Option<String> {
    let name = sysctl::<256>(c"machdep.cpu.brand_string")?;
    Some(CStr::from_bytes_until_nul(&name).ok()?.to_string_lossy().into_owned())
}

/// Bytes of the largest cache, or 0 if the system does not tell.
pub fn last_cache_bytes() -> u64 {
    let names = [c"hw.l3cachesize", c"hw.perflevel0.l2cachesize", c"hw.l2cachesize"];
    names.into_iter().filter_map(number).max().unwrap_or(0)
}

/// The footprint, which includes compressed pages, and what is resident beyond it.
///
/// # Errors
/// The system's error.
pub fn resident() -> io::Result<Resident> {
    resident_of(std::process::id())
}

/// The same for a child process.
///
/// # Errors
/// The system's error.
pub fn resident_of(process_id: u32) -> io::Result<Resident> {
    let usage = usage_of(process_id.cast_signed())?;
    let mapped_bytes = usage.ri_resident_size.saturating_sub(usage.ri_phys_footprint);
    Ok(Resident { anonymous_bytes: usage.ri_phys_footprint, mapped_bytes })
}

/// The path of this program. After an upgrade, it starts the new one.
///
/// # Errors
/// The system's error.
pub fn own_program() -> io::Result<std::path::PathBuf> {
    std::env::current_exe()
}

/// Bytes that were read from and written to disks.
pub fn disk_bytes() -> (u64, u64) {
    usage().map_or((0, 0), |usage| (usage.ri_diskio_bytesread, usage.ri_diskio_byteswritten))
}

/// The files that are open.
pub fn open_file_count() -> Option<u64> {
    Some(std::fs::read_dir("/dev/fd").ok()?.count() as u64)
}

/// How far the process may raise its limit of open files. The kernel has a bound of its own, also
/// where the hard limit is infinite.
pub fn open_files_max() -> Option<u64> {
    let kernel = number(c"kern.maxfilesperproc").unwrap_or(OPEN_MAX);
    Some(getrlimit(Resource::Nofile).maximum.map_or(kernel, |hard| hard.min(kernel)))
}

/// Always empty.
pub fn threads() -> Vec<Thread> {
    Vec::new()
}

/// Always `None`.
pub fn large_page_bytes() -> Option<u64> {
    None
}

/// Does nothing.
pub fn ask_for_large_pages(_bytes: &[u8]) {}

/// Does nothing, so an unreadable sector ends the process when it is touched.
///
/// # Errors
/// Never.
pub fn fetch(_bytes: &[u8]) -> io::Result<()> {
    Ok(())
}

/// Always 0, since reads are counted only for the process.
pub fn pages_read_by_thread() -> u64 {
    0
}

fn usage() -> io::Result<libc::rusage_info_v2> {
    usage_of(getpid().as_raw_pid())
}

fn usage_of(pid: libc::pid_t) -> io::Result<libc::rusage_info_v2> {
    let mut usage = MaybeUninit::<libc::rusage_info_v2>::zeroed();
    // SAFETY: the system writes one structure of the version that is named.
    if unsafe { libc::proc_pid_rusage(pid, libc::RUSAGE_INFO_V2, usage.as_mut_ptr().cast()) } != 0 {
        return Err(io::Error::last_os_error());
    }
    // SAFETY: it holds only numbers, and began as zeros.
    Ok(unsafe { usage.assume_init() })
}

/// A value of 32 or 64 bits. Every Mac is little-endian.
fn number(name: &CStr) -> Option<u64> {
    sysctl(name).map(u64::from_le_bytes)
}

/// A value of the kernel, followed by zeros.
fn sysctl<const BYTES: usize>(name: &CStr) -> Option<[u8; BYTES]> {
    let (mut value, mut len, none) = ([0_u8; BYTES], BYTES, std::ptr::null_mut());
    // SAFETY: the name ends in a zero, and the system writes at most `len` bytes.
    let code = unsafe {
        libc::sysctlbyname(name.as_ptr(), value.as_mut_ptr().cast(), &raw mut len, none, 0)
    };
    (code == 0).then_some(value)
}
