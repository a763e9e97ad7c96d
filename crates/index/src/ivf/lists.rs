//! The lists of an index as a device searches them.
//!
//! A search picks lists by their centroids and then compares rows or codes. Kernels read only codes
//! with 4-bit numbers per group of dimensions. For byte codes and 8-bit product codes, the rows are
//! compared instead, which finds at least as much.

use super::Ivf;
use crate::Vectors;
use crate::codes::coded::Codec;
use crate::codes::floats;
use vicinal_types::VectorType;

/// The number of codewords that 4 bits can select.
const CODEWORDS: usize = 16;

/// The parts of an index that a device needs.
#[derive(Clone, Debug)]
pub struct IvfLists<'a> {
    /// Centroids as floats; their metric orders the lists of a query.
    pub centroids: &'a Vectors,
    /// Rows of each list.
    pub row_counts: &'a [u32],
    /// The rows, list after list.
    pub members: Vec<u32>,
    /// The rows' codes, if a kernel can read them.
    pub codes: Option<ListCodes<'a>>,
}

/// Codes of rows around their centroids.
///
/// A code has `planes` 4-bit numbers for each of `groups` groups of dimensions. Each number selects
/// one of 16 codewords. Each plane has half the weight of the one before.
#[derive(Clone, Debug)]
pub struct ListCodes<'a> {
    /// Blocks of 32 rows, list after list, each of `block_words`: codes plane by plane,
    /// then for each row its number, bias, error and scale. A key is about the centroid's
    /// plus the bias and the scale times the product of query and code.
    pub blocks: &'a [u32],
    /// Words of a block.
    pub block_words: usize,
    /// Dimensions of a rotated query.
    pub dim: usize,
    /// The number of groups of dimensions, all of about equal size.
    pub groups: usize,
    /// 4-bit numbers per group.
    pub planes: usize,
    /// For each dimension its value in the 16 codewords.
    pub codebook: Vec<f32>,
}

impl Ivf {
    /// The centroids of its lists, which tell one index of the same rows from another.
    pub fn centroids(&self) -> &Vectors {
        self.coarse.centroids()
    }

    /// Its lists as a device searches them.
    pub fn lists(&self) -> IvfLists<'_> {
        let row_counts = &self.lists.get()[..self.list_count()];
        let mut members = Vec::with_capacity(self.rows as usize);
        for (list, &count) in row_counts.iter().enumerate() {
            let blocks = self.coded.blocks.range(self.starts[list]..self.starts[list + 1]);
            members.extend(blocks.flat_map(|block| block.rows()).take(count as usize));
        }
        IvfLists {
            centroids: self.coarse.centroids(),
            row_counts,
            members,
            codes: self.list_codes(),
        }
    }

    fn list_codes(&self) -> Option<ListCodes<'_>> {
        let (dim, groups, planes, codebook) = match &self.coded.codec {
            Codec::Product(product) if product.shape().bits == 4 => {
                let shape = product.shape();
                (shape.dim, shape.subvectors, 1, product.codebook().floats().to_vec())
            }
            // The corners of a cube around zero.
            Codec::Rabitq(rabitq) => {
                let corner = |at: usize| {
                    let (dim, codeword) = (at / CODEWORDS, at % CODEWORDS);
                    if codeword >> (dim % 4) & 1 == 1 { 1.0 } else { -1.0 }
                };
                let dim = rabitq.rotated_dim();
                let codebook = (0..dim * CODEWORDS).map(corner).collect();
                (dim, dim / 4, rabitq.bits() as usize, codebook)
            }
            Codec::Rows | Codec::Scalar(_) | Codec::Product(_) => return None,
        };
        let blocks = &self.coded.blocks;
        let (blocks, block_words) = (blocks.words().get(), blocks.block_words());
        Some(ListCodes { blocks, block_words, dim, groups, planes, codebook })
    }

    /// A stored vector as floats, as centroids are compared with it.
    pub fn query_values(&self, kind: VectorType, query: &[u8]) -> Vec<f32> {
        let mut values = vec![0.0; kind.dim()];
        floats::decode(kind.element(), query, &mut values);
        values
    }

    /// Rotates a query's values for comparison with the codes of [`IvfLists`].
    pub fn query_codes(&self, values: &[f32]) -> Vec<f32> {
        let (mut rotated, origin) = (Vec::new(), &self.origin);
        let seen: Vec<f32> = values.iter().zip(origin).map(|(value, at)| value - at).collect();
        match &self.coded.codec {
            Codec::Product(product) => product.rotate(&seen, &mut rotated),
            Codec::Rabitq(rabitq) => rabitq.rotate(&seen, &mut rotated),
            Codec::Rows | Codec::Scalar(_) => {}
        }
        rotated
    }
}
