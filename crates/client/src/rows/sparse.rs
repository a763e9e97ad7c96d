//! Sparse vectors.

use super::Value;
use crate::proto;
use std::fmt;

/// A vector as pairs of an index and a value. The indexes may come in any order, and ascend in
/// answers. The server drops zeros, and refuses an index that comes twice.
///
/// ```
/// use vicinal_client::{Rows, SparseVector, Vectors};
///
/// let first = SparseVector::from([(7, 0.5), (30_000, 1.25)]);
/// let rows = Rows::new([1, 2]).vectors("splade", Vectors::sparse([Some(first), None]));
/// assert_eq!(rows.sparse("splade", 0).map(SparseVector::indexes), Some(&[7, 30_000][..]));
/// ```
#[derive(Clone, Debug, Default, PartialEq)]
pub struct SparseVector {
    indexes: Vec<u32>,
    /// One for each index.
    values: Vec<f32>,
}

impl SparseVector {
    /// The indexes.
    pub fn indexes(&self) -> &[u32] {
        &self.indexes
    }

    /// The value of each index.
    pub fn values(&self) -> &[f32] {
        &self.values
    }

    /// Each index with its value.
    pub fn pairs(&self) -> impl Iterator<Item = (u32, f32)> {
        self.indexes.iter().copied().zip(self.values.iter().copied())
    }

    /// The approximate size on the wire, in bytes.
    pub fn bytes(&self) -> usize {
        4 + 8 * self.indexes.len()
    }

    pub(super) fn to_value(&self) -> Value<'static> {
        let pair = |(index, value)| {
            Value::Array(vec![Value::Int(i64::from(index)), Value::Float32(value)])
        };
        Value::Array(self.pairs().map(pair).collect())
    }
}

impl FromIterator<(u32, f32)> for SparseVector {
    fn from_iter<I: IntoIterator<Item = (u32, f32)>>(pairs: I) -> Self {
        let (indexes, values) = pairs.into_iter().unzip();
        Self { indexes, values }
    }
}

impl<const N: usize> From<[(u32, f32); N]> for SparseVector {
    fn from(pairs: [(u32, f32); N]) -> Self {
        Self::from_iter(pairs)
    }
}

/// Prints `{7:0.5,30000:1.25}`.
impl fmt::Display for SparseVector {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let pairs: Vec<_> =
            self.pairs().map(|(index, value)| format!("{index}:{value:?}")).collect();
        write!(f, "{{{}}}", pairs.join(","))
    }
}

pub(super) fn into_message(vectors: Vec<SparseVector>, nulls: &[bool]) -> proto::SparseVectors {
    let mut message = proto::SparseVectors::default();
    for (row, vector) in vectors.into_iter().enumerate() {
        let vector = if nulls.get(row) == Some(&true) { SparseVector::default() } else { vector };
        // Saturating is safe: the server refuses any vector beyond its limit.
        message.lengths.push(u32::try_from(vector.indexes.len()).unwrap_or(u32::MAX));
        message.indexes.extend(vector.indexes);
        message.values.extend(vector.values);
    }
    message
}

pub(super) fn from_message(message: proto::SparseVectors) -> Result<Vec<SparseVector>, String> {
    let total: usize = message.lengths.iter().map(|len| *len as usize).sum();
    let (indexes, values) = (message.indexes.len(), message.values.len());
    if [indexes, values] != [total; 2] {
        return Err(format!(
            "sparse vectors have {indexes} indexes and {values} values, their lengths add up to {total}"
        ));
    }
    let mut pairs = message.indexes.into_iter().zip(message.values);
    Ok(message.lengths.iter().map(|len| pairs.by_ref().take(*len as usize).collect()).collect())
}
