//! Made-up rows of words, and what they should answer. A word is a number, and low ones are common.

use rand::RngExt as _;
use rand::rngs::SmallRng;
use vicinal_postings::{Postings, Scored, Search, TextBuilder, TextQuery, Way};
use vicinal_text::Analyser;
use vicinal_types::{Bitmap, Cancel};

pub(crate) const WAYS: [Way; 3] = [Way::MaxScore, Way::AllLists, Way::Survivors];

/// The weights of title and body.
const WEIGHTS: [u8; 2] = [3, 1];

#[derive(Clone)]
pub(crate) struct Row(pub(crate) [Vec<u32>; 2]);

impl Row {
    /// The weighted count of the words that are meant.
    pub(crate) fn count(&self, is_meant: impl Fn(u32) -> bool) -> f64 {
        let count = |at: usize| self.0[at].iter().filter(|word| is_meant(**word)).count();
        (0..2).map(|at| count(at) as f64 * f64::from(WEIGHTS[at])).sum()
    }

    pub(crate) fn has(&self, phrase: &[u32], slop: usize) -> bool {
        let holds_from = |rest: &[u32]| {
            let mut near = rest.iter().take(phrase.len() + slop);
            rest[0] == phrase[0] && phrase.iter().all(|word| near.any(|other| other == word))
        };
        self.0.iter().any(|text| (0..text.len()).any(|start| holds_from(&text[start..])))
    }
}

pub(crate) fn words(random: &mut SmallRng, count: usize) -> Vec<u32> {
    let word = |_| {
        let bits = random.random_range(1..13);
        random.random_range(0..1 << bits)
    };
    (0..count).map(word).collect()
}

pub(crate) fn text(words: &[u32]) -> String {
    Vec::from_iter(words.iter().map(u32::to_string)).join(" ")
}

/// Rows of very different lengths, in stretches that differ in their lengths and in having titles.
pub(crate) fn rows(random: &mut SmallRng, count: usize) -> Vec<Row> {
    let row = |at: usize| {
        let longest = if random.random_bool(0.01) { 300 } else { [4, 24, 9][at / 1_500 % 3] };
        let counts = [random.random_range(0..=at / 2_000 % 3), random.random_range(0..longest)];
        Row(counts.map(|count| words(random, count)))
    };
    (0..count).map(row).collect()
}

pub(crate) fn build<'a>(rows: impl IntoIterator<Item = &'a Row>) -> Postings {
    let mut builder = TextBuilder::new(Analyser::default());
    for row in rows {
        builder.push([text(&row.0[0]).as_str(), &text(&row.0[1])].into_iter().zip(WEIGHTS));
    }
    reopened(&builder.finish(&Cancel::never()).unwrap())
}

pub(crate) fn reopened(postings: &Postings) -> Postings {
    Postings::open(postings.sections().clone()).unwrap()
}

/// All rows, some at random, or a range.
pub(crate) fn some_rows(random: &mut SmallRng, count: usize) -> Bitmap {
    let Some(share) = [1.0, 1.0, 0.9, 0.3, 0.01].get(random.random_range(0..6)) else {
        let start = random.random_range(0..=count);
        return Bitmap::of_range(start..random.random_range(start..=count), count);
    };
    let mut set = Bitmap::new(count);
    (0..count as u32).filter(|_| random.random_bool(*share)).for_each(|row| _ = set.insert(row));
    set
}

/// The hits, which must be the same to the bit in every way.
pub(crate) fn hits(postings: &Postings, text: &TextQuery<'_>, search: Search<'_>) -> Vec<Scored> {
    let all = WAYS.map(|way| postings.search_text(text, &Search { way, ..search }).unwrap().hits);
    assert!(all[0] == all[1] && all[0] == all[2], "{:?}: {all:?}", text.query);
    all[0].clone()
}

/// Holds hits against the score of every row that may be found.
#[track_caller]
pub(crate) fn check_best(hits: &[Scored], scores: &[Option<f64>], k: usize) {
    let mut best: Vec<_> = scores.iter().flatten().copied().collect();
    best.sort_unstable_by(|a, b| b.total_cmp(a));
    assert_eq!(hits.len(), best.len().min(k));
    assert!(hits.is_sorted_by(|a, b| (-a.score, a.row) < (-b.score, b.row)), "{hits:?}");
    for (hit, best) in hits.iter().zip(best) {
        for right in [best, scores[hit.row as usize].expect("the row may be found")] {
            assert!((f64::from(hit.score) - right).abs() <= 1e-5 * right.abs(), "{hit:?}: {right}");
        }
    }
}
