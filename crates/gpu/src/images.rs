//! A folder of compiled kernels. It caches NVRTC's output and holds kernels built ahead of time for
//! machines without NVRTC.
//!
//! Each file is an image that CUDA's own tools can read. Its name identifies the image and ends
//! with a hash of the contents, so a torn or damaged file can be detected:
//!
//! | name | for |
//! |---|---|
//! | `MODULE.sm_90.SOURCE.nvrtc13.0.HASH.cubin` | devices of compute capability 9.0 |
//! | `MODULE.compute_80.SOURCE.HASH.ptx` | those of 8.0 and all newer ones, whose driver compiles it |
//!
//! `SOURCE` is the hash of the compiled text, so a changed source gets different files.

use crate::compile::{CompileError, Target, compile, compiler_version};
use crate::sources::{Module, hex};
use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use vicinal_storage::{Disk, read_file, replace_file};

/// A folder of compiled kernels.
#[derive(Clone, Debug)]
pub struct KernelFolder {
    disk: Arc<dyn Disk>,
    path: PathBuf,
    is_read_only: bool,
}

/// A compiled module.
#[derive(Clone, PartialEq, Eq)]
pub struct Image {
    /// The target that the module was compiled for.
    pub target: Target,
    /// Machine code, or the text of PTX.
    pub bytes: Vec<u8>,
}

impl fmt::Debug for Image {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} bytes for {}", self.bytes.len(), self.target)
    }
}

impl KernelFolder {
    /// The folder need not exist yet. An unwritable folder is not an error: kernels are then
    /// compiled at every start.
    pub fn new(disk: Arc<dyn Disk>, path: impl Into<PathBuf>) -> Self {
        Self { disk, path: path.into(), is_read_only: false }
    }

    /// The same folder for a look from outside: kernels are neither added nor removed.
    #[must_use]
    pub fn read_only(self) -> Self {
        Self { is_read_only: true, ..self }
    }

    /// The folder's path.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Compiles a module to PTX for a compute capability and all newer ones, and keeps it.
    ///
    /// # Errors
    /// [`CompileError`] if there is no NVRTC, it refuses, or the file cannot be written.
    pub fn build_ahead(&self, module: Module, capability: u32) -> Result<usize, CompileError> {
        let target = Target::Portable(capability);
        let bytes = compile(module, target)?;
        let kept = self.keep(module, target, "", &bytes);
        kept.map_err(|error| CompileError::NotKept {
            folder: self.path.clone(),
            reason: error.to_string(),
        })?;
        Ok(bytes.len())
    }

    /// Returns cached machine code for a compute capability, or calls `make` and caches the result.
    /// `compiler` is the NVRTC version; `None` accepts any version.
    fn machine_code(
        &self,
        module: Module,
        capability: u32,
        compiler: Option<(i32, i32)>,
        make: impl FnOnce() -> Result<Vec<u8>, CompileError>,
    ) -> Result<Image, CompileError> {
        let target = Target::Machine(capability);
        let version = compiler.map(|(major, minor)| format!("nvrtc{major}.{minor}."));
        let version = version.unwrap_or_default();
        if let Some(bytes) = self.find(module, target, &version) {
            return Ok(Image { target, bytes });
        }
        let image = Image { target, bytes: make()? };
        self.remember(module, &version, &image);
        Ok(image)
    }

    /// Keeps an image for the next start, if the folder takes it.
    pub(crate) fn remember(&self, module: Module, version: &str, image: &Image) {
        if !self.is_read_only
            && let Err(error) = self.keep(module, image.target, version, &image.bytes)
        {
            let (folder, module) = (self.path.display(), module.name());
            tracing::warn!(%folder, module, %error, "compiled kernels are not kept");
        }
    }

    /// PTX that was built ahead, of the newest compute capability that a device of
    /// `capability` takes.
    pub(crate) fn portable(&self, module: Module, capability: u32) -> Option<Image> {
        (80..=capability).rev().map(Target::Portable).find_map(|target| {
            let bytes = self.find(module, target, "")?;
            Some(Image { target, bytes })
        })
    }

    /// Whether every module was built ahead for a compute capability of 8.0 or more.
    pub(crate) fn is_built_ahead(&self) -> bool {
        Module::all().into_iter().all(|module| self.portable(module, 80).is_some())
    }

    /// Finds the image with the matching name prefix. Removes damaged images.
    fn find(&self, module: Module, target: Target, version: &str) -> Option<Vec<u8>> {
        let start = format!("{}{}.{version}", start_of(module, target), module.hash());
        for name in self.names() {
            let Some(rest) = name.strip_prefix(&start) else { continue };
            let Some(rest) = rest.strip_suffix(target.ending()) else { continue };
            let hash = rest.rsplit('.').next().unwrap_or_default();
            let path = self.path.join(&name);
            match read_file(&*self.disk, &path) {
                Ok(bytes) if !bytes.is_empty() && hex(&bytes) == hash => return Some(bytes),
                Ok(_) if self.is_read_only => {}
                Ok(_) => self.remove(&path, "it is damaged"),
                Err(error) => {
                    tracing::warn!(path = %path.display(), %error, "compiled kernels are not read");
                }
            }
        }
        None
    }

    /// Stores an image, replacing others of the same module and target.
    fn keep(&self, module: Module, target: Target, version: &str, bytes: &[u8]) -> io::Result<()> {
        self.disk.create_dir_all(&self.path)?;
        let start = start_of(module, target);
        let (source, ending) = (module.hash(), target.ending());
        let name = format!("{start}{source}.{version}{}{ending}", hex(bytes));
        let old = self.names().into_iter().filter(|old| old.starts_with(&start) && *old != name);
        let old: Vec<_> = old.collect();
        replace_file(&*self.disk, &self.path.join(name), bytes)
            .map_err(|error| error.into_source())?;
        for old in old {
            self.remove(&self.path.join(old), "another takes its place");
        }
        Ok(())
    }

    fn remove(&self, path: &Path, reason: &str) {
        let removed = self.disk.remove(path);
        let path = path.display();
        match removed {
            Ok(()) => tracing::info!(%path, reason, "compiled kernels are removed"),
            Err(error) => tracing::warn!(%path, reason, %error, "compiled kernels stay"),
        }
    }

    fn names(&self) -> Vec<String> {
        match self.disk.list(&self.path) {
            Ok(names) => names,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                let folder = self.path.display();
                tracing::warn!(%folder, %error, "the folder of compiled kernels is not read");
                Vec::new()
            }
        }
    }
}

/// The name prefix of all images of a module for a target.
fn start_of(module: Module, target: Target) -> String {
    format!("{}.{target}.", module.name())
}

/// Machine code of a module for a device, compiled if it is not in the folder.
///
/// # Errors
/// [`CompileError`] if there is neither NVRTC nor a cached image, or NVRTC rejects the source.
pub(crate) fn machine_code(
    folder: Option<&KernelFolder>,
    module: Module,
    capability: u32,
) -> Result<Image, CompileError> {
    let target = Target::Machine(capability);
    let make = || compile(module, target);
    match folder {
        Some(folder) => folder.machine_code(module, capability, compiler_version(), make),
        None => Ok(Image { target, bytes: make()? }),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_storage::SimDisk;

    const COMPILER: Option<(i32, i32)> = Some((13, 0));

    fn folder(disk: &SimDisk) -> KernelFolder {
        KernelFolder::new(Arc::new(disk.clone()), "a/kernels")
    }

    fn refuse() -> Result<Vec<u8>, CompileError> {
        Err(CompileError::NoCompiler)
    }

    fn module() -> Module {
        Module::all()[0]
    }

    #[test]
    fn what_was_compiled_once_is_found_again() {
        let disk = SimDisk::new(1);
        let made = folder(&disk).machine_code(module(), 90, COMPILER, || Ok(vec![1, 2, 3]));
        let found = folder(&disk).machine_code(module(), 90, COMPILER, refuse);
        assert_eq!(
            (&found, found.as_ref().map(|image| &image.bytes[..])),
            (&made, Ok(&[1, 2, 3][..]))
        );
        assert_eq!(folder(&disk).machine_code(module(), 90, None, refuse), made, "by any NVRTC");
        // A different device, compiler or source needs a different image.
        let folder = folder(&disk);
        assert!(folder.machine_code(module(), 100, COMPILER, refuse).is_err());
        assert!(folder.machine_code(module(), 90, Some((13, 1)), refuse).is_err());
        assert!(folder.machine_code(Module::all()[1], 90, COMPILER, refuse).is_err());
    }

    #[test]
    fn damaged_images_are_compiled_anew() {
        let disk = SimDisk::new(1);
        let folder = folder(&disk);
        let make = |bytes: &[u8]| {
            let made = bytes.to_vec();
            folder.machine_code(module(), 90, COMPILER, || Ok(made)).expect("made or found").bytes
        };
        assert_eq!(make(&[7; 100]), [7; 100]);
        let name = folder.names().remove(0);
        let path = folder.path.join(&name);
        for damaged in [&[7; 99][..], &[], &[8; 100]] {
            replace_file(&disk, &path, damaged).expect("a disk that works");
            assert_eq!(make(&[9; 50]), [9; 50], "{} damaged bytes", damaged.len());
            assert_eq!(folder.names().len(), 1, "{:?}", folder.names());
            disk.remove(&folder.path.join(folder.names().remove(0))).expect("it is there");
        }
    }

    #[test]
    fn newer_devices_take_what_was_built_for_older_ones() {
        let disk = SimDisk::new(1);
        let folder = folder(&disk);
        assert!(!folder.is_built_ahead());
        for module in Module::all() {
            folder.keep(module, Target::Portable(80), "", b".version 8.0").expect("kept");
        }
        folder.keep(module(), Target::Portable(90), "", b".version 8.1").expect("kept");
        assert!(folder.is_built_ahead());
        let target = |capability| folder.portable(module(), capability).map(|image| image.target);
        assert_eq!(target(75), None);
        assert_eq!(target(89), Some(Target::Portable(80)));
        assert_eq!(target(120), Some(Target::Portable(90)));
    }

    #[test]
    fn old_images_give_way_to_new_ones() {
        let disk = SimDisk::new(1);
        let folder = folder(&disk);
        for minor in 0..3 {
            let made = folder.machine_code(module(), 90, Some((13, minor)), || Ok(vec![1, 2]));
            assert!(made.is_ok());
        }
        let names = folder.names();
        assert!(names.len() == 1 && names[0].contains(".nvrtc13.2."), "{names:?}");
    }
}
