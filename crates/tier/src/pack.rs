//! A pack as a node knows it: where its pieces are, and how often its lists are read.

use crate::names::pack_object;
use std::ops::Range;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering};
use std::sync::{Arc, OnceLock};
use vicinal_storage::PieceKey;

/// An object of the store that consists of pieces.
#[derive(Debug)]
pub struct Pack {
    name: String,
    pub(crate) object: String,
    id: u128,
    /// Where each piece ends.
    ends: Vec<u64>,
    pub(crate) lists: Vec<ListPieces>,
    /// The reads of each list since warm-up took the counts.
    pub(crate) reads: Vec<AtomicU32>,
    /// Whether it was read since warm-up last looked.
    pub(crate) is_read: AtomicBool,
    /// The same for all packs of the node, once this one is registered.
    pub(crate) is_any_read: OnceLock<Arc<AtomicBool>>,
}

/// The pieces of a list of near rows. Warm-up counts and loads by list.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListPieces {
    /// The pieces of its codes.
    pub codes: Range<u32>,
    /// The pieces of its vectors, and of each far column.
    pub values: Vec<Range<u32>>,
}

impl Pack {
    /// A pack whose pieces end at ascending offsets. The lists name only these pieces.
    pub fn new(name: &str, id: u128, ends: Vec<u64>, lists: Vec<ListPieces>) -> Self {
        let (reads, is_read) = (lists.iter().map(|_| AtomicU32::new(0)).collect(), false.into());
        let (object, is_any_read) = (pack_object(name), OnceLock::new());
        Self { name: name.to_owned(), object, id, ends, lists, reads, is_read, is_any_read }
    }

    /// Its name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Its size in the store.
    pub fn bytes(&self) -> u64 {
        self.ends.last().copied().unwrap_or(0)
    }

    /// The stored bytes of some pieces.
    pub fn bytes_of(&self, pieces: Range<u32>) -> u64 {
        self.start(pieces.end) - self.start(pieces.start)
    }

    /// Counts a read of a list.
    #[inline]
    pub fn count_read(&self, list: usize) {
        self.reads[list].fetch_add(1, Ordering::Relaxed);
        if !self.is_read.swap(true, Ordering::Relaxed)
            && let Some(is_any_read) = self.is_any_read.get()
        {
            is_any_read.store(true, Ordering::Release);
        }
    }

    pub(crate) fn piece_count(&self) -> u32 {
        u32::try_from(self.ends.len()).expect("a pack has fewer than 2^32 pieces")
    }

    pub(crate) fn range(&self, piece: u32) -> Range<u64> {
        self.start(piece)..self.ends[piece as usize]
    }

    pub(crate) fn key(&self, piece: u32) -> PieceKey {
        PieceKey { pack: self.id, offset: self.start(piece) }
    }

    fn start(&self, piece: u32) -> u64 {
        (piece as usize).checked_sub(1).map_or(0, |before| self.ends[before])
    }
}
