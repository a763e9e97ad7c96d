//! Turns the vectors of a recommendation's examples into its queries.

use std::collections::HashMap;

use vicinal_segment::RowName;
use vicinal_types::{Error, Result};

use super::{Rounds, first_work};
use crate::trees::forest::{Examples, Given};
use crate::trees::format::{self, Packed, Queries, Row};

impl Rounds {
    /// Takes the examples that the parts have found.
    pub(super) fn take_examples(&mut self, at: usize, rows: Vec<Row>) -> Result<()> {
        let stage = &self.forest.stages[at];
        let examples = stage.examples.as_deref().ok_or_else(format::unfit)?;
        let with_vector = |mut row: Row| {
            let vector = row.take_vector();
            (row.id, vector)
        };
        let found: HashMap<_, _> = rows.into_iter().map(with_vector).collect();
        let vector = |given: &Given| match given {
            Given::Vector(vector) => Some(Ok(vector.clone())),
            Given::Row(name) => match found.get(name) {
                Some(Some(vector)) => Some(Ok(vector.clone())),
                _ if examples.skips_missing => None,
                row => Some(Err(self.missing(examples, name, row))),
            },
        };
        let positive = examples.positive.iter().filter_map(vector).collect::<Result<_>>()?;
        let negative = examples.negative.iter().filter_map(vector).collect::<Result<_>>()?;
        let state = &mut self.states[at];
        state.queries = Some(examples.queries(Queries { positive, negative })?);
        state.due = first_work(&self.forest, stage);
        Ok(())
    }

    /// No part tells a hidden row from one that does not exist, so the errors are the same.
    fn missing(&self, examples: &Examples, name: &RowName, row: Option<&Option<Packed>>) -> Error {
        let name = match name {
            RowName::Id(id) => id.to_string(),
            RowName::Keyed(id, key) => format!("{id} of tenant {key}"),
        };
        let fault = match row {
            Some(_) => format!("has no vector in `{}`", examples.column.name),
            None if self.forest.common.partial_ok => {
                "is not among the rows that could be read".into()
            }
            None => "does not exist".into(),
        };
        Error::not_found(format!("the example {name} {fault}; leave it out, or set skip_missing"))
    }

    /// Whether a row is an example in the tree of a stage.
    pub(super) fn is_example(&self, at: usize, name: &RowName) -> bool {
        let trees = self.forest.trees.iter().filter(|tree| tree.contains(&at));
        let stages = trees.flat_map(|tree| &self.forest.stages[tree.clone()]);
        stages
            .filter_map(|stage| stage.examples.as_deref())
            .any(|given| given.rows().contains(name))
    }
}
