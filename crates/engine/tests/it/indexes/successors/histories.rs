//! Random histories of writes, flushes, merges, crashes and erasures, with every kind of search after each step.

use super::shop::{Among, READERS, Shop, Tally, stamp_text};
use super::{WIDE, graph, handle, opened, write};
use crate::crash::past::erasure;
use crate::fixture::{NAME, flush, range};
use crate::history::files_with;
use rand::prelude::*;
use vicinal_cluster_tests::share_of;
use vicinal_engine::{Compaction, Engine};
use vicinal_storage::SimDisk;
use vicinal_types::{Cancel, CollectionSpec, IndexKind, IndexLayout, IndexSpec};

const STEPS: i64 = 70;

/// A collection and its model.
struct Run {
    disk: SimDisk,
    engine: Engine,
    shop: Shop,
    random: SmallRng,
    compaction: Compaction,
    next_id: i64,
}

impl Run {
    /// Some live rows: few, many, or always the same.
    fn some_rows(&mut self) -> Vec<i64> {
        let all = Vec::from_iter(self.shop.rows.keys().copied());
        let count =
            *[1, 20, 20, 300, all.len() / 4, all.len()].choose(&mut self.random).expect("six");
        let among = if self.random.random_ratio(1, 4) { &all[..all.len().min(50)] } else { &all };
        among.sample(&mut self.random, count).copied().collect()
    }

    fn step(mut self) -> Self {
        let ids = self.some_rows();
        let few = &ids[..ids.len().min(120)];
        let reader = self.random.random_range(0..READERS);
        match self.random.random_range(0..40) {
            0..14 => write(&self.engine, self.shop.with_reader(&ids, reader)),
            14..19 => write(&self.engine, self.shop.with_same_vectors(&ids, reader)),
            19..22 => write(&self.engine, self.shop.with_new_vectors(few)),
            22..25 => write(&self.engine, self.shop.without(few)),
            25..27 => {
                write(
                    &self.engine,
                    self.shop.with_new_vectors(&range(self.next_id..self.next_id + 200)),
                );
                self.next_id += 200;
            }
            27..31 => drop(handle(&self.engine).flush(false, &Cancel::never()).expect("a flush")),
            31..34 => drop(flush(&self.engine)),
            34..36 => drop(handle(&self.engine).compact(&Cancel::never()).expect("a merge")),
            36..39 => {
                self.disk.power_off();
                self.engine.close();
                drop(self.engine);
                self.disk.restart();
                self.engine = opened(&self.disk, self.compaction);
            }
            _ => self.erase(),
        }
        self
    }

    fn erase(&self) {
        self.engine.erase(&erasure(NAME), &Cancel::never()).expect("an erasure");
        for stamp in self.shop.gone_stamps().into_iter().rev().take(3).map(stamp_text) {
            assert_eq!(files_with(&self.disk, stamp.as_bytes()), [""; 0], "{stamp}");
        }
    }
}

fn agrees_with_its_model(seed: u64, mut shop: Shop, spec: CollectionSpec, rows: i64) {
    let compaction =
        if seed.is_multiple_of(2) { Compaction::Automatic } else { Compaction::OnRequest };
    let disk = SimDisk::new(seed);
    let engine = opened(&disk, compaction);
    engine.create_collection("", spec, None).expect("a declaration");
    write(&engine, shop.with_new_vectors(&range(0..rows)));
    handle(&engine).compact(&Cancel::never()).expect("a merge");
    let random = SmallRng::seed_from_u64(seed);
    let mut run = Run { disk, engine, shop, random, compaction, next_id: rows };
    let mut tally = Tally::default();
    for step in 0..STEPS {
        run = run.step();
        let readers_below = Some(run.random.random_range(1..READERS));
        let tenant = Some(run.random.random_range(0..2));
        let other = [Among { readers_below: None, tenant }, Among { readers_below, tenant }];
        let other = *other.choose(&mut run.random).expect("two");
        for among in [Among::default(), Among { readers_below, tenant: None }, other] {
            run.shop.check(&handle(&run.engine), step, among, &mut tally);
        }
    }
    // Of about 2,000 neighbours in 210 searches, 0.95 are promised. Four standard errors are 0.03.
    assert!(tally.recall() > 0.92, "seed {seed}: {tally:?}");
    run.erase();
    run.engine.close();
}

fn with_seeds(first: u64, dim: usize, rows: i64, spec: impl Fn(&Shop) -> CollectionSpec) {
    for seed in first..first + share_of(4) {
        let shop = Shop::new(dim);
        let spec = spec(&shop);
        agrees_with_its_model(seed, shop, spec, rows);
    }
}

#[test]
fn searches_of_a_compact_graph_see_the_present_rows() {
    with_seeds(0, WIDE, 4_500, |shop| shop.spec(graph()));
}

#[test]
fn searches_of_a_graph_in_pages_see_the_present_rows() {
    with_seeds(10, 16, 3_000, |shop| {
        shop.spec(IndexSpec { layout: IndexLayout::Paged, ..graph() })
    });
}

#[test]
fn searches_of_lists_see_the_present_rows() {
    with_seeds(20, 16, 3_000, |shop| shop.spec(IndexSpec { kind: IndexKind::IvfSq8, ..graph() }));
}

#[test]
fn searches_of_several_hosts_and_shards_see_the_present_rows() {
    with_seeds(30, 16, 7_000, |shop| {
        let mut spec = CollectionSpec { shards: 2, ..shop.spec(graph()) };
        spec.segments.max_rows = 1_500;
        spec
    });
}

#[test]
fn searches_of_tenants_see_the_present_rows() {
    with_seeds(40, 16, 4_000, |shop| {
        let mut spec = shop.spec(graph());
        spec.schema = spec.schema.with_shard_key("tenant").expect("a fit column");
        spec.segments.max_rows = 2_100;
        spec
    });
}
