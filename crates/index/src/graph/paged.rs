//! A graph to be searched from a memory map of a disk (the layout of DiskANN,
//! Subramanya and others, 2019).
//!
//! A vertex's links and its row share one record, and a record that fits in a page never crosses
//! one. So following a vertex's links and comparing its row reads one page. Codes decide which
//! vertices to follow. They are in memory with the upper layers, which takes about
//! [`HnswCodes`](vicinal_types::HnswCodes)' bits per dimension plus 9 bytes per row.
//!
//! Vertices are numbered in the order of a breadth-first walk from the entry, so
//! that neighbours tend to share pages; rows that are copies of another have no
//! vertex.

mod build;
mod format;
mod records;

use super::codes::Codes;
use super::layered::{HnswParams, HnswScratch, Layered, Links as _, Settled, Tower};
use super::reach::{Rest, Vertices};
use crate::duplicates::Duplicates;
use crate::neighbors::Ranked;
use crate::pools::Memory;
use crate::words::Words;
use crate::{Found, IndexError, OnDisk, Progress, Search, Section, Vectors};
use bytes::Bytes;
use records::{PagedLinks, PagesRead, Records};
use std::cell::RefCell;
use vicinal_types::{Bitmap, Cancel, Stopped};

/// A graph of records as it is stored and searched.
#[derive(Clone, Debug)]
pub struct Paged {
    params: HnswParams,
    /// Rows of the segment.
    rows: u32,
    records: Records,
    /// The row of every vertex.
    row_of: Words,
    tower: Tower,
    codes: Codes,
    duplicates: Duplicates,
}

/// Scratch memory reused between searches.
#[derive(Debug, Default)]
pub(crate) struct PagedScratch {
    graph: HnswScratch,
    pages: PagesRead,
}

impl Paged {
    pub(crate) fn build(
        params: HnswParams,
        vectors: &Vectors,
        pool: &rayon::ThreadPool,
        progress: &Progress,
        cancel: &Cancel,
    ) -> Result<Self, IndexError> {
        build::build(params, vectors, pool, progress, cancel)
    }

    /// Walks on the codes along the links of the records, then ranks by the rows in them.
    pub(crate) fn search(
        &self,
        vectors: &Vectors,
        query: &[u8],
        search: &Search<'_>,
        memory: &mut Memory<'_, PagedScratch>,
        cancel: &Cancel,
    ) -> Result<Found, Stopped> {
        assert_eq!(
            vectors.len(),
            self.rows,
            "an index is searched with the vectors it was built for"
        );
        let (records, row_of) = (&self.records, self.row_of.get());
        let graph = Layered {
            vectors,
            tower: &self.tower,
            codes: Some(&self.codes),
            duplicates: &self.duplicates,
            vertices: records.vertices(),
            row_of: Some(row_of),
            ahead: None,
        };
        let task = Settled::new(query, search, self.rows, cancel);
        let PagedScratch { graph: scratch, pages } = memory.own;
        graph.search(&task, scratch, memory.pools, |scratch, work| {
            pages.begin(records);
            let links = PagedLinks { records, pages: RefCell::new(pages) };
            let ended = graph.walk(&links, &task, scratch, work)?;
            let HnswScratch { walk, ranked, .. } = scratch;
            ranked.clear();
            for vertex in walk.found().map(Ranked::id) {
                pages.note(records, vertex);
                let key = vectors.comparer().key(query, records.row(vertex));
                ranked.push(Ranked::new(key, row_of[vertex as usize]));
            }
            ranked.sort_unstable();
            work.distances += ranked.len() as u64;
            work.pages = pages.count();
            Ok(ended)
        })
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
        self.records.bytes().len() + self.resident_bytes()
    }

    /// The pages that searches read at random, and how much of them is only on disk.
    pub(crate) fn mapped(&self) -> (&Bytes, &OnDisk) {
        (self.records.bytes(), self.records.on_disk())
    }

    /// Bytes that every search needs in memory: everything except the records.
    pub fn resident_bytes(&self) -> usize {
        let (upper, row_of) = (self.tower.words.bytes().len(), self.row_of.bytes().len());
        upper + row_of + self.codes.bytes() + self.duplicates.bytes()
    }

    /// Pages that reading one record takes.
    pub fn pages_per_record(&self) -> usize {
        self.records.pages_per_record()
    }

    pub(crate) fn params(&self) -> HnswParams {
        self.params
    }

    pub(crate) fn unreachable_rows(&self, rest: Rest<'_>) -> Result<Bitmap, Stopped> {
        let mut pages = PagesRead::default();
        pages.begin(&self.records);
        let links = PagedLinks { records: &self.records, pages: RefCell::new(&mut pages) };
        let (root, row_of) = (self.tower.ground_entry(), Some(self.row_of.get()));
        let vertices = Vertices { rows: self.rows, root, row_of, duplicates: &self.duplicates };
        vertices.unreachable(|vertex, out| out.extend(links.neighbors(vertex)), rest)
    }

    /// Whether a row shares its vertex with another.
    pub(crate) fn is_duplicated(&self, row: u32) -> bool {
        self.duplicates.is_duplicate(row) || !self.duplicates.of(row).is_empty()
    }
}

#[cfg(test)]
mod tests;
