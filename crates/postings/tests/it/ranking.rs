//! BM25 against its definition, and what must not change a score.

use crate::corpus::{Row, WAYS, build, check_best, hits, rows, some_rows, text, words};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::collections::BTreeSet;
use vicinal_postings::{Bm25, Postings, Scored, Search, Statistics, TextQuery, Way};
use vicinal_text::{Analyser, Query};
use vicinal_types::{Bitmap, Cancel, Stopped};

fn plain(words: &[u32]) -> Query {
    Query::plain(Analyser::default(), &text(words)).unwrap()
}

fn any<'a>(query: &'a Query, statistics: &'a Statistics) -> TextQuery<'a> {
    TextQuery { query, statistics, bm25: Bm25::default(), words_min: 1 }
}

fn by_definition(rows: &[Row], scope: &Bitmap, asked: &[u32], [k1, b]: [f64; 2]) -> Vec<f64> {
    let within = |all: &[f64]| {
        Vec::from_iter(scope.iter().map(|row| all[row as usize]).filter(|it| *it > 0.0))
    };
    let lengths = Vec::from_iter(rows.iter().map(|row| row.count(|_| true)));
    let count = within(&lengths).len() as f64;
    let (mean, mut scores) = (within(&lengths).iter().sum::<f64>() / count, vec![0.0; rows.len()]);
    for word in asked {
        let tfs = Vec::from_iter(rows.iter().map(|row| row.count(|other| other == *word)));
        let df = within(&tfs).len() as f64;
        let idf = (1.0 + (count - df + 0.5) / (df + 0.5)).ln();
        for (row, tf) in tfs.into_iter().enumerate().filter(|(_, tf)| *tf > 0.0) {
            scores[row] += idf * tf * (k1 + 1.0) / (tf + k1 * (1.0 - b + b * lengths[row] / mean));
        }
    }
    scores
}

fn check_random_query(rows: &[Row], postings: &Postings, random: &mut SmallRng) {
    let mut pick = |choices: &[usize]| choices[random.random_range(0..choices.len())];
    let counts = [pick(&[0, 1, 2, 2, 3, 5, 8, 30]), pick(&[0, 0, 0, 0, 1, 2]), pick(&[0, 0, 1, 2])];
    let (k, words_min) = (pick(&[1, 3, 10, 10, 100, 5_000]), pick(&[1, 1, 1, 1, 2, 3, usize::MAX]));
    let (k1, b) = (pick(&[12, 12, 0, 90]) as f32 / 10.0, pick(&[3, 3, 0, 4]) as f32 / 4.0);
    let [free, required, excluded] = counts.map(|count| words(random, count));
    let typed = format!("{} \"{}\" -\"{}\"", text(&free), text(&required), text(&excluded));
    let (scope, mut passing) = (some_rows(random, rows.len()), some_rows(random, rows.len()));
    passing.intersect(&scope);

    let asked = [&free[..], &required].concat();
    let different = BTreeSet::from_iter(&asked);
    let needed = words_min.min(different.len()).max(1);
    let is_found = |row: &Row| {
        different.iter().filter(|word| row.has(&[***word], 0)).nth(needed - 1).is_some()
            && (required.is_empty() || row.has(&required, 0))
            && (excluded.is_empty() || !row.has(&excluded, 0))
    };
    let scores = by_definition(rows, &scope, &asked, [k1.into(), b.into()]);
    let score =
        |at: usize| (passing.contains(at as u32) && is_found(&rows[at])).then(|| scores[at]);

    let (query, never) =
        (Query::with_syntax(Analyser::default(), &typed).unwrap(), Cancel::never());
    let [scope, some] = [&scope, &passing].map(|set| (set.count() < rows.len()).then_some(set));
    let statistics = postings.statistics(&query, scope);
    let text = TextQuery { bm25: Bm25::new(k1, b).unwrap(), words_min, ..any(&query, &statistics) };
    let found = hits(postings, &text, Search { passing: some, ..Search::top(k, &never) });
    check_best(&found, &Vec::from_iter((0..rows.len()).map(score)), k);
}

#[test]
fn random_queries_get_the_best_rows_by_the_definition_in_every_way() {
    for count in [0, 1, 130, 700, 20_000] {
        let mut random = SmallRng::seed_from_u64(count as u64);
        let rows = rows(&mut random, count);
        let postings = build(&rows);
        (0..300).for_each(|_| check_random_query(&rows, &postings, &mut random));
    }
}

#[test]
fn segments_and_hidden_rows_do_not_change_a_bit() {
    let (mut random, never) = (SmallRng::seed_from_u64(1), Cancel::never());
    let rows = rows(&mut random, 30_000);
    // A tenant has the even rows.
    let (alone, segments) =
        (build(rows.iter().step_by(2)), Vec::from_iter(rows.chunks(10_000).map(build)));
    let even = Bitmap::from_words(vec![u64::MAX / 3; 157], 10_000);
    for count in (1..40).cycle().take(200) {
        let (query, mut sum) = (plain(&words(&mut random, count)), Statistics::default());
        segments.iter().for_each(|segment| sum.add(&segment.statistics(&query, Some(&even))));
        assert_eq!(sum, alone.statistics(&query, None));
        let (text, top, mut best) =
            (any(&query, &sum), Search::top(10, &never), Vec::<Scored>::new());
        for (at, segment) in segments.iter().enumerate().rev() {
            let score_min = best.get(9).map_or(top.score_min, |hit| hit.score);
            let found = hits(segment, &text, Search { passing: Some(&even), score_min, ..top });
            best.extend(
                found.iter().map(|hit| Scored { row: 5_000 * at as u32 + hit.row / 2, ..*hit }),
            );
            best.sort_by(|a, b| b.score.total_cmp(&a.score).then(a.row.cmp(&b.row)));
            best.truncate(10);
        }
        assert_eq!(best, hits(&alone, &text, top));
    }
}

#[test]
fn pages_fit_together_and_ties_go_as_the_caller_says() {
    let (mut random, never) = (SmallRng::seed_from_u64(2), Cancel::never());
    let postings = build(&rows(&mut random, 20_000));
    for query in [plain(&[3]), plain(&[0, 1, 200])] {
        let statistics = postings.statistics(&query, None);
        let (text, top) =
            (any(&query, &statistics), Search { tie: &|a, b| b.cmp(&a), ..Search::top(7, &never) });
        let all = hits(&postings, &text, Search { k: usize::MAX, ..top });
        assert!(all[..140].windows(2).any(|two| two[0].score == two[1].score), "there are ties");
        let mut paged = hits(&postings, &text, top);
        while paged.len() < 140 {
            let last = paged[paged.len() - 1];
            let is_later = |hit: Scored| (hit.score, hit.row) < (last.score, last.row);
            paged.extend(hits(&postings, &text, Search { is_later: Some(&is_later), ..top }));
        }
        assert_eq!(paged, all[..140]);
    }
}

#[test]
fn a_rare_word_spares_most_blocks_of_common_ones_and_a_search_can_be_cancelled() {
    let (postings, cancel) =
        (build(&rows(&mut SmallRng::seed_from_u64(3), 30_000)), Cancel::never());
    let query = plain(&[0, 1, 2, 700]);
    let statistics = postings.statistics(&query, None);
    let find = |way| {
        postings.search_text(&any(&query, &statistics), &Search { way, ..Search::top(3, &cancel) })
    };
    let (skipping, whole) = (find(Way::MaxScore).unwrap(), find(Way::AllLists).unwrap());
    assert!(
        whole.blocks_skipped == 0 && 3 * skipping.blocks_read < whole.blocks_read,
        "{skipping:?}"
    );
    cancel.cancel();
    assert_eq!(WAYS.map(|way| find(way).err()), [Some(Stopped::Cancelled); 3]);
}

#[test]
fn counts_and_lengths_beyond_16_bits_are_exact() {
    let mut rows = vec![Row([vec![], vec![1, 2]]); 9_000];
    for (at, count) in [(0, 70_000), (1, 70_000), (8_000, 200_000)] {
        rows[at].0[1] = vec![1; count];
    }
    let (postings, query, never) = (build(&rows), plain(&[1]), Cancel::never());
    let statistics = postings.statistics(&query, None);
    assert_eq!(statistics.length_sum, 340_000 + 2 * 8_997);
    let text = TextQuery { bm25: Bm25::new(100.0, 0.0).unwrap(), ..any(&query, &statistics) };
    let scores = by_definition(&rows, &Bitmap::full(9_000), &[1], [100.0, 0.0]);
    check_best(
        &hits(&postings, &text, Search::top(1, &never)),
        &Vec::from_iter(scores.into_iter().map(Some)),
        1,
    );
}
