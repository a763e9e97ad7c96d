//! The stages that shape the rows of their inputs: by a formula, by keys, or for diversity.

use std::sync::Arc;

use vicinal_filter::{OrderKey, RowFilter};
use vicinal_segment::SearchMemory;
use vicinal_types::limits::{DIVERSE_ROWS_MAX, ROUND_VECTOR_BYTES_MAX};
use vicinal_types::{Column, Error, Nearer, Result, Schema, VectorType};

/// What a formula calls the score of its first input.
const SCORE: &str = "score";

/// A formula that fits its collection and its place in the tree.
#[derive(Clone)]
pub(in crate::trees) struct Formula {
    pub(in crate::trees) written: Arc<RowFilter>,
    /// The names that stand for scores, and the stage of each.
    pub(in crate::trees) names: Vec<String>,
    pub(in crate::trees) stages: Vec<usize>,
    /// With the [time](super::Forest::now) of this node.
    pub(in crate::trees) checked: Arc<vicinal_filter::Formula>,
}

pub(in crate::trees) struct Diverse {
    pub(in crate::trees) column: Column,
    pub(in crate::trees) kind: VectorType,
    pub(in crate::trees) diversity: f32,
}

/// The stage that orders the matches. Its input gives the scores.
pub(in crate::trees) struct Order {
    pub(in crate::trees) written: Vec<RowFilter>,
    /// With the [time](Forest::now) of this node.
    pub(in crate::trees) keys: Vec<OrderKey>,
    pub(in crate::trees) nearer: Nearer,
}

impl Order {
    pub(in crate::trees) fn new(
        written: &[RowFilter],
        schema: &Schema,
        now: i64,
        nearer: Nearer,
        memory: &SearchMemory,
    ) -> Result<Self> {
        let wrong = |error| Error::invalid(format!("in `order_by`, {error}"));
        let keys = written.iter().map(|key| {
            let checked = OrderKey::new(key, schema, now, nearer).map_err(wrong)?;
            memory.take(key.memory_bytes() + checked.memory_bytes()).map(|()| checked)
        });
        Ok(Self { keys: keys.collect::<Result<_>>()?, written: written.to_vec(), nearer })
    }
}

impl Formula {
    /// The names that stand for scores, and the stage of each.
    ///
    /// `below` has the numbers and names of all stages under it. Only the caller has named any so far.
    pub(super) fn scores<'a>(
        first_input: usize,
        below: impl Iterator<Item = (usize, &'a str)>,
    ) -> Result<(Vec<String>, Vec<usize>)> {
        let (mut names, mut stages) = (vec![SCORE.to_owned()], vec![first_input]);
        for (at, name) in below.filter(|(_, name)| !name.is_empty()) {
            if name == SCORE {
                return Err(Error::invalid(format!(
                    "a formula calls the score of its first input `{SCORE}`; rename the stage of that name"
                )));
            }
            names.push(name.to_owned());
            stages.push(at);
        }
        Ok((names, stages))
    }

    /// The same for another value of `now()`.
    pub(in crate::trees) fn at(
        &self,
        schema: &Schema,
        now: i64,
    ) -> Result<vicinal_filter::Formula> {
        check(&self.written, schema, now, &self.names)
    }
}

impl Diverse {
    /// `rows` is the depth of its input.
    pub(super) fn new(schema: &Schema, column: &str, diversity: f32, rows: usize) -> Result<Self> {
        if schema.column(column).is_some_and(Column::has_listed_vectors) {
            return Err(Error::invalid(format!(
                "diversity needs one dense vector a row, which column `{column}` does not hold; name another"
            )));
        }
        let (column, kind) = schema.vector_column(column)?;
        let max = DIVERSE_ROWS_MAX.min(ROUND_VECTOR_BYTES_MAX / kind.row_bytes());
        if rows > max {
            return Err(Error::invalid(format!(
                "diversity by `{}` chooses among at most {max} rows, and its input returns {rows}; lower k or that depth",
                column.name
            )));
        }
        Ok(Self { column: column.clone(), kind, diversity })
    }
}

pub(super) fn check(
    written: &RowFilter,
    schema: &Schema,
    now: i64,
    names: &[String],
) -> Result<vicinal_filter::Formula> {
    let names = Vec::from_iter(names.iter().map(String::as_str));
    Ok(vicinal_filter::Formula::new(written, schema, now, &names)?)
}
