//! The flags that choose rows and columns of a table of Postgres.

use crate::column_flags::ColumnArgs;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Column, Relation};
use vicinal_terminal::flags::parse_name;

/// A part of a table.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct PartArgs {
    /// Only the rows of --table that pass this condition in SQL, such as "deleted_at IS NULL".
    #[arg(long = "where", value_name = "SQL", requires = "table")]
    pub(crate) row_condition: Option<String>,

    /// Only these columns of --table, and its primary key. The role needs no right on the others.
    #[arg(long, value_delimiter = ',', value_parser = parse_name, value_name = "NAMES", requires = "table")]
    only: Vec<String>,
}

impl PartArgs {
    /// Fails if `--only` names a column that the table lacks.
    pub(crate) fn check(&self, relation: &Relation, flags: &ColumnArgs) -> Result<(), Error> {
        let Some(name) =
            self.only.iter().find(|name| relation.place(flags.old_name(name)).is_none())
        else {
            return Ok(());
        };
        let names = Vec::from_iter(relation.columns.iter().map(|column| &*column.name)).join(", ");
        Err(Error::new(format!(
            "--only: {} has no column `{name}`; its columns are {names}",
            relation.name
        )))
    }

    /// Keeps statements from reading the columns that are not wanted. Returns their names.
    pub(crate) fn narrow(&self, relation: &mut Relation, flags: &ColumnArgs) -> Vec<String> {
        let choices = flags.choices();
        let places = |names: &[String]| {
            Vec::from_iter(names.iter().filter_map(|name| relation.place(flags.old_name(name))))
        };
        let left_out = places(&choices.leave_out);
        let only = places(&self.only);
        let ids = places(choices.id.as_slice());
        let is_listed = |at, column: &Column| {
            self.only.is_empty() || only.contains(&at) || self.only.contains(&column.name)
        };
        let mut names = Vec::new();
        for (at, column) in relation.columns.iter_mut().enumerate() {
            let is_key = !column.field.is_nullable || ids.contains(&at);
            if !is_key && (left_out.contains(&at) || !is_listed(at, column)) {
                column.pass_over();
                names.push(column.field.name.clone());
            }
        }
        names
    }
}
