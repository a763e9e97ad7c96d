//! Opens a table and its collection, and checks that they belong together.

use super::copy::Copy;
use super::job::{Aim, Job};
use super::writing::Writer;
use crate::import::{self, Options};
use std::sync::Arc;
use vicinal_client::proto::{self, DescribeCollectionResponse as Described};
use vicinal_client::{Client, Code, CollectionSpec, IdType, ScalarType, column_name};
use vicinal_files::{Layout, Source};
use vicinal_sources::Error;
use vicinal_sources::postgres::{Relation, Scope, Slot};
use vicinal_terminal::failure::Failure;
use vicinal_terminal::scaling;
use xxhash_rust::xxh3::xxh3_64;

/// A check has no slot.
pub(super) async fn open(job: &mut Job) -> Result<(Copy, Option<Slot>), Error> {
    let options = Options { choices: job.args.column.choices(), ..Options::default() };
    let Some((table, name)) = job.args.table.clone().zip(job.args.collection.clone()) else {
        return Err(Error::new("name the table with --table, and its collection with -c"));
    };
    let builder = job.connection.builder().map_err(Error::new)?.wait_for_models(|_, asked| asked);
    let client = builder.connect(&job.connection.address).await?;
    let (collection, cluster) = (client.collection(&name), client.cluster_id().await?);
    let before = match collection.describe().await {
        Err(error) if error.code() == Code::NotFound && job.aim != Aim::Check => None,
        described => Some(described?),
    };
    let tenant = before.as_ref().and_then(|of| scaling::shard_key(of.scaling.as_ref()?));
    let tenant = options.choices.shard_key.as_deref().or(tenant);
    let relation = Relation::open(job.connect()?, &table, tenant)?;
    if options.choices.id.is_some()
        || relation.key_integers()?.len() != 1 + usize::from(tenant.is_some())
    {
        return Err(Error::new(
            "the log of Postgres names rows by their primary key alone; leave out --id, and use a shard key only if it is a part of that key",
        ));
    }
    let pair = format!("{} to {}/{name}", relation.name, job.connection.database());
    if job.aim != Aim::Check {
        check_ours(job, &pair, &cluster, before.as_ref())?;
    }
    let layout = lay_out(job, &client, &relation, &options).await.map_err(Error::new)?;
    check_fit(job, &relation, &layout, before.as_ref())?;
    let mut slot = None;
    if job.aim != Aim::Check {
        // A lost state leads to the same name, and so leaves no slot behind.
        let hash = xxh3_64(format!("{cluster} {pair}").as_bytes());
        let new = format!(
            "vicinal_{:.30}_{hash:016x}",
            column_name(&name).to_lowercase().replace(['.', '-'], "_")
        );
        let own = Some(job.saved.slot.clone()).filter(|own| !own.is_empty()).unwrap_or(new);
        if slot.insert(Slot::open(Arc::clone(&relation), &own)?).is_unbounded()? {
            job.say_once("while this sync is stopped, its slot can fill the disk of Postgres; bound it with: ALTER SYSTEM SET max_slot_wal_keep_size = '10GB'; SELECT pg_reload_conf();");
        }
        (job.saved.slot, job.saved.pair) = (own, pair);
        job.save()?;
    }
    if before.is_none() {
        import::create(&client, layout.spec(&name), &options).await.map_err(Error::new)?;
    }
    let described = match before {
        Some(described) => described,
        None => collection.describe().await?,
    };
    job.saved.owned = format!("{cluster}/{}", described.collection_id);
    job.saved.columns = layout.column_names().map(str::to_owned).collect();
    let writer = Writer::new(collection, &described, &layout, job);
    let size = import::chunk_size(None, &layout, &options).map_err(Error::new)?;
    Ok((Copy::new(relation, layout, size, writer, job)?, slot))
}

/// A sync deletes every row that the table lacks, so it must not get at another collection by a slip.
fn check_ours(
    job: &Job,
    pair: &str,
    cluster: &str,
    before: Option<&Described>,
) -> Result<(), Error> {
    let saved = &job.saved;
    let is_ours = |of: &Described| {
        saved.pair == pair && saved.owned == format!("{cluster}/{}", of.collection_id)
    };
    let is_async = |of: &proto::Scaling| of.replication() == proto::Replication::Async;
    Err(Error::new(match before {
        _ if !saved.slot.is_empty() && saved.pair != pair => {
            format!("the file of --state is for {}; name another, or end that sync with --remove", saved.pair)
        }
        Some(of) if of.scaling.as_ref().is_some_and(is_async) => {
            "the collection has `replication: async`, and may lose writes that the slot has forgotten; make it quorum with `vicinal apply`".to_owned()
        }
        Some(of) if of.rows > 0 && !is_ours(of) && !job.overwrites => {
            "the collection has rows that this sync has not written; --overwrite makes it equal to the table, and deletes its other rows".to_owned()
        }
        None if saved.shape.is_some() && !job.overwrites => {
            "the collection of this sync is gone; check --address, or copy the table anew with --overwrite".to_owned()
        }
        Some(_) | None => return Ok(()),
    }))
}

async fn lay_out(
    job: &mut Job,
    client: &Client,
    relation: &Arc<Relation>,
    options: &Options,
) -> Result<Layout, Failure> {
    let name = job.args.collection.as_deref().unwrap_or_default();
    let mut source = Source::of_database(
        &relation.name,
        relation.rows(Scope::Paged, None),
        job.args.column.options()?,
    )?;
    let existing = import::existing(client, name, &source, options).await?;
    import::survey(&mut source, existing.as_ref())?;
    let (layout, _) = import::lay_out(&mut source, existing.as_ref(), options).await?;
    source.notes().iter().chain(&layout.notes).for_each(|note| job.say_once(note));
    if let Some(existing) = existing.filter(|_| job.aim != Aim::Check) {
        import::add_text_index(&existing, &layout.text).await?;
    }
    Ok(layout)
}

fn check_fit(
    job: &Job,
    relation: &Relation,
    layout: &Layout,
    before: Option<&Described>,
) -> Result<(), Error> {
    let tenant =
        layout.scalars.iter().find(|of| layout.key.as_ref().is_some_and(|key| key.name == of.name));
    let texts = [
        layout.ids.id_type() == IdType::String,
        tenant.is_some_and(|of| of.scalar == ScalarType::String),
    ];
    if relation
        .key_integers()?
        .into_iter()
        .zip(texts)
        .any(|(is_integer, is_text)| !is_integer && !is_text)
    {
        return Err(Error::new(
            "the table's key is text, and the collection has integers for it; sync into a new collection",
        ));
    }
    // A renamed column of texts would otherwise wipe them, and their vectors.
    let Some(declared) = before.map(CollectionSpec::of_description) else { return Ok(()) };
    let is_lost = |name: &&String| {
        declared.column_names().contains(&name.as_str())
            && layout.column_names().all(|fed| fed != *name)
    };
    job.saved.columns.iter().find(is_lost).map_or(Ok(()), |name| {
        Err(Error::new(format!(
            "no column of {} gives `{name}` any more; name one with --rename COLUMN={name}, or drop it from the collection with `vicinal apply --drop-columns`",
            relation.name
        )))
    })
}
