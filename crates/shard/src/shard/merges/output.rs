//! The inputs of a merge, and its output until that is installed.

use super::Merges;
use crate::checks::Suspect;
use crate::shard::files::{FileKind, digest};
use crate::shard::indexes::{Origin, Replaced};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::Arc;

use vicinal_segment::{
    Arrangement, BuiltIndex, ColumnChoice, Downloaded, Dropped, KeptRows, NameRef, Rows,
    ScalarIndexes, SealedView, SegmentFile, SegmentPart, Sought, Tombstone, Written, dropped,
};
use vicinal_tier::StoredPack;
use vicinal_types::{
    Bitmap, Cancel, ColumnId, Error, IndexParams, Result, Schema, SegmentId, TenantKey, Version,
};

/// A segment that is merged.
#[derive(Debug)]
pub(super) struct Input {
    pub(super) view: SealedView,
    /// The rows that are copied to the new segment.
    live: Bitmap,
    /// The copied rows as an ascending list.
    kept: Vec<u32>,
    /// The run of the tenant that moves out. The segment then stays.
    pub(super) run: Option<Range<u32>>,
    /// The tombstones of the rows that are left out.
    pub(super) ended: Vec<Tombstone>,
}

/// The new segment, durable but not yet in the manifest.
#[derive(Clone, Debug)]
pub(super) struct Output {
    pub(super) sealed: Arc<SegmentFile>,
    pub(super) file: u64,
    /// The digest of its rows, if the log has decided the merge.
    pub(super) digest: Option<u64>,
    /// Which indexes it should have.
    pub(super) choices: Vec<ColumnChoice>,
    /// Its indexes and the numbers of their files.
    pub(super) indexes: Vec<(u64, Arc<BuiltIndex>)>,
    /// The indexes of its scalar columns, and the number of their file.
    pub(super) scalar_indexes: Option<(u64, Arc<ScalarIndexes>)>,
    /// The files of its postings.
    pub(super) postings: Vec<(ColumnId, u64)>,
    /// Whether the merge left out dropped columns.
    pub(super) leaves_columns: bool,
    /// Its pack, if it is far.
    pub(super) pack: Option<StoredPack>,
    /// Where the kept rows of the inputs went.
    pub(super) order: Arc<Arrangement>,
}

/// A small checksum of a set of rows. Two sets with the same sum have the same ids and versions,
/// each equally often.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct RowSum {
    rows: u64,
    /// The xor and the sum of the rows' hashes.
    xor: u64,
    sum: u64,
}

impl Input {
    /// An input that keeps all rows, or those of a tenant, unless they are deleted or have moved.
    pub(super) fn new(
        view: SealedView,
        (deleted, moved): (&[Tombstone], &[Range<u32>]),
        tenant: Option<&TenantKey>,
    ) -> Self {
        let (len, run) =
            (view.file.rows.len() as usize, tenant.map(|key| view.file.run_of(key.into())));
        let of_run = |run: &Range<u32>| Bitmap::of_range(run.start as usize..run.end as usize, len);
        let mut live = run.as_ref().map_or_else(|| Bitmap::full(len), of_run);
        moved.iter().cloned().flatten().for_each(|row| _ = live.remove(row));
        let ended =
            deleted.iter().copied().filter(|tombstone| live.remove(tombstone.row)).collect();
        let kept = live.iter().collect();
        Self { view, live, kept, run, ended }
    }

    pub(super) fn id(&self) -> SegmentId {
        self.view.file.id
    }

    /// Bytes that copying reads.
    pub(super) fn bytes(&self) -> u64 {
        let file = &self.view.file;
        let share =
            |run: &Range<u32>| file.file_bytes / u64::from(file.rows.len()) * run.len() as u64;
        self.run.as_ref().map_or(file.file_bytes, share)
    }

    /// Whether the new segment takes its place.
    pub(super) fn is_replaced(&self) -> bool {
        self.run.is_none()
    }

    /// How many of its rows the new segment has.
    pub(super) fn kept_count(&self) -> usize {
        self.kept.len()
    }

    /// Its kept rows, with the far values if they are needed.
    pub(super) fn part<'a>(
        &'a self,
        downloaded: Option<&'a Downloaded>,
    ) -> Option<SegmentPart<'a>> {
        let (rows, kept) = (&self.view.file.rows, self.kept.clone());
        (!kept.is_empty()).then_some(SegmentPart { rows, hashes: None, kept, downloaded })
    }

    /// The position of a row among the kept rows.
    pub(super) fn place(&self, row: u32) -> Option<usize> {
        self.kept.binary_search(&row).ok()
    }
}

impl Output {
    /// Bytes that were written.
    pub(super) fn bytes(&self) -> u64 {
        let indexes = self.indexes.iter().map(|(_, index)| index.file_bytes);
        self.sealed.file_bytes + self.sealed.postings.file_bytes() + indexes.sum::<u64>()
    }
}

impl RowSum {
    fn add(&mut self, name: NameRef<'_>, version: Version) {
        let mut bytes = [0; 12];
        bytes[..8].copy_from_slice(&version.index.to_le_bytes());
        bytes[8..].copy_from_slice(&version.ordinal.to_le_bytes());
        let hash = xxhash_rust::xxh3::xxh3_64_with_seed(&bytes, Sought::from(name).hash());
        self.rows += 1;
        self.xor ^= hash;
        self.sum = self.sum.wrapping_add(hash);
    }

    fn add_rows(&mut self, rows: &Rows, is_live: impl Fn(u32) -> bool) {
        for row in (0..rows.len()).filter(|row| is_live(*row)) {
            self.add(rows.name(row), rows.versions.get(row));
        }
    }
}

/// Checks that the output has exactly the kept rows of the inputs.
fn check_rows(inputs: &[Input], output: &Rows) -> Result<()> {
    let (mut before, mut after) = (RowSum::default(), RowSum::default());
    for input in inputs {
        before.add_rows(&input.view.file.rows, |row| input.live.contains(row));
    }
    after.add_rows(output, |_| true);
    if before == after {
        return Ok(());
    }
    metrics::counter!("vicinal_compaction_mismatches_total").increment(1);
    Err(Error::internal(format!(
        "a merged segment has other rows ({after:?}) than those it was made of ({before:?}); these are kept"
    )))
}

/// The graphs over the inputs' rows. They are of no use if the rows have changed places, or if most
/// links lead to other tenants.
fn origins<'a>(inputs: &'a [Input], order: &Arrangement, column: ColumnId) -> Vec<Origin<'a>> {
    if order.sources().is_some() || !inputs.iter().all(Input::is_replaced) {
        return Vec::new();
    }
    let mut first_row = 0;
    let origins = inputs.iter().filter_map(|input| {
        let first = first_row;
        first_row += u32::try_from(input.kept_count()).expect("a segment's rows fit 32 bits");
        Origin::new(&input.view, column, &input.kept, first)
    });
    origins.collect()
}

impl Merges {
    /// Whether dropped columns can be removed without affecting a log replay. That holds once every
    /// write whose filter reads one is in the manifest's files. Later writes were checked against a
    /// schema without these columns. A replicated shard merges with the schema of its files, so
    /// it always may.
    pub(super) fn may_drop_columns(&self) -> bool {
        let settings = self.base.settings();
        self.base.peers().is_some() || self.base.state.read().may_drop_columns(&settings.schema)
    }

    /// Writes the live rows and checks the result. Writes nothing if no row is live. `decided` is
    /// the new segment's number if the log gave it. New files are added to `files`.
    pub(super) fn write_merged_rows(
        &self,
        inputs: &[Input],
        decided: Option<SegmentId>,
        cancel: &Cancel,
        files: &mut Vec<PathBuf>,
    ) -> Result<Option<Output>> {
        if inputs.iter().all(|input| input.kept.is_empty()) {
            return Ok(None);
        }
        let id = decided.map_or_else(|| self.take_segment(), Ok)?;
        let write = |parts: &[SegmentPart<'_>], schema: &Schema| {
            self.write_output((inputs, parts, schema), (id, decided.is_some()), None, files)
        };
        // Read the schema after the inputs, so that it knows every column of their rows.
        self.with_values(inputs, &self.files.durable_settings().schema, cancel, write).map(Some)
    }

    /// Fails if rows to be copied are damaged, and starts their repair. In the copy the damage would
    /// have a good checksum.
    pub(super) fn verify_inputs(&self, inputs: &[Input]) -> Result<()> {
        for input in inputs.iter().filter(|input| input.kept_count() > 0) {
            input.view.file.verify().inspect_err(|_| {
                let Some(background) = self.base.background.upgrade() else { return };
                let file = input.view.file.file_name();
                let collection = self.base.collection;
                background.checks().suspect(Suspect { collection, file, checked: None });
            })?;
        }
        Ok(())
    }

    /// Writes the file of the new segment, with the number that was decided or taken. With a pack and
    /// its head, the segment is far.
    pub(super) fn write_output(
        &self,
        (inputs, parts, schema): (&[Input], &[SegmentPart<'_>], &Schema),
        (id, is_decided): (SegmentId, bool),
        far: Option<(&StoredPack, &[u8])>,
        files: &mut Vec<PathBuf>,
    ) -> Result<Output> {
        let is_dropped = |id: ColumnId| schema.columns().iter().all(|column| column.id != id);
        let leaves_columns = !dropped(parts, schema).is_empty()
            || parts.iter().any(|part| part.rows.far_columns().any(is_dropped));
        if leaves_columns && !self.may_drop_columns() {
            return Err(Error::conflict("a column that recent writes read was just dropped"));
        }
        let (file, (pack, head)) = (self.files.take_file(), far.unzip());
        let order = Arc::new(SegmentPart::arrange(parts));
        let written = Written { schema, dropped: Dropped::Left, head, order: &order };
        self.files.write_rows(file, parts, written)?;
        files.push(self.files.path(FileKind::Rows, file));
        if !self.indexes.is_searched() && inputs.iter().all(Input::is_replaced) {
            inputs.iter().for_each(|input| input.view.file.let_go_of_vectors());
        }
        let sealed = self.files.open_rows(file, id, schema, pack.map(|pack| pack.name.as_str()))?;
        check_rows(inputs, &sealed.rows)?;
        let kept = inputs.iter().map(|Input { view, kept, .. }| KeptRows {
            shelf: &view.file.postings,
            rows: &view.file.rows,
            kept,
        });
        let mut postings = self.files.write_all_postings(
            (&Vec::from_iter(kept), &order),
            &sealed,
            &self.base.cancel,
        )?;
        files.extend(postings.iter().map(|(_, file)| self.files.path(FileKind::Postings, *file)));
        self.indexes.give_multi_indexes(&sealed, |column, file| {
            files.push(self.files.path(FileKind::Postings, file));
            postings.push((column, file));
            Ok(())
        })?;
        if let (Some(far), Some(background)) = (&sealed.rows.far, self.base.background.upgrade()) {
            background.tiers().register(self.base.collection, &far.pack);
        }
        let (digest, sealed) = (is_decided.then(|| digest(&sealed.rows)), Arc::new(sealed));
        let (choices, indexes, pack) = (Vec::new(), Vec::new(), pack.cloned());
        Ok(Output {
            sealed,
            file,
            digest,
            choices,
            indexes,
            scalar_indexes: None,
            postings,
            leaves_columns,
            pack,
            order,
        })
    }

    /// A number for the output of a merge that this replica decided by itself.
    pub(super) fn take_segment(&self) -> Result<SegmentId> {
        let mut state = self.base.state.write();
        self.check_undecided()?;
        Ok(state.take_segment())
    }

    /// Chooses and builds the indexes of the new segment. New files are added to `files`.
    pub(super) fn index_output(
        &self,
        inputs: &[Input],
        output: &mut Output,
        cancel: &Cancel,
        pool: &rayon::ThreadPool,
        files: &mut Vec<PathBuf>,
    ) -> Result<()> {
        let replaced = inputs.iter().filter(|input| input.is_replaced());
        let replaced = Vec::from_iter(
            replaced.map(|of| Replaced { view: &of.view, kept_count: of.kept_count() as u64 }),
        );
        let all = Vec::from_iter(inputs.iter().map(Input::id));
        let sealed = Arc::clone(&output.sealed);
        let choices = self.indexes.choose_indexes(&sealed, &replaced)?;
        for ColumnChoice { column, choice, .. } in &choices {
            let params = choice.params;
            if params == IndexParams::Flat {
                continue;
            }
            let shown = self.indexes.show_merge_build(&all, *column, params);
            let origins = origins(inputs, &output.order, *column);
            let column_of = (*column, &origins[..]);
            let built = self.indexes.write_index(
                &sealed,
                column_of,
                &params,
                &shown.progress,
                cancel,
                pool,
            )?;
            let Some(built) = built else { continue };
            files.push(self.files.path(FileKind::Index, built.0));
            self.add_index(output, built);
        }
        output.choices = choices;
        output.scalar_indexes = self.index_scalars(&sealed.rows, cancel, files)?;
        Ok(())
    }

    /// Builds the scalar indexes before searches arrive. Filters on JSON would take a thousand times as
    /// long without them, and leave their build no time.
    fn index_scalars(
        &self,
        rows: &Rows,
        cancel: &Cancel,
        files: &mut Vec<PathBuf>,
    ) -> Result<Option<(u64, Arc<ScalarIndexes>)>> {
        let (none, schema) = (ScalarIndexes::default(), Arc::clone(&self.base.settings().schema));
        if none.are_as_declared(&schema, rows) {
            return Ok(None);
        }
        let Some(file) = self.files.write_scalar_indexes((&none, rows), &schema, cancel)? else {
            return Ok(None);
        };
        files.push(self.files.path(FileKind::ScalarIndexes, file));
        Ok(Some((file, Arc::new(self.files.open_scalar_indexes(file, rows, &schema)?))))
    }

    pub(super) fn add_index(&self, output: &mut Output, (file, mut built): (u64, BuiltIndex)) {
        self.indexes.move_to_memory(&mut built, &output.sealed);
        output.indexes.push((file, Arc::new(built)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use vicinal_segment::columns::IdRef;

    fn sum(rows: &[(i64, u64, u32)]) -> RowSum {
        let mut sum = RowSum::default();
        for &(id, index, ordinal) in rows {
            sum.add(NameRef { id: IdRef::Int(id), key: None }, Version { index, ordinal });
        }
        sum
    }

    #[test]
    fn the_sum_tells_sets_of_rows_apart() {
        let rows = [(1, 5, 0), (2, 5, 1), (3, 6, 0)];
        let mut other_order = rows;
        other_order.reverse();
        assert_eq!(sum(&rows), sum(&other_order));
        let lost = &rows[..2];
        let twice = [rows[0], rows[1], rows[2], rows[2]];
        let in_place_of_another = [rows[0], rows[2], rows[2]];
        let older = [rows[0], rows[1], (3, 4, 0)];
        let other_ordinal = [rows[0], rows[1], (3, 6, 1)];
        let swapped = [(2, 5, 0), (1, 5, 1), rows[2]];
        for other in [lost, &twice, &in_place_of_another, &older, &other_ordinal, &swapped] {
            assert_ne!(sum(&rows), sum(other), "{other:?}");
        }
    }
}
