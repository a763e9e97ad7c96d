//! Finding the best rows of a segment for a list of vectors, by MaxSim.

use std::sync::Arc;

use vicinal_distance::{MaxSim, VectorList, kernels};
use vicinal_index::MultiIndex;
use vicinal_planner::{MultiPlan, MultiSegment, Recall};
use vicinal_postings::Scored;
use vicinal_types::{Cancel, ColumnId, Effort, Error, Result, Schema, VectorInput, VectorType};

use crate::columns::multi;
use crate::filters::Passing;
use crate::names::NameRef;
use crate::postings::StoredMulti;
use crate::view::SegmentView;

/// Pairs of vectors between two looks at the deadline: about a millisecond.
const STEP_PAIRS: usize = 1 << 16;

/// A list of vectors that fits its column.
#[derive(Clone, Debug)]
pub struct MultiQuery {
    /// The number of the column.
    pub column: ColumnId,
    /// Its name.
    pub name: String,
    kind: VectorType,
    stored: Vec<u8>,
}

/// What a search by a list of vectors wants of each segment.
#[derive(Clone, Copy)]
pub struct MultiQuestion<'a> {
    /// The vectors.
    pub query: &'a MultiQuery,
    /// How many rows.
    pub k: usize,
    /// How hard it tries.
    pub effort: Effort,
    /// Lower scores are not wanted.
    pub score_min: f32,
    /// The last row of the pages so far.
    pub after: Option<(f32, NameRef<'a>)>,
    /// Stops the search.
    pub cancel: &'a Cancel,
}

/// The search of one segment.
pub struct MultiSearch<'a> {
    segment: &'a SegmentView,
    question: MultiQuestion<'a>,
    passing: &'a Passing,
    /// The index, and the number that it has for the segment's first row.
    index: Option<(Arc<StoredMulti>, u32)>,
}

/// The best rows of a segment, and the work for them.
#[derive(Debug, Default)]
pub struct MultiFound {
    /// At most `k`, in no order.
    pub hits: Vec<Scored>,
    /// The pairs of vectors that were compared.
    pub pairs: u64,
    /// If the index was used: the rows that were scored, and the recall.
    pub candidates: Option<(usize, Recall)>,
}

/// Scores rows, and keeps the best.
struct Scoring<'a> {
    search: &'a MultiSearch<'a>,
    scorer: MaxSim<'a>,
    /// Each with the number of rows that were scored before it.
    hits: Vec<(Scored, usize)>,
    scored: usize,
    pairs: usize,
}

impl MultiQuery {
    /// Checks the vectors against a column. The empty name means the only such column.
    ///
    /// # Errors
    /// `Invalid` for the column or the vectors.
    pub fn new(schema: &Schema, column: &str, vectors: &VectorInput) -> Result<Self> {
        let ((column, kind), mut stored) = (schema.multi_column(column)?, Vec::new());
        multi::encode((&column.name, kind), vectors, &mut stored)
            .map_err(|error| Error::invalid(format!("the query: {error}")))?;
        if stored.is_empty() {
            return Err(Error::invalid("the query is an empty list; give it at least one vector"));
        }
        Ok(Self { column: column.id, name: column.name.clone(), kind, stored })
    }

    /// Its vectors in the column's form.
    pub fn list(&self) -> VectorList<'_> {
        multi::decode(&self.stored, self.kind)
    }
}

impl<'a> MultiSearch<'a> {
    /// A search among the rows that pass.
    pub fn new(
        segment: &'a SegmentView,
        question: MultiQuestion<'a>,
        passing: &'a Passing,
    ) -> Self {
        let index = match segment {
            SegmentView::Memory(_) => None,
            SegmentView::Sealed(sealed) => {
                let stored = sealed.file.whole().postings.multi(question.query.column);
                let fits = |of: &Arc<StoredMulti>| of.index.dim() == question.query.kind.dim();
                stored.filter(fits).map(|stored| (stored, sealed.file.first_row()))
            }
        };
        Self { segment, question, passing, index }
    }

    /// The ways with their costs.
    pub fn plan(&self) -> MultiPlan {
        self.facts().plan(self.question.effort, self.question.k)
    }

    /// What a plan expects to do. It has no hits.
    pub fn foresee(&self, plan: &MultiPlan) -> MultiFound {
        let with_recall = |count| Some((count, self.facts().recall(count, self.question.k)?));
        MultiFound { candidates: plan.chosen().and_then(with_recall), ..MultiFound::default() }
    }

    /// Finds the best rows. Ties go to the lower id.
    ///
    /// # Errors
    /// If it is cancelled.
    pub fn run(&self, plan: &MultiPlan) -> Result<MultiFound> {
        let query = self.question.query;
        let scorer = MaxSim::new(query.kind, kernels(), query.list());
        let mut scoring = Scoring { search: self, scorer, hits: Vec::new(), scored: 0, pairs: 0 };
        let candidates = match (&self.index, plan.chosen()) {
            (Some((stored, first)), Some(_)) => {
                self.by_index((&stored.index, *first), &mut scoring)?
            }
            _ => scoring.add(self.rows()).map(|()| None)?,
        };
        let hits = scoring.hits.iter().map(|(hit, _)| *hit).collect();
        Ok(MultiFound { hits, pairs: scoring.pairs as u64, candidates })
    }

    /// Scores rows in the order of their estimates. Returns how many, and the recall, unless these
    /// were all.
    ///
    /// Other segments may have most of the best rows. So it follows the curve for one more hit than
    /// it has. The curves were measured with parts of rows, and a real query may be harder. So the
    /// number doubles while the later half has more hits than may be missed.
    fn by_index(
        &self,
        (index, first): (&MultiIndex, u32),
        scoring: &mut Scoring<'_>,
    ) -> Result<Option<(usize, Recall)>> {
        let (MultiQuestion { query, k, effort, cancel, .. }, facts) = (self.question, self.facts());
        let rows = self.rows().map(|row| first + row).collect();
        let mut shortlist = index.shortlist((query.list(), query.kind), rows, cancel)?;
        while shortlist.left() > 0 {
            let (Scoring { hits, scored, .. }, is_late) =
                (&*scoring, |of: &&(Scored, usize)| 2 * of.1 >= scoring.scored);
            let (own_k, is_rising) = match effort {
                Effort::MinRecall(recall) => {
                    let late = hits.iter().filter(is_late).count();
                    (k.min(hits.len() + 1), late as f32 > (1.0 - recall) * hits.len() as f32)
                }
                Effort::Candidates(_) | Effort::Exact => (k, false),
            };
            let planned = facts.candidates(effort, own_k).unwrap_or(usize::MAX);
            let goal = if is_rising { planned.max(2 * scored) } else { planned };
            if goal <= *scored {
                return Ok(facts.recall(*scored, own_k).map(|recall| (*scored, recall)));
            }
            let next = shortlist.take(goal - scored);
            scoring.add(next.into_iter().map(|row| row - first))?;
        }
        Ok(None)
    }

    fn facts(&self) -> MultiSegment<'_> {
        let MultiQuery { column, kind, .. } = *self.question.query;
        let blocks = self.segment.shelves().filter_map(|(.., rows)| rows.scalars(column));
        let total: u64 = blocks.map(|values| multi::total(values, kind)).sum();
        let index = self.index.as_ref().map(|(stored, _)| &stored.index);
        MultiSegment {
            passing: self.passing.count,
            row_vectors: total as f64 / f64::from(self.segment.row_count().max(1)),
            query_vectors: self.question.query.list().count(kind),
            dim: kind.dim(),
            centroids: index.map_or(0, MultiIndex::centroid_count),
            curves: index.map_or(&[], MultiIndex::curves),
        }
    }

    fn rows(&self) -> impl Iterator<Item = u32> {
        let (some, end) = (self.passing.rows.as_deref(), self.segment.row_count());
        let listed = some.into_iter().flat_map(|rows| rows.iter());
        listed.take_while(move |row| *row < end).chain(0..if some.is_none() { end } else { 0 })
    }
}

impl Scoring<'_> {
    /// Scores some more rows, and keeps the best `k` of all.
    fn add(&mut self, rows: impl Iterator<Item = u32>) -> Result<()> {
        let MultiSearch { segment, question, .. } = self.search;
        let MultiQuestion { query, k, score_min, after, cancel, .. } = *question;
        let (query_vectors, mut unchecked) = (query.list().count(query.kind), STEP_PAIRS);
        for row in rows {
            if unchecked >= STEP_PAIRS {
                cancel.check()?;
                unchecked = 0;
            }
            let (block, at) = segment.locate(row);
            let values = block.scalars(query.column);
            let list =
                values.map(|of| multi::list(of, at as usize, query.kind)).unwrap_or_default();
            let is_wanted = |score: &f32| {
                *score >= score_min
                    && after.is_none_or(|(last, name)| {
                        *score < last || *score == last && block.name(at) > name
                    })
            };
            let hit = self.scorer.score(list).filter(is_wanted).map(|score| Scored { row, score });
            self.hits.extend(hit.map(|hit| (hit, self.scored)));
            let pairs = query_vectors * list.count(query.kind);
            // A row without vectors still takes a step for each of the query's.
            unchecked += pairs.max(query_vectors) + 1;
            (self.scored, self.pairs) = (self.scored + 1, self.pairs + pairs);
            if self.hits.len() > k.saturating_mul(2) {
                self.trim();
            }
        }
        self.trim();
        Ok(())
    }

    fn trim(&mut self) {
        let (segment, k) = (self.search.segment, self.search.question.k);
        if self.hits.len() > k {
            self.hits.select_nth_unstable_by(k, |(a, _), (b, _)| {
                b.score.total_cmp(&a.score).then_with(|| segment.id_order(a.row, b.row))
            });
            self.hits.truncate(k);
        }
    }
}
