//! Places sparse vectors. They look like any other object, so they are never guessed.

use super::draft::{Draft, find};
use super::{Purpose, SparseColumn, VectorChoice, declared};
use crate::error::{FileError, Result};
use crate::formats::VectorForm;
use crate::options::Side;
use vicinal_client::{ElementType, column_name, proto};

/// A declared column of sparse vectors, or of several vectors a row.
#[derive(Clone, Copy)]
pub(super) struct Listed<'a> {
    pub(super) name: &'a str,
    pub(super) is_nullable: bool,
    /// The flag that names such columns, without its dashes.
    pub(super) flag: &'static str,
}

/// Chooses the sparse columns and takes them out of the free ones.
pub(super) fn choose(draft: &mut Draft<'_>) -> Result<Vec<SparseColumn>> {
    let mut columns = Vec::new();
    for choice in &draft.choices.sparse {
        let from = stated(draft, choice, "sparse")?;
        let name = choice.name.clone().unwrap_or_else(|| draft.name(from).to_owned());
        columns.push(match draft.purpose.spec() {
            None => {
                // A word like `NaN` for a missing vector is a text to the survey, not a null.
                SparseColumn { name: draft.take_name(&name), element: ElementType::F32, is_nullable: true, from }
            }
            Some(spec) => {
                let declared = draft.purpose.sparse().iter().find(|of| of.name == column_name(&name));
                placed(declared.ok_or_else(|| FileError(format!(
                    "collection `{}` has no sparse column `{name}`; write --sparse COLUMN=NAME, or add it with `vicinal apply`", spec.name
                )))?, from)
            }
        });
    }
    if draft.purpose.spec().is_none() {
        for from in declared::free(draft, VectorForm::Sparse) {
            let own = draft.name(from).to_owned();
            let name = draft.take_name(&own);
            columns.push(SparseColumn { name, element: ElementType::F32, is_nullable: true, from });
            draft.free.remove(&from);
            draft.has_other_vectors = true;
        }
    }
    for declared in draft.purpose.sparse() {
        if columns.iter().all(|column| column.name != declared.name) {
            let listed =
                Listed { name: &declared.name, is_nullable: declared.nullable, flag: "sparse" };
            columns.extend(by_name(draft, listed)?.map(|from| placed(declared, from)));
        }
    }
    for column in &columns {
        let example = draft.column(column.from).profile.examples.text.as_ref();
        // The example may be cut off before its dimension.
        let is_cut = |text: &str| text.starts_with("`{") && !text.contains(['}', ' ', '"']);
        if example.is_some_and(|text| text.contains("}/") || is_cut(text)) {
            draft.notes.push(format!(
                "column `{}`: pgvector's form {{1:0.5}}/9 counts from 1, so its index 1 becomes 0",
                column.name
            ));
        }
    }
    Ok(columns)
}

/// Takes the column that a flag names out of the free ones.
pub(super) fn stated(draft: &mut Draft<'_>, choice: &VectorChoice, flag: &str) -> Result<usize> {
    let from = find(draft.source, &choice.from, Side::Main)?;
    if draft.types.contains_key(&from) || !draft.free.remove(&from) {
        return Err(FileError(format!(
            "--{flag} and another flag both name column `{}`; leave one of them out",
            choice.from
        )));
    }
    Ok(from)
}

/// Takes the column with the name of a declared one, or that member of a row's named vectors.
pub(super) fn by_name(
    draft: &mut Draft<'_>,
    Listed { name, is_nullable, flag }: Listed<'_>,
) -> Result<Option<usize>> {
    let is_member = |at: &usize| {
        let found = draft.name(*at);
        !draft.is_declared(found) && found.split_once('.').is_some_and(|(_, inner)| inner == name)
    };
    let found = [Side::Main, Side::Beside].into_iter().find_map(|side| draft.matching(name, side));
    let found = found.or_else(|| draft.free.iter().copied().find(is_member));
    let may_come = is_nullable && draft.source.column_names().all(|seen| seen != name);
    if let Some(from) = found.or_else(|| may_come.then(|| draft.source.expect_column(name))?) {
        draft.free.remove(&from);
        return Ok(Some(from));
    }
    if let Purpose::Insert(spec, ..) = draft.purpose {
        if !is_nullable {
            return Err(draft.source.error(format_args!(
                "it has no {flag} column `{name}`, which collection `{}` needs; name one with --{flag} COLUMN={name}", spec.name
            )));
        }
        draft.notes.push(format!("the rows get no vector in `{name}`"));
    }
    Ok(None)
}

fn placed(declared: &proto::SparseColumn, from: usize) -> SparseColumn {
    let is_half = declared.element() == proto::ElementType::F16;
    let element = if is_half { ElementType::F16 } else { ElementType::F32 };
    SparseColumn { name: declared.name.clone(), element, is_nullable: declared.nullable, from }
}
