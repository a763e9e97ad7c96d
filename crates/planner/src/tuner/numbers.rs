//! Numbers that look random and follow from a seed.

use rand_core::{Infallible, Rng as _, TryRng};

/// The numbers of one seed (splitmix64; Steele and others, 2014): the same on every machine
/// and in every version, so that a search can be repeated.
#[derive(Debug)]
pub(super) struct Numbers(u64);

impl Numbers {
    pub(super) fn new(seed: u64) -> Self {
        Self(seed)
    }

    /// A nearly uniform number below `end`, which must be much smaller than 2^64.
    pub(super) fn below(&mut self, end: usize) -> usize {
        let scaled = (u128::from(self.next_u64()) * end as u128) >> 64;
        usize::try_from(scaled).expect("below `end`")
    }
}

impl TryRng for Numbers {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        let Ok(number) = self.try_next_u64();
        Ok(u32::try_from(number >> 32).expect("32 bits are left"))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        self.0 = self.0.wrapping_add(0x9e37_79b9_7f4a_7c15);
        let mut mixed = self.0;
        mixed = (mixed ^ (mixed >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
        mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
        Ok(mixed ^ (mixed >> 31))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        for part in bytes.chunks_mut(8) {
            let number = self.next_u64().to_le_bytes();
            part.copy_from_slice(&number[..part.len()]);
        }
        Ok(())
    }
}
