//! The key of a piece in L2: the pack's id in 16 bytes, then the offset in 8, both little-endian.
//! The piece has its length in 8 bytes before it, and may have zeros behind it.

use bytes::Bytes;
use foyer::Code;
use std::io::{Read, Write};
use vicinal_storage::PieceKey;

/// foyer's header, the length and the key.
const FRAME_BYTES: usize = 36 + 8 + 24;

/// A piece whose entry fills its last page. foyer would write what its buffer held before.
#[derive(Clone, Debug)]
pub(super) struct Padded(pub(super) Bytes);

impl Code for Padded {
    fn encode(&self, writer: &mut impl Write) -> foyer::Result<()> {
        self.0.encode(writer)?;
        let (page, used) = ([0; 4_096], FRAME_BYTES + self.0.len());
        let zeros = &page[..used.next_multiple_of(page.len()) - used];
        writer.write_all(zeros).map_err(foyer::Error::io_error)
    }

    fn decode(reader: &mut impl Read) -> foyer::Result<Self> {
        Bytes::decode(reader).map(Self)
    }

    fn estimated_size(&self) -> usize {
        self.0.estimated_size()
    }
}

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
