//! An index in the manifest: its file, its recall curves, and what queries have taught it.

use crate::document::Later;
use serde::{Deserialize, Serialize};
use vicinal_planner::Learned;
use vicinal_segment::LearnedKind;
use vicinal_types::{Among, ColumnId, RecallCurve};

/// Neighbours and queries of the first curve in version 0.1.0, which did not write them down.
const FIRST_SAMPLE: (u32, u32) = (10, 256);

/// An index over a column of a segment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IndexEntry {
    pub(crate) column: ColumnId,
    pub(crate) file: u64,
    /// Effort and recall@10 in millionths, among all rows.
    calibration: Vec<(u32, u32)>,
    /// The neighbour and query counts of the first curve. Defaults to [`FIRST_SAMPLE`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sample: Option<(u32, u32)>,
    /// The visit counts of the curve's searches, in tenths.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    visits: Vec<u64>,
    /// The curves of other kinds of searches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    curves: Vec<CurveEntry>,
    /// The results learned from users' queries, if any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    learned: Option<LearnedEntry>,
    /// The same for other kinds of searches.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<KindEntry>,
    #[serde(flatten)]
    later: Later,
}

/// A [`LearnedKind`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct KindEntry {
    #[serde(default, skip_serializing_if = "Option::is_none")]
    filter: Option<(u64, u32)>,
    curve: CurveEntry,
}

/// The results learned from users' queries on an index, in thousandths.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LearnedEntry {
    queries: u64,
    /// The missed neighbours at each point of the first curve.
    missed: Vec<u64>,
    /// Visits relative to those measured with rows as queries. Older manifests lack this, which
    /// means equally many.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    visited: Option<u64>,
}

/// A measured recall curve of an index.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct CurveEntry {
    k: u32,
    /// The percentage of rows that passed, either scattered or in clumps. If neither is set, all
    /// rows passed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    strewn: Option<u8>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    clumps: Option<u8>,
    queries: u32,
    /// Effort and recall in millionths.
    points: Vec<(u32, u32)>,
    /// The visit counts of the curve's searches, in tenths.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    visits: Vec<u64>,
}

impl IndexEntry {
    /// An index with its measured curves. The first curve is recall@10 among all rows.
    pub(crate) fn new(column: ColumnId, file: u64, curves: &[RecallCurve]) -> Self {
        let sample = curves.first().map(|first| (first.k, first.queries));
        let mut curves = curves.iter().map(CurveEntry::new);
        let (calibration, visits) =
            curves.next().map_or_else(Default::default, |first| (first.points, first.visits));
        let (curves, learned, later) = (curves.collect(), None, Later::new());
        Self {
            column,
            file,
            calibration,
            sample,
            visits,
            curves,
            learned,
            kinds: Vec::new(),
            later,
        }
    }

    /// The results learned from users' queries.
    pub(crate) fn learned(&self) -> Learned {
        self.learned.as_ref().map_or_else(Learned::default, |learned| Learned {
            queries: learned.queries as f64 / 1e3,
            missed: learned.missed.iter().map(|missed| *missed as f64 / 1e3).collect(),
            visited: learned.visited.unwrap_or(learned.queries) as f64 / 1e3,
        })
    }

    /// What other kinds of searches have taught.
    pub(crate) fn kinds(&self) -> Vec<LearnedKind> {
        let kind = |of: &KindEntry| LearnedKind { filter: of.filter, curve: of.curve.curve() };
        self.kinds.iter().map(kind).collect()
    }

    /// Stores the results learned from users' queries.
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "sums of some hundreds, not negative"
    )]
    pub(crate) fn learn(&mut self, learned: &Learned, kinds: &[LearnedKind]) {
        let kind =
            |of: &LearnedKind| KindEntry { filter: of.filter, curve: CurveEntry::new(&of.curve) };
        self.kinds = kinds.iter().map(kind).collect();
        let thousandths = |number: f64| (number * 1e3).round() as u64;
        let missed = learned.missed.iter().copied().map(thousandths).collect();
        let queries = thousandths(learned.queries);
        let visited = Some(thousandths(learned.visited));
        self.learned = (queries > 0).then_some(LearnedEntry { queries, missed, visited });
    }

    /// The measured curves, in their original order.
    pub(crate) fn curves(&self) -> Vec<RecallCurve> {
        if self.calibration.is_empty() {
            return Vec::new();
        }
        let (k, queries) = self.sample.unwrap_or(FIRST_SAMPLE);
        let first = RecallCurve {
            k,
            among: Among::All,
            queries,
            live: 0,
            points: recalls(&self.calibration),
            visits: visits(&self.visits),
        };
        std::iter::once(first).chain(self.curves.iter().map(CurveEntry::curve)).collect()
    }
}

impl CurveEntry {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "a recall is between 0 and 1"
    )]
    fn new(curve: &RecallCurve) -> Self {
        let millionths = |recall: f32| (f64::from(recall) * 1e6).round() as u32;
        let points = curve.points.iter().map(|(effort, recall)| (*effort, millionths(*recall)));
        let (strewn, clumps) = match curve.among {
            Among::All => (None, None),
            Among::Strewn(percent) => (Some(percent), None),
            Among::Clumps(percent) => (None, Some(percent)),
        };
        let tenths = |visits: &f32| (f64::from(*visits) * 10.0).round() as u64;
        Self {
            k: curve.k,
            strewn,
            clumps,
            queries: curve.queries,
            points: points.collect(),
            visits: curve.visits.iter().map(tenths).collect(),
        }
    }

    fn curve(&self) -> RecallCurve {
        let among = match (self.strewn, self.clumps) {
            (Some(percent), _) => Among::Strewn(percent),
            (None, Some(percent)) => Among::Clumps(percent),
            (None, None) => Among::All,
        };
        let (k, queries, points) = (self.k, self.queries, recalls(&self.points));
        RecallCurve { k, among, queries, live: 0, points, visits: visits(&self.visits) }
    }
}

/// Recalls from millionths.
#[expect(clippy::cast_possible_truncation, reason = "a recall is between 0 and 1")]
fn recalls(points: &[(u32, u32)]) -> Vec<(u32, f32)> {
    let recall = |millionths: u32| (f64::from(millionths) / 1e6) as f32;
    points.iter().map(|(effort, millionths)| (*effort, recall(*millionths))).collect()
}

/// Visits from tenths.
#[expect(clippy::cast_possible_truncation, reason = "they came from such a number")]
fn visits(tenths: &[u64]) -> Vec<f32> {
    tenths.iter().map(|tenths| (*tenths as f64 / 10.0) as f32).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_was_measured_of_an_index_is_read_as_it_was_written() {
        let curve = |k, among, queries| RecallCurve {
            k,
            among,
            queries,
            live: 0,
            points: vec![(10, 0.9), (k, 0.999_5)],
            visits: vec![12.5],
        };
        let curves = [
            curve(10, Among::All, 256),
            curve(1_000, Among::All, 16),
            curve(10, Among::Strewn(90), 128),
            curve(10, Among::Clumps(12), 128),
        ];
        let mut entry = IndexEntry::new(ColumnId(1), 2, &curves);
        let learned = Learned { queries: 33.5, missed: vec![1.25, 0.0], visited: 40.0 };
        let kinds = [LearnedKind { filter: Some((u64::MAX, 3)), curve: curves[1].clone() }];
        entry.learn(&learned, &kinds);
        let text = serde_json::to_string(&entry).expect("plain data");
        assert!(
            text.contains(r#"{"k":10,"clumps":12,"queries":128,"points":[[10,900000],"#),
            "{text}"
        );
        let read: IndexEntry = serde_json::from_str(&text).expect("what was written");
        assert_eq!((read.curves(), read.learned()), (curves.to_vec(), learned));
        assert_eq!(read.kinds(), kinds);
        assert_eq!(IndexEntry::new(ColumnId(1), 2, &[]).curves(), []);
    }

    #[test]
    fn the_first_curve_keeps_what_it_was_measured_with() {
        let (points, visits) = (vec![(10, 0.5)], Vec::new());
        let curves =
            [RecallCurve { k: 7, among: Among::All, queries: 40, live: 0, points, visits }];
        let stored =
            serde_json::to_string(&IndexEntry::new(ColumnId(1), 2, &curves)).expect("JSON");
        assert_eq!(serde_json::from_str::<IndexEntry>(&stored).expect("its own").curves(), curves);
    }
}
