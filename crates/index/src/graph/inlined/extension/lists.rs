//! The lists of fresh vertices that an extension has for each vertex, its base's first.
//!
//! Most vertices of the base have few entries or none. So a list lies in a block of 4, 8, 16 or 32 words,
//! and moves to a larger one when that is full. A block is never used again, so a search may go on
//! reading it. Each word changes at once, and names a vertex plus one. Zeros follow the last entry.

use crate::graph::inlined::records::LANES;
use crate::words::zeroed;
use std::ops::Range;
use std::sync::atomic::{AtomicU32, Ordering};
use vicinal_distance::prefetch;

/// The words of the smallest block. A block begins at a multiple of that, and the bits below give its size.
const BLOCK_MIN: usize = 4;

/// The blocks of one list have at most so many words for each of its entries, and so many in all.
const WORDS_PER_ENTRY: usize = 4;
const WORDS_PER_LIST: usize = 2 * LANES - BLOCK_MIN;

/// The key of an entry that is never dropped, because its vertex is reached through it.
pub(super) const FOR_GOOD: f32 = f32::NEG_INFINITY;

/// The key of an entry that stays while its vertex has a live row.
pub(super) const WHILE_ALIVE: f32 = f32::MIN;

#[derive(Debug)]
pub(super) struct Lists {
    /// The block of each list, or 0.
    heads: Box<[AtomicU32]>,
    words: Box<[AtomicU32]>,
}

/// The writer's private state: a key for each word that was handed out.
#[derive(Debug, Default)]
pub(super) struct Keys(Vec<f32>);

/// A vertex for a list.
#[derive(Clone, Copy)]
pub(super) struct Entry {
    pub(super) vertex: u32,
    /// A full list drops its largest key.
    pub(super) key: f32,
}

impl Lists {
    /// Room for so many fresh vertices, each of which enters `listed_by` lists of the base.
    pub(super) fn new(base_vertices: u32, capacity: u32, listed_by: usize) -> Self {
        let (base, fresh) = (base_vertices as usize, capacity as usize);
        let of_base = (fresh * listed_by * WORDS_PER_ENTRY).min(base * WORDS_PER_LIST);
        Self { heads: zeroed(base + fresh), words: zeroed(BLOCK_MIN + of_base + fresh * LANES) }
    }

    /// The bytes that are in use, if there are so many lists.
    pub(super) fn bytes(keys: &Keys, lists: u32) -> usize {
        size_of::<u32>() * (2 * keys.0.len() + lists as usize)
    }

    #[inline]
    fn block(&self, list: u32) -> Range<usize> {
        let head = self.heads[list as usize].load(Ordering::Acquire) as usize;
        let start = head - head % BLOCK_MIN;
        start..start + if head == 0 { 0 } else { BLOCK_MIN << (head % BLOCK_MIN) }
    }

    #[inline]
    pub(super) fn exists(&self, list: u32) -> bool {
        !self.block(list).is_empty()
    }

    /// Prefetches some lists.
    pub(super) fn ask(&self, lists: &[u32]) {
        lists.iter().for_each(|list| prefetch(std::slice::from_ref(&self.heads[*list as usize])));
        lists.iter().for_each(|list| prefetch(&self.words[self.block(*list)]));
    }

    /// Writes the entries of a list that are wanted, and returns their number.
    #[inline]
    pub(super) fn read(
        &self,
        list: u32,
        is_wanted: impl Fn(u32) -> bool,
        out: &mut [u32; LANES],
    ) -> usize {
        let words = self.words[self.block(list)].iter();
        let vertices = words.map_while(|word| word.load(Ordering::Relaxed).checked_sub(1));
        vertices.fold(0, |count, vertex| {
            out[count] = vertex;
            count + usize::from(is_wanted(vertex))
        })
    }

    /// Gives a fresh vertex its list, which has the largest size at once.
    pub(super) fn open(&self, keys: &mut Keys, list: u32) {
        self.move_to_block(keys, list, LANES);
    }

    /// Adds a vertex to a list. A full one drops a vertex without live rows, or else a farther one. Says
    /// whether there was a place.
    pub(super) fn add(
        &self,
        keys: &mut Keys,
        list: u32,
        Entry { vertex, key }: Entry,
        is_alive: impl Fn(u32) -> bool,
    ) -> bool {
        let word = |at: usize| self.words[at].load(Ordering::Relaxed);
        let mut block = self.block(list);
        if block.len() < LANES && block.clone().all(|at| word(at) != 0) {
            block = self.move_to_block(keys, list, BLOCK_MIN.max(2 * block.len()));
        }
        let free = block.clone().find(|at| word(*at) == 0);
        let dead = || block.clone().find(|at| keys.0[*at] > FOR_GOOD && !is_alive(word(*at) - 1));
        let farthest = || {
            let farther = block.clone().filter(|at| keys.0[*at] > key.max(WHILE_ALIVE));
            farther.max_by(|a, b| keys.0[*a].total_cmp(&keys.0[*b]))
        };
        let Some(at) = free.or_else(dead).or_else(farthest) else { return false };
        keys.0[at] = key;
        self.words[at].store(vertex + 1, Ordering::Relaxed);
        true
    }

    fn move_to_block(&self, keys: &mut Keys, list: u32, len: usize) -> Range<usize> {
        // No block begins at 0.
        let start = keys.0.len().max(BLOCK_MIN);
        keys.0.resize(start + len, f32::INFINITY);
        for (from, to) in self.block(list).zip(start..) {
            keys.0[to] = keys.0[from];
            self.words[to].store(self.words[from].load(Ordering::Relaxed), Ordering::Relaxed);
        }
        let head = u32::try_from(start).expect("the words fit 32 bits") + (len / BLOCK_MIN).ilog2();
        self.heads[list as usize].store(head, Ordering::Release);
        start..start + len
    }
}
