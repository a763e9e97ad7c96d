//! Totals, facets and orders of random trees agree with a look at each row.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use rand::prelude::*;
use vicinal_engine::{
    Facet, FacetValue, FuseMethod, GroupColumn, GroupOrder, RowFilter, Stage, StageKind, TreeSearch,
};
use vicinal_types::ScalarValue::Int;

use super::corpus::Doc;
use super::oracle::{Oracle, passes};
use super::ranking::{some_filter, some_search, stage};
use super::rig::{NAMES, Rig, by_parts, hits, search, under};
use super::shaped::Tree;
use crate::fixture::filter;

type Key = fn(&Doc) -> (i64, i64);

/// Orders, each with a key that ascends in it.
const ORDERS: [(&[&str], Key); 3] = [
    (&["-tenant", "group"], |doc| (-doc.tenant, doc.group.unwrap_or(i64::MAX))),
    (&["-group"], |doc| (doc.group.map_or(i64::MAX, |group| -group), 0)),
    (&["length(titles)", "tenant % 3"], |doc| (doc.titles.len() as i64, doc.tenant % 3)),
];

const BOUNDS: [i64; 2] = [2, 30];

/// A search, or a fusion of some, with facets by tenants and by ranges of groups.
fn some_page(random: &mut SmallRng) -> TreeSearch {
    let mut leaves = Vec::from_iter((0..random.random_range(1..4)).map(|_| stage(random, 1)));
    leaves.iter_mut().for_each(|leaf| (leaf.depth, leaf.radius) = (leaf.depth + 1, None));
    let is_text = matches!(leaves[..], [Stage { kind: StageKind::Text { .. }, .. }]);
    let top = if is_text {
        leaves.remove(0)
    } else {
        Stage::new(StageKind::Fuse(FuseMethod::MinMax), leaves)
    };
    let mut asked = TreeSearch { trees: vec![top], ..some_search(random) };
    for (column, bounds) in [("tenant", &[][..]), ("group", &BOUNDS)] {
        let (by, bounds) = (GroupColumn::new(column), bounds.iter().copied().map(Int).collect());
        let filter = some_filter(random, 0.3);
        asked.page.facets.push(Facet {
            by,
            bounds,
            limit: 7,
            order: GroupOrder::Count,
            is_min_max: false,
            filter,
        });
    }
    asked
}

/// The rows that pass the filters of all facets, or of all but one.
fn matches(oracle: &Oracle<'_>, asked: &TreeSearch, but: Option<usize>) -> BTreeSet<i64> {
    let (top, mut all) = (&asked.trees[0], BTreeSet::new());
    for leaf in if top.inputs.is_empty() { std::slice::from_ref(top) } else { &top.inputs } {
        let is_text = matches!(leaf.kind, StageKind::Text { .. });
        let filters = [oracle.collection.row_rule(), asked.common.filter.as_ref()];
        let rows = oracle.ranked(leaf, &filters, 0, None, &mut Tree::new(leaf)).into_iter();
        all.extend(rows.take(if is_text { usize::MAX } else { leaf.depth }).map(|(id, _)| id));
    }
    for (_, facet) in asked.page.facets.iter().enumerate().filter(|(at, _)| but != Some(*at)) {
        all.retain(|id| passes(facet.filter.as_ref(), &oracle.docs[id]));
    }
    all
}

/// The tenants that one of the oracle's filters names.
fn chosen_tenants(filter: Option<&RowFilter>) -> &'static [i64] {
    match filter.map(|filter| filter.expression.text()) {
        Some("tenant = 0") => &[0],
        Some("tenant != 9") => &[9],
        Some(text) if text.ends_with("tenant = 1") => &[1],
        Some(_) | None => &[],
    }
}

fn counts(oracle: &Oracle<'_>, asked: &TreeSearch) -> [Vec<(FacetValue, u64)>; 2] {
    let (mut tenants, mut ranges) = (BTreeMap::new(), [0; 3]);
    matches(oracle, asked, Some(0))
        .iter()
        .for_each(|id| *tenants.entry(oracle.docs[id].tenant).or_insert(0) += 1);
    for group in matches(oracle, asked, Some(1)).iter().filter_map(|id| oracle.docs[id].group) {
        ranges[BOUNDS.partition_point(|bound| *bound <= group)] += 1;
    }
    let mut tenants =
        Vec::from_iter(tenants.into_iter().map(|(of, count)| (FacetValue::Value(Int(of)), count)));
    tenants.sort_by_key(|(_, count)| Reverse(*count));
    let later = tenants.split_off(tenants.len().min(7));
    let named = chosen_tenants(asked.page.facets[0].filter.as_ref());
    for value in named.iter().map(|tenant| FacetValue::Value(Int(*tenant))) {
        if tenants.iter().all(|(own, _)| *own != value) {
            let rows = later.iter().find(|(own, _)| *own == value).map_or(0, |(_, rows)| *rows);
            tenants.push((value, rows));
        }
    }
    let ends = [None, Some(Int(BOUNDS[0])), Some(Int(BOUNDS[1])), None];
    [
        tenants,
        ends.windows(2)
            .map(|of| FacetValue::Range([of[0].clone(), of[1].clone()]))
            .zip(ranges)
            .collect(),
    ]
}

fn check(rig: &mut Rig) {
    let (mut asked, rule) = (some_page(&mut rig.random), some_filter(&mut rig.random, 0.25));
    let order = ORDERS.get(rig.random.random_range(0..5));
    asked.page.order =
        order.iter().flat_map(|(keys, _)| keys.iter().map(|key| filter(key))).collect();
    let ruled = |rule: &RowFilter, name| under(rig.named(name), rule.expression.text());
    let all =
        NAMES.map(|name| rule.as_ref().map_or_else(|| rig.named(name), |rule| ruled(rule, name)));
    let oracle = Oracle { docs: &rig.docs, collection: &all[0] };
    let (matches, counts) = (matches(&oracle, &asked, None), counts(&oracle, &asked));
    assert!(matches.iter().all(|id| passes(rule.as_ref(), &rig.docs[id])));
    let first = hits(&search(&all[0], &asked).expect("an answer"));
    let mut rows = Vec::from_iter(matches.iter().map(|id| (*id, 0.0)));
    if let Some((_, key)) = order {
        rows.sort_by_key(|(id, _)| key(&rig.docs[id]));
        let expected = oracle.grouped(rows, &asked.common);
        // Only missing groups make an order go deeper, so a group may lack later rows.
        let mut found = first.iter().map(|hit| hit.0).peekable();
        for group in expected {
            let own =
                std::iter::from_fn(|| found.next_if(|id| group.iter().any(|row| row.0 == *id)));
            let own = Vec::from_iter(own);
            assert!(
                !own.is_empty() && own.iter().zip(&group).all(|(id, row)| *id == row.0),
                "{asked:?}"
            );
        }
        assert_eq!(found.next(), None, "{asked:?}");
    }
    for answer in all
        .iter()
        .flat_map(|of| [search(of, &asked).expect("an answer"), by_parts(of, &asked, || ())])
    {
        let found = answer.matches[0].as_ref().expect("counts");
        assert_eq!(found.total, matches.len() as u64, "{asked:?} under {rule:?}");
        assert_eq!(
            [&found.facets[0].values, &found.facets[1].values],
            counts.each_ref(),
            "{asked:?}"
        );
        assert_eq!(hits(&answer), first, "{asked:?}");
    }
}

#[test]
fn random_pages_agree_with_the_oracle_on_every_layout() {
    let mut rig = Rig::filled();
    for step in 0..80 {
        match step % 20 {
            5 => rig.upsert(150),
            10 => rig.flush(),
            15 => rig.delete(40),
            _ => check(&mut rig),
        }
    }
}
