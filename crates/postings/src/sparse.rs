//! Sparse vectors.

use vicinal_types::limits::SPARSE_VALUES_MAX;

/// Finite values other than zero, by ascending index.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SparseVector(Vec<(u32, f32)>);

/// Why pairs of index and value are no sparse vector.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SparseError {
    /// An index stands twice.
    #[error("index {0} stands twice in a sparse vector; add up its values")]
    Repeated(u32),
    /// The value of an index is NaN or infinite.
    #[error("the value at index {0} of a sparse vector is not finite")]
    NotFinite(u32),
    /// Too many values.
    #[error("a sparse vector has {0} values, and may have {SPARSE_VALUES_MAX}; drop the smallest")]
    TooMany(usize),
}

impl SparseVector {
    /// Takes pairs of index and value in any order, and drops zeros.
    ///
    /// # Errors
    /// See [`SparseError`].
    pub fn new(mut pairs: Vec<(u32, f32)>) -> Result<Self, SparseError> {
        let count = pairs.iter().filter(|(_, value)| *value != 0.0).count();
        if count > SPARSE_VALUES_MAX {
            return Err(SparseError::TooMany(count));
        }
        if let Some((index, _)) = pairs.iter().find(|(_, value)| !value.is_finite()) {
            return Err(SparseError::NotFinite(*index));
        }
        pairs.sort_unstable_by_key(|(index, _)| *index);
        if let Some(two) = pairs.windows(2).find(|two| two[0].0 == two[1].0) {
            return Err(SparseError::Repeated(two[0].0));
        }
        pairs.retain(|(_, value)| *value != 0.0);
        Ok(Self(pairs))
    }

    /// Its indexes with their values.
    pub fn pairs(&self) -> &[(u32, f32)] {
        &self.0
    }
}
