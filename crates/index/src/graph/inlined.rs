//! A graph whose vertices carry 1-bit codes of their neighbours.
//!
//! A search reads one contiguous record per visited vertex. It holds the vertex's own vector, its
//! neighbours' numbers, and codes that estimate all their keys in one pass. This is the design of
//! NGT-QG and SymphonyQG (Gou and others, 2025) over RaBitQ codes (Gao and Long, 2024). A vertex's
//! exact key is computed when it is visited, so results have exact keys. Estimates only decide
//! where to go.
//!
//! There is only one layer. Landmarks, which are vertices spread over the whole graph, replace the
//! upper layers. Rows with equal or nearly equal vectors share one vertex.
//!
//! A *compact* graph has the same links and the same rule for stopping, but [shared] codes.

mod body;
mod build;
mod candidates;
mod chains;
mod code_scan;
mod contrast;
mod draft;
mod encode;
mod extension;
mod format;
mod former;
mod frontier;
mod growing;
mod guided;
mod hubs;
mod islands;
mod landmarks;
mod lanes;
mod links;
mod lists;
mod mask;
mod origin;
mod packed;
mod partition;
mod places;
mod pool;
mod probes;
mod prune;
mod query;
mod records;
mod regions;
mod rehearsal;
mod renumbering;
mod repair;
mod shared;
mod short;
mod sketch;
mod stored;
mod twins;
mod visits;
mod walk;

use super::reach::{Rest, Vertices};
use crate::duplicates::Duplicates;
use crate::error::check_parameter;
use crate::hot::Hot;
use crate::ivf::Ivf;
use crate::neighbors::Ranked;
use crate::on_disk::OnDisk;
use crate::pools::{Memory, Pools};
use crate::rivals::Rivals;
use crate::scan::exact;
use crate::search::{Guide, Target};
use crate::words::Words;
use crate::{Attempt, Found, IndexError, Neighbor, Progress, Search, Section, Vectors, Work};
use body::{Body, Inlined};
use bytes::Bytes;
use code_scan::{ScanCodes, Way};
use contrast::Contrast;
use mask::Passing;
use origin::Origin;
use stored::Own;
use vicinal_distance::{PackedBits, kernels};
use vicinal_types::{Bitmap, Cancel, ElementType, GraphParams, Stopped, limits};
use walk::{Contiguous, GraphId, InlinedSteps, Reach, Sift, Walk, Wanted};

pub(crate) use build::Hints;
pub(crate) use candidates::NEAR_ROWS;
pub use extension::{Extension, ExtensionSearch};
pub use former::Former;
pub use growing::{GrowingRecords, GrowingRows};
pub(crate) use regions::has_far_clusters;
pub(crate) use twins::TWINS_MAX;
pub(crate) use walk::GraphScratch;
pub use walk::Vicinity;

/// Expanding one vertex costs as much as scanning this many rows.
const ROWS_PER_VERTEX: u64 = 8;

/// A smaller table would leave most of its large page empty.
const HOT_ORDER_BYTES_MIN: usize = 1 << 20;

/// A graph as it is stored and searched.
#[derive(Clone, Debug)]
pub struct Graph {
    pub(crate) id: GraphId,
    params: GraphParams,
    rows: u32,
    body: Body,
    origin: Origin,
    contrast: Contrast,
    /// One record a vertex; the first vertex is the root, from which all others
    /// can be reached.
    records: Bytes,
    /// How much of the records is only on disk.
    on_disk: OnDisk,
    /// The row of every vertex.
    order: Words,
    duplicates: Duplicates,
    /// The codes of all rows, for searches under filters that few rows pass.
    codes: ScanCodes,
    lists: Option<Ivf>,
}

impl Graph {
    pub(crate) fn build(
        params: GraphParams,
        vectors: &Vectors,
        hints: Hints<'_>,
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        check(params)?;
        if vectors.vector_type().element() == ElementType::Binary {
            return Err(IndexError::BinaryLists);
        }
        let rows = vectors.len();
        let found = match (&hints.near, &hints.formers) {
            (Some(near), _) => near.len(),
            (None, Some(formers)) => formers.iter().map(Former::end).max().unwrap_or(0),
            (None, None) => rows as usize,
        };
        if found > rows as usize || found < rows as usize && hints.near.is_some() {
            return Err(IndexError::NearRows { found, rows });
        }
        pool.install(|| build::build(params, vectors, hints, progress, cancel))
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        format::encode(self)
    }

    pub(crate) fn open(
        version: u16,
        header: &[u8],
        read: &mut dyn FnMut(u32) -> Result<Bytes, IndexError>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        format::decode(version, header, read, vectors)
    }

    pub(crate) fn params(&self) -> GraphParams {
        self.params
    }

    pub(crate) fn row_count(&self) -> u32 {
        self.rows
    }

    pub(crate) fn bytes(&self) -> usize {
        self.records.len()
            + self.order.bytes().len()
            + self.origin.mean.bytes().len()
            + self.body.bytes()
            + self.origin.rotation.bytes()
            + self.duplicates.bytes()
            + self.lists.as_ref().map_or(0, Ivf::bytes)
            + match &self.codes {
                ScanCodes::Bits(codes) => codes.held_bytes(),
                ScanCodes::Shared(vertices) => vertices.bytes().len(),
            }
    }

    /// The records, and how much of them is only on disk.
    pub(crate) fn mapped(&self) -> (&Bytes, &OnDisk) {
        (&self.records, &self.on_disk)
    }

    /// Bytes that a copy in large pages takes.
    pub(crate) fn hot_bytes(&self) -> usize {
        let order = self.hot_order().map_or(0, |order| order.bytes().len());
        let bits = if let ScanCodes::Bits(of) = &self.codes { of.words().bytes().len() } else { 0 };
        let shared = if let Body::Shared(shared) = &self.body { shared.codes.len() } else { 0 };
        self.records.len() + bits + shared + order + self.lists.as_ref().map_or(0, Ivf::hot_bytes)
    }

    /// The rows of the vertices, if they are worth a copy. A walk under a new filter reads thousands.
    fn hot_order(&self) -> Option<&Words> {
        Some(&self.order).filter(|order| order.bytes().len() >= HOT_ORDER_BYTES_MIN)
    }

    /// The same graph with what walks read in memory of its own.
    pub(crate) fn hot_copy(&self, copied: &dyn Fn(Bytes)) -> Option<Self> {
        let records = Hot::copy(&self.records, copied)?;
        let order =
            self.hot_order().map_or_else(|| Some(self.order.clone()), |of| of.hot_copy(copied))?;
        let mut copy = Self { records, order, on_disk: OnDisk::default(), ..self.clone() };
        if let ScanCodes::Bits(codes) = &mut copy.codes {
            *codes = codes.hot_copy(copied)?;
        }
        if let Body::Shared(shared) = &mut copy.body {
            shared.codes = Hot::copy(&shared.codes, copied)?;
        }
        if let Some(lists) = &mut copy.lists {
            *lists = lists.hot_copy(copied)?;
        }
        Some(copy)
    }

    /// The number of record lines that a walk prefetches, and whether it was measured. A walk over
    /// shared codes has no such choice.
    pub(crate) fn ahead(&self) -> Option<(usize, bool)> {
        let Body::Inlined(Inlined { layout, .. }) = &self.body else { return None };
        Some((layout.ahead.unwrap_or(layout.lines()), layout.ahead.is_some()))
    }

    pub(crate) fn set_ahead(&mut self, lines: Option<usize>) {
        if let Body::Inlined(inlined) = &mut self.body {
            inlined.layout.ahead = lines;
        }
    }

    /// Calls `visit` with the neighbours of a vertex.
    fn links(&self, vertex: u32, visit: impl FnMut(u32)) {
        // Damaged records may name vertices that do not exist.
        let mut records = self.records.chunks_exact(self.body.record_bytes());
        let Some(record) = records.nth(vertex as usize) else { return };
        match &self.body {
            Body::Inlined(inlined) => inlined.layout.links(record, visit),
            Body::Shared(shared) => {
                shared.links(record).iter().copied().filter(|to| *to != vertex).for_each(visit);
            }
        }
    }

    pub(crate) fn has_handicap(&self) -> bool {
        matches!(&self.body, Body::Shared(shared) if shared.handicap > 0.0)
    }

    pub(crate) fn shared_bits(&self) -> Option<u8> {
        let Body::Shared(shared) = &self.body else { return None };
        Some(shared.shape.bits[0] as u8)
    }

    pub(crate) fn has_lists(&self) -> bool {
        self.lists.is_some()
    }

    pub(crate) fn unreachable_rows(&self, rest: Rest<'_>) -> Result<Bitmap, Stopped> {
        let (rows, row_of, duplicates) = (self.rows, Some(self.order.get()), &self.duplicates);
        let vertices = Vertices { rows, root: 0, row_of, duplicates };
        vertices.unreachable(|vertex, out| self.links(vertex, |to| out.push(to)), rest)
    }

    /// Whether a row shares its vertex with another.
    pub(crate) fn is_duplicated(&self, row: u32) -> bool {
        self.duplicates.is_duplicate(row) || !self.duplicates.of(row).is_empty()
    }

    /// Which rows share a vertex.
    pub(crate) fn duplicates(&self) -> &Duplicates {
        &self.duplicates
    }

    pub(crate) fn search(
        &self,
        vectors: &Vectors,
        target @ Target { query, .. }: Target<'_>,
        search: &Search<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        assert_eq!(
            vectors.len(),
            self.rows,
            "an index is searched with the vectors it was built for"
        );
        let passing = search.passing(self.rows);
        let allowed = search.allowed.filter(|_| passing < self.rows as usize);
        let k = search.k.min(passing);
        let search = Search {
            k,
            effort: effort(search, k),
            allowed,
            allowed_count: Some(passing),
            ..*search
        };
        if k == 0 {
            return Ok(Found::default());
        }
        let way = Way::choose(&search, self.rows, passing);
        let listed =
            (way != Way::Compare).then(|| self.listed(vectors, query, &search, scratch, cancel));
        let (found, is_walked) = match listed.transpose()?.flatten() {
            Some(found) => (found, false),
            None => {
                (self.by_way(way, vectors, target, &search, scratch, cancel)?, way == Way::Walk)
            }
        };
        if search.competes && k < passing {
            scratch.rivals.add_answer(&found.neighbors, k);
        }
        // A walk has already reported its results to the rivals.
        if search.competes && !is_walked {
            scratch.rivals.add_found(&found.neighbors);
        }
        Ok(found)
    }

    fn by_way(
        &self,
        way: Way,
        vectors: &Vectors,
        target @ Target { query, .. }: Target<'_>,
        search: &Search<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        let Attempt { neighbors, work } = match way {
            Way::Compare => Attempt::default(),
            Way::Codes => {
                let scratch = &mut scratch.part(|own| &mut own.coded);
                let search = Search { effort: self.compared_after_scan(search), ..*search };
                self.look(vectors, query, &search, scratch, cancel)?.into()
            }
            Way::Walk => self.walked(vectors, target, search, Guide::Own, scratch, cancel)?,
        };
        match neighbors {
            Some(neighbors) => Ok(Found { neighbors, work }),
            None => exact(vectors, query, search, scratch.pools, work, cancel),
        }
    }

    /// The nearest rows by a walk, unless it gives up or finds too few.
    fn walked(
        &self,
        vectors: &Vectors,
        Target { query, without }: Target<'_>,
        search: &Search<'_>,
        guide: Guide<'_>,
        Memory { own: scratch, pools, rivals }: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Attempt, Stopped> {
        let work = &mut Work::default();
        let passing = search.passing(self.rows);
        let allowed = search.allowed;
        let vertices = Passing { graph: self, allowed, known: search.known, count: passing };
        let passes = |vertex| vertices.has(vertex);
        let passes = allowed.is_some().then_some(&passes as &dyn Fn(u32) -> bool);
        let sift: Sift<'_> = &|block, lanes| vertices.sift(block, lanes);
        let expanded_max = allowed.map_or(u64::MAX, |_| passing as u64 / ROWS_PER_VERTEX);
        let share = passing as f32 / self.rows as f32;
        let reach = Reach {
            without,
            passes,
            share,
            sift: Some(sift),
            sifted: vertices.sifted(),
            expanded_max,
            ..Reach::new(search.effort, search.k, cancel)
        };
        let reach = match guide {
            Guide::Own => reach.among(passing, self.rows as usize),
            Guide::Walk(judge) => reach.judged(judge),
            Guide::Gather(judge) => reach.judged(judge).gathering(Wanted { sift, share }),
            Guide::Codes | Guide::Lists => unreachable!("these are no walks"),
        };
        // Under a handicap, a walk crosses many far vertices before it finds near ones. Rivals would
        // end it on the way.
        let others = (search.competes && !self.has_handicap()).then_some(&mut **rivals);
        let ended = self.walk(vectors, query, reach, others, scratch, work);
        search.cut(ended, work)?;
        if let Some(reach) = reach.farther(scratch).filter(|_| !work.is_cut) {
            // The rivals know what the first walk found, and must not count it twice.
            let ended = self.walk(vectors, query, reach, None, scratch, work);
            search.cut(ended, work)?;
        }
        if scratch.has_given_up && !work.is_cut {
            return Ok(Attempt { neighbors: None, work: *work });
        }
        // Rows that other segments have beaten are left on the disk.
        let has_rivals = search.competes || reach.judge.is_some();
        let spares = has_rivals && search.k < passing && vectors.on_disk().is_any();
        let elsewhere = if spares { rivals.answer() } else { &[] };
        let neighbors = self.nearest(vectors, (query, elsewhere), search, scratch, pools, work);
        if neighbors.len() != search.k && !scratch.is_beaten && !work.is_cut {
            pools.put_results(neighbors);
            return Ok(Attempt { neighbors: None, work: *work });
        }
        if search.keeps_vicinity && self.is_extensible() {
            scratch.keep_vicinity(self.id, reach.gathered.is_some());
        }
        Ok(Attempt { neighbors: Some(neighbors), work: *work })
    }

    /// The vertices of ascending rows that have one.
    pub(crate) fn vertices(&self, rows: &[u32]) -> Vec<u32> {
        let mut vertices = vec![0; rows.len()];
        for (vertex, row) in (0..).zip(self.order.get()) {
            if let Ok(at) = rows.binary_search(row) {
                vertices[at] = vertex;
            }
        }
        vertices
    }

    /// Searches as if one vertex did not exist. Any mask must exclude that vertex's rows.
    pub(crate) fn search_without(
        &self,
        vectors: &Vectors,
        target @ Target { query, without }: Target<'_>,
        search: &Search<'_>,
        scratch: &mut Memory<'_, GraphScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        if search.allowed.is_some() {
            return self.search(vectors, target, search, scratch, cancel);
        }
        let Memory { own: scratch, pools, .. } = scratch;
        let (effort, mut work) = (effort(search, search.k), Work::default());
        let reach = Reach { without, ..Reach::new(effort, search.k, cancel) };
        self.walk(vectors, query, reach, None, scratch, &mut work)?;
        let neighbors = self.nearest(vectors, (query, &[]), search, scratch, pools, &mut work);
        Ok(Found { neighbors, work })
    }

    /// Leaves the vertices near a query in the scratch, with their keys.
    fn walk(
        &self,
        vectors: &Vectors,
        query: &[u8],
        reach: Reach<'_>,
        mut rivals: Option<&mut Rivals>,
        scratch: &mut GraphScratch,
        work: &mut Work,
    ) -> Result<(), Stopped> {
        let (kernels, kind) = (kernels(), vectors.vector_type());
        let vertices = self.order.get().len();
        // Requests name efforts, so an effort must find about as much in every form.
        let more = match &self.body {
            _ if reach.judge.is_some() => 0,
            Body::Inlined(of) if of.layout.has_pulls => 0,
            Body::Inlined(_) => reach.effort / 3,
            Body::Shared(_) => reach.effort / 5,
        };
        let reach = Reach { effort: reach.effort.saturating_add(more), ..reach };
        scratch.begin(vertices, &reach);
        if let Some(rivals) = &mut rivals {
            scratch.compete(rivals, self.rows);
        }
        let records = &Contiguous { bytes: &self.records, record_bytes: self.body.record_bytes() };
        let walk = Walk { kernels, records, is_on_disk: self.on_disk.is_any(), vertices, reach };
        let ended = match &self.body {
            Body::Inlined(Inlined { own, layout, landmarks, .. }) => {
                scratch.query.prepare(kind, query, &self.origin);
                scratch.judge(self.contrast, &reach);
                let comparer = match own {
                    Own::Plain(comparer) => {
                        scratch.stored.resize(layout.vector.len(), 0);
                        stored::convert(kind, query, comparer.vector_type(), &mut scratch.stored);
                        Some(comparer)
                    }
                    Own::Packed(packer) => {
                        packer.prepare(&scratch.query, [PackedBits::Eight; 2], &mut scratch.views);
                        None
                    }
                };
                walk.begin_at(landmarks, scratch);
                walk.over_inlined(InlinedSteps { comparer, layout }, scratch, work)
            }
            Body::Shared(shared) => {
                scratch.query.rotate(kind, query, &self.origin);
                scratch.judge(self.contrast, &reach);
                shared.packer.prepare(&scratch.query, shared.shape.bits, &mut scratch.views);
                match reach.gathered {
                    Some(wanted) => walk.gather(shared, wanted, scratch, work),
                    None => walk.over_shared(shared, scratch, work),
                }
            }
        };
        if let Some(rivals) = rivals {
            scratch.end_competition(rivals);
        }
        ended
    }

    /// The nearest `k` allowed rows of the vertices found. Those that lose against the keys from
    /// `elsewhere` may be missing.
    fn nearest(
        &self,
        vectors: &Vectors,
        (query, elsewhere): (&[u8], &[f32]),
        search: &Search<'_>,
        scratch: &mut GraphScratch,
        pools: &mut Pools,
        work: &mut Work,
    ) -> Vec<Neighbor> {
        let beam = scratch.beam();
        let (order, found) = (self.order.get(), &mut scratch.found);
        if search.allowed.is_some() {
            found.retain(|found| self.any_passes(order[found.id() as usize], search.allowed));
        }
        // Twins of the next few vertices may be nearer than the last row of the answer.
        let needed = if self.duplicates.is_empty() { search.k } else { stored::reranked(search.k) };
        let (keep, margin) = if search.is_shortlist {
            (needed, None)
        } else {
            // A judge widens the beam beyond the effort that the walk began with.
            let effort = search.effort.max(beam);
            self.body.compared_again(&Search { effort, ..*search }, needed)
        };
        for found in found.iter_mut() {
            *found = Ranked::new(found.key(), order[found.id() as usize]);
        }
        if found.len() > keep {
            found.select_nth_unstable(keep);
            found.truncate(keep);
        }
        found.sort_unstable();
        if let Some(margin) = margin {
            let had_enough = found.len() >= search.k;
            stored::compare_again(vectors, (query, elsewhere), (needed, margin), found, work);
            scratch.is_beaten |= had_enough && found.len() < search.k;
        }
        if self.duplicates.is_empty() {
            let mut neighbors = pools.results(search.k.min(found.len()));
            neighbors.extend(found.iter().take(search.k).map(|found| found.neighbor()));
            return neighbors;
        }
        let passes = |row: &u32| search.allowed.is_none_or(|allowed| allowed.contains(*row));
        pools.top.reset(search.k);
        let mut spare = needed - search.k;
        for found in found.iter() {
            if found.key() > pools.top.threshold() {
                let Some(left) = spare.checked_sub(1) else { break };
                spare = left;
            }
            let may_differ = self.duplicates.of(found.id()).len() <= TWINS_MAX;
            for row in self.duplicates.with_copies(found.id()).filter(passes) {
                let is_compared = may_differ && row != found.id();
                work.distances += u64::from(is_compared);
                pools
                    .top
                    .push(if is_compared { vectors.key(query, row) } else { found.key() }, row);
            }
        }
        pools.take_top()
    }
}

/// The effort of a search for `k` rows. Two fifths of `k` leave a walk no patience. Nothing below `k`
/// is measured for fewer than ten rows, or for shortlists.
fn effort(search: &Search<'_>, k: usize) -> usize {
    search.effort.max(if k >= 10 && !search.is_shortlist { k / 5 * 2 } else { k })
}

fn check(params: GraphParams) -> Result<(), IndexError> {
    check_parameter("m", params.m, 2, limits::GRAPH_M_MAX)?;
    check_parameter("ef_construction", params.ef_construction, 4, limits::EF_CONSTRUCTION_MAX)
}

#[cfg(test)]
mod tests;
