//! Does the tasks of a round on the shards of this node.

mod dense;
mod examples;
mod fetch;
mod formula;
mod groups;
mod keys;
mod matches;
mod multi;
mod order;
mod places;
mod tally;
mod tenants;
mod vectors;

use std::collections::BTreeSet;
use std::sync::{Arc, OnceLock};

use parking_lot::Mutex;
use vicinal_planner::Recall;
use vicinal_segment::columns::ids_to_array;
use vicinal_segment::{
    AnswerRoom, Cohort, CompiledFilter, Passing, RowKeys, RowNames, SearchMemory, Size, View,
    name_of, source,
};
use vicinal_tier::Fetcher;
use vicinal_types::{Bitmap, Cancel, Error, ErrorKind, Ids, Phase, Result, RowBatch, TenantKey};

use super::forest::{Action, Checked, Forest, NO_FILTER};
use super::format::{self, FoundWords, Place, Reply, Row, Task, Work};
use super::sizes::{name_bytes, text_bytes};
use crate::catalogue::LiveCollection;
use crate::handle::CollectionHandle;
use crate::journal::Journal;
use crate::request::page::FacetValue;
use crate::request::trees::{Highlight, TreeAnswer, TreeExplain, TreeSearch};
use crate::request::{QueryHits, SearchReport};
use crate::resources::Resources;
use crate::resources::far_pool::lost_lines;
use crate::search::Threads;

/// About the time for a row that is scored again, fused or fetched.
const ROW_NANOS: u64 = 300;

/// The least cost of a search with groups, which may have to look at every row.
const GROUPS_NANOS: u64 = 1_500_000;

/// About the memory for looking up one row by its id.
const LOOKUP_BYTES: usize = 96;

/// A checked search with its view of this node's shards.
pub(super) struct PartSearch {
    pub(super) resources: Arc<Resources>,
    pub(super) live: Arc<LiveCollection>,
    pub(super) forest: Arc<Forest>,
    pub(super) cancel: Cancel,
    view: Arc<View>,
    /// The tenants that the view is narrowed to.
    tenants: Option<Vec<TenantKey>>,
    /// Those of the forest, each with the caller's row rule and the expiry of rows.
    filters: Vec<Option<Arc<CompiledFilter>>>,
    rule: Option<Arc<vicinal_filter::RowFilter>>,
    /// The tenants that the rule allows, if it fixes them.
    allowed: Option<Vec<TenantKey>>,
    /// The rows of each segment that pass no filter, or that of the request. All trees share them.
    shared: Vec<[OnceLock<Passing>; 2]>,
    journal: Option<Arc<Journal>>,
    cohort: Cohort,
}

/// One run of a search. It is repeated if far values are missing.
pub(super) struct Attempt<'a> {
    part: &'a PartSearch,
    fetcher: Option<&'a Arc<Fetcher>>,
    threads: Threads,
    /// Rank: a leaf.
    gathered: Mutex<Gathered>,
}

/// What goes into the answer beside the replies.
struct Gathered {
    report: SearchReport,
    missing: BTreeSet<String>,
    /// For each tree, and the room that all of them take.
    fetched: Vec<(RowBatch, Option<Ids>, Vec<Highlight>)>,
    room: Option<AnswerRoom>,
    /// The memory of the highlights.
    marked: Option<SearchMemory>,
}

/// A task with all that it needs.
struct Job<'a> {
    attempt: &'a Attempt<'a>,
    part: &'a PartSearch,
    view: &'a Arc<View>,
    task: &'a Task,
    stage: &'a Checked,
    /// The rows that are wanted.
    depth: usize,
    threads: Threads,
}

impl PartSearch {
    pub(super) fn new(
        handle: &CollectionHandle,
        search: TreeSearch,
        cancel: Cancel,
    ) -> Result<Self> {
        let (live, resources) = (handle.live_part()?, Arc::clone(handle.resources()));
        resources.quotas.admit_cpu(&live.info)?;
        let memory = resources.search_memory(&search.common, cancel.clone());
        let forest = Arc::new(Forest::new(handle, &live.info, search, memory)?);
        let tenants::Seen { view, filters, tenants } =
            tenants::seen(handle, &live, &forest, &cancel)?;
        let shared = vec![Default::default(); view.segments.len()];
        let (rule, journal) = (handle.terms.rule.clone(), handle.terms.journal.clone());
        let allowed = handle.fixed_keys(None);
        Ok(Self {
            resources,
            live,
            forest,
            cancel,
            view,
            tenants,
            filters,
            rule,
            allowed,
            shared,
            journal,
            cohort: handle.terms.cohort,
        })
    }

    /// About the time of all rounds. The first tree stands for the others.
    pub(super) fn estimated_nanos(&self) -> Result<u64> {
        let mut nanos = self.forest.grouping.as_ref().map_or(0, |_| GROUPS_NANOS);
        let of_filter = |at: usize| {
            self.filters[at].as_ref().map_or(0, |filter| filter.estimated_nanos(&self.view))
        };
        for stage in &self.forest.stages[self.forest.trees[0].clone()] {
            nanos += ROW_NANOS * stage.depth as u64;
            nanos += if stage.filter == self.forest.filter { 0 } else { of_filter(stage.filter) };
            let search_nanos =
                self.dense_nanos(stage)? + self.keys_nanos(stage)? + self.multi_nanos(stage);
            nanos += examples::examples_nanos(stage, search_nanos) + self.shaping_nanos(stage);
        }
        Ok((nanos + self.highlight_nanos() + self.matches_nanos()?)
            .saturating_mul(self.forest.trees.len() as u64)
            .saturating_add(of_filter(self.forest.filter)))
    }

    /// About the time of a stage, if it has a formula or chooses diverse rows.
    fn shaping_nanos(&self, stage: &Checked) -> u64 {
        let rows: usize = stage.inputs.iter().map(|at| self.forest.stages[*at].depth).sum();
        if let Action::Diverse(diverse) = &stage.action {
            // Bringing a vector to length 1 takes about as long as 16 products.
            let products = rows * (stage.depth.min(rows) + 16);
            return (products * (8 + diverse.kind.dim() / 8)) as u64;
        }
        let Action::Formula(formula) = &stage.action else { return 0 };
        rows as u64 * formula.checked.row_nanos()
    }

    /// Whether it may read far values. Postings are always near.
    pub(super) fn may_need_store(&self) -> bool {
        let is_dense =
            |stage: &Checked| matches!(stage.action, Action::Dense { .. } | Action::Diverse(_));
        (self.view.has_far() || self.live.info.spec.tiering.is_far())
            && (self.forest.fetches() || self.forest.stages.iter().any(is_dense))
    }

    pub(super) fn lap(&self, phase: Phase) {
        self.journal.iter().for_each(|journal| journal.lap(phase));
    }

    /// The view that the rows of some tasks have their places in. Rows that came without one are
    /// looked up, and dropped unless they are here and the caller may still find them.
    fn view_for(&self, tasks: &mut [Task]) -> Result<Arc<View>> {
        let rows = || tasks.iter().filter(|task| task.work.is_by_id()).flat_map(|task| &task.rows);
        if rows().all(|row| row.place.is_some()) {
            return Ok(Arc::clone(&self.view));
        }
        let memory = self.forest.memory.another();
        memory.take(rows().map(|row| LOOKUP_BYTES + name_bytes(&row.id)).sum())?;
        let (ids, keys) = (self.forest.ids(rows()), self.forest.keys(rows()));
        if keys.as_ref().is_some_and(|keys| keys.len() != ids.len()) {
            return Err(format::unfit());
        }
        let keys = keys.as_ref().map(ids_to_array);
        let names =
            RowNames { ids: &ids, keys: keys.as_ref().map_or(RowKeys::None, RowKeys::Each) };
        let (view, mut found) = self.live.shards.locate(names, self.forest.common.partial_ok)?;
        // This view has all tenants, and the filters may not test the key.
        let seen = if tasks[0].work == Work::Look { &self.allowed } else { &self.tenants };
        found.retain(|row| tenants::is_among(names.get(row.asked), seen.as_deref()));
        let places = Vec::from_iter(found.iter().map(|row| (row.segment, row.row)));
        let is_unfiltered = matches!(tasks[0].work, Work::Judge | Work::Look);
        let filter = &self.filters[if is_unfiltered { NO_FILTER } else { self.forest.filter }];
        let passing = filter
            .as_ref()
            .map(|filter| self.passing_places(filter, &view, &places))
            .transpose()?;
        let mut rows = Vec::from_iter(tasks.iter_mut().flat_map(|task| &mut task.rows));
        rows.iter_mut().for_each(|row| row.place = None);
        for (at, (found, place)) in (0..).zip(found.iter().zip(places)) {
            rows[found.asked].place =
                passing.as_ref().is_none_or(|rows| rows.contains(at)).then_some(place);
        }
        tasks.iter_mut().for_each(|task| task.rows.retain(|row| row.place.is_some()));
        Ok(view)
    }
}

impl<'a> Attempt<'a> {
    pub(super) fn new(
        part: &'a PartSearch,
        fetcher: Option<&'a Arc<Fetcher>>,
        threads: Threads,
    ) -> Self {
        let segments = u32::try_from(part.view.segments.len()).unwrap_or(u32::MAX);
        let report =
            SearchReport { segments, recall: Some(Recall::EXACT), ..SearchReport::default() };
        let gathered = Gathered {
            report,
            missing: BTreeSet::new(),
            fetched: Vec::new(),
            room: None,
            marked: None,
        };
        Self { part, fetcher, threads, gathered: Mutex::new(gathered) }
    }

    /// The replies to the tasks of one round.
    pub(super) fn answer(&self, mut tasks: Vec<Task>) -> Result<Vec<Reply>> {
        let (part, view) = (self.part, &self.part.view_for(&mut tasks)?);
        if self.fetcher.is_none() && view.has_far() && !part.view.has_far() {
            return Err(Error::unavailable(
                "the collection's tier changed during the search; try again",
            ));
        }
        for FoundWords { stage, is_found } in tasks.iter().flat_map(|task| &task.found_words) {
            let text = part.forest.stages.get(*stage).and_then(Checked::text);
            let (recipe, text) = text.ok_or_else(format::unfit)?;
            text.spare(recipe, is_found, &part.forest.memory)?;
            part.forest.memory.check_time()?;
        }
        if tasks.first().is_some_and(|task| task.work == Work::Fetch) {
            return self.fetch(view, tasks).inspect(|_| part.lap(Phase::Columns));
        }
        if tasks.first().is_some_and(|task| matches!(task.work, Work::Look | Work::Vectors)) {
            let began = part.resources.clock.now();
            let mut replies = self.read_vectors(view, tasks)?;
            let took = part.resources.clock.now().saturating_duration_since(began);
            let nanos = took.as_nanos().try_into().unwrap_or(u64::MAX);
            replies.iter_mut().for_each(|reply| reply.nanos = nanos);
            part.lap(Phase::Columns);
            return Ok(replies);
        }
        let threads = if tasks.len() < self.threads.count() { self.threads } else { Threads::One };
        let memory = part.forest.memory.another();
        let replies = self.threads.map(tasks.len(), |at| {
            memory.check_time()?;
            let task = &tasks[at];
            let stage = part.forest.stages.get(task.stage).ok_or_else(format::unfit)?;
            let began = part.forest.explain.as_ref().map(|_| part.resources.clock.now());
            if task.words.is_some() && task.words != part.forest.words_hash(task) {
                return Err(Error::unavailable(
                    "the text index changed during the search; try again",
                ));
            }
            let depth = task.depth.unwrap_or(stage.depth);
            let reply = Job { attempt: self, part, view, task, stage, depth, threads }.run()?;
            memory.take(reply.memory_bytes())?;
            let took =
                began.map(|began| part.resources.clock.now().saturating_duration_since(began));
            Ok(Reply {
                nanos: took.unwrap_or_default().as_nanos().try_into().unwrap_or(u64::MAX),
                ..reply
            })
        });
        part.lap(Phase::Search);
        replies
    }

    /// Adds the columns, highlights and figures to an answer.
    pub(super) fn complete(self, mut answer: TreeAnswer) -> Result<TreeAnswer> {
        let Gathered { mut report, mut missing, fetched, mut room, marked: _marked } =
            self.gathered.into_inner();
        missing
            .extend(self.fetcher.iter().flat_map(|fetcher| lost_lines(&self.part.view, fetcher)));
        report.recall.take_if(|_| !missing.is_empty() || !self.part.view.damaged.is_empty());
        report.far =
            self.fetcher.filter(|_| self.part.view.has_far()).map(|fetcher| fetcher.work());
        for (at, (rows, keys, highlights)) in fetched.into_iter().enumerate() {
            answer.highlights.push(highlights);
            match answer.found.results.get_mut(at) {
                Some(hits) => hits.rows = rows,
                None => answer.found.results.push(QueryHits {
                    scores: vec![0.0; rows.ids.len()],
                    rows,
                    keys,
                    groups: Vec::new(),
                    next: None,
                }),
            }
        }
        for facet in answer.matches.iter().flatten().flat_map(|matches| &matches.facets) {
            let room = room.get_or_insert_with(|| self.part.resources.room());
            if !room.take(facet.values.iter().map(|(value, _)| least_size(value))) {
                break;
            }
        }
        answer.found.memory = room.map(|room| room.check()).transpose()?.unwrap_or_default();
        (answer.found.report, answer.found.missing) = (report, Vec::from_iter(missing));
        self.part.lap(Phase::Merge);
        Ok(answer)
    }

    /// Whether the far values of a segment cannot be read.
    fn is_lost(&self, view: &View, at: usize) -> bool {
        self.fetcher
            .zip(view.segments[at].far())
            .is_some_and(|(fetcher, far)| fetcher.loss(&far.pack).is_some())
    }

    /// Adds the figures of one stage.
    fn note(&self, report: SearchReport, missing: Vec<String>) {
        let Gathered { report: all, missing: lines, .. } = &mut *self.gathered.lock();
        all.distances += report.distances;
        all.scanned_segments = all.scanned_segments.max(report.scanned_segments);
        all.passing_rows = all.passing_rows.max(report.passing_rows);
        all.recall = all.recall.zip(report.recall).map(|(all, own)| all.weaker(own));
        lines.extend(missing);
    }
}

/// The least that a value of a facet takes in a message, with the keys and lengths of its fields.
fn least_size(value: &FacetValue) -> Size {
    Size::of_bytes(6 + if let FacetValue::Value(value) = value { text_bytes(value) } else { 0 })
}

impl Job<'_> {
    fn run(&self) -> Result<Reply> {
        match self.task.work {
            Work::Count | Work::Spell => self.count(),
            Work::Find | Work::Refill => self.search(None),
            Work::Score => self.search(Some(self.among()?)),
            Work::Judge => {
                let among = self.among()?;
                let passes =
                    self.task.rows.first().map(|_| among.iter().any(|rows| rows.count > 0));
                Ok(Reply { passes, summands: self.summands()?, ..self.search(Some(among))? })
            }
            Work::Group => {
                let mut rows = self.task.rows.clone();
                self.give_keys(&mut rows)?;
                Ok(Reply { rows, ..Reply::default() })
            }
            Work::Sift => {
                let rows = self.passing_rows()?.into_iter().map(|(row, _)| row.clone()).collect();
                Ok(Reply { rows, ..Reply::default() })
            }
            Work::Order => self.search(None),
            Work::Tally | Work::TallyRows => self.tally(),
            Work::Look | Work::Vectors | Work::Fetch | Work::Tie | Work::Rest | Work::GroupRest => {
                Err(format::unfit())
            }
        }
    }

    /// Finds the stage's best rows, among all that pass or among those given for each segment.
    fn search(&self, among: Option<Vec<Passing>>) -> Result<Reply> {
        match &self.stage.action {
            _ if self.stage.examples.is_some() => self.search_examples(among),
            Action::Dense { .. } => self.search_dense(among),
            Action::Sparse(..) | Action::Text(..) => self.search_keys(among.as_deref()),
            Action::Multi(query, effort) => self.search_multi(query, *effort, among.as_deref()),
            Action::Formula(formula) => self.score_by(formula),
            Action::Order(order) => self.order(order, among.as_deref()),
            Action::Fuse(_) | Action::Diverse(_) | Action::Rerank(_) => Ok(Reply::default()),
        }
    }

    /// Whether the task wants groups and not rows.
    fn is_grouped(&self) -> bool {
        let Task { work, is_loose, .. } = self.task;
        self.stage.is_top && self.part.forest.grouping.is_some() && !work.is_by_id() && !is_loose
    }

    /// The number of the filter that the task's rows must pass.
    fn filter(&self) -> usize {
        if self.task.is_loose { self.stage.loose } else { self.stage.filter }
    }

    fn is_only_planned(&self) -> bool {
        self.part.forest.explain == Some(TreeExplain::Plan)
    }

    /// The bound on scores. A row that is judged gets its score in any case.
    fn radius(&self) -> Option<f32> {
        self.stage.radius.filter(|_| self.task.work != Work::Judge)
    }

    /// The rows of a segment that pass the filter of this number.
    fn passing(&self, filter: usize, at: usize) -> Result<Passing> {
        let (part, segment) = (self.part, &self.view.segments[at]);
        let Some(compiled) = &part.filters[filter] else { return Ok(Passing::live(segment)) };
        let shared =
            Arc::ptr_eq(self.view, &part.view).then(|| part.shared[at].get(filter)).flatten();
        if let Some(known) = shared.and_then(OnceLock::get) {
            return Ok(known.clone());
        }
        part.lap(Phase::Search);
        let passing = compiled.passing(segment, &part.cancel)?;
        part.lap(Phase::Filter);
        Ok(match shared {
            Some(shared) => shared.get_or_init(|| passing).clone(),
            None => passing,
        })
    }

    /// For each segment, the task's rows that pass the stage's filter.
    fn among(&self) -> Result<Vec<Passing>> {
        Ok(self.sets_of(self.passing_rows()?.into_iter().map(|(_, place)| place)))
    }

    /// The same rows in the task's order, with their places.
    fn passing_rows(&self) -> Result<Vec<(&Row, Place)>> {
        let rows = self.task.rows.iter().filter_map(|row| Some((row, row.place?)));
        let places = Vec::from_iter(rows.clone().map(|(_, place)| place));
        // Within one view, the inputs have had the same filter.
        let is_known = self.task.work == Work::Score
            && !self.stage.inputs.is_empty()
            && Arc::ptr_eq(self.view, &self.part.view);
        let filter = self.part.filters[self.filter()].as_ref().filter(|_| !is_known);
        let passing = filter
            .map(|filter| self.part.passing_places(filter, self.view, &places))
            .transpose()?;
        let passes = |at: u32| passing.as_ref().is_none_or(|rows| rows.contains(at));
        Ok((0..).zip(rows).filter(|(at, _)| passes(*at)).map(|(_, row)| row).collect())
    }

    /// Some places as a set for each segment.
    fn sets_of(&self, places: impl Iterator<Item = Place>) -> Vec<Passing> {
        let mut sets = vec![None; self.view.segments.len()];
        for (segment, row) in places {
            let empty = || Bitmap::new(self.view.segments[segment].row_count() as usize);
            sets[segment].get_or_insert_with(empty).insert(row);
        }
        let passing = |rows| Passing::some(Arc::new(rows), None);
        sets.into_iter().map(|rows| rows.map(passing).unwrap_or_default()).collect()
    }

    /// Does some work on a segment. A partial answer goes without it once the deadline has come.
    fn in_time<T>(&self, at: usize, work: impl FnOnce() -> Result<T>) -> Result<Option<T>> {
        let (forest, segment) = (&self.part.forest, &self.view.segments[at]);
        let takes_partial =
            forest.common.partial_ok && forest.grouping.is_none() && forest.paging.is_none();
        if segment.live_count() == 0 {
            return Ok(None);
        }
        match self.part.cancel.check().map_err(Error::from).and_then(|()| work()) {
            Err(error)
                if takes_partial
                    && matches!(error.kind(), ErrorKind::Deadline | ErrorKind::Unavailable) =>
            {
                let line = format!(
                    "segment {} of shard {} is left out: {error}",
                    segment.id(),
                    segment.shard()
                );
                self.attempt.gathered.lock().missing.insert(line);
                Ok(None)
            }
            outcome => outcome.map(Some),
        }
    }

    fn row(&self, (segment, row): Place, score: f32) -> Row {
        let name = name_of(self.view, segment, row).to_name();
        Row::new(name, score, Arc::ptr_eq(self.view, &self.part.view).then_some((segment, row)))
    }

    /// Notes the group of each row. The copies of their texts count against the search's budget.
    fn give_keys(&self, rows: &mut [Row]) -> Result<()> {
        let grouping = self.part.forest.grouping.as_ref().ok_or_else(format::unfit)?;
        for row in rows {
            let (segment, at) = row.place.ok_or_else(format::unfit)?;
            let source = source(self.view, segment, at);
            grouping.check_time(source, &self.part.cancel)?;
            let key = grouping.key(source);
            grouping.texts.hold(key.text_bytes())?;
            row.key = key.value();
        }
        Ok(())
    }
}
