//! Reads of every kind, with their answers as texts that can be compared.

use crate::blocking::wait_for;
use crate::fixture::filter;
use vicinal_engine::{
    Aggregate, CollectionHandle, Count, Direction, ExportPlace, Figure, Function, FuseMethod,
    GroupColumn, GroupHits, GroupOrder, OrderBy, QueryHits, Reading, RowFilter, Scroll, Search,
    SparseVector, Stage, StageKind, TreeSearch,
};
use vicinal_types::{Cancel, Effort, Ids, RowId, VectorInput};

/// A hit or a row of a scroll: its score or 0, its id, and its key if the answer has one.
pub(super) type Found = (f32, RowId, Option<RowId>);

pub(super) fn exact(k: usize, filter: Option<RowFilter>) -> Search {
    Search { effort: Effort::Exact, filter, ..Search::new(VectorInput::Floats(vec![1.0, 2.0]), k) }
}

pub(super) fn search(of: &CollectionHandle, search: Search) -> QueryHits {
    wait_for(|done| of.search(search, Cancel::never(), done)).expect("an answer").results.remove(0)
}

pub(super) fn text(text: &str, scope: Option<RowFilter>) -> Stage {
    let (index, text) = (String::new(), text.to_owned());
    let reading = Reading { has_syntax: true, ..Reading::default() };
    Stage::new(
        StageKind::Text { index, text, reading, words_min: 1, percent_min: 0, scope },
        Vec::new(),
    )
}

pub(super) fn dense() -> Stage {
    Stage::new(StageKind::Dense(String::new(), exact(1, None).queries, Effort::Exact), Vec::new())
}

pub(super) fn tree(top: Stage, common: Search) -> TreeSearch {
    TreeSearch {
        trees: vec![top],
        common,
        highlight: false,
        explain: None,
        page: vicinal_engine::ResultPage::default(),
    }
}

pub(super) fn ranked(of: &CollectionHandle, top: Stage, common: Search) -> QueryHits {
    let answer = wait_for(|done| of.search_trees(tree(top, common), &[], Cancel::never(), done));
    answer.expect("an answer").found.results.remove(0)
}

pub(super) fn found(ids: &Ids, keys: Option<&Ids>, scores: &[f32]) -> Vec<Found> {
    let row =
        |at| (scores.get(at).copied().unwrap_or(0.0), ids.get(at), keys.map(|keys| keys.get(at)));
    (0..ids.len()).map(row).collect()
}

/// All pages of a search, which `ask` runs.
pub(super) fn pages(first: &Search, ask: impl Fn(Search) -> QueryHits) -> Vec<Found> {
    let (mut all, mut cursor) = (Vec::new(), Some(Vec::new()));
    while cursor.is_some() {
        let hits = ask(Search { cursor, ..first.clone() });
        all.extend(found(&hits.rows.ids, hits.keys.as_ref(), &hits.scores));
        cursor = hits.next;
    }
    all
}

/// All pages of a scroll.
pub(super) fn scrolled(
    of: &CollectionHandle,
    filter: Option<RowFilter>,
    by: Option<&str>,
) -> Vec<Found> {
    let order_by = by.map(|by| OrderBy { column: by.into(), direction: Direction::Ascending });
    let (mut all, mut scroll) =
        (Vec::new(), Scroll { limit: 7, filter, order_by, ..Scroll::default() });
    loop {
        let page =
            wait_for(|done| of.scroll(scroll.clone(), Cancel::never(), done)).expect("a page");
        all.extend(found(&page.rows.ids, page.keys.as_ref(), &[]));
        let Some(next) = page.next else { return all };
        scroll.cursor = next;
    }
}

pub(super) fn count(of: &CollectionHandle, filter: Option<RowFilter>) -> u64 {
    let asked = Count { filter, partial_ok: false };
    wait_for(|done| of.count(&asked, Cancel::never(), done)).expect("a count")
}

/// The ids that an export has, ascending.
pub(super) fn exported(of: &CollectionHandle, filter: Option<RowFilter>) -> Vec<RowId> {
    let asked = Count { filter, partial_ok: false };
    let export = wait_for(|done| of.export(&asked, Cancel::never(), done)).expect("an export");
    let (mut ids, mut place) = (Vec::new(), ExportPlace::default());
    while let Some(page) =
        wait_for(|done| export.page(place, Cancel::never(), done)).expect("a page")
    {
        ids.extend((0..page.rows.ids.len()).map(|at| page.rows.ids.get(at)));
        place = page.next;
    }
    ids.sort();
    ids
}

fn aggregated(of: &CollectionHandle, filter: Option<RowFilter>) -> String {
    let asked = Aggregate {
        filter,
        group_by: vec![GroupColumn::new("number")],
        figures: vec![Figure { function: Function::Max, column: "tenant".into() }],
        order: GroupOrder::Count,
        limit: 10,
        partial_ok: false,
    };
    format!("{:?}", wait_for(|done| of.aggregate(asked, Cancel::never(), done)).expect("groups"))
}

/// The answers to reads of all kinds. `tenant` is a condition for the key, and `more` any other.
pub(super) fn all(
    of: &CollectionHandle,
    tenant: Option<&str>,
    more: Option<&str>,
) -> Vec<(&'static str, String)> {
    let joined = Vec::from_iter(more.into_iter().chain(tenant)).join(" and ");
    let rows = || (!joined.is_empty()).then(|| filter(&joined));
    let whole = |k| Search { columns: vec!["**".into()], ..exact(k, rows()) };
    let grouped =
        || Search { group_by: Some(GroupHits { column: "number".into(), size: 2 }), ..whole(3) };
    let said = |hits: QueryHits| format!("{hits:?}");
    let sparse = SparseVector::new(vec![(0, 1.0), (2, 2.0)]).expect("a vector");
    let sparse = Stage::new(StageKind::Sparse(String::new(), sparse, Effort::Exact), Vec::new());
    let fused = Stage::new(
        StageKind::Fuse(FuseMethod::Rrf(60.0)),
        vec![text("w1 w2", None), dense(), sparse],
    );
    let rescored = Stage { inputs: vec![text("w0 w3 w5", None)], ..dense() };
    let by_words = |asked| ranked(of, text("w1 w4 w7", None), asked);
    vec![
        ("search", said(search(of, whole(5)))),
        ("groups", said(search(of, grouped()))),
        ("pages", format!("{:?}", pages(&exact(6, rows()), |asked| search(of, asked)))),
        ("words", said(ranked(of, text("w1 w2 w6 -w3", None), whole(5)))),
        ("phrase", said(ranked(of, text("\"w1 w2\" w4", None), whole(5)))),
        ("prefixes", said(ranked(of, text("w* w4 -\"w1 w*\"", None), whole(5)))),
        ("pages of words", format!("{:?}", pages(&exact(6, rows()), by_words))),
        ("fusion", said(ranked(of, fused, whole(5)))),
        ("rescored", said(ranked(of, rescored, whole(5)))),
        ("groups of a tree", said(ranked(of, dense(), grouped()))),
        ("scroll", format!("{:?}", scrolled(of, rows(), None))),
        ("ordered", format!("{:?}", scrolled(of, rows(), Some("number")))),
        ("count", count(of, rows()).to_string()),
        ("aggregate", aggregated(of, rows())),
        ("export", format!("{:?}", exported(of, rows()))),
    ]
}
