//! A stage that scores rows by a formula.

use arrow_array::ArrayRef;
use std::sync::Arc;
use std::time::Duration;
use vicinal_filter::{ColumnRef, Columns, EvaluateError, watched};
use vicinal_segment::{Wanted, by_block, columns, fetch_scalars, source};
use vicinal_types::{Cancel, Column, Error, Result, ScalarType};

use super::Job;
use crate::trees::forest::Formula;
use crate::trees::format::{self, Load, Reply, Row, Work};

/// The values of the rows are copied for the formula, about so many bytes at a time.
const RUN_BYTES: usize = 1 << 20;

/// How long a formula may go on after the deadline of a search that takes a partial answer.
const OVERTIME: Duration = Duration::from_millis(50);

impl Job<'_> {
    /// Scores the task's rows that pass the stage's filter.
    pub(super) fn score_by(&self, formula: &Formula) -> Result<Reply> {
        let (schema, forest) = (&self.part.live.info.spec.schema, &self.part.forest);
        let other_time = self.task.now.filter(|now| *now != forest.now);
        let other = other_time.map(|now| formula.at(schema, now)).transpose()?;
        let checked = other.as_ref().unwrap_or(&*formula.checked);
        let is_read = |column: &Column| checked.columns().contains(&ColumnRef::Column(column.id));
        let read = Vec::from_iter(schema.scalars().filter(|(column, ..)| is_read(column)));
        let wanted =
            Wanted::new(schema, &Vec::from_iter(read.iter().map(|read| read.0.name.clone())))?;
        let (rows, mut reply) = (self.passing_rows()?, Reply::default());
        let mut rest = &rows[..];
        let until =
            if forest.common.partial_ok { self.overtime() } else { self.part.cancel.clone() };
        while !rest.is_empty() {
            forest.memory.check_time()?;
            let mut bytes = 0;
            let sources = rest.iter().map(|(_, (segment, row))| source(self.view, *segment, *row));
            let sources = Vec::from_iter(sources.take_while(|source| {
                let has_room = bytes < RUN_BYTES;
                bytes += wanted.size(*source).most();
                has_room
            }));
            let run = rest.split_off(..sources.len()).expect("a row for each source");
            let scores = scores_of(formula, run.iter().map(|(row, _)| *row))?;
            let ((blocks, places), mut values) = (by_block(&sources), Columns::new(run.len()));
            if self.task.work == Work::Judge {
                let named = formula.names.iter().zip(&scores);
                let term = |(name, all): (&String, &Vec<Option<f32>>)| {
                    Some((name.clone(), all.first()?.map(f64::from)))
                };
                reply.terms.extend(named.filter_map(term));
            }
            for &(column, scalar, _) in &read {
                let array = fetch_scalars(column, scalar, &blocks, &places);
                if self.task.work == Work::Judge {
                    reply.terms.extend(term_of(formula, column, scalar, &array));
                }
                values.insert(ColumnRef::Column(column.id), array).map_err(unanswered)?;
            }
            if checked.columns().contains(&ColumnRef::Id) {
                let ids = Vec::from_iter(blocks.iter().map(|rows| &rows.ids));
                values
                    .insert(ColumnRef::Id, columns::interleave(&ids, &places))
                    .map_err(unanswered)?;
            }
            let results = watched(&until, || checked.evaluate(&values, &scores));
            let results = results?.map_err(unanswered)?;
            reply.rows.extend(
                run.iter()
                    .zip(results)
                    .map(|((_, at), result)| self.row(*at, 0.0).with_result(result)),
            );
        }
        Ok(reply)
    }

    /// A partial answer still needs its scores when the deadline has passed.
    pub(super) fn overtime(&self) -> Cancel {
        let clock = &self.part.resources.clock;
        let end = self.part.cancel.deadline().map(|end| end.max(clock.now()) + OVERTIME);
        end.map_or_else(
            || self.part.cancel.clone(),
            |end| Cancel::new(Arc::clone(clock), Some(end)),
        )
    }
}

/// For each name of the formula, the scores of the rows. Those that it does not read stay empty.
fn scores_of<'a>(
    formula: &Formula,
    rows: impl Iterator<Item = &'a Row>,
) -> Result<Vec<Vec<Option<f32>>>> {
    let (read, mut all) = (formula.checked.scores(), vec![Vec::new(); formula.names.len()]);
    for row in rows {
        let scores = match row.load.as_deref() {
            Some(Load::Scores(scores)) if scores.len() == read.len() => scores,
            Some(Load::Scores(_) | Load::Vector(_) | Load::Order(_)) | None => {
                return Err(format::unfit());
            }
        };
        read.iter().zip(scores).for_each(|(name, bits)| all[*name].push(bits.map(f32::from_bits)));
    }
    Ok(all)
}

/// The first value of a column under the name that it has in a formula, if it is one of numbers.
fn term_of(
    formula: &Formula,
    column: &Column,
    scalar: ScalarType,
    array: &ArrayRef,
) -> Option<(String, Option<f64>)> {
    use ScalarType::{Float32, Float64, Int8, Int16, Int32, Int64};
    let prefix = if formula.names.contains(&column.name) { "row." } else { "" };
    // By way of its text, an f32 shows the digits that were written.
    matches!(scalar, Int8 | Int16 | Int32 | Int64 | Float32 | Float64).then(|| {
        (format!("{prefix}{}", column.name), columns::text_of(scalar, array, 0).parse().ok())
    })
}

pub(super) fn unanswered(error: EvaluateError) -> Error {
    Error::internal("the formula fits the schema and not the rows").caused_by(error)
}
