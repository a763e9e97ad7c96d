//! Random trees agree with the oracle, and to the bit with each other, however the rows are laid out.

use crate::fixture::filter;
use std::panic::catch_unwind;

use rand::prelude::*;
use vicinal_engine::{
    Count, FuseMethod, GroupHits, RowFilter, Stage, StageKind, TreeAnswer, TreeSearch, Write,
};
use vicinal_storage::Bug;
use vicinal_types::{Cancel, Effort, VectorInput};

use super::corpus::{self, skewed, spelled};
use super::oracle::{FILTERS, Oracle, passes};
use super::patterns::some_text;
use super::rig::{NAMES, Rig, best, by_parts, found, hits, search, text, under};
use crate::blocking::wait_for;

pub(super) fn some_filter(random: &mut SmallRng, share: f64) -> Option<RowFilter> {
    random.random_bool(share).then(|| filter(FILTERS[random.random_range(0..FILTERS.len())].0))
}

pub(super) fn stage(random: &mut SmallRng, levels: u32) -> Stage {
    let count = if levels > 1 && random.random_bool(0.5) { random.random_range(1..=3) } else { 0 };
    let methods = [
        FuseMethod::Rrf(60.0),
        FuseMethod::Rrf(0.0),
        FuseMethod::MinMax,
        FuseMethod::Dbsf,
        FuseMethod::Arctan,
    ];
    let (kind, radius) = match random.random_range(0..if count > 0 { 9 } else { 4 }) {
        0 => (
            StageKind::Dense(
                String::new(),
                VectorInput::Floats(corpus::dense(random).into()),
                Effort::Exact,
            ),
            25.0,
        ),
        1 if random.random_bool(0.4) => {
            let vectors = VectorInput::Floats(corpus::tokens(random, 1).concat());
            (StageKind::Multi(String::new(), vectors, Effort::Exact), 300.0)
        }
        1 => (StageKind::Sparse(String::new(), corpus::sparse(random), Effort::Exact), 12.0),
        2 | 3 => {
            let (text, reading) = some_text(random);
            let words_min = [1, 1, 1, 2, usize::MAX][random.random_range(0..5)];
            (
                StageKind::Text {
                    index: String::new(),
                    text,
                    reading,
                    words_min,
                    percent_min: 0,
                    scope: some_filter(random, 0.15),
                },
                2.0,
            )
        }
        nth => (StageKind::Fuse(methods[nth - 4]), 0.02),
    };
    Stage {
        filter: some_filter(random, 0.15),
        depth: skewed(random, 8) as usize * random.random_range(0..2),
        weight: [1.0, 0.5, 3.0][random.random_range(0..3)],
        radius: random.random_bool(0.1).then_some(radius),
        ..Stage::new(kind, (0..count).map(|_| stage(random, levels - 1)).collect())
    }
}

pub(super) fn some_search(random: &mut SmallRng) -> TreeSearch {
    let mut asked = best(stage(random, 3), 3 + skewed(random, 7) as usize);
    (asked.highlight, asked.common.filter) = (random.random(), some_filter(random, 0.3));
    asked.common.offset = skewed(random, 5) as usize;
    asked.common.group_by = random
        .random_bool(0.25)
        .then(|| GroupHits { column: "group".into(), size: random.random_range(1..4) });
    asked.common.columns.extend(random.random_bool(0.3).then(|| "**".to_owned()));
    asked
}

fn check(rig: &mut Rig) {
    let (asked, rule) = (some_search(&mut rig.random), some_filter(&mut rig.random, 0.25));
    check_search(rig, &asked, rule.as_ref());
}

pub(super) fn check_search(rig: &Rig, asked: &TreeSearch, rule: Option<&RowFilter>) {
    let [one, three, far] = NAMES.map(|name| {
        rule.iter().fold(rig.named(name), |of, rule| under(of, rule.expression.text()))
    });
    let expected = Oracle { docs: &rig.docs, collection: &one }.answer(asked);
    let ranking =
        |of: &TreeAnswer| (hits(of), of.stages.clone(), of.found.results[0].groups.clone());
    let first = search(&one, asked).expect("an answer");
    assert_eq!(hits(&first), expected, "the oracle, {asked:?} under {rule:?}");
    for other in [three, far] {
        let whole = search(&other, asked).expect("an answer");
        assert_eq!(ranking(&whole), ranking(&first), "other shards, {asked:?}");
        assert_eq!(whole.highlights, first.highlights);
        assert_eq!(whole.found.results[0].rows.scalars, first.found.results[0].rows.scalars);
        assert_eq!(
            ranking(&by_parts(&other, asked, || ())),
            ranking(&first),
            "by parts, {asked:?}"
        );
    }
}

fn live(seed: u64, bug: Option<Bug>) {
    let mut rig = Rig::new(seed, bug);
    check(&mut rig);
    rig.upsert(2_500);
    for step in 0..24 {
        match step % 8 {
            0 | 4 => rig.flush(),
            1 => rig.delete(200),
            2 => (0..12).for_each(|nth| rig.upsert(1 + nth % 3)),
            3 => rig.upsert(500),
            5 => rig.delete(5),
            6 if step > 8 => {
                assert!(NAMES.iter().all(|name| rig.named(name).compact(&Cancel::never()).is_ok()))
            }
            _ => {
                rig.upsert(30);
                rig = rig.restart(|_| ());
            }
        }
        (0..6).for_each(|_| check(&mut rig));
    }
    rig.engine.close();
}

#[test]
fn random_trees_agree_with_the_oracle_on_every_layout() {
    let first: u64 = std::env::var("PROPTEST_RNG_SEED").map_or(1, |seed| seed.parse().unwrap());
    (first..first + vicinal_cluster_tests::share_of(2)).for_each(|seed| live(seed, None));
}

#[test]
fn the_oracle_finds_bugs_of_ranking() {
    for (bug, sign) in [
        (Bug::BoundTooLow, "left == right"),
        (Bug::DeletedRowsCounted, "the score of"),
        (Bug::FusedByPart, "by parts"),
    ] {
        let panic = catch_unwind(|| live(2, Some(bug))).expect_err("it is found");
        assert!(panic.downcast_ref::<String>().unwrap().contains(sign), "{bug:?}");
    }
}

#[test]
fn remembered_counts_follow_single_writes() {
    let mut rig = Rig::new(4, None);
    rig.upsert(6_000);
    rig.flush();
    for step in 0..60 {
        if step % 2 == 0 {
            rig.delete(2)
        } else {
            rig.upsert(1)
        }
        let (collection, asked) = (&rig.named("one"), best(text(&spelled(&[0, 1 + step % 7])), 5));
        assert_eq!(
            found(collection, &asked),
            Oracle { docs: &rig.docs, collection }.answer(&asked)
        );
    }
}

#[test]
fn a_tenant_gets_the_answers_of_a_collection_with_only_its_rows() {
    let mut rig = Rig::filled();
    rig.docs.retain(|_, doc| doc.tenant == 0);
    rig.engine.create_collection("", corpus::spec("own", 1, false), None).unwrap();
    rig.named("own").write_blocking(Write::Insert(corpus::rows(&rig.docs)), None).unwrap();
    for _ in 0..40 {
        let asked = some_search(&mut rig.random);
        assert_eq!(
            found(&under(rig.named("three"), "tenant = 0"), &asked),
            found(&rig.named("own"), &asked)
        );
    }
}

#[test]
fn other_reads_filter_by_words() {
    use crate::blocking::Blocking as _;
    let rig = Rig::filled();
    for (name, (text, _)) in NAMES.into_iter().flat_map(|name| FILTERS.map(|filter| (name, filter)))
    {
        let count = Count { filter: Some(filter(text)), partial_ok: false };
        let expected = rig.docs.values().filter(|doc| passes(count.filter.as_ref(), doc)).count();
        assert_eq!(
            wait_for(|done| rig.named(name).count(&count, Cancel::never(), done)).unwrap(),
            expected as u64,
            "{text}"
        );
        let scroll =
            vicinal_engine::Scroll { limit: 5_000, filter: count.filter, ..Default::default() };
        assert_eq!(
            rig.engine.scroll_where("", name, &scroll, &Cancel::never()).unwrap().rows.ids.len(),
            expected
        );
        let get = vicinal_engine::Get {
            ids: corpus::rows(&rig.docs).ids,
            columns: Vec::new(),
            partial_ok: false,
        };
        assert_eq!(
            under(rig.named(name), text).get(&get, &Cancel::never()).unwrap().rows.ids.len(),
            expected
        );
    }
}
