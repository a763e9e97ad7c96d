//! Places the columns that are no vectors, and tells where their values change.

use super::draft::Draft;
use super::{Purpose, ScalarColumn};
use crate::error::{FileError, Result, listed, shown};
use crate::names::{self, ID};
use crate::options::Side;
use crate::profile::{Kind, NUMBERS};
use vicinal_client::{default_value, proto, scalar_type};
use vicinal_types::limits::STRING_BYTES_MAX;
use vicinal_types::{ArrayItem, ScalarType};

/// Places all columns that are still free, or says why not.
pub(super) fn choose(draft: &mut Draft<'_>) -> Result<Vec<ScalarColumn>> {
    let mut columns = match draft.purpose.spec() {
        Some(spec) => for_existing(draft, spec)?,
        None => for_new(draft),
    };
    for column in &mut columns {
        let found = draft.column(column.from).profile.date_order();
        column.date_order = draft.source.options.date_order.or(found);
        tell_changes(draft, column);
    }
    Ok(columns)
}

/// Whether a column is only there because the lines end with a separator.
fn is_padding(draft: &Draft<'_>, at: usize) -> bool {
    names::is_made_up(draft.name(at)) && draft.column(at).profile.values.total() == 0
}

fn for_new(draft: &mut Draft<'_>) -> Vec<ScalarColumn> {
    let (mut columns, mut arrays) = (Vec::new(), Vec::new());
    for at in draft.free.clone() {
        let (name, is_id) = (draft.name(at).to_owned(), draft.id_column == Some(at));
        if is_id {
            tell_mixture(draft, at);
        }
        // Ids under a name of their own stay a column, so that filters can go on using that name.
        if is_id && ([ID, "ids"].contains(&&*name) || names::is_made_up(&name))
            || is_padding(draft, at)
        {
            continue;
        }
        if let Some(reason) = obstacle(draft, at) {
            draft.notes.push(format!("column `{name}` of the file is left out: {reason}"));
            continue;
        }
        let (column, stated) = (draft.column(at), draft.types.get(&at).copied());
        let scalar = stated.unwrap_or_else(|| column.scalar());
        let is_nullable = column.field.is_nullable || column.profile.nulls > 0;
        let has_floats = matches!(scalar.item(), Some(ArrayItem::Float32 | ArrayItem::Float64));
        if (has_floats || column.is_surely_vectors())
            && stated.is_none()
            && draft.choices.vectors.is_empty()
        {
            arrays.push(name.clone());
        }
        if !is_id {
            tell_mixture(draft, at);
            tell_widening(draft, at);
        }
        let name = draft.take_name(&name);
        columns.push(ScalarColumn {
            name,
            scalar,
            is_nullable,
            default: None,
            date_order: None,
            from: at,
        });
    }
    tell_types(draft, &columns);
    if !arrays.is_empty() {
        draft.notes.push(format!(
            "arrays, not vectors to search by: {}; --vector names the vectors",
            listed(arrays)
        ));
    }
    columns
}

/// Lists the types that neither the file nor the user has given.
fn tell_types(draft: &mut Draft<'_>, columns: &[ScalarColumn]) {
    let is_found =
        |at: usize| draft.column(at).field.scalar.is_none() && !draft.types.contains_key(&at);
    let found = columns.iter().filter(|column| is_found(column.from));
    let types: Vec<_> = found.map(|column| format!("{}={}", column.name, column.scalar)).collect();
    if !types.is_empty() {
        draft.notes.push(format!(
            "types are taken from the values: {}; --type gives others",
            types.join(", ")
        ));
    }
}

/// Why a new collection cannot have a column.
fn obstacle(draft: &Draft<'_>, at: usize) -> Option<String> {
    let column = draft.column(at);
    let (name, profile) = (&column.field.name, &column.profile);
    let is_empty = profile.values.total() == 0
        && !profile.has_empty_text
        && profile.examples.missing.is_none()
        && profile.examples.text.is_none();
    Some(if column.side != draft.source.scalar_side() {
        "scalar columns are those of the file that --columns names".to_owned()
    } else if name == ID {
        "the ids come from another column; --rename id=NAME keeps it".to_owned()
    } else if column.side == Side::Beside && draft.names.contains(name) {
        "the vectors are those of the other file".to_owned()
    } else if let Some(foreign) = &column.field.foreign_type {
        format!("no column takes values of type {}", shown(foreign))
    } else if draft.types.contains_key(&at) {
        return None;
    } else if column.is_blob() {
        "it holds bytes that are not text".to_owned()
    } else if profile.is_oversized && column.field.scalar == Some(ScalarType::Json) {
        format!("some values have more than {STRING_BYTES_MAX} bytes as JSON")
    } else if is_empty && column.field.scalar.is_none() {
        format!("it has no values that would show its type; --type {name}=TYPE keeps it")
    } else {
        return None;
    })
}

fn for_existing(draft: &mut Draft<'_>, spec: &proto::CollectionSpec) -> Result<Vec<ScalarColumn>> {
    let (mut columns, collection) = (Vec::new(), &spec.name);
    let is_update = matches!(draft.purpose, Purpose::Update(..));
    for declared in &spec.columns {
        let (name, is_nullable, default) =
            (declared.name.clone(), declared.nullable, default_value(declared));
        let found = draft.matching(&name, draft.source.scalar_side());
        if found.is_none() && !is_update && !is_nullable && default.is_none() {
            return Err(draft.source.error(format_args!(
                "it has no column `{name}`, which collection `{collection}` needs in every row; add it, or name it with --rename OLD={name}"
            )));
        }
        let is_unseen = draft.source.column_names().all(|seen| seen != name);
        let Some(from) = found.or_else(|| is_unseen.then(|| draft.source.expect_column(&name))?)
        else {
            continue;
        };
        let scalar = scalar_type(declared).ok_or_else(|| {
            FileError(format!("column `{name}` of collection `{collection}` has a type that this program does not know; use a newer one"))
        })?;
        if let Some(wanted) = draft.types.get(&from).filter(|wanted| **wanted != scalar) {
            return Err(FileError(format!(
                "column `{name}` of collection `{collection}` exists as {scalar}, not {wanted}; leave --type out or import into another collection"
            )));
        }
        draft.free.remove(&from);
        columns.push(ScalarColumn { name, scalar, is_nullable, default, date_order: None, from });
    }
    let others =
        draft.free.iter().filter(|at| draft.id_column != Some(**at) && !is_padding(draft, **at));
    let mut others: Vec<_> = others.map(|at| draft.name(*at)).collect();
    if !others.is_empty() {
        others.sort_unstable();
        let note = format!(
            "left out, as collection `{collection}` has no such column: {}",
            listed(others)
        );
        draft.notes.push(note);
    }
    Ok(columns)
}

/// Tells of a column whose values do not fit the type that its file suggests.
fn tell_widening(draft: &mut Draft<'_>, at: usize) {
    let column = draft.column(at);
    let (name, scalar) = (&column.field.name, column.scalar());
    if column.field.scalar.is_some_and(|own| own != scalar) && !draft.types.contains_key(&at) {
        let reason = if scalar == ScalarType::Json {
            "some of its lists are too long for an array, or hold a null or a number that none takes"
        } else {
            "some of its numbers are beyond int64"
        };
        draft.notes.push(format!(
            "column `{name}` becomes {scalar}, as {reason}; --type gives another type"
        ));
    }
}

/// Tells of a column that becomes text because of a few values.
fn tell_mixture(draft: &mut Draft<'_>, at: usize) {
    let column = draft.column(at);
    let (name, values) = (&column.field.name, &column.profile.values);
    let others =
        values.of(&NUMBERS) + values.of(&[Kind::Bool, Kind::Moment, Kind::List, Kind::Document]);
    let is_guessed = column.field.scalar.is_none() && !draft.types.contains_key(&at);
    if is_guessed && column.profile.has_only_powers() {
        draft.notes.push(format!(
            "column `{name}` becomes text, as its values look like codes; --type {name}=float64 reads them as numbers"
        ));
    } else if is_guessed
        && column.scalar() == ScalarType::String
        && others > 0
        && others * 2 >= values.total()
        && values.of(&[Kind::Code]) == 0
    {
        let example = column
            .profile
            .examples
            .text
            .as_ref()
            .map(|text| format!(", such as {text}"))
            .unwrap_or_default();
        let note = format!(
            "column `{name}` becomes text, as it has values of several types{example}; --type {name}=TYPE makes bad rows of those that do not fit"
        );
        draft.notes.push(note);
    }
}

fn tell_changes(draft: &mut Draft<'_>, column: &ScalarColumn) {
    let (name, examples) = (&column.name, &draft.column(column.from).profile.examples);
    let scalar = column.scalar.item().map_or(column.scalar, ArrayItem::scalar);
    if [ScalarType::String, ScalarType::Json].contains(&scalar) {
        return;
    }
    let as_text = match draft.purpose.spec() {
        None => format!("--type {name}=string keeps it as text"),
        Some(_) => "a column of strings would keep it".to_owned(),
    };
    let is_order_guessed = column.date_order.is_some() && draft.source.options.date_order.is_none();
    let rounded = examples.rounded.as_ref().filter(|_| scalar == ScalarType::Float64);
    let date =
        examples.day_first.as_ref().or(examples.month_first.as_ref()).filter(|_| is_order_guessed);
    let changes = [
        examples.missing.as_ref().map(|word| format!("{word} is read as null")),
        rounded.map(|number| format!("{number} loses digits as float64; {as_text}")),
        examples.respelled.as_ref().map(|reading| format!("{reading}; {as_text}")),
        examples.code.as_ref().map(|reading| format!("{reading}; {as_text}")),
        date.map(|date| format!("all dates are read with day and month in the order of {date}")),
    ];
    draft
        .notes
        .extend(changes.into_iter().flatten().map(|change| format!("column `{name}`: {change}")));
}
