//! The output of a merge, until it is installed.

use super::input::Input;
use super::{Merges, successors};
use crate::checks::Suspect;
use crate::shard::files::{FileKind, digest};
use crate::shard::indexes::{Origin, Replaced};
use std::path::PathBuf;
use std::sync::Arc;

use vicinal_index::RowMap;
use vicinal_segment::{
    Arrangement, BuiltIndex, ColumnChoice, Dropped, KeptRows, NameRef, Rows, ScalarIndexes,
    SegmentFile, SegmentPart, Sought, Written, dropped,
};
use vicinal_tier::StoredPack;
use vicinal_types::{Cancel, ColumnId, Error, IndexParams, Result, Schema, SegmentId, Version};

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
    /// For each input, the rows that take the places of its own: their copies, or those of their successors.
    pub(super) places: Arc<[RowMap]>,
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
        before.add_rows(&input.view.file.rows, |row| input.keeps(row));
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

/// The graphs over the inputs' rows. They are of no use if most links lead to other tenants.
fn origins<'a>(inputs: &'a [Input], places: &'a [RowMap], column: ColumnId) -> Vec<Origin<'a>> {
    if !inputs.iter().all(Input::is_replaced) {
        return Vec::new();
    }
    let all = inputs.iter().zip(places);
    all.filter_map(|(input, places)| Origin::new(&input.view, column, places)).collect()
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
        if inputs.iter().all(|input| input.kept().is_empty()) {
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
        let kept = inputs.iter().map(|input| KeptRows {
            shelf: &input.view.file.postings,
            rows: &input.view.file.rows,
            kept: input.kept(),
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
            places: successors::places(inputs, &order).into(),
            order,
        })
    }

    /// A number for the output of a merge that this replica decided by itself.
    pub(super) fn take_segment(&self) -> Result<SegmentId> {
        let mut state = self.base.state.write();
        self.check_undecided()?;
        Ok(state.take_segment())
    }

    /// The position of an indexed input whose rows all stay, some of them as their successors, while no others come.
    pub(super) fn whole_host(&self, inputs: &[Input], output: &Output) -> Option<usize> {
        inputs.iter().zip(&*output.places).position(|(input, places)| {
            let rows = input.view.file.rows.len();
            input.is_replaced()
                && input.kept_count() < places.count()
                && [places.count(), output.sealed.rows.len() as usize] == [rows as usize; 2]
                && self.indexes.has_vector_indexes(&input.view)
        })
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
        if !self.needs_no_index(inputs) {
            self.index_vectors(inputs, output, cancel, pool, files)?;
        }
        output.scalar_indexes = self.index_scalars(&output.sealed.rows, cancel, files)?;
        Ok(())
    }

    fn index_vectors(
        &self,
        inputs: &[Input],
        output: &mut Output,
        cancel: &Cancel,
        pool: &rayon::ThreadPool,
        files: &mut Vec<PathBuf>,
    ) -> Result<()> {
        let places = Arc::clone(&output.places);
        let sealed = Arc::clone(&output.sealed);
        let replaced = inputs.iter().zip(&*places).filter(|(input, _)| input.is_replaced());
        let host = self.whole_host(inputs, output).map(|at| (&inputs[at], &places[at]));
        let replaced = replaced
            .map(|(of, places)| Replaced { view: &of.view, kept_count: places.count() as u64 });
        let all = Vec::from_iter(inputs.iter().map(Input::id));
        let choices = match host {
            Some((host, _)) => self.indexes.present_choices(&host.view),
            None => self.indexes.choose_indexes(&sealed, &Vec::from_iter(replaced))?,
        };
        for ColumnChoice { column, choice, .. } in &choices {
            let params = choice.params;
            if params == IndexParams::Flat {
                continue;
            }
            let shown = self.indexes.show_merge_build(&all, *column, params);
            let keep = |(host, places): (&Input, _)| {
                self.indexes.write_renumbered(&host.view, places, &sealed, *column).transpose()
            };
            let build = || {
                let origins = origins(inputs, &places, *column);
                let column_of = (*column, &origins[..]);
                self.indexes
                    .write_index(&sealed, column_of, &params, &shown.progress, cancel, pool)
                    .transpose()
            };
            let Some(built) = host.and_then(keep).or_else(build).transpose()? else { continue };
            files.push(self.files.path(FileKind::Index, built.0));
            self.add_index(output, built);
        }
        output.choices = choices;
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
