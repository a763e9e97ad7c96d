//! How much of a sealed segment is on disk alone.
//!
//! The system takes pages of files out of memory when it needs room. A look, once a second at
//! most, tells searches to ask for what they need before they need it, and the planner what a way
//! takes that reads from the disk.

use super::SealedView;
use bytes::Bytes;
use std::sync::Once;
use vicinal_index::OnDisk;
use vicinal_storage::part_on_disk;

impl SealedView {
    /// Looks at the rows and indexes that searches read.
    pub fn look_for_pages(&self) {
        self.mapped().for_each(|(bytes, on_disk)| look(bytes, on_disk));
    }

    /// About how many bytes of these are on disk alone.
    pub fn cold_bytes(&self) -> u64 {
        let cold = |(bytes, on_disk): (&Bytes, &OnDisk)| bytes.len() as f64 * on_disk.part() as f64;
        #[expect(clippy::cast_possible_truncation, clippy::cast_sign_loss, reason = "some bytes")]
        let cold = self.mapped().map(cold).sum::<f64>() as u64;
        cold
    }

    fn mapped(&self) -> impl Iterator<Item = (&Bytes, &OnDisk)> {
        let rows = self.file.rows.vectors.iter();
        let rows = rows.map(|(_, part)| (part.vectors.bytes(), part.vectors.on_disk()));
        // Of one that is copied to memory nobody reads the file.
        let indexes = self.indexes.iter().filter(|built| !built.is_interim && !built.is_copied());
        rows.chain(indexes.filter_map(|built| built.mapped()))
    }
}

fn look(bytes: &[u8], on_disk: &OnDisk) {
    /// It is the same for every look of this process: one line tells it.
    static REFUSED: Once = Once::new();
    match part_on_disk(bytes) {
        Ok(part) => on_disk.set_part(part),
        // As if all were in memory: then it is the system that reads ahead.
        Err(error) => REFUSED.call_once(|| {
            tracing::warn!(
                "the system does not tell which pages are in memory: {error}; searches of what is on disk alone are slower than they could be (system call mincore)"
            );
        }),
    }
}
