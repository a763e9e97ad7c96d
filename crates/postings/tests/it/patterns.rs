//! A prefix or a typo scores as if all its words were spelled alike.

use crate::corpus::{self, hits, some_rows};
use rand::rngs::SmallRng;
use rand::{RngExt as _, SeedableRng as _};
use std::sync::Arc;
use vicinal_postings::{Asked, Bm25, Postings, Scored, Search, TextBuilder, TextQuery};
use vicinal_text::{Analyser, Query, Reading};
use vicinal_types::{Bitmap, Cancel};

/// Words with few letters, so that many are near each other.
fn spelled(word: u32) -> String {
    let letter = |at: u32| ['a', 'b', 'я', 'ա'][(word >> (2 * at) & 3) as usize];
    let own = String::from_iter((0..6).map(letter));
    if word.is_multiple_of(3) { format!("cd{own}ef") } else { own }
}

fn build(rows: &[corpus::Row], names: &[String]) -> Postings {
    let mut builder = TextBuilder::new(analyser());
    for row in rows {
        let text =
            |at: usize| Vec::from_iter(row.0[at].iter().map(|of| &*names[*of as usize])).join(" ");
        builder.push([(text(0).as_str(), 3), (&text(1), 1)]);
    }
    builder.finish(&Cancel::never()).unwrap()
}

/// Its queries give the typed word no weight of its own, so a pattern is one word.
fn analyser() -> Analyser {
    Analyser { version: 1, ..Analyser::default() }
}

fn ranked(postings: &Postings, query: &Query, (set, k): (&Bitmap, usize)) -> Vec<Scored> {
    let never = Cancel::never();
    let unions = query.patterns().map(|(_, of)| Arc::new(postings.union(of, &never).unwrap()));
    let postings = postings.with_unions(query, unions.collect());
    let statistics = &postings.statistics(query, Some(set));
    let text = TextQuery { query, statistics, bm25: Bm25::default(), words_min: 1 };
    hits(&postings, &text, Search { passing: Some(set), ..Search::top(k, &never) })
}

#[test]
fn a_pattern_scores_like_one_word_in_place_of_all_its_words() {
    let (mut random, never, mut found) = (SmallRng::seed_from_u64(1), Cancel::never(), 0);
    let (rows, names) = (corpus::rows(&mut random, 4_000), Vec::from_iter((0..4_096).map(spelled)));
    let postings = build(&rows, &names);
    for round in 0..60 {
        let word = &names[random.random_range(0..if round % 2 == 0 { 4_096 } else { 40 })];
        let item = match round % 3 {
            0 => format!("{}*", String::from_iter(word.chars().take(1 + round / 3 % 8))),
            1 => word.clone(),
            _ => format!("{word}*"),
        };
        let shape =
            ["# \"cdaaaaaaef\"", "+# \"baaaaa\"", "\"# baaaaa\"", "-# \"baaaaa\"", "#"][round % 5];
        let reading = Reading { has_syntax: true, has_typos: round % 3 > 0, ..Reading::default() };
        let query = Query::read(analyser(), &shape.replace('#', &item), reading).unwrap();
        let patterns = Vec::from_iter(query.patterns().map(|(_, pattern)| pattern.forms()));
        // A word cannot be spelled in two ways at once.
        let ([forms], false) = (
            &patterns[..],
            shape != "#" && patterns.iter().any(|of| of.has("baaaaa") || of.has("cdaaaaaaef")),
        ) else {
            continue;
        };
        let alike = Vec::from_iter(
            names.iter().map(|of| if forms.has(of) { "x".into() } else { of.clone() }),
        );
        let plain = Query::with_syntax(analyser(), &shape.replace('#', "x")).unwrap();
        let (set, k) = (some_rows(&mut random, rows.len()), [3, 10, 5_000, 100][round % 4]);
        let expected = ranked(&build(&rows, &alike), &plain, (&set, k));
        assert_eq!(ranked(&postings, &query, (&set, k)), expected, "{query:?}");
        found += usize::from(!expected.is_empty());

        let (cut, all) =
            (postings.cut(700..1_000, Asked::Words(&query), &never).unwrap(), Bitmap::full(300));
        let expected = ranked(&build(&rows[700..1_000], &alike), &plain, (&all, k));
        assert_eq!(ranked(&cut, &query, (&all, k)), expected, "{query:?}");
    }
    assert!(found > 25, "{found}");
}
