//! File systems of a test's own, which it may freeze or fill.

use crate::process::write_file;
use std::fs::OpenOptions;
use std::io::{BufRead as _, BufReader, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use tempfile::TempDir;

/// Runs after the command that mounts. It waits for the end of its input, so it also cleans up
/// after a test that was killed.
const KEEP: &str = "|| exit 1; echo mounted; read -r _; fsfreeze -u mount; umount -l mount";

/// A mounted file system. Dropping it thaws and unmounts it.
pub(super) struct Mount {
    keeper: Child,
    directory: TempDir,
}

/// While this lives, every write to the file system hangs.
pub(super) struct Frozen(PathBuf);

/// While this lives, a file takes all free space.
pub(super) struct Filling(PathBuf);

impl Mount {
    /// An ext4 image on a loop device. None without the right to mount it.
    pub(super) fn freezable() -> Option<Self> {
        Self::new("truncate -s 512M image && mkfs.ext4 -q image && mount -o loop image mount")
    }

    /// A small file system in memory. None without the right to mount it.
    pub(super) fn small() -> Option<Self> {
        Self::new("mount -t tmpfs -o size=64m tmpfs mount")
    }

    pub(super) fn path(&self) -> PathBuf {
        self.directory.path().join("mount")
    }

    pub(super) fn freeze(&self) -> Frozen {
        assert!(fsfreeze("-f", &self.path()), "the file system does not freeze");
        Frozen(self.path())
    }

    pub(super) fn fill(&self) -> Filling {
        let filling = Filling(self.path().join("filling"));
        filling.top_up();
        filling
    }

    fn new(mount: &str) -> Option<Self> {
        let directory = tempfile::tempdir().expect("a directory");
        let mut command = Command::new("sh");
        command.args(["-c", &format!("mkdir mount && {mount} {KEEP}")]).current_dir(&directory);
        // In a group of its own, it outlives a Ctrl-C that ends the test.
        command.process_group(0).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::null());
        let mut mount = Self { keeper: command.spawn().expect("a shell"), directory };
        let mut said = String::new();
        let output = mount.keeper.stdout.as_mut().expect("it is piped");
        BufReader::new(output).read_line(&mut said).expect("its output");
        (said == "mounted\n").then_some(mount)
    }
}

impl Drop for Mount {
    fn drop(&mut self) {
        // Waiting closes its input.
        let _ended = self.keeper.wait();
    }
}

impl Drop for Frozen {
    fn drop(&mut self) {
        let is_thawed = fsfreeze("-u", &self.0);
        assert!(is_thawed || std::thread::panicking(), "the file system does not thaw");
    }
}

impl Filling {
    /// Takes the space that the server has freed since.
    pub(super) fn top_up(&self) {
        let mut file = OpenOptions::new().create(true).append(true).open(&self.0).expect("a file");
        while file.write_all(&[1; 4_096]).is_ok() {}
    }
}

impl Drop for Filling {
    fn drop(&mut self) {
        write_file(&self.0, "");
    }
}

fn fsfreeze(flag: &str, path: &Path) -> bool {
    Command::new("fsfreeze").arg(flag).arg(path).status().is_ok_and(|status| status.success())
}
