//! Searches within a radius, beyond an inner one, and behind an offset.

use super::collection;
use super::data::{self, DIM, NAME, Row};
use crate::blocking::Blocking as _;
use crate::fixture;
use std::collections::HashMap;
use vicinal_engine::{Engine, QueryHits, Search};
use vicinal_types::{Cancel, Effort, Error, IndexSpec, VectorInput};

const QUERIES: i64 = 6;

/// A query, and all rows by their distance from it.
struct Ranked {
    query: [f32; DIM],
    rows: Vec<Near>,
    /// Places of rows by their ids.
    places: HashMap<i64, usize>,
}

struct Near {
    score: f32,
    /// Whether the row passes the filter.
    is_kept: bool,
}

impl Ranked {
    fn new(rows: &[Row], query: [f32; DIM]) -> Self {
        let mut scored: Vec<_> = rows.iter().map(|row| (row.score(&query), row)).collect();
        scored.sort_by(|a, b| a.0.total_cmp(&b.0));
        let near = |(score, row): &(f32, &Row)| Near {
            score: *score,
            is_kept: row.value("shuffled") < 500_000,
        };
        let places = scored.iter().enumerate().map(|(at, (_, row))| (row.id, at)).collect();
        Self { query, rows: scored.iter().map(near).collect(), places }
    }

    /// A score midway between two consecutive rows, so that rounding does not matter. `None` before
    /// the first row.
    fn between(&self, at: usize) -> Option<f32> {
        (at > 0).then(|| (self.rows[at - 1].score + self.rows[at].score) / 2.0)
    }
}

fn find(engine: &Engine, search: Search) -> QueryHits {
    fixture::search(engine, search).results.remove(0)
}

fn refused(engine: &Engine, search: Search) -> Error {
    engine.search_blocking("", NAME, search, Cancel::never()).expect_err("a wrong search")
}

/// Returns how many of the wanted rows a search found, and how many were wanted.
fn check(engine: &Engine, ranked: &Ranked, asked: &Search) -> (usize, usize) {
    let least = asked.inner_radius.unwrap_or(f32::NEG_INFINITY);
    let most = asked.radius.unwrap_or(f32::INFINITY);
    let passes = |row: &Near| {
        row.score >= least && row.score < most && (asked.filter.is_none() || row.is_kept)
    };
    let passing = ranked.rows.iter().filter(|row| passes(row)).skip(asked.offset).take(asked.k);
    let expected: Vec<f32> = passing.map(|row| row.score).collect();
    let hits = find(engine, asked.clone());
    let ids = fixture::ids(&hits.rows);
    assert!(hits.scores.is_sorted() && ids.len() <= expected.len());
    for (id, score) in ids.iter().zip(&hits.scores) {
        let place = ranked.places.get(id);
        assert!(place.is_some_and(|at| passes(&ranked.rows[*at])), "{id} at {score}");
    }
    let farthest = expected.last().map_or(0.0, |score| score * 1.000_01);
    (hits.scores.iter().filter(|score| **score <= farthest).count(), expected.len())
}

#[test]
fn every_index_finds_what_is_between_the_bounds() {
    let rows = super::rows();
    let queries: Vec<_> =
        (0..QUERIES).map(|query| Ranked::new(&rows, data::query(query))).collect();
    // The product codes of faiss miss a third of the farther rows.
    let is_near = |name: &str| name != "faiss IvfPq";
    for (name, index) in data::kinds().into_iter().filter(|(name, _)| is_near(name)) {
        let (_, engine, _) = collection(index);
        let condition = data::filter("shuffled < 500000", &[]);
        for (inner, outer) in [(0, 1), (0, 40), (0, 1_500), (40, 90), (1_000, 1_020), (1_000, 0)] {
            for (k, offset, filter) in
                [(10, 0, None), (3_000, 0, None), (20, 10, None), (50, 0, Some(condition.clone()))]
            {
                let (mut hits, mut wanted) = (0, 0);
                for ranked in &queries {
                    let (radius, inner_radius) = (ranked.between(outer), ranked.between(inner));
                    let filter = filter.clone();
                    let asked = data::search_for(&ranked.query);
                    let asked = Search { k, offset, filter, radius, inner_radius, ..asked };
                    let (found, expected) = check(&engine, ranked, &asked);
                    (hits, wanted) = (hits + found, wanted + expected);
                    let exact = Search { effort: Effort::Exact, ..asked };
                    let (found, expected) = check(&engine, ranked, &exact);
                    assert_eq!(found, expected, "{name}, exact, {inner} to {outer}, {k} {offset}");
                }
                assert!(
                    hits * 10 >= wanted * 9,
                    "{name}, {inner} to {outer}, {k} behind {offset}: {hits} of {wanted}"
                );
            }
        }
        engine.close();
    }
}

#[test]
fn a_batch_within_bounds_answers_each_query_as_it_would_be_alone() {
    for (name, index) in data::kinds() {
        let (_, engine, _) = collection(index);
        let bounds = |search| Search {
            k: 7,
            offset: 2,
            radius: Some(0.5),
            inner_radius: Some(0.1),
            ..search
        };
        let queries: Vec<_> = (0..70).map(data::query).collect();
        let all = Search::new(VectorInput::Floats(queries.concat()), 1);
        let all = fixture::search(&engine, bounds(all));
        for (query, hits) in queries.iter().zip(&all.results) {
            let alone = find(&engine, bounds(data::search_for(query)));
            assert_eq!(alone.rows.ids, hits.rows.ids, "{name}");
        }
        engine.close();
    }
}

#[test]
fn a_score_at_the_radius_is_out_and_one_at_the_inner_radius_is_in() {
    let (_, engine, _) = collection(IndexSpec::default());
    let all = Search { effort: Effort::Exact, ..data::search_for(&data::query(1)) };
    let QueryHits { rows, scores, .. } = find(&engine, all.clone());
    let ids = fixture::ids(&rows);
    let bounded = Search { radius: Some(scores[6]), inner_radius: Some(scores[2]), ..all.clone() };
    assert_eq!(fixture::ids(&find(&engine, bounded).rows), ids[2..6]);
    let behind = Search { offset: 4, k: 6, ..all };
    assert_eq!(fixture::ids(&find(&engine, behind).rows), ids[4..]);
    engine.close();
}

#[test]
fn wrong_bounds_and_offsets_are_refused() {
    let (_, engine, _) = collection(IndexSpec::default());
    let asked = data::search_for(&data::query(1));
    let error = refused(&engine, Search { offset: 16_375, ..asked.clone() });
    assert!(error.to_string().contains("limit of 16384"), "{error}");
    let error = refused(&engine, Search { radius: Some(0.5), inner_radius: Some(0.5), ..asked });
    assert!(error.to_string().contains("at least inner_radius"), "{error}");
    engine.close();
}
