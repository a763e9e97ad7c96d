//! Finds and opens this machine's GPUs according to the settings.

use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_config::{Config, ConfigError, GpuConfig, GpuUse};
use vicinal_engine::DeviceOptions;
use vicinal_gpu::{Cuda, Device, Devices, KernelFolder, Listed, NoDevices};
use vicinal_index::Accelerator;
use vicinal_storage::{Disk, FileDisk};

/// A GPU that a server would use.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct FoundGpu {
    /// Its number in `gpu.devices`.
    pub number: usize,
    /// Its PCI address.
    pub address: String,
    /// The manufacturer's name for the device.
    pub name: String,
    /// Total device memory.
    pub memory_bytes: u64,
    /// The device memory that rows may use.
    pub budget_bytes: u64,
}

/// Why a server would use no GPU.
#[derive(Debug, thiserror::Error)]
pub enum NoGpus {
    /// GPUs are disabled.
    #[error("`gpu.enabled` is off")]
    Off,
    /// There is no GPU, or something needed to use it is missing.
    #[error(transparent)]
    Missing(#[from] NoDevices),
    /// The settings name a GPU that does not exist.
    #[error(transparent)]
    Config(#[from] ConfigError),
}

/// Lists the GPUs that a server with these settings would use if it started now. It opens them as
/// the server does, and writes nothing.
///
/// # Errors
/// [`NoGpus`] says why there are none.
pub fn find_gpus(config: &Config) -> Result<Vec<FoundGpu>, NoGpus> {
    let disk: Arc<dyn Disk> = Arc::new(FileDisk);
    let opened = open_wanted(&config.gpu, &kernels(config, &disk).read_only())?;
    Ok(opened.into_iter().map(|(found, _)| found).collect())
}

/// The devices that searches may use; `None` if there are none or GPUs are disabled.
///
/// # Errors
/// [`ConfigError`] if a named GPU does not exist, or if a GPU is required and cannot be used.
pub(crate) fn open(
    config: &GpuConfig,
    kernels: KernelFolder,
) -> Result<Option<Arc<dyn Accelerator>>, ConfigError> {
    let opened = match open_wanted(config, &kernels) {
        Ok(opened) => opened,
        Err(NoGpus::Off) => return Ok(None),
        Err(NoGpus::Config(error)) => return Err(error),
        Err(NoGpus::Missing(reason)) if config.enabled == GpuUse::Required => {
            let reason = format!("is required, and {reason}; else set it to auto");
            return Err(ConfigError::Value { key: "gpu.enabled", reason });
        }
        Err(NoGpus::Missing(reason)) => {
            tracing::info!("searches use no GPU: {reason}");
            return Ok(None);
        }
    };
    let devices = opened.into_iter().map(|(found, device)| {
        let FoundGpu { number, address, name, memory_bytes, budget_bytes } = found;
        let free_bytes = device.free_bytes();
        tracing::info!(
            number,
            name,
            address,
            memory_bytes,
            free_bytes,
            budget_bytes,
            "searches use this GPU"
        );
        (device, budget_bytes)
    });
    Ok(Some(Arc::new(Devices::new(devices.collect()))))
}

/// Opens the devices that the settings name, and no others. One that cannot be used is left out,
/// unless it is both named and required.
fn open_wanted(
    config: &GpuConfig,
    kernels: &KernelFolder,
) -> Result<Vec<(FoundGpu, Cuda)>, NoGpus> {
    if config.enabled == GpuUse::Off {
        return Err(NoGpus::Off);
    }
    let needs_each = config.enabled == GpuUse::Required && !config.devices.is_empty();
    let (mut opened, mut failed) = (Vec::new(), None);
    for listed in wanted(config, Listed::all(Some(kernels))?)? {
        match Cuda::open(&listed, Some(kernels.clone())) {
            Ok(device) => {
                let memory_bytes = device.facts().memory_bytes;
                let found = FoundGpu {
                    number: listed.number,
                    address: listed.address,
                    name: listed.facts.name,
                    memory_bytes,
                    budget_bytes: budget(config, device.free_bytes()).min(memory_bytes),
                };
                opened.push((found, device));
            }
            Err(reason) if needs_each => return Err(reason.into()),
            Err(reason) => {
                tracing::warn!("{reason}");
                failed.get_or_insert(reason);
            }
        }
    }
    match failed {
        Some(reason) if opened.is_empty() => Err(reason.into()),
        Some(_) | None => Ok(opened),
    }
}

/// Selects the devices that the settings name.
fn wanted<T>(config: &GpuConfig, devices: Vec<T>) -> Result<Vec<T>, ConfigError> {
    let count = devices.len();
    if let Some(missing) = config.devices.iter().find(|device| **device >= count) {
        let reason =
            format!("names device {missing}, and there are {count} that are new enough, from 0 on");
        return Err(ConfigError::Value { key: "gpu.devices", reason });
    }
    let is_wanted = |at: usize| config.devices.is_empty() || config.devices.contains(&at);
    let devices = devices.into_iter().enumerate().filter(|(at, _)| is_wanted(*at));
    Ok(devices.map(|(_, device)| device).collect())
}

/// Where compiled kernels are kept.
pub(crate) fn kernels(config: &Config, disk: &Arc<dyn Disk>) -> KernelFolder {
    let named = &config.gpu.kernel_directory;
    let is_named = named != Path::new("");
    let folder = if is_named { named.clone() } else { config.storage.directory.join("kernels") };
    KernelFolder::new(Arc::clone(disk), folder)
}

/// How searches share devices.
pub(crate) fn options(config: &GpuConfig) -> DeviceOptions {
    DeviceOptions {
        gather: Duration::from_micros(config.gather_us),
        batch_queries_max: config.batch_queries,
        queries_waiting_max: config.max_waiting_queries,
    }
}

/// The device memory that rows may use. Searches and other processes need the rest.
fn budget(config: &GpuConfig, free_bytes: u64) -> u64 {
    match config.memory_bytes {
        0 => free_bytes / 100 * config.memory_percent,
        bytes => bytes,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_budget_is_bytes_or_a_part() {
        let percent = GpuConfig { memory_percent: 50, ..GpuConfig::default() };
        assert_eq!(budget(&percent, 1_000), 500);
        assert_eq!(budget(&GpuConfig { memory_bytes: 70, ..percent }, 1_000), 70);
    }

    fn folder() -> KernelFolder {
        kernels(&Config::default(), &(Arc::new(FileDisk) as Arc<dyn Disk>))
    }

    #[test]
    fn kernels_are_kept_in_the_data_directory_unless_another_is_named() {
        let disk: Arc<dyn Disk> = Arc::new(FileDisk);
        let mut config = Config::default();
        config.storage.directory = "/data".into();
        assert_eq!(kernels(&config, &disk).path(), Path::new("/data/kernels"));
        config.gpu.kernel_directory = "/built".into();
        assert_eq!(kernels(&config, &disk).path(), Path::new("/built"));
    }

    #[test]
    fn who_wants_none_gets_none() {
        let off = GpuConfig { enabled: GpuUse::Off, devices: vec![99], ..GpuConfig::default() };
        assert!(open(&off, folder()).expect("nothing is opened").is_none());
        let none = find_gpus(&Config { gpu: off, ..Config::default() });
        assert!(matches!(none, Err(NoGpus::Off)), "{none:?}");
    }

    #[test]
    fn devices_are_named_by_their_places() {
        let named = |devices: &[usize]| {
            let config = GpuConfig { devices: devices.to_vec(), ..GpuConfig::default() };
            wanted(&config, vec!["a", "b", "c"]).map_err(|error| error.to_string())
        };
        assert_eq!(named(&[]), Ok(vec!["a", "b", "c"]));
        assert_eq!(named(&[2, 0]), Ok(vec!["a", "c"]));
        let missing = "configuration: gpu.devices names device 3, and there are 3 that are new \
                       enough, from 0 on";
        assert_eq!(named(&[0, 3]), Err(missing.to_owned()));
    }

    #[test]
    fn a_device_that_must_be_there_and_is_not_is_an_error() {
        let none = GpuConfig {
            enabled: GpuUse::Required,
            devices: vec![usize::MAX],
            ..GpuConfig::default()
        };
        let Err(error) = open(&none, folder()) else { panic!("there are not so many devices") };
        assert!(error.to_string().contains("gpu."), "{error}");
    }
}
