//! Vectors that come in a list for each row or query.

use super::{Vectors, decode};
use crate::error::{Error, Result};
use crate::proto;
use bytes::Bytes;

/// How the vectors of a column are shared among its rows.
#[derive(Clone, Debug, Default, PartialEq)]
pub(super) struct Lists {
    pub(super) counts: Vec<u32>,
    /// The running sums of the counts.
    ends: Vec<usize>,
}

impl Lists {
    pub(super) fn extend(&mut self, counts: Vec<u32>) {
        for count in counts {
            self.ends.push(self.vector_count() + count as usize);
            self.counts.push(count);
        }
    }

    fn vector_count(&self) -> usize {
        self.ends.last().copied().unwrap_or(0)
    }
}

impl Vectors {
    /// Lists of vectors, for a column with several a row. Each row or query takes as many of `all`
    /// as its count says.
    ///
    /// ```
    /// use vicinal_client::{Rows, Vectors};
    ///
    /// let tokens = Vectors::multi(vec![2, 1], &[1.0, 0.0, 0.0, 1.0, 0.6, 0.8]);
    /// let rows = Rows::new([1, 2]).vectors("tokens", tokens);
    /// assert_eq!(rows.multi("tokens", 1), Some(vec![vec![0.6, 0.8]]));
    /// ```
    pub fn multi(counts: Vec<u32>, all: impl Into<Self>) -> Self {
        let (Self { element, bytes, .. }, mut lists) = (all.into(), Lists::default());
        lists.extend(counts);
        Self { element, bytes, sparse: None, lists: Some(lists), nulls: Vec::new() }
    }

    /// Like [`multi`](Self::multi), from the list of each row or query.
    ///
    /// # Errors
    /// [`Error::Invalid`] if the vectors differ in length.
    pub fn of_lists<L: AsRef<[Vec<f32>]>>(lists: impl IntoIterator<Item = L>) -> Result<Self> {
        let (mut counts, mut all, mut first) = (Vec::new(), Vec::new(), None);
        for list in lists {
            let list = list.as_ref();
            for vector in list {
                let (len, dim) = (vector.len(), *first.get_or_insert(vector.len()));
                if len != dim {
                    return Err(Error::Invalid(format!(
                        "a vector of {len} numbers follows one of {dim}; all must have one length"
                    )));
                }
                all.extend(vector);
            }
            // Saturating is safe: the server refuses any list beyond its limit.
            counts.push(u32::try_from(list.len()).unwrap_or(u32::MAX));
        }
        Ok(Self::multi(counts, all))
    }

    /// How many vectors each row has, if they come in lists.
    pub fn counts(&self) -> Option<&[u32]> {
        Some(&self.lists.as_ref()?.counts)
    }

    /// The bytes of one vector of the lists; none if they have no vector.
    pub(super) fn listed_bytes(&self) -> Option<usize> {
        self.bytes.len().checked_div(self.lists.as_ref()?.vector_count())
    }

    pub(super) fn list_bytes(&self, row: usize) -> Option<&[u8]> {
        let (lists, width) = (self.lists.as_ref()?, self.listed_bytes().unwrap_or(0));
        let end = *lists.ends.get(row)?;
        self.bytes.get((end - lists.counts[row] as usize) * width..end * width)
    }

    pub(super) fn list(&self, row: usize) -> Option<Vec<Vec<f32>>> {
        let (element, width) = (self.element?, self.listed_bytes().unwrap_or(0).max(1));
        Some(self.list_bytes(row)?.chunks(width).map(|bytes| decode(element, bytes)).collect())
    }

    /// What is wrong with the lists as a column of so many rows.
    pub(super) fn list_fault(&self, row_count: usize) -> Option<String> {
        let lists = self.lists.as_ref()?;
        let (len, count, bytes) = (lists.counts.len(), lists.vector_count(), self.bytes.len());
        if len != row_count {
            return Some(format!("{len} lists of vectors for {row_count} ids; give one for each"));
        }
        (!bytes.is_multiple_of(count) || bytes == 0 && count > 0).then(|| {
            format!("{bytes} bytes, which {count} vectors do not share evenly; check the counts")
        })
    }

    /// A null row has no vectors on the wire.
    pub(super) fn lists_message(&self, lists: &Lists) -> proto::MultiVectors {
        let (mut counts, mut packed) = (lists.counts.clone(), self.bytes.clone());
        let rows = 0..counts.len();
        if rows.clone().any(|row| self.is_null(row) && counts[row] > 0) {
            let kept = rows.clone().filter(|row| !self.is_null(*row));
            packed =
                Bytes::from(Vec::from_iter(kept.filter_map(|row| self.list_bytes(row))).concat());
            rows.filter(|row| self.is_null(*row)).for_each(|row| counts[row] = 0);
        }
        proto::MultiVectors { counts, packed, floats: Vec::new() }
    }
}
