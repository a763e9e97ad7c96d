//! Which vertices a walk has met: two bits for each.
//!
//! Every vertex that links to another gives an estimate of it. A second estimate makes up for an
//! unlucky first one. More would let a hub, which hundreds link to, fill the list of candidates.

use super::records::LANES;

/// How often a vertex may become a candidate.
const OFFERS_MAX: u64 = 2;

/// The state that replaces the offer count once a vertex is expanded.
const EXPANDED: u64 = 3;

const PER_WORD: u32 = u64::BITS / 2;

/// Scratch memory reused between walks.
#[derive(Debug, Default)]
pub(super) struct Visits {
    words: Vec<u64>,
    /// The vertices whose bits were set.
    met: Vec<u32>,
}

impl Visits {
    /// Forgets the last walk.
    pub(super) fn begin(&mut self, vertices: usize) {
        self.met.drain(..).for_each(|vertex| self.words[(vertex / PER_WORD) as usize] = 0);
        self.words.resize(self.words.len().max(vertices.div_ceil(PER_WORD as usize)), 0);
    }

    /// Whether a vertex may become a candidate once more. With an estimate below `answer`, the last
    /// key of the answer so far, it always may: it is expanded soon and fills no list.
    #[inline]
    pub(super) fn is_wanted(&self, vertex: u32, estimate: f32, answer: f32) -> bool {
        self.state(vertex) < OFFERS_MAX + u64::from(estimate < answer)
    }

    /// Counts that a vertex became a candidate.
    #[inline]
    pub(super) fn offer(&mut self, vertex: u32) {
        self.add(vertex, u64::from(self.state(vertex) < OFFERS_MAX));
    }

    /// Counts an offer for those vertices that the walk meets for the first time, and adds them to
    /// `new`. Damaged records may name vertices above `last`, which then stands in for them.
    #[inline]
    pub(super) fn meet(&mut self, vertices: &[u32], last: u32, new: &mut Vec<u32>) {
        let (before, words) = (new.len(), &mut self.words[..]);
        let place = |vertex: u32| ((vertex / PER_WORD) as usize, 1 << (vertex % PER_WORD * 2));
        for vertices in vertices.chunks(LANES) {
            // No branch and no store holds up these reads.
            let unmet = vertices.iter().rev().fold(0, |unmet, vertex| {
                let (word, bit) = place(last.min(*vertex));
                unmet << 1 | u32::from(words[word] & bit == 0)
            });
            let (from, mut unmet) = (new.len(), unmet);
            new.resize(from + unmet.count_ones() as usize, 0);
            for out in &mut new[from..] {
                *out = last.min(vertices[unmet.trailing_zeros() as usize]);
                let (word, bit) = place(*out);
                words[word] |= bit;
                unmet &= unmet.wrapping_sub(1);
            }
        }
        self.met.extend_from_slice(&new[before..]);
    }

    /// Marks a vertex as expanded, and says whether that is new.
    #[inline]
    pub(super) fn expand(&mut self, vertex: u32) -> bool {
        let missing = EXPANDED - self.state(vertex);
        self.add(vertex, missing);
        missing > 0
    }

    #[inline]
    pub(super) fn is_expanded(&self, vertex: u32) -> bool {
        self.state(vertex) == EXPANDED
    }

    #[inline]
    fn state(&self, vertex: u32) -> u64 {
        self.words[(vertex / PER_WORD) as usize] >> (vertex % PER_WORD * 2) & EXPANDED
    }

    #[inline]
    fn add(&mut self, vertex: u32, count: u64) {
        self.words[(vertex / PER_WORD) as usize] += count << (vertex % PER_WORD * 2);
        self.met.push(vertex);
    }
}
