//! Choosing which candidates a vertex links to.
//!
//! Seen from the vertex, links should point in different directions. Candidates come nearest first.
//! One is taken if no link so far is within 60 degrees of it. Free places go to those with none
//! within 53 degrees, and then to the nearest of the rest: a record has these places anyway.
//!
//! HNSW's rule drops a candidate if a link is nearer to it than the vertex is. A hub is nearer to
//! nearly all candidates, so that rule leaves a vertex little more than its link to the hub. It is
//! used only for inner products of rows whose lengths differ, where keys give no angles.

use super::sketch::Sketch;
use crate::neighbors::Ranked;
use vicinal_distance::Comparer;
use vicinal_types::Metric;

/// The cosines of 60 and 53 degrees.
pub(super) const APART: f32 = 0.5;
const FAIRLY_APART: f32 = 0.6;

/// Links that a candidate is compared with at once.
const LINKS_AT_ONCE: usize = 8;

/// Memory of a choosing thread.
#[derive(Debug, Default)]
pub(super) struct PruneScratch {
    kept: Vec<Ranked>,
    /// The codes of the kept links, contiguous.
    codes: Vec<u8>,
    /// One over twice the length of each kept link, so that a cosine needs no root or division.
    shares: Vec<f32>,
    /// The dropped candidates, each with whether it is fairly apart from the first links.
    dropped: Vec<(Ranked, bool)>,
}

/// How much a link occludes a candidate that is at least as far: the cosine between them. Takes
/// their keys from the vertex and the key between them.
#[inline]
pub(super) fn overlap(comparer: &Comparer, [link, candidate]: [f32; 2], between: f32) -> f32 {
    if comparer.vector_type().metric() != Metric::L2 {
        return f32::from(between < candidate);
    }
    if link > 0.0 {
        (link + candidate - between) / (2.0 * link.sqrt() * candidate.sqrt())
    } else {
        // A link of no length has no direction, and one of them is enough.
        f32::from(candidate <= 0.0)
    }
}

impl PruneScratch {
    /// Chooses at most `degree` of `candidates`, which are sorted and different.
    pub(super) fn choose(
        &mut self,
        sketch: &Sketch,
        candidates: &[Ranked],
        degree: usize,
    ) -> &[Ranked] {
        candidates.iter().for_each(|candidate| sketch.prefetch(candidate.id()));
        self.choose_by(sketch.comparer(), |id| sketch.row(id), candidates, degree).0
    }

    /// Like `choose`, with any codes. Also returns how many of the leading links are well apart.
    pub(super) fn choose_by<'a>(
        &mut self,
        comparer: &Comparer,
        code: impl Fn(u32) -> &'a [u8],
        candidates: &[Ranked],
        degree: usize,
    ) -> (&[Ranked], usize) {
        self.kept.clear();
        self.codes.clear();
        self.shares.clear();
        let mut dropped = std::mem::take(&mut self.dropped);
        for &candidate in candidates {
            if self.kept.len() == degree {
                break;
            }
            match self.greatest_overlap(comparer, 0, candidate, code(candidate.id())) {
                ..=APART => self.keep(candidate, code(candidate.id())),
                most => dropped.push((candidate, most <= FAIRLY_APART)),
            }
        }
        let apart = self.kept.len();
        dropped.retain(|&(candidate, is_fair)| {
            let is_kept = is_fair
                && self.kept.len() < degree
                && self.greatest_overlap(comparer, apart, candidate, code(candidate.id()))
                    <= FAIRLY_APART;
            if is_kept {
                self.keep(candidate, code(candidate.id()));
            }
            !is_kept
        });
        let free = degree - self.kept.len();
        self.kept.extend(dropped.drain(..).take(free).map(|(candidate, _)| candidate));
        self.dropped = dropped;
        (&self.kept, apart)
    }

    fn keep(&mut self, candidate: Ranked, code: &[u8]) {
        self.kept.push(candidate);
        self.shares.push(if candidate.key() > 0.0 { 0.5 / candidate.key().sqrt() } else { 0.0 });
        self.codes.extend_from_slice(code);
    }

    /// The greatest overlap of a candidate with the links from `first` on. Stops early above
    /// [`FAIRLY_APART`].
    fn greatest_overlap(
        &self,
        comparer: &Comparer,
        first: usize,
        candidate: Ranked,
        code: &[u8],
    ) -> f32 {
        let codes = self.codes[first * code.len()..].chunks(LINKS_AT_ONCE * code.len());
        let links = self.kept[first..]
            .chunks(LINKS_AT_ONCE)
            .zip(self.shares[first..].chunks(LINKS_AT_ONCE));
        let (own, mut most) = (candidate.key(), 0.0_f32);
        let has_angles = comparer.vector_type().metric() == Metric::L2 && own > 0.0;
        let own_share = own.sqrt().recip();
        for ((links, shares), codes) in links.zip(codes) {
            let keys = &mut [0.0; LINKS_AT_ONCE][..links.len()];
            comparer.keys(code, codes, keys);
            for ((link, share), between) in links.iter().zip(shares).zip(keys) {
                let overlap = if has_angles {
                    (link.key() + own - *between) * share * own_share
                } else {
                    overlap(comparer, [link.key(), own], *between)
                };
                most = if overlap > most { overlap } else { most };
            }
            if most > FAIRLY_APART {
                break;
            }
        }
        most
    }
}
