//! Cosine keys lie between -1 and 1 and are smallest for a vector and itself, in every call shape.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;

const FLOATS: [ElementType; 3] = [ElementType::F32, ElementType::F16, ElementType::Bf16];

/// Normalises and rounds the vector as columns do. Returns the stored bytes and their values.
fn unit(element: ElementType, vector: &[f32]) -> (Vec<u8>, Vec<f64>) {
    #[expect(clippy::cast_possible_truncation, reason = "lengths are kept as f32")]
    let length = vector.iter().map(|x| f64::from(*x).powi(2)).sum::<f64>().sqrt() as f32;
    let store = |x: &f32| match element {
        ElementType::F16 => {
            let half = f16::from_f32(x / length);
            (half.to_le_bytes().to_vec(), half.to_f64())
        }
        ElementType::Bf16 => {
            let half = bf16::from_f32(x / length);
            (half.to_le_bytes().to_vec(), half.to_f64())
        }
        ElementType::F32 | ElementType::I8 | ElementType::U8 | ElementType::Binary => {
            ((x / length).to_le_bytes().to_vec(), f64::from(x / length))
        }
    };
    let (bytes, values): (Vec<_>, Vec<_>) = vector.iter().map(store).unzip();
    (bytes.concat(), values)
}

fn exact_key(a: &[f64], b: &[f64]) -> f64 {
    let dot = |a: &[f64], b: &[f64]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f64>();
    -dot(a, b) / (dot(a, a) * dot(b, b)).sqrt()
}

/// A vector, plus others that range from nearly equal to opposite.
fn near_vectors() -> impl Strategy<Value = Vec<Vec<f32>>> {
    let dims = prop_oneof![Just(2usize), Just(8), Just(37), Just(64), Just(768)];
    let vector = dims.prop_flat_map(|dim| (vec(-1f32..1.0, dim), vec(-1f32..1.0, dim)));
    let vector = vector
        .prop_filter("a direction", |(vector, _)| vector.iter().map(|x| x * x).sum::<f32>() > 0.01);
    vector.prop_map(|(vector, other)| {
        let moved = |by: f32| vector.iter().zip(&other).map(|(x, y)| x + by * y).collect();
        let near = [0.0, 1e-5, 1e-4, 1e-3, 0.01, 0.1, 1.0, 30.0].map(moved);
        let opposite = vector.iter().map(|x| -3.0 * x).collect();
        near.into_iter().chain([opposite]).collect()
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_vector_is_nearest_to_itself(vectors in near_vectors()) {
        let dim = u32::try_from(vectors[0].len()).expect("small");
        for (element, kernels) in FLOATS.into_iter().flat_map(|element| available().map(move |table| (element, table))) {
            let comparer = Comparer::new(vector_type(dim, element, Metric::Cosine), kernels);
            let (stored, values): (Vec<_>, Vec<_>) = vectors.iter().map(|vector| unit(element, vector)).unzip();
            let (rows, count) = (stored.concat(), stored.len());
            let mut many = vec![f32::NAN; count * count];
            comparer.keys_many(&rows, &rows, &mut many);
            for (query, many) in many.chunks(count).enumerate() {
                let mut keys = vec![f32::NAN; count];
                comparer.keys(&stored[query], &rows, &mut keys);
                for (row, (key, of_many)) in keys.iter().zip(many).enumerate() {
                    let what = format!("{comparer:?} {kernels:?}: {query} and {row} have {key} and {of_many}");
                    prop_assert_eq!(*key, comparer.key(&stored[query], &stored[row]), "{}", what);
                    let exact = exact_key(&values[query], &values[row]);
                    for key in [*key, *of_many] {
                        prop_assert!((-1.0..=1.0).contains(&key), "{}", what);
                        prop_assert!((f64::from(key) - exact).abs() < 1e-6 + f64::from(dim) * 1e-8, "{} for {}", what, exact);
                        // Rounding to length 1 moves a vector by up to 2^-23.
                        let is_same = exact < 5e-14 - 1.0;
                        prop_assert!(key == -1.0 || query != row, "{}", what);
                        prop_assert!(key > -1.0 || is_same, "{} for {}", what, exact);
                    }
                }
            }
        }
    }
}

/// In 32 bits, a longer vector of the same direction is rounded differently.
#[test]
fn vectors_of_one_direction_are_equal() {
    for (dim, factor) in [(2u16, 3.0), (3, 0.1), (64, 7.3), (768, 1e-3)] {
        let vector: Vec<f32> = (1..=dim).map(|x| f32::from(x).sin()).collect();
        let longer: Vec<f32> = vector.iter().map(|x| x * factor).collect();
        let (a, b) = (unit(ElementType::F32, &vector).0, unit(ElementType::F32, &longer).0);
        for kernels in available() {
            let kind = vector_type(dim.into(), ElementType::F32, Metric::Cosine);
            assert_eq!(Comparer::new(kind, kernels).key(&a, &b), -1.0, "{dim} {factor}");
        }
    }
}

/// Writers never store such a vector.
#[test]
fn a_vector_without_a_length_is_far() {
    for element in [ElementType::F16, ElementType::Bf16] {
        let (some, none) = (unit(element, &[3.0, 4.0]).0, [0; 4]);
        for kernels in available() {
            let comparer = Comparer::new(vector_type(2, element, Metric::Cosine), kernels);
            assert_eq!(comparer.key(&some, &none), 1.0, "{element} {kernels:?}");
        }
    }
}
