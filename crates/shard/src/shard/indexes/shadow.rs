//! Shadow indexes, built next to the live ones but unknown to searches and the manifest.

use super::Indexes;
use crate::background::WorkBytes;
use crate::shard::files::FileKind;
use std::sync::Arc;
use std::time::Duration;
use vicinal_index::Progress;
use vicinal_segment::{BuiltIndex, SealedView};
use vicinal_types::{Cancel, ColumnId, IndexParams, Result, VectorType};

/// Pause between two checks for room for a build.
const MEMORY_POLL: Duration = Duration::from_millis(50);

/// An index of a sealed segment whose file is removed when it is dropped. No manifest names the
/// file, so after a crash the next start removes it.
pub struct Shadow {
    indexes: Arc<Indexes>,
    segment: SealedView,
    column: ColumnId,
    /// The file's number and the index; none once it was adopted.
    built: Option<(u64, BuiltIndex)>,
}

impl Indexes {
    /// Builds an index next to the live one, using the threads and memory budget of builds.
    ///
    /// # Errors
    /// `Exhausted` if it needs more memory or disk than allowed, `Cancelled` when `cancel` says so,
    /// or the build's error.
    pub fn build_shadow(
        self: &Arc<Self>,
        segment: &SealedView,
        column: ColumnId,
        kind: VectorType,
        params: &IndexParams,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Option<Shadow>> {
        let Some(background) = self.base.background.upgrade() else { return Ok(None) };
        let work = WorkBytes::of_index(segment.file.rows.len().into(), kind, params);
        let share = loop {
            cancel.check()?;
            if let Some(share) = background.work().take(work) {
                break share;
            }
            background.check_job(&format!("building {params}"), work)?;
            background.pause(MEMORY_POLL);
        };
        let pool = background.pools().build();
        let built = self.write_index(&segment.file, (column, &[]), params, progress, cancel, pool);
        drop(share);
        let Some((file, built)) = built? else { return Ok(None) };
        built.copy_to(background.hot_memory(), &segment.file, &*self.base.clock);
        let (indexes, segment) = (Arc::clone(self), segment.clone());
        Ok(Some(Shadow { indexes, segment, column, built: Some((file, built)) }))
    }
}

impl Shadow {
    /// The index.
    pub fn built(&self) -> &BuiltIndex {
        &self.built.as_ref().expect("it is there until it is adopted").1
    }

    /// Makes this the segment's index, so that it need not be built again.
    pub fn adopt(mut self) -> Result<()> {
        let built = self.built.take().expect("it is adopted once");
        let (id, file) = (self.segment.file.id, built.0);
        self.indexes.stop_builds(&[id]);
        let installed = self.indexes.install_index(id, self.column, Some(built));
        if installed.is_err() && self.indexes.files.check_manifest().is_ok() {
            self.remove(file);
        }
        installed
    }

    fn remove(&self, file: u64) {
        self.indexes.files.remove(&[self.indexes.files.path(FileKind::Index, file)]);
    }
}

impl Drop for Shadow {
    fn drop(&mut self) {
        if let Some((file, _)) = &self.built {
            self.remove(*file);
        }
    }
}
