//! The index of a merge whose rows have just the vectors of one input. It is that input's, with new numbers.

use super::Indexes;
use crate::shard::files::FileKind;
use vicinal_index::{Index, RowMap};
use vicinal_segment::{BuiltIndex, ColumnChoice, SealedView, SegmentFile};
use vicinal_types::{ColumnId, Result};

impl Indexes {
    /// The choices of a segment for the columns that are searched now.
    pub(crate) fn present_choices(&self, view: &SealedView) -> Vec<ColumnChoice> {
        let settings = self.base.settings();
        let columns = settings.schema.searched_vectors();
        columns.filter_map(|(column, _)| view.choice(column).cloned()).collect()
    }

    /// Writes the index of a column for a segment that has a place for each row of `host`, and no other rows.
    /// There is none if the host's index cannot be taken over.
    pub(crate) fn write_renumbered(
        &self,
        host: &SealedView,
        places: &RowMap,
        sealed: &SegmentFile,
        column: ColumnId,
    ) -> Result<Option<(u64, BuiltIndex)>> {
        self.files.check_manifest()?;
        let Some((former, part)) = host.index(column).zip(sealed.rows.vectors(column)) else {
            return Ok(None);
        };
        let renumber = |index: Index| index.renumbered(places, &part.vectors).transpose();
        let Some(index) = self.checked_index(host, column).and_then(renumber).transpose()? else {
            return Ok(None);
        };
        let file = self.files.write_index(&index)?;
        drop(index);
        let remove = |_: &_| self.files.remove(&[self.files.path(FileKind::Index, file)]);
        let (index, file_bytes) = self.files.open_index(file, part).inspect_err(remove)?;
        let built =
            BuiltIndex::new(column, index, former.curves.clone(), former.learned(), file_bytes);
        built.auditor.amend(|ledger| *ledger = former.auditor.ledger());
        metrics::counter!("vicinal_indexes_kept_total").increment(1);
        Ok(Some((file, built)))
    }

    /// Opens a segment's index once more, which checks its bytes. In a copy, damage would have a good checksum.
    fn checked_index(&self, view: &SealedView, column: ColumnId) -> Option<Index> {
        let file = self.files.manifest(|body| {
            let entry = body.segments.iter().find(|entry| entry.id == view.file.id)?;
            entry.indexes.iter().find(|index| index.column == column).map(|index| index.file)
        })?;
        let opened = self.files.open_index(file, view.file.rows.vectors(column)?);
        let warn = |error: &_| {
            tracing::warn!(group = %self.base.group, "a merge builds its index anew: {error}");
        };
        opened.inspect_err(warn).ok().map(|(index, _)| index)
    }
}
