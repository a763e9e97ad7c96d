//! One index of a segment's vector column, whatever its kind.

mod renumbering;
mod truncated;

pub use truncated::Truncated;
pub(crate) use truncated::Without;

use crate::engines::{Faiss, HnswRs};
use crate::flat::{Flat, FlatCoded};
use crate::format::{Form, Section, section};
use crate::graph::inlined::Graph;
use crate::graph::layered::Hnsw;
use crate::graph::paged::Paged;
use crate::ivf::Ivf;
use crate::pools::Memory;
use crate::progress::Progress;
use crate::range::widen;
use crate::scratch::Kinds;
use crate::search::{Attempt, Found, Guide, KnownRows, Search, Target};
use crate::{Former, IndexError, Known, OnDisk, RowMap, Scratch, SearchError, Vectors};
use bytes::Bytes;
use vicinal_types::{Bitmap, Cancel, Error, IndexKind, Stopped};

pub use vicinal_types::IndexParams;

/// An index of one vector column of one segment.
///
/// It does not hold the vectors: every call gets the same [`Vectors`] that the
/// index was built or opened with.
#[derive(Clone, Debug)]
pub enum Index {
    /// Compares with every row.
    Flat(Flat),
    /// A navigable small-world graph.
    Hnsw(Box<Hnsw>),
    /// A graph whose vertices carry codes of their neighbours.
    Graph(Box<Graph>),
    /// Looks at the codes of every row.
    FlatCoded(Box<FlatCoded>),
    /// Lists of near rows.
    Ivf(Box<Ivf>),
    /// A navigable small-world graph in pages, for disk.
    Paged(Box<Paged>),
    /// A navigable small-world graph by the crate `hnsw_rs`.
    HnswRs(Box<HnswRs>),
    /// An index by the library faiss; only in builds with the feature `faiss`.
    Faiss(Box<Faiss>),
    /// One of our own over the first dimensions.
    Truncated(Box<Truncated>),
}

impl Index {
    /// Builds an index over all rows, on all threads of `pool`.
    ///
    /// On a pool of one thread the same parameters and rows give the same index.
    ///
    /// # Errors
    /// [`IndexError`] for a parameter out of its bounds, or when `cancel` says
    /// to stop.
    pub fn build(
        params: &IndexParams,
        vectors: &Vectors,
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        Self::build_knowing(params, (vectors, Known::Nothing), pool, progress, cancel)
    }

    /// Like `build`, with precomputed results: the answer to the [`Question`](crate::Question) for
    /// these parameters and rows. Results that do not apply are ignored.
    ///
    /// # Errors
    /// As [`build`](Self::build), and if the precomputed results belong to other rows.
    pub fn build_knowing(
        params: &IndexParams,
        (vectors, known): (&Vectors, Known<'_>),
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        progress.start(u64::from(vectors.len()));
        let index = match params {
            IndexParams::Flat => Self::Flat(Flat::new(vectors)),
            IndexParams::Hnsw(params) => {
                Self::Hnsw(Box::new(Hnsw::build(*params, vectors, pool, progress, cancel)?))
            }
            IndexParams::FlatCodes(codes) => {
                let built = FlatCoded::build(*codes, vectors, Some(pool), progress, cancel);
                Self::FlatCoded(Box::new(built?))
            }
            IndexParams::Graph(params) => {
                let built = Graph::build(*params, vectors, known.hints(), pool, progress, cancel);
                Self::Graph(Box::new(built?))
            }
            IndexParams::Ivf(params) => {
                let built = Ivf::build(*params, vectors, known.centroids(), pool, progress, cancel);
                Self::Ivf(Box::new(built?))
            }
            IndexParams::Paged(params) => {
                Self::Paged(Box::new(Paged::build(*params, vectors, pool, progress, cancel)?))
            }
            IndexParams::HnswRs(params) => {
                Self::HnswRs(Box::new(HnswRs::build(*params, vectors, pool, progress, cancel)?))
            }
            IndexParams::Faiss(params) => {
                Self::Faiss(Box::new(Faiss::build(*params, vectors, pool, progress, cancel)?))
            }
            IndexParams::Truncated(params) => {
                let built = Truncated::build(*params, (vectors, known), pool, progress, cancel);
                Self::Truncated(Box::new(built?))
            }
        };
        progress.finish();
        Ok(index)
    }

    /// Finds the nearest rows: `search.k` of them, or all that are allowed if
    /// these are fewer.
    ///
    /// # Errors
    /// [`SearchError::Stopped`] when `cancel` says so, [`SearchError::Engine`] if a
    /// foreign engine fails.
    ///
    /// # Panics
    /// If `query` is not one stored vector, the mask does not have one bit per row, or `vectors`
    /// are not the index's own.
    pub fn search(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        if let Some(allowed) = search.allowed {
            assert_eq!(allowed.len(), vectors.len() as usize, "a mask has one bit a row");
        }
        let is_walked = match self {
            Self::Flat(_) | Self::FlatCoded(_) | Self::Ivf(_) | Self::Truncated(_) => false,
            Self::Hnsw(_) | Self::Graph(_) | Self::Paged(_) | Self::HnswRs(_) | Self::Faiss(_) => {
                true
            }
        };
        let scratch = &mut scratch.lend(|kinds| kinds);
        if is_walked {
            return widen(search, scratch, |search, scratch| {
                self.search_kind(vectors, query, search, scratch, cancel)
            });
        }
        let mut found = self.search_kind(vectors, query, search, scratch, cancel)?;
        found.cut(search.within);
        Ok(found)
    }

    /// [`search`](Self::search) by a given way. Rows that lose against the scratch's
    /// [answer](Scratch::add_answer) may be left out.
    ///
    /// # Errors
    /// As [`search`](Self::search), which also says when it panics.
    pub fn attempt(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        guide: Guide<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Attempt, SearchError> {
        let Self::Graph(graph) = self else {
            assert!(matches!(guide, Guide::Own), "only a graph of records has other ways");
            return self.search(vectors, query, search, scratch, cancel).map(Attempt::from);
        };
        let scratch = &mut scratch.lend(|kinds| &mut kinds.graph);
        Ok(graph.attempt(
            vectors,
            Target { query, without: None },
            search,
            guide,
            scratch,
            cancel,
        )?)
    }

    /// Whether it is a graph whose walks give hubs a handicap. An effort then has another recall.
    pub fn has_handicap(&self) -> bool {
        matches!(self.inner(), Self::Graph(graph) if graph.has_handicap())
    }

    /// For a compact graph, the bits that the code of a vertex has for each dimension.
    pub fn shared_bits(&self) -> Option<u8> {
        let Self::Graph(graph) = self.inner() else { return None };
        graph.shared_bits()
    }

    /// Whether it is a graph with lists for filters that some percent of the rows pass.
    pub fn has_lists(&self) -> bool {
        matches!(self.inner(), Self::Graph(graph) if graph.has_lists())
    }

    /// The rows that no walk from the root can reach, if it is a graph of ours. A build leaves none.
    ///
    /// # Errors
    /// Those of `rest`, which is called between short steps.
    pub fn unreachable_rows(
        &self,
        rest: &mut dyn FnMut() -> Result<(), Stopped>,
    ) -> Result<Bitmap, Stopped> {
        match self {
            Self::Graph(graph) => graph.unreachable_rows(rest),
            Self::Hnsw(graph) => graph.unreachable_rows(rest),
            Self::Paged(graph) => graph.unreachable_rows(rest),
            Self::Truncated(of) => of.inner.unreachable_rows(rest),
            Self::Flat(_)
            | Self::FlatCoded(_)
            | Self::Ivf(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => Ok(Bitmap::new(0)),
        }
    }

    /// Prepares a set of rows for faster searches, if this index can. Takes as long as a few
    /// searches.
    ///
    /// # Panics
    /// If the set does not have one bit per row.
    pub fn know(&self, rows: &Bitmap) -> Option<KnownRows> {
        match self {
            Self::Graph(graph) => Some(graph.know(rows)),
            Self::Truncated(of) => of.inner.know(rows),
            Self::Flat(_)
            | Self::FlatCoded(_)
            | Self::Ivf(_)
            | Self::Hnsw(_)
            | Self::Paged(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => None,
        }
    }

    fn search_kind(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        memory: &mut Memory<'_, Kinds>,
        cancel: &Cancel,
    ) -> Result<Found, SearchError> {
        let found = match self {
            // It tells the rivals itself.
            Self::Graph(graph) => {
                let memory = &mut memory.part(|kinds| &mut kinds.graph);
                return Ok(graph.search(
                    vectors,
                    Target { query, without: None },
                    search,
                    memory,
                    cancel,
                )?);
            }
            Self::Flat(flat) => flat.search(vectors, query, search, memory.pools, cancel)?,
            Self::Hnsw(hnsw) => {
                let memory = &mut memory.part(|kinds| &mut kinds.hnsw);
                hnsw.search(vectors, query, search, memory, cancel)?
            }
            Self::FlatCoded(flat) => {
                let memory = &mut memory.part(|kinds| &mut kinds.flat);
                flat.search_with(vectors, query, search, memory, cancel)?
            }
            Self::Ivf(ivf) => {
                let memory = &mut memory.part(|kinds| &mut kinds.ivf);
                ivf.search(vectors, query, search, memory, cancel)?
            }
            Self::Paged(paged) => {
                let memory = &mut memory.part(|kinds| &mut kinds.paged);
                paged.search(vectors, query, search, memory, cancel)?
            }
            Self::HnswRs(graph) => graph.search(vectors, query, search, cancel)?,
            Self::Faiss(faiss) => faiss.search(vectors, query, search, cancel)?,
            Self::Truncated(of) => of.search(vectors, (query, None), search, memory, cancel)?,
        };
        if search.competes {
            memory.rivals.add_found(&found.neighbors);
        }
        Ok(found)
    }

    /// Whether [`search_many`](Self::search_many) of an index with these parameters
    /// costs less than the searches one by one.
    pub fn takes_many(params: &IndexParams) -> bool {
        match params {
            IndexParams::Flat => true,
            IndexParams::FlatCodes(_)
            | IndexParams::Hnsw(_)
            | IndexParams::Graph(_)
            | IndexParams::Ivf(_)
            | IndexParams::Paged(_)
            | IndexParams::HnswRs(_)
            | IndexParams::Faiss(_)
            | IndexParams::Truncated(_) => false,
        }
    }

    /// [`search`](Self::search) for each of the contiguous `queries`.
    ///
    /// # Errors
    /// As [`search`](Self::search).
    ///
    /// # Panics
    /// As [`search`](Self::search), or if `queries` are not whole stored vectors.
    pub fn search_many(
        &self,
        vectors: &Vectors,
        queries: &[u8],
        search: &Search<'_>,
        scratch: &mut Scratch,
        cancel: &Cancel,
    ) -> Result<Vec<Found>, SearchError> {
        let row_bytes = vectors.vector_type().row_bytes();
        assert!(queries.len().is_multiple_of(row_bytes), "a stored vector has {row_bytes} bytes");
        let Self::Flat(flat) = self else {
            let queries = queries.chunks_exact(row_bytes);
            return queries
                .map(|query| self.search(vectors, query, search, scratch, cancel))
                .collect();
        };
        if let Some(allowed) = search.allowed {
            assert_eq!(allowed.len(), vectors.len() as usize, "a mask has one bit a row");
        }
        let mut found = flat.search_many(vectors, queries, search, cancel)?;
        found.iter_mut().for_each(|found| found.cut(search.within));
        Ok(found)
    }

    /// The index as sections to store; [`open`](Self::open) takes them back.
    pub fn sections(&self) -> Vec<Section> {
        match self {
            Self::Flat(flat) => flat.sections(),
            Self::Hnsw(hnsw) => hnsw.sections(),
            Self::Graph(graph) => graph.sections(),
            Self::FlatCoded(flat) => flat.sections(),
            Self::Ivf(ivf) => ivf.sections(),
            Self::Paged(graph) => graph.sections(),
            Self::HnswRs(graph) => graph.sections(),
            Self::Faiss(faiss) => faiss.sections(),
            Self::Truncated(of) => of.sections(),
        }
    }

    /// Opens a stored index over the vectors it was built for. The bytes are searched in place, and
    /// copied only if they are not aligned to 4.
    ///
    /// `read` gives the version and bytes of a section by its kind, or `None` if there is none.
    ///
    /// # Errors
    /// [`IndexError`] if a section cannot be read, has an unknown version, or
    /// contradicts itself or the vectors.
    pub fn open(
        read: &mut impl FnMut(u32) -> Result<Option<(u16, Bytes)>, Error>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        let mut read = |section| {
            let found = read(section).map_err(|source| IndexError::Unreadable { section, source });
            found?.ok_or(IndexError::Missing { section })
        };
        Self::open_sections(&mut read, vectors)
    }

    fn open_sections(
        unchecked: &mut dyn FnMut(u32) -> Result<(u16, Bytes), IndexError>,
        vectors: &Vectors,
    ) -> Result<Self, IndexError> {
        let (version, header) = unchecked(section::HEADER)?;
        let form = Form::of(&header)?;
        form.check(section::HEADER, version)?;
        let mut checked = |section| {
            let (version, bytes) = unchecked(section)?;
            form.check(section, version)?;
            Ok(bytes)
        };
        let read = &mut checked;
        Ok(match form {
            Form::Flat => Self::Flat(Flat::open(&header, vectors)?),
            Form::FlatCoded => Self::FlatCoded(Box::new(FlatCoded::open(&header, read, vectors)?)),
            Form::Graph => Self::Graph(Box::new(Graph::open(version, &header, read, vectors)?)),
            Form::Ivf => Self::Ivf(Box::new(Ivf::open(&header, read, vectors)?)),
            Form::Hnsw => Self::Hnsw(Box::new(Hnsw::open(&header, read, vectors)?)),
            Form::Paged => Self::Paged(Box::new(Paged::open(&header, read, vectors)?)),
            Form::HnswRs => Self::HnswRs(Box::new(HnswRs::open(&header, read, vectors)?)),
            Form::Faiss => Self::Faiss(Box::new(Faiss::open(&header, read, vectors)?)),
            Form::Truncated => {
                Self::Truncated(Box::new(Truncated::open(&header, unchecked, vectors)?))
            }
        })
    }

    /// Bytes that the index holds, mapped or in memory, beside the vectors.
    pub fn bytes(&self) -> usize {
        match self {
            Self::Flat(_) => 0,
            Self::Hnsw(hnsw) => hnsw.bytes(),
            Self::Graph(graph) => graph.bytes(),
            Self::FlatCoded(flat) => flat.bytes(),
            Self::Ivf(ivf) => ivf.bytes(),
            Self::Paged(graph) => graph.bytes(),
            Self::HnswRs(graph) => graph.bytes(),
            Self::Faiss(faiss) => faiss.bytes(),
            Self::Truncated(of) => of.inner.bytes(),
        }
    }

    /// The stored bytes of which a search reads only a few scattered pages, if any. Readahead on
    /// their file would be wasted.
    pub fn scattered(&self) -> Option<&Bytes> {
        match self {
            Self::Paged(graph) => Some(graph.mapped().0),
            Self::Truncated(of) => of.inner.scattered(),
            Self::Flat(_)
            | Self::Hnsw(_)
            | Self::Graph(_)
            | Self::FlatCoded(_)
            | Self::Ivf(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => None,
        }
    }

    /// The stored bytes that searches read in scattered pieces, and how much of them is known to be
    /// only on disk. `None` if there are no such bytes, or if walks read so widely that the index
    /// is only useful in memory.
    pub fn mapped(&self) -> Option<(&Bytes, &OnDisk)> {
        match self {
            Self::Graph(graph) => Some(graph.mapped()),
            Self::Ivf(ivf) => Some(ivf.mapped()),
            Self::Truncated(of) => of.inner.mapped(),
            Self::Paged(graph) => Some(graph.mapped()),
            Self::Flat(_)
            | Self::Hnsw(_)
            | Self::FlatCoded(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => None,
        }
    }

    /// Bytes that a copy in memory with large pages takes; 0 if a copy would be of
    /// no use.
    pub fn hot_bytes(&self) -> usize {
        match self {
            Self::Graph(graph) => graph.hot_bytes(),
            Self::Ivf(ivf) => ivf.hot_bytes(),
            Self::Truncated(of) => of.inner.hot_bytes(),
            Self::Flat(_)
            | Self::Hnsw(_)
            | Self::FlatCoded(_)
            | Self::Paged(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => 0,
        }
    }

    /// A copy that lies in memory of its own, with large pages where the system has
    /// them; `None` if it would be of no use or there is no memory. `copied` gets the original
    /// piece by piece, and may let go of each.
    pub fn hot_copy(&self, copied: &dyn Fn(Bytes)) -> Option<Self> {
        match self {
            Self::Graph(graph) => Some(Self::Graph(Box::new(graph.hot_copy(copied)?))),
            Self::Ivf(ivf) => Some(Self::Ivf(Box::new(ivf.hot_copy(copied)?))),
            Self::Truncated(of) => Some(Self::Truncated(Box::new(of.hot_copy(copied)?))),
            Self::Flat(_)
            | Self::Hnsw(_)
            | Self::FlatCoded(_)
            | Self::Paged(_)
            | Self::HnswRs(_)
            | Self::Faiss(_) => None,
        }
    }

    /// The kind of index; never AUTO.
    pub fn kind(&self) -> IndexKind {
        match self {
            Self::Flat(_) => IndexKind::Flat,
            Self::Hnsw(_) => IndexKind::Hnsw,
            Self::Graph(_) => IndexKind::Hnsw,
            Self::FlatCoded(_) => IndexKind::Flat,
            Self::Ivf(ivf) => ivf.params().codes.kind(),
            Self::Paged(_) => IndexKind::Hnsw,
            Self::HnswRs(_) => IndexKind::Hnsw,
            Self::Faiss(faiss) => faiss.params().kind(),
            Self::Truncated(of) => of.inner.kind(),
        }
    }

    /// The parameters it was built with.
    pub fn params(&self) -> IndexParams {
        match self {
            Self::Flat(_) => IndexParams::Flat,
            Self::Hnsw(hnsw) => IndexParams::Hnsw(hnsw.params()),
            Self::Graph(graph) => IndexParams::Graph(graph.params()),
            Self::FlatCoded(flat) => IndexParams::FlatCodes(flat.codes()),
            Self::Ivf(ivf) => IndexParams::Ivf(ivf.params()),
            Self::Paged(graph) => IndexParams::Paged(graph.params()),
            Self::HnswRs(graph) => IndexParams::HnswRs(graph.params()),
            Self::Faiss(faiss) => IndexParams::Faiss(faiss.params()),
            Self::Truncated(of) => IndexParams::Truncated(of.params()),
        }
    }

    /// The index inside a truncated one, or else this one.
    pub(crate) fn inner(&self) -> &Self {
        if let Self::Truncated(of) = self { &of.inner } else { self }
    }
}

impl<'a> Former<'a> {
    /// The graph of an index, or `None` if it is not a graph of records.
    pub fn of(index: &'a Index, rows: RowMap) -> Option<Self> {
        let Index::Graph(graph) = index.inner() else { return None };
        Some(Self::built(graph, index.params().dimensions(), rows))
    }
}
