//! Random histories, after which each tenant's answers equal those of its own collection.
//!
//! `VICINAL_TENANT_HISTORIES=1000` runs that many, and `VICINAL_TENANT_SEED` only one.

mod erasures;

use super::answers::{self, Found, exact, found, pages, scrolled, search};
use super::rig::{self, NAME, NUMBER, Name, Shape, listed, under};
use crate::fixture::filter;
use arrow_array::Int64Array;
use rand::prelude::*;
use std::collections::BTreeSet;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use vicinal_cluster_tests::share_of;
use vicinal_engine::{
    ApplyMode, CollectionHandle, Engine, Get, IdRef, Missing, Selection, Update, UpsertCondition,
    Write, WriteOutcome, verify,
};
use vicinal_storage::{Disk, SimDisk, SimObjects};
use vicinal_types::{
    Cancel, Clock as _, CollectionSpec, IdType, IndexKind, IndexSpec, ScalarType, SystemClock, Tier,
};

const HISTORIES: u64 = 60;
const TENANTS: i64 = 4;
const STEPS: u64 = 24;

const CONDITIONS: [&str; 3] = ["number < 3", "number = 4", "(number > 4 or number = 0)"];

struct History {
    seed: u64,
    random: SmallRng,
    shape: Shape,
    spec: CollectionSpec,
    engine: Engine,
    disk: SimDisk,
    store: SimObjects,
}

fn counts(outcomes: &[WriteOutcome]) -> [u64; 4] {
    let of = |of: &WriteOutcome| [of.inserted, of.replaced, of.deleted, of.left_out.len() as u64];
    outcomes.iter().map(of).fold([0; 4], |all, own| std::array::from_fn(|at| all[at] + own[at]))
}

fn renumber(rows: Selection, count: usize) -> Write {
    let scalars = vec![(NUMBER, Arc::new(Int64Array::from(vec![5; count])) as _)];
    Write::Update(Update { rows, vectors: Vec::new(), null_vectors: Vec::new(), scalars })
}

impl History {
    fn new(seed: u64) -> Self {
        let mut random = SmallRng::seed_from_u64(seed);
        let key =
            [ScalarType::String, ScalarType::Int64, ScalarType::Int16][random.random_range(0..3)];
        let shape = Shape { key, id: if random.random() { IdType::Int64 } else { IdType::String } };
        let mut spec = shape.spec([1, 3][random.random_range(0..2)], random.random_range(8..40));
        match random.random_range(0..4) {
            0 => spec.tiering.tier = Tier::Far,
            1 => {
                let index =
                    IndexSpec { kind: IndexKind::Hnsw, flat_below_rows: 8, ..IndexSpec::default() };
                spec.indexes.insert("v".into(), index);
            }
            _ => {}
        }
        let (disk, store) = (SimDisk::new(seed), SimObjects::new(seed));
        let engine = rig::open(&disk, &store);
        let own = (0..TENANTS).map(|tenant| shape.own_spec(&format!("own{tenant}")));
        for spec in own.chain([spec.clone()]) {
            engine.create_collection("", spec, None).expect("a declaration");
        }
        Self { seed, random, shape, spec, engine, disk, store }
    }

    fn all(&self) -> CollectionHandle {
        self.engine.collection("", NAME).expect("it is there")
    }

    fn own(&self, tenant: i64) -> CollectionHandle {
        self.engine.collection("", &format!("own{tenant}")).expect("it is there")
    }

    /// The first tenants are the large ones.
    fn tenant(&mut self) -> i64 {
        self.random.random_range(0..TENANTS).min(self.random.random_range(0..TENANTS))
    }

    /// A write that the collection of all takes once segments no longer wait for their files.
    fn write(&self, to: &CollectionHandle, write: Write, own: Vec<(i64, Write)>) {
        if !to.write_delay().is_zero() {
            self.all().flush(false, &Cancel::never()).expect("a flush");
        }
        let outcome = to.write_blocking(write, None).expect("a write");
        let own =
            own.into_iter().map(|(tenant, write)| self.own(tenant).write_blocking(write, None));
        let own: Vec<_> = own.collect::<Result<_, _>>().expect("writes");
        assert_eq!(counts(&[outcome]), counts(&own), "seed {}", self.seed);
    }

    fn add_rows(&mut self, step: u64) {
        let count = self.random.random_range(1..25);
        let names = BTreeSet::from_iter(
            (0..count).map(|_| (self.tenant(), self.random.random_range(0..50))),
        );
        let (mut names, kind) = (Vec::from_iter(names), self.random.random_range(0..4));
        names.shuffle(&mut self.random);
        let write = |names: &[Name]| match (kind, self.shape.rows(names, step)) {
            (0, rows) => Write::Insert(rows),
            (1, rows) => Write::UpsertIf(
                rows,
                UpsertCondition { filter: Some(filter(CONDITIONS[0])), missing: Missing::Insert },
            ),
            (_, rows) => Write::Upsert(rows),
        };
        let own = (0..TENANTS).filter_map(|tenant| {
            let own = Vec::from_iter(names.iter().copied().filter(|name| name.0 == tenant));
            (!own.is_empty()).then(|| (tenant, write(&own)))
        });
        self.write(&self.all(), write(&names), own.collect());
    }

    fn change_ids(&mut self) {
        let (tenant, first) = (self.tenant(), self.random.random_range(0..45));
        let ids = self.shape.ids(first..first + 6);
        let write = match self.random.random_range(0..3) {
            0 => Write::Delete(ids),
            1 => renumber(Selection::Ids(ids), 6),
            _ => renumber(Selection::IdsIf(ids, filter(CONDITIONS[0])), 6),
        };
        let to = match self.random.random() {
            true => self.all().with_key(self.shape.key(tenant)).expect("a key"),
            false => under(&self.all(), &self.shape.is(tenant)),
        };
        self.write(&to, write.clone(), vec![(tenant, write)]);
    }

    fn change_where(&mut self) {
        let (a, b, more) =
            (self.tenant(), self.tenant(), CONDITIONS[self.random.random_range(0..3)]);
        let (text, tenants) = match self.random.random_range(0..6) {
            0 => (more.to_owned(), BTreeSet::from_iter(0..TENANTS)),
            1 => (self.shape.is(a), [a].into()),
            2 => (
                format!("tenant in [{}, {}] and {more}", self.shape.key(a), self.shape.key(b)),
                [a, b].into(),
            ),
            _ => (format!("{more} and {}", self.shape.is(a)), [a].into()),
        };
        let write = match self.random.random() {
            true => Write::DeleteWhere(filter(&text)),
            false => renumber(Selection::Where(filter(&text)), 1),
        };
        self.write(
            &self.all(),
            write.clone(),
            tenants.into_iter().map(|of| (of, write.clone())).collect(),
        );
    }

    fn split(&mut self) {
        self.spec.shards += 1;
        let applied =
            self.engine.apply_collection("", self.spec.clone(), ApplyMode::default(), None);
        applied.expect("another shard");
        let end = SystemClock.now() + Duration::from_secs(120);
        while self.all().shard_count < self.spec.shards as usize {
            assert!(SystemClock.now() < end, "seed {}: the split never ends", self.seed);
            std::thread::park_timeout(Duration::from_millis(2));
        }
    }

    fn step(mut self, step: u64) -> Self {
        match self.random.random_range(0..21) {
            0..10 => self.add_rows(step),
            10..13 => self.change_ids(),
            13..15 => self.change_where(),
            15 => _ = self.all().flush(true, &Cancel::never()).expect("a flush"),
            16 | 17 => _ = self.all().compact(&Cancel::never()).expect("merges"),
            18 => {
                let tenant = self.tenant();
                self.check_tenant(tenant);
            }
            19 if self.seed.is_multiple_of(4) => self.split(),
            _ => {
                if self.random.random() {
                    self.disk.power_off();
                }
                self.engine.close();
                drop(self.engine);
                self.disk.restart();
                self.engine = rig::open(&self.disk, &self.store);
            }
        }
        self
    }

    fn check_tenant(&mut self, tenant: i64) {
        let (is_it, own, seed) = (self.shape.is(tenant), self.own(tenant), self.seed);
        let more = [None, None, Some(CONDITIONS[0]), Some("has_any_word(text, 'w2 w5')")];
        let more = more[self.random.random_range(0..4)];
        let given = match self.random.random() {
            true => answers::all(&self.all(), Some(&is_it), more),
            false => answers::all(&under(&self.all(), &is_it), None, more),
        };
        for (given, expected) in given.into_iter().zip(answers::all(&own, None, more)) {
            assert_eq!(given, expected, "seed {seed}, tenant {tenant}, {more:?}");
        }
        let get = Get { ids: self.shape.ids(0..50), columns: vec!["**".into()], partial_ok: false };
        let rows = |of: CollectionHandle| {
            format!("{:?}", of.get(&get, &Cancel::never()).expect("rows").rows)
        };
        assert_eq!(
            rows(self.all().with_key(self.shape.key(tenant)).expect("a key")),
            rows(own),
            "seed {seed}"
        );
    }

    /// The answers of some tenants' own collections, in the order of scores and names.
    fn merged(
        &self,
        tenants: &[i64],
        read: impl Fn(&CollectionHandle) -> Vec<Found>,
    ) -> Vec<Found> {
        let mut all = Vec::new();
        for &tenant in tenants {
            let key = IdRef::from(&self.shape.key(tenant)).to_id();
            all.extend(
                read(&self.own(tenant))
                    .into_iter()
                    .map(|(score, id, _)| (score, id, Some(key.clone()))),
            );
        }
        all.sort_by(|a, b| a.partial_cmp(b).expect("numbers"));
        all
    }

    fn check_across(&self, tenants: &[i64], text: Option<&str>) {
        let (all, rows, seed) = (self.all(), || text.map(filter), self.seed);
        let walk = |of: &CollectionHandle| pages(&exact(5, rows()), |asked| search(of, asked));
        let (nearest, hits) = (self.merged(tenants, walk), search(&all, exact(9, rows())));
        assert_eq!(walk(&all), nearest, "seed {seed}");
        let first = &nearest[..nearest.len().min(9)];
        assert_eq!(found(&hits.rows.ids, hits.keys.as_ref(), &hits.scores), first, "seed {seed}");
        let hits = answers::ranked(&all, answers::dense(), exact(9, rows()));
        assert_eq!(found(&hits.rows.ids, hits.keys.as_ref(), &hits.scores), first, "seed {seed}");
        let expected = self.merged(tenants, |of| scrolled(of, rows(), None));
        assert_eq!(scrolled(&all, rows(), Some("id")), expected, "seed {seed}");
        for by in [None, Some("number")] {
            let mut given = scrolled(&all, rows(), by);
            given.sort_by(|a, b| a.partial_cmp(b).expect("numbers"));
            assert_eq!(given, expected, "seed {seed}");
        }
        assert_eq!(answers::exported(&all, rows()).len(), expected.len(), "seed {seed}");
    }

    fn check(mut self) {
        (0..TENANTS).for_each(|tenant| self.check_tenant(tenant));
        let ids =
            if self.shape.id == IdType::Int64 { "id in [3, 7]" } else { "id in ['row 00003']" };
        let two = format!("{} or {}", self.shape.is(0), self.shape.is(2));
        for (tenants, text) in
            [(&[0, 1, 2, 3][..], None), (&[0, 1, 2, 3], Some(ids)), (&[0, 2], Some(&two))]
        {
            self.check_across(tenants, text);
        }
        let sizes =
            (0..TENANTS).map(|of| (self.shape.key(of), answers::count(&self.own(of), None)));
        assert_eq!(listed(&self.all(), 2), Vec::from_iter(sizes.filter(|(_, rows)| *rows > 0)));
        self.engine.close();
        drop(self.engine);
        let disk: Arc<dyn Disk> = Arc::new(self.disk);
        let verified = verify(&disk, Path::new("data")).expect("it can be read");
        assert!(verified.is_sound(), "seed {}: {:?}", self.seed, verified.files);
    }
}

#[test]
fn each_tenant_has_the_answers_of_its_own_collection() {
    let number = |name| std::env::var(name).ok().map(|text| text.parse::<u64>().expect("a number"));
    let all = 0..number("VICINAL_TENANT_HISTORIES").unwrap_or(share_of(HISTORIES));
    for seed in number("VICINAL_TENANT_SEED").map_or(all, |seed| seed..seed + 1) {
        (0..STEPS).fold(History::new(seed), History::step).check();
    }
}

#[test]
fn clones_and_undos_have_the_rows_of_their_moments() {
    use vicinal_engine::{Erasure, Slip, Undo};
    let cancel = &Cancel::never();
    for seed in 0..share_of(HISTORIES / 3) {
        let (mut history, mut moments) = (History::new(seed), Vec::new());
        let shape = history.shape;
        let rows = |of: CollectionHandle| {
            let get = Get { ids: shape.ids(0..50), columns: vec!["**".into()], partial_ok: false };
            let of_tenant =
                |tenant| of.clone().with_key(shape.key(tenant)).and_then(|of| of.get(&get, cancel));
            Vec::from_iter(
                (0..TENANTS).map(|tenant| format!("{:?}", of_tenant(tenant).expect("rows").rows)),
            )
        };
        for step in 0..STEPS {
            history = history.step(step);
            moments.push((crate::fixture::moment(), rows(history.all())));
        }
        let (all, mut now) = (history.all(), rows(history.all()));
        moments.shuffle(&mut history.random);
        for (name, (micros, then)) in ["a", "b"].into_iter().zip(moments) {
            all.clone_as(name, Some(micros), cancel).expect("a clone");
            let clone = history.engine.collection("", name).expect("it was made");
            assert_eq!(rows(clone.clone()), then, "seed {seed}");
            assert_eq!(
                clone.compact(cancel).map(|_| rows(clone)).expect("merges"),
                then,
                "seed {seed}"
            );
            now[0].clone_from(&then[0]);
            for (filter, expected) in [(Some(filter(&shape.is(0))), now), (None, then.clone())] {
                all.undo(&Undo { slip: Slip::Since(micros), filter, dry_run: false }, cancel)
                    .expect("an undo");
                assert_eq!(
                    all.compact(cancel).map(|_| rows(all.clone())).expect("merges"),
                    expected,
                    "seed {seed}"
                );
            }
            now = then;
        }
        let erasure = Erasure { key: Some(shape.key(0)), ..crate::crash::past::erasure(NAME) };
        history.engine.erase(&erasure, cancel).expect("an erasure");
        assert_eq!(rows(all), now, "seed {seed}");
    }
}

#[test]
fn an_erased_tenant_leaves_the_files_that_it_has_shared() {
    use crate::history::files_with;
    let (cancel, mut erased) = (&Cancel::never(), 0);
    for history in (0..share_of(HISTORIES / 3))
        .map(History::new)
        .filter(|of| of.shape.key == ScalarType::String)
    {
        let mut history = (0..STEPS).fold(history, History::step);
        history.split();
        let key = history.shape.key(0);
        let has_key = || {
            let vicinal_types::TenantKey::Str(text) = &key else { panic!("a string") };
            !files_with(&history.disk, text.as_bytes()).is_empty()
        };
        history.engine.drop_collection("", "own0", None).expect("a drop");
        history
            .all()
            .write_blocking(Write::DeleteWhere(filter(&history.shape.is(0))), None)
            .expect("a delete");
        // The filters of their writes name the tenant too.
        (1..TENANTS)
            .for_each(|tenant| _ = history.own(tenant).flush(false, cancel).expect("a flush"));
        for name in ["own0", NAME] {
            assert!(has_key());
            let erasure = vicinal_engine::Erasure {
                key: Some(key.clone()),
                ..crate::crash::past::erasure(name)
            };
            erased += history.engine.erase(&erasure, cancel).expect("an erasure").segments;
        }
        assert!(!has_key(), "seed {}", history.seed);
        (1..TENANTS).for_each(|tenant| history.check_tenant(tenant));
    }
    assert!(erased > 0);
}
