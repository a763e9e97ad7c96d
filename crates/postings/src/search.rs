//! The best rows for a text or a sparse vector.

mod best;
mod candidates;
mod run;
mod sweep;
mod term;
mod windows;

use crate::conditions::Sets;
use crate::format::{Kind, sparse_key};
use crate::phrases::PhraseTest;
use crate::postings::Postings;
use crate::reader::{Probed, Reader};
use crate::score::{Bm25, Scorer, Summands};
use crate::sparse::SparseVector;
use crate::statistics::Statistics;
use candidates::Candidates;
use run::Run;
use std::cmp::Ordering;
use term::Term;
use vicinal_text::{Condition, Query};
use vicinal_types::{Bitmap, Cancel, Stopped};

/// How lists are read. All ways give the same answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Way {
    /// Lists that cannot reach the k-th score together are only probed.
    MaxScore,
    /// Whole lists are added up.
    AllLists,
    /// The lists are probed for each passing row.
    Survivors,
}

/// Which rows are wanted.
#[derive(Clone, Copy)]
pub struct Search<'a> {
    /// How many.
    pub k: usize,
    /// The rows that may be found, over all rows of the postings. None for all.
    pub passing: Option<&'a Bitmap>,
    /// Lower scores are not wanted. It is a radius, or the k-th score of other segments.
    pub score_min: f32,
    /// Orders two rows of equal score.
    pub tie: &'a dyn Fn(u32, u32) -> Ordering,
    /// Says whether a hit comes after the pages so far.
    pub is_later: Option<&'a dyn Fn(Scored) -> bool>,
    /// How lists are read.
    pub way: Way,
    /// Stops the search.
    pub cancel: &'a Cancel,
}

/// A text, with all that its scores depend on.
#[derive(Clone, Copy)]
pub struct TextQuery<'a> {
    /// Its words and phrases.
    pub query: &'a Query,
    /// Those of the whole collection.
    pub statistics: &'a Statistics,
    /// The parameters.
    pub bm25: Bm25,
    /// How many of the query's [units](Query::units) a row needs.
    pub words_min: usize,
}

/// A row with its score.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Scored {
    /// The row.
    pub row: u32,
    /// Higher is better.
    pub score: f32,
}

/// The outcome of a search.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Found {
    /// The best first.
    pub hits: Vec<Scored>,
    /// The blocks that were unpacked for scores.
    pub blocks_read: u64,
    /// The other blocks of the query's lists.
    pub blocks_skipped: u64,
}

impl<'a> Search<'a> {
    /// The best `k` of all rows. Ties go to the lower row.
    pub fn top(k: usize, cancel: &'a Cancel) -> Self {
        let (score_min, way) = (f32::NEG_INFINITY, Way::MaxScore);
        Self { k, passing: None, score_min, tie: &|a, b| a.cmp(&b), is_later: None, way, cancel }
    }
}

impl TextQuery<'_> {
    /// Whether all hits are known to share a word. Its list then gives the candidates.
    pub fn needs_a_word(&self) -> bool {
        self.needs_all() && self.query.units().any(|unit| matches!(unit, Condition::Word(_)))
            || self.query.required().any(|phrase| phrase.needs(0))
    }

    fn needs_all(&self) -> bool {
        self.words_min >= self.query.units().len().max(2)
    }
}

impl Postings {
    /// Ranks rows by BM25.
    ///
    /// # Errors
    /// If it is cancelled.
    ///
    /// # Panics
    /// If these are no postings of texts, or the statistics or the [unions](Self::with_unions) are of
    /// another query.
    pub fn search_text(&self, text: &TextQuery<'_>, search: &Search<'_>) -> Result<Found, Stopped> {
        let TextQuery { query, statistics, bm25, words_min } = *text;
        assert_eq!(query.patterns().len(), self.unions.len(), "a union for each pattern");
        let lists = query.words().map(|(word, _)| (word, self.list(word)));
        let lists = Vec::from_iter(lists.inspect(|(_, list)| list.prefetch()));
        let needs_all = text.needs_all();
        let narrowed =
            self.narrowed(query, if needs_all { None } else { Some(words_min) }, search)?;
        let search = Search { passing: narrowed.as_ref().or(search.passing), ..*search };
        let weights = bm25.weights(query, statistics);
        let lengths = self.lengths().expect("postings of texts");
        let scorer = Scorer::Words(bm25.formula(statistics, &weights), lengths);

        let mut run = Run::new(self, scorer, search);
        run.terms.reserve(weights.len());
        for ((_, list), weight) in lists.iter().zip(weights) {
            run.add(*list, weight);
        }
        let place = |text: &str| lists.partition_point(|(other, _)| *other < text);
        for unit in query.units().filter(|_| needs_all) {
            if let Condition::Word(text) = unit {
                run.terms[place(text)].is_required = true;
            }
        }
        for phrase in query.required() {
            let needed = phrase.keys().enumerate().filter(|(at, _)| phrase.needs(*at));
            for (_, text) in needed {
                let term = &mut run.terms[place(text)];
                term.is_required = true;
                term.is_in_phrase |= phrase.has_order();
            }
        }
        let tested = query.required().filter(|phrase| phrase.has_order() || !phrase.needs(0));
        let list = |text: &str| lists[place(text)].1;
        run.phrases =
            tested.map(|phrase| PhraseTest::new(self, phrase, list, search.cancel)).collect();
        run.finish()
    }

    /// The scores of some ascending rows, whether or not they meet the query's conditions.
    ///
    /// # Panics
    /// As [`search_text`](Self::search_text).
    #[expect(clippy::cast_possible_truncation, reason = "a score is its sum, rounded to f32")]
    pub fn scores(&self, text: &TextQuery<'_>, rows: Vec<u32>) -> Vec<f32> {
        let weights = text.bm25.weights(text.query, text.statistics);
        let lengths = self.lengths().expect("postings of texts");
        let scorer = Scorer::Words(text.bm25.formula(text.statistics, &weights), lengths);
        let (mut all, mut room) =
            (Candidates { sums: vec![0.0; rows.len()], rows }, Default::default());
        for ((word, _), weight) in text.query.words().zip(weights) {
            Term::new(self.list(word), scorer, weight).add_to(
                &mut all,
                &mut Probed::default(),
                &mut room,
            );
        }
        all.sums.into_iter().map(|sum| sum as f32).collect()
    }

    /// For each word of a query, its count in one row and its summand.
    ///
    /// # Panics
    /// As [`search_text`](Self::search_text).
    pub fn summands(&self, text: &TextQuery<'_>, row: u32) -> Vec<(u32, f64)> {
        let weights = text.bm25.weights(text.query, text.statistics);
        let lengths = self.lengths().expect("postings of texts");
        let scorer = Scorer::Words(text.bm25.formula(text.statistics, &weights), lengths);
        let mut room = Summands::default();
        let of_word = |((word, _), weight)| {
            let mut reader = Reader::new(self.list(word));
            if reader.seek(row) != row {
                return (0, 0.0);
            }
            scorer.summands(weight, (&[row], &[reader.value()]), &mut room);
            (reader.value(), room.all[0])
        };
        text.query.words().zip(weights).map(of_word).collect()
    }

    /// Ranks the rows that share an index with a vector, by their inner product with it.
    ///
    /// # Errors
    /// If it is cancelled.
    ///
    /// # Panics
    /// If these are no postings of sparse vectors.
    pub fn search_sparse(
        &self,
        vector: &SparseVector,
        search: &Search<'_>,
    ) -> Result<Found, Stopped> {
        assert_eq!(*self.kind(), Kind::Sparse);
        let mut run = Run::new(self, Scorer::Product, *search);
        run.terms.reserve(vector.pairs().len());
        for (index, weight) in vector.pairs() {
            run.add(self.list(sparse_key(*index)), *weight);
        }
        run.finish()
    }

    /// How many rows have an index of sparse vectors, and the most that it adds to a score or takes off.
    pub fn index_reach(&self, index: u32, weight: f32) -> (usize, f64) {
        let list = self.list(sparse_key(index));
        let bound = term::bound_of(&mut Reader::new(list), Scorer::Product);
        let [up, down] = [weight, -weight].map(|weight| Scorer::Product.most(weight, bound));
        (list.row_count, up.max(down))
    }

    /// The passing rows that meet what the ways do not test themselves. None if that is nothing. Without
    /// `words_min`, all units are needed.
    fn narrowed(
        &self,
        query: &Query,
        words_min: Option<usize>,
        search: &Search<'_>,
    ) -> Result<Option<Bitmap>, Stopped> {
        let (sets, passing) = (Sets { postings: self, cancel: search.cancel }, search.passing);
        let mut compound =
            query.units().filter(|unit| !matches!(unit, Condition::Word(_))).peekable();
        let rows = match words_min {
            None => compound.peek().is_some().then(|| sets.with_all(compound, passing)),
            Some(..=1) if query.required().next().is_some() || query.is_met_by_any_word() => None,
            Some(words_min) => Some(sets.with_units(query, words_min, passing)),
        };
        let mut rows = sets.with_the_rest(query, rows.transpose()?)?;
        if let Some((rows, passing)) = rows.as_mut().zip(passing) {
            rows.intersect(passing);
        }
        Ok(rows)
    }
}
