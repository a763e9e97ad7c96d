//! An index in the manifest: its file, its recall curve and its ledger. A far column has only a ledger.

use crate::document::Later;
use serde::{Deserialize, Serialize};
use vicinal_index::Index;
use vicinal_planner::{Cell, Class, Learned, Ledger, RUNGS, Tally};
use vicinal_segment::{BuiltIndex, SegmentFile};
use vicinal_types::{Among, ColumnId, RecallCurve};

/// Neighbours and queries of the curve in version 0.1.0, which did not write them down.
const FIRST_SAMPLE: (u32, u32) = (10, 256);

/// An index over a column of a segment.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct IndexEntry {
    pub(crate) column: ColumnId,
    pub(crate) file: u64,
    /// Effort and recall@10 in millionths, among all rows.
    calibration: Vec<(u32, u32)>,
    /// The neighbour and query counts of the curve. Defaults to [`FIRST_SAMPLE`].
    #[serde(default, skip_serializing_if = "Option::is_none")]
    sample: Option<(u32, u32)>,
    /// The visit counts of the curve's searches, in tenths.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    visits: Vec<u64>,
    /// How users' queries fare on the curve, if there were any.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    learned: Option<LearnedEntry>,
    /// Earlier releases ignore it, and have none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    ledger: Vec<ClassEntry>,
    /// Further curves that earlier releases go by. They are only handed on.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    curves: Vec<serde_json::Value>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    kinds: Vec<serde_json::Value>,
    #[serde(flatten)]
    later: Later,
}

/// A [`Learned`], in thousandths.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct LearnedEntry {
    queries: u64,
    missed: Vec<u64>,
    /// Only earlier releases go by it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    visited: Option<u64>,
}

/// One class of a [`Ledger`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
struct ClassEntry {
    /// See [`Class::numbers`].
    class: [i8; 7],
    /// For each rung the visits, and then in hundredths what rows and what queries have had: audits,
    /// rows owed and rows missed. The last cell stands for all higher rungs.
    cells: Vec<[u64; 7]>,
}

/// The ledger of a far column.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct FarLedger {
    column: ColumnId,
    ledger: Vec<ClassEntry>,
}

impl FarLedger {
    /// Those of a segment that have audits.
    pub(crate) fn all(file: &SegmentFile) -> Vec<Self> {
        let all = file.far_auditors.iter();
        let all = all.map(|far| Self { column: far.column, ledger: encode(&far.auditor.ledger()) });
        all.filter(|far| !far.ledger.is_empty()).collect()
    }

    /// Gives it back to its segment, unless the column was dropped.
    pub(crate) fn restore(&self, file: &SegmentFile) {
        if let Some(far) = file.far_auditor(self.column) {
            far.auditor.amend(|ledger| *ledger = decode(&self.ledger));
        }
    }
}

impl IndexEntry {
    /// The entry of an index that lies in a file.
    pub(crate) fn new(file: u64, built: &BuiltIndex) -> Self {
        let curve = built.curves.first();
        let visits = curve.iter().flat_map(|curve| &curve.visits);
        let mut entry = Self {
            column: built.column,
            file,
            calibration: calibration(built),
            sample: curve.map(|curve| (curve.k, curve.queries)),
            visits: visits.map(|visits| whole(*visits, 10.0)).collect(),
            learned: None,
            ledger: Vec::new(),
            curves: Vec::new(),
            kinds: Vec::new(),
            later: Later::new(),
        };
        entry.learn(built);
        entry
    }

    /// Whether it has the curve of an index. One that has replaced that index has another.
    pub(crate) fn has_curve_of(&self, built: &BuiltIndex) -> bool {
        !built.is_interim && self.calibration == calibration(built)
    }

    /// Takes what the audits of its index have shown so far.
    pub(crate) fn learn(&mut self, built: &BuiltIndex) {
        let Learned { queries, missed } = built.learned();
        let missed = missed.iter().map(|missed| whole(*missed, 1e3)).collect();
        self.learned = (queries > 0.0).then(|| LearnedEntry {
            queries: whole(queries, 1e3),
            missed,
            visited: None,
        });
        self.ledger = encode(&built.auditor.ledger());
    }

    /// The index of its file, with all that is known about it.
    pub(crate) fn built(&self, index: Index, file_bytes: u64) -> BuiltIndex {
        let learned = self.learned.as_ref().map_or_else(Learned::default, |learned| Learned {
            queries: learned.queries as f64 / 1e3,
            missed: learned.missed.iter().map(|missed| *missed as f64 / 1e3).collect(),
        });
        let built = BuiltIndex::new(self.column, index, self.curves(), learned, file_bytes);
        built.auditor.amend(|ledger| *ledger = decode(&self.ledger));
        built
    }

    /// The measured curve, if there is one.
    pub(crate) fn curves(&self) -> Vec<RecallCurve> {
        if self.calibration.is_empty() {
            return Vec::new();
        }
        let (k, queries) = self.sample.unwrap_or(FIRST_SAMPLE);
        let points =
            self.calibration.iter().map(|(effort, recall)| (*effort, *recall as f32 / 1e6));
        let visits = self.visits.iter().map(|tenths| *tenths as f32 / 10.0).collect();
        vec![RecallCurve {
            k,
            among: Among::All,
            queries,
            live: 0,
            points: points.collect(),
            visits,
        }]
    }
}

fn calibration(built: &BuiltIndex) -> Vec<(u32, u32)> {
    let millionths = |recall: f32| u32::try_from(whole(recall, 1e6)).unwrap_or(u32::MAX);
    built.calibration().iter().map(|(effort, recall)| (*effort, millionths(*recall))).collect()
}

#[expect(clippy::cast_possible_truncation, reason = "it saturates")]
fn whole(number: impl Into<f64>, times: f64) -> u64 {
    (number.into() * times).round() as u64
}

fn encode(ledger: &Ledger) -> Vec<ClassEntry> {
    let cell = |&Cell { rows, queries, visits }: &Cell| {
        [
            visits / 100.0,
            rows.audits,
            rows.owed,
            rows.missed,
            queries.audits,
            queries.owed,
            queries.missed,
        ]
        .map(|number| whole(number, 100.0))
    };
    let entries = ledger.classes.iter().map(|(class, cells)| {
        let mut cells = Vec::from_iter(cells.iter().map(cell));
        while matches!(&cells[..], [.., before, last] if before == last) {
            cells.pop();
        }
        ClassEntry { class: class.numbers(), cells }
    });
    entries.collect()
}

/// Classes that this release does not know are left out. Searches then audit them anew.
fn decode(entries: &[ClassEntry]) -> Ledger {
    let tally = |numbers: &[u64]| {
        let [audits, owed, missed] = [0, 1, 2].map(|at| numbers[at] as f32 / 100.0);
        Tally { audits, owed, missed }
    };
    let classes = entries.iter().filter_map(|ClassEntry { class, cells }| {
        let last = cells.last()?;
        let cells: [Cell; RUNGS] = std::array::from_fn(|rung| {
            let numbers = cells.get(rung).unwrap_or(last);
            Cell {
                visits: numbers[0] as f32,
                rows: tally(&numbers[1..]),
                queries: tally(&numbers[4..]),
            }
        });
        Some((Class::from_numbers(*class)?, Box::new(cells)))
    });
    Ledger { classes: classes.collect() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const STORED: &str = r#"{"column":1,"file":2,"calibration":[[10,900000]],"sample":[7,40],"visits":[125],"learned":{"queries":33500,"missed":[1250]},"ledger":[{"class":[0,2,0,0,0,-1,6],"cells":[[21,3000,3000,450,200,150,25],[0,3000,3000,0,0,0,0]]}],"curves":[{"k":100}]}"#;

    #[test]
    fn what_is_known_of_an_index_is_read_and_written_as_ever() {
        let entry: IndexEntry = serde_json::from_str(STORED).unwrap();
        assert_eq!(serde_json::to_string(&entry).unwrap(), STORED);
        let points = vec![(10, 0.9)];
        let curve = RecallCurve {
            k: 7,
            among: Among::All,
            queries: 40,
            live: 0,
            points,
            visits: vec![12.5],
        };
        assert_eq!(entry.curves(), [curve]);
        let ledger = decode(&entry.ledger);
        let (class, cells) = ledger.classes.first_key_value().unwrap();
        assert_eq!((class.group.k(), class.contrast, cells[0].visits), (10, 6, 21.0));
        assert_eq!(cells[0].queries, Tally { audits: 2.0, owed: 1.5, missed: 0.25 });
        assert_eq!(cells[RUNGS - 1].rows, Tally { audits: 30.0, owed: 30.0, missed: 0.0 });
        assert_eq!(encode(&ledger), entry.ledger);
    }
}
