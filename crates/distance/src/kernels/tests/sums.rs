//! The sums of sparse vectors against plain loops.

use super::*;
use proptest::collection::btree_map;

proptest! {
    #[test]
    fn products_are_added_to_the_bit(
        pairs in btree_map(0..4_096_u16, prop_oneof![9 => -1e3_f32..1e3, 1 => special()], 0..=130),
        (weight, window) in (-1e3_f32..1e3, 0..16_u16),
    ) {
        let places = Vec::from_iter(pairs.keys().map(|at| (4_096 * window + at).to_le_bytes()));
        let values = Vec::from_iter(pairs.values().map(|value| value.to_le_bytes()));
        let before: [f64; WINDOW_SUMS] = std::array::from_fn(|at| -(at as f64) / 7.0);
        let mut expected = before;
        for (at, value) in &pairs {
            expected[usize::from(*at)] += f64::from(weight) * f64::from(*value);
        }
        let is_same = |(a, b): (&f64, &f64)| a.to_bits() == b.to_bits() || a.is_nan() && b.is_nan();
        for kernels in available() {
            let mut sums = before;
            kernels.add_products(&mut sums, (&places, &values), weight);
            prop_assert!(sums.iter().zip(&expected).all(is_same), "{:?}", kernels);
        }
    }
}

#[test]
fn sums_are_cleared_up_to_the_group_that_reaches_the_bound() {
    for kernels in available() {
        for (high, bound) in (0..3 * SUMS_AT_ONCE).flat_map(|at| [(at, 2.0), (at, 2.5)]) {
            let mut groups = [[1.0; SUMS_AT_ONCE]; 3];
            groups.as_flattened_mut()[high] = 2.0;
            let (mut expected, low) = (groups, if bound > 2.0 { 3 } else { high / SUMS_AT_ONCE });
            expected[..low].fill([-0.0; _]);
            assert_eq!(kernels.clear_below(&mut groups, bound), low, "{kernels:?}");
            let bits = |of: [[f64; SUMS_AT_ONCE]; 3]| of.map(|group| group.map(f64::to_bits));
            assert_eq!(bits(groups), bits(expected), "{kernels:?}");
        }
    }
}
