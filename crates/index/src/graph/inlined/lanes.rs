//! Sets of up to 32 vertices that lie side by side, as the bits of a word.

/// Those of some lanes for which a test holds. It has no branch, so the reads of the tests overlap.
#[inline]
pub(super) fn lanes_where(bits: u32, holds: impl Fn(usize) -> bool) -> u32 {
    lanes(bits).fold(0, |all, at| all | u32::from(holds(at)) << at)
}

/// The lanes whose bits are set.
#[inline]
pub(super) fn lanes(mut bits: u32) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let lane = (bits != 0).then(|| bits.trailing_zeros() as usize)?;
        bits &= bits - 1;
        Some(lane)
    })
}

/// The first 1 to 32 lanes.
#[inline]
pub(super) fn first_lanes(count: usize) -> u32 {
    u32::MAX >> (u32::BITS as usize - count)
}
