//! Stored words that are read in place.

use crate::hot::Hot;
use bytes::Bytes;
use std::sync::atomic::AtomicU32;
use zerocopy::{FromBytes, FromZeros, IntoBytes};

/// Words of a page.
pub(crate) const PAGE_WORDS: usize = 1_024;

/// Words per cache line. Blocks span the fewest lines if they are aligned to one.
pub(crate) const LINE_WORDS: usize = 16;

/// Buffers of at least this many words use large pages, because searches access them at random.
const HOT_WORDS: usize = 1 << 20;

/// Little-endian words, aligned to be read in place.
#[derive(Clone, Debug)]
pub(crate) struct Words(Bytes);

struct Buffer(Vec<u32>);

impl AsRef<[u8]> for Buffer {
    fn as_ref(&self) -> &[u8] {
        self.0.as_bytes()
    }
}

impl Words {
    /// Takes whole words; copies them only if they are not aligned.
    pub(crate) fn new(bytes: Bytes) -> Option<Self> {
        if <[u32]>::ref_from_bytes(&bytes).is_ok() {
            return Some(Self(bytes));
        }
        let (words, rest) = bytes.as_chunks();
        rest.is_empty().then(|| {
            Self::filled(words.len(), |out| {
                for (place, word) in out.iter_mut().zip(words) {
                    *place = u32::from_le_bytes(*word);
                }
            })
        })
    }

    /// Allocates `count` zeroed words, aligned to a cache line, and lets `fill` write them. Large
    /// buffers use large pages.
    pub(crate) fn filled(count: usize, fill: impl FnOnce(&mut [u32])) -> Self {
        if count >= HOT_WORDS
            && let Some(mut hot) = Hot::new(count * size_of::<u32>())
        {
            fill(<[u32]>::mut_from_bytes(hot.bytes_mut()).expect("whole pages are aligned"));
            return Self(hot.freeze());
        }
        Self::at_multiple(count, LINE_WORDS, fill)
    }

    /// A copy in memory of its own, with large pages where the system has them.
    pub(crate) fn hot_copy(&self, copied: &dyn Fn(Bytes)) -> Option<Self> {
        Hot::copy(&self.0, copied).map(Self)
    }

    /// Stores `count` words, aligned to a cache line.
    pub(crate) fn aligned(count: usize, words: impl Iterator<Item = u32>) -> Self {
        Self::at_multiple(count, LINE_WORDS, |places| {
            for (place, word) in places.iter_mut().zip(words) {
                *place = word;
            }
        })
    }

    /// Allocates `count` zeroed words, aligned to `align` words, and lets `fill` write them.
    pub(crate) fn at_multiple(count: usize, align: usize, fill: impl FnOnce(&mut [u32])) -> Self {
        let mut buffer = vec![0u32; count + align];
        let start = buffer.as_ptr().align_offset(align * size_of::<u32>()).min(align);
        fill(&mut buffer[start..start + count]);
        let bytes = start * size_of::<u32>()..(start + count) * size_of::<u32>();
        Self(Bytes::from_owner(Buffer(buffer)).slice(bytes))
    }

    /// Copies the records listed in `order`. Each has `record` words.
    pub(crate) fn gathered(&self, order: &[u32], record: usize) -> Self {
        let words = order.iter().flat_map(|&at| &self.get()[at as usize * record..][..record]);
        Self::aligned(order.len() * record, words.copied())
    }

    /// The floats as words.
    pub(crate) fn from_floats(floats: &[f32]) -> Self {
        Self::filled(floats.len(), |out| {
            for (place, value) in out.iter_mut().zip(floats) {
                *place = value.to_bits();
            }
        })
    }

    #[inline]
    pub(crate) fn get(&self) -> &[u32] {
        <[u32]>::ref_from_bytes(&self.0).expect("all constructors leave aligned whole words")
    }

    #[inline]
    pub(crate) fn floats(&self) -> &[f32] {
        <[f32]>::ref_from_bytes(&self.0).expect("all constructors leave aligned whole words")
    }

    pub(crate) fn bytes(&self) -> &Bytes {
        &self.0
    }
}

/// Words that are zero and take no memory before they are written.
pub(crate) fn zeroed(count: usize) -> Box<[AtomicU32]> {
    <[AtomicU32]>::new_box_zeroed_with_elems(count)
        .expect("a segment's links are fewer than the address space has room for")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn words_are_zeros_or_what_was_written_in_any_pages() {
        for count in [0, 1, 100, HOT_WORDS, HOT_WORDS + 7] {
            let words = Words::filled(count, |words| {
                assert!(words.iter().all(|word| *word == 0));
                words.iter_mut().zip(1..).for_each(|(word, at)| *word = at);
            });
            assert_eq!((words.get().len(), words.bytes().len()), (count, 4 * count));
            assert!(words.get().iter().copied().eq((1..).take(count)));
        }
    }
}
