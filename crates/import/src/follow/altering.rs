//! Follows the migrations of columns: renames, drops, new types, and the first value of a vector.

use super::job::Job;
use super::owning::Owner;
use super::patience::End;
use super::saved::Origin;
use super::target::Target;
use vicinal_client::{
    Code, ColumnSpec, Metric, MultiSpec, ScalarType, VectorSpec, VectorType, column_index,
};
use vicinal_files::VectorForm;
use vicinal_sources::Error;
use vicinal_sources::postgres::{Column, Relation};
use vicinal_terminal::output;

/// A column that cannot be followed, and whose values are null meanwhile.
pub(super) struct Unfed {
    pub(super) origin: Origin,
    pub(super) reason: String,
}

/// Gives renamed columns the names that they had, and puts nulls in the place of dropped ones.
pub(super) fn restore_names(
    job: &mut Job,
    relation: &mut Relation,
    target: &Target,
) -> Result<(), End> {
    let declared = target.column_names();
    let origins = job.saved.origins.clone();
    for origin in origins.iter().filter(|origin| declared.contains(&origin.column)) {
        let Origin { column, name, number, .. } = origin;
        watch_source(job, relation, target, origin)?;
        let has = |name: &str| relation.columns.iter().any(|own| own.field.name == name);
        if has(name) || has(job.args.column.old_name(column)) {
            continue;
        }
        let is_same_table = job.saved.table == relation.oid;
        let is_renamed = |own: &&mut Column| {
            is_same_table && own.number == *number && *number > 0 && !declared.contains(&own.name)
        };
        if let Some(renamed) = relation.columns.iter_mut().find(is_renamed) {
            job.say_once(&format!(
                "column `{name}` was renamed to `{}`, and is still copied to `{column}`",
                renamed.name
            ));
            renamed.field.name.clone_from(name);
        } else if let Some(scalar) = target.scalar_type(column)
            && target.lenient().contains(column)
            && !target.is_searched(column)
        {
            job.say_once(&format!("the table has lost column `{name}`, so `{column}` is null in all rows; drop it with `vicinal drop -c {} --column {column}`", job.collection()));
            relation.columns.push(Column::absent(name, scalar));
        } else {
            return Err(End::Unfit(lost(relation, column)));
        }
    }
    Ok(())
}

/// Says so if another column has taken the name of a source, and so replaces it.
fn watch_source(
    job: &mut Job,
    relation: &Relation,
    target: &Target,
    origin: &Origin,
) -> Result<(), End> {
    let Origin { column, name, number, .. } = origin;
    let is_heir = |own: &Column| own.field.name == *name && own.number != *number;
    let former = relation.columns.iter().find(|own| *number > 0 && own.number == *number);
    let is_chosen =
        former.is_some_and(|former| former.field.name == job.args.column.old_name(column));
    if job.saved.table != relation.oid || is_chosen || !relation.columns.iter().any(is_heir) {
        return Ok(());
    }
    let Some(Column { name: renamed, .. }) = former else {
        job.say_once(&format!("the table has a new column `{name}`, which now gives `{column}`"));
        return Ok(());
    };
    let change = format!(
        "`{column}` came from the column that is now called `{renamed}`, and another column is now called `{name}`"
    );
    if target.is_guarded(column) && !job.overwrites {
        return Err(End::Unfit(Error::new(format!(
            "{change}; the shard key or a row rule may use it, so rename the new column, or fill it and then drop `{renamed}` or start once with --overwrite"
        ))));
    }
    job.say_once(&format!("{change}, which gives it from now on"));
    Ok(())
}

pub(super) fn lost(relation: &Relation, column: &str) -> Error {
    Error::new(format!(
        "no column of {} gives `{column}` any more, or --leave-out or --only excludes it; name one with --rename COLUMN={column}, or drop it from the collection with `vicinal apply --drop-columns`",
        relation.name
    ))
}

/// The type that a new collection would give a column.
pub(super) fn kind(column: &Column) -> String {
    column.field.scalar.map(|scalar| scalar.to_string()).unwrap_or_default()
}

/// Declares the columns that have a new type or their first vector. A check has no owner, and only names them.
pub(super) async fn declare(
    job: &mut Job,
    relation: &mut Relation,
    target: &Target,
    mut owner: Option<&mut Owner>,
) -> Result<Vec<Unfed>, End> {
    let mut unfed = Vec::new();
    for (place, origin) in job.saved.origins.clone().into_iter().enumerate() {
        let is_it = |own: &&mut Column| own.field.name == origin.name && own.is_read();
        let Some(column) = relation.columns.iter_mut().find(is_it) else { continue };
        let Some(change) = change_of(job, &origin, column, target) else { continue };
        let is_there = target.scalar(&origin.column).is_some();
        if is_there && (target.is_guarded(&origin.column) || target.is_searched(&origin.column)) {
            return Err(End::Unfit(Error::new(format!(
                "{change}, and the shard key, a row rule or a search may use it; sync into a new collection, or keep its type with --type"
            ))));
        }
        let mut reason = change.clone();
        if let Some(owner) = &mut owner {
            job.saved.origins[place].is_awaited = true;
            job.saved.ask_comparison();
            owner.save(job).await?;
            match replace(job, &origin.column, column, target).await {
                Ok(()) => {
                    output::note(format_args!(
                        "{change}, so the collection has got a new column `{}`",
                        origin.column
                    ));
                    return Err(End::Changed);
                }
                Err(error)
                    if [Code::PermissionDenied, Code::InvalidArgument].contains(&error.code()) =>
                {
                    reason += &format!(
                        ", and is left out until you declare it anew with `vicinal apply`: {error}"
                    );
                }
                Err(error) => return Err(error.into()),
            }
        }
        if is_there && !target.lenient().contains(&origin.column) {
            return Err(End::Unfit(Error::new(reason)));
        }
        column.pass_over();
        unfed.push(Unfed { origin, reason });
    }
    Ok(unfed)
}

/// Why the collection needs a new column.
fn change_of(job: &Job, origin: &Origin, column: &Column, target: &Target) -> Option<String> {
    let name = &column.name;
    if !target.column_names().contains(&origin.column) {
        return (origin.is_awaited && !column.lacks_dimension())
            .then(|| format!("column `{name}` has values"));
    }
    let ours = target.scalar_type(&origin.column)?;
    let theirs = column.field.scalar?;
    (kind(column) != origin.kind && !holds(ours, theirs) && !is_stated(job, column))
        .then(|| format!("column `{name}` has changed from {ours} to {theirs}"))
}

/// Names a column whose values are converted without the user's word, and keeps texts from changing as integers.
pub(super) fn watch_conversion(job: &mut Job, column: &mut Column, ours: ScalarType) {
    if column.field.scalar == Some(ScalarType::String)
        && ours != ScalarType::String
        && column.is_read()
        && !is_stated(job, column)
    {
        job.say_once(&format!("column `{}` is text in Postgres, and is converted to {ours} before it is written or compared", column.name));
        if ours.int_range().is_some() {
            column.demand_numerals();
        }
    }
}

/// Whether `--type` names it.
fn is_stated(job: &Job, column: &Column) -> bool {
    let flags = &job.args.column;
    flags.choices().types.iter().any(|(typed, _)| column.is_named(flags.old_name(typed)))
}

/// Keeps `--leave-out` on its columns when they are renamed.
pub(super) fn withhold(job: &mut Job, relation: &mut Relation) {
    let before = std::mem::take(&mut job.saved.withheld);
    for name in job.args.column.choices().leave_out {
        let number = before.get(&name).filter(|_| job.saved.table == relation.oid);
        let own = job.args.column.old_name(&name);
        if relation.place(own).is_none()
            && let Some(renamed) =
                relation.columns.iter_mut().find(|column| Some(&column.number) == number)
        {
            own.clone_into(&mut renamed.field.name);
        }
        job.saved
            .withheld
            .extend(relation.place(own).map(|at| (name, relation.columns[at].number)));
    }
}

/// Whether a column takes all values of another type, and none changes its meaning.
fn holds(ours: ScalarType, theirs: ScalarType) -> bool {
    ours == theirs
        || ours == ScalarType::String
        || ours == ScalarType::Json && theirs.item().is_some()
        || ours == ScalarType::Float64 && theirs == ScalarType::Float32
}

async fn replace(
    job: &Job,
    name: &str,
    column: &Column,
    target: &Target,
) -> vicinal_client::Result<()> {
    let collection = &target.collection;
    let before = target.scalar(name);
    if before.is_some() {
        collection.drop_column(name).await?;
    }
    if let Some(declared) = column.field.vectors.as_ref().filter(|_| before.is_none()) {
        let choices = job.args.column.choices();
        let is_multi = declared.form == VectorForm::Multi;
        let metric = choices.metric.or(declared.metric.clone().and_then(Result::ok));
        let metric = metric.unwrap_or(if is_multi { Metric::InnerProduct } else { Metric::L2 });
        let dim = declared.len.try_into().unwrap_or(u32::MAX);
        let kind = VectorType::new(dim, choices.element.unwrap_or(declared.element), metric)
            .map_err(|error| vicinal_client::Error::Invalid(error.to_string()))?;
        return match is_multi {
            true => collection.add_multi_column(MultiSpec::new(name, kind)).await,
            false => collection.add_vector_column(VectorSpec::new(name, kind).nullable()).await,
        };
    }
    let spec = ColumnSpec::new(name, column.field.scalar.expect("Postgres declares it")).nullable();
    let indexed =
        before.and_then(column_index).into_iter().fold(spec.clone(), ColumnSpec::with_index);
    match collection.add_column(indexed).await {
        Err(error) if error.code() == Code::InvalidArgument => {
            output::note(format_args!("`{name}` loses its index: {error}"));
            collection.add_column(spec).await
        }
        added => added,
    }
}
