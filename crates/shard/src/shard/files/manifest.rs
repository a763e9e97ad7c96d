//! The manifest of a shard: one JSON document that describes its durable state.
//!
//! Everything written up to `applied` is in the files that it names; the log
//! holds the rest. A file that it does not name is a leftover.

mod erasures;
mod past;

pub(crate) use erasures::{ErasedUpTo, NamesPlace, PastErasure};
pub(crate) use past::{Cause, NotesEntry, Past, PastSegment, latest_by};

use super::id_range::IdRange;
use super::index_entry::{FarLedger, IndexEntry};
use super::layout::Layout;
use crate::document::{self, Later, ShardNeeds};
use crate::shard::write::Fence;
use crate::shard::write::PastSplit;
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;
use std::path::{Path, PathBuf};
use vicinal_planner::QueryMix;
use vicinal_segment::ColumnChoice;
use vicinal_storage::{LogPosition, ManifestStore};
use vicinal_tier::StoredPack;
use vicinal_types::{CollectionId, ColumnId, Error, Result, Schema, SegmentId};

/// The lower bits of a file's number, which count the shard's files. The upper ones are the number
/// of the replica that wrote it, less one.
pub(crate) const COUNTER_BITS: u32 = 40;

/// The current manifest, and the store that the next one is written to.
#[derive(Debug)]
pub(crate) struct Manifest {
    pub(crate) store: ManifestStore,
    pub(crate) body: Body,
}

impl Manifest {
    /// Makes a body durable, and then the current one.
    pub(super) fn commit(&mut self, mut body: Body) -> Result<()> {
        let mut open = body.layout.iter().flat_map(|layout| &layout.merges);
        let is_far = open.any(|step| step.is_far) || body.packs().next().is_some();
        body.needs.is_far = is_far;
        let mut choices = body.segments.iter().flat_map(|segment| &segment.choices);
        body.needs.is_truncated = choices.any(|chosen| chosen.spec.dimensions > 0);
        body.confirm_past();
        self.store.commit(&body.encode())?;
        self.body = body;
        Ok(())
    }
}

/// The contents of a manifest.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct Body {
    version: u32,
    #[serde(default, skip_serializing_if = "ShardNeeds::is_empty")]
    pub(crate) needs: ShardNeeds,
    pub(crate) collection: CollectionId,
    applied_index: u64,
    applied_term: u64,
    /// An upper bound on the ordering timestamps of all commands up to the applied position.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub(crate) applied_micros: u64,
    /// The wall clock of the last write up to there, by which a cursor is known. 0 if it is not known.
    #[serde(default, skip_serializing_if = "document::is_zero")]
    pub(crate) written_micros: u64,
    /// Beyond the counter in the number of every file, whichever replica wrote it.
    pub(crate) next_file: u64,
    pub(crate) next_segment: SegmentId,
    /// Sealed segments, oldest first.
    pub(crate) segments: Vec<SegmentEntry>,
    /// Outcomes of recent requests.
    pub(crate) requests_file: Option<u64>,
    /// The shard's mix of queries and writes.
    #[serde(default, skip_serializing_if = "is_nothing")]
    pub(crate) queries: QueryMix,
    /// The last fence up to the applied position. Only replicated shards have one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) fence: Option<Fence>,
    /// The log's decisions about segments. Only replicated shards have them.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) layout: Option<Layout>,
    /// The splits up to the applied position. The catalogue's `needs` cover them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) splits: Vec<PastSplit>,
    /// Releases that do not know it take its files for leftovers.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) past: Option<Past>,
    /// What the maker of a [branch](super::Branch) keeps with it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) label: Option<serde_json::Value>,
    #[serde(flatten)]
    later: Later,
}

/// A sealed segment and the files that belong to it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub(crate) struct SegmentEntry {
    pub(crate) id: SegmentId,
    pub(crate) file: u64,
    pub(crate) rows: u32,
    /// The segment's id range. Older manifests lack it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) ids: Option<IdRange>,
    /// The [digest](super::digest) of its rows. Only replicated shards compute it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) digest: Option<u64>,
    /// The pack of a far segment.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) pack: Option<StoredPack>,
    pub(crate) tombstones: Option<TombstonesEntry>,
    /// The runs of tenants that have moved to other segments.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) moved: Vec<MovedRun>,
    pub(crate) indexes: Vec<IndexEntry>,
    /// Earlier releases ignore them, and have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) far_ledgers: Vec<FarLedger>,
    /// The file of its scalar columns' indexes.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) scalar_indexes: Option<u64>,
    /// The file of each text index, sparse column and column with several vectors a row.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) postings: Vec<(ColumnId, u64)>,
    /// The indexes that the vector columns should have. Empty in older manifests.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(crate) choices: Vec<ColumnChoice>,
    #[serde(flatten)]
    pub(crate) later: Later,
}

fn is_nothing(queries: &QueryMix) -> bool {
    *queries == QueryMix::default()
}

/// Rows of a shared segment that count as deleted, without tombstones.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct MovedRun {
    pub(crate) rows: std::ops::Range<u32>,
    /// Those of them that lived until then.
    pub(crate) live: u32,
}

/// The tombstones of a segment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct TombstonesEntry {
    pub(crate) file: u64,
    pub(crate) count: u64,
}

/// The kind of a shard's file, which gives its extension.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FileKind {
    Rows,
    Index,
    ScalarIndexes,
    Postings,
    Tombstones,
    Requests,
    Notes,
}

/// The position up to which a manifest's files hold every write.
///
/// # Errors
/// As [`Body::decode`].
pub fn applied(manifest: &[u8], dir: &Path) -> Result<LogPosition> {
    Body::decode(manifest, dir).map(|body| body.applied())
}

impl Body {
    /// The manifest of a shard that was never written to.
    pub(crate) fn empty(collection: CollectionId) -> Self {
        Self {
            version: document::VERSION,
            needs: ShardNeeds::default(),
            collection,
            applied_index: 0,
            applied_term: 0,
            applied_micros: 0,
            written_micros: 0,
            next_file: 1,
            next_segment: SegmentId(1),
            segments: Vec::new(),
            requests_file: None,
            queries: QueryMix::default(),
            fence: None,
            layout: None,
            splits: Vec::new(),
            past: None,
            label: None,
            later: Later::new(),
        }
    }

    /// Reads a document.
    ///
    /// # Errors
    /// `Corrupt` if the document is malformed, `Invalid` if a later version wrote it.
    pub(crate) fn decode(bytes: &[u8], dir: &Path) -> Result<Self> {
        document::decode(&format!("the manifest in {}", dir.display()), bytes)
            .map(Self::without_stale_past)
    }

    /// The document.
    pub(crate) fn encode(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("numbers and lists are always JSON")
    }

    /// Everything written up to here is in the named files.
    pub(crate) fn applied(&self) -> LogPosition {
        LogPosition { index: self.applied_index, term: self.applied_term }
    }

    /// The schema to open the files with: that of the fence, or else the declared one.
    pub(crate) fn schema_or(&self, declared: &Schema) -> Schema {
        self.fence.as_ref().map_or_else(|| declared.clone(), Fence::schema)
    }

    /// Moves the position up to which everything is in the named files.
    pub(crate) fn set_applied(&mut self, position: LogPosition) {
        self.applied_index = position.index;
        self.applied_term = position.term;
    }

    /// The counter for a new file's number, never given twice.
    pub(crate) fn take_file(&mut self) -> u64 {
        let file = self.next_file;
        self.next_file += 1;
        file
    }

    /// The entry of a segment.
    pub(crate) fn segment(&mut self, id: SegmentId) -> Option<&mut SegmentEntry> {
        self.segments.iter_mut().find(|entry| entry.id == id)
    }

    /// The names of all files in the manifest.
    pub(crate) fn file_names(&self) -> Vec<String> {
        self.files().into_iter().chain(self.past_files()).map(|(name, _)| name).collect()
    }

    /// All files in the manifest but for the past, with their numbers.
    pub(crate) fn files(&self) -> Vec<(String, u64)> {
        let requests = self.requests_file.map(|file| (FileKind::Requests, file));
        let files = self.segments.iter().flat_map(SegmentEntry::files).chain(requests);
        files.map(|(kind, file)| (file_name(kind, file), file)).collect()
    }

    /// The packs of its far segments.
    pub(crate) fn packs(&self) -> impl Iterator<Item = &StoredPack> {
        self.segments.iter().filter_map(|entry| entry.pack.as_ref())
    }

    /// Rows of its segments that no tombstone deletes.
    pub(crate) fn live_count(&self) -> u64 {
        self.segments.iter().map(SegmentEntry::live_count).sum()
    }

    /// Checks that no file or segment number is used twice, or before it was assigned.
    ///
    /// # Errors
    /// `Corrupt` naming the number.
    pub(crate) fn check_numbers(&self) -> Result<()> {
        let files = self.files().into_iter();
        let files = files.map(|(_, file)| ("file", file, counter_of(file), self.next_file));
        let segments = self.segments.iter();
        let segments = segments.map(|of| ("segment", of.id.0, of.id.0, self.next_segment.0));
        let mut seen = BTreeSet::new();
        for (what, number, counter, next) in files.chain(segments) {
            if counter >= next || !seen.insert((what, number)) {
                return Err(Error::corrupt(format!(
                    "{what} number {number} stands twice in a manifest, or is not below its next number {next}"
                )));
            }
        }
        Ok(())
    }
}

impl SegmentEntry {
    /// A segment that has only its row file, with `rows` rows.
    pub(crate) fn new(id: SegmentId, file: u64, rows: u32) -> Self {
        Self {
            id,
            file,
            rows,
            ids: None,
            digest: None,
            pack: None,
            tombstones: None,
            moved: Vec::new(),
            indexes: Vec::new(),
            far_ledgers: Vec::new(),
            scalar_indexes: None,
            postings: Vec::new(),
            choices: Vec::new(),
            later: Later::new(),
        }
    }

    /// The kinds and numbers of its files.
    pub(crate) fn files(&self) -> impl Iterator<Item = (FileKind, u64)> {
        let tombstones = self.tombstones.iter().map(|of| (FileKind::Tombstones, of.file));
        let indexes = self.indexes.iter().map(|index| (FileKind::Index, index.file));
        let scalars = self.scalar_indexes.iter().map(|file| (FileKind::ScalarIndexes, *file));
        let postings = self.postings.iter().map(|(_, file)| (FileKind::Postings, *file));
        let rows = [(FileKind::Rows, self.file)].into_iter();
        rows.chain(tombstones).chain(indexes).chain(scalars).chain(postings)
    }

    /// The name of its pack, if it is far.
    pub(crate) fn pack_name(&self) -> Option<&str> {
        self.pack.as_ref().map(|pack| pack.name.as_str())
    }

    /// Its rows that are neither deleted nor moved.
    pub(crate) fn live_count(&self) -> u64 {
        let moved: u64 = self.moved.iter().map(|run| u64::from(run.live)).sum();
        u64::from(self.rows).saturating_sub(moved + self.tombstones.map_or(0, |of| of.count))
    }

    /// Describes the rows that are missing because of a problem with the segment's files.
    pub(crate) fn loss(&self, problem: &dyn fmt::Display) -> String {
        let (id, rows) = (self.id, self.rows);
        let live = self.live_count();
        let ids = self.ids.as_ref().map_or(String::new(), |ids| format!(", ids from {ids}"));
        format!("segment {id} with {rows} rows is missing ({live} of them live{ids}): {problem}")
    }
}

/// The name of a shard's file.
pub(crate) fn file_name(kind: FileKind, file: u64) -> String {
    let ending = match kind {
        FileKind::Rows => "rows",
        FileKind::Index => "index",
        FileKind::ScalarIndexes => "scalars",
        FileKind::Postings => "postings",
        FileKind::Tombstones => "tombstones",
        FileKind::Requests => "requests",
        FileKind::Notes => "writes",
    };
    format!("{file:08}.{ending}")
}

/// Whether a file holds only indexes, which can be built again.
pub(crate) fn is_index(name: &str) -> bool {
    name.ends_with(".index") || name.ends_with(".scalars") || name.ends_with(".postings")
}

/// The part of a file's number that lies below the manifest's `next_file`.
pub(crate) fn counter_of(number: u64) -> u64 {
    number & ((1 << COUNTER_BITS) - 1)
}

/// The path of a shard's file.
pub(crate) fn file_path(dir: &Path, kind: FileKind, file: u64) -> PathBuf {
    dir.join(file_name(kind, file))
}

#[cfg(test)]
mod tests {
    use super::*;

    const GOLDEN: &str = r#"{"version":1,"collection":3,"applied_index":7,"applied_term":2,"next_file":5,"next_segment":2,"segments":[{"id":1,"file":1,"rows":10,"tombstones":{"file":3,"count":2},"indexes":[{"column":1,"file":2,"calibration":[[10,950000]]}]}],"requests_file":4}"#;

    #[test]
    fn version_1_is_read_and_written_as_ever() {
        let body = Body::decode(GOLDEN.as_bytes(), Path::new("dir")).expect("version 1");
        assert_eq!(String::from_utf8(body.encode()).expect("JSON"), GOLDEN);
        assert_eq!(body.applied(), LogPosition { index: 7, term: 2 });
        let curves = body.segments[0].indexes[0].curves();
        assert_eq!((curves.len(), &curves[0].points[..]), (1, &[(10, 0.95)][..]));
        let names = ["00000001.rows", "00000003.tombstones", "00000002.index", "00000004.requests"];
        assert_eq!(body.file_names(), names);
    }

    /// Manifests that predate scalar indexes do not mention them.
    #[test]
    fn a_file_of_scalar_indexes_is_named_if_there_is_one() {
        let with = GOLDEN.replace("950000]]}]}]", "950000]]}],\"scalar_indexes\":6}]");
        let body = Body::decode(with.as_bytes(), Path::new("dir")).expect("version 1");
        assert_eq!(String::from_utf8(body.encode()).expect("JSON"), with);
        assert!(body.file_names().contains(&"00000006.scalars".to_owned()));
    }

    /// Older manifests have neither index choices nor a query mix.
    #[test]
    fn choices_are_read_as_they_are_written() {
        const CHOICES: &str = r#","choices":[{"column":1,"spec":{"kind":"AUTO","engine":"native","objective":"latency","min_recall":0.95,"memory_budget":0,"codes":"auto","layout":"memory","m":16,"ef_construction":128,"lists":0,"pq_bits":0,"pq_subvectors":0,"flat_below_rows":4096},"profile":{"rows":10,"sampled":10,"duplicates":0.1,"zeros":0.0,"norms":{"least":0.5,"mean":1.0,"greatest":1.5},"deviations":{"least":0.1,"mean":0.2,"greatest":0.3},"correlation":0.4,"effective_dims":7.5,"neighborhood":{"intrinsic_dim":12.5,"contrast":1.7,"clustering":0.6},"codes":{"sq8":0.0001,"sq4":0.02,"rabitq1":0.36,"rabitq4":0.01}},"choice":{"params":{"graph":{"m":16,"ef_construction":128,"seed":0}},"reason":"the shortest searches","forecasts":[{"params":{"ivf":{"lists":8,"codes":{"pq":{"bits":4,"subvectors":2}},"seed":0}},"effort":3,"recall":0.95,"latency_nanos":5,"searches_per_s":6,"memory_bytes":7,"build_millis":8},{"params":"flat","effort":0,"recall":1.0,"latency_nanos":5,"searches_per_s":6,"memory_bytes":7,"build_millis":8}]}}]"#;
        const QUERIES: &str = r#","queries":{"searches":64,"filtered":16,"neighbors":640,"for_recall":64,"recall_millionths":60800000,"written":10,"replaced":2}"#;
        let old = Body::decode(GOLDEN.as_bytes(), Path::new("dir")).expect("version 1");
        assert!(old.segments[0].choices.is_empty() && old.queries == QueryMix::default());
        let with = GOLDEN.replace("950000]]}]}]", &format!("950000]]}}]{CHOICES}}}]"));
        let with = with.replace("\"requests_file\":4", &format!("\"requests_file\":4{QUERIES}"));
        let body = Body::decode(with.as_bytes(), Path::new("dir")).expect("version 1");
        assert_eq!(String::from_utf8(body.encode()).expect("JSON"), with);
        assert_eq!(body.segments[0].choices[0].choice.forecasts.len(), 2);
    }

    /// Older manifests have no id ranges.
    #[test]
    fn what_is_missing_is_said_with_its_ids_where_they_are_known() {
        let body = Body::decode(GOLDEN.as_bytes(), Path::new("dir")).expect("version 1");
        let loss = body.segments[0].loss(&"gone");
        assert_eq!(loss, "segment 1 with 10 rows is missing (8 of them live): gone");
        let with = GOLDEN.replace("\"rows\":10,", "\"rows\":10,\"ids\":[-3,99],");
        let body = Body::decode(with.as_bytes(), Path::new("dir")).expect("version 1");
        assert_eq!(String::from_utf8(body.encode()).expect("JSON"), with);
        let loss = body.segments[0].loss(&"gone");
        assert!(loss.contains("(8 of them live, ids from -3 to 99): gone"), "{loss}");
    }

    #[test]
    fn another_version_is_refused_with_both_numbers() {
        let newer = GOLDEN.replace("\"version\":1", "\"version\":9");
        let error = Body::decode(newer.as_bytes(), Path::new("dir")).expect_err("a newer version");
        assert!(error.to_string().contains("version 9, this program reads version 1"), "{error}");
    }
}
