//! The files of L2: a folder with one sparse file for each block.

use std::io::{self, Read as _};
use std::path::{Path, PathBuf};
use vicinal_storage::{Disk as _, FileDisk};

/// The start of the name of every folder of blocks.
const FOLDER_START: &str = "foyer-";

/// The version of foyer, whose format may change with each.
const FOYER_VERSION: &str = "0.22.6";

/// The start of foyer's name for a block's file. Its number follows.
const BLOCK_START: &str = "foyer-storage-direct-fs-";

/// foyer aligns entries to pages, and begins a block with one.
const PAGE_BYTES: u64 = 4_096;

/// What foyer and the key add to a piece, at most.
const ENTRY_BYTES: u64 = 128;

/// Blocks have the size that gives 64 to 127 of them, within these bounds. The smallest holds three
/// pieces of codes.
const BLOCKS_USUAL: u64 = 64;
const BLOCK_BYTES_MIN: u64 = 1 << 20;
const BLOCK_BYTES_USUAL_MAX: u64 = 64 << 20;

/// Each block is an open file. Beyond so many, they grow.
const BLOCKS_MAX: u64 = 1_024;

/// The most that waits to be written. foyer has two buffers of this size.
const QUEUE_BYTES_MAX: u64 = 16 << 20;

/// Where L2 is, and how it is cut.
#[derive(Clone, Debug)]
pub(super) struct Layout {
    /// The folder that the user has named.
    pub(super) directory: PathBuf,
    /// The folder of the blocks in it.
    pub(super) folder: PathBuf,
    pub(super) block_bytes: u64,
    blocks: u64,
}

impl Layout {
    pub(super) fn new(directory: &Path, bytes: u64) -> Self {
        let usual =
            1 << (bytes / BLOCKS_USUAL).clamp(BLOCK_BYTES_MIN, BLOCK_BYTES_USUAL_MAX).ilog2();
        let block_bytes = bytes.div_ceil(BLOCKS_MAX).next_power_of_two().max(usual);
        let folder =
            directory.join(format!("{FOLDER_START}{FOYER_VERSION}-{}m", block_bytes >> 20));
        Self { directory: directory.to_owned(), folder, block_bytes, blocks: bytes / block_bytes }
    }

    pub(super) fn capacity_bytes(&self) -> u64 {
        self.blocks * self.block_bytes
    }

    /// The most that waits to be written. It must not push itself out of a small L2.
    pub(super) fn queue_bytes(&self) -> u64 {
        QUEUE_BYTES_MAX.min(self.capacity_bytes() / 4)
    }

    /// The bytes that a piece takes. None if it is too large to be kept.
    pub(super) fn entry_bytes(&self, piece_bytes: usize) -> Option<u64> {
        let bytes = (piece_bytes as u64 + ENTRY_BYTES).next_multiple_of(PAGE_BYTES);
        (bytes <= self.queue_bytes().min(self.block_bytes - PAGE_BYTES)).then_some(bytes)
    }

    /// Removes the folders of blocks. The caller holds the lock of the directory.
    pub(super) fn remove_folders(&self, kept: Option<&Path>) -> io::Result<()> {
        for name in FileDisk.list(&self.directory)? {
            let path = self.directory.join(&name);
            if is_folder_of_blocks(&name) && kept != Some(path.as_path()) {
                FileDisk.remove_dir_all(&path)?;
            }
        }
        Ok(())
    }

    /// Makes the folder, and removes the blocks of other versions and sizes. The caller holds the
    /// lock of the directory.
    pub(super) fn prepare(&self) -> io::Result<()> {
        self.remove_folders(Some(&self.folder))?;
        FileDisk.create_dir_all(&self.folder)?;
        let mut written = Vec::new();
        for name in FileDisk.list(&self.folder)? {
            let path = self.folder.join(&name);
            match name.strip_prefix(BLOCK_START).and_then(|number| number.parse::<u64>().ok()) {
                Some(number) if number >= self.blocks => FileDisk.remove(&path)?,
                Some(_) if is_written(&path)? => written.push((path.metadata()?.modified()?, path)),
                Some(_) | None => {}
            }
        }
        // foyer frees a block only when it takes a clean one. Without any, it would never write.
        let oldest = written.iter().min().filter(|_| written.len() as u64 == self.blocks);
        oldest.map_or(Ok(()), |(_, path)| FileDisk.remove(path))
    }
}

/// Whether a name is that of a folder of blocks, such as `foyer-0.22.6-16m`.
fn is_folder_of_blocks(name: &str) -> bool {
    let middle = name.strip_prefix(FOLDER_START).and_then(|rest| rest.strip_suffix('m'));
    let is_number = |text: &str| text.split(['.', '-']).all(|part| part.parse::<u32>().is_ok());
    middle.is_some_and(is_number)
}

/// Whether a block may hold pieces. A clean one begins with a page of zeros.
fn is_written(path: &Path) -> io::Result<bool> {
    let mut page = Vec::new();
    std::fs::File::open(path)?.take(PAGE_BYTES).read_to_end(&mut page)?;
    Ok(page.iter().any(|byte| *byte != 0))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_size_has_32_to_1024_blocks_and_loses_little() {
        for bytes in (25..=40).flat_map(|bits| [1 << bits, (1 << bits) + 12_345, 3 << (bits - 1)]) {
            let layout = Layout::new("cache".as_ref(), bytes);
            assert!((32..=1_024).contains(&layout.blocks), "{layout:?}");
            assert!((bytes - bytes / 32..=bytes).contains(&layout.capacity_bytes()), "{layout:?}");
            let name = layout.folder.file_name().and_then(|name| name.to_str()).expect("a name");
            assert!(is_folder_of_blocks(name), "{name}");
        }
        assert!(!is_folder_of_blocks("foyer-program"));
    }

    #[test]
    fn the_folder_names_the_version_that_is_built() {
        // Were the file included, each new release would compile these tests again.
        let lock = std::fs::read_to_string("../../Cargo.lock").expect("the file is in the tree");
        assert!(lock.contains(&format!("name = \"foyer-storage\"\nversion = \"{FOYER_VERSION}\"")));
    }
}
