//! Taking an index over for the same vectors in another order.

use super::Index;
use crate::{IndexError, RowMap, Vectors};

impl Index {
    /// Whether it is of a kind that can be [`renumbered`](Self::renumbered): a graph of records, or lists.
    pub fn can_be_renumbered(&self) -> bool {
        matches!(self.inner(), Self::Graph(_) | Self::Ivf(_))
    }

    /// The same index with new numbers for its rows, whose vectors are now `vectors`. It finds the same vectors
    /// with the same work, and takes no search to make.
    ///
    /// There is none unless all rows stay and no others come, and it [is of a fit kind](Self::can_be_renumbered).
    ///
    /// # Errors
    /// [`IndexError::NoMemory`] if the system is out of memory.
    pub fn renumbered(&self, rows: &RowMap, vectors: &Vectors) -> Result<Option<Self>, IndexError> {
        let Some(permutation) = rows.permutation(vectors.len()) else { return Ok(None) };
        let truncated = if let Self::Truncated(truncated) = self { Some(truncated) } else { None };
        let inner = if let Self::Graph(graph) = self.inner()
            && graph.row_count() == vectors.len()
        {
            let compared = truncated.is_none().then_some(vectors);
            Self::Graph(Box::new(graph.renumbered(&permutation, compared)?))
        } else if let Self::Ivf(lists) = self.inner()
            && lists.row_count() == vectors.len()
        {
            Self::Ivf(Box::new(lists.renumbered(&permutation)))
        } else {
            return Ok(None);
        };
        Ok(Some(match truncated {
            Some(truncated) => Self::Truncated(Box::new(truncated.with_inner(inner, vectors)?)),
            None => inner,
        }))
    }
}
