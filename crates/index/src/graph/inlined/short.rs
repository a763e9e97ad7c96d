//! Short terms: seven bytes for a lane of a record, in place of twelve.
//!
//! | bytes of a block | field                                                             |
//! |-----------------:|-------------------------------------------------------------------|
//! | 4 · 32           | the pull in the lowest byte, and the neighbour in the other three |
//! | 2 · 32           | what an estimate adds, a bfloat16                                 |
//! | 32               | the factor, in steps from the base                                |
//! | 4                | the base, a binary32                                              |
//!
//! Factors keep four bits of their mantissa, so 256 steps are sixteen powers of two. Both roundings
//! are far below the error of an estimate from signs.

use half::bf16;
use multiversion::multiversion;
use vicinal_types::limits;
use zerocopy::{FromBytes, Immutable, IntoBytes, KnownLayout};

/// Neighbours whose codes are summed at once.
pub(super) const LANES: usize = 32;

/// The low bits of a factor that are not stored.
const LOST_BITS: u32 = 19;

const _: () = assert!(limits::SEGMENT_ROWS_MAX <= 1 << 24, "a neighbour has three bytes");

/// The terms of a block as estimates use them. The lowest byte of a factor is the pull.
#[derive(Default)]
#[repr(align(64))]
pub(super) struct Lanes {
    pub(super) adds: [f32; LANES],
    pub(super) factors: [f32; LANES],
    pub(super) ids: [u32; LANES],
}

/// The terms of a block as they are stored.
#[derive(FromBytes, Immutable, IntoBytes, KnownLayout)]
#[repr(C)]
pub(super) struct ShortLanes {
    ids: [u32; LANES],
    adds: [u16; LANES],
    steps: [u8; LANES],
    base: u32,
}

/// The nearest factor that can be stored.
pub(super) fn rounded(factor: f32) -> f32 {
    f32::from_bits(factor.to_bits().wrapping_add(1 << (LOST_BITS - 1)) >> LOST_BITS << LOST_BITS)
}

impl ShortLanes {
    /// Takes [`rounded`] factors. They are negative, or zero in a free lane.
    pub(super) fn new(Lanes { adds, factors, ids }: &Lanes) -> Self {
        let steps = factors.map(|factor| factor.abs().to_bits() >> LOST_BITS);
        // Around the median, so that one link to an outlier does not spoil the others.
        let mut sorted = steps;
        let middle = (steps.iter().filter(|step| **step == 0).count() + LANES - 1) / 2;
        let base = sorted.select_nth_unstable(middle).1.saturating_sub(128);
        Self {
            ids: std::array::from_fn(|at| ids[at] << 8 | factors[at].to_bits() & 0xff),
            adds: adds.map(|add| bf16::from_f32(add).to_bits()),
            steps: steps.map(|step| u8::try_from(step.saturating_sub(base)).unwrap_or(u8::MAX)),
            base: (-f32::from_bits(base << LOST_BITS)).to_bits(),
        }
    }

    #[inline]
    pub(super) fn widen(&self, out: &mut Lanes) {
        widen(self, out);
    }
}

/// Its stores must be as wide as the loads of the estimates, or those would wait for them.
#[multiversion(targets("x86_64+avx512f+avx512bw+avx512dq+avx512vl", "x86_64+avx2"))]
fn widen(short: &ShortLanes, out: &mut Lanes) {
    for at in 0..LANES {
        let factor = short.base.wrapping_add(u32::from(short.steps[at]) << LOST_BITS);
        out.factors[at] = f32::from_bits(factor | short.ids[at] & 0xff);
        out.adds[at] = f32::from_bits(u32::from(short.adds[at]) << 16);
        out.ids[at] = short.ids[at] >> 8;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lanes_come_back_beside_free_ones_and_an_outlier() {
        let mut lanes = Lanes { adds: [f32::INFINITY; LANES], ..Lanes::default() };
        for (at, factor) in [-3e-9, -5e-8, -7e-7, -2e-8, -1e20].into_iter().enumerate() {
            assert!((rounded(factor) / factor - 1.0).abs() < 1.0 / 32.0);
            lanes.factors[at] = f32::from_bits(rounded(factor).to_bits() | 0xfd);
            (lanes.adds[at], lanes.ids[at]) = (at as f32 - 2.5, (1 << 24) - 1);
        }
        let mut back = Lanes::default();
        ShortLanes::new(&lanes).widen(&mut back);
        assert_eq!((back.adds, back.ids), (lanes.adds, lanes.ids));
        assert_eq!(back.factors[..4], lanes.factors[..4]);
    }
}
