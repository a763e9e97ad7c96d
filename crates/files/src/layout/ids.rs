//! Where the ids of rows come from.

use super::draft::{find, lookup};
use super::{Choices, Purpose};
use crate::error::{Result, listed};
use crate::names::ID;
use crate::profile::Kind;
use crate::source::Source;
use crate::values::scalar;
use vicinal_types::{IdType, RowId, ScalarType};

/// The names of ids in other programs, in any letter case, the most likely first.
const USUAL: [&str; 7] = ["_id", "pk", ID, "doc_id", "ids", "uuid", "#id"];

/// The names that the index of a pandas table has in Parquet and in CSV.
const INDEXES: [&str; 2] = ["__index_level_0__", "column1"];

/// Where the ids come from.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum IdSource {
    /// Rows are numbered through all files, from this id on. Bad rows use up their numbers.
    Numbers(i64),
    /// A column of the files.
    Column {
        /// Its position among the columns.
        at: usize,
        /// Its name.
        name: String,
        /// The type that its values are converted to.
        id_type: IdType,
    },
}

impl IdSource {
    /// The column that the user named, or else the column `id`.
    ///
    /// # Errors
    /// If that column cannot hold ids.
    pub fn stated(
        source: &Source,
        choices: &Choices,
        purpose: Purpose<'_>,
    ) -> Result<Option<Self>> {
        let at = match &choices.id {
            Some(name) => Some(find(source, name, source.scalar_side())?),
            None => source.ids().or_else(|| {
                candidates(source, choices).find(|at| source.columns.all[*at].field.name == ID)
            }),
        };
        let Some(at) = at else { return Ok(None) };
        Self::of_column(source, at, choices, purpose).map(Some).ok_or_else(|| {
            let others = source.columns.all.iter().filter(|column| column.id_type().is_some());
            let (name, others) = (&source.columns.all[at].field.name, listed(others.map(|column| &column.field.name)));
            source.error(format_args!("it has no column `{name}` of integers or strings, which ids are; --id can name {others}"))
        })
    }

    /// The columns that are named like ids and have a value in every row, the most likely first.
    /// Their values may still repeat.
    pub fn guesses(source: &Source, choices: &Choices, purpose: Purpose<'_>) -> Vec<Self> {
        let series = source.columns.series(candidates(source, choices)).unwrap_or_default();
        let texts = choices.text.columns.iter().map(|(name, _)| name);
        let texts = texts.chain(choices.embed.iter().flat_map(|embed| &embed.from));
        let texts: Vec<_> =
            texts.filter_map(|name| lookup(source, name, source.scalar_side())).collect();
        let is_meant = |at: usize, name: &str| {
            let column = &source.columns.all[at];
            let is_vector = |from: &str| from.split("..").next() == Some(name);
            column.field.name.eq_ignore_ascii_case(name)
                && !texts.contains(&at)
                && column.profile.nulls == 0
                && !column.profile.values.are_all(&[Kind::Float])
                && !column.is_surely_vectors()
                && !column.is_base64_of_floats()
                && if choices.vectors.is_empty() {
                    !series.contains(&at)
                } else {
                    !choices.vectors.iter().any(|vector| is_vector(&vector.from))
                }
        };
        let found = USUAL
            .iter()
            .chain(&INDEXES)
            .filter_map(|name| candidates(source, choices).find(|at| is_meant(*at, name)));
        found.filter_map(|at| Self::of_column(source, at, choices, purpose)).collect()
    }

    fn of_column(
        source: &Source,
        at: usize,
        choices: &Choices,
        purpose: Purpose<'_>,
    ) -> Option<Self> {
        let column = &source.columns.all[at];
        let stated =
            choices.types.iter().find(|(name, _)| lookup(source, name, column.side) == Some(at));
        let own = match stated {
            Some((_, ScalarType::String)) => IdType::String,
            Some((_, scalar)) => scalar.int_range().map(|_| IdType::Int64)?,
            None => column.id_type()?,
        };
        Some(Self::Column {
            at,
            name: column.field.name.clone(),
            id_type: purpose.id_type().unwrap_or(own),
        })
    }

    /// The name of the column, if the ids come from one.
    pub fn name(&self) -> Option<&str> {
        if let Self::Column { name, .. } = self { Some(name) } else { None }
    }

    /// Whether the column is a table's own numbering, which often begins anew in each file.
    pub fn is_index(&self) -> bool {
        self.name().is_some_and(|name| INDEXES.contains(&name))
    }

    /// Whether the files have integers there, whatever type these are converted to.
    pub fn has_integers(&self, source: &Source) -> bool {
        self.column().is_none_or(|at| source.columns.all[at].id_type() == Some(IdType::Int64))
    }

    /// Whether the ids may be no more than positions in a file: numbers, or a column without a name.
    pub fn may_be_positions(&self) -> bool {
        self.id_type() == IdType::Int64 && self.name().is_none_or(crate::names::is_made_up)
    }

    /// The type of the ids.
    pub fn id_type(&self) -> IdType {
        if let Self::Column { id_type, .. } = self { *id_type } else { IdType::Int64 }
    }

    pub(crate) fn column(&self) -> Option<usize> {
        if let Self::Column { at, .. } = self { Some(*at) } else { None }
    }

    /// The id of the current row.
    pub(crate) fn read(&self, source: &Source) -> Result<RowId, String> {
        match self {
            Self::Numbers(first) => {
                let id = first.checked_add_unsigned(source.row_number());
                id.map(RowId::Int)
                    .ok_or_else(|| "its number is beyond the greatest int64".to_owned())
            }
            Self::Column { at, name, id_type } => scalar::id(&source.cell(*at), *id_type)
                .map_err(|reason| format!("column `{name}`: {reason}")),
        }
    }
}

fn candidates(source: &Source, choices: &Choices) -> impl Iterator<Item = usize> {
    let side = source.scalar_side();
    let left_out: Vec<_> =
        choices.leave_out.iter().filter_map(|name| lookup(source, name, side)).collect();
    (0..source.columns.all.len())
        .filter(move |at| source.columns.all[*at].side == side && !left_out.contains(at))
}
