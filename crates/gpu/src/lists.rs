//! Searching the lists of an IVF index on a device.
//!
//! Centroids are stored like ordinary rows, and searching them picks the lists for a query.
//! Separate kernels scan the lists. Rows found through codes are reranked.

use crate::arguments::{IvfCodesArgs, IvfRowsArgs, RerankArgs, SelectArgs};
use crate::device::{Buffer, Device};
use crate::launch::{LIST_ROWS_MAX, count_u32, rerank, select};
use crate::probe::{ProbePlan, ProbeSize, ProbeSource};
use crate::resident::Resident;
use crate::resident::lists::{Codes, Lists, Source};
use crate::search::{
    K_MAX, LISTS_BYTES_MAX, Layout, NONE, Places, Plan, found, returned, room, rows, start,
};
use std::sync::Arc;
use vicinal_index::{AcceleratorError, Batch, Ivf};
use vicinal_types::Metric;
use zerocopy::IntoBytes;

/// Pairs of (rows kept per row returned, minimum rows kept). The first is for coarse codes with one
/// number per group, the second for codes with more.
const CODED_ROWS: [(u32, u32); 2] = [(32, 512), (8, 256)];

/// A batch over the lists of an index.
#[derive(Clone, Copy)]
pub(crate) struct Probing<'a> {
    pub(crate) ivf: &'a Ivf,
    pub(crate) batch: &'a Batch<'a>,
    /// Lists that are searched for each query.
    pub(crate) probes: usize,
}

/// A launch's queries in the forms that kernels read.
struct Queries {
    count: usize,
    /// For the centroids.
    values: Vec<u8>,
    /// For the rows.
    stored: Vec<u8>,
    /// For the codes.
    rotated: Vec<f32>,
}

/// Memory layout for searching lists. It follows the layout for searching the centroids.
struct Parts {
    near: Layout,
    queries: usize,
    thresholds: usize,
    rotated: usize,
    allowed: Option<usize>,
    sent: std::ops::Range<usize>,
    lists: usize,
    counts: usize,
    selected: usize,
    reranked: usize,
    bytes: usize,
}

/// How a batch is split, and how many rows are kept.
struct ListsPlan {
    near: Plan,
    probe: ProbePlan,
    probes: u32,
    /// The numbers of rows that the blocks keep and that are returned.
    kept: u32,
    returned: u32,
    queries: usize,
}

/// The nearest rows in each query's lists, nearest first by the device's keys.
pub(crate) fn search_lists<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    lists: &Lists<D>,
    probing: &Probing<'_>,
    scratch: &mut Option<Buffer<D>>,
) -> Result<Vec<Vec<u32>>, AcceleratorError> {
    let row_bytes = resident.kind.vector.row_bytes();
    let count = probing.batch.queries.len() / row_bytes;
    if count == 0 || resident.vectors.is_empty() {
        return Ok(vec![Vec::new(); count]);
    }
    let plan = ListsPlan::new(&**device, resident, lists, probing, count)?;
    let mut all = Vec::with_capacity(count);
    for queries in probing.batch.queries.chunks(plan.queries * row_bytes) {
        let batch = Batch { queries, ..*probing.batch };
        let part = Probing { batch: &batch, ..*probing };
        let ranked =
            launches(device, resident, lists, &part, &plan, scratch).inspect_err(|_| {
                // Started kernels may still write to this memory. Dropping it frees it after they
                // finish.
                drop(scratch.take());
            })?;
        all.extend(ranked.chunks_exact(plan.returned as usize).map(|ranked| rows(found(ranked))));
    }
    Ok(all)
}

impl ListsPlan {
    fn new<D: Device>(
        device: &D,
        resident: &Resident<D>,
        lists: &Lists<D>,
        probing: &Probing<'_>,
        count: usize,
    ) -> Result<Self, AcceleratorError> {
        let probes = probing.probes.max(1).min(lists.centroids.vectors.len() as usize);
        for (what, wanted) in [("lists", probes), ("neighbours", probing.batch.k)] {
            if wanted > K_MAX {
                return Err(AcceleratorError::TooMany { what, wanted, max: K_MAX });
            }
        }
        let returned = returned(count_u32(probing.batch.k).max(1));
        let (source, kept) = match &lists.source {
            Source::Rows { .. } => {
                (ProbeSource::Rows(resident.kind.compare, resident.kind.words()), returned)
            }
            Source::Codes(codes) => {
                let (each, least) = CODED_ROWS[usize::from(codes.planes > 1)];
                let kept = (each * returned).clamp(least, LIST_ROWS_MAX);
                (ProbeSource::Codes(codes.groups), kept)
            }
        };
        let shape = |queries: usize| {
            let element = resident.kind.element;
            let queries = count_u32(queries);
            let size = ProbeSize { element, source, queries, probes: count_u32(probes), k: kept };
            ProbePlan::new(device.facts(), size).ok_or_else(|| AcceleratorError::Failed {
                device: device.facts().name.clone(),
                reason: format!("a block has too little memory for a search like {size:?}"),
            })
        };
        let near = Plan::new(device, &lists.centroids, probes, count);
        let queries = near.queries.min(shape(count)?.queries_max(LISTS_BYTES_MAX));
        let probe = shape(queries)?;
        let queries = queries.min(probe.queries_max(LISTS_BYTES_MAX));
        Ok(Self { near, probe, probes: count_u32(probes), kept, returned, queries })
    }

    fn parts(&self, near: Layout, asked: &Queries, allowed: Option<usize>) -> Parts {
        let mut places = Places { bytes: near.bytes };
        let lists = asked.count * self.probe.blocks as usize;
        let queries = places.next(asked.stored.len());
        let thresholds = places.next(asked.count * 8);
        let rotated = places.next(size_of_val(&asked.rotated[..]));
        let allowed = allowed.map(|bytes| places.next(bytes));
        let sent = near.bytes..places.bytes;
        Parts {
            near,
            queries,
            thresholds,
            rotated,
            allowed,
            sent,
            lists: places.next(lists * self.probe.capacity as usize * 8),
            counts: places.next(lists * 4),
            selected: places.next(asked.count * self.kept as usize * 8),
            reranked: places.next(asked.count * self.returned as usize * 8),
            bytes: places.bytes,
        }
    }
}

impl Parts {
    /// The bytes to upload for searching the lists.
    fn sent(&self, asked: &Queries, allowed: Option<&[u8]>) -> Vec<u8> {
        let mut sent = vec![0; self.sent.len()];
        let mut put = |at: usize, bytes: &[u8]| {
            sent[at - self.sent.start..][..bytes.len()].copy_from_slice(bytes);
        };
        put(self.queries, &asked.stored);
        put(self.thresholds, vec![NONE; asked.count].as_bytes());
        put(self.rotated, asked.rotated.as_bytes());
        if let (Some(at), Some(allowed)) = (self.allowed, allowed) {
            put(at, allowed);
        }
        sent
    }
}

impl Queries {
    fn new<D: Device>(resident: &Resident<D>, lists: &Lists<D>, probing: &Probing<'_>) -> Self {
        let (kind, stored) = (resident.kind, probing.batch.queries);
        let (mut values, mut rotated) = (Vec::new(), Vec::new());
        for query in stored.chunks_exact(kind.vector.row_bytes()) {
            let floats = probing.ivf.query_values(kind.vector, query);
            if matches!(lists.source, Source::Codes(_)) {
                rotated.extend(probing.ivf.query_codes(&floats));
            }
            values.extend_from_slice(floats.as_bytes());
        }
        let count = stored.len() / kind.vector.row_bytes();
        let values = lists.centroids.kind.padded(&values);
        Self { count, values, stored: kind.padded(stored), rotated }
    }
}

fn launches<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    lists: &Lists<D>,
    probing: &Probing<'_>,
    plan: &ListsPlan,
    scratch: &mut Option<Buffer<D>>,
) -> Result<Vec<u64>, AcceleratorError> {
    let asked = Queries::new(resident, lists, probing);
    let allowed = probing.batch.allowed.map(|allowed| allowed.words().as_bytes());
    let near = plan.near.layout(lists.centroids.kind, asked.count, None);
    let parts = plan.parts(near, &asked, allowed.map(<[u8]>::len));
    let memory = room(device, scratch, parts.bytes)?;
    let address = memory.address();
    // SAFETY: the last search has downloaded what it found, so nothing uses this memory; the
    // parts have room for this plan and as many queries; the memory, the rows and the lists
    // stay until the download below.
    unsafe {
        memory.upload(0, &parts.near.sent(&asked.values, asked.count, None))?;
        memory.upload(parts.sent.start, &parts.sent(&asked, allowed))?;
        start(device, &lists.centroids, &plan.near, address, &parts.near, asked.count)?;
        let place = Addresses { address, parts: &parts, plan, queries: count_u32(asked.count) };
        start_lists(device, resident, lists, &place)?;
    }
    let is_reranked = matches!(lists.source, Source::Codes(_));
    let at = if is_reranked { parts.reranked } else { parts.selected };
    let mut ranked = vec![NONE; asked.count * plan.returned as usize];
    memory.download(at, ranked.as_mut_bytes())?;
    Ok(ranked)
}

/// Starts the kernels that follow the search of the centroids.
///
/// # Safety
/// The parts are the plan's for that many queries, in memory that is there, with the rows and
/// the lists, until the next download.
unsafe fn start_lists<D: Device>(
    device: &Arc<D>,
    resident: &Resident<D>,
    lists: &Lists<D>,
    place: &Addresses<'_>,
) -> Result<(), AcceleratorError> {
    let Addresses { address, parts, plan, queries } = *place;
    let at = |place: usize| address + place as u64;
    let kind = resident.kind;
    let mut scan = plan.probe.launch;
    scan.grid.1 = queries;
    let merged = SelectArgs {
        lists: at(parts.lists),
        counts: at(parts.counts),
        out: at(parts.selected),
        list_count: plan.probe.blocks,
        capacity: plan.probe.capacity,
        k: plan.kept,
        padding: 0,
    };
    let again = RerankArgs {
        rows: resident.rows.address(),
        queries: at(parts.queries),
        candidates: merged.out,
        out: at(parts.reranked),
        words: kind.words(),
        count: plan.kept,
        k: plan.returned,
        padding: 0,
    };
    // SAFETY: every address points into the rows, the lists or `parts`, which is sized for this
    // plan and query count. All stay allocated until the next download.
    unsafe {
        match &lists.source {
            Source::Rows { members } => {
                let rows = place.rows(resident, lists, members);
                device.launch(&scan, rows.as_bytes())?;
                device.launch(&select(queries), merged.as_bytes())
            }
            Source::Codes(codes) => {
                let codes = place.codes(resident, lists, codes);
                device.launch(&scan, codes.as_bytes())?;
                device.launch(&select(queries), merged.as_bytes())?;
                device.launch(&rerank(kind.element, kind.compare, queries), again.as_bytes())
            }
        }
    }
}

/// A launch's parts in memory.
struct Addresses<'a> {
    address: u64,
    parts: &'a Parts,
    plan: &'a ListsPlan,
    queries: u32,
}

impl Addresses<'_> {
    fn at(&self, place: usize) -> u64 {
        self.address + place as u64
    }

    fn rows<D: Device>(
        &self,
        resident: &Resident<D>,
        lists: &Lists<D>,
        members: &Buffer<D>,
    ) -> IvfRowsArgs {
        let Self { parts, plan, .. } = self;
        let (probes, stride) = plan.near.nearest(&parts.near);
        IvfRowsArgs {
            rows: resident.rows.address(),
            queries: self.at(parts.queries),
            allowed: parts.allowed.map_or(0, |place| self.at(place)),
            probes: self.at(probes),
            starts: lists.starts.address(),
            members: members.address(),
            lists: self.at(parts.lists),
            counts: self.at(parts.counts),
            thresholds: self.at(parts.thresholds),
            words: resident.kind.words(),
            query_count: self.queries,
            probe_count: plan.probes,
            stride,
            k: plan.kept,
            capacity: plan.probe.capacity,
        }
    }

    fn codes<D: Device>(
        &self,
        resident: &Resident<D>,
        lists: &Lists<D>,
        codes: &Codes<D>,
    ) -> IvfCodesArgs {
        let Self { parts, plan, .. } = self;
        let (probes, stride) = plan.near.nearest(&parts.near);
        // Lists of unit vectors are found by distance, and their rows' keys are products.
        let is_unit = resident.kind.vector.metric() == Metric::Cosine;
        let if_unit = |address: u64| if is_unit { address } else { 0 };
        IvfCodesArgs {
            blocks: codes.blocks.address(),
            codebook: codes.codebook.address(),
            queries: self.at(parts.rotated),
            allowed: parts.allowed.map_or(0, |place| self.at(place)),
            probes: self.at(probes),
            starts: lists.starts.address(),
            row_counts: codes.row_counts.address(),
            list_norms: if_unit(lists.centroids.norms.address()),
            query_norms: if_unit(self.at(parts.near.query_norms)),
            lists: self.at(parts.lists),
            counts: self.at(parts.counts),
            thresholds: self.at(parts.thresholds),
            dim: codes.dim,
            groups: codes.groups,
            planes: codes.planes,
            block_words: codes.block_words,
            query_count: self.queries,
            probe_count: plan.probes,
            stride,
            k: plan.kept,
            capacity: plan.probe.capacity,
            padding: 0,
        }
    }
}
