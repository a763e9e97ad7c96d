//! Search on CUDA devices.
//!
//! The binary carries the sources of the kernels. The driver and NVRTC are looked for
//! when the process starts: without them there is no device, and nothing fails.
//!
//! [`Devices`] implements [`Accelerator`](vicinal_index::Accelerator). Rows are loaded into a
//! memory pool with a budget, and batches of queries run over them. A search returns candidates and
//! a bound for all other rows.
//!
//! The crate uses no network and no clock. Its only files are in the folder of compiled kernels.

mod accelerator;
mod arguments;
mod ceilings;
mod compile;
mod cuda;
mod device;
mod images;
mod kmeans;
mod launch;
mod lists;
mod probe;
mod resident;
mod search;
mod sources;

pub use accelerator::Devices;
pub use arguments::{
    AssignArgs, FlatArgs, IvfCodesArgs, IvfRowsArgs, MeansArgs, MultiplyArgs, NormsArgs, ReadArgs,
    RerankArgs, SelectArgs,
};
pub use compile::{CompileError, Target, compile, has_compiler};
pub use cuda::{Cuda, Listed, NoDevices};
pub use device::{Device, KernelTime};
pub use images::{Image, KernelFolder};
pub use launch::{
    BLOCK_THREADS, Compare, DeviceFacts, FlatPlan, FlatSize, LIST_ROWS_MAX, Launch, assign,
    ceiling_multiply, ceiling_read, means, norms, rerank, select,
};
pub use probe::{ProbePlan, ProbeSize, ProbeSource};
pub use sources::{Element, Family, Kernel, Module};
