//! Identifies the machine that measured figures are valid for.

use serde::{Deserialize, Serialize};
use std::fmt;
use vicinal_exec::Topology;

/// The properties that figures depend on. If they change, the figures are measured again.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Machine {
    /// The CPU's name.
    pub cpu: String,
    /// The instruction set of the kernels.
    pub isa: String,
    /// Cores that the process may use.
    pub cores: usize,
    /// Bytes of a core's last-level cache, which may be shared. 0 if the system does not report it.
    pub last_cache_bytes: u64,
}

impl Machine {
    /// Detects the current machine.
    pub fn detect() -> Self {
        // Anything that the system does not report stays unknown, so it matches at the next start.
        Self {
            cpu: vicinal_os::cpu_name().unwrap_or_else(|| "unknown".to_owned()),
            isa: vicinal_distance::kernels().isa().name().to_owned(),
            cores: Topology::detect().core_count(),
            last_cache_bytes: vicinal_os::last_cache_bytes(),
        }
    }
}

impl fmt::Display for Machine {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { cpu, isa, cores, last_cache_bytes } = self;
        write!(f, "{cpu}, {cores} cores, {isa}, last cache {last_cache_bytes} bytes")
    }
}
