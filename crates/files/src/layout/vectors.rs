//! Finds the vectors among the columns.

use super::draft::{Draft, find, lookup};
use super::packing::number_type;
use super::{Purpose, VectorChoice, VectorColumn, declared};
use crate::error::{FileError, Result, listed, shown};
use crate::formats::VectorForm;
use crate::names::{self, VECTOR, suggests_vectors};
use crate::options::Side;
use crate::profile::Kind;
use crate::source::Column;
use crate::values::packed::NumberType;
use crate::values::vector::{numbers_of, parse_vector};
use vicinal_client::{proto, vector_type};
use vicinal_types::{ElementType, Metric, VectorType};

/// Vectors in the files.
struct Candidate {
    /// One column, or one for each number.
    from: Vec<usize>,
    /// The name that the user gave them.
    name: Option<String>,
}

/// Chooses the vector columns and takes them out of the free ones. `advice` ends the error for a
/// file without any.
pub(super) fn choose(draft: &mut Draft<'_>, advice: &str) -> Result<Vec<VectorColumn>> {
    let stated = draft.choices.vectors.iter().map(|choice| stated(draft, choice));
    let mut candidates = stated.collect::<Result<Vec<_>>>()?;
    if let Some(spec) = draft.purpose.spec() {
        return for_existing(draft, spec, candidates);
    }
    if draft.source.is_database() {
        let mut others = guess(draft);
        others.retain(|other| candidates.iter().all(|of| of.from != other.from));
        candidates.extend(others);
        if candidates.is_empty() && draft.needs_vectors() {
            let reason = "it has no column of vectors; --vector COLUMN takes them from arrays, --text COLUMN searches by words, and --embed MODEL has them made";
            return Err(draft.source.error(reason));
        } else if candidates.is_empty() {
            return Ok(Vec::new());
        }
    } else if candidates.is_empty() {
        candidates = guess(draft);
        if candidates.is_empty() && !draft.needs_vectors() {
            return do_without(draft);
        }
        tell_guess(draft, &candidates);
    }
    if candidates.is_empty() {
        return Err(none_found(draft, advice));
    }
    if let (None, Some(metric)) = (draft.choices.metric, draft.source.metric()) {
        draft
            .notes
            .push(format!("the metric is {metric}, as the file says; --metric gives another"));
    }
    let mut columns = Vec::new();
    for candidate in candidates {
        let (kind, packed) = match declared::kind(draft, candidate.from[0])? {
            Some(kind) => (kind, NumberType::F32),
            None => new_type(draft, &candidate)?,
        };
        let name = draft.take_name(&candidate.name(draft));
        columns.push(candidate.place(draft, name, kind, packed));
    }
    Ok(columns)
}

/// Lets a collection have no dense vectors, unless the file or the flags show that some are meant.
fn do_without(draft: &mut Draft<'_>) -> Result<Vec<VectorColumn>> {
    if let Some(column) = faulty(draft).filter(|column| column.profile.values.total() > 0) {
        let (error, name) = (no_vectors_in(draft, column), &column.field.name);
        return Err(FileError(format!("{error}, or give --leave-out {name}")));
    }
    if (draft.choices.metric.is_some() || draft.choices.element.is_some())
        && !draft.has_other_vectors
        && draft.choices.embed.is_none()
    {
        let note = "no dense vectors were found, so --metric and --element have no effect; --vector names them";
        draft.notes.push(note.to_owned());
    }
    Ok(Vec::new())
}

fn stated(draft: &Draft<'_>, choice: &VectorChoice) -> Result<Candidate> {
    let find = |name| find(draft.source, name, Side::Main);
    let is_column = lookup(draft.source, &choice.from, Side::Main).is_some();
    let from: Vec<_> = match choice.from.split_once("..").filter(|_| !is_column) {
        Some((first, last)) => {
            (find(first)?..=find(last)?).filter(|at| draft.free.contains(at)).collect()
        }
        None => vec![find(&choice.from)?],
    };
    if from.is_empty() {
        return Err(draft.source.error(format_args!(
            "{} names no columns; name the left one first",
            shown(&choice.from)
        )));
    }
    Ok(Candidate { from, name: choice.name.clone() })
}

fn metric(draft: &Draft<'_>) -> Metric {
    draft.choices.metric.or(draft.source.metric()).unwrap_or(Metric::L2)
}

/// Whether dense vectors would be guessed in other columns than these.
pub(super) fn are_beside(draft: &Draft<'_>, columns: &[usize]) -> bool {
    guess(draft).iter().flat_map(|candidate| &candidate.from).any(|at| !columns.contains(at))
}

/// The columns that look like vectors; else base64 of floats; else a series of columns or the
/// longest lists.
fn guess(draft: &Draft<'_>) -> Vec<Candidate> {
    if draft.source.is_database() {
        let all = declared::free(draft, VectorForm::Dense).into_iter();
        return all.map(|at| Candidate { from: vec![at], name: None }).collect();
    }
    let is_open = |at: &usize| {
        let is_spoken_for = draft.types.contains_key(at)
            || draft.column(*at).field.is_document
            || draft.id_column == Some(*at)
            || draft.is_declared(draft.name(*at));
        draft.column(*at).side == Side::Main && !is_spoken_for
    };
    let open = || draft.free.iter().copied().filter(is_open);
    let is_full = |column: &Column| {
        column.profile.nulls == 0
            && column.profile.usual_length().is_some_and(|(_, share)| share == 1.0)
    };
    let sure = || open().map(|at| draft.column(at)).filter(|column| column.is_surely_vectors());
    let (has_sure, has_full) = (sure().next().is_some(), sure().any(is_full));
    let is_vectors = |at: &usize| {
        let column = draft.column(*at);
        if column.is_surely_vectors() {
            return is_full(column) || !has_full;
        }
        // Lists that a file declares as floats or bytes, unless they are a trouble beside others.
        let is_typed = column.field.element.is_some_and(|element| {
            element == ElementType::U8 || column.profile.items.are_all(&[Kind::Float])
        });
        let has_no_direction = column.profile.has_zero_vector && metric(draft) == Metric::Cosine;
        is_typed && is_full(column) && (!has_sure || has_full && !has_no_direction)
    };
    let mut found: Vec<_> = open().filter(is_vectors).map(|at| vec![at]).collect();
    if found.is_empty() {
        found
            .extend(open().filter(|at| draft.column(*at).is_base64_of_floats()).map(|at| vec![at]));
    }
    if found.is_empty() {
        let length = |at: usize| {
            let (column, (len, share)) =
                (draft.column(at), draft.column(at).profile.usual_length()?);
            (share > 0.5 && len > 1 && !column.is_blob()).then_some((len, vec![at]))
        };
        let series = draft.source.columns.series(open()).map(|series| (series.len(), series));
        // A column that is named like vectors but holds none is a fault to report.
        if faulty(draft).is_none() || series.is_some() {
            // Where a collection can do without, short lists are more likely tags or years.
            let is_needed = draft.needs_vectors() || draft.purpose.spec().is_some();
            let longest = open().filter_map(length).chain(series).max();
            found.extend(
                longest
                    .filter(|(len, _)| is_needed || *len >= names::LONG_DIM_MIN)
                    .map(|(_, from)| from),
            );
        }
    }
    found.into_iter().map(|from| Candidate { from, name: None }).collect()
}

fn tell_guess(draft: &mut Draft<'_>, candidates: &[Candidate]) {
    let is_obvious = |only: &Candidate| only.from.len() == 1 && draft.name(only.from[0]) == VECTOR;
    if !matches!(candidates, [only] if is_obvious(only)) {
        let names = listed(candidates.iter().map(|candidate| candidate.origin(draft)));
        draft.notes.push(format!(
            "vectors are taken from {names}; --vector takes them from other columns"
        ));
    }
    let [Candidate { from, .. }] = candidates else { return };
    let (name, profile) = (draft.name(from[0]), &draft.column(from[0]).profile);
    if from.len() > 1
        && names::is_made_up(name)
        && !profile.may_repeat
        && profile.values.total() > 2
    {
        draft.notes.push(format!(
            "the vectors begin with ascending whole numbers, which may be ids; --id {name} takes them out"
        ));
    }
}

/// A column that is meant to hold vectors, though its values are none.
fn faulty<'a>(draft: &'a Draft<'_>) -> Option<&'a Column> {
    let is_open = |at: &&usize| draft.needs_vectors() || !draft.types.contains_key(at);
    draft.free.iter().filter(is_open).map(|at| draft.column(*at)).find(|column| {
        let is_list =
            column.profile.examples.text.as_ref().is_none_or(|text| text.starts_with("`["));
        suggests_vectors(&column.field.name)
            && !column.field.is_document
            && is_list
            && column.profile.values.of(&crate::profile::NUMBERS) == 0
    })
}

fn none_found(draft: &Draft<'_>, advice: &str) -> FileError {
    if let Some(row) = draft.source.first_malformed() {
        return FileError::new(row);
    }
    let uneven =
        || {
            draft.free.iter().map(|at| draft.column(*at)).find(|of| {
                of.profile.lengths.len() > 1 || of.profile.usual_multi_length().is_some()
            })
        };
    let free = || draft.free.iter().map(|at| draft.column(*at));
    let has_text = |column: &&Column| {
        suggests_vectors(&column.field.name) && column.profile.examples.text.is_some()
    };
    let named = || free().filter(has_text).min_by_key(|column| column.field.name.len());
    if let Some(column) = faulty(draft).or_else(uneven).or_else(named) {
        let error = no_vectors_in(draft, column);
        return if suggests_vectors(&column.field.name) {
            error
        } else {
            FileError(format!("{error}{advice}"))
        };
    }
    let names = listed(draft.free.iter().map(|at| draft.name(*at)));
    let has_objects = free().any(|column| column.profile.values.of(&[Kind::Document]) > 0);
    let inner = if has_objects { ", with --vector OUTER.INNER inside an object" } else { "" };
    draft.source.error(format_args!(
        "no vectors were found among its columns: {names}; name them with --vector COLUMN{inner}, or with --vector FIRST..LAST if each number has a column{advice}"
    ))
}

fn no_vectors_in(draft: &Draft<'_>, column: &Column) -> FileError {
    let (name, profile) = (&column.field.name, &column.profile);
    let example = profile.examples.text.as_deref().unwrap_or("a single number");
    draft.source.error(if profile.usual_multi_length().is_some_and(|(_, share)| share >= 0.5) {
        format!("column `{name}` has several vectors a row; import them with --multi {name}")
    } else if profile.lengths.len() > 1 {
        format!("some rows of `{name}` have fewer numbers than others; --vector {name} --skip-bad takes those of the most common length")
    } else if profile.values.total() == 0 {
        format!("column `{name}` is empty; export the rows with their vectors")
    } else if let (true, Err(reason)) = (example.contains("..."), parse_vector("...")) {
        format!("column `{name}`: {reason}")
    } else if example.starts_with("`{") && example.contains(':') {
        format!("column `{name}` has {example} instead of a vector like [0.1, 0.2]; name another with --vector, or import sparse vectors with --sparse {name}")
    } else {
        format!("column `{name}` has {example} instead of a vector like [0.1, 0.2]; name another with --vector")
    })
}

fn new_type(draft: &Draft<'_>, candidate: &Candidate) -> Result<(VectorType, NumberType)> {
    let (metric, column) = (metric(draft), draft.column(candidate.from[0]));
    let stated = draft.choices.packed.filter(|_| candidate.is_packed(draft));
    let own = stated.map(NumberType::element).or(column.field.element);
    let element = draft.choices.element.unwrap_or(match own {
        _ if matches!(metric, Metric::Hamming | Metric::Jaccard) => ElementType::Binary,
        Some(half @ (ElementType::F16 | ElementType::Bf16)) => half,
        Some(ElementType::I8) if metric != Metric::Cosine => ElementType::I8,
        // Unsigned bytes are how such files are packed, not how people want to search.
        Some(_) | None => ElementType::F32,
    });
    let len = candidate.len(draft).ok_or_else(|| no_vectors_in(draft, column))?;
    let packed = number_type(draft, candidate.from[0], element, None)?;
    let numbers = if candidate.is_packed(draft) { len / packed.bytes() } else { len };
    let dim = if element == ElementType::Binary { numbers * 8 } else { numbers };
    let kind = VectorType::new(dim.try_into().unwrap_or(u32::MAX), element, metric);
    kind.map(|kind| (kind, packed)).map_err(|error| {
        draft.source.error(format_args!("column `{}`: {error}", candidate.origin(draft)))
    })
}

fn for_existing(
    draft: &mut Draft<'_>,
    spec: &proto::CollectionSpec,
    mut stated: Vec<Candidate>,
) -> Result<Vec<VectorColumn>> {
    let is_update = matches!(draft.purpose, Purpose::Update(..));
    for at in stated.iter().flat_map(|candidate| &candidate.from) {
        draft.free.remove(at);
    }
    let (mut columns, mut missing) = (Vec::new(), None);
    let required_count = spec.vectors.iter().filter(|column| !column.nullable).count();
    for column in &spec.vectors {
        // An update must not overwrite vectors on a guess: a new model's may be meant for a column
        // that is yet to be added.
        let is_only =
            (spec.vectors.len() == 1 || required_count == 1 && !column.nullable) && !is_update;
        // Nor may a guess put other vectors among those of a model.
        let has_model = draft.choices.embedded.contains(&column.name);
        let is_for_it = |candidate: &Candidate| {
            let name = candidate.name(draft);
            let is_free = candidate.name.is_none() && spec.vectors.iter().all(|of| of.name != name);
            name == column.name || is_only && is_free
        };
        let candidate = stated.iter().position(is_for_it).map(|at| stated.remove(at));
        let candidate = candidate.or_else(|| by_name(draft, &column.name));
        let kind = vector_type(column).map_err(FileError::new)?;
        match candidate.or_else(|| (is_only && !has_model).then(|| only_one(draft, kind))?) {
            Some(candidate) => {
                check(draft, &candidate, kind)
                    .map_err(|reason| FileError(format!("collection `{}` {reason}", spec.name)))?;
                let packed =
                    number_type(draft, candidate.from[0], kind.element(), Some(kind.dim()))?;
                let placed = candidate.place(draft, column.name.clone(), kind, packed);
                columns.push(VectorColumn { is_nullable: column.nullable || has_model, ..placed });
            }
            None if is_update || has_model => {}
            // Vectors under another name must not be left out for a collection that requires none.
            None if column.nullable && (required_count > 0 || guess(draft).is_empty()) => {
                draft.notes.push(format!("the rows get no vector in `{}`", column.name));
            }
            None => missing = missing.or(Some(&column.name)),
        }
    }
    let collection = &spec.name;
    if let Some(unused) = stated.first() {
        return Err(no_column_for(&unused.name(draft), spec));
    }
    let Some(name) = missing else { return Ok(columns) };
    let names = listed(draft.source.column_names());
    Err(draft.source.error(format_args!(
        "it has no vector column `{name}`, which collection `{collection}` needs, but {names}; name one with --vector COLUMN={name}, or set only the file's columns with --update"
    )))
}

fn no_column_for(name: &str, spec: &proto::CollectionSpec) -> FileError {
    let advice = match &spec.vectors[..] {
        [] => "; add one with `vicinal apply`".to_owned(),
        known => format!(
            ", only {}; write --vector COLUMN=NAME",
            listed(known.iter().map(|of| &of.name))
        ),
    };
    FileError(format!("collection `{}` has no vector column for `{name}`{advice}", spec.name))
}

/// The column of this name, or the member of this name among a row's named vectors.
fn by_name(draft: &Draft<'_>, name: &str) -> Option<Candidate> {
    let has_vectors = |at: &usize| !draft.column(*at).profile.lengths.is_empty();
    let is_member = |at: &usize| {
        let found = draft.name(*at);
        !draft.is_declared(found)
            && found.split_once('.').is_some_and(|(outer, inner)| [outer, inner].contains(&name))
    };
    let same = draft.matching(name, Side::Main);
    let members: Vec<_> =
        draft.free.iter().copied().filter(has_vectors).filter(is_member).collect();
    let member = members.first().copied().filter(|_| members.len() == 1);
    same.filter(has_vectors).or(member).or(same).map(|at| Candidate { from: vec![at], name: None })
}

/// The vectors for a collection's only column, if there is no doubt about them.
fn only_one(draft: &mut Draft<'_>, kind: VectorType) -> Option<Candidate> {
    let mut candidates = guess(draft);
    if candidates.len() > 1 {
        candidates.retain(|candidate| candidate.len(draft) == Some(numbers_of(kind)));
    }
    if !candidates.is_empty() {
        tell_guess(draft, &candidates);
    }
    candidates.pop().filter(|_| candidates.is_empty())
}

/// A flag that contradicts the collection is a mistake, and so is a file without a fitting vector.
fn check(draft: &Draft<'_>, candidate: &Candidate, kind: VectorType) -> Result<(), String> {
    let other = "import into another collection";
    let declared = draft.column(candidate.from[0]).field.vectors.as_ref();
    // Flags for floats are not meant for the bits beside them, nor the other way round.
    let is_for_bits = matches!(draft.choices.metric, Some(Metric::Hamming | Metric::Jaccard));
    if declared.is_some_and(|of| (of.element == ElementType::Binary) != is_for_bits) {
        return Ok(());
    }
    if let Some(wanted) = draft.choices.metric.filter(|wanted| *wanted != kind.metric()) {
        return Err(format!(
            "exists with {}, not {wanted}; leave --metric out or {other}",
            kind.metric()
        ));
    }
    if let Some(wanted) = draft.choices.element.filter(|wanted| *wanted != kind.element()) {
        return Err(format!(
            "exists with {}, not {wanted}; leave --element out or {other}",
            kind.element()
        ));
    }
    let (column, wanted) = (draft.column(candidate.from[0]), numbers_of(kind));
    let may_fit = candidate.is_packed(draft) || column.profile.lengths.contains_key(&wanted);
    match candidate.len(draft).filter(|len| *len != wanted && !may_fit) {
        Some(len) => Err(format!(
            "takes {wanted} numbers a vector, and `{}` of the file has {len} dimensions; {other}",
            candidate.origin(draft)
        )),
        None => Ok(()),
    }
}

impl Candidate {
    /// The columns as `--vector` names them.
    fn origin(&self, draft: &Draft<'_>) -> String {
        match self.from[..] {
            [first, .., last] => format!("{}..{}", draft.name(first), draft.name(last)),
            _ => draft.name(self.from[0]).to_owned(),
        }
    }

    fn name(&self, draft: &Draft<'_>) -> String {
        let own = draft.name(self.from[0]);
        let is_nameless = self.from.len() > 1 || own == "train" || names::is_made_up(own);
        self.name.clone().unwrap_or_else(|| if is_nameless { VECTOR } else { own }.to_owned())
    }

    /// The usual count of numbers, or of a blob's bytes.
    fn len(&self, draft: &Draft<'_>) -> Option<usize> {
        match self.from[..] {
            [only] => {
                let Column { profile, field, .. } = draft.column(only);
                let declared = field.vectors.as_ref().map(|of| of.len);
                declared
                    .or(profile.usual_length().map(|(len, _)| len))
                    .or_else(|| profile.base64_length())
            }
            _ => Some(self.from.len()),
        }
    }

    fn is_packed(&self, draft: &Draft<'_>) -> bool {
        matches!(self.from[..], [only] if draft.column(only).packed_bytes().is_some())
    }

    fn place(
        self,
        draft: &mut Draft<'_>,
        name: String,
        kind: VectorType,
        packed: NumberType,
    ) -> VectorColumn {
        let (column, is_packed) = (draft.column(self.from[0]), self.is_packed(draft));
        let is_base64 = is_packed && !column.is_blob();
        let is_nullable = draft.source.is_database() && column.field.is_nullable;
        let sent = match kind.element() {
            ElementType::F16 if column.field.element == Some(ElementType::F16) => ElementType::F16,
            ElementType::F32 | ElementType::F16 | ElementType::Bf16 => ElementType::F32,
            bytes @ (ElementType::I8 | ElementType::U8 | ElementType::Binary) => bytes,
        };
        if is_packed && draft.choices.packed.is_none() {
            let (name, count) = (&column.field.name, numbers_of(kind));
            let form = if is_base64 { ", in base64," } else { "" };
            draft.notes.push(format!(
                "the bytes of `{name}`{form} are read as {count} little-endian {packed} numbers; --bytes names another type"
            ));
        }
        for at in &self.from {
            draft.free.remove(at);
        }
        VectorColumn { name, kind, sent, is_nullable, from: self.from, packed, is_base64 }
    }
}
