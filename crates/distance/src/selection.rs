//! Chooses the kernel table that this process uses.

use crate::kernels::{Isa, Kernels};
use crate::scalar;
use std::sync::OnceLock;

#[cfg(target_arch = "aarch64")]
use crate::aarch64;
#[cfg(target_arch = "x86_64")]
use crate::x86_64;

/// Best first; scalar runs everywhere and therefore ends the list.
static ALL: &[&Kernels] = &[
    #[cfg(target_arch = "aarch64")]
    &aarch64::neon::KERNELS,
    #[cfg(target_arch = "x86_64")]
    &x86_64::avx512::brains::KERNELS,
    #[cfg(target_arch = "x86_64")]
    &x86_64::avx512::KERNELS,
    #[cfg(target_arch = "x86_64")]
    &x86_64::avx512::vnni::KERNELS,
    #[cfg(target_arch = "x86_64")]
    &x86_64::avx512::bw::KERNELS,
    #[cfg(target_arch = "x86_64")]
    &x86_64::avx2::KERNELS,
    &scalar::KERNELS,
];

/// The environment variable that forces an instruction set by name.
pub const ISA_VARIABLE: &str = "VICINAL_ISA";

/// Why the instruction set asked for cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SelectError {
    /// The name is not a known instruction set.
    #[error(
        "instruction set `{0}` is unknown; use `scalar`, `neon`, `avx2`, `avx512bw`, `avx512vnni`, `avx512` or `avx512bf16`, or leave VICINAL_ISA unset"
    )]
    Unknown(String),
    /// The instruction set is known, but this CPU or build cannot run it.
    #[error(
        "instruction set `{name}` is not available on this machine, which can run {available}; choose one of these or leave VICINAL_ISA unset"
    )]
    Unavailable {
        /// What was asked for.
        name: String,
        /// The available instruction sets, best first.
        available: String,
    },
}

/// Every table this CPU can run, best first.
pub fn available() -> impl Iterator<Item = &'static Kernels> {
    ALL.iter().copied().filter(|kernels| kernels.isa.is_detected())
}

/// The table of the instruction set called `name`.
///
/// # Errors
/// [`SelectError`] if the instruction set is unknown or not available on this machine.
pub fn select(name: &str) -> Result<&'static Kernels, SelectError> {
    if Isa::ALL.iter().all(|isa| isa.name() != name) {
        return Err(SelectError::Unknown(name.to_owned()));
    }
    available().find(|kernels| kernels.isa.name() == name).ok_or_else(|| {
        let names: Vec<_> = available().map(|kernels| kernels.isa.name()).collect();
        SelectError::Unavailable { name: name.to_owned(), available: names.join(", ") }
    })
}

/// The table that [`ISA_VARIABLE`] names, else the best one.
///
/// A process calls this once at its start, to report a wrong name.
///
/// # Errors
/// [`SelectError`] if the variable's value cannot be used.
pub fn from_environment() -> Result<&'static Kernels, SelectError> {
    match std::env::var_os(ISA_VARIABLE) {
        Some(name) if !name.is_empty() => select(&name.to_string_lossy()),
        Some(_) | None => Ok(available().next().unwrap_or(&scalar::KERNELS)),
    }
}

/// The table that this process uses, chosen at the first call.
///
/// # Panics
/// If [`ISA_VARIABLE`] names an instruction set that cannot be used; see
/// [`from_environment`].
pub fn kernels() -> &'static Kernels {
    static CHOSEN: OnceLock<&'static Kernels> = OnceLock::new();
    CHOSEN.get_or_init(|| from_environment().unwrap_or_else(|error| panic!("{error}")))
}

impl Isa {
    pub(crate) const ALL: [Self; 7] = [
        Self::Avx512Bf16,
        Self::Avx512,
        Self::Avx512Vnni,
        Self::Avx512Bw,
        Self::Avx2,
        Self::Neon,
        Self::Scalar,
    ];

    /// The name in [`ISA_VARIABLE`], logs and messages.
    pub fn name(self) -> &'static str {
        match self {
            Self::Scalar => "scalar",
            Self::Neon => "neon",
            Self::Avx2 => "avx2",
            Self::Avx512Bw => "avx512bw",
            Self::Avx512Vnni => "avx512vnni",
            Self::Avx512 => "avx512",
            Self::Avx512Bf16 => "avx512bf16",
        }
    }

    /// Whether this CPU supports the instruction set.
    pub fn is_detected(self) -> bool {
        match self {
            Self::Scalar => true,
            #[cfg(target_arch = "x86_64")]
            Self::Avx2 => x86_64::avx2::is_detected(),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512Bw => x86_64::avx512::bw::is_detected(),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512Vnni => x86_64::avx512::vnni::is_detected(),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512 => x86_64::avx512::is_detected(),
            #[cfg(target_arch = "x86_64")]
            Self::Avx512Bf16 => x86_64::avx512::brains::is_detected(),
            #[cfg(not(target_arch = "x86_64"))]
            Self::Avx2 | Self::Avx512Bw | Self::Avx512Vnni | Self::Avx512 | Self::Avx512Bf16 => {
                false
            }
            #[cfg(target_arch = "aarch64")]
            Self::Neon => aarch64::neon::is_detected(),
            #[cfg(not(target_arch = "aarch64"))]
            Self::Neon => false,
        }
    }
}
