//! The first pass over the files, which learns the types of their columns.

use super::Source;
use crate::error::Result;
use crate::profile::Profile;
use crate::values::cell::Cell;

/// Rows from which the vector columns are recognised.
const FIRST_ROWS: u64 = 1_000;

/// Rows of a pipe from which types are taken.
const PIPE_ROWS: u64 = 10_000;

/// A series of this many columns is a vector beyond doubt.
const SERIES_MIN: usize = 16;

impl Source {
    /// Reads the files once, to count their rows and to learn the types of their columns.
    ///
    /// Vectors are most of the bytes. So the first rows show which columns hold them, and the pass
    /// over all rows leaves these columns out.
    ///
    /// # Errors
    /// A file that is damaged or cut off.
    pub fn survey(&mut self) -> Result<()> {
        if self.is_database() {
            return self.survey_database();
        }
        self.fit_labels()?;
        self.survey_first_rows()?;
        let all = 0..self.columns.all.len();
        let mut vectors: Vec<_> =
            all.clone().filter(|at| self.columns.all[*at].is_surely_vectors()).collect();
        if vectors.is_empty() {
            vectors = self
                .columns
                .series(all.clone())
                .filter(|series| series.len() >= SERIES_MIN)
                .unwrap_or_default();
            vectors.sort_unstable();
        }
        let is_multi = |at: &usize| self.columns.all[*at].is_surely_multi();
        vectors.retain(|at| !is_multi(at));
        let multi: Vec<_> = all.clone().filter(is_multi).collect();
        if self.main.header.rows.is_some() && vectors.len() + multi.len() == all.len() {
            return Ok(());
        }
        self.profile((&vectors, &multi), self.surveyed_rows_max())
    }

    fn survey_database(&mut self) -> Result<()> {
        let is_declared = |at: &usize| self.columns.all[*at].field.vectors.is_some();
        let vectors = Vec::from_iter((0..self.columns.all.len()).filter(is_declared));
        let rows = if self.main.header.is_typed { FIRST_ROWS } else { self.surveyed_rows_max() };
        self.profile((&[], &vectors), rows)?;
        for (at, column) in self.columns.all.iter_mut().enumerate() {
            column.profile.may_repeat = self.main.header.ids != Some(at);
        }
        Ok(())
    }

    /// Learns enough to find the vectors.
    pub(crate) fn survey_first_rows(&mut self) -> Result<()> {
        self.profile((&[], &[]), FIRST_ROWS)
    }

    pub(super) fn surveyed_rows_max(&self) -> u64 {
        if self.has_pipe() {
            PIPE_ROWS
        } else {
            self.options.rows_max.unwrap_or(u64::MAX).max(PIPE_ROWS)
        }
    }

    /// Makes the profiles anew, but for those of the vector columns, which are sorted, and of the
    /// columns with several vectors a row.
    fn profile(&mut self, (vectors, multi): (&[usize], &[usize]), rows_max: u64) -> Result<()> {
        let mut known = self.columns.all.len();
        let is_open = |at: &usize| {
            vectors.binary_search(at).is_err()
                && !multi.contains(at)
                && self.columns.all[*at].field.foreign_type.is_none()
        };
        let mut open: Vec<_> = (0..known).filter(is_open).collect();
        let (mut profiles, mut profiled) = (vec![Profile::default(); open.len()], 0);
        // Text is asked whether a row has a vector at all. Of a series, the first number tells.
        let is_text = |at: &usize| self.columns.all[*at].field.scalar.is_none();
        let probes = if vectors.len() < SERIES_MIN { vectors } else { &vectors[..1] };
        let probes: Vec<_> = probes.iter().copied().filter(is_text).collect();
        self.rewind(&[&open[..], &probes].concat(), rows_max);
        while self.advance()? {
            open.extend(known..self.columns.all.len());
            known = self.columns.all.len();
            profiles.resize_with(open.len(), Profile::default);
            if let Some(row) = self.malformed() {
                if self.options.rows_max.is_none_or(|wanted| self.row_number() < wanted) {
                    self.first_malformed.get_or_insert(row);
                }
                continue;
            }
            // Rows of totals or units have no vector. They must not turn numbers into text.
            let is_empty =
                |at: &usize| self.cell(*at).is_missing() && self.cell(*at) != Cell::Absent;
            if !probes.is_empty() && self.main.text_row().is_some() && probes.iter().all(is_empty) {
                profiles.iter_mut().for_each(|profile| profile.may_repeat = true);
                continue;
            }
            profiled += 1;
            open.iter().zip(&mut profiles).for_each(|(at, profile)| profile.add(&self.cell(*at)));
        }
        for (at, mut profile) in open.into_iter().zip(profiles) {
            // This also counts the rows in front of a column that turned up late.
            profile.nulls = profiled - profile.values.total();
            self.columns.all[at].profile = profile;
        }
        Ok(())
    }
}
