//! The stages that shape the rows of their inputs: by a formula, or for diversity.

use vicinal_filter::RowFilter;
use vicinal_types::limits::{DIVERSE_ROWS_MAX, ROUND_VECTOR_BYTES_MAX};
use vicinal_types::{Column, Error, Result, Schema, VectorType};

use super::Checked;

/// What a formula calls the score of its first input.
const SCORE: &str = "score";

/// A formula that fits its collection and its place in the tree.
pub(in crate::trees) struct Formula {
    pub(in crate::trees) written: RowFilter,
    /// The names that stand for scores, and the stage of each.
    pub(in crate::trees) names: Vec<String>,
    pub(in crate::trees) stages: Vec<usize>,
    /// With the [time](super::Forest::now) of this node.
    pub(in crate::trees) checked: vicinal_filter::Formula,
}

pub(in crate::trees) struct Diverse {
    pub(in crate::trees) column: Column,
    pub(in crate::trees) kind: VectorType,
    pub(in crate::trees) diversity: f32,
}

impl Formula {
    /// `below` has all stages under it with their numbers. Only the caller has named any so far.
    pub(super) fn new<'a>(
        written: RowFilter,
        schema: &Schema,
        now: i64,
        first_input: usize,
        below: impl Iterator<Item = (usize, &'a Checked)>,
    ) -> Result<Self> {
        let (mut names, mut stages) = (vec![SCORE.to_owned()], vec![first_input]);
        for (at, stage) in below.filter(|(_, stage)| !stage.name.is_empty()) {
            if stage.name == SCORE {
                return Err(Error::invalid(format!(
                    "a formula calls the score of its first input `{SCORE}`; rename the stage of that name"
                )));
            }
            names.push(stage.name.clone());
            stages.push(at);
        }
        let checked = check(&written, schema, now, &names)?;
        Ok(Self { written, names, stages, checked })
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
                "diversity by `{}` chooses among at most {max} rows, and its input hands up {rows}; lower k or that depth",
                column.name
            )));
        }
        Ok(Self { column: column.clone(), kind, diversity })
    }
}

fn check(
    written: &RowFilter,
    schema: &Schema,
    now: i64,
    names: &[String],
) -> Result<vicinal_filter::Formula> {
    let names = Vec::from_iter(names.iter().map(String::as_str));
    Ok(vicinal_filter::Formula::new(written, schema, now, &names)?)
}
