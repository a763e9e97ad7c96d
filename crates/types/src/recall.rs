//! Recall targets, and the recall curves measured for indexes.

use crate::{Error, Result};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A target mean recall, above 0 and at most 1. Stored in millionths.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(try_from = "f32", into = "f32")]
pub struct RecallTarget(u32);

impl RecallTarget {
    /// The target used if neither the search nor the column sets one.
    pub const DEFAULT: Self = Self(950_000);

    /// Checks the bounds.
    ///
    /// # Errors
    /// [`Invalid`](crate::ErrorKind::Invalid) naming value and limits.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "the product is between 1 and a million"
    )]
    pub fn new(recall: f32) -> Result<Self> {
        let millionths = (f64::from(recall) * 1e6).round();
        if !(1.0..=1e6).contains(&millionths) {
            return Err(Error::invalid(format!(
                "min_recall {recall} is not above 0 and at most 1"
            )));
        }
        Ok(Self(millionths as u32))
    }

    /// The target as a fraction.
    #[expect(clippy::cast_possible_truncation, reason = "six digits are what binary32 has")]
    pub fn get(self) -> f32 {
        (f64::from(self.0) / 1e6) as f32
    }
}

impl TryFrom<f32> for RecallTarget {
    type Error = Error;

    fn try_from(recall: f32) -> Result<Self> {
        Self::new(recall)
    }
}

impl From<RecallTarget> for f32 {
    fn from(recall: RecallTarget) -> Self {
        recall.get()
    }
}

impl fmt::Display for RecallTarget {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.get().fmt(f)
    }
}

/// The rows of a segment that count while recall is measured.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Among {
    /// All of them.
    All,
    /// This percentage of the rows, scattered as by a filter that is unrelated to the vectors.
    Strewn(u8),
    /// This percentage of the rows, in clumps of rows that are near each other.
    Clumps(u8),
}

impl Among {
    /// The fraction of rows that count, 0 to 1.
    #[must_use]
    pub fn share(self) -> f64 {
        match self {
            Self::All => 1.0,
            Self::Strewn(percent) | Self::Clumps(percent) => f64::from(percent) / 100.0,
        }
    }
}

/// Mean recall by effort, for one `k` and one selection of rows.
#[derive(Clone, Debug, PartialEq)]
pub struct RecallCurve {
    /// Neighbours that were asked for.
    pub k: u32,
    /// Which rows counted.
    pub among: Among,
    /// Number of the segment's rows used as queries. Each is excluded from its own answer.
    pub queries: u32,
    /// Number of user queries that also contribute, after being replayed as exact searches.
    pub live: u32,
    /// Effort and recall, 0 to 1, by ascending effort.
    pub points: Vec<(u32, f32)>,
    /// Mean visits per query at each effort in `points`. A graph of records counts expanded
    /// records; other indexes count compared rows or codes. Shorter than `points` if the larger
    /// efforts were not tried, and empty if visits were not counted.
    pub visits: Vec<f32>,
}

/// Where a query lies among the rows of an index.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Bearing {
    /// The key of an average row.
    pub average: f32,
    /// How far below that the key of a row would be that equals the query.
    pub span: f32,
    /// Whether keys can be lower still, as under inner product.
    pub is_open: bool,
    /// The query's distance from the mean of the rows, as a multiple of the rows' distance.
    pub distance: f32,
}

impl Bearing {
    /// The contrast of a row with this key: 0 for an average row, and 1 for the query itself.
    pub fn contrast(&self, key: f32) -> f32 {
        (self.average - key) / self.span
    }
}

/// What a search has found so far.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Standing {
    /// The key of its nearest row.
    pub first: f32,
    /// The key of the last row that it wants. Infinity while it has too few.
    pub last: f32,
    /// For a walk under a filter, the share of the links near its start that led to passing rows.
    pub passing_links: Option<f32>,
    /// The vertices that a walk has expanded. 0 for other searches.
    pub vertices: u64,
}
