//! A sealed segment: a mapped file of rows that never changes, the indexes over
//! it, and which of its rows are deleted.

mod format;
mod id_hashes;
mod id_order;
mod id_runs;
mod index;
mod part;
mod residence;
mod runs;
mod scalar_indexes;
mod stored_index;

pub use format::{Dropped, Written, dropped, read_names, write_names, write_segment};
pub use index::{BuiltIndex, Claim, FilterHistory, PartialIndex, Worth};
pub use part::{Downloaded, SegmentPart};
pub use scalar_indexes::ScalarIndexes;
pub use stored_index::StoredIndex;

use crate::auditor::FarAuditor;
use crate::columns;
use crate::memory::Retained;
use crate::pack::goes_far;
use crate::postings::Shelf;
use crate::rows::{ColumnSizes, Rows};
use crate::succession::{Proxy, ProxyTable, Succession};
use arrow_array::cast::AsArray;
use arrow_array::types::Int64Type;
use arrow_array::{Array as _, ArrayRef};
use id_hashes::IdIndex;
use id_order::IdOrder;
use id_runs::IdRuns;
use runs::{Tenancy, Window};
use serde::{Deserialize, Serialize};
use std::ops::RangeInclusive;
use std::path::Path;
use std::sync::{Arc, OnceLock};
use vicinal_exec::{Home, Pools};
use vicinal_planner::{Hardness, IndexChoice};
use vicinal_scalar::ScalarIndex;
use vicinal_storage::{Disk, SectionFile};
use vicinal_types::{
    Bitmap, ColumnId, Error, IndexParams, IndexSpec, Result, ScalarType, Schema, SegmentId,
    ShardId, VectorForm, VectorProfile,
};

/// The usual memory for building an index of paths: a multiple of the documents' bytes, up to so much
/// for each. Longer documents mostly have long strings, of which the index keeps only a hash.
const PATHS_BUILD_FACTOR: u64 = 2;
const PATHS_BUILD_ROW_BYTES: u64 = 1_024;

/// The rows of a sealed segment.
#[derive(Debug)]
pub struct SegmentFile {
    /// The segment's shard.
    pub shard: ShardId,
    /// The segment's number in its shard.
    pub id: SegmentId,
    /// The rows.
    pub rows: Rows,
    /// Their postings.
    pub postings: Shelf,
    /// One for each far column that has lists.
    pub far_auditors: Vec<FarAuditor>,
    /// A window makes its own when it is first asked.
    ids: OnceLock<IdIndex>,
    /// The smallest and largest integer id: most lookups of new ids end here.
    id_range: Option<RangeInclusive<i64>>,
    /// Whether the ids are integers in ascending order.
    ids_ascend: bool,
    /// Only if they come in long runs.
    id_runs: Option<IdRuns>,
    id_order: IdOrder,
    /// The size of the file.
    pub file_bytes: u64,
    /// Bytes of each column, in the file or in the pack.
    column_bytes: Vec<(ColumnId, u64)>,
    /// The sizes of the columns.
    pub sizes: ColumnSizes,
    home: OnceLock<Home>,
    tenancy: Tenancy,
    window: Option<Window>,
    /// The bytes that the rows point into.
    stored: Arc<SectionFile>,
}

/// The index chosen for a vector column of a segment, and the inputs to that choice.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ColumnChoice {
    /// The vector column.
    pub column: ColumnId,
    /// The declaration that it follows.
    #[serde(with = "StoredIndex")]
    pub spec: IndexSpec,
    /// Statistics of the vectors.
    pub profile: VectorProfile,
    /// How hard a sample of them was to search, if that was measured.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub hardness: Option<Hardness>,
    /// The index and the reasons for it.
    pub choice: IndexChoice,
}

/// A search's view of a sealed segment.
#[derive(Clone, Debug)]
pub struct SealedView {
    /// The rows.
    pub file: Arc<SegmentFile>,
    /// At most one index per vector column, possibly an interim one. A column without an index is
    /// scanned.
    pub indexes: Vec<Arc<BuiltIndex>>,
    /// The indexes of scalar columns. A column without an index is read directly.
    pub scalar_indexes: Arc<ScalarIndexes>,
    /// The indexes that its vector columns should have.
    pub choices: Arc<[ColumnChoice]>,
    /// The rows that are not deleted, or `None` if no row is deleted.
    pub live: Option<Arc<Bitmap>>,
    /// The number of deleted rows.
    pub deleted_count: u32,
    /// The segment in memory, while its graphs stand in for indexes to be built.
    pub retained: Option<Retained>,
    /// Its successors and proxies, if it has had any.
    pub succession: Option<Arc<Succession>>,
}

impl SegmentFile {
    /// Maps a segment file and checks all of it. `pack` is the name of a far segment's pack.
    ///
    /// # Errors
    /// `Corrupt` naming the file and what is wrong with it.
    pub fn open(
        disk: &dyn Disk,
        (path, file): (&Path, u64),
        (shard, id): (ShardId, SegmentId),
        schema: &Schema,
        pack: Option<&str>,
    ) -> Result<Self> {
        let file = SectionFile::open(disk, path, file).map_err(Error::from)?;
        let (rows, ids) = format::read_segment(&file, schema, pack)?;
        let tenancy = Tenancy::of(&rows).ok_or_else(|| {
            Error::corrupt(format!(
                "the rows of {} are not in the order of their keys",
                path.display()
            ))
        })?;
        let numbers = rows.ids.as_primitive_opt::<Int64Type>().map(|ids| ids.values());
        let id_range = numbers.and_then(|ids| Some(*ids.iter().min()?..=*ids.iter().max()?));
        let ids_ascend = numbers.is_some_and(|ids| ids.is_sorted());
        let id_runs = numbers.and_then(|ids| IdRuns::find(ids));
        let (file_bytes, mut column_bytes) = (file.bytes_len(), format::column_bytes(&file));
        column_bytes.extend(rows.far.iter().flat_map(|far| &far.column_bytes));
        let (sizes, home) = (ColumnSizes::of(&rows), OnceLock::new());
        Ok(Self {
            shard,
            id,
            far_auditors: FarAuditor::all(rows.far.as_deref()),
            rows,
            ids: ids.into(),
            postings: Shelf::default(),
            id_range,
            ids_ascend,
            id_runs,
            id_order: IdOrder::default(),
            file_bytes,
            column_bytes,
            sizes,
            home,
            tenancy,
            window: None,
            stored: Arc::new(file),
        })
    }

    /// Checks the bytes of the rows again. A mapped file can go bad after it was opened.
    ///
    /// # Errors
    /// `Corrupt` naming the file and what is wrong with it.
    pub fn verify(&self) -> Result<()> {
        self.stored.verify_all().map_err(Error::from)
    }

    /// The name of its file in the shard's folder.
    pub fn file_name(&self) -> String {
        self.stored.path().file_name().expect("it is a file").to_string_lossy().into_owned()
    }

    /// The keeper of a column's ledger, if the column is far and has lists.
    pub fn far_auditor(&self, column: ColumnId) -> Option<&FarAuditor> {
        self.far_auditors.iter().find(|far| far.column == column)
    }

    /// The NUMA node that holds and searches this segment. The first call picks the node that holds
    /// the least data.
    pub fn node(&self, pools: &Pools) -> usize {
        if pools.node_count() == 1 {
            return 0;
        }
        let file = self.whole();
        file.home.get_or_init(|| pools.place(file.file_bytes)).node()
    }

    /// Bytes of the columns that are no longer in the schema.
    pub fn dropped_bytes(&self, schema: &Schema) -> u64 {
        let is_there = |id: ColumnId| schema.columns().iter().any(|column| column.id == id);
        let dropped = self.column_bytes.iter().filter(|(id, _)| !is_there(*id));
        dropped.map(|(_, bytes)| bytes).sum()
    }

    /// Whether it was written for another metric than a column has now, in a way that costs memory or disk.
    pub fn has_other_forms(&self, schema: &Schema) -> bool {
        schema.searched_vectors().any(|(column, _)| {
            self.rows.stored_vectors(column).is_some_and(|part| !part.is_stored_for(column.form()))
        })
    }

    /// Bytes of the values that are in the store, or would go there with the segment.
    pub fn movable_bytes(&self, schema: &Schema) -> u64 {
        let is_movable =
            |id: ColumnId| schema.columns().iter().any(|of| of.id == id && goes_far(of));
        self.column_bytes.iter().filter(|(id, _)| is_movable(*id)).map(|(_, bytes)| bytes).sum()
    }

    /// Bytes of the largest scalar column that may have an index. JSON counts with what the build of
    /// its index takes.
    pub fn largest_scalar_bytes(&self, schema: &Schema) -> u64 {
        let of_column = |(id, bytes): &(ColumnId, u64)| {
            let (_, scalar, _) = schema.scalars().find(|(of, ..)| of.id == *id && !of.is_far)?;
            let most = u64::from(self.rows.len()) * PATHS_BUILD_ROW_BYTES;
            let of_paths = most.min(bytes * PATHS_BUILD_FACTOR);
            Some(if scalar == ScalarType::Json { of_paths } else { *bytes })
        };
        self.column_bytes.iter().filter_map(of_column).max().unwrap_or(0)
    }

    /// The ids, if they are integers in ascending order.
    pub(crate) fn ascending_ids(&self) -> Option<&[i64]> {
        self.numeric_ids().filter(|_| self.ids_ascend)
    }

    /// The ids, if they are integers.
    pub(crate) fn numeric_ids(&self) -> Option<&[i64]> {
        Some(self.rows.ids.as_primitive_opt::<Int64Type>()?.values())
    }
}

impl SealedView {
    /// Whether the row was not deleted.
    #[inline]
    pub fn is_live(&self, row: u32) -> bool {
        self.live.as_ref().is_none_or(|live| live.contains(row))
    }

    /// Rows that are not deleted.
    #[inline]
    pub fn live_count(&self) -> u64 {
        u64::from(self.file.rows.len() - self.deleted_count)
    }

    /// The rows that are not deleted.
    pub fn live_rows(&self) -> Bitmap {
        self.live.as_deref().cloned().unwrap_or_else(|| Bitmap::full(self.file.rows.len() as usize))
    }

    /// How many of its deleted rows stand for live rows of other segments.
    #[inline]
    pub fn proxy_count(&self) -> u32 {
        self.succession.as_ref().map_or(0, |of| of.proxy_count())
    }

    /// How many of its live rows have a proxy.
    #[inline]
    pub fn successor_count(&self) -> u32 {
        self.succession.as_ref().map_or(0, |of| of.successor_count())
    }

    /// The rows that a search for vectors compares: the live ones without the successors, and the proxies.
    #[inline]
    pub fn searched_count(&self) -> u64 {
        self.live_count() + u64::from(self.proxy_count()) - u64::from(self.successor_count())
    }

    /// Whether a row is live or a proxy.
    pub fn is_in_use(&self, row: u32) -> bool {
        self.is_live(row) || self.succession.as_ref().is_some_and(|of| of.searched().contains(row))
    }

    /// Gives its rows the proxies of a table. None of its own rows is a proxy afterwards.
    pub fn set_proxies(&mut self, table: ProxyTable) {
        self.succession =
            (!table.is_empty()).then(|| Arc::new(Succession::new(table, self.live_rows())));
    }

    /// The hosts of its successors, also of those that are deleted by now. A later version may have their proxies.
    pub fn all_hosts(&self) -> &[SegmentId] {
        self.succession.as_ref().map_or(&[], |of| of.table().hosts())
    }

    /// Its successors and proxies, to be changed.
    pub fn succession_mut(&mut self) -> &mut Succession {
        if self.succession.is_none() {
            self.succession =
                Some(Arc::new(Succession::new(ProxyTable::default(), self.live_rows())));
        }
        Arc::make_mut(self.succession.as_mut().expect("it was just made"))
    }

    /// Whether it has a vector index that is no interim one.
    pub fn has_built_index(&self) -> bool {
        self.indexes.iter().any(|index| !index.is_interim)
    }

    /// Bytes of the row file and the index files.
    pub fn file_bytes(&self) -> u64 {
        let vectors = self.indexes.iter().map(|index| index.file_bytes).sum::<u64>();
        self.file.file_bytes
            + vectors
            + self.scalar_indexes.file_bytes
            + self.file.postings.file_bytes()
    }

    /// Bytes of its pack in the store. 0 if it is near.
    pub fn far_bytes(&self) -> u64 {
        self.file.rows.far.as_ref().map_or(0, |far| far.pack.bytes())
    }

    /// The size of a file with the live rows and the given deleted rows, without section padding.
    /// Strings and arrays count with their actual lengths, because the remaining ones may be the
    /// long ones. `is_far` says whether the new segment is.
    pub fn merged_bytes(&self, deleted: &[u32], schema: &Schema, is_far: bool) -> u64 {
        let rows = &self.file.rows;
        let count = self.live_count() + deleted.len() as u64;
        let of_array = |array: &ArrayRef| match (&self.live, array.data_type().primitive_width()) {
            (_, Some(width)) => count * width as u64,
            (None, None) => columns::values_bytes(array, 0..array.len()) as u64,
            (Some(live), None) => {
                let copied = live.iter().chain(deleted.iter().copied());
                copied.map(|row| columns::value_bytes(array, row as usize) as u64).sum()
            }
        };
        let stays = |id: ColumnId| {
            !is_far || schema.columns().iter().any(|of| of.id == id && !goes_far(of))
        };
        let vectors = rows.vectors.iter().filter(|(id, _)| stays(*id)).map(|(id, part)| {
            let has_units = schema
                .searched_vectors()
                .any(|(of, _)| of.stored() == *id && of.form() == VectorForm::Units);
            let row_bytes = part.vectors.vector_type().row_bytes() * (1 + usize::from(has_units));
            count * (row_bytes + size_of::<f32>()) as u64
        });
        // A head has two words a row for each column, and far values may all belong to the live rows.
        let far = match &rows.far {
            _ if is_far => count * 8 * schema.vectors().count() as u64,
            Some(far) => far.value_bytes(),
            None => 0,
        };
        let declared =
            schema.scalars().filter(|(column, ..)| stays(column.id) && !rows.is_far(column.id));
        let declared = declared.map(|(column, scalar, _)| match rows.scalars(column.id) {
            Some(array) => of_array(array),
            None => {
                let default = columns::constant(scalar, column.default.as_ref(), 1);
                count * columns::value_bytes(&default, 0) as u64
            }
        });
        let columns = vectors.chain(declared).sum::<u64>();
        far + columns + of_array(&rows.ids) + count * format::ROW_BYTES
    }

    /// Deletes a live row. Returns its proxy, which the caller must free, if it had one.
    pub fn delete(&mut self, row: u32) -> Option<Proxy> {
        let rows = self.file.rows.len() as usize;
        let live = self.live.get_or_insert_with(|| Arc::new(Bitmap::full(rows)));
        let was_live = Arc::make_mut(live).remove(row);
        assert!(was_live, "row {row} of segment {} is deleted twice", self.file.id);
        self.deleted_count += 1;
        if let Some(retained) = &mut self.retained {
            retained.delete(row);
        }
        Arc::make_mut(self.succession.as_mut()?).delete(row)
    }

    /// Drops the interim structures that stood in for the indexes.
    pub fn forget_interims(&mut self) {
        self.retained = None;
        self.indexes.retain(|index| !index.is_interim);
    }

    /// Whether any interim structure in memory stands in for an index.
    pub fn has_interims(&self) -> bool {
        self.retained.is_some() || self.indexes.iter().any(|index| index.is_interim)
    }

    /// Bytes of copies of its indexes in faster memory.
    pub fn copied_bytes(&self) -> u64 {
        self.indexes.iter().map(|index| index.copied_bytes()).sum()
    }

    /// Bytes of the interim structures: rows that stayed in memory, codes, lists, postings and the order of ids.
    pub fn interim_bytes(&self) -> u64 {
        let rows = self.retained.as_ref().map_or(0, |retained| retained.bytes() as u64);
        let codes = self.file.rows.vectors.iter().map(|(_, part)| part.made_bytes() as u64);
        let lists = self.indexes.iter().map(|index| index.interim_bytes());
        let id_order = self.file.id_order().map_or(0, ScalarIndex::order_bytes);
        let of_reads = self.file.postings.memory_bytes() + id_order;
        rows + codes.chain(lists).sum::<u64>() + of_reads as u64
    }

    /// The index of a scalar column, if it has one.
    pub fn scalar_index(&self, column: ColumnId) -> Option<&ScalarIndex> {
        self.scalar_indexes.index(column)
    }

    /// The index that was chosen for a vector column.
    pub fn choice(&self, column: ColumnId) -> Option<&ColumnChoice> {
        self.choices.iter().find(|choice| choice.column == column)
    }

    /// The name of a vector column's index, with a note if it is an interim one.
    pub fn index_name(&self, column: ColumnId) -> String {
        if let Some(far) = self.file.rows.far.as_ref().and_then(|far| far.vectors(column)) {
            let lists = far.lists.as_ref().map(|lists| format!(", lists {}", lists.list_count()));
            return format!("FAR{}", lists.unwrap_or_default());
        }
        if self.file.rows.stored_vectors(column).is_none() {
            return "none".to_owned();
        }
        let index = self.index(column);
        let params = index.map_or(IndexParams::Flat, |index| index.index().params().with_seed(0));
        match index {
            Some(index) if index.is_interim => {
                format!("{params} in memory, until its own is built")
            }
            Some(_) | None => params.to_string(),
        }
    }

    /// The index over a vector column, or its interim index until that is built.
    #[inline]
    pub fn index(&self, column: ColumnId) -> Option<&BuiltIndex> {
        self.shared_index(column).map(Arc::as_ref)
    }

    /// Like `index`, as a shared pointer that the caller can keep.
    #[inline]
    pub fn shared_index(&self, column: ColumnId) -> Option<&Arc<BuiltIndex>> {
        self.indexes.iter().find(|index| index.column == column)
    }
}
