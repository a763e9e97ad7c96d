//! Statistics of a segment's vectors, estimated from a sample.

use serde::{Deserialize, Serialize};

/// Statistics of a set of vectors.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct VectorProfile {
    /// Total number of rows.
    pub rows: u32,
    /// Rows in the sample.
    pub sampled: u32,
    /// The fraction of sampled rows that equal an earlier one.
    pub duplicates: f32,
    /// The fraction of sampled elements that are zero.
    pub zeros: f32,
    /// The lengths of the sampled vectors.
    pub norms: Spread,
    /// The standard deviations of the dimensions.
    pub deviations: Spread,
    /// The root mean square correlation between two dimensions: 0 if they are independent, 1 if
    /// they are fully correlated.
    pub correlation: f32,
    /// The participation ratio of the covariance: the number of uncorrelated dimensions of equal
    /// deviation that would have the same spread. At most the dimension.
    pub effective_dims: f32,
    /// How near the rows are to each other; `None` with fewer than a hundred distinct rows.
    pub neighborhood: Option<Neighborhood>,
    /// The quantization errors of codes; `None` for binary vectors, or if all rows are equal.
    pub codes: Option<CodeErrors>,
    /// Whether the rows lie in a few clusters, of which one is tiny beside the distances between them.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_far_clusters: bool,
}

/// The minimum, mean and maximum of some numbers.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Spread {
    /// The minimum.
    pub least: f32,
    /// The mean.
    pub mean: f32,
    /// The maximum.
    pub greatest: f32,
}

/// How near rows of the sample are to each other.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct Neighborhood {
    /// The local intrinsic dimension: the exponent with which the number of rows around a row grows
    /// with distance. This is Levina and Bickel's maximum likelihood estimate, pooled as by MacKay
    /// and Ghahramani. A sample underestimates it for high-dimensional data.
    pub intrinsic_dim: f32,
    /// The mean distance between two rows divided by the mean distance to the nearest row (relative
    /// contrast of He, Kumar and Chang). Near 1 if no row has close neighbours.
    pub contrast: f32,
    /// Clustering tendency from 0 to 1 (after Hopkins). It compares how near rows are to other rows
    /// with how near synthetic points are, which take each dimension from a different row. It is
    /// 0.5 for independent dimensions, and near 1 for dense clusters.
    pub clustering: f32,
}

/// The quantization error of a mean-centered row, as a fraction of its squared length. Codes are
/// centered on the mean of all rows, without the lists that would make residuals smaller.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub struct CodeErrors {
    /// One byte per dimension, with one range for all dimensions.
    pub sq8: f32,
    /// Half a byte per dimension, with the same range as `sq8`.
    pub sq4: f32,
    /// One bit per dimension after a random rotation (RaBitQ).
    pub rabitq1: f32,
    /// Four bits per dimension after a random rotation.
    pub rabitq4: f32,
}
