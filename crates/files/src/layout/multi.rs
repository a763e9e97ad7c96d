//! Places the columns with several vectors a row.

use super::draft::Draft;
use super::sparse::{Listed, by_name, stated};
use super::{MultiColumn, Purpose, declared, vectors};
use crate::error::{FileError, Result, listed};
use crate::formats::VectorForm;
use crate::names::{self, VECTOR};
use crate::options::Side;
use vicinal_client::{column_name, proto};
use vicinal_types::{ElementType, Metric, VectorType};

/// Chooses these columns and takes them out of the free ones.
pub(super) fn choose(draft: &mut Draft<'_>) -> Result<Vec<MultiColumn>> {
    let mut found = Vec::new();
    for choice in &draft.choices.multi {
        found.push((stated(draft, choice, "multi")?, choice.name.clone()));
    }
    let columns = match draft.purpose.spec() {
        Some(spec) => for_existing(draft, &spec.name, &found)?,
        None => {
            if draft.source.is_database() {
                for from in declared::free(draft, VectorForm::Multi) {
                    draft.free.remove(&from);
                    found.push((from, None));
                }
            } else if found.is_empty() && draft.choices.vectors.is_empty() {
                let guessed = guess(draft);
                if !guessed.is_empty() && vectors::are_beside(draft, &guessed) {
                    // Scripts rely on nested lists being documents there.
                    let names = listed(guessed.iter().map(|at| draft.name(*at)));
                    draft.notes.push(format!(
                        "the lists of {names} are kept as documents; --multi COLUMN makes them several vectors a row"
                    ));
                } else {
                    take_guessed(draft, &guessed);
                    found.extend(guessed.into_iter().map(|from| (from, None)));
                }
            }
            found.into_iter().map(|(from, name)| new(draft, from, name)).collect::<Result<_>>()?
        }
    };
    draft.has_other_vectors |= !columns.is_empty();
    Ok(columns)
}

fn guess(draft: &Draft<'_>) -> Vec<usize> {
    let is_multi = |at: &usize| {
        draft.column(*at).is_surely_multi()
            && !draft.types.contains_key(at)
            && !draft.is_declared(draft.name(*at))
    };
    draft.free.iter().copied().filter(is_multi).collect()
}

fn take_guessed(draft: &mut Draft<'_>, guessed: &[usize]) {
    draft.free.retain(|at| !guessed.contains(at));
    if !guessed.is_empty() {
        let names = listed(guessed.iter().map(|at| draft.name(*at)));
        draft.notes.push(format!(
            "several vectors a row are taken from {names}; --multi takes them from other columns, and --type COLUMN=json keeps them as documents"
        ));
    }
}

/// The length of a column's vectors. Rows with only one have it like a dense column.
fn dim(draft: &Draft<'_>, from: usize) -> Option<usize> {
    let profile = &draft.column(from).profile;
    profile.usual_multi_length().or_else(|| profile.usual_length()).map(|(len, _)| len)
}

fn new(draft: &mut Draft<'_>, from: usize, name: Option<String>) -> Result<MultiColumn> {
    if let Some(kind) = declared::kind(draft, from)? {
        let name = name.unwrap_or_else(|| draft.name(from).to_owned());
        return Ok(MultiColumn { name: draft.take_name(&name), kind, is_nullable: true, from });
    }
    let (column, choices) = (draft.column(from), draft.choices);
    let own = &column.field.name;
    let dim = dim(draft, from).ok_or_else(|| {
        let example = column.profile.examples.text.as_deref().unwrap_or("no lists");
        draft.source.error(format_args!(
            "column `{own}` has {example} instead of vectors of one length like [[0.1, 0.2], [0.3, 0.4]]; name another with --multi"
        ))
    })?;
    let metric = choices.metric.filter(|metric| *metric == Metric::Cosine);
    let metric = metric.unwrap_or(Metric::InnerProduct);
    let has_halves =
        column.profile.has_multi_halves || column.field.element == Some(ElementType::F16);
    let is_half = choices.element.map_or(has_halves, |element| element == ElementType::F16);
    let element = if is_half { ElementType::F16 } else { ElementType::F32 };
    let kind = VectorType::new(dim.try_into().unwrap_or(u32::MAX), element, metric)
        .map_err(|error| draft.source.error(format_args!("column `{own}`: {error}")))?;
    let is_nullable = column.field.is_nullable;
    let name = name.unwrap_or_else(|| if names::is_made_up(own) { VECTOR } else { own }.to_owned());
    let name = draft.take_name(&name);
    if choices.metric != Some(metric) || choices.element.is_some_and(|wanted| wanted != element) {
        draft.notes.push(format!(
            "`{name}` gets {element} and {metric}; with several vectors a row, --element is f32 or f16, and --metric is ip or cosine"
        ));
    }
    Ok(MultiColumn { name, kind, is_nullable, from })
}

fn for_existing(
    draft: &mut Draft<'_>,
    collection: &str,
    stated: &[(usize, Option<String>)],
) -> Result<Vec<MultiColumn>> {
    let all = draft.purpose.multi();
    // An update must not overwrite vectors on a guess.
    let only =
        all.first().filter(|_| all.len() == 1 && matches!(draft.purpose, Purpose::Insert(..)));
    let mut columns: Vec<MultiColumn> = Vec::new();
    for (from, given) in stated {
        let name = given.as_deref().unwrap_or(draft.name(*from));
        let declared = all.iter().find(|of| of.name == column_name(name));
        let declared = declared.or(only.filter(|_| given.is_none() && stated.len() == 1));
        let declared = declared.ok_or_else(|| FileError(format!(
            "collection `{collection}` has no column `{name}` with several vectors a row; write --multi COLUMN=NAME, or add it with `vicinal apply`"
        )))?;
        columns.push(placed(draft, collection, declared, *from)?);
    }
    for declared in all {
        if columns.iter().any(|column| column.name == declared.name) {
            continue;
        }
        let is_unnamed = draft.matching(&declared.name, Side::Main).is_none();
        let from = match guess(draft)[..] {
            [from] if only.is_some() && is_unnamed => {
                take_guessed(draft, &[from]);
                Some(from)
            }
            _ => {
                let (name, is_nullable) = (&*declared.name, declared.nullable);
                by_name(draft, Listed { name, is_nullable, flag: "multi" })?
            }
        };
        columns.extend(from.map(|from| placed(draft, collection, declared, from)).transpose()?);
    }
    Ok(columns)
}

/// A file whose usual vectors have another length is meant for another collection.
fn placed(
    draft: &Draft<'_>,
    collection: &str,
    declared: &proto::MultiColumn,
    from: usize,
) -> Result<MultiColumn> {
    let (name, kind) = (declared.name.clone(), kind_of(declared).map_err(FileError::new)?);
    let usual = draft.column(from).profile.usual_multi_length();
    if let Some((len, _)) = usual.filter(|(len, share)| *len != kind.dim() && *share > 0.5) {
        return Err(FileError(format!(
            "collection `{collection}` takes {} numbers a vector in `{name}`, and `{}` of the file has {len} dimensions; import into another collection",
            kind.dim(),
            draft.name(from)
        )));
    }
    Ok(MultiColumn { name, kind, is_nullable: declared.nullable, from })
}

fn kind_of(declared: &proto::MultiColumn) -> vicinal_client::Result<VectorType> {
    let proto::MultiColumn { dimension, element, metric, .. } = *declared;
    let name = declared.name.clone();
    vicinal_client::vector_type(&proto::VectorColumn {
        name,
        dimension,
        element,
        metric,
        ..Default::default()
    })
}
