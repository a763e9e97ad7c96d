//! Runs the same queries on two indexes of the same segments, in turns.

use super::TrialFigures;
use rayon::ThreadPool;
use rayon::prelude::*;
use std::sync::Arc;
use std::time::Duration;
use vicinal_index::{Found, Index, Progress, Scratch, Search, SearchError, Vectors, mirrored};
use vicinal_planner::{EffortUnit, Recalls};
use vicinal_segment::{BuiltIndex, CompiledFilter, SealedView};
use vicinal_shard::{Shadow, Shard, params_of};
use vicinal_types::{
    Bitmap, Cancel, Clock, ColumnId, Error, IndexParams, Result, VectorType, limits,
};

/// Minimum number of queries. Any missing ones are generated from rows.
const QUERIES_MIN: usize = 64;

/// The neighbour count of generated queries, and the minimum for measuring recall.
const K: usize = 10;

/// The maximum neighbour count. A thousand neighbours need different efforts than ten.
const K_MAX: usize = 100;

/// Minimum and maximum passes of each index over all queries. Within these bounds, passes fill
/// `ROUNDS_TIME`. The fastest pass counts, because disturbances only add time.
const ROUNDS: [usize; 2] = [5, 50];
const ROUNDS_TIME: Duration = Duration::from_millis(50);

/// The efforts tried: graph candidates for ten neighbours, and lists probed.
const EFFORTS: [usize; 12] = [10, 16, 24, 32, 48, 64, 96, 128, 192, 256, 512, 1_024];
const LISTS: [usize; 10] = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512];

/// The queries of a trial.
pub(super) struct Queries {
    groups: Vec<Group>,
    pub(super) recorded: u32,
    pub(super) made: u32,
    pub(super) k: usize,
}

/// Queries among the rows that pass a filter, or among all.
struct Group {
    filter: Option<Arc<CompiledFilter>>,
    /// The query vectors in stored form.
    vectors: Vec<Vec<u8>>,
}

impl Queries {
    /// Recent user queries. If there are too few, adds vectors generated between rows.
    pub(super) fn new(
        shard: &Shard,
        column: ColumnId,
        kind: VectorType,
        segments: &[SealedView],
        pool: &ThreadPool,
        cancel: &Cancel,
    ) -> Result<Self> {
        let mut recorded = shard.learning().recorded(column);
        recorded.retain(|query| query.vector.len() == kind.row_bytes());
        let mut ks: Vec<_> = recorded.iter().map(|query| query.k).collect();
        ks.sort_unstable();
        let k = ks.get(ks.len() / 2).copied().unwrap_or(K).clamp(K, K_MAX);
        let mut groups: Vec<_> = recorded
            .chunk_by(|query, next| query.is_alike(next))
            .map(|queries| Group {
                filter: queries[0].filter.clone(),
                vectors: queries.iter().map(|query| query.vector.clone()).collect(),
            })
            .collect();
        let (count, mut made) = (recorded.len(), Vec::new());
        if let Some(part) = segments.first().and_then(|view| view.file.rows.vectors(column)) {
            let missing = QUERIES_MIN.saturating_sub(count);
            made = between_rows(&part.vectors, missing, pool, cancel)?;
        }
        let number = |count: usize| u32::try_from(count).unwrap_or(u32::MAX);
        let (recorded, made_count) = (number(count), number(made.len()));
        if !made.is_empty() {
            groups.push(Group { filter: None, vectors: made });
        }
        Ok(Self { groups, recorded, made: made_count, k })
    }

    fn count(&self) -> usize {
        self.groups.iter().map(|group| group.vectors.len()).sum()
    }
}

/// Generates new vectors that are as far from a row as its nearest neighbour is. The rows are
/// spread over the whole segment.
fn between_rows(
    vectors: &Vectors,
    count: usize,
    pool: &ThreadPool,
    cancel: &Cancel,
) -> Result<Vec<Vec<u8>>> {
    let (rows, flat) = (vectors.len() as usize, flat(vectors, pool));
    let count = count.min(rows / 2);
    let query = |scratch: &mut Scratch, number: usize| {
        let row = u32::try_from(number * rows / count).expect("below the rows");
        let search = Search::new(2, 2);
        let found = flat.search(vectors, vectors.row(row), &search, scratch, cancel);
        let found = found.map_err(failed)?.neighbors;
        let nearest = found.iter().find(|neighbor| neighbor.row != row);
        Ok(mirrored(vectors, row, nearest.map_or(row, |nearest| nearest.row)))
    };
    pool.install(|| (0..count).into_par_iter().map_init(Scratch::default, query).collect())
}

/// The queries, and how they are asked.
pub(super) struct Replay<'a> {
    pub(super) column: ColumnId,
    pub(super) queries: &'a Queries,
    pub(super) min_recall: f64,
    pub(super) pool: &'a ThreadPool,
    pub(super) clock: &'a dyn Clock,
    pub(super) cancel: &'a Cancel,
}

/// A way through a segment: the live index, the new one, or comparing with every row.
struct Side<'a> {
    index: &'a Index,
    vectors: &'a Vectors,
    allowed: Option<&'a Bitmap>,
}

/// Queries, and for each one the key of its last true neighbour and the number of true neighbours.
type Asked<'a> = (&'a [Vec<u8>], &'a [(f32, usize)]);

/// The result of one way for some queries: the recall and the total time.
#[derive(Clone, Copy, Default)]
struct Outcome {
    recalls: Recalls,
    time: Duration,
}

/// A side at the effort that some queries need, and what they find there.
struct Way<'a> {
    side: &'a Side<'a>,
    effort: usize,
    recalls: Recalls,
}

impl Replay<'_> {
    /// Measures the live and the new indexes.
    pub(super) fn compare(
        &self,
        segments: &[SealedView],
        shadows: &[Option<Shadow>],
    ) -> Result<[TrialFigures; 2]> {
        let mut sums = [TrialFigures::default(), TrialFigures::default()];
        for (segment, shadow) in segments.iter().zip(shadows) {
            let Some(part) = segment.file.rows.vectors(self.column) else { continue };
            let vectors = &part.vectors;
            let built = [segment.index(self.column), shadow.as_ref().map(Shadow::built)];
            let figures = self.pool.install(|| self.in_turns(segment, vectors, built))?;
            for (sum, of) in sums.iter_mut().zip(figures) {
                if sum.index.is_empty() {
                    sum.index = of.index;
                }
                sum.recall += of.recall / segments.len() as f32;
                sum.bad_answers.below_0_8 += of.bad_answers.below_0_8 / segments.len() as f64;
                sum.bad_answers.below_0_5 += of.bad_answers.below_0_5 / segments.len() as f64;
                sum.query_us += of.query_us;
                sum.bytes += of.bytes;
            }
        }
        Ok(sums)
    }

    /// Measures both indexes of one segment.
    fn in_turns(
        &self,
        segment: &SealedView,
        vectors: &Vectors,
        built: [Option<&BuiltIndex>; 2],
    ) -> Result<[TrialFigures; 2]> {
        let scanned = flat(vectors, self.pool);
        let refs = built.map(|built| built.map(BuiltIndex::index));
        let indexes = [0, 1].map(|at| refs[at].as_deref().unwrap_or(&scanned));
        let mut sums = [Outcome::default(); 2];
        for group in &self.queries.groups {
            let passing = match &group.filter {
                Some(filter) => Some(filter.passing_of_sealed(segment, self.cancel)?.0),
                None => None,
            };
            let allowed = passing.as_deref().or(segment.live.as_deref());
            let side = |index| Side { index, vectors, allowed };
            let outcomes = self.of_group(group, &indexes.map(side), &side(&scanned))?;
            for (sum, outcome) in sums.iter_mut().zip(outcomes) {
                sum.recalls.join(outcome.recalls);
                sum.time += outcome.time;
            }
        }
        let count = self.queries.count().max(1) as f64;
        Ok([0, 1].map(|at| {
            #[expect(clippy::cast_possible_truncation, reason = "a recall is between 0 and 1")]
            let recall =
                if self.queries.count() == 0 { 0.0 } else { sums[at].recalls.mean() as f32 };
            TrialFigures {
                index: params_of(built[at]).to_string(),
                recall,
                bad_answers: sums[at].recalls.bad_answers(),
                query_us: sums[at].time.as_secs_f64() * 1e6 / count,
                bytes: (indexes[at].bytes() + vectors.bytes().len()) as u64,
            }
        }))
    }

    /// Measures both indexes at the efforts that a group of queries needs. If few rows pass a
    /// filter, real searches scan them whatever the index, so the faster way counts.
    fn of_group(
        &self,
        group: &Group,
        sides: &[Side<'_>; 2],
        scanned: &Side<'_>,
    ) -> Result<[Outcome; 2]> {
        let queries = &group.vectors;
        let exact = Recalls::from_iter(queries.iter().map(|_| 1.0));
        if scanned.allowed.is_some_and(|allowed| allowed.count() == 0) {
            return Ok([Outcome { recalls: exact, time: Duration::ZERO }; 2]);
        }
        let truth = self.truth(scanned, queries)?;
        let mut ways = Vec::new();
        for side in sides {
            ways.push(self.effort_for(side, (queries, &truth))?);
        }
        if group.filter.is_some() {
            ways.push(Way { side: scanned, effort: self.queries.k, recalls: exact });
        }
        let outcomes = self.passes(queries, &ways)?;
        let scan = outcomes.get(2).copied();
        Ok([0, 1].map(|at| {
            let faster = scan.filter(|scan| scan.time < outcomes[at].time);
            faster.unwrap_or(outcomes[at])
        }))
    }

    /// Times the ways in turns, one pass at a time.
    fn passes(&self, queries: &[Vec<u8>], ways: &[Way<'_>]) -> Result<Vec<Outcome>> {
        let outcome = |way: &Way<'_>| Outcome { recalls: way.recalls, time: Duration::MAX };
        let mut outcomes: Vec<_> = ways.iter().map(outcome).collect();
        let mut spent = Duration::ZERO;
        for round in 0..ROUNDS[1] {
            if round >= ROUNDS[0] && spent >= ROUNDS_TIME {
                break;
            }
            for (outcome, way) in outcomes.iter_mut().zip(ways) {
                let time = self.pass(way.side, queries, way.effort)?;
                outcome.time = outcome.time.min(time);
                spent += time;
            }
        }
        Ok(outcomes)
    }

    /// The key of the last true neighbour of each query, and how many there are.
    fn truth(&self, scanned: &Side<'_>, queries: &[Vec<u8>]) -> Result<Vec<(f32, usize)>> {
        let truth = queries.par_iter().map_init(Scratch::default, |scratch, query| {
            let found = self.search(scanned, query, self.queries.k, scratch)?.neighbors;
            Ok((found.last().map_or(f32::INFINITY, |last| last.key), found.len()))
        });
        truth.collect()
    }

    /// The smallest effort that reaches the target recall, or else the largest, with its recall.
    fn effort_for<'a>(&self, side: &'a Side<'a>, asked: Asked<'_>) -> Result<Way<'a>> {
        let mut last = Way { side, effort: self.queries.k, recalls: Recalls::default() };
        for effort in self.efforts(&side.index.params()) {
            last = Way { side, effort, recalls: self.recalls(side, asked, effort)? };
            if last.recalls.mean() >= self.min_recall {
                break;
            }
        }
        Ok(last)
    }

    fn efforts(&self, params: &IndexParams) -> Vec<usize> {
        let k = self.queries.k;
        match EffortUnit::of(params) {
            EffortUnit::Nothing => vec![k],
            EffortUnit::Candidates => {
                let efforts = EFFORTS.iter().map(|effort| (effort * k).div_ceil(K));
                efforts.filter(|effort| *effort <= limits::EFFORT_MAX).collect()
            }
            EffortUnit::Lists(lists) => {
                let fewer = LISTS.into_iter().filter(|effort| *effort < lists as usize);
                fewer.chain([lists as usize]).collect()
            }
        }
    }

    fn recalls(&self, side: &Side<'_>, asked: Asked<'_>, effort: usize) -> Result<Recalls> {
        let queries = asked.0.par_iter().zip(asked.1);
        let recalls = queries.map_init(Scratch::default, |scratch, (query, &(bound, count))| {
            let found = self.search(side, query, effort, scratch)?.neighbors;
            let right = found.iter().filter(|neighbor| neighbor.key <= bound).count();
            Ok(right.min(count) as f64 / count.max(1) as f64)
        });
        let recalls: Vec<f64> = recalls.collect::<Result<_>>()?;
        Ok(Recalls::from_iter(recalls))
    }

    /// The time to run all queries in sequence on this thread.
    fn pass(&self, side: &Side<'_>, queries: &[Vec<u8>], effort: usize) -> Result<Duration> {
        let mut scratch = Scratch::default();
        let started = self.clock.now();
        for query in queries {
            let found = self.search(side, query, effort, &mut scratch)?;
            scratch.give_back(found.neighbors);
        }
        Ok(self.clock.now().saturating_duration_since(started))
    }

    fn search(
        &self,
        side: &Side<'_>,
        query: &[u8],
        effort: usize,
        scratch: &mut Scratch,
    ) -> Result<Found> {
        let search = Search { allowed: side.allowed, ..Search::new(self.queries.k, effort) };
        let found = side.index.search(side.vectors, query, &search, scratch, self.cancel);
        found.map_err(failed)
    }
}

/// The index that compares with every row: there is nothing to build.
fn flat(vectors: &Vectors, pool: &ThreadPool) -> Index {
    let (progress, never) = (Progress::default(), Cancel::never());
    Index::build(&IndexParams::Flat, vectors, pool, &progress, &never).expect("nothing to build")
}

fn failed(error: SearchError) -> Error {
    match error {
        SearchError::Stopped(stopped) => Error::from(stopped),
        SearchError::Engine(error) => Error::internal(error.to_string()),
    }
}
