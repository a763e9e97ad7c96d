//! The longest rows of a graph under inner product, which are landmarks beside the random ones.
//!
//! A long row is the best answer to queries from many directions. In a build, rows of all those directions
//! link to it. An insert gives it links only from its own nearest rows, so walks from elsewhere would miss it.

use super::frame::Frame;
use vicinal_types::Metric;

/// They take four blocks.
pub(super) const COUNT_MAX: usize = 128;

/// A row is long if it has so many times the median length.
const LONG_TIMES: f32 = 1.1;

/// The squared length of the row at each place.
#[derive(Debug, Default)]
pub(super) struct Longest(Vec<f32>);

impl Longest {
    /// The place that a new row takes, if it is one of the longest so far.
    pub(super) fn admit(&mut self, frame: &Frame, row: &[u8]) -> Option<usize> {
        let squared =
            (frame.kind.metric() == Metric::InnerProduct).then(|| -frame.rows.key(row, row));
        let squared = squared.filter(|own| *own > (LONG_TIMES * frame.origin.length).powi(2))?;
        if self.0.len() < COUNT_MAX {
            self.0.push(squared);
            return Some(self.0.len() - 1);
        }
        let (place, shortest) = self.0.iter_mut().enumerate().min_by(|a, b| a.1.total_cmp(b.1))?;
        (squared > *shortest).then(|| {
            *shortest = squared;
            place
        })
    }
}
