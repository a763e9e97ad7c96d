//! The short form of a model's vector of a fixed text: base64 of up to 256 signed bytes.
//!
//! Element `i` is added to place `i % 256`, which keeps cosines about as they are. Columns store
//! fingerprints, so neither the text nor the form may change.

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

/// The text by whose vector a model is known.
pub const PROBE_TEXT: &str =
    "Seven herons wait by the river while the night train leaves for Lisbon.";

const PLACES: usize = 256;

/// One model stays above this cosine on other hardware, and with weights of eight bits.
const ALIKE: f64 = 0.98;

pub(crate) fn of(vector: &[f32]) -> String {
    let mut sums = vec![0.0; vector.len().min(PLACES)];
    vector.iter().enumerate().for_each(|(at, element)| sums[at % PLACES] += f64::from(*element));
    let most = sums.iter().fold(f64::MIN_POSITIVE, |most, sum| sum.abs().max(most));
    #[expect(clippy::cast_possible_truncation, reason = "it lies between -127 and 127")]
    let byte = |sum: &f64| ((sum / most * 127.0).round() as i8).cast_unsigned();
    BASE64_STANDARD.encode(Vec::from_iter(sums.iter().map(byte)))
}

/// The cosine of two fingerprints, unless they are of one model.
pub(crate) fn difference(first: &str, second: &str) -> Option<f64> {
    let [a, b] = [first, second].map(|text| BASE64_STANDARD.decode(text).unwrap_or_default());
    let dot = |a: &[u8], b: &[u8]| -> f64 {
        a.iter().zip(b).map(|(a, b)| f64::from(a.cast_signed()) * f64::from(b.cast_signed())).sum()
    };
    let cosine = dot(&a, &b) / (dot(&a, &a) * dot(&b, &b)).sqrt().max(1.0);
    (first != second && (cosine < ALIKE || a.len() != b.len())).then_some(cosine)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn noise_and_length_do_not_matter_and_another_direction_does() {
        assert_eq!(of(&[1.0, -0.5, 0.0]), "f8AA");
        let wave = |step: f32| (0..1_536_u16).map(move |at| (f32::from(at).powi(2) * step).sin());
        let mixed = |share: f32| {
            of(&Vec::from_iter(wave(0.7).zip(wave(1.3)).map(|(a, b)| 3.0 * (a + share * b))))
        };
        let own = of(&Vec::from_iter(wave(0.7)));
        assert_eq!(
            [0.0, 0.05, 0.5].map(|share| difference(&own, &mixed(share)).is_some()),
            [false, false, true]
        );
        assert!(difference(&own, "no base64").is_some());
    }
}
