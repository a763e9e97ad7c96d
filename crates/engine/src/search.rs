//! Finding the nearest rows: plan every segment, search them, merge.

mod alike;
mod beside;
mod compare;
mod explain;
mod grouped;
mod memory;
mod pages;
mod partial;
mod partial_index;
mod placed;
mod pooled;
mod portions;
mod range;
mod recall;
mod scanned;
mod together;
mod ways;

pub(crate) use alike::WaitingScans;
pub(crate) use pooled::{EVALUATE_NANOS_MAX, Pool};

use crate::catalogue::LiveCollection;
use crate::explanation::Placement;
use crate::handle::CollectionHandle;
use crate::quotas::QuotaBook;
use crate::request::{Done, QueryHits, Search, SearchAnswer};
use grouped::Grouping;
use pages::Paging;
use partial::Missed;
use pooled::{UNKNOWN_NANOS_MIN, is_spread};
use portions::Portion;
use rayon::prelude::*;
use recall::Farther;
use std::cmp::{Ordering, Reverse};
use std::ops::{Deref, Range};
use std::sync::Arc;
use std::time::Duration;
use vicinal_distance::{Comparer, kernels};
use vicinal_exec::{Permit, Pools};
use vicinal_index::{Index, KeyRange, Neighbor, RowOrder, SearchError, Work};
use vicinal_planner::{Prediction, Recall, RowCost, SearchPlan};
use vicinal_segment::columns::id_ref;
use vicinal_segment::{
    AnswerRoom, Candidate, CompiledFilter, Passing, Scratches, SealedView, SegmentView, Stage,
    Stretch, View, Wanted, Worker, ask_disk, by_distance, fetch, id_of, source, vectors,
};
use vicinal_types::{
    Cancel, ColumnId, Error, ErrorKind, Nearer, Result, Stopped, VectorInput, VectorType, limits,
};

/// A search that passed validation, or one that it is made of.
struct Asked {
    live: Arc<LiveCollection>,
    view: Arc<View>,
    search: Search,
    filter: Option<Arc<CompiledFilter>>,
    grouping: Option<Grouping>,
    paging: Option<Paging>,
    column: ColumnId,
    kind: VectorType,
    /// What comparing with a row of it takes.
    cost: RowCost,
    /// Rows of each query, those included that the answer begins behind.
    k: usize,
    /// Which keys they may have.
    keys: KeyRange,
    /// Query vectors in stored form, one after another.
    queries: bytes::Bytes,
    scratches: Arc<Scratches>,
    pools: Arc<Pools>,
    quotas: Arc<QuotaBook>,
    /// Queries that go over rows together, at most.
    together_max: usize,
    cancel: Cancel,
    missed: Missed,
    farther: Farther,
    room: AnswerRoom,
}

/// A search with a plan for every segment.
struct Prepared {
    asked: Asked,
    /// One for each segment of the view.
    parts: Vec<Part>,
    /// For all queries.
    estimated_nanos: u64,
}

/// What a search does with a segment.
struct Part {
    plan: SearchPlan,
    /// What it is predicted to take a thread,
    nanos: u64,
    /// and of that computing, not waiting for the disk.
    computing_nanos: u64,
    /// What it is expected to find of the nearest rows.
    recall: Recall,
    passing: Passing,
}

impl Part {
    fn new(prediction: &Prediction, passing: Passing) -> Self {
        let Prediction { plan, cost, recall } = *prediction;
        let (nanos, computing_nanos) = (cost.latency_nanos, cost.nanos);
        Self { plan, nanos, computing_nanos, recall, passing }
    }

    /// How many rows the segment is asked for of which `k` are wanted.
    fn k_of(&self, k: usize) -> usize {
        k.min(usize::try_from(self.passing.count).unwrap_or(usize::MAX))
    }
}

impl Deref for Prepared {
    type Target = Asked;

    fn deref(&self) -> &Asked {
        &self.asked
    }
}

/// How the rows of an answer are read and scored.
struct Wish<'a> {
    wanted: Wanted<'a>,
    comparer: Comparer,
}

impl CollectionHandle {
    /// Finds the nearest rows of each query vector. A cheap search runs before
    /// this returns, a dear one on the search pool.
    pub fn search(&self, search: Search, cancel: Cancel, done: Done<SearchAnswer>) {
        let engine = &self.engine;
        let asked = match self.ask(search, cancel) {
            Ok(asked) => asked,
            Err(error) => return done(Err(error)),
        };
        asked.keep_sample();
        let evaluation_nanos = asked.evaluation_nanos();
        let collection = Arc::clone(&asked.live.info);
        if asked.is_for_pool(evaluation_nanos) {
            let place = (&*collection, evaluation_nanos.max(UNKNOWN_NANOS_MIN), Pool::Search(None));
            let devices = engine.devices().cloned();
            let cancel = asked.cancel.clone();
            let run = move |mut permit: Permit, done: Done<_>| match asked.prepare(true) {
                Ok(prepared) => {
                    let beside = prepared.beside(devices.as_ref());
                    let nanos =
                        evaluation_nanos.saturating_add(prepared.pool_nanos(beside.as_ref()));
                    permit.raise(Duration::from_nanos(nanos));
                    prepared.finish(beside, permit, done);
                }
                Err(error) => done(Err(error)),
            };
            return engine.on_pool(place, &cancel, done, run);
        }
        match asked.prepare(false) {
            Err(error) => done(Err(error)),
            Ok(prepared) => {
                let (nanos, inline_nanos_max) =
                    (prepared.estimated_nanos, engine.inline_nanos_max());
                let nanos = (nanos, prepared.shared_nanos());
                match prepared.placement(evaluation_nanos, nanos, inline_nanos_max) {
                    Placement::Inline => done(prepared.run(false)),
                    Placement::Pool | Placement::Spread(_) => engine.spread(prepared, done),
                }
            }
        }
    }

    fn ask(&self, mut search: Search, cancel: Cancel) -> Result<Asked> {
        let (live, engine) = (self.live()?, &self.engine);
        engine.quotas().admit_cpu(&live.info)?;
        let schema = &live.info.spec.schema;
        let (column, kind) = schema.vector_column(&search.vector_column)?;
        Wanted::new(schema, &search.columns)?;
        search.effort.check()?;
        let grouping =
            Grouping::new(schema, &search, || engine.group_texts(limits::MESSAGE_BYTES_MAX))?;
        let count = query_count(&column.name, kind, &search)?;
        let encoded = vectors::encode(&column.name, kind, count, &search.queries)?;
        let view = live.shard()?.view();
        if !search.partial_ok {
            view.check_whole()?;
        }
        let filter = engine.compile(&live, search.filter.as_ref())?.map(Arc::new);
        let (queries, column) = (encoded.bytes, column.id);
        let paging = Paging::new(&live.info, (column, kind), &search, &queries)?;
        let mut keys = range::keys_of(&search, kind.metric())?;
        let mut k = search.k + search.offset;
        if let Some(paging) = &paging {
            k = paging.rows_of_an_index();
            keys.least = keys.least.max(paging.least());
        }
        if let Some(grouping) = &grouping {
            // It passes over groups by itself.
            (k, search.offset) = (grouping.first_rows(), 0);
        }
        let together_max = engine.options().queries_together_max.max(1);
        let is_plain = grouping.is_none() && paging.is_none();
        let together = if is_plain { count.min(together_max) } else { 1 };
        Ok(Asked {
            live,
            view,
            search,
            filter,
            grouping,
            paging,
            column,
            kind,
            cost: RowCost { queries: together as f64, ..engine.machine_profile().row_cost(kind) },
            k,
            keys,
            queries,
            scratches: Arc::clone(engine.scratches()),
            pools: Arc::clone(engine.background().pools()),
            quotas: Arc::clone(engine.quotas()),
            together_max,
            cancel,
            missed: Missed::default(),
            farther: Farther::default(),
            room: engine.room(),
        })
    }
}

/// How many query vectors there are, within the limits.
fn query_count(column: &str, kind: VectorType, search: &Search) -> Result<usize> {
    let (k, k_max) = (search.k, limits::K_MAX);
    if k == 0 || k > k_max {
        return Err(Error::invalid(format!("k {k} is not between 1 and {k_max}")));
    }
    let offset = search.offset;
    if offset > k_max - k {
        return Err(Error::invalid(format!(
            "offset {offset} and k {k} are together more than the limit of {k_max}"
        )));
    }
    let (len, unit) = match &search.queries {
        VectorInput::Packed { element, bytes } => (bytes.len(), element.row_bytes(kind.dim())),
        VectorInput::Floats(floats) => (floats.len(), kind.dim()),
    };
    if len == 0 || !len.is_multiple_of(unit) {
        let (dim, what) = match &search.queries {
            VectorInput::Packed { .. } => (unit, "bytes"),
            VectorInput::Floats(_) => (unit, "floats"),
        };
        return Err(Error::invalid(format!(
            "a query vector of column `{column}` has {dim} {what} ({} dimensions), {len} were sent",
            kind.dim()
        )));
    }
    let (count, max) = (len / unit, limits::QUERIES_MAX);
    if count > max {
        return Err(Error::invalid(format!(
            "{count} queries are more than the limit of {max}; split them"
        )));
    }
    let k = (k + offset) * search.group_by.as_ref().map_or(1, |groups| groups.size);
    let (hits, hits_max) = (count * k, limits::HITS_MAX);
    if hits > hits_max {
        return Err(Error::invalid(format!(
            "{count} queries for {k} rows each, offset included, want {hits} rows, the limit is {hits_max}; split them"
        )));
    }
    Ok(count)
}

impl Asked {
    /// About how long it takes to find the rows that pass.
    fn evaluation_nanos(&self) -> u64 {
        self.filter.as_ref().map_or(0, |filter| filter.estimated_nanos(&self.view))
    }

    /// Evaluates the filter, on the pool all segments at once, and plans each segment.
    fn prepare(self, on_pool: bool) -> Result<Prepared> {
        let count = self.query_count();
        let part = |(at, segment): (usize, &SegmentView)| -> Result<Part> {
            let passing = match self.cancel.check() {
                Ok(()) => self.passing(segment),
                Err(stopped) => Err(stopped.into()),
            };
            let passing = match passing {
                Ok(passing) => passing,
                Err(error) if error.kind() == ErrorKind::Deadline => {
                    self.forgo(Stopped::Deadline, at, count)?;
                    return Ok(Part::new(&Prediction::SKIPPED, Passing::default()));
                }
                Err(error) => return Err(error),
            };
            Ok(Part::new(&self.candidates(segment, &passing).best(), passing))
        };
        let segments = &self.view.segments;
        let parts = if on_pool {
            segments.par_iter().enumerate().map(part).collect::<Result<_>>()?
        } else {
            let mut parts = Vec::with_capacity(segments.len());
            for segment in segments.iter().enumerate() {
                parts.push(part(segment)?);
            }
            parts
        };
        self.keep_filtered_sample(&parts);
        self.weigh_partial_indexes(&parts);
        let per_query: u64 = parts.iter().map(|part| part.nanos).sum();
        let searching = per_query.saturating_mul(count as u64);
        let estimated_nanos = searching.saturating_add(self.columns_nanos());
        Ok(Prepared { asked: self, parts, estimated_nanos })
    }
}

impl Prepared {
    /// What is predicted of the work that several threads may share: of one query what it
    /// computes, of several all, since their waits for the disk need not follow each other.
    fn shared_nanos(&self) -> u64 {
        match self.query_count() {
            1 => self.parts.iter().map(|part| part.computing_nanos).sum(),
            _ => self.estimated_nanos,
        }
    }

    /// Runs the search and charges its quotas with the time of the threads it had.
    fn run(&self, on_pool: bool) -> Result<SearchAnswer> {
        let spread = on_pool && is_spread(self.shared_nanos());
        let threads = if spread { rayon::current_num_threads() } else { 1 };
        self.quotas.charged(&self.live.info, threads, || self.run_all(spread))
    }

    /// Runs the search; spread, its parts are taken by all threads of the pool.
    fn run_all(&self, spread: bool) -> Result<SearchAnswer> {
        let wish = Wish {
            wanted: Wanted::new(&self.live.info.spec.schema, &self.search.columns)?,
            comparer: Comparer::new(self.kind, kernels()),
        };
        let row_bytes = self.kind.row_bytes();
        let count = self.queries.len() / row_bytes;
        let is_plain = self.grouping.is_none() && self.paging.is_none();
        // Where most is scanned, all threads have all queries, each for some of the rows.
        let by_rows = spread && is_plain && count > 1 && self.is_mostly_scanned();
        let threads = if spread && !by_rows { rayon::current_num_threads() } else { 1 };
        let together = if is_plain { self.queries_together(count, threads) } else { 1 };
        let groups = || self.queries.chunks(together * row_bytes);
        let mut computed = 0;
        let mut results = Vec::with_capacity(count);
        let mut add = |(hits, distances)| {
            results.push(hits);
            computed += distances;
        };
        if together > 1 {
            let run = |group| self.run_together(group, &wish, by_rows);
            let answers: Vec<_> = if spread && !by_rows {
                let groups: Vec<_> = groups().collect();
                groups.into_par_iter().map(run).collect::<Result<_, Stopped>>()?
            } else {
                groups().map(run).collect::<Result<_, Stopped>>()?
            };
            answers.into_iter().flatten().for_each(&mut add);
        } else if spread && count > 1 {
            let queries = self.queries.par_chunks_exact(row_bytes);
            let answers = queries.map(|query| self.run_query(query, &wish, false));
            answers.collect::<Result<Vec<_>>>()?.into_iter().for_each(&mut add);
        } else {
            for query in self.queries.chunks_exact(row_bytes) {
                add(self.run_query(query, &wish, spread)?);
            }
        }
        let memory = self.room.check()?;
        let (nearer, report) = (Nearer::of(self.kind.metric()), self.report(computed));
        Ok(SearchAnswer { results, nearer, report, missing: self.missing(), memory })
    }

    /// What is found for a query, and the distances computed.
    fn run_query(&self, query: &[u8], wish: &Wish<'_>, spread: bool) -> Result<(QueryHits, u64)> {
        if let Some(grouping) = &self.grouping {
            return self.run_grouped(query, grouping, wish, spread);
        }
        if let Some(paging) = &self.paging {
            return self.run_page(query, paging, wish, spread);
        }
        if spread {
            let (candidates, distances) = self.nearest_spread(query)?;
            return Ok((self.hits(wish, &candidates), distances));
        }
        self.scratches.with(|worker| {
            let distances = self.nearest(query, worker)?;
            Ok((self.hits(wish, &worker.candidates), distances))
        })
    }

    /// Makes the nearest rows of all segments the candidates, nearest first; the
    /// distances computed.
    fn nearest(&self, query: &[u8], worker: &mut Worker) -> Result<u64, Stopped> {
        let distances =
            self.each_segment_in_turn(worker, |at, worker| self.run_segment(query, at, worker))?;
        self.keep_nearest(&mut worker.candidates);
        Ok(distances)
    }

    /// Lets `run` add what it finds in each segment to the candidates, those with most
    /// rows first; the distances computed.
    fn each_segment_in_turn(
        &self,
        worker: &mut Worker,
        mut run: impl FnMut(usize, &mut Worker) -> Result<u64, Stopped>,
    ) -> Result<u64, Stopped> {
        let mut distances = 0;
        // Within a radius all rows count, however near those of other segments are.
        worker.competes = self.parts.len() > 1 && self.keys == KeyRange::ALL;
        worker.scratch.forget_rivals();
        // Those that are likely to have the nearest rows first: others end the sooner.
        worker.order.clear();
        worker.order.extend(0..self.parts.len());
        worker.order.sort_unstable_by_key(|at| (Reverse(self.parts[*at].passing.count), *at));
        for place in 0..self.parts.len() {
            distances += run(worker.order[place], worker)?;
        }
        Ok(distances)
    }

    /// Leaves the nearest behind the offset, in order.
    fn keep_nearest(&self, candidates: &mut Vec<Candidate>) {
        self.keep_first(candidates);
        candidates.drain(..self.search.offset.min(candidates.len()));
    }

    /// Leaves the `k` nearest, in order.
    fn keep_first(&self, candidates: &mut Vec<Candidate>) {
        candidates.sort_unstable_by(by_distance(&self.view));
        candidates.truncate(self.k);
    }

    /// Which of two equally near rows of a segment comes first.
    fn id_order(&self, segment: usize, a: u32, b: u32) -> Ordering {
        id_of(&self.view, segment, a).cmp(&id_of(&self.view, segment, b))
    }

    /// Adds the nearest rows of a portion to the candidates; the distances computed.
    fn run_portion(
        &self,
        query: &[u8],
        portion: &Portion,
        k: usize,
        worker: &mut Worker,
    ) -> Result<u64, Stopped> {
        let at = portion.segment;
        let part = &self.parts[at];
        let k = part.k_of(k);
        if k == 0 {
            return Ok(0);
        }
        if let Err(stopped) = self.cancel.check() {
            return self.forgo(stopped, at, 1).map(|()| 0);
        }
        worker.found.clear();
        let outcome = match &self.view.segments[at] {
            SegmentView::Memory(memory) => {
                let allowed = part.passing.rows.as_deref();
                self.search_memory(query, memory, allowed, (part.plan, k), worker)
            }
            SegmentView::Sealed(sealed) => {
                self.count_search(sealed);
                match &portion.rows {
                    None => self.search_sealed(query, sealed, (part, k), worker),
                    Some(rows) => self.scan_sealed(query, sealed, rows, (part, k), worker),
                }
            }
        };
        let candidate =
            |found: &Neighbor| Candidate { key: found.key, segment: at, row: found.row };
        // What was found before the deadline counts, if only that is wanted.
        worker.candidates.extend(worker.found.iter().map(candidate));
        outcome.or_else(|stopped| self.forgo(stopped, at, 1).map(|()| 0))
    }

    fn search_sealed(
        &self,
        query: &[u8],
        sealed: &SealedView,
        (part, k): (&Part, usize),
        worker: &mut Worker,
    ) -> Result<u64, Stopped> {
        if let Some(retained) = self.retained(sealed) {
            return self.search_interim(query, retained, (part.plan, k), worker);
        }
        if let Some(nearest) = self.search_index(query, sealed, (part, k), worker)? {
            worker.found.extend_from_slice(&nearest.neighbors);
            worker.scratch.give_back(nearest.neighbors);
            worker.work += nearest.work;
            if nearest.work.is_cut {
                return Err(Stopped::Deadline);
            }
            return Ok(nearest.work.distances);
        }
        self.scan_sealed(query, sealed, &(0..sealed.file.rows.len()), (part, k), worker)
    }

    /// Compares the query with some rows of a file.
    fn scan_sealed(
        &self,
        query: &[u8],
        sealed: &SealedView,
        rows: &Range<u32>,
        (part, k): (&Part, usize),
        worker: &mut Worker,
    ) -> Result<u64, Stopped> {
        let Some(column) = sealed.file.rows.vectors(self.column) else { return Ok(0) };
        let (mut work, allowed) = (Work::default(), part.passing.rows.as_deref());
        let Worker { scratch, top, found, competes, .. } = worker;
        top.reset_among(k, self.keys);
        let some = Stretch { part: column, first_row: 0, rows: rows.clone() };
        let id = |row: u32| id_ref(&sealed.file.rows.ids, row as usize);
        let order = |a, b| id(a).cmp(&id(b));
        let nearest = (k, &mut *top, &order as &RowOrder<'_>);
        let outcome = self.scan_some(query, (&some, allowed), nearest, scratch, &mut work);
        top.settle(&order);
        top.drain_into(found);
        outcome?;
        if *competes {
            scratch.add_rivals(found);
        }
        worker.work += work;
        Ok(work.distances)
    }

    /// The rows of a query's answer; none if there is no room for them, which whoever puts
    /// the answers together looks at.
    fn hits(&self, wish: &Wish<'_>, candidates: &[Candidate]) -> QueryHits {
        let source_of = |found: &Candidate| source(&self.view, found.segment, found.row);
        ask_disk(&wish.wanted, candidates.iter().map(source_of), Stage::Places);
        let sizes = candidates.iter().map(|found| wish.wanted.size(source_of(found)));
        let candidates = if self.room.take(sizes) { candidates } else { &[] };
        let sources = candidates.iter().map(source_of);
        ask_disk(&wish.wanted, sources.clone(), Stage::Contents);
        let scores = candidates.iter().map(|found| wish.comparer.score(found.key)).collect();
        let rows = fetch(&self.live.info.spec.schema, &wish.wanted, sources);
        QueryHits { rows, scores, groups: Vec::new(), next: None }
    }
}

fn count_u32(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}

/// Logs and counts that an engine failed, whose rows are scanned then.
fn go_on_without(error: SearchError, sealed: &SealedView, index: &Index) -> Result<(), Stopped> {
    match error {
        SearchError::Stopped(stopped) => Err(stopped),
        SearchError::Engine(error) => {
            let (segment, params) = (sealed.file.id, index.params());
            tracing::error!(%segment, %params, %error, "scanning instead of the index");
            metrics::counter!("vicinal_search_engine_failures_total").increment(1);
            Ok(())
        }
    }
}
