//! Vectors that are made up, quickly enough to keep a server busy.

use half::{bf16, f16};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use vicinal_client::{ElementType, VectorType, Vectors};
use vicinal_files::Matrix;

/// Rows to blend. At 128 dimensions they fit a core's L2 cache.
const MODELS: usize = 1_024;

/// The dimensions of the space that the models lie in. Embeddings have about so many of their own.
/// Vectors that fill all their dimensions have no near neighbours, and no index helps with them.
const OWN_DIM: usize = 16;

/// The models are the same in every run, so the queries of one fit the rows of another.
const SEED: u64 = 0x766c_6f61;

/// Makes vectors as blends of three models. No two are the same.
pub(crate) struct Maker {
    models: Matrix<f32>,
    kind: VectorType,
}

impl Maker {
    /// Makes its own models.
    pub(crate) fn new(kind: VectorType) -> Self {
        let (dim, mut random) = (kind.dim(), SmallRng::seed_from_u64(SEED));
        let mut draw = |count| (0..count).map(|_| random.random_range(-1.0..1.0)).collect();
        let (axes, places): (Vec<f32>, Vec<f32>) = (draw(dim * OWN_DIM), draw(MODELS * OWN_DIM));
        let (middle, scale) = match kind.element() {
            ElementType::U8 => (128.0, 32.0),
            ElementType::I8 => (0.0, 32.0),
            ElementType::Binary => (0.5, 1.0),
            ElementType::F32 | ElementType::F16 | ElementType::Bf16 => (0.0, 0.25),
        };
        let mut values = Vec::with_capacity(MODELS * dim);
        for place in places.chunks(OWN_DIM) {
            let along = |axis: &[f32]| axis.iter().zip(place).map(|(a, b)| a * b).sum::<f32>();
            values.extend(axes.chunks(OWN_DIM).map(|axis| middle + scale * along(axis)));
        }
        Self { models: Matrix { rows: MODELS, dim, values }, kind }
    }

    /// Blends the given rows. There must be one, of the type's dimension.
    pub(crate) fn of_models(models: Matrix<f32>, kind: VectorType) -> Self {
        Self { models, kind }
    }

    pub(crate) fn vectors(&self, count: usize, random: &mut SmallRng) -> Vectors {
        let (element, row_bytes) = (self.kind.element(), self.kind.row_bytes());
        let (mut bytes, mut blend) = (vec![0; count * row_bytes], vec![0.0; self.models.dim]);
        for row in bytes.chunks_exact_mut(row_bytes) {
            let [a, b, c] =
                [(); 3].map(|()| self.models.row(random.random_range(..self.models.rows)));
            let (of_b, of_c): (f32, f32) = random.random();
            let (of_b, of_c) = (0.1 + 0.2 * of_b, 0.05 + 0.1 * of_c);
            for (((value, a), b), c) in blend.iter_mut().zip(a).zip(b).zip(c) {
                *value = (1.0 - of_b - of_c) * a + of_b * b + of_c * c;
            }
            pack(&blend, element, row);
        }
        Vectors::packed(element, bytes)
    }
}

/// Writes a vector as the column stores it.
#[expect(clippy::cast_possible_truncation, reason = "the casts saturate, which is meant")]
fn pack(values: &[f32], element: ElementType, row: &mut [u8]) {
    fn each<const N: usize>(values: &[f32], row: &mut [u8], bytes: impl Fn(f32) -> [u8; N]) {
        for (place, value) in row.as_chunks_mut().0.iter_mut().zip(values) {
            *place = bytes(*value);
        }
    }
    match element {
        ElementType::F32 => each(values, row, f32::to_le_bytes),
        ElementType::F16 => each(values, row, |value| f16::from_f32(value).to_le_bytes()),
        ElementType::Bf16 => each(values, row, |value| bf16::from_f32(value).to_le_bytes()),
        ElementType::U8 => each(values, row, |value| [(value + 0.5) as u8]),
        ElementType::I8 => each(values, row, |value| (value.round() as i8).to_le_bytes()),
        ElementType::Binary => {
            for (byte, bits) in row.iter_mut().zip(values.chunks(8)) {
                *byte = bits.iter().fold(0, |byte, bit| byte << 1 | u8::from(*bit > 0.5));
            }
        }
    }
}
