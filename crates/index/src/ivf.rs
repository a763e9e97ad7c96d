//! Lists of near rows: every row is in the list of its nearest centroid, and a
//! search probes the lists of the centroids nearest to the query.
//!
//! A list's rows are stored contiguously, as blocks of codes or as copies of the rows, so probing
//! it is one sequential read. Rows that the codes cannot rule out are compared exactly.

mod build;
mod format;
mod lists;
mod search;

use crate::codes::blocks::block_count;
use crate::codes::coded::{Coded, CodedScratch};
use crate::error::check_parameter;
use crate::kmeans::coarse::{self, Coarse, CoarseScratch};
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::row_map::Permutation;
use crate::words::Words;
use crate::{Clustering, Found, IndexError, OnDisk, Progress, Search, Section, Vectors};
use bytes::Bytes;
use vicinal_types::{Cancel, ElementType, IvfCodes, IvfParams, Stopped, limits};

pub use lists::{IvfLists, ListCodes};

/// Rows in lists, as they are stored and searched.
#[derive(Clone, Debug)]
pub struct Ivf {
    params: IvfParams,
    rows: u32,
    coarse: Coarse,
    /// The row count of every list, followed by the radius of every list.
    lists: Words,
    /// The first block of every list, and the end of the last.
    starts: Vec<usize>,
    /// The squared length of every centroid.
    norms: Vec<f32>,
    /// The origin that is subtracted from queries.
    origin: Vec<f32>,
    coded: Coded,
    /// How much of the lists is only on disk.
    on_disk: OnDisk,
}

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(crate) struct IvfScratch {
    coarse: CoarseScratch,
    coded: CodedScratch,
    /// Lists to probe, nearest first.
    order: Vec<Ranked>,
    /// Lists that were probed.
    probed: Vec<bool>,
}

impl Ivf {
    pub(crate) fn build(
        params: IvfParams,
        vectors: &Vectors,
        centroids: Option<Vec<f32>>,
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        check(params, vectors)?;
        pool.install(|| build::build(params, vectors, centroids, progress, cancel))
    }

    /// Builds the lists around centroids, on the pool it is called in.
    pub(crate) fn around(
        params: IvfParams,
        vectors: &Vectors,
        centroids: Vec<f32>,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        check(params, vectors)?;
        build::build(params, vectors, Some(centroids), progress, cancel)
    }

    /// The sample from which a build with these parameters learns its centroids.
    pub(crate) fn clustering(
        params: IvfParams,
        vectors: &Vectors,
        pool: &rayon::ThreadPool,
    ) -> Result<Clustering, IndexError> {
        check(params, vectors)?;
        Ok(pool.install(|| build::clustering(params, vectors)))
    }

    pub(crate) fn sections(&self) -> Vec<Section> {
        format::encode(self)
    }

    pub(crate) fn open(
        header: &[u8],
        read: &mut dyn FnMut(u32) -> Result<Bytes, IndexError>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        format::decode(header, read, vectors)
    }

    pub(crate) fn bytes(&self) -> usize {
        self.coarse.bytes()
            + self.lists.bytes().len()
            + size_of_val(&self.starts[..])
            + size_of_val(&self.norms[..])
            + size_of_val(&self.origin[..])
            + self.coded.blocks.words().bytes().len()
            + self.coded.codec.bytes()
    }

    /// The lists' codes, and how much of them is only on disk.
    pub(crate) fn mapped(&self) -> (&Bytes, &OnDisk) {
        (self.coded.blocks.words().bytes(), &self.on_disk)
    }

    /// Bytes that a copy in large pages takes.
    pub(crate) fn hot_bytes(&self) -> usize {
        self.coded.blocks.words().bytes().len()
    }

    /// The same index, its lists in large pages where the system has them.
    pub(crate) fn hot_copy(&self, copied: &dyn Fn(Bytes)) -> Option<Self> {
        let coded = Coded { blocks: self.coded.blocks.hot_copy(copied)?, ..self.coded.clone() };
        Some(Self { coded, on_disk: OnDisk::default(), ..self.clone() })
    }

    /// The same lists with the new numbers of their rows.
    pub(crate) fn renumbered(&self, permutation: &Permutation<'_>) -> Self {
        let counts = &self.lists.get()[..self.list_count()];
        let blocks = self.coded.blocks.renumbered(counts, permutation.new_rows);
        let coded = Coded { blocks, ..self.coded.clone() };
        Self { coded, on_disk: OnDisk::default(), ..self.clone() }
    }

    pub(crate) fn row_count(&self) -> u32 {
        self.rows
    }

    pub(crate) fn params(&self) -> IvfParams {
        self.params
    }

    /// How many lists there are.
    pub(crate) fn list_count(&self) -> usize {
        self.norms.len()
    }

    pub(crate) fn search(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, IvfScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        search::search(self, vectors, query, search, scratch, cancel)
    }

    /// Probes exactly `effort` lists, for a mask whose rows are strewn over all. `None` if the nearest
    /// lists show that they are not, or have too few.
    pub(crate) fn search_strewn(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Memory<'_, IvfScratch>,
        cancel: &Cancel,
    ) -> Result<Option<Found>, Stopped> {
        search::search_strewn(self, vectors, query, search, scratch, cancel)
    }

    /// Puts the parts together.
    fn new(params: IvfParams, rows: u32, coarse: Coarse, lists: Words, coded: Coded) -> Self {
        let count = coarse.centroids().len() as usize;
        let mut starts = Vec::with_capacity(count + 1);
        starts.push(0);
        for rows in &lists.get()[..count] {
            starts.push(starts.last().map_or(0, |start| start + block_count(*rows as usize)));
        }
        let mut centroid = vec![0.0; coarse.centroids().vector_type().dim()];
        let norms = (0..coarse.centroids().len()).map(|list| {
            coarse.centroid(list, &mut centroid);
            centroid.iter().map(|value| value * value).sum()
        });
        let norms = norms.collect();
        let origin = coarse::origin(coarse.centroids());
        Self {
            params,
            rows,
            coarse,
            lists,
            starts,
            norms,
            origin,
            coded,
            on_disk: OnDisk::default(),
        }
    }

    /// Rows of a list.
    #[inline]
    fn list_rows(&self, list: u32) -> usize {
        self.lists.get()[list as usize] as usize
    }

    /// The distance of a list's farthest row from its centroid.
    #[inline]
    fn radius(&self, list: u32) -> f32 {
        self.lists.floats()[self.norms.len() + list as usize]
    }
}

fn check(params: IvfParams, vectors: &Vectors) -> Result<(), IndexError> {
    let kind = vectors.vector_type();
    if kind.element() == ElementType::Binary {
        return Err(IndexError::BinaryLists);
    }
    let dim = u32::try_from(kind.dim()).unwrap_or(u32::MAX);
    check_parameter("lists", params.lists, 0, limits::LISTS_MAX)?;
    match params.codes {
        IvfCodes::None | IvfCodes::Sq8 => Ok(()),
        IvfCodes::Pq { bits, subvectors } => {
            if bits != 4 && bits != 8 {
                return Err(IndexError::Parameter { name: "bits", value: bits, min: 4, max: 8 });
            }
            check_parameter("subvectors", subvectors, 0, dim)
        }
        IvfCodes::Rabitq { bits } => check_parameter("bits", bits, 1, 8),
        IvfCodes::Scann { subvectors } => check_parameter("subvectors", subvectors, 0, dim),
    }
}
