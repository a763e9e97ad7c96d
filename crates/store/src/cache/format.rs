//! The key of a piece in L2: the pack's id in 16 bytes, then the offset in 8, both little-endian.

use foyer::Code;
use std::io::{Read, Write};
use vicinal_storage::PieceKey;

/// A [`PieceKey`] that foyer can store.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Key(pub(super) PieceKey);

impl Code for Key {
    fn encode(&self, writer: &mut impl Write) -> foyer::Result<()> {
        self.0.pack.encode(writer)?;
        self.0.offset.encode(writer)
    }

    fn decode(reader: &mut impl Read) -> foyer::Result<Self> {
        Ok(Self(PieceKey { pack: u128::decode(reader)?, offset: u64::decode(reader)? }))
    }

    fn estimated_size(&self) -> usize {
        size_of::<u128>() + size_of::<u64>()
    }
}
