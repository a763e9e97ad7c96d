//! Vectors as bare bytes or base64, which do not say the type of their numbers.
//!
//! The numbers of a vector have about one magnitude. Read as another type, bits of mantissas become
//! exponents, and the magnitudes scatter widely.

use super::packed::NumberType;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;

/// Values that are kept, and the bytes of each.
const VALUES_MAX: usize = 32;
const VALUE_BYTES_MAX: usize = 2_048;

/// Powers of two between the smallest and the largest tenth of the numbers. Gaussian ones have 4.
const SPREAD_MAX: u32 = 12;

/// Half of a vector's numbers are above this, and next to none beyond the next.
const MEDIAN_MIN: f32 = 6e-8;
const MAGNITUDE_MAX: f32 = 4e9;

/// First bytes of values that hold more than numbers, each with its name.
const WRAPPED: [(&[u8], &str); 4] = [
    (b"\x93NUMPY", "files of np.save"),
    (b"\x80\x04\x95", "pickles"),
    (b"\x80\x05\x95", "pickles"),
    (b"PK\x03\x04", "files of torch.save"),
];

/// The starts of a column's first values.
#[derive(Clone, Debug, Default)]
pub(crate) struct ByteSample(Vec<Vec<u8>>);

/// The numbers of a sample in one type.
#[derive(Default)]
struct Reading {
    count: usize,
    /// Numbers that are NaN or huge.
    wild: usize,
    /// The magnitudes of the others, without zeros, ascending.
    magnitudes: Vec<f32>,
    /// How many of those stand at even positions.
    even: usize,
}

/// The bytes of a text in base64.
pub(crate) fn from_base64(text: &str) -> Option<Vec<u8>> {
    STANDARD.decode(text.trim_ascii()).ok()
}

/// Whether a text is a number or hash in hexadecimal digits, which by chance is also base64.
pub(crate) fn is_hexadecimal(text: &str) -> bool {
    text.bytes().all(|it| it.is_ascii_hexdigit()) && text.bytes().any(|it| it != b'A')
}

impl ByteSample {
    pub(crate) fn add(&mut self, bytes: &[u8]) {
        if self.0.len() < VALUES_MAX {
            self.0.push(bytes[..bytes.len().min(VALUE_BYTES_MAX)].to_vec());
        }
    }

    /// The format that the values have around their numbers, if any.
    pub(crate) fn wrapping(&self) -> Option<&'static str> {
        let is_it = |mark: &[u8]| self.0.iter().all(|value| value.starts_with(mark));
        WRAPPED.iter().find(|(mark, _)| !self.0.is_empty() && is_it(mark)).map(|(_, name)| *name)
    }

    /// Whether the values look like vectors of that type.
    pub(crate) fn fits(&self, number: NumberType) -> bool {
        let Reading { count, wild, magnitudes, even } = self.read(number);
        let at = |tenths: usize| magnitudes[(magnitudes.len() - 1) * tenths / 10];
        // Round numbers of a wider type leave every second number zero.
        let is_gapped = even == 0 && count >= if number == NumberType::F32 { 16 } else { 2 };
        self.0.iter().filter(|value| value.len() % number.bytes() > 0).count() * 2 < self.0.len()
            && !magnitudes.is_empty()
            && wild * 50 <= count
            && !is_gapped
            && at(5) >= MEDIAN_MIN
            && at(9) <= at(1) * f32::from(1_u16 << SPREAD_MAX)
    }

    /// The type of floats that the values have, as far as they show it.
    pub(crate) fn likely(&self) -> Option<NumberType> {
        if self.fits(NumberType::F32) {
            // The upper half of an f32 is a bf16, so only the lower halves tell them apart.
            let is_halved = self.read(NumberType::Bf16).even >= 16 && self.fits(NumberType::Bf16);
            return Some(if is_halved { NumberType::Bf16 } else { NumberType::F32 });
        }
        let others = [NumberType::F64, NumberType::Bf16, NumberType::F16];
        // Probabilities and the like scatter by themselves, but are never huge.
        let is_tame = || {
            let reading = self.read(NumberType::F32);
            reading.wild * 10 <= reading.count
        };
        let other = others.into_iter().find(|number| self.fits(*number));
        other.or_else(|| is_tame().then_some(NumberType::F32))
    }

    fn read(&self, number: NumberType) -> Reading {
        let (mut reading, mut numbers) = (Reading::default(), Vec::new());
        for value in &self.0 {
            numbers.clear();
            number.decode(value, &mut numbers);
            reading.count += numbers.len();
            for (at, magnitude) in numbers.iter().map(|number| number.abs()).enumerate() {
                if magnitude.is_nan() || magnitude > MAGNITUDE_MAX {
                    reading.wild += 1;
                } else if magnitude > 0.0 {
                    reading.magnitudes.push(magnitude);
                    // The lower half of an f64 that was an f32 has only its top three bits.
                    let is_rest = number == NumberType::F32 && magnitude.to_bits() << 3 == 0;
                    reading.even += usize::from(at % 2 == 0 && !is_rest);
                }
            }
        }
        reading.magnitudes.sort_unstable_by(f32::total_cmp);
        reading
    }
}
