//! Decides which column of the table gives which one of the collection.

use super::altering::{self, Unfed};
use super::job::{Aim, Job};
use super::owning::Owner;
use super::pairing::Destination;
use super::patience::End;
use super::saved::Origin;
use super::target::Target;
use crate::column_flags::ColumnArgs;
use crate::import::{self, Options};
use std::sync::Arc;
use vicinal_client::{Client, IdType, ScalarType, column_name};
use vicinal_files::{Layout, ReadOptions, Source};
use vicinal_sources::Error;
use vicinal_sources::postgres::{Column, JOINED_ID, Reads, Relation};
use vicinal_terminal::failure::Failure;

pub(super) struct Fitted {
    pub(super) reads: Reads,
    pub(super) layout: Layout,
    pub(super) options: ReadOptions,
    pub(super) unfed: Vec<Unfed>,
}

/// Also notes the outcome in the job's state.
pub(super) async fn fit(
    job: &mut Job,
    mut relation: Relation,
    destination: &Destination,
    owner: Option<&mut Owner>,
) -> Result<Fitted, End> {
    let target = destination.target.as_ref();
    altering::withhold(job, &mut relation);
    let mut flags = job.args.column.clone();
    if let Some(target) = target.filter(|_| !job.saved.origins.is_empty()) {
        altering::restore_names(job, &mut relation, target)?;
        flags.forget_absent(|name| relation.place(name).is_some());
    } else {
        job.args.part.check(&relation, &flags)?;
    }
    let mut options = Options { choices: flags.choices(), ..Options::default() };
    if options.choices.id.is_some() {
        return Err(Error::new(
            "the log of Postgres names rows by their primary key alone; leave out --id",
        )
        .into());
    }
    let tenant = options.choices.shard_key.as_deref().or(target.and_then(Target::shard_key));
    let tenant = tenant.and_then(|name| relation.place(flags.old_name(name)));
    let keys = relation.keys(tenant).map_err(|error| job.unfit(error))?;
    options.choices.leave_out.extend(job.args.part.narrow(&mut relation, &flags));
    if keys.is_joined() {
        relation.join_ids(&keys);
        options.choices.leave_out.push(JOINED_ID.to_owned());
    }
    target.inspect(|target| anticipate(job, &mut relation, target, &flags));
    relation.prepare().map_err(|error| job.unfit(error))?;
    let unfed = match target {
        Some(target) => altering::declare(job, &mut relation, target, owner).await?,
        None => Vec::new(),
    };
    let mut reads = Reads::new(relation, keys)?;
    let read = flags.options().map_err(Error::new)?;
    let source =
        Source::of_database(&reads.relation.name.clone(), reads.sample()?.open(), read.clone());
    let source = source.map_err(Error::new)?;
    if source.column_names().count() != reads.relation.columns.len() {
        return Err(job.unfit(Error::new("--rename gives two columns the same name")));
    }
    let layout = lay_out(job, &destination.client, source, &options)
        .await
        .map_err(Error::new)
        .map_err(|error| job.unfit(error))?;
    check_fit(job, &reads, &layout, target).map_err(|error| job.unfit(error))?;
    let mut fitted = Fitted { reads, layout, options: read, unfed };
    fitted.settle(job, target);
    Ok(fitted)
}

/// Takes dimensions from the collection, and passes over the columns that it lacks and that could fail or be slow.
fn anticipate(job: &Job, relation: &mut Relation, target: &Target, flags: &ColumnArgs) {
    let declared = target.column_names();
    let vectors = target.described.spec.iter().flat_map(|spec| &spec.vectors);
    for column in relation.columns.iter_mut().filter(|column| column.field.is_nullable) {
        let origin = job.saved.origins.iter().find(|origin| origin.name == column.field.name);
        let name = declared.iter().find(|name| column.is_named(flags.old_name(name)));
        let name = name.or(origin.map(|origin| &origin.column));
        let is_new = !job.saved.origins.is_empty() && column.lacks_dimension();
        if name.is_none() && (is_new || !column.is_readable) {
            column.pass_over();
        } else if let Some(ours) = vectors.clone().find(|vector| Some(&vector.name) == name)
            && let Some(theirs) = column.field.vectors.as_mut().filter(|theirs| theirs.len == 0)
        {
            theirs.len = ours.dimension as usize;
        }
    }
}

async fn lay_out(
    job: &mut Job,
    client: &Client,
    mut source: Source,
    options: &Options,
) -> Result<Layout, Failure> {
    let existing = import::existing(client, job.collection(), &source, options).await?;
    import::survey(&mut source, existing.as_ref())?;
    let (layout, _) = import::lay_out(&mut source, existing.as_ref(), options).await?;
    if job.aim != Aim::Check {
        source.notes().iter().chain(&layout.notes).for_each(|note| job.say_once(note));
        if let Some(existing) = existing {
            import::add_text_index(&existing, &layout.text).await?;
        }
    }
    Ok(layout)
}

fn check_fit(
    job: &Job,
    reads: &Reads,
    layout: &Layout,
    target: Option<&Target>,
) -> Result<(), Error> {
    let relation = &reads.relation;
    let fed = || {
        relation
            .columns
            .iter()
            .enumerate()
            .filter_map(|(at, column)| Some((layout.column_of(at)?, column)))
    };
    let is_narrowed = |(name, column): (&str, &Column)| {
        layout.key.as_ref().is_some_and(|key| key.name == name)
            && column.field.scalar != Some(ScalarType::Int64)
            && layout
                .scalars
                .iter()
                .any(|ours| ours.name == name && ours.scalar != ScalarType::String)
    };
    if layout.ids.id_type() == IdType::Int64 && !reads.keys.has_integer_ids()
        || fed().any(is_narrowed)
    {
        return Err(Error::new(
            "the table's key is text, and the collection has integers for it; sync into a new collection",
        ));
    }
    if let Some((_, column)) = fed().find(|(_, column)| !column.is_readable) {
        return Err(Error::new(format!(
            "the role cannot read column `{}`; have an admin grant SELECT on it",
            column.name
        )));
    }
    // A forgotten flag would otherwise wipe texts, and their vectors.
    let declared = target.map(Target::column_names).unwrap_or_default();
    let is_lost =
        |name: &&String| declared.contains(name) && layout.column_names().all(|fed| fed != *name);
    job.saved
        .columns
        .iter()
        .find(is_lost)
        .map_or(Ok(()), |name| Err(altering::lost(relation, name)))
}

impl Fitted {
    /// Notes the columns that are followed, and passes over the others.
    fn settle(&mut self, job: &mut Job, target: Option<&Target>) {
        let relation = Arc::get_mut(&mut self.reads.relation).expect("the sample is dropped");
        let mut origins = Vec::new();
        for (at, column) in relation.columns.iter_mut().enumerate() {
            let name = column.field.name.clone();
            let fed = self.layout.column_of(at);
            if let Some(ours) = self.layout.scalars.iter().find(|ours| Some(&*ours.name) == fed) {
                altering::watch_conversion(job, column, ours.scalar);
                if target.is_some_and(|target| target.ruled().contains(&*ours.name)) {
                    column.demand_exactness(ours.scalar);
                }
            }
            if let Some(unfed) = self.unfed.iter().find(|unfed| unfed.origin.name == name) {
                origins.push(unfed.origin.clone());
            } else if fed.is_some() || column.is_read() && column.lacks_dimension() {
                let renamed = self
                    .options
                    .renames
                    .iter()
                    .find(|(old, _)| *old == name)
                    .map_or(&name, |(_, new)| new);
                origins.push(Origin {
                    column: fed.map_or_else(|| column_name(renamed), str::to_owned),
                    name,
                    number: column.number,
                    kind: altering::kind(column),
                    is_awaited: fed.is_none(),
                });
            } else if name != JOINED_ID && !self.reads.keys.has(column) {
                column.pass_over();
            }
        }
        job.saved.table = relation.oid;
        job.saved.origins = origins;
        job.saved.columns = self.layout.column_names().map(str::to_owned).collect();
    }
}
