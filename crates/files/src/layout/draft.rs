//! A layout in the making: the columns that have no place yet, and the names that are taken.

use super::{Choices, Purpose};
use crate::error::{Result, listed, shown};
use crate::names::{ENVELOPES, ID};
use crate::options::Side;
use crate::source::{Column, Source};
use std::collections::{BTreeMap, BTreeSet};
use vicinal_client::column_name;
use vicinal_types::ScalarType;
use vicinal_types::limits::NAME_BYTES_MAX;

pub(super) struct Draft<'a> {
    pub(super) source: &'a mut Source,
    pub(super) choices: &'a Choices,
    pub(super) purpose: Purpose<'a>,
    pub(super) id_column: Option<usize>,
    /// Columns that are neither placed nor left out.
    pub(super) free: BTreeSet<usize>,
    /// The types that the user gave, by column.
    pub(super) types: BTreeMap<usize, ScalarType>,
    /// The names of the new collection so far.
    pub(super) names: BTreeSet<String>,
    pub(super) notes: Vec<String>,
    /// Whether a column with several vectors a row, or a declared sparse one, has been placed.
    pub(super) has_other_vectors: bool,
}

/// The column that the user means by a name. If both sides have one, it is that of `side`.
pub(super) fn lookup(source: &Source, name: &str, side: Side) -> Option<usize> {
    let columns = source.columns.all.iter().enumerate();
    let ranked = columns.filter_map(|(at, column)| {
        let is_old = column.old_names.iter().any(|old| old == name);
        let rank = likeness(&column.field.name, name).or(is_old.then_some(1))?;
        Some((rank, column.side != side, at))
    });
    ranked.min().map(|(_, _, at)| at).or_else(|| {
        let (_, inner) = name.split_once('.').filter(|(outer, _)| ENVELOPES.contains(outer))?;
        lookup(source, inner, side)
    })
}

/// How near a name in a file is to a wanted one; 0 is the same.
fn likeness(found: &str, wanted: &str) -> Option<usize> {
    let allowed = column_name(found);
    let alike = [
        found == wanted,
        allowed == wanted,
        allowed.eq_ignore_ascii_case(wanted) || found.eq_ignore_ascii_case(wanted),
    ];
    alike.iter().position(|is_alike| *is_alike)
}

/// As [`lookup`], with an error that lists the columns.
pub(super) fn find(source: &Source, name: &str, side: Side) -> Result<usize> {
    lookup(source, name, side).ok_or_else(|| {
        let has_objects = |column: &&Column| {
            let example = column.profile.examples.text.as_deref().unwrap_or_default();
            example.split_once('[').is_some_and(|(_, rest)| rest.trim_start().starts_with('{'))
        };
        let list = source.columns.all.iter().find(has_objects).filter(|_| source.rows() == Some(1));
        let advice = list.map_or_else(String::new, |list| {
            format!("; --rows-in {} takes the rows from that list", list.field.name)
        });
        source.error(format_args!(
            "it has no column {}; its columns are {}{advice}",
            shown(name),
            listed(source.column_names())
        ))
    })
}

/// As [`find`] for a scalar column, which later rows of a pipe may still bring.
fn find_or_expect(source: &mut Source, name: &str) -> Result<usize> {
    find(source, name, source.scalar_side())
        .or_else(|error| source.expect_column(name).ok_or(error))
}

impl<'a> Draft<'a> {
    pub(super) fn new(
        source: &'a mut Source,
        id_column: Option<usize>,
        choices: &'a Choices,
        purpose: Purpose<'a>,
    ) -> Result<Self> {
        let is_used =
            |old: &String| source.columns.all.iter().any(|column| column.old_names.contains(old));
        if let Some((old, _)) = source.options.renames.iter().find(|(old, _)| !is_used(old)) {
            let names = listed(source.column_names());
            return Err(source.error(format_args!(
                "it has no column {} to rename; its columns are {names}",
                shown(old)
            )));
        }
        let types =
            choices.types.iter().map(|(name, scalar)| Ok((find_or_expect(source, name)?, *scalar)));
        let types = types.collect::<Result<_>>()?;
        let left_out = choices
            .leave_out
            .iter()
            .map(|name| find_or_expect(source, name))
            .collect::<Result<Vec<_>>>()?;
        let free = (0..source.columns.all.len()).filter(|at| !left_out.contains(at)).collect();
        let names = BTreeSet::from([ID.to_owned()]);
        Ok(Self {
            source,
            choices,
            purpose,
            id_column,
            free,
            types,
            names,
            notes: Vec::new(),
            has_other_vectors: false,
        })
    }

    pub(super) fn column(&self, at: usize) -> &Column {
        &self.source.columns.all[at]
    }

    pub(super) fn name(&self, at: usize) -> &str {
        &self.column(at).field.name
    }

    /// Whether a new collection needs dense vectors to be searched by.
    pub(super) fn needs_vectors(&self) -> bool {
        self.choices.needs_vectors() && !self.has_other_vectors
    }

    /// Whether the existing collection has a column of exactly this name.
    pub(super) fn is_declared(&self, name: &str) -> bool {
        self.purpose.spec().is_some_and(|spec| {
            spec.vectors.iter().any(|column| column.name == name)
                || self.purpose.sparse().iter().any(|column| column.name == name)
                || self.purpose.multi().iter().any(|column| column.name == name)
                || spec.columns.iter().any(|column| column.name == name)
        })
    }

    /// The free column for one of the existing collection. Letter case counts only in doubt.
    pub(super) fn matching(&self, name: &str, side: Side) -> Option<usize> {
        let is_open = |at: &&usize| {
            let found = self.name(**at);
            self.column(**at).side == side
                && (found == name || found != ID && !self.is_declared(found))
        };
        let ranked = self
            .free
            .iter()
            .filter(is_open)
            .filter_map(|at| Some((likeness(self.name(*at), name)?, *at)));
        ranked.min().map(|(_, at)| at)
    }

    /// Takes a name for the new collection. It is changed if it is not allowed or not free.
    pub(super) fn take_name(&mut self, wanted: &str) -> String {
        let stem = column_name(wanted);
        let is_free = |name: &String| {
            !self.names.contains(name)
                && (name == wanted || self.free.iter().all(|at| self.name(*at) != name))
        };
        let numbered = (2..).map(|number| format!("{stem:.0$}_{number}", NAME_BYTES_MAX - 8));
        let name = std::iter::once(stem.clone())
            .chain(numbered)
            .find(is_free)
            .expect("numbers do not end");
        if name != wanted {
            self.notes.push(format!(
                "column {} is imported as `{name}`; --rename gives it another name",
                shown(wanted)
            ));
        }
        self.names.insert(name.clone());
        name
    }
}
