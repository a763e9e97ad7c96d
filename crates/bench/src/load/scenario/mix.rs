//! The operations of a scenario, ready to be sent.

use super::file::{Operation, Scenario};
use super::writes::{IdRange, Writes};
use crate::interrupt::Interrupt;
use crate::load::{Args, Queries, filters};
use crate::made::Maker;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use tokio::sync::watch;
use vicinal_client::proto::{DescribeCollectionResponse, ReadOptions};
use vicinal_client::{Code, Collection, Effort, Error, Filter, vector_type};
use vicinal_files::{Role, VectorFile};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::flags::vector_column;
use vicinal_terminal::output;

/// 2^64 over the golden ratio. Its multiples fill a range more evenly than random numbers.
const GOLDEN: u64 = 0x9e37_79b9_7f4a_7c15;

/// How long the clean-up waits for writes whose time is over.
const LATE_WAIT_MAX: Duration = Duration::from_secs(60);

/// The operations in the order of the file, and what they need.
pub(super) struct Mix {
    collection: Collection,
    entries: Vec<Entry>,
    vector_column: String,
    options: ReadOptions,
    /// Without them the maker makes the queries.
    queries: Option<Queries>,
    maker: Arc<Maker>,
    writes: Writes,
    /// Each write whose time is over has a receiver, until its answer.
    late_writes: watch::Sender<()>,
    seed: u64,
}

struct Entry {
    name: String,
    /// The sum of the weights up to this entry's.
    weights: u64,
    /// The requests that were begun.
    sent: AtomicU64,
    action: Action,
}

enum Action {
    Search {
        k: u32,
        effort: Option<Effort>,
        filters: Vec<Filter>,
        columns: Vec<String>,
    },
    /// `ids` are those of the first request.
    Insert {
        ids: IdRange,
    },
    Replace {
        rows: u64,
        ids: IdRange,
    },
}

impl Mix {
    pub(super) fn new(
        args: &Args,
        scenario: &Scenario,
        described: &DescribeCollectionResponse,
        collection: Collection,
    ) -> Result<Self, Failure> {
        let spec = described.spec.clone().unwrap_or_default();
        let name = vector_column(&spec, &args.vector_column)?;
        let column = spec.vectors.iter().find(|column| column.name == name);
        let kind = vector_type(column.expect("the name comes from this list"))?;
        let (queries, maker) = match &args.query {
            Some(path) => {
                let matrix = VectorFile::open(path, Role::Queries, None)?.read()?;
                (Some(Queries::new(path, &matrix, &spec, name)?), Maker::of_models(matrix, kind))
            }
            None => (None, Maker::new(kind)),
        };
        let (mut random, maker) = (rand::make_rng::<SmallRng>(), Arc::new(maker));
        let timeout_ms = u32::try_from(scenario.timeout.as_millis()).unwrap_or(u32::MAX);
        let (mut entries, mut weights) = (Vec::new(), 0);
        for operation in scenario.mix.iter().filter(|operation| operation.weight() > 0) {
            weights += u64::from(operation.weight());
            let (name, action) =
                (operation.name().to_owned(), Action::new(operation, &mut random)?);
            entries.push(Entry { name, weights, sent: AtomicU64::new(0), action });
        }
        Ok(Self {
            collection,
            entries,
            vector_column: name.to_owned(),
            options: ReadOptions { timeout_ms, ..args.replicas.options() },
            queries,
            writes: Writes::new(described, name, &maker)?,
            maker,
            late_writes: watch::Sender::new(()),
            seed: random.random(),
        })
    }

    pub(super) fn names(&self) -> Vec<String> {
        self.entries.iter().map(|entry| entry.name.clone()).collect()
    }

    /// Tries each search, so that a wrong one shows at once, and adds the rows to replace.
    pub(super) async fn prepare(&self, to: &Collection, stop: &Interrupt) -> Result<(), Failure> {
        for (at, entry) in self.entries.iter().enumerate() {
            let failed = |error| Failure::new(format!("`{}` of the scenario: {error}", entry.name));
            match &entry.action {
                Action::Search { .. } => self.send_to(to, at, 0).await.map_err(failed)?,
                Action::Replace { ids, .. } if ids.is_ours => {
                    let mut random = SmallRng::seed_from_u64(self.seed);
                    for part in self.writes.batches(*ids).take_while(|_| !stop.has_come()) {
                        entry.sent.fetch_add(part.count, Ordering::Relaxed);
                        self.insert(to, part, &mut random).await.map_err(failed)?;
                    }
                }
                Action::Insert { .. } | Action::Replace { .. } => {}
            }
        }
        Ok(())
    }

    /// Deletes the rows that the run has added, also those whose writes had no answer.
    pub(super) async fn clean_up(&self, from: &Collection) -> Result<(), Failure> {
        let unanswered = self.settle().await;
        let added = |entry: &Entry| {
            let sent = entry.sent.load(Ordering::Relaxed);
            match entry.action {
                Action::Insert { ids } => Some(IdRange { count: sent * ids.count, ..ids }),
                Action::Replace { ids, .. } if ids.is_ours => {
                    Some(IdRange { count: sent.min(ids.count), ..ids })
                }
                Action::Search { .. } | Action::Replace { .. } => None,
            }
        };
        let ranges: Vec<_> =
            self.entries.iter().filter_map(added).filter(|of| of.count > 0).collect();
        for (at, range) in ranges.iter().enumerate() {
            for part in self.writes.batches(*range) {
                self.writes.delete(from, part).await.map_err(|error| {
                    let left: Vec<_> = ranges[at..].iter().map(IdRange::to_string).collect();
                    let left = left.join(" and ");
                    Failure::new(format!("the run's rows with the ids {left} are left: {error}"))
                })?;
            }
        }
        if unanswered == 0 || ranges.is_empty() {
            return Ok(());
        }
        let ids = Vec::from_iter(ranges.iter().map(IdRange::to_string)).join(" and ");
        Err(Failure::new(format!(
            "{unanswered} writes have no answer yet, and may still add rows with the ids {ids}"
        )))
    }

    /// The entry that the request of this number takes.
    pub(super) fn choose(&self, number: u64) -> usize {
        let total = self.entries.last().map_or(0, |last| last.weights);
        let place = (u128::from(number.wrapping_mul(GOLDEN)) * u128::from(total)) >> 64;
        self.entries.partition_point(|entry| u128::from(entry.weights) <= place)
    }

    pub(super) async fn send(self: Arc<Self>, entry: usize, number: u64) -> Result<(), Error> {
        self.send_to(&self.collection, entry, number).await
    }

    /// Keeps waiting for a write whose time is over. The server may not have read it yet, and would
    /// then apply it after the clean-up.
    pub(super) fn follow(
        &self,
        entry: usize,
        late: impl Future<Output = Result<(), Error>> + Send + 'static,
    ) {
        if !matches!(self.entries[entry].action, Action::Search { .. }) {
            let open = self.late_writes.subscribe();
            tokio::spawn(async move { drop((late.await, open)) });
        }
    }

    /// Waits for the late writes. Says how many are still without an answer.
    async fn settle(&self) -> usize {
        let count = self.late_writes.receiver_count();
        if count > 0 {
            output::note(format_args!("waiting for the answers to {count} late writes"));
        }
        let _is_late = tokio::time::timeout(LATE_WAIT_MAX, self.late_writes.closed()).await;
        self.late_writes.receiver_count()
    }

    async fn send_to(&self, to: &Collection, entry: usize, number: u64) -> Result<(), Error> {
        let Entry { sent, action, .. } = &self.entries[entry];
        let turn = sent.fetch_add(1, Ordering::Relaxed);
        let mut random = SmallRng::seed_from_u64(self.seed ^ number);
        match action {
            Action::Search { k, effort, filters, columns } => {
                let query = match &self.queries {
                    Some(queries) => queries.vector(queries.number(number)),
                    None => self.maker.vectors(1, &mut random),
                };
                let mut search = to.search(query).k(*k).effort(*effort).columns(columns);
                let turn = usize::try_from(turn).unwrap_or_default();
                if let Some(at) = turn.checked_rem(filters.len()) {
                    search = search.filter(filters[at].clone());
                }
                let search = search.vector_column(&self.vector_column);
                search.options(self.options.clone()).send().await.map(drop)
            }
            Action::Insert { ids } => {
                let first = ids.id(turn * ids.count);
                self.insert(to, IdRange { first, ..*ids }, &mut random).await
            }
            Action::Replace { rows, ids } => {
                let start = random.random_range(..ids.count);
                let chosen = (start..start + rows).map(|at| ids.id(at % ids.count)).collect();
                to.upsert(self.writes.rows(chosen, &mut random)).await.map(drop)
            }
        }
    }

    async fn insert(
        &self,
        to: &Collection,
        ids: IdRange,
        random: &mut SmallRng,
    ) -> Result<(), Error> {
        if to.insert(self.writes.rows(ids.all(), random)).await?.already_exists.is_empty() {
            return Ok(());
        }
        let message = format!("some of the ids {ids} are taken");
        Err(Error::Refused { code: Code::AlreadyExists, message })
    }
}

impl Action {
    fn new(operation: &Operation, random: &mut SmallRng) -> Result<Self, Failure> {
        Ok(match operation {
            Operation::Search(search) => {
                let effort = search.effort.map(|effort| Effort::Candidates(effort as usize));
                Self::Search {
                    k: search.k.unwrap_or(10),
                    effort: effort.or(search.min_recall.map(Effort::MinRecall)),
                    filters: filters::read(search.filter.as_deref(), search.values.as_deref())?,
                    columns: search.columns.clone(),
                }
            }
            Operation::Insert(insert) => Self::Insert { ids: IdRange::fresh(insert.rows, random) },
            Operation::Replace(replace) => {
                let theirs = |first| IdRange { first, count: replace.ids.into(), is_ours: false };
                let ids = replace.overwrite_from.map(theirs);
                let ids = ids.unwrap_or_else(|| IdRange::fresh(replace.ids, random));
                Self::Replace { rows: replace.rows.into(), ids }
            }
        })
    }
}
