//! Compiling kernels by NVRTC, which is looked for at run time.

use crate::sources::Module;
use cudarc::nvrtc::{result, sys};
use std::ffi::{CStr, CString};
use std::fmt;
use std::path::PathBuf;

/// The compilation target of a kernel.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Target {
    /// Machine code of devices of one compute capability: 90 for 9.0.
    Machine(u32),
    /// PTX, which the driver of a device of this or a newer compute capability compiles.
    Portable(u32),
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Machine(capability) => write!(f, "sm_{capability}"),
            Self::Portable(capability) => write!(f, "compute_{capability}"),
        }
    }
}

impl Target {
    /// The file extension.
    pub(crate) fn ending(self) -> &'static str {
        match self {
            Self::Machine(_) => ".cubin",
            Self::Portable(_) => ".ptx",
        }
    }
}

/// Why a module could not be compiled.
#[derive(Clone, Debug, thiserror::Error, PartialEq, Eq)]
pub enum CompileError {
    /// There is no NVRTC on this machine.
    #[error(
        "libnvrtc is not found: install NVRTC 12 or later, or set LD_LIBRARY_PATH to its folder"
    )]
    NoCompiler,
    /// A file could not be written.
    #[error("compiled kernels cannot be written to {}: {reason}", folder.display())]
    NotKept {
        /// The folder.
        folder: PathBuf,
        /// The system's error message.
        reason: String,
    },
    /// NVRTC refused the source.
    #[error("NVRTC does not compile kernels {module} for {architecture}: {log}")]
    Refused {
        /// The module.
        module: String,
        /// The target architecture.
        architecture: String,
        /// NVRTC's log.
        log: String,
    },
}

/// Whether this machine has NVRTC.
pub fn has_compiler() -> bool {
    // SAFETY: it only looks for the library; loading NVRTC runs no code of ours.
    unsafe { sys::is_culib_present() }
}

/// The version of this machine's NVRTC, major and minor.
pub(crate) fn compiler_version() -> Option<(i32, i32)> {
    if !has_compiler() {
        return None;
    }
    let (mut major, mut minor) = (0, 0);
    // SAFETY: the library is present, and both outputs are written before the call returns.
    let asked = unsafe { sys::nvrtcVersion(&raw mut major, &raw mut minor) };
    asked.result().ok().map(|()| (major, minor))
}

/// Compiles a module.
///
/// # Errors
/// [`CompileError`] if there is no NVRTC or it refuses.
pub fn compile(module: Module, target: Target) -> Result<Vec<u8>, CompileError> {
    if !has_compiler() {
        return Err(CompileError::NoCompiler);
    }
    let architecture = target.to_string();
    let refused = |log: String| CompileError::Refused {
        module: module.name(),
        architecture: architecture.clone(),
        log,
    };
    let text = |text: String| CString::new(text).map_err(|error| refused(error.to_string()));
    let source = text(module.source())?;
    let name = text(format!("{}.cu", module.name()))?;
    let program = result::create_program(&source, Some(&name));
    let program = Program(program.map_err(|error| refused(format!("{error:?}")))?);
    let options = [
        format!("--gpu-architecture={architecture}"),
        "--std=c++17".to_owned(),
        // Every file includes all the common code, even the parts it does not use.
        "--diag-suppress=177".to_owned(),
    ];
    // SAFETY: the program was made above and is destroyed when `program` is dropped.
    if let Err(error) = unsafe { result::compile_program(program.0, &options) } {
        return Err(refused(format!("{error:?}: {}", program.log())));
    }
    let code = match target {
        Target::Machine(_) => program.machine_code(),
        Target::Portable(_) => program.portable(),
    };
    code.map_err(|error| refused(format!("{error:?}")))
}

/// A program of NVRTC; destroyed when dropped.
struct Program(sys::nvrtcProgram);

impl Program {
    fn log(&self) -> String {
        // SAFETY: the program lives until `self` is dropped.
        let Ok(log) = (unsafe { result::get_program_log(self.0) }) else { return String::new() };
        let bytes: Vec<u8> = log.iter().map(|letter| letter.to_le_bytes()[0]).collect();
        let text = CStr::from_bytes_until_nul(&bytes);
        text.map(|text| text.to_string_lossy().trim_end().to_owned()).unwrap_or_default()
    }

    fn machine_code(&self) -> Result<Vec<u8>, result::NvrtcError> {
        let mut bytes = 0;
        // SAFETY: the program is there, and `bytes` is written before this returns.
        unsafe { sys::nvrtcGetCUBINSize(self.0, &raw mut bytes) }.result()?;
        let mut code = vec![0u8; bytes];
        // SAFETY: the program is there, and `code` has the bytes that were asked for.
        unsafe { sys::nvrtcGetCUBIN(self.0, code.as_mut_ptr().cast()) }.result()?;
        Ok(code)
    }

    /// The PTX text, without the terminating zero.
    fn portable(&self) -> Result<Vec<u8>, result::NvrtcError> {
        // SAFETY: the program lives until `self` is dropped.
        let letters = unsafe { result::get_ptx(self.0)? };
        let bytes = letters.iter().map(|letter| letter.to_le_bytes()[0]);
        Ok(bytes.take_while(|byte| *byte != 0).collect())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // SAFETY: the program was made by `create_program` and is destroyed once.
        let destroyed = unsafe { result::destroy_program(self.0) };
        if let Err(error) = destroyed {
            tracing::warn!(?error, "NVRTC keeps a program");
        }
    }
}
