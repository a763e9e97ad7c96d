//! The vectors of a picture, as they are collected.

use crate::affinities::{self, Affinities};
use crate::picture::{self, Picture};
use crate::space::Space;
use crate::{axes, layout, neighbours};
use half::{bf16, f16};
use rand::rngs::SmallRng;
use rand::seq::SliceRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rayon::ThreadPool;
use vicinal_types::{Cancel, ElementType, Metric, Stopped, VectorType};

/// Longer vectors are folded to this dimension by a random projection. That changes a squared
/// distance by about 4%. Comparing all pairs then takes about as long as the layout.
pub const KEPT_DIM_MAX: usize = 1_024;

/// The rows and queries of one picture.
#[derive(Debug)]
pub struct Sample {
    kind: VectorType,
    /// For each element: the kept element that it is added to, and its sign there.
    folds: Vec<(usize, f64)>,
    space: Space,
    random: SmallRng,
}

impl Sample {
    /// An empty sample of a column's vectors.
    pub fn new(kind: VectorType, seed: u64) -> Self {
        let mut random = SmallRng::seed_from_u64(seed);
        let mut folds: Vec<_> = (0..kind.dim()).map(|at| (at % KEPT_DIM_MAX, 1.0)).collect();
        if kind.dim() > KEPT_DIM_MAX {
            folds.shuffle(&mut random);
            folds.iter_mut().for_each(|(_, sign)| *sign = if random.random() { 1.0 } else { -1.0 });
        }
        Self { kind, folds, space: Space::new(kind.dim().min(KEPT_DIM_MAX), kind.metric()), random }
    }

    /// Adds rows, which are stored vectors one after another.
    ///
    /// # Panics
    /// If the bytes are not whole vectors.
    pub fn add_rows(&mut self, vectors: &[u8]) {
        for vector in self.split(vectors) {
            let (kept, square) = self.fold(vector);
            self.space.rows.push(&kept, square);
        }
    }

    /// Adds queries, in the same form. They get points, and do not move those of the rows.
    ///
    /// # Panics
    /// If the bytes are not whole vectors.
    pub fn add_queries(&mut self, vectors: &[u8]) {
        for vector in self.split(vectors) {
            let (kept, square) = self.fold(vector);
            self.space.queries.push(&kept, square);
        }
    }

    /// Draws the picture.
    ///
    /// # Errors
    /// [`Stopped`] within some milliseconds of work after `cancel` says so.
    pub fn draw(self, pool: &ThreadPool, cancel: &Cancel) -> Result<Picture, Stopped> {
        let Self { mut space, mut random, .. } = self;
        cancel.check()?;
        if space.rows.len() == 0 {
            return Ok(Picture::default());
        }
        pool.install(|| {
            space.rescale();
            let of_rows = neighbours::of_rows(&space, affinities::NEIGHBOURS, cancel)?;
            let of_queries = neighbours::of_queries(&space, picture::QUERY_NEIGHBOURS, cancel)?;
            let start = axes::start(&space, &mut random, cancel)?;
            drop(space);
            let points = layout::settle(start, &Affinities::new(&of_rows), cancel)?;
            Ok(Picture::new(points, &of_queries))
        })
    }

    fn split<'a>(&self, vectors: &'a [u8]) -> std::slice::ChunksExact<'a, u8> {
        let row_bytes = self.kind.row_bytes();
        assert!(vectors.len().is_multiple_of(row_bytes), "a stored vector has {row_bytes} bytes");
        vectors.chunks_exact(row_bytes)
    }

    /// The kept elements of a vector, and its squared length before it was folded.
    fn fold(&self, vector: &[u8]) -> (Vec<f64>, f64) {
        let (mut kept, mut square) = (vec![0.0; self.space.dim], 0.0);
        for (value, (at, sign)) in elements(self.kind.element(), vector).iter().zip(&self.folds) {
            kept[*at] += sign * value;
            square += value * value;
        }
        if self.kind.metric() == Metric::Cosine && square > 0.0 {
            let length = f64::sqrt(square);
            kept.iter_mut().for_each(|value| *value /= length);
        }
        (kept, square)
    }
}

/// The elements of a stored vector. A bit is 0 or 1.
fn elements(element: ElementType, vector: &[u8]) -> Vec<f64> {
    let (bytes, pairs) = (vector.iter().copied(), vector.as_chunks().0.iter().copied());
    match element {
        ElementType::F32 => {
            vector.as_chunks().0.iter().map(|of| f32::from_le_bytes(*of).into()).collect()
        }
        ElementType::F16 => pairs.map(|of| f16::from_le_bytes(of).to_f64()).collect(),
        ElementType::Bf16 => pairs.map(|of| bf16::from_le_bytes(of).to_f64()).collect(),
        ElementType::I8 => bytes.map(|byte| byte.cast_signed().into()).collect(),
        ElementType::U8 => bytes.map(f64::from).collect(),
        ElementType::Binary => {
            bytes.flat_map(|byte| (0..8).map(move |bit| f64::from(byte >> bit & 1))).collect()
        }
    }
}
