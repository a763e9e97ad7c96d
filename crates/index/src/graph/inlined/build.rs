//! Building a graph.
//!
//! 1. Leaves of near rows, every row in several; within a leaf all rows are
//!    compared with each other, and the nearest of all leaves are candidates, unless
//!    a device has found the nearest rows already.
//! 2. Of its candidates each row links to those that lie in different
//!    directions, then to the nearest others; links of the other direction are added.
//! 3. The graph so far is searched for every row; what the search came by and the links are
//!    candidates again (the refinement of NSG and SymphonyQG).
//! 4. What cannot be reached is linked. Then all but the links is let go, and the rows are coded.
//!
//! Every step reads the previous step's output and writes its own, so the graph does not depend on
//! the number of threads.

use super::body::Body;
use super::body::Linked;
use super::candidates::{
    CANDIDATES, CANDIDATES_PER_LINK, Candidates, EXPANDED_PER_NEAREST, NEAR_ROWS, Quota,
};
use super::code_scan::ScanCodes;
use super::contrast::Contrast;
use super::draft::{Draft, DraftScratch};
use super::former::{Former, Heritage};
use super::links::Links;
use super::origin::Origin;
use super::places::{NO_PLACE, Places};
use super::probes::Probes;
use super::records::degree;
use super::regions::Regions;
use super::sketch::Sketch;
use super::walk::GraphId;
use super::{Graph, landmarks, lists, rehearsal, repair, twins};
use crate::graph::codes::BitCodes;
use crate::neighbors::Ranked;
use crate::words::Words;
use crate::{IndexError, NearRows, OnDisk, Progress, Vectors};
use std::cell::RefCell;
use vicinal_types::{Cancel, GraphParams, Stopped};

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
    let may_list = vectors.len() >= lists::ROWS_MIN
        && !formers.iter().flatten().any(|former| former.had_no_use_for_lists(vectors.len()));
    let probes = Probes::new(vectors, cancel)?;
    let regions = (!params.codes.are_inlined()).then(|| Regions::find(vectors));
    let far = regions.as_ref().filter(|regions| regions.are_far(vectors));
    let sketch = Sketch::new(vectors, &probes, far)?;
    let duplicates = twins::find(vectors, &sketch, &probes, params.seed, cancel)?;
    let (place, heritage) = match formers {
        Some(formers) => {
            let (place, heritage) =
                Heritage::new(vectors, sketch, formers, &duplicates, params.seed, cancel)?;
            (place, Some(heritage))
        }
        None => (Places::new(vectors, sketch, &duplicates, params.seed, cancel)?, None),
    };
    let steps = Steps { params, vectors, place: &place, progress, cancel };
    steps.report(5);
    let mut links = match &heritage {
        Some(heritage) => steps.inherited(heritage)?,
        None => steps.refined(steps.first_links(near)?)?,
    };
    let Places { rows, sketch, leaves } = place;
    repair::connect(&mut links, &sketch);
    drop((sketch, leaves));
    let landmarks = landmarks_of(&links, params, heritage);
    let (targets, origin) = (links.targets(), Origin::new(vectors, params.seed));
    drop(links);
    let (rows, probes, regions) = (&rows[..], &probes, regions.as_ref());
    let linked = Linked { vectors, rows, targets, landmarks, origin: &origin, probes, regions };
    let (body, records) = Body::encode(params, linked, cancel)?;
    let codes = match body {
        Body::Inlined(_) => ScanCodes::Bits(BitCodes::build(vectors, params.seed, cancel)?),
        Body::Shared(_) => ScanCodes::shared(rows, &duplicates, vectors.len()),
    };
    let order = Words::filled(rows.len(), |out| out.copy_from_slice(rows));
    let (contrast, on_disk) = (Contrast::around(origin.mean.floats(), vectors), OnDisk::default());
    let rows = vectors.len();
    let graph = Graph {
        id: GraphId::unused(),
        params,
        rows,
        body,
        origin,
        contrast,
        records,
        on_disk,
        order,
        duplicates,
        codes,
        lists: None,
    };
    rehearsed(graph, vectors, Allows { contrast: far.is_none(), lists: may_list }, cancel)
}

fn landmarks_of(links: &Links, params: GraphParams, heritage: Option<Heritage<'_>>) -> Vec<u32> {
    let count = Body::landmarks(params.codes);
    match heritage {
        Some(heritage) => landmarks::choose_by(links, count, params.seed, heritage.landmarks()),
        None => landmarks::choose(links, count, params.seed),
    }
}

/// What a graph may get from searches for its own rows.
struct Allows {
    /// Among far regions, a query's contrast would only tell which of them it is in.
    contrast: bool,
    lists: bool,
}

fn rehearsed(
    graph: Graph,
    vectors: &Vectors,
    allows: Allows,
    cancel: &Cancel,
) -> Result<Graph, IndexError> {
    let graph = rehearsal::with_handicap(graph, vectors, cancel)?;
    let contrast = allows.contrast.then(|| rehearsal::usual_contrast(&graph, vectors, cancel));
    let graph = Graph { contrast: contrast.transpose()?.unwrap_or_default(), ..graph };
    let lists = allows.lists.then(|| lists::build(&graph, vectors, cancel));
    Ok(Graph { lists: lists.transpose()?.flatten(), ..graph })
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
    fn first_links(&self, near: Option<NearRows>) -> Result<Links, Stopped> {
        let (Places { sketch, leaves, .. }, cancel) = (self.place, self.cancel);
        let degree = degree(self.params);
        let mut links = match near {
            None => {
                let quota = Quota { width: CANDIDATES.width.max(degree), ..CANDIDATES };
                let candidates = Candidates::find(sketch, leaves, quota, cancel)?;
                self.report(30);
                candidates.into_links(sketch, degree, cancel)?
            }
            Some(near) => {
                let places = self.place.places(self.vectors.len());
                let near = |place: u32, out: &mut Vec<Ranked>| {
                    self.known(&near, &places, place, out);
                    Ok(())
                };
                let mut links = Links::new(sketch.rows(), degree);
                links.choose(sketch, degree, near, cancel)?;
                links
            }
        };
        links.both_ways(sketch, cancel)?;
        self.report(40);
        Ok(links)
    }

    /// Chooses links from the earlier graphs that held the rows.
    fn inherited(&self, heritage: &Heritage<'_>) -> Result<Links, Stopped> {
        let Self { params, vectors, place, cancel, .. } = *self;
        let (sketch, degree) = (&place.sketch, degree(params));
        let near = |at: u32, out: &mut Vec<Ranked>| {
            heritage.candidates(vectors, place, params, at, out, cancel)
        };
        let mut links = Links::new(sketch.rows(), degree);
        links.choose(sketch, degree, near, cancel)?;
        self.report(60);
        links.both_ways(sketch, cancel)?;
        self.report(85);
        Ok(links)
    }

    /// Writes the places of a row's nearest neighbours, sorted. Copies have no place and are
    /// skipped.
    fn known(&self, near: &NearRows, places: &[u32], place: u32, out: &mut Vec<Ranked>) {
        let Places { sketch, rows, .. } = self.place;
        let own = sketch.row(place);
        let others = near.of(rows[place as usize]).iter().filter_map(|&row| {
            let other = *places.get(row as usize)?;
            (other != NO_PLACE && other != place).then_some(other)
        });
        out.clear();
        out.extend(
            others.map(|other| Ranked::new(sketch.comparer().key(own, sketch.row(other)), other)),
        );
        out.sort_unstable();
        out.truncate(NEAR_ROWS);
    }

    /// Chooses links again, with what a search for each place comes by.
    fn refined(&self, mut links: Links) -> Result<Links, Stopped> {
        thread_local!(static SCRATCH: RefCell<DraftScratch> = RefCell::default());
        let (sketch, degree, cancel) = (&self.place.sketch, links.degree, self.cancel);
        let draft = Draft::new(sketch, &links, self.params.seed);
        let effort = (self.params.ef_construction / EXPANDED_PER_NEAREST) as usize;
        let near = move |place: u32, out: &mut Vec<Ranked>| {
            SCRATCH.with_borrow_mut(|scratch| draft.search(place, effort, scratch, out));
            sketch.shortlist(out, degree * CANDIDATES_PER_LINK);
            Ok(())
        };
        links.choose(sketch, degree, near, cancel)?;
        self.report(75);
        links.both_ways(sketch, cancel)?;
        self.report(85);
        Ok(links)
    }
}
