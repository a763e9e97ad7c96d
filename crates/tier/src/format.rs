//! A piece as the store and L2 hold it.
//!
//! | from the end | bytes | field                                                    |
//! |-------------:|------:|----------------------------------------------------------|
//! |              |       | the content, packed by the codec                         |
//! |           12 |     4 | the length of the content before it was packed           |
//! |            8 |     4 | the codec: 0 none, 1 a block of lz4, 2 a frame of zstd   |
//! |            4 |     4 | crc32c of the pack's id, the offset, and all the above   |
//!
//! Integers are little-endian. A pack is its pieces, one after another.

use bytes::Bytes;
use vicinal_storage::PieceKey;
use vicinal_types::Compression;

/// Bytes behind the content.
const TRAILER_BYTES: usize = 12;

/// The sizes from which `auto` takes lz4 and zstd.
const LZ4_BYTES_MIN: usize = 1 << 10;
const ZSTD_BYTES_MIN: usize = 100 << 10;

/// The alignment of an opened piece: a line of the CPU's cache.
const ALIGNMENT: usize = 64;

/// How one piece is packed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Codec {
    None = 0,
    Lz4 = 1,
    Zstd = 2,
}

impl Codec {
    /// The codec to try for a content of this size.
    pub(crate) fn chosen(compression: Compression, bytes: usize) -> Self {
        match compression {
            Compression::Auto if bytes >= ZSTD_BYTES_MIN => Self::Zstd,
            Compression::Auto if bytes >= LZ4_BYTES_MIN => Self::Lz4,
            Compression::Auto | Compression::None => Self::None,
            Compression::Lz4 => Self::Lz4,
            Compression::Zstd => Self::Zstd,
        }
    }
}

/// The stored form of a content. It stays as it is if the codec saves less than a tenth.
pub(crate) fn seal(key: PieceKey, content: Vec<u8>, codec: Codec) -> Bytes {
    let len = u32::try_from(content.len()).expect("a piece is below 4 GiB");
    let packed = match codec {
        Codec::None => None,
        Codec::Lz4 => Some(lz4_flex::block::compress(&content)),
        Codec::Zstd => zstd::bulk::compress(&content, 1).ok(),
    };
    let packed = packed.filter(|packed| packed.len() <= content.len() / 10 * 9);
    let (mut stored, codec) = packed.map_or((content, Codec::None), |packed| (packed, codec));
    stored.extend(len.to_le_bytes());
    stored.extend((codec as u32).to_le_bytes());
    stored.extend(checksum(key, &stored).to_le_bytes());
    stored.into()
}

/// The content of a stored piece, in an aligned buffer of its own. None if it is damaged.
pub(crate) fn open(key: PieceKey, stored: &[u8]) -> Option<Bytes> {
    let (packed, trailer) = stored.split_last_chunk::<TRAILER_BYTES>()?;
    let [len, codec, crc] = [0, 1, 2].map(|at| u32::from_le_bytes(trailer.as_chunks().0[at]));
    if crc != checksum(key, &stored[..stored.len() - size_of::<u32>()]) {
        return None;
    }
    let len = len as usize;
    let mut buffer = vec![0; len + ALIGNMENT];
    let start = buffer.as_ptr().align_offset(ALIGNMENT).min(ALIGNMENT);
    let content = &mut buffer[start..start + len];
    let found = match codec {
        0 if packed.len() == len => {
            content.copy_from_slice(packed);
            len
        }
        1 => lz4_flex::block::decompress_into(packed, content).ok()?,
        2 => zstd::bulk::decompress_to_buffer(packed, content).ok()?,
        _ => return None,
    };
    (found == len).then(|| Bytes::from(buffer).slice(start..start + len))
}

fn checksum(key: PieceKey, bytes: &[u8]) -> u32 {
    let of_pack = crc32c::crc32c(&key.pack.to_le_bytes());
    crc32c::crc32c_append(crc32c::crc32c_append(of_pack, &key.offset.to_le_bytes()), bytes)
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: PieceKey = PieceKey { pack: 7, offset: 4_096 };

    #[test]
    fn a_piece_opens_only_in_its_place_and_with_every_bit() {
        let text = b"far and near ".repeat(200);
        for codec in [Codec::None, Codec::Lz4, Codec::Zstd] {
            let stored = seal(KEY, text.clone(), codec);
            assert_eq!(stored.len() < text.len(), codec != Codec::None);
            assert_eq!(open(KEY, &stored).expect("it is whole"), text);
            assert_eq!(open(PieceKey { pack: 8, ..KEY }, &stored), None);
            assert_eq!(open(PieceKey { offset: 0, ..KEY }, &stored), None);
            for at in 0..stored.len() {
                let mut flipped = stored.to_vec();
                flipped[at] ^= 4;
                assert_eq!((open(KEY, &flipped), open(KEY, &stored[..at])), (None, None));
            }
        }
    }

    #[test]
    fn auto_chooses_by_size_and_what_does_not_shrink_stays_raw() {
        let chosen = [1_023, 1_024, 102_400].map(|bytes| Codec::chosen(Compression::Auto, bytes));
        assert_eq!(chosen, [Codec::None, Codec::Lz4, Codec::Zstd]);
        let noise = |at: u32| xxhash_rust::xxh3::xxh3_64(&at.to_le_bytes()).to_le_bytes();
        let noise: Vec<u8> = (0..500).flat_map(noise).collect();
        assert_eq!(seal(KEY, noise.clone(), Codec::Zstd), seal(KEY, noise, Codec::None));
    }
}
