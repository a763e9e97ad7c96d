//! Leads a search through its rounds. Statistics are added up and stages are fused here alone, so
//! the answer does not depend on how the rows are spread.

mod answer;
mod depth;
mod diverse;
mod examples;
mod formula;
mod groups;
mod page;
mod rerank;
mod rest;
mod sift;
mod tasks;

use std::collections::HashSet;
use std::sync::Arc;

use vicinal_postings::Statistics;
use vicinal_segment::{RowName, SearchMemory};
use vicinal_storage::Bug;
use vicinal_types::Result;
use vicinal_types::limits::ROUND_VECTOR_BYTES_MAX;

use self::rest::Rest;
use self::sift::Sifting;
use super::forest::{Action, Checked, Forest, Role, Ticks};
use super::format::{self, Queries, Reply, Row, Tally, Task, Terms, Work};
use super::fusion::fuse;
use super::sizes::{plans_bytes, rows_bytes, tallies_bytes};
use crate::request::HitGroup;
use crate::request::trees::{FuseMethod, StageSegment, TreeExplain};

/// How often a tree begins anew because a hit was gone when its columns were fetched. After that,
/// such hits are left out.
const BEGINNINGS_MAX: usize = 3;

/// A list of rows keeps room for so many more, since giving it back would take a copy.
const SPARE_ROWS: usize = 4;

/// The state of a search between its rounds.
pub struct Rounds {
    forest: Arc<Forest>,
    /// One for each stage.
    states: Vec<State>,
    /// The memory of each state.
    held: Vec<SearchMemory>,
    /// That of the tasks of the round that is under way, and after the last one that of the answer.
    memory: SearchMemory,
    /// For each stage, the factor by which its depth has grown.
    factors: Vec<usize>,
    /// The tasks of the round that is under way.
    asked: Vec<(usize, Work)>,
    beginnings: usize,
    /// Whether the last round has been asked for.
    is_ending: bool,
}

#[derive(Default)]
struct State {
    /// What it waits for. None once its rows are final.
    due: Option<Work>,
    statistics: Statistics,
    /// Best first.
    rows: Vec<Row>,
    /// Rows that may follow the ranked ones: those of a fusion beyond its depth, or the first of a text. For a
    /// top stage, all that wait for their groups.
    beyond: Vec<Row>,
    /// Of a top stage whose ranked rows do not fill the page.
    rest: Option<Rest>,
    sifting: Sifting,
    /// Hits whose columns could not be fetched.
    gone: HashSet<RowName>,
    segments: Vec<StageSegment>,
    nanos: u64,
    /// The reply about the row of an EXPLAIN.
    judged: Reply,
    /// That row with its last score, if diverse rows were chosen and it was among the candidates.
    weighed: Option<(Row, Terms)>,
    /// What its examples have become.
    queries: Option<Queries>,
    /// Whether rows beyond its depth may tie with its last one.
    has_cut_tie: bool,
    /// Of a top stage: the counts of the matches, and the works that have been asked for them.
    tallies: Vec<Tally>,
    tallied: Vec<Work>,
}

impl Rounds {
    pub(super) fn new(forest: Arc<Forest>) -> Result<Self> {
        let empty = |_| {
            let memory = forest.memory.another();
            memory.take(size_of::<State>()).map(|()| memory)
        };
        let held = (0..forest.stages.len()).map(empty).collect::<Result<_>>()?;
        let memory = forest.memory.another();
        let states = forest.stages.iter().map(|stage| State::new(&forest, stage)).collect();
        let factors = vec![1; forest.stages.len()];
        Ok(Self {
            forest,
            states,
            held,
            memory,
            factors,
            asked: Vec::new(),
            beginnings: 1,
            is_ending: false,
        })
    }

    /// The next round, for all parts. None if the search can be [finished](Self::finish).
    ///
    /// # Errors
    /// If a part has sent something that is no key of a group, or if examples make no query.
    pub fn ask(&mut self) -> Result<Option<Vec<u8>>> {
        let Some(mut tasks) = self.next_tasks()? else { return Ok(None) };
        tasks.iter_mut().for_each(|task| task.words = self.forest.words_hash(task));
        format::encode(&tasks, &self.memory).map(Some)
    }

    /// Takes the replies of all parts to that round.
    ///
    /// # Errors
    /// `Unavailable` if one does not fit. `NotFound` for a missing example.
    pub fn hear(&mut self, replies: &[&[u8]]) -> Result<()> {
        self.memory.set(0)?;
        let parts = replies.iter().map(|bytes| format::decode(bytes, &self.memory));
        let parts = parts.collect::<Result<_>>()?;
        self.take(parts)
    }

    /// An empty share of the search's budget, for what its carrier keeps.
    pub fn memory(&self) -> SearchMemory {
        self.memory.another()
    }

    /// Charges what a stage holds now, and looks at the deadline.
    fn recount(&mut self, at: usize) -> Result<()> {
        let state = &mut self.states[at];
        state.rows.shrink_to(state.rows.len() + SPARE_ROWS);
        self.held[at].set(state.memory_bytes())?;
        self.memory.check_time()
    }

    /// Does what needs no part, and notes what the stages wait for.
    fn note_works(&mut self) -> Result<()> {
        for (at, stage) in Arc::clone(&self.forest).stages.iter().enumerate() {
            if !stage.inputs.is_empty() {
                self.memory.check_time()?;
            }
            if self.states[at].due == Some(Work::Look)
                && stage.examples.as_ref().is_some_and(|examples| examples.rows().is_empty())
            {
                self.take_examples(at, Vec::new())?;
                self.recount(at)?;
            }
            let has_inputs = stage.inputs.iter().all(|input| self.states[*input].due.is_none());
            if matches!(self.states[at].due, Some(Work::Score | Work::Vectors | Work::Order)) {
                match stage.action {
                    _ if !has_inputs => continue,
                    Action::Fuse(_) if self.ask_for_ties(stage) => continue,
                    Action::Fuse(method) => {
                        self.keep(at, self.fused(stage, method), Work::Score, 1)
                    }
                    Action::Rerank(_) => self.keep(at, self.reranked(stage), Work::Score, 1),
                    Action::Dense { .. }
                    | Action::Sparse(..)
                    | Action::Multi(..)
                    | Action::Text(..)
                    | Action::Formula(_)
                    | Action::Order(_)
                    | Action::Diverse(_) => {}
                }
                self.recount(at)?;
            }
            if stage.ticks == Ticks::Sift && self.states[at].due.is_none() {
                self.sift(at)?;
            }
            self.asked.extend(self.states[at].due.map(|work| (at, work)));
        }
        Ok(())
    }

    pub(super) fn next_tasks(&mut self) -> Result<Option<Vec<Task>>> {
        self.asked.clear();
        self.note_works()?;
        while self.asked.is_empty() && !self.is_ending && (self.deepen()? || self.add_rests()?) {
            self.note_works()?;
        }
        self.put_off_later_works();
        self.ask_for_tallies();
        if self.asked.is_empty() && !std::mem::replace(&mut self.is_ending, true) {
            let stages = self.forest.stages.iter().enumerate();
            if matches!(self.forest.explain, Some(TreeExplain::Why(_))) {
                self.asked.extend(stages.map(|(at, _)| (at, Work::Judge)));
            } else if self.forest.fetches() {
                self.asked.extend(
                    stages.filter(|(_, stage)| stage.is_top).map(|(at, _)| (at, Work::Fetch)),
                );
            }
        }
        let tasks = self.asked.iter().map(|&(stage, work)| {
            let task = self.task(stage, work)?;
            self.memory.take(task.memory_bytes()).map(|()| task)
        });
        (!self.asked.is_empty()).then(|| tasks.collect()).transpose()
    }

    /// Keeps the works that are asked for in the next round.
    fn put_off_later_works(&mut self) {
        let (turn, mut bytes) = (self.asked.iter().map(|(_, work)| work.turn()).min(), 0);
        self.asked.retain(|(_, work)| Some(work.turn()) == turn);
        self.asked.retain(|&(at, work)| {
            let stage = &self.forest.stages[at];
            if let (Work::Vectors, Action::Diverse(diverse)) = (work, &stage.action) {
                bytes += self.states[stage.inputs[0]].rows.len() * diverse.kind.row_bytes();
            }
            bytes <= ROUND_VECTOR_BYTES_MAX
        });
    }

    /// Takes one list of replies from each part.
    pub(super) fn take(&mut self, parts: Vec<Vec<Reply>>) -> Result<()> {
        // The tasks are done, and what stays of the replies is charged to their stages.
        self.memory.set(0)?;
        let mut parts = Vec::from_iter(parts.into_iter().map(Vec::into_iter));
        let may_begin_again = self.beginnings < BEGINNINGS_MAX;
        for (at, work) in std::mem::take(&mut self.asked) {
            let mut replies = parts.iter_mut().map(|of| of.next().ok_or_else(format::unfit));
            let mut all = replies.next().transpose()?.unwrap_or_default();
            all.rows.iter_mut().for_each(|row| row.part = 0);
            for (part, reply) in (1..).zip(replies) {
                add(&mut all, part, reply?);
            }
            let (state, stage) = (&mut self.states[at], &self.forest.stages[at]);
            state.nanos += if work == Work::Judge { 0 } else { all.nanos };
            match work {
                Work::Look => self.take_examples(at, all.rows)?,
                Work::Vectors => self.diversify(at, all.rows)?,
                Work::Spell => self.take_spelled(at, &all.statistics)?,
                Work::Count => {
                    (state.statistics, state.due) =
                        (all.statistics, first_work(&self.forest, stage))
                }
                Work::Tally | Work::TallyRows => state.tallies.append(&mut all.tallies),
                Work::Tie => self.add_ties(at, all.rows),
                Work::Order | Work::Score if stage.is_order() => {
                    self.take_ordered(at, all.rows, work)
                }
                Work::Find | Work::Score | Work::Order => {
                    state.segments = all.segments;
                    self.keep(at, all.rows, work, parts.len());
                }
                Work::Refill => {
                    // The groups that were not asked for keep their rows.
                    let ids: HashSet<_> = all.rows.iter().map(|row| row.id.clone()).collect();
                    all.rows.extend(state.rows.drain(..).filter(|row| !ids.contains(&row.id)));
                    self.keep(at, all.rows, work, 1);
                }
                Work::Group | Work::Sift if stage.ticks == Ticks::Sift => {
                    self.take_sifted(at, all.rows)
                }
                Work::Rest => self.take_rest(at, all.rows),
                Work::GroupRest => self.take_groups_of_rest(at, all.rows),
                Work::Group | Work::Sift => self.keep(at, all.rows, work, 1),
                Work::Fetch => self.note_fetched(at, &all.rows, may_begin_again)?,
                Work::Judge => state.judged = all,
            }
            if matches!(work, Work::Find | Work::Refill) && parts.len() > 1 {
                self.settle_groups(at)?;
            }
            self.recount(at)?;
        }
        Ok(())
    }

    /// Takes the typos off the words that rows have.
    fn take_spelled(&mut self, at: usize, exact: &Statistics) -> Result<()> {
        let (recipe, text) = self.forest.stages[at].text().ok_or_else(format::unfit)?;
        let is_found = Vec::from_iter(exact.word_rows.iter().map(|rows| *rows > 0));
        if is_found.contains(&true) {
            text.spare(recipe, &is_found, &self.forest.memory)?;
        }
        self.states[at].due = Some(Work::Count);
        Ok(())
    }

    /// Keeps the best of the rows that some work has brought from so many parts.
    fn keep(&mut self, at: usize, mut rows: Vec<Row>, work: Work, part_count: usize) {
        let depth = self.depth(at);
        let (state, stage) = (&mut self.states[at], &self.forest.stages[at]);
        rows.retain(|row| stage.reaches(row.score()));
        rows.sort_unstable_by(|a, b| stage.order(a, b));
        let is_grouped = stage.is_top && stage.ticks != Ticks::Sift;
        let groups = self.forest.common.group_by.as_ref().filter(|_| is_grouped);
        state.due = match (groups, work) {
            (Some(_), Work::Score) => Some(Work::Group),
            // A group may have more rows in a part where it is not among the best.
            (Some(groups), Work::Find) if part_count > 1 && groups.size > 1 => Some(Work::Refill),
            (Some(_), _) => None,
            (None, _) => {
                state.has_cut_tie = depth::cuts_tie(stage, &rows, depth);
                if self.forest.rules.has_rest
                    && !stage.is_top
                    && matches!(stage.action, Action::Fuse(_))
                {
                    state.beyond = rows.split_off(depth.min(rows.len()));
                }
                rows.truncate(depth);
                None
            }
        };
        state.rows = rows;
    }

    fn fused(&self, stage: &Checked, method: FuseMethod) -> Vec<Row> {
        let inputs =
            stage.inputs.iter().map(|at| (&self.forest.stages[*at], &self.states[*at].rows[..]));
        if Bug::FusedByPart.is(self.forest.bug) {
            let mut lists = Vec::from_iter(inputs.map(|(stage, rows)| (stage, rows.to_vec())));
            lists.iter_mut().for_each(|(_, rows)| rows.sort_by_key(|row| row.part));
            let by_part = lists.iter().flat_map(|(stage, rows)| {
                rows.chunk_by(|a, b| a.part == b.part).map(|rows| (*stage, rows))
            });
            return fuse(method, by_part);
        }
        fuse(method, inputs)
    }

    /// The rows of a top stage that are its answer, and their groups.
    fn hits(&self, top: usize) -> Result<(Vec<&Row>, Vec<HitGroup>)> {
        let (common, State { rows, gone, .. }) = (&self.forest.common, &self.states[top]);
        let is_there = |row: &&Row| !gone.contains(&row.id);
        if !self.forest.has_hits() {
            return Ok((Vec::new(), Vec::new()));
        } else if let Some(pass) = self.forest.first_pass.filter(|_| common.group_by.is_some()) {
            let places = self.to_score(top, pass.rows)?.into_iter();
            return Ok((places.map(|at| &rows[at]).filter(is_there).collect(), Vec::new()));
        } else if common.group_by.is_none() {
            return Ok((
                rows.iter().skip(common.offset).take(common.k).filter(is_there).collect(),
                Vec::new(),
            ));
        }
        let places = self.grouped(top, common.offset)?.into_iter();
        let hits = Vec::from_iter(places.map(|at| &rows[at]).filter(is_there));
        let groups = hits
            .chunk_by(|a, b| a.key == b.key)
            .map(|rows| HitGroup { key: rows[0].key.clone(), rows: rows.len() })
            .collect();
        Ok((hits, groups))
    }

    fn begin_again(&mut self, tree: usize) {
        for at in self.forest.trees[tree].clone() {
            self.states[at] = State::new(&self.forest, &self.forest.stages[at]);
        }
    }

    /// Begins a tree anew if some of its hits were not fetched, or leaves these out.
    fn note_fetched(&mut self, top: usize, fetched: &[Row], may_begin_again: bool) -> Result<()> {
        let (hits, _) = self.hits(top)?;
        if hits.len() == fetched.len() {
            return Ok(());
        }
        if may_begin_again {
            self.begin_again(self.forest.tree_of(top));
            self.beginnings += usize::from(std::mem::take(&mut self.is_ending));
        } else {
            let there: HashSet<_> = fetched.iter().map(|row| &row.id).collect();
            self.states[top].gone =
                hits.iter().map(|row| &row.id).filter(|id| !there.contains(id)).cloned().collect();
        }
        Ok(())
    }
}

impl State {
    /// It names all fields, so a new one does not compile until it is counted.
    fn memory_bytes(&self) -> usize {
        let Self {
            statistics,
            rows,
            beyond,
            sifting,
            gone,
            segments,
            judged,
            queries,
            tallies,
            due: _,
            nanos: _,
            weighed: _,
            has_cut_tie: _,
            tallied: _,
            rest: _,
        } = self;
        let examples = queries.iter().flat_map(|all| all.positive.iter().chain(&all.negative));
        size_of::<Self>()
            + size_of_val(&statistics.word_rows[..])
            + rows_bytes(rows)
            + rows_bytes(beyond)
            + rows_bytes(sifting.unsifted().unwrap_or_default())
            + gone.len() * size_of::<RowName>()
            + plans_bytes(segments)
            + (judged.memory_bytes() - size_of::<Reply>())
            + examples.map(|vector| vector.0.len()).sum::<usize>()
            + tallies_bytes(tallies)
    }

    fn new(forest: &Forest, stage: &Checked) -> Self {
        let statistics = forest.cursor().map(|cursor| cursor.statistics.clone());
        let due = if stage.examples.is_some() {
            Some(Work::Look)
        } else if let Some((_, text)) = stage.text().filter(|_| statistics.is_none()) {
            let spells = forest.rules.spares_words && text.has_typos();
            Some(if spells && text.found_words().is_none() { Work::Spell } else { Work::Count })
        } else {
            first_work(forest, stage)
        };
        Self { due, statistics: statistics.unwrap_or_default(), ..Self::default() }
    }
}

fn first_work(forest: &Forest, stage: &Checked) -> Option<Work> {
    if stage.text().is_some_and(|(_, text)| text.role != Role::Ranks) {
        return None;
    }
    Some(if matches!(stage.action, Action::Diverse(_)) {
        Work::Vectors
    } else if stage.is_order() && !forest.sources[forest.tree_of(stage.inputs[0])].texts.is_empty()
    {
        Work::Order
    } else if stage.inputs.is_empty() {
        Work::Find
    } else {
        Work::Score
    })
}

/// Adds the reply of one part to those of the others.
fn add(all: &mut Reply, part: usize, mut reply: Reply) {
    all.statistics.add(&reply.statistics);
    reply.rows.iter_mut().for_each(|row| row.part = part);
    all.rows.append(&mut reply.rows);
    all.segments.append(&mut reply.segments);
    all.summands.append(&mut reply.summands);
    all.terms.append(&mut reply.terms);
    all.tallies.append(&mut reply.tallies);
    (all.nanos, all.passes) = (all.nanos.max(reply.nanos), all.passes.or(reply.passes));
}
