//! Integers in few bytes: one by one with seven bits a byte, or many with one width.

#[inline]
pub(crate) fn put_varint(bytes: &mut Vec<u8>, mut value: u64) {
    while value >= 0x80 {
        bytes.push(value.to_le_bytes()[0] | 0x80);
        value >>= 7;
    }
    bytes.push(value.to_le_bytes()[0]);
}

#[inline]
pub(crate) fn take_varint<T: TryFrom<u64>>(bytes: &mut &[u8]) -> Option<T> {
    let first = *bytes.split_off_first()?;
    if first < 0x80 {
        return u64::from(first).try_into().ok();
    }
    let mut value = u64::from(first & 0x7f);
    for at in 1..10 {
        let byte = *bytes.split_off_first()?;
        value |= u64::from(byte & 0x7f) << (7 * at);
        if byte < 0x80 {
            return value.try_into().ok();
        }
    }
    None
}

/// The bits that the greatest value needs.
pub(super) fn width_of(values: &[u32]) -> u8 {
    (32 - values.iter().fold(0, |all, value| all | value).leading_zeros()).to_le_bytes()[0]
}

/// The bytes of so many values.
#[inline]
pub(super) fn packed_bytes(count: usize, width: u8) -> usize {
    (count * usize::from(width)).div_ceil(8)
}

/// Appends values one after the other, lowest bit first.
pub(super) fn pack(bytes: &mut Vec<u8>, values: impl Iterator<Item = u32>, width: u8) {
    let (mut held, mut count) = (0_u64, 0);
    for value in values {
        held |= u64::from(value) << count;
        count += width;
        if count >= 32 {
            bytes.extend_from_slice(&held.to_le_bytes()[..4]);
            (held, count) = (held >> 32, count - 32);
        }
    }
    bytes.extend_from_slice(&held.to_le_bytes()[..packed_bytes(1, count)]);
}

/// One of the values of [`pack`], whose width is at most 32. Missing bytes count as zeros.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the mask has at most 32 bits")]
pub(super) fn unpack(bytes: &[u8], at: usize, width: u8) -> u32 {
    let bit = at.wrapping_mul(width.into());
    let rest = bytes.get(bit / 8..).unwrap_or_default();
    let word = match rest.first_chunk() {
        Some(word) => u64::from_le_bytes(*word),
        None => rest.iter().rev().fold(0, |word, byte| word << 8 | u64::from(*byte)),
    };
    (word >> (bit % 8) & !u64::MAX.wrapping_shl(width.into())) as u32
}

/// One of the values of `BitPacker4x`. It deals them to four lanes, whose words of 32 bits alternate.
#[inline]
#[expect(clippy::cast_possible_truncation, reason = "the mask has at most 32 bits")]
pub(super) fn unpack_of_four(bytes: &[u8], at: usize, width: u8) -> u32 {
    let bit = (at / 4).wrapping_mul(width.into());
    let word = |nth: usize| {
        let word = bytes.as_chunks().0.get(4 * nth + at % 4);
        word.map_or(0, |word| u64::from(u32::from_le_bytes(*word)))
    };
    let both = word(bit / 32) | word(bit / 32 + 1) << 32;
    (both >> (bit % 32) & !u64::MAX.wrapping_shl(width.into())) as u32
}
