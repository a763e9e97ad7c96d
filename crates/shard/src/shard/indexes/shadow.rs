//! Shadow indexes, built next to the live ones but unknown to searches and the manifest.

use crate::background::WorkBytes;
use crate::shard::Shard;
use crate::shard::files::{FileKind, file_path};
use std::sync::Arc;
use std::time::Duration;
use vicinal_index::Progress;
use vicinal_segment::{BuiltIndex, SealedView, SegmentView};
use vicinal_types::{Cancel, ColumnId, IndexParams, Result, VectorType};

/// Maximum number of segments that an index is tried on.
const SEGMENTS_MAX: usize = 4;

/// Pause between two checks for room for a build.
const MEMORY_POLL: Duration = Duration::from_millis(50);

/// An index of a sealed segment whose file is removed when it is dropped. No manifest names the
/// file, so after a crash the next start removes it.
pub struct Shadow {
    shard: Arc<Shard>,
    segment: SealedView,
    column: ColumnId,
    /// The file's number and the index; none once it was adopted.
    built: Option<(u64, BuiltIndex)>,
}

impl Shard {
    /// A cancel token for work that should end when the shard closes.
    pub fn part_of_life(&self) -> Cancel {
        self.cancel.part()
    }

    /// The largest sealed segments that have a column, enough of them to cover half of all sealed
    /// rows.
    pub fn largest_segments(&self, column: ColumnId) -> Vec<SealedView> {
        let view = self.view();
        let sealed = view.segments.iter().filter_map(|segment| match segment {
            SegmentView::Sealed(sealed) => Some(sealed.clone()),
            SegmentView::Memory(_) => None,
        });
        let mut sealed: Vec<_> =
            sealed.filter(|view| view.file.rows.vectors(column).is_some()).collect();
        sealed.sort_by_key(|view| std::cmp::Reverse(view.live_count()));
        let half = sealed.iter().map(SealedView::live_count).sum::<u64>().div_ceil(2);
        let (mut count, mut rows) = (0, 0);
        while rows < half && count < SEGMENTS_MAX.min(sealed.len()) {
            rows += sealed[count].live_count();
            count += 1;
        }
        sealed.truncate(count);
        sealed
    }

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
        let Some(background) = self.background.upgrade() else { return Ok(None) };
        let work = WorkBytes::of_index(segment.file.rows.len().into(), kind, params);
        let share = loop {
            cancel.check()?;
            if let Some(share) = background.work().take(work) {
                break share;
            }
            background.check_job(&format!("building {params}"), work)?;
            std::thread::park_timeout(MEMORY_POLL);
        };
        let pool = background.pools().build();
        let built = self.write_index(&segment.file, (column, &[]), params, progress, cancel, pool);
        drop(share);
        let Some((file, built)) = built? else { return Ok(None) };
        built.copy_to(background.hot_memory(), &segment.file, &*self.clock);
        let (shard, segment) = (Arc::clone(self), segment.clone());
        Ok(Some(Shadow { shard, segment, column, built: Some((file, built)) }))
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
        self.shard.stop_builds(&[id]);
        let installed = self.shard.install_index(id, self.column, Some(built));
        if installed.is_err() && self.shard.check_manifest().is_ok() {
            self.remove(file);
        }
        installed
    }

    fn remove(&self, file: u64) {
        self.shard.remove_files(&[file_path(&self.shard.dir, FileKind::Index, file)]);
    }
}

impl Drop for Shadow {
    fn drop(&mut self) {
        if let Some((file, _)) = &self.built {
            self.remove(*file);
        }
    }
}
