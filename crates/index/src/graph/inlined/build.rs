//! Building a graph.
//!
//! 1. Leaves of near rows, every row in several; within a leaf all rows are
//!    compared with each other, and the nearest of all leaves are candidates, unless
//!    a device has found the nearest rows already.
//! 2. Of its candidates each row links to those that lie in different
//!    directions, then to the nearest others; links of the other direction are added.
//! 3. The graph so far is made into records and searched for every row; what the
//!    search came by and the links are candidates again (the refinement of NSG
//!    and SymphonyQG).
//! 4. What cannot be reached is linked, and the vertices are numbered as a
//!    breadth-first walk meets them.
//!
//! Every step reads the previous step's output and writes its own, so the graph does not depend on
//! the number of threads.

use super::candidates::{
    CANDIDATES, CANDIDATES_PER_LINK, Candidates, EXPANDED_PER_NEAREST, NEAR_ROWS,
};
use super::compact::Compact;
use super::contrast::{self, Contrast};
use super::encode::Encoder;
use super::former::{Former, Heritage};
use super::landmarks::Landmarks;
use super::links::Links;
use super::origin::{Origin, rotated_dim};
use super::places::{NO_PLACE, Places};
use super::probes::Probes;
use super::records::{Layout, degree};
use super::walk::{GraphScratch, Reach};
use super::{Graph, format, repair, stored, twins};
use crate::graph::codes::BitCodes;
use crate::hot::Hot;
use crate::neighbors::Ranked;
use crate::words::Words;
use crate::{IndexError, NearRows, OnDisk, Progress, Vectors, Work};
use bytes::Bytes;
use std::cell::RefCell;
use vicinal_distance::{Comparer, kernels};
use vicinal_types::{Cancel, GraphParams, Stopped};

/// The effort of the searches that measure the rows' contrast.
const CONTRAST_EFFORT: usize = 48;

/// Neighbours that are known before a build.
pub(crate) struct Hints<'a> {
    pub(crate) near: Option<NearRows>,
    pub(crate) formers: Option<Vec<Former<'a>>>,
}

pub(super) fn build(
    params: GraphParams,
    vectors: &Vectors,
    Hints { near, formers }: Hints<'_>,
    progress: &Progress,
    cancel: &Cancel,
) -> Result<Graph, IndexError> {
    let probes = Probes::new(vectors, cancel)?;
    let compact = Compact::new(vectors, &probes);
    let duplicates = twins::find(vectors, &compact, &probes, params.seed, cancel)?;
    let (place, heritage) = match formers {
        Some(formers) => {
            let (place, heritage) =
                Heritage::new(vectors, compact, formers, &duplicates, params.seed, cancel)?;
            (place, Some(heritage))
        }
        None => (Places::new(vectors, compact, &duplicates, params.seed, cancel)?, None),
    };
    let steps = Steps { params, vectors, place: &place, progress, cancel };
    steps.report(5);
    let mut links = match &heritage {
        Some(heritage) => steps.inherited(heritage)?,
        None => steps.first_links(near.as_ref())?,
    };
    let is_draft = heritage.is_none();
    drop((near, heritage));
    let rotated_dim = rotated_dim(vectors.vector_type());
    let origin = Origin::new(vectors, params.seed);
    let encoder = Encoder::new(vectors, &place.rows, &origin);
    let kind = stored::choose(vectors, &probes);
    let layout = Layout::new(kind.row_bytes(), rotated_dim, degree(params));
    let places: Vec<u32> = (0..).take(place.rows.len()).collect();
    let draft = Graph {
        params,
        rows: vectors.len(),
        element: format::element(kind, vectors.vector_type()),
        stored: kind,
        comparer: Comparer::new(kind, kernels()),
        landmarks: Landmarks::choose(&encoder, &links, &places, params.seed),
        contrast: Contrast::around(origin.mean.floats(), vectors),
        origin,
        records: Bytes::new(),
        on_disk: OnDisk::default(),
        order: Words::filled(0, |_| {}),
        duplicates,
        codes: BitCodes::build(vectors, params.seed, cancel)?,
        layout,
    };
    if is_draft {
        let draft = steps.with_records(draft.clone(), &encoder, &links, &places)?;
        links = steps.refined(&draft, &links)?;
    }
    let order = repair::connect(&mut links, &place.compact);
    let landmarks = Landmarks::choose(&encoder, &links, &order, params.seed);
    let graph = steps.with_records(Graph { landmarks, ..draft }, &encoder, &links, &order)?;
    Ok(Graph { contrast: steps.contrast(&graph)?, ..graph })
}

struct Steps<'a> {
    params: GraphParams,
    vectors: &'a Vectors,
    place: &'a Places,
    progress: &'a Progress,
    cancel: &'a Cancel,
}

impl Steps<'_> {
    /// Reports that `percent` of the work are done.
    fn report(&self, percent: u64) {
        self.progress.set(u64::from(self.vectors.len()) * percent / 100);
    }

    /// Chooses the first links from the nearest rows if they are known, otherwise from the leaves.
    fn first_links(&self, near: Option<&NearRows>) -> Result<Links, Stopped> {
        let (Places { compact, leaves, .. }, cancel) = (self.place, self.cancel);
        let degree = degree(self.params);
        let links = match near {
            None => {
                let candidates = Candidates::find(compact, leaves, CANDIDATES, cancel)?;
                self.report(30);
                let near = |place: u32, out: &mut Vec<Ranked>| {
                    candidates.of(compact, place, out);
                    Ok(())
                };
                Links::choose(compact, degree, near, cancel)?
            }
            Some(near) => {
                let places = self.place.places(self.vectors.len());
                let near = |place: u32, out: &mut Vec<Ranked>| {
                    self.known(near, &places, place, out);
                    Ok(())
                };
                Links::choose(compact, degree, near, cancel)?
            }
        };
        let links = links.both_ways(compact, cancel)?;
        self.report(40);
        Ok(links)
    }

    /// Chooses links from the earlier graphs that held the rows.
    fn inherited(&self, heritage: &Heritage<'_>) -> Result<Links, Stopped> {
        let Self { params, vectors, place, cancel, .. } = *self;
        let (compact, degree) = (&place.compact, degree(params));
        let near = |at: u32, out: &mut Vec<Ranked>| {
            heritage.candidates(vectors, place, params, at, out, cancel)
        };
        let links = Links::choose(compact, degree, near, cancel)?;
        self.report(60);
        let links = links.both_ways(compact, cancel)?;
        self.report(85);
        Ok(links)
    }

    /// Writes the places of a row's nearest neighbours, sorted. Copies have no place and are
    /// skipped.
    fn known(&self, near: &NearRows, places: &[u32], place: u32, out: &mut Vec<Ranked>) {
        let Places { compact, rows, .. } = self.place;
        let own = compact.row(place);
        let others = near.of(rows[place as usize]).iter().filter_map(|&row| {
            let other = *places.get(row as usize)?;
            (other != NO_PLACE && other != place).then_some(other)
        });
        out.clear();
        out.extend(
            others.map(|other| Ranked::new(compact.comparer().key(own, compact.row(other)), other)),
        );
        out.sort_unstable();
        out.truncate(NEAR_ROWS);
    }

    /// Links by searching for every row in the graph so far.
    fn refined(&self, draft: &Graph, links: &Links) -> Result<Links, Stopped> {
        thread_local!(static SCRATCH: RefCell<GraphScratch> = RefCell::default());
        let Self { vectors, place: Places { compact, rows, .. }, cancel, .. } = *self;
        let effort = (self.params.ef_construction / EXPANDED_PER_NEAREST) as usize;
        let near = |place: u32, out: &mut Vec<Ranked>| {
            out.clear();
            SCRATCH.with_borrow_mut(|scratch| {
                let reach = Reach::new(effort, 0, cancel);
                let mut work = Work::default();
                draft.walk(
                    vectors,
                    vectors.row(rows[place as usize]),
                    reach,
                    None,
                    scratch,
                    &mut work,
                )?;
                let own = compact.row(place);
                let found = || scratch.found.iter().map(|found| found.id());
                found().for_each(|other| compact.prefetch(other));
                out.extend(found().filter(|&other| other != place).map(|other| {
                    Ranked::new(compact.comparer().key(own, compact.row(other)), other)
                }));
                Ok(())
            })?;
            out.extend_from_slice(links.of(place));
            compact.shortlist(out, links.degree * CANDIDATES_PER_LINK);
            Ok(())
        };
        let refined = Links::choose(compact, links.degree, near, cancel)?;
        self.report(75);
        let links = refined.both_ways(compact, cancel)?;
        self.report(85);
        Ok(links)
    }

    /// Searches for some vertices as if they were not there, and finds their usual contrast.
    fn contrast(&self, graph: &Graph) -> Result<Contrast, Stopped> {
        let (order, mut scratch) = (graph.order.get(), GraphScratch::default());
        let reach = Reach::new(CONTRAST_EFFORT, contrast::NEIGHBOR, self.cancel);
        let step = order.len().div_ceil(contrast::SAMPLE_ROWS).max(1);
        let mut sample = Vec::new();
        for (vertex, &row) in (0..).zip(order).step_by(step) {
            let (row, reach) = (self.vectors.row(row), Reach { without: Some(vertex), ..reach });
            graph.walk(self.vectors, row, reach, None, &mut scratch, &mut Work::default())?;
            sample.extend(graph.contrast.of_walk(&scratch.query, &mut scratch.found));
        }
        Ok(graph.contrast.among(&mut sample))
    }

    /// The graph with the records of these links; `order` names the place of each
    /// vertex.
    fn with_records(
        &self,
        graph: Graph,
        encoder: &Encoder,
        links: &Links,
        order: &[u32],
    ) -> Result<Graph, IndexError> {
        self.cancel.check()?;
        let (vectors, rows) = (self.vectors, &self.place.rows);
        let bytes = graph.layout.bytes * order.len();
        let mut records = Hot::new(bytes).ok_or(IndexError::NoMemory { bytes })?;
        let own = |place: u32, out: &mut [u8]| {
            let row = vectors.row(rows[place as usize]);
            stored::convert(vectors.vector_type(), row, graph.stored, out);
        };
        encoder.records(&graph.layout, links, order, own, records.bytes_mut());
        let order = Words::filled(order.len(), |out| {
            out.iter_mut().zip(order).for_each(|(row, &place)| *row = rows[place as usize]);
        });
        Ok(Graph { records: records.freeze(), order, ..graph })
    }
}
