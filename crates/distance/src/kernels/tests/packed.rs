//! Packed codes: every table against the sum over levels.

use crate::{PACKED_SPARE_BYTES, PackedBits, PackedCodes, PackedQuery, PackedView, available};

const VIEWS: [PackedView; 2] = [
    PackedView { base: 1.0, step: 0.5, middle: 3.0 },
    PackedView { base: -7.0, step: 2.0, middle: -1.0 },
];

/// Three codes at odd addresses, the last of which names a view that is not there. One of the codes
/// that are asked for ahead is not there either.
fn check(bits: PackedBits, dim: usize, byte: impl Fn(usize) -> u8, value: impl Fn(usize) -> u8) {
    let (len, width) = (bits.bytes(dim), bits as usize);
    let values: Vec<u8> = (0..2 * dim + PACKED_SPARE_BYTES).map(value).collect();
    let (mut bytes, mut expected) = (Vec::new(), Vec::new());
    for named in [0_u8, 1, 200] {
        let levels: Vec<u8> = (0..len).map(|at| byte(at + usize::from(named))).collect();
        let factor = f32::from_bits(0.25_f32.to_bits() | u32::from(named));
        let view = usize::from(named.min(1));
        let level =
            |at: usize| i32::from(levels[at % len] >> (at / len * width) & bits.level_max());
        let sum: i32 =
            (0..dim).map(|at| level(at) * i32::from(values[view * dim + at].cast_signed())).sum();
        let PackedView { base, step, middle } = VIEWS[view];
        expected.insert(0, base + 1.5 * 4.0 + factor * ((sum as f32 - middle) * step));
        bytes
            .extend([&[0xff][..], &levels, &4.0_f32.to_le_bytes(), &factor.to_le_bytes()].concat());
    }
    let query = PackedQuery { dim, values: &values, views: &VIEWS, stretch: 1.5 };
    let codes = PackedCodes { bytes: &bytes[1..], stride: len + 9, bits, ahead: &[1, u32::MAX, 0] };
    for kernels in available() {
        let mut keys = [0.0; 3];
        kernels.packed_keys(&query, codes, &[2, 1, 0], &mut keys);
        assert_eq!(keys[..], expected, "{kernels:?}, {bits:?}, {dim}");
        let (query, at) = (PackedQuery { views: &VIEWS[..1], ..query }, [2, 1, 0, 0, 1, 0, 2]);
        let (mut together, mut alone) = ([0.0; 7], [0.0; 7]);
        kernels.packed_keys(&query, codes, &at, &mut together);
        for (at, key) in at.chunks(1).zip(alone.chunks_mut(1)) {
            kernels.packed_keys(&query, codes, at, key);
        }
        assert_eq!((together, alone[2]), (alone, expected[2]), "{kernels:?}, {bits:?}, {dim}");
        let lost = PackedQuery { stretch: f32::NAN, ..query };
        kernels.packed_keys(&lost, codes, &at, &mut together);
        kernels.packed_keys(&lost, codes, &at[..3], &mut keys);
        assert_eq!((keys, together), ([f32::INFINITY; 3], [f32::INFINITY; 7]));
    }
}

#[test]
fn packed_keys_are_exact_on_every_table() {
    let mixed = |at: usize| (at * 2_654_435_761).to_le_bytes()[2];
    for bits in [PackedBits::Two, PackedBits::Four, PackedBits::Eight] {
        for dim in (64..=1_088).step_by(64).chain([1_280, 1_344, 2_624, 32_768]) {
            check(bits, dim, mixed, |at| mixed(3 * at + 1));
            check(bits, dim, |_| 0xff, |_| 0x80);
            check(bits, dim, |_| 0xff, |_| 0x7f);
        }
    }
}
