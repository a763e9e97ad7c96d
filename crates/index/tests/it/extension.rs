//! Fresh rows beside a compact graph: what searches find, and the counted work of searches and merges.

use crate::compact::COMPACT;
use crate::data::{Random, build_as, clustered, exact, l2, mask, pool, recall, store};
use std::sync::LazyLock;
use vicinal_index::{
    Attempt, Extension, ExtensionSearch, Former, GrowingRows, Guide, Index, Judge, Known, Neighbor,
    Progress, RowMap, Scratch, Search, Vectors, Vicinity,
};
use vicinal_types::{Bitmap, Cancel, ElementType, Metric, VectorType};

const DIM: u32 = 32;
const ROWS: u32 = 10_000;
const FRESH: u32 = ROWS / 5;
const QUERIES: u32 = 100;
const BEAM: usize = 24;
const AT_ONCE: Judge<'_> = &|_| None;

/// A graph, and rows that extend it.
struct Pair {
    base: Index,
    rows: Vectors,
    extension: Extension,
    fresh: Vectors,
}

/// The rows that may be found in each part.
#[derive(Clone, Copy, Default)]
struct Masks<'a> {
    base: Option<&'a Bitmap>,
    fresh: Option<&'a Bitmap>,
}

/// The mean recall of some queries, and all their estimates.
#[derive(Debug, Default)]
struct Outcome {
    recall: f64,
    estimates: u64,
    /// The queries whose walk through the extension has given up. They scan it.
    given_up: u32,
}

static ALL: LazyLock<Vectors> = LazyLock::new(|| {
    store(l2(DIM), &clustered((ROWS + FRESH + QUERIES) as usize, DIM as usize, 4, 5))
});

static BASE: LazyLock<Index> = LazyLock::new(|| build_as(COMPACT, &ALL.some(0..ROWS), 2));

fn queries() -> Vectors {
    ALL.some(ROWS + FRESH..ALL.len())
}

fn strewn(rows: u32, percent: u64) -> Bitmap {
    let mut random = Random(percent);
    mask(rows, |_| random.below(100) < percent)
}

fn gathered(vectors: &Vectors, rows: impl Iterator<Item = u32>) -> Vectors {
    let bytes = Vec::from_iter(rows.map(|row| vectors.row(row))).concat();
    Vectors::new(vectors.vector_type(), bytes.into()).expect("whole rows")
}

/// The share of the ten nearest that was found, if both lists come from several segments.
fn share_found(found: &[Neighbor], mut truth: Vec<Neighbor>) -> f64 {
    truth.sort_by(|a, b| a.key.total_cmp(&b.key));
    found.iter().filter(|near| near.key <= truth[9].key).count().min(10) as f64 / 10.0
}

fn at_rest(index: &Index, rows: &Vectors, queries: &Vectors, beam: usize) -> Outcome {
    let mut outcome = Outcome::default();
    for query in (0..queries.len()).map(|at| queries.row(at)) {
        let (search, scratch) = (Search::new(10, beam), &mut Scratch::default());
        let found =
            index.attempt(rows, query, &search, Guide::Walk(AT_ONCE), scratch, &Cancel::never());
        let Attempt { neighbors, work } = found.expect("it is not stopped");
        let found = recall(&neighbors.expect("enough rows"), &exact(rows, query, 10, None), None);
        outcome.recall += found / f64::from(queries.len());
        outcome.estimates += work.estimates;
    }
    outcome
}

impl Pair {
    fn new(base: Index, rows: Vectors, fresh: Vectors) -> Self {
        let extension = Extension::new(&base, &fresh.some(0..500), fresh.len()).expect("memory");
        for _ in 0..fresh.len() {
            extension.insert_next(&base, |row| fresh.row(row), None);
        }
        Self { base, rows, extension, fresh }
    }

    fn beside_base(fresh: Vectors) -> Self {
        Self::new(BASE.clone(), ALL.some(0..ROWS), fresh)
    }

    fn in_extension(
        &self,
        query: &[u8],
        search: Search<'_>,
        vicinity: Option<&Vicinity>,
    ) -> Attempt {
        let rows = GrowingRows { row: |row| self.fresh.row(row), visible: self.fresh.len() };
        let task = ExtensionSearch { rows, query, search, judge: AT_ONCE, vicinity };
        let found =
            self.extension.attempt(&self.base, &task, &mut Scratch::default(), &Cancel::never());
        found.expect("it is not stopped")
    }

    fn in_base(
        &self,
        query: &[u8],
        allowed: Option<&Bitmap>,
        guide: Guide<'_>,
    ) -> (Attempt, Vicinity) {
        let search = Search { allowed, keeps_vicinity: true, ..Search::new(10, BEAM) };
        let scratch = &mut Scratch::default();
        let found = self.base.attempt(&self.rows, query, &search, guide, scratch, &Cancel::never());
        let vicinity = scratch.take_vicinity(&self.extension).expect("the walk has kept it");
        (found.expect("it is not stopped"), vicinity)
    }

    /// Walks the base, and goes on from there.
    fn run(&self, queries: &Vectors, masks: Masks<'_>, guide: Guide<'_>) -> Outcome {
        let mut outcome = Outcome::default();
        for query in (0..queries.len()).map(|at| queries.row(at)) {
            let (first, vicinity) = self.in_base(query, masks.base, guide);
            let search = Search { allowed: masks.fresh, ..Search::new(10, vicinity.beam()) };
            let then = self.in_extension(query, search, Some(&vicinity));
            assert_eq!(
                then,
                self.in_extension(query, search, Some(&vicinity.kept())),
                "as audited"
            );
            outcome.given_up += u32::from(then.neighbors.is_none());
            let scanned = || exact(&self.fresh, query, 10, masks.fresh);
            let fresh = then.neighbors.unwrap_or_else(scanned);
            assert!(fresh.iter().all(|near| masks.fresh.is_none_or(|all| all.contains(near.row))));
            let found = [first.neighbors.expect("enough rows"), fresh].concat();
            let truth = [
                exact(&self.rows, query, 10, masks.base),
                exact(&self.fresh, query, 10, masks.fresh),
            ];
            outcome.recall += share_found(&found, truth.concat()) / f64::from(queries.len());
            outcome.estimates += first.work.estimates + then.work.estimates;
        }
        assert!(outcome.given_up <= queries.len() / 50, "{outcome:?}");
        outcome
    }

    /// The graph of the kept rows of the base and all fresh ones, with these rows.
    fn merged(&self, kept: &[u32]) -> (Index, Vectors) {
        self.merged_from(kept, None)
    }

    /// The same, with a built graph of the fresh rows in place of the extension.
    fn merged_from(&self, kept: &[u32], built: Option<&Index>) -> (Index, Vectors) {
        let old = gathered(&self.rows, kept.iter().copied());
        let bytes = [&old.bytes()[..], &self.fresh.bytes()[..]].concat();
        let rows = Vectors::new(old.vector_type(), bytes.into()).expect("whole rows");
        let all = Vec::from_iter(0..self.fresh.len());
        let formers = vec![
            Former::of(&self.base, RowMap::consecutive(kept, 0)).expect("a graph"),
            match built {
                Some(built) => {
                    Former::of(built, RowMap::consecutive(&all, old.len())).expect("a graph")
                }
                None => self.extension.former(&self.base, RowMap::consecutive(&all, old.len())),
            },
        ];
        let known = Known::of(formers, &COMPACT, rows.len());
        assert!(matches!(known, Known::Formers(_)), "the merge starts from both");
        let (progress, never) = (Progress::default(), Cancel::never());
        let index = Index::build_knowing(&COMPACT, (&rows, known), &pool(2), &progress, &never);
        (index.expect("right parameters"), rows)
    }
}

#[test]
fn with_a_fifth_replaced_a_search_finds_as_much_for_three_tenths_more() {
    let pair = Pair::beside_base(ALL.some(ROWS..ROWS + FRESH));
    let rest = at_rest(&pair.base, &pair.rows, &queries(), BEAM);
    let masks = Masks { base: Some(&strewn(ROWS, 80)), fresh: None };
    let busy = pair.run(&queries(), masks, Guide::Walk(AT_ONCE));
    assert!(busy.recall >= rest.recall - 0.01, "{busy:?}, {rest:?}");
    assert!(100 * busy.estimates <= 130 * rest.estimates, "{busy:?}, {rest:?}");
}

#[test]
fn under_a_filter_it_goes_on_from_a_gathering() {
    let pair = Pair::beside_base(ALL.some(ROWS..ROWS + FRESH));
    let rest = at_rest(&pair.base, &pair.rows, &queries(), BEAM);
    for percent in [8, 25, 60] {
        let masks =
            Masks { base: Some(&strewn(ROWS, percent)), fresh: Some(&strewn(FRESH, percent)) };
        let found = pair.run(&queries(), masks, Guide::Gather(AT_ONCE));
        assert!(found.recall >= rest.recall - 0.03, "{percent} %: {found:?}, {rest:?}");
    }
}

#[test]
fn a_topic_that_the_base_lacks_is_found() {
    let topic = store(l2(DIM), &clustered((FRESH + QUERIES) as usize, DIM as usize, 1, 77));
    let pair = Pair::beside_base(topic.some(0..FRESH));
    let found = pair.run(&topic.some(FRESH..topic.len()), Masks::default(), Guide::Walk(AT_ONCE));
    assert!(found.recall >= 0.9, "{found:?}");
}

#[test]
fn without_a_vicinity_it_finds_its_own_nearest_in_every_metric() {
    use ElementType::{F16, F32};
    for (element, metric) in [(F32, Metric::L2), (F16, Metric::Cosine), (F32, Metric::InnerProduct)]
    {
        let kind = VectorType::new(70, element, metric).unwrap();
        let all = store(kind, &clustered(3_550, 70, 10, 3));
        let rows = all.some(0..2_000);
        let pair = Pair::new(build_as(COMPACT, &rows, 2), rows, all.some(2_000..3_500));
        for (k, allowed) in [(10, None), (100, None), (10, Some(&strewn(1_500, 30)))] {
            let of = |at| {
                let search = Search { allowed, ..Search::new(k, 128) };
                let found = pair.in_extension(all.row(at), search, None).neighbors?;
                Some(recall(&found, &exact(&pair.fresh, all.row(at), k, allowed), allowed))
            };
            let recalls = Vec::from_iter((3_500..3_550).filter_map(of));
            assert!(recalls.len() >= 49, "{metric}, {k}: {} have answered", recalls.len());
            let mean = recalls.iter().sum::<f64>() / recalls.len() as f64;
            assert!(mean >= 0.97, "{metric}, {k} of {:?}: {mean}", allowed.map(Bitmap::count));
        }
    }
}

#[test]
fn a_row_that_is_written_again_and_again_is_found_and_hides_no_other() {
    // Every other row has the vector of the first, and replaces the one before.
    let fresh = gathered(&ALL, (0..FRESH).map(|row| ROWS + row % 2 * row));
    let extension = Extension::new(&BASE, &fresh, FRESH).unwrap();
    let mut live = Bitmap::full(FRESH as usize);
    for row in 0..FRESH {
        if row % 2 == 0 && row > 0 {
            live.remove(row - 2);
        }
        extension.insert_next(&BASE, |row| fresh.row(row), Some(&live));
    }
    let pair = Pair { base: BASE.clone(), rows: ALL.some(0..ROWS), extension, fresh };
    for row in live.iter() {
        let query = pair.fresh.row(row);
        let (_, vicinity) = pair.in_base(query, None, Guide::Walk(AT_ONCE));
        let search = Search { allowed: Some(&live), ..Search::new(10, BEAM) };
        let found = pair.in_extension(query, search, Some(&vicinity)).neighbors.unwrap();
        assert_eq!(found.first(), Some(&Neighbor { row, key: 0.0 }));
    }
}

#[test]
fn equal_rows_are_all_found_and_each_once() {
    let pair = Pair::beside_base(gathered(&ALL, (0..FRESH).map(|row| ROWS + row % 40)));
    let query = pair.fresh.row(7);
    let found = pair.in_extension(query, Search::new(120, 120), None).neighbors.unwrap();
    assert_eq!(recall(&found, &exact(&pair.fresh, query, 120, None), None), 1.0);
}

#[test]
fn searches_beside_inserts_see_only_their_rows() {
    let fresh = ALL.some(ROWS..ROWS + FRESH);
    let extension = Extension::new(&BASE, &fresh, FRESH).unwrap();
    let row = |row| fresh.row(row);
    extension.insert_next(&BASE, row, None);
    std::thread::scope(|scope| {
        scope.spawn(|| (1..FRESH).for_each(|_| _ = extension.insert_next(&BASE, row, None)));
        let scratch = &mut Scratch::default();
        let mut visible = 0;
        while visible < FRESH {
            visible = extension.inserted();
            let (rows, query) = (GrowingRows { row, visible }, row(visible - 1));
            let search = Search::new(1, BEAM);
            let task = ExtensionSearch { rows, query, search, judge: AT_ONCE, vicinity: None };
            let found = extension.attempt(&BASE, &task, scratch, &Cancel::never()).unwrap();
            assert_eq!(found.neighbors, Some(vec![Neighbor { row: visible - 1, key: 0.0 }]));
        }
    });
}

#[test]
fn after_fifteen_merges_queries_unlike_the_rows_need_hardly_more_than_in_a_new_graph() {
    const SMALL: u32 = 4_000;
    let all = store(l2(DIM), &clustered(4 * SMALL as usize, DIM as usize, 12, 9));
    let foreign = store(l2(DIM), &clustered(3 * QUERIES as usize, DIM as usize, 300, 10));
    let mut rows = all.some(0..SMALL);
    let mut index = build_as(COMPACT, &rows, 2);
    for merge in 0..15 {
        let first = SMALL + merge * SMALL / 5;
        let pair = Pair::new(index, rows, all.some(first..first + SMALL / 5));
        let mut kept = Vec::from_iter(0..SMALL);
        kept.sort_by_cached_key(|row| Random(u64::from(merge * SMALL + row)).next());
        kept.truncate(4 * SMALL as usize / 5);
        kept.sort_unstable();
        (index, rows) = pair.merged(&kept);
    }
    assert_eq!(index.unreachable_rows(&mut || Ok(())).map(|lost| lost.count()), Ok(0));
    let anew = at_rest(&build_as(COMPACT, &rows, 2), &rows, &foreign, BEAM);
    let wider = (BEAM..).step_by(2).map(|beam| at_rest(&index, &rows, &foreign, beam));
    let merged = wider.take(BEAM).find(|merged| merged.recall >= anew.recall).unwrap();
    assert!(100 * merged.estimates <= 115 * anew.estimates, "{merged:?}, {anew:?}");
}

/// Ordinary rows of many dimensions. After them come further ones, and then clusters of near copies.
fn with_near_copies(noise: f32) -> Pair {
    const WIDE: usize = 256;
    let values = clustered(5_500, WIDE, 20, 11);
    let mut random = Random(12);
    let mut blurred = |value: &f32| value + noise * (random.below(2_001) as f32 / 1e3 - 1.0);
    let originals = (0..COPIES as usize).flat_map(|copy| &values[copy % 3 * WIDE..][..WIDE]);
    let copies = Vec::from_iter(originals.map(&mut blurred));
    let all = store(l2(u32::try_from(WIDE).expect("few")), &[values, copies].concat());
    let rows = all.some(0..5_000);
    Pair::new(build_as(COMPACT, &rows, 2), rows, all.some(5_000..all.len()))
}

const COPIES: u32 = 900;

/// The share of the near copies that a search for their own vector misses, unless it gives up.
fn missed_copies(pair: &Pair, search: impl Fn(&[u8]) -> Attempt) -> f64 {
    let copies = pair.fresh.len() - COPIES..pair.fresh.len();
    let answers = copies.filter_map(|row| search(pair.fresh.row(row)).neighbors);
    answers.filter(|found| found[0].key > 0.0).count() as f64 / f64::from(COPIES)
}

#[test]
fn a_walk_among_near_copies_finds_them_or_gives_up() {
    for noise in [0.003, 0.03, 0.3, 0.7, 1.0, 1.4] {
        let pair = with_near_copies(noise);
        let search = |query: &[u8]| {
            let (_, vicinity) = pair.in_base(query, None, Guide::Walk(AT_ONCE));
            pair.in_extension(query, Search::new(10, 12), Some(&vicinity))
        };
        let missed = missed_copies(&pair, search);
        assert!(missed <= 0.01, "{missed} with noise {noise}");
        // Three in twenty of the other rows lie in the topics of the copies.
        let given_up = (0..500).filter(|row| search(pair.fresh.row(*row)).neighbors.is_none());
        assert_eq!(given_up.filter(|row| row % 20 >= 3).count(), 0, "with noise {noise}");
    }
}

#[test]
fn near_copies_are_found_after_their_merge_as_in_a_new_graph() {
    for noise in [0.03, 0.3, 0.7, 1.0, 1.4] {
        let pair = with_near_copies(noise);
        let kept = Vec::from_iter(0..pair.rows.len());
        let (merged, rows) = pair.merged(&kept);
        let (of_built, _) = pair.merged_from(&kept, Some(&build_as(COMPACT, &pair.fresh, 2)));
        let missed = [merged, of_built, build_as(COMPACT, &rows, 2)].map(|index| {
            missed_copies(&pair, |query| {
                let (search, guide) = (Search::new(10, BEAM), Guide::Walk(AT_ONCE));
                let scratch = &mut Scratch::default();
                index.attempt(&rows, query, &search, guide, scratch, &Cancel::never()).unwrap()
            })
        });
        assert!(missed[0].max(missed[1]) <= missed[2] + 0.02, "{missed:?} with noise {noise}");
    }
}
