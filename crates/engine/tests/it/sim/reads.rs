//! Searches, counts and gets, compared with contents that the model has accepted.

use super::draw::{Draw, FORMS, IDS};
use crate::blocking::Blocking as _;
use crate::crash::change::Filter;
use crate::crash::world::{Collection, Row, rows_of};
use crate::fixture::{DIM, vector};
use std::collections::BTreeSet;
use vicinal_engine::{Engine, Search, SearchReport};
use vicinal_types::{Cancel, Effort, Ids, Result, RowBatch, VectorInput};

/// A collection of an engine, and the rows that it has.
pub(super) struct Reads<'a> {
    pub(super) engine: &'a Engine,
    pub(super) name: &'a str,
    pub(super) contents: &'a Collection,
}

impl Reads<'_> {
    /// Checks one read of each kind. Returns the report of a search that may use indexes.
    pub(super) fn check(&self, draw: &mut Draw) -> Result<SearchReport> {
        let (filter, never) = (draw.filter(IDS / 2), Cancel::never());
        let count = self.engine.count_where("", self.name, &filter.parsed(), &never)?;
        assert_eq!(count, self.passing(Some(&filter)).count() as u64, "the count of {filter:?}");

        let ids = draw.ids();
        let got = self.engine.get("", self.name, &Ids::Int(ids.clone()), &["**".into()], &never)?;
        let there = ids.iter().filter_map(|id| Some((*id, self.contents.rows.get(id)?.clone())));
        assert_eq!(self.rows(&got)?, Vec::from_iter(there), "the get of {ids:?}");

        let query = vector(draw.below(IDS), draw.below(FORMS));
        self.check_exact(query, draw.one_in(2).then_some(&filter))?;
        let search = Search::new(VectorInput::Floats(query.to_vec()), 2);
        Ok(self.search(Search { effort: Effort::Candidates(2), ..search })?.1)
    }

    /// Compares distances instead of ids, because rows that tie may come in any order.
    fn check_exact(&self, query: [f32; DIM], filter: Option<&Filter>) -> Result<()> {
        const K: usize = 10;
        let distance = |id: i64, row: &Row| -> f32 {
            vector(id, row.form).iter().zip(query).map(|(a, b)| (a - b) * (a - b)).sum()
        };
        let mut nearest: Vec<_> =
            self.passing(filter).map(|(id, row)| distance(*id, row)).collect();
        nearest.sort_by(f32::total_cmp);
        let (found, _) = self.search(Search {
            effort: Effort::Exact,
            filter: filter.map(Filter::parsed),
            ..Search::new(VectorInput::Floats(query.to_vec()), K)
        })?;
        assert_eq!(found.len(), nearest.len().min(K), "rows found with {filter:?}");
        for ((id, row), expected) in found.iter().zip(nearest) {
            let is = distance(*id, row);
            assert!(
                (is - expected).abs() <= 1e-3,
                "{id} is at {is}, the model's row at {expected}"
            );
            assert!(filter.is_none_or(|of| of.passes(*id, row.form)), "{id} fails {filter:?}");
        }
        Ok(())
    }

    /// Whatever its effort, a search finds only present rows, and each of them once.
    fn search(&self, search: Search) -> Result<(Vec<(i64, Row)>, SearchReport)> {
        let search = Search { columns: vec!["**".into()], ..search };
        let answer = self.engine.search_blocking("", self.name, search, Cancel::never())?;
        let (found, mut seen) = (self.rows(&answer.results[0].rows)?, BTreeSet::new());
        for (id, row) in &found {
            assert_eq!(Some(row), self.contents.rows.get(id), "a search finds {id}");
            assert!(seen.insert(*id), "a search finds {id} twice");
        }
        Ok((found, answer.report))
    }

    fn passing(&self, filter: Option<&Filter>) -> impl Iterator<Item = (&i64, &Row)> {
        let rows = self.contents.rows.iter();
        rows.filter(move |(id, row)| filter.is_none_or(|filter| filter.passes(**id, row.form)))
    }

    fn rows(&self, batch: &RowBatch) -> Result<Vec<(i64, Row)>> {
        Ok(rows_of(batch, &self.engine.collection("", self.name)?.spec.schema))
    }
}
