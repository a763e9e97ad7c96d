//! Gathering the rows of a filter around an unfiltered walk: what it finds, and its counted work.

use crate::compact::COMPACT;
use crate::data::{Random, build_as, clustered, exact, l2, mask, recall, store};
use std::cell::Cell;
use std::sync::LazyLock;
use vicinal_index::{Attempt, Guide, Index, IndexParams, Judge, Scratch, Search, Vectors};
use vicinal_types::{Bitmap, Cancel, GraphParams};

const ROWS: u32 = 12_000;
const QUERIES: u32 = 40;
const CLUSTERS: u32 = 4;
const BEAM: usize = 24;

struct Fixture {
    index: Index,
    rows: Vectors,
    queries: Vectors,
}

static FIXTURE: LazyLock<Fixture> = LazyLock::new(|| {
    let all = store(l2(32), &clustered((ROWS + QUERIES) as usize, 32, CLUSTERS as usize, 5));
    let rows = all.some(0..ROWS);
    Fixture { index: build_as(COMPACT, &rows, 2), rows, queries: all.some(ROWS..all.len()) }
});

const AT_ONCE: Judge<'_> = &|_| None;

impl Fixture {
    fn attempt(&self, query: &[u8], allowed: Option<&Bitmap>, guide: Guide<'_>) -> Attempt {
        let search = Search { allowed, ..Search::new(10, BEAM) };
        let scratch = &mut Scratch::default();
        self.index
            .attempt(&self.rows, query, &search, guide, scratch, &Cancel::never())
            .expect("it is not stopped")
    }

    /// The mean recall and the estimates of all queries.
    fn run(&self, allowed: Option<&Bitmap>, guide: Guide<'_>) -> (f64, u64) {
        (0..QUERIES).map(|at| self.queries.row(at)).fold((0.0, 0), |(sum, estimates), query| {
            let Attempt { neighbors, work } = self.attempt(query, allowed, guide);
            let truth = exact(&self.rows, query, 10, allowed);
            let found = recall(&neighbors.expect("it suits the query"), &truth, allowed);
            (sum + found / f64::from(QUERIES), estimates + work.estimates)
        })
    }
}

fn strewn(percent: u64) -> Bitmap {
    let mut random = Random(percent);
    mask(ROWS, |_| random.below(100) < percent)
}

#[test]
fn it_finds_as_much_as_without_a_filter_for_half_as_many_estimates_more() {
    let (unfiltered, estimates) = FIXTURE.run(None, Guide::Walk(AT_ONCE));
    for percent in [8, 25, 60, 99] {
        let (found, own) = FIXTURE.run(Some(&strewn(percent)), Guide::Gather(AT_ONCE));
        assert!(
            found >= unfiltered - 0.02,
            "{percent} %: recall {found}, and {unfiltered} without"
        );
        assert!(2 * own <= 3 * estimates, "{percent} %: {own} estimates, and {estimates} without");
    }
}

#[test]
fn its_judge_sees_the_unfiltered_walk_and_the_share_of_passing_links() {
    let standing = |allowed, is_gathered| {
        let seen = Cell::new(None);
        let judge = |standing| seen.replace(Some(standing)).is_none().then_some(2 * BEAM);
        let guide = if is_gathered { Guide::Gather(&judge) } else { Guide::Walk(&judge) };
        FIXTURE.attempt(FIXTURE.queries.row(0), allowed, guide);
        seen.get().unwrap()
    };
    let allowed = strewn(25);
    let (gathered, plain) = (standing(Some(&allowed), true), standing(None, false));
    assert_eq!((gathered.last, gathered.vertices), (plain.last, plain.vertices));
    assert!((0.15..0.35).contains(&gathered.passing_links.unwrap()), "{gathered:?}");
}

#[test]
fn it_does_not_suit_a_query_that_lies_among_other_rows() {
    let allowed = mask(ROWS, |row| row % CLUSTERS == 1);
    for at in 0..QUERIES {
        let query = FIXTURE.queries.row(at);
        let found = FIXTURE.attempt(query, Some(&allowed), Guide::Gather(AT_ONCE)).neighbors;
        assert_eq!(found.is_some(), (ROWS + at) % CLUSTERS == 1, "query {at}");
    }
}

#[test]
fn it_finds_an_allowed_copy_of_a_row_that_is_not_allowed() {
    let values = clustered(1_500, 32, 1, 6);
    let rows = store(l2(32), &[&values[..], &values[..]].concat());
    let twice = Fixture { index: build_as(COMPACT, &rows, 2), queries: rows.clone(), rows };
    let allowed = mask(3_000, |row| *row >= 1_500 && row % 3 == 0);
    for row in (0..1_500).step_by(99) {
        let found = twice.attempt(twice.rows.row(row), Some(&allowed), Guide::Gather(AT_ONCE));
        assert_eq!(found.neighbors.unwrap()[0].row, row + 1_500);
    }
}

#[test]
fn a_graph_with_inlined_codes_has_no_such_way() {
    let rows = FIXTURE.rows.some(0..500);
    let index = build_as(IndexParams::Graph(GraphParams::inlined(16, 64, 1)), &rows, 1);
    let inlined = Fixture { index, queries: rows.clone(), rows };
    let allowed = mask(500, |row| row % 2 == 0);
    let attempt = inlined.attempt(inlined.rows.row(0), Some(&allowed), Guide::Gather(AT_ONCE));
    assert_eq!(attempt, Attempt::default());
}
