//! Draws the set-up and the requests of a run from its seed.

use crate::crash::change::{Change, Filter};
use crate::crash::driver::Driver;
use crate::crash::step::{Step, Stop};
use crate::crash::world::World;
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;
use vicinal_engine::{Compaction, Missing};
use vicinal_storage::{StoreFaults, Survivors};
use vicinal_types::{IndexKind, IndexSpec, Tier, WarmUp};

/// Shards of every collection.
pub(super) const SHARDS: u32 = 3;

/// Ids are below this.
pub(super) const IDS: i64 = 300;

/// Forms are below this. A larger one would repeat the vector of another id.
pub(super) const FORMS: i64 = 100;

/// The names of collections. The first that exists gets most requests.
pub(super) const NAMES: [&str; 2] = ["main", "side"];

const COLUMNS: [&str; 2] = ["first", "second"];

const ALIAS: &str = "alias";

pub(super) struct Draw {
    rng: SmallRng,
    /// The last request id that was given out.
    request: u8,
    /// Whether the nodes have a store.
    pub(super) has_store: bool,
}

impl Draw {
    pub(super) fn new(seed: u64) -> Self {
        // The scheduler starts from the seed itself, and must not draw the same numbers.
        Self { rng: SmallRng::seed_from_u64(!seed), request: 0, has_store: false }
    }

    /// The same for a run with a store.
    pub(super) fn far(seed: u64) -> Self {
        Self { has_store: true, ..Self::new(seed) }
    }

    pub(super) fn within(&mut self, range: Range<u64>) -> u64 {
        self.rng.random_range(range)
    }

    pub(super) fn below(&mut self, end: i64) -> i64 {
        self.rng.random_range(0..end)
    }

    pub(super) fn one_in(&mut self, count: u64) -> bool {
        self.within(0..count) == 0
    }

    pub(super) fn pick<T: Clone>(&mut self, among: &[T]) -> T {
        among[self.rng.random_range(0..among.len())].clone()
    }

    /// The options and the declaration, so that seeds differ in more than the order of events.
    pub(super) fn driver(&mut self) -> Driver {
        let mut driver = Driver::default();
        let (options, spec) = (&mut driver.options, &mut driver.spec);
        options.random_seed = self.rng.random();
        options.history.keep =
            Duration::from_secs(if options.random_seed.is_multiple_of(3) { 10 } else { 86_400 });
        options.compaction = self.pick(&[Compaction::Automatic, Compaction::OnRequest]);
        options.log_max_bytes = self.pick(&[16 << 10, 1 << 30]);
        options.log_cache_bytes = self.pick(&[1 << 10, 1 << 20]);
        options.log_waits_for_room = self.one_in(2);
        options.disk_reserve_bytes = self.pick(&[0, 16 << 10]);
        // The planner walks graphs of so few rows only if comparing is very slow.
        options.machine.kernels.iter_mut().for_each(|kernel| kernel.time.base_nanos = 5_000.0);
        spec.shards = SHARDS;
        spec.segments.max_rows = self.pick(&[20, 40, 100]);
        spec.segments.max_interval_s = self.pick(&[20, 1_000_000]);
        if self.one_in(4) {
            let graph = IndexSpec { kind: IndexKind::Hnsw, ..IndexSpec::default() };
            spec.indexes.insert("v".into(), graph);
        }
        if self.has_store { self.with_store(driver) } else { driver }
    }

    fn with_store(&mut self, driver: Driver) -> Driver {
        let mut driver = driver.with_store(self.rng.random());
        let tiering = &mut driver.options.tiering;
        tiering.l1_bytes = self.pick(&[1, 4 << 10, 1 << 20]);
        tiering.pack_after = Duration::from_secs(self.pick(&[0, 0, 2]));
        tiering.keep = tiering.sweep * self.pick(&[0, 3]);
        tiering.warm_up = self.pick(&[vec![], vec![WarmUp::Frequency, WarmUp::Correlation]]);
        driver.spec.tiering.tier = self.tier();
        driver
    }

    pub(super) fn tier(&mut self) -> Tier {
        self.pick(&[Tier::Far, Tier::Far, Tier::Far, Tier::Near])
    }

    /// A fault of the store, and its name.
    pub(super) fn store_fault(&mut self) -> (&'static str, StoreFaults) {
        let (sound, one_in) = (StoreFaults::default(), self.pick(&[2, 4, 16]));
        self.pick(&[
            ("store fails now and then", StoreFaults { one_in, ..sound }),
            ("store is away", StoreFaults { is_away: true, ..sound }),
            ("store is full", StoreFaults { is_full: true, ..sound }),
        ])
    }

    /// The name of a collection that exists.
    pub(super) fn collection(&mut self, shape: &World) -> Option<&'static str> {
        let mut there = NAMES.into_iter().filter(|name| shape.collections.contains_key(*name));
        if self.one_in(4) { there.next_back() } else { there.next() }
    }

    pub(super) fn write(&mut self, shape: &World, to: &'static str) -> Step {
        let (ids, form) = (self.ids(), self.below(FORMS));
        let column = shape.collections[to].extras.keys().next_back();
        let change = match (self.within(0..14), column) {
            (0..3, _) => Change::Insert(ids, form),
            (3..5, _) => {
                let missing = self.pick(&[Missing::Insert, Missing::LeaveOut]);
                Change::UpsertIf(ids, form, self.filter(IDS), missing)
            }
            (5..7, _) => Change::Delete(ids),
            (7, _) => Change::DeleteWhere(self.filter(IDS / 4)),
            (8, _) => Change::Update(ids, form, None),
            (9, _) => Change::Update(ids, form, Some(self.filter(IDS))),
            (11..13, _) if self.has_store => {
                let ids = BTreeSet::from_iter(ids.iter().map(|id| id - id % 3));
                Change::ClearWord(ids.into_iter().collect())
            }
            (10, Some(column)) => Change::UpdateWhere(self.filter(IDS / 4), column.clone(), form),
            _ => Change::Upsert(ids, form),
        };
        let request = self.request.checked_add(1).filter(|_| !self.one_in(6));
        self.request = request.unwrap_or(self.request);
        Step::Write { to, change, request }
    }

    /// Distinct ids: one, a few or some dozens.
    pub(super) fn ids(&mut self) -> Vec<i64> {
        let (count, first, stride) =
            (self.pick(&[1, 4, 12, 30]), self.below(IDS), self.pick(&[1, 7]));
        (0..count).map(|at| (first + at * stride) % IDS).collect()
    }

    /// A filter over `width` ids, some of which may lie beyond the ids in use.
    pub(super) fn filter(&mut self, width: i64) -> Filter {
        let start = (self.below(IDS) - width / 2).max(0);
        Filter { ids: start..start + width, is_odd: self.one_in(2) }
    }

    /// A change of the catalogue that is valid for these collections.
    pub(super) fn change(&mut self, shape: &World) -> Step {
        let Some(name) = self.collection(shape) else { return Step::Create(NAMES[0]) };
        let (column, other) = (self.pick(&COLUMNS), NAMES[usize::from(!self.one_in(6))]);
        match self.within(0..10) {
            0..3 if shape.collections.contains_key(other) => Step::Drop(other),
            0..3 => Step::Create(other),
            3..7 if shape.collections[name].extras.contains_key(column) => {
                Step::DropColumn(name, column)
            }
            3..7 => Step::AddColumn(name, column, self.below(FORMS)),
            7 if shape.aliases.contains_key(ALIAS) => Step::DropAlias(ALIAS),
            7 => Step::SetAlias(ALIAS, name),
            _ => {
                Step::Reindex(name, self.pick(&[IndexKind::Flat, IndexKind::Flat, IndexKind::Hnsw]))
            }
        }
    }

    /// An end without a chance to clean up.
    pub(super) fn crash(&mut self) -> Stop {
        match self.within(0..8) {
            0 => Stop::Kill,
            1..3 => Stop::Power(Survivors::Torn),
            _ => Stop::Power(self.pick(&Survivors::ALL)),
        }
    }
}
